"""script/bench instructions: what a linked reading costs a node, counted by callgrind. It needs no quiet machine.
First three nodes take bursts of readings, which a rule watches and an uplink queues. Then one node runs an ordinary site (paced_site.py), where
all that it does in a period is put down to that period's readings. The kernel's work is not counted, nor that of the connectors.
"""
import argparse
import contextlib
import functools
import os
import pathlib
import shlex
import shutil
import tempfile

import callgrind
import journey
import paced_site
import readings
from harness import BUILD, wait_for
from measure import common_flags, Directory, finish, table
from readings import Brokers, Client, NODES, Sensor, tests_mqtt

BURSTS = {"logged": (1, 0), "gathered": (0, 500)}  # the QoS, and the link's GATHER
WAYS = {"logged": "in bursts at QoS 1, in the message's entry", "gathered": "in bursts at QoS 0, gathered",
        "paced": f"on a site of {paced_site.DEVICES} devices, each every {paced_site.PERIOD_S} s"}
WARM_ROUNDS = 2
Profiles = dict[str, list[pathlib.Path]]


def publish(gateways: list[Client], sensors: list[Sensor], qos: int, rounds: int) -> None:
    """Each node gets its share of a round at once, so that entries are as full on any machine."""
    shares = [(gateway, sensors[at::len(gateways)]) for at, gateway in enumerate(gateways)]
    for _ in range(rounds):
        for gateway, some in shares:
            gateway.send(b"".join(gateway.publication(f"site/{one.name}/air", one.payload(), qos) for one in some))
        for gateway, some in shares:
            for _ in some if qos else ():
                gateway.wait(tests_mqtt["PUBACK"])
            gateway.quiet()


def wait_stored(site: Brokers, count: int) -> None:
    for node in NODES:
        wait_for("all are stored", lambda: count * len(readings.FIELDS) == journey.fields(site.call(node, "UPLINK", "INFO", "cloud"))[b"depth"], 120, 0.5)


def measure_bursts(directory: str, arguments: argparse.Namespace) -> Profiles:
    settings = (*callgrind.SETTINGS, *shlex.split(arguments.settings))
    with tests_mqtt["Brokers"](len(NODES), settings, callgrind.program(directory)) as site, contextlib.ExitStack() as stack:
        site.wait_all_serve()
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")
        site.call(1, "RULE", "CREATE", "hot", "SERIES", "FILTER", "__name__=air_temperature", "ABOVE", 90)
        site.call(1, "UPLINK", "CREATE", "cloud", "SERIES")
        sensors, gateways = [Sensor(number) for number in range(arguments.devices)], [site.connect(node, "") for node in NODES]
        nodes = [(site.processes[node].pid, functools.partial(stack.enter_context(site.client(node, 60)).call, "PING")) for node in NODES]
        found, sent = {}, 0
        for way, (qos, gather_ms) in BURSTS.items():
            readings.link(site, "GATHER", gather_ms)
            wait_stored(site, sent)  # a read, by which each node has the link
            publish(gateways, sensors, qos, WARM_ROUNDS)
            sent += WARM_ROUNDS * len(sensors)
            wait_stored(site, sent)
            for pid, wake in nodes:
                callgrind.begin(pid, wake)
            publish(gateways, sensors, qos, arguments.rounds)
            sent += arguments.rounds * len(sensors)
            wait_stored(site, sent)
            found[way] = [callgrind.end(pid, wake, directory) for pid, wake in nodes]
    return found


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench instructions", description=__doc__)
    parser.add_argument("--rounds", type=int, default=8, help="readings of each device in the bursts")
    parser.add_argument("--devices", type=int, default=300, help="in the bursts")
    parser.add_argument("--only", choices=("bursts", "paced"))
    parser.add_argument("--profiles", metavar="FOLDER", help="keep the first node's profiles there, for callgrind_annotate")
    common_flags(parser)
    arguments = parser.parse_args(words)
    raw: dict[str, list[float]] = {}
    with Directory(arguments.dir) as directory:
        tempfile.tempdir = directory
        found = measure_bursts(directory, arguments) if arguments.only != "paced" else {}
        if arguments.only != "bursts":
            found["paced"] = [paced_site.measure(directory, arguments.settings)]
        for way, profiles in found.items():
            count = paced_site.DEVICES if way == "paced" else arguments.rounds * arguments.devices
            raw[way] = [callgrind.total(one) / count for one in profiles]
            if arguments.profiles:
                shutil.copy(profiles[0], os.path.join(arguments.profiles, f"callgrind.{way}"))
    text = table([f"a reading of {len(readings.FIELDS)} numbers", f"instructions on each node, with `SKEIN_BUILD={os.path.basename(BUILD)}`"],
                 [[WAYS[way], "; ".join(f"{round(one, -2):,.0f}" for one in counts)] for way, counts in raw.items()])
    arguments.dry |= bool(arguments.only)
    return int(finish(arguments, "instructions", text, raw))
