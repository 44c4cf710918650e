# all: builds release 0.5.0
"""A site of release 0.5.0 gets all of an exported series but its gaps, and the import says so."""
import subprocess
import time

from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes, skein
from upgrade import programs_of_0_5

HOUR = 3600000


def main():
    with Nodes(1) as site, Nodes(1, program=programs_of_0_5()[0]) as old:
        now = int(time.time() * 1000)
        rows = "".join(f"{now - hours * HOUR},{'gap' if hours == 5 else hours}\n" for hours in range(100, 0, -1))
        site.call(1, "TS.DOWNSAMPLE", "SET", "buckets", "RAW", "2d", "KEEP", "avg", "1h", "forever")
        old.call(1, "TS.DOWNSAMPLE", "SET", "other", "RAW", "2d", "KEEP", "avg", "1h", "forever")
        for key in "plain", "buckets":
            subprocess.run([SKEIN, "series", "import", key, "-", "--addr", site.address(1)], input=rows, text=True, check=True, timeout=120)
            site.call(1, "TS.ALTER", key, "HOLD", "change")
        site.call(1, "PEXPIRE", "plain", 24 * HOUR)
        wait_for("the buckets", lambda: len(site.call(1, "TS.RANGE", "buckets@avg:1h", "-", "+")) > 90)
        skein("export", site.path("keys.rdb"), "--addr", site.address(1))
        said = skein("import", site.path("keys.rdb"), "--addr", old.address(1))
        check(said.count("its gaps are left out") == 2 and "dump was refused" not in said, said)
        check(old.call(1, "PTTL", "plain") > 0, "the deadline is lost")
        for key in "plain", "buckets", "buckets@avg:1h":
            expect(old.call(1, "TS.RANGE", key, "-", "+"), site.call(1, "TS.RANGE", key, "-", "+"))


run(main)
