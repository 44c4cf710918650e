# all: several slow key derivations
"""A machine that starts from an old image of its card leaves the newer backups alone, and a restore chooses by epoch and not by the clock."""
import glob
import os
import pathlib
import re
import shutil
import struct
import time
import unittest.mock

from backups import saved
from connectors import ADMIN, Machines
from harness import BUILD, Resp, check, expect, run, wait_for
from nodes import fields, skein


def backups(vault):
    return sorted(glob.glob(f"{vault}/*.backup"))


def redate(path, year):
    os.rename(path, f"{path.rpartition('-')[0]}-{year}0101T000000Z.backup")


def save_next(site, vault, number):
    site.kill_runner(1)
    redate(backups(vault)[-1], 2020)
    site.start_runner(1)
    saved(site, "nightly", number)


def takes_over_from_level_5(site, vault, passphrase):
    old = f"nightly-{fields(site.call(1, 'NODE', 'STATUS'))['cluster'].decode()[:8]}-"
    names = [f"{old}000007-20200101T000000Z.backup", f"{old}000007-0123456789abcdef-10-1.pack"]
    others = [site.write(f"vault/{old}{end}", "not a backup") for end in ("notes", "e1-notes")]
    for name in names:
        site.write(f"vault/{name}", "old")
    site.skein("connector", "add", "nightly", "backup", "--to", vault, *passphrase, "--keep", 2, "--node", 1)
    saved(site, "nightly", 8)
    site.wait_state("nightly", "rests", lambda state: state["state"] == "waiting")
    # Release 0.5.0 prunes what has a number behind its prefix.
    expect({name for name in os.listdir(vault) if re.fullmatch(old + r"\d.*\.(backup|pack)", name)}, set(names))
    save_next(site, vault, 9)
    wait_for("the old files go in their turn", lambda: not set(names) & set(os.listdir(vault)))
    check(all(map(os.path.exists, others)), "another file was deleted")


def wait_until_behind(site, vault, is_replaced=False):
    before = set(os.listdir(vault))
    site.boot(1)
    site.wait_state("nightly", "says so", lambda state: "newer than this site" in state["words"] and state["success_age_ms"] is None)
    check("newer than this site" in site.skein("connector", "test", "nightly", code=1), "the test passes")
    expect("old site" in " ".join(site.skein("promise", "list").split()), is_replaced)
    expect(set(os.listdir(vault)), before)


def write_back(site, image):
    site.kill(1)
    shutil.rmtree(site.path(1))
    shutil.copytree(image, site.path(1))


def an_old_image_changes_nothing(site, vault):
    site.kill(1)
    spring = shutil.copytree(site.path(1), site.path("spring"))
    site.boot(1)
    site.call(1, "SET", "season", "summer")
    save_next(site, vault, 10)
    write_back(site, spring)
    redate(backups(vault)[-1], 2020)
    wait_until_behind(site, vault)

    os.mkdir(site.path("other"))
    site.skein("connector", "set", "nightly", "--to", site.path("other"))
    wait_for("it saves elsewhere", lambda: backups(site.path("other")), 60)
    site.call(1, "BACKUP", "ADOPT", "nightly", 10)
    site.skein("connector", "set", "nightly", "--to", vault)
    saved(site, "nightly", 11)


def the_later_connector_comes_first(site: Machines, vault: str, passphrase: tuple[str, str]) -> None:
    site.wait_state("nightly", "rests", lambda state: state["state"] == "waiting")
    with Resp(site.port(1), 60) as reader:
        reader.call("AUTH", *ADMIN.values())
        reader.call("BACKUP", "BEGIN")
        site.skein("connector", "add", "second", "backup", "--to", vault, *passphrase, "--node", 1)

        def waits() -> bool:
            reader.call("BACKUP", "SYNC", "default")  # else the node ends this backup after a minute
            return "waits for another backup" in site.runner_log(1)
        wait_for("it waits its turn", waits, 120, 0.1)
        reader.call("BACKUP", "NEXT")
    saved(site, "second", 1)
    site.wait_state("second", "rests", lambda state: state["state"] == "waiting")
    site.skein("connector", "remove", "second")
    redate(backups(vault)[-1], 2020)
    said = skein("restore", vault, "--check", *passphrase)
    check("Taking second-" in said, said)
    os.remove(backups(vault)[-1])


def a_successor_comes_first(site, vault, passphrase):
    site.kill(1)
    abandoned = shutil.copytree(site.path(1), site.path("abandoned"))
    redate(backups(vault)[-1], 2099)
    skein("recover", "--dir", site.path(1), "--force")
    site.boot(1)
    saved(site, "nightly", 1)
    said = skein("restore", vault, "--check", *passphrase)
    check(re.search(r"Taking nightly-\w+-e2-000001-", said), said)
    write_back(site, abandoned)
    wait_until_behind(site, vault, is_replaced=True)
    site.skein("rule", "add", "prompt", "--health", "--for", "1s")
    wait_for("the alarm", lambda: re.search("critical.*old site", site.skein("alarm", "list")), 60, 0.5)


