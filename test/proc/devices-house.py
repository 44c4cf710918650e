# all: sets up a site in a network of its own
"""A house of 20 devices of four families, on a site as skein-setup makes it. One command for each login gives every reading its title, unit
and type. One rule watches all leak sensors and one all devices of a kind, also after a rename."""
import json
import socket
from collections import Counter

from bare import Namespaces, enter_namespace
from bought import AIR, BATTERY, DOOR, LEAK, LIGHT, LOCK, PLUG, THERMOSTAT, Zigbee, esphome, say
from harness import check, expect, run, wait_for
from mqtt import Client

# By name: the type, the unit, and how many the house has.
SERIES = {"temperature": ("gauge", "°C", 7), "humidity": ("gauge", "%", 3), "battery": ("gauge", "%", 6), "setpoint": ("gauge", "°C", 1),
          "power": ("gauge", "W", 10), "energy": ("counter", "kWh", 7), "device_temperature": ("gauge", "°C", 4),
          "water_leak": ("state", "", 6), "switch": ("state", "", 10),
          **dict.fromkeys(("door", "lock", "light", "mode", "action"), ("state", "", 1))}


class House(Namespaces):
    def skein(self, line):
        return self.type(1, f"sudo skein {line}")

    def listed(self, line):
        text = self.skein(f"{line} --json")
        return json.loads(text) if text.startswith("[") else [json.loads(one) for one in text.splitlines()]

    def log_in(self, name, line):
        password = json.loads(self.skein(f"{line} --json"))["password"]
        client = Client(0, f"{name}-a1b2c3", version=4, login=(name, password), over=socket.create_connection(("10.0.0.1", 1883), 60))
        expect(client.code, 0)
        return client

    def add(self, name, profile):
        return self.log_in(name, f"device add {name} --profile {profile}")

    def alarms(self, rule, *devices):
        def are_raised():
            found = [json.dumps(one) for one in self.listed("alarm list") if one["rule"] == rule and one["state"] == "firing"]
            return len(found) == len(devices) and all(device in "".join(found) for device in devices)
        wait_for(f"the alarms of {rule} are those of {devices}", are_raised, every_s=0.2)


def add_zigbee(house):
    client = house.log_in("zigbee2mqtt", "user add zigbee2mqtt 'topic=zigbee2mqtt/#' 'topic=homeassistant/#'")
    models = [(("cellar/leak", "Küche", "bath"), LEAK | BATTERY, {"water_leak": False, "battery": 90, "linkquality": 80}),
              (("living room", "bedroom", "attic"), AIR | BATTERY, {"temperature": 21.4, "humidity": 48, "battery": 70}),
              (("front door",), DOOR, {"contact": True}), (("back door",), LOCK, {"state": "LOCK"}), (("lamp",), LIGHT, {"state": "ON", "brightness": 9}),
              (("kettle",), PLUG, {"state": "ON", "power": 2000, "energy": 3.5, "device_temperature": 31}),
              (("radiator",), THERMOSTAT, {"local_temperature": 20, "setpoint": 21, "system_mode": "heat", "running_state": "idle"})]
    devices = {}
    for names, entities, state in models:
        for name in names:
            devices[name] = Zigbee(client, len(devices), name, entities)
            devices[name].report(**state)
            say(client, f"zigbee2mqtt/{name}/set", {"state": "OFF"})
    return devices


def add_others(house):
    clients = {}
    for name in "garage", "shed", "boiler":
        clients[name] = house.add(name, "esphome")
        esphome(clients[name], name, {("sensor", "Air"): ("11.5", {"dev_cla": "temperature", "unit_of_meas": "°C"}), ("switch", "Relay"): ("OFF", {}),
                                      ("sensor", "Load"): ("0.25", {"dev_cla": "power", "unit_of_meas": "kW"}),
                                      ("binary_sensor", "Wet floor"): ("OFF", {"dev_cla": "moisture"})})
    for name in "washer", "dryer", "fridge":
        clients[name] = house.add(name, "tasmota")
        say(clients[name], f"tele/{name}/LWT", "Online", True)
        say(clients[name], f"tele/{name}/STATE", {"POWER": "ON"})
        say(clients[name], f"tele/{name}/SENSOR", {"ENERGY": {"Total": 12.5, "Power": 100}})
    for name in "heater", "oven", "pump":
        clients[name] = house.add(name, "shelly")
        relay = {"id": 0, "output": True, "apower": 800, "aenergy": {"total": 1500}, "temperature": {"tC": 44}}
        say(clients[name], f"{name}/online", "true", True)
        say(clients[name], f"{name}/events/rpc", {"method": "NotifyFullStatus", "params": {"switch:0": relay}})
    return clients


def main():
    enter_namespace()
    with House() as house:
        house.switch_on(1)
        house.type(1, "sudo apt install ./skein_*.deb && sudo skein-setup 10.0.0.1 --plain-port 1883")
        zigbee, others = add_zigbee(house), add_others(house)
        expect(len(house.listed("device list")), 20)
        wanted = Counter({(name, kind, unit): count for name, (kind, unit, count) in SERIES.items()})
        wait_for("all series", lambda: len(house.listed("series list --long")) >= wanted.total(), every_s=0.2)
        series = house.listed("series list --long")
        check(all(one["title"] for one in series), series)
        expect(Counter((one["key"].split("{")[0], one["type"], one.get("unit") or "") for one in series), wanted)
        expect(house.skein("series query 'sum(power)' 2>/dev/null").split()[-1], "5450")
        expect(house.listed("refusals"), [])

        cellar, kettle = zigbee["cellar/leak"], zigbee["kettle"]
        check("watches 6 series" in house.skein("rule add leak 'water_leak == 1'"), "a leak sensor is not watched")
        for device in kettle.id, "heater", "dryer":
            house.skein(f"device set {device} kind heating")
        house.skein("""rule add load 'power{kind="heating"} > 500'""")
        say(others["shed"], "shed/binary_sensor/wet_floor/state", "ON", True)
        cellar.report(water_leak=True)
        house.alarms("leak", "shed", cellar.id)
        house.alarms("load", "heater", kettle.id)

        for device in cellar, kettle, zigbee["bath"]:
            device.rename(f"new/{device.name}")
        zigbee["bath"].report(water_leak=True)
        kettle.report(power=0)
        house.alarms("leak", "shed", cellar.id, zigbee["bath"].id)
        house.alarms("load", "heater")
        expect([one["key"] for one in house.listed("series list --long")], [one["key"] for one in series])
        expect(house.skein("""series query 'max_over_time(power{name="new/kettle"}[1h])' 2>/dev/null""").split()[-1], "2000")


run(main)
