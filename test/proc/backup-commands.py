"""A restore delivers no command that was queued in its backup, or retained for a switch, and lists each so that it can be
sent again. Readings, alarms and other retained messages still reach their subscribers."""
import glob
import shutil
import subprocess

from harness import check, expect, run, wait_for
from mqtt import PUBACK, Brokers
from nodes import SKEIN, skein

DEVICES = "valve", "hub", "recorder", "display", "probe", "siren", "relay", "lamp", "pump", "door", "fan"
# A client, its filter, and how many old messages it gets after the restore.
READERS = {"valve": ("devices/valve/cmd", 0), "historian": ("devices/valve/cmd", 1),
           "hub": ("devices/+/open", 0), "relay": ("devices/+/air", 1),
           "recorder": ("tele/#", 1), "display": ("devices/probe/#", 1), "logger": ("devices/probe/#", 1),
           "hub-17": ("heater/power", 0), "plant": ("gen/set/#", 1), "worker": ("jobs", 1),
           "siren": ("devices/siren/#", 1),
           "lamp": ("lamp/power", 0), "panel": ("lamp/power", 1),
           "pump": ("$share/a/devices/pump/#", 0), "archive": ("$share/a/devices/pump/#", 1),
           "door": ("$share/b/devices/door/#", 0), "standby": ("$share/b/devices/door/#", 0),
           "prompt": ("prompt/set", 0)}
# A publisher, its topic, and whether the restore lists the message.
QUEUED = [("program", "devices/valve/cmd", True), ("program", "devices/gate/open", True),
          ("program", "heater/power", True), ("program", "gen/set/1/power", False), ("program", "jobs", False),
          ("probe", "tele/probe/SENSOR", False), ("probe", "devices/probe/air", False), ("lamp", "lamp/power", True),
          ("program", "devices/pump/flow", True), ("program", "devices/door/cmd", True)]
RETAINED = [("program", "boiler/power", True), ("program", "heating/set/mode", False),
            ("program", "devices/fan/speed", False), ("fan", "fan/power", True),
            ("fan", "devices/fan/cmd/result", False), ("program", "devices/gate/position", False),
            ("program", "boiler/set/actual", False), ("program", "weather", False)]
ODD = 'a "b"\n\u00e4'


def restore(site):
    skein("backup", site.path("night"), "--addr", site.address(1))
    site.end(1)
    shutil.rmtree(site.path(1))
    said = skein("restore", site.path("night"), "--dir", site.path(1))
    site.start(1)
    site.wait_all_serve()
    return said, glob.glob(site.path(1) + "/dropped-commands-*")


def retained(site, topic):
    client = site.connect(1, "visitor")
    client.subscribe(topic)
    client.publish(topic, "none", qos=0)
    return client.payloads(1)[0]


