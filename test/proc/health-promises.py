# all: half a minute, mostly asleep
"""The site's promises, as status, the rule `health` and the heartbeat tell of them: what was never set up, a rule that nobody hears,
a backup that runs nowhere, a device's certificate, a heartbeat that fails, a full space, full disks, a power cut, and a restart."""
import concurrent.futures
import datetime
import json
import os
import re
import resource
import signal
import sys
import time

from harness import check, expect, run, wait_for
from mqtt import Client
from nodes import fields
from notified import Hook, Site

QUICK = ("--heartbeat-idle", "200ms", "--election-min", "1s", "--election-max", "2s", "--request-timeout", "3s")


def promises(site):
    return {one["name"]: one for one in json.loads(site.skein("promise", "--json"))}


def wait_promise(site, name, state, words=""):
    def found():
        one = promises(site).get(name)
        return one and one["state"] == state and words in one["text"] and one
    return wait_for(f"the promise {name} is {state}", found, 90, 0.3)


def wait_well(site):
    wait_for("all is well", lambda: site.skein("status", code=None).startswith("All is well."), 90, 0.3)


def wait_alarm(site, name):
    return wait_for(f"the alarm {name}", lambda: [one for one in site.alarms("health") if one["series"] == name.encode() and one["active"]], 90, 0.2)[0]


def told(hook, path, words):
    return wait_for(f"a message that says '{words}'", lambda: [event for event in hook.events(path) if words in event["text"]], 90, 0.1)


def never_set_up(site):
    site.skein("rule", "add", "health", "--health", "--for", "100ms")
    said = site.skein("status", "--well", code=1)
    check(said.startswith("No backup yet. Alarms reach nobody yet.\n") and "joule" not in said, said)
    site.skein("status", "--check")
    expect([name for name, one in promises(site).items() if one["state"] != "kept"], ["backup", "delivery"])
    site.skein("promise", "waive", "store", code=64)
    for name in "backup", "delivery":
        site.skein("promise", "waive", name)
    site.skein("status", "--well")
    site.skein("promise", "require", "delivery")
    expect([promises(site)[name]["state"] for name in ("backup", "delivery")], ["waived", "broken"])
    check("NOPERM" in site.skein("call", "CONNECTOR", "WATCH", 0, code=None), "only a connector's user may watch")


def unheard_rule(site, hook):
    # It is pinned, since a connector with a claim stops while its node stalls, and would spoil the verdicts.
    site.notify("duty", "--to", hook.url("duty"), "--rules", "health", "--heartbeat", hook.url("beat"), "--period", 1, "--node", 1)
    wait_well(site)
    site.ask("RULE", "CREATE", "door", "EXTERNAL")
    told(hook, "duty", "No receiver hears of the rule door")
    site.skein("alarm", "ack", wait_alarm(site, "delivery")["id"])
    site.ask("RULE", "CREATE", "leak", "EXTERNAL", "SEVERITY", "critical")
    told(hook, "duty", "The critical alarms of the rule leak reach nobody")
    site.ask("RULE", "DROP", "leak")
    expect({event["series"] for event in hook.events("duty")} - {"connector/duty"},
           {"delivery", "delivery/leak"})  # the missing backup woke nobody
    site.skein("promise", "waive", "delivery")
    wait_well(site)
    site.ask("RULE", "PAUSE", "door")
    told(hook, "duty", "The rule door of the space default is paused")
    site.skein("status", "--well", code=1)
    site.skein("status", "--check")
    site.ask("RULE", "RESUME", "door")
    wait_well(site)
    site.ask("ALARM", "SET", "door", "front", "it is open")
    wait_for("an alarm spoils the verdict", lambda: site.skein("status", code=None).startswith("1 alarm firing"), 60, 0.2)
    site.skein("status", "--well", code=1)
    site.skein("status", "--check")
    site.skein("alarm", "shelve", "door", "front", "1h")
    check(site.skein("status", "--well").startswith("All is well. 1 alarm is shelved."), "a shelf is counted beside the verdict")
    site.ask("RULE", "DROP", "door")


def retired_device(site):
    secret = site.skein("device", "add", "old").split()[0]
    device = Client(site.mqtt_port(1), "old", login=("old", secret))
    wait_for("it is online", lambda: fields(site.ask("DEVICE", "STATS"))["online"], 60, 0.2)
    device.drop()
    wait_for("it spoils the verdict", lambda: "1 device lost" in site.skein("status", code=None), 60, 0.2)
    site.skein("device", "set", "old", "disabled", "yes")
    wait_well(site)


