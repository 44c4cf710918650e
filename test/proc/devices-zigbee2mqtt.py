# all: it needs Zigbee2MQTT, which waits half a minute before it repeats its states
"""The real Zigbee2MQTT on a stand-in radio, configured by the manual's recipe. A leak closes its valve although a machine dies, the site is out
of reach, or the gateway reboots with its clock behind and an old state.json. No old state opens the valve, and a dead sensor gets no reading."""
import json
import os
import re
import shlex
import shutil
import subprocess
import threading
import time
from pathlib import Path
from typing import Any

from harness import ROOT, cannot_run, check, expect, run, wait_for
from links import Link, end
from mqtt import Brokers
from nodes import fields, skein

PEER = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "skein-peers/zigbee2mqtt")
RECIPE = Path(ROOT, "docs/manual/recipes/zigbee2mqtt.md").read_text()
CELLAR, FREEZER, VALVE = 1, 2, 3  # their addresses
DEVICES = {FREEZER: ("SONOFF", "SNZB-02D"), CELLAR: ("LUMI", "lumi.sensor_wleak.aq1"), VALVE: ("SONOFF", "SWV")}
POWER, ON_OFF, TEMPERATURE, ZONE = 0x0001, 0x0006, 0x0402, 0x0500  # clusters


def hardware(address: int) -> str:
    return f"0x{address:016x}"


def series(name: str, address: int) -> str:
    return f"{name}{{device=zigbee2mqtt_{hardware(address)}}}"


def in_recipe(pattern: str) -> str:
    return str(re.findall(pattern, RECIPE, re.S)[0])


def write_data(folder: Path, port: int, password: str) -> None:
    """Only the server differs from the recipe: it has no TLS here. The devices are paired already."""
    text = in_recipe(r"```yaml\n(.*?)```").replace("PASSWORD", password)
    text = re.sub(r"server: .*\n  ca: .*", f"server: mqtt://127.0.0.1:{port}", text)
    own = {"version": 5, "serial": {"port": "/dev/null", "adapter": "zstack"}, "ota": {"disable_automatic_update_check": True},
           "devices": {hardware(address): {"friendly_name": f"device{address}"} for address in DEVICES}}
    folder.mkdir()
    (folder / "configuration.yaml").write_text(text + "".join(f"{name}: {json.dumps(value)}\n" for name, value in own.items()))
    endpoint = {"epId": 1, "profId": 0x0104, "inClusterList": [POWER, ON_OFF, TEMPERATURE, ZONE], "outClusterList": [], "clusters": {}}
    rows = [{"id": address + 1, "nwkAddr": address, "ieeeAddr": hardware(address), "type": "EndDevice" if address else "Coordinator",
             "manufName": maker, "modelId": model, "powerSource": "Battery", "epList": [1], "endpoints": {1: endpoint},
             "interviewState": "SUCCESSFUL", "meta": {"configured": "0.0.0"}, "lastSeen": int(time.time() * 1000)}
            for address, (maker, model) in ({0: ("", "")} | DEVICES).items()]
    (folder / "database.db").write_text("\n".join(map(json.dumps, rows)))


