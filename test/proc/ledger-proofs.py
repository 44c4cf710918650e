# all: four daemons, restarts, a restore, and Go's compiler
"""Ledgers through real daemons with real signatures: proofs, tiles and checkpoints as Go's sumdb packages read them, what is
refused, a node that lies, one that is given another history, a backup, and the audit log's anchors."""
import base64
import contextlib
import glob
import os
import shutil
import signal
import socket
import subprocess
import threading

from harness import ROOT, ConnectionLost, Resp, RespError, cannot_run, check, expect, run, wait_for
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
    skein("ledger", "verify", policy, entry, write(nodes, "pasted", ("\n" + text).replace("\n", " \n    ")))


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


class Liar:
    """Stands in for a node, and passes each of its replies through `lie(words, reply)`."""

    def __init__(self, port):
        self.port, self.lie, self.listener = port, None, socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    @staticmethod
    def encode(value):
        if isinstance(value, list):
            return b"*%d\r\n" % len(value) + b"".join(map(Liar.encode, value))
        if isinstance(value, bytes):
            return b"$%d\r\n%s\r\n" % (len(value), value)
        kind = "-" if isinstance(value, RespError) else ":" if isinstance(value, int) else "+"
        return b"$-1\r\n" if value is None else f"{kind}{value}\r\n".encode()

    def serve(self):
        while True:
            caller, _ = self.listener.accept()
            with contextlib.suppress(ConnectionLost, OSError), caller, caller.makefile("rb") as lines, Resp(self.port, 60) as node:
                for head in lines:
                    words = [lines.read(int(lines.readline()[1:]) + 2)[:-2] for _ in range(int(head[1:]))]
                    caller.sendall(self.encode(self.lie(words, node.pipeline([words])[0])))

    def answer(self, command, change):
        self.lie = lambda words, reply: change(reply) if words[0] == b"LEDGER." + command.encode() else reply


def liars(nodes):
    """One liar among four, who is asked first, changes no result. Where it is alone, it is not believed."""
    key, entry, liar = "books:lies", nodes.path("entry"), Liar(nodes.port(1))
    policy, state = write(nodes, "lies.policy", ledger(nodes, "policy", key)), nodes.path("lies.state")
    everybody = "--nodes", ",".join([liar.address, *map(nodes.address, MEMBERS[1:])])
    append(nodes, key, 0, 300)
    ledger(nodes, "watch", policy, "--state", state)
    append(nodes, "books:else", 400, 410)
    elsewhere = nodes.call(1, "LEDGER.CHECKPOINT", "books:else")
    for command, change in (("INFO", lambda _: [b"size", 1 << 62]), ("INFO", lambda _: [b"size", 6]), ("CHECKPOINT", lambda _: elsewhere),
                            ("CHECKPOINT", lambda note: note[:-9] + b"AAAAAAA=\n"), ("CHECKPOINT", lambda _: [1]), ("FIND", lambda _: None),
                            ("FIND", lambda index: index + 1), ("INCLUSION", lambda path: path[::-1]), ("INCLUSION", lambda path: path * 9)):
        liar.answer(command, change)
        proof = ledger(nodes, "prove", key, entry, "--policy", policy, *everybody).split("skein ledger: ")[0]
        check("entry 5 of 300" in skein("ledger", "verify", policy, entry, write(nodes, "lies.tlog-proof", proof)), command)
    for size, change in (310, lambda path: path[::-1]), (320, lambda _: RespError("ERR no")):
        append(nodes, key, size - 10, size)
        liar.answer("CONSISTENCY", change)
        check(f"{size} entries, 10 of them new" in ledger(nodes, "watch", policy, "--state", state, *everybody), "a false alarm")
    liar.answer("RANGE", lambda entries: entries[::-1])
    ledger(nodes, "export", key, nodes.path("lies"), "--policy", policy, *everybody)
    check(read(nodes.path("lies", "tile", "entries", "000")).startswith(b"\0\x09reading 0"), "a false tile has stayed")
    check("do not lead to the signed root" in ledger(nodes, "export", key, nodes.path("alone"), "--nodes", liar.address, code=1), "false entries")
    check(not os.path.exists(nodes.path("alone", "checkpoint")), "a checkpoint over false entries")
    liar.answer("INCLUSION", lambda path: path[::-1])
    check("its proof is false" in ledger(nodes, "prove", key, entry, "--nodes", liar.address, code=1), "a false proof")
    keys = nodes.call(1, "LEDGER.KEYS", "books:else")
    liar.answer("KEYS", lambda _: keys)
    check("different ledgers" in ledger(nodes, "policy", key, *everybody, code=1), "a policy that accepts another ledger's proofs")


