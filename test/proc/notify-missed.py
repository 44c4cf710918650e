# all: twenty seconds, mostly asleep
"""What could keep an alarm from its receiver: a stream that overflows, a restless sensor, an Alertmanager that
is away or has another time of day, a receiver that fails its test, a space without a receiver, and rules whose maker is gone."""
import concurrent.futures
import email.utils
import re
import shutil
import sys
import time

from harness import cannot_run, check, expect, run, wait_for
from nodes import fields
from notified import Alertmanager, Hook, Site, make_certificate

AWAY, TAKEN = (lambda request: (503, "away", {})), (lambda request: (200, "ok", {}))


def space(site, name):
    """With a rule on values above 0. Returns the flags of a receiver."""
    site.ask("SPACE", "CREATE", name, "PREFIX", f"{name}:", "PROTOCOL", "raft")
    check(f"--stream {name}:alarms" in site.skein("rule", "add", f"{name}:warm", '{sort="t"} > 0', "--say", "{series}"), "it says that nobody hears")
    return "--stream", f"{name}:alarms", "--rules", f"{name}:*", "--period", 1


def add(site, key, *values):
    """Waits for the events, of which each value must make one."""
    stream = key.split(":")[0] + ":alarms"
    before, now = site.ask("XLEN", stream), int(time.time() * 1000)
    site.pipeline(1, [("TS.ADD", key, now - len(values) + 1 + number, value, "ON_DUPLICATE", "LAST", "LABELS", "sort", "t")
                      for number, value in enumerate(values)])
    wait_for("its events", lambda: site.ask("XLEN", stream) == before + len(values), 60)


def fails(site, name):
    return site.wait_state(name, "fails", lambda state: state["state"] == "failing")


def trimmed(site):
    pair = make_certificate(site.folder)
    with Hook(pair) as hook:
        site.notify("trim", *space(site, "trim"), lines=["to=" + hook.url("trim"), f"cacert={pair[0]}"])
        site.notify("distrust", "--to", hook.url("distrust"), "--rules", "none")
        check("certificate" in site.test("distrust", code=1) and not hook.at("distrust"), "an unknown authority is refused")
        site.skein("connector", "remove", "distrust")
        check("no receiver" not in site.skein("rule", "add", "trim:other", "other > 0"), "now somebody hears")
        hook.answer = AWAY
        add(site, "trim:freezer", 1)
        add(site, "trim:over", 1, 0)
        add(site, "trim:seen", 1)
        site.ask("ALARM", "ACK", "trim:warm", 3)
        wait_for("the acknowledgement", lambda: site.ask("XLEN", "trim:alarms") == 5, 60)
        tried = len(fails(site, "trim") and hook.refused)
        site.ask("XTRIM", "trim:alarms", "MAXLEN", 0)
        wait_for("it tries to catch up", lambda: any(b"owed" in request.body for request in hook.refused[tried:]), 90)
        hook.answer = TAKEN
        message, = hook.messages("trim", 1)
        expect([(event["event"], event["text"]) for event in message["events"]], [("firing", "freezer"), ("resolved", "over")])
        wait_for("it has caught up", lambda: site.ask("GET", "trim:connector:trim:owed") == b"5.0", 60)
        site.holder("trim")
        site.skein("connector", "remove", "trim")
        expect(site.ask("KEYS", "trim:connector:*"), [])


def restless_sensor(site):
    with Hook() as hook:
        hook.answer = AWAY
        site.notify("restless", "--to", hook.url("restless"), *space(site, "restless"))
        add(site, "restless:door", *[1, 0] * 100)
        add(site, "restless:freezer", 1)
        fails(site, "restless")
        hook.answer = TAKEN
        summary = hook.messages("restless", 2)[1]
        expect(summary["title"], "[warning] freezer, and 199 more")
        expect([re.sub(r"^(\d{4}-\d\d-\d\d \d\d:\d\d \S+|and) ", "", line) for line in summary["message"].split("\n")[1:]],
               ["[warning] freezer (alarm 2)", "[warning] door (alarm 1)", "[resolved] door (now 0) (alarm 1)", "197 more: see skein alarm list"])


