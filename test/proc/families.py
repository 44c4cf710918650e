"""What 10-differential.py asks of sets, hashes, sorted sets and lists, and how their replies are compared.

A family is a function that gives (weight, maker of a request) pairs. Replies of commands in UNORDERED are compared without order, those in RANDOM by their form.
"""
import re

MEMBERS = [b"a", b"b", b"c", b"", b"1", b"2", b"-7", b"01", b"10.5", b"x" * 65, b"\0\r\n", b"member:1", b"member:2", b"member:30"]
UNORDERED = {b"smembers", b"hkeys", b"hvals", b"sscan", b"sinter", b"sunion", b"sdiff"}
PAIRS = {b"hgetall", b"hscan", b"zscan"}
RANDOM = {b"srandmember", b"zrandmember", b"hrandfield"}
RANDOM_WRITES = {b"spop"}   # the state differs afterwards: it is set again
NOISY = {b"hincrbyfloat"}   # Redis's long double: as incrbyfloat
# Large collections hold small numbers, and parsing those one by one took half of the test's time.
RUN_LENGTH = 8
NUMBER_RUN = re.compile(rb"(?:\$(?:3\r\n\d\d\d|2\r\n\d\d|1\r\n\d)\r\n){%d,}" % RUN_LENGTH)


def bulks(reply):
    """The bulk strings of an array (of arrays), in order."""
    out, at = [], 0
    while at < len(reply):
        if run := NUMBER_RUN.match(reply, at):
            out += run[0].split()[1::2]
            at = run.end()
            continue
        end = reply.index(b"\r\n", at)
        size = int(reply[at + 1:end]) if reply[at:at + 1] == b"$" else None
        at = end + 2
        if size is not None and size >= 0:
            out.append(reply[at:at + size])
            at += size + 2
    return out


def parse(reply):
    """A reply as nested lists of bytes and integers. A map is a flat list; errors and nulls stay as their lines."""
    def take(at):
        end = reply.index(b"\r\n", at)
        kind, line, at = reply[at:at + 1], reply[at + 1:end], end + 2
        if kind in b":,":
            return int(line) if kind == b":" else line, at
        if kind not in b"$*%~" or line == b"-1":
            return kind + line, at
        if kind == b"$":
            return reply[at:at + int(line)], at + int(line) + 2
        items = []
        for _ in range(int(line) * (2 if kind == b"%" else 1)):
            item, at = take(at)
            items.append(item)
        return items, at

    return take(0)[0]


def head(reply):
    return reply.split(b"\r\n", 1)[0] if reply[:1] != b"$" else reply[:2] == b"$-"


def same(request, ours, theirs):
    """None: not one of these."""
    name = request[0].lower()
    if name[:1] == b"z":  # whether -0 is kept as 0 depends on Redis's encoding; here it always is
        ours, theirs = (reply.replace(b"$2\r\n-0\r\n", b"$1\r\n0\r\n").replace(b",-0\r\n", b",0\r\n") for reply in (ours, theirs))
        if ours == theirs:
            return True
    if head(ours) != head(theirs):
        return None
    if name in UNORDERED:
        return sorted(bulks(ours)) == sorted(bulks(theirs))
    if name in PAIRS:
        a, b = bulks(ours), bulks(theirs)
        odd = len(a) % 2
        return a[:odd] == b[:odd] and sorted(zip(a[odd::2], a[odd + 1::2])) == sorted(zip(b[odd::2], b[odd + 1::2]))
    if name in RANDOM:
        return len(bulks(ours)) == len(bulks(theirs))
    if name in RANDOM_WRITES:
        return "again" if len(bulks(ours)) == len(bulks(theirs)) else False
    return None


def own(m, names):
    """Mostly a key of the family's own."""
    return m.r.choice(names) if m.r.random() < 0.93 else m.key()


def some(m, make, most=4):
    return [make() for _ in range(m.r.randrange(1, most + 1))]


def pattern(m):
    return m.r.choice([b"*", b"member:*", b"[ab]", b"?", b"x*"])


def scan_options(m):
    return m.r.choice([[b"count", b"2000"], [b"match", pattern(m), b"COUNT", b"2000"], [b"count", b"0"], [b"count"], [b"zz", b"1"], [b"type", b"set"]])


