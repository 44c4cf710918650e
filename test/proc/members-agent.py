"""What skein member replace does to the login of a dead node's agent (docs/programming/services.md)."""
import subprocess

from harness import SKEIN, ConnectionLost, RespError, check, expect, run, wait_for
from nodes import Nodes


def replace(nodes):
    words = [SKEIN, "member", "replace", "3", "--addr", nodes.address(1)]
    wait_for("a token", lambda: subprocess.run(words, capture_output=True, timeout=120).returncode == 0, 60, 0.2)
    return [line.decode() for line in nodes.call(1, "ACL", "LIST") if line.startswith(b"user agent:3 ")]


def is_served(client):
    try:
        return not isinstance(client.pipeline([("SERVICE", "LIST")])[0], RespError)
    except ConnectionLost:
        return False


def main():
    with Nodes() as nodes:
        nodes.call(1, "ACL", "SETUSER", "agent:3", "on", ">secret", "~service:*", "+service|list")
        nodes.end(3)
        with nodes.client(1, 60) as agent:  # it can outlive its node, and use another
            expect(agent.pipeline([("AUTH", "agent:3", "secret")]), ["OK"])
            wait_for("the agent is served", lambda: is_served(agent), 60)
            for _ in range(2):  # a token may expire
                [kept] = replace(nodes)
                check(" off " in kept and "#" not in kept and "~service:*" in kept, kept)
            wait_for("its connection ends", lambda: not is_served(agent), 10)

        nodes.call(1, "ACL", "SETUSER", "agent:3", "off", ">secret")  # the owner has switched it off
        expect(replace(nodes), [])


run(main)
