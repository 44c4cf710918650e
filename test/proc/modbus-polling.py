# all: waits for timeouts and for a device to be lost
"""The connector `modbus` on one node: against pymodbus and mbpoll, and against devices that misbehave. The cases run side by side."""
import concurrent.futures
import json
import math
import re
import shutil
import struct
import subprocess
import threading
import traceback

from connectors import ADMIN
from harness import RespError, cannot_run, check, expect, run, wait_for
from meters import COIL, HOLDING, Pymodbus, Scripted, Site
from mqtt import Client
from nodes import fields, skein

ONE_TEST = threading.Lock()  # a machine runs one at a time
QUICK = ("--every", "200ms")
SURE = (*QUICK, "--timeout", "20s")  # where a timeout would be the test's fault
TYPES = {"u16": ("H", 0xFEDC), "i16": ("h", -12345), "u32": ("I", 0x7EDCBA98), "i32": ("i", -123456789), "f32": ("f", -230.125),
         "u64": ("Q", 2 ** 53 - 0x10203040506), "i64": ("q", -0x10203040506070), "f64": ("d", math.pi)}


def device(site, name):
    return fields(site.call(1, "DEVICE", "GET", name) or [])


def wait_presence(site, name, presence):
    wait_for(f"{name} is {presence}", lambda: device(site, name)["presence"] == presence, 90, 0.3)


def only_values(site, point, name, count):
    return {value for _, value in site.wait_samples(point, name, count)}


# ---- Against pymodbus ----

def all_types():
    """Rows, registers and values. pymodbus does the encoding."""
    from pymodbus.payload import BinaryPayloadBuilder
    rows, registers, wanted = [], [], {}
    for order, (byte_order, word_order) in {"abcd": ">>", "cdab": "><", "badc": "<>", "dcba": "<<"}.items():
        for kind, (_, value) in TYPES.items():
            builder = BinaryPayloadBuilder(byteorder=byte_order, wordorder=word_order)
            getattr(builder, f"add_{kind[1:]}bit_{dict(u='uint', i='int', f='float')[kind[0]]}")(value)
            for table in "holding", "input":
                rows.append(f"{table}_{kind}_{order},{table},{len(registers)},{kind},{order},,{'-1e16..1e16' * (table == 'holding')}")
                wanted[f"{table}_{kind}_{order}"] = value
            registers += builder.to_registers()
    for bit in range(16):
        rows += [f"flag{bit},input,0,u16.{bit}", f"coil{bit},coil,{bit},bit,,,0..1", f"discrete{bit},discrete,{bit}"]
        wanted |= {f"flag{bit}": registers[0] >> bit & 1, f"coil{bit}": bit % 3 == 0, f"discrete{bit}": bit % 5 == 0}
    return rows, registers, wanted


def mbpoll(target, kind, address, count, *flags):
    done = subprocess.run(["mbpoll", "-1", "-0", "-o", "10", "-t", kind, "-r", str(address), "-c", str(count), *flags, *target],
                          capture_output=True, text=True, timeout=60)
    check(done.returncode == 0, done.stdout + done.stderr)
    return re.findall(r"^\[\d+\]:\s+(\S+)", done.stdout, re.M)


