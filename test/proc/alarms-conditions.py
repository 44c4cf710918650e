# all: a third of a minute
"""`skein rule`, conditions in PromQL, and the site's own health as alarms."""
import json
import sys
import time

from alarms import Rule, Site, plain, refused
from harness import check, expect, run, wait_for
from mqtt import Client
from nodes import fields, skein


def rule(nodes, *words, code=0):
    return skein("rule", *words, "--addr", nodes.address(min(nodes.processes)), code=code)


def add(nodes, name, *words):
    rule(nodes, "add", name, *words)
    return Rule(nodes, name)


def info(nodes, name):
    return json.loads(rule(nodes, "show", name, "--json"))


def sample(nodes, name, value, **labels):
    pairs = [word for pair in labels.items() for word in pair]
    nodes.call(min(nodes.processes), "TS.ADD", f"{name}/{'/'.join(labels.values())}", "*", value, "ON_DUPLICATE", "LAST", "LABELS", "__name__", name, *pairs)
    time.sleep(0.002)  # the next has a time of its own


def from_a_sensor(nodes):
    nodes.call(1, "MQTT", "LINK", "site/+", "SERIES", "temperature", "LABELS", "device")
    said = rule(nodes, "add", "warm", 'temperature{device=~"freezer.*"} > -15', "--clear", "-17")
    check(said.count("added the rule warm") == 1, said)
    warm, sensor = Rule(nodes, "warm"), Client(nodes.mqtt_port(2), "sensor")
    for device, value in ("oven", 200), ("freezer1", -20), ("freezer1", -11), ("freezer1", -16), ("freezer1", -18):
        expect(sensor.publish(f"site/{device}", value), 0)
        time.sleep(0.002)
    began, ended = warm.told("firing", "resolved")
    expect((began["text"], began["severity"], ended["value"]), ("temperature{device=freezer1} is at -11", "warning", "-18"))
    shown = info(nodes, "warm")
    expect((shown["type"], shown["series"], shown["remind"], shown["below"]), ("series", 1, 4 * 3600_000, None))
    listed = rule(nodes, "list")
    check('running    warning        1  temperature{device=~"freezer.*"} > -15, clears at -17' in listed, listed)
    check("at each sample" in rule(nodes, "show", "warm"), "show does not say how it is evaluated")
    check("--replace" in rule(nodes, "add", "warm", "temperature > 0", code=1), "a name is taken twice")
    check("in the condition" in rule(nodes, "add", "warm", "temperature >", "--replace", code=1), "a wrong rule is taken")
    expect(info(nodes, "warm")["above"], "-15")
    expect(json.loads(rule(nodes, "add", "warm", "temperature > 500", "--replace", "--json"))["above"], "500")
    expect(json.loads(rule(nodes, "remove", "warm", "--json")), {"name": "warm", "removed": True})
    expect(json.loads(rule(nodes, "list", "--json")), [])


def plain_forms(nodes):
    """Each is judged at the sample, and as the query would be."""
    for index, (form, quiet, loud) in enumerate((("@ >= 5", 4.999, 5), ("@ <= 5", 5.001, 5), ("5 < @", 5, 6), ("@ == 1", 0, 1), ("@ != 0", 0, -1),
                                                 ("@ < 2 or @ > 8", 8, 1), ("(@ > 8) or (@ <= 2)", 3, 2))):
        name = f"form{index}"
        nodes.call(1, "TS.ADD", name, 1000, quiet)  # its key is its name
        form = Rule(nodes, name, "WHEN", form.replace("@", name))
        expect(plain(form.call("RULE", "INFO", name))["type"], "series")
        form.call("TS.MADD", name, 2000, loud, name, 3000, quiet)
        expect([event["time"] for event in form.told("firing", "resolved")], ["2000", "3000"])
    sample(nodes, "pulse", 1)
    add(nodes, "quiet", "pulse", "--silent", "200ms").told("absent")


