"""Without a majority, the status shows which survivor of a power cut is ahead."""
import re

from harness import check, run, wait_for
from nodes import Nodes, skein


def main() -> None:
    with Nodes(4) as site:
        def ends() -> list[int]:
            return [int(one) for one in re.findall(r"ends at position (\d+)", skein("status", "--addr", site.address(2)))]

        site.call(1, "SET", "reading", 0)
        site.end(1)
        for value in range(20):
            site.call(2, "SET", "reading", value)
        check(not ends(), "it has a leader")
        for number in 2, 3, 4:
            site.end(number)
        for number in 1, 2:
            site.start(number)
        site.call(2, "PING")
        behind, ahead = wait_for("both answer", ends)
        check(ahead >= behind + 20, (behind, ahead))


run(main)