def second_reading(target, rows):
    """mbpoll decodes bits, and 32 bits in two orders; of the other types it gives the registers."""
    tables = {name: [int(word, 0) for word in mbpoll(target, kind, 0, count)]
              for name, kind, count in (("coil", "0", 16), ("discrete", "1", 16), ("input", "3:hex", 80), ("holding", "4:hex", 80))}
    found = {}
    for name, table, address, kind, order, *_ in ((row + ",bit,").split(",") for row in rows):
        if kind in ("i32", "f32") and order in ("abcd", "cdab") and table == "holding":
            found[name] = float(mbpoll(target, "4:int" if kind == "i32" else "4:float", address, 1, *["-B"] * (order == "abcd"))[0])
        elif kind in TYPES:
            words = tables[table][int(address):][:int(kind[1:]) // 16][::-1 if order in ("cdab", "dcba") else 1]
            found[name], = struct.unpack(">" + TYPES[kind][0], struct.pack(f"{'<' if order in ('badc', 'dcba') else '>'}{len(words)}H", *words))
        else:
            found[name] = tables[table][int(address)] >> int(kind[4:] or 0) & 1
    return found


def agrees_with_pymodbus_and_mbpoll(site, serial):
    rows, registers, wanted = all_types()
    bits = {"co": [i % 3 == 0 for i in range(16)], "di": [i % 5 == 0 for i in range(16)]}
    server = Pymodbus({1: {"hr": registers, "ir": registers, **bits}, 7: {"hr": [0] * 80, "ir": [0] * 80, "co": [0] * 16, "di": [0] * 16}})
    name, url = ("rtu", server.rtu) if serial else ("tcp", server.tcp)
    expect(second_reading(["-m", "rtu", "-P", "none", server.path] if serial else ["-p", str(server.port), "127.0.0.1"], rows), wanted)
    site.add(name, url, rows, "--every", "1s", "--timeout", "3s", "--devices", site.write(f"{name}.list", f"device,unit\n{name}1,1\n{name}7,7"))

    def newest():
        found = site.call(1, "TS.MGET", "FILTER", f"device={name}1")
        return len(found) == len(wanted) and {key.decode().split("{")[0]: float(sample[1]) for key, _, sample in found}
    expect(wait_for("all points are stored", newest, 90, 0.3), wanted)
    site.skein("device", "desire", f"{name}7", json.dumps({key: value for key, value in wanted.items() if key.startswith(("holding", "coil"))}))
    wait_for("all set-points are reported", lambda: device(site, f"{name}7")["synced"], 90, 0.3)
    expect((server.units[7].getValues(HOLDING, 0, 80), server.units[7].getValues(COIL, 0, 16)), (registers, bits["co"]))
    if serial:
        check("another program" in skein("modbus", "probe", url, "input", 0, code=69), "probe disturbs the line")
    site.skein("connector", "remove", name)


# ---- Pitfalls ----

def late_answer_is_no_other_registers(site, name, serial, how):
    """`late` comes with the next request, however long that is put off. `slow` comes while a serial line rests."""
    turns = iter(range(1 << 30))
    meter = Scripted(lambda one: how if one.address == 100 and next(turns) % 2 == 0 else None, serial, 0.15)
    site.add(name, meter.url, ["a,holding,100,u16", "b,holding,200,u16", "c,holding,300,u16"], *QUICK, "--timeout", "100ms")
    for point, value in ("a", 1100), ("b", 1200), ("c", 1300):
        expect(only_values(site, point, name, 5), {value})
    check(serial or len(meter.opened) >= 5, "it keeps a connection after a timeout")
    site.skein("connector", "remove", name)


def silence_for_one_address_hides_no_other(site):
    meter = Scripted(lambda one: None if (one.function, one.address) == (HOLDING, 9) else "silent", serial=True)
    site.add("picky", meter.url, ["a,holding,1,u16", "b,holding,9,u16"], *QUICK, "--timeout", "50ms")
    expect((only_values(site, "b", "picky", 3), site.samples("a", "picky")), ({1009}, []))
    site.skein("connector", "remove", "picky")


def dead_unit_does_not_starve_its_line(site, name, serial):
    dead = {2}
    meter = Scripted(lambda one: "silent" if one.unit in dead else None, serial)
    site.write(f"{name}/other map.csv", "name;table;address;type\nb;input;7;u16\nc;input;9;u16")
    units = site.write(f"{name}/units.csv", f"Device;Slave ID;Map\n{name}1;1;\n{name}2;2;other map.csv\n{name}3;3;")
    site.add(name, meter.url, ["a,input,5,u16"], "--devices", units, "--every", "100ms", "--timeout", "200ms")
    site.wait_words(name, f"{name}2: unit 2: no answer in time")
    wait_for("it has been dead for some rounds", lambda: sum(one.unit == 2 for one in meter.requests) >= 4, 90, 0.2)
    meter.requests.clear()
    wait_for("the living are asked five times as often",
             lambda: sum(one.unit == 3 for one in meter.requests) > 5 * sum(one.unit == 2 for one in meter.requests) + 5, 90, 0.2)
    expect((site.samples("b", f"{name}2"), device(site, f"{name}2")["presence"]), ([], b"unknown"))
    dead.clear()
    expect([only_values(site, point, f"{name}{unit}", 1) for unit, point in enumerate("aba", 1)], [{1005}, {2007}, {3005}])
    check(serial or not meter.overlaps, "two connections")
    site.skein("connector", "remove", name)


def failed_read_stores_nothing(site):
    meter = Scripted(lambda one: 2 if one.address <= 2 < one.address + one.count else "hangup")
    meter.written = {(1, HOLDING, 10): 0x7FC0, (1, HOLDING, 12): 0x8000, (1, HOLDING, 20): 0x20, (1, HOLDING, 21): 0}
    rows = ["a,holding,1,u16,,0.01", "bad,holding,2,u16", "nan,holding,10,f32", "none,holding,12,i16,,,,0x8000", "huge,holding,20,u64"]
    site.call(1, "MQTT", "LINK", "devices/+/#", "SERIES", "", "LEAF", "GATHER", 0, "LABELS", "device", "topic")  # it must store nothing twice
    site.add("flawed", meter.url, rows, "--every", "1s", "--timeout", "20s", "--retention", "2d")
    site.wait_words("flawed", "failing", "bad (exception 2, illegal data address), huge (an integer beyond 2^53)")
    listener = Client(site.mqtt_base + 1, "listener", login=tuple(ADMIN.values()))
    listener.subscribe("devices/flawed/readings")
    message = json.loads(listener.receive().payload)
    listener.drop()
    expect((message["values"], set(message["errors"])), ({"a": 10.01}, {"bad", "huge"}))
    expect({(when % 1000, value) for when, value in site.wait_samples("a", "flawed", 3)}, {(0, 10.01)})
    expect(site.call(1, "TS.QUERYINDEX", "device=flawed"), [b"a{device=flawed}"])
    info = site.call(1, "TS.INFO", "a{device=flawed}")
    expect(info[info.index("retentionTime") + 1], 2 * 86400000)
    expect(sum(one.address == 1 and one.count == 2 for one in meter.requests), 1)  # it remembers the split
    with ONE_TEST:
        check("bad (exception 2" in site.skein("connector", "test", "flawed", code=1), "the test passes")
    site.skein("connector", "remove", "flawed")


def describes_its_series(site):
    rows = ["used,holding,1,u16,counter,kWh,Energy used,", "run,coil,1,bit,,,,", "wanted,holding,2,u16,,°C,,change", "odd,holding,3,u16,analog,V,,"]
    said = site.add("told", Scripted().url, rows, *SURE, header="name,table,address,type,Series type,Unit,Description,hold")
    check("line 5: 'analog' is not used, since a type is gauge, counter or state" in said, said)

    def described(point):
        site.wait_samples(point, "told", 1)
        return [text.decode() for text in site.call(1, "TS.INFO", f"{point}{{device=told}}", "DESCRIPTION")[1:8:2]]
    expect([described(row.split(",")[0]) for row in rows],
           [["counter", "kWh", "Energy used", "auto"], ["state", "", "", "auto"], ["gauge", "°C", "", "change"], ["gauge", "V", "", "auto"]])
    check(b"wrap:65536" in site.call(1, "TS.INFO", "used{device=told}", "DESCRIPTION"), "the register's size is not declared")
    site.skein("connector", "remove", "told")


# ---- The registry ----

def has_a_presence(site):
    state = [None]
    meter = Scripted(lambda one: state[0])
    site.add("meter", meter.url, ["a,input,5,u16"], *SURE)
    wait_presence(site, "meter", b"sleeping")
    with ONE_TEST:
        check("meter has a=1005" in site.skein("connector", "test", "meter"), "no values")
    expect(len(meter.opened), 1)
    state[0] = 11
    site.wait_words("meter", "the gateway gets no answer")
    before = site.samples("a", "meter")
    wait_presence(site, "meter", b"lost")
    check(len(site.samples("a", "meter")) <= len(before) + 1, "samples of a dead device")
    state[0] = None
    wait_presence(site, "meter", b"sleeping")
    site.wait_words("meter", "polling")


def leaves_a_disabled_device_alone(site):
    def switch(disabled, *words):
        site.call(1, "DEVICE", "SET", "spare", "DISABLED", disabled)
        wait_for("the gateway is connected", lambda: site.call(1, "MQTT", "KICK", "modbus:pair"), 60, 0.1)  # so it asks at once
        site.wait_words("pair", *words)

    def let_rounds_pass():
        site.wait_samples("a", "busy", len(site.samples("a", "busy")) + 3)
        return len(site.samples("a", "spare"))

    site.add("pair", Scripted().url, ["a,input,5,u16"], *SURE, "--devices", site.write("pair.list", "device,unit\nspare,1\nbusy,2"))
    site.wait_samples("a", "spare", 1)
    switch("yes", "spare", "not polled")
    stored = let_rounds_pass()
    expect(let_rounds_pass(), stored)
    switch("no", "polling")
    site.wait_samples("a", "spare", stored + 1)


def writes_set_points(site):
    refusals = {6: 1, 5: 1}  # it has only the functions for several
    pump = Scripted(lambda one: "ignored" if one.function == 16 and one.address == 30 else refusals.get(one.function))
    rows = ["speed,holding,10,u16,,,0..100", "warm,holding,11,i16,,0.1,-5..30", "flow,holding,20,f32,cdab,,0..9", "run,coil,2,,,,0..1",
            "stuck,holding,30,u16,,,0..9", "wide,holding,40,u16,,,0..99999", "serial,holding,50,u16"]
    site.add("pump", pump.url, rows, *SURE)

    def desire(patch, condition):
        site.call(1, "DEVICE", "DESIRE", "pump", json.dumps(patch))
        return wait_for(patch, lambda: condition(found := json.loads(device(site, "pump")["reported"])) and found, 90, 0.1)

    def some_rounds():
        site.wait_samples("speed", "pump", len(site.samples("speed", "pump")) + 4)
    desire({}, lambda reported: reported.get("speed") == 1010 and reported.get("run") is False)
    wrong = {"speed": 101, "warm": 21.34, "flow": "5", "run": 2, "wide": 70000}
    found = desire({**wrong, "serial": 1, "other": 1}, lambda reported: len(reported.get("errors", ())) == len(wrong))
    expect((found["errors"]["speed"], pump.writes()), ("101 is outside 0..100", []))
    desire({"speed": 40, "warm": -2.3, "flow": 1.1, "run": True, "wide": None, "serial": None, "other": None},
           lambda reported: "errors" not in reported and device(site, "pump")["synced"])
    expect(pump.written, {(1, HOLDING, 10): 40, (1, HOLDING, 11): 65513, (1, HOLDING, 20): 0xCCCD, (1, HOLDING, 21): 0x3F8C, (1, COIL, 2): 1})
    count = len(pump.writes())
    some_rounds()
    expect(len(pump.writes()), count)
    pump.written[1, HOLDING, 10] = 7  # at its own panel
    wait_for("the twin corrects it", lambda: pump.value(1, HOLDING, 10) == 40, 90)
    found = desire({"stuck": 5}, lambda reported: "errors" in reported)
    expect((found["stuck"], found["errors"]), (1030, {"stuck": "5 was not written: the device does not keep it"}))
    some_rounds()
    expect(sum(one.function == 16 and one.address == 30 for one in pump.writes()), 3)
    desire({"stuck": None}, lambda reported: "errors" not in reported)
    site.add("pump", pump.url, rows, "--every", "1d", "--timeout", "20s", "--replace")
    wait_for("the new definition runs", lambda: len(pump.opened) >= 2, 90)
    busy_at = len(pump.writes()) + 1
    pump.script = lambda one: 6 if len(pump.writes()) == busy_at and one.function == 6 else None  # the next try does not wait a day
    desire({"speed": 41}, lambda reported: reported["speed"] == 41 and "errors" not in reported)


def keeps_to_its_own(site):
    meter, rows = Scripted(), ["a,input,5,u16"]
    valve = Client(site.mqtt_base + 1, "valve", login=("valve", site.skein("device", "add", "valve").split()[0]))
    wait_presence(site, "valve", b"online")
    valve.drop()
    site.call(1, "DEVICE", "ADD", "known", "PLACE", "hall")
    site.call(1, "SPACE", "CREATE", "field", "PREFIX", "field:", "PROTOCOL", "raft")
    for flags, code, text in [(("--device", "valve"), 1, "speaks for itself"), (("--device", "a b"), 64, "id"), (("--every", "10"), 64, "10s"),
                              (("--space", "none"), 1, "space"), (("--devices", site.write("twice", "device,unit\nx,1\nx,2")), 64, "line 3")]:
        check(text in site.add("own", meter.url, rows, *flags, code=code), flags)
    check("--numbering" in site.add("own", meter.url, ["a,holding,40001,u16"], code=64), "no question")
    check("--node" in site.skein("connector", "add", "own", "modbus", "rtu:///dev/null,9600,8N1", code=64), "a port on any machine")
    expect((device(site, "modbus:own"), meter.opened), ({}, []))
    site.add("own", meter.url, rows, *SURE, "--space", "field", "--devices", site.write("own.list", "device,unit\nknown,1\nnew,2\ngone,3"))
    expect(only_values(site, "field:a", "gone", 1), {3005})
    check("does that already" in site.add("second", meter.url, rows, code=1), "two connectors on a line")
    check("behind modbus:own" in site.add("second", Scripted().url, rows, "--device", "new", code=1), "two connectors for a device")
    site.call(1, "ACL", "SETUSER", "connector:own", ">for-the-test")
    with site.client(1, 30) as client:
        _, *replies = client.pipeline([("AUTH", "connector:own", "for-the-test"), ("TS.INGEST", "field:a{device=valve}", ""), ("DEVICE", "DEL", "valve")])
    check(all(isinstance(reply, RespError) and "NOPERM" in str(reply) for reply in replies), replies)
    check("secret" not in site.skein("connector", "show", "own"), "a secret is shown")
    site.add("own", meter.url, rows, *SURE, "--devices", site.write("own.list", "device,unit\nknown,1\nnew,2"), "--replace")
    expect((only_values(site, "a", "new", 1), device(site, "gone"), meter.overlaps), ({2005}, {}, 0))
    site.skein("connector", "remove", "own")
    expect((device(site, "new"), device(site, "modbus:own"), device(site, "known")["place"], device(site, "known")["via"]), ({}, {}, b"hall", b""))


def tells_of_a_full_space(site):
    site.call(1, "SPACE", "CREATE", "small", "PREFIX", "small:", "PROTOCOL", "raft", "OPTION", "memory-max", "1mb")
    site.call(1, "SET", "small:0", "")
    with site.client(1, 30) as client:
        client.pipeline([("AUTH", *ADMIN.values())] + [("SET", f"small:{i}", "x" * 60000) for i in range(20)])
    site.add("full", Scripted().url, ["a,input,5,u16"], *SURE, "--space", "small")
    site.wait_words("full", "samples are refused", "OOM")
    site.call(1, "DEL", *(f"small:{i}" for i in range(20)))
    site.wait_words("full", "polling")
    expect(only_values(site, "small:a", "full", 1), {1005})


def main():
    if not shutil.which("mbpoll"):
        cannot_run("mbpoll is not installed; script/bootstrap installs it")
    cases = [(has_a_presence,), (writes_set_points,), (keeps_to_its_own,), (failed_read_stores_nothing,), (tells_of_a_full_space,),
             (leaves_a_disabled_device_alone,), (describes_its_series,),
             (agrees_with_pymodbus_and_mbpoll, False), (agrees_with_pymodbus_and_mbpoll, True), (silence_for_one_address_hides_no_other,),
             (late_answer_is_no_other_registers, "late-rtu", True, "late"), (late_answer_is_no_other_registers, "slow-rtu", True, "slow"),
             (late_answer_is_no_other_registers, "late-tcp", False, "late"),
             (dead_unit_does_not_starve_its_line, "bus", True), (dead_unit_does_not_starve_its_line, "hub", False)]
    with Site(1) as site, concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        failed = []
        for future in concurrent.futures.as_completed([pool.submit(case, site, *more) for case, *more in cases]):
            if future.exception():
                failed.append(future.exception())
                traceback.print_exception(failed[-1])
        expect(failed, [])


run(main)