def wrong_usage(nodes):
    with nodes.client(1, 30) as client:
        for part, *words in (("in the condition", "t >\n"), ("must give series", "1 + 1"), ("must give series", "t[5m]"), ("always hold", "t > bool 1"),
                             ("needs a condition", "t"), ("CLEAR needs", "a > b", "CLEAR", 1), ("plain condition", "t > 1", "EVERY", "1s", "IDLE", 5),
                             ("100ms", "a > b", "EVERY", 5), ("no {label}", "a > b", "PUBLISH", "to/{room}"), ("no CLEAR", "t == 1", "CLEAR", 0),
                             ("4096", "t > 1" + " " * 5000)):
            refused(client, part, "RULE", "CREATE", "wrong", "WHEN", *words)
    for words in ("add", "x"), ("add", "x", "t > 1", "--lost"), ("add", "x", "t > 1", "--for", "5"), ("add", "x", "t", ">", "1"), ("show",):
        rule(nodes, *words, code=64)


def queries(nodes):
    for room, value in ("hall", 17), ("attic", 20):
        sample(nodes, "air", value, room=room)
        sample(nodes, "setpoint", 21, room=room)
    cold = add(nodes, "cold", "setpoint - air > 3", "--every", "100ms")
    first, = cold.told("firing")
    expect((first["series"], first["text"]), ('{room="hall"}', '4 for {room="hall"}: setpoint - air > 3'))

    def unchanged():
        before = nodes.spaces(nodes.leader())["default"]["applied"]
        time.sleep(0.7)
        return nodes.spaces(nodes.leader())["default"]["applied"] == before
    sample(nodes, "air", 16, room="hall")
    wait_for("evaluations that find the same write nothing", unchanged, 60)

    mean = add(nodes, "mean", "avg(air) < 19", "--every", "100ms", "--for", "200ms", "--remind", "1s", "--say", "mean {value}")
    expect(mean.told("firing")[0]["text"], "mean 18")
    sample(nodes, "air", 19, room="attic")
    wait_for("a reminder has the newer value", lambda: mean.events()[-1]["text"] == "mean 17.5", 60)
    rule(nodes, "remove", "mean")

    # Labels that clash leave their alarm as it is. A rule that makes no alarm of that says so by its state.
    sample(nodes, "setpoint", 21, room="hall", twin="yes")
    sample(nodes, "power", 1, room="hall")
    both = add(nodes, "both", "power > on(room) air - 100", "--every", "100ms", "--unknown", "off")
    both.told("firing")
    sample(nodes, "air", 30, room="hall", twin="yes")
    wait_for("it fails", lambda: info(nodes, "both")["state"] == "failing", 60)
    check("its query fails" in info(nodes, "both")["error"], info(nodes, "both"))
    nodes.call(1, "DEL", "air/hall/yes")
    wait_for("it runs again", lambda: info(nodes, "both")["state"] == "running", 60)
    both.told("firing")

    # More than one order takes, and two whose long names begin alike.
    nodes.pipeline(1, [("TS.ADD", f"many{n}", "*", 1, "ON_DUPLICATE", "LAST", "LABELS", "__name__", "many", "n", f"{'é' * 400 * (n < 2)}{n}")
                       for n in range(600)])
    many = Rule(nodes, "many", "WHEN", "many * 2 > 1", "EVERY", "1h")
    expect(len({event["series"] for event in many.told(*["firing"] * 600)}), 600)
    rule(nodes, "remove", "many")


def old_values(nodes):
    """A set-point from last month counts in a comparison, but not where a query asks which series there are."""
    nodes.call(1, "TS.ADD", "wanted", int(time.time() - 30 * 86400) * 1000, 21, "ON_DUPLICATE", "LAST")
    nodes.call(1, "TS.ADD", "found", "*", 10, "ON_DUPLICATE", "LAST")
    for name, query in ("off", "abs(wanted - found) > 3"), ("gone", "absent(wanted)"), ("alone", "found unless wanted"):
        add(nodes, name, query, "--every", "100ms").told("firing")
        rule(nodes, "remove", name)


def other_spaces(nodes):
    nodes.create_space("edge", "crdt")
    nodes.call(2, "TS.ADD", "edge:tank", "*", 3, "LABELS", "__name__", "tank")
    expect(info(nodes, add(nodes, "named", 'tank{skein_space="edge"} < 5').name)["type"], "query")
    empty = add(nodes, "empty", "tank < 5", "--every", "100ms")
    expect(empty.told("firing")[0]["series"], 'tank{skein_space="edge"}')
    nodes.call(1, "SPACE", "DROP", "edge", "FORCE")
    empty.told("firing", "resolved")