def refusals(nodes, key):
    before, payload = nodes.call(1, "LEDGER.INFO", key), nodes.call(1, "DUMP", key)
    token, select, name = nodes.call(1, "LOCK", "books:lock", 600000), ("SELECT", "books"), key.removeprefix("books:")
    for words in (("DEL", "other", name), ("RENAME", name, "other"), ("RENAME", "lock", name), ("EXPIRE", name, 1), ("SET", name, 1),
                  ("RESTORE", name, 0, payload, "REPLACE"), ("SUNIONSTORE", name, "none"), ("IFTOKEN", "lock", token, "UNLINK", name),
                  ("EVAL", "return redis.call('DEL', ARGV[1])", 0, name)):
        refused(nodes, "names a ledger", select, words)
    refused(nodes, "names a ledger", ("MULTI",), ("SET", "books:other", 1), ("DEL", key), ("EXEC",))
    refused(nodes, "cannot be emptied", select, ("FLUSHDB",))
    refused(nodes, "cannot be emptied", select, ("IFTOKEN", "lock", token, "FLUSHDB"))
    expect(nodes.call(1, "LEDGER.INFO", key), before)
    nodes.call(1, "RESTORE", "list", 0, payload)
    expect(nodes.call(1, "LRANGE", "list", 0, -1), nodes.call(1, "LEDGER.RANGE", key, 0, -1))


def spaces(nodes):
    for commands in ([("LEDGER.APPEND", "book:l", "a")], [("EVAL", "return redis.call('LEDGER.APPEND', 'book:l', 'a')", 0)],
                     [("MULTI",), ("SET", "books:other", 1), ("LEDGER.APPEND", "book:l", "a"), ("EXEC",)]):
        refused(nodes, "is in the default space", *commands)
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
        nodes.create_space("books", "raft")
        found = [evidence(nodes, "books:meters + é", "raft")]
        refusals(nodes, "books:meters + é")
        liars(nodes)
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
        return skein("audit", action, nodes.path(1), "--ledger", "b:audit", "--addr", nodes.address(1), code=code)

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
    nodes.call(1, "EXISTS", "b:audit")
    check("was anchored, and is missing" in anchor("verify", 1), "a log that was cut short")
    for name in "other", "more", "most":
        add_record(name)
    check("not as it was anchored" in anchor("anchor", 1), "a log that was rewritten")


def alone():
    with Nodes(0, SETTINGS) as nodes:
        def start():
            nodes.start(1, "--signing-key", nodes.path("key"))
            nodes.call(1, "EXISTS", "b:l")

        def restore():
            nodes.end(1)
            shutil.rmtree(nodes.path(1))
            skein("restore", nodes.path("backup"), "--dir", nodes.path(1))
            start()
        skein("trust", "key", nodes.path("key"))
        start()
        nodes.create_space("b", "raft")
        append(nodes, "b:l", 0, 10)
        policy, state, signed = write(nodes, "policy", ledger(nodes, "policy", "b:l")), nodes.path("state"), nodes.path(1, "ledgers")
        skein("backup", "--addr", nodes.address(1), nodes.path("backup"))
        info = fields(nodes.call(1, "LEDGER.INFO", "b:l"))
        nodes.end(1, signal.SIGTERM)
        shutil.copytree(nodes.path(1), nodes.path("earlier"))
        start()
        append(nodes, "b:l", 10, 20)
        ledger(nodes, "watch", policy, "--state", state)
        ledger(nodes, "export", "b:l", nodes.path("export"))
        os.unlink(signed)
        wait_for("a deleted file is put back", lambda: os.path.exists(signed), 60)
        nodes.end(1)

        for name in "ledgers", "identity", "boot":  # only the data goes back, as by a lying leader's snapshot
            os.replace(nodes.path(1, name), nodes.path("earlier", name))
        shutil.rmtree(nodes.path(1))
        os.rename(nodes.path("earlier"), nodes.path(1))
        start()
        refused(nodes, "now has fewer", ("LEDGER.CHECKPOINT", "b:l"))
        append(nodes, "b:l", 50, 70)
        for size in 5, 30:
            refused(nodes, "now has other ones", ("LEDGER.CHECKPOINT", "b:l", "SIZE", size))
        nodes.end(1)
        write(nodes, signed, read(signed)[:-1])
        start()
        refused(nodes, "cannot tell what it has signed", ("LEDGER.CHECKPOINT", "b:l"))
        nodes.end(1)
        os.remove(signed)  # an owner who cheats
        os.mkdir(signed + ".part")
        start()
        refused(nodes, "cannot write down", ("LEDGER.CHECKPOINT", "b:l"))
        os.rmdir(signed + ".part")
        kept = read(state)
        check("the history has changed" in ledger(nodes, "watch", policy, "--state", state, code=1), "a second history")
        check(read(state) == kept and b"\n30\n" in read(state + ".conflict"), "both checkpoints are kept")
        check("does not extend" in ledger(nodes, "export", "b:l", nodes.path("export"), code=1), "an export is overwritten")

        restore()
        expect(fields(nodes.call(1, "LEDGER.INFO", "b:l")), info)
        check(nodes.call(1, "LEDGER.CHECKPOINT", "b:l").split()[0] != kept.split()[0], "a restored cluster has the old origin")
        anchors(nodes)


def main():
    alone()
    if not cluster():
        cannot_run("Go or golang-golang-x-mod-dev is not installed; script/bootstrap installs them")


run(main)
