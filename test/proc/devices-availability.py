"""Presence by availability topics: a gateway's late will, templates, and more devices than one entry reaches. Which gateways are greeted."""
import json
import time

from bought import say
from harness import check, expect, run, wait_for
from mqtt import Brokers
from nodes import fields, skein

GATEWAY = {"topic": "gateway/state", "value_template": "{{ value_json['state'] }}"}
WILL = ("gateway/state", '{"state":"offline"}', 1, True, {})


def announcement(name, *topics, **more):
    return f"homeassistant/sensor/{name}/config", json.dumps({"unique_id": name, "state_topic": f"gateway/{name}", "availability": topics, **more})


def presence(site, *names):
    return [fields(site.call(1, "DEVICE", "GET", name))["presence"].decode() for name in names]


def late_will(site):
    names = "leak", "valve", "dead", "disabled"
    old, new = (site.connect(1, name, will=WILL, login=("gateway", "its password")) for name in ("old", "new"))
    say(new, "gateway/state", {"state": "online"}, True)
    for name in names[:3]:
        say(new, *announcement(name, GATEWAY, {"topic": f"gateway/{name}/availability"}))
        say(new, f"gateway/{name}/availability", "offline" if name == "dead" else "online")
    say(new, *announcement("disabled", {**GATEWAY, "value_template": '{{ "offline" }}'}))
    expect(presence(site, *names), ["online", "online", "lost", "lost"])
    old.drop()
    wait_for("the old will", lambda: presence(site, *names) == ["lost"] * 4)
    say(site.connect(1, "stranger"), "gateway/leak", "0")
    expect(presence(site, *names), ["lost"] * 4)
    for name in "leak", "dead", "disabled":
        say(new, f"gateway/{name}", "1")
    wait_for("a reading outweighs it", lambda: presence(site, *names) == ["online", "online", "lost", "lost"])
    new.drop()
    wait_for("the same will counts again", lambda: presence(site, *names) == ["lost"] * 4)


def lost_online(site):
    """The gateway's "online" for a device was dropped. Only a fresh stamp shows that the device is back."""
    client = site.connect(1, "radio")
    say(client, *announcement("back", {"topic": "radio/state"}, {"topic": "radio/back"}, value_template="{{ value_json.value }}"))
    say(client, "radio/state", "online")
    say(client, "radio/back", "offline")
    for ahead_s in -600, 3600:
        say(client, "gateway/back", {"value": 1, "last_seen": int((time.time() + ahead_s) * 1000)})
    expect(presence(site, "back"), ["lost"])
    say(client, "gateway/back", {"value": 1, "last_seen": int((time.time() + 1) * 1000)})
    wait_for("it is online", lambda: presence(site, "back") == ["online"])


def greetings(site):
    """Only a gateway that stamps its states is asked for them, and the other's owner is told what to add."""
    def advice():
        rows = json.loads(site.call(1, "NODE", "REPORT"))["nodes"][0]["report"]["health"]["promises"]
        return {row["name"]: row["text"] for row in rows if row["name"].startswith("gateways/")}

    good = {"mqtt": {"client_id": "attic"}, "device_options": {"qos": 1}, "availability": {"enabled": True},
            "advanced": {"last_seen": "epoch", "cache_state_persistent": False}}
    usual = {"mqtt": {}, "device_options": {}, "availability": {"enabled": False}, "advanced": {"last_seen": "disable", "cache_state_persistent": True}}
    first = site.connect(1, "first")  # At its first start, a gateway subscribes before it has announced anything.
    say(first, "zigbee2mqtt/bridge/info", {"config": good}, True)
    first.subscribe("homeassistant/status")
    expect(first.payloads(1), ["online"])
    clients = {}
    for base, config, lacking in ("house/attic", good, 0), ("zigbee2mqtt", usual, 5):
        clients[base] = site.connect(1, base)
        say(clients[base], *announcement(f"zigbee2mqtt_bridge_{len(clients)}", {"topic": f"{base}/bridge/state"}))
        say(clients[base], f"{base}/bridge/info", {"config": config}, True)
        expect(len(advice()), lacking)
    check('(1 of 2)' in advice()["gateways/qos"] and '"qos: 1" under "device_options:"' in advice()["gateways/qos"], advice())
    site.call(1, "ACL", "SETUSER", "narrow", "on", ">its password", "topic=zigbee2mqtt/#", "topic=homeassistant/#")
    narrow = site.connect(1, "narrow", login=("narrow", "its password"))
    for section, lacking in ({"status_topic": "hass/status"}, ["gateways/status_topic"]), ({"enabled": False}, ["gateways/homeassistant"]), ({}, []):
        say(narrow, "zigbee2mqtt/bridge/info", {"config": {**good, "homeassistant": section}}, True)
        wait_for(f"the advice is {lacking}", lambda lacking=lacking: list(advice()) == lacking)
    say(clients["zigbee2mqtt"], "zigbee2mqtt/bridge/info", {"config": usual}, True)
    clients["other"] = site.connect(1, "other")
    for name in "other", "zigbee2mqtt", "house/attic":
        clients[name].subscribe("homeassistant/status")
    site.call(1, "MQTT", "PUBLISH", "homeassistant/status", "end")
    expect(clients.pop("house/attic").payloads(2), ["online", "end"])
    expect([client.payloads(1) for client in clients.values()], [["end"]] * 2)


def clearing(site, client):
    """A leak that its sensor still reports is cleared only on purpose."""
    say(client, "homeassistant/binary_sensor/wet/config", {"dev": {"ids": "wet"}, "state_topic": "wet", "device_class": "moisture"})
    wait_for("it is announced", lambda: site.call(1, "DEVICE", "ENTITIES", "wet"))
    say(client, "wet", "ON")
    wait_for("it is heard", lambda: fields(site.call(1, "DEVICE", "ENTITIES", "wet")[0])["heard"])
    skein("device", "clear", "wet", "--addr", site.address(1), code=1)
    expect(skein("device", "clear", "wet", "--yes", "--addr", site.address(1)), "wet is now clear.\n")


def several_topics(site, client):
    for mode in "all", "any":
        say(client, *announcement(mode, *({"topic": name} for name in "abc"), availability_mode=mode))
    steps = ("abc", "online", "online online"), ("b", "offline", "lost online"), ("c", "offline", "lost online"), ("a", "offline", "lost lost")
    for topics, word, wanted in steps:
        for topic in topics:
            say(client, topic, word)
        expect(presence(site, "all", "any"), wanted.split())


def many_devices(site, client):
    client.send(b"".join(client.publication(*announcement(f"d{number}", {"topic": "hub"})) for number in range(1100)))
    for word, online in ("online", 1100), ("offline", 0):
        say(client, "hub", word)
        wait_for(f"all are {word}", lambda online=online: fields(site.call(1, "DEVICE", "STATS"))["online"] == online)


def main():
    with Brokers(1) as site:
        site.wait_all_serve()
        site.call(1, "ACL", "SETUSER", "gateway", "on", ">its password", "topic=#")
        site.call(1, "DEVICE", "ADOPT", "homeassistant", "READINGS")
        late_will(site)
        client = site.connect(1, "hub")
        several_topics(site, client)
        many_devices(site, client)
        lost_online(site)
        greetings(site)
        clearing(site, client)


run(main)
