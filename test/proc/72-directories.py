"""Whose a directory is, as its operator meets it: founding by the printed command, and a node that has moved."""
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import time

from harness import LONG, SKEIN, SKEIND, Resp, RespError, check, free_base, run, wait_for


class Cluster:
    """Three nodes on this machine, each started as its operator would. Clients' ports are 1000 above those for peers, as `init` has it."""

    def __init__(self, folder):
        self.folder = folder
        self.base = free_base(40, (0, 100, 1000))
        self.processes = {}

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for number in list(self.processes):
            if kind:
                print(f"---- node {number}\n{self.log(number)[-2000:]}")
            self.end(number)

    def directory(self, number):
        return os.path.join(self.folder, f"node {number}")  # with a blank, as people have them

    def peers(self, moved=None):
        return ",".join(f"{n}@127.0.0.1:{self.peer_port(n, moved)}" for n in (1, 2, 3))

    def peer_port(self, number, moved=None):
        return self.base + 10 * number + 5 * (number == moved)

    def words(self, number, moved=None):
        return [SKEIND, "--dir", self.directory(number), "--node", str(number), "--peers", self.peers(moved), "--peer-port",
                str(self.peer_port(number, moved)), "--port", str(self.base + 10 * number + 1)]

    def start(self, number, words):
        with open(os.path.join(self.folder, f"{number}.log"), "a") as log:
            self.processes[number] = subprocess.Popen(words, stdin=subprocess.DEVNULL, stderr=log)

    def end(self, number, how=signal.SIGKILL):
        process = self.processes.pop(number)
        process.send_signal(how)
        process.wait(10)

    def log(self, number):
        with open(os.path.join(self.folder, f"{number}.log")) as log:
            return log.read()

    def writes(self, port, key="k"):
        try:
            with Resp(port, 3) as client:
                return client.call("SET", key, "v") == "OK"
        except Exception:  # refused, or no connection yet
            return False

    def wait_writes(self, number, limit_s=30, port=None):
        port = port or self.base + 10 * number + 1
        wait_for(f"a write through node {number}", lambda: self.writes(port), limit_s)


def printed_command(folder):
    """O26: what `init` says to do next is done, word for word."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            said = subprocess.run([SKEIND, "init", "--dir", cluster.directory(number), "--node", str(number), "--peers", cluster.peers()],
                                  capture_output=True, text=True, timeout=10)
            check(said.returncode == 0, said.stderr)
            words = shlex.split(re.search(r"\n    (skeind .*)\n", said.stdout).group(1))
            cluster.start(number, [SKEIND, *words[1:]])
        for number in (1, 2, 3):
            cluster.wait_writes(number, port=cluster.peer_port(number) + 1000)


def founded_by_itself_then_moved(folder):
    """O04: empty directories are founded at the first start. One node moves, as only its own settings say; then the others are restarted."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        for number in (1, 2, 3):
            cluster.wait_writes(number)
        cluster.end(3)
        cluster.start(3, cluster.words(3, moved=3))
        cluster.wait_writes(3)
        for number in (1, 2):
            cluster.end(number)
            cluster.start(number, cluster.words(number))
            cluster.wait_writes(number)
        cluster.wait_writes(3, limit_s=15)


def missing(cluster, number, keys):
    with Resp(cluster.base + 10 * number + 1, 10) as client:
        return sum(reply != b"v" for reply in client.pipeline([("GET", key) for key in keys]))


def one_disk_lost(folder):
    """O01: what nodes 1 and 2 acknowledged is there although 2 loses its disk and comes first, with 3, which was away."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        cluster.wait_writes(3)
        cluster.end(3)
        cluster.wait_writes(1)
        keys = [f"k{i}" for i in range(100)]
        with Resp(cluster.base + 11, 10) as client:
            check(client.pipeline([("SET", key, "v") for key in keys]) == ["OK"] * len(keys), "acknowledged")
        cluster.end(1)
        cluster.end(2)
        shutil.rmtree(cluster.directory(2))
        cluster.start(2, cluster.words(2))
        cluster.start(3, cluster.words(3))
        time.sleep(4)
        check(not cluster.writes(cluster.base + 31), "the two that know less do not begin without node 1")
        cluster.start(1, cluster.words(1))
        for number in (1, 2, 3):
            cluster.wait_writes(number, limit_s=60)
            check(missing(cluster, number, keys) == 0, f"node {number} has all that was acknowledged")


def backup_copied_over(folder, part="."):
    """O02: a backup, taken while the node ran, is copied over its files. It does not vote as the node it was."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        for number in (1, 2, 3):
            cluster.wait_writes(number)
        wait_for("the system space is founded too", lambda: creates(cluster.base + 11), 30, 0.3)
        backup = os.path.join(folder, "backup")
        cluster.processes[2].send_signal(signal.SIGSTOP)
        os.waitpid(cluster.processes[2].pid, os.WUNTRACED)
        shutil.copytree(cluster.directory(2), backup)
        cluster.processes[2].send_signal(signal.SIGCONT)
        cluster.end(3)
        wait_for("a write without node 3", lambda: cluster.writes(cluster.base + 11, "late"), 30)
        cluster.end(2, signal.SIGTERM)
        cluster.end(1)
        subprocess.run(["cp", "-a", os.path.join(backup, part), cluster.directory(2)], check=True)
        for number in (2, 3):
            cluster.start(number, cluster.words(number))
        time.sleep(3)
        check(not cluster.writes(cluster.base + 31), "the two that know less do not begin without node 1")
        cluster.start(1, cluster.words(1))
        cluster.wait_writes(2, limit_s=60)
        check(missing(cluster, 2, ["late"]) == 0, "what was acknowledged after the backup is there")


