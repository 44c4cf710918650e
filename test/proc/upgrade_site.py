"""A site under the load of a sensor and of writers, whose programs are replaced one by one."""
import contextlib
import itertools
import threading

import stored_site
from harness import check, expect, figure, wait_for
from mqtt import PUBACK, Client, Closed
from nodes import fields
from owners import MEMBERS, Owners
from upgrade import expect_equal_digests

PREFIXES = {"raft": "raft:", "crdt": "crdt:"}
BURST = 3


class Site(Owners):
    def mqtt_port(self, number):
        return self.base + 5 + number

    def start(self, number, *more, **named):
        super().start(number, "--mqtt-port", self.mqtt_port(number), *more, **named)


class Sensor(threading.Thread):
    """Publishes numbers in bursts, and goes to the next node when one fails."""

    def __init__(self, site):
        super().__init__(daemon=True)
        self.site, self.acknowledged, self.done = site, [], threading.Event()
        self.turn = threading.Lock()  # as a Writer's
        self.start()

    def run(self):
        numbers = itertools.count()
        for node in itertools.cycle(MEMBERS):
            with contextlib.suppress(Closed):
                self.publish(Client(self.site.mqtt_port(node), "sensor"), numbers)
            if self.done.wait(0.02):
                return

    def publish(self, client, numbers):
        for _ in range(0 if client.code else 10):
            burst = {client.new_id(): number for number in itertools.islice(numbers, BURST)}
            with self.turn:
                client.send(b"".join(client.publication("live/7", value, 1, number=number) for number, value in burst.items()))
            for _ in burst:
                kind, _, body = client.read()
                if kind != PUBACK:
                    return
                if body[2:3] in (b"", b"\0"):
                    self.acknowledged.append(burst[int.from_bytes(body[:2], "big")])
            self.done.wait(0.1)
        client.drop()


def found(site):
    site.create()
    for protocol in "raft", "crdt", "cache":
        site.create_space(protocol, protocol)
    site.create_space("chain", "chain", *site.keys.chain("chain", "chain:")[2:])
    for line in ("MQTT LINK live/+ STREAM live MAXLEN 1000000", "MQTT LINK live/+ SERIES live-series LABELS id", "MQTT LINK live/+ SERIES crdt:live",
                 "RULE CREATE each SERIES FILTER id=7 WINDOW 100 AGGREGATION count IDLE 1000", "UPLINK CREATE far STREAM live"):
        site.call(1, *line.split())
    sleeper = stored_site.connect(site, 1, "sleeper", clean=False, session=86400)
    sleeper.subscribe("live/#")
    sleeper.goodbye()


def replace(cluster, sensor, number, program):
    cluster.replace(number, program)
    site, count = cluster.site, len(sensor.acknowledged)
    wait_for("the sensor is acknowledged", lambda: len(sensor.acknowledged) > count, 60)
    site.pipeline(number, [("SET", prefix + "key", number) for prefix in ("cache:", "chain:", Owners.prefix)])
    expect(site.pipeline(1, [("READMODE", "linearizable"), ("GET", "chain:key"), ("GET", Owners.prefix + "key")])[1:], [b"%d" % number] * 2)
    check(site.call(1, "GET", "cache:key") in (None, b"%d" % number), "the cache is stale")
    site.pipeline(number, [("LEDGER.APPEND", "raft:book", count), ("DEVICE", "DESIRE", "oldvalve", f'{{"count":{count}}}')])
    expect(site.scrub(number)["different"], 0)
    with sensor.turn, cluster.writers["raft"].turn:
        expect_equal_digests(site, ("default", "raft", "ledger"), f"the restart of node {number}")


def nothing_is_lost(site, sensor):
    sensor.done.set()
    sensor.join()
    wanted = set(sensor.acknowledged)
    expect(wanted - {int(entry[1][3]) for entry in site.call(2, "XRANGE", "live", "-", "+")}, set())
    site.call(1, "MQTT", "PUBLISH", "live/end", -1, "QOS", 1)
    sleeper = stored_site.connect(site, 3, "sleeper", clean=False)
    expect(wanted - set(iter(lambda: int(sleeper.receive().payload), -1)), set())
    figure("acknowledged messages:", len(wanted))


def level(site):
    return fields(site.call(1, "NODE", "LEVEL"))["level"]
