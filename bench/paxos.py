"""script/bench paxos: a paxos space beside a raft space. Writes per second, and the slowest write while a node is killed.

Each round kills another node of the paxos space, and the leader of the raft space. The same window without a kill shows the noise.
"""
import argparse
import os
import signal
import tempfile
import time

from harness import quantile, RespError, wait_for
from measure import common_flags, Directory, finish, load, machine, machine_text, median, number, say, short, table
from clusters import Ground

WINDOW = 200  # writes


def create(ground, protocol):
    """Returns the node to load: the leader, if there is one."""
    with ground.client(1, 30) as client:
        client.call("SPACE", "CREATE", "measured", "PREFIX", "key:", "PROTOCOL", protocol)
        for node in ground.numbers:
            with ground.client(node) as other:
                wait_for("the space", lambda: not isinstance(other.pipeline([("SET", "key:ready", 1)])[0], RespError))
        info = client.call("SPACE", "INFO", "measured")
    return dict(zip(info[::2], info[1::2]))[b"leader"] or 1


def writes_ms(clients, count, victim_pid=None):
    """Through the clients in turn, each on its own key. The victim is killed while the first write is under way."""
    times = []
    for at in range(count):
        client, began = clients[at % len(clients)], time.monotonic()
        client.send(client.encode("INCR", f"key:own{at % len(clients)}"))
        if victim_pid and not at:
            os.kill(victim_pid, signal.SIGKILL)
        if isinstance(reply := client.read(), RespError):
            raise reply
        times.append((time.monotonic() - began) * 1000)
    return times


def measure(directory, protocol, at, arguments):
    with Ground(tempfile.mkdtemp(dir=directory), settings=arguments.settings) as ground:
        writer = create(ground, protocol)
        flags = {"addresses": [f"127.0.0.1:{ground.port(writer)}"], "connections": 64, "seconds": arguments.seconds, "warm_up": 0}
        found = {"known": load(keys=10000, fill=True, **flags)["writes"]["per_second"],
                 "new": load(keys=100000000, **flags)["writes"]["per_second"]}
    with Ground(tempfile.mkdtemp(dir=directory), settings=arguments.settings) as ground:
        leader = create(ground, protocol)
        victim = leader if protocol == "raft" else at % 3 + 1
        pid, (one, two) = ground.pid(victim), (node for node in ground.numbers if node != victim)
        with ground.client(one) as first, ground.client(two) as second:
            usual = writes_ms([first, second], 5 * WINDOW)
            found |= {"p99": quantile(usual, 0.99), "calm": max(usual[-WINDOW:]), "killed": max(writes_ms([first, second], WINDOW, pid))}
    say(f"{protocol}, round {at + 1}: " + ", ".join(f"{name} {value:.1f}" for name, value in found.items()))
    return found


def main(words):
    parser = argparse.ArgumentParser(prog="script/bench paxos", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2, help="of each load")
    common_flags(parser)
    arguments = parser.parse_args(words)
    with Directory(arguments.dir) as directory:
        raw = {"machine": machine(directory), "raft": [], "paxos": []}
        for at in range(arguments.rounds):
            for protocol in ("raft", "paxos"):
                raw[protocol].append(measure(directory, protocol, at, arguments))
    rows = [[protocol, *(short(median([one[name] for one in raw[protocol]])) for name in ("known", "new")),
             *(" / ".join(number(one[name], 1) for one in raw[protocol]) for name in ("p99", "calm", "killed"))]
            for protocol in ("raft", "paxos")]
    heads = ["protocol", "SET/s, 10,000 keys", "SET/s, new keys", "usual p99, ms", f"slowest of {WINDOW} writes", "the same at a kill"]
    return finish(arguments, "paxos", f"{machine_text(raw['machine'])}. Three nodes. Rates: 64 connections to one node, 256 B, medians. "
                  "Latencies: one write at a time through the two surviving nodes, by round.\n\n" + table(heads, rows), raw)
