# all: many slow key derivations
"""One passphrase and one folder bring back the certificate authority, which the connector never gets. The promise `backup` knows whether
they would."""
import glob
import json
import os
import pathlib
import shutil
import struct
import unittest.mock

from backups import add_as_of_0_4, saved
from connectors import Machines
from harness import BUILD, check, expect, run, wait_for
from nodes import fields, skein
from secure import TlsResp, context, works

PASSPHRASE = "four plain words"


def wait_promise(site, state, words):
    def holds():
        one, = (one for one in json.loads(site.skein("promise", "--json")) if one["name"] == "backup")
        return one["state"] == state and words in one["text"]
    wait_for(f"the promise is {state}", holds, 90, 0.3)


def authority(site, directory):
    return [pathlib.Path(site.path(directory, "tls", name)).read_bytes() for name in ("ca.crt", "ca.key")]


def look_again(site):
    site.kill_runner(1)
    site.start_runner(1)


def joins_the_promise(site, flags):
    add_as_of_0_4(site, "nightly", *flags)
    wait_promise(site, "broken", "lock out all devices")
    site.skein("promise", "waive", "backup")
    wait_promise(site, "waived", "lacks the certificate authority")
    os.rename(site.path(1, "tls", "ca.key"), site.path("ca.key"))
    site.skein("connector", "add", "nightly", "backup", *flags, "--node", 1, "--keep", 2, "--replace")
    site.wait_state("nightly", "misses the key", lambda state: state["state"] == "no-ca" and state["success_age_ms"] is not None)
    wait_promise(site, "waived", "lacks the certificate authority")
    os.rename(site.path("ca.key"), site.path(1, "tls", "ca.key"))
    look_again(site)
    saved(site, "nightly", 3)
    wait_promise(site, "kept", "fresh")


def keeps_secrets_from_the_connector(site):
    with open(site.path(1, "connectors.login")) as file, site.client(1) as client:
        definition, = fields(client.call("CONNECTOR", "SYNC", file.readline().strip(), -1, -1, 0, ""))["definitions"]
    site.skein("backup", site.path("plain"))
    seen = definition + fields(site.call(1, "BACKUP", "AUTHORITY", "nightly"))["box"] + pathlib.Path(site.path("plain")).read_bytes()
    check(PASSPHRASE.encode() not in seen and authority(site, 1)[1].splitlines()[1] not in seen, "the connector can read a secret")
    expect(fields(site.call(1, "BACKUP", "AUTHORITY", "ab" * 32))["box"], b"")


def does_not_wait_with_a_useless_backup(site, vault, passphrase):
    for pack in glob.glob(f"{vault}/*.pack"):
        os.remove(pack)
    check(".pack is missing" in skein("restore", vault, "--check", *passphrase, code=1), "it does not say why")
    look_again(site)
    saved(site, "nightly", 4)
    skein("pki", "rotate", "--dir", site.path(1, "tls"))
    look_again(site)
    saved(site, "nightly", 5)
    for number, kind in (5, "backup"), (6, "pack"):
        for path in glob.glob(f"{vault}/*-{number:06}-*.{kind}"):
            os.truncate(path, os.path.getsize(path) - 20)
        look_again(site)
        saved(site, "nightly", number + 1)


def revives_no_old_authority(site, vault, passphrase):
    site.skein("connector", "set", "nightly", "--keep", "all")
    old, before = max(glob.glob(f"{vault}/*.backup")), authority(site, 1)
    skein("pki", "rotate", "--dir", site.path(1, "tls"))
    saved(site, "nightly", 8)  # without waiting for its hourly look
    for folder, flags, wanted in ("renewed", (), authority(site, 1)), ("revived", ("--revive-logins",), before):
        skein("restore", old, "--dir", site.path(folder), *passphrase, *flags)
        expect(authority(site, folder), wanted)
    damaged = shutil.copytree(vault, site.path("damaged"))
    newest = max(glob.glob(f"{damaged}/*.backup"))
    os.truncate(newest, os.path.getsize(newest) - 20)
    check("replace it again" in skein("restore", old.replace(vault, damaged), "--check", *passphrase), "it does not warn")


