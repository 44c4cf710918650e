"""Entities on three nodes: what announcements and DEVICE ENTITY make of messages, with links, narrow users, undo and a restart."""
import hashlib
import json
import subprocess

from bought import AIR, BATTERY, DOOR, LEAK, LIGHT, LOCK, THERMOSTAT, Zigbee, say
from harness import SKEIN, RespError, check, expect, run, wait_for
from mqtt import Brokers
from nodes import fields, skein
from terminal import Terminal

SECRET = "a secret of twenty bytes"
LINK = "$skein/device/+/readings"


class Site(Brokers):
    def do(self, *words):
        """All nodes have applied it afterwards."""
        reply = self.call(1, *words)
        for number in self.processes:
            self.call(number, "DEVICE", "STATS")
        return reply

    def skein(self, *words):
        return skein(*words, "--addr", self.address(1))

    def refuses(self, text, *words):
        with self.client(1, 60) as client:
            reply = client.pipeline([words])[0]
        check(isinstance(reply, RespError) and text in str(reply), f"{words}: {reply}")

    def entities(self, device):
        return {fields(one)["key"].decode(): fields(one) for one in self.call(1, "DEVICE", "ENTITIES", device)}

    def samples(self, key):
        info = self.call(1, "TS.INFO", key, "DESCRIPTION")
        words = dict(zip(info[::2], info[1::2])).get("words")
        return [words[int(value)].decode() if words else float(value) for _, value in self.call(1, "TS.RANGE", key, "-", "+")]

    def stored(self, device):
        return {key: self.samples(one["series"]) for key, one in self.entities(device).items() if one["heard"]}

    def keys(self, pattern):
        return sorted(key.decode() for key in self.call(1, "KEYS", pattern))

    def log_in(self, device, *options):
        self.do("DEVICE", "ADD", device, "SHA256", hashlib.sha256(SECRET.encode()).hexdigest(), *options)
        return self.connect(2, device, login=(device, SECRET))


def turned_on_beside_a_link(site, client):
    site.do("MQTT", "LINK", "zigbee2mqtt/+", "SERIES", "zigbee", "SKIP", "humidity", "LABELS", "device")
    hall = Zigbee(client, 1, "hall", {**AIR, **LEAK, **DOOR, **LOCK})
    say(client, "zigbee2mqtt/hall", {"state": "LOCK", "humidity": 1}, True)
    site.skein("device", "discover")
    wait_for("the retained state, and no old measurement", lambda: site.stored(hall.id) == {"lock": ["LOCK"]})
    wait_for("all announcements", lambda: len(site.do("DEVICE", "ENTITIES", hall.id)) == 5)
    hall.report(temperature=20, humidity=40, water_leak=True, contact=True, state="UNLOCK")
    expect(site.stored(hall.id), {"temperature": [20], "humidity": [40], "water_leak": [1], "contact": ["off"], "lock": ["LOCK", "UNLOCK"]})
    expect([key.split("{")[0] for key in site.keys(f"*{hall.id}*")], ["door", "humidity", "lock"])
    site.do("MQTT", "UNLINK", "zigbee2mqtt/+", "SERIES", "zigbee")
    hall.report(temperature=21)
    site.do("MQTT", "LINK", "zigbee2mqtt/hall", "SERIES", "later")
    hall.report(temperature=22)
    expect(site.samples(f"temperature{{device={hall.id}}}"), [21, 22])
    site.refuses("stores the readings", "MQTT", "UNLINK", LINK, "SERIES", "")
    site.refuses("stores the readings", "MQTT", "UNLINK", "zigbee2mqtt/hall", "SERIES", "{}")


