# all: waits for a device to be lost, and for a link's report
"""What series measure: who says it, the words of states, presence, and whether it survives copies, restarts and a backup."""
import json
import time

from harness import check, expect, RespError, run, wait_for
from nodes import fields, Nodes, skein
from web import get
from web_site import Site


def decoded(value):
    return [decoded(item) for item in value] if isinstance(value, list) else value.decode() if isinstance(value, bytes) else value


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


def description(site, key, number=3):
    found = pairs(decoded(site.call(number, "TS.INFO", key, "DESCRIPTION")))
    return found | {"writer": pairs(found["writer"]), "owner": pairs(found["owner"])}


def says(site, key, **wanted):
    found = description(site, key)
    expect({name: found[name] for name in wanted}, wanted)


def values(site, key):
    return [float(value) for _, value in site.call(3, "TS.RANGE", key, "-", "+")]


def refuses(site, part, *words):
    with site.client(2, 60) as client:
        reply, = client.pipeline([words])
    check(isinstance(reply, RespError) and part in str(reply), (words, reply))


def shell(site, *words, code=0):
    return skein(*words, "--addr", site.address(1), code=code)


def the_owner_overrides_the_writer(site, space):
    key = f"{space}meter"
    site.call(1, "TS.CREATE", key, "TYPE", "counter", "UNIT", "Wh", "TITLE", "Meter", "LABELS", "unit", "7")
    site.call(1, "TS.ALTER", key, "UNIT", "kWh", "HOLD", "2h")
    site.call(1, "TS.ADD", key, 1000, 5, "UNIT", "MWh", "TITLE", "Zähler")
    wait_for("node 3 has it", lambda: site.call(3, "EXISTS", key) and description(site, key)["title"] == "Zähler")
    says(site, key, type="counter", unit="kWh", hold="2h", words=[], owner={"unit": "kWh", "hold": "2h"})
    site.call(3, "TS.ALTER", key, "UNIT", "", "HOLD", "", "RETENTION", 0)
    says(site, key, unit="MWh", hold="auto", owner={})
    expect((values(site, key), len(site.call(3, "TS.INFO", key))), ([5], 28))
    for part, *words in (("a type is", "TYPE", "meter"), ("a hold is", "HOLD", "900"), ("a hold is", "HOLD", "0s"), ("a unit is", "UNIT", "x" * 33),
                         ("a title is", "TITLE", "a\nb"), ("a title is", "TITLE", b"\xff"), ("wrong arguments", "UNIT")):
        refuses(site, part, "TS.ALTER", key, "TITLE", "never", *words)
    says(site, key, title="Zähler")


def states_number_their_words(site):
    site.call(1, "TS.ADD", "lock", 1, "LOCK", "TYPE", "state")
    expect(site.call(1, "TS.MADD", "lock", 2, "UNLOCK", "lock", 3, "ON", "lock", 4, "LOCK", "lock", 5, "off"), [2, 3, 4, 5])
    refuses(site, "BLOCK", "TS.ADD", "lock", 5, "JAMMED")
    refuses(site, "invalid timestamp", "TS.ADD", "lock", "soon", "JAMMED")
    expect(values(site, "lock"), [2, 3, 1, 2, 0])
    says(site, "lock", type="state", hold="change", words=["off", "on", "LOCK", "UNLOCK"])
    refuses(site, "invalid value", "TS.ADD", "meter", "*", "LOCK")
    refuses(site, "invalid value", "TS.ADD", "new", "*", "LOCK")
    refuses(site, "invalid value", "TS.ADD", "new", "*", "x" * 65, "TYPE", "state")
    expect(site.call(1, "EXISTS", "new"), 0)
    site.pipeline(1, [("TS.ADD", "many", at, f"word {at}", "TYPE", "state") for at in range(2, 64)])
    refuses(site, "at most 64 words", "TS.ADD", "many", 64, "one more")
    site.call(1, "TS.ADD", "many", 64, "word 63")
    expect(values(site, "many")[-2:], [63, 63])

    site.call(1, "RESTORE", "restored", 0, site.call(1, "DUMP", "lock"))
    site.call(1, "COPY", "restored", "copied")
    site.call(1, "RENAME", "copied", "renamed")
    expect(description(site, "renamed"), description(site, "lock"))


