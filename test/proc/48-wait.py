# all: six daemons
"""WAIT promises no more copies than certainly exist, also where few nodes are members."""
from harness import Resp, expect, run
from owners import MEMBERS, Owners

NODES = 6


def waits(nodes, number, *commands):
    """How many nodes WAIT counts after the commands, on a new connection."""
    with Resp(nodes.port(number), 60) as client:
        for command in commands:
            client.call(*command)
        return client.call("WAIT", NODES - 1, 200)


def sets(*keys):
    return [("SET", key, "1") for key in keys]


def few_members(nodes):
    """Three members of the pbft space are left, so a write has two other copies."""
    nodes.create()
    primary = nodes.info(1)["leader"]
    asked, dead = [number for number in MEMBERS if number != primary][:2]
    nodes.end(dead)
    expect(waits(nodes, asked, *sets("l:k")), 2)


def main():
    with Owners(NODES, ("--request-timeout", "20s")) as nodes:
        few_members(nodes)


run(main)
