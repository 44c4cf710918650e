"""The device registry on three nodes: logins and their topics, revocation, invitations, twins, presence, FIND, adoption, and what
carries it: a restart, a backup, an export."""
import hashlib
import json
import secrets
import shutil
import subprocess

from harness import RespError, cannot_run, check, expect, run, wait_for
from mqtt import Brokers, Client
from nodes import fields, skein

NOT_AUTHORIZED = 0x87


def sha(text):
    return hashlib.sha256(text.encode()).hexdigest()


class Site(Brokers):
    def device(self, *words):
        return self.call(1, "DEVICE", *words)

    def fails(self, text, *words):
        with self.client(1, 60) as client:
            reply = client.pipeline([words])[0]
        check(isinstance(reply, RespError) and text in str(reply), f"{words}: {reply}")

    def settle(self):
        """After a read, a node has applied all that was acknowledged."""
        for number in self.processes:
            self.call(number, "DEVICE", "STATS")

    def add(self, name, *options):
        secret = secrets.token_hex(16)
        expect(self.device("ADD", name, "SHA256", sha(secret), *options), "OK")
        self.settle()
        return name, secret

    def get(self, name):
        found = self.device("GET", name)
        return found and fields(found)

    def find(self, *words):
        return [name.decode() for name in self.device("FIND", *words)]

    def becomes(self, name, presence):
        wait_for(f"{name} is {presence}", lambda: (self.get(name) or {}).get("presence") == presence.encode(), 60)

    def refuses(self, name, login):
        expect(Client(self.mqtt_port(2), name, login=login).code, NOT_AUTHORIZED)

    def counted(self, name):
        """On all nodes together."""
        return sum(int(self.call(number, "INFO", "mqtt").decode().split(f"\n{name}:")[1].split()[0]) for number in self.processes)


def logins(site):
    lamp, gate = site.add("lamp", "KIND", "actuator"), site.add("gate")
    site.device("ADD", "leaf", "VIA", "gate")
    watcher, device = site.connect(1, "watcher"), site.connect(2, "any name", login=lamp)
    watcher.subscribe("#")
    expect(device.subscribe("#"), 1)
    for topic in ("devices/gate/a", "devices/lampx", "devices/leaf/a", "other", "$skein/device/gate/report", "$skein/device/lamp/desire",
                  "$skein/device/lamp/presence", "$SYS/broker/connection/a/state"):
        expect((topic, device.publish(topic, "{}")), (topic, NOT_AUTHORIZED))
    expect(watcher.publish("$skein/device/lamp/delta", "{}"), NOT_AUTHORIZED)
    for topic in ("secret", "devices/gate/a", "devices/lamp/set"):
        site.call(1, "MQTT", "PUBLISH", topic, "x")
        watcher.receive()
    expect(device.receive().topic, "devices/lamp/set")
    subprocess.run(["mosquitto_pub", "-p", str(site.mqtt_port(3)), "-u", gate[0], "-P", gate[1], "-q", "1", "-t", "devices/leaf/t", "-m", "21"], check=True)
    expect(watcher.receive()[:2], ("devices/leaf/t", "21"))
    site.refuses("x", ("lamp", gate[1]))
    site.refuses("x", ("lamp", ""))
    site.refuses("lamp", ())
    site.device("ADD", "weak", "SHA256", sha("hunter2"))
    site.settle()
    site.refuses("x", ("weak", "hunter2"))
    again = site.connect(3, "", login=lamp)
    expect(device.reason(), 0x8E)
    site.device("SET", "lamp", "LABEL", "a=b")
    again.quiet()
    for change, undo in ((("DISABLED", "yes"), ("DISABLED", "no")), (("SHA256", sha("x" * 32)), ("SHA256", sha(lamp[1])))):
        site.device("SET", "lamp", *change)
        expect(again.reason(), NOT_AUTHORIZED)
        site.settle()
        site.refuses("x", lamp)
        site.device("SET", "lamp", *undo)
        site.settle()
        again = site.connect(3, "", login=lamp, clean=False, session=3600)
    expect(site.device("DEL", "lamp"), 1)
    expect(again.reason(), NOT_AUTHORIZED)
    expect((site.call(1, "MQTT", "CLIENTS", "lamp"), site.call(1, "MQTT", "GET", "$skein/device/lamp/#")), ([], []))

    site.call(1, "ACL", "SETUSER", "plugs", "on", "topic=tele/%u/#", "+device", "topic=$skein/device/gate/#")
    plug = site.add("plug", "USER", "plugs")
    device = wait_for("node 2 knows the user", lambda: (found := Client(site.mqtt_port(2), "x", login=plug)).code == 0 and found, 60)
    expect([device.publish(topic, 1) for topic in ("tele/plug/a", "devices/plug/a", "tele/plugs/a")], [0, 0, NOT_AUTHORIZED])
    site.call(1, "ACL", "SETUSER", "plugs", ">word")
    with site.client(1, 60) as client:
        replies = client.pipeline([("AUTH", "plugs", "word"), ("DEVICE", "DESIRE", "gate", "{}"), ("DEVICE", "DESIRE", "plug", "{}"),
                                   ("DEVICE", "GET", "plug"), ("DEVICE", "FIND")])
    expect([str(reply)[:6] for reply in replies], ["OK", "0", "NOPERM", "NOPERM", "NOPERM"])


