# all: a quarter of a minute, mostly asleep
"""One cause is one alarm: a dead uplink, and a dead node whose machine lives."""
import json

from harness import check, expect, free_port, run, wait_for
from notified import Hook, Site


def alarming(site):
    return {one["name"] for one in json.loads(site.skein("promise", "--json")) if one["alarm"]}


def dead_uplink(site):
    site.ask("XADD", "log", "1-1", "from", 1970)
    site.skein("connector", "add", "far", "uplink", "--stream", "log", "--to", f"redis://127.0.0.1:{free_port()}")
    wait_for("it is stalled", lambda: "uplink_stalled" in site.troubles(1), 90, 0.2)
    expect(alarming(site) & {"connector/far", "uplink_stalled"}, {"connector/far"})
    site.ask("UPLINK", "CREATE", "forgotten", "STREAM", "log")
    wait_for("one without a connector is not hidden", lambda: "uplink_stalled" in alarming(site), 60, 0.2)
    site.skein("connector", "test", "far", code=1)
    site.skein("connector", "remove", "far")


def dead_node(site, hook):
    def told():
        return [event for event in hook.events("duty") if event["series"] == "node 3" and "does not answer" in event["text"]]

    def is_left_to_others():
        """A machine that has not yet learned of the other senders speaks itself, so a slow one needs another try."""
        site.call(3, "SET", "serves", 1)
        hook.at("beat", len(hook.at("beat")) + 3)
        before, logged = len(told()), len(site.runner_log(3))
        site.end(3)
        wait_for("its machine has decided", lambda: len(told()) > before or "but a majority does" in site.runner_log(3)[logged:], 90, 0.1)
        if len(told()) == before:
            return True
        site.start(3)
        return False
    wait_for("the dead node's machine is silent", is_left_to_others, 120)
    wait_for("the others tell", lambda: ("node/3", "warning") in {(event["series"], event["severity"]) for event in hook.events("duty")}, 90, 0.1)
    site.kill(1)
    site.kill(2)
    wait_for("it speaks when they have gone too", told, 90, 0.1)


def main():
    with Site(3, ("--heartbeat-idle", "200ms")) as site, Hook() as hook:
        site.skein("rule", "add", "health", "--health", "--for", "100ms")
        site.notify("duty", "--to", hook.url("duty"), "--heartbeat", hook.url("beat"), "--period", 1)
        dead_uplink(site)
        dead_node(site, hook)
        check(not any("Did you mean" in site.runner_log(number) for number in (1, 2, 3)), "a failed test is taken for a typing error")


run(main)
