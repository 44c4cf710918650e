# all: builds release 0.5.0
"""A bridge whose runner has a certificate is its own user from level 6 on, and keeps the queue that the certificate's user held."""
import contextlib
import os
import pathlib
import subprocess

import mqtt
from harness import SKEIN, SKEIND, Resp, check, expect, run, wait_for
from logins import GuardedSite
from nodes import fields
from secure import works
from upgrade import programs_of_0_5

SESSION = "local.skein.up"
STRICT = ("--tls-on-loopback", "yes", "--tls-auth-clients", "yes")


class OldSite(GuardedSite):
    def __init__(self):
        super().__init__(1)
        self.program, self.queued = programs_of_0_5()[0], []
        self.pairs = {name: self.user(name) for name in ("admin", "machine")}

    def command(self, number, *settings):
        return [self.program, *super().command(number, *settings)[1:]]

    def ask(self, *words):
        with self.client(1, self.pairs["admin"]) as node:
            return node.call(*words)

    def save_login(self, folder, user):
        os.makedirs(self.path(f"{folder}/skein"), exist_ok=True)
        pair = self.pairs.get(user)
        files = f"SKEIN_CACERT={self.authorities}\nSKEIN_CERT={pair}.crt\nSKEIN_KEY={pair}.key\n" if pair else ""
        pathlib.Path(self.path(f"{folder}/skein/login")).write_text(f"SKEIN_ADDR=127.0.0.1:{self.port(1)}\n{files}")

    def session(self):
        return next(map(fields, self.ask("MQTT", "CLIENTS", SESSION)), {})

    @contextlib.contextmanager
    def runner(self, certified):
        self.save_login("runner", certified)
        with subprocess.Popen([SKEIN, "connector", "run", self.path("1/connectors.login")],
                              env={**os.environ, "XDG_CONFIG_HOME": self.path("runner")}) as process:
            try:
                yield
            finally:
                process.terminate()

    def queues_as(self, user, certified):
        before = self.session().get("address")
        with self.runner(certified):
            wait_for("the bridge has its session", lambda: (now := self.session()).get("address") != before and now["subscriptions"], 30)
        self.queued.append(str(len(self.queued)))
        self.ask("MQTT", "PUBLISH", "a/b", self.queued[-1], "QOS", 1)
        expect((self.session()["user"].decode(), self.session()["backlog"]), (user, len(self.queued)))


def others_stay_out(site):
    password = "its-password"
    site.ask("ACL", "SETUSER", "connector:up", ">" + password)
    admin = site.pairs["admin"]
    site.ask("ACL", "SETUSER", "connector:other", "on", ">" + password, "topic-read=#")
    panel = site.mqtt(1, "panel", admin, clean=False, version=4, login=("any", "thing"))
    expect(panel.code, 0)
    for name, login, code in (("panel", ("connector:up", password), 0x85), (SESSION, ("connector:other", password), 0x85),
                              (SESSION, ("connector:up", "wrong"), 0x87)):
        expect(site.mqtt(1, name, admin, clean=False, login=login).code, code)


def reader_at(far):
    return mqtt.Client(far.mqtt_port(1), "reader", clean=False, version=4)


def keeps_its_queue(first, later, settings=()):
    """`first` and each of `later` is the user of a runner's certificate, or None."""
    with OldSite() as site, GuardedSite(1, tls=False) as far:
        far.start_all()
        reader_at(far).subscribe("a/#")
        far.stop(1)
        site.start_all()
        with Resp(site.port(1), 60) as node:
            wait_for("the first user", lambda: works(node, "ACL", "SETUSER", "admin", "on", "~*", "&*", "+@all"))
        site.ask("ACL", "SETUSER", "machine", "on", "topic-read=#")
        site.ask("ACL", "SETUSER", "default", "off")
        site.save_login(".", "admin")
        pathlib.Path(site.path("up.conf")).write_text(f"connection up\naddress 127.0.0.1:{far.mqtt_port(1)}\ntopic a/# out 1\n")
        site.skein("connector", "add", "up", "bridge", site.path("up.conf"))
        site.queues_as(first, first)
        site.stop(1)
        site.program = SKEIND
        site.start_all(*settings)
        site.queues_as(first, first)  # it could still move to a node of 0.5.0
        site.ask("NODE", "LEVEL", "RAISE")
        others_stay_out(site)
        for certified in later:
            site.queues_as("connector:up", certified)
        far.start_all()
        with site.runner(first):
            expect(reader_at(far).payloads(len(site.queued)), site.queued)
            check(b"user=connector:up" in site.ask("CLIENT", "LIST"), "it is not its own user")


