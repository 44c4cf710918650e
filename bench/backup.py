"""script/bench backup: what a first backup and each day's send, for 1,200 series that gain 6.9 MB a day, which is 10 GB in four years."""
import argparse
import os
import pathlib
import random
import shutil

from backups import saved
from connectors import Machines
from harness import expect
from history_files import BATCH, shifted
from nodes import skein

DAY_SAMPLES = 720  # of eight random bytes


def add_days(site: Machines, keys: list[str], first: int, count: int) -> None:
    """As TS.INGEST, with ten bytes for each sample (src/site/series/format/batch.h). Samples are a millisecond apart."""
    samples = count * DAY_SAMPLES
    for at in range(0, len(keys), 20):
        commands = []
        for key in keys[at:at + 20]:
            packed = bytearray(random.Random(f"{key} {first}").randbytes(10 * samples))
            packed[0::10], packed[1::10] = b"\x02" * samples, b"\x07" * samples
            packed[9::10] = packed[9::10].replace(b"\x7f", b"\x01").replace(b"\xff", b"\x01")  # finite
            commands.append(("TS.INGEST", key, shifted(bytes(3) + packed, first * (DAY_SAMPLES // BATCH + 1))))
        site.pipeline(1, commands)


def megabytes(folder: str) -> str:
    return f"{sum(path.stat().st_size for path in pathlib.Path(folder).rglob('*')) / 1e6:.1f}"


def main(words: list[str]) -> None:
    parser = argparse.ArgumentParser(prog="script/bench backup", description=__doc__)
    parser.add_argument("--series", type=int, default=1200)
    parser.add_argument("--weeks", type=int, default=3, help="of history before the first backup")
    parser.add_argument("--backups", type=int, default=5)
    flags = parser.parse_args(words)
    keys = [f"sensor{i}" for i in range(flags.series)]
    with Machines(1) as site:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "20gb")
        for week in range(flags.weeks):
            add_days(site, keys, 7 * week, 7)
        vault, passphrase = site.path("vault"), ("--passphrase-file", site.write("passphrase", "sesame"))
        os.mkdir(vault)
        print("| backup | its size, MB | sent | fetched | stored |\n|---|---|---|---|---|")
        for number in range(1, flags.backups + 1):
            add_days(site, keys, 7 * flags.weeks + number, 1)
            for path in pathlib.Path(vault).glob("*.backup"):  # so the next is due
                path.rename(str(path).rpartition("-")[0] + "-20200101T000000Z.backup")
            site.skein("connector", "add", "daily", "backup", "--to", vault, *passphrase, "--node", 1, "--keep", "all", "--replace")
            print(f"| {number} |", *(f"{count / 1e6:.1f} |" for count in saved(site, "daily", number)), megabytes(vault), "|")
        dumps = [("DUMP", key) for key in keys[::100]]
        before = site.pipeline(1, dumps)
        site.kill(1)
        shutil.rmtree(site.path(1))
        skein("restore", vault, "--dir", site.path(1), *passphrase)
        print(f"The restored directory has {megabytes(site.path(1))} MB.")
        site.start(1)
        expect(site.pipeline(1, dumps) == before, True)
