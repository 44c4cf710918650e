"""script/bench mqtt: the broker beside one Mosquitto that stores nothing, and beside any other by its address. All stay up and take turns,
so that they meet the same conditions.
"""
import argparse
import contextlib
import json
import os
import re
import resource
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any, NamedTuple

import clusters
from harness import BUILD, bytes_written, cpu_seconds, Failure, free_base, memory_kib, SKEIN, SKEIND, wait_for
from measure import common_flags, dies_with_us, Directory, end, finish, machine, machine_text, median, ratio_text, say, short, start, table

GENERATOR = os.path.join(BUILD, "bench-mqtt")


class Load(NamedTuple):
    name: str
    nodes: int
    flags: str


DEVICES = "QoS 1, 200 devices with one under way each, to 2 stored subscribers"
DEVICE_FLAGS = "--qos 1 --stored --publishers 200 --window 1 --subscribers 2 --wildcard"
LONE_FLAGS = " --publishers 1 --window 1 --subscribers 1"
LOADS = {"qos0": Load("QoS 0", 1, "--qos 0"),
         "qos1": Load("QoS 1, clean sessions", 1, "--qos 1"),
         "clean": Load("QoS 1, clean sessions", 3, "--qos 1"),
         "stored1-alone": Load("QoS 1, stored sessions", 1, "--qos 1 --stored"),
         "stored1": Load("QoS 1, stored sessions", 3, "--qos 1 --stored"),
         "stored2-alone": Load("QoS 2, stored sessions", 1, "--qos 2 --stored"),
         "stored2": Load("QoS 2, stored sessions", 3, "--qos 2 --stored"),
         "devices-alone": Load(DEVICES, 1, DEVICE_FLAGS),
         "devices": Load(DEVICES, 3, DEVICE_FLAGS),
         "fan": Load("QoS 1, one publisher to 1,000 stored subscribers", 3, "--qos 1 --stored --publishers 1 --subscribers 1000")}


class Broker(NamedTuple):
    addresses: list[str]
    pids: list[int]


@contextlib.contextmanager
def serving(directory: str, ports: list[int], commands: list[list[str]], environment: dict[str, str] | None = None) -> Iterator[Broker]:
    processes = [start(command, os.path.join(directory, f"{port}.log"), environment) for port, command in zip(ports, commands)]
    try:
        for port in ports:
            probe = [SKEIN, "pub", "-p", str(port), "bench/ready", ""]
            wait_for(f"port {port} serves", lambda: subprocess.run(probe, capture_output=True).returncode == 0, 60, 0.1)
        yield Broker([f"127.0.0.1:{port}" for port in ports], [process.pid for process in processes])
    finally:
        end(processes)


def flashmq(directory: str, program: str) -> contextlib.AbstractContextManager[Broker]:
    """With one thread, as a node has, and with queues that drop nothing."""
    port, path = free_base(1) + 1, os.path.join(directory, "flashmq.conf")
    with open(path, "w") as file:
        file.write("thread_count 1\nallow_anonymous true\nlog_level error\nmax_qos_msg_pending_per_client 65535\n"
                   "max_qos_bytes_pending_per_client 100000000\n"
                   f"listen {{\nprotocol mqtt\ninet_protocol ip4\ninet4_bind_address 127.0.0.1\nport {port}\ntcp_nodelay true\n}}\n")
    return serving(directory, [port], [[program, "--config-file", path]])


def slow_disk(directory: str, sync_ms: float) -> dict[str, str]:
    """The environment of nodes whose syncs take so much longer."""
    if not sync_ms:
        return {}
    rules = clusters.control.Control(os.path.join(directory, "control"))
    rules.set("sync_delay_us", int(sync_ms * 1000))
    return {"LD_PRELOAD": clusters.SHIM, **clusters.control.environment(rules)}


def share_of_limit(under_way: int, per_second: float, lone_us: float) -> float:
    """At best, each of many messages is as fast as a lone one."""
    return per_second * lone_us / 1e6 / under_way


