"""script/bench tables [SECTION...]: every table of docs/reference/performance.md, and then the README's figures from their tables."""
import argparse
import os
import re
import subprocess
import sys
import time

from harness import ROOT
from measure import DOCUMENT, say, table, write_section

SECTIONS = {
    "compare": "compare --brief --rounds 10 --seconds 1",
    "failover": "failover --kills 20 --freezes 6 --starts 3",
    "mqtt": "mqtt --rounds 5 --seconds 1 --warm-up 0",
    "storm": "storm --rounds 3",
    "journey": "journey --rounds 10",
    "series": "series --rounds 3",
    "memory": "memory --rounds 2 --seconds 0.8",
    "alarm": "alarm",
    "address": "address",
    "wear": "wear --rounds 4 --seconds 2",
    "promql": "promql",
    "modbus": "modbus",
    "slow": "slow --rounds 6 --seconds 2",
    "distant-spaces": "spaces --round-trip 50 --seconds 0.3",
    "flash": "flash --seconds 1 --idle-seconds 10",
    "readings": "readings",
    "subscriber": "subscriber",
    "history": "history",
    "idle-spaces": "spaces --idle --seconds 8",
    "sizes": "sizes",
    "rules": "rules",
    "instructions": "instructions",
}
UNTIMED = ("idle-spaces", "sizes", "rules", "instructions")
BESIDE_FLASHMQ = ("mqtt", "wear")


def cells(page: str, section: str, row: str) -> list[str]:
    """Of the section's first row that begins with this text."""
    text = re.findall(rf"<!-- {section}: written by.*?<!-- end of {section} -->", page, re.S)[0]
    return next(line for line in text.splitlines() if line.startswith(f"| {row}")).strip("| ").split(" | ")


def figures(page: str) -> str:
    stored, sent = (cells(page, "journey", row)[1].split()[0] for row in ("readings stored a second", "readings a second, until"))
    ordinary = "GB a day and node: an ordinary site | "
    with_option, without = (float(cells(page, "wear", row)[2].split()[0]) for row in (ordinary + "5s", ordinary + "off"))
    at_rest, peak = re.findall(r"\d+ MiB", cells(page, "memory", "the largest of three nodes")[1])
    alarm_s, late_alarm_s = (int(cells(page, "alarm", row)[2].replace(",", "")) / 1000 for row in ("`GATHER 500`,", "`GATHER 500`;"))
    return str(table(["measure", "result"], [
        ["readings a second, from a device's MQTT into history on three disks, without TLS",
         f"{cells(page, 'journey', 'Skein, three nodes')[1]}, which is {stored} times one Mosquitto with one InfluxDB, "
         f"or {sent} times until an uplink has sent them on"],
        ["flash that a site of 200 devices writes, a day and machine",
         f"{without:.1f} GB, or {with_option:.1f} GB with `sync-every`"],
        ["memory of a site with 500 devices and 5,000 series",
         f"{at_rest} a node, or {peak} during an import; {cells(page, 'memory', 'the processes of')[1]} for its connectors"],
        ["from the leader's end to the next stored write",
         f"{cells(page, 'failover', 'leader killed')[1]} ms if it is killed, {cells(page, 'failover', 'leader frozen')[1]} ms if it falls silent"],
        ["from a reading to its alarm", f"{alarm_s:.1f} s, or {late_alarm_s:.1f} s if the leader and the alarms' sender have just been killed"]]))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench tables", description=__doc__)
    parser.add_argument("sections", nargs="*", metavar="SECTION", help="of " + ", ".join(SECTIONS))
    parser.add_argument("--timed", action="store_true", help="only those that need a quiet machine")
    parser.add_argument("--flashmq", metavar="PROGRAM", help="the path of FlashMQ; without it, mqtt loses that comparison and wear is only printed")
    parser.add_argument("--dir", help="where the servers' directories go")
    parser.add_argument("--dry", action="store_true", help="print, and write nothing")
    arguments = parser.parse_args(words)
    if not set(arguments.sections) <= set(SECTIONS):
        parser.error("there is no such section")
    flags = ["--dry"] * arguments.dry + (["--dir", arguments.dir] if arguments.dir else [])
    failed = []
    for name in arguments.sections or [name for name in SECTIONS if not (arguments.timed and name in UNTIMED)]:
        peer = ["--flashmq", arguments.flashmq] if arguments.flashmq and name in BESIDE_FLASHMQ else []
        began = time.monotonic()
        if subprocess.run([sys.executable, os.path.join(ROOT, "script", "bench"), *SECTIONS[name].split(), *flags, *peer]).returncode:
            failed.append(name)
        say(f"{name}: {time.monotonic() - began:.0f} s")
        with open(DOCUMENT, encoding="utf-8") as file:
            text = figures(file.read())
        if not arguments.dry:
            write_section("figures", text, os.path.join(ROOT, "README.md"))
    if failed:
        say("not written; to repeat: script/bench tables " + " ".join(failed))
    return 1 if failed else 0
