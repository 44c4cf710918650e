# all: waits out a partition
"""skein playground tour prints the README's table, and its verdicts are those of skein check on the histories that it keeps."""
import os
import signal
import subprocess
import tempfile

from harness import SKEIN, check, expect, free_base, run
from readme import block


def rows_of(text):
    headings, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in text.splitlines() if line.startswith("|"))
    return [dict(zip(headings, row, strict=True)) for row in rows]


def without_races(row):
    """As the README says: a write that is not acknowledged is refused or unknown, and only an unknown one may land late."""
    if row["4 writes 2"] == "unknown" and row["healed"] in ("2", "3"):
        return row | {"4 writes 2": "refused", "healed": "3"}
    return row


def skein(*words):
    return subprocess.run([SKEIN, *words], capture_output=True, text=True, timeout=400)


def interrupted(folder, tour):
    with subprocess.Popen([SKEIN, *tour], stdout=subprocess.PIPE, text=True, env={**os.environ, "TMPDIR": folder}) as process:
        process.stdout.readline()
        process.send_signal(signal.SIGINT)
        check("|" not in process.stdout.read(), "an interrupted tour prints a table")
    expect((process.returncode, os.listdir(folder)), (130, []))


def main():
    tour = "playground", "tour", "--base-port", str(free_base(4))
    with tempfile.TemporaryDirectory(prefix="skein-test.") as folder:
        interrupted(folder, tour)
        done = skein(*tour, "--dir", folder)
        print(done.stdout)
        expect((done.returncode, done.stderr), (0, ""))
        rows = rows_of(done.stdout)
        expect(list(map(without_races, rows)), list(map(without_races, rows_of(block("tour")))))
        check("causal  shows no answer and no question\n  crdt    shows the answer and no question" in done.stdout, "the second scene differs")
        for row in rows:
            for consistency in "linearizable", "causal", "convergence":
                said = skein("check", "--model", "register", "--consistency", consistency, f"{folder}/{row['protocol'].split(',')[0]}.json").stdout
                expect(said.split()[1], row[consistency])
        for wrong in ("--dir", folder), ("--nodes", "3"), ("--direct",), ("raft",):
            expect(skein(*tour, *wrong).returncode, 64)


run(main)
