"""Runs common requests on instrumented nodes, so that the compiler learns which code is hot (script/build package).

Code that is never run here is optimised for size. So every protocol gets a load, and one that completes no write is an error.
"""
import json
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "test", "proc"))
from harness import SKEIN, Failure, check, run
from nodes import Nodes, fields
from owners import Owners

SETTINGS = ("--seccomp", "off", "--request-timeout", "20s")
# Small bounds, so that a short run reaches the steady state: a full log in memory, snapshots, recycled segments.
SMALL = ("--log-memory-max", "4mb", "--snapshot-bytes", "12mb", "--log-segment-size", "2mb")
MIXES = ("-c 64 -P 16", "-c 256", "-c 1", "-c 16 -P 16 -d 16 --ratio 1:4")
WORKLOADS = ("hset", "queue", "zadd", "xadd", "eval", "multi", "publish --subscribers 20")


def bench(nodes, number, options):
    """Some requests may fail, and a busy machine gets more time."""
    for seconds in (1, 4, 16):
        done = subprocess.run([SKEIN, "bench", "--addr", nodes.address(number), "-s", str(seconds), "--warm-up", "0", "--keys", "20000",
                               "--json", *options.split()], capture_output=True, text=True)
        result = json.loads(done.stdout or "{}")
        if "writes" in result and result["writes"]["count"] > result["errors"]:
            return
    raise Failure(f"skein bench {options} completed no write: {done.stdout}{done.stderr}")


def leader_of(nodes, space):
    nodes.call(1, "SET", "key:ready", 1)
    return fields(nodes.call(1, "SPACE", "INFO", space))["leader"] or 1


def stop(nodes, number):
    """A node writes its profile only if it ends normally."""
    check(nodes.end(number, signal.SIGTERM) == 0, f"node {number} did not stop normally: {nodes.log(number)[-1500:]}")


def train(nodes, space):
    leader = leader_of(nodes, space)
    bench(nodes, leader % 3 + 1, "-P 4 --ratio 1:1")
    for mix in MIXES:
        bench(nodes, leader, mix)
    stop(nodes, leader)
    nodes.start(leader)
    nodes.call(leader, "SET", "key:ready", 2)
    for number in list(nodes.processes):
        stop(nodes, number)


def train_protocol(row):
    if row["byzantine"]:
        with Owners(4, SETTINGS) as nodes:
            nodes.prefix = "key:"
            nodes.create()
            return train(nodes, "ledger")
    variant = fields(row["variants"][0])
    holders = [",".join("123"[:variant["nodes"]])] if variant["nodes"] else []
    with Nodes(3, SETTINGS) as nodes:
        nodes.create_space("key", row["name"], *variant["words"].split(), *holders)
        train(nodes, "key")


def main():
    with Nodes(3, SETTINGS + SMALL) as nodes:
        leader = leader_of(nodes, "default")
        default = fields(nodes.call(1, "SPACE", "INFO", "default"))["protocol"]
        rows = map(fields, nodes.call(1, "SPACE", "PROTOCOLS"))
        for workload in WORKLOADS:
            bench(nodes, leader, "-c 16 -P 4 --workload " + workload)
        for mix in ("-c 64 -P 16 --fill", "-c 64 --ratio 1:100"):
            bench(nodes, leader, mix)
        train(nodes, "default")
    for row in rows:
        if row["name"] not in (default, b"chain"):  # that one waits for blocks, not for the processor
            train_protocol(row)


run(main)
