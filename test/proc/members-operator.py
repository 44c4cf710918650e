# all: waits for seats to move
"""No accepted command ends a working cluster, and status tells the truth."""
import concurrent.futures
import contextlib
import glob
import json
import os
import pty
import re
import select
import shutil
import signal
import subprocess
import sys
from unittest import mock

from harness import BUILD, ROOT, SKEIN, SKEIND, Resp, check, expect, run, wait_for
from nodes import Nodes, fields, skein

sys.path.insert(0, os.path.join(ROOT, "test", "nemesis"))
import control  # noqa: E402

SHIM = os.path.join(BUILD, "nemesis-shim.so")


class Site(Nodes):
    def shimmed(self):
        """Returns the control, and the environment for a program that it rules."""
        rules = control.Control(self.path("control"))
        return rules, {**os.environ, "LD_PRELOAD": SHIM, **control.environment(rules)}

    def words(self, number, *more):
        return list(map(str, ["--dir", self.path(number), "--port", self.port(number), "--peer-port", self.peer_port(number), *more]))

    def start_with(self, environment, number, *more):
        with open(self.path(f"{number}.log"), "w") as log:
            self.processes[number] = subprocess.Popen([SKEIND, *self.words(number, *more)], stderr=log, env=environment)

    def tool(self, *words, at=1, code=0):
        return skein(*words, "--addr", self.address(at), code=code)

    def invite(self, *words):
        self.call(1, "SET", "up", 1)
        secret = os.urandom(16).hex()
        self.call(1, "NODE", "TOKEN", secret, *words)
        return "--join", self.address(1), "--token", secret

    def init(self, number, *more):
        return subprocess.run([SKEIND, "init", *self.words(number, *more)], capture_output=True, text=True, timeout=60)

    def states(self):
        return {row["id"]: row["state"].decode() for row in map(fields, self.call(1, "NODE", "LIST"))}

    def wait_active(self, count):
        wait_for("all are active", lambda: list(self.states().values()) == ["active"] * count, 60, 0.1)

    def reply(self, number, *words):
        with Resp(self.port(number), 60) as client:
            return client.pipeline([words])[0]


def dead_disk():
    with Site(2) as site:
        rules, environment = site.shimmed()
        site.start_with(environment, 3, *site.invite())
        site.wait_active(3)
        site.create_space("quiet", "raft")
        site.tool("status", "--check")
        rules.fail(("sync",), "EIO")
        wait_for("status knows", lambda: site.call(1, "SET", "k", 1) and "disk refuses" in site.tool("status"), 60, 0.2)
        site.tool("status", "--check", code=1)
        for verb in ("remove", "demote"):
            check("node 3 cannot write to its disk" in site.tool("member", verb, 2, code=1), "no reason")
        site.call(1, "SET", "quiet:k", 1)
        site.end(2)
        wait_for("status knows", lambda: site.reply(1, "SET", "k", 2) and "writable on 0" in site.tool("status"), 60, 0.2)
        site.tool("status", "--check", code=75)


def disk_that_nobody_knows_of():
    """Nothing has been written since it died. The quiet space must not come to depend on it."""
    with Site(0) as site:
        site.start(1)
        rules, environment = site.shimmed()
        site.start_with(environment, 2, *site.invite("LEARNER"))
        site.wait_active(2)
        site.call(2, "GET", "up")
        rules.fail(("sync",), "EIO")
        site.tool("member", "promote", 2, "--no-wait")
        wait_for("the disk is noticed", lambda: "disk refuses" in site.tool("status"), 60, 0.2)
        site.call(1, "SET", "k", 1)
        site.tool("member", "remove", 2, "--force")


