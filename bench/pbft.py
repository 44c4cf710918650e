"""Four pbft nodes on this machine: latency, throughput, and the time to replace a killed primary. It only prints."""
import argparse
import json
import time

from harness import Resp, check, wait_for
from nodes import skein
from owners import MEMBERS, Owners


def load(nodes, where, numbers, connections, seconds):
    addresses = ",".join(map(nodes.address, numbers))
    before = nodes.info(1)["committed"]
    writes = json.loads(skein("bench", "--addr", addresses, "-c", connections, "-s", seconds, "--warm-up", 0, "--json"))["writes"]
    batches = nodes.info(1)["committed"] - before
    check(batches, "the writes went to another space")
    print(f"{connections:2} connections at {where:11}: {writes['per_second']:6.0f} writes/s, p50 {writes['p50_ms']:.2f} ms, "
          f"p99 {writes['p99_ms']:.2f} ms, {batches / seconds:.0f} batches/s", flush=True)


def failover_ms(nodes):
    primary = nodes.info(1)["leader"]
    with Resp(nodes.port((primary + 1) % 4 + 1)) as client:
        began = time.monotonic()
        nodes.end(primary)
        client.call("SET", "key:failover", 1)
        took = time.monotonic() - began
    nodes.start(primary)
    nodes.call(primary, "SET", "key:failover", 2)
    wait_for("all are in one view", lambda: len({nodes.info(number)["epoch"] for number in MEMBERS}) == 1)
    time.sleep(0.3)  # for its last link
    return round(1000 * took)


def main(words):
    parser = argparse.ArgumentParser(prog="script/bench pbft", description=__doc__)
    parser.add_argument("--seconds", type=int, default=3, help="of each load")
    seconds = parser.parse_args(words).seconds
    with Owners(4) as nodes:
        nodes.prefix = "key:"  # as the keys of skein bench
        nodes.create()
        for connections in 1, 64:
            primary = nodes.info(1)["leader"]
            load(nodes, "the primary", [primary], connections, seconds)
            load(nodes, "a backup", [primary % 4 + 1], connections, seconds)
        load(nodes, "all four", MEMBERS, 64, seconds)
    with Owners(4) as nodes:
        nodes.prefix = "key:"
        nodes.create()
        print("kill -9 of the primary to the next acknowledged write, ms:", sorted(failover_ms(nodes) for _ in range(8)))
