# all: builds release 0.2.0
"""A cluster of release 0.2.0, with a space of each protocol and under load, is upgraded node by node, taken back, and
upgraded for good. SKEIN_OTHER names a skeind of that release, to save building it.
"""
import os
import shutil
import signal
import subprocess

from harness import SKEIN, SKEIND, RespError, check, expect, figure, run, wait_for
from mqtt import Brokers, Client
from nodes import fields, Nodes
from owners import MEMBERS, Owners
from upgrade import Cluster, build_release

RELEASE = "7235ef763178afee6d730c42de151a3a35453a59"
NEWER = ("NODE", "LEVEL", "RAISE")
PREFIXES = {"raft": "raft:", "paxos": "paxos:", "primary": "primary:", "pbft": Owners.prefix, "crdt": "crdt:", "causal": "causal:"}


def refused_while_mixed(site, old_number):
    for number in set(MEMBERS) - {old_number}:
        def refusal():
            reply = str(site.once(number, *NEWER))
            return not reply.startswith("TRYAGAIN") and reply  # until its links are up
        said = wait_for(f"node {number} decides", refusal, 60, 0.1)
        check(said.startswith("ERR") and f"node {old_number} runs an older program" in said, said)
        said = str(site.once(number, "NODE", "QUERY", old_number, "DBSIZE"))
        check(f"node {old_number} runs a program that is too old" in said, said)
        token = site.call(number, "LOCK", f"lock{number}", 600000)
        said = str(site.once(number, "IFTOKEN", f"lock{number}", token, "MQTT", "PUBLISH", "door", "open"))
        refused = "IFTOKEN takes one plain write" in said or "unknown command 'MQTT'" in said  # an old leader's answer may come first
        check(refused, f"a wrapped command passes the level: {said}")
        said = str(site.once(number, "SPACE", "CALL", "ledger", "nonce", 1, "TS.ADD", "t", 1, 1))
        check("needs cluster level 3" in said, f"a signed call passes the level: {said}")
        said = str(site.once(number, "SPACE", "CREATE", "trade", "PREFIX", "t:", "PROTOCOL", "chain"))
        check(f"node {old_number} runs an older program" in said, f"a chain space passes the level: {said}")
        said = str(site.once(number, "SPACE", "ALTER", "default", "OPTION", "compress", "no"))
        check(f"node {old_number} runs an older program" in said, f"an option passes the level: {said}")
        link, = (link for link in map(fields, fields(site.call(number, "NODE", "STATUS"))["peers"]) if link["id"] == old_number)
        check(link["compression"] == b"off" and (b"older program" in link["why_plain"] or not link["linked"]), link)
        said = str(site.once(number, "SPACE", "ALTER", "crdt", "OPTION", "commit-delay", "5ms"))
        check(f"node {old_number} runs an older program" in said, f"a space's delay passes the level: {said}")


def pbft_spaces_hold_series(site):
    site.pipeline(1, [("TS.ADD", "l:t", at, at / 10, "ON_DUPLICATE", "LAST") for at in range(300, 0, -1)])
    for number in MEMBERS:
        expect(site.call(number, "TS.RANGE", "l:t", "-", "+", "AGGREGATION", "count", 1000), [[0, "300"]])


def old_program_stays_out(site, old):
    expect(site.end(4, signal.SIGTERM), 0)
    site.start(4, program=old)
    check(site.processes.pop(4).wait(60) != 0, "the old program opened the directory")
    print(site.log(4))
    check("format version not supported" in site.log(4), "the old program does not say why")

    os.rename(site.path(4), site.path("kept"))
    site.start(4, "--node", 4, "--peers", site.peers, program=old)
    wait_for("the old program says why it is refused", lambda: "this cluster needs level 6: upgrade it" in site.log(4), 60, 0.1)
    status = [SKEIN, "status", "--addr", site.address(1)]
    wait_for("the others say so too", lambda: b"too old" in subprocess.run(status, capture_output=True, timeout=60).stdout, 60, 0.5)
    check(isinstance(site.once(4, "GET", "raft:0"), RespError), "the old program serves")
    site.end(4)
    shutil.rmtree(site.path(4))
    os.rename(site.path("kept"), site.path(4))
    site.start(4)


def no_stranger_raises_the_level(old):
    with Nodes(1, program=old) as site:
        site.call(1, "ACL", "SETUSER", "lamp", "on", ">right")
        expect(site.end(1, signal.SIGTERM), 0)
        port = Brokers.mqtt_port(site, 1)
        site.start(1, "--mqtt-port", port)
        site.call(1, "SET", "up", 1)
        expect(Client(port, "stranger", login=("lamp", "wrong")).code, 0x87)
        site.call(1, "SET", "later", 1)
        expect(fields(site.call(1, "NODE", "LEVEL"))["level"], 2)
        wait_for("a right password is accepted", lambda: Client(port, "lamp", login=("lamp", "right")).code == 0, 60, 0.1)
        expect(fields(site.call(1, "NODE", "LEVEL"))["level"], 3)


def main():
    old = os.environ.get("SKEIN_OTHER") or build_release(RELEASE)
    no_stranger_raises_the_level(old)
    with Owners(4, ["--snapshot-entries", 100, "--request-timeout", "5s"], program=old) as site:
        site.create()
        for protocol in "raft", "paxos", "crdt", "causal":
            site.create_space(protocol, protocol)
        site.create_space("primary", "primary", "OPTION", "nodes", "1,2,3")
        cluster = Cluster(site, PREFIXES)
        for number in MEMBERS:
            cluster.replace(number, SKEIND)
        cluster.check_all()
        for number in MEMBERS:
            cluster.replace(number, old)
        for number in MEMBERS[:-1]:
            cluster.replace(number, SKEIND)
        refused_while_mixed(site, MEMBERS[-1])
        cluster.check_all()
        cluster.replace(MEMBERS[-1], SKEIND)
        site.call(1, *NEWER)
        cluster.write()
        cluster.stop()
        pbft_spaces_hold_series(site)
        for protocol, writer in cluster.writers.items():
            figure(f"{protocol}:", f"{len(writer.acknowledged)} writes, the longest pause {writer.pause:.2f} s (goal: 2 s)")
        old_program_stays_out(site, old)
        cluster.check_all()


run(main)
