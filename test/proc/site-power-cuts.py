# all: restarts a cluster several times
"""All machines lose power at once while devices publish, and what no sync has covered is lost or torn. Every acknowledged message
is in its stream, its series and its queue afterwards. The same check must fail when syncs do nothing.

With the option sync-every, only the last readings may be missing, and the site says so."""
import collections
import contextlib
import itertools
import random
import re
import signal
import subprocess
import threading
import time

from faulty import FaultyBrokers
from harness import LONG, SEED, SKEIN, Failure, check, expect, figure, run, wait_for
from mqtt import Client, Closed

CUTS = 4
INTERVAL_S = 1
SENT, ANSWERED = {}, {}  # when, by value
SETTINGS = ["--log-segment-size", "64kb", "--snapshot-entries", 100, "--request-timeout", "20s"]


class Device(threading.Thread):
    def __init__(self, site, number, counter):
        super().__init__(daemon=True)
        self.port, self.name, self.counter, self.acknowledged = site.mqtt_port(number), f"device{number}", counter, []
        self.start()

    def run(self):
        with contextlib.suppress(Closed):
            client = Client(self.port, self.name)
            for value in self.counter:
                SENT[value] = time.monotonic()
                if client.publish(f"air/{self.name}", value) == 0:
                    ANSWERED[value] = time.monotonic()
                    self.acknowledged.append(value)


def found(site):
    site.create_space("own", "raft")
    for link in "STREAM messages MAXLEN 1000000", "SERIES air", "SERIES own:air":
        site.call(1, "MQTT", "LINK", "air/+", *link.split())
    site.wait_all_serve()
    sleeper = site.connect(1, "sleeper", clean=False, session=86400)
    sleeper.subscribe("air/#")
    sleeper.goodbye()


def publish_and_cut(site, counter, chance, everything):
    """Returns the acknowledged values, and how many changes the disks lost."""
    site.wait_all_serve()
    devices, wanted = [Device(site, number, counter) for number in site.processes], chance.randrange(10, 40)
    wait_for("all devices are acknowledged", lambda: all(len(device.acknowledged) >= wanted for device in devices), 120, 0.005)
    lost = site.cut_power(chance, everything)
    for device in devices:
        device.join()
        site.controls[int(device.name[-1])].set("lie", 0)
    for number in 1, 2, 3:
        site.start(number)
    return {value for device in devices for value in device.acknowledged}, lost


def stored(site):
    """The values in each place."""
    places = collections.defaultdict(set, messages={int(entry[1][3]) for entry in site.call(1, "XRANGE", "messages", "-", "+")})
    for name, number in itertools.product(("air", "own:air"), (1, 2, 3)):
        key = f"{name}{{topic=air/device{number}}}"
        places[name] |= {int(value) for _, value in (site.call(1, "TS.RANGE", key, "-", "+") if site.call(1, "EXISTS", key) else ())}
    return places


def queued(site):
    site.wait_all_serve()
    site.call(1, "MQTT", "PUBLISH", "air/end", -1, "QOS", 1)
    sleeper = site.connect(2, "sleeper", clean=False, session=86400)
    return set(iter(lambda: int(sleeper.receive().payload), -1))


def check_has(place, values, acknowledged):
    check(acknowledged <= values, f"{place} lacks {len(acknowledged - values)} acknowledged messages")


def a_new_directory_stays(chance):
    with FaultyBrokers(1, SETTINGS) as site:
        site.call(1, "SET", "key", "kept")
        site.cut_power(chance, everything=True)
        site.start(1)
        expect(site.call(1, "GET", "key"), b"kept")


def nothing_acknowledged_is_lost(chance):
    with FaultyBrokers(3, SETTINGS) as site:
        found(site)
        counter, acknowledged, lost = itertools.count(), set(), 0
        for rules in site.controls.values():
            rules.set("sync_delay_us", 3000)  # so that a cut meets writes that are not synced
        for cut in range(CUTS):
            values, changes = publish_and_cut(site, counter, chance, everything=cut % 2 == 0)
            acknowledged, lost = acknowledged | values, lost + changes
            for place, values in stored(site).items():
                check_has(place, values, acknowledged)
        check_has("the queue", queued(site), acknowledged)
        figure("power cuts:", f"{CUTS}, which lost {lost} changes of files and none of {len(acknowledged)} acknowledged messages")


