# all: waits for programs to crash
"""Services and tasks are among the site's promises, and in its file."""
import json
import os
import subprocess

from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes, skein

LINES = """\
skein service add batch --parts 2 -- ends 0
skein service add camera --on gpu --needs cpu=100m -- runs
skein service add dosing --strategy restart --attempts 0 -- ends 3
skein service add heating --strategy restart --attempts 100 --lease 60000 -- ends 3
skein service add logger --lease 60000 --lock log:lock -- runs --name 'a "b"' ''
skein service add pair --lease 60000 --replicas 2 -- runs
skein service add pump --strategy restart --backoff 600000 --lease 60000 --lock pump:lock -- ends 3
skein service add report --strategy once --attempts 0 -- ends 1
"""
SPELLED_OUT = """\
skein service add batch --parts 2 --strategy once --lease 2400 -- ends 0
skein service add camera --on gpu --needs cpu=100m --replicas 1 --move no --dwell 600000 -- runs
skein service add dosing --strategy RESTART --attempts 0 --lock service:dosing --alone NO -- ends 3
skein service add report --strategy once --attempts 0 --replicas 1 -- ends 1
"""
JUDGED = {"batch.1": "kept is done", "batch.2": "kept is done", "camera": "broken runs nowhere", "dosing": "broken has failed",
          "heating": "broken has ended twice within five minutes", "logger": "kept runs", "pair": "broken has only 1 of its 2 copies",
          "pump": "broken has ended, and waits for its restart", "report": "broken has failed"}


def say(site, *words):
    return skein(*words, "--addr", site.address(1))


def saved(site, name, text):
    with open(site.path(name), "w") as file:
        file.write(text)
    os.chmod(file.name, 0o755)
    return file.name


def judged(site):
    return {one["name"].removeprefix("service/"): one["state"] + " " + one["text"].split(":")[0].split(" ", 3)[3]
            for one in json.loads(say(site, "promise", "--json")) if one["name"].startswith("service/")}


def in_the_file(site):
    say(site, "site", "apply", saved(site, "site.txt", LINES))
    registered, exported = site.call(1, "SERVICE", "LIST"), say(site, "site", "export")
    check(LINES in exported, exported)
    say(site, "site", "apply", saved(site, "site.txt", SPELLED_OUT))
    for text in exported, exported.replace(LINES, "").replace("# format 2\n", ""):
        say(site, "site", "apply", "--prune", saved(site, "site.txt", text))
        expect(site.call(1, "SERVICE", "LIST"), registered)
    say(site, "site", "apply", saved(site, "site.txt", "skein service add extra --move no -- runs\n"))
    check("extra --replicas 1 -- runs" in say(site, "site", "export"), "a default of placement still places it")
    say(site, "site", "apply", "--prune", saved(site, "site.txt", exported))
    expect(site.call(1, "SERVICE", "LIST"), registered)


def among_the_promises(site):
    site.call(1, "RULE", "CREATE", "health", "HEALTH", "FOR", 1)
    wait_for("each is judged", lambda: judged(site) == JUDGED, 120, 0.5)
    check("heating has ended twice" in say(site, "service", "list"), "the list has the same judgement")
    check("waits for its restart" in say(site, "service", "list"), "a held lock is taken for a running program")
    wait_for("it is an alarm", lambda: "heating has ended twice" in say(site, "alarm", "list"), 60, 0.5)
    site.call(1, "SERVICE", "REGISTER", "heating", "COMMAND", "runs", "LEASE", 60000)
    wait_for("a new registration begins anew", lambda: judged(site)["heating"] == "kept runs", 120, 0.5)


def main():
    with Nodes(1) as site:
        site.call(1, "SET", "up", 1)
        os.mkdir(site.path("programs"), 0o755)
        saved(site, "programs/runs", "#!/bin/sh\nexec sleep 1000\n")
        saved(site, "programs/ends", "#!/bin/sh\nexit $1\n")
        in_the_file(site)
        with subprocess.Popen([SKEIN, "agent", "--addr", site.address(1), "--programs", site.path("programs")]) as agent:
            try:
                among_the_promises(site)
            finally:
                agent.terminate()


run(main)
