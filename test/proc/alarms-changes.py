# all: builds release 0.4.0
"""Rules are replaced, kept quiet and retired with `skein`, also under a leader of release 0.4.0, and their past is shown."""
import json
import os
import subprocess
from pathlib import Path

from alarms import Rule, Site
from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes, skein
from upgrade import programs_of_0_4


def ask(nodes, *words, code=0):
    return skein(*words, "--addr", nodes.address(min(nodes.processes)), code=code)


def sample(nodes, device, value):
    nodes.call(min(nodes.processes), "TS.ADD", f"t{{device={device}}}", "*", value, "ON_DUPLICATE", "LAST", "LABELS", "__name__", "t", "device", device)


def alarms(nodes):
    return {alarm["series"]: alarm["state"] for alarm in json.loads(ask(nodes, "alarm", "list", "--json"))}


def replacing_needs_no_more_than_before(nodes):
    def replace(limit, *login):
        ask(nodes, "rule", "add", "warm", f"t > {limit}", "--replace", *login)
        expect(json.loads(ask(nodes, "rule", "show", "warm", "--json"))["above"], str(limit))
    for limit, rights in enumerate(("~*", "~* +multi", "~warm ~alarms +multi +exec"), 2):
        nodes.call(1, "ACL", "SETUSER", "ann", "reset", "on", ">secret", "+rule|create", "+rule|drop", "+xadd", *rights.split())
        replace(limit, "--user", "ann", "--pass", "secret")
    others = [f"other{n}" for n in range(63)]
    nodes.pipeline(1, [("RULE", "CREATE", name, "EXTERNAL") for name in others])
    replace(9)
    nodes.pipeline(1, [("RULE", "DROP", name) for name in others])


def under_an_old_leader():
    with Nodes(1, program=programs_of_0_4()[0]) as nodes:
        sample(nodes, "a", 5)
        ask(nodes, "rule", "add", "warm", "t > 0")
        wait_for("it fires", lambda: alarms(nodes))
        check("Function not found" in apply(nodes, "skein call RULE CREATE warm WHEN 't > 1' CALL missing\n", code=1), "no reason is given")
        expect(alarms(nodes), {"t{device=a}": "firing"})
        replacing_needs_no_more_than_before(nodes)
        ask(nodes, "rule", "add", "warm", "t > 1", "--replace")
        expect([(rule["name"], rule["above"]) for rule in json.loads(ask(nodes, "rule", "list", "--json"))], [("warm", "1")])

        nodes.end(1)
        nodes.start(1)
        nodes.call(1, "NODE", "LEVEL", "RAISE")
        wait_for("status advises", lambda: "skein rule set --all" in ask(nodes, "status"))
        expect(json.loads(ask(nodes, "rule", "set", "--all", "--unknown", "1m", "--json")), {"changed": ["warm"]})
        wait_for("the advice ends", lambda: "skein rule set" not in ask(nodes, "status"))


def apply(nodes, text, code=0):
    Path(nodes.path("site")).write_text(text)
    return ask(nodes, "site", "apply", nodes.path("site"), code=code)


