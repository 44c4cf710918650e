# all: waits for bridges to reconnect
"""skein bridge against brokers with limits: QoS, window, size, retain, ALPN, and messages that they never take. Parts may be named."""
import concurrent.futures
import contextlib
import getpass
import itertools
import socket
import ssl
import struct
import subprocess
import sys
import threading

import mosquitto
from connectors import Machines
from harness import LONG, SKEIN, check, expect, free_port, run, wait_for
from links import Link
from mosquitto import call, certificate
from mqtt import CONNACK, CONNECT, PINGREQ, PINGRESP, PUBACK, PUBLISH, SUBACK, SUBSCRIBE, Brokers, Client, Closed, packet, sized, varint

names = itertools.count()


def write(path, text):
    with open(path, "w") as file:
        file.write(text)
    return path


def broker(site, port, settings=""):
    return mosquitto.running(write(site.path(f"{port}.conf"), f"user {getpass.getuser()}\nlistener {port} 127.0.0.1\nallow_anonymous true\n{settings}\n"), port)


@contextlib.contextmanager
def bridge(site, name, port, lines, host="127.0.0.1"):
    conf = write(site.path(f"{name}.conf"), f"connection {name}\naddress {host}:{port}\nrestart_timeout 1\n{lines}\n")
    with open(site.path(f"{name}.log"), "w") as log:
        process = subprocess.Popen([SKEIN, "bridge", conf, "--addr", site.address(1), "--mqtt-port", str(site.mqtt_port(1))], stderr=log)
    try:
        yield
    except Exception:
        print(f"---- bridge {name}\n{site.log(name)[-1500:]}")
        raise
    finally:
        process.terminate()
        process.wait(60)


def says(site, name, text):
    wait_for(f"bridge {name} says {text}", lambda: text in site.log(name), 120, 0.1)


def near(site):
    return site.connect(1, f"near{next(names)}")


def listener(port, text):
    client = Client(port, f"far{next(names)}", version=4)
    client.socket.settimeout(180)
    client.subscribe(text, 1)
    return client


def hears(client, wanted):
    """Each at least once, and nothing else."""
    heard = set()
    while heard != set(wanted):
        heard.add(client.receive().payload)
        check(heard <= set(wanted), heard - set(wanted))


def retained(port, topic, limit_s=1):
    return call("mosquitto_sub", "-h", "127.0.0.1", "-p", port, "-t", topic, "-C", 1, "-W", limit_s, code=None).strip()


def rejected(site, name):
    return [dict(zip(fields[::2], fields[1::2])) for _, fields in site.pipeline(1, [("XRANGE", f"bridge:{name}#rejected", "-", "+"), ("PING",)])[0]]


# ---- Mosquitto with limits ----

def queued_before_the_limits_are_known(site):
    for name, limit, lines, qos in (("one", "max_qos 1", "bridge_protocol_version mqttv50", 2), ("zero", "max_qos 0", "bridge_protocol_version mqttv50", 2),
                                    ("narrow", "max_inflight_messages 1", "max_inflight_messages 1", 2)):
        port = free_port()
        with broker(site, port, limit), Link(port) as link:
            link.up = False
            with bridge(site, name, link.port, f"{lines}\ntopic {name}/# out {qos}"):
                says(site, name, "trying again")
                far, device = listener(port, f"{name}/#"), near(site)
                for number in range(40):
                    device.publish(f"{name}/meter", number, qos)
                link.up = True
                expect(far.payloads(40), list(map(str, range(40))))
                wait_for("its queue is empty", lambda: b"backlog" in (found := site.call(1, "MQTT", "CLIENTS", f"local.skein.{name}")[0])
                         and not found[found.index(b"backlog") + 1], 60)