class Gateway:
    """The valve follows its commands, and reports that. `valve` lists its states."""

    def __init__(self, folder: Path, clock_offset_s: int = 0):
        self.lines: list[str] = []
        self.valve: list[str] = []
        self.sequence, self.lock = 0, threading.Lock()
        # With git in its PATH, it would try to build itself.
        environment = {"PATH": str(folder), "NODE_PATH": str(PEER / "node_modules"), "ZIGBEE2MQTT_DATA": str(folder), "Z2M_ONBOARD_NO_SERVER": "1",
                       "CLOCK_OFFSET_MS": str(clock_offset_s * 1000)}
        self.process = subprocess.Popen(
            [PEER / "node/bin/node", "--require", Path(ROOT, "test/proc/zigbee/radio.cjs"), PEER / "node_modules/zigbee2mqtt/index.js"],
            env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        threading.Thread(target=self.listen, daemon=True).start()

    def __enter__(self) -> "Gateway":
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        if kind:
            print("---- Zigbee2MQTT\n" + "".join(f"{line[:250].rstrip()}\n" for line in self.lines[-25:]))

    def listen(self) -> None:
        for line in self.process.stdout or ():
            self.lines.append(line)
            if command := re.fullmatch(rf"radio {VALVE} {ON_OFF} [01]1..(0[01])\n", line):
                self.report(VALVE, ON_OFF, f"0000 10 {command[1]}")
                self.valve.append("open" if command[1] == "01" else "closed")

    def hear(self, address: int, cluster: int, control: str, body: str) -> None:
        with self.lock:
            self.sequence += 1
            print(address, cluster, f"{control}{self.sequence % 256:02x}{body.replace(' ', '')}", file=self.process.stdin, flush=True)

    def report(self, address: int, cluster: int, attribute: str) -> None:
        """Its id, type and value."""
        self.hear(address, cluster, "18", f"0a {attribute}")

    def leak(self, is_wet: bool) -> None:
        """A Zone Status Change Notification."""
        self.hear(CELLAR, ZONE, "19", f"00 {is_wet:02x}00 00 01 0000")

    def wait_log(self, text: str, since: int = 0) -> None:
        def is_logged() -> bool:
            check(self.process.poll() is None, "Zigbee2MQTT has ended")
            return any(text in line for line in self.lines[since:])
        wait_for(f"Zigbee2MQTT logs {text}", is_logged, 180, 0.1)

    def wait_valve(self, state: str) -> None:
        wait_for(f"the valve is {state}", lambda: self.valve[-1:] == [state], 120, 0.1)


class Site(Brokers):
    """Node 1 dies, so questions go to node 3."""

    def ask(self, *words: object) -> Any:
        return self.call(3, *words)

    def count(self, key: str) -> int:
        return len(self.ask("TS.RANGE", key, "-", "+")) if self.ask("EXISTS", key) else 0

    def newest(self, key: str) -> float | None:
        return float(self.ask("TS.GET", key)[1]) if self.count(key) else None

    def clear(self) -> str:
        return str(skein("device", "clear", f"device{CELLAR}", "--addr", self.address(3)))

    def leaks_told(self) -> int:
        events = [fields(entry[1]) for entry in self.ask("XRANGE", "alarms", "-", "+")]
        return sum(event["rule"] == b"leak" and event["event"] == b"firing" for event in events)


def set_up(site: Site, gateway: Gateway) -> None:
    gateway.wait_log("Zigbee2MQTT started")
    gateway.wait_log(f"homeassistant/switch/{hardware(VALVE)}/switch/config")
    wait_for("the valve is announced", lambda: f"zigbee2mqtt/device{VALVE}/set" in str(site.ask("DEVICE", "ENTITIES")), every_s=0.2)
    gateway.report(FREEZER, TEMPERATURE, "0000 29 f8f8")
    gateway.report(VALVE, ON_OFF, "0000 10 01")
    gateway.leak(False)
    wait_for("the first readings", lambda: site.count(series("water_leak", CELLAR)) and site.count(series("temperature", FREEZER)), every_s=0.2)
    site.ask("RULE", "CREATE", "leak", "WHEN", "water_leak == 1", "DESIRE", f"zigbee2mqtt_{hardware(VALVE)}", '{"switch":"off"}', '{"switch":"on"}')
    skein("device", "clear", "nobody", "--addr", site.address(3), code=1)
    check(b"gateways/" not in site.ask("NODE", "REPORT"), "the status finds fault with the recipe")


def catch_up(site: Site, gateway: Gateway) -> None:
    """Messages keep their order, so the site has all earlier ones once it has this new value."""
    percent = 100 - site.count(series("battery", VALVE))
    gateway.report(VALVE, POWER, f"2100 20 {2 * percent:02x}")
    wait_for("the valve's battery", lambda: site.newest(series("battery", VALVE)) == percent, 120, 0.2)


def machine_dies(site: Site, gateway: Gateway, address: Link) -> None:
    """The gateway writes the report into a connection that leads nowhere."""
    since, passes = len(gateway.lines), address.edit
    address.edit = lambda data: b""
    gateway.leak(True)
    gateway.wait_log('"water_leak":true', since)
    site.end(1)
    address.target = site.mqtt_port(2)
    end(*address.open)
    address.edit = passes
    gateway.wait_valve("closed")
    gateway.leak(False)
    catch_up(site, gateway)
    site.clear()  # That "dry" may have been the first word on the new connection, and then it waits for a person.
    gateway.wait_valve("open")


def site_is_away(site: Site, gateway: Gateway, address: Link) -> None:
    """The gateway drops the report, and has to be asked. It repeats the freezer's state before the cellar's."""
    since = len(gateway.lines)
    address.up = False
    end(*address.open)
    gateway.wait_log("Not connected to MQTT server", since)
    gateway.leak(True)
    gateway.wait_log('"water_leak":true', since)
    address.up = True
    gateway.wait_valve("closed")
    check(any(f"'zigbee2mqtt/device{FREEZER}'" in line for line in gateway.lines[since:]), "the freezer's state was not repeated")


def after_reboot(site: Site, gateway: Gateway) -> None:
    """It sends the saved "dry" at its start, and again with the battery's report, under a new stamp."""
    gateway.wait_log("Zigbee2MQTT started")
    gateway.report(CELLAR, POWER, "2100 20 c8")
    catch_up(site, gateway)
    expect(site.newest(series("water_leak", CELLAR)), 1)
    expect(gateway.valve, [])
    expect(site.clear(), f"device{CELLAR} is now clear.\n")
    gateway.wait_valve("open")
    gateway.leak(True)
    gateway.wait_valve("closed")


def main() -> None:
    if not (PEER / "installed").exists():
        cannot_run("run script/bootstrap" if shutil.which("micromamba") else "script/bootstrap needs micromamba to install Zigbee2MQTT's Node.js")
    with Site(3) as site, Link(site.mqtt_port(1)) as address:
        site.wait_all_serve()
        site.ask("DEVICE", "ADOPT", "HOMEASSISTANT", "READINGS")
        login = skein(*shlex.split(in_recipe(r"\$ sudo skein (user add [^\n]*)")), "--json", "--addr", site.address(3))
        folder = Path(site.path("gateway"))
        write_data(folder, address.port, json.JSONDecoder().raw_decode(login)[0]["password"])
        with Gateway(folder) as gateway:
            set_up(site, gateway)
            machine_dies(site, gateway, address)
            site_is_away(site, gateway, address)
        (folder / "state.json").write_text(json.dumps({hardware(CELLAR): {"water_leak": False}}))
        with Gateway(folder, clock_offset_s=-3600) as gateway:
            after_reboot(site, gateway)
        expect(site.leaks_told(), 3)
        expect(site.count(series("temperature", FREEZER)), 1)


run(main)