def stopped_without_a_majority(folder):
    """A write that timed out does not prevent a clean stop, on which recognising a backup depends."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        cluster.wait_writes(1)
        for number in (2, 3):
            cluster.processes[number].send_signal(signal.SIGSTOP)
            os.waitpid(cluster.processes[number].pid, os.WUNTRACED)
        check(not cluster.writes(cluster.base + 11), "no write without a majority")
        cluster.end(1, signal.SIGTERM)
        check("clean=yes" in cluster.log(1), "a clean stop")


def log_copied_over(folder):
    """O02: the same when only the log is put back, and the files that identify the directory stay."""
    backup_copied_over(folder, "wal")


def two_disks_lost(folder):
    """O03, O26: with two new disks of three nobody can lead. Status names the way out, and the survivor's data stays."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        cluster.wait_writes(1)
        wait_for("a space is created", lambda: creates(cluster.base + 11), 30, 0.3)
        with Resp(cluster.base + 11, 10) as client:
            check(client.call("SPACE", "CREATE", "r", "PREFIX", "r/", "PROTOCOL", "raft") == "OK", "CREATE")
        keys = ["old", "r/old", "s/old"]
        cluster.end(3)
        for key in keys:
            wait_for("a write without node 3", lambda: cluster.writes(cluster.base + 11, key), 30)
        cluster.end(2)
        for number in (2, 3):
            shutil.rmtree(cluster.directory(number))
            cluster.start(number, cluster.words(number))
        verb = wait_for("status names the way out", lambda: re.search(r"skein\s+(recover)", status(cluster, 1)), 30, 0.3).group(1)
        wait_for("status says what that costs", lambda: "the originals had are lost)" in " ".join(status(cluster, 1).split()), 10, 0.3)
        for number in (1, 2, 3):
            cluster.end(number)
        subprocess.run([SKEIN, verb, "--dir", cluster.directory(1), "--force"], check=True, capture_output=True, timeout=60)
        words = cluster.words(1)
        at = words.index("--peers")
        cluster.start(1, words[:at] + words[at + 2:])  # it is a cluster of one now
        for key in ("new", "r/new", "s/new"):
            wait_for(f"{key} is written", lambda: cluster.writes(cluster.base + 11, key), 60)
        check(missing(cluster, 1, keys) == 0, "the survivor's data is gone")


def copy_is_not_readable(folder):
    """O24: a copied directory refuses reads of a mergeable space until it has its seat, and status says so."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        cluster.wait_writes(1)
        wait_for("a space is created", lambda: creates(cluster.base + 11), 30, 0.3)
        wait_for("a write in it", lambda: cluster.writes(cluster.base + 11, "s/k"), 30)
        for number in (1, 2, 3):
            cluster.end(number, signal.SIGTERM)
        os.rename(cluster.directory(1), os.path.join(folder, "original"))
        shutil.copytree(os.path.join(folder, "original"), cluster.directory(1))
        cluster.start(1, cluster.words(1))
        wait_for("status says that it is not read", lambda: "prefix s/): writable on 0, readable on 0" in status(cluster, 1), 15, 0.3)


def any_directory(folder):
    """O03: each node whose disk was replaced, or whose directory was copied or put back from a backup, serves again by itself."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        for number in (1, 2, 3):
            cluster.wait_writes(number)
        keys = []
        backup = os.path.join(folder, "backup")
        for turn in range(100 if LONG else 3):
            number = random.choice((1, 2, 3))
            cluster.end(number)
            if turn % 3 == 0:
                shutil.rmtree(cluster.directory(number))
            elif turn % 3 == 1:
                os.rename(cluster.directory(number), backup)
                subprocess.run(["cp", "-a", backup, cluster.directory(number)], check=True)
            else:
                shutil.rmtree(backup, ignore_errors=True)
                subprocess.run(["cp", "-a", cluster.directory(number), backup], check=True)
                cluster.start(number, cluster.words(number))
                cluster.wait_writes(number, limit_s=60)
                cluster.end(number)
                shutil.rmtree(cluster.directory(number))
                os.rename(backup, cluster.directory(number))
            cluster.start(number, cluster.words(number))
            cluster.wait_writes(number, limit_s=60)
            shutil.rmtree(backup, ignore_errors=True)
            keys.append(f"t{turn}")
            check(cluster.writes(cluster.base + 10 * number + 1, keys[-1]), "a write through it")
            for other in (1, 2, 3):
                cluster.wait_writes(other, limit_s=60)
                check(missing(cluster, other, keys) == 0, f"turn {turn}: node {other} has all that was acknowledged")


