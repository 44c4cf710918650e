"""Transactions, scripts and functions on three nodes: across spaces, at their limits, over failovers and restarts."""
import hashlib

from harness import Playground, RespError, check, expect, run

LIBRARY = "#!lua name=mine\nredis.register_function('add', function(k, a) return redis.call('INCRBY', k[1], a[1]) end)"
COUNT = "return redis.call('INCR', KEYS[1])"


def transaction(client, *commands):
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def refused(reply, words):
    check(isinstance(reply, RespError) and words in str(reply), f"{str(reply)[:200]}, not an error with {words!r}")


def spaces(ground, client):
    ground.create_space("other", "raft", 2)
    ground.create_space("merged", "crdt", 3)
    expect(transaction(client, ("INCR", "other:n"), ("SELECT", 2), ("INCR", "n"), ("SELECT", 0)), [1, "OK", 2, "OK"])
    expect(transaction(client, ("INCR", "m"), ("SELECT", 2), ("GET", "n"), ("SELECT", 0)), [1, "OK", b"2", "OK"])
    refused(transaction(client, ("INCR", "n"), ("INCR", "merged:n")), "CROSSSPACE")
    refused(transaction(client, ("INCR", "merged:n")), "use a raft space")
    refused(client.pipeline([("WATCH", "merged:n")])[0], "use a raft space")
    refused(transaction(client, ("INCR", "n")), "EXECABORT")
    expect([client.call("GET", key) for key in ("n", "other:n", "merged:n")], [None, b"2", None])
    client.call("WATCH", "late:n")  # and then the key moves to a space that knows nothing of this watch
    ground.create_space("late", "raft", 4)
    expect(transaction(client, ("INCR", "late:n")), None)


def what_is_stopped_changes_nothing(client):
    endless = ("EVAL", "redis.call('SET', 'trace', 1) while true do end", 0)
    stopped, after = client.pipeline([endless, ("EVAL", "return redis.call('EXISTS', 'trace')", 0)])
    refused(stopped, "stopped")
    expect(after, 0)
    refused(transaction(client, ("SET", "trace", 1), endless), "EXECABORT")
    client.call("SETRANGE", "large", 2_000_000, "x")
    expect(len(transaction(client, ("GET", "large"))[0]), 2_000_001)
    expect(len(transaction(client, *[("GET", "large")] * 9)), 9)  # at its second attempt
    refused(transaction(client, ("SET", "trace", 1), *[("GET", "large")] * 40), "too many bytes read")
    refused(transaction(client, ("SET", "trace", 1), *[("COPY", "large", "copy", "REPLACE")] * 1000), "too much work")
    expect(client.call("DEL", "trace", "copy", "large"), 1)


def scripts_between_commands(client):
    expect(client.pipeline([("EVAL", COUNT, 1, "mixed"), ("INCR", "mixed")] * 50), list(range(1, 101)))
    client.call("SADD", "drawn", *range(100))
    look = ("EVAL", "return redis.call('SMEMBERS', 'drawn')", 0)
    _, popped, left = client.pipeline([look, ("SPOP", "drawn", 50), look])
    expect(sorted(map(int, popped + left)), list(range(100)))
    expect(client.call("SMEMBERS", "drawn"), left)


def failover_and_restart(ground):
    leader = ground.leader()
    one, two = (ground.client(number, 60) for number in ground.numbers if number != leader)
    with ground.client(leader, 60) as client:
        loaded = client.call("SCRIPT", "LOAD", "return 7")
        client.call("FUNCTION", "LOAD", LIBRARY)
        one.call("WATCH", "quiet")
        two.call("WATCH", "busy")
        client.pipeline([("SET", "busy", 1), ("DEL", "busy")])
    calls = [("EVALSHA", loaded, 0), ("EVALSHA", hashlib.sha1(COUNT.encode()).hexdigest(), 1, "c"), ("FCALL", "add", 1, "c", 10)]
    ground.act("kill", leader)
    expect(transaction(two, *calls), None)
    expect(transaction(one, *calls), [7, 1, 11])
    for number in ground.numbers:
        if number != leader:
            ground.act("kill", number)
    for number in ground.numbers:
        ground.act("start", number)
    ground.wait_all_serve()
    expect(transaction(ground.client(leader, 60), *calls), [7, 12, 22])


def main():
    with Playground(settings=["--request-timeout", "60s"]) as ground:
        with ground.client(ground.leader() % 3 + 1, 60) as client:
            spaces(ground, client)
            what_is_stopped_changes_nothing(client)
            scripts_between_commands(client)
        failover_and_restart(ground)


run(main)