def odd_values(site, client):
    odd = Zigbee(client, 2, "odd", {**AIR, **LEAK, **BATTERY, **THERMOSTAT, "sensor/note": {}, "sensor/count": {}, "select/note": {"unique_id": "other"},
                                    "sensor/loop": {"value_template": "{% for a in value_json %}1{% endfor %}"}, "sensor/wild": {"state_topic": "a/+"},
                                    "sensor/meter": {"device_class": "energy", "unit_of_measurement": "Wh", "state_class": "total", "expire_after": 90}})
    odd.report(temperature=20, water_leak=True, count=3, meter=1234, linkquality=9, running_state="heat", setpoint=19.5)
    for values in {"temperature": None, "water_leak": None}, {"temperature": "21,5", "water_leak": "maybe", "count": "many"}, {}:
        odd.report(**values)
    say(client, "zigbee2mqtt/odd", "no JSON")
    say(client, "zigbee2mqtt/odd", '{"temperature":nan,"count":4}\0')
    expect(site.stored(odd.id), {"temperature": [20], "water_leak": ["on"], "count": [3, 4], "meter": [1.234],
                                 "climate_action": ["heating"], "climate_setpoint": [19.5]})
    found = site.entities(odd.id)
    expect([found["meter"][name] for name in ("name", "type", "unit", "hold")], [b"energy", b"counter", b"kWh", b"90s"])
    expect(b"net" in site.call(1, "TS.INFO", found["meter"]["series"], "DESCRIPTION"), True)
    expect(len([key for key in found if key.startswith("note")]), 2)
    shown = site.skein("device", "show", odd.id)
    for text in "cannot follow its template: {% for", "cannot follow its topic: a/+", "it is turned off":
        check(text in shown, shown)
    for number in range(70):
        odd.report(note=f"word {number}", humidity=number)
    expect([len(site.stored(odd.id)[key]) for key in ("note", "humidity")], [62, 70])
    link = next(one for one in map(fields, site.call(1, "MQTT", "LINKINFO")) if one["link"][0].decode() == LINK)
    check(link["state"] == b"ok" and fields(link["unread"])["count"], link)
    say(client, "zigbee2mqtt/odd", '{"temperature":2')
    wait_for("broken JSON is told", lambda: "link_json" in str(site.call(1, "NODE", "REPORT")), 60, 0.1)

    site.skein("device", "reading", odd.id, "linkquality", "on")
    site.skein("device", "reading", odd.id, "temperature", "off")
    odd.rename("even")
    odd.report(linkquality=8, temperature=30)
    expect((site.stored(odd.id)["linkquality"], site.samples(f"temperature{{device={odd.id}}}")), ([8], [20]))
    expect(fields(site.call(1, "DEVICE", "GET", odd.id))["name"], b"even")
    site.do("DEVICE", "ENTITY", odd.id, "mine", "TOPIC", "mine")
    before = site.entities(odd.id)
    site.skein("device", "remove", odd.id, "--yes")
    expect(site.entities(odd.id), {})
    site.skein("undo", "--yes")
    expect(site.entities(odd.id), before)


def by_name(site, client):
    def refused(*words):
        return skein(*words, "--addr", site.address(1), code=1)
    lamp = Zigbee(client, 30, "hall/Lamp [1]", {"light/light": {**LIGHT["light/light"], "brightness": True}})
    lamp.report(state="ON", brightness=9)
    check(lamp.id in site.skein("device", "show", lamp.name), "a name finds nothing")
    check("no such device" in refused("device", "remove", lamp.name.lower()), "a name in another case has counted")
    check("from 1 up to 255" in refused("device", "switch", lamp.name, "300"), "a number is not for the brightness")
    expect(site.skein("device", "switch", lamp.id, "on"), f"{lamp.name}: light is on\n")
    check(site.skein("device", "orders").rstrip().endswith(lamp.name), "orders lack the name")
    check(site.skein("series", "query", "brightness", "--names").startswith(f"{lamp.name}: brightness"), "a query lacks the name")
    site.skein("rule", "add", "dark", "lux < 1", "--switch", f"{lamp.name}=on,off")
    expect(fields(site.call(1, "RULE", "INFO", "dark"))["desire"][:2], [lamp.id.encode(), b'{"light":"on"}'])
    other = Zigbee(client, 31, lamp.name, LIGHT)
    check("several devices are named" in refused("device", "switch", lamp.name, "off"), "one of two was switched")
    say(client, lamp.config_topic(*LIGHT), "", True)
    check(f"now has the id {lamp.id}" in site.skein("device", "replace", lamp.name, lamp.name), "it was not replaced")
    expect((list(site.entities(lamp.id)), site.entities(other.id)), (["light"], {}))
    site.skein("alarm", "shelve", "dark", lamp.name, "1h")
    check(lamp.name in site.skein("alarm", "shelve"), "a shelf lacks the name")
    expect(site.skein("undo"), f"brought back the former hardware of {lamp.name}\n")
    expect((site.entities(lamp.id), list(site.entities(other.id))), ({}, ["light"]))
    site.do("RULE", "DROP", "dark")
    site.skein("device", "rollout", "add", "dusk", '{"mood":1}', "id", other.id, "timeout", "1")
    wait_for("a rollout has the name", lambda: lamp.name in site.skein("device", "rollout", "show", "dusk"))
    site.skein("device", "rollout", "remove", "dusk")


