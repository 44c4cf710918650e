"""A device's kind, name and place as labels of its series: in searches, queries and rules, and for users with few rights."""
import json
import re

from harness import expect, run, wait_for
from nodes import skein
from web_site import Site

DEVICES = {"f1": ("freezer", "kitchen", "Old chest"), "f2": ("fridge", "kitchen", "Tall one"), "f3": ("freezer", "cellar", "Spare")}


def add(site, key, value, *labels):
    name, device = key.rstrip("}").split("{device=")
    site.call(1, "TS.ADD", key, "*", value, "ON_DUPLICATE", "last", "LABELS", "__name__", name.split(":")[-1], "device", device, *labels)


def call_as(site, user, *commands):
    with site.client(1, 60) as client:
        client.call("AUTH", user, "p")
        return client.pipeline(commands)


def keys(reply):
    return sorted(key.decode() for key in reply)


def alarms(site, rule):
    listed = json.loads(skein("alarm", "list", "--json", "--addr", site.address(1)))
    return sorted(one["text"] for one in listed if one["rule"] == rule and one["state"] == "firing")


def searches(site):
    expect(keys(site.call(1, "TS.QUERYINDEX", "kind=freezer")), ["far:power{device=f1}", "temp{device=f1}", "temp{device=f3}"])
    expect(keys(site.call(1, "TS.QUERYINDEX", "device=f1", "kind!=freezer")), ["door{device=f1}"])  # its stored label wins
    expect(keys(site.call(1, "TS.QUERYINDEX", "__name__=temp", "place=")), ["temp{device=nobody}"])
    rows = site.call(1, "TS.MRANGE", "-", "+", "FILTER", "__name__=temp", "GROUPBY", "place", "REDUCE", "max")
    expect({name: max(float(value) for _, value in samples) for name, _, samples in rows}, {b"place=cellar": -21, b"place=kitchen": 5})
    (_, labels, _), = site.call(1, "TS.MGET", "SELECTED_LABELS", "name", "FILTER", "device=f2")
    expect(labels, [[b"name", b"Tall one"]])
    (_, labels, _), = site.call(1, "TS.MGET", "WITHLABELS", "FILTER", "device=f2")
    expect([name for name, _ in labels], [b"__name__", b"device"])
    for more in (), (("SET", "a", "b"),):
        found = site.pipeline(1, [("SELECT", "default"), ("MULTI",), ("TS.QUERYINDEX", "place=cellar"), *more, ("EXEC",)])[-1][0]
        expect(keys(found), ["temp{device=f3}"])


def query(reply):
    return {",".join(b"=".join(pair).decode() for pair in labels): float(samples[0][1]) for labels, samples in reply}


def queries(site):
    for text, wanted in (("avg by (place) (temp)", {"": 30, "place=cellar": -21, "place=kitchen": -7}),
                         ('temp{device="f1"}', {"__name__=temp,device=f1": -19}),
                         ('temp{kind=~"fridge|oven"}', {"__name__=temp,device=f2,kind=fridge": 5}),
                         ('count({kind="freezer"})', {"": 3}),
                         ('count({kind=~"fridge|contact"})', {"": 2}),
                         ('count({__name__=~"temp|door", place="cellar"})', {"": 1}),
                         ('count({name="Old chest"})', {"": 3}),
                         ('sum by (n) (label_join(power, "n", "/", "place", "name"))', {"n=kitchen/Old chest": 90}),
                         ("sum by (place) (power) / on (place) count by (place) (temp)", {"place=kitchen": 45})):
        expect(query(site.call(1, "TS.QUERY", text)), wanted)
    expect(site.call(1, "TS.QUERYLIST", "VALUES", "place"), [b"cellar", b"kitchen"])


