"""Connectors that a damaged log has lost run on until the owner changes one. Then the runner follows the node again."""
import pathlib

from connectors import Machines
from harness import expect, run, wait_for


def main() -> None:
    with Machines(1) as site:
        def saves(name: str) -> None:
            wait_for(f"a backup in {name}", lambda: list(pathlib.Path(site.path(name)).glob("*.backup")), 60)

        def add(name: str) -> None:
            pathlib.Path(site.path(name)).mkdir()
            site.skein("connector", "add", name, "backup", "--to", site.path(name), "--passphrase-file", site.write("passphrase", "four plain words"))
            saves(name)

        add("kept")
        site.call(1, "SET", "mark", "MARKMARK")
        add("lost")
        add("last")
        site.kill(1)
        copy, log = pathlib.Path(site.path("1.state", "definitions")), min(pathlib.Path(site.path(1)).glob("wal/0*"))
        before = copy.read_bytes()
        log.write_bytes(log.read_bytes().replace(b"MARKMARK", b"MARKMARJ"))
        site.boot(1)
        expect(len(site.call(1, "CONNECTOR", "LIST")), 1)
        site.skein("connector", "test", "kept")
        expect(copy.read_bytes(), before)
        add("new")


run(main)
