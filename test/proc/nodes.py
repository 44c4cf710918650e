"""Nodes that a test starts and stops one by one, to work on their directories in between."""
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading

from harness import SKEIN, SKEIND, ConnectionLost, Resp, RespError, check, free_base, wait_for

bases, bases_lock = [], threading.Lock()
# How a write is refused that has taken effect before.
DONE_BEFORE = re.compile(r"EXISTS |ERR there is (a space .* already|no (space|rule|uplink) ')|ERR TSDB: (key already exists|Error at upsert)")


def own_base():
    """Ports stay reserved while their node is down, also against other threads."""
    with bases_lock:
        while True:
            base = free_base(20)
            if all(abs(base - other) >= 20 for other in bases):
                bases.append(base)
                return base


def fields(flat):
    return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])}


def skein(*words, code=0):
    done = subprocess.run([SKEIN, *map(str, words)], capture_output=True, text=True, timeout=120)
    check(done.returncode == code, f"skein {words} ended with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout + done.stderr


def passes_check(address):
    return subprocess.run([SKEIN, "status", "--check", "--addr", address], capture_output=True, timeout=120).returncode == 0


class Nodes:
    """Numbers go from 1 to 9; the first `founders` of them are started."""

    def __init__(self, founders=3, settings=(), program=SKEIND):
        self.folder, self.base = tempfile.mkdtemp(prefix="skein-test."), own_base()
        self.settings, self.processes = settings, {}
        self.peers = ",".join(f"{n}@127.0.0.1:{self.peer_port(n)}" for n in range(1, founders + 1))
        for number in range(1, founders + 1):
            self.start(number, "--node", number, "--peers", self.peers, program=program)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for number in list(self.processes):
            if kind:
                print(f"---- node {number}\n{self.log(number)[-1500:]}")
            self.end(number)
        shutil.rmtree(self.folder)

    def port(self, number):
        return self.base + number

    def peer_port(self, number):
        return self.base + 10 + number

    def address(self, number):
        return f"127.0.0.1:{self.port(number)}"

    def client(self, number, timeout_s=5.0):
        return Resp(self.port(number), timeout_s)

    def path(self, *parts):
        return os.path.join(self.folder, *map(str, parts))

    def start(self, number, *more, program=SKEIND):
        words = [program, "--dir", self.path(number), "--port", self.port(number), "--peer-port", self.peer_port(number),
                 *self.settings, *more]
        with open(self.path(f"{number}.log"), "w") as log:
            self.processes[number] = subprocess.Popen(list(map(str, words)), stdin=subprocess.DEVNULL, stderr=log)

    def end(self, number, how=signal.SIGKILL):
        process = self.processes.pop(number)
        process.send_signal(how)
        return process.wait(60)

    def log(self, number):
        """Since its last start."""
        with open(self.path(f"{number}.log")) as log:
            return log.read()

    def pipeline(self, number, commands):
        """Sends all of them again until none fails. One that succeeded, or may have, does not fail by being done already."""
        problems, earlier = [], {}

        def replies():
            check(self.processes[number].poll() is None, f"node {number} has ended")
            try:
                with Resp(self.port(number), 30) as client:
                    found = client.pipeline(commands)
            except ConnectionLost:
                return None
            for index, reply in enumerate(found):
                if not isinstance(reply, RespError):
                    earlier[index] = reply
                elif str(reply).startswith("UNKNOWN"):
                    earlier.setdefault(index, "OK")
                elif index in earlier and DONE_BEFORE.match(str(reply)):
                    found[index] = earlier[index]
            problems[:] = [reply for reply in found if isinstance(reply, RespError)][:1]
            return not problems and found
        return wait_for((commands[0], problems), replies, 60, 0.05)

    def call(self, number, *words):
        return self.pipeline(number, [words])[0]

    def create_space(self, name, protocol, *more):
        def created():  # a request that timed out may have taken effect
            with Resp(self.port(1), 60) as client:
                reply, = client.pipeline([("SPACE", "CREATE", name, "PREFIX", f"{name}:", "PROTOCOL", protocol, *more)])
            return reply == "OK" or "already" in str(reply)
        self.call(1, "DBSIZE")
        wait_for(f"{name} is created", created, 60, 0.1)
        for number in self.processes:
            wait_for(f"node {number} has {name}", lambda: self.spaces(number).get(name, {}).get("serving"), 60)

    def spaces(self, number):
        spaces = map(fields, fields(self.call(number, "NODE", "STATUS"))["spaces"])
        return {space["name"].decode(): space for space in spaces}

    def leader(self):
        """Of the default space, once a node that runs is known as that."""
        def found():
            leader = self.spaces(min(self.processes))["default"]["leader"]
            return leader in self.processes and leader
        return wait_for("a leader", found, 60, 0.05)

    def scrub(self, number):
        """One pass, and the repairs that follow."""
        def done():
            status = fields(self.call(number, "SCRUB", "STATUS"))
            return not status["running"] and not status["repairing"] and status
        self.call(number, "SCRUB", "START")
        return wait_for("the scrub is done", done, 60, 0.05)