def invitations(site):
    token = skein("device", "invite", 2, 3600, "kind", "meter", "--addr", site.address(1)).strip()
    site.settle()
    one, two, three = ((f"meter{i}", f"{token}:{secrets.token_hex(16)}") for i in (1, 2, 3))
    site.device("ADD", "orphan", "VIA", "absent")
    site.settle()
    for name in "absent", "plugs":  # it would get the topics of that gateway, or of that user
        Client(site.mqtt_port(2), "x", login=(name, one[1]))
        expect(site.get(name), None)
    site.device("DEL", "orphan")
    site.connect(2, "", login=one).goodbye()
    site.settle()
    expect(site.connect(3, "", login=one).publish("devices/meter2/a", 1), NOT_AUTHORIZED)
    site.refuses("x", (one[0], two[1]))
    expect(fields(site.device("INVITATIONS")[0])["left"], 1)
    site.connect(2, "", login=two)
    Client(site.mqtt_port(2), "x", login=three)
    expect((site.find("KIND", "meter"), site.device("INVITATIONS")), (["meter1", "meter2"], []))


def invitations_end_with_their_maker(site):
    def invite(user, *options):
        token = secrets.token_hex(16)
        site.call(1, "ACL", "SETUSER", user, "on", ">p", "+@all", "~*", "&*")
        site.settle()
        with site.client(1, 60) as client:
            client.call("AUTH", user, "p")
            words = ("DEVICE", "INVITE", sha(token), 9, 3600, *options)
            if user.startswith("scripting"):
                words = ("EVAL", "return redis.call(unpack(ARGV))", 0, *words)
            client.pipeline([("MULTI",), words, ("EXEC",)] if user == "queuing" else [words])
        site.settle()
        return token

    def admits(token):
        name = secrets.token_hex(8)
        Client(site.mqtt_port(1), "x", login=(name, f"{token}:{'r' * 20}"))
        return site.device("DEL", name) == 1

    expect(site.call(1, "NODE", "LEVEL", "RAISE"), "OK")
    endings = {"gone": ("DELUSER",), "queuing": ("DELUSER",), "off": ("SETUSER", "off"), "revoked": ("SETUSER", "resetcerts"),
               "demoted": ("SETUSER", "-@admin"), "scripting": ("DELUSER",), "scripting-revoked": ("SETUSER", "resetcerts")}
    tokens = {user: invite(user) for user in endings}
    for user, (verb, *rules) in endings.items():
        expect((user, admits(tokens[user]), admits(tokens[user])), (user, True, True))
        site.call(1, "ACL", verb, user, *rules)
        expect((user, admits(tokens[user])), (user, False))
    namesakes = invite("gone", "USER", "plugs")
    expect((admits(namesakes), admits(tokens["gone"])), (True, False))
    site.device("INVITE", sha(tokens["gone"]), 1, 3600)
    expect(admits(tokens["gone"]), True)
    for token in namesakes, *tokens.values():
        site.device("INVITE", sha(token), 0, 0)
    expect(site.device("INVITATIONS"), [])
    site.call(1, "ACL", "DELUSER", *endings)


