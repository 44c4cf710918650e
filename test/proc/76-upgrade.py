# all: builds the last release
"""A cluster of the last release, with a space of each protocol and under load, is upgraded node by node, taken back, and
upgraded for good. SKEIN_OTHER names a skeind of that release, to save building it.
"""
import contextlib
import itertools
import os
import shutil
import signal
import subprocess
import threading
import time

from harness import ROOT, SKEIND, ConnectionLost, RespError, cannot_run, check, expect, figure, run, wait_for
from mqtt import Brokers, Client
from nodes import fields, Nodes
from owners import MEMBERS, Owners

RELEASE = "7235ef763178afee6d730c42de151a3a35453a59"
NEWER = ("NODE", "LEVEL", "RAISE")
PREFIXES = {"raft": "raft:", "paxos": "paxos:", "primary": "primary:", "pbft": Owners.prefix, "crdt": "crdt:", "causal": "causal:"}


def build_release():
    """Without optimisation, which takes a third of the time."""
    folder = os.path.join(ROOT, f"build-{RELEASE[:8]}")
    program = os.path.join(folder, "build", "skeind")
    if os.path.exists(program):
        return program
    if not shutil.which("git"):
        cannot_run("git is not installed")
    if subprocess.run(["git", "cat-file", "-e", RELEASE + "^{commit}"], cwd=ROOT).returncode:
        cannot_run(f"this checkout lacks commit {RELEASE[:8]}; git fetch --unshallow brings it")
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    subprocess.run(["tar", "-x"], cwd=folder, input=subprocess.check_output(["git", "archive", RELEASE], cwd=ROOT), check=True)
    for command in "meson setup build -Dtests= -Doptimization=0 -Dwerror=false", "ninja -C build -j 2 skeind":
        done = subprocess.run(["nice", *command.split()], cwd=folder, capture_output=True, text=True)
        check(done.returncode == 0, f"{command}: {done.stdout[-2000:]}{done.stderr}")
    return program


class Writer(threading.Thread):
    """Writes new keys to one space, and goes to the next node when one fails."""

    def __init__(self, site, prefix):
        super().__init__(daemon=True)
        self.site, self.prefix = site, prefix
        self.acknowledged, self.pause, self.done = [], 0, threading.Event()

    def run(self):
        keys, last = (f"{self.prefix}{i}" for i in itertools.count()), time.monotonic()
        for number in itertools.cycle(MEMBERS):
            with contextlib.suppress(ConnectionLost, RespError), self.site.client(number, 30) as client:
                for key in itertools.islice(keys, 20):
                    client.call("SET", key, key)
                    self.acknowledged.append(key.encode())
                    self.pause, last = max(self.pause, time.monotonic() - last), time.monotonic()
                    self.done.wait(0.01)
            if self.done.wait(0.01):
                return


class Cluster:
    def __init__(self, site):
        self.site, self.typed = site, {}
        self.writers = {protocol: Writer(site, prefix) for protocol, prefix in PREFIXES.items()}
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


def refused_while_mixed(site, old_number):
    for number in set(MEMBERS) - {old_number}:
        def refusal():
            reply = str(site.once(number, *NEWER))
            return not reply.startswith("TRYAGAIN") and reply  # until its links are up
        said = wait_for(f"node {number} decides", refusal, 60, 0.1)
        check(said.startswith("ERR") and f"node {old_number} runs an older program" in said, said)
        said = str(site.once(number, "NODE", "QUERY", old_number, "DBSIZE"))
        check(f"node {old_number} runs a program that is too old" in said, said)
        token = site.call(number, "LOCK", f"lock{number}", 600000)
        said = str(site.once(number, "IFTOKEN", f"lock{number}", token, "MQTT", "PUBLISH", "door", "open"))
        refused = "IFTOKEN takes one plain write" in said or "unknown command 'MQTT'" in said  # an old leader's answer may come first
        check(refused, f"a wrapped command passes the level: {said}")
        said = str(site.once(number, "SPACE", "CALL", "ledger", "nonce", 1, "TS.ADD", "t", 1, 1))
        check("needs cluster level 3" in said, f"a signed call passes the level: {said}")
        said = str(site.once(number, "SPACE", "CREATE", "trade", "PREFIX", "t:", "PROTOCOL", "chain"))
        check(f"node {old_number} runs an older program" in said, f"a chain space passes the level: {said}")
        said = str(site.once(number, "SPACE", "ALTER", "default", "OPTION", "compress", "no"))
        check(f"node {old_number} runs an older program" in said, f"an option passes the level: {said}")
        link, = (link for link in map(fields, fields(site.call(number, "NODE", "STATUS"))["peers"]) if link["id"] == old_number)
        check(link["compression"] == b"off" and (b"older program" in link["why_plain"] or not link["linked"]), link)
        said = str(site.once(number, "SPACE", "ALTER", "crdt", "OPTION", "commit-delay", "5ms"))
        check(f"node {old_number} runs an older program" in said, f"a space's delay passes the level: {said}")


