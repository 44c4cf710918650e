"""Both tours of script/demo hold, with every step they claim."""
import os
import shlex
import subprocess

from harness import ROOT, check, figure, run


def tour(*words):
    done = subprocess.run([os.path.join(ROOT, "script", "demo"), *words, "--once"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          env={**os.environ, "SKEIN_NO_BOOTSTRAP": "1", "NO_COLOR": "1"}, timeout=240)
    print(done.stdout + done.stderr)
    check(done.returncode == 0, f"script/demo --once: exit {done.returncode}")
    check("Every step held." in done.stdout, "the tour did not reach its end")
    for line in done.stdout.split("\n"):
        if line.startswith("  $ "):
            words = shlex.split(line[4:], comments=True)
            check(words[0] in ("build/skein", "redis-cli", "kill") and {"-p", "--dir", "-9"} & set(words), f"it cannot be typed: {line}")
            check(("--user" in words) == ("--pass" in words), f"it lacks the password: {line}")
        if "the next acknowledged" in line or " ms   " in line:
            figure("the demo:", line.strip(" ✓"))


def main():
    tour()
    tour("protocols")


run(main)
