# all: sets up a site for each page
"""The commands of the owner's manual run as they stand, and print what the pages show. transcripts.py has the pages' marks.

Where a page shows no output, only the exit status counts.
Each page gets a new site from skein-setup, with TLS and users, in a network that leads nowhere. The test lists the commands that it has not
run, each with the reason. SKEIN_PAGES=alarms,recipes/grafana chooses pages. manual-tutorial.py has the tutorial, which needs no site.
A name such as alarms@0.5.0 is that page of a release: see released_pages.py."""
import os
import re
import shlex
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import released_pages
from bare import OWN_ADDRESS, Namespaces, enter_namespace
from harness import ROOT, check, expect, figure, run
from meters import HOLDING, Scripted, background
from transcripts import Block, Reader, Terminal, blocks_of

MANUAL = Path(ROOT, "docs/manual")
PAGES_AT_ONCE = 8  # they mostly wait
INSTALL = "sudo apt install ./skein_*.deb"
# For `prepare`. The freezer logs in itself, since what others publish on its topics counts as a command.
PUBLISH = ('publish() { if [[ $1 = devices/freezer/* ]]; then skein pub "$1" "$2" -h 10.0.0.1 --cacert /etc/skein/ca.crt --user freezer --pass PASSWORD; '
           'else skein call -- MQTT PUBLISH "$@" QOS 1; fi; }')


def start_modbus_device():
    device = Scripted()
    device.written.update({(1, HOLDING, 9 + i): value for i, value in enumerate((0, 0x199A, 0x4366, 0))})
    background(device.accept, socket.create_server((OWN_ADDRESS, 502)))


class Owner:
    """Has a terminal on each machine."""

    def __init__(self, site, reader):
        self.site, self.reader, self.terminals, self.number = site, reader, {}, 1

    def terminal(self):
        if self.number not in self.terminals:
            self.site.switch_on(self.number)
            self.terminals[self.number] = Terminal([*self.site.shell(self.number), "LANG=C.UTF-8 exec bash"])
            self.terminals[self.number].type("ln -sf /usr/share/zoneinfo/Europe/Berlin /etc/localtime")
        return self.terminals[self.number]

    def type(self, place, *lines):
        self.reader.follow(Block(place, "console", "".join(f"$ {line}\n" for line in lines), {}), self.terminal())

    def prepare(self, place, *lines):
        self.type(place, *lines)
        self.reader.typed -= len(lines)

    def set_up(self, count):
        self.prepare("the site", INSTALL, "sudo skein-setup 10.0.0.1 --virtual-ip 10.0.0.5 --plain-port 1883")
        for self.number in range(2, count + 1):
            self.prepare("the site", INSTALL, f"sudo skein-setup 10.0.0.{self.number} --join 10.0.0.1:7379 --token TOKEN")
        self.number = 1
        self.prepare("the site", "sudo skein device add freezer", PUBLISH, """publish devices/freezer/state '{"temperature":-18.5}'""")

    def follow(self, block):
        marks = block.marks
        self.number = int(marks.get("on", self.number))
        for number in map(int, marks.get("switch off", "").split()):
            self.site.switch_off(number)
            self.terminals.pop(number).close()
        if self.reader.skips(block):
            return
        if "file" in marks or "append" in marks:
            target = f">{marks['file']}" if "file" in marks else f">>{marks['append']}"
            expect(self.terminal().type(f"printf %s {shlex.quote(self.reader.filled(block.text))} {target}"), (0, ""))
        elif block.language == "prepare":
            self.prepare(block.place, block.text)
        elif block.language == "promql":
            self.type(block.place, *(f"sudo skein series query {shlex.quote(line)}" for line in block.text.splitlines()))
        elif block.language == "console":
            self.reader.follow(block, self.terminal())


def one_page(name):
    enter_namespace()
    blocks = released_pages.blocks(name) if "@" in name else list(blocks_of(f"docs/manual/{name}.md"))
    marks = {mark: value for block in blocks for mark, value in block.marks.items()}
    with Namespaces() as site:
        owner = Owner(site, released_pages.StatusReader() if "@" in name else Reader(unshown="..."))
        start_modbus_device()
        if "bare" not in marks and any(block.language == "console" and "not run:" not in block.marks for block in blocks):
            owner.set_up(int(marks.get("machines", 1)))
        for block in blocks:
            owner.follow(block)
        for terminal in owner.terminals.values():
            terminal.close()
    print("typed:", owner.reader.typed)
    for line in owner.reader.skipped:
        print("not run:", line)


def main():
    if name := os.environ.get("SKEIN_PAGE"):
        return one_page(name)
    names = sorted({str(path.relative_to(MANUAL).with_suffix("")) for path in MANUAL.rglob("*.md")} - {"tutorial"}) + released_pages.changed()
    names = os.environ.get("SKEIN_PAGES", ",".join(names)).split(",")

    def attempt(name):
        return subprocess.run([sys.executable, __file__], env={**os.environ, "SKEIN_PAGE": name}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    with ThreadPoolExecutor(PAGES_AT_ONCE) as pool:
        results = dict(zip(names, pool.map(attempt, names)))
    for name, done in sorted(results.items(), key=lambda item: item[1].returncode != 0):
        print(f"==== {name}\n{done.stdout}", end="")
    if all(done.returncode == 77 for done in results.values()):
        sys.exit(77)
    expect([name for name, done in results.items() if done.returncode], [])
    said = "".join(done.stdout for done in results.values())
    typed = sum(map(int, re.findall(r"typed: (\d+)$", said, re.M)))
    check(typed, "these pages have no commands")
    figure(f"commands typed from {len(names)} pages:", typed)
    for line in re.findall(r"^not run: (.*)", said, re.M):
        figure("not run:", line)
    figure("not run:", "commands within sentences and tables")


run(main)