def sets(m):
    r = m.r

    def k():
        return own(m, [b"s1", b"s2", b"s3"])

    def e():
        return r.choice(MEMBERS) if r.random() < 0.7 else b"%d" % r.randrange(600)

    def count():
        return r.choice([[], [], [b"0"], [b"1"], [b"3"], [b"1000"], [b"-1"], [b"-5"], [b"x"], [b"1", b"2"]])

    return [
        (10, lambda: [b"sadd", k()] + some(m, e)), (5, lambda: [b"srem", k()] + some(m, e)), (3, lambda: [b"scard", k()]),
        (3, lambda: [b"sismember", k(), e()]), (3, lambda: [b"smismember", k()] + some(m, e)), (5, lambda: [b"smembers", k()]),
        (3, lambda: [b"srandmember", k()] + count()), (2, lambda: [b"spop", k()] + count()),
        (3, lambda: [b"sscan", k(), r.choice([b"0", b"0", b"0", b"x"])] + scan_options(m)), (2, lambda: [b"object", b"encoding", k()]),
        (1, lambda: [b"sadd", k()] + [b"%d" % i for i in range(r.randrange(500, 530))]), (1, lambda: [r.choice([b"del", b"type"]), k()]),
        (1, lambda: [r.choice([b"rename", b"copy"]), k(), k()]), (6, lambda: [r.choice([b"sinter", b"sunion", b"sdiff"])] + some(m, k, 3)),
        (4, lambda: [r.choice([b"sinterstore", b"sunionstore", b"sdiffstore"]), k()] + some(m, k, 3)), (3, lambda: [b"smove", k(), k(), e()]),
        (2, lambda: [b"sintercard", r.choice([b"2", b"2", b"3", b"0", b"x"]), k(), k()] + r.choice([[], [b"limit", b"1"], [b"limit", b"-1"], [b"limit"]])),
    ]


