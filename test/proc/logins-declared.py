"""A site's file or a Mosquitto import that is repeated brings back no login that the owner has ended since."""
import base64
import hashlib
import os
import re
import subprocess
from pathlib import Path

from harness import SKEIN, Resp, RespError, check, expect, run
from nodes import Nodes


class Site:
    def __init__(self, nodes):
        self.nodes = nodes
        nodes.call(1, "SET", "ready", 1)

    def skein(self, *words, code=0):
        done = subprocess.run([SKEIN, *words, "--addr", self.nodes.address(1)], capture_output=True, text=True, timeout=120)
        check(done.returncode == code, done)
        return done.stdout + done.stderr

    def write(self, name, text):
        Path(self.nodes.path(name)).write_text(text)
        return self.nodes.path(name)

    def admits(self, user, password):
        with Resp(self.nodes.port(1)) as client:
            try:
                return client.call("AUTH", user, password) == "OK"
            except RespError:
                return False

    def inside(self, users, password):
        return [user for user in users if self.admits(user, password)]


def a_sites_file(site):
    users, secret = ("anna", "bob", "carl", "dora", "open", "kept"), site.write("secret", "old\n")
    lines = [f"skein user add {user} --admin --password-file {secret}\n" for user in ("anna", "bob", "carl", "kept")]
    lines += "skein user add dora reset on +ping '>old'\n", "skein user add open nopass +ping\n"
    apply = "site", "apply", site.write("site.txt", "".join(lines))
    site.skein(*apply)
    with Resp(site.nodes.port(1)) as kept:
        kept.call("AUTH", "kept", "old")
        for flags in (), ("--dry-run",):
            expect(site.skein(*apply, *flags), "Nothing to change.\n")
        expect(kept.call("PING"), "PONG")

    own = {user: site.skein("user", "password", user).strip() for user in ("anna", "dora", "open")}
    site.skein("user", "remove", "bob")
    site.skein("call", "ACL", "SETUSER", "carl", "off")
    site.nodes.end(1)
    site.nodes.start(1)
    site.nodes.call(1, "SET", "ready", 1)
    site.write("site.txt", "".join(lines).replace("+ping", "+ping +echo"))
    said = site.skein(*apply)
    expect(site.inside(users, "old"), ["carl", "kept"])
    check(all(site.admits(*login) for login in own.items()), "the owner's passwords have not stayed")
    check(said.count("stays ended") == 4 and "user add carl" in said and "the password of bob, shown only now" in said, said)
    check(site.admits("bob", re.search(r"shown only now\W+(\w+)", said)[1]), "the password that is shown does not work")
    check(site.skein(*apply).startswith("Nothing to change.\n"), "it does not come to rest")

    site.write("secret", "new\n")
    for flags in ("--dry-run",), ():
        expect(site.skein(*apply, *flags).count("with the password that its line gives"), 4)
    expect(site.inside(users, "new"), ["anna", "bob", "carl", "kept"])
    site.write("secret", "old\n")
    site.skein(*apply, "--revive-logins")
    expect(site.inside(users, "old"), list(users))
    os.remove(secret)
    check("this line has failed" in site.skein(*apply, code=1), "a missing file is passed over")


def mosquitto_line(user, password):
    salt = os.urandom(12)
    digest = hashlib.pbkdf2_hmac("sha512", password.encode(), salt, 101)
    return f"{user}:$7$101${base64.b64encode(salt).decode()}${base64.b64encode(digest).decode()}\n"


def an_import(site):
    users = "changed", "removed", "off", "same", "edited"
    lines = [mosquitto_line(user, "old") for user in users]
    passwords = site.write("passwords", "".join(lines))
    repeat = "import", "mosquitto", site.write("mosquitto.conf", f"listener 1884\nallow_anonymous true\npassword_file {passwords}\n")
    site.skein(*repeat)
    expect(site.inside(users, "old"), list(users))
    guest, = (name.decode() for name in site.nodes.call(1, "ACL", "USERS") if name.startswith(b"mqtt-guest-"))
    own = site.skein("user", "password", "changed").strip()
    site.skein("call", "ACL", "DELUSER", "removed", guest)
    site.skein("user", "add", "off", "off", "--replace")
    site.write("passwords", "".join(lines[:-1]) + mosquitto_line("edited", "new"))
    for flags in ("--dry-run",), ():
        said = site.skein(*repeat, *flags)
        expect([user for user in (*users, guest) if f"note: {user}: " not in said], ["same"])
    expect(site.inside(users, "old"), ["same"])
    check(site.admits("changed", own) and site.admits("edited", "new"), "the latest passwords do not count")
    expect(site.nodes.call(1, "ACL", "GETUSER", guest), None)
    site.skein(*repeat, "--revive-logins")
    expect(site.inside(users, "old"), list(users[:-1]))


def main():
    for case in a_sites_file, an_import:
        with Nodes(1, ("--password-rounds", 1000)) as nodes:
            case(Site(nodes))


run(main)
