# all: copies data over a slow link
"""A second machine that dies while it fetches the data has no vote in any space, however small. Status names the way out."""
import contextlib
import os
import socket
import threading
import time

from harness import expect, run, wait_for
from nodes import Nodes, skein

PASSED_MAX = 1_500_000  # of 6 MB


def relay(listener, port, passed):
    def carry(source, sink):
        with contextlib.suppress(OSError), source, sink:
            while sum(passed) < PASSED_MAX and (data := source.recv(8192)):
                sink.sendall(data)
                passed.append(len(data))
                time.sleep(len(data) / 300e3)
    while sum(passed) < PASSED_MAX:
        near, far = listener.accept()[0], socket.socket()
        far.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        far.connect_ex(("127.0.0.1", port))
        for pair in (near, far), (far, near):
            threading.Thread(target=carry, args=pair, daemon=True).start()


def main():
    slow, passed = socket.create_server(("127.0.0.1", 0)), []
    with Nodes(0) as nodes:
        threading.Thread(target=relay, args=(slow, nodes.peer_port(1), passed), daemon=True).start()
        nodes.start(1, "--peer-advertise", f"127.0.0.1:{slow.getsockname()[1]}")
        nodes.pipeline(1, [("SET", f"bulk:{i}", os.urandom(20000)) for i in range(300)])
        nodes.create_space("small", "raft")
        at = "--addr", nodes.address(1)
        token = skein("member", "token", *at).strip()
        nodes.start(2, "--peer-advertise", "none", "--join", nodes.address(1), "--token", token)
        wait_for("it has a part of the data", lambda: sum(passed) >= PASSED_MAX, 120, 0.1)
        nodes.end(2)
        wait_for("status names the command", lambda: "sudo skein member remove 2" in " ".join(skein("status", *at).split()), 60, 0.2)
        skein("member", "remove", 2, *at)
        expect(nodes.call(1, "SET", "small:k", 1), "OK")


run(main)
