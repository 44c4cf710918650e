"""The dashboard's automatic port, 7381, gives way to a founder on the same machine whose peer port it is."""
import os
import subprocess
import sys

from harness import cannot_run, expect, run
from nodes import Nodes
from web import http_port


class Site(Nodes):
    """Node 1 has the default ports, and node 2 the peer port 7381."""

    def port(self, number):
        return 7279 + 100 * number

    def peer_port(self, number):
        return 7379 + number


def main():
    if sys.argv[1:] != ["inside"]:
        namespace = ["unshare", "-rn", "sh", "-c", 'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"', "-"]
        if subprocess.run(namespace + ["true"], capture_output=True).returncode:
            cannot_run("it needs user namespaces, and iproute2")
        os.execvp("unshare", namespace + [sys.executable, __file__, "inside"])
    with Site(3) as site:
        for number in 1, 2:
            site.call(number, "PING")  # It has written its identity by then.
        site.end(1)
        site.end(2)
        site.start(1)  # first, and with the founders that its directory remembers
        site.call(1, "PING")
        site.start(2, "--peers", site.peers)
        expect(site.call(2, "SET", "key", 1), "OK")
        expect(http_port(site, 1), 0)
    with Site(0) as site:
        site.start(1, "--node", 1, "--peers", "1@127.0.0.1:7380,2@127.0.0.2:7381")
        site.call(1, "PING")
        expect(http_port(site, 1), 7381)


run(main)
