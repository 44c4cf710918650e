# all: three nodes with TLS
"""A login ends on every node and in every dialect, and its name does not bring it back."""
import base64
import os
import pathlib
import re
import shutil
import struct
import subprocess
import unittest.mock

from harness import BUILD, SKEIND, check, expect, run, wait_for
from logins import GuardedSite
from secure import connect, until_closed, works

NOT_AUTHORIZED = 0x87


def by_password(site, name, password):
    client = site.client(2)
    client.call("AUTH", name, password)
    return client


def a_new_password(site):
    password = site.skein("user", "add", "anna", "--admin")
    program, certified = by_password(site, "anna", password), site.client(2, site.user("anna"))
    phone = site.mqtt(2, "phone", login=("anna", password), will=("door", "open", 1, False, {}))
    door = site.mqtt(2, "door", site.path("anna/client"))
    door.subscribe("door")
    page = connect(site.http_port(2))
    page.sendall(b"GET /events HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic " + base64.b64encode(f"anna:{password}".encode()) + b"\r\n\r\n")
    check(b" 200 " in page.recv(4096), "the dashboard is refused")

    site.skein("user", "add", "anna", "--admin", "--replace")
    site.skein("call", "ACL", "SETUSER", "anna", "resetpass", ">as in Redis")
    check(works(program, "PING"), "a connection has ended without `disconnect`")

    password = site.skein("user", "password", "anna")
    expect(phone.reason(), NOT_AUTHORIZED)
    until_closed(program.socket)
    wait_for("the dashboard's stream ends", lambda: not page.recv(1 << 16))
    site.mqtt(2, "phone", login=("anna", password)).publish("door", "shut")
    expect(door.payloads(1), ["shut"])
    check(works(certified, "PING"), "a new password has ended a certificate")
    wait_for("three records", lambda: len(re.findall(r'event=logout user="anna".*its password has ended', site.audit(2))) == 3)

    site.skein("user", "add", "anna", "--admin", "off", "--replace")
    expect(door.reason(), NOT_AUTHORIZED)
    until_closed(certified.socket)


def a_reused_name(site):
    old = site.user("ben")
    site.skein("user", "remove", "anna")
    site.skein("user", "add", "ben", "--admin")
    check(site.admits(2, old), "a certificate that is older than its user is refused")
    site.skein("user", "remove", "ben")
    site.skein("user", "add", "ben", "--admin")
    check(not site.admits(2, old), "the name has revived the certificate")
    expect(site.mqtt(2, "ben", old).code, NOT_AUTHORIZED)
    new = site.user("ben")
    client = site.client(2, new)
    client.call("PING")
    site.skein("user", "revoke", "ben")
    until_closed(client.socket)
    check(not site.admits(2, new), "a revoked certificate logs in")
    site.skein("user", "revoke", "admin")
    expect(site.skein("call", "ACL", "WHOAMI"), "admin")


def a_clock_that_is_behind(site):
    control = pathlib.Path(site.path("control"))
    control.write_bytes(struct.pack("=304xq", -3600 * 10**9).ljust(4096, b"\0"))  # the shim's wall_offset_ns
    site.stop(3)
    site.start(3, environment={"LD_PRELOAD": f"{BUILD}/nemesis-shim.so", "NEMESIS_CONTROL": str(control)})
    site.skein("user", "add", "carl", "--admin")
    shutil.copytree(site.path("1/tls"), site.path("vault"), ignore=shutil.ignore_patterns("generations*"))
    site.skein("pki", "client", "carl", "--dir", site.path("vault"), "--out", site.path("carl"))  # goes by its date
    pair = site.path("carl/client")
    site.wait_log(3, "trouble=clock")
    with site.client(3, site.path("skein/client")) as node:
        check(site.admits(2, pair), "a new certificate is refused")
        wait_for("the revocation", lambda: works(node, "ACL", "SETUSER", "carl", "resetcerts"))
    check(not site.admits(2, pair), "a machine whose clock is behind has spared the certificate")


def a_clock_that_was_ahead(site):
    control = pathlib.Path(site.path("ahead"))
    control.write_bytes(struct.pack("=304xq", 3600 * 10**9).ljust(4096, b"\0"))
    for name, ending in ("dora", "revoke"), ("emil", "remove"):
        site.skein("user", "add", name, "--admin")
        os.unlink(site.path("1/tls/generations"))
        wait_for("the generations are back", lambda: os.path.exists(site.path("1/tls/generations")), 60)
        with unittest.mock.patch.dict(os.environ, LD_PRELOAD=f"{BUILD}/nemesis-shim.so", NEMESIS_CONTROL=str(control)):
            unused = site.user(name)
        site.skein("user", ending, name)
        site.skein("user", "add", name, "--admin", "--replace")
        check(not site.admits(2, unused), f"user {ending} has spared a certificate from a clock that was ahead")
        check(site.admits(2, site.user(name)), "the next certificate is refused")


def deletions_are_audited(site):
    site.skein("call", "TS.ADD", "cold", 1, 5)
    for command in "ts.del cold 0 9", "ts.remove cold", "flushall":
        site.skein("call", *command.split())
        wait_for(command, lambda: re.search(f'user="admin".*what="{command}"', site.audit(1)))


def a_token_ends_with_its_maker(site: GuardedSite) -> None:
    for ending in ("remove", "installer"), ("add", "installer", "--viewer", "--replace"):
        secret = os.urandom(16).hex()
        with by_password(site, "installer", site.skein("user", "add", "installer", "--admin")) as client:
            client.call("NODE", "TOKEN", secret)
            # The small disk keeps it from joining, and is looked at only if the token counts.
            join = ("NODE", "JOIN", secret, "nonce", "127.0.0.1:1", "DISK", 0)
            check("too small" in str(client.pipeline([join])[0]), "the token does not count at first")
        site.skein("user", *ending)
        with site.client(2) as client:
            wait_for("the token ends", lambda client=client, join=join: "token" in str(client.pipeline([join])[0]))


def a_machine_leaves(site):
    old = site.saved_login(3, "old")
    check(site.admits(2, old), "a machine's login does not count on another")
    site.stop(3)
    shutil.rmtree(site.path(3))
    token = re.search(r"--token (\S+)", site.skein("member", "replace", 3))[1]
    words = ["--dir", site.path(3), "--port", site.port(3), "--peer-port", site.peer_port(3), "--http-port", "off",
             "--join", f"127.0.0.1:{site.port(1)}", "--token", token]
    with open(site.path("3.log"), "w") as log:
        site.processes[3] = subprocess.Popen([SKEIND, *map(str, words)], stderr=log)
    site.wait_log(3, 'msg="ready"')
    wait_for("the replaced machine's login ends", lambda: not site.admits(2, old))
    new = site.saved_login(3, "new")
    client = site.client(2, new)
    client.call("PING")
    site.stop(3)
    site.skein("member", "remove", 3, "--force")
    until_closed(client.socket)
    check(not site.admits(2, new), "a removed machine's login counts")


def main():
    with GuardedSite(3) as site:
        site.found()
        for step in (a_new_password, a_reused_name, a_clock_that_is_behind, a_clock_that_was_ahead, deletions_are_audited,
                     a_token_ends_with_its_maker, a_machine_leaves):
            step(site)


run(main)