def witness():
    with Site(2) as site:
        site.start(3, "--witness", *site.invite())
        site.wait_active(3)
        site.end(3)
        shutil.rmtree(site.path(3))
        wait_for("it is missed", lambda: "down" in site.tool("member", "list"))
        site.start(3, "--witness", *site.invite("ID", 3, "REPLACES", 3))
        wait_for("it is linked", lambda: "down" not in site.tool("member", "list"))
        site.wait_active(3)
        site.end(2, signal.SIGTERM)
        site.call(1, "SET", "only", "here")  # so the new witness votes
        site.end(1)
        site.start(2)
        site.call(2, "PING")
        wait_for("status says why", lambda: "the witness elects nobody else" in site.tool("status", at=2), 60, 0.2)
        wait_for("its advice is one that works", lambda: "skein-setup --recover --force" in site.tool("status", at=2), 60, 0.2)
        check("member replace" not in site.tool("status", at=2), "it advises what is refused")
        for verb in ("replace", "remove"):
            check("do not erase its disk" in site.tool("member", verb, 1, at=2, code=1), "no warning")
        check("skein recover" in site.tool("backup", site.path("backup"), "--stale", at=2, code=75), "no way out is named")
        site.start(1)
        expect(site.call(2, "GET", "only"), b"here")


def address_of_a_dead_node():
    with Site() as site:
        site.call(1, "SET", "k", 1)
        site.end(3)
        site.end(2)
        site.start(2, "--peer-port", site.peer_port(3), "--advertise", "127.0.0.1:1")
        site.call(1, "SET", "k", 2)
        wait_for("node 1 reaches the wrong node", lambda: "node 2 answers there" in site.log(1))

        def uptime_ms():
            return fields(site.call(1, "NODE", "STATUS"))["uptime_ms"]
        links, began = site.log(2).count("peer linked"), uptime_ms()
        wait_for("node 1, which dials every second, has done so again", lambda: uptime_ms() > began + 4000, 60, 0.2)
        check(site.log(2).count("peer linked") <= links + 1, site.log(2))
        site.call(1, "NODE", "TRANSFER", 2)
        wait_for("node 2 leads", lambda: site.spaces(2)["default"]["leader"] == 2, 60)
        for at in (1, 2):
            said = wait_for("status sees it", lambda: re.search(r"(?s)leader: node 2.*writable on 2", site.tool("status", at=at)))
            expect(json.loads(site.tool("status", "--json", at=at))["leader"], 2)
            expect("its setting advertise" in said[0], at == 1)


def joining():
    with Site(0) as site:
        site.start(1)
        invitation = site.invite("USES", 2)
        site.start(2, *invitation)
        site.wait_active(2)
        taken = site.init(3, *invitation, "--peer-advertise", f"127.0.0.1:{site.peer_port(2)}")
        check(taken.returncode == 78 and "a member has that address" in taken.stderr, taken)
        expect((site.states().keys(), os.path.exists(site.path(3, "joining"))), ({1, 2}, False))

        rules, environment = site.shimmed()
        rules.fail(("rename",), "EIO")  # the cluster admits it, and it cannot note that
        site.start_with(environment, 3, *invitation)
        check(site.processes.pop(3).wait(60), "it has started")
        site.start(3, *invitation)
        site.wait_active(3)

        site.start(4)
        site.call(4, "SET", "own", 1)
        site.end(4)
        site.start(4, *site.invite())
        expect((site.processes.pop(4).wait(60), "a cluster of its own" in site.log(4)), (78, True))
        site.start(5, "--join", site.address(6), *invitation[2:])
        wait_for("a wrong port is named before it gives up", lambda: "cannot join yet" in site.log(5))


def wrong_clock():
    with Site(0) as site:
        skein("pki", "init", "--dir", site.path(1, "tls"))
        rules, environment = site.shimmed()
        rules.set_wall(10 * 365 * 86400)
        site.start_with(environment, 1)
        wait_for("it starts all the same, and names the clock", lambda: 'msg="ready"' in site.log(1) and "clock" in site.log(1), 60)


