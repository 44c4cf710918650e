# all: its large values take some seconds
"""DUMP, RESTORE, skein import and skein export against a real Redis. Contents are compared here, by ordinary reads."""
import os
import random
import re
import subprocess
import tempfile

from harness import check, Playground, RespError, run, SKEIN
from redis_server import RedisServer

LARGE = 17000  # more elements than DUMP and RESTORE take
DAY_MS = 86400000
NUMBERS = [sign * (1 << bits) + step for sign in (1, -1) for bits in (0, 7, 12, 15, 23, 31, 62) for step in (-1, 0)]
TEXTS = [b"", b"007", b"\0\r\n\xff"] + [b"x" * size for size in (63, 64, 125, 126, 4095, 4096, 16377, 16378, 16379)]
# Redis 7 and 8 cannot read each other's listpacks with this size, and we write streams as Redis 7 does (docs/programming/from-redis.md).
STREAM_TEXTS = [text for text in TEXTS if len(text) != 16378] * 2


def flat(pairs):
    return [word for pair in pairs for word in pair]


def send(client, commands):
    errors = [reply for reply in client.pipeline(commands) if isinstance(reply, RespError)]
    check(not errors, f"{errors[:3]}")


def stream(key, count):
    commands = [("XADD", key, f"{1 + i // 3 * 1000}-{i % 3}", "a" if i % 5 else i, i) for i in range(count)]
    return commands + [
        ("XGROUP", "CREATE", key, "busy", 0), ("XGROUP", "CREATE", key, "idle", "$"), ("XGROUP", "CREATECONSUMER", key, "busy", "new"),
        ("XREADGROUP", "GROUP", "busy", "a", "COUNT", 5, "STREAMS", key, ">"),
        ("XREADGROUP", "GROUP", "busy", "b", "COUNT", count - 10, "STREAMS", key, ">"),
        ("XCLAIM", key, "busy", "b", 0, "1-1"), ("XDEL", key, "1-2")]


