# all: kills the bridging machine
"""skein bridge with Debian's Mosquitto, from imported `connection` sections: both ways, prefixes, TLS and a login, no echo, and nothing
lost while Mosquitto is away or the bridging machine dies. At QoS 2 nothing comes twice."""
import contextlib
import getpass
import os
import signal
import socket
import subprocess
import time

import mosquitto
from harness import check, expect, run, SKEIN, wait_for
from mosquitto import call, certificate
from mqtt import Brokers, Client, packet, PUBACK, PUBLISH, PUBREC, PUBREL, PUBCOMP, sized, varint

STORED = {"clean": False, "session": 3600}
COUNT = 150


def write(path, text):
    with open(path, "w", newline="") as file:
        file.write(text)
    return path


def bad_files(site):
    head = "connection a\naddress 127.0.0.1:1\n"
    for text, said in (("", "no `connection` section"), (head, "lacks address or topic"), (head + "topic # sideways\n", ":3: error: topic"),
                       (head + "topic #/x\n", "do not make a topic filter"), (head + "topic #\nbridge_psk 00\n", "the whole bridge"),
                       ("connection a\naddress h:x\n", "not HOST"), (head + "topic #\nlistener 1\n", "no setting of a bridge")):
        found = call(SKEIN, "bridge", write(site.path("bad.conf"), text), "--addr", site.address(1), code=64)
        check(said in found, found)


def lacking_rights(site):
    site.call(1, "ACL", "SETUSER", "weak", "on", ">w", *"+get +set +publish +subscribe +readmode ~bridge:* &bridge:* topic=fine/a topic-write=up/#".split())
    conf = write(site.path("weak.conf"), f"connection weak\naddress 127.0.0.1:{site.base + 15}\ntopic fine/# both\ntopic up/# both\ntopic down/# in\n")
    with subprocess.Popen([SKEIN, "bridge", conf, "--addr", site.address(1), "--user", "weak", "--pass", "w", "--mqtt-port", str(site.mqtt_port(1))],
                          stderr=subprocess.PIPE, text=True) as bridge:
        try:
            said = (line.split()[-1] for line in bridge.stderr if "has the right" in line)
            expect([next(said), next(said)], ["topic-read=up/#", "topic-write=down/#"])
        finally:
            bridge.terminate()


def configure(site, plain, secure):
    authority = certificate(site.folder, "authority")
    server = certificate(site.folder, "server", authority)
    call("mosquitto_passwd", "-b", "-c", site.path("passwords"), "hub", "a secret")
    far = write(site.path("far.conf"), f"user {getpass.getuser()}\npersistence true\npersistence_location {site.folder}/\nper_listener_settings true\n"
                f"listener {plain} 127.0.0.1\nallow_anonymous true\nlistener {secure} 127.0.0.1\ncertfile {server}.crt\nkeyfile {server}.key\n"
                f"password_file {site.path('passwords')}\n")
    old = write(site.path("old.conf"), f"connection safe\r\naddress 127.0.0.1:{secure}\r\nbridge_cafile {authority}.crt\r\nremote_username hub\r\n"
                "remote_password a secret\r\nremote_clientid safe\r\nrestart_timeout 1\r\ntopic # both 2 here/ there/\r\n"
                f"connection five\r\naddress 127.0.0.1:{plain}\r\nbridge_protocol_version mqttv50\r\nrestart_timeout 1\r\nstart_type lazy\r\n"
                'notification_topic five/state\r\ntopic up/# out 1\r\ntopic "" in 1 lamp remote/lamp\r\ntopic +/desire in 1 $skein/device/ hall/\r\n'
                'topic +/desire out 1 branch/ $skein/device/\r\n')
    said = call(SKEIN, "import", "mosquitto", old, "--bridges", site.path("bridges.conf"), "--addr", site.address(1), code=1)
    check("old.conf:13: not taken: start_type" in said and "Wrote 2 bridges" in said and "secret" not in said, said)
    expect(os.stat(site.path("bridges.conf")).st_mode & 0o077, 0)
    return far


def take(client, count):
    """With many under way, PUBREL and PUBLISH alternate freely."""
    found, unreleased = [], 0
    while len(found) < count or unreleased:
        kind, flags, body = client.read()
        if kind == PUBLISH:
            found.append(message := client.parse(flags, body))
            expect(message.qos, 2)
            client.ack(PUBREC, message.id)
        else:
            expect(kind, PUBREL)
            client.ack(PUBCOMP, int.from_bytes(body[:2], "big"))
        unreleased += 1 if kind == PUBLISH else -1
    return [message.payload for message in found]


