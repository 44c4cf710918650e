"""script/bench storm: registered devices come back all at once, over TLS, to one node and to one Mosquitto, both with default settings and
the same certificate. A client that is connected already publishes meanwhile, and times the acknowledgements.
"""
import argparse
import base64
import contextlib
import getpass
import hashlib
import json
import os
import re
import resource
import select
import shlex
import shutil
import socket
import ssl
import struct
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from harness import BUILD, cpu_seconds, Failure, free_base, memory_kib, quantile, Resp, SKEIN, SKEIND, wait_for
from measure import common_flags, dies_with_us, Directory, end, finish, machine, machine_text, median, say, start, table

GENERATOR = os.path.join(BUILD, "bench-storm")
INTERVAL = 0.01  # between the connected client's messages
MOSQUITTO_ROUNDS = 101  # as mosquitto_passwd chooses


def secret(name: str) -> bytes:
    return f"secret-of-the-device-{name}".encode()


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def serving(command: list[str], directory: str, port: int) -> Iterator[int]:
    process = start(command, os.path.join(directory, f"{port}.log"))
    try:
        wait_for(f"port {port} listens", lambda: listens(port), 60, 0.1)
        yield process.pid
    finally:
        end([process])


@contextlib.contextmanager
def skein(directory: str, port: int, names: list[str], settings: str) -> Iterator[int]:
    data = os.path.join(directory, "node")
    command = [SKEIND, "--dir", data, "--tls-dir", os.path.join(directory, "tls"), "--port", str(port + 1), "--mqtt-port", str(port)]
    with serving(command + shlex.split(settings), directory, port) as pid, Resp(port + 1, 60) as admin:
        for at in range(0, len(names), 500):
            added = admin.pipeline([("DEVICE", "ADD", name, "SHA256", hashlib.sha256(secret(name)).hexdigest()) for name in names[at:at + 500]])
            if set(added) != {"OK"}:
                raise Failure(f"the devices were not added: {set(added)}")
        admin.call("ACL", "SETUSER", "default", ">" + os.urandom(16).hex())
        yield pid
    shutil.rmtree(data)