def skein(directory: str, nodes: int, settings: str, environment: dict[str, str] | None = None) -> contextlib.AbstractContextManager[Broker]:
    base, numbers = free_base(nodes), range(1, nodes + 1)
    peers = ",".join(f"{number}@127.0.0.1:{base + 100 + number}" for number in numbers)
    return serving(directory, [base + number for number in numbers],
                   [[SKEIND, "--dir", os.path.join(directory, f"node-{base + number}"), "--node", str(number), "--peers", peers, "--port", "0",
                     "--peer-port", str(base + 100 + number), "--mqtt-port", str(base + number), "--clients-max", "20000",
                     *shlex.split(settings)] for number in numbers], environment)


def mosquitto(directory: str, program: str) -> contextlib.AbstractContextManager[Broker]:
    """Without bounds on a subscriber's messages. It reads one acknowledgement a turn, and would drop messages of 200 publishers."""
    port = free_base(1) + 1
    path = os.path.join(directory, f"mosquitto-{port}.conf")
    with open(path, "w") as file:
        file.write(f"listener {port} 127.0.0.1\nallow_anonymous true\npersistence false\nset_tcp_nodelay true\nlog_type error\n"
                   "max_queued_messages 0\nmax_inflight_messages 0\n")
    return serving(directory, [port], [[program, "-c", path]])


def generate(broker: Broker, flags: str, arguments: argparse.Namespace) -> dict[str, Any]:
    command = [GENERATOR, "--addr", ",".join(broker.addresses), "--seconds", str(arguments.seconds), "--warm-up", str(arguments.warm_up),
               *flags.split()]
    written, used = sum(map(bytes_written, broker.pids)), sum(map(cpu_seconds, broker.pids))
    done = subprocess.run(command, capture_output=True, text=True, timeout=arguments.seconds + 600, preexec_fn=dies_with_us)
    if done.returncode:
        raise Failure(f"{' '.join(command)}: {done.stderr.strip()}")
    return {**json.loads(done.stdout), "disk_bytes": sum(map(bytes_written, broker.pids)) - written,
            "cpu_s": sum(map(cpu_seconds, broker.pids)) - used}


def memory(broker: Broker, connections: int) -> dict[str, float]:
    """Of a broker that has just started; each connection has a subscription."""
    idle = memory_kib(broker.pids[0])
    command = [GENERATOR, "--addr", broker.addresses[0], "--idle", "--publishers", "1", "--subscribers", str(connections - 1)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=dies_with_us) as holder:
        if not holder.stdout or not holder.stdout.readline():
            raise Failure(f"{connections} connections could not be opened")
        return {"idle_mib": idle / 1024, "connection_bytes": (memory_kib(broker.pids[0]) - idle) * 1024 / connections}


def text_of(raw: dict[str, Any], arguments: argparse.Namespace) -> str:
    rows = []
    for key, brokers in raw["rounds"].items():
        rates = {name: [one["deliveries_per_second"] for one in rounds] for name, rounds in brokers.items()}
        ratios = [ratio_text([ours / theirs for ours, theirs in zip(rates["Skein"], rates[name])], 1) for name in rates if name != "Skein"]
        used = [median([one["cpu_s"] / one["messages"] * 1e6 for one in brokers[name]]) for name in ("Skein", "Mosquitto")]
        written = median([one["disk_bytes"] / one["messages"] for one in brokers["Skein"]])
        rows.append([LOADS[key].name, LOADS[key].nodes, *(short(median(some)) for some in rates.values()), *ratios, "{:,.1f}, {:,.1f}".format(*used),
                     f"{written:,.0f}" if written >= 10 else f"{written:.2g}"])
    others = list(raw["rounds"][arguments.only[0]])[1:]
    heads = ["load", "nodes", "Skein", *others, *(f"Skein / {name}" for name in others), "processor µs a message: all nodes, Mosquitto",
             "Skein's bytes to disk a message"]
    sizes = [[name, f"{one['idle_mib'] / raw['memory']['Skein']['idle_mib']:.1f}", f"{one['connection_bytes']:,.0f} B"]
             for name, one in raw["memory"].items()]
    return (f"{machine_text(raw['machine'])}. Deliveries per second, median of {arguments.rounds} rounds: 64-byte messages and, unless the row "
            f"says otherwise, 16 publishers with 16 subscribers and 16 under way each. One Mosquitto {raw['mosquitto']}, which stores nothing "
            "and has no bound on its queues. "
            "A ratio is the geometric mean over the rounds, which the brokers take in turn, with its 95 % interval.\n\n"
            + table(heads, rows) + "\n\n"
            + table(["memory", "idle, times Skein's", f"each of {arguments.idle:,} idle subscribers"], sizes))


