# all: needs the connectors
"""Silences and removed rules with `skein`, a new web hook for alarms that have no event, and a heartbeat beside a wrong address."""
import json
from pathlib import Path

from harness import check, expect, run, wait_for
from notified import Hook, Mailbox, Site


def sample(site, device, value):
    site.ask("TS.ADD", f"t{{device={device}}}", "*", value, "ON_DUPLICATE", "LAST", "LABELS", "__name__", "t", "device", device)


def says(site, wanted, *words, code=0):
    said = site.skein(*words, code=code)
    check(wanted in said, said)


def apply(site, text, wanted, *flags, code=0):
    Path(site.path("site")).write_text(text)
    says(site, wanted, "site", "apply", site.path("site"), *flags, code=code)


def quiet_times_are_settings(site):
    says(site, "matches 2 series", "alarm", "quiet", "warm", 't{kind="freezer"}', "02:00-02:30", "defrosting", "--tz", "Europe/Berlin")
    says(site, "silences nothing", "alarm", "quiet", "warm", "{kind=fridge}", "1h")
    site.skein("alarm", "quiet", "warm", "{kind=fridge}", "off")
    site.ask("ALARM", "QUIET", "*", "--odd", "DURING", "03:00-04:00", "ZONE", "UTC")
    says(site, 't{kind="freezer"} during 02:00-02:30 (Europe/Berlin): defrosting', "rule", "show", "warm")
    says(site, "in all rules", "rule", "show", "warm")
    exported = site.skein("site", "export")
    apply(site, exported, "Nothing to change")
    apply(site, exported.replace('"freezer"', "freezer"), "Nothing to change", "--prune")
    site.skein("alarm", "quiet", "warm", "t{kind=freezer}", "off")
    apply(site, exported, "1 change made")
    site.skein("rule", "remove", "warm")
    says(site, "brought back the rule warm", "undo")
    expect(site.skein("site", "export"), exported)
    for left_out, said in ("alarm quiet", "Nothing to change"), ("--odd", "1 change made"):  # as in a file of release 0.5.0
        apply(site, "".join(line for line in exported.splitlines(True) if left_out not in line and "# format" not in line), said, "--prune")
    apply(site, "skein alarm quiet warm a 1h\n", "weekly times", code=1)
    site.skein("alarm", "quiet", "warm", 't{kind="freezer"}', "off")
    says(site, "no quiet times", "alarm", "quiet")


def in_another_space(site):
    site.ask("SPACE", "CREATE", "far", "PREFIX", "far:", "PROTOCOL", "raft")
    site.ask("TS.ADD", "far:t", "*", -20, "LABELS", "__name__", "t", "device", "c")
    says(site, "leaves out the series of the space far", "rule", "show", "warm")
    says(site, "begins with far:", "rule", "add", "hot", r't{device=~"\\w", kind!="oven"} > 50')
    for condition in 't{device="a"} > 50', "t + 0 > 50":
        check("leaves out" not in site.skein("rule", "set", "hot", condition), f"{condition} sees all that it selects")
    says(site, "over the space far it lacks some warnings", "rule", "show", "hot")
    site.ask("MQTT", "LINK", "far/+", "SERIES", "far:")
    says(site, "Advice: Rules on the space far can miss an alarm", "status")
    says(site, "unguarded/far", "promise")
    check("unguarded" not in site.skein("promise", "--json"), "advice is listed as a promise")
    site.skein("promise", "waive", "unguarded")
    says(site, "owner knows", "promise")
    site.skein("promise", "require", "unguarded")
    site.skein("rule", "remove", "hot")
    says(site, "over the space far it lacks some warnings", "rule", "add", "far:low", "level < 1")
    site.skein("alarm", "quiet", "far:*", "*", "03:00-04:00", "--tz", "UTC")
    says(site, "skein alarm quiet 'far:*' '*' 03:00-04:00 --tz UTC", "site", "export")
    site.skein("rule", "remove", "far:low")
    site.skein("undo")
    says(site, "in all rules", "rule", "show", "far:low")


def a_new_web_hook(site):
    def have(*states):
        wait_for(states, lambda: tuple(one["state"] for one in json.loads(site.skein("alarm", "list", "--rule", "warm", "--json"))) == states, 60, 0.1)
    site.skein("alarm", "shelve", "*", "b", "1h", "new battery")
    says(site, "new battery", "alarm", "shelve")
    sample(site, "a", 5)
    have("firing")
    site.ask("XTRIM", "alarms", "MAXLEN", 0)
    for device in "bc":
        sample(site, device, 5)
    have("firing", "firing", "shelved")
    site.skein("alarm", "shelve", "warm", "*", "1h")
    result, warning = site.skein("alarm", "shelve", "warm", "*", "0", "--json").splitlines()
    expect(json.loads(result), {"shelved": False, "other_shelf": True})
    check("another one still silences" in warning, warning)
    expect(site.skein("alarm", "shelve", "*", "b", "0").strip(), "not shelved")
    have("firing", "firing", "firing")
    with Hook() as hook:
        site.notify("duty", "--to", hook.url("duty"), "--rules", "warm")
        wait_for("it hears of all three", lambda: len(hook.events("duty")) >= 3, 90, 0.1)
        expect(sorted(event["series"] for event in hook.events("duty")), [f"t{{device={device}}}" for device in "abc"])


def a_wrong_address(site):
    with Hook() as hook, Mailbox() as box:
        site.notify("mail", "--to", f"smtp://127.0.0.1:{box.port}", "--from", "site@example.org", "--recipients", "nobody@example.org,duty@example.org",
                    "--heartbeat", hook.url("beat"), "--period", 1)
        site.wait_state("mail", "fails", lambda state: state["state"] == "failing")
        hook.at("beat", len(hook.at("beat")) + 2)


def main():
    with Site(1) as site:
        for device in "ab":
            site.ask("DEVICE", "ADD", device, "KIND", "freezer")
            sample(site, device, -20)
        site.skein("rule", "add", "warm", "t > 0", "--severity", "critical")
        quiet_times_are_settings(site)
        in_another_space(site)
        a_new_web_hook(site)
        a_wrong_address(site)


run(main)