def rehearses(site, vault, passphrase):
    check("give --passphrase-file" in skein("restore", vault, "--dir", site.path(2), code=1), "it does not ask")
    check("is wrong" in skein("restore", vault, "--dir", site.path(2), "--passphrase-file", site.write("wrong", "x"), code=1), "it does not say why")
    check(not os.path.exists(site.path(2)), "a failed restore has left a directory")
    check("rehearsal" in skein("restore", vault, "--dir", site.path(2), "--rehearse", *passphrase), "it does not say so")
    site.start(2)
    expect((site.call(2, "GET", "valve"), site.call(2, "CONNECTOR", "LIST")), (b"open", []))
    site.end(2)


def certify(site: Machines, name: str) -> None:
    skein("pki", "client", name, "--dir", site.path(1, "tls"), "--out", site.path(name))


def admits(site: Machines, name: str) -> bool:
    with TlsResp(site.port(1), context(site.path(name, "ca.crt"), site.path(name, "client"))) as client:
        return bool(works(client, "PING"))


def revoke_under_a_clock_that_is_ahead(site: Machines, name: str) -> None:
    control = pathlib.Path(site.path("control"))
    control.write_bytes(struct.pack("=304xq", 3600 * 10**9).ljust(4096, b"\0"))  # the shim's wall_offset_ns
    site.end(1)
    with unittest.mock.patch.dict(os.environ, LD_PRELOAD=f"{BUILD}/nemesis-shim.so", NEMESIS_CONTROL=str(control)):
        site.start(1)
    site.call(1, "ACL", "SETUSER", name, "resetcerts")
    with control.open("r+b") as file:
        file.write(bytes(4096))


def ends_what_no_backup_has(site: Machines, vault: str) -> None:
    site.kill_runner(1)
    if os.path.exists(f"{BUILD}/nemesis-shim.so"):  # builds with sanitizers have none
        revoke_under_a_clock_that_is_ahead(site, "returner")
    for name in "newcomer", "returner":
        site.skein("user", "add", name, "--admin", "--replace")
        certify(site, name)
        site.skein("user", "revoke", name)
    lists = set(glob.glob(f"{vault}/*.logins"))
    site.start_runner(1)
    wait_for("a new list", lambda: set(glob.glob(f"{vault}/*.logins")) - lists, 60)


def outlives_a_fire(site, vault, passphrase):
    ends_what_no_backup_has(site, vault)
    before, old = authority(site, 1), max(glob.glob(f"{vault}/*.backup"))
    site.kill(1)
    shutil.rmtree(site.path(1))
    os.rename(old, old := old.rpartition("-")[0] + "-20200101T000000Z.backup")
    check("Revoked certificates" in skein("restore", vault, "--dir", site.path(1), *passphrase), "it does not say what is undone")
    expect(authority(site, 1), before)
    site.boot(1)
    saved(site, "nightly", 1)
    for name in "newcomer", "returner":
        site.skein("user", "add", name, "--admin")
        check(not admits(site, name), f"the restore has revived the certificate of {name}")
        shutil.rmtree(site.path(name))
        certify(site, name)
        check(admits(site, name), f"the next certificate of {name} is refused")
    said = skein("restore", vault, "--check", *passphrase)
    check(fields(site.call(1, "NODE", "STATUS"))["cluster"].decode() in said and "certificate authority" in said, said)
    skein("pki", "rotate", "--dir", site.path(1, "tls"))
    wait_for("the restored site saves its new CA", lambda: "-e1-000002-" in site.runner_log(1).rpartition("-e1-000001-")[2], 300)
    skein("restore", old, "--dir", site.path("again"), *passphrase)
    expect(authority(site, "again"), authority(site, 1))
    shutil.copy(site.path("plain"), f"{vault}/nightly-00000000-000001-20990101T000000Z.backup")
    check("different sites" in skein("restore", vault, "--check", *passphrase, code=1), "it has guessed")


def main():
    with Machines(1) as site:
        site.kill(1)
        skein("pki", "init", "--dir", site.path(1, "tls"))
        site.boot(1)
        site.call(1, "SET", "valve", "open")
        site.skein("user", "add", "returner", "--admin")
        site.skein("user", "remove", "returner")
        vault, passphrase = site.path("vault"), ("--passphrase-file", site.write("passphrase", PASSPHRASE))
        os.mkdir(vault)
        joins_the_promise(site, ("--to", vault, *passphrase))
        keeps_secrets_from_the_connector(site)
        does_not_wait_with_a_useless_backup(site, vault, passphrase)
        revives_no_old_authority(site, vault, passphrase)
        rehearses(site, vault, passphrase)
        outlives_a_fire(site, vault, passphrase)


run(main)
