"""Who drops a space by force is told which nodes have not answered, and what follows."""
from harness import check, expect, run, wait_for
from nodes import Nodes, skein

WARNING = "nodes 4, 5, which are away, still answer for its keys. A node that runs cut off accepts writes"


def main():
    with Nodes(5) as site:
        site.create_space("hall", "crdt")
        site.end(4)
        site.end(5)
        first = site.call(1, "SPACE", "DROP", "hall", "FORCE")
        check(first.startswith("OK, but node 4 is away") and first.endswith("switch it off"), first)
        wait_for("the list names both", lambda: WARNING in skein("space", "list", "-p", site.port(1)))
        refusal = skein("space", "remove", "hall", "-p", site.port(1), code=1)
        check(WARNING in refusal, refusal)  # while there is still time to switch them off
        said = skein("space", "remove", "hall", "force", "-p", site.port(1))
        check(WARNING in said, said)
        expect([line for line in said.splitlines() if WARNING not in line], ["OK"])
        wait_for("the log has it", lambda: WARNING in site.log(1))


run(main)
