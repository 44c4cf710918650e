"""Rules of two spaces and two users work one heater, through the shell and across a restore."""
import json
import shutil

from harness import check, expect, run, wait_for
from mqtt import Brokers
from nodes import skein

RECIPE = "--refresh 1h --least 1s,2s --switch-only --switch heater/switch=on,off,off"


def shell(site, *words, code=0):
    return skein(*words, "--addr", site.address(1), code=code)


def sent(site):
    return [entry[1][-1].decode() for entry in site.call(1, "XRANGE", "sent", "-", "+")]


def is_sent(site, *commands):
    wait_for(f"the heater has got {commands}", lambda: sent(site) == list(commands))


def wishes(site):
    return {wish["rule"]: wish["wants"] for output in json.loads(shell(site, "device", "orders", "--json"))["outputs"] for wish in output["wishes"]}


def sample(site, key, value):
    site.call(1, "TS.ADD", key, "*", value, "ON_DUPLICATE", "LAST", "LABELS", "__name__", key.split(":")[-1])


def sharing(site):
    for line in ("DEVICE ADD heater", "DEVICE ENTITY heater switch COMMAND cmnd/heater SEND on ON SEND off OFF", "MQTT LINK cmnd/heater STREAM sent MAXLEN 100",
                 "SPACE CREATE far PREFIX far: PROTOCOL raft",
                 "ACL SETUSER ann on >secret ~* topic-read=$skein/device/# topic-write=$skein/device/+/desire +@all -@admin +rule"):
        site.call(1, *line.split())
    ann = "--user", "ann", "--pass", "secret"
    sample(site, "air", 3)
    check("heater stays as it is" in shell(site, "rule", "add", "frost", "air < 0", "--switch", "heater=on,off"), "a rule without a safe word is not remarked")
    check("if blind" not in shell(site, "rule", "show", "frost"), "it shows a safe word")
    shell(site, "rule", "add", "frost", "air < 4", "--replace", *RECIPE.split(), *ann)
    is_sent(site, "ON")
    check(RECIPE in shell(site, "site", "export"), "the site's file lacks a flag")
    check("least off  2s" in shell(site, "rule", "show", "frost"), "the least time is not shown")
    check("units" in shell(site, "rule", "set", "frost", "--least", "5", code=64), "it takes milliseconds")
    sample(site, "far:casing", 95)
    shell(site, "rule", "add", "far:overheat", "casing > 80", "--severity", "critical", "--switch", "heater=off")
    is_sent(site, "ON", "OFF")
    check("NOPERM" in shell(site, "call", "DEVICE", "WISH", "far:overheat", *ann, code=77), "a user can withdraw a cut-out")
    shell(site, "rule", "remove", "far:overheat")
    wait_for("its wish is gone", lambda: wishes(site) == {"frost": "on"})
    check("far:overheat (latched)" in shell(site, "device", "orders"), "its latch is gone")
    shell(site, "device", "switch", "heater", "off", "--for", "2h")
    check("a person until" in shell(site, "device", "orders"), "the order has no end")
    shell(site, "device", "switch", "heater", "--resume")
    is_sent(site, "ON", "OFF", "OFF", "ON")
    shell(site, "rule", "add", "hot", "air < 4", "--severity", "critical", "--switch", "heater=off")
    wait_for("it trips", lambda: wishes(site).get("hot") == "off")
    check("overrides the rule hot" in shell(site, "device", "switch", "heater", "on", "--for", "8h"), "it overrides a cut-out silently")
    check("latched it again" in shell(site, "device", "switch", "heater", "--resume"), "the latch seems to be over")
    shell(site, "rule", "remove", "hot")
    shell(site, "device", "switch", "heater", "--resume")


def restoring(site):
    site.call(1, "XTRIM", "sent", "MAXLEN", 0)
    shell(site, "backup", site.path("night"))
    site.end(1)
    shutil.rmtree(site.path(1))
    skein("restore", site.path("night"), "--dir", site.path(1))
    site.start(1)
    site.wait_all_serve()
    sample(site, "air", 9)
    wait_for("the rule's order waits", lambda: '{"switch":"off"}' in shell(site, "device", "orders"))
    expect(sent(site), [])
    shell(site, "device", "release")
    is_sent(site, "OFF")


def words_and_numbers(site):
    for name, word in ("button", "single"), ("smoke", "off"):
        site.call(1, "TS.ADD", name, "*", word, "TYPE", "state", "LABELS", "__name__", name)
    deaf = "button == 1", "max_over_time(button[10m]) == 1", "smoke == 1 or 1 == button"
    for condition in *deaf, "button > 0", 'button{__state__="single"} == 1', "changes(button[1m]) == 1", "smoke == 1", "air == 1":
        said = shell(site, "rule", "add", "help", condition, "--replace")
        expect((condition, 'NAME{__state__="single"}' in said, "never fire" in said), (condition, condition in deaf, condition in deaf))
    check("third word" not in shell(site, "rule", "add", "fire", "smoke == 1", "--switch", "heater=on,off", "--until-ack"), "it suggests silence")


def main():
    with Brokers(1) as site:
        site.wait_all_serve()
        sharing(site)
        restoring(site)
        words_and_numbers(site)


run(main)
