# all: ten machines and a checked history take some seconds
"""Under load, three nodes grow to five, each is replaced by a new machine, and five shrink to three.

The clients and the checks are those of 30-blackbox.py. No acknowledged write may be lost, and the history must be linearizable.
"""
import importlib
import math
import time

from harness import Resp, check, figure, quantile, run, wait_for
from machines import Site, wait_members

blackbox = importlib.import_module("30-blackbox")


class Serving:
    """The machines that clients connect to."""

    def __init__(self, machines):
        self.numbers = machines

    @property
    def ports(self):
        return [machine.port for machine in self.numbers]

    def client(self, machine, timeout_s):
        return Resp(machine.port, timeout_s)


class Client(blackbox.Client):
    longest_s = 0  # from a request to the next success, so that refusals and lost connections count
    failing_since = None

    def call(self, *words):
        time.sleep(0.002)  # bounds the history
        began = self.failing_since or time.monotonic()
        reply, why = super().call(*words)
        self.longest_s = max(self.longest_s, time.monotonic() - began)
        self.failing_since = began if why else None
        return reply, why


def change(site, machines, record):
    def settle():
        wait_members(machines)
        goal = record.writes + 100
        wait_for("clients go on", lambda: record.writes >= goal, 90)

    for _ in range(2):
        settle()
        machines.append(site.join(machines[0].member("add")))
    for turn, old in enumerate(list(machines)):
        settle()
        via, dies = machines[-1], turn % 2
        if dies:
            old.kill()
            wait_for("its death is noticed", lambda: not via.members()[old.id]["linked"])
        machines.append(site.join(via.member("replace", old.id, "--new-number")))
        if not dies:
            old.wait_removed()
        machines.remove(old)
    for _ in range(2):
        settle()
        machines[-1].member("remove", machines[0].id)
        machines.pop(0).wait_removed()
    settle()


def main():
    with Site() as site:
        machines = site.found(3)
        record = blackbox.Record()
        clients = [Client(number, Serving(machines), record, math.inf) for number in range(blackbox.CLIENTS)]
        began = time.monotonic()
        for client in clients:
            client.start()
        change(site, machines, record)
        for client in clients:
            client.until = 0
            client.join(60)
            check(not client.is_alive() and not client.broken, f"a client broke: {client.broken}")
        took_s = time.monotonic() - began
        check([machine.id for machine in machines] == [8, 9, 10], "no first node is left")
        check(not record.problems, "; ".join(record.problems[:5]))
        blackbox.judge(Serving(machines), record)
        figure("3 to 5, all replaced, 5 to 3:", f"{took_s:.1f} s, {len(record.latencies)} requests answered, "
               f"p99 {quantile(record.latencies, 0.99) * 1000:.0f} ms, "
               f"longest wait with retries {max(client.longest_s for client in clients) * 1000:.0f} ms")
        figure("shared keys:", blackbox.judge_history(record, site.folder))
        for text, count in record.errors.items():
            print(f"  {count} x {text}")


if __name__ == "__main__":
    run(main)
