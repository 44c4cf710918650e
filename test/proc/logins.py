"""A site with TLS, MQTT and an administrator, for the tests of how logins end."""
import os
import pathlib
import subprocess

import mqtt
from harness import SKEIN, ConnectionLost, Resp, RespError, check, wait_for
from secure import Site, TlsResp, connect, context, works

SETTINGS = ("--password-rounds", 1000, "--request-timeout", "20s")


class GuardedSite(Site):
    """`skein` runs with a saved login of machine 1, as after skein-setup."""

    def mqtt_port(self, number):
        return self.base + 5 + number

    def command(self, number, *settings):
        return super().command(number, "--mqtt-port", self.mqtt_port(number), *SETTINGS, *settings)

    def found(self):
        self.start_all()
        with Resp(self.port(1), 60) as node:
            wait_for("the first user", lambda: works(node, "ACL", "SETUSER", "admin", "on", "~*", "&*", "+@all"))
        pair = self.saved_login(1, "skein")
        pathlib.Path(self.path("skein/login")).write_text(
            f"SKEIN_ADDR=127.0.0.1:{self.port(1)}\nSKEIN_CACERT={self.path('skein/ca.crt')}\nSKEIN_CERT={pair}.crt\nSKEIN_KEY={pair}.key\n")
        with self.client(1, pair) as node:
            wait_for("the site is closed", lambda: works(node, "ACL", "SETUSER", "default", "off"))

    def saved_login(self, number, folder):
        with Resp(self.port(number), 60) as node:
            self.pki("client", "admin", "--machine", node.call("NODE", "MACHINE"), "--out", self.path(folder))
        return self.path(f"{folder}/client")

    def skein(self, *words, code=0):
        done = subprocess.run([SKEIN, *map(str, words)], capture_output=True, text=True, timeout=150,
                              env={**os.environ, "XDG_CONFIG_HOME": self.path("")})
        check(done.returncode == code, f"skein {words}: {done.returncode} {done.stdout} {done.stderr}")
        return done.stderr if code else done.stdout.strip()

    def mqtt(self, number, name, pair=None, **options):
        return mqtt.Client(0, name, over=connect(self.mqtt_port(number), context(self.authorities, pair)), **options)

    def admits(self, number, pair, authorities=None):
        try:
            with TlsResp(self.port(number), context(authorities or self.authorities, pair)) as client:
                return client.call("PING") == "PONG"
        except (OSError, ConnectionLost, RespError):
            return False

    def audit(self, number):
        return "".join(path.read_text() for path in pathlib.Path(self.path(f"{number}/audit")).iterdir())