@contextlib.contextmanager
def new_site():
    with GuardedSite(1) as site:
        site.found()
        with site.client(1, site.path("skein/client")) as node:
            yield site, node.call


def a_definition_is_not_enough():
    login = ("connector:up", "its-password")
    with new_site() as (site, ask):
        ask("ACL", "SETUSER", login[0], "on", ">" + login[1], "topic-read=a/#", "topic-write=$SYS/#")
        codes = []
        for owner in "admin", "revoked", "disabled":
            if owner != "admin":
                ask("ACL", "SETUSER", owner, "on", "topic-read=#")
            pair, name = site.user(owner), f"local.{owner}"
            site.mqtt(1, name, pair, clean=False, version=4).subscribe("private/#")
            ask("CONNECTOR", "SET", "up", "kind", "bridge", "session", name)
            if owner == "revoked":
                site.skein("user", "revoke", owner)
            if owner == "disabled":
                ask("ACL", "SETUSER", owner, "off")
            codes.append(site.mqtt(1, name, None if owner == "admin" else pair, clean=False, login=login).code)
        expect(codes, [0x85] * 3)


def takes_only_its_own_session():
    login = ("connector:up", "its-password")
    with new_site() as (site, ask):
        admin = site.user("admin")
        ask("ACL", "SETUSER", login[0], "on", ">" + login[1], "topic=#", "(+set ~bridge:up)", "topic-write=$SYS/broker/connection/far/state")
        for name, is_own in ("panel", False), ("far", False), ("local.panel", False), ("local.skein.down", False), (SESSION, True), ("local.far", True):
            client = site.mqtt(1, name, admin, clean=False, version=4)
            client.subscribe("a/#")
            client.goodbye()
            ask("MQTT", "PUBLISH", "a/b", name, "QOS", 1)
            ask("CONNECTOR", "SET", "up", "kind", "bridge", "session", name)
            client = site.mqtt(1, name, clean=False, login=login)
            expect((name, client.code), (name, 0 if is_own else 0x85))
            if not is_own:
                client = site.mqtt(1, name, admin, clean=False, login=login)
            expect(client.payloads(1), [name])


def keeps_its_local_username():
    password = "its-password"
    with new_site() as (site, ask):
        admin = site.user("admin")
        ask("ACL", "SETUSER", "narrow", "on", ">" + password, "topic-read=a/#")
        ask("ACL", "SETUSER", "wide", "on", ">" + password, "~*", "&*", "+@all")

        def visits(name, *steps):
            """Each step is a certificate, a local_username, and the user who then has the whole queue."""
            for count, (pair, login, user) in enumerate(steps, 1):
                client = site.mqtt(1, name, pair, clean=False, version=4, login=(login, password))
                expect(client.code, 0)
                if count == 1:
                    client.subscribe("a/#")
                client.drop()
                ask("MQTT", "PUBLISH", "a/b", count, "QOS", 1)
                session = fields(ask("MQTT", "CLIENTS", name)[0])
                expect((name, session["user"].decode(), session["backlog"]), (name, user, count))

        for name in "moves", "begins", "older":
            ask("CONNECTOR", "SET", name, "kind", "bridge", "session", name)
        visits("moves", (None, "narrow", "narrow"), (admin, "narrow", "narrow"), (None, "narrow", "narrow"))
        visits("begins", (admin, "narrow", "narrow"), (None, "narrow", "narrow"), (admin, "unknown", "admin"))
        visits("older", (admin, "admin", "admin"), (admin, "narrow", "admin"), (None, "wide", "wide"))
        visits("no-bridge", (admin, "narrow", "admin"))
        expect(site.mqtt(1, "moves", admin, clean=False, login=("narrow", "wrong")).code, 0x87)
        expect(site.mqtt(1, "older", admin, clean=False, login=("narrow", password)).code, 0x85)


def main():
    a_definition_is_not_enough()
    takes_only_its_own_session()
    keeps_its_local_username()
    keeps_its_queue("admin", [None, "admin", None])
    keeps_its_queue("admin", ["admin"], STRICT)
    keeps_its_queue("machine", ["machine"], STRICT)


run(main)
