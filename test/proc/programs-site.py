# needs: release libskein.so.0 libskein.a
# all: sets up a site of four machines
"""A programmer's first day on a new site: the README's program, every example, redis-py, a pbft space, and agents.

Each program has only the login that `skein user add --program` makes."""
import json
import os
import re

import redis

from bare import Namespaces, enter_namespace
from harness import ROOT, check, expect, run, wait_for
from libskein import Installed
from readme import block

MACHINES = 1, 2, 3, 4


def set_up(site):
    for number in MACHINES:
        site.switch_on(number)
        site.type(number, "sudo apt install ./skein_*.deb")
    token = re.search(r"--token (\S+)", site.type(1, "sudo skein-setup 10.0.0.1 --nodes 4"))[1]
    check("needs 4 to 7 voters" in site.type(1, "sudo skein space add early prefix early: protocol pbft", 1), "one machine is enough")
    for number in MACHINES[1:]:
        site.type(number, f"sudo skein-setup 10.0.0.{number} --join 10.0.0.1:7379 --token {token}")


def add_program(site, name, prefix):
    return {"SKEIN_USER": name, "SKEIN_PASS": site.type(1, f"sudo skein user add {name} --program '{prefix}'").strip(),
            "SKEIN_CACERT": str(site.work / "1/etc/skein/ca.crt")}


def connect(login, number=2):
    return redis.Redis(f"10.0.0.{number}", 7379, username=login["SKEIN_USER"], password=login["SKEIN_PASS"], ssl=True, ssl_ca_certs=login["SKEIN_CACERT"])


def refused(words, call, *arguments):
    try:
        found = call(*arguments)
    except redis.ResponseError as error:
        return check(words in str(error), f"{arguments}: {error}")
    check(False, f"{arguments} gives {found}")


def readme_program(site, installed):
    (site.work / "2/heating.c").write_text(block("source"))
    install, *lines = block("site").splitlines()
    check(install.startswith("sudo apt install"), install)
    in_its_place = f"set -e; export CPATH={installed.folder}/include LIBRARY_PATH={installed.folder} LD_LIBRARY_PATH={installed.folder}"
    expect(site.type(2, "\n".join([in_its_place, *lines])), "the target is 20.5\n")


def examples(site, installed):
    runs = {"count": ("door/", "10.0.0.3", "opened 1 times\n"), "setpoint": ("valve/", "10.0.0.3", "20.5\n"), "pump": ("pump", "", "the pump runs\n"),
            "machine": ("stock/", "10.0.0.3 <<<5", "command 1: 5 done\nstock 5 after 1 commands, 0 refused\n")}
    expect(sorted(f"{name}.c" for name in runs), sorted(os.listdir(f"{ROOT}/examples")))
    for name, (prefix, words, wanted) in runs.items():
        login = " ".join(f"{variable}={value}" for variable, value in add_program(site, name, prefix).items())
        expect(site.type(3, f"{login} {installed.build(f'examples/{name}.c')} {words}"), wanted)


def pipeline_and_lock(client, prefix):
    expect(client.pipeline().incr(prefix + "n").get(prefix + "n").execute(), [1, b"1"])
    with client.lock(prefix + "lock", 600) as lock:
        check(lock.extend(60) and lock.reacquire() and not client.lock(prefix + "lock").acquire(blocking=False), "the lock is not held")
    expect(client.exists(prefix + "lock"), 0)


def its_series_are_no_readings(site, client, name, prefix):
    """They would join the site's rules and totals."""
    if name == "state":  # a paxos space has no series
        return
    client.execute_command("TS.ADD", prefix + "own", 1, 1, "LABELS", "__name__", prefix + "own", "place", "cellar")
    meter = "TS.ADD", prefix + "energy", 1, 1, "LABELS", "__name__", "energy"
    for words in (meter, ("TS.ALTER", prefix + "own", *meter[4:]), ("TS.CREATE", prefix + "energy{device=a}", *meter[4:], "device", "a"),
                  ("EVAL", "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))", 1, meter[1], meter[0], *meter[2:])):
        refused("the label __name__ needs", client.execute_command, *words)
    if name == "web":
        site.type(2, "sudo skein call ACL SETUSER web +ts.ingest")
        client.execute_command(*meter)


def redis_py(site):
    site.type(1, "sudo skein space add shop prefix shop: protocol raft")
    site.type(1, "sudo skein space add bulk prefix bulk: protocol primary option nodes 3,4")
    site.type(1, "sudo skein space add state prefix state: protocol paxos")
    for name, prefix in ("shop", "shop:"), ("bulk", "bulk:"), ("state", "state:"), ("web", "we[b]?"):
        site.type(1, "sudo skein call SCRIPT FLUSH")
        wait_for("the space serves", lambda: not site.attempt(2, f"sudo skein put '{prefix}n' 0").returncode)
        client = connect(add_program(site, name, prefix))
        check(client.ping(), "no pong")
        pipeline_and_lock(client, prefix)
        expect(client.publish(prefix + "news", 1), 0)
        check("redis_version" in client.info(), "BullMQ and GLIDE would not connect")
        for line in ("SET webs 1", "GET alarms", "SCAN 0", "RANDOMKEY", "FLUSHDB", "FUNCTION FLUSH", "SCRIPT FLUSH", "PUBLISH news 1",
                     "MQTT PUBLISH a 1", "SPACE KEY"):
            refused("permissions", client.execute_command, *line.split())
        its_series_are_no_readings(site, client, name, prefix)
    narrow = connect(add_program(site, "cart", "shop:cart:"))
    narrow.rpush("shop:cart:prices", 2, 1)
    expect(narrow.sort("shop:cart:prices"), [b"1", b"2"])
    refused("permissions", narrow.execute_command, "SORT", "shop:cart:prices", "GET", "*")
    refused("permissions", narrow.execute_command, "SORT", "shop:cart:prices", "STORE", "shop:n")
    refused("ACL failure", narrow.eval, "return redis.call('GET', 'shop:n')", 1, "shop:cart:1")
    expect(narrow.eval("return {redis.acl_check_cmd('GET', KEYS[1]), redis.acl_check_cmd('GET', 'shop:n')}", 1, "shop:cart:1"), [1, None])
    for words in "''", "'a*'", "'a b'", "a --admin":
        site.type(1, f"sudo skein user add slip --program {words}", 64)


