"""Promises and events name devices, users and series only to those who may read all keys, whichever node has judged them."""
import json

from harness import check, expect, run, wait_for
from mqtt import Brokers

NAMES = "cellar", "boiler", "sensors"


def break_promises(site):
    site.call(1, "DEVICE", "ADD", "cellar")
    site.call(1, "DEVICE", "ADD", "boiler")
    for name in "cellar", "boiler":
        site.call(1, "DEVICE", "ENTITY", name, "device_probe", "TYPE", "state", "TOPIC", "probe")
    site.call(1, "MQTT", "LINK", "home/+/state", "SERIES", "", "LABELS", "device")
    site.call(1, "ACL", "SETUSER", "sensors", "on", ">word", "topic=home/#", "topic=probe")
    sensor = site.connect(1, "pit", login=("sensors", "word"))
    for topic, payload in ("probe", "first"), ("probe", "second"), ("home/pit/state", '{"leak":0}'):
        check(sensor.publish(topic, payload) < 0x80, f"{topic} is refused")
    site.call(1, "ACL", "SETUSER", "sensors", "notopics", "topic=probe")
    wait_for("a reading is refused", lambda: sensor.publish("home/pit/state", '{"leak":1}') >= 0x80)


def broken(site, user):
    """Returns the two kinds of rows that each node shows this user, and all that they say of health."""
    with site.client(2) as client:
        client.call("AUTH", user, "word")
        nodes = json.loads(client.call("NODE", "REPORT"))["nodes"]
    parts = [one.get("report", {}).get("health", {"promises": []}) for one in nodes]
    rows = [sorted(row["name"] for row in part["promises"] if row["name"].startswith(("probes", "link_failing")) and row["alarm"])
            for part in parts]
    return rows, json.dumps(parts)


def advice(site, user):
    with site.client(2) as client:
        client.call("AUTH", user, "word")
        nodes = json.loads(client.call("NODE", "REPORT"))["nodes"]
    return [[row for row in one.get("report", {}).get("health", {}).get("advice", []) if row["name"].startswith("unwatched")] for one in nodes]


def check_advice(site):
    site.call(1, "DEVICE", "ADD", "first", "KIND", "freezer")
    site.call(1, "TS.ADD", "t", "*", -18, "LABELS", "__name__", "t", "device", "first")
    site.call(1, "RULE", "CREATE", "freezers", "WHEN", 't{kind="freezer"} > -15')
    site.call(1, "DEVICE", "SET", "cellar", "KIND", "freezer")
    wait_for("the viewer is told which", lambda: all("the device cellar matches" in str(rows) for rows in advice(site, "viewer")), 60)
    for user in "monitor", "tenant":
        expect([[row["name"] for row in rows] for rows in advice(site, user)], [["unwatched_devices"]] * 3)
        check("cellar" not in broken(site, user)[1], "the advice names a device")
    site.call(1, "DEVICE", "SET", "cellar", "KIND", "door")
    wait_for("the advice ends", lambda: advice(site, "viewer") == [[]] * 3, 60)


def events(site, user):
    with site.client(2) as client:
        client.call("AUTH", user, "word")
        nodes = json.loads(client.call("NODE", "REPORT"))["nodes"]
    return [event["line"] for one in nodes for event in one.get("report", {}).get("events", [])]


def check_events(site):
    """Node 2 shows its own lines, and node 1's."""
    for number in 1, 2:
        site.connect(number, f"pit{number}", login=("sensors", "word")).publish("home/attic/state", "1")
        site.call(number, "EVAL", "redis.log(redis.LOG_WARNING, 'diary')", 0)
    wait_for("the viewer sees all", lambda: all(
        word in "".join(events(site, "viewer")) for word in ('id="pit1"', 'id="pit2"', "home/attic", "diary")))
    for user in "monitor", "tenant":
        lines = events(site, user)
        expect([line for line in lines if any(name in line for name in NAMES + ("pit", "home/", "diary"))], [])
        check(any('id=hidden from=hidden topic=hidden why="it may not write this topic"' in line for line in lines), lines)
        check(any(line.startswith('msg="peer linked" peer=') for line in lines), lines)


def main():
    with Brokers(3) as site:
        site.wait_all_serve()
        for user, keys in ("viewer", ["%R~*"]), ("monitor", []), ("tenant", ["~*device=flat*"]):
            site.call(1, "ACL", "SETUSER", user, "on", ">word", "+@status", *keys)
        break_promises(site)
        named = ["link_failing/user/sensors", "probes/boiler", "probes/cellar"]
        wait_for("the viewer is told who", lambda: broken(site, "viewer")[0] == [named] * 3, 60)
        for user in "monitor", "tenant":
            rows, text = broken(site, user)
            expect([name for name in NAMES if name in text], [])
            expect(rows, [["link_failing/user", "probes"]] * 3)
        check_events(site)
        check_advice(site)


run(main)
