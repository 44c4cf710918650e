"""script/bench tables [SECTION...]: every part in a short form, and then the README's figures from their tables."""
import argparse
import os
import re
import subprocess
import sys
import time

from harness import ROOT
from measure import DOCUMENT, say, table, write_section

# The last counts bytes and wake-ups, and needs no quiet machine.
SECTIONS = {
    "compare": "compare --brief --rounds 10 --seconds 1",
    "failover": "failover --kills 20 --freezes 6 --starts 3",
    "mqtt": "mqtt --rounds 5 --seconds 1 --warm-up 0",
    "storm": "storm --rounds 1",
    "journey": "journey",
    "series": "series --rounds 1",
    "memory": "memory --rounds 2 --seconds 0.8",
    "alarm": "alarm",
    "wear": "wear --short",
    "promql": "promql",
    "modbus": "modbus",
    "slow": "slow --rounds 6 --seconds 2",
    "distant-spaces": "spaces --round-trip 50 --seconds 0.3",
    "flash": "flash --seconds 1 --idle-seconds 10",
    "idle-spaces": "spaces --idle --seconds 8",
}


def cells(page: str, section: str, row: str) -> list[str]:
    """Of the section's first row that begins with this text."""
    text = re.findall(rf"<!-- {section}: written by.*?<!-- end of {section} -->", page, re.S)[0]
    return next(line for line in text.splitlines() if line.startswith(f"| {row}")).strip("| ").split(" | ")


def figures(page: str) -> str:
    ratio, _, interval = cells(page, "journey", "readings stored a second")[1].partition(" ")
    with_option, without = (cells(page, "wear", f"GB a day and node: an ordinary site | {option}")[2].split()[0] for option in ("5s", "off"))
    return str(table(["measure", "result"], [
        ["readings a second, from a device's MQTT into history on three disks",
         f"{cells(page, 'journey', 'Skein, three nodes')[1]}, which is {ratio} times one Mosquitto with one InfluxDB {interval}"],
        ["flash written by a site of 200 devices, a day and machine", f"{without} GB, or {with_option} GB with `sync-every`"],
        ["memory of a node with 500 devices and 5,000 series", cells(page, "memory", "the largest of three nodes")[1].split(";")[0]],
        ["from the leader's end to the next stored write",
         f"{cells(page, 'failover', 'leader killed')[1]} ms if it is killed, {cells(page, 'failover', 'leader frozen')[1]} ms if it falls silent"]]))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench tables", description=__doc__)
    parser.add_argument("sections", nargs="*", metavar="SECTION", help="of " + ", ".join(SECTIONS))
    parser.add_argument("--timed", action="store_true", help="only those that need a quiet machine")
    parser.add_argument("--dir", help="where the servers' directories go")
    parser.add_argument("--dry", action="store_true", help="print, and write nothing")
    arguments = parser.parse_args(words)
    if not set(arguments.sections) <= set(SECTIONS):
        parser.error("there is no such section")
    flags = ["--dry"] * arguments.dry + (["--dir", arguments.dir] if arguments.dir else [])
    failed = []
    for name in arguments.sections or list(SECTIONS)[:-1 if arguments.timed else None]:
        began = time.monotonic()
        if subprocess.run([sys.executable, os.path.join(ROOT, "script", "bench"), *SECTIONS[name].split(), *flags]).returncode:
            failed.append(name)
        say(f"{name}: {time.monotonic() - began:.0f} s")
        with open(DOCUMENT, encoding="utf-8") as file:
            text = figures(file.read())
        if not arguments.dry:
            write_section("figures", text, os.path.join(ROOT, "README.md"))
    if failed:
        say("not written; to repeat: script/bench tables " + " ".join(failed))
    return 1 if failed else 0
