# all: moves gigabytes
# alone: a starved node would start an election
"""Clients that ask for as much as they can: nodes stay, their memory is bounded, others are answered, nobody stands for election."""
import socket
import threading
import time

from harness import Playground, Resp, RespError, check, figure, memory_kib, run

MEMORY = 32  # MiB that clients may hold of each node
VALUE = 1 << 20


def epochs(nodes):
    return {(node["leader"], node["term"]) for node in nodes.status()["nodes"]}


def largest(nodes):
    """MiB of the node that has most."""
    return max(memory_kib(nodes.pid(number)) for number in nodes.numbers) / 1024


def worst_ping(client, times=100):
    worst = 0
    for _ in range(times):
        started = time.monotonic()
        check(client.call("PING") == "PONG", "PING")
        worst = max(worst, time.monotonic() - started)
        time.sleep(0.003)
    return worst * 1000


def asks_for_a_gigabyte(nodes, leader):
    """13 KB of requests, behind a write: an error, and no other node has anything to do with it."""
    before = largest(nodes)
    with nodes.client(leader, 30) as client:
        client.send(client.encode("SET", "a", "1") + client.encode("MGET", *["big"] * 1000))
        check(client.read() == "OK", "the write")
        reply = client.read()
        check(isinstance(reply, RespError) and "the reply would be larger" in str(reply), f"the read: {str(reply)[:100]}")
    figure("memory of the largest node, before and after a request for 1 GB:", f"{before:.0f} and {largest(nodes):.0f} MiB")


def crowds(nodes, number):
    """Requests that are begun, then replies that nobody reads."""
    begun = b"*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$3000000\r\n" + b"x" * 2500000
    for what, text in (("unfinished requests", begun), ("unread replies", b"GET big\r\n" * 2)):
        crowd, peak = [], 0
        for _ in range(60):
            link = socket.socket()
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            link.settimeout(10)
            crowd.append(link)
            try:
                link.connect(("127.0.0.1", nodes.port(number)))
                link.sendall(text)
            except OSError:
                pass  # closed: it held most
            peak = max(peak, memory_kib(nodes.pid(number)) / 1024)
        with nodes.client(number, 20) as client:
            check(client.call("SET", "a", "2") == "OK", "others write")
            check(len(client.call("GET", "big")) == VALUE, "and read")
        figure(f"memory with 60 clients and {what}:", f"{peak:.0f} MiB, {MEMORY} of which may be theirs")
        check(peak < 6 * MEMORY, f"{what}: {peak:.0f} MiB")
        for link in crowd:
            link.close()


def costly(nodes, leader):
    """A thousand SCANs with a costly pattern in one go, alone and behind a write."""
    scan = Resp.encode("SCAN", "0", "MATCH", "*" + "a" * 40 + "b", "COUNT", "10000")
    with nodes.client(leader, 60) as greedy, nodes.client(leader, 20) as other:
        for i in range(4):
            greedy.call("SET", str(i) + "a" * 30000, "1")
        idle = worst_ping(other)
        for first, name in ((b"", "costly reads"), (Resp.encode("SET", "x", "1"), "the same behind a write")):
            replies = 1000 + bool(first)
            reader = threading.Thread(target=lambda count=replies: [greedy.read() for _ in range(count)])
            greedy.send(first + scan * 1000)
            reader.start()
            busy = worst_ping(other)
            reader.join()
            figure(f"PING, worst of 100: idle {idle:.1f} ms, beside 1000 of {name}", f"{busy:.1f} ms")
            check(busy < 500, f"{name}: {busy:.0f} ms")


def main():
    with Playground(settings=("--clients-memory-max", f"{MEMORY}mb")) as nodes:
        nodes.wait_all_serve()
        leader = nodes.leader()
        with nodes.client(leader, 20) as client:
            check(client.call("SET", "big", "x" * VALUE) == "OK", "a large value")
        before = epochs(nodes)
        asks_for_a_gigabyte(nodes, leader)
        crowds(nodes, leader)
        costly(nodes, leader)
        check(epochs(nodes) == before, f"no election: {before} became {epochs(nodes)}")


run(main)
