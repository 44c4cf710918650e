# all: waits for three nodes, and for the poller to ask for the time again
"""Polled samples have the site's time, although the clock of the poller's machine is wrong, or is set meanwhile. The shell and
the dashboard on that machine go by the site's time too."""
import email.utils
import os
import signal
import time
from unittest import mock

from faulty import control
from harness import BUILD, check, run, wait_for
from meters import Scripted, Site
from nodes import fields
from web import request

YEAR = 365 * 86400


class SkewedSite(Site):
    """Machine 3 has a clock of its own, for its node and its connectors. It begins a year ahead."""
    clock = None

    def on_its_clock(self, number):
        if not self.clock:
            self.clock = control.Control(self.path("clock"))
            self.clock.set_wall(YEAR)
        shim = {"NEMESIS_CONTROL": self.clock.path, "LD_PRELOAD": os.path.join(BUILD, "nemesis-shim.so")}
        return mock.patch.dict(os.environ, shim if number == 3 else {})

    def start(self, number, *more, **named):
        with self.on_its_clock(number):
            super().start(number, *more, "--http-port", self.base + 15 + number, **named)

    def start_runner(self, number):
        with self.on_its_clock(number):
            super().start_runner(number)


def goes_on(site, began):
    """The newest sample is one of the present, and none is from any other time than the test's."""
    since_ms = time.time() * 1000
    times = wait_for("there are new samples", lambda: (found := [when for when, _ in site.samples("a", "meter")])[-1:] > [since_ms + 500] and found, 90, 0.2)
    check(began - 5 < times[0] / 1000 and times[-1] / 1000 < time.time() + 5, (times[0], times[-1], began))


def correction_s(site):
    clock = fields(site.call(3, "NODE", "CLOCK"))
    return (clock["site"] - clock["machine"]) / 1000


def refusals(site):
    return sum(entry["count"] for entry in map(fields, site.call(3, "ACL", "LOG")) if entry["object"] == b"node|clock")


def readers_follow(site):
    with site.on_its_clock(3):
        check("meter" in site.skein("series", "query", "a", at=3), "a query misses the present")
        check(len(site.skein("series", "export", "a{device=meter}", "--from", "1h", at=3).splitlines()) > 1, "the last hour is empty")
    with request(site.base + 15 + 3, "/live") as response:
        date = response.headers["Date"]
    check(abs(email.utils.parsedate_to_datetime(date).timestamp() - time.time()) < YEAR / 2, date)


def node_starts_alone(site, meter):
    """It believes its own clock until it hears of the others. The poller has been told better."""
    def is_asked():
        return "cmdstat_node|clock" in site.call(3, "INFO", "commandstats").decode()
    site.end(3)
    for number in 1, 2:
        site.processes[number].send_signal(signal.SIGSTOP)
    site.start(3)
    wait_for("the poller asks it for the time", is_asked, 60, 0.1)
    count = len(meter.requests)
    wait_for("it polls on", lambda: len(meter.requests) > count + 3, 60)
    check(abs(correction_s(site)) < 5, "the node knows better")
    for number in 1, 2:
        site.processes[number].send_signal(signal.SIGCONT)


def main():
    began, meter = time.time(), Scripted()
    with SkewedSite(3) as site:
        wait_for("node 3 knows that its clock is wrong", lambda: abs(correction_s(site) + YEAR) < 5, 60)
        site.add("meter", meter.url, ["a,input,5,u16"], "--every", "200ms", "--node", 3)
        goes_on(site, began)
        readers_follow(site)
        for offset_s in -began, YEAR:
            site.clock.set_wall(offset_s)
            goes_on(site, began)

        node_starts_alone(site, meter)
        goes_on(site, began)

        # A refusal does not say that the machine's clock is right.
        site.call(1, "ACL", "SETUSER", "connector:meter", "-node|clock")
        wait_for("the poller is refused the time", lambda: refusals(site), 60, 0.2)
        goes_on(site, began)

        # A poller that has never been told the time takes its machine's.
        site.kill_runner(3)
        site.clock.set_wall(0)
        site.start_runner(3)
        goes_on(site, began)


run(main)
