"""Queries that read more series than the leader has memory for: the greedy user's rules fail, and recover."""
from harness import check, expect, run, wait_for
from mqtt import Brokers
from nodes import fields

SERIES, RULES = 1000, 20
PADDING = "x" * 200  # with five such labels, the rules need a little more than they may have


def main():
    with Brokers(1, ("--node-memory-max", "128mb")) as nodes:
        nodes.wait_all_serve()

        def info(name):
            return fields(nodes.call(1, "RULE", "INFO", name))

        def failing():
            return [f"ann{n}" for n in range(RULES) if info(f"ann{n}")["state"] == b"failing"]

        nodes.call(1, *"ACL SETUSER ann on >word ~ann* +@read +@write +@connection +rule".split())
        labels = [word for name in "abcde" for word in (name, PADDING)]
        nodes.pipeline(1, [("TS.ADD", f"ann:{n}", "*", 1, "LABELS", "__name__", "t", "n", n, *labels) for n in range(SERIES)])
        nodes.call(1, "RULE", "CREATE", "own", "WHEN", "max(t) > 5", "EVERY", "1s", "TO", "events")
        with nodes.client(1, 60) as ann:
            ann.call("AUTH", "ann", "word")
            for n in range(RULES):
                expect(ann.call("RULE", "CREATE", f"ann{n}", "WHEN", "max(t) > 5", "EVERY", "1s", "TO", f"annevents{n}"), "OK")
        wait_for("a rule fails", failing, 60)
        name = failing()[0]
        check("node-memory-max" in str(info(name)), info(name))

        nodes.call(1, "TS.ADD", "ann:0", "*", 9)
        wait_for("the owner's rule fires", lambda: nodes.call(1, "XLEN", "events"), 60)
        expect(info("own")["state"], b"running")

        nodes.call(1, "CONFIG", "SET", "clients-memory-max", "32mb")
        wait_for("all recover", lambda: not failing(), 60)
        wait_for("all have fired once", lambda: all(nodes.call(1, "XLEN", f"annevents{n}") == 1 for n in range(RULES)), 60)


run(main)
