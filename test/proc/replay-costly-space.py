# all: restarts a node that has seconds of costly writes in its log
"""After a start, the default space takes readings, and a later space writes, while a program's space replays its costly writes."""
from harness import check, expect, run
from nodes import fields, Nodes


def applied(nodes):
    return fields(nodes.call(1, "SPACE", "INFO", "costly"))["applied"]


def main():
    with Nodes(1, ("--request-timeout", "60s")) as nodes:
        nodes.create_space("costly", "raft")
        nodes.create_space("later", "raft")
        nodes.call(1, "RPUSH", "costly:list", *range(5000))
        for _ in range(10):
            nodes.pipeline(1, [("SORT", "costly:list", "ALPHA", "STORE", "costly:sorted")] * 50)
        for prefix in "", "later:":
            nodes.pipeline(1, [("APPEND", f"{prefix}text{n % 100}", "x" * 1000) for n in range(2000)])  # several pieces
        before = applied(nodes)
        nodes.end(1)
        nodes.start(1)
        for write in ("TS.ADD", "air", "*", 20), ("SET", "later:key", 1):
            nodes.call(1, *write)
            after = applied(nodes)
            check(after < before, f"{write} waited for the costly space, which is at {after} of {before}")
        expect(nodes.pipeline(1, [("STRLEN", "text99"), ("STRLEN", "later:text99")]), [20_000, 20_000])
        expect(nodes.call(1, "LLEN", "costly:sorted"), 5000)


run(main)
