"""Mistakes of other MQTT brokers that show on one node, and that mqtt-broker and the simulator do not look for."""
import resource
import socket
import struct

from harness import check, expect, figure, is_sanitized, memory_kib, run, wait_for
from mqtt import Brokers, Client, CONNACK, CONNECT, DISCONNECT, packet, PINGREQ, PUBACK, PUBCOMP, PUBREC, PUBREL, sized, SUBACK, SUBSCRIBE

STORED = {"clean": False, "session": 3600}


def answer_to(site, data):
    """All that the node sends until it closes."""
    with socket.create_connection(("127.0.0.1", site.mqtt_port(1)), 60) as raw, raw.makefile("rb") as answer:
        raw.sendall(data)
        return answer.read()


def an_idle_connection_is_small(site, count=1500):
    pid = site.processes[1].pid
    if is_sanitized(pid):
        return
    clients = [site.connect(1, f"first{number}") for number in range(100)]  # what is only needed once
    before = memory_kib(pid, "RssAnon")
    clients += [site.connect(1, f"idle{number}", keep_alive=600) for number in range(count)]
    each = (memory_kib(pid, "RssAnon") - before) * 1024 // count
    figure("bytes of an idle connection", each)
    check(each <= 2048, f"an idle connection takes {each} bytes")
    for client in clients:
        client.drop()


def a_retained_topic_has_one_row(site):
    writer = site.connect(1, "")
    writer.publish("row", "00", retain=True)
    before = site.figures(1)["retained_bytes"]
    for number in range(10, 30):
        writer.publish("row", number, 1 + number % 2, True)
    expect(site.figures(1)["retained_bytes"], before)


def a_takeover_ends_a_session_and_so_the_delay(site):
    watcher = site.connect(1, "")
    watcher.subscribe("gone")
    old = site.connect(1, "brief", will=("gone", "offline", 1, True, {"delay": 600}))
    site.connect(1, "brief").goodbye()
    expect((old.reason(), watcher.payloads(1)), (0x8E, ["offline"]))
    watcher.subscribe("gone")
    expect(watcher.receive()[:4], ("gone", "offline", 1, True))


def long_keep_alives_do_not_wrap(site):
    patient = [site.connect(1, "", keep_alive=seconds) for seconds in (0, 43691, 65535)]  # 1.5 times 43691 is 2^16
    expect(site.connect(1, "", keep_alive=1).reason(), 0x8D)
    for client in patient:
        client.quiet()


def unreleased_ids_are_bounded(site):
    reader, writer = site.connect(1, ""), site.connect(1, "")
    reader.subscribe("held", 0)
    writer.send(writer.publication("held", "once", 2, number=2000) * 2000)
    for _ in range(2000):
        writer.wait(PUBREC)
    expect(reader.payloads(1), ["once"])
    reader.quiet()
    for _ in range(1023):
        writer.send(writer.publication("nobody", "", 2))
        writer.wait(PUBREC)
    writer.send(writer.publication("nobody", "", 2))
    expect(writer.reason(), 0x93)


def what_has_begun_outlives_its_expiry(site):
    reader, writer = site.connect(1, "begun", **STORED), site.connect(1, "")
    reader.subscribe("begun", 2)
    for _ in range(30):  # on a slow machine it may expire before it is sent
        sent = site.figures(1)["messages_sent_total"]
        writer.publish("begun", "x", 2, expiry=1)
        if site.figures(1)["messages_sent_total"] > sent:
            break
    first = reader.receive(ack=False)
    writer.publish("clock", "runs", retain=True, expiry=1000)

    def has_waited():
        writer.subscribe("clock")
        return writer.receive().expiry < 999

    wait_for("a retained message's expiry counts down", has_waited, 60, 0.2)
    reader = site.connect(1, "begun", **STORED)
    expect(reader.receive(ack=False), first._replace(dup=True, expiry=0))
    reader.ack(PUBREC, first.id)
    reader.wait(PUBREL)
    reader.ack(PUBCOMP, first.id)
    reader.goodbye()


