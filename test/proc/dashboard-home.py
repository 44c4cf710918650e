# all: starts Chromium
"""An owner's first week at the dashboard (browser/home.mjs), from an empty site to a house of 20 devices.
SKEIN_LONG=1: every page is checked by axe-core, and then all is done again on a phone, with 500 devices."""
import re

from chromium import play, prepare
from connectors import ADMIN
from harness import check, expect, LONG, run
from nodes import fields
from notified import Hook, Site


class House(Site):
    def http_port(self):
        return self.base + 16

    def start(self, number, *more, **named):
        super().start(number, "--http-port", self.http_port(), *more, **named)


def made(site):
    """The connectors and users, without what is random."""
    definitions = [{**fields(one), "revision": 0} for one in site.ask("CONNECTOR", "LIST")]
    return definitions, sorted(re.sub(rb" #\S+", b"", user) for user in site.ask("ACL", "LIST"))


def same_as_by_the_shell(site, hook):
    by_page = made(site)
    site.skein("connector", "remove", "phone")
    site.notify("phone", "--to", hook.url("topic"), "--recipe", "ntfy", "--tz", "Europe/Berlin", "--dashboard", f"http://127.0.0.1:{site.http_port()}")
    site.skein("user", "add", "guest", "--viewer", "--replace")
    expect(made(site), by_page)


def first_week(devices, on_phone):
    with House(1) as site, Hook() as hook:
        site.ask("SPACE", "ALTER", "default", "OPTION", "waived", "backup,delivery")
        play("home.mjs", {"http": site.http_port(), "redis": site.port(1), "mqtt": site.mqtt_port(1), "password": ADMIN["SKEIN_PASS"],
                          "hook": hook.url("topic"), "devices": devices, "onPhone": on_phone, "thorough": bool(LONG)})
        check(any(b"Alarms reach you" in request.body for request in hook.at("topic", 1)), "the test has not come")
        check(re.search(r"^skein board add 'Strom & Wärme' reading .*energy.* query 'sum\(power\)'$", site.skein("site", "export"), re.M), "no board")
        same_as_by_the_shell(site, hook)


def main():
    prepare()
    first_week(20, False)
    if LONG:
        first_week(500, True)


run(main)
