"""Presence by availability topics: a gateway's late will, templates, and more devices than one entry reaches."""
import json

from bought import say
from harness import expect, run, wait_for
from mqtt import Brokers
from nodes import fields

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


run(main)
