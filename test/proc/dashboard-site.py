# all: starts Chromium
"""The dashboard as a site's owner uses it (browser/site.mjs): from an empty site to an acknowledged alarm, at a desk and on a phone,
and then a site of 500 devices."""
import contextlib
import glob
import math
import os
import random
import re
import shutil
import threading
import time

from chromium import play, prepare
from harness import cannot_run, check, expect, run, wait_for
from nodes import fields
from web import request
from web_site import Site

DEVICES, LOST, MINUTE = 500, 3, 60_000
ROOMS = ["cellar", "kitchen", "hall-1", "hall-2", "dock"]
DUTY = "ACL SETUSER duty on >word ~* topic-read=# topic-read=$skein/device/# +@read +@connection +space|list +node|report +alarm|ack +alarm|shelve"


def page_kib(site):
    """Of the mapping that holds the page's files, which alone is read sequentially: how much is resident, and its size."""
    with open(f"/proc/{site.processes[1].pid}/smaps") as file:
        found = re.findall(r"^Size: +(\d+) kB\n(?:\w+:.*\n)*?Rss: +(\d+) kB\n(?:\w+:.*\n)*?VmFlags:.* sr ", file.read(), re.M)
    return [(int(resident), int(size) > 60) for size, resident in found]


def audited(site):
    """The commands in the audit log of the node whose page was open."""
    text = "".join(open(path).read() for path in glob.glob(site.path(1, "audit*")) + glob.glob(site.path(1, "audit", "*")) if os.path.isfile(path))
    return re.findall(r'event=command .*what="([^ "]+)', text)


def fill(site):
    """A day of readings. Those of freezer-001 lack an hour, and ended six hours ago."""
    now, noise = int(time.time()) // 60 * MINUTE, random.Random(1)
    names = [f"{'freezer' if i <= 20 else 'meter'}-{i:03}" for i in range(1, DEVICES + 1)]
    commands = [("DEVICE", "ADD", name, "KIND", name.split("-")[0], "PLACE", f"plant/{ROOMS[i % 5]}") for i, name in enumerate(names)]
    for number, name in enumerate(names[:4]):
        for metric, level, swing in ("temp", -19 + number, 1.2), ("power", 140, 45):
            key = f"{metric}{{device={name}}}"
            commands.append(("TS.CREATE", key, "LABELS", "__name__", metric, "device", name))
            ages = [age for age in range(1440, -1, -2) if number or (age >= 360 and not 700 < age < 760)]
            samples = [(key, now - age * MINUTE, round(level + swing * (math.sin(age / 40 + number) + noise.gauss(0, 0.15)), 1)) for age in ages]
            commands.append(("TS.MADD", *(word for sample in samples for word in sample)))
    commands += [
        ("TS.ADD", "energy", now - 400 * 1440 * MINUTE, 1), ("MQTT", "LINK", "devices/+/temp", "SERIES", "temp", "LABELS", "device"),
        ("RULE", "CREATE", "warm", "SERIES", "FILTER", "__name__=temp", "ABOVE", -12, "SEVERITY", "critical", "SAY", "{device} is at {value} °C"),
        ("RULE", "CREATE", "door", "EXTERNAL"), ("DEVICE", "DESIRE", "freezer-001", '{"target":-19}'),
        ("ACL", "SETUSER", "ann", "on", ">word", "~door*", "+alarm|list", "+alarm|ack"), DUTY.split(),
        ("TS.CREATE", "tank level"), ("TS.MADD", *(word for age in range(30 * 24, -1, -1) for word in ("tank level", now - age * 60 * MINUTE, age))),
        ("TS.ALTER", "power{device=freezer-001}", "UNIT", "W", "TITLE", "Power <b>drawn</b>"),
        ("TS.DOWNSAMPLE", "SET", "tank*", "RAW", "3d", "KEEP", "avg", "1h", "1y"),
    ]
    site.pipeline(1, commands)
    clients = [site.connect(i % 3 + 1, name) for i, name in enumerate(names)]
    wait_for("all are online", lambda: fields(site.call(1, "DEVICE", "STATS"))["online"] == DEVICES, 60)
    clients[0].publish("$SYS/mine", "")
    for client in clients[:1] + clients[-LOST + 1:]:
        client.drop()
    return clients[1:-LOST + 1]


@contextlib.contextmanager
def publishing(clients):
    stop = threading.Event()

    def publish():
        while not stop.wait(0.25):
            for client in random.sample(clients, 10):
                client.publish("plant/status", "ok", 0)
    thread = threading.Thread(target=publish)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def main():
    prepare()
    if not shutil.which("mosquitto_pub"):
        cannot_run("apt install mosquitto-clients")
    with Site(1) as desk, Site(1) as phone, Site(3) as fleet:
        for site in desk, phone, fleet:
            site.wait_all_serve()
            site.call(1, "SPACE", "ALTER", "default", "OPTION", "waived", "backup,delivery")
        phone.call(1, "ACL", "SETUSER", "default", ">sésame")
        wait_for("an idle node has none of the page in memory", lambda: page_kib(desk) == [(0, True)], 60)
        clients = fill(fleet)
        with publishing(clients[101:200:3]):  # those of node 1, which lives
            play("site.mjs", {"desk": desk.http_port(1), "phone": phone.http_port(1), "fleet": fleet.http_port(1), "redis": fleet.port(2),
                              "victim": fleet.processes[3].pid})
        with request(desk.http_port(1), "/dygraph.min.js") as response:  # anew, since the node may have released it meanwhile
            response.read()
        check(page_kib(desk)[0][0] > 0, "the mapping that was measured is not the page's")
        changes = ["space|alter", "device|add", "mqtt|link", "rule|create", "rule|drop", "mqtt|unlink", "device|del"]
        wait_for("the last change is in the audit log", lambda: changes[-1] in audited(desk), 60)
        expect([name for name in audited(desk) if not name.startswith("alarm|")], changes)


run(main)
