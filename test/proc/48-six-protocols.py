# all: four daemons with a space of each protocol
"""What the manual says of where commands work is true, and the verbs of skein work with all protocols in one cluster."""
import json
import pathlib
import subprocess
import sys

from harness import ROOT, SKEIN, Resp, check, expect, run, wait_for
from nodes import fields, skein
from owners import Owners

sys.path.append(str(ROOT))
from tools.manual import commands  # noqa: E402

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "programming" / "spaces.md"
EXAMPLES = {  # by the first word of the row
    "strings": ["SET s 1", "INCR n", "SADD set a", "HSET h a b", "EXPIRE s 1000"],
    "lists": ["RPUSH l a", "ZADD z 1 a", "XADD x * a b", "PFADD p a", "HEXPIRE h 1000 FIELDS 1 a"],
    "conditional": ["SET s 1 NX", "LOCK k 100"],
    "MSET": ["MSET a 1 b 2", "SET a 1; RENAME a b"],
    "MULTI": ["MULTI; INCR n; INCR m; EXEC"],
    "transactions": ["MULTI; INCR n; SELECT 1; INCR n; EXEC"],
    "WATCH": ["WATCH s"],
    "scripts": ["EVAL return(redis.call('get','s')) 0"],
    "blocking": ["BLPOP empty 0.01", "FEED START; XREAD STREAMS __feed__ 0"],
    "pub/sub": ["PUBLISH c m"],
}
EXCEPTIONS = {"streams": "XADD", "locks": "LOCK", "MSET": "MSET"}  # by the last word of a cell


def accepts(nodes, space, example):
    number = fields(nodes.call(1, "SPACE", "INFO", space))["number"]

    def verdict():
        with Resp(nodes.port(1), 60) as client:
            replies = client.pipeline([("SELECT", number), *map(str.split, example.split(";"))])
        errors = [str(reply) for reply in replies if isinstance(reply, Exception)]
        return "yes" if not errors else errors[0].startswith(("ERR", "CROSSSPACE")) and "no"
    return wait_for(f"{example} in {space}", verdict, 60, 0.05)


def table(nodes):
    section = PAGE.read_text().replace("`", "").split("## What works where")[1].split("\n## ")[0]
    head, *rows = [[cell.replace(",", "").split() for cell in line.split("|")[1:-1]] for line in section.splitlines() if line.startswith("| ")]
    expect([row[0][0] for row in rows], list(EXAMPLES))
    for row in rows:
        for protocols, cell in zip(head[1:], row[1:]):
            for protocol in protocols:
                for example in EXAMPLES[row[0][0]]:
                    found = accepts(nodes, "ledger" if protocol == "pbft" else protocol, example)
                    excepted = "except" in cell and example.startswith(EXCEPTIONS[cell[-1]])
                    check((found == cell[0]) != excepted, f"{example} in a {protocol} space: {found}, but the page says {cell}")


def shortest(command, syntax):
    """The shortest request of a command, with as many different keys as it names."""
    words, values = commands.required(syntax), {"timeout": "0.01"}
    keys = "key", "newkey", "source", "destination"
    return command.name.split() + [f"k{i}" if word in keys else word if word.isupper() else values.get(word, "1") for i, word in enumerate(words)]


def reference(nodes):
    """A space refuses a command as such exactly if the reference leaves that space out."""
    known = commands.commands()
    syntax = commands.syntaxes(known)
    wrong = []
    for protocol in "pbft", "paxos", "crdt", "cache":
        number = fields(nodes.call(1, "SPACE", "INFO", "ledger" if protocol == "pbft" else protocol))["number"]
        with Resp(nodes.port(1), 60) as client:
            client.call("SELECT", number)
            for command in known:
                listed = commands.spaces(command, syntax[command.name])
                words = shortest(command, syntax[command.name])
                # FLUSHALL is about all spaces. Where there can be no scripts, it does not matter whether they can be flushed.
                if listed == "–" or command.name == "FLUSHALL" or command.family == "scripting" and not command.keyed:
                    continue
                reply, = client.pipeline([words])
                refused = isinstance(reply, Exception) and "space" in str(reply)
                if refused == (protocol in listed):
                    wrong.append(f"{protocol}: {' '.join(words)}: {str(reply)[:150]}")
    check(not wrong, "\n".join(wrong))


def arguments(nodes):
    for protocol in map(fields, nodes.call(1, "SPACE", "PROTOCOLS")):
        check(protocol["name"].decode() in skein("help", "space"), f"skein help space lacks {protocol['name']}")
    said = skein("space", *"create x prefix x: protocol primary nodes 1,2".split(), "-p", nodes.port(1), code=1)
    check("'nodes'" in said and "OPTION" in said, said)
    check("-5" in skein("space", "route", "-5", "-p", nodes.port(1)), "a negative number is taken for a flag")


def locks(nodes):
    for name in "paxos:job", "elsewhere:job":  # node 1 refuses LOCK ... WAIT for both
        nodes.call(1, "LOCK", name, 600000)
        words = ("lock", name, "--ttl", 600, "-p", nodes.port(1))
        skein(*words, "--wait", 1, "--", "true", code=75)
        nodes.call(1, "PEXPIRE", name, 200)
        check("ran" in skein(*words, "--", "echo", "ran"), name)
    skein("lock", "crdt:job", "-p", nodes.port(1), "--", "true", code=1)


def leaders(nodes):
    def moved(to):
        done = subprocess.run([SKEIN, "leader", "move", str(to), "--json", "-p", str(nodes.port(1))], capture_output=True, timeout=120)
        return {space["name"] for space in json.loads(done.stdout)["spaces"] if space["leader"] == to} if done.returncode == 0 else set()
    for to, spaces in (4, {"default", "raft"}), (2, {"default", "raft", "primary", "elsewhere"}):
        wait_for(f"node {to} leads {spaces}", lambda: moved(to) >= spaces, 60, 0.2)
    check("has no copy" in skein("leader", "move", 4, "primary", "-p", nodes.port(1), code=1), "the reason")


def troubles(nodes):
    def warned():
        return any(b"voter_absent" in nodes.call(number, "INFO", "skein") for number in nodes.processes)
    wait_for("no node misses a copy", lambda: not warned(), 60, 0.2)
    nodes.end(3)
    wait_for("the lost copy is reported", lambda: nodes.call(1, "INCR", "elsewhere:n") and warned(), 60, 0.2)


def main():
    with Owners(4) as nodes:
        nodes.create()
        for protocol in "raft", "paxos", "crdt", "causal", "cache":
            nodes.create_space(protocol, protocol)
        nodes.create_space("primary", "primary", "OPTION", "nodes", "1,2")
        nodes.create_space("elsewhere", "primary", "OPTION", "nodes", "3,2", "min-copies", 1)
        for part in table, reference, arguments, locks, leaders, troubles:
            part(nodes)


run(main)