def link_health(site, link):
    found, = [one for one in map(fields, site.call(3, "MQTT", "LINKINFO")) if one["link"][0] == link.encode()]
    return pairs(decoded(found["words"]))


def links_describe(site):
    words = ("link", "add", "z/+", "series", "", "describe", "state", "type", "state", "describe", "energy", "type", "counter", "unit", "kWh",
             "describe", "*", "unit", "%", "hold", "3h", "labels", "device")
    shell(site, *words)
    expect(json.loads(shell(site, "link", "show", "z/+", "--json"))[0]["definition"], " ".join(words[2:]).replace("*", "'*'").replace("series ", "series ''"))
    shell(site, "link", "add", "bare/+/#", "series", "far:", "gather", "0", "leaf", "describe", "cover", "type", "state", "labels", "device", "rest")
    for part, *wrong in ("a type is", "a", "TYPE", "word"), ("DESCRIBE takes", "a"), ("a path", "a..b", "UNIT", "W"):
        refuses(site, part, "MQTT", "LINK", "bad", "SERIES", "x", "DESCRIBE", *wrong)
    sensor = site.connect(2, "sensor")
    for state in "LOCK", "UNLOCK", "LOCK", "ON":
        expect(sensor.publish("z/door", json.dumps({"state": state, "energy": 3, "battery": 64, "mode": "heat", "id": "a1"})), 0)
    expect(values(site, "state{device=door}"), [2, 3, 2, 1])
    says(site, "state{device=door}", type="state", words=["off", "on", "LOCK", "UNLOCK"])
    says(site, "energy{device=door}", type="counter", unit="kWh", hold="3h")
    says(site, "battery{device=door}", type="gauge", unit="%")
    wait_for("the link tells of a word", lambda: link_health(site, "z/+")["count"])
    expect(link_health(site, "z/+")["reason"], '"mode": "heat"')
    check("describe PATH type state" in shell(site, "link", "show", "z/+"), "no advice")

    for payload in "OPEN\n", '"CLOSE"', "OPEN":
        expect(sensor.publish("bare/blind/cover", payload), 0)
    expect(values(site, "far:cover{device=blind}"), [2, 3, 2])

    site.call(1, "TS.ALTER", "energy{device=door}", "UNIT", "Wh")
    shell(site, *words[:10], "energy", "unit", "MWh", "title", "Used", "labels", "device")
    wait_for("the series follows its link",
             lambda: not sensor.publish("z/door", '{"energy": 4}') and description(site, "energy{device=door}")["title"] == "Used")
    relabelled = description(site, "energy{device=door}")["relabelled"]  # its earlier readings had the link's former unit
    says(site, "energy{device=door}", type="gauge", unit="Wh", writer={"unit": "MWh", "title": "Used", "relabelled": relabelled})


