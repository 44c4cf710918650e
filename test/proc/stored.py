"""Records what a release stores, for release-stored.py:  SKEIN_BUILD=ITS_BUILD python3 test/proc/stored.py COMMIT

test/golden/release-COMMIT.tar.xz gets the directories of a cluster, their signing keys, a backup, and what that release
itself answered to the questions below. Its encrypted backups, which do not compress, go to encrypted-COMMIT.tar.xz.
A recorded file is never recorded again.
"""
import glob
import lzma
import os
import signal
import socket
import subprocess
import sys
import tarfile
import time

import stored_alarms
import stored_house
import stored_site
from genesis import Keys
from harness import ROOT, SKEIND, RespError, check, run, wait_for
from nodes import Nodes, fields, skein

BASE = 11000  # Directories remember their peers' ports. These are below the ones that other tests draw.
ALONE = 9     # the node that is restored from the backup
PARTS = "snapshot", "log"  # everything is written twice: before the last snapshot, and after it
SLACK_MS = 600000  # longer than recording takes
SETTINGS = ["--log-segment-size", "64kb", "--snapshot-entries", 100, "--request-timeout", "5s", *stored_alarms.SETTINGS]
LIBRARY = "#!lua name=%s\nredis.register_function('%s_name', function() return 'stored' end)"

# Writes, and the reads that show them. @ is the keys' prefix. A protocol may refuse a row.
DATA = [
    ("SET @text old; SET @text new", "GET @text"),
    ("APPEND @longer a; APPEND @longer b", "GET @longer"),
    ("INCRBY @count 40; DECR @count", "GET @count"),
    ("INCRBYFLOAT @sum 0.1; INCRBYFLOAT @sum 0.2", "GET @sum"),
    ("SET @gone 1; DEL @gone; SET @expired 1 PX 1", "EXISTS @gone; EXISTS @expired"),
    ("SET @expiring 1 EX 3000000000; SET @dated 1; EXPIREAT @dated 5000000000", "PEXPIRETIME @expiring; PEXPIRETIME @dated"),
    ("SETBIT @bits 77 1; SETRANGE @padded 3000 end", "GET @bits; GET @padded"),
    ("SADD @set a b c 1; SREM @set b", "SMEMBERS @set"),
    ("HSET @hash a 1 b 2 c 3; HDEL @hash b; HINCRBY @hash n 5", "HGETALL @hash"),
    ("HSET @timed a 1 b 2; HEXPIREAT @timed 5000000000 FIELDS 1 a", "HPEXPIRETIME @timed FIELDS 2 a b"),
    ("RPUSH @list a b c; LPUSH @list z; RPOP @list", "LRANGE @list 0 -1"),
    ("ZADD @ranks 1.5 a -inf b 3 c; ZINCRBY @ranks 2 a", "ZRANGE @ranks 0 -1 WITHSCORES"),
    ("GEOADD @places 13.4 52.5 berlin", "GEOHASH @places berlin"),
    ("PFADD @seen a b c d", "PFCOUNT @seen"),
    ("XADD @stream 1-1 a 1; XADD @stream * b 2; XADD @stream * c 3; XDEL @stream 1-1; XGROUP CREATE @stream g 0;"
     "XREADGROUP GROUP g ann COUNT 1 STREAMS @stream >", "XRANGE @stream - +; XPENDING @stream g"),
    ("SADD @drawn a b c d e f; SPOP @drawn 2", "SMEMBERS @drawn"),
    ("SADD @large-set #; HSET @large-hash #", "SMEMBERS @large-set; HGETALL @large-hash"),
    ("RPUSH @large-list #; ZADD @large-ranks #", "LRANGE @large-list 0 -1; ZRANGE @large-ranks 0 -1 WITHSCORES"),
    ("MULTI; SET @one 1; INCR @two; EXEC", "GET @one; GET @two"),
    ("EVAL return(redis.call('SET',KEYS[1],'scripted')) 1 @script", "GET @script"),
    ("LOCK @lock 600000; DEL @lock", "EXISTS @lock"),  # one that is held would run out within a year
]


