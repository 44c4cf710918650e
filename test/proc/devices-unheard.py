"""A dead device's alarm comes although a bridge replays its last message from Debian's Mosquitto. A live message ends it, as does HTTP."""
import getpass
import subprocess
import urllib.request

import mosquitto
from harness import SKEIN, expect, free_port, run, wait_for
from mqtt import Brokers, Client

TOPICS = {"gate": "edge/gate", "door": "barn/door", "tank": "barn/tank"}


def write(path, text):
    with open(path, "w") as file:
        file.write(text)
    return path


def alarmed(site):
    """The devices whose last event is an alarm's beginning."""
    events = [dict(zip(words[::2], words[1::2])) for _, words in site.call(1, "XRANGE", "alarms", "-", "+")]
    states = {event[b"text"].split()[0].decode(): event[b"state"] for event in events if event[b"rule"] == b"lost"}
    return sorted(name for name, state in states.items() if state == b"firing")


def main():
    mosquitto.need()
    http = free_port()
    with Brokers(1, ("--http-port", http)) as site:
        port = site.base + 15
        far = write(site.path("far.conf"), f"user {getpass.getuser()}\nlistener {port} 127.0.0.1\nallow_anonymous true\n")
        conf = write(site.path("bridge.conf"), f"connection barn\naddress 127.0.0.1:{port}\ntopic # in 1\n")
        site.wait_all_serve()
        # The first rule takes note of the site's start. If that one minded silence, devices would get a minute to connect.
        site.call(1, "RULE", "CREATE", "first", "WHEN", "none > 1", "UNKNOWN", "off")
        site.call(1, "SPACE", "CREATE", "edge", "PREFIX", "edge/", "PROTOCOL", "crdt", "OPTION", "mqtt", "yes")
        for name, topic in TOPICS.items():
            site.call(1, "DEVICE", "ADD", name)
            site.call(1, "DEVICE", "ENTITY", name, "now_level", "TOPIC", topic)
        with mosquitto.running(far, port):
            sensors = Client(port, "sensors")
            for topic in TOPICS.values():
                sensors.publish(topic, "1", 1, retain=True)
            with subprocess.Popen([SKEIN, "bridge", conf, "--addr", site.address(1), "--mqtt-port", str(site.mqtt_port(1))]) as bridge:
                try:
                    for name in TOPICS:
                        wait_for(f"the replay of {name} is stored", lambda: site.call(1, "EXISTS", f"now_level{{device={name}}}"))
                    site.call(1, "RULE", "CREATE", "lost", "DEVICES", "IDLE", "1s")
                    wait_for("all are reported", lambda: alarmed(site) == sorted(TOPICS), 30)
                    sensors.publish("edge/gate", "0", 1, retain=True)
                    sensors.publish("barn/door", "1", 1)
                    expect(urllib.request.urlopen(f"http://127.0.0.1:{http}/write", b"now,device=tank level=2").status, 204)
                    wait_for("all are heard", lambda: not alarmed(site))
                finally:
                    bridge.terminate()


run(main)
