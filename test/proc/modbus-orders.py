# all: waits for takeovers
"""No write happens that a present order does not call for, while a pump is busy and is overruled at its panel, and machines are killed, paused
and restored. The pump itself judges each write. SKEIN_SEED chooses the steps, and SKEIN_LONG=1 takes more of them."""
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import shutil
import signal
import threading

from connectors import family
from harness import LONG, SEED, check, expect, figure, run, wait_for
from meters import COIL, HOLDING, INPUT, Pymodbus, Scripted, Site
from nodes import fields, skein

POINTS = {"held": 10, "once": 11, "reset": 20}
ROWS = ["held,holding,10,u16,,,0..999 hold budget 1", "once,holding,11,u16,,,0..999 once", "reset,holding,20,u16,,,0..999 write-only"]
PATIENT = ("--every", "200ms", "--timeout", "20s")


def wait_order(site, device, point, *states, at=1):
    seen = {}

    def found():
        orders = map(fields, fields(site.call(at, "DEVICE", "ORDERS", device))["orders"])
        seen.update(next((one for one in orders if one["point"] == point.encode()), {}))
        return seen.get("state", b"").decode() in states
    wait_for((point, states, seen), found, 90, 0.1)
    return seen


def let_rounds_pass(device):
    count = len(device.requests)
    wait_for("it is polled", lambda: len(device.requests) >= count + 3, 90)


class Plant:
    def __init__(self, site):
        self.site, self.dice, self.values = site, random.Random(SEED), itertools.count(1)
        self.owed, self.wrong = {}, []  # by address, the value that may be written one more time
        self.busy, self.trap, self.at = 0, None, 1
        self.pump = Scripted(self.judge)
        site.add("pump", self.pump.url, ROWS, *PATIENT)

    def judge(self, request):
        if request.function > INPUT and self.busy:
            self.busy -= 1
            return 6
        if request.function > INPUT and self.owed.pop(request.address, None) != request.data[0]:
            self.wrong.append(request)
        if self.trap and self.trap(request):
            self.trap = None
        return None

    def wait(self, point, *states):
        wait_order(self.site, "pump", point, *states, at=self.at)

    def desire(self, point):
        value = self.owed[POINTS[point]] = next(self.values)
        self.site.call(self.at, "DEVICE", "DESIRE", "pump", json.dumps({point: value}))
        return value

    def give(self, point):
        value = self.desire(point)
        self.wait(point, "delivered" if point == "reset" else "confirmed")
        expect(self.pump.value(1, HOLDING, POINTS[point]), value)
        return value

    def turn_knob(self, point):
        self.pump.written[1, HOLDING, POINTS[point]] = 0

    def find_holder(self):
        holder = self.site.wait_state("pump", "two stand by", lambda state: state["state"] == "polling" and
                                      sum(one["state"] == "standby" for one in state["machines"]) == 2)["node"]
        self.at = holder % 3 + 1
        return holder

    def is_busy(self):
        self.busy = self.dice.randint(1, 4 if LONG else 1)
        self.give(self.dice.choice(list(POINTS)))

    def is_overruled(self):
        self.give("once")
        self.owed[POINTS["held"]] = value = self.give("held")
        self.turn_knob("once")
        self.turn_knob("held")
        wait_for("it is written back", lambda: self.pump.value(1, HOLDING, POINTS["held"]) == value, 90)
        self.wait("held", "confirmed")
        self.turn_knob("held")
        self.wait("held", "overridden")
        self.wait("once", "overridden")
        check("orders/conflict" in self.site.skein("promise", code=None), "nobody is told")

    def dies_in_a_write(self):
        holder, point = self.find_holder(), self.dice.choice(["reset", "once", "held"] if LONG else ["reset"])
        self.trap = lambda request: request.function > INPUT and (self.site.kill_runner(holder) or True)
        self.desire(point)
        wait_for("it is dead", lambda: not self.trap, 90)
        self.site.end(holder)
        self.wait(point, "failed" if point == "reset" else "confirmed")
        self.site.boot(holder)

    def wakes_with_an_old_order(self):
        """It is paused in a reading, whose answer shows that the held value is gone."""
        self.give("held")
        holder = self.find_holder()
        pids = [self.site.processes[holder].pid, *family(self.site.runners[holder].pid)]

        def send(how, some):
            for pid in some:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, how)
        self.trap = lambda request: send(signal.SIGSTOP, pids) or self.turn_knob("held") or True
        self.owed[POINTS["held"]] = old = self.pump.value(1, HOLDING, POINTS["held"])
        try:
            wait_for("another machine writes it back", lambda: not self.trap and self.pump.value(1, HOLDING, POINTS["held"]) == old, 90)
            self.give("held")
            send(signal.SIGCONT, pids[-1:])  # the worker, before its keeper can end it
            let_rounds_pass(self.pump)
        finally:
            send(signal.SIGCONT, pids)

    def is_restored(self):
        site, old = self.site, self.give("held")
        self.give("reset")
        site.skein("backup", site.path("night"), at=1)
        self.give("held")
        for number in list(site.processes):
            site.kill(number)
        shutil.rmtree(site.path(1))
        check("devices with a desired state: 1;" in skein("restore", site.path("night"), "--dir", site.path(1)), "it does not say what waits")
        self.at = 1
        site.boot(1)
        let_rounds_pass(self.pump)
        self.give("once")
        check(f'"held":{old}' in site.skein("device", "orders"), "it does not list what waits")
        expect(self.wrong, [])
        self.owed[POINTS["held"]] = old
        site.skein("device", "release")
        self.wait("held", "confirmed")


