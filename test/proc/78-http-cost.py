# all: a measurement, and 10,000 connections
"""What metrics and an open dashboard cost, and that clients that stall or vanish leave nothing behind."""
import glob
import os
import socket
import struct
import time

from harness import check, expect, figure, is_sanitized, LONG, memory_kib, Playground, run, wait_for
from web import get, http_port, metrics, request


def cpu_ns(pid):
    return sum(int(open(path).read().split()[0]) for path in glob.glob(f"/proc/{pid}/task/*/schedstat"))


def cost(ground, port):
    pid = ground.pid(1)
    before = memory_kib(pid)
    get(port, "/metrics")
    figure("KiB resident before and after the first request", f"{before} {memory_kib(pid)}")
    began, used = time.monotonic(), cpu_ns(pid)
    with request(port, "/events") as events:
        events.readline()
        for _ in range(6 if LONG else 1):
            get(port, "/metrics")
            for _ in range(5):  # two seconds each
                check((events.readline() + events.readline()).startswith(b"\ndata: {"), "not an event")
    figure("% of a core for a whole idle node with a dashboard and a scrape every 10 s",
           round((cpu_ns(pid) - used) / (time.monotonic() - began) / 1e7, 3))


def vanish(port, count):
    for i in range(count):
        with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
            connection.sendall(b"GET /events HTTP/1.1\r\nHost: a\r\n\r\n"[:None if i % 5 else 20])
            if i % 5 > 2:
                connection.recv(1)
            if i % 2:
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def h07_vanishing_clients(ground, port):
    pid = ground.pid(1)
    descriptors, clients = len(os.listdir(f"/proc/{pid}/fd")), metrics(port)["skein_clients"]
    vanish(port, 500)
    before = memory_kib(pid)
    vanish(port, 10000)
    wait_for("descriptors are closed", lambda: len(os.listdir(f"/proc/{pid}/fd")) <= descriptors)
    wait_for("clients are gone", lambda: metrics(port)["skein_clients"] <= clients)
    grown = memory_kib(pid) - before
    figure("KiB grown by 10,000 abandoned event streams", grown)
    check(grown < 2048 or is_sanitized(pid), f"it grew by {grown} KiB")


def main():
    with Playground(interval=3600) as ground:
        ground.create_space("meters", "crdt", 2)
        port = http_port(ground, 1)
        with socket.create_connection(("127.0.0.1", port), timeout=30) as stalled:
            stalled.sendall(b"GET /live HTTP/1.1\r\nHo")
            cost(ground, port)
            expect(stalled.recv(1), b"")
        h07_vanishing_clients(ground, port)
        streams = [request(port, "/events") for _ in range(17)]  # they are still open when the node stops
        expect([stream.status for stream in streams], [200] * 16 + [503])


run(main)