def backups(site):
    os.mkdir(site.path("usb"))
    flags = "--to", site.path("usb"), "--passphrase-file", site.write("passphrase", "four plain words\n")
    site.kill_runner(1)
    site.skein("connector", "add", "nightly", "backup", *flags)
    check(b"runs nowhere" in wait_alarm(site, "connector/nightly")["text"], "it says why")
    wait_alarm(site, "backup")  # although a site without any is waived
    site.start_runner(1)
    wait_promise(site, "backup", "kept")
    check(os.listdir(site.path("usb")), "the backup is there")


def certificates(site):
    def ends_in(days):
        return int(time.time() + days * 86400) * 1000
    for name, days in ("meter1", 29), ("meter2", 31), ("meter3", -1):
        site.ask("DEVICE", "ADD", name, "EXPIRES", ends_in(days), "CERTIFICATE", "ab" * 16)
    check("2 devices have" in promises(site)["certificates/devices"]["text"], promises(site))
    expect(site.ask("DEVICE", "FIND", "EXPIRING", 30), [b"meter1", b"meter3"])
    site.ask("DEVICE", "SET", "meter3", "DISABLED", "yes")
    site.ask("DEVICE", "SET", "meter2", "EXPIRES", "2024-02-29T23:59:00Z")
    check("ended at 2024-02-29 23:59 UTC" in promises(site)["certificates/devices"]["text"], promises(site))
    wait_alarm(site, "certificates/devices")
    site.ask("DEVICE", "SET", "meter2", "CERTIFICATE", "cd" * 16)
    check("expires" not in fields(site.ask("DEVICE", "GET", "meter2")), "the date goes with its certificate")
    site.skein("device", "revoke", "meter1")
    expect(promises(site)["certificates"]["state"], "kept")


def full_space(site, hook):
    site.ask("SPACE", "CREATE", "small", "PREFIX", "small:", "PROTOCOL", "raft", "OPTION", "memory-max", "64kb")
    site.ask("RULE", "CREATE", "door", "EXTERNAL")
    site.ask("ALARM", "SET", "door", "front", "it is open")
    site.ask("SET", "small:all", "x" * 65000)
    expect(told(hook, "duty", "no room for readings")[0]["severity"], "critical")
    expect([one["series"] for one in site.alarms("")][:2], [b"store", b"front"])  # the most urgent first
    wait_for("the heartbeat stops", lambda: "the heartbeat stops" in site.runner_log(1), 60, 0.1)
    beats = len(hook.at("beat"))
    site.ask("SPACE", "ALTER", "small", "OPTION", "memory-max", "8mb")
    hook.at("beat", beats + 1)


def one_machine():
    with Site(1) as site, Hook() as hook:
        never_set_up(site)
        unheard_rule(site, hook)
        retired_device(site)
        backups(site)
        certificates(site)
        full_space(site, hook)


def failing_heartbeat(site, hook):
    first = site.holder("duty")
    hook.answer = lambda request: (503, "später", {}) if request.path == "beat" else (200, "ok", {})
    site.wait_state("duty", "has its words at another node too", lambda state: any(
        one["node"] == first and "später" in one["words"] for one in state["machines"]), at=first % 3 + 1)
    site.wait_state("duty", "has moved", lambda state: state["node"] not in (None, first))
    told(hook, "duty", "The connector duty does not work")  # alarms still get through
    beats = len(hook.at("beat"))
    hook.answer = lambda request: (200, "ok", {})
    hook.at("beat", beats + 1)
    wait_promise(site, "connector/duty", "kept")


def full_disks(site, hook):
    """A limit on the size of files stands for a full disk. False: the message left before both disks were known."""
    site.ask("RULE", "CREATE", "warm", "EXTERNAL", "SEVERITY", "critical")
    site.ask("ALARM", "SET", "warm", "freezer", "The freezer is warm")
    told(hook, "duty", "The freezer is warm")
    limits = {number: resource.prlimit(site.processes[number].pid, resource.RLIMIT_FSIZE) for number in (1, 2)}
    for number, limit in limits.items():
        resource.prlimit(site.processes[number].pid, resource.RLIMIT_FSIZE, (0, limit[1]))
    site.skein("call", "SET", "reading", 1, code=None, at=3)
    event = told(hook, "duty", "last known: The freezer is warm")[0]
    check(event["rule"] == "majority", event)
    if "the disks of nodes 1 and 2" not in event["text"]:
        return False
    beats, since = len(hook.at("beat")), time.monotonic()
    check("Readings cannot be stored" in site.skein("status", "--well", code=1, at=3), "status says it too")
    wait_for("it has lasted long enough to be called dark", lambda: time.monotonic() > since + 10, 60, 0.2)
    expect(len(hook.at("beat")), beats)
    expect({event["series"] for event in hook.events("duty") if "the disks of" in event["text"]}, {"node 1"})
    for number, limit in limits.items():
        resource.prlimit(site.processes[number].pid, resource.RLIMIT_FSIZE, limit)
    hook.at("beat", beats + 1)
    told(hook, "duty", "readings are stored")
    told(hook, "duty", "The site was dark")
    expect([one["state"] for one in site.alarms("health") if one["series"].startswith(b"dark/")], [b"resolved"])
    return True


