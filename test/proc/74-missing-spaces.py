# all: a quarter of a minute
"""A space that a node does not hold, or that is unavailable, must not get in the way of operating the others."""
import re
import shutil

from harness import check, expect, run, wait_for
from nodes import fields, passes_check, skein
from owners import Owners
from web import status

SETTINGS = ("--log-segment-size", "64kb", "--log-size-max", "256kb", "--snapshot-bytes", "128kb", "--request-timeout", "5s")


class Site(Owners):
    def start(self, number, *more, **named):
        super().start(number, *more, "--http-port", self.port(number) + 100, **named)


def contains(text, wanted):
    check(re.search(wanted, str(text)), f"no {wanted!r} in {text!r}")


def backup(nodes, number, *flags, code=0):
    return skein("backup", nodes.path("backup"), "--addr", nodes.address(number), *flags, code=code)


def ready_outside_the_genesis(nodes):
    wait_for("node 5 is ready", lambda: status(nodes.port(5) + 100, "/ready") == 200, 60)
    expect(status(nodes.port(5) + 100, "/ready/ledger"), 503)
    wait_for("status --check passes", lambda: passes_check(nodes.address(5)), 60, 0.1)


def no_node_has_all_spaces(nodes):
    backup(nodes, 5, "--space", "pair")
    backup(nodes, 5)
    contains(skein("restore", nodes.path("backup"), "--check"), r"ledger +pbft +1 keys.*\s+pair +primary +1 keys.*\s+solo +primary +1 keys")
    contains(backup(nodes, 1, "--stale", "--without", "pai,pairs", code=1), "no copy of space 'solo'")
    backup(nodes, 5, "--without", "ledger,solo")
    contains(skein("restore", nodes.path("backup"), "--check"), r"default +raft +1 keys.*\s+ledger +is NOT.*\s+pair +primary +1 keys.*\s+solo +is NOT")
    backup(nodes, 1, "--without", "solo")


def stalled_space(nodes):
    def is_pinned():
        nodes.call(1, "SET", "filler", "x" * 30000)
        return b"log_pinned" in nodes.call(1, "INFO", "skein")
    nodes.end(5)
    contains(nodes.once(1, "SET", "pair:k", "x" * 140000), "request-timeout")  # too large to be copied forward
    wait_for("node 2 misses node 5", lambda: not fields(nodes.call(2, "NODE", "LIST")[4])["linked"], 60)
    contains(nodes.once(2, "SPACE", "DROP", "pair", "FORCE"), "must be writable")
    wait_for("the trouble is shown", is_pinned, 60)
    nodes.call(1, "SPACE", "ALTER", "pair", "OPTION", "min-copies", 1)
    wait_for("the trouble is over", lambda: not is_pinned(), 60)


def restored(nodes):
    for number in list(nodes.processes):
        nodes.end(number)
    shutil.rmtree(nodes.path(1))
    brief = skein("restore", nodes.path("backup"), "--dir", nodes.path("by-setup"), "--for-setup")
    contains(brief, r"ledger .*read-only.*\s+pair .*force-primary")
    expect(" raft " in brief, False)
    contains(skein("restore", nodes.path("backup"), "--dir", nodes.path(1)), r"ledger .*read-only.*\s+pair .*force-primary")
    nodes.start(1)
    expect(nodes.call(1, "GET", "k"), b"v")
    address = ("--addr", nodes.address(1))
    contains(skein("status", *address), "OPTION force-primary")
    skein("export", nodes.path("ledger.rdb"), "--space", "ledger", "--stale", *address)
    nodes.call(1, "SPACE", "ALTER", "solo", "OPTION", "nodes", 1, "force-primary", 1)
    expect(nodes.call(1, "EXISTS", "solo:k"), 0)
    skein("import", nodes.path("ledger.rdb"), "--space", "solo", *address)
    expect(nodes.call(1, "GET", "solo:k"), b"v")


def main():
    with Site(5, SETTINGS) as nodes:
        nodes.create()
        nodes.create_space("pair", "primary", "OPTION", "nodes", "1,5", "failover", "manual")
        nodes.create_space("solo", "primary", "OPTION", "nodes", "2")
        nodes.pipeline(1, [("SET", key, "v") for key in ("k", "l:k", "pair:k", "solo:k")])
        for part in (ready_outside_the_genesis, no_node_has_all_spaces, stalled_space, restored):
            print(part.__name__, flush=True)
            part(nodes)


run(main)
