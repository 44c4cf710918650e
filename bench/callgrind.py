"""Nodes under callgrind, for the benchmarks that count instructions."""
import pathlib
import re
import shlex
import shutil
import subprocess
from typing import Any, Callable

from harness import expect, Failure, SKEIND, wait_for

# Valgrind slows a node down.
SETTINGS = ("--request-timeout", "60s", "--election-min", "3s", "--election-max", "10s")


def program(directory: str) -> str:
    """A skeind that counts between `begin` and `end`."""
    if not shutil.which("valgrind"):
        raise Failure("this needs valgrind (apt install valgrind)")
    words = ["valgrind", "--tool=callgrind", f"--callgrind-out-file={directory}/%p", "--instr-atstart=no", "--vgdb-poll=500", SKEIND]
    path = pathlib.Path(directory, "skeind")
    path.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
    path.chmod(0o755)
    return str(path)


def tell(pid: int, wake: Callable[[], Any], first: str, second: str) -> None:
    """Valgrind listens only while the node runs, and an idle one sleeps."""
    words = ["vgdb", f"--pid={pid}", "--max-invoke-ms=0", "-c", first, "-c", second]
    vgdb = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_for("callgrind has heard", lambda: wake() and vgdb.poll() is not None, 120, 0.2)
    finally:
        vgdb.kill()
    expect(vgdb.wait(), 0)


def begin(pid: int, wake: Callable[[], Any]) -> None:
    tell(pid, wake, "instrumentation on", "zero")


def end(pid: int, wake: Callable[[], Any], directory: str) -> pathlib.Path:
    """Returns the profile."""
    tell(pid, wake, "dump", "instrumentation off")
    return max(pathlib.Path(directory).glob(f"{pid}.*"), key=lambda path: int(path.suffix[1:]))


def total(profile: pathlib.Path) -> int:
    return int(re.findall(r"^totals: (\d+)", profile.read_text(), re.M)[0])