def fill(redis):
    commands = [("SET", f"plain:{i}", value) for i, value in enumerate(NUMBERS + TEXTS)]
    for size, words in (("numbers", NUMBERS), ("short", [1, 2]), ("small", NUMBERS + TEXTS[:5]), ("texts", TEXTS)):
        scores = ["inf", "-inf", 0.1, -1e300, 5e-300] + NUMBERS
        commands += [("RPUSH", f"list:{size}", *words), ("SADD", f"plain:set:{size}", *words),
                     ("HSET", f"plain:hash:{size}", *flat(zip(words, reversed(words)))), ("ZADD", f"zset:{size}", *flat(zip(scores, words)))]
    names = [f"{i:060}" for i in range(LARGE)]
    commands += [("RPUSH", "large:list", *names), ("SADD", "large:set", *names), ("HSET", "large:hash", *flat(enumerate(names))),
                 ("ZADD", "large:zset", *flat((i / 7, name) for i, name in enumerate(names))),
                 ("SET", "random", random.randbytes(1100000)), ("SET", b"\0 \xff", 1), ("SET", "", 1), ("PFADD", "hll", 1, 2),
                 ("XGROUP", "CREATE", "stream:empty", "g", "$", "MKSTREAM"), ("XADD", "stream:texts", "*", *STREAM_TEXTS)]
    commands += stream("stream:small", 250) + stream("large:stream", LARGE // 2)
    commands += [("PEXPIRE", key, 3 * DAY_MS) for key in ("plain:0", "plain:set:small", "large:list")]
    if redis.has("hpexpire"):
        commands += [("HSET", "timed", 1, 1, 2, 2, 3, 3)]
        commands += [("HPEXPIRE", key, i * DAY_MS, "FIELDS", 1, i) for key in ("timed", "large:hash") for i in (1, 2)]
    send(redis.client, commands)


def as_map(words):
    return dict(zip(words[::2], words[1::2]))


def in_days(ms):
    return round(ms / DAY_MS) if ms > 0 else ms


def content(client, key):
    kind = client.call("TYPE", key)
    if kind == "stream":
        info = as_map(client.call("XINFO", "STREAM", key))
        value = [client.call("XRANGE", key, "-", "+"), info[b"last-generated-id"], info[b"max-deleted-entry-id"], info[b"entries-added"]]
        for group in map(as_map, client.call("XINFO", "GROUPS", key)):
            value += [group[name] for name in (b"name", b"consumers", b"last-delivered-id", b"entries-read")]
            value += [(id, consumer, in_days(idle), count)
                      for id, consumer, idle, count in client.call("XPENDING", key, group[b"name"], "-", "+", LARGE // 2)]
    elif kind == "hash":
        deadlines = client.pipeline([("HPTTL", key, "FIELDS", 3, 1, 2, 3)])[0]
        value = as_map(client.call("HGETALL", key)), [] if isinstance(deadlines, RespError) else [in_days(ms) for ms in deadlines if ms > 0]
    elif kind == "zset":
        value = [(name, float(score)) for name, score in as_map(client.call("ZRANGE", key, 0, -1, "WITHSCORES")).items()]
    elif kind == "set":
        value = set(client.call("SMEMBERS", key))
    else:
        value = client.call("LRANGE", key, 0, -1) if kind == "list" else client.call("GET", key)
    return kind, in_days(client.call("PTTL", key)), value


def expect(client, wanted, what):
    for key, value in wanted.items():
        found = content(client, key)
        check(found == value, f"{what}: {key} is {str(found)[:300]}, not {str(value)[:300]}")


def skein(ours, *words, code=0, says=""):
    done = subprocess.run([SKEIN, *map(str, words), "-p", str(ours.port)], capture_output=True, text=True, timeout=300)
    output = done.stdout + done.stderr
    check(done.returncode == code and says in output, f"skein {words}: exit code {done.returncode}: {output}")
    return output


def payloads_go_both_ways(ours, redis, wanted):
    for key, value in wanted.items():
        reply = ours.pipeline([("RESTORE", key, max(value[1], 0) * DAY_MS, redis.client.call("DUMP", key))])[0]
        expect(ours, {key: value}, "RESTORE here")
        payload = ours.call("DUMP", key)
        if reads_version(redis, payload[-10]):
            redis.client.call("RESTORE", "back", max(value[1], 0) * DAY_MS, payload, "REPLACE")
            expect(redis.client, {"back": value}, f"RESTORE of {key} in Redis")
    redis.client.call("DEL", "back")
    ours.call("FLUSHDB")


def reads_version(redis, version):
    own = redis.client.call("DUMP", "hll")[-10]
    return version <= (11 if own >= 80 else own)  # Valkey's own versions begin at 80


def differences_are_found(ours, url):
    changes = [("DEL", "plain:1"), ("PERSIST", "plain:0"), ("LMOVE", "list:small", "list:small", "LEFT", "RIGHT"),
               ("ZADD", "zset:short", 0, 1), ("XACK", "stream:small", "busy", "1-0"), ("HSET", "plain:hash:short", 1, 1)]
    send(ours, changes)
    skein(ours, "import", url, "--db", 0, "--compare-only", "--match", "?[^a]*", code=1, says=f"{len(changes)} differ")


def a_stopped_import_goes_on(ours, source, count):
    send(ours, [("FLUSHDB",), ("CONFIG", "SET", "maxmemory", 1 << 20)])
    position = re.findall(r"--resume (\d+)", skein(ours, "import", source, "--db", 3, code=1, says="OOM"))[-1]
    ours.call("CONFIG", "SET", "maxmemory", 1 << 30)
    output = skein(ours, "import", source, "--db", 3, "--resume", position, says=f"{count} keys equal")
    check(0 < int(re.search(r"(\d+) keys copied,", output)[1]) < count == ours.call("DBSIZE"), output)


def bad_input_is_refused(ours, redis, path):
    with open(path, "rb") as file:
        data = file.read()
    for bad in (data[:len(data) // 2], data[:1000] + bytes([data[1000] ^ 1]) + data[1001:], b"REDIS0099\xff", b"something else"):
        with open(path, "wb") as file:
            file.write(bad)
        skein(ours, "import", path, code=1, says="cannot read it as an RDB file, after 0 keys")
    skein(ours, "export", path + "/nowhere", code=73)
    redis.client.call("CONFIG", "SET", "requirepass", "a/b")
    skein(ours, "import", f"redis://127.0.0.1:{redis.port}", code=77, says="NOAUTH")
    skein(ours, "import", f"redis://default:a%2Fb@127.0.0.1:{redis.port}/3", "--match", "7", says="1 keys equal")
    skein(ours, "import", f"redis://:a%2Fb@127.0.0.1:{redis.port}", "--space", "unknown", code=1)


def export(ours, redis, directory, wanted):
    path = os.path.join(directory, "export.rdb")
    version = int(re.search(r"RDB version (\d+)", skein(ours, "export", path, says=f"{len(wanted)} keys written"))[1])
    skein(ours, "import", path, "--compare-only", "--match", "loose/*")
    if not reads_version(redis, version):
        print(f"not loaded: this server does not read RDB version {version}")
        return
    with RedisServer(directory, "--dbfilename", "export.rdb", "--sanitize-dump-payload", "yes") as loaded:
        expect(loaded.client, wanted, "export")
        send(loaded.client, [("XADD", "stream:small", "*", "a", 1), ("XTRIM", "stream:small", "MAXLEN", 70)])
        for key in ("stream:small", "stream:texts"):
            check(loaded.client.call("XREVRANGE", key, "+", "-")[::-1] == loaded.client.call("XRANGE", key, "-", "+"), "back links")


def main():
    with tempfile.TemporaryDirectory() as directory, RedisServer(directory, "--sanitize-dump-payload", "yes") as redis, Playground(1) as ground:
        ours, url, path = ground.client(1, 60), f"redis://127.0.0.1:{redis.port}", os.path.join(directory, "dump.rdb")
        fill(redis)
        send(redis.client, [("SELECT", 3), *(("SET", i, "x" * 1000) for i in range(1500)), ("SELECT", 0), ("SAVE",)])
        wanted = {key: content(redis.client, key) for key in redis.client.call("KEYS", "*")}
        payloads_go_both_ways(ours, redis, wanted)
        for source in (url, path):
            a_stopped_import_goes_on(ours, source, 1500)
        ours.call("FLUSHDB")
        skein(ours, "import", url, "--db", 0, says=f"{len(wanted)} keys equal")
        differences_are_found(ours, url)
        skein(ours, "import", path, "--db", 0, says="left out: 1500 keys of other databases")
        expect(ours, wanted, "import")

        ours.call("SPACE", "CREATE", "loose", "PREFIX", "loose/", "PROTOCOL", "crdt")
        skein(ours, "import", url, "--space", "loose", "--match", "plain:*")
        skein(ours, "import", url, "--space", "loose", "--match", "list:short", code=1, says="0 keys copied, 1 failed")
        loose = {b"loose/" + key: value for key, value in wanted.items() if key.startswith(b"plain:")}
        expect(ours, loose, "import into a crdt space")
        export(ours, redis, directory, wanted | loose)
        bad_input_is_refused(ours, redis, path)


run(main)