class Site(Nodes):
    """Nodes on the recorded ports. Runs on one machine take turns."""

    def __init__(self):
        super().__init__(0, SETTINGS)
        self.base, self.turn, self.recorded_at = BASE, socket.socket(), time.time()
        wait_for("the recorded ports are free", self.take_turn, 300, 0.2)

    def take_turn(self):
        try:
            self.turn.bind(("127.0.0.1", BASE))
        except OSError:
            return False
        return True

    def __exit__(self, *details):
        super().__exit__(*details)
        self.turn.close()

    def mqtt_port(self, number):
        return BASE + 20 + number

    def start(self, number, *more):
        key = self.path(f"signing-{number}.key")
        super().start(number, "--mqtt-port", self.mqtt_port(number), *more, *(["--signing-key", key] if os.path.exists(key) else []))

    def attempt(self, number, commands):
        with self.client(number, 60) as client:
            return client.pipeline(commands)

    def answers(self, number, questions):
        mode = [("READMODE", "local")] if number == ALONE else []  # the only way to read a restored pbft space
        replies = self.pipeline(number, mode + questions)[len(mode):]
        return [lasting(question, reply) for question, reply in zip(questions, replies)]

    def restore(self, name="backup", *flags):
        skein("restore", self.path(name), "--dir", self.path(ALONE), *flags)
        self.start(ALONE)
        own = fields(self.call(ALONE, "NODE", "STATUS"))["node"]
        self.call(ALONE, *f"SPACE ALTER primary OPTION nodes {own} min-copies 1 primary 0 force-primary {own}".split())

    def differences(self, number, questions, answers):
        pairs = [pair for pair in zip(questions, answers) if serves(number, "pbft:" if pair[0][0] == "TS.QUERY" else pair[0][1])]  # it asks all spaces
        found = self.answers(number, [question for question, _ in pairs])
        return [f"node {number}, {question}: {reply!r:.300}, not {wanted!r:.300}"
                for (question, wanted), reply in zip(pairs, found) if not self.same(question, reply, wanted)]

    def same(self, question, reply, wanted):
        """A space's clock may stand still while its cluster is down, which moves its deadlines by up to that time."""
        if not question[0].endswith("PEXPIRETIME"):
            return reply in (wanted, stored_house.corrected(question, wanted))
        if isinstance(wanted, list):
            return len(reply) == len(wanted) and all(self.same(question, *pair) for pair in zip(reply, wanted))
        low, high = sorted((0, (time.time() - self.recorded_at) * 1000))
        return reply == wanted or min(reply, wanted) > 1 and low - SLACK_MS <= reply - wanted <= high + SLACK_MS


def serves(number, key):
    """A node that joined later is no member of the pbft and chain spaces."""
    return number in (1, 2, 3, 4, ALONE) or not key.startswith(("pbft:", "chain:"))


def lasting(question, reply):
    """The part of a reply that a restart must not change."""
    if question[0] == "SMEMBERS":
        return sorted(reply)
    if question[0] == "HGETALL":
        return sorted(zip(reply[::2], reply[1::2]))
    if question[0].endswith("PEXPIRETIME") and question[1].startswith("paxos:"):  # it counts time left, and may count again
        return [deadline > 0 for deadline in (reply if isinstance(reply, list) else [reply])]
    if question[:2] == ["SPACE", "INFO"]:
        return [fields(reply)[name] for name in ("name", "number", "prefix", "protocol", "durability", "reads")]
    if names := (stored_alarms.LASTING | stored_house.LASTING).get(tuple(question[:2])):
        return [[one[name] for name in names] for one in map(fields, reply)]
    if question == ["NODE", "LIST"]:
        return [[member.get(name) for name in ("id", "peer_address")] for member in map(fields, reply)]
    return reply


def commands(text, prefix):
    many = " ".join(map(str, range(600)))
    return [command.split() for command in text.replace("@", prefix).replace("#", many).split(";")]


def write_data(site, prefix):
    """Returns the questions about the rows that were accepted."""
    questions = []
    for writes, reads in DATA:
        refusals = [reply for reply in site.attempt(1, commands(writes, prefix)) if isinstance(reply, RespError)]
        check(all(str(reply).startswith(("ERR", "EXECABORT")) for reply in refusals), f"{writes} in {prefix}: {refusals}")
        if refusals:
            print(f"left out of {prefix}: {refusals[0]}")
        else:
            questions += commands(reads, prefix)
    return questions


def write_system(site, name):
    """Users, functions, services, and a transaction over two spaces."""
    site.call(1, "ACL", "SETUSER", name, "on", ">secret", "+get", "+@hash", f"~{name}*", "&news")
    site.call(1, "FUNCTION", "LOAD", LIBRARY % (name, name))
    site.call(1, "SERVICE", "REGISTER", name, "COMMAND", "job")
    script = site.call(1, "SCRIPT", "LOAD", f"return '{name}'").decode()
    site.pipeline(1, commands("MULTI; SET @both 1; SET raft:@both 2; EXEC", name))
    return commands(f"FCALL @_name 0; EVALSHA {script} 0; GET @both; GET raft:@both; AUTH @ secret; GET @both; AUTH default any", name)