def alertmanager(site):
    with Hook() as hook, Alertmanager(site.folder, hook.url("paged")) as manager:
        flags = space(site, "pager")
        manager.stop()
        site.notify("pager", "--to", f"alertmanager://127.0.0.1:{manager.port}", *flags)
        add(site, "pager:freezer", 1, 0)
        fails(site, "pager")
        manager.start()
        alert, = hook.messages("paged", 1)[0]["alerts"]
        expect((alert["status"], alert["annotations"]["summary"], alert["annotations"]["state"]), ("firing", "freezer", "resolved"))

        # This machine's clock is years ahead of the receiver's, which spells the header as HTTP/2 does.
        hook.answer = lambda request: (200, "ok", {"date": email.utils.formatdate(1e9, usegmt=True)})
        site.notify("pager", "--replace", "--to", f"alertmanager://127.0.0.1:{hook.port}", *flags)
        hook.at("api/v2/alerts", 1)
        add(site, "pager:fridge", 1)
        wait_for("the alert", lambda: any(hook.messages("api/v2/alerts")), 90)
        add(site, "pager:fridge", 0)
        ends = wait_for("its end", lambda: [one["endsAt"] for alerts in hook.messages("api/v2/alerts") for one in alerts if "endsAt" in one], 90)
        check(ends[0].startswith("2001-09-09"), ends)


def older_rule(site):
    site.ask("SPACE", "CREATE", "old", "PREFIX", "old:", "PROTOCOL", "raft")
    site.ask("RULE", "CREATE", "old:warm", "SERIES", "FILTER", "sort=t", "ABOVE", 0)
    add(site, "old:freezer", 1, 0, 2)
    with Hook() as hook:
        site.notify("old", "--to", hook.url("old"), "--stream", "old:alarms", "--rules", "old:*")
        expect(hook.messages("old", 1)[0]["title"], "[warning] freezer is at 2")


def another_hook(site):
    def heard(path, *words):
        wait_for(f"{words} at {path}", lambda: all(any(word in one.body for one in hook.at(path)) for word in words), 90, 0.1)
    flags = space(site, "moved")
    with Hook() as hook:
        site.notify("program", "--to", hook.url("program-1"), *flags)
        site.notify("people", "--to", hook.url("people-1"), "--recipe", "ntfy", *flags)
        add(site, "moved:freezer", 1)
        heard("program-1", b"freezer")
        heard("people-1", b"freezer")
        wait_for("the confirmation", lambda: not fields(fields(site.ask("RECEIVER", "INFO", "moved:notify:people"))["recipients"][0])["waiting"], 90)
        hook.answer = lambda request: (AWAY if request.path == "people-1" else TAKEN)(request)
        add(site, "moved:door", 1, 0)
        for name in "program", "people":
            site.skein("connector", "set", name, "--to", hook.url(f"{name}-2"))
            heard(f"{name}-2", b"freezer")
        heard("people-2", b"door")

        def recipient():
            return fields(fields(site.ask("RECEIVER", "INFO", "moved:notify:people"))["recipients"][0])["name"]
        for name, recipe in ("program", ()), ("people", ("--recipe", "ntfy")):
            site.skein("connector", "add", name, "notify", "--to", hook.url(f"{name}-3"), *recipe, *flags, "--replace")
            heard(f"{name}-3", b"freezer")
        before = recipient()
        site.skein("connector", "add", "people", "notify", "--to", hook.url("people-3"), "--recipe", "ntfy", *flags, "--replace")
        expect(recipient(), before)
        for number in "111", "222":
            site.skein("connector", "add", "people", "notify", "--to", hook.url("sms"), "--type", "text/plain", "--body", number + ": {message}",
                       *flags, "--replace")
            wait_for(f"{number} hears", lambda to=number.encode(): any(one.body.startswith(to) and b"freezer" in one.body for one in hook.at("sms")),
                     90, 0.1)
        site.skein("rule", "set", "moved:warm", "--remind", 0)
        check("no rule matches" in site.notify("narrow", "--to", hook.url("narrow"), "--stream", "moved:alarms", "--rules", "moved:wram"), "a typo")
        site.skein("connector", "remove", "narrow")
        check("waits for reminders" in site.notify("narrow", "--to", hook.url("narrow"), *flags, "--reminders", 2), "it gets none")
        site.skein("connector", "remove", "narrow")
        said = site.notify("narrow", "--to", hook.url("narrow"), *flags, "--severity", "critical")
        check("no rule matches" not in said, said)
        wait_for("it has passed over the old events", lambda: not fields(site.ask("UPLINK", "INFO", "moved:notify:narrow"))["depth"], 90)
        site.skein("connector", "set", "narrow", "--unset", "severity")
        heard("narrow", b"freezer")
        for name in "program", "people", "narrow":
            site.skein("connector", "remove", name)


