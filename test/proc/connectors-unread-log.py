"""Connectors and the agent go on while their standard error is a full pipe, as under a hung journal."""
import contextlib
import fcntl
import os
import signal
import subprocess

from connectors import ADMIN, Machines
from harness import SKEIN, check, expect, run, wait_for


class Log:
    """A full named pipe. Whoever else opens it gets a descriptor that blocks."""

    def __init__(self, path):
        os.mkfifo(path)
        self.path, self.text, self.pipe = path, b"", os.open(path, os.O_RDWR | os.O_NONBLOCK)
        fcntl.fcntl(self.pipe, fcntl.F_SETPIPE_SZ, 4096)
        self.fill()

    def fill(self):
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(self.pipe, b"\n")

    def shows(self, words):
        with contextlib.suppress(BlockingIOError):
            self.text += os.read(self.pipe, 1 << 16)
        return words in self.text


def connectors_work(site):
    site.kill_runner(1)
    path, vault = site.path("1.connectors"), site.path("usb", "vault")
    os.unlink(path)
    log = Log(path)
    site.start_runner(1)
    os.replace(site.write("empty", ""), path)  # the report of a failure reads it
    site.skein("connector", "add", "usb", "backup", "--to", vault, "--every", "1s", "--node", 1,
               "--passphrase-file", site.write("passphrase", "correct-horse-battery"))
    site.wait_state("usb", "fails", lambda state: "No such file" in state["words"])
    os.makedirs(vault)
    site.wait_state("usb", "has saved", lambda state: state["success_age_ms"] is not None and not state["words"])
    wait_for("the worker's line comes late", lambda: log.shows(b"\nskein connector usb: it works again\n"))
    log.fill()
    site.runners[1].terminate()
    expect(site.runners[1].wait(30), 0)


def last_words_arrive(site):
    said = site.skein("connector", "run", site.path(1, "connectors.login"), "--state", site.path("no", "such"), code=73)
    check("No such file" in said, said)


def the_agent_works(site):
    log, seen = Log(site.path("agent.pipe")), site.path("seen")
    os.chmod(site.write("programs/look", f"#!/bin/sh\nreadlink /proc/self/fd/2 >> {seen}\nexit 1\n"), 0o755)
    site.write("seen", "")
    site.call(1, "SERVICE", "REGISTER", "look", "COMMAND", "look")

    def runs():
        with open(seen) as file:
            return file.read().splitlines()
    with open(log.path, "w") as given:
        words = [SKEIN, "agent", "--programs", site.path("programs"), "--addr", site.address(1)]
        agent = subprocess.Popen(words, stderr=given, cwd=site.folder, env={**os.environ, **ADMIN})
        try:
            wait_for("a failed program is started again", lambda: len(runs()) > 1, 60, 0.1)
            expect(runs()[0], os.path.realpath(log.path))
            check(os.get_blocking(given.fileno()), "the flags of the shared descriptor have changed")
            agent.send_signal(signal.SIGABRT)
            expect(agent.wait(30), -signal.SIGABRT)
        finally:
            agent.kill()


def main():
    with Machines(1) as site:
        connectors_work(site)
        last_words_arrive(site)
        the_agent_works(site)


run(main)
