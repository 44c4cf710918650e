# all: many slow key derivations
"""A restore keeps ended what has ended since its backup, and nothing else. So does the recovery of a machine that was away."""
import glob
import json
import os
import re
import shutil
import subprocess

import mqtt
from backups import saved
from connectors import Machines
from harness import SKEIN, Resp, check, expect, free_port, run, wait_for
from nodes import fields, skein

USERS, DEVICES = ("removed", "changed", "off", "demoted", "kept"), ("door", "sold", "undone", "freezer")


def admitted(port, passwords):
    return {name for name, password in passwords.items() if mqtt.Client(port, name, login=(name, password)).code == 0}


def noted(vault, change):
    newest = max(glob.glob(f"{vault}/*.logins"))
    change()
    wait_for("a new list", lambda: max(glob.glob(f"{vault}/*.logins")) > newest)


def end_logins(site, vault):
    """First while no connector runs, and then while one does."""
    site.kill_runner(1)
    for line in ("user remove removed", "user password changed", "user add off off --replace", "user revoke kept", "device revoke meter",
                 "call ACL SETUSER demoted -@write", "device remove sold --yes", "device remove undone --yes"):
        site.skein(*line.split())
    noted(vault, lambda: site.start_runner(1))
    noted(vault, lambda: site.skein("undo"))
    noted(vault, lambda: site.skein("device", "secret", "door"))
    expect(len(glob.glob(f"{vault}/*.backup")), 1)
    wait_for("older lists go", lambda: len(glob.glob(f"{vault}/*.logins")) == 2)


def connector_password(site: Machines) -> bytes:
    password, = re.findall(rb"(?s)secret:password.{1,8}?([0-9a-f]{32})", site.call(1, "BACKUP", "CONNECTOR", "nightly"))
    return password


def reads_as_the_connectors_do(site: Machines, vault: str) -> None:
    """With the package, the node's user may not read what the connectors' user has written. Only a true root can show that."""
    passwd = site.write("passwd", "root:x:0:0::/:\nskein:x:901:901::/:\nskein-connectors:x:902:902::/:\n")
    os.chmod(passwd, 0o644)
    os.chmod(site.path(""), 0o711)
    own = shutil.copytree(site.path("drawer"), site.path("own"))
    inside = f"mount --bind {passwd} /etc/passwd; chown -R 901 {own}; chown -R 902 {vault}; chmod 700 {vault}"
    trial = f"{inside}; setpriv --reuid 901 --regid 901 --clear-groups sh -c '{SKEIN} --version && ls {own}'"
    if os.geteuid() or subprocess.run(["unshare", "-m", "sh", "-ec", trial], capture_output=True).returncode:
        return
    done = subprocess.run(["unshare", "-m", "sh", "-ec", f"{inside}; {SKEIN} recover --dir {own} --force --as skein"], capture_output=True, text=True)
    check("user removed: removed" in done.stdout and "valid again" not in done.stdout, done)
    expect(os.stat(f"{own}/identity").st_uid, 901)


def disks_take_turns() -> None:
    """A disk that was away learns what has ended meanwhile, at the connector's next look and without a new backup."""
    with Machines(1) as site:
        vault, passphrase = site.path("vault"), ("--passphrase-file", site.write("passphrase", "four plain words"))

        def swap(out: str, back: str) -> None:
            site.kill_runner(1)
            os.rename(vault, site.path(out))
            os.rename(site.path(back), vault)

        os.mkdir(vault)
        os.mkdir(site.path("second"))
        site.skein("user", "add", "leaver")
        site.skein("connector", "add", "nightly", "backup", "--to", vault, *passphrase)
        saved(site, "nightly", 1)
        swap("first", "second")
        site.start_runner(1)
        wait_for("a backup on the second disk", lambda: glob.glob(f"{vault}/*.backup"))
        noted(vault, lambda: site.skein("user", "remove", "leaver"))
        said = skein("restore", site.path("first"), "--dir", site.path("unaware"), *passphrase)
        check("shut anybody out after that" in said and "can log in: leaver" in said, said)
        swap("second", "first")
        oldest, = glob.glob(f"{vault}/*.backup")
        noted(vault, lambda: site.start_runner(1))
        said = skein("restore", oldest, "--dir", site.path("aware"), *passphrase)
        check("user leaver: removed" in said, said)


