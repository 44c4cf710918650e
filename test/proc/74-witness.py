# all: kills every node of its clusters in turn
"""Two nodes and a witness, founded together or joined; and two nodes with the tie-break."""
import contextlib
import glob
import os
import signal
import subprocess
import tempfile

from harness import check, ConnectionLost, expect, figure, free_base, Resp, RespError, run, SKEIN, SKEIND, wait_for
from nodes import passes_check

SEGMENT_HEADER, BATCH_HEADER = 64, 56  # src/store/wal_format.h
FILLER = b"\xff\xff\xff\xff\x0f"


class Site:
    def __init__(self, folder):
        self.folder, self.base, self.running, self.written = folder, free_base(3), {}, 0

    def command(self, node, *more):
        return [SKEIND, "--dir", f"{self.folder}/{node}", "--port", str(self.base + node),
                "--peer-port", str(self.base + 100 + node), *more]

    def start(self, node, *more):
        with open(f"{self.folder}/{node}.log", "a") as log:
            self.running[node] = subprocess.Popen(self.command(node, *more), stderr=log)

    def found(self, node, count, *more):
        peers = ",".join(f"{n}@127.0.0.1:{self.base + 100 + n}" for n in range(1, count + 1))
        self.start(node, "--node", str(node), "--peers", peers, *more)

    def kill(self, node):
        process = self.running.pop(node)
        process.kill()
        expect(process.wait(), -9)

    def ask(self, node, *words):
        """The reply or the error; None without a connection."""
        with contextlib.suppress(ConnectionLost), Resp(self.base + node, 30) as client:
            return client.pipeline([words])[0]

    def until(self, node, words, wanted):
        wait_for(f"node {node} answers {words} with {wanted}", lambda: self.ask(node, *words) == wanted, 60)

    def skein(self, node, *words):
        return subprocess.run([SKEIN, *words, "--addr", f"127.0.0.1:{self.base + node}"], capture_output=True, text=True,
                              timeout=90).stdout

    def wait_roles(self, *roles):
        def listed():
            members = [dict(zip(member[::2], member[1::2])) for member in self.ask(1, "NODE", "LIST") or []]
            return tuple(member[b"role"].decode() for member in members if member[b"state"] == b"active")
        wait_for(f"the members are {roles}", lambda: listed() == roles, 60)

    def write(self, node, prefixes=("",)):
        """The previous write is there, and another is taken."""
        for prefix in prefixes:
            if self.written:
                self.until(node, ("GET", f"{prefix}k{self.written}"), b"secret")
            self.until(node, ("SET", f"{prefix}k{self.written + 1}", "secret"), "OK")
        self.written += 1

    def wait_one_copy(self, node, said):
        wait_for(f"status warns of one copy: {said}", lambda: ("only one copy" in self.skein(node, "status")) == said, 60, 0.2)


@contextlib.contextmanager
def new_site():
    with tempfile.TemporaryDirectory(prefix="skein-test.") as folder:
        site = Site(folder)
        try:
            yield site
        except Exception:
            subprocess.run(["tail", "-n", "20", *glob.glob(f"{folder}/*.log")], check=False)
            raise
        finally:
            for process in site.running.values():
                process.kill()
                process.wait()


def kill_each(site, prefixes=("",)):
    for victim, survivor in (1, 2), (3, 1), (2, 1):
        site.write(3 - survivor, prefixes)
        site.write(survivor, prefixes)
        site.wait_one_copy(1, False)
        site.wait_one_copy(2, False)
        site.kill(victim)
        site.write(survivor, prefixes)
        site.wait_one_copy(survivor, victim != 3)
        site.start(victim)  # without --witness: the directory knows


def measure(site):
    with Resp(site.base + 1, 60) as client:
        for i in range(200):
            wait_for("a write", lambda: client.pipeline([("SET", f"large{i}", "secret" * 10000)]) == ["OK"])
    size = 0
    for path in filter(os.path.isfile, glob.glob(f"{site.folder}/3/**", recursive=True)):
        with open(path, "rb") as file:
            content = file.read()
        size += len(content)
        check(b"secret" not in content, f"{path} holds a value")
    with open(f"/proc/{site.running[3].pid}/status") as file:
        memory = {line.split(":")[0]: line.split()[1] for line in file if line.startswith(("VmRSS", "RssAnon"))}
    figure("the witness after 12 MB of writes:",
           f"{size // 1024} KiB on disk, {memory['VmRSS']} KiB resident, of which {memory['RssAnon']} KiB are not mapped files")
    check(size <= 1 << 20, "the witness has more than 1 MiB on disk")


