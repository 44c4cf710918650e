# all: fills each of the broker's quotas
"""Greedy MQTT clients against a node with 256 MiB of address space and a memory-max of 64mb. The node must live, and serve a bystander.

How much processor time the bystander waited is a figure. `mqtt-greedy.py all` adds the long cases; names choose some.
"""
import concurrent.futures
import contextlib
import multiprocessing
import os
import resource
import signal
import struct
import sys
import threading

from harness import check, ConnectionLost, expect, figure, is_sanitized, memory_kib, RespError, run, wait_for
from mqtt import Brokers, Client, Closed, packet, PINGREQ, PINGRESP, PUBACK, PUBREC, sized, SUBACK, SUBSCRIBE, UNSUBACK, UNSUBSCRIBE

MB = 1 << 20
QUOTA = 16 * MB
STORED = {"clean": False, "session": 3600}


def processor_ms(pid):
    with open(f"/proc/{pid}/schedstat") as times:
        return int(times.read().split()[0]) / 1e6


def stand_by(port, pid, ready, stop, worst):
    """A message to itself, again and again."""
    with contextlib.suppress(PermissionError):  # what the node does while this process waits for a core is no wait
        os.nice(-20)
    client = Client(port, "bystander")
    client.subscribe("bystander", 0)
    ready.set()
    while not stop.wait(0.002):
        before = processor_ms(pid)
        client.publish("bystander", "x", 0)
        client.receive()
        worst.value = max(worst.value, processor_ms(pid) - before)


def memory(site):
    lines = site.call(1, "INFO", "memory").decode().split("\r\n")
    return {name: int(value) for name, _, value in (line.partition(":") for line in lines) if value.isdigit()}


def change(client, filters, kind=SUBSCRIBE, options=1):
    end = bytes([options]) if kind == SUBSCRIBE else b""
    return packet(kind, struct.pack("!H", client.new_id()) + client.properties({}) + b"".join(sized(one) + end for one in filters), 2)


def subscribe_all(client, filters, options=1):
    client.send(change(client, filters, options=options))
    return list(client.wait(SUBACK)[3:])


def crowd(site, count, text, options=0, **how):
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        clients = list(pool.map(lambda number: site.connect(1, f"{text}.{number}", **how), range(count)))
    for client in clients:
        client.send(change(client, [text], options=options))
    for client in clients:
        client.wait(SUBACK)
    return clients


def pour(client, packets, answers=0, kind=PUBACK):
    """Returns the answers' reason codes."""
    def send():
        with contextlib.suppress(Closed):
            for one in packets:
                client.send(one)
            client.send(packet(PINGREQ))

    sender = threading.Thread(target=send)
    sender.start()
    codes, pinged = [], False
    try:
        while len(codes) < answers or not pinged:
            found, _, body = client.read()
            pinged |= found == PINGRESP
            codes += [body[2] if len(body) > 2 else 0] * (found == kind)
    finally:
        sender.join()
    return codes


def retain_many(site, topics, payload="1"):
    writer = site.connect(1, "")
    return pour(writer, [b"".join(writer.publication(topic, payload, 1, True) for topic in topics)], len(topics))


# ---- Memory ----

def retained_growing_at_qos_0(site):
    retain_many(site, [f"cam/{number}" for number in range(100)])
    writer = site.connect(1, "")
    pour(writer, (writer.publication(f"cam/{number}", "p" * MB, 0, True) for number in range(100)))
    writer.publish("behind/them", "", 1, True)
    expect([len(payload) for number in range(100) for payload in site.call(1, "MQTT", "GET", f"cam/{number}")[1:]], [MB] * 12)  # its share
    used = memory(site)
    check(used["used_memory"] < MB and used["used_memory_all"] > 12 * MB, used)