def rules(site):
    site.call(1, "RULE", "CREATE", "warm", "WHEN", 'temp{kind="freezer"} > -15', "SAY", "{name} in the {place}")
    site.call(1, "RULE", "CREATE", "filtered", "SERIES", "FILTER", "place=cellar", "ABOVE", -15, "SEVERITY", "info")
    add(site, "temp{device=f1}", -6)
    add(site, "temp{device=f2}", 6)
    wait_for("the freezer has an alarm", lambda: alarms(site, "warm") == ["Old chest in the kitchen"])
    site.call(1, "DEVICE", "SET", "f2", "KIND", "freezer", "PLACE", "cellar")
    site.call(1, "DEVICE", "SET", "f1", "KIND", "fridge")
    add(site, "temp{device=f2}", 7)
    wait_for("the rule follows the kinds", lambda: alarms(site, "warm") == ["Tall one in the cellar"])
    wait_for("a filter follows the place", lambda: [text.split(":")[0] for text in alarms(site, "filtered")] == ["Tall one"])
    site.call(1, "DEVICE", "DEL", "f2")
    wait_for("a removed device has no kind", lambda: not alarms(site, "warm") and not alarms(site, "filtered"))
    site.call(1, "DEVICE", "SET", "f1", "KIND", "freezer")
    for _ in range(2):
        site.call(1, "RULE", "CREATE", "far:hungry", "WHEN", 'power{kind="freezer"} > 80', "SAY", "a {kind} in another space")
    wait_for("a rule of another space fires", lambda: alarms(site, "far:hungry") == ["a freezer in another space"])


def successors(site):
    def added_again(*options):
        site.call(1, "DEVICE", "DEL", "probe")
        said = skein("device", "add", "probe", *options, "--addr", site.address(1))
        return re.findall(r"warning: the removed probe had the (\w+ '.*'),", said)

    site.call(1, "NODE", "LEVEL", "RAISE")
    expect(added_again("kind", "freezer", "place", "Küche"), [])
    add(site, "far:temp{device=probe}", -20)
    expect(added_again("kind", "fridge", "place", "Küche"), [])
    expect(added_again(), ["kind 'fridge'", "place 'Küche'"])
    expect(added_again(), [])
    expect(added_again("kind", "fridge"), [])
    expect(added_again("--json"), [])


def narrow_users(site):
    site.call(1, "ACL", "SETUSER", "grafana", "on", ">p", "+@read", "+@connection", "~*")
    site.call(1, "ACL", "SETUSER", "ann", "on", ">p", "+@all", "-@admin", "+rule|create", "~ann:*", "topic-read=$skein/device/f3/#")
    for device in "f1", "f3":
        add(site, f"ann:spy{{device={device}}}", 1)
    search = ("TS.MGET", "SELECTED_LABELS", "place", "FILTER", "__name__=spy")
    for user, places in ("grafana", [b"kitchen", b"cellar"]), ("ann", [None, b"cellar"]):
        expect([labels[0][1] for _, labels, _ in call_as(site, user, search)[0]], places)
    found, = call_as(site, "ann", ("TS.QUERYINDEX", "kind=freezer"))
    expect(keys(found), ["ann:spy{device=f3}"])
    found, made = call_as(site, "ann", ("TS.QUERY", "count by (place) (spy)"),
                          ("RULE", "CREATE", "ann:spy", "WHEN", 'spy{kind="freezer"} > 0', "TO", "ann:alarms", "SAY", "{device} {place}."))
    expect((query(found), made), ({"": 1, "place=cellar": 1}, "OK"))
    expect(wait_for("its rule fires", lambda: alarms(site, "ann:spy")), ["f3 ."])


def main():
    with Site(1) as site:
        site.wait_all_serve()
        site.create_space("far", "raft")
        for device, (kind, place, name) in DEVICES.items():
            site.call(1, "DEVICE", "ADD", device, "KIND", kind, "PLACE", place, "NAME", name)
        for device, value in ("f1", -19), ("f2", 5), ("f3", -21), ("nobody", 30):
            add(site, f"temp{{device={device}}}", value)
        add(site, "far:power{device=f1}", 90)
        add(site, "door{device=f1}", 0, "kind", "contact")
        searches(site)
        queries(site)
        rules(site)
        narrow_users(site)
        successors(site)


run(main)