def an_old_machine_was_on_again(site: Machines, vault: str, passphrase: tuple[str, str]) -> None:
    """It has saved after the site that was restored without --succeed."""
    copy = shutil.copytree(vault, site.path("both"))
    first, = glob.glob(f"{copy}/*-e2-000001-*.backup")
    shutil.copy(first, f"{first.rpartition('-000001-')[0]}-000002-20980101T000000Z.backup")
    redate(first, 2020)
    check("side by side" in skein("restore", copy, "--check", *passphrase, code=1), "it has gone by the date")
    level5 = site.path("level5")
    os.mkdir(level5)
    for cluster, number, year in ("0000000a", 1, 2020), ("0000000b", 1, 2021), ("0000000a", 2, 2022):
        shutil.copy(max(backups(vault)), f"{level5}/nightly-{cluster}-00000{number}-{year}0101T000000Z.backup")
    check("side by side" in skein("restore", level5, "--check", *passphrase, code=1), "below level 6 it has gone by the date")


def a_restored_older_backup_goes_on(site, vault, passphrase):
    site.kill(1)
    before = backups(vault)
    shutil.rmtree(site.path(1))
    skein("restore", *glob.glob(f"{vault}/*-000010-*.backup"), "--dir", site.path(1), *passphrase)
    site.boot(1)
    expect(site.call(1, "GET", "season"), b"summer")
    site.wait_state("nightly", "saves", lambda state: state["state"] == "waiting")
    check(set(backups(vault)) > set(before), backups(vault))
    an_old_machine_was_on_again(site, vault, passphrase)
    for path in before:
        os.remove(path)


def old_data_hides_no_newer_backup(site: Machines, vault: str, passphrase: tuple[str, str]) -> None:
    """It comes from a machine that was long off, and then from an old copy of the folder."""
    site.kill(1)
    drawer, disk = shutil.copytree(site.path(1), site.path("drawer")), shutil.copytree(vault, site.path("disk"))
    site.start(1)
    site.call(1, "SET", "season", "autumn")
    for path in backups(vault):
        redate(path, 2020)
    before = set(backups(vault))
    site.start_runner(1)
    wait_for("the next backup", lambda: set(backups(vault)) - before, 300)
    site.wait_state("nightly", "rests", lambda state: state["state"] == "waiting")
    write_back(site, drawer)
    skein("recover", "--dir", site.path(1), "--force")
    wait_until_behind(site, vault)
    site.kill(1)
    skein("restore", disk, "--dir", site.path(1), "--force", *passphrase)
    wait_until_behind(site, vault)
    site.kill(1)
    skein("restore", vault, "--dir", site.path(1), "--force", *passphrase)
    site.boot(1)
    expect(site.call(1, "GET", "season"), b"autumn")
    site.wait_state("nightly", "saves", lambda state: state["state"] == "waiting")


def the_site_dates_its_backups(site: Machines, vault: str) -> None:
    """Only the date tells a restored site's backups from the former site's, and its new machine's clock may be behind."""
    control = pathlib.Path(site.path("control"))
    control.write_bytes(struct.pack("=304xq", -30 * 86400 * 10**9).ljust(4096, b"\0"))  # the shim's wall_offset_ns
    site.kill_runner(1)
    site.call(1, "ACL", "SETUSER", "connector:nightly", "-node|clock")  # as release 0.5.0 has added it
    for path in backups(vault):
        redate(path, 2020)
    before = set(backups(vault))
    today = time.strftime("%Y%m%d", time.gmtime())
    with unittest.mock.patch.dict(os.environ, LD_PRELOAD=f"{BUILD}/nemesis-shim.so", NEMESIS_CONTROL=str(control)):
        site.start_runner(1)
    (new,) = wait_for("the next backup", lambda: set(backups(vault)) - before, 300)
    check(new.rpartition("-")[2] >= today, new)


def a_corrected_clock_makes_one_due(site: Machines, vault: str) -> None:
    control = pathlib.Path(site.path("node-control"))
    control.write_bytes(bytes(4096))
    site.kill(1)
    with unittest.mock.patch.dict(os.environ, LD_PRELOAD=f"{BUILD}/nemesis-shim.so", NEMESIS_CONTROL=str(control)):
        site.start(1)
    site.start_runner(1)
    site.wait_state("nightly", "rests", lambda state: state["state"] == "waiting")
    before = set(backups(vault))
    with control.open("r+b") as file:
        file.write(struct.pack("=304xq", 2 * 86400 * 10**9))
    wait_for("the overdue backup", lambda: set(backups(vault)) - before, 300)


def main():
    with Machines(1) as site:
        vault, passphrase = site.path("vault"), ("--passphrase-file", site.write("passphrase", "four plain words"))
        takes_over_from_level_5(site, vault, passphrase)
        an_old_image_changes_nothing(site, vault)
        the_later_connector_comes_first(site, vault, passphrase)
        a_successor_comes_first(site, vault, passphrase)
        a_restored_older_backup_goes_on(site, vault, passphrase)
        old_data_hides_no_newer_backup(site, vault, passphrase)
        if os.path.exists(f"{BUILD}/nemesis-shim.so"):  # builds with sanitizers have none
            the_site_dates_its_backups(site, vault)
            a_corrected_clock_makes_one_due(site, vault)


run(main)
