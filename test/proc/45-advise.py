# needs: release skein-sim
"""skein space advise: it measures a real cluster, and its figures and its choice follow from the links, disks and needs."""
import os
import re
import shutil
import subprocess

from harness import BUILD, SKEIN, check, expect, run, wait_for
from nodes import fields, Nodes, skein

COLUMNS = ("write", "write_p99", "read", "read_p99", "stale", "pause", "alone", "per_second", "bytes")


def simulate(flags, code=0):
    done = subprocess.run([os.path.join(BUILD, "skein-sim"), "advise", *flags.split()], capture_output=True, text=True, timeout=200)
    check(done.returncode == code, f"{flags}: exit {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout + done.stderr


def row(text, name):
    cells = re.search(rf"^{name}  +(.*)", text, re.M).group(1).split()
    return {column: float({"-": 0, "stuck": "inf"}.get(cell, cell)) for column, cell in zip(COLUMNS, cells)}


def choice(text):
    return re.search(r"^Choose: .* protocol (.*)", text, re.M).group(1)


def simulated():
    """These times are virtual."""
    text = simulate("--round-trip 50 --single-key --weights 0,0,1,0")
    raft, crdt = row(text, "raft"), row(text, "crdt")
    check(50 <= raft["write"] <= raft["write_p99"] <= 60 and 50 <= raft["read_p99"] <= 60, f"one round trip from any node: {text}")
    check(raft["stale"] == raft["alone"] == 0 and raft["pause"] > 150, text)
    check(crdt["write"] < 5 and crdt["stale"] >= 20 and crdt["alone"] == 3, text)
    expect(choice(text), "paxos")
    text = simulate("--round-trip 50 --sync 10 --single-key --staleness 1000 --allow-loss")
    check(row(text, "crdt")["write"] >= 7.5 and row(text, "raft reads session")["read"] < 1, text)
    check(choice(text).split()[0] in ("crdt", "causal") and "can be lost" in text, text)
    text = simulate("--numbers 2,5,7 --round-trip 50 --sync 9,5,1 --allow-loss --reads 0 --weights 0,0,0,1")
    expect(choice(text), "primary option replication async option nodes 7,5")
    text = simulate("--round-trip 1 --sync 1,1,30 --reads 0 --weights 9,0,1,9")  # two synchronous copies have the best score
    check(row(text, "primary sync 1,2")["pause"] == float("inf") and " sync" not in choice(text), f"it chose one that is stuck: {text}")
    text = simulate("--round-trip 0.2 --sync 1")
    check(row(text, "primary async 1,2")["read_p99"] < 5, f"reads at a backup wait for the next batch: {text}")
    for flags in ("--reads 101", "--reads nan", "--sync 1,2", "--weights 0", "--value", "--fast"):
        check(flags.split()[0] in simulate(flags, code=2), flags)


def watched(nodes):
    """Beside this copy of skein, a stand-in for the simulator chooses by the share of reads alone."""
    program = shutil.copy(SKEIN, nodes.folder)
    with open(nodes.path("skein-sim"), "w") as script:
        script.write('#!/bin/sh\ncase "$*" in *"--reads 100"*) c=readers;; *) c=anybody;; esac\nprintf "\\nChoose: for %s\\n" $c\n')
    os.chmod(script.name, 0o755)

    def printed(part):
        nodes.pipeline(2, [("GET", "k")] * 20)
        with open(nodes.path("advice")) as file:
            text = file.read()
        return part in text and text
    with open(nodes.path("advice"), "w") as out:
        watcher = subprocess.Popen([program, "space", "advise", "--watch", "--addr", nodes.address(1)], stdout=out)
    try:
        text = wait_for("the advice follows the load", lambda: printed("for readers"), 120, 0.2)
        expect(re.findall("Nothing is changed|has changed|Choose.*", text),
               ["Nothing is changed", "Choose: for anybody", "has changed", "Choose: for readers"])
    finally:
        watcher.kill()
        watcher.wait()


def main():
    simulated()
    with Nodes() as nodes:
        for number in nodes.processes:
            nodes.call(number, "SET", "k", "v")
        text = skein("space", "advise", "--addr", nodes.address(2), "--weights", "0,1,0,0")
        check(re.search(r"--nodes 3 --numbers 1,2,3 --round-trip ([\d.]+,){2}[\d.]+ --sync ([\d.]+,){2}[\d.]+ --weights 0,1,0,0", text), text)
        expect(choice(text), "raft")
        for protocol in map(fields, nodes.call(1, "SPACE", "PROTOCOLS")):
            check(protocol["name"].decode() in text, f"{protocol} is missing: {text}")
        skein("space", "list", "--addr", nodes.address(1), "--reads", "5", code=64)
        watched(nodes)
        nodes.end(3)
        wait_for("node 3 is missed", lambda: not fields(nodes.call(1, "NODE", "LIST")[2])["linked"])
        check("node 3" in skein("space", "advise", "--addr", nodes.address(1), code=75), "the missing node is named")


run(main)
