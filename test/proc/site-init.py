"""`skein site init` gives a bare cluster the site that a new playground has, and leaves one that has a link alone."""
import re

from harness import Playground, check, expect, run
from nodes import skein


def definition(ground):
    """Without the size of the history, which follows the free room."""
    return [re.sub(r"history-max \S+", "", line) for line in skein("site", "export", "-p", ground.port(1)).splitlines() if line.startswith("skein ")]


def main():
    with Playground(nodes=1, bare=False) as ground:
        wanted = definition(ground)
    for words in "link add 'devices/+/#'", "rule add health", "rule add lost-devices", "promql sensors":
        check(any(words in line for line in wanted), f"{wanted} lacks {words}")
    with Playground(nodes=1) as ground:
        port = "-p", ground.port(1)
        skein("call", "RULE", "CREATE", "health", "HEALTH", "REMIND", "4h", *port)  # as an interrupted run leaves it
        skein("site", "init", *port)
        expect(definition(ground), wanted)
        skein("rule", "remove", "lost-devices", *port)
        check("nothing was changed" in skein("site", "init", *port), "it changes a site that is in use")
        check("lost-devices" not in skein("rule", "list", *port), "the rule is back")


run(main)