def hashes(m):
    r = m.r

    def k():
        return own(m, [b"h1", b"h2", b"h3"])

    def f():
        return r.choice(MEMBERS)

    def pairs():
        return [x for _ in range(r.randrange(1, 4)) for x in (f(), m.value())] + ([b"odd"] if r.random() < 0.05 else [])

    return [
        (10, lambda: [r.choice([b"hset", b"hset", b"hmset"]), k()] + pairs()), (2, lambda: [b"hsetnx", k(), f(), m.value()]),
        (4, lambda: [b"hdel", k()] + some(m, f)), (4, lambda: [b"hget", k(), f()]), (3, lambda: [b"hmget", k()] + some(m, f)),
        (3, lambda: [r.choice([b"hexists", b"hstrlen"]), k(), f()]), (2, lambda: [b"hlen", k()]),
        (4, lambda: [r.choice([b"hgetall", b"hkeys", b"hvals"]), k()]), (4, lambda: [b"hincrby", k(), f(), m.integer()]),
        (4, lambda: [b"hincrbyfloat", k(), f(), m.decimal()]), (3, lambda: [b"hscan", k(), r.choice([b"0", b"0", b"0", b"x"])] + scan_options(m)),
        (2, lambda: [b"object", b"encoding", k()]), (1, lambda: [r.choice([b"del", b"type"]), k()]), (1, lambda: [r.choice([b"rename", b"copy"]), k(), k()]),
        (1, lambda: [b"hset", k()] + [b"%d" % (i // 2) for i in range(2 * r.randrange(500, 530))]),
        (3, lambda: [b"hrandfield", k()] + r.choice([[], [b"0"], [b"1"], [b"3"], [b"1000"], [b"-1"], [b"-5"], [b"x"], [b"2", b"withvalues"], [b"-3", b"WITHVALUES"],
                                                     [b"1", b"zz"], [b"-9223372036854775808"], [b"9223372036854775807", b"withvalues"]])),
    ]


def zsets(m):
    r = m.r

    def k():
        return own(m, [b"z1", b"z2", b"z3", b"z4"])

    def same_scores():
        """A range by name is unspecified if scores differ, as they may in a shared key. A bitmap serves as the wrong type."""
        key = own(m, [b"zl1", b"zl2"])
        return key if key.startswith(b"zl") else b"b1"

    def e():
        return r.choice(MEMBERS) if r.random() < 0.8 else b"%d" % r.randrange(200)

    def score():
        return r.choice(m.SCORES) if r.random() < 0.5 else b"%d" % r.randrange(-3, 12)

    def bound():
        return r.choice([b"", b"", b"("]) + r.choice([score, score, lambda: b"-inf", lambda: b"+inf"])()

    def name():
        return r.choice([b"-", b"+", b"-", b"+"]) if r.random() < 0.5 else r.choice([b"[", b"(", b"[", b"(", b"x", b""]) + r.choice(MEMBERS)

    def scored():
        return r.choice([[], [], [b"WITHSCORES"]])

    def limit():
        return r.choice([[], [], [b"limit", r.choice([b"0", b"1", b"2", b"-1", b"100"]), r.choice([b"0", b"1", b"2", b"-1", b"100"])], [b"limit", b"1"]])

    def zadd():
        flags = [r.choice([b"nx", b"XX", b"gt", b"lt", b"ch", b"incr"]) for _ in range(r.choice([0, 0, 0, 1, 1, 2, 3]))]
        return [b"zadd", k()] + flags + [x for _ in range(r.choice([1, 1, 2, 5])) for x in (score(), e())] + ([b"1"] if r.random() < 0.02 else [])

    def zrange():
        how = r.choice([[], [], [b"byscore"], [b"BYLEX"], [b"byscore", b"bylex"]])
        key = k()
        edge = m.integer
        if how == [b"byscore"]:
            edge = bound
        elif how == [b"BYLEX"]:
            key, edge = same_scores(), name
        return [key, edge(), edge()] + how + r.choice([[], [], [b"rev"]]) + limit()

    def by_score(command):
        return [command, k(), bound(), bound()]

    def by_name(command):
        return [command, same_scores(), name(), name()]

    def join(command, store):
        count = r.choice([1, 2, 2, 3])
        request = [command] + ([k()] if store else []) + [r.choice([b"%d" % count] * 9 + [b"0", b"x", b"9"])]
        request += [r.choice([k, k, k, lambda: own(m, [b"s1", b"s2"])])() for _ in range(count)]
        if r.random() < 0.4:
            request += [b"weights"] + [r.choice(m.SCORES + [b"1", b"2", b"-1"]) for _ in range(count)]
        if r.random() < 0.4:
            request += [b"AGGREGATE", r.choice([b"sum", b"min", b"MAX", b"max", b"avg"])]
        return request + ([b"withscores"] if r.random() < 0.5 and not store else [])

    def some_count():
        return r.choice([[], [], [b"0"], [b"1"], [b"3"], [b"1000"], [b"-1"], [b"x"], [b"1", b"2"]])

    return [
        (24, zadd), (4, lambda: [b"zadd", same_scores()] + [x for _ in range(5) for x in (b"0", e())]), (3, lambda: [b"zincrby", k(), score(), e()]),
        (5, lambda: [b"zrem", k()] + some(m, e)), (2, lambda: [b"zcard", k()]), (4, lambda: [b"zscore", k(), e()]), (2, lambda: [b"zmscore", k()] + some(m, e)),
        (4, lambda: [r.choice([b"zrank", b"zrevrank"]), k(), e()]), (12, lambda: [b"zrange"] + zrange() + scored()), (4, lambda: [b"zrangestore", k()] + zrange()),
        (3, lambda: [b"zrevrange", k(), m.integer(), m.integer()] + scored()),
        (5, lambda: by_score(r.choice([b"zrangebyscore", b"zrevrangebyscore"])) + scored() + limit()),
        (4, lambda: by_name(r.choice([b"zrangebylex", b"zrevrangebylex"])) + limit()), (3, lambda: by_score(b"zcount")), (3, lambda: by_name(b"zlexcount")),
        (1, lambda: by_score(b"zremrangebyscore")), (1, lambda: by_name(b"zremrangebylex")), (1, lambda: [b"zremrangebyrank", k(), m.integer(), m.integer()]),
        (3, lambda: [r.choice([b"zpopmin", b"zpopmax"]), k()] + some_count()),
        (2, lambda: [b"zmpop", b"2", k(), k(), r.choice([b"min", b"MAX", b"x"])] + r.choice([[], [], [b"count", b"2"], [b"count", b"0"], [b"count"]])),
        (3, lambda: [b"zrandmember", k()] + some_count() + r.choice([[], [b"withscores"]])),
        (3, lambda: [b"zscan", k(), r.choice([b"0", b"0", b"0", b"x"])] + scan_options(m)),
        (8, lambda: join(r.choice([b"zunion", b"zinter"]), False)), (6, lambda: join(r.choice([b"zunionstore", b"zinterstore"]), True)),
        (2, lambda: [b"zdiff", b"2", k(), k()] + scored()), (2, lambda: [b"zdiffstore", k(), b"2", k(), k()]),
        (2, lambda: [b"zintercard", r.choice([b"2", b"2", b"0", b"x"]), k(), k()] + r.choice([[], [b"limit", b"1"], [b"limit", b"-1"], [b"limit"]])),
        (2, lambda: [b"object", b"encoding", k()]), (1, lambda: [r.choice([b"del", b"type"]), k()]), (1, lambda: [r.choice([b"rename", b"copy"]), k(), k()]),
        (1, lambda: [b"zadd", k()] + [b"%d" % (i // 2) for i in range(2 * r.randrange(110, 140))]),
    ]


def lists(m):
    r = m.r
    few = [b"a", b"b", b"c", b"", b"12", b"x" * 1100]

    def k():
        return own(m, [b"l1", b"l2", b"l3"])

    def e():
        return r.choice(few) if r.random() < 0.8 else m.value()

    def side():
        return r.choice([b"left", b"RIGHT", b"left", b"right", b"x"]) if r.random() < 0.3 else r.choice([b"left", b"right"])

    def lpos():
        options = [[b"rank", r.choice([b"1", b"2", b"-1", b"-2", b"0", b"x"])], [b"COUNT", r.choice([b"0", b"1", b"2", b"-1"])],
                   [b"maxlen", r.choice([b"0", b"1", b"5", b"-1"])], [b"zz"], [b"rank"]]
        return [b"lpos", k(), e()] + [x for _ in range(r.choice([0, 1, 1, 2, 3])) for x in r.choice(options[:3] * 5 + options)]

    return [
        (14, lambda: [r.choice([b"lpush", b"rpush"]), k()] + some(m, e, 6)), (2, lambda: [r.choice([b"lpushx", b"rpushx"]), k()] + some(m, e)),
        (5, lambda: [r.choice([b"lpop", b"rpop"]), k()] + r.choice([[], [], [b"0"], [b"2"], [b"100"], [b"-1"], [b"x"], [b"1", b"1"]])),
        (2, lambda: [b"llen", k()]), (4, lambda: [b"lindex", k(), m.integer()]), (4, lambda: [b"lset", k(), m.integer(), e()]),
        (8, lambda: [b"lrange", k(), m.integer(), m.integer()]), (8, lambda: [b"lrange", k(), b"0", b"-1"]), (2, lambda: [b"ltrim", k(), m.integer(), m.integer()]),
        (2, lambda: [b"ltrim", k(), b"1", b"-2"]), (4, lambda: [b"lrem", k(), r.choice([b"0", b"1", b"2", b"-1", b"-2", b"x"]), e()]),
        (5, lambda: [b"linsert", k(), r.choice([b"before", b"AFTER", b"x"]), e(), e()]), (8, lpos),
        (4, lambda: [b"lmove", k(), k(), side(), side()]), (3, lambda: [b"rpoplpush", k(), k()]),
        (3, lambda: [b"lmpop", r.choice([b"2", b"2", b"1", b"0", b"9"]), k(), k(), side()] + r.choice([[], [b"count", b"2"], [b"count", b"0"], [b"count"]])),
        (2, lambda: [b"object", b"encoding", k()]), (1, lambda: [r.choice([b"del", b"type"]), k()]), (1, lambda: [r.choice([b"rename", b"copy"]), k(), k()]),
    ]


FAMILIES = [sets, hashes, zsets, lists]


def refill(kind, ask, key):
    """Requests that make a key what it is at our side; `ask` gives our reply."""
    if kind == b"set":
        return [[b"del", key], [b"sadd", key] + bulks(ask([b"smembers", key]))]
    if kind == b"hash":
        return [[b"del", key], [b"hset", key] + bulks(ask([b"hgetall", key]))]
    if kind == b"zset":
        flat = bulks(ask([b"zrange", key, b"0", b"-1"]))
        return [[b"del", key], [b"zadd", key] + [x for e in flat for x in (bulks_or_double(ask([b"zscore", key, e])), e)]]
    if kind == b"list":
        return [[b"del", key], [b"rpush", key] + bulks(ask([b"lrange", key, b"0", b"-1"]))]
    return [[b"del", key]]


def bulks_or_double(reply):
    return bulks(reply)[0] if reply[:1] == b"$" else reply[1:-2]
