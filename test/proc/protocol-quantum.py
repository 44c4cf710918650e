# all: it installs an npm package
"""skein-sim quantum: the published figures, runs against the exact chances, and the circuits in another simulator."""
import json
import os
import subprocess

from harness import BUILD, check, expect, run
from nodejs import node_folder


def study(*words, code=0):
    done = subprocess.run([os.path.join(BUILD, "skein-sim"), "quantum", *map(str, words)], capture_output=True, text=True, timeout=240)
    check(done.returncode == code, f"{words}: {done.returncode} {done.stderr}")
    return done.stdout


def table(*words):
    """Its rows. The seed is fixed, so the runs are the same every time."""
    _, lines, limits = study(*words).split("\n\n")
    check("does not show" in limits, limits)
    heading, *rows = (line.split() for line in lines.splitlines())
    found = {row[0]: {name: None if text == "-" else float(text) for name, text in zip(heading[1:], row[1:])} for row in rows}
    for name, row in found.items():
        check(row["published"] in (None, row["exact"]), f"{words} {name}: {row}")
        for source in "quantum", "classical":
            check(abs(row[source] - row["exact"]) <= 4 * row["error"], f"{words} {name}: {row}")
    return found


def figures():
    expect([(row["published"], row["least"]) for row in table("broadcast").values()], [(0.0153, 143), (0.0484, 246), (0.0496, 280)])
    table("broadcast", "--states", 20)  # where the liars' strategies are often undefined
    for flip, exact in (0.0001, 0.0426), (0.001, 0.2565):
        expect(table("broadcast", "--liar", "none", "--flip", flip, "--runs", 5000)["nobody"]["exact"], exact)
    expect(table("coin")["all-equal"]["quantum"], 1)
    expect(table("leader", "--nodes", 12)["one-leads"]["quantum"], 1)
    expect(table("coin", "--nodes", 3, "--flip", 0.1)["all-equal"]["exact"], 0.73)
    table("leader", "--flip", 0.2)
    for wrong in ("toss",), ("coin", "--nodes", 13), ("coin", "--states", 9), ("broadcast", "--flip", "nan"), ("broadcast", "--runs"):
        study(*wrong, code=2)


def state(*words):
    return {outcome: float(value) for outcome, value in map(str.split, study(*words, "--amplitudes").splitlines())}


def circuits():
    expect({outcome: round(value * 12 ** 0.5, 9) for outcome, value in state("broadcast").items()},
           {"0011": 2, "0101": -1, "0110": -1, "1001": -1, "1010": -1, "1100": 2})
    folder = node_folder("quantum")
    # The whole states read the same from both ends. Unfinished ones do not, and so check the order of the qubits.
    cases = [("broadcast",), ("coin",), ("leader",), ("leader", "--nodes", 8), ("broadcast", "--gates", 5), ("leader", "--gates", 9)]
    done = subprocess.run(["node", "amplitudes.cjs"], cwd=folder, input=json.dumps([study(*words, "--qasm") for words in cases]),
                          capture_output=True, text=True, timeout=240)
    check(done.returncode == 0, done.stderr)
    for words, theirs in zip(cases, json.loads(done.stdout), strict=True):
        ours = state(*words)
        theirs = {outcome.ljust(len(min(ours)), "0"): value for outcome, value in theirs.items()}  # it leaves out untouched qubits
        check(ours.keys() <= theirs.keys() and all(abs(complex(*theirs[outcome]) - ours.get(outcome, 0)) < 1e-12 for outcome in theirs),
              f"{words}: {ours} {theirs}")


def main():
    figures()
    circuits()


run(main)