def as_founder(site):
    for node in 1, 2, 3:
        site.found(node, 3, *["--witness"] * (node == 3))
    site.wait_roles("voter", "voter", "witness")
    for name in "raft", "crdt", "causal":
        site.until(1, ("SPACE", "CREATE", name, "PREFIX", f"{name}:", "PROTOCOL", name), "OK")
    kill_each(site, ("", "raft:", "crdt:", "causal:"))
    for words in ("GET", "k1"), ("SET", "crdt:k", "v"), ("SUBSCRIBE", "c"), ("MULTI",):
        check("is a witness" in str(site.ask(3, *words)), f"the witness takes {words}")
    check(" witness " in site.skein(1, "status"), "status does not show the witness")
    for name in "paxos", "cache":
        site.until(1, ("SPACE", "CREATE", name, "PREFIX", f"{name}:", "PROTOCOL", name), "OK")
    wait_for("the witness has the spaces", lambda: site.skein(1, "status").count("a witness takes no part") == 2, 60, 0.1)
    wait_for("status --check passes", lambda: passes_check(f"127.0.0.1:{site.base + 1}"), 60, 0.1)
    measure(site)


def as_joiner(site):
    site.start(1)
    site.write(1)
    for node in 2, 3:
        token = wait_for("a token", lambda: site.skein(1, "member", "token").strip())
        site.start(node, "--join", f"127.0.0.1:{site.base + 1}", "--token", token, *["--witness"] * (node == 3))
        site.wait_roles(*("voter", "voter", "witness")[:node])
    kill_each(site)
    site.until(1, ("NODE", "REMOVE", 3), "OK")
    wait_for("the witness is removed", lambda: len(site.ask(1, "NODE", "LIST")) == 2, 60)
    site.write(2)


def damaged_after_a_crash(site):
    """The witness's last record is all that keeps an absent node from being elected."""
    def last_segment():
        for path in sorted(glob.glob(f"{site.folder}/3/wal/*.wal"), reverse=True):
            with open(path, "rb") as file:
                data, at, batches = file.read(), SEGMENT_HEADER, []
            while size := int.from_bytes(data[at + 4:at + 8], "little"):
                batches.append((at, BATCH_HEADER if data.startswith(FILLER, at + BATCH_HEADER) else size))
                at += (size + 7) // 8 * 8
            if batches:
                return path, batches

    def stopped_after_an_empty_batch():
        site.running[3].send_signal(signal.SIGSTOP)
        os.waitpid(site.running[3].pid, os.WUNTRACED)
        return last_segment()[1][-1][1] == BATCH_HEADER or site.running[3].send_signal(signal.SIGCONT)

    for node in 1, 2, 3:
        site.found(node, 3, *["--witness"] * (node == 3))
    site.wait_roles("voter", "voter", "witness")
    site.write(1)
    site.wait_one_copy(1, False)
    site.kill(2)
    site.write(1)
    wait_for("a batch vouches for the witness's last record", stopped_after_an_empty_batch, 60, 0.1)
    site.kill(3)
    site.kill(1)
    path, batches = last_segment()
    with open(path, "r+b") as file:
        file.seek(max(at for at, size in batches if size > BATCH_HEADER) + BATCH_HEADER)
        file.write(b"\xff")
    site.start(2)
    site.start(3)
    reply = wait_for("an answer", lambda: site.ask(2, "MGET", "k2"), 60)
    check(isinstance(reply, RespError), f"the absent node serves: {reply}")
    site.start(1)
    site.write(2)


def tie_break(site):
    for node in 1, 2:
        site.found(node, 2, "--two-node-tie-break", "yes")
    site.write(2)
    site.kill(2)
    site.write(1)
    site.wait_one_copy(1, True)
    site.kill(1)
    site.start(2, "--two-node-tie-break", "yes")
    check(isinstance(wait_for("an answer", lambda: site.ask(2, "SET", "k", "v")), RespError), "node 2 goes on alone")
    for node, why in (1, "a node with data"), (3, "needs a cluster"):
        done = subprocess.run(site.command(node, "--witness"), capture_output=True, text=True, timeout=30)
        check(done.returncode and why in done.stderr, done.stderr)
    site.start(1)
    site.write(2)


def main():
    for case in as_founder, as_joiner, damaged_after_a_crash, tie_break:
        with new_site() as site:
            case(site)


run(main)