def ignored_syncs_are_noticed(chance):
    with FaultyBrokers(3, ["--request-timeout", "20s"]) as site:
        found(site)
        for rules in site.controls.values():
            rules.set("lie", 1)
        acknowledged, _ = publish_and_cut(site, itertools.count(), chance, everything=True)
        messages = stored(site)["messages"]
        with contextlib.suppress(Failure):
            check_has("messages", messages, acknowledged)
            return False
        return True


def commit_from_memory(site, interval):
    for space in "default", "own":
        site.call(1, "SPACE", "ALTER", space, "OPTION", "sync-every", f"{interval}s")
    wait_for("all nodes have the option",
             lambda: all(site.spaces(number)["own"]["loss_window"] == b"%d000 ms of readings" % interval for number in site.processes))


def gaps(site, space="default"):
    site.call(1, "EXISTS", f"{space}:any")
    return site.spaces(1)[space]["possible_gaps"]


def only_the_last_readings_are_lost(chance):
    with FaultyBrokers(3, ["--request-timeout", "20s"]) as site:
        found(site)
        commit_from_memory(site, INTERVAL_S)
        counter, kept, count = itertools.count(), set(), 0
        for cut in range(3 * CUTS if LONG else CUTS):
            before = {space: gaps(site, space) for space in ("default", "own")}
            acknowledged, _ = publish_and_cut(site, counter, chance, everything=cut % 2 == 0)
            places = stored(site)
            for place, values in places.items():
                check_has(place, values, kept)
                lost, space = acknowledged - values, "own" if place == "own:air" else "default"
                if lost:
                    first = min(ANSWERED[value] for value in lost)
                    check(gaps(site, space) > before[space], f"{place} has lost readings, and records no gap")
                    check(all(SENT[value] < first for value in acknowledged & values), f"{place} has a reading from after a lost one")
                    check(max(SENT[value] for value in lost) - first <= 2 * INTERVAL_S, f"{place} has lost more than two intervals")
            kept |= acknowledged.intersection(*places.values())
            count += len(acknowledged - kept)
        check_has("the queue", queued(site), kept)
        figure("power cuts with sync-every:", f"{count} readings lost in {gaps(site)} gaps, {len(kept)} kept")


