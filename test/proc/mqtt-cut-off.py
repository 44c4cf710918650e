# all: cuts a node off and restarts it
"""Topics of crdt and causal spaces: they are delivered once in a whole cluster, go on at a gateway that is cut off, also after its restart,
and merge afterwards. Links append to the gateway's own space meanwhile, and registered devices log in."""
import hashlib
import itertools
import os

from harness import check, expect, Playground, RespError, run, wait_for
from mqtt import Client, Closed, DISCONNECT, KEEP_RETAIN, NO_LOCAL, PUBACK

STORED = {"clean": False, "session": 3600}


class Site:
    def __init__(self, ground):
        self.ground = ground
        self.ports = [0] + [int(word.split(":")[1]) for word in ground.wait_line(r"^mqtt ")[1].split()[1:]]

    def call(self, number, *words):
        def answered():
            with self.ground.client(number, 60) as client:
                reply, = client.pipeline([words])
            check(not str(reply).startswith("ERR") or "already" in str(reply), f"{words}: {reply}")
            return (not isinstance(reply, RespError) or "already" in str(reply)) and [reply]
        return wait_for(words, answered, 60, 0.1)[0]

    def attached(self, number):
        return b"mqtt_attached:1" in self.call(number, "INFO", "mqtt")

    def connect(self, number, name, **options):
        def accepted():
            try:
                client = Client(self.ports[number], name, **options)
            except Closed:
                return None
            return not client.code and client
        return wait_for(f"node {number} takes {name}", accepted, 60, 0.1)

    def retained(self, number, text):
        found = self.call(number, "MQTT", "GET", text)
        return {topic.decode(): payload.decode() for topic, payload in zip(found[::2], found[1::2])}

    def wait_retained(self, text, wanted):
        for number in 1, 2, 3:
            wait_for((number, text, wanted), lambda: self.retained(number, text) == wanted, 60, 0.05)

    def spooled(self, number):
        with self.ground.client(number, 60) as client:
            return client.pipeline([("SELECT", 5), ("KEYS", "#spool/*")])[1]


def in_a_whole_cluster(site, prefix):
    site.call(1, "SET", f"{prefix}/ready", 1)
    wait_for("writes pass", lambda: site.call(2, "GET", f"{prefix}/ready"), 60)
    near, far = site.connect(1, "near"), site.connect(2, "far")
    near.subscribe(f"{prefix}/whole/#", 2 | KEEP_RETAIN)
    far.subscribe(f"{prefix}/whole/#", 2)
    writer = site.connect(1, "writer")
    writer.subscribe(f"{prefix}/whole/#", 1 | NO_LOCAL)
    sent = [(number % 3, number % 4 < 2) for number in range(24)]
    for number, (qos, retain) in enumerate(sent):
        expect(writer.publish(f"{prefix}/whole/a", number, qos, retain), 0)
    for client in near, far:
        got = [client.receive() for _ in sent]
        expect([(one.payload, one.qos) for one in got], [(str(number), min(qos, 1)) for number, (qos, _) in enumerate(sent)])
        expect([one.retain for one in got], [retain and client is near for _, retain in sent])
        client.quiet()
    writer.quiet()
    site.wait_retained(f"{prefix}/whole/#", {f"{prefix}/whole/a": "21"})
    writer.publish(f"{prefix}/whole/a", "", retain=True)
    expect(far.receive().payload, "")
    writer.publish(f"{prefix}/whole/brief", "x", retain=True, expiry=1)
    site.wait_retained(f"{prefix}/whole/#", {})


def a_will_hides_the_key_until_the_next_message(site):
    topic = "site/bridge/state"
    device = site.connect(1, "bridge", will=(topic, "offline", 1, True, {}))
    device.publish(topic, "online", retain=True)
    device.drop()
    site.wait_retained(topic, {topic: "offline"})
    site.connect(2, "bridge").publish(topic, "online", retain=True)
    site.wait_retained(topic, {topic: "online"})


def links(site):
    site.call(1, "SPACE", "CREATE", "own", "PREFIX", "own/", "PROTOCOL", "primary", "OPTION", "nodes", 3)
    for number in 1, 2, 3:  # a node that has not opened the space yet sends publishers away
        site.call(number, "XLEN", "own/log")
    site.call(1, "MQTT", "LINK", "+/meter", "STREAM", "own/log", "MAXLEN", 100)
    site.call(1, "MQTT", "LINK", "site/door", "STREAM", "doors", "MAXLEN", 100)
    for number in 3, 2:
        expect(site.call(number, "MQTT", "LINKS")[0], [b"+/meter", b"STREAM", b"own/log", b"MAXLEN", 100])
    with site.ground.client(1, 60) as client:
        refusal, = client.pipeline([("MQTT", "LINK", "#", "STREAM", "site/log", "MAXLEN", 1)])
    check("takes no linked stream" in str(refusal), refusal)
    site.connect(2, "meter").publish("plain/meter", "m0")
    expect(site.call(3, "XRANGE", "own/log", "-", "+")[0][1], [b"topic", b"plain/meter", b"payload", b"m0"])


