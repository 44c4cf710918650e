# all: cuts a node off, and waits for it to notice
"""What stored sessions, links and wills make of a gateway that is cut off and comes back, of a member that stays away, of
one that cannot apply, and of a new one."""
import os
import re
import resource
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from harness import check, expect, Playground, RespError, run, SKEIND, wait_for
from mqtt import Brokers, Client, Closed, DISCONNECT, PUBACK, PUBCOMP, PUBREC, PUBREL
from nodes import fields, skein

STORED = {"clean": False, "session": 3600}
FLOOD = 5000  # messages of 200 bytes; the queues hold 1 MiB


class Site:
    """Node 3 is the gateway."""

    def __init__(self, ground):
        self.ground = ground
        self.ports = [0] + [int(word.split(":")[1]) for word in ground.wait_line(r"^mqtt ")[1].split()[1:]]

    def call(self, number, *words):
        def answered():
            with self.ground.client(number, 60) as client:
                reply, = client.pipeline([words])
            return (not isinstance(reply, RespError) or "already" in str(reply)) and [reply]
        return wait_for(words, answered, 60, 0.1)[0]

    def wait_until_later(self, number, than):
        """Of two writes across a cut at nearly the same time, either may win."""
        def now(node):
            seconds, micros = map(int, self.call(node, "TIME"))
            return seconds + micros / 1e6
        then = now(than)
        wait_for(f"node {number}'s time is clearly later", lambda: now(number) > then + 0.1)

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

    def publish(self, number, topic, payload, **options):
        def taken():
            try:
                return self.connect(number, "").publish(topic, payload, **options) == 0
            except Closed:
                return False
        wait_for(f"{topic} is published", taken, 60)

    def subscriber(self, number, name, text, qos=1):
        client = self.connect(number, name, **STORED)
        expect(client.subscribe(text, qos), qos)
        return client

    def wait_retained(self, topic, payload):
        for number in 1, 2, 3:
            wait_for((number, topic, payload), lambda: self.call(number, "MQTT", "GET", topic)[1:] == [payload.encode()], 60)


def until(client, last):
    heard = [client.receive().payload]
    while heard[-1] != last:
        heard.append(client.receive().payload)
    return heard


# Each story runs up to a `yield` in each phase: before the cut, just after it, once the gateway has noticed, when it is back.

def a_local_session_gets_each_message_once(site):
    valve = site.subscriber(3, "valve", "site/valve")
    site.publish(3, "site/valve", "open")
    expect(valve.payloads(1), ["open"])
    valve.quiet()
    yield
    site.publish(3, "site/valve", "close")
    yield
    valve = site.connect(3, "valve", **STORED)
    site.publish(3, "site/valve", "live")
    expect(until(valve, "live")[-2:], ["close", "live"])
    valve.goodbye()
    site.publish(3, "site/valve", "away")
    valve = site.connect(3, "valve", **STORED)
    expect(valve.payloads(1), ["away"])
    site.publish(3, "site/valve", "unacknowledged")
    expect(valve.receive(ack=False).payload, "unacknowledged")
    yield
    expect(site.connect(3, "valve", **STORED).payloads(1), ["unacknowledged"])


def a_session_that_moves_gets_all_again(site):
    """It could have been sent an older message on the other node."""
    site.subscriber(3, "rover", "site/rover").goodbye()
    yield
    yield
    rover = site.connect(3, "rover", **STORED)
    site.publish(3, "site/rover", "go")
    expect(rover.payloads(1), ["go"])
    rover.goodbye()
    site.connect(1, "rover", **STORED).goodbye()
    yield
    expect(site.connect(3, "rover", **STORED).payloads(1), ["go"])


def a_subscription_counts_that_the_gateway_has_not_heard_of(site):
    yield
    site.subscriber(1, "late", "site/late").goodbye()
    site.publish(3, "site/late", "unnoticed")
    yield
    site.publish(3, "site/late", "noticed")
    yield
    expect(until(site.connect(2, "late", **STORED), "noticed")[-2:], ["unnoticed", "noticed"])


