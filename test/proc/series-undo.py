"""Slips with `skein`, and taking them back: on three nodes, with history in files, and across a restart of all."""
import glob
import json
import random
import subprocess

from harness import SKEIN, check, expect, run, wait_for
from mqtt import Brokers, Client
from nodes import fields, skein
from terminal import Terminal

SAMPLES = 30000


def say(site, *words, code=0):
    return skein(*words, "--addr", site.address(1), code=code)


def at_terminal(site, answer, *words):
    with Terminal(answer) as tty:
        return subprocess.run([SKEIN, *words, "--addr", site.address(1)], stdin=tty.fd, stdout=tty.fd, stderr=tty.fd, timeout=120).returncode


def count(site, key):
    info = site.call(1, "TS.INFO", key)
    return info[info.index("totalSamples") + 1]


def snapshot(site, number):
    pattern = site.path(number, "snap", "00000001-*.snap")
    old = set(glob.glob(pattern))
    wait_for("a snapshot", lambda: site.pipeline(1, [("INCR", "filler")] * 50) and set(glob.glob(pattern)) - old)


def settings(site):
    values, now = random.Random(1), 1750000000000
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")
    site.call(1, "TS.CREATE", "meter", "DUPLICATE_POLICY", "last")
    for first in range(SAMPLES, 0, -3000):
        site.call(1, "TS.MADD", *(word for i in range(first, first - 3000, -1) for word in ("meter", now - i * 600000, values.random())))
    before = site.call(1, "TS.RANGE", "meter", "-", "+")
    slip = "series", "downsample", "meter", "raw", "6m"
    expect(say(site, *slip, "--dry-run"), f"this would delete {SAMPLES - 1} raw samples of 1 series\n")
    expect((at_terminal(site, b"\n", "series", "remove", "meter"), count(site, "meter")), (1, SAMPLES))
    expect((at_terminal(site, b"n\n", *slip), count(site, "meter")), (0, 1))  # it is not asked, since undo can help
    for number in 1, 2, 3:
        wait_for("it has files", lambda: fields(site.call(number, "SPACE", "INFO", "default"))["history_file_bytes"])
        snapshot(site, number)
    for number in 1, 2, 3:
        site.end(number)
    for number in 1, 2, 3:
        site.start(number)
    site.wait_all_serve()
    check("1 series: meter" in say(site, "undo"), "it names the series")
    expect(site.call(1, "TS.DOWNSAMPLE", "LIST"), [])

    slip = "space", "alter", "default", "option", "history-max", "100kb"
    check("would delete the oldest" in say(site, *slip, "--dry-run"), "a bound has a dry run")
    expect(count(site, "meter"), SAMPLES)
    say(site, *slip)
    wait_for("samples are dropped", lambda: count(site, "meter") < SAMPLES)
    check("1073741824 bytes again" in say(site, "undo"), "the bound is set back")
    for number in 1, 2, 3:
        check(site.call(number, "TS.RANGE", "meter", "-", "+") == before, f"node {number} has all samples")

    say(site, "link", "add", "m", "series", "meter")
    check("would delete up to 29999" in say(site, "link", "add", "m", "series", "meter", "retention", "6m", "--dry-run"), "a link has one")
    say(site, "undo", code=1)


def lower_memory(site):
    slip = "space", "alter", "default", "option", "memory-max"
    expect(say(site, *slip, "128mb", "--dry-run"), "this would delete nothing\n")
    check("would delete the oldest" in say(site, *slip, "128", "--dry-run"), "the index needs memory")
    check("of keys" in say(site, *slip, "128", "option", "memory-policy", "allkeys-lru", "--dry-run"), "so do keys")
    expect((at_terminal(site, b"n\n", *slip, "128"), count(site, "meter")), (1, SAMPLES))


