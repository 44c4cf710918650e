"""A Shelly that has kept a shared login is known by its will, also when it moves between nodes."""
from harness import expect, run, wait_for
from mqtt import Brokers
from nodes import fields, skein

LOGIN, WILL = ("mqtt", "its password"), ("moved/online", "false", 1, True, {})


def becomes(site, state):
    wait_for(f"it is {state}", lambda: fields(site.call(1, "DEVICE", "GET", "moved"))["presence"].decode() == state, 60)


def notices(site, number):
    lines = site.call(number, "INFO", "mqtt").decode().split()
    return int(next(line for line in lines if "devices_presence_logged_total" in line).split(":")[1])


def main():
    with Brokers(3) as site:
        site.wait_all_serve()
        site.call(1, "ACL", "SETUSER", "mqtt", "on", ">its password", "topic=#")
        old = site.connect(2, "shellyplus1-a8", will=WILL, login=LOGIN)
        skein("device", "add", "moved", "--profile", "shelly", "--addr", site.address(1))
        becomes(site, "online")
        new = site.connect(3, "shellyplus1-b9", will=WILL, login=LOGIN)
        wait_for("the newer connection counts", lambda: notices(site, 3))
        new.drop()
        wait_for("the older one counts again", lambda: notices(site, 2) > 1, 60)
        becomes(site, "online")
        old.drop()
        becomes(site, "lost")
        last = site.connect(3, "shellyplus1-a8", will=WILL, login=LOGIN)
        becomes(site, "online")
        site.end(3)
        becomes(site, "lost")
        last.drop()
        expect(fields(site.call(1, "DEVICE", "STATS"))["lost"], 1)


run(main)
