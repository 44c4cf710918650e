"""Web hooks: a program gets every event, and people the present state. Neither is held up by what the receiver refuses, both
heed what it asks for, and a quiet site writes nothing."""
import base64
import concurrent.futures
import email.utils
import json
import sys
import time

from harness import check, expect, free_port, run, wait_for
from nodes import fields
from notified import Hook, Site

CHAT = ("--body", '{"content":"{message}"}', "--period", 1)
TAKEN = 200, "ok", {}
# For attempts that are counted or timed. A connector with a claim starts anew after a stall, and has then forgotten its pause.
PINNED = "--node", 1


def external(site, rule, severity="warning"):
    site.ask("RULE", "CREATE", rule, "EXTERNAL", "SEVERITY", severity)
    return lambda *names: site.ask("ALARM", "SET", rule, *(word for name in names for word in (name, f"{name} is wrong")))


def contents(hook, path):
    return [message["content"] for message in hook.messages(path)]


def hears(hook, path, words):
    wait_for(f"{path} hears of {words}", lambda: any(words in text for text in contents(hook, path)), 90)


def fails_with(site, name, words):
    return site.wait_state(name, f"fails with {words}", lambda state: state["state"] == "failing" and words in state["words"])


def flapping(site, hook):
    hold = external(site, "door")
    site.notify("door-program", "--to", hook.url("program"), "--rules", "door")
    site.notify("door-people", "--to", hook.url("people"), "--rules", "door", *CHAT)
    for change in range(14):
        hold(*["dock"] * (1 - change % 2))
        wait_for("the program has the event", lambda: len(hook.events("program")) > change, 90)
        if change < 3:
            hook.at("people", change + 1)
    expect([event["event"] for event in hook.events("program")], ["firing", "resolved"] * 7)
    site.ask("ALARM", "ACK", "door", hook.events("program")[0]["id"])
    hook.at("people", 4)
    expect([text.split(" dock")[0] for text in contents(hook, "people")], ["[warning]", "[resolved]", "[warning, flapping]", "[resolved]"])


def size_and_budget(site, hook):
    names = [f"sensor{number:03}" for number in range(120)]
    storm, freezer = external(site, "small-storm"), external(site, "small-freezer", "critical")
    hook.answer = lambda request: (400, "too long", {}) if len(json.loads(request.body)["content"]) > 500 else TAKEN
    storm(*names)
    wait_for("all have fired", lambda: len(site.alarms("small-storm")) == len(names), 60)
    site.notify("small", "--to", hook.url("small"), "--rules", "small-*", "--burst", 2, *CHAT)
    hook.at("small", 2)
    freezer("freezer")
    hears(hook, "small", "freezer is wrong")
    texts = contents(hook, "small")
    check(len(texts) == 3 and texts[2].startswith("[critical] freezer"), texts)
    unnamed = [name for name in names if name not in "".join(texts)]
    check(unnamed and texts[2].endswith(f"{len(unnamed)} more will follow: see skein alarm list"), texts)
    site.wait_state("small", "counts what waits", lambda state: (state["state"], state["waiting"]) == ("ready", len(unnamed)))


def refused_alarm(site, hook):
    first, second = external(site, "odd-junk", "critical"), external(site, "odd-plain")
    hook.answer = lambda request: (422, "no junk", {}) if b"odd-junk" in request.body else TAKEN
    site.notify("odd-program", "--to", hook.url("program"), "--rules", "odd-*")
    site.notify("odd-people", "--to", hook.url("people"), "--rules", "odd-*", *CHAT)
    first("tin")
    fails_with(site, "odd-people", "HTTP 422: no junk")
    second("pump")
    hears(hook, "people", "pump is wrong")
    expect(fails_with(site, "odd-people", "refused even without its texts")["waiting"], 1)
    expect([message["events"][0]["series"] for message in hook.messages("program", 1)], ["pump"])
    wait_for("the other is set aside", lambda: fields(site.ask("UPLINK", "INFO", "notify:odd-program"))["rejected"] == 1, 60)
    hook.answer = lambda request: TAKEN
    site.ask("UPLINK", "RETRY", "notify:odd-program")
    expect(hook.messages("program", 2)[1]["events"][0]["series"], "tin")