def replaced_by_the_printed_words(folder):
    """O26: a new disk was founded as a cluster of its own. Status names the way out, and it works as it stands."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        for number in (1, 2, 3):
            cluster.wait_writes(number)
        # The list of spaces has begun, too: until then nobody can say who is new.
        wait_for("a space is created", lambda: creates(cluster.base + 11), 30, 0.3)
        cluster.end(3)
        shutil.rmtree(cluster.directory(3))
        said = subprocess.run([SKEIND, "init", "--dir", cluster.directory(3), "--node", "3", "--peers", cluster.peers(), "--cluster-name",
                               "another"], capture_output=True, text=True, timeout=10)
        check(said.returncode == 0, said.stderr)
        cluster.start(3, cluster.words(3))

        def advice():
            return re.search(r"to replace node 3, start it on an empty directory with (--cluster-id \w+)", status(cluster, 1))
        found = wait_for("status says how node 3 is replaced", advice, 30, 0.3)
        cluster.end(3)
        shutil.rmtree(cluster.directory(3))
        cluster.start(3, [*cluster.words(3), *found.group(1).split()])
        cluster.wait_writes(3, limit_s=60)


def creates(port):
    try:
        with Resp(port, 10) as client:
            return client.call("SPACE", "CREATE", "s", "PREFIX", "s/", "PROTOCOL", "crdt") == "OK"
    except RespError as refusal:
        return "exists" in str(refusal)


def status(cluster, number):
    return subprocess.run([SKEIN, "status", "--addr", f"127.0.0.1:{cluster.base + 10 * number + 1}"], capture_output=True, text=True,
                          timeout=30).stdout


def other_printed_steps(folder):
    """O26: what a refused DROP and `skein doctor` without a node say to do."""
    with Cluster(folder) as cluster:
        for number in (1, 2, 3):
            cluster.start(number, cluster.words(number))
        for number in (1, 2, 3):
            cluster.wait_writes(number)
        wait_for("a space is created", lambda: creates(cluster.base + 11), 30, 0.3)
        with Resp(cluster.base + 11, 10) as client:
            for name, protocol in (("one", "raft"), ("two", "crdt")):
                check(client.call("SPACE", "CREATE", name, "PREFIX", name, "PROTOCOL", protocol) == "OK", "CREATE")
                check(client.call("SET", name + "/key", "v") == "OK", "SET")
                try:
                    client.call("SPACE", "DROP", name)
                    check(False, f"{name} holds a key and was dropped")
                except RespError as refusal:
                    words = re.search(r"SPACE DROP name FORCE", str(refusal)).group(0).replace("name", name).split()
                check(client.call(*words) == "OK", "FORCE")
    said = subprocess.run([SKEIN, "doctor", "--addr", "127.0.0.1:1"], capture_output=True, text=True, timeout=30).stderr
    words = re.search(r"skein (doctor) DIRECTORY", said).group(1)
    done = subprocess.run([SKEIN, words, folder, "--seconds", "1"], capture_output=True, text=True, timeout=60)
    check(done.returncode == 0 and done.stdout, done.stderr)


def main():
    for part in (printed_command, replaced_by_the_printed_words, other_printed_steps, founded_by_itself_then_moved, one_disk_lost,
                 backup_copied_over, log_copied_over, stopped_without_a_majority, two_disks_lost, copy_is_not_readable, any_directory):
        folder = tempfile.mkdtemp(prefix="skein-test.")
        started = time.monotonic()
        part(folder)
        print(f"{part.__name__}: {time.monotonic() - started:.1f} s")
        shutil.rmtree(folder)


run(main)