def put_at_risk(site):
    """Adds samples until one is acknowledged that no disk has, and returns its time."""
    def added():
        stamp = site.call(1, "TS.ADD", "risk", time.monotonic_ns() // 1000, 1, "ON_DUPLICATE", "LAST")
        return all(site.spaces(number)["default"]["not_synced"] for number in site.processes) and stamp
    return wait_for("a commit from memory", added)


def start_all(site, numbers=(1, 2, 3)):
    for number in numbers:
        site.start(number)


def all_else_is_kept(chance):
    with FaultyBrokers(3, ["--request-timeout", "20s"]) as site:
        found(site)
        commit_from_memory(site, 30)
        stamp, leader = put_at_risk(site), site.leader()
        site.end(leader)
        site.start(leader)
        expect((site.call(1, "TS.GET", "risk")[0], gaps(site)), (stamp, 0))

        stamp = put_at_risk(site)
        for number in 1, 2, 3:
            expect(site.end(number, signal.SIGTERM), 0)
        start_all(site)
        expect((site.call(1, "TS.GET", "risk")[0], gaps(site)), (stamp, 0))

        site.wait_all_serve()
        device, stamp = site.connect(2, "device2"), put_at_risk(site)
        site.call(1, "SET", "key", "kept")
        expect(device.publish("air/device2", 6), 0)
        expect(device.publish("air/device2", 7, qos=2), 0)
        put_at_risk(site)
        site.cut_power(chance, everything=True)
        start_all(site, (1, 2) if LONG else (1, 2, 3))  # with a dead card, the others wait for 30 s
        expect((site.call(1, "GET", "key"), gaps(site)), (b"kept", 1))
        check(site.call(1, "TS.GET", "risk")[0] >= stamp, "a reading from before a key is lost")
        for place, values in stored(site).items():
            check_has(place, values, {6, 7})
        site.wait_all_serve()
        expect(site.connect(2, "device2").publish("air/device2", 8), 0)
        status = subprocess.run([SKEIN, "status", "--addr", site.address(1)], capture_output=True, text=True).stdout
        check("possible gap" in status and "30000 ms of readings" in status, status)
        for wrong in "5", "31s", "10ms", "soon":
            check("from 100ms to 30s" in str(site.client(1).pipeline([("SPACE", "ALTER", "default", "OPTION", "sync-every", wrong)])), wrong)


def a_lone_node_skips_what_it_lost(chance):
    with FaultyBrokers(1, ["--request-timeout", "20s"]) as site:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "sync-every", "30s")
        stamp = put_at_risk(site)
        expect(site.end(1, signal.SIGTERM), 0)
        site.start(1)
        expect((site.call(1, "TS.GET", "risk")[0], gaps(site)), (stamp, 0))

        stamp = put_at_risk(site)
        subprocess.run([SKEIN, "backup", site.path("backup"), "--addr", site.address(1)], check=True, capture_output=True)
        site.cut_power(chance, everything=True)
        site.start(1)
        expect(site.call(1, "TS.GET", "risk")[0], stamp)

        def packet_id(payload):
            site.wait_all_serve()
            lamp = site.connect(1, "lamp", clean=False, session=86400)
            lamp.subscribe("lamp")
            put_at_risk(site)
            expect(site.connect(1, "switch").publish("lamp", payload), 0)
            return next(one.id for one in iter(lambda: lamp.receive(ack=False), None) if one.payload == payload)
        site.call(1, "FEED", "START")
        before = packet_id("on")
        stamp, seen = site.call(1, "TS.GET", "risk"), site.call(1, "FEED", "INFO")
        site.cut_power(chance, everything=True)
        site.start(1)
        check((packet_id("off") - before) % 32768 in range(4096, 16384), "the PUBACK for a lost message could release a new one")
        if not site.call(1, "TS.RANGE", "risk", stamp[0], stamp[0]):  # unless a sync came just before the cut
            reply = site.client(1).pipeline([("XREAD", "STREAMS", "__feed__", seen[seen.index(b"newest") + 1])])
            check("FEEDGONE" in str(reply), f"a reader of the feed is not told of the gap: {reply}")


def readings_that_have_waited_are_packed(chance):
    with FaultyBrokers(1, ["--request-timeout", "20s"]) as site:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "sync-every", "30s")
        key, times, count = "air" * 60, itertools.count(1), 300

        def logged():
            return int(re.search(r"log_bytes_written:(\d+)", str(site.call(1, "INFO", "skein")))[1])

        def are_packed():
            put_at_risk(site)
            before = logged()
            time.sleep(0.2)  # the age from which a batch is packed
            site.pipeline(1, [("TS.ADD", key, next(times), 21.5) for _ in range(count)])
            site.call(1, "SET", "key", "synced")
            return logged() - before < count * len(key) / 2
        wait_for("readings take less of the log than their keys", are_packed, 60, 0.1)
        site.cut_power(chance, everything=True)
        site.start(1)
        expect([stamp for stamp, _ in site.call(1, "TS.RANGE", key, "-", "+")], list(range(1, next(times))))


def a_recovery_records_the_gap(chance):
    with FaultyBrokers(2, ["--request-timeout", "20s"]) as site:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "sync-every", "30s")
        put_at_risk(site)
        site.cut_power(chance, everything=True)
        said = subprocess.check_output([SKEIN, "recover", "--dir", site.path(1), "--force"], stderr=subprocess.STDOUT, text=True)
        check("may lack the last readings of default" in said, said)
        site.start(1)
        expect(gaps(site), 1)


def main():
    chance = random.Random(SEED)
    a_new_directory_stays(chance)
    nothing_acknowledged_is_lost(chance)
    only_the_last_readings_are_lost(chance)
    all_else_is_kept(chance)
    a_lone_node_skips_what_it_lost(chance)
    readings_that_have_waited_are_packed(chance)
    a_recovery_records_the_gap(chance)
    check(ignored_syncs_are_noticed(chance), "the check passes although no sync has reached a disk")


run(main)