def slow_text(raw: dict[str, Any], arguments: argparse.Namespace) -> str:
    rows = [[LOADS[key].name, LOADS[key].nodes, f"{median([one['lone_us'] for one in brokers['Skein']]) / 1000:.1f}",
             ratio_text([share_of_limit(one["under_way"], one["per_second"], one["lone_us"]) for one in brokers["Skein"]], 2)]
            for key, brokers in raw["rounds"].items() if "--stored" in LOADS[key].flags]
    return (f"\n\n{arguments.sync_ms:g} ms are added to each of Skein's syncs. The limit is the messages under way / a lone message's time.\n\n"
            + str(table(["load", "nodes", "a lone message, ms", "rate, of the limit"], rows)))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench mqtt", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=2, help="of each load")
    parser.add_argument("--warm-up", type=int, default=1)
    parser.add_argument("--idle", type=int, default=10000, help="connections, for the memory")
    parser.add_argument("--only", type=lambda text: text.split(","), default=list(LOADS), help="of " + ",".join(LOADS))
    parser.add_argument("--flashmq", metavar="PROGRAM", help="the path of FlashMQ")
    parser.add_argument("--other", action="append", default=[], metavar="NAME=IP:PORT", help="a running broker that needs no login and drops nothing")
    parser.add_argument("--sync-ms", type=float, default=0, help="added to each sync; an SD card takes about 5. Prints only")
    common_flags(parser)
    arguments = parser.parse_args(words)
    program = shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin")
    if not program or not os.path.exists(GENERATOR):
        raise Failure(f"this needs Mosquitto (apt install mosquitto) and {GENERATOR} (script/build package)")
    if not set(arguments.only) <= set(LOADS) or not all("=" in other for other in arguments.other):
        parser.error("--only or --other is wrong")
    if arguments.flashmq and not shutil.which(arguments.flashmq):
        parser.error(f"{arguments.flashmq} is no program")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    version = re.findall(r"version (\S+)", subprocess.run([program, "-h"], capture_output=True, text=True).stdout)[0]
    with Directory(arguments.dir) as directory, contextlib.ExitStack() as stack:
        raw: dict[str, Any] = {"machine": machine(directory), "mosquitto": version, "rounds": {}, "memory": {}}
        for name, fresh in (("Skein", skein(directory, 1, arguments.settings)), ("Mosquitto", mosquitto(directory, program))):
            with fresh as broker:
                raw["memory"][name] = memory(broker, arguments.idle)
        disk = slow_disk(directory, arguments.sync_ms)
        sites = {nodes: stack.enter_context(skein(directory, nodes, arguments.settings, disk)) for nodes in {LOADS[key].nodes for key in arguments.only}}
        others = {"Mosquitto": stack.enter_context(mosquitto(directory, program))}
        if arguments.flashmq:
            others["FlashMQ"] = stack.enter_context(flashmq(directory, arguments.flashmq))
        others.update({name: Broker([address], []) for name, _, address in (other.partition("=") for other in arguments.other)})
        for key in arguments.only * arguments.rounds:
            for name, broker in {"Skein": sites[LOADS[key].nodes], **others}.items():
                found = generate(broker, LOADS[key].flags, arguments)
                if disk and name == "Skein" and "--stored" in LOADS[key].flags:
                    found["lone_us"] = generate(broker, LOADS[key].flags.partition(" --publishers")[0] + LONE_FLAGS, arguments)["p50_us"]
                say(f"{key}, {name}: {short(found['deliveries_per_second'])}")
                raw["rounds"].setdefault(key, {}).setdefault(name, []).append(found)
    if arguments.sync_ms:
        return int(finish(arguments, "slow-mqtt", text_of(raw, arguments) + slow_text(raw, arguments), raw))
    return int(finish(arguments, "mqtt", text_of(raw, arguments), raw))
