"""At a main site a copy keeps as much history as the site's own series, and has a value only while an uplink sends it."""
import time

from connectors import Machines
from harness import expect, run, wait_for
from nodes import Nodes, fields, skein

MINUTE, DAY, NOW = 60 * 1000, 24 * 3600 * 1000, int(time.time()) * 1000
YEAR = 365 * DAY


def connect(shop: Machines, office: Nodes, name: str, series: str) -> None:
    shop.skein("connector", "add", name, "uplink", "--series", series, "--site", "s7", "--to", f"redis://{office.address(1)}")
    wait_for("all is confirmed", lambda: fields(shop.call(1, "UPLINK", "INFO", name))["depth"] == 0, 90)


def exceptions_hold_for_copies(shop: Machines, office: Nodes) -> None:
    def give(*words: str) -> str:
        return skein("series", "downsample", *words, "--yes", "-p", office.port(1))

    def add(device: str) -> None:
        shop.call(1, "TS.ADD", f"t{{device={device}}}", NOW, 1, "LABELS", "__name__", "t", "device", device)
        wait_for("it has a policy", lambda: office.call(1, "EXISTS", f"s7/t{{device={device}}}") and kept(device), 90)

    def retention(key: str) -> int:
        info = office.call(1, "TS.INFO", key)
        return info[info.index("retentionTime") + 1]

    def kept(device: str) -> int:
        return retention(f"s7/t{{device={device}}}")

    def hours_kept(device: str) -> int:
        return retention(f"s7/t{{device={device}}}@avg:1h")
    connect(shop, office, "main", "t")
    give("*", "raw", "7d")
    for device in "abc":
        add(device)
    give('t{device=~"a|d"}', "raw", "10y")
    add("d")
    expect([kept(device) for device in "abcd"], [10 * YEAR, 7 * DAY, 7 * DAY, 10 * YEAR])
    give("*", "raw", "7d")
    expect(kept("a"), 10 * YEAR)

    # An exception takes nothing from a copy, and adds its buckets.
    give('t{device="b"}', "raw", "1d", "keep", "avg", "1h", "5y")
    expect((kept("b"), hours_kept("b")), (7 * DAY, 5 * YEAR))
    give('t{device="b"}', "raw", "1d", "keep", "avg", "1h", "1y")
    give("*", "raw", "7d")
    expect((kept("b"), hours_kept("b")), (7 * DAY, 5 * YEAR))
    give('t{device="b"}', "raw", "30d", "prune")
    expect((kept("b"), hours_kept("b")), (30 * DAY, 5 * YEAR))
    office.call(1, "TS.ALTER", "s7/t{device=c}", "RETENTION", 0)
    give('t{device="c"}', "raw", "1y")
    expect(kept("c"), 0)

    # Whoever names the branch has the last word.
    give('{site="s7"}', "raw", "2d")
    expect([kept(device) for device in "abcd"], [2 * DAY] * 4)
    shop.skein("connector", "remove", "main")


def a_narrower_uplink_ends_the_rest(shop: Machines, office: Nodes) -> None:
    def known_once_overdue(removed_at: int) -> set[str]:
        return {key for key in ("leak", "door") if "s7" in str(office.call(1, "TS.QUERY", key, "AT", removed_at + 15 * MINUTE + 500))}

    def replace(series: str) -> int:
        shop.skein("connector", "remove", "main")
        removed_at = int(time.time() * 1000)
        time.sleep(1)  # The new uplink is overdue that much later.
        connect(shop, office, "main", series)
        return removed_at
    for key in "leak", "door":
        shop.call(1, "TS.ADD", key, NOW - 60 * MINUTE, 0, "HOLD", "change", "LABELS", "__name__", key)
    connect(shop, office, "main", "all")
    expect(known_once_overdue(replace("door")), {"door"})
    expect(known_once_overdue(replace("all")), {"leak", "door"})


def main() -> None:
    with Machines(1) as shop, Nodes(1) as office:
        for site in shop, office:
            site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
        exceptions_hold_for_copies(shop, office)
        a_narrower_uplink_ends_the_rest(shop, office)


run(main)
