"""script/bench instructions: what a linked reading costs each of three nodes, counted by callgrind. It needs no quiet machine.
A rule watches the readings, and an uplink queues them. The kernel's work is not counted, nor the sending of the uplink.
"""
import argparse
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile

import journey
import readings
from harness import Failure, SKEIND, wait_for
from measure import common_flags, Directory, finish, table
from readings import Brokers, Client, NODES, Sensor, tests_mqtt

# Valgrind slows a node down.
SETTINGS = ("--request-timeout", "60s", "--election-min", "3s", "--election-max", "10s")
WAYS = {"logged": ("QoS 1, in the message's entry", 1, 0), "gathered": ("QoS 0, gathered", 0, 500)}


def under_callgrind(directory: str, *flags: str) -> str:
    path = pathlib.Path(directory, "skeind")
    path.write_text(f'#!/bin/sh\nexec {shlex.join(["valgrind", "--tool=callgrind", f"--callgrind-out-file={directory}/%p", *flags, SKEIND])} "$@"\n')
    path.chmod(0o755)
    return str(path)


def tell_callgrind(site: Brokers, command: str) -> None:
    for process in site.processes.values():
        subprocess.run(["vgdb", f"--pid={process.pid}", "--max-invoke-ms=0", command], check=True, capture_output=True, timeout=120)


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


def measure(site: Brokers, directory: str, arguments: argparse.Namespace) -> dict[str, list[float]]:
    site.wait_all_serve()
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")
    site.call(1, "RULE", "CREATE", "hot", "SERIES", "FILTER", "__name__=air_temperature", "ABOVE", 90)
    site.call(1, "UPLINK", "CREATE", "cloud", "SERIES")
    sensors, gateways = [Sensor(number) for number in range(arguments.devices)], [site.connect(node, "") for node in NODES]
    found, sent = {}, 0
    for dump, (key, (_, qos, gather_ms)) in enumerate(WAYS.items(), 1):
        readings.link(site, "GATHER", gather_ms)
        wait_stored(site, sent)  # a read, by which each node has the link
        for rounds, command in ((2, "zero"), (arguments.rounds, "dump")):
            publish(gateways, sensors, qos, rounds)
            sent += rounds * len(sensors)
            wait_stored(site, sent)
            tell_callgrind(site, command)
        profiles = [pathlib.Path(directory, f"{process.pid}.{dump}") for process in site.processes.values()]
        found[key] = [int(re.findall(r"^totals: (\d+)", one.read_text(), re.M)[0]) / arguments.rounds / len(sensors) for one in profiles]
        if arguments.profiles:
            shutil.copy(profiles[0], os.path.join(arguments.profiles, f"callgrind.{key}"))
    return found


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench instructions", description=__doc__)
    parser.add_argument("--rounds", type=int, default=8, help="readings of each device")
    parser.add_argument("--devices", type=int, default=300)
    parser.add_argument("--profiles", metavar="FOLDER", help="keep the first node's profiles there, for callgrind_annotate")
    common_flags(parser)
    arguments = parser.parse_args(words)
    if not shutil.which("valgrind"):
        raise Failure("this needs valgrind (apt install valgrind)")
    with Directory(arguments.dir) as directory:
        tempfile.tempdir = directory
        with tests_mqtt["Brokers"](len(NODES), (*SETTINGS, *shlex.split(arguments.settings)), under_callgrind(directory)) as site:
            raw = measure(site, directory, arguments)
    text = table([f"a reading of {len(readings.FIELDS)} numbers", "instructions on each node"],
                 [[WAYS[key][0], "; ".join(f"{round(one, -2):,.0f}" for one in counts)] for key, counts in raw.items()])
    return int(finish(arguments, "instructions", text, raw))
