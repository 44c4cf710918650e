# all: builds release 0.5.0
"""A restored primary space waits for its owner. Below level 6 that stops scheduled backups, which say what to do, and then go on."""
import os
import shutil

from backups import saved
from connectors import Machines
from harness import SKEIND, check, run
from nodes import skein
from upgrade import programs_of_0_5


class Site(Machines):
    def __init__(self, founder):
        self.program = founder
        super().__init__(1)
        self.program = SKEIND

    def start(self, number, *more, **_):
        super().start(number, *more, "--request-timeout", "5s", program=self.program)


def restore_site_of(founder, verdict, next_complete):
    with Site(founder) as site:
        vault, passphrase = site.path("vault"), ("--passphrase-file", site.write("passphrase", "four plain words"))
        os.mkdir(vault)
        site.call(1, "SPACE", "CREATE", "own", "PREFIX", "own:", "PROTOCOL", "primary", "OPTION", "nodes", 1)
        site.call(1, "SET", "own:key", 1)
        site.skein("connector", "add", "nightly", "backup", "--to", vault, *passphrase)
        saved(site, "nightly", 1)
        site.kill(1)
        shutil.rmtree(site.path(1))
        os.remove(site.path("1.connectors"))
        skein("restore", vault, "--dir", site.path(1), *passphrase)
        site.boot(1)
        words = site.wait_state("nightly", "fails", lambda state: state["state"] == "failing" and "force-primary" in state["words"])["words"]
        check(f"{verdict} the space own" in words, words)
        site.call(1, "SPACE", "ALTER", "own", "OPTION", "force-primary", 1)
        saved(site, "nightly", next_complete)


def main():
    restore_site_of(programs_of_0_5()[0], "it needs", 1)
    restore_site_of(SKEIND, "it saves all but", 2)


run(main)
