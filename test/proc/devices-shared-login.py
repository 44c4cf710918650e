"""A Shelly that has kept a shared login is known by its will, also when it moves between nodes."""
import subprocess
import time

from harness import SKEIN, check, expect, run, wait_for
from mqtt import Brokers, Client
from nodes import fields, skein
from terminal import Terminal

LOGIN, WILL = ("mqtt", "its password"), ("moved/online", "false", 1, True, {})


def becomes(site, state, name="moved"):
    wait_for(f"it is {state}", lambda: fields(site.call(1, "DEVICE", "GET", name))["presence"].decode() == state, 60)


def notices(site, number):
    lines = site.call(number, "INFO", "mqtt").decode().split()
    return int(next(line for line in lines if "devices_presence_logged_total" in line).split(":")[1])


def add(site, name, *options):
    return skein("device", "add", name, *options, "--profile", "shelly", "--addr", site.address(1))


def wills_without_the_right(site):
    site.call(1, "ACL", "SETUSER", "narrow", "on", ">its password", "topic=mine/#")
    for topic in ("moved/online", "mine/moved/online"):
        client = Client(site.mqtt_port(1), "narrow", will=(topic, *WILL[1:]), login=("narrow", "its password"))
        time.sleep(1)
        expect(fields(site.call(1, "DEVICE", "GET", "moved"))["presence"], b"lost")
        client.drop()


def own_login_too(site):
    secret, will = add(site, "both").strip(), ("both/online", *WILL[1:])
    shared = site.connect(1, "shellyplus1-c0", will=will, login=LOGIN)
    becomes(site, "online", "both")
    before = notices(site, 2)
    own = site.connect(2, "both", will=will, login=("both", secret))
    wait_for("its own login counts", lambda: notices(site, 2) > before)
    own.drop()
    becomes(site, "lost", "both")
    time.sleep(2)
    expect(fields(site.call(1, "DEVICE", "GET", "both"))["presence"], b"lost")
    shared.drop()


def same_client_id(site):
    will = ("same/online", *WILL[1:])
    first = site.connect(2, "same", will=will, login=LOGIN)
    check("uses the login mqtt, and is locked out" in add(site, "same"), "add warns")
    first.drop()
    skein("device", "set", "same", "sha256", "", "--addr", site.address(1))
    kept = site.connect(1, "same", will=will, login=LOGIN)
    becomes(site, "online", "same")
    skein("device", "remove", "same", "--addr", site.address(1))
    check("locked out" not in add(site, "same", "sha256", ""), "without a secret it stays")
    becomes(site, "online", "same")
    kept.drop()
    becomes(site, "lost", "same")


def add_at_terminal(site, *words):
    with Terminal() as tty:
        subprocess.run([SKEIN, "device", "add", *words, "--addr", site.address(1)], stdout=subprocess.PIPE, stderr=tty.fd, check=True)
    return tty.shown


def away_when_added(site):
    for topic in "asleep/online", "shellies/cellar/online", "piped/online":
        site.call(1, "MQTT", "PUBLISH", topic, "false", "RETAIN")
    site.connect(1, "plug", will=("tele/plug/LWT", "Offline", *WILL[2:]), login=LOGIN).drop()
    wait_for("its will is retained", lambda: site.call(1, "MQTT", "GET", "tele/plug/LWT"), 60)
    for name, profile in ("asleep", "shelly"), ("cellar", "shelly-gen1"):
        check(f"skein device set {name} sha256 ''" in add_at_terminal(site, name, "--profile", profile), "add does not warn")
    check("locked out" not in add_at_terminal(site, "new", "--profile", "shelly"), "it was never connected")
    expect(len(add(site, "piped").split()), 1)
    shown = add_at_terminal(site, "plug", "sha256", "", "--profile", "tasmota")
    check("no login of its own" in shown and "MqttUser" not in shown and "locked out" not in shown, shown)
    becomes(site, "lost", "plug")


def named_as_a_user(site):
    site.call(1, "ACL", "SETUSER", "iot", "on", ">its password", "topic=#")
    check("name of a user" in add_at_terminal(site, "iot"), "add does not warn")
    check("name of a user" not in add_at_terminal(site, "nobody"), "there is no such user")
    site.connect(1, "another-id", login=("iot", "its password")).drop()


def main():
    with Brokers(3) as site:
        site.wait_all_serve()
        site.call(1, "ACL", "SETUSER", "mqtt", "on", ">its password", "topic=#")
        old = site.connect(2, "shellyplus1-a8", will=WILL, login=LOGIN)
        check("locked out" not in add(site, "moved"), "no client has this id")
        becomes(site, "online")
        before = notices(site, 2)
        new = site.connect(3, "shellyplus1-b9", will=WILL, login=LOGIN)
        wait_for("the newer connection counts", lambda: notices(site, 3))
        new.drop()
        wait_for("the older one counts again", lambda: notices(site, 2) > before, 60)
        becomes(site, "online")
        old.drop()
        becomes(site, "lost")
        last = site.connect(3, "shellyplus1-a8", will=WILL, login=LOGIN)
        becomes(site, "online")
        site.end(3)
        becomes(site, "lost")
        last.drop()
        expect(fields(site.call(1, "DEVICE", "STATS"))["lost"], 1)
        wills_without_the_right(site)
        own_login_too(site)
        same_client_id(site)
        away_when_added(site)
        named_as_a_user(site)


run(main)
