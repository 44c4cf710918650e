# all: starts Chromium
"""The dashboard in a real browser (browser/dashboard.mjs). Screenshots are left in the build folder."""
import json
import os
import shutil
import subprocess

from harness import BUILD, cannot_run, check, figure, installing, Playground, ROOT, run, SKEIN
from web import http_port


def main():
    if not all(map(shutil.which, ("chromium", "node", "npm"))):
        cannot_run("apt install chromium nodejs npm")
    folder = os.path.join(ROOT, "test", "proc", "browser")
    with installing(folder):
        if not os.path.isdir(os.path.join(folder, "node_modules", "playwright-core")):
            subprocess.run(["npm", "install", "--no-package-lock", "--no-audit", "--no-fund", "--silent"], cwd=folder, check=True)
    with Playground(cuts=True, interval=3600, settings=["--leader-dwell", 0, "--flash-endurance", "20tb", "--request-timeout", "20s"]) as ground:
        ground.create_space("meters", "crdt", 2)
        for number in ground.numbers:
            with ground.client(number, 30) as client:
                client.call("CONFIG", "SET", "slowlog-log-slower-than", 1)
        with ground.client(1, 30) as client:
            client.call("SPACE", "CREATE", "markup", "PREFIX", '<img src="x">', "PROTOCOL", "raft")
        setup = {"browser": shutil.which("chromium"), "skein": SKEIN, "directory": ground.directory, "leader": ground.leader(),
                 "ports": {number: ground.port(number) for number in ground.numbers},
                 "httpPorts": {number: http_port(ground, number) for number in ground.numbers},
                 "screenshots": os.path.join(BUILD, "screenshots")}
        check(subprocess.run(["node", "dashboard.mjs", json.dumps(setup)], cwd=folder).returncode == 0, "the page is wrong")
        figure("screenshots in", setup["screenshots"])


run(main)
