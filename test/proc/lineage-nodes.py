# all: builds several clusters
"""Real nodes meet their past: after a restore, a recovery and a replacement. sim/study/returns.c has the power cuts and images."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess

from harness import SKEIND, check, expect, run, wait_for
from nodes import Nodes, fields, skein


def info(site, number):
    return dict(line.split(":", 1) for line in site.call(number, "INFO", "skein").decode().splitlines() if ":" in line)


def await_standing(site, numbers, standing, trouble=""):
    def stands(number):
        facts = info(site, number)
        return facts["site_standing"] == standing and trouble in facts["troubles"]
    wait_for(f"{numbers} are {standing} {trouble}", lambda: all(map(stands, numbers)), 60, 0.1)


def fill(site):
    site.call(1, "SET", "k", "v")
    for number in (1, 2, 3):
        expect(site.call(number, "GET", "k"), b"v")


def only_a_restore_that_says_so_succeeds(site):
    """The new site has another address, so it must dial."""
    skein("backup", site.path("backup"), "--addr", site.address(1))
    site.call(1, "SET", "after", "the backup")
    skein("restore", site.path("backup"), "--dir", site.path(4))
    site.start(4)
    expect([info(site, 4)[name] for name in ("site_epoch", "site_ancestors")], ["1", ""])
    skein("restore", site.path("backup"), "--dir", site.path(5), "--succeed", "--rehearse", code=2)
    skein("restore", site.path("backup"), "--dir", site.path(5), "--succeed")
    site.start(5)
    await_standing(site, (1, 2, 3), "retired", "site_succeeded")
    await_standing(site, (4, 5), "present")
    expect(info(site, 5)["site_epoch"], "2")
    with site.client(2) as client:
        check("retired" in str(client.pipeline([("SET", "k", "lost")])[0]), "a retired node takes a write")
    site.end(2, signal.SIGTERM)
    skein("recover", "--dir", site.path(2), "--force", "--rehearse")
    site.start(2)
    expect(site.call(2, "GET", "k"), b"v")
    expect(info(site, 2)["site_epoch"], "1")


def a_restore_promises_only_what_holds(site):
    def restore(backup, number, *options):
        return subprocess.run([SKEIND, "restore", site.path(backup), "--dir", site.path(number), "--for-setup", *options],
                              capture_output=True, text=True, check=True).stdout

    skein("backup", site.path("three"), "--addr", site.address(1))
    plain = restore("three", 4)
    site.start(4)
    site.call(4, "SET", "k", "v")
    skein("backup", site.path("one"), "--addr", site.address(4))
    for said in plain, restore("one", 5), restore("one", 6, "--succeed"):
        check("will NOT retire" in said and "--succeed" not in said, said)
    said = restore("three", 7, "--succeed")
    check("this site retire" in said and "replace the CA" in said, said)
    said = restore("three", 8, "--rehearse")
    check("retire" not in said, said)


def a_write_without_a_leader_counts(site):
    site.call(1, "SPACE", "CREATE", "edge", "PROTOCOL", "crdt", "PREFIX", "edge:")
    site.call(1, "SET", "edge:k", "saved")
    site.call(1, "SET", "k", "later")
    expect(site.call(3, "GET", "k"), b"later")
    site.end(3, signal.SIGTERM)
    site.call(1, "SET", "edge:k", "only here")
    skein("recover", "--dir", site.path(3), "--force")
    site.start(3)
    await_standing(site, (1, 2, 3), "contested", "two_sites")


def restart_alone_after_a_recovery(site):
    skein("recover", "--dir", site.path(3), "--force")
    site.start(3)
    site.start(1)
    await_standing(site, (1,), "retired", "site_succeeded")


def a_lone_survivor_tells_of_newer_data(site):
    """It has no majority, so it never applies its log."""
    site.end(3)
    wait_for("a leader", lambda: site.spaces(1)["default"]["leader"] in (1, 2))
    site.call(1, "SET", "k", "newer")
    site.end(1)
    site.end(2)
    restart_alone_after_a_recovery(site)
    await_standing(site, (3,), "present", "retired_ahead")
    await_standing(site, (1,), "retired", "retired_ahead")
    site.end(1, signal.SIGTERM)
    skein("recover", "--dir", site.path(1), "--force", "--rehearse")
    site.start(1)
    expect(site.call(1, "GET", "k"), b"newer")


def one_without_newer_data_retires_quietly(site):
    for number in 1, 2, 3:
        site.end(number)
    restart_alone_after_a_recovery(site)
    wait_for("it has given up on a leader", lambda: fields(site.call(1, "NODE", "STATUS"))["uptime_ms"] > 12000, 60, 0.5)
    for number in 1, 3:
        check("retired_ahead" not in info(site, number)["troubles"], f"node {number} raises an alarm")


def a_recovered_copy_ends_no_site(site):
    site.end(3, signal.SIGTERM)
    shutil.copytree(site.path(3), site.path(4))
    with contextlib.suppress(FileNotFoundError):
        os.remove(site.path(4, "spaces"))  # so the recovery must find the level in the log
    site.start(3)
    skein("recover", "--dir", site.path(4), "--force")
    site.start(4)
    await_standing(site, (1, 2, 4), "contested", "two_sites")
    fill(site)


def a_replaced_card_stays_out(site):
    site.end(3)
    secret = os.urandom(16).hex()
    site.call(1, "NODE", "TOKEN", secret, "ID", 3, "REPLACES", 3)
    site.start(4, "--join", site.address(1), "--token", secret)
    site.call(4, "SET", "k", "v")
    site.end(4)
    site.start(3)
    await_standing(site, (3,), "retired", "disk_replaced")
    site.start(4)
    site.call(4, "SET", "k", "v")


def an_image_wins_no_tie() -> None:
    with Nodes(2, ("--two-node-tie-break", "yes")) as site:
        wait_for("level 6", lambda: all("older programs can no longer be members" in site.log(number) for number in (1, 2)), 60)
        site.call(1, "SET", "season", "spring")
        site.end(1, signal.SIGTERM)
        # As on a card, the files keep their inodes. By others the node would know a copy itself.
        contents = pathlib.Path(shutil.copytree(site.path(1), site.path("contents")))
        image = pathlib.Path(shutil.copytree(site.path(1), site.path("image"), copy_function=os.link))
        site.start(1)
        # Node 1 reports its run once that is on its disk, so before it answers the second write.
        for season in "summer", "autumn":
            site.call(2, "SET", "season", season)
        site.end(1, signal.SIGTERM)
        for path in filter(pathlib.Path.is_file, contents.rglob("*")):
            shutil.copy2(path, image / path.relative_to(contents))
        shutil.rmtree(site.path(1))
        image.rename(site.path(1))
        site.start(1)
        wait_for("the image knows what it is", lambda: "this directory is an outdated copy" in site.log(1), 60)


def main():
    an_image_wins_no_tie()
    for part in (only_a_restore_that_says_so_succeeds, a_restore_promises_only_what_holds, a_write_without_a_leader_counts,
                 a_lone_survivor_tells_of_newer_data, one_without_newer_data_retires_quietly,
                 a_recovered_copy_ends_no_site, a_replaced_card_stays_out):
        with Nodes() as site:
            fill(site)
            part(site)


run(main)
