# all: restarts nodes that have a costly log
"""A restarted node says that it serves a space only once it has replayed its log and applied what it missed. Otherwise its owner
restarts the next machine too early. Catching up is no alarm, and a node that trails under load stays ready."""
import json
import re
import threading

import web
from harness import check, expect, run, wait_for
from nodes import Nodes, skein
from owners import Owners

SETTINGS = ("--http-port", 0, "--request-timeout", "30s")


def work(nodes, prefix):
    nodes.call(1, "RPUSH", f"{prefix}long", *range(5000))
    nodes.pipeline(1, [("SORT", f"{prefix}long", "ALPHA", "STORE", f"{prefix}sorted")] * 40)


def positions(nodes, number):
    return {name: space["applied"] for name, space in nodes.spaces(number).items()}


def check_return(nodes, number, before):
    def is_ready():
        ready = web.status(port, "/ready") == 200
        for name, space in nodes.spaces(number).items():
            check(space["applied"] >= before[name] or not (ready or space["serving"]),
                  f"node {number} is said to serve {name} at position {space['applied']} of {before[name]}")
        report, = [one["report"] for one in json.loads(nodes.call(number, "NODE", "REPORT"))["nodes"] if one["id"] == number]
        alarms = [one["text"] for one in report["health"]["promises"] if one["alarm"] and one["name"].startswith("store/")]
        check(not any("catching up" in text for text in alarms), alarms)
        return ready
    nodes.start(number)
    port = int(re.search(rb"http_port:(\d+)", nodes.call(number, "INFO", "skein"))[1])
    wait_for("it is ready", is_ready, 90, 0.002)


def stays_ready(nodes, number):
    """Only an election may interrupt it."""
    port, epoch = web.http_port(nodes, number), nodes.spaces(number)["default"]["epoch"]
    writer = threading.Thread(target=work, args=(nodes, ""))
    answers = set()
    writer.start()
    while writer.is_alive():
        with web.request(port, "/ready/default") as response:
            answers.add(response.read().decode().strip())
    if nodes.spaces(number)["default"]["epoch"] == epoch and "no leader is known" not in answers:
        expect(answers - {"ready"}, set())


def one_node():
    with Nodes(1, SETTINGS) as nodes:
        work(nodes, "")
        before = positions(nodes, 1)
        nodes.end(1)
        check_return(nodes, 1, before)


def verdict():
    """The verdict is the leader's, which has replayed nothing."""
    def is_served():
        before = nodes.spaces(number)["default"]
        said = json.loads(skein("status", "--json", "--addr", nodes.address(number)))["health"]
        if all(b"catching up" in space["why"] for space in (before, nodes.spaces(number)["default"])):
            check(not said["well"], said)
        return before["serving"]
    with Nodes(3, SETTINGS) as nodes:
        nodes.call(1, "RULE", "CREATE", "health", "HEALTH")
        for name in "backup", "delivery":
            skein("promise", "waive", name, "--addr", nodes.address(1))
        work(nodes, "")
        number = nodes.leader() % 3 + 1
        nodes.end(number)
        nodes.start(number)
        wait_for("it serves", is_served, 90, 0.002)


def each_protocol():
    with Owners(4, SETTINGS) as nodes:
        nodes.create()
        nodes.create_space("raft", "raft")
        nodes.create_space("primary", "primary", "OPTION", "nodes", "1,2,4")
        prefixes = "", "raft:", "primary:", nodes.prefix
        for prefix in prefixes:
            work(nodes, prefix)
        nodes.end(4)
        for prefix in prefixes:
            nodes.call(1, "INCR", f"{prefix}missed")
        check_return(nodes, 4, positions(nodes, 1))
        stays_ready(nodes, 4)


def main():
    one_node()
    verdict()
    each_protocol()


run(main)
