# all: three nodes with TLS
"""`skein ca replace` moves a running site to a new authority, and names the devices that lack it."""
import json
import pathlib
import re
import shutil
import time

import mqtt
from harness import Resp, check, expect, free_port, run, wait_for
from logins import GuardedSite


def ca(site, *words, code=0):
    said = site.skein("ca", *words, "--dir", site.path("1/tls"), "--json", code=code)
    return said if code else json.loads(said)


def files(site, name):
    return {pathlib.Path(site.path(f"{number}/tls/{name}")).read_text() for number in site.numbers}


def certify(site, folder, *flags):
    site.skein("device", "certificate", "meter", "--dir", site.path("1/tls"), "--out", site.path(folder), *flags)
    return site.path(f"{folder}/client")


def refuses_what_would_lock_a_node_out(site):
    before = files(site, "ca.crt")
    check("none of these" in site.skein("call", "NODE", "TRUST", "no certificate", code=1), "it does not say why")
    site.stop(3)
    check("node 3" in ca(site, "replace", "--now", code=1), "it does not name the node")
    expect(files(site, "ca.crt"), before)
    site.start(3)
    site.wait_log(3, 'msg="ready"')
    wait_for("the link", lambda: "down" not in site.skein("member", "list"))


def takes_addresses_and_logins_as_other_verbs_do(site):
    login = "--addr", f"127.0.0.1:{free_port()},127.0.0.1:{site.port(1)}", "--cacert", site.authorities
    for user, rights, code in ("keeper", "+@all", 0), ("nobody", "-@all", 77), ("lister", "+node|list", 77):
        site.skein("call", "ACL", "SETUSER", user, "on", "~*", "&*", rights)
        pair = site.user(user)
        wait_for("the user", lambda: code or all(site.admits(number, pair) for number in site.numbers))
        ca(site, "status", *login, "--cert", f"{pair}.crt", "--key", f"{pair}.key", code=code)


def connector_logs_in(site, password):
    with Resp(site.port(1), 60) as client:
        return client.pipeline([("AUTH", "connector:usb", password)]) == ["OK"]


def connector_password(site):
    return re.search(r"secret:password.{1,8}?([0-9a-f]{32})", site.skein("call", "BACKUP", "CONNECTOR", "usb"), re.S)[1]


def main():
    with GuardedSite(3) as site:
        site.found()
        takes_addresses_and_logins_as_other_verbs_do(site)
        refuses_what_would_lock_a_node_out(site)
        old_authority, old_login = shutil.copy(site.authorities, site.path("old.crt")), site.user("admin")
        logins = {name: (name, json.loads(site.skein("device", "add", name, "--json"))["password"]) for name in ("plain", "plug")}
        devices = [mqtt.Client(site.mqtt_port(1), "plain", login=logins["plain"]), site.mqtt(2, "plug", login=logins["plug"]),
                   site.mqtt(3, "meter", certify(site, "meter"))]
        expect([one.code for one in devices], [0, 0, 0])

        begun = ca(site, "replace")
        second = int(time.time())
        expect((begun["trusts_old"], begun["lacking"]), (True, {"meter": "certificate", "plug": "ca.crt"}))
        check(all(site.admits(number, old_login, old_authority) for number in site.numbers), "the first step locks clients out")
        wait_for("a later date for the certificate", lambda: time.time() > second + 1.1)
        devices.append(site.mqtt(3, "meter", certify(site, "next", "--renew")))
        expect(ca(site, "replace"), {**begun, "lacking": {"plug": "ca.crt"}})

        site.skein("connector", "add", "usb", "backup", "--to", site.path("usb"), "--passphrase-file", site.path("skein/login"))
        stolen = connector_password(site)
        check(connector_logs_in(site, stolen), "the connector has no login")
        ended = ca(site, "replace", "--now")
        check(not connector_logs_in(site, stolen) and connector_logs_in(site, connector_password(site)), "the connector's password stays")
        expect(site.skein("call", "ACL", "DRYRUN", "connector:usb", "BACKUP", "BEGIN"), "OK")
        expect((ended["authority"], ended["trusts_old"], ended["lacking"]["plug"]), (begun["authority"], False, "ca.crt"))
        expect([text.count("BEGIN") for text in files(site, "ca.crt")], [1])
        expect(len(files(site, "ca.key")), 1)
        for number in site.numbers:
            check(site.admits(number, site.path("skein/client"), site.path("skein/ca.crt")), "the saved login has not followed")
            check(not site.admits(number, old_login), "the old authority still counts")
        wait_for("the links", lambda: "down" not in site.skein("member", "list"))
        wait_for("the plug connects", lambda: site.mqtt(2, "plug", login=logins["plug"]).code == 0)
        check("plug" not in ca(site, "status")["lacking"], "a device that has connected is listed")
        check(ca(site, "replace", "--now")["authority"] != ended["authority"], "one command does not do it all")
        site.skein("put", "valve", "open")


run(main)
