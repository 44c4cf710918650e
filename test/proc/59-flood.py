# all: floods each port for three seconds, or for a minute with SKEIN_LONG=1
# alone: a starved node would start an election
"""A08: 1,000 slow connections and 10,000 new ones a second at the leader. Arguments: only these parts (client, peer, http, stalled).

Every new connection sends a ClientHello. An election, too much memory or a refused honest client fails; latency is a figure.
"""
import collections
import multiprocessing
import resource
import socket
import struct
import sys
import time

from harness import LONG, check, expect, figure, memory_kib, quantile, run, wait_for
from secure import Site, TlsResp, client_hello, connect, context, http_get, metric, works

SECONDS = 60 if LONG else 3
RATE, SLOW = 10000, 1000
GROWTH_MAX_KIB = 512 * 96  # logins-max handshakes
IP_BIND_ADDRESS_NO_PORT = 24
RESET = struct.pack("ii", 1, 0)  # leaves no port in TIME_WAIT


def attack(port, hello):
    """Returns how many connections a second it made."""
    made = 0

    def dial(source, data):
        nonlocal made
        one = socket.SocketType(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        if source:
            one.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
            one.bind((source, 0))
        one.connect_ex(("127.0.0.1", port))
        try:
            one.send(data)
            made += 1
        except OSError:
            pass
        return one

    # Each slow one sends a byte a second, and comes back when it is closed. Half of them are in the second flight.
    starts = [hello[:9], hello + b"\x17\3\3\x10\0"]
    slow = [dial("127.0.0.2", starts[i % 2]) for i in range(SLOW)]
    recent = collections.deque()
    began = time.monotonic()
    for step in range(SECONDS * SLOW):
        for _ in range(RATE // SLOW):
            recent.append(dial(None, hello))
            if len(recent) > 600:
                recent.popleft().close()
        try:
            slow[step % SLOW].send(b"\3")
        except OSError:
            slow[step % SLOW].close()
            slow[step % SLOW] = dial("127.0.0.2", starts[step % 2])
        elapsed = time.monotonic() - began
        if elapsed > SECONDS:
            break
        if elapsed < step / SLOW:
            time.sleep(step / SLOW - elapsed)
    return made / elapsed


def watch(site, leader, client, tls, done):
    """The p99 of a client's writes in ms, and the node's greatest RSS."""
    times, memory = [], 0
    while not done():
        for _ in range(100):
            began = time.monotonic()
            client.call("SET", "k", "v")
            times.append(time.monotonic() - began)
            time.sleep(0.003)
        with TlsResp(site.port(leader), tls, "127.0.0.3") as newcomer:
            newcomer.call("PING")
        check("200 OK" in http_get(site.http_port(leader), tls, "/live", "127.0.0.3"), "a new HTTP request is served")
        memory = max(memory, memory_kib(site.processes[leader].pid))
    return quantile(times, 0.99) * 1000, memory


def stall(site, leader, client, tls, idle):
    # The worst case for memory: every place is held by a handshake that has been answered and never ends.
    stalled = []
    for _ in range(530):
        stalled.append(connect(site.port(leader)))
        stalled[-1].sendall(client_hello(tls))
        stalled[-1].recv(1)
    memory = memory_kib(site.processes[leader].pid)
    pending = metric(client, 'skein_connections_pending{port="client"}')
    figure("stalled handshakes", f"{pending:.0f}: {memory / 1024:.1f} MiB")
    check(memory - idle < GROWTH_MAX_KIB, "too much memory")


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with multiprocessing.get_context("fork").Pool(1) as pool, Site(3) as site:
        site.start_all("--requirepass", "secret", "--handshake-timeout", "60s")  # so that stalled ones pile up on a slow machine too
        tls = context(site.authorities, site.user("default"))
        for number in site.numbers:
            wait_for("it serves", lambda: works(TlsResp(site.port(number), tls), "SET", "k", "v"))
        leader = int(metric(TlsResp(site.port(1), tls), 'skein_space_leader{space="default"'))
        client = TlsResp(site.port(leader), tls)
        term = metric(client, 'skein_space_term{space="default"')
        end = time.monotonic() + max(2, SECONDS / 6)
        calm, idle = watch(site, leader, client, tls, lambda: time.monotonic() > end)
        figure("calm", f"p99 {calm:.2f} ms, {idle / 1024:.1f} MiB")
        ports = {"client": site.port(leader), "peer": site.peer_port(leader), "http": site.http_port(leader)}
        parts = sys.argv[1:] or [*ports, "stalled"]
        for name in filter(ports.get, parts):
            rate = pool.apply_async(attack, (ports[name], client_hello(tls)))
            p99, memory = watch(site, leader, client, tls, rate.ready)
            figure(f"{name} port", f"{rate.get():.0f} connections/s for {SECONDS} s: p99 {p99:.2f} ms ({p99 / calm:.1f} x calm), {memory / 1024:.1f} MiB")
            expect(metric(client, 'skein_space_term{space="default"'), term)
            check(memory - idle < GROWTH_MAX_KIB, "too much memory")
            check(metric(client, f'skein_connections_refused_total{{port="{name}",reason="crowded"') > 0, "the flood reached its limit")
        if "stalled" in parts:
            stall(site, leader, client, tls, idle)


run(main)
