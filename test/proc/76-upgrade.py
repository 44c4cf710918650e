# all: builds the previous release
"""Two builds side by side in one cluster: each node in turn goes from the other build to this one, and back.

The other build is that of the latest earlier tag v*, or the skeind that SKEIN_OTHER names.
"""
import os
import shutil
import signal
import subprocess

from harness import ROOT, SKEIND, cannot_run, expect, run, wait_for
from nodes import Nodes


def previous_release():
    tags = shutil.which("git") and subprocess.run(
        ["git", "tag", "--list", "v[0-9]*", "--merged", "HEAD", "--no-contains", "HEAD", "--sort=-version:refname"],
        cwd=ROOT, capture_output=True, text=True).stdout.split()
    if not tags:
        cannot_run("there is no earlier release tag (v*) to upgrade from")
    folder = os.path.join(ROOT, f"build-{tags[0]}")
    os.makedirs(folder, exist_ok=True)
    subprocess.run(["tar", "-x"], cwd=folder, input=subprocess.check_output(["git", "archive", tags[0]], cwd=ROOT), check=True)
    subprocess.run(["script/build", "release", "skeind"], cwd=folder, check=True)
    return os.path.join(folder, "build", "skeind")


def write(site, wanted):
    """Enough for snapshots, so that a node that was away installs one from the other build."""
    for number in site.processes:
        for _ in range(16):
            i = b"%d" % len(wanted)
            site.pipeline(number, [("SET", i, i, "EX", 5000), ("HSET", "h", i, i), ("ZADD", "z", i + b".5", i),
                                   ("PFADD", b"p" + i, "a", "b"), ("SADD", "c:s", i), ("SET", b"o:" + i, i)])
            wanted.update({("GET", i): i, ("HGET", "h", i): i, ("ZSCORE", "z", i): i + b".5", ("PFCOUNT", b"p" + i): 2,
                           ("SISMEMBER", "c:s", i): 1, ("GET", b"o:" + i): i})


def main():
    other, wanted = os.environ.get("SKEIN_OTHER") or previous_release(), {}
    with Nodes(3, ["--snapshot-entries", 100, "--request-timeout", "20s"], program=other) as site:
        site.create_space("c", "crdt")
        site.create_space("o", "causal")
        for program in (SKEIND, other):
            for number in (1, 2, 3):
                expect(site.end(number, signal.SIGTERM), 0)
                write(site, wanted)
                site.start(number, program=program)
                write(site, wanted)
                for reader in (1, 2, 3):
                    wait_for(f"node {reader} has every write", lambda: site.pipeline(reader, list(wanted)) == list(wanted.values()), 60, 0.2)
                if program == SKEIND and number == 2:
                    expect(site.scrub(number)["different"], 0)


run(main)