def the_lesser_qos_decides(site):
    reader = site.connect(1, "lesser", **STORED)
    reader.subscribe("lesser", 0)
    site.connect(1, "").publish("lesser", "x", 2)
    expect(reader.receive().qos, 0)
    reader.drop()
    site.connect(1, "").publish("lesser", "while away", 2)
    site.connect(1, "lesser", **STORED).quiet()


def only_subscribe_sends_retained_messages(site):
    site.connect(1, "").publish("only/a", "x", retain=True)
    reader = site.connect(1, "only", **STORED)
    for _ in range(2):
        filters = b"".join(sized(text) + b"\1" for text in ("only/b", "only/a", "only/c"))
        reader.send(packet(SUBSCRIBE, struct.pack("!HB", 1, 0) + filters, 2))
        reader.wait(SUBACK)
        expect(reader.payloads(1), ["x"])
        reader.quiet()
        reader = site.connect(1, "only", **STORED)
        reader.quiet()


def unsubscribe_ends_the_retained_messages(site):
    writer, reader = site.connect(1, ""), site.connect(1, "", window=1)
    for name in "abc":
        writer.publish(f"walk/{name}", name, retain=True)
    reader.subscribe("walk/#")
    first = reader.receive(ack=False)
    reader.unsubscribe("walk/#")
    reader.subscribe("walk/c")
    reader.ack(PUBACK, first.id)
    expect(reader.payloads(1), ["c"])
    reader.quiet()


def rights_count_at_delivery(site):
    site.call(1, "ACL", "SETUSER", "lamp", "on", ">p", "topic=lamp/#", "topic-deny=lamp/a")
    watcher = site.connect(1, "")
    for name in "ab":
        watcher.publish(f"lamp/{name}", name, retain=True)
    watcher.subscribe("lamp/will")
    lamp = site.connect(1, "lamp", login=("lamp", "p"), will=("lamp/will", "denied by now", 1, False, {}))
    lamp.subscribe("lamp/#")
    expect(lamp.payloads(1), ["b"])
    site.call(1, "ACL", "SETUSER", "lamp", "topic-deny=lamp/will")
    site.connect(1, "lamp").publish("lamp/will", "successor")
    expect(watcher.payloads(1), ["successor"])


def strangers_get_nothing(site):
    expect(answer_to(site, packet(PINGREQ)), b"")
    expect(answer_to(site, b"\x10\xff\xff\xff\x7f"), b"")
    client = site.connect(1, "")
    expect(client.publish("$unknown/a", "x"), 0)
    client.send(client.publication("/" * 65535, "x"))
    expect(client.reason(), 0x90)


def announced_limits_are_possible(site):
    answer = answer_to(site, packet(CONNECT, sized("MQTT") + b"\5\2\0\0\0" + sized("limits")) + packet(DISCONNECT))
    expect(answer[0] >> 4, CONNACK)
    limits, rest = {}, answer[5:]
    while rest:
        size = {0x21: 2, 0x22: 2, 0x27: 4}.get(rest[0], 1)
        limits[rest[0]], rest = int.from_bytes(rest[1:1 + size], "big"), rest[1 + size:]
    check(0 < limits[0x27] < 2**28 and limits[0x21] > 0, limits)
    expect(Client(site.mqtt_port(1), "large", size=2**32 - 1).code, 0)


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Brokers(1, ("--password-rounds", 1000)) as site:
        site.wait_all_serve()
        for case in (an_idle_connection_is_small, a_retained_topic_has_one_row, a_takeover_ends_a_session_and_so_the_delay, long_keep_alives_do_not_wrap,
                     unreleased_ids_are_bounded, what_has_begun_outlives_its_expiry, the_lesser_qos_decides,
                     only_subscribe_sends_retained_messages, unsubscribe_ends_the_retained_messages, rights_count_at_delivery,
                     strangers_get_nothing, announced_limits_are_possible):
            case(site)


run(main)