def mosquitto(directory: str, port: int, names: list[str], program: str) -> contextlib.AbstractContextManager[int]:
    config, passwords, tls = (os.path.join(directory, name) for name in ("mosquitto.conf", "passwords", "tls"))
    with open(os.open(passwords, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
        for name in names:
            salt = os.urandom(12)
            digest = hashlib.pbkdf2_hmac("sha512", secret(name), salt, MOSQUITTO_ROUNDS)
            file.write(f"{name}:$7${MOSQUITTO_ROUNDS}${base64.b64encode(salt).decode()}${base64.b64encode(digest).decode()}\n")
    with open(config, "w") as file:
        file.write(f"user {getpass.getuser()}\npassword_file {passwords}\nlistener {port} 127.0.0.1\ncertfile {tls}/node.crt\nkeyfile {tls}/node.key\n")
    return serving([program, "-c", config], directory, port)


class Bystander:
    NAME = "bystander"

    def __init__(self, directory: str, port: int) -> None:
        tls = ssl.create_default_context(cafile=os.path.join(directory, "tls", "ca.crt"))
        self.socket = tls.wrap_socket(socket.create_connection(("127.0.0.1", port), 600), server_hostname="127.0.0.1")
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        name = self.sized(self.NAME.encode())
        self.ask(0x10, self.sized(b"MQTT") + b"\4\xc2\0\0" + name + name + self.sized(secret(self.NAME)), b"\x20\2\0\0")

    @staticmethod
    def sized(text: bytes) -> bytes:
        return struct.pack("!H", len(text)) + text

    def ask(self, first: int, body: bytes, answer: bytes) -> None:
        self.socket.sendall(bytes([first, len(body)]) + body)
        if (got := self.socket.recv(len(answer))) != answer:
            raise Failure(f"the connected client got {got!r} in place of {answer!r}")

    def publish(self) -> list[float]:
        """How long it waited, and how long the messages that were due meanwhile would have."""
        began = time.monotonic()
        self.ask(0x32, self.sized(f"devices/{self.NAME}/reading".encode()) + b"\0\1" + b"21.5", b"\x40\2\0\1")
        waited = time.monotonic() - began
        return [waited - missed * INTERVAL for missed in range(int(waited / INTERVAL) + 1)]


def storm(directory: str, port: int, pid: int, arguments: argparse.Namespace) -> dict[str, Any]:
    bystander, waits = Bystander(directory, port), []
    flags = [word for name in ("devices", "think", "timeout", "pause", "seconds") for word in (f"--{name}", str(getattr(arguments, name)))]
    before, memory = cpu_seconds(pid), 0
    with subprocess.Popen([GENERATOR, "--port", str(port), *flags], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          preexec_fn=dies_with_us) as crowd, bystander.socket:
        assert crowd.stdout
        while True:
            waits += bystander.publish()
            memory = max(memory, memory_kib(pid))
            if select.select([crowd.stdout], [], [], INTERVAL)[0]:
                break
        if not (line := crowd.stdout.readline()):
            raise Failure(f"{GENERATOR} has failed")
        found = json.loads(line)
        each = 1000 / max(found["admitted"], 1)
        return {**found, "p99_ms": quantile(waits, 0.99) * 1000, "max_ms": max(waits) * 1000, "memory_mib": memory / 1024,
                "processor_ms": (cpu_seconds(pid) - before) * each, "generator_ms": cpu_seconds(crowd.pid) * each}


def text_of(raw: dict[str, Any], arguments: argparse.Namespace) -> str:
    columns = {"half_seconds": "{:.1f} s", "seconds": "{:.1f} s", "attempts": "{:,.0f}", "processor_ms": "{:.2f} ms", "p99_ms": "{:,.0f} ms",
               "max_ms": "{:,.0f} ms", "memory_mib": "{:.0f} MiB"}
    rows = [[name, f"{min(one['admitted'] for one in rounds):,}", *(form.format(median([one[key] for one in rounds])) for key, form in columns.items())]
            for name, rounds in raw["rounds"].items()]
    return (f"{machine_text(raw['machine'])}. {arguments.devices:,} registered devices connect at once, each from its own address, with TLS 1.2, a secret "
            f"and a will. A device computes for {arguments.think} ms in its handshake, gives up after {arguments.timeout / 1000:g} s and tries again "
            f"{arguments.pause / 1000:g} s later. One node beside Mosquitto {raw['mosquitto']}, both with default settings; median of {arguments.rounds} "
            "rounds.\n\n" + table(["broker", "got in", "half of them after", "the last after", "attempts", "processor time for each",
                                   "a connected client's p99", "its longest wait", "most memory"], rows))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench storm", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--devices", type=int, default=8000)
    parser.add_argument("--think", type=int, default=200, help="milliseconds that a device computes in its handshake")
    parser.add_argument("--timeout", type=int, default=10000, help="milliseconds until it gives an attempt up")
    parser.add_argument("--pause", type=int, default=5000, help="milliseconds before the next")
    parser.add_argument("--seconds", type=int, default=180, help="for all to get in")
    common_flags(parser)
    arguments = parser.parse_args(words)
    program = shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin")
    if not program or not os.path.exists(GENERATOR):
        raise Failure(f"this needs Mosquitto (apt install mosquitto) and {GENERATOR} (script/build package)")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    version = re.findall(r"version (\S+)", subprocess.run([program, "-h"], capture_output=True, text=True).stdout)[0]
    names = [Bystander.NAME, *(f"d{number}" for number in range(arguments.devices))]
    with Directory(arguments.dir) as directory:
        subprocess.run([SKEIN, "pki", "init", "127.0.0.1", "--dir", os.path.join(directory, "tls")], check=True, capture_output=True)
        raw: dict[str, Any] = {"machine": machine(directory), "mosquitto": version, "rounds": {"Skein": [], "Mosquitto": []}}
        for name in ["Skein", "Mosquitto"] * arguments.rounds:
            port = free_base(2) + 1
            with skein(directory, port, names, arguments.settings) if name == "Skein" else mosquitto(directory, port, names, program) as pid:
                raw["rounds"][name].append(found := storm(directory, port, pid, arguments))
            say(f"{name}: {found['admitted']} in {found['seconds']:.1f} s; the generator took {found['generator_ms']:.2f} ms for each")
    return int(finish(arguments, "storm", text_of(raw, arguments), raw))