def has_file_in(pid, folder):
    with contextlib.suppress(FileNotFoundError):
        return any(os.readlink(path).startswith(folder) for path in glob.glob(f"/proc/{pid}/fd/*"))


def backups():
    with Site(0) as site:
        site.start(1)
        site.call(1, "FEED", "START")
        site.call(1, "SET", "early", 1)
        early = fields(site.call(1, "FEED", "INFO"))["newest"]
        site.tool("backup", site.path("night"))
        site.processes[1].send_signal(signal.SIGSTOP)
        for verb in ("backup", "export"):
            slow = subprocess.Popen([SKEIN, verb, site.path("night"), "--addr", site.address(1)])
            wait_for("it has begun its file", lambda: has_file_in(slow.pid, site.folder))
            slow.terminate()
            expect((slow.wait(60), glob.glob(site.path("night*"))), (-signal.SIGTERM, [site.path("night")]))
        site.processes[1].send_signal(signal.SIGCONT)
        undone = []
        for _ in range(2):  # the second time, what followed the first restore is undone too
            site.call(1, "SET", "undone", 1)
            undone.append(fields(site.call(1, "FEED", "INFO"))["newest"])
            site.end(1)
            skein("restore", site.path("night"), "--dir", site.path(1), "--force")
            site.start(1)
            site.pipeline(1, [("SET", f"new{i}", i) for i in range(3)])
            for position in undone:
                check(re.match("FEEDGONE|FEEDAHEAD", str(site.reply(1, "XREAD", "STREAMS", "__feed__", position))), "a silent gap")
            entries = site.call(1, "XREAD", "STREAMS", "__feed__", early)[0][1]
            expect([fields(entry).get("key") for _, entry in entries], [None, b"new0", b"new1", b"new2"])


def small_tools():
    with Site(1) as site:
        site.pipeline(1, [("SET", "tür/1", "zu"), ("SET", "tür/\x1b", 1), ("SET", "other", 1)])
        expect(sorted(site.tool("keys", "tür/*").split()), ["tür/1", "tür/\\x1b"])
        with subprocess.Popen([SKEIN, "watch", "tür/1", "--addr", site.address(1)], stdout=subprocess.PIPE, text=True) as watch:
            first = watch.stdout.readline()
            site.call(1, "DEL", "tür/1")
            second = watch.stdout.readline()
            watch.terminate()
        expect((first, second), ("zu\n", "(none)\n"))

        site.pipeline(1, [words for number in range(1, 9) for words in (("SELECT", number), ("SET", "k", 1))])
        pid, terminal = pty.fork()
        if not pid:
            os.execv(SKEIN, [SKEIN, "top", "--addr", site.address(1)])
        shown = b""
        while b"\x1b[J" not in shown:
            check(select.select([terminal], [], [], 60)[0], "top shows nothing")
            shown += os.read(terminal, 1 << 16)
        check(b"db8" in shown and b"EVENT" in shown, f"24 rows do not show ten spaces and an event: {shown.decode()}")
        os.write(terminal, b"q")
        expect(wait_for("q ends top", lambda: (ended := os.waitpid(pid, os.WNOHANG))[0] and ended), (pid, 0))

        site.call(1, "ACL", "SETUSER", "default", ">sesame")
        os.makedirs(site.path("skein"))
        with open(site.path("skein", "login"), "w") as file:
            file.write(f"\ufeff# mine\r\nSKEIN_ADDR={site.address(1)}\r\nexport SKEIN_PASS='sesame'\r\n")
        with mock.patch.dict(os.environ, XDG_CONFIG_HOME=site.folder):
            expect(skein("get", "other"), "1\n")
            site.tool("get", "other", code=77)  # a server that is named does not get the saved password


def main():
    small_tools()
    parts = (witness, dead_disk, disk_that_nobody_knows_of, address_of_a_dead_node, joining, wrong_clock, backups)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for part in [pool.submit(part) for part in parts]:
            part.result()


run(main)