def twins(site):
    valve = site.add("valve")
    expect(site.device("DESIRE", "valve", '{"open": true, "pid": {"p": 1.50, "i": 2}}'), 1)
    device, sender = site.connect(2, "", login=valve), site.connect(3, "sender")
    device.subscribe("$skein/device/valve/delta")
    device_told = lambda: json.loads(device.receive().payload)  # noqa: E731
    expect(device_told(), {"version": 1, "state": {"open": True, "pid": {"p": 1.5, "i": 2}}})
    device.send(device.publication("$skein/device/valve/report", '{"open":true,"pid":{"p":1.5},"volts":3}'))
    expect(device_told()["state"], {"pid": {"i": 2}})
    site.fails("CONFLICT the version is 1", "DEVICE", "DESIRE", "valve", "{}", "IFVERSION", 0)
    for patch, text in (("{", "not JSON"), ("[]", "object"), ('{"a":"%s"}' % ("x" * 32768), "32 KiB")):
        site.fails(text, "DEVICE", "DESIRE", "valve", patch)
    script = "redis.call('SET', KEYS[1], 1) return redis.call('DEVICE', 'DESIRE', 'valve', ARGV[1], 'IFVERSION', 1)"
    expect(site.call(2, "EVAL", script, 1, "why", '{"pid":null}'), 2)
    expect((device_told(), site.get("valve")["synced"]), ({"version": 2, "state": {}}, 1))
    sender.publish("$skein/device/valve/desire", '{"open":false}')
    expect(device_told(), {"version": 3, "state": {"open": False}})
    device.subscribe("$skein/device/valve/error")
    device.send(device.publication("$skein/device/valve/report", "open"))
    check("not JSON" in device.receive().payload, "a device hears of its bad report")
    logged = site.counted("mqtt_messages_logged_total")
    for _ in range(20):
        device.publish("$skein/device/valve/report", '{"volts":3.0}')
    expect(site.counted("mqtt_messages_logged_total"), logged)
    device.send(b"".join(device.publication("$skein/device/valve/report", '{"volts":%d}' % volts) for volts in (4, 3)))
    device.publish("devices/valve/done", 1)
    found = site.get("valve")
    expect((found["reported"], found["reported-version"]), (b'{"open":true,"pid":{"p":1.5},"volts":3}', 3))


def presence(site):
    site.device("ADD", "known-by-id")
    polite, rude = site.connect(2, "", login=site.add("polite")), site.connect(3, "known-by-id")
    gateway, hourly, brief = site.add("hub"), site.add("hourly", "EVERY", 3600), site.add("brief", "EVERY", 1)
    site.device("ADD", "child", "VIA", "hub", "EVERY", 3600)
    site.settle()
    site.becomes("polite", "online")
    site.becomes("known-by-id", "online")
    polite.goodbye()
    rude.drop()
    site.connect(3, "", login=brief).goodbye()
    site.connect(3, "", login=hourly).goodbye()
    hub = site.connect(2, "", login=gateway)
    hub.publish("devices/child/t", 1)
    for name, state in (("polite", "offline"), ("known-by-id", "lost"), ("hourly", "sleeping"), ("child", "sleeping"), ("brief", "lost"), ("hub", "online")):
        site.becomes(name, state)
    expect(site.call(2, "MQTT", "GET", "$skein/device/known-by-id/presence")[1], b"lost")
    watcher = site.connect(1, "presence")
    watcher.subscribe("$skein/device/brief/presence", 32)
    site.connect(2, "", login=brief).goodbye()
    for state in ("sleeping", "lost"):  # a node that hears of it late objects, so they may repeat
        wait_for(f"it is {state}", lambda: watcher.receive().payload == state, 60)
    site.device("DEL", "brief")
    site.settle()
    seen = site.get("hourly")["seen"]
    wait_for("earlier devices have settled", lambda: site.find("PRESENCE", "online") == ["hub"], 60)
    logged = site.counted("devices_presence_logged_total")
    for wake in range(12):
        site.connect(2 + wake % 2, "", login=hourly).goodbye()
        hub.publish("devices/child/t", wake)
    wait_for("another node has heard of it", lambda: site.get("hourly")["seen"] > seen > 0, 60)
    expect(site.counted("devices_presence_logged_total"), logged)
    expect(site.find("PRESENCE", "sleeping"), ["child", "hourly"])