def three_machines():
    """A message has the cause that is known after a second. If a node stalls just then, a new site is tried."""
    for _ in range(3):
        with Site(3, QUICK) as site, Hook() as hook:
            site.skein("rule", "add", "health", "--health", "--for", "1s")
            site.notify("duty", "--to", hook.url("duty"), "--heartbeat", hook.url("beat"), "--period", 1)
            hook.at("beat", 1)
            failing_heartbeat(site, hook)
            if full_disks(site, hook):
                return
    check(False, "no message has named both full disks")


def one_full_disk():
    """Its node goes on leading the idle space `system`, which is no reason for a critical alarm."""
    with Site(3, QUICK) as site:
        site.ask("SET", "reading", 0)
        full = wait_for("it has a leader", lambda: site.spaces(1)["system"]["leader"])
        other = full % 3 + 1
        resource.prlimit(site.processes[full].pid, resource.RLIMIT_FSIZE, (0, 0))

        def is_only_the_node():
            site.call(other, "SET", "reading", 1)
            broken = [one["name"] for one in json.loads(site.skein("promise", "--json", at=other)) if one["alarm"]]
            return broken and all(name.startswith(f"node/{full}/") for name in broken)
        wait_for("only that node has an alarm", is_only_the_node, 90, 0.3)
        site.call(other, "ACL", "SETUSER", "ann")


def power_cut():
    with Site(1) as site, Hook() as hook:
        site.notify("duty", "--to", hook.url("duty"))
        site.notify("local", "--to", hook.url("local"), "--tz", "Asia/Kolkata", "--body", "{message}", "--type", "text/plain")
        site.holder("duty")
        site.holder("local")
        site.kill(1)
        since = time.monotonic()
        wait_for("it has lasted long enough to be called dark", lambda: time.monotonic() > since + 12, 60, 0.2)
        site.boot(1)
        text = told(hook, "duty", "The site was dark")[0]["text"]
        seconds = int(text.split("up to ")[1].split()[0]) * (60 if " min," in text else 1)
        check(seconds >= 11, text)
        ahead = datetime.timedelta(hours=5, minutes=30)
        period = [datetime.datetime.fromisoformat(one) + ahead for one in re.search("between (.*) and (.*) UTC", text).groups()]
        message = wait_for("the message for people", lambda: [one.body for one in hook.at("local") if b"was dark" in one.body], 90, 0.1)[0]
        check("between {:%F %R} IST and {:%F %R} IST: readings".format(*period) in message.decode(), message)


def first_one_back():
    """It has not applied the log that has the site's connectors, and must not say that there are none."""
    with Site(3, QUICK) as site, Hook() as hook:
        site.notify("duty", "--to", hook.url("duty"))
        site.holder("duty")
        for number in 1, 2, 3:
            site.kill(number)
        site.start(1)
        said = wait_for("it answers", lambda: "cannot be stored" in (said := site.skein("status", code=None)) and said, 90, 0.3)
        check("reach nobody yet" not in said and "No backup yet" not in said, said)


def idle_restart():
    with Site(1) as site:
        site.skein("rule", "add", "health", "--health", "--for", "100ms")
        site.kill_runner(1)
        since = time.monotonic()
        wait_for("it has been idle for longer than an outage", lambda: time.monotonic() > since + 13, 60, 0.2)
        since = time.monotonic()
        site.end(1, signal.SIGTERM)
        site.start(1)
        site.ask("DEVICE", "ADD", "meter", "EXPIRES", "2024-02-29T23:59:00Z", "CERTIFICATE", "ab" * 16)
        was_quick = time.monotonic() < since + 9
        wait_alarm(site, "certificates/devices")  # so the rule has looked
        check(len(site.alarms("health")) == 1 or not was_quick, site.alarms("health"))


def main():
    parts = [one for one in (one_machine, three_machines, one_full_disk, power_cut, first_one_back, idle_restart)
             if one.__name__ in sys.argv[1:] or not sys.argv[1:]]
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda part: part(), parts))


run(main)