def payloads(site, number, key):
    return [entry[1][3].decode() for entry in site.call(number, "XRANGE", key, "-", "+")]


def login(name):
    return name, name * 20


def register(site):
    """No snapshot has these."""
    site.call(1, "SPACE", "CREATE", "devices", "PREFIX", "devices/", "PROTOCOL", "crdt", "OPTION", "mqtt", "yes")
    for name in "gate", "stolen", "banned":
        site.call(1, "DEVICE", "ADD", name, "SHA256", hashlib.sha256(login(name)[1].encode()).hexdigest())
    site.call(1, "DEVICE", "SET", "stolen", "SHA256", "0" * 64)
    site.call(1, "DEVICE", "SET", "banned", "DISABLED", "yes")
    site.call(1, "DEVICE", "ADD", "leaf", "VIA", "gate")

    path = os.path.join(site.ground.directory, "node-3", "logins")

    def kept():
        if not os.path.exists(path):
            return False
        with open(path, "rb") as file:
            return b"leaf" in file.read()
    wait_for("the gateway has kept the logins", kept, 60)
    os.unlink(path)
    wait_for("a deleted file is put back", kept, 60)


def devices_are_served(site):
    gate = site.connect(3, "any", login=login("gate"))
    gate.subscribe("devices/leaf/#", 0)
    expect([gate.publish(f"devices/{name}/a", 1) for name in ("gate", "stolen")], [0, 0x87])
    gate.send(gate.publication("devices/leaf/a", "its own"))
    expect(gate.payloads(1), ["its own"])
    gate.goodbye()
    for name, secret in ("x", login("stolen")), ("x", login("banned")), ("gate", ()):
        expect(Client(site.ports[3], name, login=secret).code, 0x87)


def left_by_level_3(topic, payload):
    """A key of the spool that names no origin."""
    message = b"\1" + bytes(9) + bytes([len(topic)]) + topic.encode() + b"\0" + payload.encode()
    return bytes([20, 0, 0, 0, len(message)]) + message


def cut_off(site):
    logger = site.connect(1, "logger", **STORED)
    logger.subscribe("site/data")
    logger.goodbye()
    centre = site.connect(1, "centre")
    centre.publish("site/lamp", "before", retain=True)
    centre.publish("site/gone", "before", retain=True)
    site.wait_retained("site/+", {"site/lamp": "before", "site/gone": "before"})
    centre.subscribe("site/valve")
    wait_for("the gateway knows the links", lambda: b"doors" in (site.call(3, "GET", "site/#links") or b""), 60)
    wait_for("nothing is left to move", lambda: not any(map(site.spooled, (2, 3))), 60)
    site.ground.act("cut", 3)
    wait_for("the gateway gives up", lambda: not site.attached(3), 60)

    panel, sensor = site.connect(3, "panel"), site.connect(3, "sensor", will=("site/sensor", "lost", 1, False, {}), **STORED)
    panel.subscribe("site/lamp")
    expect(panel.receive()[:4], ("site/lamp", "before", 1, True))
    expect(panel.subscribe("$share/g/site/data"), 0x9E)
    panel.subscribe("site/data")
    panel.subscribe("site/sensor")
    for number in range(5):
        expect(sensor.publish("site/data", number), 0)
    expect(panel.payloads(5), list("01234"))
    expect(sensor.publish("site/meter", "m1"), 0)
    expect(payloads(site, 3, "own/log"), ["m0", "m1"])
    expect(sensor.publish("elsewhere", "x"), 0x83)
    sensor.publish("site/valve", "open", retain=True)
    sensor.publish("site/gone", "", retain=True)
    sensor.publish("site/lamp", "gateway", retain=True)
    expect(panel.receive().payload, "gateway")
    sensor.drop()
    expect(panel.receive().payload, "lost")
    devices_are_served(site)

    site.ground.act("kill", 3)
    site.ground.act("start", 3)
    site.connect(1, "switch").publish("site/lamp", "centre", retain=True)
    panel, sensor = site.connect(3, "panel"), site.connect(3, "sensor", version=4)
    check(not site.attached(3), "the gateway is not cut off any more")
    devices_are_served(site)
    panel.subscribe("site/+")
    expect({one.topic: one.payload for one in (panel.receive(), panel.receive())}, {"site/lamp": "gateway", "site/valve": "open"})
    for number in range(5, 10):
        sensor.publish("site/data", number)
    sensor.publish("site/door", "open", 0)
    expect(panel.payloads(6), list("56789") + ["open"])
    waiting = site.call(3, "GET", b"site/" + min(site.spooled(3)))

    site.ground.act("heal")
    wait_for("the gateway attaches", lambda: site.attached(3), 60)
    site.wait_retained("site/+", {"site/lamp": "centre", "site/valve": "open"})
    expect(centre.receive().payload, "open")
    logger = site.connect(2, "logger", **STORED)
    expect(logger.payloads(10), list("0123456789"))
    site.call(2, "SET", f"site/#spool/{9:08}/{1:016}/{1:016}", waiting)  # as if left by a node that has died after its move
    site.call(2, "SET", f"site/#spool/{9:08}/{1:016}/{2:016}", left_by_level_3("site/data", "left"))
    expect(logger.payloads(1), ["left"])
    site.call(2, "DEL", "site/#retained/site/valve")
    expect(centre.receive()[:2], ("site/valve", ""))
    wait_for("the link has the door", lambda: payloads(site, 1, "doors") == ["open"], 60)
    wait_for("the spool is empty", lambda: not any(map(site.spooled, (1, 2, 3))), 60)
    try:
        while True:
            panel.read()
    except Closed:
        pass
    expect(site.call(1, "MQTT", "UNLINK", "+/meter", "STREAM", "own/log"), 1)


