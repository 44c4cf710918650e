# all: builds release 0.5.0
"""This tree's Modbus connector still describes a meter where it cannot say how that wraps: to a node of 0.5.0, and at level 5."""
import signal

from harness import SKEIND, expect, run, wait_for
from meters import Scripted, Site
from upgrade import programs_of_0_5
from upgrade_site import level


class UpgradedSite(Site):
    def __init__(self):
        self.program = programs_of_0_5()[0]
        super().__init__(1)

    def start(self, number, *more, **_):
        super().start(number, *more, program=self.program)


def falls_of_a_new_meter(site, name):
    def described():
        flat = site.call(1, "TS.INFO", f"energy{{device={name}}}", "DESCRIPTION")
        found = dict(zip(flat[::2], flat[1::2]))
        return found["unit"] == b"kWh" and found
    site.add(name, Scripted().url, ["energy,input,5,u16,counter,kWh"], "--every", "200ms", header="name,table,address,type,series type,unit")
    site.wait_samples("energy", name, 2)
    return wait_for(f"{name} is described", described, 60, 0.1).get("falls") or None


def main():
    with UpgradedSite() as site:
        expect(falls_of_a_new_meter(site, "old"), None)
        site.end(1, signal.SIGTERM)
        site.program = SKEIND
        site.start(1)
        expect((level(site), falls_of_a_new_meter(site, "upgraded")), (5, None))
        site.call(1, "NODE", "LEVEL", "RAISE")
        wait_for("the level is raised", lambda: level(site) == 6)
        expect(falls_of_a_new_meter(site, "raised"), b"wrap:65536")


run(main)
