"""After a gap, a service's lock takes no new holder for a lease. Whoever waits for it gets it then, and writes little meanwhile."""
from harness import check, expect, run, wait_for
from nodes import Nodes


def main():
    with Nodes(1) as site:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "sync-every", "30s")
        wait_for("a renewal", lambda: site.call(1, "RENEW", "service:pump", site.call(1, "LOCK", "service:pump", 2000, "OWNER", "a"), 2000))
        wait_for("a commit from memory",
                 lambda: site.call(1, "TS.ADD", "risk", "*", 1, "ON_DUPLICATE", "LAST") and site.spaces(1)["default"]["not_synced"])
        site.end(1)
        site.start(1)
        site.call(1, "SET", "up", 1)
        before = site.spaces(1)["default"]
        expect(before["possible_gaps"], 1)
        with site.client(1, 60) as client:
            expect(client.call("LOCK", "service:fan", 2000), None)
            check(client.call("LOCK", "service:fan", 2000, "WAIT", 600000), "the waiter gets the lock")
        entries = site.spaces(1)["default"]["applied"] - before["applied"]
        check(entries < 20, f"the wait took {entries} entries")


run(main)
