# all: builds several clusters
"""skein backup, restore and recover, on a cluster whose members have changed."""
import glob
import itertools
import os
import random
import shutil
import signal
import threading

from harness import Resp, check, expect, run, wait_for
from nodes import Nodes, fields, skein

WRITES = [("SET", "k", "v"), ("SET", "expiring", 1, "EX", 5000), ("ZADD", "z", 1, "a"), ("HSET", "r:h", "f", "v"),
          ("SET", "big", os.urandom(300000)), ("SADD", "c:s", "a"), ("SET", "o:k", "v"), ("SERVICE", "REGISTER", "s", "COMMAND", "job"),
          ("ACL", "SETUSER", "reader", "on", ">secret", "+get", "~k")]
READS = [("GET", "k"), ("EXISTS", "expiring"), ("ZRANGE", "z", 0, -1), ("HGETALL", "r:h"), ("GET", "big"), ("SMEMBERS", "c:s"),
         ("GET", "o:k"), ("GET", "c:n"), ("GET", "o:n"), ("SERVICE", "LIST"), ("ACL", "LIST")]


def states(site, number):
    return [fields(member)["state"] for member in site.call(number, "NODE", "LIST")]


def join(site, through, *numbers):
    count = len(states(site, through)) + len(numbers)
    for number in numbers:
        secret = os.urandom(16).hex()
        site.call(through, "NODE", "TOKEN", secret)
        site.start(number, "--join", site.address(through), "--token", secret)
    wait_for("all vote", lambda: states(site, through) == [b"active"] * count, 60, 0.1)


def count_everywhere(site, numbers, before):
    for key in ("c:n", "o:n"):
        for number in numbers:
            site.call(number, "INCR", key)
        for number in numbers:
            wait_for(f"{number} has all of {key}", lambda: int(site.call(number, "GET", key)) == before + len(numbers), 60)


def check_new_cluster(site, first, others, wanted):
    """It has the data, grows, takes writes everywhere, and outlives the node that it began with."""
    expect(site.pipeline(first, READS), wanted)
    check(0 < site.call(first, "TTL", "expiring") <= 5000, "the time to live is lost")
    join(site, first, *others)
    for number in others:
        wait_for(f"{number} has the data", lambda: site.pipeline(number, READS) == wanted, 60)
    count_everywhere(site, [first, *others], 3)
    wait_for("the replicas are equal", lambda: site.scrub(first)["equal"] == 10, 60)
    site.end(first)
    site.pipeline(others[0], [("SET", "k", "new"), ("SET", "r:k", "new")])
    site.start(first)
    expect(site.call(first, "GET", "r:k"), b"new")
    for number in (first, *others):
        expect(site.end(number, signal.SIGTERM), 0)
        shutil.rmtree(site.path(number))


def back_up_under_load(site, file):
    """Two keys at opposite ends of the space are always equal. Returns what had been acknowledged before."""
    done, written = threading.Event(), [0]

    def load():
        for i in itertools.takewhile(lambda _: not done.is_set(), itertools.count(1)):
            site.call(2, "MSET", "a", i, "zz", i)
            written[0] = i
    thread = threading.Thread(target=load, daemon=True)
    thread.start()
    least = wait_for("writes", lambda: written[0])
    skein("backup", file, "--addr", site.address(4))
    done.set()
    thread.join()
    return least


def refusals(site, file):
    with open(file, "rb") as good:
        data = good.read()
    flipped = [data[:at] + bytes([data[at] ^ 1]) + data[at + 1:] for at in (0, 9, 30, random.randrange(len(data)), len(data) - 1)]
    for bad in [b"", data[:-9], data[:1000], data + b"x"] + flipped:
        with open(site.path("bad"), "wb") as out:
            out.write(bad)
        skein("restore", out.name, "--dir", site.path(5), code=1)
        check(not os.path.exists(site.path(5)), "a bad backup made a directory")
    skein("backup", file, "--space", "nothing", "--addr", site.address(2), code=1)
    skein("restore", file, "--check")
    skein("restore", file, "--check", "--space", "nothing", code=1)
    skein("recover", "--dir", site.path(2), "--force", code=75)
    site.call(2, "SPACE", "CREATE", "brief", "PREFIX", "brief:", "PROTOCOL", "raft")
    wait_for("it is open", lambda: "brief" in site.spaces(2))
    with Resp(site.port(2), 30) as reader, Resp(site.port(2), 30) as stranger:
        reader.call("BACKUP", "BEGIN", "brief")
        check("no backup" in str(stranger.pipeline([("BACKUP", "NEXT")])), "another connection read the backup")
        site.call(2, "SPACE", "DROP", "brief")
        wait_for("it is closed", lambda: "brief" not in site.spaces(2))
        check("was dropped" in str(reader.pipeline([("BACKUP", "NEXT")] * 5)), "a backup lost a space silently")


