# all: builds release 0.3.0
# needs: release
"""Rules that release 0.3.0 has made give the same entries and messages after an upgrade, at level 3 and at the newest.
SKEIN_OTHER names a skeind of that release.
"""
import os
import signal

from harness import SKEIND, check, expect, run, wait_for
from nodes import Nodes, fields
from upgrade import LEVEL, build_release

RELEASE = "4e512195aa8c3dad0b8bb7d397f4d44352d8b907"
RULES = {"hot": "ABOVE 90 CLEAR 85 PUBLISH told/{room}", "cold": "BELOW 20 TO cold", "mean": "WINDOW 3000 EVERY 1000 AGGREGATION avg ABOVE 60 TO mean",
         "sums": "WINDOW 2000 AGGREGATION sum TO sums"}
STREAMS = "alarms", "cold", "mean", "sums", "told"
BEFORE, AFTER = (50, 95, 99), (88, 80, 10, 15, 91.5, 100, 30, 30, 30, 30)


def feed(node, first, values):
    for index, value in enumerate(values, first):
        node.call(1, "TS.ADD", "oven", 1700000000000 + 1000 * index, value, "LABELS", "kind", "oven", "room", "hall")


def entries(node):
    """Without their ids, which are times."""
    return {stream: [entry[1] for entry in node.call(1, "XRANGE", stream, "-", "+")] for stream in STREAMS}


def story(old, program, level, is_whole):
    with Nodes(1, program=old) as node:
        node.call(1, "MQTT", "LINK", "told/+", "STREAM", "told", "MAXLEN", 100)
        for name, words in RULES.items():
            node.call(1, "RULE", "CREATE", name, "SERIES", "FILTER", "kind=oven", *words.split())
        feed(node, 0, BEFORE)
        wait_for("it is firing, and has said so", lambda: entries(node)["told"], 60)
        node.end(1, signal.SIGTERM)
        node.start(1, program=program)
        if level == LEVEL:
            node.call(1, "NODE", "LEVEL", "RAISE")
        feed(node, len(BEFORE), AFTER)
        wait_for("all entries are there", lambda: is_whole(entries(node)), 60)
        expect(fields(node.call(1, "NODE", "LEVEL"))["level"], level)
        expect([fields(rule)["name"].decode() for rule in node.call(1, "RULE", "LIST")], sorted(RULES))  # and none of its own
        return entries(node)


def main():
    old = os.environ.get("SKEIN_OTHER") or build_release(RELEASE)
    counts = {"alarms": 4, "cold": 2, "mean": 4, "sums": 6, "told": 4}

    def is_whole(found):
        return all(len(found[stream]) >= count for stream, count in counts.items())
    wanted = story(old, old, 3, is_whole)
    check(all(len(entry) == 10 for entry in wanted["alarms"]), wanted)
    for level in 3, LEVEL:
        expect(story(old, SKEIND, level, is_whole), wanted)


run(main)
