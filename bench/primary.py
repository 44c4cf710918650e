"""script/bench primary: write throughput at the primary in each mode, beside a cluster of one. The clusters stay up and take turns, so that
all meet the same conditions.
"""
import argparse
import contextlib
import os

from harness import wait_for
from measure import common_flags, Directory, finish, load, machine, machine_text, median, short, table
from clusters import Ground

SINGLE = "a single node (raft)"
SHAPES = {SINGLE: (1, "raft"),
          "async, 2 copies": (3, "primary OPTION nodes 1,2 primary 1 replication async"),
          "sync, 2 copies": (3, "primary OPTION nodes 1,2 primary 1"),
          "semi-sync, 2 of 3 copies": (3, "primary OPTION nodes 1,2,3 primary 1 replication semi-sync")}


def in_sync(ground):
    """Every listed node is in the in-sync set: a figure without the backups would mean nothing."""
    with ground.client(1) as client:
        info = client.call("SPACE", "INFO", "measured")
    words = info[info.index(b"options") + 1]
    options = dict(zip(words[::2], words[1::2]))
    return options.get(b"in-sync") == options.get(b"nodes")


def main(words):
    parser = argparse.ArgumentParser(prog="script/bench primary", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="of each load")
    common_flags(parser)
    arguments = parser.parse_args(words)
    with Directory(arguments.dir) as directory, contextlib.ExitStack() as stack:
        raw, grounds = {"machine": machine(directory), "rounds": {name: [] for name in SHAPES}}, {}
        for name, (nodes, protocol) in SHAPES.items():
            grounds[name] = stack.enter_context(Ground(os.path.join(directory, str(len(grounds))), nodes=nodes, settings=arguments.settings))
            with grounds[name].client(1, 10) as client:
                client.call("SPACE", "CREATE", "measured", "PREFIX", "key:", "PROTOCOL", *protocol.split())
        for _ in range(arguments.rounds):
            for name, ground in grounds.items():
                wait_for("all copies are in sync", lambda: in_sync(ground))
                found = load([f"127.0.0.1:{ground.port(1)}"], [ground.pid(1)], connections=64, seconds=arguments.seconds)
                raw["rounds"][name].append(found["writes"]["per_second"] if in_sync(ground) else 0)
        single = median(raw["rounds"][SINGLE])
        rows = [[name, short(median(rates)), f"{short(min(rates))} to {short(max(rates))}", f"{median(rates) / single:.2f}"]
                for name, rates in raw["rounds"].items()]
        return finish(arguments, "primary", f"{machine_text(raw['machine'])}. SET of 256 B, 64 connections, {arguments.rounds} rounds.\n\n"
                      + table(["", "writes/s, median", "range", "of a single node's"], rows), raw)
