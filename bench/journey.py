"""script/bench journey: the whole way of a reading. Devices publish at QoS 1 to three nodes, which keep the readings in series with history,
under a rule and an uplink. So does a single node. Beside that, the same readings go through one Mosquitto and a forwarder into one InfluxDB.
"""
import argparse
import contextlib
import http.server
import json
import os
import pathlib
import resource
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator
from typing import Any, Callable
from unittest import mock

import mqtt
import readings
import series
from harness import check, cpu_seconds, Failure, SKEIN, wait_for
from measure import common_flags, dies_with_us, Directory, end, finish, machine, machine_text, median, number, ratio_text, say, short, start, table

FORWARDER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "forwarder.py")
SAMPLES, PATIENCE_S = len(readings.FIELDS), 120  # of a reading; for a backlog
OURS, THEIRS = {3: "Skein, three nodes", 1: "Skein, one node"}, "Mosquitto, a forwarder, InfluxDB"
Run = dict[str, Any]
RATIOS: dict[str, Callable[[Run, Run], float]] = {
    "readings stored a second": lambda ours, theirs: ours["stored"] / theirs["stored"],
    "readings a second, until the uplink has sent them": lambda ours, theirs: ours["all"] / theirs["all"],
    "processor time of the busiest node": lambda ours, theirs: max(ours["cpu_us"][:-1]) / sum(theirs["cpu_us"]),
    "memory of the largest node": lambda ours, theirs: max(ours["mib"][:-1]) / sum(theirs["mib"]),
    "memory of all processes": lambda ours, theirs: sum(ours["mib"]) / sum(theirs["mib"])}


class Receiver(http.server.BaseHTTPRequestHandler):
    """The far end of the uplink, which is not measured: it confirms everything."""
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: Any) -> None:
        pass


@contextlib.contextmanager
def running(command: list[str], log: str) -> Iterator[int]:
    process = start(command, log)
    try:
        yield process.pid
    finally:
        end([process])


@contextlib.contextmanager
def uplink(address: str, log: str) -> Iterator[int]:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as receiver:
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        with running([SKEIN, "uplink", "run", "cloud", "--addr", address, "--to", f"influx://127.0.0.1:{receiver.server_port}/site"], log) as pid:
            yield pid
        receiver.shutdown()


def publish(addresses: list[str], devices: int, seconds: int) -> Run:
    """Returns when all readings are acknowledged. `began` is the time of the first."""
    command = [mqtt.GENERATOR, "--addr", ",".join(addresses), "--publishers", str(devices), "--seconds", str(seconds),
               *"--readings --subscribers 0 --qos 1 --window 1 --warm-up 0".split()]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, preexec_fn=dies_with_us) as generator:
        line, now = generator.stdout.readline() if generator.stdout else "", time.monotonic()
    if generator.returncode:
        raise Failure(f"{' '.join(command)}: exit {generator.returncode}")
    run: Run = json.loads(line)
    return {**run, "began": now - run["seconds"]}


def measure(addresses: list[str], pids: list[int], has_passed_on: Callable[[int], bool], arguments: argparse.Namespace) -> Run:
    """The first second makes the series, and is not counted."""
    total = 0
    for seconds in (1, arguments.seconds):
        used = [cpu_seconds(pid) for pid in pids]
        run = publish(addresses, arguments.devices, seconds)
        total += run["messages"]
        wait_for("all readings are passed on", lambda: has_passed_on(total), PATIENCE_S, 0.05)
    return {**run, "total": total, "all": run["messages"] / (time.monotonic() - run["began"]), "mib": [series.peak_mib(pid) for pid in pids],
            "cpu_us": [(cpu_seconds(pid) - before) / run["messages"] * 1e6 for pid, before in zip(pids, used)]}


def fields(reply: list[Any]) -> dict[bytes, Any]:
    return dict(zip(reply[::2], reply[1::2]))


def skein(directory: str, nodes: int, arguments: argparse.Namespace) -> Run:
    with mock.patch.dict(os.environ, mqtt.slow_disk(directory, arguments.sync_ms)):
        site = readings.tests_mqtt["Brokers"](nodes, ("--clients-max", "20000", *shlex.split(arguments.settings)))
    with site:
        site.wait_all_serve()
        addresses = [f"127.0.0.1:{site.mqtt_port(node)}" for node in site.processes]
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")
        site.call(1, "MQTT", "LINK", "bench/0/+", "SERIES", "air", "LABELS", "device")
        site.call(1, "RULE", "CREATE", "hot", "SERIES", "FILTER", "__name__=air_temperature", "ABOVE", 90)
        site.call(1, "UPLINK", "CREATE", "cloud", "SERIES")
        with uplink(site.address(1), os.path.join(directory, "uplink.log")) as sender:
            pids = [*(process.pid for process in site.processes.values()), sender]
            run = measure(addresses, pids, lambda count: fields(site.call(1, "UPLINK", "INFO", "cloud"))[b"sent"] == SAMPLES * count, arguments)
            run["stored"] = run["messages"] / run["seconds"]  # an acknowledgement says so
            if arguments.sync_ms:
                run["lone_us"] = publish(addresses, 1, 1)["p50_us"]
        check(not site.call(1, "EXISTS", "alarms"), "the rule has fired")
        site.connect(1, "oven").publish("bench/0/oven", '{"temperature": 95}', 1)
        wait_for("the rule was watching", lambda: site.call(1, "EXISTS", "alarms"), 30)
        return run