def finding(site):
    for i in range(6):
        site.device("ADD", f"s{i}", "CAPABILITIES", "heat, co2" if i % 2 else "heat", "LABEL", f"floor={i % 3}", "PLACE", f"plant/hall{i // 3}",
                    "LONGITUDE", 13.4 + i / 1000, "LATITUDE", 52.5)
    expect(site.find("CAPABILITY", "co2", "LABEL", "floor=0"), ["s3"])
    expect(site.find("PLACE", "plant", "AFTER", "s1", "COUNT", 2), ["s2", "s3"])
    expect(site.find("NEAR", 13.4041, 52.5, 100), ["s4", "s5", "s3"])
    site.device("SET", "s3", "LABEL", "floor=", "LONGITUDE", "", "LATITUDE", "")
    expect(site.find("LABEL", "floor", "PLACE", "plant/hall1"), ["s4", "s5"])
    nearest = fields(site.device("FIND", "NEAR", 13.403, 52.5, 500, "CAPABILITY", "co2", "FULL")[0])
    expect((nearest["capabilities"], nearest["distance"] // 10), ([b"co2", b"heat"], 13))
    for text, *words in (("EXISTS", "ADD", "s1"), ("id has", "ADD", "a/b"), ("no such", "SET", "a", "KIND", "b"), ("no option", "ADD", "a", "COLOUR", "b"),
                         ("needs a value", "ADD", "a", "KIND"), ("both", "ADD", "a", "LATITUDE", 1), ("name=value", "ADD", "a", "LABEL", "b"),
                         ("control", "ADD", "a", "NAME", "\x1b"), ("PRESENCE takes", "FIND", "PRESENCE", "up"), ("NEAR takes", "FIND", "NEAR", 0, 99, 1)):
        site.fails(text, "DEVICE", *words)
    with site.client(1, 60) as client:  # so many rows that a search runs in slices
        labels = [word for n in range(200) for word in ("LABEL", f"l{n}=1")]
        client.pipeline([("DEVICE", "ADD", f"many{i:02}", *labels) for i in range(45)])
        expect(site.find("LABEL", "l7", "LABEL", "l9=1", "AFTER", "many42"), ["many43", "many44"])
        client.pipeline([("DEVICE", "DEL", f"many{i:02}") for i in range(45)])
    check("s4" in skein("device", "find", "label", "floor=1", "--addr", site.address(2)), "skein device find")


def adoption(site):
    client = site.connect(2, "bridge")

    def say(topic, payload, qos=1):
        client.publish(topic, json.dumps(payload) if isinstance(payload, dict) else payload, qos, retain=True)

    def described(name):
        found = site.get(name)
        return [b",".join(found["capabilities"]).decode()] + [found[field].decode() for field in ("kind", "name", "presence")]
    zigbee = {"device": {"identifiers": ["zigbee2mqtt_0x01"], "name": "Küche", "manufacturer": "IKEA", "suggested_area": "kitchen"},
              "availability": [{"topic": f"z2m/{leaf}", "value_template": "{{ value_json.state }}"} for leaf in ("bridge/state", "k/availability")]}
    say("z2m/k/availability", {"state": "online"})
    say("homeassistant/sensor/0x01/t/config", {**zigbee, "device_class": "temperature"})
    expect((site.device("ADOPT", "HOMEASSISTANT"), site.device("ADOPT", "HOMIE")), ("OK", "OK"))
    site.settle()
    expect(described("zigbee2mqtt_0x01"), ["temperature", "sensor", "Küche", "online"])
    say("homeassistant/light/0x01/l/config", {**zigbee, "command_topic": "z2m/k/set"})
    say("z2m/k/availability", {"state": "offline"}, 0)
    site.becomes("zigbee2mqtt_0x01", "lost")
    expect(site.find("KIND", "actuator", "CAPABILITY", "light", "PLACE", "kitchen"), ["zigbee2mqtt_0x01"])
    say("homeassistant/light/0x01/l/config", "")
    expect(described("zigbee2mqtt_0x01")[:2], ["temperature", "sensor"])
    say("homeassistant/sensor/0x01/t/config", "")
    expect(site.get("zigbee2mqtt_0x01"), None)
    say("homeassistant/device/esp/config", {"dev": {"cns": [["mac", "02:5b"]], "name": "ESP"}, "~": "esp", "avty_t": "~/LWT", "pl_avail": "Online",
                                            "cmps": {"a": {"p": "sensor", "dev_cla": "humidity"}, "b": {"p": "switch", "cmd_t": "x"}, "c": {"p": "fan"}}})
    say("esp/LWT", "Online")
    expect(described("02:5b"), ["humidity,switch", "actuator", "ESP", "online"])
    say("homeassistant/sensor/bad/config", "{")
    say("homie/5/relay/$description", {"homie": "5.0", "name": "Relay", "root": "zwave", "nodes": {"a": {"properties": {"power": {"settable": True}}}}})
    say("homie/5/relay/$state", "sleeping")
    expect(described("relay"), ["power", "actuator", "Relay", "sleeping"])
    say("homie/5/zwave/$state", "lost")
    expect(site.find("CAPABILITY", "power", "PRESENCE", "lost"), ["relay"])
    say("homie/5/zwave/$state", "ready")
    expect(described("relay")[3], "sleeping")
    for leaf, payload in (("$name", "Car"), ("engine/$properties", "speed,temperature"), ("$state", "ready")):
        say(f"homie/car/{leaf}", payload)
    expect(described("car"), ["speed,temperature", "sensor", "Car", "online"])
    say("homie/car/$state", "")
    expect(site.get("car"), None)


def carried(site):
    def exported(where):
        lines = [json.loads(line) for line in skein("device", "export", "--addr", where.address(1)).splitlines()]
        return {line["id"]: {name: value for name, value in line.items() if name != "adopted"} for line in lines}
    secret = skein("device", "add", "pump", "kind", "pump", "label", "line=ä 1", "--addr", site.address(1)).strip()
    before = exported(site)
    check("skein device export" in skein("export", site.path("keys.rdb"), "--addr", site.address(1)), "an RDB file says what it lacks")
    skein("backup", site.path("backup"), "--addr", site.address(1))
    with open(site.path("devices"), "w", encoding="utf-8-sig", newline="\r\n") as out:
        print(*(json.dumps(line) for line in before.values()), '{"id": "fresh", "labels": {"line": 2}}', sep="\n", file=out)
    with Site(1) as other:
        other.wait_all_serve()
        fresh = skein("device", "import", site.path("devices"), "--addr", other.address(1)).splitlines()
        login = next(line.split() for line in fresh if line.startswith("fresh "))
        other.connect(1, "", login=login)
        after = exported(other)
        expect((after.pop("fresh")["labels"], after), ({"line": "2"}, before))
        other.end(1)
        shutil.rmtree(other.path(1))
        skein("restore", site.path("backup"), "--dir", other.path(1))
        other.start(1)
        other.wait_all_serve()
        expect(exported(other), before)
        other.becomes("hub", "lost")
        other.connect(1, "", login=("pump", secret))
    check(b"skein_devices_registered" in site.call(1, "NODE", "METRICS"), "metrics")


def main():
    if not shutil.which("mosquitto_pub"):
        cannot_run("mosquitto-clients is not installed")
    with Site(3, ["--request-timeout", "10s"]) as site:
        site.wait_all_serve()
        for part in (logins, invitations, twins, presence, finding, adoption, carried, invitations_end_with_their_maker):
            part(site)


run(main)
