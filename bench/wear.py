"""script/bench wear: what readings write to a card and how long they wait for it, with and without the option sync-every."""
import argparse
import contextlib
import os
import resource
import shlex
import shutil
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import journey
import mqtt
import wear_days
import wear_sites
from harness import Failure
from measure import common_flags, Directory, finish, machine, machine_text, ratio_text, say, table
from readings import NODES, tests_mqtt
from wear_sites import TRAFFIC

SYNC_MS = 5
RACES = {"stored1": f"syncs of {SYNC_MS} ms, three nodes / FlashMQ: stored QoS 1",
         "devices": f"syncs of {SYNC_MS} ms, three nodes / FlashMQ: 200 devices with one message under way each",
         "stored1-alone": "this disk, one node / FlashMQ: stored QoS 1",
         "stored2-alone": "this disk, one node / FlashMQ: stored QoS 2"}
JOURNEY = "the journey of readings, until the uplink has sent them: three nodes / Mosquitto with InfluxDB"
ROWS = [*TRAFFIC, *RACES, "journey"]
MANUAL_ROWS = [*TRAFFIC, "stored1", "devices"]  # the tables of `mqtt` and `journey` have the others
Rounds = dict[str, list[float]]


def measure_bytes(keys: list[str], arguments: argparse.Namespace) -> Rounds:
    """The sites are nearly idle, so they run side by side."""
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(len(TRAFFIC)) as pool:
        sites = {key: stack.enter_context(wear_sites.site_for(TRAFFIC[key], shlex.split(arguments.settings))) for key in keys}
        say(f"{len(sites)} sites take readings")
        found = dict(zip(keys, pool.map(lambda key: wear_sites.gigabytes_a_day(sites[key], TRAFFIC[key], arguments.rounds, arguments.watch), keys)))
    if not all(map(all, found.values())):
        raise Failure("a round has counted no bytes: --watch is too short, or this file system counts none")
    return found


@contextlib.contextmanager
def on_cards(directory: str, settings: str) -> Iterator[mqtt.Broker]:
    with mock.patch.dict(os.environ, mqtt.slow_disk(directory, SYNC_MS)):
        site = tests_mqtt["Brokers"](len(NODES), tuple(shlex.split(settings)))
    with site:
        site.wait_all_serve()
        wear_sites.commit_from_memory(site)
        yield mqtt.Broker([f"127.0.0.1:{site.mqtt_port(node)}" for node in NODES], [])


def measure_races(keys: list[str], directory: str, arguments: argparse.Namespace) -> Rounds:
    found: Rounds = {}
    with contextlib.ExitStack() as stack:
        theirs = stack.enter_context(mqtt.flashmq(directory, arguments.flashmq))
        ours = {nodes: stack.enter_context(on_cards(directory, arguments.settings) if nodes > 1 else mqtt.skein(directory, 1, arguments.settings))
                for nodes in {mqtt.LOADS[key].nodes for key in keys}}
        for key in keys * arguments.rounds:
            load = mqtt.LOADS[key]
            rates = [mqtt.generate(broker, load.flags, arguments)["deliveries_per_second"] for broker in (ours[load.nodes], theirs)]
            say("{}: Skein {:,.0f}, FlashMQ {:,.0f}".format(key, *rates))
            found.setdefault(key, []).append(rates[0] / rates[1])
    return found


def measure_journey(directory: str, mosquitto: str, arguments: argparse.Namespace) -> Iterator[float]:
    for _ in range(arguments.rounds):
        with Directory(directory) as home:
            rates = journey.skein(home, len(NODES), arguments)["all"], journey.others(home, mosquitto, arguments)["all"]
        say("journey: Skein {:,.0f}, the others {:,.0f}".format(*rates))
        yield rates[0] / rates[1]


def row_of(key: str, rounds: Rounds) -> list[str]:
    name = f"GB a day and node: {TRAFFIC[key].name}" if key in TRAFFIC else {**RACES, "journey": JOURNEY}[key]
    from_memory = TRAFFIC[key].from_memory if key in TRAFFIC else key in RACES and mqtt.LOADS[key].nodes > 1
    lacks = "--flashmq" if key in RACES else "Mosquitto and InfluxDB"
    return [name, "5s" if from_memory else "off", ratio_text(rounds[key], 2) if key in rounds else f"not measured: it needs {lacks}"]


def report(raw: dict[str, Any], arguments: argparse.Namespace) -> str:
    return (f"{machine_text(raw['machine'])}. Geometric means of {arguments.rounds} rounds. Bytes are those of the busiest of three nodes, in "
            f"{arguments.watch:g} s a round. Rates are taken in turn, for {arguments.seconds} s each.\n\n"
            + str(table(["measure", "`sync-every`", "result (95 % interval)"], [row_of(key, raw["rounds"]) for key in arguments.only])))


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="script/bench wear", description=__doc__)
    parser.add_argument("--flashmq", metavar="PROGRAM", help="the path of FlashMQ")
    parser.add_argument("--short", action="store_true", help="four minutes: 4 rounds, --watch 15, --seconds 2")
    parser.add_argument("--rounds", type=int, default=8)
    parser.add_argument("--watch", type=float, default=60, help="seconds of a round of bytes; best a multiple of 5")
    parser.add_argument("--days", type=float, default=12, help="of samples, for the snapshots and history of an ordinary site")
    parser.add_argument("--seconds", type=int, default=5, help="of a round of rates")
    parser.add_argument("--only", type=lambda text: list(TRAFFIC) if text == "bytes" else text.split(","), default=MANUAL_ROWS,
                        help="bytes, which need no quiet machine, or some of " + ",".join(ROWS))
    common_flags(parser)
    parser.set_defaults(warm_up=0, sync_ms=0, devices=1000)  # for mqtt.py and journey.py
    if parser.parse_args(words).short:
        parser.set_defaults(rounds=4, watch=15, seconds=2)
    arguments = parser.parse_args(words)
    if not set(arguments.only) <= set(ROWS) or min(arguments.rounds, arguments.watch, arguments.seconds) < 1:
        parser.error("--only names no row, or a number is below 1")
    if arguments.flashmq and not shutil.which(arguments.flashmq):
        parser.error(f"{arguments.flashmq} is no program")
    return arguments


def main(words: list[str]) -> int:
    arguments = parse(words)
    sites, races = ([key for key in some if key in arguments.only] for some in (TRAFFIC, RACES))
    mosquitto = shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    rounds: Rounds = {}
    with Directory(arguments.dir) as directory:
        raw = {"machine": machine(directory, timed=bool(races) or "journey" in arguments.only), "rounds": rounds}
        tempfile.tempdir = directory
        if sites:
            rounds |= measure_bytes(sites, arguments)
        if ordinary := [key for key in sites if key.startswith("ordinary")]:
            files = wear_days.measure(shlex.split(arguments.settings), arguments.days)
            say(f"a snapshot has {files.snapshot_bytes / 1e6:.1f} MB, and history takes {files.history_bytes / 1e6:.1f} MB a day")
            raw |= {"files": files._asdict(), "logs": dict(rounds)}
            rounds |= {key: [log + files.gigabytes_a_day(log, TRAFFIC[key]) for log in rounds[key]] for key in ordinary}
        if races and arguments.flashmq:
            rounds |= measure_races(races, directory, arguments)
        if "journey" in arguments.only and mosquitto and shutil.which("influxd"):
            rounds["journey"] = list(measure_journey(directory, mosquitto, arguments))
    arguments.dry |= set(rounds) != set(MANUAL_ROWS)  # a part must not replace the manual's table
    return int(finish(arguments, "wear", report(raw, arguments), raw))
