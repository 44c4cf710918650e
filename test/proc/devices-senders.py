"""Announcements have the rights of whoever has caused them, by each way in; and which ids a provisioning token may take."""
import hashlib
import itertools
import json

from harness import RespError, check, expect, run, wait_for
from mqtt import Brokers, Client
from nodes import fields

SCRIPT = "return redis.call(unpack(ARGV))"
LIBRARY = "#!lua name=tools\nredis.register_function('pass', function(keys, words) return redis.call(unpack(words)) end)"
TENANT = ("topic=flat/#", "topic=homeassistant/+/flat/#", "topic=$skein/device/own/#")
TOKEN = "t" * 20


def topic(name):
    return f"homeassistant/switch/flat/{name}/config"


def switch(name, below="pump", **more):
    return json.dumps({"dev": {"ids": name}, "uniq_id": name, "stat_t": f"{below}/state", "cmd_t": f"{below}/set", **more})


def entities(site, name):
    wait_for(f"{name} is announced", lambda: site.call(1, "DEVICE", "GET", name), 30)
    return str(site.call(1, "DEVICE", "ENTITIES", name))


def is_refused(site, name):
    return "may not read its topics" in entities(site, name)


def as_tenant(site, *commands, user="flat"):
    with site.client(1, 60) as program:
        program.call("AUTH", user, "p")
        return program.pipeline(commands)


def without_links(site, guests):
    """No link exists yet, so nothing else needs the sender of a message at QoS 0."""
    site.connect(1, "a", login=("flat", "p"), will=(topic("will"), switch("will"), 0, False, {})).socket.close()
    check(is_refused(site, "will"), "a will")
    Client(guests, "b").publish(topic("guest"), switch("guest"), retain=True)
    check(is_refused(site, "guest"), "a guest")
    Client(guests, "b").publish(topic("welcome"), switch("welcome", "flat"))
    check(not is_refused(site, "welcome"), "a guest's own topics")


def by_commands(site):
    ways = {"plain": lambda words: [words], "queued": lambda words: [("MULTI",), words, ("EXEC",)],
            "script": lambda words: [("EVAL", SCRIPT, 0, *words)], "function": lambda words: [("FCALL", "pass", 0, *words)],
            "both": lambda words: [("MULTI",), words, ("EVAL", "return 1", 0), ("EXEC",)]}
    for name, way in ways.items():
        for device, below in (name, "pump"), (f"{name}-own", "flat"):
            replies = as_tenant(site, *way(("MQTT", "PUBLISH", topic(device), switch(device, below), "QOS", 1, "RETAIN")))
            check(not any(isinstance(reply, RespError) for reply in replies), replies)
            expect((device, is_refused(site, device)), (device, below == "pump"))
    for last in ("QOS",), (b"\0\2\0\0\0",), (b"\0\0\0\0\2",):  # nobody can name another sender
        check("syntax" in str(as_tenant(site, ("MQTT", "PUBLISH", "flat/x", "x", *last))[0]), last)
    as_tenant(site, ("MQTT", "PUBLISH", topic("admin"), switch("admin")), user="admin")
    check(not is_refused(site, "admin"), "an administrator")


def monitors_see_no_sender(site):
    with site.client(1, 60) as monitor:
        monitor.call("MONITOR")
        as_tenant(site, ("MULTI",), ("MQTT", "PUBLISH", "flat/x", "x"), ("EXEC",), ("EVAL", SCRIPT, 0, "MQTT", "PUBLISH", "flat/x", "x"), ("PING",))
        while "PING" not in (line := monitor.read()):
            check("flat/x" not in line or line.endswith('"x"'), line)


def by_rules(site):
    library = f"#!lua name=late\nredis.register_function('announce', function() redis.call('MQTT', 'PUBLISH', '{topic('ruled')}', '{switch('ruled')}') end)"
    site.call(1, "FUNCTION", "LOAD", library)
    expect(as_tenant(site, ("RULE", "CREATE", "flat:rule", "STREAM", "flat:in", "CALL", "announce"), ("XADD", "flat:in", "*", "a", 1))[0], "OK")
    check(is_refused(site, "ruled"), "a rule's function")


def by_a_switch(site):
    """Its command would be a message of the site's own."""
    tenant = site.connect(1, "c", login=("flat", "p"))
    tenant.publish(topic("own"), switch("own", "flat", cmd_t=topic("relayed"), pl_on=switch("relayed")))
    check(not is_refused(site, "own"), entities(site, "own"))
    tenant.publish("$skein/device/own/desire", '{"own":"on"}')
    expect((fields(site.call(1, "DEVICE", "ORDERS", "own"))["orders"], site.call(1, "DEVICE", "GET", "relayed")), ([], None))


def read_again(site):
    site.call(1, "MQTT", "PUBLISH", topic("zz"), switch("zz"), "RETAIN")
    for name in "plain", "guest", "zz":
        site.call(1, "DEVICE", "DEL", name)
    site.call(1, "DEVICE", "ADOPT", "homeassistant")
    expect([is_refused(site, name) for name in ("zz", "plain", "guest")], [False, True, True])


