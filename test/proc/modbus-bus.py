# all: waits for takeovers
"""One connector polls many addresses with imperfect devices, while its machines are killed and paused. Then it is changed.

A busy machine misses periods, so only the long run counts them. test/unit/modbus_bus.c does that in simulated time.
"""
import contextlib
import json
import os
import random
import signal
import socket
import struct
import time

from connectors import ADMIN, family
from harness import LONG, SEED, check, expect, figure, run, wait_for
from meters import HOLDING, Registers, Scripted, Site, sunspec, words
from mqtt import Client
from nodes import fields

EVERY_MS, POINTS = 1000, {"a": 100, "b": 200, "c": 300}
UNITS = {"late": 1, "busy": 2, "asleep": 3, "healthy": 4, "noisy": 5}


class Bus(Scripted):
    """A late answer comes with its unit's next one, whichever connection asks. A gateway gives both that request's number."""

    def __init__(self, seed, server):
        self.random, self.held = random.Random(seed), {}
        super().__init__(self.misbehave, server=server)

    def misbehave(self, request):
        return "silent" if request.unit == 3 else {1: "late", 2: 6, 5: "noise"}.get(request.unit) if self.random.random() < 0.15 else None

    def deliver(self, action, frame, held, send):
        unit = frame[0 if self.server else 6]
        if action == "noise":
            frame = frame[:-3] + bytes([frame[-3] ^ 1]) + frame[-2:] if self.server else frame[:4] + struct.pack(">H", frame[5] - 1) + frame[6:-1]
        if action != "silent":
            self.held.setdefault(unit, []).append((time.monotonic(), frame))
        if action not in ("late", "silent"):
            send(b"".join(one if self.server else frame[:2] + one[2:] for at, one in self.held.pop(unit) if at > time.monotonic() - 0.4))
        return b""


def device(site, name):
    return fields(site.call(1, "DEVICE", "GET", name) or [])


def holder_after(site, when, at):
    wait_for("it polls", lambda: [1 for stamp, _ in site.samples("c", "healthy0", at)[-1:] if stamp > when * 1000], 90, 0.3)
    return site.wait_state("plant", "a holder", lambda state: state["node"] in site.processes, at)["node"]


def send_signal(pids, how):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, how)


def survives_faults(site):
    buses, outages = [Bus(SEED + i, server) for i, server in enumerate((False, True))], []
    rows = [f"{name}{i},{bus.url},{unit}" for i, bus in enumerate(buses) for name, unit in UNITS.items()]
    rows += [f"mute{i},{Scripted(lambda one: 'silent').url},1" for i in range(12)]  # one after another, they would fill the period
    site.add("plant", "listed", [f"{name},holding,{at},u16" for name, at in POINTS.items()], "--every", f"{EVERY_MS}ms", "--timeout", "100ms",
             "--devices", site.write("plant.list", "\n".join(["device,line,unit", *rows])))
    check("plant polls" in site.add("second", buses[0].url, ["a,input,1,u16"], code=1), "two connectors on a line")
    holder = holder_after(site, 0, 1)
    for fault in random.Random(SEED).sample(["kill", "pause"] * 4, 8) if LONG else ["kill", "pause"]:
        other, began, pids = holder % 3 + 1, time.time(), [site.processes[holder].pid, *family(site.runners[holder].pid)]
        if fault == "kill":
            site.kill(holder)
            holder_after(site, began, other)
            site.boot(holder)
        else:
            send_signal(pids, signal.SIGSTOP)
            try:
                time.sleep(7 if LONG else 1)
            finally:
                send_signal(pids, signal.SIGCONT)
        outages.append((began - 1, time.time() + 1))
        holder = holder_after(site, time.time() + 5 * LONG, other)
    for i in range(len(buses)):
        for name, unit in UNITS.items():
            for point, at in POINTS.items() if name != "asleep" else ():
                expect((name, {value for _, value in site.wait_samples(point, f"{name}{i}", 2)}), (name, {1000 * unit + at}))
        times = [when for when, _ in site.samples("c", f"healthy{i}")]
        missed = [when for when in range(times[0], times[-1], EVERY_MS) if when not in times and not any(a <= when / 1000 <= b for a, b in outages)]
        figure(f"modbus_missed_periods_{i}", len(missed))
        check(not (LONG and missed), (missed, outages))
        expect(site.samples("a", f"asleep{i}"), [])
    site.skein("connector", "remove", "plant")