def pbft_spaces_hold_series(site):
    site.pipeline(1, [("TS.ADD", "l:t", at, at / 10, "ON_DUPLICATE", "LAST") for at in range(300, 0, -1)])
    for number in MEMBERS:
        expect(site.call(number, "TS.RANGE", "l:t", "-", "+", "AGGREGATION", "count", 1000), [[0, "300"]])


def old_program_stays_out(site, old):
    expect(site.end(4, signal.SIGTERM), 0)
    site.start(4, program=old)
    check(site.processes.pop(4).wait(60) != 0, "the old program opened the directory")
    print(site.log(4))
    check("format version not supported" in site.log(4), "the old program does not say why")

    os.rename(site.path(4), site.path("kept"))
    site.start(4, "--node", 4, "--peers", site.peers, program=old)
    wait_for("the old program says why it is refused", lambda: "this cluster needs level 3: upgrade it" in site.log(4), 60, 0.1)
    check(isinstance(site.once(4, "GET", "raft:0"), RespError), "the old program serves")
    site.end(4)
    shutil.rmtree(site.path(4))
    os.rename(site.path("kept"), site.path(4))
    site.start(4)


def no_stranger_raises_the_level(old):
    with Nodes(1, program=old) as site:
        site.call(1, "ACL", "SETUSER", "lamp", "on", ">right")
        expect(site.end(1, signal.SIGTERM), 0)
        port = Brokers.mqtt_port(site, 1)
        site.start(1, "--mqtt-port", port)
        site.call(1, "SET", "up", 1)
        expect(Client(port, "stranger", login=("lamp", "wrong")).code, 0x87)
        site.call(1, "SET", "later", 1)
        expect(fields(site.call(1, "NODE", "LEVEL"))["level"], 2)
        wait_for("a right password is accepted", lambda: Client(port, "lamp", login=("lamp", "right")).code == 0, 60, 0.1)
        expect(fields(site.call(1, "NODE", "LEVEL"))["level"], 3)


def main():
    old = os.environ.get("SKEIN_OTHER") or build_release()
    no_stranger_raises_the_level(old)
    with Owners(4, ["--snapshot-entries", 100, "--request-timeout", "5s"], program=old) as site:
        site.create()
        for protocol in "raft", "paxos", "crdt", "causal":
            site.create_space(protocol, protocol)
        site.create_space("primary", "primary", "OPTION", "nodes", "1,2,3")
        cluster = Cluster(site)
        for number in MEMBERS:
            cluster.replace(number, SKEIND)
        cluster.check_all()
        for number in MEMBERS:
            cluster.replace(number, old)
        for number in MEMBERS[:-1]:
            cluster.replace(number, SKEIND)
        refused_while_mixed(site, MEMBERS[-1])
        cluster.check_all()
        cluster.replace(MEMBERS[-1], SKEIND)
        site.call(1, *NEWER)
        cluster.write()
        cluster.stop()
        pbft_spaces_hold_series(site)
        for protocol, writer in cluster.writers.items():
            figure(f"{protocol}:", f"{len(writer.acknowledged)} writes, the longest pause {writer.pause:.2f} s (goal: 2 s)")
        old_program_stays_out(site, old)
        cluster.check_all()


run(main)
