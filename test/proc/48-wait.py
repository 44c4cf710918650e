# all: six daemons
"""WAIT promises no more copies than certainly exist: after writes to several spaces, and where few nodes are members."""
from harness import Resp, expect, run, wait_for
from nodes import fields
from owners import MEMBERS, Owners

NODES = 6
MAJORITY = NODES // 2 + 1


def waits(nodes, number, *commands):
    """How many nodes WAIT counts after the commands, on a new connection."""
    with Resp(nodes.port(number), 60) as client:
        for command in commands:
            client.call(*command)
        return client.call("WAIT", NODES - 1, 200)


def sets(*keys):
    return [("SET", key, "1") for key in keys]


def lead(nodes, space, number):
    def leads():
        leader = fields(nodes.call(number, "SPACE", "INFO", space))["leader"]
        if leader and leader != number:
            nodes.once(leader, "NODE", "TRANSFER", number, space)
        return leader == number
    wait_for(f"node {number} leads {space}", leads, 60, 0.1)


def several_spaces(nodes):
    """Node 1 knows of the space `far` only that a majority has the write, whatever it writes afterwards."""
    near = [f"near{index}" for index in range(8)]
    for name in near + ["far"]:
        nodes.create_space(name, "raft")
    for name in near:
        lead(nodes, name, 1)
    lead(nodes, "far", 2)
    wait_for("a leader counts all followers", lambda: waits(nodes, 1, *sets("near0:k", "near1:k")) == NODES - 1, 60)
    expect(waits(nodes, 1, *sets("far:k")), MAJORITY - 1)
    expect(waits(nodes, 1, *sets("far:k", "near0:k")), MAJORITY - 1)
    expect(waits(nodes, 1, ("MULTI",), *sets("far:k", "near0:k"), ("EXEC",)), MAJORITY - 1)
    count = waits(nodes, 1, *sets(*(f"{name}:k" for name in near), "far:k", "near0:k"))  # more than a connection lists
    expect(min(count, MAJORITY - 1), count)


def few_members(nodes):
    """Three members of the pbft space are left, so a write has two other copies."""
    nodes.create()
    primary = nodes.info(1)["leader"]
    asked, dead = [number for number in MEMBERS if number != primary][:2]
    nodes.end(dead)
    expect(waits(nodes, asked, *sets("l:k")), 2)


def main():
    with Owners(NODES, ("--request-timeout", "20s")) as nodes:
        several_spaces(nodes)
        few_members(nodes)


run(main)
