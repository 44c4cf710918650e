# all: waits for several takeovers
"""The README's site lives through its bad days: a dead card, two dead cards, a new router and a fire. The owner types what `skein status`
and skein-setup print. After each day the same device, with the certificates of the first, publishes a warm reading; the web hook is called,
the whole history is there, the second machine has its label and its listener, and the first its pinned connector.

The machines are namespaces. With `script/package-test SUITE --life OLD.deb` they are containers with systemd and the real package,
and the first day is an upgrade."""
import http.server
import json
import re
import socket
import subprocess
import sys
import threading
from pathlib import Path

from bare import OWN_ADDRESS, Containers, Namespaces, enter_namespace
from harness import SKEIN, check, expect, figure, run, wait_for

INSTALL = "sudo apt install ./skein_*.deb"


class Owner:
    def __init__(self, site):
        self.site, self.typed, self.readings, self.events = site, [], [], []
        self.messages = []
        events, messages = self.events, self.messages

        class Hook(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                messages.append(json.dumps(body))
                events.extend((self.path, one["event"], one["value"]) for one in body["events"] if one["rule"] == "warm")
                self.send_response(204)
                self.end_headers()

        threading.Thread(target=http.server.ThreadingHTTPServer((OWN_ADDRESS, 8080), Hook).serve_forever, daemon=True).start()

    def type(self, number, line):
        line = line.replace("ITS-ADDRESS", f"{self.site.subnet}.{number}")
        self.typed.append(line)
        said = self.site.type(number, line)
        print(f"machine {number}$ {line}\n{said[-1500:]}", flush=True)
        return said

    def until(self, number, line, words=""):
        last = []

        def says_so():
            last[:] = [self.site.attempt(number, line)]
            return last[0].returncode == 0 and words in " ".join(last[0].stdout.split())
        wait_for([words, last], says_so, 120, 0.5)
        return last[0].stdout

    def new_card(self, number):
        self.site.switch_on(number)
        self.type(number, INSTALL)

    def publish(self, value):
        folder, last = self.site.work, []
        words = [SKEIN, "pub", "devices/freezer/state", f'{{"temperature":{value}}}', "-h", f"{self.site.subnet}.5", "-p", "8883",
                 "--cacert", folder / "ca.crt", "--cert", folder / "client.crt", "--key", folder / "client.key"]
        wait_for(last, lambda: last.clear() or last.append(subprocess.run(words, capture_output=True, timeout=60)) or not last[0].returncode, 120, 0.3)
        self.readings.append(value)

    def ends(self, day):
        installs = sum("apt install" in line for line in self.typed)
        figure(f"commands for {day}, beside {installs} times apt install:", len(self.typed) - installs)
        for event, value in ("firing", f"-{len(self.readings) + 1}.5"), ("resolved", f"-{len(self.readings) + 20}.5"):
            self.publish(value)
            for path in "/alarm", "/modem":
                wait_for(f"{path} hears {event} at {value}", lambda told=(path, event, value): told in self.events, 120)
        check(f"https://{self.site.subnet}." in self.messages[-1], f"the link leads elsewhere: {self.messages[-1]}")
        self.until(1, "sudo skein status --check", "3 of 3 nodes answer")
        for number in 1, 2, 3:
            said = self.until(number, """sudo skein series query 'temperature{device="freezer"}[1h]'""")
            expect(list(dict.fromkeys(re.findall(r"(?<!\S)-\d+\.\d+", said))), self.readings)
        nodes = json.loads(self.until(1, "sudo skein status --json"))["nodes"]
        expect({node["client_address"]: node["labels"] for node in nodes},
               {f"{self.site.subnet}.{number}:7379": ["disk=usb"] if number == 2 else [] for number in (1, 2, 3)})
        first, = (node["id"] for node in nodes if node["client_address"].endswith(".1:7379"))
        self.until(1, "sudo skein connector list", f"modem notify {first} ")
        socket.create_connection((f"{self.site.subnet}.2", 8884), 30).close()
        self.typed.clear()

    def agents(self, number):
        """The machines whose agents' users can log in, by the ends of their addresses. None stands for a user without a machine."""
        nodes = json.loads(self.until(number, "sudo skein status --json"))["nodes"]
        machines = {f"agent:{node['id']}": int(re.search(r"(\d+):", node["client_address"])[1]) for node in nodes}
        users = json.loads(self.until(number, "sudo skein user list --json"))
        return {machines.get(user["name"]) for user in users if user["name"].startswith("agent:") and user["enabled"]}

    def fills_places(self, said):
        places = re.findall(r"which was at [\d.]+\.(\d).*\n +(sudo skein-setup .*)", said)
        expect(len(places), 2)
        for number, line in places:
            self.new_card(int(number))
            self.type(int(number), line)


def line_to_join(said):
    return re.search("sudo skein-setup ITS-ADDRESS .*", said)[0]


def set_up(owner, install):
    site = owner.site
    for number in 1, 2, 3:
        site.switch_on(number)
        owner.type(number, install)
    site.type(2, r"printf 'labels = disk=usb\nmqtt-listeners = ws://:8884 anonymous=no\n' | sudo tee -a /etc/skein/skein.conf")
    line = line_to_join(owner.type(1, "sudo skein-setup 10.0.0.1 --virtual-ip 10.0.0.5"))
    owner.type(2, line)
    owner.type(3, line)
    owner.type(1, "sudo skein device certificate freezer")
    for name in "ca.crt", "client.crt", "client.key":
        (site.work / name).touch(0o600)
        (site.work / name).write_text(site.type(1, f"sudo cat freezer/{name}"))
    owner.type(1, """sudo skein rule add warm 'temperature{device="freezer"} > -15' --severity critical""")
    owner.type(1, f"sudo skein connector add staff notify --to http://{OWN_ADDRESS}:8080/alarm")
    owner.type(1, f"sudo skein connector add modem notify --to http://{OWN_ADDRESS}:8080/modem --rules warm --node 1")
    owner.publish("-18.5")
    owner.typed.clear()


def upgrade(owner):
    site = owner.site
    site.type(3, "sudo rm -f /etc/skein/login")  # as on the machines that joined under 0.3.0
    for number in 1, 2, 3:
        settings = site.type(number, "sudo cat /etc/skein/skein.conf")
        check("serves again" in owner.type(number, INSTALL), "it has not waited for the node")
        expect(site.type(number, "sudo cat /etc/skein/skein.conf"), settings)
        if number == 1:
            check("every machine must" in site.type(1, "sudo skein-setup --upgrade", code=1), "it is too early")
    owner.until(1, "sudo skein status", "sudo skein-setup --upgrade")
    owner.type(3, "sudo skein-setup --upgrade")
    site.type(1, "sudo skein user password admin")
    owner.ends("an upgrade")


def dead_card(owner):
    owner.site.switch_off(2)
    owner.until(3, "sudo skein status", "sudo skein member replace 2")
    owner.new_card(2)
    owner.type(2, line_to_join(owner.type(3, "sudo skein member replace 2")))
    owner.ends("a dead card")


def two_dead_cards(owner):
    owner.site.type(3, "for n in 2 3; do sudo skein user add agent:$n; done")
    owner.site.switch_off(1)
    owner.site.switch_off(2)
    owner.until(3, "sudo skein status", "sudo skein-setup --recover")
    check("nothing was changed" in owner.site.type(3, "sudo skein-setup --recover", code=1), "it does not ask")
    said = owner.type(3, "sudo skein-setup --recover --yes")
    expect(owner.agents(3), {3})
    owner.fills_places(said)
    owner.ends("two dead cards")
    check("agent:2" not in owner.site.type(3, "sudo skein user list"), "the dead card's user is left")
    expect(owner.agents(3), {2, 3})


def new_router(owner):
    owner.site.renumber("10.1.0")
    owner.until(1, "sudo skein status", "sudo skein-setup NEW-ADDRESS --moved")
    owner.type(1, "sudo skein-setup 10.1.0.1 --moved 10.1.0.3,10.1.0.2 --virtual-ip 10.1.0.5")
    owner.site.type(2, "sudo systemctl restart skein.service")  # it must remember
    owner.ends("a new router")


def fire(owner):
    site, passphrase = owner.site, "echo four plain words >passphrase"
    site.type(1, f"{passphrase}; sudo skein connector add nightly backup --to {site.nas} --on disk=usb --passphrase-file passphrase")
    owner.until(2, f"sudo ls {site.nas}/*.backup")
    for number in 1, 2, 3:
        site.switch_off(number)
    owner.new_card(2)
    site.type(2, passphrase)
    said = owner.type(2, f"sudo skein-setup ITS-ADDRESS --restore {site.nas} --passphrase-file passphrase")
    expect(owner.agents(2), set())  # every old card is lost, also that of the restored node
    owner.fills_places(said)
    owner.ends("a fire")
    expect(owner.agents(2), {3})


def main():
    in_containers = len(sys.argv) == 3
    if not in_containers:
        enter_namespace()
    upgrades = in_containers and Path(sys.argv[1], "root/old.deb").exists()
    with Containers(*sys.argv[1:]) if in_containers else Namespaces() as site:
        owner = Owner(site)
        set_up(owner, "sudo apt install ./old.deb" if upgrades else INSTALL)
        for day in [upgrade] * upgrades + [dead_card, two_dead_cards, new_router, fire]:
            day(owner)


run(main)
