"""A restore delivers no command that waited at the time of its backup. Readings and alarms still reach their subscribers."""
import shutil

from harness import check, expect, run, wait_for
from mqtt import Brokers
from nodes import skein

FILTERS = {"valve": "devices/valve/cmd", "hub": "devices/+/set", "recorder": "tele/#", "hub-17": "cmnd/#",
           "display": "devices/probe/#", "logger": "devices/probe/#", "worker": "jobs",
           "siren": "devices/siren/#", "historian": "devices/valve/cmd", "relay": "devices/+/air"}
DEVICES = "valve", "hub", "recorder", "display", "probe", "siren", "relay"


def main():
    with Brokers(1) as site:
        site.wait_all_serve()
        site.call(1, "ACL", "SETUSER", "things", "on", "alltopics")
        logins = {name: (name, skein("device", "add", name, "user", "things", "--addr", site.address(1)).split()[0]) for name in DEVICES}

        def connect(name):
            return site.connect(1, name, clean=False, version=4, login=logins.get(name, ()))

        site.call(1, *"DEVICE ADD gate VIA hub".split())
        site.call(1, *"DEVICE SET probe VIA relay".split())
        site.call(1, "DEVICE", "ADD", "heater")
        site.call(1, *"DEVICE ENTITY heater switch COMMAND cmnd/heater SEND on ON SEND off OFF".split())
        for name, text in FILTERS.items():
            client = connect(name)
            client.subscribe(text)
            client.goodbye()
        program, probe = connect("program"), connect("probe")
        for topic in "devices/valve/cmd", "devices/gate/set", "cmnd/heater", "jobs":
            program.publish(topic, "old")
        probe.publish("tele/probe/SENSOR", "old")
        probe.publish("devices/probe/air", "old")
        site.call(1, *"RULE CREATE fire SERIES FILTER kind=smoke ABOVE 0 PUBLISH devices/siren/fire".split())
        site.call(1, "TS.ADD", "smoke", "*", 1, "LABELS", "kind", "smoke")
        wait_for("the alarm", lambda: site.call(1, "XLEN", "alarms"))
        skein("backup", site.path("night"), "--addr", site.address(1))
        site.end(1)
        shutil.rmtree(site.path(1))
        said = skein("restore", site.path("night"), "--dir", site.path(1))
        site.start(1)
        site.wait_all_serve()

        clients, program = {name: connect(name) for name in FILTERS}, connect("program")
        for topic in "devices/valve/cmd", "devices/gate/set", "tele/probe/SENSOR", "cmnd/heater", "devices/probe/air", "jobs", "devices/siren/fire":
            program.publish(topic, "new")
        expect([name for name, client in clients.items() if client.payloads(1) != ["new"]],
               ["recorder", "display", "logger", "worker", "siren", "historian", "relay"])
        check("waited for devices are dropped: 3" in said, said)


run(main)
