"""Chooses the tests that are nearest to some changed files, for script/test --changed.

A file chooses the test that it is, the tests that include or import it, and the tests that test/by-folder gives its folder.
"""
import functools
import glob
import os
import re
import subprocess

from tools.common import ROOT, read, read_rows

BY_FOLDER = {folder: words.split() for folders, words in read_rows(os.path.join(ROOT, "test", "by-folder")) for folder in folders.split()}


def changed_files(since: str) -> list[str]:
    """The files that differ from the commit at which this branch left `since`, whether committed or not."""
    commands = ["diff", "-z", "--name-only", "--no-renames", "--merge-base", since, "--"], ["ls-files", "-z", "--others", "--exclude-standard"]
    return [path for words in commands for path in subprocess.check_output(["git", *words], cwd=ROOT, text=True).split("\0") if path]


@functools.cache
def users() -> dict[str, set[str]]:
    """For each header and Python module, the files of test/ that name it. Paths have no endings, so a source stands for its header."""
    found: dict[str, set[str]] = {}
    for path in glob.glob("test/*/*.[ch]", root_dir=ROOT) + glob.glob("test/*/*.py", root_dir=ROOT):
        for header, module in re.findall(r'^#include "(.+)\.h"|^(?:from|import) ([\w.]+)', read(path), re.M):
            for folder in "", "src", os.path.dirname(path):
                used = os.path.normpath(os.path.join(folder, header or module.replace(".", "/")))
                found.setdefault(used, set()).add(os.path.splitext(path)[0])
    return found


def words_of(path: str) -> list[str]:
    """The row of the innermost folder that has one."""
    while path and path not in BY_FOLDER:
        path = os.path.dirname(path)
    return BY_FOLDER.get(path, [])


def choose(paths: list[str], names: list[str]) -> list[str]:
    words = {word for path in paths for word in words_of(path)}
    reached: set[str] = set()
    new = {os.path.splitext(path)[0] for path in paths}
    while new:
        reached |= new
        new = {user for path in new for user in users().get(path, ())} - reached
    return [name for name in names if "test/" + name in reached or any(word in name for word in words)]