def nothing_is_retained(site):
    for version in "mqttv50", "mqttv311":
        port = free_port()
        with broker(site, port, "retain_available false"), bridge(site, version, port, f"bridge_protocol_version {version}\ntopic {version}/# out 1"):
            says(site, version, "connected to")
            far = listener(port, f"{version}/#")
            near(site).publish(f"{version}/lamp", "on", retain=True)
            hears(far, ["on"])


def one_is_too_large(site, name, limit, lines, count):
    port = free_port()
    with bridge(site, name, port, f"{lines}\ntopic {name}/# out 1"):
        with broker(site, port, limit):
            says(site, name, "connected to")
            far, device = listener(port, f"{name}/#"), near(site)
            large = [str(number) * 20_000 for number in range(count)]
            for payload in "before", *large, *range(30):
                device.publish(f"{name}/data", payload)
            hears(far, ["before", *map(str, range(30))])
            wait_for("it is set aside", lambda: [one[b"payload"].decode() for one in rejected(site, name)] == large, 120, 0.1)
        with broker(site, port):
            far = listener(port, f"{name}/#")
            call(SKEIN, "bridge", "retry", name, "--addr", site.address(1))
            while large:
                if (payload := far.receive().payload) in large:
                    large.remove(payload)
            wait_for("none is left", lambda: not rejected(site, name), 60)


def refused_with_a_reason(site):
    one_is_too_large(site, "reason", "message_size_limit 10000", "bridge_protocol_version mqttv50", 1)


def refused_by_hanging_up(site):
    one_is_too_large(site, "hangup", "max_packet_size 10000", "", 2 if LONG else 1)


def retained_state_returns(site):
    """Without persistence. And what the other broker has changed meanwhile is not overwritten."""
    port = free_port()
    with bridge(site, "state", port, "topic state/# both 0"):
        with broker(site, port):
            for topic in "lamp", "fan":
                Client(port, "far").publish(f"state/{topic}", "on", retain=True)
            wait_for("they have crossed", lambda: len(site.pipeline(1, [("MQTT", "GET", "state/#"), ("PING",)])[0]) == 4, 60)
    with broker(site, port):
        Client(port, "far").publish("state/fan", "off", retain=True)
        with bridge(site, "state", port, "topic state/# both 0"):
            wait_for("the lamp is back", lambda: retained(port, "state/lamp") == "on", 60)
            expect(retained(port, "state/fan", 60), "off")


def retained_state_returns_over_their_bridge(site):
    site.connect(1, "theirs", version=4, bridge=True).publish("theirs/lamp", "on", retain=True)
    theirs = site.connect(1, "theirs", version=4, bridge=True)
    theirs.subscribe("theirs/#", 0)
    expect(theirs.receive().payload, "on")


def two_sites(site):
    port = free_port()
    with Brokers(1) as other, broker(site, port):
        other.wait_all_serve()
        other.connect(1, "local.skein.old", clean=False, session=3600).goodbye()
        ids = []
        for where, name in (site, "cloud"), (other, "cloud"), (site, "cloud"), (other, "old"):
            with bridge(where, name, port, "topic cloud/# out 1"):
                says(where, name, "connected to")
                wait_for("its state", lambda: retained(where.mqtt_port(1), f"$SYS/broker/connection/skein.{name}/state") == "1", 60)
                with open(site.path(f"{port}.conf.log")) as log:
                    ids.append([line.split(" as ")[1].split()[0] for line in log if " as skein." in line][-1])
        check(ids[0] == ids[2] != ids[1] and ids[3] == "skein.old", ids)


def slow_is_not_dead(site):
    """For longer than the node's and the other broker's pings may take."""
    port, size = free_port(), 7_000_000 if LONG else 60_000
    with broker(site, port), Link(port, 100_000 if LONG else 5000) as link, bridge(site, "slow", link.port, "keepalive_interval 5\ntopic slow/# out 1"):
        says(site, "slow", "connected to")
        far = listener(port, "slow/#")
        near(site).publish("slow/clip", "x" * size)
        expect(len(far.receive().payload), size)
        check("gone silent" not in site.log("slow"), "it gave up")


