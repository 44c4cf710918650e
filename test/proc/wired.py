"""A site with TLS and an administrator, whose three machines are network namespaces. Its cables lead nowhere else."""
import os
import shutil
import socket
import ssl
import subprocess
import sys

from connectors import ADMIN, Machines
from harness import SKEIND, ConnectionLost, Resp, RespError, cannot_run, wait_for
from nodes import DONE_BEFORE, skein

FAR = "192.0.2.100"


def ip(commands, inside=()):
    return "".join(subprocess.run([*inside, "ip", *one.split()], check=True, capture_output=True, text=True).stdout for one in commands.split(";"))


class Remote(Resp):
    def __init__(self, host, authorities):
        self.port, self.buffer = 7379, b""
        self.socket = ssl.create_default_context(cafile=authorities).wrap_socket(socket.create_connection((host, 7379), 1), server_hostname=host)
        self.socket.settimeout(10)
        self.call("AUTH", *ADMIN.values())


class WiredSite(Machines):
    """Each machine has a cable to the cluster and the far side, and another to the devices."""

    def __init__(self, folder):
        self.folder, self.processes, self.runners, self.namespaces = folder, {}, {}, {}
        for number in 1, 2, 3:
            self.wire(number)
        skein("pki", "init", "192.0.2.1", "--dir", self.path(1, "tls"))
        self.authorities = shutil.copy(self.path(1, "tls", "ca.crt"), folder)
        self.login = {**ADMIN, "SKEIN_CACERT": self.authorities}
        self.boot(1, "--aclfile", self.write("users", f"user admin on >{ADMIN['SKEIN_PASS']} ~* &* +@all\nuser default off\n"))
        self.call(1, "DBSIZE")
        token = self.skein("member", "token", "--count", 2).split()[0]
        for number in 2, 3:
            self.boot(number, "--join", self.address(1), "--token", token)
            self.wait_voters()

    def __exit__(self, *reason):
        for process in self.namespaces.values():
            process.kill()
        super().__exit__(*reason)

    def wire(self, number):
        keeper = self.namespaces[number] = subprocess.Popen(["unshare", "-n", "sleep", "900"])
        wait_for("a namespace", lambda: os.readlink(f"/proc/{keeper.pid}/ns/net") != os.readlink("/proc/self/ns/net"))
        for switch, subnet in ("back", "192.0.2"), ("lan", "198.51.100"):
            ip(f"link add name {switch}{number} type veth peer name {switch} netns {keeper.pid}; link set {switch}{number} master {switch} up")
            ip(f"link set lo up; address add {subnet}.{number}/24 dev {switch}; link set {switch} up", self.inside(number))
        ip(f"address add 2001:db8::{number}/64 dev lan nodad", self.inside(number))

    def inside(self, number):
        return ["nsenter", "-n", "-t", str(self.namespaces[number].pid)]

    def address(self, number):
        return f"192.0.2.{number}:7379"

    def start(self, number, *more):
        words = [*self.inside(number), SKEIND, "--dir", self.path(number), "--bind", "0.0.0.0", "--peer-bind", "0.0.0.0", "--advertise", self.address(number),
                 "--peer-advertise", f"192.0.2.{number}:7380", "--mqtt-port", "8883", "--password-rounds", "1000", *more]
        with open(self.path(f"{number}.log"), "w") as log:
            self.processes[number] = subprocess.Popen(words, stdin=subprocess.DEVNULL, stderr=log)

    def skein(self, *words, **named):
        return super().skein(*words, login=self.login, **named)

    def call(self, host, *words):
        """`host` is a machine's number or an address. A command that may have succeeded does not fail by being done already."""
        problems, may_be_done = [], False

        def reply():
            nonlocal may_be_done
            is_sent = False
            try:
                with Remote(host if isinstance(host, str) else f"192.0.2.{host}", self.authorities) as client:
                    is_sent = True
                    return [client.call(*words)]
            except (OSError, ConnectionLost, RespError) as error:
                if may_be_done and DONE_BEFORE.match(str(error)):
                    return ["OK"]
                may_be_done |= is_sent and (not isinstance(error, RespError) or str(error).startswith("UNKNOWN"))
                if str(error) not in problems:
                    problems.append(str(error))
                return None
        return wait_for((host, words, problems), reply, 90, 0.1)[0]

    def wait_voters(self):
        wait_for("all vote", lambda: self.skein("member", "list", code=None).count("voter") == len(self.processes), 90, 0.2)
        for number in self.processes:
            self.call(number, "DBSIZE")

    def holders(self, address):
        return [number for number in self.namespaces if f" {address}/" in ip("-o address", self.inside(number))]


def enter_network() -> None:
    """Starts this program anew in a network of its own, unless it is there already, and makes the two switches."""
    os.environ["PATH"] += ":/usr/sbin"
    if not os.environ.get("SKEIN_TEST_WIRED"):
        namespace = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && ip link add name lan type bridge && exec "$@"', "-"]
        if subprocess.run(namespace + ["ip", "link", "add", "type", "veth"], capture_output=True).returncode:
            cannot_run("it needs user namespaces, bridges and veth" if shutil.which("ip") else "iproute2 is not installed")
        os.execvpe("unshare", namespace + [sys.executable, *sys.argv], {**os.environ, "SKEIN_TEST_WIRED": "1"})
    ip(f"link add name back type bridge; address add {FAR}/24 dev back; address add 198.51.100.100/24 dev lan; link set lan up; link set back up")
    ip("address add 2001:db8::100/64 dev lan nodad")
