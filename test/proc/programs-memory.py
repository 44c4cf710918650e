# all: fills a node's memory
"""A careless program fills all that it may on a small site that is sized as docs/reference/limits.md advises. It is refused, and the site goes on."""
import itertools
import re
from concurrent.futures import ThreadPoolExecutor

from harness import cannot_run, check, expect, figure, memory_kib, RespError, run, SKEIND, wait_for
from nodes import Nodes, skein

MB = 1 << 20
MEMORY = 256 * MB
SIZED = "--node-memory-max", MEMORY, "--password-rounds", 1000, "--request-timeout", "60s"


def fill(client):
    """Short streams take about twice what is counted for them."""
    for begin in itertools.count(0, 1000):
        last = client.pipeline([("XADD", f"p:{n}", "*", "a", 1) for n in range(begin, begin + 1000)])[-1]
        if isinstance(last, RespError):
            return check(str(last).startswith("OOM"), last)


def large_writes_at_once():
    """Each is larger than the share of the log that its database may keep."""
    def write(number):
        with site.client(number, 60) as client:
            client.call("SELECT", 1)
            return [client.call("DEL", "k" * 3 * MB) for _ in range(6)]

    with Nodes(3, SIZED) as site, ThreadPoolExecutor() as pool:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "protect-site", "yes")
        with site.client(1, 60) as client:
            for database in range(16):
                expect(client.pipeline([("SELECT", database), ("SET", "a", 1)]), ["OK", "OK"])
        expect(list(pool.map(write, [1, 2, 3] * 2)), [[0] * 6] * 6)


def a_careless_program():
    with Nodes(1, SIZED) as site:
        site.pipeline(1, [("SPACE", "ALTER", "default", "OPTION", "protect-site", "yes"), ("RULE", "CREATE", "warm", "WHEN", "air > 30")])
        password = skein("user", "add", "careless", "--program", "p:", "--addr", site.address(1)).split()[0]

        def program(database):
            client = site.client(1, 60)
            client.call("AUTH", "careless", password)
            client.call("SELECT", database)
            return client

        program(0).call("SET", "p:page", "x" * MB)
        for database in range(16):
            with program(database) as client:
                fill(client)
                client.pipeline([("DEL", "p:" + "k" * 100_000)] * 120)  # only the log grows
        deaf = [program(0) for _ in range(40)]
        for client in deaf:
            client.send(client.encode("GET", "p:page") * 40)

        site.call(1, "TS.ADD", "air{room=hall}", "*", 31, "LABELS", "__name__", "air", "room", "hall")
        wait_for("a new sensor raises its alarm", lambda: site.call(1, "XLEN", "alarms"))
        peak = memory_kib(site.processes[1].pid, "VmHWM") >> 10
        figure("peak MiB of a node with 256", peak)
        check(peak * MB < MEMORY, f"it has taken {peak} MiB")


def main():
    with open(SKEIND, "rb") as daemon:
        if re.search(rb"__[atm]san_init", daemon.read()):
            cannot_run("a sanitizer needs far more memory")
    a_careless_program()
    large_writes_at_once()


run(main)
