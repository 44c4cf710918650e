"""A node at a dead member's address goes on dialling, although calls that are meant for that member keep arriving."""
import socket

from harness import expect, run, wait_for
from nodes import Nodes


def main():
    with Nodes(3) as site:
        for number in 1, 2, 3:
            site.call(number, "SET", "key", number)
        for number in 3, 2, 1:
            site.end(number)
        with socket.create_server(("127.0.0.1", site.peer_port(1))) as listener:
            listener.settimeout(60)
            site.start(2, "--peer-port", site.peer_port(3))
            for _ in range(3):  # Node 2 then pauses for at least 2 s, while node 1 dials every second.
                listener.accept()[0].close()
        site.start(1)
        wait_for("the two elect a leader", lambda: site.spaces(1)["default"]["leader"], 30)
        expect(site.call(1, "GET", "key"), b"3")


run(main)
