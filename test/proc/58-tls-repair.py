# all: restores and recovers a cluster three times
"""An operator repairs a cluster that has TLS and users, by running the commands that the programs print."""
import re
import shutil
import subprocess

from harness import SKEIND, check, expect, run, wait_for
from secure import Site, skein, works

SETTINGS = ("--request-timeout", "30s", "--password-rounds", 1000)


def start(site, place, *more):
    site.start(place, *SETTINGS, *more)
    site.wait_log(place, 'msg="ready"')


def ask(site, place, *words, code=0):
    return skein(*words, "-p", site.port(place), "--cacert", site.path(f"{place}/tls/ca.crt"), "--pass", "secret", code=code)


def join(site, place, member, *more):
    words = re.search(r"skeind (.*)", ask(site, member, "member", "add"))[1].split()
    start(site, place, *words, *more)
    wait_for("it has joined", lambda: "joining" not in ask(site, member, "member", "list"), 60, 0.2)
    return words


def follow(site, place, advice):
    for command in re.findall(r"^    skein (pki .*)", advice, re.M):
        skein(*command.replace("ADDRESS", "127.0.0.1").split())
    start(site, place)
    join(site, 9, place)
    expect(ask(site, 9, "get", "k").strip(), "v")
    check("has tls/ca.key" in ask(site, place, "member", "leave", "--no-wait"), "the authority leaves unnoticed")
    expect(site.processes.pop(place).wait(60), 0)
    expect(site.stop(9), 0)
    shutil.rmtree(site.path(9))


def wait_login(site, place, *login):
    wait_for(f"{login} logs in", lambda: works(site.client(place), "AUTH", *login), 60, 0.2)


def locked_out(site):
    with site.client(2) as admin:
        admin.call("AUTH", "secret")
        admin.call("ACL", "SETUSER", "sensor", "on", ">kept")
        admin.call("ACL", "SETUSER", "default", "reset")
    expect(site.stop(2), 0)
    start(site, 2, "--requirepass", "secret")
    ask(site, 2, "get", "k", code=77)
    expect(site.stop(2), 0)
    site.refuses_to_start(2, "needs requirepass", "--reset-default-user", "yes")
    start(site, 2, "--requirepass", "secret", "--reset-default-user", "yes")
    for place in 1, 2:
        wait_login(site, place, "secret")
        wait_login(site, place, "sensor", "kept")


def main():
    with Site() as site:
        backup = site.path("backup")
        start(site, 1, "--requirepass", "secret")
        wait_login(site, 1, "secret")
        skein("status", "-p", site.port(1), code=77)
        ask(site, 1, "put", "k", "v")
        words = join(site, 2, 1)
        join(site, 3, 1, "--witness")
        locked_out(site)
        ask(site, 2, "backup", backup)
        check("witness" in ask(site, 3, "backup", backup, code=1), "a witness does not say why it has no backup")
        expect(ask(site, 1, "member", "replace", 3, "--new-number").count("--witness"), 2)
        check("skein pki node" not in site.log(2), "a warning about a good certificate")
        expect([site.stop(place) for place in (3, 2, 1)], [0, 0, 0])

        again = subprocess.run([SKEIND, "init", "--dir", site.path(2), *words], capture_output=True, text=True, timeout=60)
        check(again.returncode and "already belongs" in again.stderr, again)
        site.start(2, *words, "--advertise", "moved.example:7379")
        site.wait_log(2, "skein pki node 2 moved.example")
        site.wait_log(2, "join is ignored")
        expect(site.stop(2), 0)

        follow(site, 2, skein("recover", "--dir", site.path(2), "--force"))  # a survivor without ca.key
        follow(site, 1, skein("restore", backup, "--dir", site.path(1), "--force"))  # with another node's certificate
        follow(site, 4, skein("restore", backup, "--dir", site.path(4)))  # a new machine


run(main)