def wait_state(client, topic, state):
    client.subscribe(topic, 0)
    while client.receive().payload != state:
        pass
    client.drop()


def both_ways(site, plain):
    wait_state(site.connect(1, "watcher"), "$SYS/broker/connection/safe/state", "1")
    wait_state(Client(plain, "watcher"), "five/state", "1")
    near, far = site.connect(2, "near"), Client(plain, "far")
    writers = site.connect(1, "near-writer"), Client(plain, "far-writer")
    for text in "here/t/#", "lamp", "up/in":
        near.subscribe(text, 1)
    for text in "there/t/#", "up/out":
        far.subscribe(text, 1)
    for number in range(3):  # an echo would come before the next message
        writers[0].publish("here/t/a", f"out{number}")
        expect(far.receive()[:2], ("there/t/a", f"out{number}"))
        writers[1].publish("there/t/b", f"in{number}")
        expect([near.receive()[:2] for _ in "ab"], [("here/t/a", f"out{number}"), ("here/t/b", f"in{number}")])
        expect(far.receive().topic, "there/t/b")
    writers[1].publish("up/in", "stays")
    writers[1].publish("remote/lamp", "on", retain=True)
    expect(near.receive()[:3], ("lamp", "on", 1))
    expect(site.call(1, "MQTT", "GET", "lamp"), [b"lamp", b"on"])
    writers[0].publish("up/out", "x", expiry=3600)
    check(3000 < far.receive().expiry <= 3600, "the expiry has not crossed")


def add_switch(site, name):
    """Returns a function that gives the last command which the device was sent. It answers none."""
    site.call(1, "DEVICE", "ADD", name)
    site.call(1, "DEVICE", "ENTITY", name, *f"switch TYPE state TOPIC stat/{name} COMMAND cmnd/{name} SEND on ON SEND off OFF".split())
    site.call(1, "MQTT", "LINK", f"cmnd/{name}", "STREAM", name, "MAXLEN", 100)
    return lambda number=1: site.call(number, "XREVRANGE", name, "+", "-", "COUNT", 1)[0][1][-1]


def is_told(site, name, number=1):
    return "may be old" in str(site.call(number, "DEVICE", "ORDERS", name))


def order_and_take_back(site, plain):
    """The other broker goes on retaining its order, and brings it again with each connection."""
    last = add_switch(site, "pump")
    Client(plain, "office").publish("hall/pump/desire", '{"switch":"on"}', retain=True)
    wait_for("the order has crossed", lambda: site.call(1, "XLEN", "pump"), 60)
    site.call(1, "DEVICE", "DESIRE", "pump", '{"switch":"off"}')
    return last


def replay_by_another_broker(site):
    """Its bridge says what it is in CONNECT, or with MQTT 5 by its state. A program's repeated order counts, as any stop does."""
    for name, version, runs in ("marked", 4, b"OFF"), ("reporting", 5, b"OFF"), ("program", 5, b"ON"):
        last = add_switch(site, f"{name}-pump")
        for word, wanted, local in ("on", b"ON", "off"), ("on", runs, "on"), ("off", b"OFF", "on"), ("off", b"OFF", "on"):
            client = Client(site.mqtt_port(1), name, version=version, bridge=name == "marked")
            if name == "reporting":
                client.publish(f"$SYS/broker/connection/{name}/state", "1", retain=True)
            client.publish(f"$skein/device/{name}-pump/desire", '{"switch":"%s"}' % word, 1, retain=True)
            client.goodbye()
            expect((name, word, last()), (name, word, wanted))
            site.call(1, "DEVICE", "DESIRE", f"{name}-pump", '{"switch":"%s"}' % local)


