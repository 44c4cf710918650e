# all: starts Chromium
"""MQTT.js, unchanged: in Node.js over TCP and TLS, and in Chromium over WebSocket (browser/mqtt.mjs)."""
import json
import shutil
import subprocess

import chromium
from harness import check, run
from secure import Site


def main():
    folder = chromium.prepare()
    with Site() as site:
        setup = {"browser": shutil.which("chromium"), "authorities": site.authorities, "port": site.base + 15, "webSocket": site.base + 16}
        site.start_all("--mqtt-port", setup["port"], "--mqtt-listeners", f"ws://:{setup['webSocket']}")
        check(subprocess.run(["node", "mqtt.mjs", json.dumps(setup)], cwd=folder, timeout=240).returncode == 0, "MQTT.js failed")


run(main)