# ---- A stand-in for a cloud ----

class Peer(Client):
    def __init__(self, over, version):
        self.socket, self.input, self.version, self.last_id = over, b"", version, 0


@contextlib.contextmanager
def serving(handle, context=None):
    def accept():
        with contextlib.suppress(OSError):
            while True:
                one = server.accept()[0]
                with contextlib.suppress(OSError, Closed), context.wrap_socket(one, server_side=True) if context else one as one:
                    handle(one)
    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=accept, daemon=True).start()
        yield server.getsockname()[1]
        server.shutdown(socket.SHUT_RDWR)


def like_a_cloud(site):
    """It wants ALPN, does not know Mosquitto's mark, takes one filter at a time, and has a certificate with only a common name."""
    authority, named = certificate(site.folder, "authority"), site.path("named")
    call("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=127.0.0.1", "-keyout", f"{named}.key", "-out", f"{named}.crt",
         "-CA", f"{authority}.crt", "-CAkey", f"{authority}.key", "-addext", "basicConstraints=CA:FALSE")
    context, filters = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), set()
    context.load_cert_chain(f"{named}.crt", f"{named}.key")
    context.set_alpn_protocols(["x-cloud-mqtt"])

    def handle(one):
        peer = Peer(one, 4)
        if peer.wait(CONNECT)[6] != 4 or one.selected_alpn_protocol() != "x-cloud-mqtt":
            return
        peer.send(packet(CONNACK, b"\0\0"))
        while (found := peer.read())[0] == SUBSCRIBE and len(found[2]) == 5 + found[2][3]:
            filters.add(found[2][4:-1])
            peer.send(packet(SUBACK, found[2][:2] + b"\1"))
    lines = f"bridge_cafile {authority}.crt\nbridge_alpn x-cloud-mqtt\nnotifications false\n" + "".join(f"topic things/{n} in 1\n" for n in range(9))
    with serving(handle, context) as port:
        with bridge(site, "strict", port, lines):
            says(site, "strict", "bridge_tls_common_name")
        with bridge(site, "lenient", port, lines + "bridge_tls_common_name true"):
            wait_for("nine subscriptions", lambda: len(filters) == 9, 60)


def faulty_messages(site):
    """A wildcard in a Response Topic, and a control character in a topic."""
    answers = []

    def handle(one):
        peer = Peer(one, 5)
        peer.wait(CONNECT)
        peer.send(packet(CONNACK, b"\0\0\0"))
        peer.send(packet(SUBACK, peer.wait(SUBSCRIBE)[:2] + b"\0\1"))
        for number, (topic, properties) in enumerate((("odd/a", b"\x08" + sized("reply/#")), ("odd/\1", b""), ("odd/b", b"")), 1):
            peer.send(packet(PUBLISH, sized(topic) + struct.pack("!H", number) + varint(len(properties)) + properties + b"%d" % number, 2))
        while True:
            answers.append(peer.wait(PUBACK)[1])
    device = near(site)
    device.subscribe("odd/#", 1)
    with serving(handle) as port, bridge(site, "odd", port, "bridge_protocol_version mqttv50\nnotifications false\ntopic odd/# in 1"):
        hears(device, ["1", "3"])
        wait_for("all are acknowledged", lambda: set(answers) == {1, 2, 3}, 60)


