# all: kills and pauses nodes for a while
"""A bank over spaces of several protocols. Coordinators are killed and paused; every audit must find the same sum.

The argument is the number of faults (4).
"""
import collections
import contextlib
import random
import signal
import sys
import threading
import time

from harness import ConnectionLost, Resp, RespError, check, expect, figure, run, wait_for
from nodes import Nodes, fields, skein

SPACES = {"r": ("raft",), "x": ("paxos",), "p": ("primary", "OPTION", "nodes", "1,2", "min-copies", 1)}


def transaction(*commands):
    return [("MULTI",), *commands, ("EXEC",)]


def counter(site, number, name):
    return int(site.call(number, "INFO", "stats").split(f"cross_space_{name}:".encode())[1].split()[0])


class Bank:
    """Three tellers at each node. All balances begin at 0."""

    def __init__(self, site, prefixes):
        self.site, self.accounts = site, [f"{prefix}{i}" for prefix in prefixes for i in range(3)]
        self.audit = transaction(*[("GET", account) for account in self.accounts])
        self.events, self.wrong, self.done = [], [], threading.Event()
        self.open = threading.Event()
        self.open.set()
        self.threads = [threading.Thread(target=self.work, args=(1 + i % 3,), daemon=True) for i in range(9)]
        for thread in self.threads:
            thread.start()

    def work(self, number):
        while not self.done.wait(0.02):
            with contextlib.suppress(ConnectionLost), Resp(self.site.port(number), 60) as client:
                while self.open.wait() and not self.done.is_set():
                    self.events.append((self.request(client), number))

    def request(self, client):
        (source, target), amount = random.sample(self.accounts, 2), random.randrange(1, 10**6)
        audits = random.random() < 0.2
        reply = client.pipeline(self.audit if audits else transaction(("DECRBY", source, amount), ("INCRBY", target, amount)))[-1]
        if isinstance(reply, RespError):
            return str(reply).split()[0]
        if any(isinstance(item, RespError) for item in reply) or (audits and total(reply)):
            self.wrong.append(reply)
        return "audits" if audits else "transfers"

    def wait_for_audits(self, numbers):
        since = len(self.events)
        wait_for("audits", lambda: all(self.events[since:].count(("audits", n)) >= 3 for n in numbers), 120)

    def close(self):
        self.done.set()
        for thread in self.threads:
            thread.join()
        expect(self.wrong, [])
        counts = collections.Counter(what for what, _ in self.events)
        check(counts["transfers"] and set(counts) <= {"audits", "transfers", "TRYAGAIN", "CLUSTERDOWN", "UNKNOWN"}, counts)
        return dict(counts)


def total(balances):
    return sum(int(balance or 0) for balance in balances)


def check_at_rest(site, bank, numbers):
    expect(total(site.pipeline(numbers[0], bank.audit)[-1]), 0)
    wait_for("no lock or decision is left", lambda: not any(counter(site, n, "unfinished") for n in numbers), 60)


def wait_for_both_copies(site):
    """A node answers before its copy of p is in sync again. If the other copy died then, p would rightly wait for it."""
    def in_sync(number):
        found = fields(site.call(number, "SPACE", "INFO", "p"))
        return (found | fields(found["options"]))["in-sync"]
    wait_for("p has both copies", lambda: in_sync(1) == in_sync(2) == b"1,2", 60)


def faults(site, count):
    """No locked account can be read, so the time until all have been read bounds the life of the locks that were left."""
    bank, longest, recoveries = Bank(site, [f"{name}:" for name in SPACES]), {"kill": 0, "pause": 0}, 0
    for i in range(count):
        bank.wait_for_audits((1, 2, 3))
        wait_for_both_copies(site)
        victim, fault = 1 + i % 3, "pause" if i % 4 == 3 else "kill"
        others = [n for n in (1, 2, 3) if n != victim]
        recoveries -= sum(counter(site, n, "recoveries") for n in others)
        site.processes[victim].send_signal(signal.SIGSTOP if fault == "pause" else signal.SIGKILL)
        began = time.monotonic()
        bank.open.clear()
        for account in bank.accounts:
            site.call(others[0], "GET", account)
        bank.open.set()
        longest[fault] = max(longest[fault], round(time.monotonic() - began, 2))
        bank.wait_for_audits(others)
        recoveries += sum(counter(site, n, "recoveries") for n in others)
        if fault == "pause":
            site.processes[victim].send_signal(signal.SIGCONT)
        else:
            site.end(victim)
            site.start(victim)
    figure("requests", bank.close())
    figure("recoveries", recoveries)
    figure("seconds from a fault until all accounts could be read, at most", longest)
    check_at_rest(site, bank, (1, 2, 3))


def opposite_orders(site):
    """T08: a hundred clients at once. None waits for ever, and exactly those that say so have committed."""
    steps = [("INCR", f"{name}:hot") for name in SPACES]
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Resp(site.port(1 + i % 3), 60)) for i in range(100)]
        for i, client in enumerate(clients):
            client.send(b"".join(Resp.encode(*words) for words in transaction(*steps[::1 if i % 2 else -1])))
        replies = [[client.read() for _ in range(len(steps) + 2)][-1] for client in clients]
    committed = [reply for reply in replies if isinstance(reply, list)]
    check(all(len(set(reply)) == 1 for reply in committed), f"the spaces disagree on the order: {committed}")
    extra = site.pipeline(1, [("INCRBY", "r:hot", 0)])[0] - len(committed)
    check(0 <= extra <= sum("UNKNOWN" in str(reply) for reply in replies), f"{extra} more than were acknowledged")
    figure("committed of 100 in opposite orders", len(committed))


def backups(site):
    bank = Bank(site, ["saved", "r:saved", "x:saved"])
    for number in (1, 2, 3):
        bank.wait_for_audits((1, 2, 3))
        skein("backup", site.path(f"backup{number}"), "--addr", site.address(number))
    bank.close()
    for number in (4, 5, 6):
        skein("restore", site.path(f"backup{number - 3}"), "--dir", site.path(number))
        site.start(number)
        check_at_rest(site, bank, (number,))
        site.end(number)


def main():
    with Nodes() as site:
        site.create_space("r", *SPACES["r"])
        site.create_space("x", *SPACES["x"])
        backups(site)  # through every node, so each needs a copy of all spaces
        site.create_space("p", *SPACES["p"])
        opposite_orders(site)
        faults(site, int(sys.argv[1]) if sys.argv[1:] else 4)


run(main)
