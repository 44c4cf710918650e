"""The owner hears of limits that a machine cannot hold, and of a node that has little memory left.

A node's memory is its RLIMIT_DATA, as in programs-ceiling.py."""
import os
import re
import resource
import time

from harness import cannot_run, check, expect, memory_kib, run, SKEIND, wait_for
from nodes import Nodes, skein

MB = 1 << 20
MEMORY = {1: 1024 * MB, 2: 640 * MB, 3: 1024 * MB}  # node 2 has a reserve of 128 MiB
os.environ["MALLOC_ARENA_MAX"] = "1"


class Site(Nodes):
    def start(self, number, *more, program=SKEIND):
        before = resource.getrlimit(resource.RLIMIT_DATA)
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY[number], before[1]))
        try:
            super().start(number, *more, program=program)
        finally:
            resource.setrlimit(resource.RLIMIT_DATA, before)

    def leave(self, number, free):
        pid = self.processes[number].pid
        resource.prlimit(pid, resource.RLIMIT_DATA, ((memory_kib(pid, "VmData") << 10) + free, resource.getrlimit(resource.RLIMIT_DATA)[1]))

    def says(self, line, *more):
        return " ".join(skein(*line.split(), *more, "--addr", self.address(1)).split())


def limits_are_added_up(site):
    def advice(mib):
        return f"The spaces may together take {mib} MiB of memory, but node 2 has room for at most 512 MiB"

    wait_for("node 2 has told its memory", lambda: 640 * MB in site.call(1, "NODE", "LIST")[1])
    expect(site.says("space add a prefix a: protocol raft"), "OK")
    expect(site.says("space add b prefix b: protocol primary option nodes 1,3"), "OK")
    check(advice(600) in site.says("space add c prefix c: protocol crdt"), "add does not warn")
    check("Advice: " + advice(600) in site.says("status"), "status does not warn")
    expect(site.says("space alter c option memory-max 100mb"), "OK")
    check("Advice" not in site.says("status"), "the advice stays")
    check(advice(550) in site.says("space alter a option memory-max 250mb"), "alter does not warn")
    check(advice(940) in site.says("space alter a option memory-max 0"), "a space without a limit counts for nothing")


def little_memory_is_an_alarm(site):
    def is_told():
        return "Node 2: it has little memory left" in site.says("status")

    site.call(1, "RULE", "CREATE", "health", "HEALTH", "FOR", "1s")
    check(not is_told(), "with room")
    site.leave(2, 100 * MB)
    wait_for("the owner is told", is_told)
    wait_for("the alarm fires", lambda: "node/2/memory_low" in str(site.call(1, "XRANGE", "alarms", "-", "+")))
    site.call(2, "SET", "nothing-is-refused", "x" * MB)
    site.leave(2, 135 * MB)
    time.sleep(2.5)  # it looks, and then judges, once a second
    check(is_told(), "it ends at the level at which it begins")
    site.leave(2, 200 * MB)
    wait_for("it ends", lambda: not is_told())


def main():
    with open(SKEIND, "rb") as daemon:
        if re.search(rb"__[atm]san_init", daemon.read()):
            cannot_run("a sanitizer needs far more memory")
    with Site(3, ("--space-memory-max", "200mb")) as site:
        limits_are_added_up(site)
        little_memory_is_an_alarm(site)


run(main)
