"""Runs clang-tidy on C, shellcheck on shell, flake8 on Python, mypy on Python that is not a test, eslint on JavaScript,
and tsc on the dashboard.

    script/lint             every file that git does not ignore and test/lint/exempt does not list
    script/lint FILE...     these files, unless they are exempt

.clang-tidy, .flake8, .eslintrc.json and src/dashboard/tsconfig.json choose the checks.
Who moves an exempt file changes its line in the list.
C that was found clean is remembered in ~/.cache/skein-lint, until it, a header, the checks or clang-tidy changes.
"""
import contextlib
import functools
import hashlib
import os
import re
import shutil
import subprocess
import sys
from typing import Callable

from tools.common import PYTHON, ROOT, in_parallel, read, standard_flag

CLANG_TIDY = "clang-tidy-22"
# Debian's eslint. A Node.js from elsewhere does not look for Debian's modules by itself.
ESLINT = ("env", "NODE_PATH=/usr/share/nodejs", "/usr/bin/eslint", "--format=unix")
TSC = ("env", "NODE_PATH=/usr/share/nodejs", "/usr/bin/tsc", "--pretty", "false")
DASHBOARD = "src/dashboard/"
# The JavaScript that is as old as the files of test/lint/exempt. The dashboard's gets only eslint, and the tests' gets nothing.
UNTYPED = (DASHBOARD + "model.js", DASHBOARD + "page.js")
OLD_TESTS = {f"test/proc/{name}.mjs" for name in ("browser/dashboard", "node/ioredis", "node/node-redis", "node/rolling", "node/write")}
FIXTURES = "test/tidy/"  # wrong on purpose
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "skein-lint")


def output(*command: str) -> tuple[int, str]:
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    except FileNotFoundError:
        return 1, f"{command[0]} is not installed; script/bootstrap installs it\n"
    return done.returncode, done.stdout


def complaints(*command: str) -> str:
    """What a tool says if it fails; empty if it passes."""
    status, text = output(*command)
    return (text or f"{command[0]} ended with {status}\n") if status else ""


def language(path: str) -> str:
    ending = os.path.splitext(path)[1]
    if ending in (".c", ".h"):
        return "c"
    if ending in (".js", ".mjs"):
        return "javascript"
    with open(path, "rb") as file:
        first = file.readline(100)
    if ending == ".py" or re.match(rb"#!.*\bpython3", first):
        return "python"
    return "shell" if ending in (".sh", ".bash") or re.match(rb"#!.*\b(ba)?sh\b", first) else ""


def compiler_flags() -> list[str]:
    flags = ["-xc", standard_flag(), "-D_GNU_SOURCE", "-DSK_VERIFY", "-w", "-Isrc", "-Iinclude", "-I.", "-Ibuild/src/redis"]
    for library in re.findall(r"\bdependency\('([^']+)'", read("meson.build")):
        status, text = output("pkg-config", "--cflags", library)
        flags += [] if status else text.split()
    return flags + ["-isystem" + folder for folder in re.findall(r"include_directories\('(/[^']+)'", read("meson.build"))]


@functools.cache
def digest(path: str) -> str:
    with open(path, "rb") as file:
        return hashlib.sha256(file.read()).hexdigest()


def analyze(path: str, flags: list[str], *options: str) -> str:
    command = [CLANG_TIDY, "--quiet", "--config-file=.clang-tidy", *options, path, "--", *flags]
    status, rule = output("cc", "-M", *flags, path)
    program, inputs = shutil.which(CLANG_TIDY), [word for word in rule.split()[1:] if word != "\\"]
    if status or not program or not all(map(os.path.isfile, inputs)):
        return complaints(*command)
    key = " ".join(command + [digest(name) for name in (program, ".clang-tidy", *inputs)])
    mark = os.path.join(CACHE, hashlib.sha256(key.encode()).hexdigest())
    text = "" if os.path.exists(mark) else complaints(*command)
    if not text:
        with contextlib.suppress(OSError):  # a home that cannot be written only costs time
            os.makedirs(CACHE, exist_ok=True)
            open(mark, "w").close()
    return text


