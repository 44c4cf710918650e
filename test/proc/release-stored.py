# all: starts a cluster of each release twice
"""The directories and the backup of every release open, and give the answers that the release gave. stored.py records them.
An argument chooses the release with that commit."""
import ast
import glob
import os
import re
import signal
import struct
import subprocess
import sys

import stored_alarms
import stored_house
import stored_site
from harness import ROOT, check, expect, figure, run, wait_for
from nodes import skein
from notified import Hook
from stored import ALONE, PARTS, Site, serves

# Where a file of this version names its own inode and birth time (src/store/identity.c). Version 1 does not.
OWN_FILE_AT = {("identity", 2): 40, ("identity", 3): 40, ("identity", 4): 45, ("boot", 2): 20}


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def make_original(path):
    """An unpacked directory would count as a copy, and be refilled from its peers. An upgrade finds the original."""
    with open(path, "r+b") as file:
        data = bytearray(file.read()[:-4])
        at = OWN_FILE_AT.get((os.path.basename(path), data[8]))
        if at:
            inode, born = subprocess.check_output(["stat", "-c", "%i %.9W", path], text=True).split()
            struct.pack_into("<QQ", data, at, int(inode), int(re.sub(r"\D", "", born)))
            file.seek(0)
            file.write(data + struct.pack("<I", crc32c(data)))


def compare(site, number, questions, answers):
    differences = site.differences(number, questions, answers)
    check(not differences, "\n".join(differences))


def run_cluster(site, kept, count):
    """Every node gives the old answers and takes new writes, and the replicas are equal."""
    for number in kept["nodes"]:
        site.start(number)
    for number in kept["nodes"]:
        compare(site, number, kept["questions"], kept["answers"])
    for prefix in kept["prefixes"]:
        site.call(1, "SET", prefix + "starts", count)
        for number in (number for number in kept["nodes"] if serves(number, prefix)):
            wait_for(f"node {number} has the write to {prefix}", lambda: site.call(number, "GET", prefix + "starts") == b"%d" % count, 60)
    check(not any("trouble=refilling" in site.log(number) for number in kept["nodes"]), "a node has lost records")
    scrubbed = site.scrub(1)
    check(scrubbed["equal"] and not scrubbed["different"], f"the replicas differ: {scrubbed}")


def resume(site, kept, number):
    for part in PARTS if "site" in kept else ():
        stored_site.resume(site, number, part, number == ALONE)
    if "level" in kept:
        with Hook(port=stored_alarms.hook_port(site)) as hook:
            stored_alarms.resume(site, hook, number, PARTS, number == ALONE)


def release_orders(site, kept):
    """Twins and rollouts of a backup wait for this, which raises the level to 5, and says so."""
    before = site.call(ALONE, "NODE", "LEVEL")[1]
    check(before <= kept.get("level", 3), "the restore has raised the level")
    said = skein("device", "release", "--addr", site.address(ALONE))
    after = 5 if "site" in kept else before  # without devices, nothing waits
    expect(re.findall(r"level has risen from (\d) to (\d)", said), [(str(before), "5")] if before < after else [])
    expect(site.call(ALONE, "NODE", "LEVEL")[1], after)
    for part in PARTS if "site" in kept else ():
        stored_site.resume_twin(site, ALONE, part)
        if "level" in kept:
            stored_alarms.resume_rollout(site, ALONE, part)


def stop(site):
    for number in list(site.processes):
        expect(site.end(number, signal.SIGTERM), 0)


def open_encrypted(site, kept):
    """It has the default space, with its history."""
    stop(site)
    skein("restore", site.path("encrypted"), "--dir", site.path(ALONE), "--force", "--passphrase-file", site.path("passphrase"))
    site.start(ALONE)
    pairs = [(question, answer) for question, answer in zip(kept["questions"], kept["restored"])
             if question[0] in ("TS.RANGE", "ALARM") and ":" not in question[1].partition("@")[0]]
    check(len(pairs) > 20, "there is nothing to ask")
    compare(site, ALONE, *map(list, zip(*pairs)))


def open_packs(site, kept):
    """They have all that the single file has, but another connector, with its login."""
    stop(site)
    site.restore("packs", "--force", "--passphrase-file", site.path("passphrase"))
    pairs = [pair for pair in zip(kept["questions"], kept["restored"]) if pair[0][0] not in ("CONNECTOR", "ACL")]
    compare(site, ALONE, *map(list, zip(*pairs)))
    expect(site.call(ALONE, "NODE", "LEVEL")[1], kept["level"])


def open_release(path):
    with Site() as site:
        for archive in glob.glob(os.path.join(os.path.dirname(path), os.path.basename(path).replace("release", "*"))):
            subprocess.run(["tar", "-xf", archive, "--no-same-owner"], cwd=site.folder, check=True)
        with open(site.path("answers")) as file:
            kept = ast.literal_eval(file.read())
        has_house = kept.get("level", 3) >= 5
        site.recorded_at = os.path.getmtime(site.path("answers"))
        for number in kept["nodes"]:
            make_original(site.path(number, "identity"))
            make_original(site.path(number, "boot"))
        run_cluster(site, kept, 1)
        for action in "show", "remove":
            skein("connector", action, "none", "--addr", site.address(1), code=1)
        check(site.call(1, "NODE", "LEVEL")[1] <= kept.get("level", 3), "a look at the connectors has raised the level")
        site.call(1, "NODE", "LEVEL", "RAISE")  # the second start replays the old log at the new level
        stop(site)
        run_cluster(site, kept, 2)
        resume(site, kept, 2)
        if has_house:
            stored_house.resume(site, 2, PARTS)
        stop(site)
        if "restored" in kept:
            site.restore()
            compare(site, ALONE, kept["questions"], kept["restored"])
            resume(site, kept, ALONE)  # at the level of its release
            release_orders(site, kept)
        if has_house:
            stored_house.resume(site, ALONE, PARTS)
            open_packs(site, kept)
        if "level" in kept:
            open_encrypted(site, kept)
        figure(os.path.basename(path), f"{len(kept['answers'])} answers on each of {len(kept['nodes'])} nodes")


def main():
    releases = sorted(glob.glob(os.path.join(ROOT, "test", "golden", "release-*.tar.xz")))
    check(len(releases) >= 5, "a release's directories are missing")
    for path in releases:
        if all(commit in path for commit in sys.argv[1:]):
            open_release(path)


run(main)
