# all: a measurement
# alone: counts wake-ups
"""What a node costs when nothing happens: wake-ups, bytes written, memory; and the size of the binary."""
import os
import shutil
import subprocess
import tempfile
import time

from harness import bytes_written, check, cpu_seconds, figure, LONG, memory_kib, Playground, run, SKEIND, wake_rates
from leaders import place_leaders

SECONDS = 60 if LONG else 10


def stripped_size():
    """Without unwind tables, like the program of the package."""
    folder = tempfile.mkdtemp()
    path = os.path.join(folder, "skeind")
    # Newer linkers put two tiny notes behind the tables, and strip would leave a hole before them.
    subprocess.run(["strip", "-R", ".eh_frame", "-R", ".eh_frame_hdr", "-R", ".note.gnu.property", "-R", ".note.ABI-tag", "-o", path, SKEIND], check=True)
    size = os.path.getsize(path)
    shutil.rmtree(folder)
    return size


def settle(ground, leaders):
    """Left to itself, a cluster gives its two spaces one leader or two, and their follower hears one heartbeat or two."""
    ground.leader()
    with ground.client(1) as client:
        for i in range(100):
            client.call("SET", f"idle:{i}", "x")
    place_leaders(ground, leaders)


def main():
    del os.environ["SKEIN_RISK_HORIZON"]  # what the default costs
    size = stripped_size()
    figure("skeind, stripped:", f"{size / 1024:.0f} KiB")
    check(size <= 4 << 20, "the binary is over 4 MiB")
    with Playground(interval=0) as one, Playground(interval=0) as two:
        settle(one, {"default": 1, "system": 1})
        settle(two, {"default": 1, "system": 2})
        nodes = {"leader": (one, 1), "follower": (one, 2), "other follower": (one, 3),
                 "leader of default": (two, 1), "leader of system": (two, 2), "follower of two leaders": (two, 3)}
        pids = {name: ground.pid(number) for name, (ground, number) in nodes.items()}
        leaders = [one.leader(), two.leader()]
        time.sleep(5)  # lets it become quiet: that is what is measured
        before = {name: (bytes_written(pid), cpu_seconds(pid)) for name, pid in pids.items()}
        rates = wake_rates(pids.values(), SECONDS)
        for name, pid in pids.items():
            woken, sleeps = rates[pid]
            written = bytes_written(pid) - before[name][0]
            busy_ms = (cpu_seconds(pid) - before[name][1]) * 1000
            figure(f"idle {name}, {SECONDS} s:",
                   f"{woken:.1f} wake-ups/s (goal: 3), {sleeps:.1f} sleeps/s, {written} bytes written, "
                   f"{memory_kib(pid) / 1024:.1f} MiB resident, {busy_ms / SECONDS:.1f} ms processor a second")
            check(written == 0, f"the {name} writes while idle")
            check(woken <= 3, f"the {name} wakes {woken:.1f} times a second")
            check(sleeps <= (10 if "leader" in name else 3), f"the {name} goes to sleep {sleeps:.1f} times a second")
            # The others have loaded a library, to audit the transfer.
            check(nodes[name][0] is two or memory_kib(pid) <= 5 * 1024, f"the {name} takes {memory_kib(pid)} KiB")
        check([one.leader(), two.leader()] == leaders, "the leader changed while nothing happened")


run(main)