def a_subscription_from_the_cut_lasts(site):
    site.subscriber(3, "hub", "site/hub/old").goodbye()
    yield
    yield
    hub = site.subscriber(3, "hub", "site/hub/new")
    hub.subscribe("site/hub/brief")
    hub.unsubscribe("site/hub/brief")
    hub.goodbye()
    yield
    hub = site.connect(3, "hub", **STORED)
    expect(hub.present, 1)
    hub.subscribe("site/hub/logged")  # and so is all before it
    hub.goodbye()
    for name in "brief", "new":
        site.publish(3, f"site/hub/{name}", name)
    expect(site.connect(1, "hub", **STORED).payloads(1), ["new"])


def a_subscription_from_the_cut_counts_on_every_node(site):
    """For a session that the gateway knows, and for one that begins there."""
    site.subscriber(1, "pager", "site/pager").goodbye()
    yield
    yield
    for name in "pager", "newcomer":
        site.subscriber(3, name, "alarm/#").goodbye()
    yield
    wait_for("the gateway has handed them over", lambda: all(
        [fields(one)["subscriptions"] for one in site.call(1, "MQTT", "CLIENTS", name)] == [count]
        for name, count in (("pager", 2), ("newcomer", 1))), 60)
    site.publish(1, "alarm/fire", "fire")
    for name in "pager", "newcomer":
        client = site.connect(2, name, **STORED)
        expect((client.present, client.payloads(1)), (1, ["fire"]))


def the_last_retained_message_is_the_winner(site):
    site.subscriber(1, "dashboard", "site/lamp").goodbye()
    site.call(1, "MQTT", "LINK", "site/lamp", "STREAM", "lamps", "MAXLEN", 10)
    yield
    yield
    site.publish(3, "site/lamp", "loser", retain=True)
    site.wait_until_later(2, than=3)
    site.publish(2, "site/lamp", "winner", retain=True)
    yield
    expect(site.connect(1, "dashboard", **STORED).payloads(3), ["winner", "loser", "winner"])
    expect([entry[1][3] for entry in site.call(1, "XRANGE", "lamps", "-", "+")], [b"winner", b"loser"])


def a_will_loses_against_its_successor(site):
    def online(number, name):
        client = site.connect(number, name, will=(f"site/state/{name}", "offline", 1, True, {}))
        expect(client.publish(f"site/state/{name}", "online", retain=True), 0)
        return client
    yield
    yield
    old = {name: online(3, name) for name in ("noticed", "unnoticed", "dead")}
    site.wait_until_later(1, than=3)
    successors = [online(1, name) for name in ("noticed", "unnoticed")]
    old["noticed"].drop()
    wait_for("the gateway publishes the will", lambda: b"offline" in site.call(3, "GET", "site/#retained/site/state/noticed"), 60)
    yield
    site.wait_retained("site/state/dead", "offline")
    for name in "noticed", "unnoticed":
        site.wait_retained(f"site/state/{name}", "online")
    for client in successors:
        client.quiet()


def a_forgotten_id_begins_a_new_message(site):
    site.subscriber(1, "billing", "meter").goodbye()
    meter = site.connect(3, "meter", **STORED)
    for number in 1, 2, 3:
        meter.send(meter.publication("meter", "7", 2, number=number))
        meter.wait(PUBREC)
    yield
    yield
    expect(site.connect(3, "meter", **STORED).present, 0)
    meter = site.connect(2, "meter", **STORED)
    for number, payload, dup in (1, "7", 0), (2, "first try was lost", 8), (3, "7", 8), (4, "end", 0):
        data = meter.publication("meter", payload, 2, number=number)
        meter.send(bytes([data[0] | dup]) + data[1:])
        meter.wait(PUBREC)
        meter.ack(PUBREL, number)
        meter.wait(PUBCOMP)
    expect(until(site.connect(1, "billing", **STORED), "end"), ["7"] * 4 + ["first try was lost", "end"])
    yield


