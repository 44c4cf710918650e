"""`skein site init` gives a bare cluster the site that `skein playground --site` makes, and leaves one that has a link alone."""
import os
import re
from concurrent.futures import ThreadPoolExecutor, wait

from harness import Playground, check, expect, free_port, run, wait_for
from nodes import Nodes, skein


def definition(ground):
    """Without the size of the history, which follows the free room."""
    return [re.sub(r"history-max \S+", "", line) for line in skein("site", "export", "-p", ground.port(1)).splitlines() if line.startswith("skein ")]


def devices_wait_for_the_link():
    """The image's entry point keeps this mark until it has run the command."""
    with ThreadPoolExecutor() as pool, Nodes(0) as site:
        os.mkdir(site.path(1))
        mark, port = site.path(1, "new-site"), free_port()
        open(mark, "w").close()
        site.start(1, "--mqtt-port", port)
        site.call(1, "SET", "k", "v")
        reading = pool.submit(skein, "pub", "devices/freezer/state", '{"temperature": -18}', "-p", port)
        wait([reading], 1)  # the chance to come too early
        skein("site", "init", "--addr", site.address(1))
        os.remove(mark)
        reading.result()
        wait_for("the reading is stored", lambda: "temperature" in skein("series", "list", "--addr", site.address(1)))


def main():
    devices_wait_for_the_link()
    with Playground(nodes=1, bare=False) as ground:
        wanted = definition(ground)
    for words in "link add 'devices/+/#'", "rule add health", "rule add lost-devices", "promql sensors":
        check(any(words in line for line in wanted), f"{wanted} lacks {words}")
    with Playground(nodes=1) as ground:
        port = "-p", ground.port(1)
        # Scripts for earlier releases count a playground's keys, and add links and rules of their own.
        expect([line for line in definition(ground) if re.search("link add|rule add|protect-site", line)], [])
        skein("call", "RULE", "CREATE", "health", "HEALTH", "REMIND", "4h", *port)  # as an interrupted run leaves it
        skein("site", "init", *port)
        expect(definition(ground), wanted)
        skein("rule", "remove", "lost-devices", *port)
        check("nothing was changed" in skein("site", "init", *port), "it changes a site that is in use")
        check("lost-devices" not in skein("rule", "list", *port), "the rule is back")


run(main)
