# all: a measurement
# alone: counts wake-ups
"""What idle spaces cost: memory and wake-ups of a node with many, beside what it took with one."""
import time

from harness import check, figure, LONG, memory_kib, Playground, run, wake_rates
from leaders import place_leaders

SPACES = 200 if LONG else 60
SECONDS = 30 if LONG else 15
KIB_A_SPACE = 3 * 1024 / 200
WAKEUPS_MORE = 1.0
WAKEUPS_MAX, SLEEPS_MAX = 3, 10  # a second, as for one space in 40-idle.py


def measure(ground):
    """For each node: wake-ups a second, sleeps a second, and memory."""
    pids = {number: ground.pid(number) for number in ground.numbers}
    rates = wake_rates(pids.values(), SECONDS)
    return {number: (*rates[pid], memory_kib(pid, "RssAnon")) for number, pid in pids.items()}


def main():
    spaces = ["default", "system"] + [f"s{i}" for i in range(SPACES)]
    with Playground(interval=0) as ground:
        ground.leader()
        # A leader wakes more often than a follower, so each node has the same role in both measurements.
        place_leaders(ground, dict.fromkeys(spaces[:2], 1))
        time.sleep(5)  # lets it become quiet
        one = measure(ground)
        started = time.monotonic()
        with ground.client(1, 10) as client:
            for i in range(SPACES):
                check(client.call("SPACE", "CREATE", f"s{i}", "PREFIX", f"s{i}/", "PROTOCOL", "raft") == "OK", f"CREATE s{i}")
        figure(f"SPACE CREATE, {SPACES} one after another:", f"{(time.monotonic() - started) / SPACES * 1000:.0f} ms each")
        place_leaders(ground, dict.fromkeys(spaces, 1))
        time.sleep(8)
        many = measure(ground)
        for number in ground.numbers:
            more_kib = many[number][2] - one[number][2]
            more_wakeups = many[number][0] - one[number][0]
            figure(f"{SPACES} idle spaces (node {number}):", f"{more_kib} KiB and {more_wakeups:+.1f} wake-ups/s more than one space "
                   f"(goal for 200: 3072 KiB, 1.0)")
            check(more_kib <= KIB_A_SPACE * SPACES + 512, f"node {number} takes {more_kib} KiB more")
            check(more_wakeups <= WAKEUPS_MORE, f"node {number} wakes {more_wakeups:.1f} times a second more")
            check(many[number][1] <= SLEEPS_MAX, f"node {number} goes to sleep {many[number][1]:.1f} times a second")
        place_leaders(ground, {space: 1 + i % 3 for i, space in enumerate(spaces)})
        time.sleep(5)
        for number, (wakeups, sleeps, _) in measure(ground).items():
            figure(f"{SPACES} idle spaces, a third led by each (node {number}):", f"{wakeups:.1f} wake-ups/s, {sleeps:.1f} sleeps/s")
            check(wakeups <= WAKEUPS_MAX and sleeps <= SLEEPS_MAX, f"node {number} wakes too often while every node leads")
        with ground.client(2) as client:
            check(client.call("SET", f"s{SPACES - 1}/x", "1") == "OK" and client.call("GET", f"s{SPACES - 1}/x") == b"1", "the last one serves")


run(main)
