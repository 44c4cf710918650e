# all: four daemons, restarts, a restore, and Go's compiler
"""Ledgers through real daemons with real signatures: proofs, tiles and checkpoints as Go's sumdb packages read them, what is
refused, a node that is given another history, a backup, and the audit log's anchors."""
import base64
import glob
import os
import shutil
import signal
import subprocess

from harness import ROOT, cannot_run, check, expect, run, wait_for
from nodes import Nodes, fields, skein
from owners import MEMBERS, Owners

GOPATH = "/usr/share/gocode"
SETTINGS = ("--request-timeout", "30s", "--snapshot-entries", 100)
SIZE = 300_000 if os.environ.get("SKEIN_LONG") else 1000


def write(nodes, name, data):
    with open(nodes.path(name), "wb") as file:
        file.write(data.encode() if isinstance(data, str) else data)
    return nodes.path(name)


def read(path):
    with open(path, "rb") as file:
        return file.read()


def once(nodes, number, *commands):
    with nodes.client(number, 60) as client:
        return client.pipeline(commands)[-1]


def refused(nodes, text, *commands):
    reply = once(nodes, 1, *commands)
    check(text in str(reply), f"{commands}: {reply!r}")


def ledger(nodes, *words, code=0):
    return skein("ledger", *words, "--addr", nodes.address(1), code=code)


def append(nodes, key, first, end):
    nodes.pipeline(1, [("LEDGER.APPEND", key, *(f"reading {n}" for n in range(at, min(at + 500, end)))) for at in range(first, end, 500)])


def changes(nodes, policy, entry, proof):
    """Each changed file is refused, with what does not fit; saving it otherwise changes nothing."""
    text = read(proof).decode()
    lines = text.split("\n")
    blank = lines.index("")
    other = base64.b64encode(bytes(32)).decode()

    def changed(number, *new):
        return "\n".join([*lines[:number], *new, *lines[number + 1:]])
    for wrong, why in ((changed(1, "index 6"), "do not lead to the root"), (changed(2, other), "do not lead to the root"),
                       (changed(2), "too few hashes"), (changed(2, lines[2], other), "too many hashes"), (changed(1, "index 05"), "no index"),
                       (changed(blank + 1, "elsewhere"), "does not name"), (changed(blank + 2, "7"), "does not fit the signature"),
                       (changed(blank + 3, other), "does not fit the signature"), ("\n".join(lines[:blank + 9]), "lacks the policy's quorum"),
                       ("\n".join(lines[:blank + 5]), "no empty line"), (text[:-30], "signature"), ("", "first line")):
        found = skein("ledger", "verify", policy, entry, write(nodes, "wrong", wrong), code=1)
        check(why in found, f"{why}: {found}")
    check("do not lead" in skein("ledger", "verify", policy, write(nodes, "wrong", "reading 6"), proof, code=1), "another entry")
    check("line end" in skein("ledger", "verify", policy, write(nodes, "wrong", "reading 5\r\n"), proof, code=1), "the cause is not named")
    saved = [write(nodes, f"saved-{i}", "\ufeff" + read(path).decode().rstrip().replace("\n", "\r\n")) for i, path in enumerate((policy, proof))]
    skein("ledger", "verify", saved[0], entry, saved[1])


def evidence(nodes, key, name):
    """Returns what audit.go needs."""
    state, export, entry = nodes.path(name + ".state"), nodes.path(name), write(nodes, "entry", "reading 5")
    policy = write(nodes, name + ".policy", ledger(nodes, "policy", key))
    check(b"group members 3 node-" in read(policy), read(policy))
    check("no such ledger" in ledger(nodes, "prove", key, entry, code=1), "an absent ledger")
    append(nodes, key, 0, 300)
    expect(ledger(nodes, "watch", policy, "--state", state), "300 entries, 300 of them new\n")
    ledger(nodes, "export", key, export)
    old = shutil.copy(state, state + ".old")
    append(nodes, key, 290, SIZE)
    expect(ledger(nodes, "watch", policy, "--state", state), f"{SIZE} entries, {SIZE - 300} of them new\n")
    ledger(nodes, "export", key, export, "--policy", policy)
    proof = write(nodes, name + ".tlog-proof", ledger(nodes, "prove", key, entry))
    check(f"entry 5 of {SIZE}" in skein("ledger", "verify", policy, entry, proof), "the proof")
    check("is no entry" in ledger(nodes, "prove", key, policy, code=1), "a proof of what is not there")
    changes(nodes, policy, entry, proof)
    return [policy, entry, proof, export, old, *(digits.decode() for digits in nodes.call(2, "LEDGER.CONSISTENCY", key, 300, SIZE))]