def narrow_user(nodes):
    nodes.call(1, "ACL", "SETUSER", "bob", "on", ">bobs-password", "~bob*", "~alarms", "+@all")
    for key in "bobs", "anns":
        nodes.call(1, "TS.ADD", key, "*", 1, "LABELS", "kind", "private")
    with nodes.client(1, 30) as client:
        client.call("AUTH", "bob", "bobs-password")
        client.call("RULE", "CREATE", "bob", "WHEN", '{kind="private"} > 0', "EVERY", 100)
        nodes.call(1, "ACL", "SETUSER", "tenant", "on", ">tenants-password", "~tenant*", "+@all")
        client.call("AUTH", "tenant", "tenants-password")
        refused(client, "may not XADD", "RULE", "CREATE", "tenant", "WHEN", "tenant > 0")
        client.call("RULE", "CREATE", "tenant", "WHEN", "tenant > 0", "TO", "tenant-alarms")
        client.call("RULE", "DROP", "tenant")
    expect(Rule(nodes, "bob").told("firing")[0]["series"], 'bobs{kind="private"}')
    nodes.call(1, "ACL", "DELUSER", "bob")
    wait_for("it fails", lambda: info(nodes, "bob")["state"] == "failing", 60)
    expect([alarm["state"] for alarm in Rule(nodes, "bob").alarms()], ["firing"])
    rule(nodes, "remove", "bob")


def full_space(nodes):
    nodes.create_space("gw", "raft", "OPTION", "memory-max", 65536)
    nodes.call(1, "TS.ADD", "gw:level", "*", 5)
    low = add(nodes, "gw:low", "level * 2 < 20", "--every", "100ms")
    nodes.call(1, "RULE", "PAUSE", "gw:low")
    add(nodes, "gw:high", "level * 2 > 0", "--every", "100ms", "--for", "1s")
    with nodes.client(1, 30) as client:
        wait_for("the space is full", lambda: "OOM" in str(client.pipeline([("APPEND", "gw:ballast", "x" * 500)] * 50)[-1]), 60)
    nodes.call(1, "RULE", "RESUME", "gw:low")
    number = low.told("firing")[0]["id"]
    Rule(nodes, "gw:high").told("firing")
    expect(low.call("ALARM", "ACK", "gw:low", number), 1)
    low.told("firing", "acknowledged")


def health(nodes):
    if "gw" not in nodes.spaces(1):
        full_space(nodes)
    watch = add(nodes, "health", "--health", "--for", "300ms")

    def firing():
        return {alarm["series"]: alarm["text"] for alarm in watch.alarms() if alarm["active"]}
    wait_for("three nodes' full space is one alarm", lambda: list(firing()) == ["store"], 60)
    nodes.call(1, "SPACE", "DROP", "gw", "FORCE")  # while its rules are evaluated
    wait_for("that is over", lambda: not firing(), 60)

    sample(nodes, "flow", 1)
    kept = add(nodes, "kept", "flow * 2 > 1", "--every", "100ms")
    kept.told("firing")
    gone = nodes.leader()
    nodes.end(gone)
    wait_for("a dead node is an alarm", lambda: f"node/{gone}" in firing(), 60)
    check(f"Node {gone}" in firing()[f"node/{gone}"], firing())
    sample(nodes, "flow", 0)
    kept.told("firing", "resolved")

    # Only that node knows of this trouble.
    nodes.start(gone, "--clients-max", 8)
    wait_for("it is back", lambda: f"node/{gone}" not in firing() and fields(nodes.call(gone, "NODE", "LEVEL")), 60)
    crowd, other = [nodes.client(gone) for _ in range(8)], min(set(nodes.processes) - {gone})

    def is_told():
        crowd.append(nodes.client(gone))  # an earlier connection that was still closing may have kept one out
        return f"node/{gone}/clients_max" in repr(nodes.call(other, "ALARM", "LIST", "health"))
    wait_for("its trouble is an alarm", is_told, 60, 0.3)
    for client in crowd:
        client.close()
    expect(nodes.call(other, "ALARM", "SHELVE", "health", f"node/{other}", "1h"), "OK")


def main():
    with Site() as nodes:
        for part in from_a_sensor, plain_forms, wrong_usage, queries, old_values, other_spaces, narrow_user, full_space, health:
            if part.__name__ in sys.argv[1:] or not sys.argv[1:]:
                part(nodes)


run(main)
