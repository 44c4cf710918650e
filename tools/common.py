"""Helpers shared by the development tools: files, records, Markdown tables, child processes and threads."""
import contextlib
import fcntl
import os
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PYTHON = "/usr/bin/python3"  # Debian's, which has python3-redis
FORMATTER = "clang-format-19"


def read(path):
    """A file's text. Relative paths start at the repository's root."""
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def standard_flag() -> str:
    """The compiler's flag for the C standard that meson.build names."""
    return "-std=" + re.findall(r"'c_std=(\w+)'", read("meson.build"))[0]


def replace(path, text):
    """Writes a file atomically, so that an interrupted run leaves the old one."""
    path = os.path.join(ROOT, path)
    with open(path + ".part", "w", encoding="utf-8") as file:
        file.write(text)
    os.replace(path + ".part", path)


@contextlib.contextmanager
def locked(path):
    """Keeps other threads and processes from updating the file. Locks its folder, because replace() changes the inode."""
    folder = os.open(os.path.dirname(path), os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX)
        yield
    finally:
        os.close(folder)


def read_rows(path):
    """The rows of a tab-separated file, without comments; none if the file is missing."""
    lines = read(path).splitlines() if os.path.exists(path) else []
    return [line.split("\t") for line in lines if line and not line.startswith("#")]


def write_rows(path, heading, rows):
    replace(path, heading + "\n" + "".join("\t".join(map(str, row)) + "\n" for row in rows))


def markdown_table(columns, rows):
    lines = ["| " + " | ".join(map(str, row)) + " |" for row in [columns, *rows]]
    return [lines[0], "|---" * len(columns) + "|", *lines[1:]]


def git(*words):
    """What a git command prints; empty if it fails."""
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True).stdout


def tracked(*patterns):
    return [name for name in git("ls-files", "-z", *patterns).split("\0") if os.path.isfile(os.path.join(ROOT, name))]


def kill_group(process):
    """Kills a child that was started with start_new_session, and everything it started."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def in_parallel(function, items, jobs):
    """map() on `jobs` threads. An exception in one call reaches the caller and cancels the calls not yet started."""
    pool = ThreadPoolExecutor(max(1, jobs))
    try:
        return list(pool.map(function, items))
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