def refusals(nodes, key):
    before, payload = nodes.call(1, "LEDGER.INFO", key), nodes.call(1, "DUMP", key)
    token = nodes.call(1, "LOCK", "lock", 600000)
    for words in (("DEL", "other", key), ("RENAME", key, "other"), ("RENAME", "lock", key), ("EXPIRE", key, 1), ("SET", key, 1),
                  ("RESTORE", key, 0, payload, "REPLACE"), ("SUNIONSTORE", key, "none"), ("IFTOKEN", "lock", token, "UNLINK", key),
                  ("EVAL", "return redis.call('DEL', ARGV[1])", 0, key)):
        refused(nodes, "names a ledger", words)
    refused(nodes, "names a ledger", ("MULTI",), ("SET", "other", 1), ("DEL", key), ("EXEC",))
    refused(nodes, "cannot be emptied", ("FLUSHDB",))
    refused(nodes, "cannot be emptied", ("IFTOKEN", "lock", token, "FLUSHDB"))
    expect(nodes.call(1, "LEDGER.INFO", key), before)
    nodes.call(1, "RESTORE", "list", 0, payload)
    expect(nodes.call(1, "LRANGE", "list", 0, -1), nodes.call(1, "LEDGER.RANGE", key, 0, -1))


def spaces(nodes):
    for name, *words in (("crdt", "crdt"), ("paxos", "paxos"), ("lagging", "primary", "OPTION", "nodes", "1,2", "replication", "async")):
        nodes.create_space(name, *words)
        refused(nodes, "a ledger needs a space", ("LEDGER.APPEND", name + ":l", "a"))
    refused(nodes, "a ledger needs a space", ("SELECT", "lagging"), ("EVAL", "return redis.call('LEDGER.APPEND', 'l', 'a')", 0))
    nodes.create_space("pair", "primary", "OPTION", "nodes", "2,3", "replication", "sync")
    append(nodes, "pair:l", 0, 9)
    check("group members 2 node-2 node-3\n" in ledger(nodes, "policy", "l", "--space", "pair"), "only copies sign")
    check("index 5" in ledger(nodes, "prove", "pair:l", nodes.path("entry")), "a proof from a primary space")
    refused(nodes, "names a ledger", ("MULTI",), ("SET", "other", 2), ("DEL", "pair:l"), ("EXEC",))
    refused(nodes, "FORCE", ("SPACE", "DROP", "pair"))


def cluster():
    with Owners(4, SETTINGS) as nodes:
        nodes.call(1, "DBSIZE")
        found = [evidence(nodes, "meters + é", "raft")]
        refusals(nodes, "meters + é")
        nodes.create()
        found.append(evidence(nodes, "l:trade", "pbft"))
        spaces(nodes)
        smaller = nodes.call(1, "LEDGER.CHECKPOINT", "l:trade", "SIZE", 7)
        expect(base64.b64decode(smaller.split()[-1])[4:12], bytes(8))
        nodes.end(MEMBERS[-1])
        for number in MEMBERS[:-1]:
            nodes.call(number, "LEDGER.INFO", "l:trade")
        check("index 5" in ledger(nodes, "prove", "l:trade", nodes.path("entry")), "three of four are enough")
        check("keys of all nodes" in ledger(nodes, "policy", "l:trade", code=69), "a weaker policy")
        if not shutil.which("go") or not os.path.isdir(f"{GOPATH}/src/golang.org/x/mod/sumdb"):
            return False
        for words in found:
            done = subprocess.run(["go", "run", "audit.go", *words], cwd=os.path.join(ROOT, "test", "proc", "ledger"), capture_output=True,
                                  text=True, timeout=240, env={**os.environ, "GOPATH": GOPATH, "GO111MODULE": "off"})
            check(done.returncode == 0, done.stdout + done.stderr)
            check(done.stdout.count("8 signatures, 0 unknown") == 3 and f"{SIZE} entries fit" in done.stdout, done.stdout)
        return True


