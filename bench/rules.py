"""script/bench rules: whether a reading costs more on a site of ten times the devices and rules, counted by callgrind.
Each room of ten devices has a rule. The kernel's work is not counted, and it needs no quiet machine.
"""
import argparse
import json
import shlex
import tempfile
import time

import callgrind
from harness import expect, wait_for
from measure import common_flags, Directory, finish, table
from readings import Brokers, Client, tests_mqtt

ROOM, BURST, PERIOD_S = 10, 1000, 30
CONDITIONS = ('temperature{{device="d{first}"}} > 30', 'temperature{{place="room{room}"}} > 30', 'avg(temperature{{place="room{room}"}}) > 30',
              'temperature{{device="d{first}"}} - on() temperature{{device="d{second}"}} > 10')
WAYS = {"paced": f"each device reports every {PERIOD_S} s", "burst": "one reading follows the other at once",
        "alarms": "likewise, and one in twenty begins or ends an alarm"}


def report(gateway: Client, number: int, temperature: float) -> None:
    payload = json.dumps({"temperature": temperature, "humidity": 50, "pressure": 1000, "battery": 90})
    gateway.send(gateway.publication(f"devices/d{number}/state", payload, 1))


def report_each(gateway: Client, readings: list[tuple[int, float]], seconds: float = 0, together: int = 1) -> None:
    began = time.monotonic()
    for at in range(0, len(readings), together):
        time.sleep(max(0.0, began + seconds * at / len(readings) - time.monotonic()))
        for reading in readings[at:at + together]:
            report(gateway, *reading)
        for _ in readings[at:at + together]:
            expect(gateway.wait(tests_mqtt["PUBACK"])[2:3] or b"\0", b"\0")


def events(site: Brokers) -> int:
    return int(site.call(1, "XLEN", "alarms"))


def grow(site: Brokers, gateway: Client, new: range) -> None:
    for first in new[::ROOM]:
        site.pipeline(1, [("DEVICE", "ADD", f"d{number}", "PLACE", f"room{first // ROOM}") for number in range(first, first + ROOM)])
    report_each(gateway, [(number, 20) for number in new], together=50)
    for first in new[::ROOM]:
        room = first // ROOM
        condition = CONDITIONS[room % len(CONDITIONS)].format(room=room, first=first, second=first + 1)
        site.call(1, "RULE", "CREATE", f"room{room}", "WHEN", condition, "SEVERITY", "warning")
    time.sleep(15)  # each rule has found its inputs


def count(site: Brokers, directory: str, gateway: Client, devices: int, way: str) -> float:
    readings = [(at % devices, 20 + at % 7 / 10) for at in range(devices if way == "paced" else BURST)]
    before = events(site)
    for at in range(0, BURST, 40) if way == "alarms" else ():
        first = at // 40 * ROOM % devices
        readings[at], readings[at + 20] = (first, 200), (first, 20)
        readings[at + 1:at + 20] = [((first + 1 + step) % devices, 20) for step in range(19)]
    callgrind.begin(site.processes[1].pid, lambda: site.call(1, "PING"))
    report_each(gateway, readings, PERIOD_S if way == "paced" else 0)
    wait_for("the alarms have ended", lambda: events(site) - before == (BURST // 20 if way == "alarms" else 0), 60, 0.5)
    return callgrind.total(callgrind.end(site.processes[1].pid, lambda: site.call(1, "PING"), directory)) / len(readings)


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench rules", description=__doc__)
    parser.add_argument("--devices", type=int, default=200, help="of the small site")
    common_flags(parser)
    arguments = parser.parse_args(words)
    sizes = (arguments.devices, 10 * arguments.devices)
    raw: dict[str, list[float]] = {way: [] for way in WAYS}
    with Directory(arguments.dir) as directory:
        tempfile.tempdir = directory
        with tests_mqtt["Brokers"](1, (*callgrind.SETTINGS, *shlex.split(arguments.settings)), callgrind.program(directory)) as site:
            site.wait_all_serve()
            site.call(1, "MQTT", "LINK", "devices/+/#", "SERIES", "", "LEAF", "SORTED", "OWN", "GATHER", 0, "LABELS", "device", "topic")
            site.call(1, "RULE", "CREATE", "health", "HEALTH", "FOR", "1h")
            site.call(1, "RULE", "CREATE", "lost-devices", "DEVICES", "FOR", "1m")
            gateway = site.connect(1, "")
            for new in range(sizes[0]), range(*sizes):
                grow(site, gateway, new)
                for way, counts in raw.items():
                    counts.append(count(site, directory, gateway, new.stop, way))
    text = table(["instructions for a reading of 4 numbers", *(f"{size:,} devices, {size // ROOM} rules" for size in sizes), "times"],
                 [[WAYS[way], *(f"{round(one, -3):,.0f}" for one in counts), f"{counts[1] / counts[0]:.2f}"] for way, counts in raw.items()])
    return int(finish(arguments, "rules", text, raw))
