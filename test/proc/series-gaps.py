"""A value that a null has ended stays ended, by whichever way its series is copied, and into whichever kind of space."""
import json
import os
import subprocess

from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes, skein

T0, HOUR = 1710408600000, 3600000  # 14 March 2024, 09:30 UTC
READINGS = [5, None, 6, 7, None]
HOLDS = [value is not None for value in READINGS]
SPACES = {"": "default", "edge/": "edge"}


def tool(site, *words, text=None):
    return subprocess.run([SKEIN, "series", *words, "--addr", site.address(1)], input=text, capture_output=True, text=True, timeout=120)


def holds(site, key):
    """Whether the series has a value in each of those hours."""
    site.call(1, "TS.ALTER", key, "HOLD", "change", "LABELS", "__name__", "asked")
    query = "count(asked) or vector(0)"
    found = [site.call(1, "TS.QUERY", query, "AT", T0 + hour * HOUR + HOUR // 2) for hour in range(len(READINGS))]
    site.call(1, "TS.ALTER", key, "LABELS", "__name__", "done")
    return ["'1'" in str(reply) for reply in found]


def record(site, prefix):
    key, topic = f"{prefix}t_v{{id=a}}", f"{SPACES[prefix]}-probe"
    site.call(1, "MQTT", "LINK", f"{topic}/+", "SERIES", f"{prefix}t", "TIME", "ts", "LABELS", "id")
    for hour, value in enumerate(READINGS):
        site.call(1, "MQTT", "PUBLISH", f"{topic}/a", json.dumps({"ts": T0 + hour * HOUR, "v": value}))
        if not hour:
            wait_for("the series", lambda: site.call(1, "EXISTS", key))
            site.call(1, "TS.ALTER", key, "HOLD", "change")
    wait_for("both gaps", lambda: holds(site, key) == HOLDS)
    return key


def by_csv(site, key):
    plain, whole = tool(site, "export", key), tool(site, "export", key, "--gaps")
    expect([line.split(",")[1] for line in plain.stdout.splitlines()[1:]], ["5", "6", "7"])
    check("--gaps" in plain.stderr and not whole.stderr, (plain.stderr, whole.stderr))
    lines = tool(site, "export", key, "--gaps", "--json").stdout.splitlines()
    expect([json.loads(line)["value"] for line in lines], READINGS)
    for target in [prefix + "csv" for prefix in SPACES] + [key]:
        if target != key:
            site.call(1, "DEL", target)
        for _ in range(2):
            done = tool(site, "import", target, "-", text=whole.stdout)
            check(not done.returncode and not done.stderr.count("gap"), done.stderr)
            expect((target, holds(site, target)), (target, HOLDS))
        expect(tool(site, "export", target, "--gaps").stdout.splitlines()[1:], whole.stdout.splitlines()[1:])


def by_file(site, prefix, key):
    """Into the other space."""
    other, name = "" if prefix else "edge/", key[len(prefix):]
    file = site.path("keys.rdb")
    skein("export", file, "--space", SPACES[prefix], "--match", "t_v*", "--addr", site.address(1))
    site.call(1, "DEL", other + name)
    skein("import", file, "--space", SPACES[other], "--addr", site.address(1))
    expect(holds(site, other + name), HOLDS)


def by_dump(site, key):
    dump = site.call(1, "DUMP", key)
    site.call(1, "RESTORE", "restored", 0, dump)
    expect(holds(site, "restored"), HOLDS)
    # One whose deadline has passed leaves nothing to the next series of its name.
    site.call(1, "RESTORE", "expired", 1, dump, "ABSTTL")
    site.call(1, "TS.ADD", "expired", T0, 1)
    expect(holds(site, "expired"), [True] * len(HOLDS))


def column_of_only_a_gap(site):
    """It ends the value from an earlier file, and does not rename the other column's series."""
    for rows in f"{T0},1,20\n", f"{T0 + HOUR},gap,21\n":
        expect(tool(site, "import", "room", "-", text="time,door,heat\n" + rows).returncode, 0)
    expect(len(site.call(1, "TS.RANGE", "room_heat", "-", "+")), 2)
    expect(holds(site, "room_door"), [True] + [False] * (len(HOLDS) - 1))


def by_backup(site):
    skein("backup", site.path("site.backup"), "--addr", site.address(1))
    skein("restore", site.path("site.backup"), "--dir", site.path(2))
    site.end(1)
    os.rename(site.path(1), site.path("old"))
    os.rename(site.path(2), site.path(1))
    site.start(1)
    for prefix in SPACES:
        expect(holds(site, prefix + "csv"), HOLDS)


def many_and_close_gaps(site):
    """There are more than a page has, and the last ones begin with their samples."""
    rows = [f"{T0 + 10 * i},{'gap' if i % 2 else i}\n" for i in range(1200)]
    for prefix in SPACES:
        key = prefix + "many"
        half = len(rows) // 2
        for part in rows[half:], rows[:half]:
            expect(tool(site, "import", key, "-", text="time,v\n" + "".join(part)).returncode, 0)
        site.call(1, "TS.ALTER", key, "HOLD", "change")
        lines = tool(site, "export", key, "--gaps", "--json").stdout.splitlines()
        expect([(one["time"], one["value"]) for one in map(json.loads, lines)], [(T0 + 10 * i, None if i % 2 else i) for i in range(1200)])
    tool(site, "import", "close", "-", text=f"time,v\n{T0},1\n{T0},gap\n{T0 + 1},2\n{T0 + 1},gap\n")
    site.call(1, "TS.ALTER", "close", "HOLD", "change")
    expect([line.split(",")[1] for line in tool(site, "export", "close", "--gaps").stdout.splitlines()[1:]], ["1", "2", "gap"])


def main():
    with Nodes(1) as site:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
        site.call(1, "SPACE", "CREATE", "edge", "PREFIX", "edge/", "PROTOCOL", "crdt", "OPTION", "promql", "sensors")
        for prefix in SPACES:
            site.call(1, "DEL", prefix + "t_v{id=a}")
            key = record(site, prefix)
            if not prefix:
                by_dump(site, key)
            by_file(site, prefix, key)
            by_csv(site, key)
        column_of_only_a_gap(site)
        many_and_close_gaps(site)
        by_backup(site)


run(main)
