"""A lone machine that has lost a snapshot leaves the good backups alone. A crash or a damaged end of the log stops none."""
import os
import pathlib

from connectors import Machines
from harness import expect, run, wait_for
from history_files import snapshot
from nodes import skein


def saves(vault: pathlib.Path) -> None:
    before = set(vault.glob("*.backup"))
    wait_for("the next backup", lambda: set(vault.glob("*.backup")) - before, 120)


def stays_away(site: Machines, vault: pathlib.Path) -> None:
    before = set(os.listdir(vault))
    site.boot(1)
    site.wait_state("nightly", "says so", lambda state: "newer than this site" in state["words"] or set(os.listdir(vault)) != before)
    expect(set(os.listdir(vault)), before)


def spoil_snapshot(site: Machines) -> None:
    site.kill(1)
    for path in pathlib.Path(site.path(1)).glob("snap/00000001-*.snap"):
        data = bytearray(path.read_bytes())
        data[len(data) // 2] ^= 1
        path.write_bytes(data)


def main() -> None:
    with Machines(1) as site:
        vault, other, card = (pathlib.Path(site.path(name)) for name in ("vault", "other", 1))
        vault.mkdir()
        other.mkdir()
        passphrase = "--passphrase-file", site.write("passphrase", "four plain words")
        site.call(1, "SET", "season", "summer")
        snapshot(site, 1)
        site.skein("connector", "add", "nightly", "backup", "--to", vault, *passphrase, "--every", "2s", "--keep", 2, "--node", 1)
        saves(vault)
        site.kill(1)
        (card / "wal/damaged").touch()  # a start has cut the log's end off, and the power has failed again
        site.boot(1)
        saves(vault)

        spoil_snapshot(site)
        stays_away(site, vault)
        snapshot(site, 1)
        site.kill(1)
        stays_away(site, vault)

        site.skein("connector", "set", "nightly", "--to", other)
        saves(other)
        site.kill(1)
        site.boot(1)
        saves(other)

        site.kill(1)
        skein("restore", vault, "--dir", card, "--force", *passphrase)
        site.boot(1)
        expect(site.call(1, "GET", "season"), b"summer")
        saves(vault)

        spoil_snapshot(site)
        skein("recover", "--dir", card, "--force")
        stays_away(site, vault)


run(main)