def id_that_is_a_name(site, _):
    def asks(said, *words):
        with Terminal(b"n\n") as tty:
            done = subprocess.run([SKEIN, "device", *words, "--addr", site.address(1)], stdin=tty.fd, stdout=tty.fd, stderr=tty.fd, timeout=120)
        check(done.returncode == 1 and said in tty.shown, f"{words}: exit {done.returncode}: {tty.shown}")
    site.skein("device", "add", "b1", "name", "boiler")
    asks("boiler is the name of the device b1", "add", "boiler")
    site.skein("device", "add", "boiler")
    asks("b1 is the id of another device", "add", "b2", "name", "b1")
    asks("For the one that is named boiler, say b1", "remove", "boiler")
    site.skein("device", "remove", "boiler")
    expect([bool(site.do("DEVICE", "GET", one)) for one in ("boiler", "b1")], [False, True])
    site.skein("device", "remove", "b1")


def whole_devices(site, client):
    def announce(parts, ids=("rack",)):
        say(client, "homeassistant/device/rack/config", {"dev": {"ids": ids}, "~": "rack", "stat_t": "~/state", "cmps": parts}, True)
    announce({"in": {"p": "sensor", "dev_cla": "temperature", "uniq_id": "t", "val_tpl": "{{ value_json.t | float / 10 }}"},
              "fan": {"p": "fan", "cmd_t": "~/fan"}})
    say(client, "rack/state", {"t": "215"})
    announce({"inlet": {"p": "sensor", "dev_cla": "temperature", "uniq_id": "t", "stat_t": "~/t"}, "fan": {"p": "fan"}}, ("serial-7", "rack"))
    say(client, "rack/t", "22")
    expect((list(site.entities("rack")), site.stored("rack")), (["in"], {"in": [21.5, 22]}))
    announce({f"s{number}": {"p": "sensor", "name": "S"} for number in range(300)})
    check(any(b"at most 256" in one["problem"] for one in site.entities("rack").values()), "the limit is named")
    say(client, "homeassistant/device/rack/config", "", True)
    expect((site.entities("rack"), site.keys("*device=rack*")), ({}, ["temperature{device=rack,entity=in}"]))


def homie(site, client):
    say(client, "homie/5/pump/$description", {"nodes": {"motor": {"properties": {
        "running": {"datatype": "boolean", "settable": True}, "load": {"datatype": "float", "unit": "kW", "name": "Load"}}}}}, True)
    for topic, payload in (("5/pump/motor/running", "true"), ("5/pump/motor/load", "1.5"), ("5/pump/motor/running/set", "false"), ("tank/$state", "ready"),
                           ("tank/top/level/$datatype", "integer"), ("tank/top/level/$unit", "%"), ("tank/top/level", "80")):
        say(client, f"homie/{topic}", payload, True)
    expect(site.stored("pump"), {"motor_running": ["on"], "motor_load": [1500]})
    expect(site.entities("pump")["motor_running"]["sends"], [[b"on", b"true"], [b"off", b"false"]])
    expect((site.stored("tank"), site.entities("tank")["top_level"]["unit"]), ({"top_level": [80]}, b"%"))


