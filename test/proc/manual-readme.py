# all: waits for a takeover
"""The README's commands, word for word, lead from three bare machines to an alarm in at most ten. Then the first machine is switched off,
a warm reading calls the web hook, and a query shows both readings.

The machines are namespaces. `script/package-test SUITE --readme` gives it a Debian root and a folder, and they are containers with the real package."""
import http.server
import json
import re
import sys
import threading
from pathlib import Path

from bare import OWN_ADDRESS, Containers, Namespaces, enter_namespace
from harness import ROOT, check, expect, figure, run, wait_for
from terminal import Terminal

PLACES = {"each": (1, 2, 3), "the first": (1,), "the second": (2,), "the third": (3,), "any": ()}


def steps_of(block):
    """A comment says where the commands below it are typed. Those for any machine go by turns to the two that have joined."""
    steps, machines = [], None
    for line in filter(None, block.split("\n")):
        if place := re.match(f"# On ({'|'.join(PLACES)})", line):
            machines = PLACES[place[1]]
        elif not line.startswith("#"):
            check(not re.search(r"[;|&`]|\$\(", line), f"this is more than one command: {line}")
            steps += [(number, line) for number in machines or [2 + len(steps) % 2]]
    return steps


def start_hook(calls):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            calls.append((self.path, json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
            self.send_response(204)
            self.end_headers()

    threading.Thread(target=http.server.ThreadingHTTPServer((OWN_ADDRESS, 8080), Handler).serve_forever, daemon=True).start()


class Reader:
    """Types each line, with what earlier ones have printed in place of TOKEN and PASSWORD."""

    def __init__(self, site):
        self.site, self.notes, self.printed = site, {}, ""

    def at_terminal(self, number, line):
        with Terminal() as tty:
            done = self.site.attempt(number, line, tty.fd)
        done.stdout += tty.shown
        check(done.returncode == 0, f"{line}: {done.stdout}")
        return done.stdout

    def publish(self, number, line):
        """As a device does, it tries again while the address moves."""
        last = []
        wait_for(last, lambda: last.clear() or last.append(self.site.attempt(number, line)) or last[0].returncode == 0, 90, 0.3)
        return last[0].stdout

    def follow(self, number, line):
        line = re.sub(r"\b(TOKEN|PASSWORD)\b", lambda name: self.notes[name[0]], line)
        print(f"machine {number}$ {line}", flush=True)
        if "--join" in line:
            check(line.replace(f"10.0.0.{number}", "ITS-ADDRESS") in self.printed, "skein-setup has printed another line")
        if " pub " in line:
            check(re.sub("'.*'", "", line) in re.sub("'.*'", "", self.printed), "skein device add has printed another line")
        how = self.publish if " pub " in line else self.at_terminal if " device add " in line else self.site.type
        said = how(number, line)
        print(said[-1500:], flush=True)
        check("skein-setup" not in line or "https://10.0.0.5:7381/" in said, "it does not name the site's address")
        self.printed += said
        for name, pattern in ("TOKEN", r"--token (\S+)"), ("PASSWORD", r"password +(\w{32})"):
            if found := re.search(pattern, said):
                self.notes[name] = found[1]
        return said


def main():
    in_containers = len(sys.argv) == 3
    if not in_containers:
        enter_namespace()
    before, after = map(steps_of, re.findall(r"<!-- journey.*?```sh\n(.*?)```", Path(ROOT, "README.md").read_text(), re.S))
    check(len(before) <= 10, f"the README needs {len(before)} commands")
    figure("commands from bare machines to an alarm:", len(before))
    with Containers(*sys.argv[1:]) if in_containers else Namespaces() as site:
        for number in 1, 2, 3:
            site.switch_on(number)
        calls, reader = [], Reader(site)
        start_hook(calls)

        def events():
            return [(path, event["event"], event["value"]) for path, body in calls for event in body["events"] if event["rule"] == "warm"]
        for step in before:
            reader.follow(*step)
        expect(events(), [])
        site.switch_off(1)
        for step in after:
            said = reader.follow(*step)
        expect(list(dict.fromkeys(re.findall(r"(?<!\S)-\d+\.\d+", said))), ["-18.5", "-11.5"])
        expect(set(wait_for("the web hook is called", events, 90)), {("/alarm", "firing", "-11.5")})


run(main)