def large_batch(site, hook):
    names = [f"meter{number}" for number in range(60)]
    hook.answer = lambda request: (413, "too large", {}) if len(json.loads(request.body)["events"]) > 20 else TAKEN
    site.notify("batch", "--to", hook.url("batch"), "--rules", "batch")
    external(site, "batch")(*names)
    wait_for("all have arrived", lambda: len(hook.events("batch")) >= len(names), 90)
    expect(sorted(event["series"] for event in hook.events("batch")), sorted(names))


def pauses(site, hook):
    def answer(request):
        if any(one.path == request.path for one in hook.refused):
            return TAKEN
        if request.path == "telegram":
            return 429, '{"ok":false,"error_code":429,"parameters":{"retry_after":2}}', {}
        return 503, "later", {"Retry-After": email.utils.formatdate(time.time() + 3, usegmt=True)}
    hook.answer = answer
    external(site, "pause")("pump")
    site.notify("telegram", "--to", hook.url("telegram"), "--rules", "pause", "--recipe", "telegram", "--chat", 1, *PINNED)
    site.notify("date", "--to", hook.url("date"), "--rules", "pause", *PINNED)
    for path in "telegram", "date":
        taken, refused = hook.at(path, 1)[0], next(one for one in hook.refused if one.path == path)
        check(taken.at - refused.at >= 2, f"{path} was tried again after {taken.at - refused.at} s")
        expect(taken.headers["Idempotency-Key"], refused.headers["Idempotency-Key"])
    recipient = fields(fields(site.ask("RECEIVER", "INFO", "notify:telegram"))["recipients"][0])
    expect(recipient["budget"], 9)


def wrong_settings(site, hook):
    hook.answer = lambda request: {"moved": (308, "", {"Location": hook.url("elsewhere")}), "gone": (404, "nothing here", {}),
                                   "auth": (401, "not " + request.headers.get("Authorization", ""), {})}[request.path]
    external(site, "wrong")("pump")
    site.notify("moved", "--to", hook.url("moved"), "--rules", "wrong")
    site.notify("gone", "--to", hook.url("gone"), "--rules", "wrong")
    site.notify("login", "--to", hook.url("auth"), "--rules", "wrong", *CHAT, *PINNED, lines=["user=site", "password=a-wrong-one"])
    site.notify("nobody", "--to", f"http://127.0.0.1:{free_port()}", "--rules", "none")
    fails_with(site, "moved", "give the connector the new URL")
    fails_with(site, "gone", "it takes no messages at this URL")
    fails_with(site, "nobody", "connect")
    words = fails_with(site, "login", "it refuses the login")["words"]
    check(base64.b64encode(b"site:a-wrong-one").decode() not in words and "Basic ***" in words, words)
    wait_for("the others try again", lambda: sum(one.path == "gone" for one in hook.refused) >= 4, 60)
    expect([one.path for one in hook.refused if one.path not in ("moved", "gone")], ["auth"])
    check("one pattern" in site.notify("list", "--to", hook.url("list"), "--rules", "a*,b*", code=64), "a list of patterns")
    check("is for people" in site.notify("daily", "--to", hook.url("daily"), "--daily", 100, code=64), "a program's budget")


def quiet(site, hook):
    """With an alarm that is told, and one that waits for the budget."""
    def applied():
        return site.spaces(1)["default"]["applied"]
    for name in site.states():
        site.skein("connector", "remove", name)
    site.ask("RULE", "DROP", "health")
    site.notify("quiet", "--to", hook.url("quiet"), "--rules", "quiet", "--burst", 1, *CHAT)
    site.ask("RULE", "DROP", "health")
    hold = external(site, "quiet")
    hold("first")
    hook.at("quiet", 1)
    hold("first", "second")
    site.wait_state("quiet", "has one that waits", lambda state: state["waiting"] == 1)
    before = applied()
    time.sleep(1.5)
    expect((applied(), len(hook.taken)), (before, 1))


def main():
    def with_hook(part):
        with Hook() as hook:
            part(site, hook)
    parts = [one for one in (refused_alarm, pauses, flapping, size_and_budget, large_batch, wrong_settings)
             if one.__name__ in sys.argv[1:] or not sys.argv[1:]]
    with Site(1) as site:
        site.ask("RULE", "CREATE", "health", "HEALTH")
        with concurrent.futures.ThreadPoolExecutor(len(parts) or 1) as pool:
            list(pool.map(with_hook, parts))
        with_hook(quiet)


run(main)
