"""A paxos space through the real daemon: commands, refusals, a dead node, a restart of all, expiry, DROP."""
import threading

from harness import Resp, RespError, check, expect, run, wait_for
from nodes import Nodes, fields

SCRIPT = """SET @s 10|INCRBY @s 5|APPEND @s x|INCR @s|OBJECT ENCODING @s|SET @s y NX|SET @s y IFEQ 15x GET|GETDEL @s|EXISTS @s
HSET @h a 1 b 2|HINCRBY @h a 4|HEXPIRE @h 5000 FIELDS 1 a|HPERSIST @h FIELDS 2 a b|HGETALL @h|GET @h|TYPE @h
RPUSH @l 3 1 2|LMOVE @l @l LEFT RIGHT|SORT @l|LPOP @l 3|TYPE @l|SADD @t a b|SREM @t a|SMEMBERS @t
ZADD @z 1 a 2 b|ZINCRBY @z 5 a|ZRANGE @z 0 -1 WITHSCORES|XADD @x 1-1 f v|XRANGE @x - +|PFADD @y a b|PFCOUNT @y
SET @e 1 EX 5000|INCR @e|PERSIST @e|TTL @e|EXPIRE @e -1|GET @e|SET @ empty|GET @|DEL @|PUBLISH @channel hello"""


def commands_mean_what_they_mean_in_raft(site):
    for i, line in enumerate(SCRIPT.replace("\n", "|").split("|")):
        with Resp(site.port(i % 3 + 1), 60) as client:
            ours, theirs = client.pipeline([line.replace("@", prefix).split() for prefix in ("p:", "r")])
        check(str(ours) == str(theirs), f"{line}: {ours!r}, not {theirs!r}")
    expect(site.pipeline(1, [("MULTI",), ("INCR", "p:m"), ("GETDEL", "p:m"), ("EXEC",)])[-1], [1, b"1"])
    token = site.call(1, "LOCK", "p:lock", 600000)
    expect([site.call(2, "LOCK", "p:lock", 600000), site.call(3, "UNLOCK", "p:lock", token)], [None, 1])
    check(site.call(2, "LOCK", "p:lock", 600000) > token, "tokens rise")


def refusals(site):
    for why, *commands in [("several keys", "MSET p:a 1 p:b 2"), ("several keys", "RENAME p:h p:g"), ("woken", "BLPOP p:l 1"),
                           ("no WATCH", "WATCH p:a"), ("65536 bytes", "SETRANGE p:a 70000 x"),
                           ("one order of all keys", "SELECT 2", "FLUSHDB"), ("leader", "SELECT 2", "EVAL return 1 a"),
                           ("several keys", "SELECT 2", "SORT t BY w*"), ("never chosen", "SPACE ALTER p READS local")]:
        with Resp(site.port(1), 60) as client:
            reply = client.pipeline([command.split() for command in commands])[-1]
        check(isinstance(reply, RespError) and why in str(reply), f"{commands}: {reply!r}")
    expect(site.call(2, "EXISTS", "p:a"), 0)


def count_together(site, numbers, before):
    seen = []

    def count(number):
        with Resp(site.port(number), 60) as client:
            seen.extend([client.call("INCR", "p:n") for _ in range(30)])
    threads = [threading.Thread(target=count, args=(number,)) for number in numbers]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    expect(sorted(seen), list(range(before + 1, before + 30 * len(numbers) + 1)))


def main():
    with Nodes(settings=["--snapshot-entries", "100", "--request-timeout", "30s", "--heartbeat-idle", "100ms"]) as site:
        site.create_space("p", "paxos")
        for number in (1, 2, 3):
            expect(site.call(number, "GET", "p:n"), None)
        commands_mean_what_they_mean_in_raft(site)
        refusals(site)
        count_together(site, (1, 2, 3), 0)
        site.end(3)
        count_together(site, (1, 2), 90)
        site.pipeline(1, [("DEL", "p:z"), ("SET", "p:new", 1)])
        site.end(1)
        site.end(2)
        site.start(2)
        site.start(3)
        expect(site.call(3, "GET", "p:n"), b"150")
        keys = site.pipeline(3, [("SELECT", 2), ("KEYS", "*")])[1]
        expect(sorted(keys), b"h lock n new t x y".split())
        site.start(1)
        with Resp(site.port(2), 60) as client:
            check("holds keys" in str(client.pipeline([("SPACE", "DROP", "p")])[0]), "DROP would lose keys")
        site.pipeline(1, [("PEXPIRE", b"p:" + key, 20) for key in keys])
        for number in (1, 2, 3):  # nobody reads them. The lock's last token stays
            wait_for("expired keys and tombstones go", lambda: fields(site.call(number, "SPACE", "INFO", "p"))["bytes"] < 200, 60)
        expect(site.call(2, "SPACE", "DROP", "p"), "OK")


if __name__ == "__main__":
    run(main)