def living_with_a_rule(nodes):
    sample(nodes, "a", 0)
    ask(nodes, "rule", "add", "warm", "t > 0", "--valid", "-60,60", "--unknown", "5m")
    warm = Rule(nodes, "warm")
    ask(nodes, "alarm", "shelve", "warm", 't{device="a"}', "1d", "repair")
    check("Europe/Berlin" in ask(nodes, "alarm", "quiet", "warm", "*=b*", "00:00-24:00", "defrost", "--tz", "Europe/Berlin"), "no zone is named")
    for device in "abc":
        sample(nodes, device, 5)
    warm.told("firing", "firing", "firing")
    before = {"t{device=a}": "shelved", "t{device=b}": "shelved", "t{device=c}": "firing"}
    expect(alarms(nodes), before)
    check("00:00-24:00 (Europe/Berlin)" in ask(nodes, "alarm", "quiet"), "the quiet time is not listed")

    line = "skein rule add warm 't > 0' --unknown 5m --valid -60,60\n"
    check(line in ask(nodes, "site", "export"), ask(nodes, "site", "export"))
    apply(nodes, line.replace("> 0", "> 1"))
    expect(alarms(nodes), before)
    ask(nodes, "series", "retire", 't{device="c"}')
    ask(nodes, "alarm", "quiet", "warm", "*=b*", "off")
    wait_for("both are told", lambda: len(warm.events()) == 5)

    past = json.loads(ask(nodes, "alarm", "history", "*=c*", "--from", "1h", "--json"))
    expect([(event["event"], event["id"]) for event in past], [("firing", 3), ("dropped", 3)])
    expect(len(json.loads(ask(nodes, "alarm", "history", "--limit", "2", "--json").split("skein alarm:")[0])), 2)
    check("t{device=a} is at 5 (shelved)" in ask(nodes, "alarm", "history", "--rule", "warm"), "the table lacks an event")

    now, event = past[-1]["at"], ("rule", "warm", "event", "firing", "series", "moved", "time", 1, "value", 5)
    nodes.call(1, "RULE", "CREATE", "guessed", "WHEN", "none > 0", "SEVERITY", "warning", "TO", "corrected")
    nodes.call(1, "XADD", "corrected", "1000-0", *event, "note", "guess: not sure")
    nodes.call(1, "XADD", "corrected", "2000-0", *event, "at", now)
    expect([event["at"] for event in json.loads(ask(nodes, "alarm", "history", "moved", "--from", "1h", "--json"))], [now])
    expect(ask(nodes, "alarm", "history", "moved").count("moved [guess: not sure]"), 1)
    nodes.call(1, "RULE", "DROP", "guessed")


def a_rule_that_switches(nodes):
    line = """skein rule add cool 't{device="a"} > 0' --switch fan/switch=on,off\n"""
    check("not checked" in apply(nodes, line), "a device that is yet to come is not named")
    nodes.call(1, "DEVICE", "ADD", "fan")
    nodes.call(1, *"DEVICE ENTITY fan switch COMMAND cmnd/fan SEND on ON SEND off OFF".split())
    nodes.call(1, "RULE", "CREATE", "twin", "WHEN", "t > 99", "DESIRE", "fan", '{"mode":"eco"}', "{}")
    exported = ask(nodes, "site", "export")
    check(line in exported and "RULE CREATE twin" in exported, exported)
    check("Nothing to change" in apply(nodes, exported), "an export differs from its site")
    expect(ask(nodes, "rule", "remove", "twin"), "removed the rule twin\n")
    wait_for("it fires", lambda: json.loads(ask(nodes, "rule", "show", "cool", "--json"))["firing_series"])
    expect(ask(nodes, "rule", "set", "cool", 't{device="a"} > -1'), "changed the rule cool\n")
    for change in ("add", "cool", "t > 0", "--replace"), ("add", "cool", "u > 0", "--switch", "fan=on,off", "--replace"), ("remove", "cool"):
        apply(nodes, line)
        wait_for("it fires", lambda: json.loads(ask(nodes, "rule", "show", "cool", "--json"))["firing_series"] == ["t{device=a}"])
        said = ask(nodes, "rule", *change)
        check("fan is not switched back" in said and "skein device switch fan switch off" in said, said)


def changing_one_thing(nodes):
    def exported():
        return next(line for line in ask(nodes, "site", "export").splitlines() if " mean " in line)
    band = "avg(t) < -9 or avg(t) > 90"
    ask(nodes, "rule", "add", "mean", "t > 90", "--severity", "critical", "--say", "hot", "--switch", "fan=on,off,off")
    ask(nodes, "rule", "set", "mean", band, "--clear", "0,80", "--without", "say")
    ask(nodes, "rule", "set", "mean", "--switch", "fan=off,on", "--remind", "0")
    flags = "--severity critical --remind 0 --clear 0,80 --switch fan/switch=off,on"
    expect(exported().replace("0ms", "0").replace("0s", "0"), f"skein rule add mean '{band}' {flags}")
    ask(nodes, "rule", "set", "mean", code=64)
    check("matches" in ask(nodes, "rule", "set", "mean", "typo > 90", "--clear", "80"), "a typing error passes without a word")
    said = ask(nodes, "rule", "add", "mean", "t > 95", "--replace")
    check(f"dropped: {flags.replace('0,80', '80')}\n" in said, said)