def late_orders(site):
    """A late order overrides only what it is known to be newer than. Otherwise the fan stands, and the owner is told."""
    last, office = add_switch(site, "fan"), site.connect(1, "queue")

    def order(word, way, giver="", retain=False, waited="", name="fan", key=b"switch"):
        time.sleep(0.02)  # so that it is more than a millisecond newer than what came before
        marks = b"".join(b"\x26" + sized(mark) + sized(value) for mark, value in (("skein-order", giver), ("skein-bridged", way), ("skein-waited", waited)))
        office.send(packet(PUBLISH, sized(f"$skein/device/{name}/desire") + b"\0\1" + varint(len(marks)) + marks + b'{"%s":"%s"}' % (key, word), 2 | retain))
        office.wait(PUBACK)
        return last()

    site.call(1, "DEVICE", "DESIRE", "fan", '{"switch":"off"}')
    expect([order(word, "late") for word in (b"on", b"off", b"on")], [b"OFF"] * 3)
    check(is_told(site, "fan"), "nobody is told")
    expect([order(b"on", "live"), order(b"off", "late"), order(b"on", "late")], [b"ON", b"OFF", b"ON"])
    expect([order(b"off", "live"), order(b"on", "late", retain=True), order(b"on", "late", retain=True)], [b"OFF", b"ON", b"ON"])
    check(not is_told(site, "fan"), "a start that is under way counts as missed")
    expect([order(b"off", "live"), order(b"on", "late", retain=True)], [b"OFF"] * 2)
    check(is_told(site, "fan"), "nobody is told of the replay")
    # Waiting gives a program's repeat no new cause.
    expect([order(b"on", "live", "automatic"), order(b"off", "live"), order(b"on", "late", "automatic")], [b"ON", b"OFF", b"OFF"])
    site.call(1, "DEVICE", "DESIRE", "fan", '{"switch":"off"}')
    expect([order(b"on", "late", waited=waited) for waited in ("3600000", "-1", "soon")], [b"OFF"] * 3)
    expect([order(b"on", "replayed", waited="1"), order(b"on", "late", waited="1")], [b"OFF", b"ON"])
    # A stop is given at any age.
    for way, waited, told in ("late", "3600000", True), ("replayed", "", True), ("late", "1", False), ("live", "", False):
        site.call(1, "DEVICE", "DESIRE", "fan", '{"switch":"on"}')
        check(not is_told(site, "fan"), "a start leaves the doubt")
        expect((way, order(b"off", way, waited=waited), is_told(site, "fan")), (way, b"OFF", told))
    site.call(1, "TS.ADD", "heat", "*", 40, "HOLD", "1d", "LABELS", "__name__", "heat")
    site.call(1, "RULE", "CREATE", "heat", "WHEN", "heat > 30", "DESIRE", "fan", '{"switch":"on"}', '{"switch":"off"}', "SWITCHONLY")
    wait_for("the rule starts the fan", lambda: last() == b"ON", 60)
    expect([(order(b"off", way), is_told(site, "fan")) for way in ("replayed", "replayed", "live")], [(b"OFF", True)] * 2 + [(b"OFF", False)])
    site.call(1, "RULE", "DROP", "heat")
    # Closing a door moves it.
    site.call(1, "DEVICE", "ADD", "door")
    site.call(1, "DEVICE", "ENTITY", "door", *"cover TYPE state TOPIC stat/door COMMAND cmnd/fan SEND closed CLOSE SEND stop STOP".split())
    expect([order(b"closed", "replayed", name="door", key=b"cover"), is_told(site, "door")], [b"OFF", True])
    expect(order(b"closed", "late", name="door", key=b"cover"), b"CLOSE")
    # What a person has ordered since, or done at the device, is newer.
    site.call(1, "DEVICE", "ENTITY", "door", *"cover TYPE state TOPIC stat/door COMMAND cmnd/fan SEND closed CLOSE SEND open OPEN".split())
    site.call(1, "DEVICE", "DESIRE", "door", '{"cover":"open"}')
    expect([order(b"closed", "late", waited=waited, name="door", key=b"cover") for waited in ("3600000", "1")], [b"OPEN", b"CLOSE"])
    expect(order(b"on", "live"), b"ON")
    for state in "ON", "OFF":
        site.call(1, "MQTT", "PUBLISH", "stat/fan", state)
        wait_for("the order is confirmed", lambda: b"confirmed" in str(site.call(1, "DEVICE", "ORDERS", "fan")).encode(), 60)
    order(b"on", "late", waited="3600000")
    check(is_told(site, "fan"), "a start that is older than the stop at the button is given")


