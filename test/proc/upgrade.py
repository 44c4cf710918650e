"""A released program, and a cluster under load whose programs are replaced one by one."""
import collections
import contextlib
import fcntl
import itertools
import os
import shutil
import signal
import subprocess
import threading
import time

from harness import ROOT, SKEIND, ConnectionLost, RespError, cannot_run, check, expect, wait_for
from nodes import fields
from owners import MEMBERS

LEVEL = 6  # of this tree
RELEASE_0_4 = "a6d58e341b997b910d5eee7d79541afd83c10338"
RELEASE_0_5 = "db3d6be462fcd07f2c6eb92ec6ba346968b7b682"


def programs_of_0_4():
    """The paths of its skeind and its skein. SKEIN_0_4 names a folder that has them already."""
    folder = os.environ.get("SKEIN_0_4") or os.path.dirname(build_release(RELEASE_0_4, "skeind skein"))
    return os.path.join(folder, "skeind"), os.path.join(folder, "skein")


def programs_of_0_5():
    folder = os.path.dirname(build_release(RELEASE_0_5, "skeind skein"))
    return os.path.join(folder, "skeind"), os.path.join(folder, "skein")


def build_release(commit, targets="skeind"):
    """Tests that run side by side share it: one builds, and the others wait. All checkouts share it too, since a commit never changes."""
    folder = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "skein-releases", commit[:8])
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return build_in(folder, commit, targets)


def build_in(folder, commit, targets):
    """Without optimisation, which takes a third of the time. Nothing is compiled twice, so CC keeps Meson from using ccache."""
    program = os.path.join(folder, "build", "skeind")
    if all(os.path.exists(os.path.join(folder, "build", target)) for target in targets.split()):
        return program
    if not shutil.which("git"):
        cannot_run("git is not installed")
    if subprocess.run(["git", "cat-file", "-e", commit + "^{commit}"], cwd=ROOT).returncode:
        cannot_run(f"this checkout lacks commit {commit[:8]}; git fetch --unshallow brings it")
    shutil.rmtree(os.path.join(folder, "build"), ignore_errors=True)
    subprocess.run(["tar", "-x"], cwd=folder, input=subprocess.check_output(["git", "archive", commit], cwd=ROOT), check=True)
    # Earlier releases were written for Debian's GCC, and rely on {0} clearing a whole union.
    compiler = "/usr/bin/gcc" if os.path.exists("/usr/bin/gcc") else "cc"
    for command in "meson setup build -Dtests= -Doptimization=0 -Dwerror=false -Dc_args=-pipe", f"ninja -C build -j 2 {targets}":
        done = subprocess.run(["nice", *command.split()], cwd=folder, capture_output=True, text=True, env={"CC": compiler, **os.environ})
        check(done.returncode == 0, f"{command}: {done.stdout[-2000:]}{done.stderr}")
    return program


def expect_equal_digests(site, spaces, after):
    """A scrub compares only nodes of one release. This asks until it has seen all nodes at one position of each space."""
    for space in spaces:
        seen = collections.defaultdict(dict)

        def meet():
            for number in site.processes:
                info = fields(site.call(number, "SPACE", "INFO", space))
                if int(info["digest"], 16) and info["applied"] >= begin:
                    seen[info["applied"]][number] = info["digest"]
            return next((digests for digests in seen.values() if len(digests) == len(site.processes)), None)
        begin = max(fields(site.call(number, "SPACE", "INFO", space))["applied"] for number in site.processes)
        digests = wait_for(f"the nodes are at one position of {space} after {after}", meet)
        check(len(set(digests.values())) == 1, f"the replicas of {space} differ after {after}: {digests}")


class Writer(threading.Thread):
    """Writes new keys to one space, and goes to the next node when one fails."""

    def __init__(self, site, prefix):
        super().__init__(daemon=True)
        self.site, self.prefix = site, prefix
        self.acknowledged, self.pause, self.done = [], 0, threading.Event()
        self.turn = threading.Lock()  # whoever else holds it pauses the writes

    def run(self):
        keys, last = (f"{self.prefix}{i}" for i in itertools.count()), time.monotonic()
        for number in itertools.cycle(MEMBERS):
            with contextlib.suppress(ConnectionLost, RespError), self.site.client(number, 30) as client:
                for key in itertools.islice(keys, 20):
                    with self.turn:
                        client.call("SET", key, key)
                    self.acknowledged.append(key.encode())
                    self.pause, last = max(self.pause, time.monotonic() - last), time.monotonic()
                    self.done.wait(0.01)
            if self.done.wait(0.01):
                return


class Cluster:
    def __init__(self, site, prefixes):
        self.site, self.typed = site, {}
        self.writers = {protocol: Writer(site, prefix) for protocol, prefix in prefixes.items()}
        for writer in self.writers.values():
            writer.start()

    def write(self):
        """Every space makes progress. The default one gets other types, and enough for a snapshot that the other program installs."""
        before = {protocol: len(writer.acknowledged) for protocol, writer in self.writers.items()}
        for number in self.site.processes:
            for _ in range(10):
                i = b"%d" % len(self.typed)
                self.site.pipeline(number, [("SET", i, i, "EX", 5000), ("HSET", "h", i, i), ("ZADD", "z", i + b".5", i),
                                            ("PFADD", b"p" + i, "a", "b"), ("SADD", "crdt:s", i)])
                self.typed |= {("GET", i): i, ("HGET", "h", i): i, ("ZSCORE", "z", i): i + b".5", ("PFCOUNT", b"p" + i): 2,
                               ("SISMEMBER", "crdt:s", i): 1}
        for protocol, writer in self.writers.items():
            wait_for(f"{protocol} takes writes", lambda: len(writer.acknowledged) >= before[protocol] + 10, 60)

    def has_everything(self, number):
        wanted = self.typed | {("GET", key): key for writer in self.writers.values() for key in list(writer.acknowledged)}

        def arrived():
            for question, reply in list(zip(wanted, self.site.pipeline(number, list(wanted)))):
                if reply == wanted[question]:
                    del wanted[question]
            return not wanted
        wait_for(f"node {number} has every acknowledged write", arrived, 60, 0.2)

    def replace(self, number, program):
        expect(self.site.end(number, signal.SIGTERM), 0)
        self.write()
        self.site.start(number, *(("--peer-compression", "zstd") if program == SKEIND else ()), program=program)
        wait_for(f"node {number} serves", lambda: all(space["serving"] for name, space in self.site.spaces(number).items()
                                                      if name != "primary" or number != 4), 60, 0.05)
        self.write()

    def check_all(self):
        for number in MEMBERS:
            self.has_everything(number)
        expect(self.site.scrub(1)["different"], 0)

    def stop(self):
        for writer in self.writers.values():
            writer.done.set()
            writer.join()
