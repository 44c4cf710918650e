"""Runs the scenes of browser/ in Chromium. SKEIN_SCREENSHOTS=1: they leave screenshots in the build folder."""
import json
import os
import shutil
import subprocess

from harness import BUILD, cannot_run, check, figure
from nodejs import node_folder


def prepare():
    """Returns the folder of the scenes."""
    if not shutil.which("chromium"):
        cannot_run("apt install chromium")
    return node_folder("browser")


def play(script, setup):
    screenshots = os.environ.get("SKEIN_SCREENSHOTS") and os.path.abspath(os.path.join(BUILD, "screenshots"))
    setup = {**setup, "browser": shutil.which("chromium"), "screenshots": screenshots}
    done = subprocess.run(["node", script, json.dumps(setup)], cwd=prepare(), stderr=subprocess.PIPE, text=True)
    check(done.returncode == 0, f"the page is wrong: {done.stderr[-1500:]}")  # here, since the nodes' logs follow what is printed
    if screenshots:
        figure("screenshots in", screenshots)