def patterns_reach_present_and_future_series(site):
    for key in "air_temp{room=a}", "air_rh{room=a}", "far:air_temp", "loose:air":
        site.call(1, "TS.ADD", key, 1, 1, "UNIT", "raw")
    check("changed 1 series" in shell(site, "series", "set", "air_temp*", "--unit", "°C"), "the count")
    check("other spaces" in shell(site, "series", "set", "*air*", "--unit", "%", "--hold", "1h"), "it leaves series out in silence")
    shell(site, "series", "set", "air_temp*", "--title", "Air's warmth")
    shell(site, "series", "set", "far:*temp", "--unit", "K")
    shell(site, "series", "set", "loose:air", "--unit", "Pa")
    site.call(1, "TS.ADD", "air_temp{room=b}", 1, 1, "UNIT", "raw")
    site.call(1, "TS.ADD", "far:new_temp", 1, 1)
    listed = {one["key"]: (one["unit"], one["title"], one["hold"]) for one in json.loads(shell(site, "series", "list", "*", "--long", "--json"))}
    warm = ("°C", "Air's warmth", "1h")
    wanted = {"air_temp{room=a}": warm, "air_temp{room=b}": warm, "air_rh{room=a}": ("%", "", "1h"), "far:air_temp": ("K", "", "auto"),
              "far:new_temp": ("K", "", "auto"), "loose:air": ("Pa", "", "auto")}
    expect({key: listed[key] for key in wanted}, wanted)
    check("2=LOCK 3=UNLOCK" in shell(site, "series", "list", "lock", "--long"), "the table has no words")
    site.call(1, "TS.CREATE", "price", "FORECAST", "yes")
    expect([line.split()[-1] for line in shell(site, "series", "list", "price", "--long").splitlines()], ["FORECAST", "yes"])
    site.call(1, "DEL", "price")
    expect(shell(site, "series", "list", "air_rh*"), "air_rh{room=a}\n")
    shell(site, "series", "set", "air*", "--hold", "900", code=64)
    shell(site, "series", "set", "nothing*", "--drop", code=1)

    text = shell(site, "site", "export")
    check("skein series set 'far:*temp' --unit K\n" in text, text)
    with open(site.path("site.txt"), "w") as file:
        file.write(text)
    check("Nothing to change" in shell(site, "site", "apply", site.path("site.txt")), "the export is not the site")
    shell(site, "series", "set", "air_temp*", "--drop")
    says(site, "air_temp{room=b}", unit="%", title="")
    shell(site, "series", "set", "far:*temp", "--title", "extra")
    shell(site, "series", "set", "air_rh*", "--type", "counter")
    check("3 changes made" in shell(site, "site", "apply", site.path("site.txt"), "--prune"), "the count of changes")
    expect(shell(site, "site", "export"), text)
    says(site, "air_temp{room=b}", unit="°C")
    says(site, "far:new_temp", title="")
    says(site, "air_rh{room=a}", type="gauge")

    site.call(1, "ACL", "SETUSER", "ann", "on", ">p", "+@all", "-@admin", "~ann:*")
    with site.client(1, 60) as ann:
        ann.call("AUTH", "ann", "p")
        own, foreign = ann.pipeline([("TS.DESCRIBE", "SET", pattern, "HOLD", "1s") for pattern in ("ann:*", "a*")])
    check(own == "OK" and "NOPERM" in str(foreign), (own, foreign))


def presence_is_a_series(site):
    key = "skein_presence{id=door}"
    site.call(1, "DEVICE", "ADD", "door")

    def becomes(presence):
        wait_for(f"the door is {presence}", lambda: fields(site.call(3, "DEVICE", "GET", "door"))["presence"] == presence.encode())
        return time.time() * 1000

    door = site.connect(1, "door")
    online = becomes("online")
    expect(site.call(3, "EXISTS", key), 0)
    door.drop()
    lost = becomes("lost")
    door = site.connect(2, "door")
    back = becomes("online")
    (gone, absent), (returned, present) = site.call(3, "TS.RANGE", key, "-", "+")
    check((float(absent), float(present)) == (0, 1) and online - 1000 < gone < lost + 1000 and gone < returned < back + 1000, (gone, returned))
    says(site, key, type="state", hold="change")
    check(key.encode() not in site.call(3, "TS.QUERYINDEX", "device=door"), "a filter on the device finds its presence")


def queries_know_words(site):
    def ask(text, at_ms):
        return {dict(labels).get(b"__state__", b"").decode(): float(rows[0][1]) for labels, rows in site.call(3, "TS.QUERY", text, "AT", at_ms)}

    expect(ask('lock{__state__="UNLOCK"}', 2), {"UNLOCK": 1})
    expect(ask('lock{__state__=~"UNLOCK|JAMMED|ON"}', 3), {"UNLOCK": 0, "JAMMED": 0, "ON": 1})
    expect(ask('lock{__state__!="on"}', 4), {"off": 0, "LOCK": 1, "UNLOCK": 0})
    expect(ask('lock{__state__="LOCK"} + ignoring (__state__) lock', 4), {"": 3})
    expect(ask('sum_over_time(lock{__state__="LOCK"}[1s])', 5), {"LOCK": 2})
    expect(ask('meter{__state__="on"}', 1000), {})
    site.call(1, "RULE", "CREATE", "open", "WHEN", 'state{__state__="UNLOCK"} == 1')
    site.call(1, "TS.ADD", "state{device=door}", "*", "UNLOCK", "ON_DUPLICATE", "last")
    wait_for("a rule on a word fires", lambda: "door: state is UNLOCK" in shell(site, "alarm", "list"))


