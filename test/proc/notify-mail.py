# all: ten seconds, and it needs Debian's aiosmtpd
"""What real mail servers ask for and do: a full name in EHLO, a login among others that cannot work, a lock after wrong passwords, and
refusals for one recipient of several."""
import concurrent.futures
import importlib.util
import sys

from harness import cannot_run, check, expect, run, wait_for
from notified import Mailbox, Site, make_certificate

FROM = ("--from", "site@example.org", "--period", 1)


class Exchange(Mailbox):
    """It offers Kerberos first, and keeps the names by which it is greeted."""

    def __init__(self, *more):
        self.names, self.logins = [], 0
        super().__init__(*more)

    async def handle_EHLO(self, server, session, envelope, name, lines):
        session.host_name = name
        self.names.append(name)
        return ["250-AUTH GSSAPI NTLM LOGIN" if line.startswith("250-AUTH") else line for line in lines]

    async def handle_AUTH(self, server, session, envelope, words):
        from aiosmtpd.smtp import MISSING
        self.logins += 1
        return MISSING


class Filter(Mailbox):
    """It refuses a mail for `filtered` only after its data."""
    filtered = "boss@example.org"

    async def handle_DATA(self, server, session, envelope):
        if self.filtered in envelope.rcpt_tos:
            return "451 4.3.0 the filter of one recipient is down"
        return await super().handle_DATA(server, session, envelope)


def external(site, rule):
    site.ask("RULE", "CREATE", rule, "EXTERNAL", "SEVERITY", "critical")
    return lambda *names: site.ask("ALARM", "SET", rule, *(word for name in names for word in (name, f"{name} is warm")))


def fails_with(site, name, words):
    return site.wait_state(name, f"fails with {words}", lambda state: state["state"] == "failing" and words in state["words"])


def greeting_and_login(site):
    pair = make_certificate(site.folder)
    hold = external(site, "login")
    with Exchange("starttls", pair) as box:
        def add(path, password, *more):
            site.notify("login", *more, "--to", f"smtp+tls://127.0.0.1:{box.port}{path}", *FROM, "--recipients", "duty@example.org", "--rules", "login",
                        lines=["user=site7@example.org", f"password={password}", f"cacert={pair[0]}"])
        box.LOGIN = b"site7@example.org", b"the-mail-password"
        add("", "a-wrong-password")
        fails_with(site, "login", "535 5.7.8")
        hold("first")
        wait_for("it has fired", lambda: site.alarms("login"), 60)
        fails_with(site, "login", "535 5.7.8")
        expect(box.logins, 1)
        check(box.names[0] == "[127.0.0.1]" or "." in box.names[0].strip("."), box.names)
        add("/site7.example.org", "the-mail-password", "--replace")
        box.about("first is warm")
        expect(box.names[-1], "site7.example.org")


def recipients_apart(site):
    def told(who):
        return "".join(mail.get_content() for mail in list(box.mails) if f"{who}@example.org" in mail.recipients)
    hold = external(site, "apart")
    with Filter() as box:
        box.refusals["full@example.org"] = "452 4.2.2 mailbox full"
        site.notify("apart", "--to", f"smtp://127.0.0.1:{box.port}", *FROM, "--rules", "apart",
                    "--recipients", "full@example.org,boss@example.org,duty@example.org,cook@example.org")
        site.holder("apart")
        expect(box.mails, [])
        hold("first")
        wait_for("the others have it", lambda: "first" in told("duty") and "first" in told("cook"), 90)
        hold("first", "second")
        expect(box.about("second").recipients, ["duty@example.org", "cook@example.org"])
        fails_with(site, "apart", "full@example.org: 452 4.2.2 mailbox full")
        box.filtered = None
        wait_for("one catches up", lambda: "first" in told("boss") and "second" in told("boss"), 90)
        site.wait_state("apart", "has two alarms waiting", lambda state: state["waiting"] == 2)
        fails_with(site, "apart", "mailbox full")
        expect(told("full"), "")
        box.refusals.clear()
        site.holder("apart")
        check("first" in told("full") and "second" in told("full"), told("full"))
        expect(sum("duty@example.org" in mail.recipients for mail in box.mails), 2)


def main():
    if not importlib.util.find_spec("aiosmtpd"):
        cannot_run("python3-aiosmtpd is missing")
    parts = [one for one in (greeting_and_login, recipients_apart) if one.__name__ in sys.argv[1:] or not sys.argv[1:]]
    with Site(1) as site, concurrent.futures.ThreadPoolExecutor(2) as pool:
        site.ask("RULE", "CREATE", "health", "HEALTH")
        list(pool.map(lambda part: part(site), parts))


run(main)
