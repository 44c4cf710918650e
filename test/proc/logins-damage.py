"""A login that a damaged log brings back stays ended for a restore. One that the owner gives back does not."""
import pathlib

from backups import saved
from connectors import Machines
from harness import check, run, wait_for
from nodes import skein


def main() -> None:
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
        noted("device", "set", "paused", "disabled", "yes")
        site.call(1, "SET", "mark", "MARKMARK")
        noted("device", "remove", "gone", "--yes")
        noted("device", "set", "wanted", "disabled", "yes")
        site.kill(1)
        log = min(pathlib.Path(site.path(1)).glob("wal/0*"))
        log.write_bytes(log.read_bytes().replace(b"MARKMARK", b"MARKMARJ"))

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


run(main)