def a_change_holds_while_the_device_is_there(site):
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
    (gone, _), (returned, _) = site.call(3, "TS.RANGE", "skein_presence{id=door}", "-", "+")[:2]
    site.call(1, "TS.ADD", "far:shut", gone - 86400000, "on", "TYPE", "state", "LABELS", "__name__", "shut", "device", "door")
    wait_for("the value holds, but not while the door is lost",
             lambda: [len(site.call(3, "TS.QUERY", "shut", "AT", at)) for at in (gone - 1, gone, returned - 1, returned)] == [1, 0, 0, 1])


def prometheus_gets_metadata(site):
    def metadata(parameters):
        return json.loads(get(site.http_port(3), f"/api/v1/metadata?{parameters}"))["data"]

    site.call(1, "TS.ADD", "plain", 1, 1)
    site.call(3, "TS.ADD", "other", 1, 1, "UNIT", "V", "LABELS", "__name__", "meter")
    found = metadata("")
    expect((found["lock"], "plain" in found), ([{"type": "stateset", "help": "", "unit": ""}], False))
    expect(metadata("metric=meter"), {"meter": [{"type": "counter", "help": "Zähler", "unit": "MWh"}, {"type": "gauge", "help": "", "unit": "V"}]})
    expect([len(entries) for entries in metadata("metric=meter&limit_per_metric=1").values()], [1])
    expect((len(metadata("limit=2")), metadata("limit=0"), metadata("metric=%22%7D")), (2, {}, {}))
    expect(site.call(3, "TS.QUERYLIST", "VALUES", "__name__", "MATCH", '{__unit__="V"}'), [b"meter"])


def survives(site):
    keys = ("lock", "meter", "far:meter", "air_temp{room=a}", "skein_presence{id=door}")
    before = [description(site, key) for key in keys]
    shell(site, "backup", site.path("backup"))
    expect(site.scrub(2)["different"], 0)
    with Nodes(0) as fresh:
        skein("restore", site.path("backup"), "--dir", fresh.path("1"))
        fresh.start(1)
        expect([description(fresh, key, 1) for key in keys], before)
        fresh.call(1, "TS.ADD", "air_temp{room=c}", 1, 1)
        expect(description(fresh, "air_temp{room=c}", 1)["unit"], "°C")


def calibrations_have_dates(site):
    for second in 1, 2, 3:
        site.call(1, "TS.ADD", "probe1", second * 1000, 20)
    shell(site, "series", "set", "probe*", "--offset", "-0.5", "--valid", "-55,84")
    shell(site, "series", "set", "probe1", "--offset", "1", "--from", "2000")
    shell(site, "series", "set", "probe1", "--scale", "2", "--from", "3000")
    shell(site, "series", "set", "probe1", "--valid", "0,1", "--from", "3000", code=64)
    says(site, "probe1", offset="-0.5,1@2000", scale="2@3000", valid="-55,84")
    expect([float(site.call(1, "TS.QUERY", "probe1", "AT", second * 1000)[0][1][0][1]) for second in (1, 2, 3)], [19.5, 21, 41])
    expect(values(site, "probe1"), [20, 20, 20])
    said = shell(site, "series", "export", "probe1")
    check(said.endswith("skein series set KEY --valid -55,84 --offset -0.5,1@2000 --scale 2@3000\n"), said)
    # Each series keeps its own past, and a change that a more exact pattern outranks is not called one.
    said = shell(site, "series", "set", "prob*", "--scale", "3", "--from", "4000")
    check(said.startswith("changed 0 series") and "--scale is not changed for 1 series, such as probe1" in said, said)
    for key, scale in ("ratio1", 40), ("ratio2", 50):
        site.call(1, "TS.CREATE", key)
        site.call(1, "TS.ALTER", key, "SCALE", scale)
    shell(site, "series", "set", "ratio*", "--scale", "80", "--from", "4000", code=1)
    shell(site, "series", "set", "ratio1*", "--scale", "80", "--from", "4000")
    says(site, "ratio1", scale="40,80@4000")
    says(site, "ratio2", scale="50")
    check("a later date" in shell(site, "series", "set", "ratio1*", "--scale", "60", "--from", "3000"), "it hides the later date")
    says(site, "ratio1", scale="40,60@3000,80@4000")
    # What a selector has given to several series outlasts a pattern that repeats its number, but not a new number.
    phases = "phase[1]", "phase[2]"
    for key in phases:
        site.call(1, "TS.ADD", key, 1000, 1, "LABELS", "__name__", "phase", "shop", "a", "key", key)
    shell(site, "series", "set", "phase*", "--scale", "2")
    check(shell(site, "series", "set", 'phase{shop="a"}', "--scale", "40").startswith("changed 2 series\n"), "the count")
    check("2 series keep their own --scale" in shell(site, "series", "set", "phase*", "--scale", "2", "--title", "Phase"), "no word of it")
    for key in phases:
        says(site, key, scale="40", title="Phase")
    shell(site, "series", "set", "phase*", "--scale", "3")
    says(site, phases[0], scale="3")
    for pattern in "probe1", "probe*", "prob*", "ratio1*", "phase*":
        shell(site, "series", "set", pattern, "--drop")
    site.call(1, "DEL", "probe1", "ratio1", "ratio2", *phases)


