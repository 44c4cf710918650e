# all: starts Chromium
"""An owner's first week at the dashboard (browser/home.mjs), from an empty site to a house of 24 devices.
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
        super().start(number, "--http-port", self.http_port(), "--mqtt-listeners", f"mqtt://127.0.0.1:{self.mqtt_port(2)}", *more, **named)


def made(site):
    """The connectors, receivers, users and entities, without what is random or has happened since."""
    definitions = [{**fields(one), "revision": 0} for one in site.ask("CONNECTOR", "LIST")]
    receivers = [fields(site.ask("RECEIVER", "INFO", b"notify:" + one["name"])) for one in definitions]
    health = [line for line in site.skein("site", "export").splitlines() if "rule add health" in line]
    return [*definitions, *({**one, "remembered": 0, "recipients": [to[1] for to in one["recipients"]]} for one in receivers), health[0],
            *sorted(re.sub(rb" #\S+", b"", user) for user in site.ask("ACL", "LIST")),
            *site.ask("DEVICE", "ENTITIES", "plug"), fields(site.ask("DEVICE", "GET", "plug"))["user"]]


def same_as_by_the_shell(site, hook):
    by_page = made(site)
    critical = "--severity", "critical"
    site.ask("RULE", "DROP", "health")
    for name, *flags in (("phone", hook.url("topic"), "--recipe", "ntfy"), ("slack", hook.url("topic"), "--recipe", "slack", *critical),
                         ("telegram", hook.url("bot1:a/sendMessage"), "--recipe", "telegram", "--chat", "7", *critical),
                         ("mail", f"smtp+tls://127.0.0.1:{hook.port}", "--from", "site@example.org", "--recipients", "a@example.org,b@example.org", *critical)):
        site.skein("connector", "remove", name)
        site.notify(name, "--to", *flags, "--tz", "Europe/Berlin", "--dashboard", f"http://127.0.0.1:{site.http_port()}",
                    lines=("user=me", "password=word") if name == "mail" else ())
    site.skein("user", "add", "guest", "--viewer", "--replace")
    for name, profile in ("plug", "tasmota"), ("shed", "esphome"):
        site.ask("DEVICE", "DEL", name)
        site.ask("ACL", "DELUSER", f"profile:{profile}")
        site.skein("device", "add", name, "--profile", profile)
    for one, other in zip(made(site), by_page, strict=True):
        expect(repr(sorted(one.items()) if isinstance(one, dict) else one).replace(f"{site.folder}/", ""),
               repr(sorted(other.items()) if isinstance(other, dict) else other))


def first_week(devices, on_phone):
    with House(1) as site, Hook() as hook:
        site.ask("SPACE", "ALTER", "default", "OPTION", "waived", "backup,delivery")
        play("home.mjs", {"http": site.http_port(), "redis": site.port(1), "mqtt": site.mqtt_port(1), "password": ADMIN["SKEIN_PASS"],
                          "plain": site.mqtt_port(2), "hook": hook.url("topic"), "devices": devices, "onPhone": on_phone, "thorough": bool(LONG)})
        check(any(b"Alarms reach you" in request.body for request in hook.at("topic", 1)), "the test has not come")
        check(re.search(r"^skein board add 'Strom & Wärme' reading .*energy.* query 'sum\(power\)'$", site.skein("site", "export"), re.M), "no board")
        same_as_by_the_shell(site, hook)


def main():
    prepare()
    first_week(24, False)
    if LONG:
        first_week(500, True)


run(main)