def change_members(site):
    def active():
        return [member["id"] for member in map(fields, site.call(1, "NODE", "LIST")) if member["state"] == b"active"]
    for number in 5, 6:
        token = os.urandom(16).hex()
        site.call(1, "NODE", "TOKEN", token)
        site.start(number, "--join", site.address(1), "--token", token)
        wait_for(f"node {number} is a member", lambda: number in active(), 60, 0.1)
    skein("member", "remove", 5, "--addr", site.address(1))
    site.processes.pop(5).wait(60)


def found(site):
    """Returns the spaces that it made."""
    founders, keys = range(1, 5), Keys(site.folder)
    peers = ",".join(f"{number}@127.0.0.1:{site.peer_port(number)}" for number in founders)
    for number in founders:
        words = [SKEIND, "init", "--dir", site.path(number), "--node", str(number), "--peers", peers, "--cluster-name", "site"]
        subprocess.run(words, check=True, stdout=subprocess.DEVNULL)
        site.start(number, "--peers", peers)
    spaces = {"raft": (), "crdt": (), "causal": (), "paxos": (), "primary": ("OPTION", "nodes", "1,2,3"),
              "pbft": keys.space("pbft", "pbft:")[2:], "chain": keys.chain("chain", "chain:")[2:], "cache": ()}
    for name, options in spaces.items():
        site.create_space(name, name, *options)
    return list(spaces)


def archive(site, name, members):
    with tarfile.open(os.path.join(ROOT, "test", "golden", f"{name}.tar.xz"), "x:xz", preset=9 | lzma.PRESET_EXTREME) as file:
        for member in sorted(members):
            file.add(site.path(member), member)


def back_up_in_packs(site, kept):
    """The other connectors go first, since they would change the answers."""
    for number in kept["nodes"]:
        site.start(number)
    for connector in site.call(1, "CONNECTOR", "LIST"):
        site.call(1, "CONNECTOR", "REMOVE", fields(connector)["name"])
    os.mkdir(site.path("packs"))
    skein("connector", "add", "nightly", "backup", "--to", site.path("packs"), "--passphrase-file", site.path("passphrase"), "-p", site.port(1))
    with stored_alarms.Runner(site, 1):
        wait_for("the manifest", lambda: glob.glob(site.path("packs", "*.backup")), 180, 0.2)


def record(commit):
    with Site() as site:
        spaces = found(site)
        prefixes = ["", *(name + ":" for name in spaces)]
        stored = [prefix for prefix in prefixes if prefix != "cache:"]
        questions = [["SPACE", "INFO", name] for name in spaces]
        for part in PARTS:
            for prefix in stored:
                questions += write_data(site, prefix + part + "-")
            questions += write_system(site, part)
            questions += stored_site.write(site, part) + stored_alarms.write(site, part) + stored_house.write(site, part)
            if part == "snapshot":
                for i in range(120):
                    site.pipeline(1, [("SET", prefix + "filler", i) for prefix in prefixes])
                change_members(site)
        questions += [["ACL", "LIST"], ["FUNCTION", "LIST", "WITHCODE"], ["SERVICE", "LIST"], *stored_alarms.WHOLE, *stored_house.WHOLE]
        of_cluster = [["NODE", "LIST"], *stored_alarms.queries("snapshot")]
        kept = {"nodes": list(site.processes), "prefixes": prefixes, "questions": questions + of_cluster, "site": True,
                "level": fields(site.call(1, "NODE", "LEVEL"))["level"]}
        kept["answers"] = site.answers(1, kept["questions"])
        for number in site.processes:
            wait_for(f"node {number} agrees", lambda: not site.differences(number, kept["questions"], kept["answers"]), 60, 0.2)
        skein("backup", site.path("backup"), "--addr", site.address(1))
        # Of one space only, since what is encrypted does not compress.
        skein("backup", site.path("encrypted"), "--space", "default", "--passphrase-file", site.path("passphrase"), "--addr", site.address(1))
        for number in kept["nodes"]:
            site.end(number, signal.SIGTERM if number % 2 else signal.SIGKILL)
        site.restore()
        kept["restored"] = site.answers(ALONE, questions)
        with open(site.path("answers"), "w") as file:
            file.write(repr(kept))
        site.end(ALONE)
        names = [name for name in os.listdir(site.folder) if not name.endswith(".log") and (not name.isdigit() or int(name) in kept["nodes"])]
        archive(site, f"release-{commit}", set(names) - {"encrypted"})
        back_up_in_packs(site, kept)
        archive(site, f"encrypted-{commit}", ["encrypted", "packs"])


if __name__ == "__main__":
    run(lambda: record(*sys.argv[1:]))