def failed_test(site):
    """A new test ends the failure of the first, and an alarm that of the second. Neither sends a test of its own, or stops its heartbeat."""
    with Hook() as hook, Hook() as watchdog:
        site.skein("promise", "waive", "delivery")  # else the heartbeats would wait for a receiver that hears of the rule health
        for name, flags in ("idle-program", ("--rules", "none", "--period", 1)), ("idle-people", ("--recipe", "ntfy", *space(site, "idle"))):
            site.notify(name, "--to", hook.url(name), "--heartbeat", watchdog.url(name), *flags)
            site.holder(name)
        sent = []
        hook.answer = lambda request: sent.append(request) or (401, "who?", {})
        for name in "idle-program", "idle-people":
            site.test(name, code=1)
        for name in "idle-program", "idle-people":
            check("HTTP 401" in fails(site, name)["words"], "it does not say why")
            watchdog.at(name, len(watchdog.at(name)) + 2)
        hook.answer = lambda request: sent.append(request) or TAKEN(request)
        add(site, "idle:freezer", 1)
        site.test("idle-program")
        for name in "idle-program", "idle-people":
            site.holder(name)
            site.skein("connector", "remove", name)
        expect([sum(b"Alarms reach you" in one.body for one in sent if one.path == name) for name in ("idle-program", "idle-people")], [2, 1])


def maker_is_gone(site):
    def make(user, *words):
        site.skein("rule", "add", *words, login={"SKEIN_USER": user, "SKEIN_PASS": "a-long-password"})

    def told(words):
        return wait_for(words, lambda: [event for event in hook.events("gone") if words in event["text"]], 90, 0.1)
    for user in "ann", "bob", "installer":
        site.ask("ACL", "SETUSER", user, "on", ">a-long-password", "~*", "&*", "+@all", "-flushall")  # with all rights, its rules are the site's
        make(user, user, f"{user} > 0")
    make("installer", "health", "--health", "--for", "100ms", "--replace")
    with Hook() as hook:
        site.notify("gone", "--to", hook.url("gone"), "--period", 1, "--burst", 1000)
        for user, words in ("ann", "The rule ann "), ("bob", "The rule bob "), ("installer", "the rule health fails"):
            site.ask("ACL", "DELUSER", user)
            site.ask("TS.ADD", user, "*", 1, "ON_DUPLICATE", "LAST")
            told(words)
        site.skein("rule", "add", "health", "--health", "--for", "100ms")
        told("the rule health runs again")
        site.skein("alarm", "shelve", "health", "node/1", 8, code=64)
        # A damaged card has taken the rule that would tell of it.
        site.skein("rule", "remove", "health")
        site.kill(1)
        open(site.path(1, "wal", "damaged"), "w").close()
        site.boot(1)
        told("may be lost")


def main():
    if not shutil.which("prometheus-alertmanager"):
        cannot_run("prometheus-alertmanager is missing")
    parts = [one for one in (maker_is_gone, failed_test, trimmed, restless_sensor, alertmanager, older_rule, another_hook)
             if one.__name__ in sys.argv[1:] or not sys.argv[1:]]
    with Site(1) as site, concurrent.futures.ThreadPoolExecutor(3) as pool:
        site.ask("RULE", "CREATE", "health", "HEALTH")
        list(pool.map(lambda part: part(site), [part for part in parts if part != maker_is_gone]))
        if maker_is_gone in parts:  # alone, since every receiver hears that the rule health fails
            maker_is_gone(site)


run(main)