def readings_keep_their_time(site):
    site.call(1, "MQTT", "LINK", "site/air", "SERIES", "air")
    yield
    yield
    sensor = site.connect(3, "air")
    for value in range(20):
        expect(sensor.publish("site/air", value), 0)
    seconds, micros = map(int, site.call(3, "TIME"))
    yield
    key, = wait_for("the series exists", lambda: site.call(1, "KEYS", "air*"), 60)
    samples = wait_for("it has all", lambda: len(found := site.call(1, "TS.RANGE", key, "-", "+")) >= 20 and found, 60)
    expect([float(value) for _, value in samples], list(range(20)))
    check(samples[0][0] <= seconds * 1000 + micros // 1000 + 1, f"they have the time of the merge: {samples}")


def a_backlog_waits_for_a_connected_subscriber(site):
    logger = site.connect(1, "logger", window=20, **STORED)
    logger.subscribe("site/flood")
    site.subscriber(1, "absent", "site/flood").goodbye()  # its queue stays full, and must hold nothing up
    yield
    yield
    burst(site.connect(3, "flood"), "site/flood", [str(number).ljust(200) for number in range(FLOOD)])
    yield
    for number in range(FLOOD):
        expect(int(logger.receive().payload), number)


def burst(client, topic, payloads):
    for first in range(0, len(payloads), 100):
        part = payloads[first:first + 100]
        client.send(b"".join(client.publication(topic, payload, 1) for payload in part))
        expect([client.wait(PUBACK)[2:] for _ in part], [b""] * len(part))


def one_cut():
    with Playground(cuts=True, settings=["--space-memory-max", "4mb"]) as ground:
        site = Site(ground)
        site.call(1, "SPACE", "CREATE", "site", "PREFIX", "site/", "PROTOCOL", "crdt", "OPTION", "mqtt", "yes", "memory-max", "16mb")
        for number in 1, 2, 3:
            site.call(number, "DEL", "site/ready")
            wait_for("the option is known", lambda: "mqtt" in str(site.call(number, "SPACE", "INFO", "site")), 60)
            wait_for("it attaches", lambda: site.attached(number), 60)
        stories = [story(site) for story in (
            a_local_session_gets_each_message_once, a_session_that_moves_gets_all_again,
            a_subscription_counts_that_the_gateway_has_not_heard_of, a_subscription_from_the_cut_lasts,
            a_subscription_from_the_cut_counts_on_every_node, the_last_retained_message_is_the_winner,
            a_will_loses_against_its_successor, a_forgotten_id_begins_a_new_message, readings_keep_their_time,
            a_backlog_waits_for_a_connected_subscriber)]

        def phase():
            for story in stories:
                next(story, None)
        phase()
        site.call(3, "SET", "heard", "of all that")
        wait_for("nothing is left to move", lambda: fields(spaces(site.call(3, "NODE", "STATUS"))[b"site"])["keys"] == 1, 60)
        ground.act("cut", 3)
        phase()
        wait_for("the gateway gives up", lambda: not site.attached(3), 60)
        phase()
        ground.act("heal")
        wait_for("the gateway attaches", lambda: site.attached(3), 60)
        with ThreadPoolExecutor(len(stories)) as pool:  # the logger must read while the others wait for their messages
            list(pool.map(lambda story: next(story, None), stories))


def the_end_of_a_cut_doubles_nothing():
    """The sensor always has messages under way, and sends again what was not answered."""
    with Playground(cuts=True) as ground:
        site = Site(ground)
        site.call(1, "SPACE", "CREATE", "site", "PREFIX", "site/", "PROTOCOL", "crdt", "OPTION", "mqtt", "yes")
        site.call(1, "MQTT", "LINK", "site/count", "STREAM", "counts", "MAXLEN", 1000000)
        site.call(3, "DEL", "site/ready")
        wait_for("the gateway has the link", lambda: site.attached(3) and site.call(3, "GET", "site/#links"), 60)
        ground.act("cut", 3)
        wait_for("the gateway gives up", lambda: not site.attached(3), 60)
        sensor, sent, answered = site.connect(3, "sensor"), 0, 0
        ground.act("heal")
        while True:
            with suppress(Closed):  # answers may still be unread
                while sent < answered + 20:
                    sensor.send(sensor.publication("site/count", sent, 1))
                    sent += 1
            kind, _, body = sensor.read()
            if kind == DISCONNECT:
                break
            expect((kind, body[2:]), (PUBACK, b""))
            answered += 1
        burst(site.connect(3, "sensor"), "site/count", [*range(answered, sent), "end"])
        wait_for("all have followed", lambda: "b'end'" in str(site.call(1, "XREVRANGE", "counts", "+", "-", "COUNT", 1)), 60)
        expect(site.call(1, "XLEN", "counts"), sent + 1)


def spaces(status):
    return {fields(space)["name"]: space for space in fields(status)["spaces"]}


def an_absent_member_does_not_fill_the_space():
    with Brokers() as site:
        site.create_space("site", "crdt", "OPTION", "mqtt", "yes", "memory-max", "512kb")
        site.call(1, "MQTT", "LINK", "site:air", "STREAM", "recent", "MAXLEN", 10)
        site.wait_all_serve()
        site.end(3)
        site.call(1, "SET", "majority", "serves")
        sensor = site.connect(1, "sensor")
        for first in range(0, 4000, 200):
            burst(sensor, "site:air", range(first, first + 200))
            wait_for("they are moved", lambda: site.spaces(1)["site"]["keys"] <= 1, 60)
        expect(site.call(2, "XREVRANGE", "recent", "+", "-", "COUNT", 1)[0][1][3], b"3999")


def a_node_that_cannot_apply_sends_its_clients_away():
    with Brokers(3, ["--log-memory-max", "1mb", "--log-segment-size", "1mb"]) as site:
        site.wait_all_serve()
        stuck = next(number for number in (1, 2, 3) if site.spaces(number)["default"]["role"] != b"leader")
        other = stuck % 3 + 1
        watcher, lamp = site.connect(other, "watcher"), site.connect(stuck, "lamp", will=("state", "lost", 1, False, {}))
        watcher.subscribe("state")
        limit = lambda size: resource.prlimit(site.processes[stuck].pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))
        limit(256 << 10)
        for _ in range(20):
            site.call(other, "SET", "picture", "x" * 200_000)
        expect(lamp.reason(), 0x89)
        expect(watcher.payloads(1), ["lost"])
        expect(Client(site.mqtt_port(stuck), "lamp").code, 0x88)
        limit(resource.RLIM_INFINITY)
        site.wait_all_serve()