def ages_of_orders(site, far, plain):
    """A new process knows when the line broke. Plain MQTT 3 keeps the retain flag only for what a subscription brings."""
    conf = write(site.path("aged.conf"), f"connection aged\naddress 127.0.0.1:{plain}\ntry_private false\ntopic aged/desire in 1 $skein/device/ old/\n")
    near = site.connect(1, "aged-near")
    near.subscribe("$skein/device/aged/desire")

    @contextlib.contextmanager
    def bridging():
        with subprocess.Popen([SKEIN, "bridge", conf, "--addr", site.address(1), "--mqtt-port", str(site.mqtt_port(1))]) as bridge:
            try:
                yield
            finally:
                bridge.terminate()

    with contextlib.ExitStack() as first:
        with mosquitto.running(far, plain):
            Client(plain, "office").publish("old/aged/desire", "{}", 1, retain=True)
            first.enter_context(bridging())
            check(sized("replayed") in near.wait(PUBLISH), "a subscription's answer is not marked")
        wait_for("the break is noted", lambda: site.call(1, "GET", "bridge:aged#heard"), 60)
    with mosquitto.running(far, plain):
        Client(plain, "office").publish("old/aged/desire", '{"n":1}', 1)
        with bridging():
            while not (queued := near.wait(PUBLISH)).endswith(b'{"n":1}'):
                pass
    check(sized("skein-waited") in queued and sized("skein-waited") + sized("0") not in queued, f"a queued order has no age: {queued}")


def holder(site, number, bridges):
    name = site.call(number, "GET", "bridge:safe").decode()
    with open(f"/proc/{name.split(':')[-2]}/stat") as facts:
        parent = int(facts.read().split()[3])
    return next(number for number, process in bridges.items() if process.pid == parent)


def main():
    mosquitto.need()
    with Brokers() as site, contextlib.ExitStack() as ends:
        site.wait_all_serve()
        plain, secure = site.base + 15, site.base + 16
        bad_files(site)
        lacking_rights(site)
        replay_by_another_broker(site)
        late_orders(site)
        far = configure(site, plain, secure)
        ages_of_orders(site, far, plain)
        site.call(1, "ACL", "SETUSER", "bridges", "on", ">b", *"+get +set +publish +subscribe +readmode ~bridge:* &bridge:* alltopics".split())
        bridges = {}
        for number in 1, 2, 3:
            bridges[number] = subprocess.Popen([SKEIN, "bridge", site.path("bridges.conf"), "--addr", site.address(number), "--user", "bridges", "--pass", "b",
                                                "--mqtt-port", str(site.mqtt_port(number))], start_new_session=True)
            ends.callback(bridges[number].wait)
            ends.callback(bridges[number].terminate)
        with mosquitto.running(far, plain):
            both_ways(site, plain)
            last = order_and_take_back(site, plain)
            branch = Client(plain, "branch", **STORED)
            branch.subscribe("$skein/device/+/desire", 1)
            branch.goodbye()
            for client, text in (Client(plain, "far-sink", **STORED), "there/out"), (site.connect(1, "near-sink", **STORED), "here/in"):
                client.subscribe(text, 2)
                client.goodbye()
        site.call(1, "MQTT", "PUBLISH", "branch/fan/desire", "{}", "QOS", 1)
        writer = site.connect(1, "near-writer")
        for number in range(COUNT):
            writer.publish("here/out", number, 2)
        with mosquitto.running(far, plain):
            sink, writer = Client(plain, "far-sink", **STORED), Client(plain, "far-writer")
            if not sink.input:  # until the first has crossed, and others are under way
                sink.socket.recv(1, socket.MSG_PEEK)
            dead = holder(site, 1, bridges)
            os.killpg(bridges[dead].pid, signal.SIGKILL)
            site.end(dead)
            for number in range(COUNT):
                writer.publish("there/in", number, 2)
            alive = dead % 3 + 1
            site.call(alive, "MQTT", "PUBLISH", "here/out", "end", "QOS", 2)
            writer.publish("there/in", "end", 2)
            wanted = [*map(str, range(COUNT)), "end"]
            expect(take(sink, COUNT + 1), wanted)
            expect(take(site.connect(alive, "near-sink", **STORED), COUNT + 1), wanted)
            check(holder(site, alive, bridges) != dead, "the claim has not moved")
            queued = Client(plain, "branch", **STORED).wait(PUBLISH)
            check(sized("skein-bridged") + sized("late") in queued, f"an order that has waited is not marked: {queued}")
            wait_for("the retained order has crossed again", lambda: is_told(site, "pump", alive), 60)
            expect(last(alive), b"OFF")
            for number in site.processes:
                bridges[number].terminate()
                expect(bridges[number].wait(60), 0)
            wait_for("the far side is told", lambda: call("mosquitto_sub", "-h", "127.0.0.1", "-p", plain, "-t", "five/state", "-C", 1) == "0\n", 60)


run(main)
