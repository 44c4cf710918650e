#!/usr/bin/python3
"""The simulator names termination, agreement and validity, and a planted bug violates each of them and no other."""
import os
import re
import subprocess

SIM = os.path.join(os.environ.get("SKEIN_BUILD", "build-verify"), "skein-sim")
HOLDS, VIOLATED, UNJUDGED = "holds", "violated", "not judged"


def expect(options, status, termination, agreement, validity):
    done = subprocess.run([SIM, "--jobs", "1", *options.split()], capture_output=True, text=True)
    found = re.findall(r"^(\w+): (holds|violated|not judged).*\((\d*)", done.stdout, re.M)
    wanted = [("termination", termination), ("agreement", agreement), ("validity", validity)]
    assert (done.returncode, [one[:2] for one in found]) == (status, wanted), f"{options}: {done.stdout[-1500:]}{done.stderr}"
    assert all(int(count) > 0 for _, verdict, count in found if verdict == HOLDS), found


for protocol in "raft", "paxos", "pbft":
    brief = f"--protocol {protocol} --preset synchronous,brief --workload register"
    calm = brief + " --seed 1"
    expect(calm, 0, HOLDS, HOLDS, HOLDS)
    expect(calm + " --plant deaf", 4, VIOLATED, UNJUDGED, UNJUDGED)
    # Paxos has no digests, and the order of a key's values is judged only if they are valid.
    expect(calm + " --plant forged-value", 5, HOLDS, UNJUDGED if protocol == "paxos" else HOLDS, VIOLATED)
    # In some of these runs a node is down when the faults end, and in others all are up.
    for seed in range(1, 9) if protocol != "paxos" else ():
        expect(f"{brief} --seed {seed} --plant stray-write", 5, UNJUDGED, VIOLATED, UNJUDGED)
expect("--protocol paxos --preset brief --workload append --seeds 1..50 --plant stale-read", 5, HOLDS, VIOLATED, HOLDS)
expect("--protocol crdt --preset brief --workload merge-register --seeds 1..2", 0, HOLDS, UNJUDGED, HOLDS)
expect("--preset asynchronous,brief --seed 1", 0, UNJUDGED, HOLDS, HOLDS)
