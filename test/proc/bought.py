"""Imitations of Zigbee2MQTT and ESPHome. They follow the shapes of those projects' messages; the devices are made up."""
import json

LEAK = {"binary_sensor/water_leak": {"device_class": "moisture", "payload_on": True, "payload_off": False}}
DOOR = {"binary_sensor/contact": {"device_class": "door", "payload_on": False, "payload_off": True}}
LOCK = {"lock/lock": {"value_template": "{{ value_json.state }}", "state_locked": "LOCK", "state_unlocked": "UNLOCK", "command_topic": "~/set"}}
LIGHT = {"light/light": {"schema": "json", "command_topic": "~/set", "value_template": None}}


def sensor(kind, unit, state_class="measurement", **more):
    return {"device_class": kind, "unit_of_measurement": unit, "state_class": state_class, **more}


AIR = {"sensor/temperature": sensor("temperature", "°C"), "sensor/humidity": sensor("humidity", "%")}
BATTERY = {"sensor/battery": sensor("battery", "%", entity_category="diagnostic"),
           "sensor/linkquality": sensor(None, "lqi", name="Linkquality", entity_category="diagnostic", enabled_by_default=False)}
PLUG = {"switch/switch": {"value_template": "{{ value_json.state }}", "command_topic": "~/set", "payload_on": "ON", "payload_off": "OFF"},
        "sensor/power": sensor("power", "W"), "sensor/energy": sensor("energy", "kWh", "total_increasing"),
        "sensor/device_temperature": sensor("temperature", "°C", entity_category="diagnostic")}
THERMOSTAT = {"climate/climate": {
    "value_template": None, "current_temperature_topic": "~", "current_temperature_template": "{{ value_json.local_temperature }}",
    "temperature_state_topic": "~", "temperature_state_template": "{{ value_json.setpoint }}", "temperature_command_topic": "~/set/setpoint",
    "action_topic": "~", "action_template": "{% set said = {None:None,'idle':'idle','heat':'heating'} %}{{ said[value_json.running_state] }}",
    "mode_state_topic": "~", "mode_state_template": "{{ value_json.system_mode }}", "mode_command_topic": "~/set/mode", "modes": ["off", "heat"]}}


def say(client, topic, payload, retain=False):
    client.publish(topic, payload if isinstance(payload, str) else json.dumps(payload), 1, retain)


class Zigbee:
    def __init__(self, client, number, name, entities):
        self.client, self.address, self.name, self.entities = client, f"0x{number:04x}", name, entities
        self.id = f"zigbee2mqtt_{self.address}"
        self.announce()

    def config_topic(self, entity):
        return f"homeassistant/{entity.replace('/', f'/{self.address}/')}/config"

    def announce(self):
        topic = f"zigbee2mqtt/{self.name}"
        for entity, own in self.entities.items():
            field = entity.split("/")[1]
            config = {"device": {"identifiers": [self.id], "name": self.name, "via_device": "zigbee2mqtt_bridge"}, "state_topic": topic,
                      "unique_id": f"{self.address}_{field}_zigbee2mqtt", "value_template": f'{{{{ value_json["{field}"] }}}}', **own}
            text = json.dumps({name: value for name, value in config.items() if value is not None})
            say(self.client, self.config_topic(entity), text.replace("~", topic), True)

    def rename(self, name):
        for entity in self.entities:
            say(self.client, self.config_topic(entity), "", True)
        self.name = name
        self.announce()

    def report(self, **values):
        say(self.client, f"zigbee2mqtt/{self.name}", values)


def esphome(client, node, entities):
    """Sends each entity's announcement and then its state, without a pause, as the firmware does when it has connected."""
    mac = node.encode().hex()[:12]
    packets = b""
    for (component, title), (state, own) in entities.items():
        name = title.lower().replace(" ", "_")
        base = f"{node}/{component}/{name}"
        config = {**own, "name": title, "stat_t": f"{base}/state", "avty_t": f"{node}/status", "uniq_id": f"ESP{component}{name}",
                  "dev": {"ids": mac, "name": f"The {node}", "cns": [["mac", mac]]}, **({"cmd_t": f"{base}/command"} if component == "switch" else {})}
        packets += client.publication(f"homeassistant/{component}/{node}/{name}/config", json.dumps(config), retain=True)
        packets += client.publication(f"{base}/state", state, retain=True)
    client.send(packets)
    say(client, f"{node}/status", "online", True)
