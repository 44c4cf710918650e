"""A lone machine's log is damaged before the entries that end some logins."""
import os
import pathlib

from backups import saved
from connectors import Machines
from harness import check, run, wait_for
from nodes import fields, skein


def spoil_log(site) -> None:
    site.kill(1)
    for log in pathlib.Path(site.path(1)).glob("wal/0*"):
        log.write_bytes(log.read_bytes().replace(b"MARKMARK", b"MARKMARJ"))


def snapshot(site, space="default") -> int:
    return site.spaces(1)[space]["snapshot_position"]


def logins_stay_ended() -> None:
    with Machines(1) as site:
        def end(space: str, *words: str) -> None:
            before = site.spaces(1)[space]["applied"]
            site.skein(*words)
            wait_for(f"a snapshot after {words}", lambda: snapshot(site, space) > before)

        for name in "gone", "paused", "stays":
            site.skein("device", "add", name)
        site.call(1, "ACL", "SETUSER", "leaver", "on", ">a long password")
        site.call(1, "SET", "mark", "MARKMARK")
        check(not snapshot(site), "a new login costs a snapshot")
        end("default", "device", "remove", "gone", "--yes")
        end("default", "device", "set", "paused", "disabled", "yes")
        end("system", "call", "ACL", "DELUSER", "leaver")
        site.call(1, "SET", "later", "lost")
        spoil_log(site)
        for newcomer in "first", "second":
            site.start(1)
            check(not site.call(1, "GET", "later"), "the log is not damaged")
            check(site.call(1, "DEVICE", "GET", "stays") and not site.call(1, "DEVICE", "GET", "gone"), "the removal is undone")
            check(fields(site.call(1, "DEVICE", "GET", "paused"))["disabled"] == 1, "the device is enabled again")
            site.call(1, "ACL", "SETUSER", newcomer)
            users = site.call(1, "ACL", "USERS")
            check(b"first" in users and b"leaver" not in users, str(users))
            site.end(1)


def a_restore_ends_those_that_waited() -> None:
    """A login that comes back for lack of a snapshot stays ended for a restore. One that the owner gives back does not."""
    with Machines(1) as site:
        vault, passphrase = pathlib.Path(site.path("vault")), ("--passphrase-file", site.write("passphrase", "four plain words"))

        def noted(*words: str) -> None:
            newest = max(vault.glob("*.logins"))
            site.skein(*words)
            wait_for("a new list", lambda: max(vault.glob("*.logins")) > newest)

        vault.mkdir()
        for name in "gone", "wanted", "paused", "later":
            site.skein("device", "add", name)
        site.skein("connector", "add", "nightly", "backup", "--to", vault, *passphrase)
        saved(site, "nightly", 1)
        for i in range(40):  # so one snapshot takes more than a day's allowance
            site.call(1, "SET", f"large{i}", os.urandom(1000000))
        noted("device", "set", "paused", "disabled", "yes")
        wait_for("a snapshot", lambda: snapshot(site))
        site.call(1, "SET", "mark", "MARKMARK")
        noted("device", "remove", "gone", "--yes")
        noted("device", "set", "wanted", "disabled", "yes")
        spoil_log(site)

        # The connector sees neither the start that finds the damage, nor a position that is behind.
        site.start(1)
        check(site.call(1, "DEVICE", "GET", "gone"), "the removal has survived")
        for _ in range(500):
            site.call(1, "INCR", "readings")
        site.end(1)
        newest = max(vault.glob("*.logins"))
        site.boot(1)
        wait_for("the list goes on", lambda: max(vault.glob("*.logins")) > newest)
        for name, disabled in ("paused", "no"), ("wanted", "yes"), ("wanted", "no"), ("later", "yes"):
            noted("device", "set", name, "disabled", disabled)
        said = skein("restore", vault, "--dir", site.path("restored"), *passphrase)
        check("device gone: its secret" in said and "device later: disabled" in said, said)
        check("device wanted" not in said and "device paused" not in said, said)


def a_restart_finds_those_that_waited() -> None:
    with Machines(1) as site:
        def restart() -> None:
            site.kill(1)
            site.boot(1)
            for _ in range(100):
                site.call(1, "INCR", "readings")

        for name in "first", "second":
            site.skein("device", "add", name)
        for i in range(40):
            site.call(1, "SET", f"large{i}", os.urandom(1000000))
        site.skein("device", "remove", "first", "--yes")
        wait_for("a snapshot", lambda: snapshot(site))
        site.call(1, "DEL", *(f"large{i}" for i in range(40)))
        before = site.spaces(1)["default"]["applied"]
        site.skein("device", "remove", "second", "--yes")
        check(snapshot(site) <= before, "the ending does not wait")
        restart()
        wait_for("the snapshot that was due", lambda: snapshot(site) > before)

        for i in range(5000):
            site.call(1, "ACL", "SETUSER", "restless", "on", "resetpass", f"#{i:064x}")
            before = site.spaces(1)["system"]["applied"]
            if before > snapshot(site, "system") + 200:
                break
        check(before > snapshot(site, "system") + 200, "the users' allowance has no end")
        restart()
        wait_for("the users' snapshot that was due", lambda: snapshot(site, "system") >= before)

        site.skein("device", "add", "third")
        site.call(1, "ACL", "SETUSER", "newcomer", "on", ">a long password")
        taken = snapshot(site), snapshot(site, "system")
        restart()
        check(taken == (snapshot(site), snapshot(site, "system")), "an ordinary restart costs a snapshot")


def main() -> None:
    a_restart_finds_those_that_waited()
    logins_stay_ended()
    a_restore_ends_those_that_waited()


run(main)
