"""A restored site gives no orders to devices that speak MQTT, and an edited export is imported again."""
import json
import shutil

from harness import check, expect, run, wait_for
from mqtt import Brokers
from nodes import fields, skein


def device(site, *words, code=0):
    return skein("device", *words, "--addr", site.address(1), code=code)


def restoring(site):
    login = "valve", device(site, "add", "valve").split()[0]
    valve = site.connect(1, "valve", login=login, clean=False, session=3600)
    valve.subscribe("$skein/device/valve/delta", 1)
    valve.goodbye()
    device(site, "desire", "valve", '{"open":true}')
    site.call(1, "SPACE", "CREATE", "far", "PREFIX", "far:", "PROTOCOL", "raft")
    for prefix, member in ("", "fan"), ("far:", "horn"):
        site.call(1, "TS.CREATE", prefix + "t", "LABELS", "for", member)
        site.call(1, "RULE", "CREATE", prefix + "warm", "SERIES", "FILTER", f"for={member}", "ABOVE", 30,
                  "DESIRE", "valve", json.dumps({member: 1}), json.dumps({member: 0}))
    skein("backup", site.path("night"), "--addr", site.address(1))
    site.end(1)
    shutil.rmtree(site.path(1))
    said = skein("restore", site.path("night"), "--dir", site.path(1))
    check("devices with a desired state: 1; rollouts: 0; rules with DESIRE: 2" in said, said)
    site.start(1)
    site.wait_all_serve()
    for key in "t", "far:t":
        site.call(1, "TS.ADD", key, "*", 31)
    wait_for("the rules' orders wait", lambda: '{"fan":1,"horn":1}' in device(site, "orders"), 60, 0.1)
    check("orders/waiting" in str(site.call(1, "NODE", "REPORT")), "all is well")
    expect(site.call(1, "MQTT", "GET", "$skein/device/valve/delta") + site.call(1, "MQTT", "GET", "$skein/device/valve/desired"), [])
    valve = site.connect(1, "valve", login=login, clean=False, session=3600)
    device(site, "desire", "valve", '{"lamp":1}')
    expect(json.loads(valve.receive().payload)["state"], {"lamp": 1})
    device(site, "release")
    expect([json.loads(valve.receive().payload)["state"] for _ in range(2)][1], {"fan": 1, "horn": 1, "lamp": 1, "open": True})
    expect(device(site, "discard"), "No orders wait.\n")


def editing(site):
    def load(text, *flags, code=0):
        with open(site.path("list.csv"), "w", encoding="utf-8") as file:
            file.write(text)
        return device(site, "import", site.path("list.csv"), *flags, code=code)

    def get(name, *names):
        found = fields(site.call(1, "DEVICE", "GET", name))
        return [found[one] for one in names]
    load('ID;PLACE;EVERY;LABEL:RING;CAPABILITIES;LAT;LON\na;hall;3600.0;1;y,x;50;8\nb;hall;3,600;1\nc;hall;3 600')
    expect([get(name, "every", "labels") for name in "abc"], [[3600, [b"ring", b"1"]]] * 2 + [[3600, []]])
    check("two ways" in load("id;every\nd;3,000", code=1), "it guesses")
    old = device(site, "export", "--csv")
    for text in old, device(site, "export"):
        expect(load(text), "0 devices added, 4 were there already\n")
    edited = 'id;place;label:ring;disabled;desired\na;yard;2;yes\nb\nc;hall;3\nvalve;;;;{"open":false,"lamp":1}'
    said = load(edited)
    check("a: place 'hall' -> 'yard'" in said and "edits left alone: 7" in said, said)
    expect(device(site, "export", "--csv"), old)
    check("edits made: 7" in load(edited, "--update") and "edits" not in load(edited), "not all are made")
    expect([get(name, "place", "labels", "disabled", "every") for name in "ab"], [[b"yard", [b"ring", b"2"], 1, 3600], [b"", [], 0, 3600]])
    login = "b", device(site, "secret", "b").split()[0]
    said = load(old, "--update")
    check("a: stays disabled" in said and "b: keeps its login" in said, said)
    expect((get("a", "place", "disabled"), site.connect(1, "b", login=login).code), ([b"hall", 1], 0))
    device(site, "remove", "c")
    check("c: is added with the file's login" in load(old), "a removed device's login is back, unnamed")
    device(site, "remove", "c")
    check("c: is added with the file's login" in load("id,secret\na\nc,the-one-that-its-firmware-has"), "so is one with a plain secret")
    check("invitation" not in device(site, "remove", "c"), "it warns without an invitation")
    device(site, "invite", 1, "1h")
    check("an invitation is open" in device(site, "remove", "b"), "it can register again, untold")
    site.call(1, "DEVICE", "ADD", "pump", "VIA", "modbus:pump")
    device(site, "desire", "pump", '{"run":false,"speed":1}')
    said = load('{"id":"pump","desired":{"run":true,"speed":2},"reported":{"run":true,"speed":1}}', "--update")
    check('pump: is not ordered back to {"run":true}' in said, said)
    expect(get("pump", "desired"), [b'{"run":false,"speed":2}'])
    check("too large" in device(site, "import", "/dev/zero", code=1), "it reads without end")


def main():
    with Brokers(1, ["--request-timeout", "20s"]) as site:
        site.wait_all_serve()
        restoring(site)
        editing(site)


run(main)
