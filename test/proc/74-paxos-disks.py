# all: waits for a seat to pass to a new directory
"""A paxos space outlives a replaced disk, a backup and a recovery, and keeps its users' rights."""
import os
import shutil

from harness import Resp, check, expect, run, wait_for
from nodes import Nodes, fields, skein


def check_data(site, number, count):
    expect(site.pipeline(number, [("GET", "p:n"), ("HGET", "p:h", "f"), ("GET", "p:gone")]), [b"%d" % count, b"v", None])
    check(0 < site.call(number, "TTL", "p:h") <= 5000, "the time to live is lost")
    with Resp(site.port(number), 60) as client:
        _, read, write = client.pipeline([("AUTH", "reader", "secret"), ("GET", "p:n"), ("DEL", "p:n")])
    check(read == b"%d" % count and "NOPERM" in str(write), f"{read!r}, {write!r}")


def main():
    with Nodes(settings=["--request-timeout", "20s"]) as site:
        site.create_space("p", "paxos")
        site.pipeline(1, [("ACL", "SETUSER", "reader", "on", ">secret", "+get", "~*"), ("SET", "p:gone", 1)])
        site.end(3)
        site.pipeline(1, [("SET", "p:n", 1), ("HSET", "p:h", "f", "v"), ("EXPIRE", "p:h", 5000), ("DEL", "p:gone")])
        site.end(1)
        shutil.rmtree(site.path(1))
        site.start(1, "--node", 1, "--peers", site.peers)
        site.start(3)
        wait_for("node 1 votes again", lambda: [space["serving"] for space in site.spaces(1).values()] == [1, 1, 1], 90, 0.2)
        skein("backup", site.path("file"), "--addr", site.address(1))
        site.end(2)  # the only node that was left of those that took the writes
        check_data(site, 3, 1)

        site.call(3, "SET", "p:n", 2)
        site.end(1)
        site.end(3)
        skein("recover", "--dir", site.path(3), "--force")
        site.start(3)
        check_data(site, 3, 2)

        skein("restore", site.path("file"), "--dir", site.path(5))
        site.start(5)
        secret = os.urandom(16).hex()
        site.call(5, "NODE", "TOKEN", secret)
        site.start(6, "--join", site.address(5), "--token", secret)
        wait_for("both vote", lambda: [fields(one)["state"] for one in site.call(5, "NODE", "LIST")] == [b"active"] * 2, 60, 0.1)
        check_data(site, 6, 1)

        for number in (5, 6):  # new cards for both
            site.end(number)
        for number in (5, 6):
            os.rename(site.path(number), site.path(f"old{number}"))
            shutil.copytree(site.path(f"old{number}"), site.path(number))
            site.start(number)
        check_data(site, 5, 1)
        site.end(6)
        with Resp(site.port(5), 60) as client:
            wait_for("a refusal", lambda: "space 'p' needs most" in str(client.pipeline([("NODE", "REMOVE", 6)])), 60)


if __name__ == "__main__":
    run(main)