def main():
    disks_take_turns()
    port = free_port()
    with Machines(1, lambda number: ("--mqtt-port", port)) as site:
        vault, passphrase = site.path("vault"), ("--passphrase-file", site.write("passphrase", "four plain words"))
        os.mkdir(vault)
        passwords = {name: json.loads(site.skein(kind, "add", name, "--json"))["password"]
                     for kind, names in (("user", USERS), ("device", DEVICES)) for name in names}
        for rights, is_told in ("+@all", False), ("+@read", False), ("+@all -acl -config", True):
            site.call(1, "ACL", "SETUSER", "leaver", "on", "~*", "&*", *rights.split())
            expect("rules and links" in site.skein("user", "remove", "leaver"), is_told)
        site.call(1, "DEVICE", "ADD", "meter", "CERTIFICATE", "ab" * 16)
        machine = site.call(1, "NODE", "MACHINE")
        site.skein("connector", "add", "nightly", "backup", "--to", vault, *passphrase)
        saved(site, "nightly", 1)
        site.skein("user", "password", "kept", "--password-file", site.write("same", passwords["kept"]))
        site.kill(1)
        shutil.copytree(site.path(1), site.path("drawer"))
        site.boot(1)
        site.call(1, "DBSIZE")
        end_logins(site, vault)
        old_password = connector_password(site)
        site.kill_runner(1)
        site.call(1, "ACL", "SETUSER", "off", "on")  # the list still says that it is off
        site.end(1)
        said = skein("recover", "--dir", site.path(1), "--force")
        check("stay ended" not in said, said)
        check("beside the backup is from 20" in said and "other users can log in: " in said, said)  # the list may be old
        site.start(1)
        expect(site.call(1, "NODE", "MACHINE"), machine)

        def recover(*flags):
            site.end(1)
            shutil.rmtree(site.path(1))
            shutil.copytree(site.path("drawer"), site.path(1))
            said = skein("recover", "--dir", site.path(1), "--force", *flags)
            site.start(1)
            site.call(1, "DBSIZE")
            return said

        said = recover()
        check("user removed: removed" in said and "valid again" not in said, said)
        expect(admitted(port, passwords), {"kept", "undone", "freezer"})
        check("valid again" in recover("--revive-logins"), "it does not warn")
        expect(admitted(port, passwords), set(passwords))
        os.rename(vault, vault + ".away")
        said = recover()
        check("valid again" in said and "other users can log in: " + " ".join(USERS) + "\n" in said, said)
        os.rename(vault + ".away", vault)
        reads_as_the_connectors_do(site, vault)

        def restore(*flags):
            site.end(1)
            shutil.rmtree(site.path(1))
            said = skein("restore", vault, "--dir", site.path(1), *passphrase, *flags)
            site.start(1)
            site.call(1, "DBSIZE")
            return said

        said = restore()
        expect(admitted(port, passwords), {"kept", "undone", "freezer"})
        declared = site.write("site.txt", "".join(f"skein user add {name} '>{passwords[name]}'\n" for name in ("removed", "changed")))
        expect(site.skein("site", "apply", declared, "--dry-run").count("stays ended"), 2)
        check("VALID AGAIN" not in said and "user kept: its certificates" in said and "device door: its secret" in said, said)
        expect(said.count("set and ended after the backup"), 1)
        check("user demoted: off" in said and "beside the backup is from 20" in said, said)
        check("other users can log in: changed kept\n" in said, said)
        check(b"ab" * 16 not in fields(site.call(1, "DEVICE", "GET", "meter")).values(), "the certificate is back")
        check(site.call(1, "NODE", "MACHINE") != machine, "the lost machine's login counts")
        site.skein("user", "password", "changed")
        with Resp(site.port(1), 60) as client:
            old, new = client.pipeline([("AUTH", "connector:nightly", one) for one in (old_password, connector_password(site))])
        check("WRONGPASS" in str(old) and new == "OK", f"a lost card's login gets {old}, and the connector's {new}")

        check("VALID AGAIN" in restore("--revive-logins"), "it does not warn")
        expect(admitted(port, passwords), set(passwords))
        check(b"ab" * 16 in fields(site.call(1, "DEVICE", "GET", "meter")).values(), "the certificate is not back")

        os.truncate(max(glob.glob(f"{vault}/*.logins")), 50)
        said = restore()
        check("cannot be read" in said and "VALID AGAIN" in said, said)
        expect(admitted(port, passwords), {"kept", "undone", "freezer", "door"})


run(main)