def a_part_that_does_nothing(nodes):
    def tells(remark, said):
        check(remark in said, said)
    typo, line = "typo matches no series", "skein rule add half 't > 900 or typo > 9'\n"
    tells("warning: in half, " + typo, apply(nodes, line))
    tells(typo, apply(nodes, line))
    tells(typo, ask(nodes, "rule", "list"))
    tells(typo, ask(nodes, "rule", "show", "half"))
    tells("no valid reading, from 0 to 5, is > 900", ask(nodes, "rule", "set", "half", "--valid", "0,5"))
    said = ask(nodes, "rule", "set", "half", "t > 900 unless on() t > 950", "--without", "valid")
    check("warning" not in said, said)
    tells(typo, ask(nodes, "rule", "set", "half", "t > 900 unless on() typo"))
    tells("no device is of the kind frezer", ask(nodes, "rule", "add", "half", "--lost", "--kind", "frezer", "--replace"))
    tells("no device is of the kind frige", apply(nodes, "skein call RULE CREATE half DEVICES KIND frige\n"))
    ask(nodes, "rule", "remove", "half")


def a_rule_of_another_user(nodes):
    rights = "+@connection", "+@read", "+rule", "+alarm", "+space", "+xadd", "~alarms", "~narrow", "%R~*device=b*"
    nodes.call(1, "ACL", "SETUSER", "cook", "on", ">word", *rights)
    cook = "--user", "cook", "--pass", "word"
    ask(nodes, "rule", "add", "narrow", "t > 90")
    check("rights     the site's" in ask(nodes, "rule", "show", "narrow"), "whose rule it is")
    check("may watch more" in ask(nodes, "rule", "set", "narrow", "--remind", "1h", *cook, code=77), "the rule shrinks")
    said = ask(nodes, "rule", "add", "narrow", "t > 90", *cook)
    check("it had the rights of the site" in said, said)
    check("those of the user cook" in ask(nodes, "rule", "show", "narrow"), "whose rule it is")
    said = ask(nodes, "rule", "add", "narrow", "--lost", "--kind", "safe", "--replace", *cook)
    check("no device" not in said, f"it learns of devices that it may not see: {said}")
    ask(nodes, "alarm", "shelve", "narrow", "*", "1h", *cook)
    ask(nodes, "rule", "add", "wide", "t > 99")
    ask(nodes, "alarm", "shelve", "wide", "*", "1h")
    said = ask(nodes, "user", "remove", "cook")
    check("its shelf goes on silencing * of the rule narrow" in said and "wide" not in said, said)
    check("the rule narrow stops working" in said and "mean" not in said, said)


def a_storm_hides_no_rules_count(nodes):
    ask(nodes, "rule", "add", "storm", "casing > 80", "--severity", "critical")
    ask(nodes, "rule", "add", "single", "lamp > 0")
    for number in range(1001):
        nodes.call(1, "TS.ADD", f"casing{{n={number}}}", "*", 95, "LABELS", "__name__", "casing", "n", number)
    nodes.call(1, "TS.ADD", "lamp", "*", 1, "LABELS", "__name__", "lamp")
    wait_for("the alarms", lambda: len(nodes.call(1, "ALARM", "LIST", "storm")) == 1000 and nodes.call(1, "ALARM", "LIST", "single"))
    counts = {row.split()[0]: row.split()[3] for row in ask(nodes, "rule", "list").splitlines() if " running " in row}
    check((counts["storm"], counts["single"]) == ("1000", "1"), counts)


def a_person_is_advised_of_error_codes(nodes):
    def is_advised(*words):
        ours, theirs = os.openpty()
        subprocess.run([SKEIN, "rule", "add", "probe", *words, "--replace", "--addr", nodes.address(1)], stdout=theirs, stderr=theirs, check=True)
        said = os.read(ours, 1 << 16)
        os.close(theirs)
        os.close(ours)
        return b"-127" in said
    check(is_advised("temperature > -15"), "no advice")
    for words in ["temperature > -15", "--valid", "-60,60"], ["temperature > -150"], ["temperature < 2 or temperature > 8"], ["power > 9"]:
        check(not is_advised(*words), f"advice on {words}")
    check("-127" not in ask(nodes, "rule", "add", "probe", "temperature > -15", "--replace"), "a script is advised")
    ask(nodes, "rule", "remove", "probe")


def main():
    with Site() as nodes:
        living_with_a_rule(nodes)
        a_rule_that_switches(nodes)
        changing_one_thing(nodes)
        a_part_that_does_nothing(nodes)
        a_person_is_advised_of_error_codes(nodes)
        a_rule_of_another_user(nodes)
        a_storm_hides_no_rules_count(nodes)
    under_an_old_leader()


run(main)
