"""Runs a child process with a time limit and picks numbers out of its output."""
import os
import re
import signal
import subprocess
import threading
import time

from tools.common import ROOT, kill_group

LOGS = os.path.join(ROOT, "build-proof")
stopping = threading.Event()


def call(name, command, limit_s, **environment):
    """Exit status (None: stopped by us) and all that it printed."""
    path = os.path.join(LOGS, name.replace("/", "-") + ".log")
    with open(path, "w+b") as log:
        child = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, start_new_session=True,
                                 env={**os.environ, "SKEIN_NO_BOOTSTRAP": "1", **environment})
        end, asked = time.monotonic() + limit_s, False
        while child.poll() is None:
            if not asked and (stopping.is_set() or time.monotonic() > end):
                os.killpg(child.pid, signal.SIGINT)
                asked, end = True, time.monotonic() + 20
            elif asked and time.monotonic() > end:
                break
            time.sleep(0.05)
        kill_group(child)
        log.seek(0)
        text = log.read().decode("utf-8", "replace")
    return (None if asked else child.returncode), text


def numbers(pattern, text):
    found = re.search(pattern, text)
    return [int(part.replace(",", "")) for part in found.groups()] if found else None


def tail(text):
    return " ".join(text.split()[-30:])
