# all: builds release 0.5.0
"""A site of release 0.5.0 is upgraded node by node under load, taken back, and upgraded for good. Nothing acknowledged is lost, old and
new programs come to the same digests, and only the owner's step raises the level. release-mixed.py has more kinds of commands."""
import signal
import subprocess

import stored_alarms
import stored_house
import stored_site
from harness import SKEIND, check, expect, run, wait_for
from nodes import skein
from notified import Hook
from stored import lasting
from upgrade import LEVEL, Cluster, programs_of_0_5
from upgrade_site import PREFIXES, Sensor, Site, found, level, nothing_is_lost, replace

SETTINGS = ["--snapshot-entries", 100, "--request-timeout", "20s", *stored_alarms.SETTINGS]
PARTS = "old", "mixed"


def answers(site, number, questions):
    return [lasting(question, reply) for question, reply in zip(questions, site.pipeline(number, questions))]


def main():
    old, old_skein = programs_of_0_5()
    with Site(4, SETTINGS, program=old) as site, Hook(port=stored_alarms.hook_port(site)) as hook:
        found(site)
        questions = stored_site.write(site, "old") + stored_alarms.write(site, "old") + stored_house.write(site, "old")
        cluster, sensor = Cluster(site, PREFIXES), Sensor(site)
        replace(cluster, sensor, 1, SKEIND)
        replace(cluster, sensor, 2, SKEIND)
        questions += stored_alarms.write(site, "mixed") + stored_house.write(site, "mixed") + stored_house.WHOLE
        before = answers(site, 3, questions)
        with stored_alarms.Runner(site, 3, old_skein):
            wait_for("the released connector tells an alarm", lambda: ("firing", "top") in stored_alarms.told(hook, "mixed"), 90, 0.1)
        said = str(site.once(1, "NODE", "LEVEL", "RAISE"))
        check(said.startswith("ERR") and "runs an older program" in said, said)
        for number, program in (3, SKEIND), (4, SKEIND), (1, old), (1, SKEIND):
            replace(cluster, sensor, number, program)
        exported = stored_alarms.write_file(site, "site.txt", subprocess.check_output([old_skein, "site", "export", "-p", str(site.port(1))], text=True))
        expect(skein("site", "apply", exported, "--dry-run", "--json", "-p", site.port(1)).strip(), "[]")
        wait_for("status advises the new level", lambda: "NODE LEVEL RAISE" in skein("status", "-p", site.port(1)), 60, 0.2)
        expect(level(site), 5)

        site.call(1, "NODE", "LEVEL", "RAISE")
        expect(level(site), LEVEL)
        replace(cluster, sensor, 3, SKEIND)
        cluster.stop()
        cluster.check_all()
        for question, reply, wanted in zip(questions, answers(site, 2, questions), before):
            check(reply == stored_house.corrected(question, wanted) or question[0] == "DEVICE", f"{question}: {reply!r:.300}, not {wanted!r:.300}")
        nothing_is_lost(site, sensor)
        stored_site.resume(site, 2, "old")
        stored_alarms.resume(site, hook, 2, PARTS)
        stored_house.resume(site, 2, PARTS)
        expect(site.end(4, signal.SIGTERM), 0)
        site.start(4, program=old)
        check(site.processes.pop(4).wait(60) != 0, "the old program opened the directory")


run(main)