def retained_under_way(site):
    writer = site.connect(1, "")
    expect(pour(writer, (writer.publication(f"cam/{number}", "p" * (MB // 8), 1, True) for number in range(200)), 200), [0] * 96 + [0x97] * 104)
    expect([site.connect(1, "").publish(f"other/{number}", "p" * (MB // 8), 1, True) for number in range(33)], [0] * 31 + [0x97] * 2)


def retained_wills(site):
    for number in range(150):
        site.connect(1, f"w{number}", will=(f"will/{number}" + "t" * 60000, "w" * 65000, 0, True, {})).drop()
    wait_for("the wills are published", lambda: not site.figures(1)["sessions"], 60)
    check(QUOTA < memory(site)["mem_mqtt_retained"] <= QUOTA * 5 // 4, memory(site))


def wills_of_old_sessions(site):
    for number in range(200):
        site.connect(1, f"w{number}", **STORED).drop()
    codes = []
    for number in range(200):
        client = Client(site.mqtt_port(1), f"w{number}", will=("t" * 60000, "w" * 65000, 0, False, {"delay": 600}), **STORED)
        codes.append(client.code)
        client.drop()
    check(codes[-1] == 0x97 and memory(site)["mem_mqtt_sessions"] < QUOTA * 5 // 4 + MB, memory(site))
    site.connect(1, "w199", will=("will", "offline", 0, False, {}), **STORED)


def deep_filters(site, count=6):
    clients = [site.connect(1, f"deep{number}", **(STORED if number % 2 else {})) for number in range(count)]
    for number, client in enumerate(clients):
        client.send(change(client, (f"{number}.{at}" + "/" * 200 for at in range(16384))))
    for client in clients:
        with contextlib.suppress(Closed):
            kind, _, body = client.read()  # together they hold too much, so some are closed
            check(body[-1] == 0x97 and (kind != SUBACK or body[3] == 1), f"packet {kind} {body[:8]}")
    for number in range(1, count, 2):
        with contextlib.suppress(Closed):
            Client(site.mqtt_port(1), f"deep{number}", **STORED)


def large_broadcast(site):
    clients, writer = crowd(site, 200, "firmware", 1), site.connect(1, "")
    expect(writer.publish("firmware", "f" * (8 * MB - 100)), 0)
    writer.quiet()
    return clients


def one_copy_for_slow_readers(site):
    clients, writer = crowd(site, 300, "firmware", 1, window=1), site.connect(1, "")
    expect([writer.publish("firmware", payload) for payload in ("first", "f" * MB)], [0, 0])
    wait_for("it waits", lambda: memory(site)["mem_clients_normal"] > MB, 60)
    check(memory(site)["mem_clients_normal"] < 3 * MB and site.figures(1)["clients"] == 302, memory(site))
    expect([len(payload) for payload in clients[-1].payloads(2)], [5, MB])


def many_groups(site):
    member, writer = site.connect(1, "member"), site.connect(1, "")
    expect(set(subscribe_all(member, (f"$share/{number}/job" for number in range(4000)))), {1})
    expect([writer.publish("job", "j" * 100000, qos) for qos in (0, 1)], [0, 0x97])
    site.connect(1, "last", will=("job", "w" * 65000, 1, False, {})).drop()
    wait_for("its copies are cut short", lambda: site.figures(1)["queue_dropped_total"], 60)


def many_linked_streams(site):
    site.create_space("far", "raft")
    for number in range(40):
        site.call(1, "MQTT", "LINK", "photo", "STREAM", f"far:{number}" if number % 2 else f"near{number}", "MAXLEN", 1)
    camera = site.connect(1, "")
    expect([camera.publish("photo", "p" * size) for size in (7 * MB, 100000)], [0x97, 0])
    with site.client(1, 60) as program:
        check("linked streams" in str(program.pipeline([("MQTT", "PUBLISH", "photo", "p" * 7 * MB)])[0]), "MQTT PUBLISH is refused too")
    expect([site.call(1, "XLEN", key) for key in ("near0", "far:1")], [1, 1])


# ---- Time ----

def burst_to_many(site, count=500, messages=2000):
    clients, writer = crowd(site, count, "all"), site.connect(1, "")
    pour(writer, [writer.publication("all", "1", 0) * messages])
    expect(clients[-1].payloads(messages), ["1"] * messages)


def logged_burst_to_many(site, count=500, messages=2000):
    clients, writer = crowd(site, count, "all"), site.connect(1, "")
    pour(writer, [b"".join(writer.publication("all", number, 1, True) for number in range(messages))], messages)
    expect(clients[-1].payloads(messages), [str(number) for number in range(messages)])


def filters_without_an_answer(site, topics=20000, count=20):
    retain_many(site, [f"r/{number}/a/b" for number in range(topics)] + ["r/z/z/none"])
    for client in crowd(site, count, "r/+/+/none"):
        expect(client.receive().topic, "r/z/z/none")
    expect(site.call(1, "MQTT", "GET", "r/+/+/none"), [b"r/z/z/none", b"1"])


def subscribe_and_unsubscribe(site):
    retain_many(site, ["f/0", "f/1"])
    filters = [f"f/{number}" for number in range(16384)]
    for how in ({}, STORED):
        client = site.connect(1, "fickle", window=1, **how)
        expect(set(subscribe_all(client, filters)), {1})
        first = client.receive(ack=False)
        client.send(change(client, filters, UNSUBSCRIBE))
        client.wait(UNSUBACK)
        client.ack(PUBACK, first.id)
        client.quiet()


# ---- Long ones ----

def largest_messages(site):
    """With every quota full."""
    retain_many(site, [f"full/{number}" for number in range(100000)], "1" * 10)
    away = site.connect(1, "away", **STORED)
    away.subscribe("big/#")
    away.goodbye()
    clients, writers = crowd(site, 4, "big/#", 1), [site.connect(1, "") for _ in range(6)]

    def write(writer):
        with contextlib.suppress(Closed):
            pour(writer, (writer.publication("big/1", "b" * (7 * MB), 1 + number % 2, True) for number in range(6)), 3)

    threads = [threading.Thread(target=write, args=(writer,)) for writer in writers]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return clients


def longest_subscribe(site):
    for how in ({}, STORED):
        client = site.connect(1, "long", **how)
        filters = [f"{number}/" + "x" * 480 for number in range(16384)]
        subscribe_all(client, filters)
        client.send(change(client, filters, UNSUBSCRIBE))
        client.wait(UNSUBACK)


def leaving_without_reading(site):
    writer = site.connect(1, "")
    for _ in range(30):
        clients = crowd(site, 10, "unread")
        pour(writer, [writer.publication("unread", "u" * 100000, 0) * 70])
        for client in clients:
            with contextlib.suppress(Closed):
                client.send(b"\xe0\0")


def unreleased_ids(site):
    with contextlib.suppress(Closed):
        for number in range(30):
            client = Client(site.mqtt_port(1), f"ids{number}", clean=False, version=4)
            pour(client, [b"".join(client.publication("t", "", 2) for _ in range(65535))], 65535, PUBREC)
            client.drop()
    check(memory(site)["mem_mqtt_sessions"] < QUOTA * 5 // 4 + MB, memory(site))


def many_full_queues(site):
    for number in range(6):
        client = site.connect(1, f"queues{number}", **STORED)
        subscribe_all(client, [f"q/{number}/{at}" for at in range(16000)] + ["firehose"])
        client.goodbye()
    writer = site.connect(1, "")
    pour(writer, (b"".join(writer.publication(f"q/{number}/{at}", "1", 1) for at in range(16000)) for number in range(6)), 96000)
    pour(writer, (b"".join(writer.publication("firehose", "1", 1) for _ in range(1000)) for _ in range(200)), 200000)
    check(site.figures(1)["queue_dropped_total"], "the queues are full")
    return [Client(site.mqtt_port(1), f"queues{number}", **STORED) for number in range(6)]


def many_publishers(site):
    clients, writers = crowd(site, 500, "all"), [site.connect(1, "") for _ in range(300)]
    for writer in writers:
        writer.send(writer.publication("all", "1", 0) * 200 + writer.publication("none", "1", 0) * 4000 + packet(PINGREQ))
    for writer in writers:
        writer.wait(PINGRESP)
    return clients


def everybody_hears_and_drops(site):
    count = min(18000, resource.getrlimit(resource.RLIMIT_NOFILE)[0] - 500)
    clients, writer = crowd(site, count, "all"), site.connect(1, "")
    writer.publish("all", "1")
    expect(clients[-1].payloads(1), ["1"])
    site.processes[1].send_signal(signal.SIGSTOP)  # so that it finds them all gone
    for client in clients:
        client.drop()
    site.processes[1].send_signal(signal.SIGCONT)
    wait_for("they are gone", lambda: site.figures(1)["clients"] == 2, 60, 0.2)


def readings_with_many_fields(site):
    """Half a kilobyte is 256 writes. The bystander's wait is a figure, so the check is on how many shared an entry."""
    site.call(1, "MQTT", "LINK", "fields", "SERIES", "field", "GATHER", 0)
    before, client = site.spaces(1)["default"]["applied"], site.connect(1, "")
    expect(pour(client, [b"".join(client.publication("fields", [1] * 256, 1) for _ in range(100))], 100), [0] * 100)
    check(site.spaces(1)["default"]["applied"] - before >= 8, "they were applied in a few long entries")


SHORT = (retained_growing_at_qos_0, retained_under_way, retained_wills, wills_of_old_sessions, deep_filters, large_broadcast,
         many_linked_streams, readings_with_many_fields,
         one_copy_for_slow_readers, many_groups, burst_to_many, logged_burst_to_many, filters_without_an_answer, subscribe_and_unsubscribe)
LONG = (largest_messages, longest_subscribe, leaving_without_reading, unreleased_ids, many_full_queues, many_publishers, everybody_hears_and_drops)


def try_case(case):
    with Brokers(1, ("--space-memory-max", "64mb", "--clients-memory-max", "64mb", "--clients-max", 20000)) as site:
        site.wait_all_serve()
        pid = site.processes[1].pid
        if not is_sanitized(pid):
            resource.prlimit(pid, resource.RLIMIT_AS, (256 * MB, 256 * MB))
        forks = multiprocessing.get_context("fork")
        ready, stop, worst = forks.Event(), forks.Event(), forks.Value("d", 0)
        bystander = forks.Process(target=stand_by, args=(site.mqtt_port(1), pid, ready, stop, worst), daemon=True)
        bystander.start()
        check(ready.wait(60), "the bystander subscribes")
        connected = case(site)  # these clients stay
        site.connect(1, "afterwards").quiet()
        del connected
        stop.set()
        bystander.join(60)
        expect((bystander.exitcode, site.processes[1].poll()), (0, None))
        figure(f"{case.__name__}: ms of processor time that a bystander waited, peak MiB", (round(worst.value), memory_kib(pid, "VmHWM") >> 10))


def one_setting_sizes_a_node():
    with Brokers(1, ("--node-memory-max", "256mb", "--log-memory-max", "1mb")) as site:
        site.wait_all_serve()
        names = ("clients-memory-max", "request-size-max", "log-memory-max", "peer-output-max")
        expect([site.call(1, "CONFIG", "GET", name)[1] for name in names], [b"32mb", b"4mb", b"1mb", b"16mb"])
        wait_for("the default space is sized", lambda: (memory(site)["maxmemory"], site.figures(1)["limit_bytes"]) == (32 * MB, 8 * MB))
        client = site.connect(1, "")
        client.send(client.publication("large", "x" * (4 * MB + 1), 0)[:100])
        expect(client.reason(), 0x95)


def leaked_connections_shut_no_device_out():
    with Brokers(1, ("--clients-max", 80)) as site, contextlib.ExitStack() as leaked:
        site.wait_all_serve()
        with contextlib.suppress(RespError, ConnectionLost):
            for _ in range(81):
                leaked.enter_context(site.client(1)).call("PING")
            check(False, "programs get no spare connections")
        for device in [site.connect(1, f"sensor{i}") for i in range(10)]:
            device.quiet()


def main():
    leaked_connections_shut_no_device_out()
    one_setting_sizes_a_node()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 65536), most))
    names = sys.argv[1:]
    for case in SHORT + LONG:
        if case.__name__ in names or names == ["all"] or (not names and case in SHORT):
            try_case(case)


run(main)