def one_space(site):
    skein("backup", site.path("part"), "--space", "r", "--addr", site.address(3))
    skein("restore", site.path("part"), "--dir", site.path(8))
    site.start(8)
    expect(site.pipeline(8, [("HGET", "r:h", "f"), ("GET", "k"), ("GET", "c:n"), ("SET", "k", 1)]), [b"v", None, None, "OK"])
    site.end(8)
    skein("restore", site.path("part"), "--dir", site.path(8), code=1)
    open(site.path(8, "restoring"), "w").close()  # as after a power cut in the middle
    site.start(8)
    expect(site.processes.pop(8).wait(60), 78)
    skein("restore", site.path("part"), "--dir", site.path(8))


def recover(site, wanted):
    site.end(3)
    site.call(2, "SET", "last", "acknowledged")  # node 4 has it, but need not know that it is committed
    site.end(2)
    skein("backup", site.path("late"), "--addr", site.address(4), code=75)
    skein("backup", site.path("late"), "--addr", site.address(4), "--stale")
    site.end(4)
    check("Nothing was recovered" in skein("recover", "--dir", site.path(4)), "no warning")
    check("NEW cluster" in skein("recover", "--dir", site.path(4), "--force"), "no warning")
    check(any("recover" in open(path).read() for path in glob.glob(site.path(4, "audit/*"))), "it was not audited")
    for number in (2, 3):  # the lost disks turn up again, and go on before they hear of the recovery
        site.start(number)
    site.call(2, "SET", "k", "of the old cluster")
    site.start(4)
    expect(site.call(4, "GET", "last"), b"acknowledged")
    check_new_cluster(site, 4, (5, 6), wanted)
    check("another cluster" in site.log(2) + site.log(3), "the old nodes were not told why they are refused")


def recover_damaged(site):
    site.end(2, signal.SIGTERM)
    with open(max(glob.glob(site.path(2, "wal/*.wal"))), "r+b") as file:
        file.seek(file.read().index(b"of the old cluster"))
        file.write(b"x")
    check("WARNING" in skein("recover", "--dir", site.path(2), "--force"), "damage was not reported")
    site.start(2)
    expect(site.pipeline(2, [("GET", "k"), ("GET", "last")]), [b"v", b"acknowledged"])
    site.end(2)
    shutil.rmtree(site.path(2, "snap"))
    shutil.rmtree(site.path(2, "wal"))
    check("WARNING" in skein("recover", "--dir", site.path(2), "--force"), "the loss was not reported")
    site.start(2)
    expect(site.pipeline(2, [("SET", "r:k", 1), ("ACL", "USERS")]), ["OK", [b"default", b"reader"]])


def main():
    with Nodes() as site:
        for name, protocol in (("r", "raft"), ("c", "crdt"), ("o", "causal")):
            site.create_space(name, protocol)
        site.pipeline(1, WRITES)
        join(site, 2, 4)
        count_everywhere(site, (1, 2, 4), 0)
        site.call(2, "NODE", "REMOVE", 1)
        expect(site.processes.pop(1).wait(60), 0)
        wanted, file = site.pipeline(4, READS), site.path("backup")
        least = back_up_under_load(site, file)
        refusals(site, file)
        one_space(site)
        skein("restore", file, "--dir", site.path(5))
        site.start(5)
        first, last = site.call(5, "MGET", "a", "zz")
        check(first == last and int(first) >= least, f"not one instant after {least}: {first} {last}")
        check_new_cluster(site, 5, (6, 7), wanted)
        recover(site, wanted)
        recover_damaged(site)


run(main)