def answering(answer, topics, refuses_wills=False):
    """A broker of MQTT 5 that wants a ping each second. answer(payload) gives a reason code, or None for silence. It refuses the filter `no`."""
    def handle(one):
        peer = Peer(one, 5)
        if peer.wait(CONNECT)[7] & 4 and refuses_wills:
            return peer.send(packet(CONNACK, b"\0\x90\0"))
        peer.send(packet(CONNACK, b"\0\0\3\x13\0\1"))
        while True:
            kind, flags, body = peer.read()
            if kind == PINGREQ:
                peer.send(packet(PINGRESP, b""))
            if kind == SUBSCRIBE and b"mute" not in body:
                peer.send(packet(SUBACK, body[:2] + (b"\0\x87" if body[:-1].endswith(b"no") else b"\0\1")))
            if kind == PUBLISH:
                topics.append((message := peer.parse(flags, body)).topic)
                if message.qos and (reason := answer(message.payload)) is not None:
                    peer.send(packet(PUBACK, message.id.to_bytes(2, "big") + bytes([reason])))
    return serving(handle)


def passed_over_in_silence(site):
    topics, lines = [], "bridge_protocol_version mqttv50\nmax_inflight_messages 1\n"
    with answering(lambda payload: 0, []) as port, bridge(site, "mute", port, lines + "topic mute in 1"):
        says(site, "mute", "does not answer a SUBSCRIBE")
    with answering(lambda payload: 0 if topics.count("quiet/a") > 1 else None, topics, True) as port, \
            bridge(site, "quiet", port, lines + "topic quiet/# out 1"):
        says(site, "quiet", "connected to")
        for topic in "ab":
            near(site).publish(f"quiet/{topic}", 1)
        wait_for("both cross", lambda: "quiet/b" in topics, 120, 0.1)
    check(not any(topic.startswith("$") for topic in topics), "a state that no will takes back")


def a_connector_tells_what_does_not_cross(_):
    topics, port = [], free_port()
    with Machines(1, lambda _: ("--mqtt-port", port)) as site, answering(lambda payload: 0x99 if payload == "bad" else 0, topics) as far:
        def add(name, line, code=0):
            conf = site.write("conf", f"connection {name}\naddress 127.0.0.1:{far}\nbridge_protocol_version mqttv50\ntopic up/# out 1\n{line}\n")
            return site.skein("connector", "add", "hall", "bridge", conf, "--replace", code=code)
        add("hall", "topic no in 1")
        site.wait_state("hall", "has a line refused", lambda state: state["state"] == "failing" and "line is refused" in state["words"])
        check("remove it first" in add("barn", "", 1), "its session would stay")
        add("hall", "")
        site.wait_state("hall", "is connected", lambda state: state["state"] == "connected")
        for payload in "bad", "good":
            site.call(1, "MQTT", "PUBLISH", f"up/{payload}", payload, "QOS", 1)
        wait_for("the next has crossed", lambda: "up/good" in topics, 60)
        site.wait_state("hall", "has one set aside", lambda state: "set aside (1)" in state["words"] and state["success_age_ms"] is not None)
        check(site.skein("bridge", "rejected", "hall").startswith("up/bad, 3 bytes: "), "it is not listed")
        site.skein("bridge", "forget", "hall")
        site.wait_state("hall", "is well again", lambda state: state["state"] == "connected")
        far = free_port()
        add("hall", "")
        site.wait_state("hall", "has no broker", lambda state: "cannot connect" in state["words"])
        site.pipeline(1, [("MQTT", "PUBLISH", "up/later", number, "QOS", 1) for number in range(3)])
        site.wait_state("hall", "shows its queue", lambda state: state["waiting"] >= 3)


def main():
    mosquitto.need()
    parts = (refused_by_hanging_up, queued_before_the_limits_are_known, nothing_is_retained, refused_with_a_reason, retained_state_returns, two_sites,
             retained_state_returns_over_their_bridge, slow_is_not_dead, like_a_cloud, faulty_messages, passed_over_in_silence,
             a_connector_tells_what_does_not_cross)
    with Brokers(1) as site, concurrent.futures.ThreadPoolExecutor(len(parts)) as pool:
        site.wait_all_serve()
        for one in [pool.submit(part, site) for part in parts if part.__name__ in sys.argv[1:] or not sys.argv[1:]]:
            one.result()


run(main)