def commands_are_no_readings(site, client):
    site.do("MQTT", "LINK", "devices/+/#", "SERIES", "", "LEAF", "SORTED", "OWN", "LABELS", "device", "topic")
    fridge = site.log_in("fridge")
    site.do("DEVICE", "ADD", "shelf", "VIA", "fridge")
    wait_for("it is online", lambda: fields(site.do("DEVICE", "GET", "fridge"))["presence"] == b"online")
    site.do("DEVICE", "ENTITY", "fridge", "power", "UNIT", "W", "TOPIC", "devices/fridge/watts")
    for sender, leaf in (fridge, "fridge/cold"), (fridge, "fridge/watts"), (fridge, "shelf/cold"), (client, "fridge/dial"), (client, "shelf/set"):
        say(sender, f"devices/{leaf}", "4")
    site.do("MQTT", "PUBLISH", "devices/fridge/dial", "9")
    expect(site.keys("*=fridge*") + site.keys("*=shelf*"), ["cold{device=fridge}", "power{device=fridge}", "cold{device=shelf}"])
    for text, *words in (("without + and #", "TOPIC", "a/#"), ("cannot follow", "TOPIC", "a", "TEMPLATE", "{{ now() }}"), ("lacks a value", "SEND", "on"),
                         ("gauge, counter", "TYPE", "dial"), ("needs a TOPIC", "UNIT", "W"), ("no such reading", "OFF"), ("not allow", "COMMAND", "a\1")):
        site.refuses(text, "DEVICE", "ENTITY", "fridge", "new", *words)


def narrow_announcers(site, client):
    site.do("ACL", "SETUSER", "guest", "on", ">password", "topic=%c/#", "topic=homeassistant/+/%c/#")
    for name, sender in ("probe", site.log_in("probe", "USER", "guest")), ("visitor", site.connect(2, "visitor", login=("guest", "password"))):
        def refused(name=name, sender=sender):
            for key, topics in {"own": {"stat_t": f"{name}/own"}, "foreign": {"stat_t": "safe/code"},
                                "lever": {"stat_t": f"{name}/a", "cmd_t": "safe/open"}}.items():
                say(sender, f"homeassistant/number/{name}/{key}/config", {"dev": {"ids": name}, **topics}, True)
            return [key for key, one in site.entities(name).items() if b"may not read" in one["problem"] and not one["command"]]
        wait_for("the broker's copy of the rights", lambda: refused() == ["foreign", "lever"])
        say(client, "safe/code", "1234")
        say(sender, f"{name}/own", "1")
        expect(site.stored(name), {"own": [1]})


def neighbours(site, client):
    def announce(key, device, **topics):
        say(tenant, f"homeassistant/switch/flat/{key}/config", {"dev": {"ids": device, "name": "Mine"}, **topics}, True)
        return site.entities(device).get(key)
    gate = Zigbee(client, 7, "gate", LOCK)
    site.do("DEVICE", "ADD", "meter", "VIA", "modbus:cellar")
    site.do("ACL", "SETUSER", "tenant", "on", ">password", "topic=flat/#", "topic=homeassistant/+/flat/#", "topic-read=zigbee2mqtt/#")
    tenant = site.connect(2, "tenant", login=("tenant", "password"))
    wait_for("the broker's copy of the rights", lambda: announce("safe", "flat", stat_t="safe/code")["problem"])
    expect([announce(key, "flat", stat_t="flat/a", cmd_t=topic)["command"] for key, topic in (("own", "flat/set"), ("gate", "zigbee2mqtt/gate/set"))],
           [b"flat/set", b""])
    expect([announce(f"of_{device}", device, stat_t="flat/a") for device in (gate.id, "meter", "shelf")], [None] * 3)
    say(client, "devices/freezer/switch", "1")
    gate.report(state="LOCK")
    say(client, gate.config_topic(*LOCK), "", True)
    expect([announce(f"of_{device}", device, stat_t="flat/a") for device in (gate.id, "freezer")], [None] * 2)  # no devices, but they have series
    gate.announce()
    say(client, "flat/a", "ON")
    for key in "safe", "own", "gate":
        say(tenant, f"homeassistant/switch/flat/{key}/config", "", True)
    check(announce("own", "flat", stat_t="flat/a")["heard"], "a device that returns has lost its series")
    before = site.entities("flat")
    site.do("ACL", "DELUSER", "tenant")
    site.do("DEVICE", "ADOPT", "HOMEASSISTANT", "OFF")
    say(client, "homeassistant/valve/last/config", {"dev": {"ids": "last"}, "stat_t": "last"}, True)
    site.skein("device", "discover")
    wait_for("all that is retained has been heard again", lambda: site.entities("last"))
    expect((site.entities("flat"), site.entities("meter"), fields(site.call(1, "DEVICE", "GET", gate.id))["name"]), (before, {}, b"gate"))


