"""Every verb of `skein` that asks a cluster passes over a dead first address, and exits with the codes that the help promises."""
import contextlib
import os
import re
import socket
import subprocess
import threading
from pathlib import Path

from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes, skein

NO_RIGHTS = "--user", "nobody", "--pass", "a-long-secret"


def ending(nodes):
    """In an order in which each finds what it needs."""
    Path(nodes.path("in.csv")).write_text("time,t\n2024-03-14T09:30:00Z,1.5\n")
    return [("status",), ("alarm", "list"), ("rule", "list"), ("leader",), ("top", "--once"), ("space", "list"), ("member", "list"),
            ("link", "list"), ("user", "list"), ("call", "DBSIZE"), ("site", "export"), ("put", "k", "v"), ("get", "k"), ("keys",),
            ("query", "DBSIZE"), ("device", "stats"), ("lock", "job", "--wait", 0, "true"), ("service", "list"), ("connector", "list"), ("refusals",),
            ("promise", "list"), ("time", "show"), ("undo", "--list"), ("board", "list"),
            ("backup", nodes.path("backup")), ("export", nodes.path("out.rdb"), "--match", "k"), ("del", "k"), ("import", nodes.path("out.rdb")),
            ("series", "import", "air", nodes.path("in.csv")), ("doctor", "-s", 1), ("ledger", "policy", "l:book"),
            ("audit", "verify", nodes.path(1), "--ledger", "l:anchors"),
            ("uplink", "run", "far", "--drain", "--to", f"redis://{nodes.address(1)}?prefix=copy:")]


@contextlib.contextmanager
def running(*words):
    with subprocess.Popen([SKEIN, *map(str, words)], stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextlib.contextmanager
def listener(answer=None):
    """A node that answers PING, and gives `answer` to all else or hangs up if that is empty. None: it is frozen."""
    def serve():
        with contextlib.suppress(OSError):
            while True:
                with port.accept()[0] as client:
                    while (request := client.recv(4096)) and (b"PING" in request or answer):
                        client.sendall(b"+PONG\r\n" if b"PING" in request else answer)
    with socket.create_server(("127.0.0.1", 0)) as port:
        thread = threading.Thread(target=None if answer is None else serve, daemon=True)
        thread.start()
        yield f"127.0.0.1:{port.getsockname()[1]}"
        port.shutdown(socket.SHUT_RDWR)
        thread.join()  # or it could go on accepting, from the next listener that gets this descriptor


def dead_first(nodes):
    """Returns the verbs that it has tried."""
    both, brokers = (("--addr", f"{nodes.address(9)},{nodes.address(number)}") for number in (1, 8))
    for words in ending(nodes) + [("bench", "-c", 2, "-s", 0.1, "--warm-up", 0, "--keys", 5)]:
        skein(*words, *both)
    skein("pub", "hall", "warm", "--retain", *brokers)
    expect(skein("sub", "hall", "--count", 1, *brokers), "hall warm\n")
    with running("watch", "k", *both) as watch:
        expect(watch.stdout.readline(), "v\n")
    os.mkdir(nodes.path("programs"), 0o700)
    Path(nodes.path("programs", "mark")).write_text(f"#!/bin/sh\ntouch {nodes.path('marked')}\n")
    os.chmod(nodes.path("programs", "mark"), 0o700)
    skein("service", "register", "mark", "--strategy", "once", *both, "--", "mark")
    with running("agent", "--programs", nodes.path("programs"), *both):
        wait_for("the agent runs it", lambda: os.path.exists(nodes.path("marked")), 60)
    return {words[0] for words in ending(nodes)} | {"bench", "pub", "sub", "watch", "agent"}


def other_troubles(nodes):
    live = nodes.address(1)
    with listener() as frozen:
        expect(skein("space", "create", "s", "prefix", "s:", "protocol", "raft", "option", "memory-max", "8mb",
                     "--addr", f"{frozen},{live}"), "OK\n")
    for error in "CLUSTERDOWN no leader", "TRYAGAIN later", "LOADING wait", "BUSY now", "ERR max number of clients reached":
        with listener(f"-{error}\r\n".encode()) as troubled:
            for words in ("space", "list"), ("status",), ("doctor",), ("keys",), ("get", "k"):
                check(error in skein(*words, "--addr", troubled, code=75), f"{words} hides {error}")
            check("default" in skein("space", "list", "--addr", f"{troubled},{live}"), "the next node is not asked")
    for answer, code in (b"-UNKNOWN perhaps\r\n", 1), (b"", 69):
        with listener(answer) as doubtful:
            skein("device", "add", "twice", "--addr", f"{doubtful},{live}", code=code)
    skein("device", "get", "twice", "--addr", live, code=1)  # what may have been applied is not sent again
    said = skein("status", "--addr", f"{nodes.address(9)},{nodes.address(7)}", code=69)
    check(str(nodes.port(9)) in said and str(nodes.port(7)) in said, said)
    skein("member", "leave", "--addr", f"{nodes.address(9)},{live}", code=64)  # it would remove another node
    skein("status", "--addr", f"{live},host:port", code=64)
    listed = subprocess.run([SKEIN, "get", "k"], env={**os.environ, "SKEIN_ADDR": f"{nodes.address(9)}, {live}"}, capture_output=True, timeout=120)
    expect(listed.stdout, b"v\n")


def no_rights(nodes):
    """float and bridge never end by themselves, so it is their refusal which shows that they have found the node."""
    Path(nodes.path("bridges.conf")).write_text(f"connection far\naddress {nodes.address(9)}\ntopic # out\n")
    lasting = [("float", "192.0.2.50", "--dev", "lo"), ("bridge", nodes.path("bridges.conf")), ("watch", "k")]
    nodes.call(1, "ACL", "SETUSER", "nobody", "on", ">a-long-secret")
    for words in ending(nodes) + lasting:
        skein(*words, "--addr", f"{nodes.address(9)},{nodes.address(1)}", *NO_RIGHTS, code=77)
    return {words[0] for words in lasting}


def main():
    with Nodes(0) as nodes:
        skein("trust", "key", nodes.path("key"))
        nodes.start(1, "--mqtt-port", nodes.port(8), "--signing-key", nodes.path("key"))
        nodes.create_space("l", "raft")
        for words in "LEDGER.APPEND l:book entry", "XADD news * n 1", "UPLINK CREATE far STREAM news":
            nodes.call(1, *words.split())
        nodes.call(1, "ACL", "SETUSER", "audited")
        wait_for("an anchor", lambda: subprocess.run([SKEIN, "audit", "anchor", nodes.path(1), "--ledger", "l:anchors", "--addr", nodes.address(1)],
                                                     capture_output=True, timeout=120).returncode == 0, 60)
        tried = dead_first(nodes)
        other_troubles(nodes)
        tried |= no_rights(nodes)
    verbs = re.findall(r"^  skein (?!help)([a-z]+) ", skein("help", "--all"), re.M)
    # trust asks all of its addresses at once. ca needs TLS, so logins-authority.py tries it.
    expect({verb for verb in verbs if "  --addr " in skein("help", verb)} - tried, {"trust", "ca"})


run(main)