def announcements_are_adopted(site):
    site.call(1, "DEVICE", "ADOPT", "HOMIE", "PREFIX", "site/homie")
    site.call(2, "DEVICE", "STATS")
    client = site.connect(2, "announcer")
    for state, presence in ("ready", "online"), ("lost", "lost"):
        client.publish("site/homie/pump/$state", state, 0, True)
        wait_for(f"it is {presence}", lambda: b"pump" in site.call(1, "DEVICE", "FIND", "PRESENCE", presence), 60)


def many_under_way(site, count=1500):
    """More than a window, and more than one move of the spool. Topics of the default space are answered in between."""
    reader = site.connect(2, "reader", **STORED)
    reader.subscribe("site/many")
    reader.goodbye()
    writer = site.connect(1, "writer")
    writer.send(b"".join(writer.publication("site/many", number, 1, number % 100 < 50) + writer.publication("plain", number, 1)
                         for number in range(count)))
    expect([int.from_bytes(writer.wait(PUBACK)[:2], "big") for _ in range(2 * count)], list(range(1, 2 * count + 1)))
    expect(site.connect(2, "reader", **STORED).payloads(count), list(map(str, range(count))))


def a_space_fills_and_goes(site):
    site.call(1, "SPACE", "ALTER", "hall", "OPTION", "memory-max", "1mb")
    writer = site.connect(1, "writer")
    numbers = itertools.count()

    def answer():
        writer.send(writer.publication(f"hall/full/{next(numbers)}", "x" * 100_000, 1, True))
        kind, _, body = writer.read()
        return kind == DISCONNECT and body[0]
    expect(wait_for("the space is full", answer, 60), 0x97)
    check(site.retained(1, "hall/full/0"), "what was acknowledged is missing")
    site.call(1, "SPACE", "DROP", "hall", "FORCE")
    site.wait_retained("hall/#", {})
    site.connect(1, "writer").publish("hall/plain", "again", retain=True)
    site.wait_retained("hall/#", {"hall/plain": "again"})


def main():
    with Playground(cuts=True) as ground:
        site = Site(ground)
        site.call(1, "SPACE", "CREATE", "site", "PREFIX", "site/", "PROTOCOL", "crdt", "NUMBER", 5, "OPTION", "mqtt", "yes")
        site.call(1, "SPACE", "CREATE", "hall", "PREFIX", "hall/", "PROTOCOL", "causal")
        site.call(1, "SPACE", "ALTER", "hall", "OPTION", "mqtt", "yes")
        for number in 1, 2, 3:
            wait_for("the option is known", lambda: "mqtt" in str(site.call(number, "SPACE", "INFO", "hall")), 60)
            wait_for("it attaches", lambda: site.attached(number), 60)
        in_a_whole_cluster(site, "site")
        in_a_whole_cluster(site, "hall")
        a_will_hides_the_key_until_the_next_message(site)
        links(site)
        register(site)
        cut_off(site)
        announcements_are_adopted(site)
        many_under_way(site)
        a_space_fills_and_goes(site)


run(main)
