# all: several slow key derivations
"""A scheduled backup has the spaces that lie on other machines. While one is away it saves the rest, and keeps the last complete backup."""
import glob
import os
import re
import shutil

from backups import saved
from connectors import Machines
from harness import check, expect, run, wait_for
from nodes import skein


def main():
    with Machines(3) as site:
        vault, passphrase = site.path("vault"), ("--passphrase-file", site.write("passphrase", "four plain words"))
        os.mkdir(vault)
        values = {number: os.urandom(200_000) for number in (3, 1, 2)}
        for number, value in values.items():
            site.skein("space", "add", f"gw{number}", "prefix", f"gw{number}:", "protocol", "primary", "option", "nodes", number)
            site.call(number, "SET", f"gw{number}:key", value)
        site.skein("connector", "add", "nightly", "backup", "--to", vault, *passphrase, "--keep", 1, "--node", 1)
        saved(site, "nightly", 1)

        site.kill(3)
        site.kill_runner(1)
        first, = glob.glob(f"{vault}/*.backup")
        complete = shutil.move(first, first.rpartition("-")[0] + "-20200101T000000Z.backup")
        site.call(1, "SET", "later", 1)
        site.start_runner(1)
        site.wait_state("nightly", "names the space", lambda state: "all but the space gw3" in state["words"] and state["success_age_ms"] is None)
        said = skein("restore", vault, "--check", *passphrase)
        check("WARNING" in said and re.search(r"gw3 +is NOT.*\s+gw1 +primary +1 keys.*\s+gw2 +primary +1 keys", said), said)
        check(os.path.exists(complete), "the last backup of that space is gone")
        site.skein("backup", site.path("file"), code=1)
        check("lacks the space gw3" in site.skein("backup", site.path("file"), "--partial"), "it does not say what is left out")

        site.kill_runner(1)
        partial, = set(glob.glob(f"{vault}/*.backup")) - {complete}
        partial = shutil.move(partial, partial.rpartition("-")[0] + "-20200101T000000Z.backup")
        site.start_runner(1)
        saved(site, "nightly", 3)
        wait_for("the older partial one goes", lambda: not os.path.exists(partial), 60)
        check(os.path.exists(complete), "a partial backup has displaced the complete one")

        site.boot(3)
        saved(site, "nightly", 4)
        wait_for("pruning goes on", lambda: len(glob.glob(f"{vault}/*.backup")) == 1)
        for number in values:
            site.kill(number)
        shutil.rmtree(site.path(1))
        skein("restore", vault, "--dir", site.path(1), *passphrase)
        site.start(1)
        site.call(1, "SET", "restored", 1)
        site.end(1)
        site.start(1)
        for number, value in values.items():
            site.call(1, "SPACE", "ALTER", f"gw{number}", "OPTION", "nodes", 1, "force-primary", 1)
            expect((number, site.call(1, "GET", f"gw{number}:key") == value), (number, True))


run(main)
