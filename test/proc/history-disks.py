# all: it needs user namespaces, and mount
"""Real file systems that are too small, or that another program has filled to the last block."""
import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator

from harness import Failure, RespError, cannot_run, check, expect, run, wait_for
from history_files import packed_batch, shifted
from nodes import Nodes, fields, skein

SETTINGS = ("--log-segment-size", "512kb", "--log-size-max", "2mb", "--history-memory-max", "64kb")


@contextlib.contextmanager
def disk(path: str, size: str) -> Iterator[None]:
    os.mkdir(path)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "none", path], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "-l", path], check=True)


def fill(path: str) -> None:
    with contextlib.suppress(OSError), open(path, "ab", buffering=0) as file:
        while True:
            file.write(bytes(65536))


def a_full_node_starts_and_reads(site: Nodes) -> None:
    other = site.path(1, "other")
    site.call(1, "SET", "large", "x" * 1000000)  # so that no snapshot fits where the log's reserve was
    with site.client(1, 60) as client:
        def is_refused() -> bool:
            fill(other)
            reply, = client.pipeline([("SET", "k", "v" * 10000)])
            return isinstance(reply, RespError) and "the disk is full" in str(reply)
        wait_for("writes are refused", is_refused, 60, 0.001)
    for _ in range(2):
        site.end(1)
        fill(other)
        site.start(1)
        expect(site.call(1, "STRLEN", "large"), 1000000)
    site.call(1, "DEL", "large")
    os.remove(other)
    site.call(1, "SET", "k", "again")
    wait_for("the history has its room again", lambda: fields(site.call(1, "SPACE", "INFO", "default"))["history_limit"] > 3 << 20, 60)


def a_small_machine_is_told(site: Nodes) -> None:
    (command, key, packed), _ = packed_batch("s", 0)
    site.pipeline(1, [(command, key, shifted(packed, number)) for number in range(500)])
    token = re.findall(r"--token (\S+)", skein("member", "add", "--addr", site.address(1)))[0]
    site.start(2, "--join", site.address(1), "--token", token)
    wait_for("it is told", lambda: re.search(r"too small: it has \d MiB free, and the site's history needs \d MiB", site.log(2)), 60)
    check(not os.path.exists(site.path(2, "identity")), "it has joined")
    site.call(1, "TS.DEL", "s", 0, 400 * 500)
    wait_for("the same token is taken once the history fits", lambda: os.path.exists(site.path(2, "identity")), 60)


def an_idle_node_follows_a_lower_history_max(site: Nodes) -> None:
    """Its history is in memory, so the snapshot fits only without the trash. Nothing talks to the node meanwhile."""
    (command, key, packed), _ = packed_batch("s", 0)
    for first in range(0, 6000, 500):
        site.pipeline(1, [(command, key, shifted(packed, number)) for number in range(first, first + 500)])
    other, room = site.path(1, "other"), 3 << 20
    with site.client(1, 60) as client:
        def is_refused() -> bool:
            fill(other)
            os.truncate(other, os.path.getsize(other) - room)
            reply, = client.pipeline([("SET", "k", os.urandom(10000))])
            return isinstance(reply, RespError) and "the disk is full" in str(reply)

        def has_failed_snapshot() -> bool:
            wait_for("writes are refused", is_refused, 60, 0.001)
            with contextlib.suppress(Failure):
                wait_for("a snapshot fails", lambda: b"snapshot_failing" in site.call(1, "INFO", "skein"), 10)
                return True
            # A snapshot has ended just before the disk was full, so the node wants no other. Set it up again.
            os.remove(other)
            wait_for("writes are taken", lambda: not isinstance(client.pipeline([("SET", "k", "v")])[0], RespError), 60)
            return False
        wait_for("no snapshot fits", has_failed_snapshot, 120)
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "200kb")
    wait_for("the disk has room", lambda: shutil.disk_usage(site.path(1)).free > 3 * room, 15)
    site.call(1, "SET", "k", "again")


def main() -> None:
    if sys.argv[1:] != ["inside"]:
        if subprocess.run(["unshare", "-rm", "mount", "-t", "tmpfs", "none", tempfile.gettempdir()], capture_output=True).returncode:
            cannot_run("it needs user namespaces, for a small file system")
        os.execvp("unshare", ["unshare", "-rm", sys.executable, __file__, "inside"])
    with Nodes(0, SETTINGS) as site, disk(site.path(1), "16m"), disk(site.path(2), "3m"):
        site.start(1)
        a_full_node_starts_and_reads(site)
        a_small_machine_is_told(site)
    with Nodes(0, SETTINGS) as site, disk(site.path(1), "200m"):
        site.start(1, "--history-memory-max", "32mb")
        an_idle_node_follows_a_lower_history_max(site)


run(main)
