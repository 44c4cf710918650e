"""Runs the scenes of browser/ in Chromium. SKEIN_SCREENSHOTS=1: they leave screenshots in the build folder."""
import json
import os
import shutil
import subprocess

from harness import BUILD, cannot_run, check, figure, installing, ROOT

FOLDER = os.path.join(ROOT, "test", "proc", "browser")


def prepare():
    if not all(map(shutil.which, ("chromium", "node", "npm"))):
        cannot_run("apt install chromium nodejs npm")
    with installing(FOLDER):
        if not all(os.path.isdir(os.path.join(FOLDER, "node_modules", name)) for name in ("playwright-core", "axe-core")):
            subprocess.run(["npm", "install", "--no-package-lock", "--no-audit", "--no-fund", "--silent"], cwd=FOLDER, check=True)


def play(script, setup):
    screenshots = os.environ.get("SKEIN_SCREENSHOTS") and os.path.abspath(os.path.join(BUILD, "screenshots"))
    setup = {**setup, "browser": shutil.which("chromium"), "screenshots": screenshots}
    done = subprocess.run(["node", script, json.dumps(setup)], cwd=FOLDER, stderr=subprocess.PIPE, text=True)
    check(done.returncode == 0, f"the page is wrong: {done.stderr[-1500:]}")  # here, since the nodes' logs follow what is printed
    if screenshots:
        figure("screenshots in", screenshots)