def its_file_makes_them_anew(site):
    """Signatures cover the name. So under other names they are as useless as on another site."""
    def lines():
        return re.findall(r"skein space add (?:books|pair) .*\n", site.type(1, "sudo skein site export"))

    def apply(text):
        return site.type(1, f"echo '{text}' | sudo skein site apply -")
    exported = "".join(wait_for("both are exported", lambda: found if len(found := lines()) == 2 else None))
    check("memory-max 8mb" in exported, exported)
    check("Nothing to change" in apply(exported.replace("members 2,3", "members 3,2")), exported)
    others = re.sub(r" number \d+", "", exported).replace("books", "notes").replace("pair", "duo")
    check("2 changes made" in apply(others), others)
    wait_for("it takes a write", lambda: not site.attempt(1, "sudo skein put notes:a 1").returncode)
    site.type(2, "sudo skein space remove notes force && sudo skein space remove duo force")


def pbft(site):
    def pids():
        return [site.type(number, "cat /var/lib/skein/pid") for number in MACHINES]

    def reads(number):
        return site.attempt(number, "sudo skein get books:a").stdout.strip() == "1"

    def misses_key():
        return "node/4/signing_key_missing" in site.attempt(1, "sudo skein promise").stdout
    before = pids()
    wait_for("all vote", lambda: [node["role"] for node in json.loads(site.type(1, "sudo skein member list --json"))] == ["voter"] * 4)
    check("numbers of voters" in site.type(3, "sudo skein space add books prefix books: protocol pbft option members 1,2,3,9", 1), "node 9 is taken")
    site.type(3, "sudo skein space add books prefix books: protocol pbft")
    wait_for("it takes a write", lambda: not site.attempt(1, "sudo skein put books:a 1").returncode)
    wait_for("all read it", lambda: all(map(reads, MACHINES)))
    pipeline_and_lock(connect(add_program(site, "books", "books:")), "books:")
    site.type(1, "sudo skein call LEDGER.APPEND books:log entry && sudo skein ledger policy books:log")
    expect(pids(), before)
    site.type(1, "sudo skein space add pair prefix pair: protocol chain option members 3,2 memory-max 8mb block-ms 5000")  # not a member
    its_file_makes_them_anew(site)
    site.type(4, "sudo systemctl stop skein.service && mv /var/lib/skein/signing.key /var/lib/kept.key && sudo systemctl restart skein.service")
    wait_for("the others tell of the lost key", misses_key, 90, 0.3)
    wait_for("its backup takes the space from them", lambda: not site.attempt(4, "sudo skein backup /var/lib/b.skb --without pair").returncode, 90, 0.3)
    site.type(4, "mv /var/lib/kept.key /var/lib/skein/signing.key && sudo systemctl restart skein.service")
    wait_for("a restarted member has its key", lambda: reads(4) and not misses_key())
    site.type(4, "cp -p /var/lib/skein/signing.key /etc/skein && echo signing-key = /etc/skein/signing.key >>/etc/skein/skein.conf")
    site.type(4, "sudo systemctl restart skein.service")
    wait_for("it serves with an owner's key", lambda: reads(4))
    check("only its owner signs" in site.type(4, "sudo skein space add more prefix more: protocol pbft", 1), "an owner's key signs for others")
    check(re.search(r"space add books .* signatures ", site.type(1, "sudo skein site export")), "the file has lost an owner's key")


def agents(site):
    for number in 3, 4, 3:  # it can be repeated
        site.type(number, "cd /etc/skein; printf '#!/bin/sh\\ntouch /run/ran\\nexec sleep 600\\n' >job; install job programs; echo '# mine' >>agent.env")
        site.type(number, "sudo skein-setup --agent")
    expect(site.type(3, "cd /etc/skein; stat -c %a agent.env; grep -c mine agent.env; grep -c ^SKEIN_ agent.env").split(), ["600", "2", "4"])
    site.type(3, "set -a; . /etc/skein/agent.env; skein get alarms", 77)
    site.type(1, "sudo skein service add job -- job")
    [holder, *_] = wait_for("it runs", lambda: [number for number in (3, 4) if not site.attempt(number, "test -e /run/ran").returncode], 90, 0.3)
    site.switch_off(holder)
    wait_for("the other agent takes over", lambda: not site.attempt(7 - holder, "test -e /run/ran").returncode, 90, 0.3)
    wait_for("the machine is given up", lambda: not site.attempt(1, f"sudo skein member replace {holder}").returncode, 90, 0.3)
    users = site.type(1, "sudo skein call ACL LIST")
    check(f"agent:{holder} off sanitize-payload ~" in users and f"agent:{7 - holder} on sanitize-payload #" in users, users)


def main():
    enter_namespace()
    with Namespaces() as site:
        set_up(site)
        installed = Installed(site.nas)
        readme_program(site, installed)
        examples(site, installed)
        redis_py(site)
        pbft(site)
        agents(site)


run(main)