def invented_devices(site, _):
    scanner = site.connect(2, "scanner")
    for number in range(20, 23):
        Zigbee(scanner, number, f"tag{number}", AIR).report(temperature=1, humidity=2)
    site.do("DEVICE", "STATS")  # NODE COSTS reads the copy that its node has
    costs = map(json.loads, site.skein("device", "costs", "--json").splitlines())
    expect([one["series"] for one in costs if one["name"] == "scanner"], [6])


def full_registry(site, client):
    leak = Zigbee(client, 8, "cellar", LEAK)
    site.do("SPACE", "ALTER", "default", "OPTION", "memory-max", "1mb")

    def crowd(batch, client=client, count=150):
        client.send(b"".join(client.publication(f"homeassistant/sensor/{batch}{number}/config", json.dumps(
            {"dev": {"ids": f"{batch}{number}"}, "stat_t": "passing", "val_tpl": "1" * 2000})) for number in range(count)))
        say(client, f"homeassistant/sensor/{batch}/config", {"dev": {"ids": batch}}, True)
    wait_for("the link says so", lambda: crowd("a") or "gateway has more than its share" in str(site.call(1, "MQTT", "LINKINFO")))
    for number in range(40):  # nor can it fill the registry through a device that it has
        say(client, f"homeassistant/sensor/a0/{number}/config", {"dev": {"ids": "a0"}, "stat_t": "passing", "val_tpl": "1" * 2000})
    check(site.entities(Zigbee(site.connect(2, "other"), 9, "bath", LEAK).id), "another announcer has no room")
    site.do("DEVICE", "DEL", "a0")
    for name in "cdefgh":
        crowd(name, site.connect(2, name), 20)
    check("the registry is full" in str(site.call(1, "MQTT", "LINKINFO")), "many announcers have not filled it")
    leak.name = "basement"
    leak.announce()
    leak.report(water_leak=True)
    say(client, leak.config_topic(*LEAK), "", True)
    crowd("b")
    leak.announce()
    leak.report(water_leak=False)
    expect(site.stored(leak.id), {"water_leak": ["on", "off"]})


def carried(site, _):
    text = site.skein("site", "export")
    check("skein device adopt homie\n" in text and LINK not in text, text)
    with open(site.path("site"), "w", encoding="utf-8") as out:
        out.write(text.replace("adopt homie", "adopt homie prefix house"))
    site.skein("site", "apply", site.path("site"), "--prune")
    expect(json.loads(site.skein("device", "adoptions")), {"homeassistant": "homeassistant", "house": "homie"})
    everything, paged = site.call(1, "DEVICE", "ENTITIES"), []
    while page := site.call(3, "DEVICE", "ENTITIES", "AFTER", fields(paged[-1])["device"] if paged else "", "COUNT", 2):
        paged += page
    expect(paged, everything)
    site.end(3)
    site.start(3)
    site.wait_all_serve()
    expect(site.call(3, "DEVICE", "ENTITIES"), everything)
    site.connect(3, "late").publish("homie/tank/top/level", "81", 0)
    wait_for("a gathered reading", lambda: site.stored("tank") == {"top_level": [80, 81]})


def main():
    with Site(3, ["--request-timeout", "10s"]) as site:
        site.wait_all_serve()
        client = site.connect(2, "gateway")
        for part in (turned_on_beside_a_link, odd_values, by_name, id_that_is_a_name, whole_devices, homie, commands_are_no_readings,
                     narrow_announcers, neighbours, invented_devices, carried, full_registry):
            part(site, client)


run(main)