def site_file(site):
    path = site.path(1, "site.txt")
    for slip in ("space alter default option memory-max 128", "space alter default option history-max 100kb", "link add m series meter retention 6m",
                 "series downsample meter raw 6m"):
        with open(path, "w") as file:
            file.write(f"skein link add harmless series harmless\nskein {slip}\n")
        done = subprocess.run([SKEIN, "site", "apply", path, "--dry-run", "--addr", site.address(1)], capture_output=True, text=True, timeout=120)
        check("line 2: this would delete" in done.stderr and done.stderr.count("\n") == 1, f"{slip}: {done.stderr}")
        if "memory-max" in slip:
            expect((at_terminal(site, b"\n", "site", "apply", path), count(site, "meter")), (1, SAMPLES))
        check("harmless" not in say(site, "link", "list"), "no line is applied before the answer")
    expect((at_terminal(site, b"n\n", "site", "apply", path), count(site, "meter")), (0, 1))
    say(site, "undo")
    expect(count(site, "meter"), SAMPLES)


def devices(site):
    def logs_in(name):
        if Client(site.mqtt_port(1), name, login=(name, "wrong")).code == 0:
            return False  # the name is no login, and this broker is open to strangers
        client = Client(site.mqtt_port(1), name, login=(name, secrets[name]))
        return client.code == 0 and client
    site.call(1, "MQTT", "LINK", "devices/+/#", "SERIES", "", "LABELS", "device", "topic")
    secrets = {name: say(site, "device", "add", name, "place", "plant").strip() for name in ("pump", "stolen")}
    site.pipeline(1, [("DEVICE", "ADD", f"d{i}", "PLACE", "plant") for i in range(99)])
    site.call(1, "DEVICE", "DESIRE", "pump", '{"on":true}')
    pump = wait_for("the pump logs in", lambda: logs_in("pump"))
    pump.publish("devices/pump/state", '{"t":1,"far:t":2}')
    say(site, "device", "remove", "stolen")
    slip = "device", "all", "not", "place", "Plant", "remove", "--series"
    said = say(site, *slip, "--dry-run")
    check("100 devices and 2 series" in said and "no device has place Plant" in said, said)
    check("removed 2 series" in say(site, *slip), "the one with another space's prefix goes too")
    expect((site.call(1, "DEVICE", "FIND"), site.call(1, "TS.QUERYINDEX", "device=pump")), ([], []))
    check(pump.reason() and not logs_in("pump"), "it is disconnected, and its login has ended")
    site.call(1, "DEVICE", "ADD", "d7", "PLACE", "store")
    check("d7: a device with this id" in say(site, "undo", code=1), "the newer device stays")
    expect((len(site.call(1, "DEVICE", "FIND", "PLACE", "plant")), len(site.call(1, "TS.QUERYINDEX", "device=pump"))), (99, 2))
    expect(fields(site.call(1, "DEVICE", "GET", "pump"))["desired"], b'{"on":true}')
    check(logs_in("pump") and not logs_in("stolen"), "only the last removal is undone")


def selectors(site):
    for room in "hall", "a,b", "attic":
        site.call(1, "TS.ADD", f"far:{room}", 1, 1, "ON_DUPLICATE", "last", "LABELS", "__name__", "air", "room", room)
    for word, found in ("far:hall", 1), ("far:a*", 2), ("air", 3), ('air{room!="hall"}', 2), ("{room=attic}", 1), ('{ room = "a,b", }', 1):
        expect(json.loads(say(site, "series", "remove", word, "--dry-run", "--json"))["series"], found)
    for word, code in ("", 64), ("{}", 64), ('air{room=~"h("}', 64), ("air{room", 64), ("air{} + 1", 64), ('{room!="x"}', 1), ("Air", 1):
        say(site, "series", "remove", word, code=code)
    expect(at_terminal(site, b"y\n", "series", "remove", "far:hall"), 0)
    say(site, "series", "remove", "air")
    say(site, "undo", "far:1")
    expect(site.call(1, "TS.QUERYINDEX", "__name__=air"), [b"far:hall"])
    say(site, "undo", "--forget")
    expect(json.loads(say(site, "undo", "--list", "--json")), [])


def main():
    with Brokers(settings=("--history-memory-max", "32kb", "--snapshot-entries", "100")) as site:
        site.create_space("far", "raft")
        site.call(1, "NODE", "LEVEL", "RAISE")
        for part in settings, lower_memory, site_file, devices, selectors:
            part(site)


run(main)
