#!/usr/bin/python3
"""`script/sim fresh` counts its runs, and prints for each failure a command that repeats it. Here its seeds are fixed."""
import os
import re
import subprocess
import tempfile
from pathlib import Path

BUILD = os.path.abspath(os.environ.get("SKEIN_BUILD", "build-verify"))


def fresh(build, only, *words):
    done = subprocess.run(["script/sim", "fresh", "--build", build, "--first", "1", "--only", only, *words], capture_output=True, text=True)
    rows = re.findall(r"^(\w+) +(\d+) +(\d+) +[\d.]+$", done.stdout, re.M)
    return done.returncode, {name: (int(runs), int(failed)) for name, runs, failed in rows}, done.stdout


status, counts, output = fresh(BUILD, "(raft|pbft) drawn, (churn|byzantine)|chain drawn", "--count", "4", "--jobs", "2")
assert (status, counts) == (0, {"raft": (1, 0), "pbft": (1, 0), "chain": (2, 0), "all": (4, 0)}), output
status, counts, output = fresh(BUILD, "chain", "--minutes", "1e-9", "--jobs", "1")
assert (status, counts["all"]) == (0, (1, 0)), output
assert fresh(BUILD, "paxos site", "--count", "1")[0] == 2

with tempfile.TemporaryDirectory() as folder:
    planted = Path(folder, "skein-sim")
    planted.write_text(f'#!/bin/sh\nexec "{BUILD}/skein-sim" --preset brief --plant forged-value "$@"\n')
    planted.chmod(0o755)
    status, counts, output = fresh(folder, "raft register", "--count", "2")
    replays = re.findall(r"replay: (.*)", output)
    assert (status, counts["all"], len(set(replays))) == (1, (2, 2), 2), output
    assert subprocess.run(replays[0].split(), stdout=subprocess.DEVNULL).returncode == 5

    # Each of two subjects gets odd and even seeds.
    _, _, output = fresh(folder, "^(raft|paxos) register$", "--count", "6")
    runs = re.findall(r"^(\w+) register: \w+ seed (\d+)", output, re.M)
    assert len({(name, int(seed) % 2) for name, seed in runs}) == 4, output

    # This simulator fails every run at once, so each command is printed.
    planted.write_text(f'#!/bin/sh\ncase "$*" in *--seeds*) exit 5 ;; esac\nexec "{BUILD}/skein-sim" "$@"\n')
    _, _, output = fresh(folder, "pbft any|crdt any", "--count", "300")
    drawn = re.findall(r"replay: \S+ --protocol (\w+) --preset (\S+)(?: --nodes (\d))? --seeds", output)
    assert len(drawn) == 300, output
    assert {nodes for protocol, _, nodes in drawn if protocol == "crdt"} == {"", "2", "3", "4", "5", "7"}, output
    assert {nodes for protocol, _, nodes in drawn if protocol == "pbft"} == {"4", "5", "7"}, output
    presets = {preset for protocol, preset, _ in drawn if protocol == "crdt"}
    assert {"asynchronous", "relays", "short"} <= presets and not {"witness", "byzantine"} & presets, output
