"""A script whose keys have a space's prefix runs in that space, and sees them whole."""
from harness import Playground, RespError, check, expect, run

SET = "redis.call('SET', KEYS[1] .. ':b', ARGV[1]) return {KEYS[1], KEYS[2], redis.call('GET', 'app:a:b')}"


def main():
    # Of four nodes, a follower hears the leader's reply before it has applied the entry.
    with Playground(4) as ground, ground.client(1) as client:
        def refused(words, *command):
            [reply] = client.pipeline([command])
            check(isinstance(reply, RespError) and words in str(reply), f"{command}: {reply}")
        ground.create_space("app", "raft", 16)
        expect(client.call("EVAL", SET, 2, "app:a", "app:", "x"), [b"app:a", b"app:", b"x"])
        expect(client.call("GET", "app:a:b"), b"x")
        for number in ground.numbers:
            with ground.client(number) as other:
                name = other.call("SCRIPT", "LOAD", f"return redis.call('INCR', KEYS[1]) -- {number}")
                expect(other.call("EVALSHA", name, 1, "app:n"), 2 * number - 1)
                expect(other.pipeline([("MULTI",), ("EVALSHA", name, 1, "app:n"), ("STRLEN", "app:n"), ("EXEC",)])[-1], [2 * number, 1])
        expect(client.call("EVAL", "redis.call('RPUSH', KEYS[1], 1) return redis.call('LMPOP', 1, KEYS[1], 'LEFT')", 1, "app:l"), [b"app:l", [b"1"]])

        refused("read-only", "EVALSHA_RO", client.call("SCRIPT", "LOAD", "return redis.call('DEL', KEYS[1])"), 1, "app:n")
        refused("NOSCRIPT", "EVALSHA", "0" * 40, 1, "app:n")
        refused("CROSSSPACE", "EVAL", "return 1", 2, "app:n", "n")
        refused("another space", "EVAL", "return redis.call('DEL', KEYS[1], 'n')", 1, "app:n")
        for call in "'FLUSHDB'", "'KEYS', '*'", "'SORT', KEYS[1], 'BY', 'w*'":
            refused("name each key", "EVAL", f"return redis.call({call})", 1, "app:l")
        refused("SELECT", "FCALL", "f", 1, "app:n")
        client.call("SELECT", 16)
        expect(client.call("EVAL", "return {KEYS[1], redis.call('GET', 'n')}", 1, "n"), [b"n", b"8"])


run(main)