def through_faults(*steps):
    with Site(3) as site:
        plant = Plant(site)
        for step in steps:
            print(f"seed {SEED}: {step.__name__}", flush=True)
            step(plant)
            expect((plant.wrong, plant.owed), ([], {}))
        let_rounds_pass(plant.pump)
        expect(plant.wrong, [])
        figure("orders_writes", len(plant.pump.writes()))


def on_one_machine():
    with Site(1) as site:
        drive = Scripted(lambda one: 2 if (one.function, one.address) == (HOLDING, 30) else 6 if one.function > INPUT and one.address == 40 else None)
        for cell, cause in ("0..9 twice", "behind it"), ("0..9 refresh 30", "a time"), ("0..9 once hold", "only one"), ("0..9 hold write-only", "held"):
            check(cause in site.add("drive", drive.url, [f"a,holding,1,u16,,,{cell}"], code=64), cell)
        site.skein("device", "import", site.write("list.csv", "id,place\ndrive,hall"))
        rows = ['limit,holding,10,u16,,,"0..2000,5 Refresh 1s"', "mute,holding,30,u16,,,0..9", "late,holding,40,u16,,,0..9 within 1s"]
        said = site.add("drive", drive.url, rows, "--every", "1d", "--timeout", "20s")
        check("never used" in said and "mute, like each set-point without a mode, is written back" in said, said)
        for words in ("desire", "drive"), ("all", "place", "hall", "desire"):
            said = site.skein("device", *words, '{"limt":1,"mute":10}', code=1)
            check("limt: the device has no such set-point; it has late, limit, mute" in said and "10 is outside 0..9" in said, said)
        for patch in '{"limt":1}', '{"Mute":1,"note":1}', '{"mute":10,"note":1}':
            site.skein("device", "desire", "drive", patch, code=1)
        expect(site.skein("device", "desire", "drive", '{"limt":1}', "--unchecked"), "1\n")
        said = site.skein("device", "desire", "drive", '{"late":1,"date":1,"mute_reason":1}')
        expect(said.count("taken as a note"), 2)
        site.skein("device", "desire", "drive", '{"limit":1010,"mute":1,"note":1}')
        wait_order(site, "drive", "mute", "delivered")
        wait_order(site, "drive", "late", "expired")
        wait_for("the watchdog is fed", lambda: sum(one.address == 10 for one in drive.writes()) >= 4, 90)
        expect(sum(one.address == 30 for one in drive.writes()), 1)
        site.call(1, "RULE", "CREATE", "health", "HEALTH", "SEVERITY", "warning", "FOR", 0)
        wait_for("it is an alarm", lambda: "orders/failed/drive/late" in str(site.call(1, "ALARM", "LIST")), 90, 0.2)
        site.skein("device", "desire", "drive", '{"late":null}')
        check("orders/" not in site.skein("promise", code=None), "the promise is still broken")
        expect([one["point"] for one in json.loads(site.skein("device", "orders", "--json"))["orders"]], ["limit", "mute"])
        under_rules(site)


