# all: several slow key derivations
"""skein connector set and skein link set change what they are told and nothing else. Adding again says what it has dropped."""
import json
import os
import re

from backups import saved
from connectors import Machines
from harness import check, expect, run


def settings(site, name):
    shown = json.loads(site.skein("connector", "show", name, "--json"))["settings"]
    return {key: value for key, value in shown.items() if key != "revision"}


def secret(site, name, field):
    return re.search(rb"secret:%s.([0-9a-f]{64})" % field, site.call(1, "BACKUP", "CONNECTOR", name))[1]


def backups_keep_their_keys(site):
    passphrase = site.write("passphrase", "the first")
    adding = "connector", "add", "nightly", "backup", "--to", site.path("vault"), "--passphrase-file", passphrase
    site.skein(*adding, "--keep", "all", "--every", "6h", "--node", 1)
    before, keys = settings(site, "nightly"), [secret(site, "nightly", field) for field in (b"key", b"recipient")]
    os.remove(passphrase)
    for every in "1h", "2h":
        site.skein("connector", "set", "nightly", "--every", every)
    for words, why in ((["--recipe", "ntfy"], "has no --recipe"), (["--unset", "kep"], "has no --kep"), (["--keep", 0], "--keep takes"),
                       (["--unset", "passphrase-file"], "is missing"), (["word"], "only flags"), ([], "what is to change")):
        check(why in site.skein("connector", "set", "nightly", *words, code=64), why)
    check("no such connector" in site.skein("connector", "set", "other", "--keep", 3, code=1), "it does not say why")
    expect(settings(site, "nightly"), {**before, "--every": "2h"})
    expect([secret(site, "nightly", field) for field in (b"key", b"recipient")], keys)

    site.skein("connector", "set", "nightly", "--passphrase-file", site.write("passphrase", "the second"))
    check(secret(site, "nightly", b"key") != keys[0] and b"the second" not in site.call(1, "BACKUP", "CONNECTOR", "nightly"), "the new passphrase")
    said = site.skein(*adding, "--replace")
    check(all(text in said for text in ("dropped --every 2h", "dropped --node 1", "--keep all stays")), said)
    expect(settings(site, "nightly")["--keep"], "all")
    check("dropped --keep all" in site.skein("connector", "set", "nightly", "--unset", "keep"), "it stays")


def a_space_that_was_left_out_is_saved_at_once(site):
    vault, passphrase = site.path("second-vault"), ("--passphrase-file", site.write("passphrase", "the third"))
    os.mkdir(vault)
    site.skein("connector", "add", "lean", "backup", "--to", vault, *passphrase, "--without", "default")
    site.start_runner(1)
    saved(site, "lean", 1)
    site.wait_state("lean", "rests", lambda state: state["state"] == "waiting")
    site.skein("connector", "set", "lean", "--unset", "without")
    saved(site, "lean", 2)
    site.wait_state("lean", "rests", lambda state: state["state"] == "waiting")
    expect(len([name for name in os.listdir(vault) if name.endswith(".backup")]), 2)
    site.kill_runner(1)


def receivers_keep_their_secrets(site):
    def stored():
        return re.findall(rb"(?:path|token|authority)-\d", site.call(1, "BACKUP", "CONNECTOR", "ops"))

    def login(number):
        return site.write("login", f"token=token-{number}\ncacert={site.write('ca.crt', f'authority-{number}')}\n")
    site.skein("connector", "add", "ops", "notify", "--to", f"https://{site.address(9)}/path-1", "--credentials", login(1))
    login(2)
    site.skein("connector", "set", "ops", "--severity", "critical", "--period", "5m")
    expect(settings(site, "ops")["--period"], "300")
    expect(sorted(stored()), [b"authority-1", b"path-1", b"token-1"])
    site.skein("connector", "set", "ops", "--credentials", login(2), "--to", f"https://{site.address(9)}/path-2")
    expect((sorted(stored()), settings(site, "ops")["--severity"]), ([b"authority-2", b"path-2", b"token-2"], "critical"))
    site.call(1, "ACL", "SETUSER", "narrow", "on", ">pw", "+connector")
    check("NOPERM" in site.skein("call", "BACKUP", "CONNECTOR", "ops", code=None, login={"SKEIN_USER": "narrow", "SKEIN_PASS": "pw"}), "it may read")


def other_kinds(site):
    registers = site.write("map.csv", "name,table,address,type\npower,input,3,u16\n")
    site.skein("connector", "add", "meter", "modbus", f"tcp://{site.address(9)}", "--map", registers, "--numbering", "wire")
    site.skein("connector", "add", "cloud", "uplink", "--series", "all", "--to", f"mqtt://{site.address(9)}/site")
    os.remove(registers)
    for name, stored in ("meter", "2s"), ("cloud", "2"):
        before = settings(site, name)
        site.skein("connector", "set", name, "--timeout", "2s")
        expect(settings(site, name), {**before, "--timeout": stored})
    site.skein("connector", "set", "meter", f"tcp://{site.address(8)}")
    check(f"tcp://{site.address(8)}" in settings(site, "meter").values(), "the address stays")


def links(site):
    def definition(topics):
        return json.loads(site.skein("link", "show", topics, "--json"))[0]["definition"].partition(" ")[2]

    def becomes(changes, words):
        site.skein("link", "set", "a/+", *changes)
        site.skein("link", "add", "b/+", "series", "air", *words.split())
        expect(definition("a/+"), definition("b/+"))
    rest = "gather 2s field t as temp field h"
    site.skein("link", "add", "a/+", "series", "air", *f"retention 30d {rest} describe t unit C title Air labels room".split())
    becomes(["retention", "90d"], f"retention 90d {rest} describe t unit C title Air labels room")
    becomes("series air describe t unit K time at".split(), f"retention 90d time at {rest} describe t unit K title Air labels room")
    becomes(["labels", "hall", "--unset", "retention,describe,field t"], "time at gather 2s field h labels hall")
    before = definition("a/+")
    for words in [], ["retention"], ["retention", "30"], ["unit", "K"], ["retension", "1d"], ["--unset", "leaf"], ["own", "series", "other"]:
        site.skein("link", "set", "a/+", *words, code=64)
    site.skein("link", "set", "a/+", "retention", "1d", "--dry-run")
    site.skein("link", "set", "c/+", "own", code=1)
    expect(definition("a/+"), before)
    said = site.skein("link", "add", "a/+", "series", "air", "field", "h")
    check(all(text in said for text in ("dropped", "time at", "gather 2s", "labels hall")) and "field" not in said, said)
    expect(site.skein("link", "add", "a/+", "series", "air", "field", "h"), "linked a/+\n")


def main():
    with Machines(1) as site:
        site.kill_runner(1)
        a_space_that_was_left_out_is_saved_at_once(site)
        backups_keep_their_keys(site)
        receivers_keep_their_secrets(site)
        other_kinds(site)
        links(site)


run(main)