def an_export_passes_on_only_the_owners_restart(site):
    site.call(1, "TS.ADD", "gas", "*", 5, "FALLS", "restart", "MOST", "9/h")
    for is_owners in False, True:
        advice = shell(site, "series", "export", "gas")
        check("--most" in advice and ("--falls" in advice) == is_owners, advice)
        site.call(1, "TS.ALTER", "gas", "FALLS", "restart")
    site.call(1, "DEL", "gas")


def a_pattern_keeps_no_old_list_of_exchanges(site, space):
    key = f"{space}gas"
    site.call(1, "TS.ADD", key, "*", 5)
    shell(site, "series", "set", key, "--exchanges", "1770000000000:9:1")
    shell(site, "series", "exchange", key, "--at", "1780000000000", "--old", 7, "--new", 2)
    check("1780000000000:7:2" in repr(site.call(1, "TS.DESCRIBE", "LIST", key)), "the site's file would lack it")
    shell(site, "series", "set", key, "--drop")
    site.call(1, "DEL", key)


def an_exchange_beside_the_jump_gets_a_warning(site, space):
    key, start = f"{space}water", 1770000000000
    for i in range(12):
        site.call(1, "TS.ADD", key, start + i * 600000, 800 + i if i < 6 else i - 6)
    for minutes, is_beside in (35, True), (50, True), (55, False), (60, False), (65, True), (500, True):
        at = "--at", start + minutes * 60000
        said = shell(site, "series", "exchange", key, *at)
        check(("from 805 to 0" in said) == is_beside, f"{minutes}: {said}")
        check("jump" not in shell(site, "series", "exchange", key, *at, "--drop"), "a warning for --drop")
    shell(site, "series", "exchange", key, "--at", start + 55 * 60000)
    check("jump" not in shell(site, "series", "exchange", key, "--at", start + 500 * 60000), "that jump is explained")
    site.call(1, "DEL", key)


def main():
    with Site(3) as site:
        site.wait_all_serve()
        site.create_space("far", "raft")
        site.create_space("loose", "crdt")
        for space in "", "far:", "loose:":
            the_owner_overrides_the_writer(site, space)
        states_number_their_words(site)
        links_describe(site)
        patterns_reach_present_and_future_series(site)
        calibrations_have_dates(site)
        an_export_passes_on_only_the_owners_restart(site)
        for space in "", "far:":
            a_pattern_keeps_no_old_list_of_exchanges(site, space)
            an_exchange_beside_the_jump_gets_a_warning(site, space)
        presence_is_a_series(site)
        queries_know_words(site)
        a_change_holds_while_the_device_is_there(site)
        prometheus_gets_metadata(site)
        survives(site)


run(main)