def follows_an_inverter(site):
    """Its factor changes with each request. Then it is switched to floats, and then it sleeps."""
    def rescale(request):
        inverter.hold(sunspec(40000, common, (103, 50, {0: [975], 4: [-2]} if len(inverter.requests) % 2 else {0: [9750], 4: [-3]})))
    common = (1, 66, {48: words("32s", b'No. "7"')})
    inverter = Registers(sunspec(40000), rescale)
    site.add("sun", inverter.url, None, "--map", "builtin:sunspec", "--every", "200ms", "--timeout", "20s", "--sleeps", "20h", "--hang-up")
    site.wait_samples("inverter_A", "sun", 3)
    listener = Client(site.mqtt_base + 1, "listener", login=tuple(ADMIN.values()))
    listener.subscribe("devices/sun/readings")
    expect(json.loads(listener.receive().payload)["texts"]["common_SN"], 'No. "7"')
    listener.drop()
    inverter.script = lambda request: inverter.hold(sunspec(40000, common, (113, 60, {0: words("f", 3.5), 4: [0, 0]})))
    wait_for("floats are read", lambda: site.samples("inverter_A", "sun")[-1][1] == 3.5, 90, 0.2)
    expect({value for _, value in site.samples("inverter_A", "sun")}, {9.75, 3.5})
    wait_for("it hangs up", lambda: len(inverter.opened) > 2, 90)
    inverter.script = lambda request: 11
    site.wait_state("sun", "it is asleep", lambda state: state["state"] == "asleep")
    expect(int(device(site, "sun")["every"]), 8 * 3600)


def held_values_end(site):
    """One point answers its invalid value, one an exception, and one leaves the map. Then the unit changes under a held start."""
    plc, header = Scripted(), "name,table,address,type,invalid,hold,write"
    rows = ["broken,holding,5,u16,0xffff,change,", "refused,holding,15,u16,,change,", "run,holding,30,u16,,,0..9 hold"]
    flags = ("--every", "200ms", "--timeout", "20s")

    def wait_gaps(*names):
        def with_gaps():
            return {name for name in ("broken", "refused", "leak", "run") if site.call(1, "TS.INFO", f"{name}{{device=plc}}", "GAPS", 0)[1]}
        wait_for(("gaps", names), lambda: with_gaps() == set(names), 90, 0.2)
    site.add("plc", plc.url, [*rows, "leak,holding,25,u16,,change,"], *flags, header=header)
    site.call(1, "DEVICE", "DESIRE", "plc", '{"run":1}')
    site.wait_samples("leak", "plc", 2)
    wait_for("it runs", lambda: "confirmed" in str(site.call(1, "DEVICE", "ORDERS", "plc")), 90, 0.2)
    faults = [None, 6, 6, 6, 11, 11, None, 2, None, 4]  # none of them ends a value
    plc.script = lambda request: faults.pop() if request.address == 25 and faults else None
    wait_for("the faults are over", lambda: not faults, 90, 0.2)
    site.wait_samples("leak", "plc", len(site.samples("leak", "plc")) + 2)
    expect(site.call(1, "TS.INFO", "leak{device=plc}", "GAPS", 0)[1], [])
    plc.written[1, HOLDING, 5] = 0xffff
    plc.script = lambda request: 2 if request.address == 15 else None
    wait_gaps("broken", "refused")
    site.add("plc", plc.url, [*rows, "water,holding,25,u16,,change,"], *flags, "--unit", 2, "--replace", header=header)
    wait_gaps("broken", "refused", "leak")
    wait_for("the order ends", lambda: "has changed" in str(site.call(1, "DEVICE", "ORDERS", "plc")), 90, 0.2)
    expect(len(plc.writes()), 1)


def devices_outlive_their_line(site):
    new, rows, header = Scripted(), ["speed,holding,10,u16,0..100,16"], "name,table,address,type,write,write function"
    with socket.socket() as dead:
        dead.bind(("127.0.0.1", 0))
        site.add("pump", f"tcp://127.0.0.1:{dead.getsockname()[1]}", rows, header=header)
        site.call(1, "DEVICE", "SET", "pump", "PLACE", "hall")
        site.add("pump", new.url, rows, "--replace", "--timeout", "20s", header=header)
    site.call(1, "DEVICE", "DESIRE", "pump", '{"speed":40}')
    wait_for("it is set", lambda: new.value(1, HOLDING, 10) == 40, 90)
    expect({one.function for one in new.writes()}, {16})
    site.skein("connector", "remove", "pump")
    expect([device(site, "pump")[name] for name in ("place", "via")], [b"hall", b""])


def define_an_old_connector(site):
    """The definition is as release 0.4.0 stores it, which passed over a column `every`. Its user comes late."""
    meter = Scripted()
    site.call(1, "CONNECTOR", "SET", "old", "kind", "modbus", "LINE", meter.url, "--map", "old.csv", "--every", "200ms", "claim", "connector:old",
              "secret:password", "for-the-test", "secret:file:old.csv", "name,table,address,type,Scalefactor,every\na,input,5,u16,10,night")
    wait_for("all are refused", lambda: all("old: WRONGPASS" in site.runner_log(number) for number in site.runners), 90, 0.1)
    site.call(1, "ACL", "SETUSER", "connector:old", "on", ">for-the-test", "~*", "&*", "+@all")


def a_stored_map_goes_on_with_an_alarm(site):
    expect(site.wait_samples("a", "old", 1)[0][1], 10050)
    site.wait_words("old", "failing", "values may be wrong", "Scalefactor")


def main():
    with Site(3) as site:
        for case in (survives_faults, define_an_old_connector, follows_an_inverter, held_values_end, devices_outlive_their_line,
                     a_stored_map_goes_on_with_an_alarm):
            case(site)


run(main)