def anchors(nodes):
    def anchor(action, code=0):
        return skein("audit", action, nodes.path(1), "--ledger", "audit", "--addr", nodes.address(1), code=code)

    def add_record(name):
        nodes.call(1, "ACL", "SETUSER", name)
        return wait_for("the record", lambda: [path for path in glob.glob(nodes.path(1, "audit", "*.log"))
                                               if f"setuser {name}".encode() in read(path) and read(path).endswith(b"\n")], 60)[0]
    path = add_record("first")
    early = read(path)
    check("no anchor" in anchor("verify", 1), "nothing is anchored yet")
    anchor("anchor")
    add_record("second")
    check("anchored as entry 1" in anchor("anchor"), "the second anchor")
    check("anchors that fit: 2" in anchor("verify"), "both are checked")
    nodes.end(1, signal.SIGTERM)
    write(nodes, path, early)
    nodes.start(1, "--signing-key", nodes.path("key"))
    nodes.call(1, "DBSIZE")
    check("was anchored, and is missing" in anchor("verify", 1), "a log that was cut short")
    for name in "other", "more", "most":
        add_record(name)
    check("not as it was anchored" in anchor("anchor", 1), "a log that was rewritten")


def alone():
    with Nodes(0, SETTINGS) as nodes:
        def start():
            nodes.start(1, "--signing-key", nodes.path("key"))
            nodes.call(1, "DBSIZE")

        def restore():
            nodes.end(1)
            shutil.rmtree(nodes.path(1))
            skein("restore", nodes.path("backup"), "--dir", nodes.path(1))
            start()
        skein("trust", "key", nodes.path("key"))
        start()
        append(nodes, "l", 0, 10)
        policy, state, signed = write(nodes, "policy", ledger(nodes, "policy", "l")), nodes.path("state"), nodes.path(1, "ledgers")
        skein("backup", "--addr", nodes.address(1), nodes.path("backup"))
        info = fields(nodes.call(1, "LEDGER.INFO", "l"))
        nodes.end(1, signal.SIGTERM)
        shutil.copytree(nodes.path(1), nodes.path("earlier"))
        start()
        append(nodes, "l", 10, 20)
        ledger(nodes, "watch", policy, "--state", state)
        ledger(nodes, "export", "l", nodes.path("export"))
        nodes.end(1)

        for name in "ledgers", "identity", "boot":  # only the data goes back, as by a lying leader's snapshot
            os.replace(nodes.path(1, name), nodes.path("earlier", name))
        shutil.rmtree(nodes.path(1))
        os.rename(nodes.path("earlier"), nodes.path(1))
        start()
        refused(nodes, "now has fewer", ("LEDGER.CHECKPOINT", "l"))
        append(nodes, "l", 50, 70)
        for size in 5, 30:
            refused(nodes, "now has other ones", ("LEDGER.CHECKPOINT", "l", "SIZE", size))
        nodes.end(1)
        write(nodes, signed, read(signed)[:-1])
        start()
        refused(nodes, "cannot tell what it has signed", ("LEDGER.CHECKPOINT", "l"))
        nodes.end(1)
        os.remove(signed)  # an owner who cheats
        os.mkdir(signed + ".part")
        start()
        refused(nodes, "cannot write down", ("LEDGER.CHECKPOINT", "l"))
        os.rmdir(signed + ".part")
        kept = read(state)
        check("the history has changed" in ledger(nodes, "watch", policy, "--state", state, code=1), "a second history")
        check(read(state) == kept and b"\n30\n" in read(state + ".conflict"), "both checkpoints are kept")
        check("does not extend" in ledger(nodes, "export", "l", nodes.path("export"), code=1), "an export is overwritten")

        restore()
        expect(fields(nodes.call(1, "LEDGER.INFO", "l")), info)
        check(nodes.call(1, "LEDGER.CHECKPOINT", "l").split()[0] != kept.split()[0], "a restored cluster has the old origin")
        anchors(nodes)


def main():
    alone()
    if not cluster():
        cannot_run("Go or golang-golang-x-mod-dev is not installed; script/bootstrap installs them")


run(main)
