"""Times that Skein gives to samples, while one node's clock is a year ahead, and after all have started in 1970."""
import time
import urllib.request

from faulty import FaultyBrokers
from harness import check, run, wait_for
from web import http_port

YEAR = 365 * 86400


def write_line(nodes, number, name):
    def written():
        try:
            return urllib.request.urlopen(f"http://127.0.0.1:{http_port(nodes, number)}/write", f"{name} v=1".encode(), 60).status == 204
        except OSError:
            return False
    wait_for("a line is written", written, 60, 0.1)


def expect_since(nodes, key, begin):
    at = nodes.call(1, "TS.GET", key)[0] / 1000
    check(begin - 5 < at < time.time() + 5, (key, at, begin))


def main():
    begin = time.time()
    with FaultyBrokers(3, ("--http-port", "0")) as nodes:
        nodes.create_space("merged", "crdt")
        nodes.controls[2].set_wall(YEAR)
        wait_for("node 2 doubts its clock", lambda: nodes.call(2, "TS.ADD", "merged:probe", "*", 1) and "clock is wrong" in nodes.log(2), 60)
        write_line(nodes, 2, "ahead")
        expect_since(nodes, "ahead_v", begin)

        for number in 1, 2, 3:
            nodes.end(number)
        for number in 1, 2, 3:
            nodes.controls[number].set_wall(-time.time() + 60)
            nodes.start(number)
        nodes.call(3, "PING")
        write_line(nodes, 3, "unset")
        expect_since(nodes, "unset_v", begin)
        nodes.call(1, "TS.ADD", "merged:unset", "*", 1)
        expect_since(nodes, "merged:unset", begin)


run(main)