def a_new_node_keeps_what_it_cannot_judge():
    """Its files may not be as large as the default space's snapshot, so it has only the topics' space."""
    with Brokers(3, ["--snapshot-bytes", "1mb", "--log-size-max", "2mb", "--log-segment-size", "256kb", "--log-memory-max", "256kb"]) as site:
        site.create_space("site", "crdt", "OPTION", "mqtt", "yes")
        site.wait_all_serve()
        logger = site.connect(1, "logger", **STORED)
        logger.subscribe("site:air")
        logger.goodbye()
        for number in range(24):
            site.call(1, "SET", f"history{number % 12}", os.urandom(200_000))
        limited = site.path("limited")
        with open(limited, "w") as script:
            script.write(f'#!/bin/bash\ntrap "" XFSZ\nulimit -S -f 1024\nexec {SKEIND} "$@"\n')
        os.chmod(limited, 0o700)
        site.end(3)
        shutil.rmtree(site.path(3))
        site.call(1, "SET", "majority", "serves")
        token = re.search(r"--token (\S+)", skein("member", "replace", 3, "--addr", site.address(1)))[1]
        site.start(3, "--join", site.address(1), "--token", token, program=limited)

        def taken():
            try:
                sensor = Client(site.mqtt_port(3), "sensor")
                return not sensor.code and sensor.publish("site:air", "early") == 0
            except Closed:
                return False
        wait_for("the new node takes a message", taken, 60, 0.1)
        check("serving MQTT" not in site.log(3), "the new node has caught up")
        resource.prlimit(site.processes[3].pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
        expect(site.connect(1, "logger", **STORED).payloads(1), ["early"])


def main():
    signal.signal(signal.SIGXFSZ, lambda *_: None)
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda test: test(), (one_cut, the_end_of_a_cut_doubles_nothing, an_absent_member_does_not_fill_the_space,
                                            a_node_that_cannot_apply_sends_its_clients_away, a_new_node_keeps_what_it_cannot_judge)))


run(main)