def lint_c(path: str, flags: list[str], exempt: set[str]) -> str:
    """The analyzer follows calls into headers. What it finds in an exempt one is left out; a compiler's error never is."""
    text = analyze(path, flags)
    findings = re.split(r"^(?=\S+:\d+:\d+: error: )", text, flags=re.M)[1:]
    if not findings:
        return text
    return "".join(finding for finding in findings
                   if os.path.relpath(finding.split(":")[0]) not in exempt or "[clang-diagnostic-error]" in finding)


def only_declares(path: str) -> bool:
    return path.endswith(".h") and not re.search(r"\)\s*{", read(path))


def lint_declarations(paths: list[str], flags: list[str], exempt: set[str]) -> str:
    """Headers without functions are parsed together, because most of the time goes to what they all include.

    If anything is found, each is checked by itself. script/tidy sees to it that each compiles alone."""
    names = "|".join(re.escape(os.path.basename(path)) for path in paths)
    together = flags + [word for path in paths[1:] for word in ("-include", path)]
    if not analyze(paths[0], together, f"--header-filter=/({names})$"):
        return ""
    return "".join(lint_c(path, flags, exempt) for path in paths)


def check_types(paths: list[str]) -> str:
    """Programs without an ending would all be the module __main__ unless they are named after their files."""
    return complaints(PYTHON, "-m", "mypy", "--disallow-untyped-defs", "--disallow-incomplete-defs", "--follow-imports=silent",
                      "--ignore-missing-imports", "--explicit-package-bases", "--scripts-are-modules",
                      "--cache-dir=build-lint", *paths)


def check_dashboard() -> str:
    """The files give each other their types, so all are checked whichever has changed."""
    findings = re.split(r"^(?=\S)", complaints(*TSC, "--project", DASHBOARD), flags=re.M)
    return "".join(finding for finding in findings if finding.split("(")[0] not in UNTYPED)


def main() -> int:
    if any(word.startswith("-") for word in sys.argv[1:]):
        print(__doc__, file=sys.stderr)
        return 64
    paths = [os.path.relpath(path, ROOT) for path in sys.argv[1:]]
    os.chdir(ROOT)
    os.environ.setdefault("GLIBC_TUNABLES", "glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864")  # the analyzer faults in fewer pages
    for path in paths:
        if not os.path.isfile(path):
            print(f"lint: {path} is not a file", file=sys.stderr)
            return 64
    if not paths:
        listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], text=True)
        paths = [path for path in listed.split("\0") if os.path.isfile(path) and not path.startswith(FIXTURES)]
    exempt = set(read("test/lint/exempt").splitlines()) | OLD_TESTS
    c, shell, python, javascript = ([path for path in paths if path not in exempt and language(path) == name]
                                    for name in ("c", "shell", "python", "javascript"))
    typed = [path for path in python if not path.startswith("test/")]

    jobs: list[Callable[[], str]] = []
    if typed:
        jobs.append(functools.partial(check_types, typed))
    if python:
        jobs.append(functools.partial(complaints, PYTHON, "-m", "flake8", "--jobs=1", *python))
    if shell:
        jobs.append(functools.partial(complaints, "shellcheck", "--format=gcc", *shell))
    if javascript:
        jobs.append(functools.partial(complaints, *ESLINT, *javascript))
    if any(path.startswith(DASHBOARD) for path in paths):
        jobs.append(check_dashboard)
    flags = compiler_flags() if c else []
    folders: dict[str, list[str]] = {}
    for path in c:
        if only_declares(path):
            folders.setdefault(os.path.dirname(path), []).append(path)
        else:
            jobs.append(functools.partial(lint_c, path, flags, exempt))
    jobs += [functools.partial(lint_declarations, headers, flags, exempt) for headers in folders.values()]
    found = "".join(in_parallel(lambda job: job(), jobs, len(os.sched_getaffinity(0))))
    counts = f"{len(c)} C, {len(shell)} shell, {len(python)} Python and {len(javascript)} JavaScript files"
    print(f"{found}lint: {counts}: {'FAILED' if found else 'clean'}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