def count_in_influx(port: int) -> int:
    query = urllib.parse.urlencode({"db": "default", "q": "SELECT count(temperature) FROM air"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/query?{query}", timeout=PATIENCE_S) as answer:
        return sum(one["values"][0][1] for one in json.load(answer)["results"][0].get("series", []))


def others(directory: str, program: str, arguments: argparse.Namespace) -> Run:
    """Mosquitto acknowledges at once, and keeps what the forwarder is too slow for."""
    log = pathlib.Path(directory, "forwarder.log")
    with mqtt.mosquitto(directory, program) as broker, \
            series.peer("influxd", directory) as (port, influx), \
            running([sys.executable, "-S", FORWARDER, broker.addresses[0].split(":")[1], str(port)], str(log)) as forwarder:
        wait_for("the forwarder has subscribed", lambda: "subscribed" in log.read_text(), 60)
        # By its own word, since counting would cost InfluxDB time and memory.
        run = measure(broker.addresses, [*broker.pids, forwarder, influx], lambda count: log.read_text().endswith(f"\n{count}\n"), arguments)
        run["stored"] = run["all"]
        check(count_in_influx(port) == run["total"], "InfluxDB lacks readings")
        return run


def each_process(runs: list[Run], figure: str) -> str:
    return " + ".join(number(median(one)) for one in zip(*(run[figure] for run in runs)))


def report(raw: dict[str, Any], arguments: argparse.Namespace) -> str:
    runs = raw["runs"]
    rows = [[name, short(median([run["stored"] for run in some])), short(median([run["all"] for run in some])) if name != THEIRS else "-",
             each_process(some, "cpu_us"), each_process(some, "mib")]
            for name, some in runs.items()]
    text = (f"{machine_text(raw['machine'])}. {arguments.devices:,} devices send readings of {SAMPLES} numbers at QoS 1 for {arguments.seconds} s, each "
            f"with one under way; medians of {arguments.rounds} rounds in turn. Time and memory are of each process; Skein's last is the uplink's sender.\n\n"
            + table(["system", "readings stored a second", "until the uplink has sent them", "processor µs a reading", "most MiB"], rows))
    ours = [name for name in runs if name != THEIRS]
    if arguments.sync_ms:
        shares = [mqtt.share_of_limit(run["under_way"], run["stored"], run["lone_us"]) for run in runs[ours[0]]]
        return (f"{text}\n\nWith {arguments.sync_ms:g} ms added to each sync, the rate of the first row is {ratio_text(shares, 2)} of the limit, which is "
                "the devices / a lone reading's time.")
    rows = [[measure, *(ratio_text(list(map(ratio, runs[name], runs[THEIRS])), 2) for name in ours)] for measure, ratio in RATIOS.items()]
    return f"{text}\n\n" + str(table(["measure", *(f"{name} / the others (95 % interval)" for name in ours)], rows))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench journey", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5, help="for which the devices publish")
    parser.add_argument("--devices", type=int, default=1000)
    parser.add_argument("--nodes", type=int, choices=OURS, help="only the site of so many nodes; prints only")
    parser.add_argument("--sync-ms", type=float, default=0, help="added to each sync; an SD card takes about 5. Skein alone, and prints only")
    common_flags(parser)
    arguments = parser.parse_args(words)
    program = shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin")
    if not program or not shutil.which("influxd") or not os.path.exists(mqtt.GENERATOR):
        raise Failure(f"this needs Mosquitto and InfluxDB (apt install mosquitto influxdb) and {mqtt.GENERATOR} (script/build package)")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Directory(arguments.dir) as directory:
        raw: dict[str, Any] = {"machine": machine(directory), "runs": {}}
        tempfile.tempdir = directory
        for at in range(arguments.rounds):
            say(f"round {at + 1} of {arguments.rounds}")
            for nodes in [arguments.nodes] if arguments.nodes else OURS:
                with Directory(directory) as home:
                    raw["runs"].setdefault(OURS[nodes], []).append(skein(home, nodes, arguments))
            if not arguments.sync_ms:  # InfluxDB's syncs do not pass the C library, so the shim cannot slow them
                with Directory(directory) as home:
                    raw["runs"].setdefault(THEIRS, []).append(others(home, program, arguments))
    arguments.dry |= bool(arguments.nodes)
    return int(finish(arguments, "slow-journey" if arguments.sync_ms else "journey", report(raw, arguments), raw))