def under_rules(site: Site) -> None:
    """A rule that only informs does not start a pump against a cut-out."""
    server = Pymodbus({1: {"co": [0], "hr": [20], "di": [0], "ir": [0]}})
    site.add("well", server.tcp, ["run,coil,0,bit,,,0..1 once", "speed,holding,0,u16,,,0..100 hold"], *PATIENT)
    wait_for("its set-points are known", lambda: site.call(1, "DEVICE", "CHECK", "well", '{"run":2}'), 90)

    def wait_pump(run: int, speed: int) -> None:
        wait_for((run, speed), lambda: [server.units[1].getValues(table, 0)[0] for table in (COIL, HOLDING)] == [run, speed], 90)

    def measure(name: str, value: int) -> None:
        site.call(1, "TS.ADD", name, "*", value, "ON_DUPLICATE", "LAST", "LABELS", "__name__", name)

    measure("tank", 50)
    measure("casing", 30)
    check("outside 0..100" in site.skein("rule", "add", "fast", "tank < 5", "--switch", "well/speed=140", code=1), "that could never work")
    site.skein("rule", "add", "overheat", "casing > 80", "--severity", "critical", "--switch", "well/run=off")
    site.call(1, "RULE", "CREATE", "fill", "WHEN", "tank < 20", "SEVERITY", "info",
              "DESIRE", "well", '{"run":true,"speed":60}', '{"run":false,"speed":10}')
    measure("tank", 10)
    wait_pump(1, 60)
    measure("casing", 95)
    wait_pump(0, 60)
    measure("tank", 50)
    wait_pump(0, 10)
    measure("tank", 10)
    wait_pump(0, 60)
    expect(wait_order(site, "well", "run", "confirmed")["value"], b"false")
    server.units[1].setValues(COIL, 0, [1])
    wait_for("the panel is told of", lambda: "outputs/against/well/run" in str(site.call(1, "ALARM", "LIST")), 90, 0.2)
    expect(site.skein("device", "switch", "well", "run", "off"), "well: run is off\n")
    wait_pump(0, 60)
    measure("casing", 30)
    wait_for("it is latched", lambda: "overheat (latched)" in site.skein("device", "orders", "well"), 90, 0.2)
    site.skein("device", "switch", "well", "run", "--resume")
    wait_pump(1, 60)


def restarts_running():
    """A critical cut-out stops a pump with `once` again when it has been away, and otherwise the panel wins."""
    with Site(1) as site:
        away = threading.Event()
        pump = Scripted(lambda request: 11 if away.is_set() else None)

        def start():
            pump.written[1, COIL, 0] = 1

        def wait_stop(count):
            wait_for(f"stop {count}", lambda: len(pump.writes()) == count and not pump.value(1, COIL, 0), 90)
            wait_order(site, "well", "run", "confirmed")

        start()
        site.add("well", pump.url, ["run,coil,0,bit,,,0..1 once"], *PATIENT)
        wait_for("its set-points are known", lambda: site.call(1, "DEVICE", "CHECK", "well", '{"run":2}'), 90)
        site.call(1, "TS.ADD", "casing", "*", 95, "HOLD", "1d", "LABELS", "__name__", "casing")
        site.skein("rule", "add", "overheat", "casing > 80", "--severity", "critical", "--switch", "well/run=off")
        wait_stop(1)
        away.set()
        wait_for("it is lost", lambda: fields(site.call(1, "DEVICE", "GET", "well"))["presence"] == b"lost", 90, 0.2)
        start()
        away.clear()
        wait_stop(2)
        start()
        wait_for("the panel is told of", lambda: "against" in str(site.call(1, "DEVICE", "ORDERS", "well")), 90, 0.2)
        let_rounds_pass(pump)
        expect(len(pump.writes()), 2)


def through_a_power_cut():
    """With sync-every. Then the connector is removed, which must leave the twin."""
    with Site(1) as site:
        site.skein("space", "alter", "default", "option", "sync-every", "30s")
        plant = Plant(site)
        plant.give("once")
        site.kill(1)
        plant.turn_knob("once")
        site.boot(1)
        plant.wait("once", "overridden")
        expect(plant.wrong, [])
        site.skein("connector", "remove", "pump")
        expect(fields(site.call(1, "DEVICE", "GET", "pump"))["desired"], b'{"once":1}')


def main():
    """A takeover takes seconds, so the steps are dealt out to sites that run side by side."""
    steps = [Plant.is_busy, Plant.is_overruled, Plant.dies_in_a_write, Plant.wakes_with_an_old_order] * (5 if LONG else 1)
    random.Random(SEED).shuffle(steps)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        others = [pool.submit(on_one_machine), pool.submit(through_a_power_cut), pool.submit(restarts_running),
                  pool.submit(through_faults, *steps[::2])]
        through_faults(*steps[1::2], Plant.is_restored)
        for other in others:
            other.result()


run(main)
