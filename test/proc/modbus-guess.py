# all: takes three nodes through a power cut
"""A pinned poller goes on while its node guesses the time alone. The samples that have waited get their true times."""
import os
import time
from unittest import mock

from faulty import control
from harness import BUILD, check, run, wait_for
from meters import INPUT, Scripted, Site
from nodes import fields

HOUR = 3600
WHILE_ALONE, AFTERWARDS = 1, 2


class EarlySite(Site):
    """Each machine has a clock of its own, and all begin eight hours ago."""
    def __init__(self, count):
        self.clocks = {}
        super().__init__(count)

    def on_its_clock(self, number):
        if number not in self.clocks:
            self.clocks[number] = control.Control(self.path(f"clock{number}"))
            self.clocks[number].set_wall(-8 * HOUR)
        return mock.patch.dict(os.environ, NEMESIS_CONTROL=self.clocks[number].path, LD_PRELOAD=os.path.join(BUILD, "nemesis-shim.so"))

    def start(self, number, *more, **named):
        with self.on_its_clock(number):
            super().start(number, *more, **named)

    def start_runner(self, number):
        with self.on_its_clock(number):
            super().start_runner(number)


def times_of(site, value):
    return [when / 1000 for when, found in site.samples("a", "meter") if found == value]


def main():
    meter = Scripted()
    with EarlySite(3) as site:
        site.add("meter", meter.url, ["a,input,5,u16"], "--every", "200ms", "--node", 3)
        site.wait_samples("a", "meter", 3)
        site.kill_runner(3)
        for number, offset_s in (1, 0), (2, 0), (3, -9 * HOUR):
            site.end(number)
            site.clocks[number].set_wall(offset_s)

        meter.written[1, INPUT, 5] = WHILE_ALONE
        site.start(3)
        wait_for("node 3 guesses", lambda: fields(site.call(3, "NODE", "CLOCK"))["guessed"], 60)
        count = len(meter.requests)
        site.start_runner(3)
        wait_for("it polls alone", lambda: len(meter.requests) > count + 10, 90)
        meter.written[1, INPUT, 5] = AFTERWARDS

        site.start(1)
        site.start(2)
        wait_for("the samples are stored", lambda: times_of(site, AFTERWARDS), 90, 0.2)
        times = times_of(site, WHILE_ALONE)
        check(times and all(abs(when - time.time()) < HOUR for when in times), times)


run(main)