def with_devices(site):
    site.call(1, "ACL", "SETUSER", "things", "on", "alltopics")
    logins = {name: (name, skein("device", "add", name, "user", "things", "--addr", site.address(1)).split()[0]) for name in DEVICES}

    def connect(name):
        return site.connect(1, name, clean=False, version=4, login=logins.get(name, ()))

    for line in "ADD gate VIA hub", "SET probe VIA relay", "ADD heater", "ADD boiler", "ENTITY boiler actual TOPIC boiler/set/actual":
        site.call(1, "DEVICE", *line.split())
    for name in "heater", "boiler", "lamp", "fan":
        site.call(1, *f"DEVICE ENTITY {name} switch COMMAND {name}/power SEND on ON SEND off OFF".split())
    for name, (text, _) in READERS.items():
        client = connect(name)
        client.subscribe(text)
        if name == "prompt":
            site.call(1, *"MQTT PUBLISH prompt/set done QOS 1".split())
            client.receive()
        client.goodbye()
    for messages in QUEUED, RETAINED:
        for name, topic, _ in messages:
            client = connect(name)
            if name == "lamp":  # It does not acknowledge the echo of its report.
                client.send(client.publication(topic, "old", 1))
                wait_for("the acknowledgement", lambda: client.read()[0] == PUBACK)
                client.drop()
                continue
            client.publish(topic, "old", retain=messages is RETAINED)
            client.goodbye()
    connect("program").publish("devices/siren/test", '{"rule":"mine"}')
    site.call(1, *"RULE CREATE fire SERIES FILTER kind=smoke ABOVE 0 PUBLISH devices/siren/fire".split())
    site.call(1, "TS.ADD", "smoke", "*", 1, "LABELS", "kind", "smoke")
    wait_for("the alarm", lambda: site.call(1, "XLEN", "alarms"))

    said, files = restore(site)
    for name, (text, count) in READERS.items():
        client = connect(name)
        old = client.payloads(count)
        check(all(payload == "old" or '"fire"' in payload for payload in old), f"{name} got {old}")
        site.call(1, "MQTT", "PUBLISH", text.split("/", 2 * text.startswith("$"))[-1].replace("#", "x").replace("+", "x"), name, "QOS", 1)
        while (payload := client.payloads(1)[0]) != name:
            check(payload in READERS, f"{name} got {payload}")
        client.goodbye()
    for _, topic, is_dropped in RETAINED:
        expect((topic, retained(site, topic)), (topic, "none" if is_dropped else "old"))
    listed = [line.split('"')[1] for line in open(files[0])]
    expect(listed, [topic for _, topic, is_dropped in QUEUED + RETAINED if is_dropped] + ["devices/siren/test"])
    check(f"All of them ({len(listed)}) are in {files[0]}" in said and 'MQTT PUBLISH "heater/power" "old" QOS 1\n' in said, said)


def sent_again(site):
    site.call(1, "DEVICE", "ADD", "sign")
    site.call(1, *"DEVICE ENTITY sign switch COMMAND sign/power SEND on ON SEND off OFF".split())
    site.connect(1, "person").publish("sign/power", ODD, retain=True)
    _, files = restore(site)
    expect(retained(site, "sign/power"), "none")
    subprocess.run([SKEIN, "call", "--addr", site.address(1)], stdin=open(files[0]), stdout=subprocess.DEVNULL, check=True, timeout=120)
    expect(retained(site, "sign/power"), ODD)


def recovered(site):
    site.call(1, "DEVICE", "ADD", "doser")
    site.call(1, *"DEVICE ENTITY doser switch COMMAND doser/run SEND on ON SEND off OFF".split())
    for name, text in ("doser-1", "$share/a/doser/run"), ("panel", "doser/run"):
        client = site.connect(1, name, clean=False, version=4)
        client.subscribe(text)
        client.goodbye()
    site.connect(1, "person").publish("doser/run", "ON", retain=True)
    site.end(1)
    skein("recover", "--force", "--dir", site.path(1))
    site.start(1)
    site.wait_all_serve()
    expect(retained(site, "doser/run"), "ON")
    expect(len(open(glob.glob(site.path(1) + "/dropped-commands-*")[0]).readlines()), 1)


def with_full_queues(site):
    site.call(1, "DEVICE", "ADD", "valve")
    for name in ["valve"] + [f"program-{number}" for number in range(20)]:
        client = site.connect(1, name, clean=False, version=4)
        client.subscribe("devices/valve/#")
        client.goodbye()
    site.pipeline(1, [("MQTT", "PUBLISH", "devices/valve/open", number, "QOS", 1) for number in range(5000)])
    _, files = restore(site)
    site.call(1, *"MQTT PUBLISH devices/valve/open new QOS 1".split())
    expect(site.connect(1, "valve", clean=False, version=4).payloads(1), ["new"])
    expect(len(open(files[0]).readlines()), 5000)


def main():
    for case in with_devices, sent_again, recovered, with_full_queues:
        with Brokers(1, settings=("--space-memory-max", "8mb")) as site:
            site.wait_all_serve()
            case(site)


run(main)
