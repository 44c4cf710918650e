"""script/bench sizes: the memory of a series, of a sample and of an hourly bucket."""
import argparse
import math
import random
import shlex
import tempfile
import time

import readings
from harness import expect, memory_kib
from measure import common_flags, Directory, finish, machine, machine_text, table

MINUTE_MS, HOUR_MS, BATCH = 60_000, 3_600_000, 1000
DECIMALS = (1, 3, 6)


def series_bytes(site: readings.Brokers, count: int) -> float:
    pid = site.processes[1].pid
    before = memory_kib(pid)
    for first in range(0, count, BATCH):
        commands = [("TS.ADD", f"temperature{{device=sensor-{at:06},topic=state}}", 1, 20.5, "LABELS", "__name__", "temperature",
                     "device", f"sensor-{at:06}", "topic", "state") for at in range(first, min(count, first + BATCH))]
        expect(set(site.pipeline(1, commands)), {1})
    return float((memory_kib(pid) - before) * 1024 / count)


def filled_bytes(site: readings.Brokers, key: str, decimals: int, hours: int) -> int:
    noise, first_ms = random.Random(1), (int(time.time() * 1000) // HOUR_MS - hours) * HOUR_MS
    for hour in range(hours):
        samples = {first_ms + minute * MINUTE_MS: 20 + 3 * math.sin(minute / (24 * 60) * math.tau) + noise.gauss(0, 0.1)
                   for minute in range(60 * hour, 60 * hour + 60)}
        expect(site.pipeline(1, [("TS.ADD", key, at, f"{value:.{decimals}f}") for at, value in samples.items()]), list(samples))
    return int(site.call(1, "MEMORY", "USAGE", key))


def sample_and_bucket_bytes(site: readings.Brokers, decimals: int, hours: int) -> tuple[float, float]:
    """Of the same samples, without a policy and under one."""
    plain, kept = f"bare{decimals}", f"kept{decimals}"
    site.call(1, "TS.DOWNSAMPLE", "SET", kept, "KEEP", "avg", "1h", "forever")
    without, with_buckets = (filled_bytes(site, key, decimals, hours) for key in (plain, kept))
    return without / (60 * hours), (with_buckets - without) / hours


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench sizes", description=__doc__)
    parser.add_argument("--series", type=int, default=100_000)
    parser.add_argument("--days", type=int, default=30)
    common_flags(parser)
    arguments = parser.parse_args(words)
    with Directory(arguments.dir) as directory:
        facts, tempfile.tempdir = machine(directory, timed=False), directory
        with readings.tests_mqtt["Brokers"](1, tuple(shlex.split(arguments.settings))) as site:
            site.wait_all_serve()
            series = series_bytes(site, arguments.series)
            found = {decimals: sample_and_bucket_bytes(site, decimals, 24 * arguments.days) for decimals in DECIMALS}
    text = (f"{machine_text(facts)}. A node grows by {series:.0f} bytes for each of {arguments.series:,} series with one sample, a name and two labels. "
            f"The table is by `MEMORY USAGE`, for {arguments.days} days of a made-up temperature: a reading a minute, which swings by 3 degrees "
            "either way each day and has 0.1 of noise.\n\n"
            + table(["decimals", "bytes a sample", "bytes an hourly bucket"],
                    [[decimals, *(f"{size:.1f}" for size in sizes)] for decimals, sizes in found.items()]))
    return int(finish(arguments, "sizes", text, {"machine": facts, "series": series, "decimals": found}))