def own_series(site):
    """Who has fed a series may announce its device, by either way. A neighbour with the same rights may not."""
    def send(way, user, to, payload):
        if way == "mqtt":
            site.connect(1, "e", login=(user, "p")).publish(to, payload)
        else:
            expect(as_tenant(site, ("MQTT", "PUBLISH", to, payload), user=user), ["OK"])

    def is_taken(way, user, name):
        send(way, user, topic(name), switch(name, f"flat/{name}"))
        send(way, user, topic(f"{name}-{user}"), switch(f"{name}-{user}", "flat"))
        entities(site, f"{name}-{user}")
        return site.call(1, "DEVICE", "GET", name) is not None

    site.call(1, "ACL", "SETUSER", "next", "on", ">p", "+@all", "-@admin", *TENANT)
    site.call(1, "MQTT", "LINK", "flat/+/fed", "SERIES", "", "LABELS", "device")
    for feed, announce in itertools.product(("mqtt", "command"), repeat=2):
        name = f"{feed}-{announce}"
        send(feed, "flat", f"flat/{name}/fed", '{"t":1}')
        wait_for("its series", lambda: site.call(1, "TS.QUERYINDEX", f"device={name}"), 30)
        expect((name, is_taken(announce, "next", name), is_taken(announce, "flat", name)), (name, False, True))
    site.call(1, "TS.ADD", 'level{device="well"}', "*", 1, "LABELS", "__name__", "level", "device", "well")
    check(not is_taken("command", "flat", "well"), "series whose maker is not known")
    send("command", "flat", "flat/kept/fed", '{"t":1}')
    key, = site.call(1, "TS.QUERYINDEX", "device=kept")
    expect(site.call(1, "RESTORE", key, 0, site.call(1, "DUMP", key), "REPLACE"), "OK")
    site.call(1, "DEVICE", "ADD", "kept")
    send("command", "next", topic("kept"), switch("kept", "flat/kept"))
    wait_for("a registered device is announced by another", lambda: site.call(1, "DEVICE", "ENTITIES", "kept"), 30)


def tokens(site):
    def enrols(name):
        client = Client(site.mqtt_port(1), name, login=(name, f"{TOKEN}:{'r' * 20}"))
        expect((name, site.call(1, "DEVICE", "GET", name) is not None), (name, client.code == 0))
        return client.code == 0 and client

    def stored(name, value):
        wait_for("the reading is stored", lambda: f"'{value}'" in str(site.call(1, "TS.MGET", "FILTER", f"device={name}")), 30)

    site.call(1, "ACL", "SETUSER", "meters", "on", "topic=%u/#", "topic=cmnd/%u/#", "topic-read=cmnd/all/#")
    site.call(1, "ACL", "SETUSER", "shared", "on", ">p", "topic=sensors/#")
    for root in "sensors", "devices":
        site.call(1, "MQTT", "LINK", f"{root}/+", "SERIES", "", "LABELS", "device")
    site.call(1, "DEVICE", "INVITE", hashlib.sha256(TOKEN.encode()).hexdigest(), 99, 3600, "USER", "meters")
    shared = site.connect(1, "d", login=("shared", "p"))
    shared.publish("sensors/yard", '{"leak":1}')
    stored("yard", 1)
    site.call(1, "TS.ADD", 'level{device="tank"}', "*", 1, "LABELS", "__name__", "level", "device", "tank")
    for name in "yard", "tank", "cmnd", "devices", "homeassistant", "sensors", "all", "pump":
        check(not enrols(name), name)
    for value in 2, 3:  # again after its removal
        enrols("meter").publish("devices/meter", json.dumps({"power": value}))
        stored("meter", value)
        site.call(1, "DEVICE", "DEL", "meter")
    expect(site.call(1, "DEVICE", "ADD", "yard"), "OK")
    site.call(1, "DEVICE", "DEL", "yard")
    check(enrols("yard"), "the owner has removed it")
    site.call(1, "DEVICE", "DEL", "yard")
    shared.publish("sensors/yard", '{"leak":4}')
    stored("yard", 4)
    check(not enrols("yard"), "it is fed again")


def main():
    with Brokers(1, ["--password-rounds", 1000]) as site:
        site.call(1, "DBSIZE")
        site.end(1)
        guests = site.base + 14
        site.start(1, "--mqtt-listeners", f"mqtt://:{guests} anonymous=guest")
        wait_for("it serves", lambda: site.figures(1)["attached"], 60)
        expect(site.call(1, "NODE", "LEVEL", "RAISE"), "OK")
        site.call(1, "FUNCTION", "LOAD", LIBRARY)
        site.call(1, "ACL", "SETUSER", "admin", "on", ">p", "~*", "&*", "+@all")
        site.call(1, "ACL", "SETUSER", "guest", "on", *TENANT)
        site.call(1, "ACL", "SETUSER", "flat", "on", ">p", "~flat:*", "+@all", "-@admin", "+rule|create", *TENANT)
        site.call(1, "DEVICE", "ADOPT", "homeassistant")
        without_links(site, guests)
        for part in by_commands, monitors_see_no_sender, by_rules, by_a_switch, read_again, own_series, tokens:
            part(site)


run(main)
