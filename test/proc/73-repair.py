# all: many clusters, and new directories wait 10 s for their seats
"""Each file of a node is damaged in each of four ways, while the node is stopped and while it runs."""
import glob
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import SKEIND, check, expect, figure, run, wait_for
from nodes import Nodes

SETTINGS = ["--log-segment-size", "64kb", "--snapshot-entries", "100", "--space-memory-max", "100mb"]
SPACES = 3  # system, default and one crdt space


def flip(path, _):
    with open(path, "r+b") as file:
        data = file.read() or b"\0"
        at = min(72, len(data) // 2)  # in a segment's first batch, or a snapshot's first chunk
        file.seek(at)
        file.write(bytes([data[at] ^ 4]))


def delete(path, _):
    os.unlink(path)


def truncate(path, _):
    with open(path, "r+b") as file:
        file.truncate(os.path.getsize(path) // 2)


def empty(path, _):
    pathlib.Path(path).write_bytes(b"")


def swap(path, other):
    shutil.copy(other, path + ".new")
    os.rename(path + ".new", path)


class Site(Nodes):
    def fill(self):
        self.written = {}
        self.create_space("c", "crdt")
        self.write(150)
        for number in self.processes:
            wait_for("snapshots", lambda: self.file(number, "snap/*1-*.snap") and self.file(number, "snap/*2-*.snap") or self.write(10))

    def write(self, count):
        for _ in range(count):
            new = {f"{prefix}{len(self.written)}": os.urandom(50) for prefix in ("k", "c:")}
            self.pipeline(1, [("SET", *pair) for pair in new.items()])
            self.written.update(new)

    def file(self, number, pattern):
        return min(glob.glob(self.path(number, pattern)), default=None)

    def check_whole(self):
        reads = [("READMODE", "local")] + [("GET", key) for key in self.written]
        self.call(1, "SET", "seated", 1)
        for number in self.processes:
            wait_for(f"node {number} has every write", lambda: self.pipeline(number, reads)[1:] == list(self.written.values()), 60)

        def equal():
            found = self.scrub(1)
            expect((found["damaged"], found["different"]), (0, 0))
            return found["equal"] == SPACES * (len(self.processes) - 1) and not self.file(1, "wal/damaged")
        wait_for("all digests are equal", equal, 60)


def while_stopped(damage, patterns):
    with Site(3, SETTINGS) as site:
        site.fill()
        site.end(2, signal.SIGTERM)
        shutil.copytree(site.path(2), site.path("other"))
        site.start(2)
        for pattern in patterns:
            site.write(110 if pattern.startswith("snap") else 2)
            site.check_whole()
            expect(site.end(1, signal.SIGTERM), 0)
            damage(site.file(1, pattern), site.file("other", pattern))
            site.start(1)
            site.check_whole()
            said = re.search(r"level=(warn|error).*(damaged|gone|counts as new|log recovered)", site.log(1))
            check(said or pattern in WITHOUT_DATA, f"{damage.__name__} {pattern}: it did not say so")
    return len(patterns)


def while_running(damage):
    """Alone, so that what it reads after the crash can only come from the repaired files."""
    with Site(1, SETTINGS) as site, Site(1, SETTINGS) as other:
        site.fill()
        other.fill()
        for pattern in DATA:
            damage(site.file(1, pattern), other.file(1, pattern))
            is_missed = damage in (delete, empty) or (damage is truncate and pattern.startswith("wal"))
            if is_missed:
                wait_for("it is missed without a scrub", lambda: site.call(1, "PING") and "this node needs has been" in site.log(1), 60)
            expect(site.scrub(1)["damaged"], int(not is_missed))
            site.check_whole()
            expect(len(re.findall("found a bad file|this node needs has been", site.log(1))), 1)
            site.end(1)
            site.start(1)
            site.check_whole()
            check("damaged" not in site.log(1).replace("damaged=0", ""), "the start found damage")
        check(damage is delete or site.file(1, "lost/*.wal"), "the segment is not in lost/")
    return len(DATA)


def while_asleep():
    """Nobody talks to it after the deletion."""
    with Site(1, SETTINGS) as site:
        site.call(1, "ACL", "SETUSER", "ann")
        wait_for("an audit record", lambda: site.file(1, "audit/*.log"), 60)
        wait_for("the segments have their names of level 6", lambda: site.file(1, "wal/*.wal") and not site.file(1, "wal/*.log"), 60)
        site.call(1, "SPACE", "KEY")
        texts = {name: pathlib.Path(site.path(1, name)).read_text() for name in ("connectors.login", "signing.key")}
        small = [site.path(1, name) for name in ("identity", "identity.copy", "boot", "began", "lock", "pid", *texts)]
        for path in (*small, site.file(1, "audit/*.log"), site.file(1, "wal/*.wal")):
            os.unlink(path)
        wait_for("the log is missed", lambda: 'has been deleted" file=wal/' in site.log(1), 60)
        wait_for("the files are back", lambda: all(map(os.path.exists, small)) and all(pathlib.Path(site.path(1, name)).read_text() == texts[name] for name in texts), 60)
        check("in use by another" in subprocess.run([SKEIND, "--dir", site.path(1), "--port", str(site.port(1))], capture_output=True, text=True, timeout=60).stderr,
              "a second daemon can open the directory")
        wait_for("the audit log tells of it", lambda: (path := site.file(1, "audit/*.log")) and "was deleted" in pathlib.Path(path).read_text(), 60)


def comparing():
    with Site(3, SETTINGS) as site:
        site.fill()
        done = threading.Event()

        def load():
            while not done.is_set():
                site.pipeline(2, [("INCR", "busy")] * 5)
        threading.Thread(target=load, daemon=True).start()
        site.check_whole()
        done.set()
        site.end(3)
        found = site.scrub(1)
        check(found["not_compared"] >= SPACES >= found["equal"], f"an absent peer: {found}")
    return 0


def forge(site):
    """A logged value is changed by the CRC's polynomial, so its batch stays valid. Only the digests can show that."""
    value = b"the value that all nodes were given"
    forged = bytes(a ^ b for a, b in zip(value, struct.pack("<Q", 0x105ec76f1).ljust(len(value), b"\0")))
    site.call(1, "SET", "victim", value)
    expect(site.call(1, "GET", "victim"), value)
    site.end(1, signal.SIGTERM)
    for path in glob.glob(site.path(1, "wal/*.wal")):
        with open(path, "r+b") as file:
            data = file.read().replace(value, forged)
            file.seek(0)
            file.write(data)
    site.start(1)
    expect(site.call(1, "GET", "victim"), forged)
    return value


def diverging_while_needed():
    """Of two voters neither can be refilled, whatever a learner says."""
    with Site(3, SETTINGS) as site:
        site.fill()
        site.call(1, "NODE", "DEMOTE", 3)
        wait_for("node 3 is a learner", lambda: {b"learner", b"active"} <= set(site.call(1, "NODE", "LIST")[2]), 60)
        forge(site)
        wait_for("node 1 differs from both", lambda: site.scrub(1)["different"] == 2, 60)
        site.call(2, "SET", "victim", "written again")


def diverging():
    with Site(3, SETTINGS) as site:
        site.fill()
        value = forge(site)
        wait_for("node 2 sees a difference", lambda: site.scrub(2)["different"], 60)
        check(b"replicas_differ" in site.call(2, "INFO"), "no trouble is shown")
        site.call(1, "SCRUB", "START")
        expect(site.processes[1].wait(60), 1)
        site.start(1)
        site.check_whole()
        expect(site.call(1, "GET", "victim"), value)
    return 0


DATA = ["wal/*.wal", "snap/*1-*.snap", "snap/*2-*.snap"]
WITHOUT_DATA = ["began", "lock", "wal/reserve", "identity.copy", "stopped"]


def main():
    while_asleep()  # before the many nodes below take the user's instances of inotify
    ways = (flip, delete, truncate, swap)
    groups = (["identity", "boot"], DATA[::-1] + ["spaces"], WITHOUT_DATA)
    with ThreadPoolExecutor(16) as pool:
        stopped = [pool.submit(while_stopped, damage, group) for damage in ways for group in groups]
        running = [pool.submit(while_running, damage) for damage in (*ways, empty)]
        for job in [pool.submit(comparing), pool.submit(diverging), pool.submit(diverging_while_needed)]:
            job.result()
    figure("repaired_at_start", sum(job.result() for job in stopped))
    figure("repaired_while_running", sum(job.result() for job in running))


run(main)
