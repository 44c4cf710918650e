# all: twenty seconds, and it needs Debian's aiosmtpd
"""500 devices are lost, a door chatters, and one freezer gets warm. The mail server has a quota and takes only small mails, and the
sender is killed while a mail is on its way. The freezer is named although the storm has used the budget up, the door takes no more
than its share, and no device counts as told that no mail has named."""
import asyncio
import hashlib
import importlib.util
import re
import threading
import time

from harness import cannot_run, check, expect, figure, run, wait_for
from mqtt import Client
from nodes import fields
from notified import Mailbox, Site

DEVICES = [f"sensor{number:03}" for number in range(500)]
SECRET, BURST, SIZE_MAX = "a-secret-of-all-these-sensors", 5, 2000
SETTINGS = ("--heartbeat-idle", "200ms", "--election-min", "1s", "--election-max", "2s")


class SmallMailbox(Mailbox):
    """It keeps the third mail, and does not answer until its sender is dead."""

    def __init__(self):
        self.holds, self.is_dead, self.over_quota = threading.Event(), threading.Event(), 0
        self.quota = BURST + 1
        super().__init__()

    async def handle_DATA(self, server, session, envelope):
        if len(envelope.content) > SIZE_MAX:
            return "552 5.3.4 message too big"
        if len(self.mails) >= self.quota:
            self.over_quota += 1
            return "451 4.7.1 daily quota exceeded"
        reply = await super().handle_DATA(server, session, envelope)
        if len(self.mails) == 3:
            self.holds.set()
            await asyncio.get_running_loop().run_in_executor(None, self.is_dead.wait, 120)
        return reply

    def texts(self):
        return [mail.get_content() for mail in list(self.mails)]

    def devices(self):
        return set(re.findall(r"sensor\d{3}", "".join(self.texts())))


def chatter(site, stop):
    value = 1
    while not stop.wait(0.2):
        site.ask("TS.ADD", "door", "*", value, "ON_DUPLICATE", "LAST")
        value = 1 - value


def account(site):
    return fields(fields(site.ask("RECEIVER", "INFO", "notify:staff"))["recipients"][0])


def main():
    if not importlib.util.find_spec("aiosmtpd"):
        cannot_run("python3-aiosmtpd is missing")
    with Site(3, SETTINGS) as site, SmallMailbox() as box:
        flags = ("--to", f"smtp://127.0.0.1:{box.port}", "--from", "site@example.org", "--recipients", "duty@example.org", "--rules", "site-*",
                 "--period", 2)
        site.pipeline(1, [("TS.ADD", "door", "*", 0, "LABELS", "kind", "door"), ("TS.ADD", "freezer", "*", -20, "LABELS", "kind", "freezer"),
                          ("RULE", "CREATE", "site-door", "SERIES", "FILTER", "kind=door", "ABOVE", 0, "SEVERITY", "warning", "UNKNOWN", "off"),
                          ("RULE", "CREATE", "site-warm", "SERIES", "FILTER", "kind=freezer", "ABOVE", -15, "SEVERITY", "critical", "UNKNOWN", "off"),
                          ("RULE", "CREATE", "site-lost", "DEVICES", "SEVERITY", "warning")])
        site.pipeline(1, [("DEVICE", "ADD", name, "SHA256", hashlib.sha256(SECRET.encode()).hexdigest()) for name in DEVICES])
        devices = [Client(site.mqtt_port(1), name, login=(name, SECRET)) for name in DEVICES]
        wait_for("all are online", lambda: fields(site.ask("DEVICE", "STATS"))["online"] == len(DEVICES), 90, 0.2)
        for number in 2, 3:  # A standby would take over from a sender that only stalls, which can cost a message of the budget.
            site.kill_runner(number)
        site.notify("staff", *flags, "--burst", BURST)
        sender = site.holder("staff")
        stop = threading.Event()
        door = threading.Thread(target=chatter, args=(site, stop), daemon=True)
        door.start()
        for device in devices:
            device.drop()
        check(box.holds.wait(120), "a third mail is on its way")
        site.kill_runner(sender)
        site.start_runner(2)
        box.is_dead.set()
        wait_for("all are lost", lambda: len(site.alarms("site-lost")) == len(DEVICES), 120, 0.2)
        wait_for("the storm has used the budget up", lambda: len(box.mails) >= BURST and not account(site)["budget"], 120, 0.2)
        check(len(box.devices()) < len(DEVICES), "the storm is over too soon")

        began = time.monotonic()
        site.ask("TS.ADD", "freezer", "*", -5)
        box.about("[critical] freezer")
        figure("seconds until the freezer is named", round(time.monotonic() - began, 1))
        # It came out of the reserve. The budget would have had its next message only in ten minutes.
        expect((len(box.mails), box.over_quota, account(site)["reserve"]), (BURST + 1, 0, 19))
        stop.set()
        door.join()
        wait_for("what waits is what no mail has named", lambda: account(site)["waiting"] == len(DEVICES) - len(box.devices()), 60, 0.2)
        check(1 <= sum("door" in text for text in box.texts()) <= 4, box.texts())

        box.quota = 100
        site.notify("staff", "--replace", *flags, "--burst", 50)
        wait_for("the budget has delayed them, and dropped none", lambda: len(box.devices()) == len(DEVICES), 120, 0.2)
        figure("mails", len(box.mails))


run(main)
