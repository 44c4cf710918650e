"""A cluster whose members change, run as its operator would. Every machine has its own directory, ports and loopback address."""
import contextlib
import os
import re
import shutil
import subprocess
import tempfile

from harness import SKEIN, SKEIND, ConnectionLost, Resp, RespError, check, free_base, wait_for

MACHINES_MAX = 30


class Machine:
    def __init__(self, site, index):
        self.directory = os.path.join(site.folder, f"machine-{index}")
        self.port, self.host, self.peer_port = site.base + index, f"127.0.0.{index}", site.base + 100 + index
        self.settings = site.settings
        self.process = None
        self.id = None

    @property
    def address(self):
        return f"{self.host}:{self.peer_port}"

    def start(self, *words):
        words = [SKEIND, "--dir", self.directory, "--port", self.port, "--peer-bind", self.host, "--peer-port", self.peer_port,
                 *self.settings, *words]
        with open(self.directory + ".log", "a") as log:
            self.process = subprocess.Popen(list(map(str, words)), stdin=subprocess.DEVNULL, stderr=log)
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def log(self):
        with open(self.directory + ".log", errors="replace") as log:
            return log.read()

    def call(self, *words):
        """The reply, or None after an error."""
        with contextlib.suppress(ConnectionLost, RespError), Resp(self.port, 10) as client:
            return client.call(*words)

    def until(self, *words):
        return wait_for(f"port {self.port} answers {words}", lambda: self.call(*words), 60, 0.05)

    def members(self):
        """NODE LIST, by id."""
        def text(value):
            return value.decode() if isinstance(value, bytes) else value
        rows = [dict(zip(map(text, row[::2]), map(text, row[1::2]))) for row in self.call("NODE", "LIST") or []]
        return {row["id"]: row for row in rows}

    def member(self, *words, code=0):
        """Runs `skein member`, again if a slow machine made it time out. Returns what it printed."""
        for _ in range(10):
            done = subprocess.run([SKEIN, "member", *map(str, words), "--addr", f"127.0.0.1:{self.port}"], capture_output=True,
                                  text=True, timeout=120)
            if not re.search("CLUSTERDOWN|UNKNOWN", done.stderr):
                break
        check(done.returncode == code, f"skein member {words}: status {done.returncode}: {done.stderr}")
        return done.stdout + done.stderr

    def wait_removed(self):
        check(self.process.wait(90) == 0 and "has been removed from the cluster" in self.log(), f"node {self.id} did not leave")


class Site:
    def __init__(self, settings=()):
        self.settings = settings
        self.folder = tempfile.mkdtemp(prefix="skein-test.")
        self.base = free_base(MACHINES_MAX)
        self.all = []

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for machine in self.all:
            if machine.process:
                machine.kill()
                if kind:
                    print(f"---- {machine.directory}, node {machine.id}\n{machine.log()[-1500:]}")
        if not kind:
            shutil.rmtree(self.folder)

    def machine(self):
        self.all.append(Machine(self, len(self.all) + 1))
        return self.all[-1]

    def found(self, count):
        machines = [self.machine() for _ in range(count)]
        peers = ",".join(f"{n}@{machine.address}" for n, machine in enumerate(machines, 1))
        for n, machine in enumerate(machines, 1):
            machine.id = n
            machine.start(*(["--node", n, "--peers", peers] if count > 1 else []))
        for machine in machines:
            machine.until("SET", "founded", 1)
        return machines

    def join(self, printed, *words):
        """Runs the command that `skein member` printed on a new machine, and waits until it serves as an active member."""
        machine = self.machine().start(*printed.split("skeind")[1].split(), *words)
        machine.id = wait_for("the new node is active", lambda: next(
            (n for n, row in machine.members().items() if row["self"] and row["state"] == "active"), None), 90, 0.05)
        machine.until("SET", "joined", 1)
        return machine


def wait_members(machines):
    """Until each of them lists exactly these, as active and linked."""
    wanted = {machine.id: ("active", 1) for machine in machines}
    for machine in machines:
        wait_for(f"node {machine.id} has the members {list(wanted)}",
                 lambda: {n: (row["state"], row["linked"]) for n, row in machine.members().items()} == wanted, 90, 0.05)
