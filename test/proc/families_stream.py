"""Random stream requests for 10-differential.py, and how their replies are compared. They work with Redis 7.0 and 7.2."""
import functools
import re
import subprocess

from families import own, parse, some

MAX = b"18446744073709551615"
ODD_IDS = [b"0", b"0-0", b"0-1", b"-", b"+", b"$", b">", b"", b"x", b"1-", b"-1", b"1-2-3", b"007", b"18446744073709551616", b"1-2-*"]
TIMES_AND_STORAGE = {b"idle", b"inactive", b"seen-time", b"radix-tree-keys", b"radix-tree-nodes"}


def streams(m):
    r = m.r
    now = 10

    def k():
        return own(m, [b"x1", b"x1", b"x2"])

    def group():
        return r.choice([b"g", b"g", b"g", b"streams", b"g\xff"])

    def consumer():
        return r.choice([b"a", b"ab", b"b", b""])

    def old():
        if r.random() < 0.05:
            return r.choice(ODD_IDS)
        return b"%d" % (now - r.randrange(10)) + r.choice([b"", b"-0", b"-0", b"-1"])

    def new():
        nonlocal now
        now += r.random() < 0.6
        return old() if r.random() < 0.05 else b"%d" % now + r.choice([b"-*"] * 9 + [b"", b"-1", b"-" + MAX])

    def bound(end):
        return r.choice([end, end, end, old(), old(), b"(" + old(), b"(" + MAX])

    def number():
        return r.choice([b"0", b"1", b"2", b"3", b"10", b"100"] * 4 + [b"-1", b"-2", b"x"])

    def maybe(*words):
        return list(words) if r.random() < 0.3 else []

    def trim():
        """What "~" removes depends on Redis's blocks, so it only gets a length that no stream has."""
        return r.choice([[b"MAXLEN", number()], [b"maxlen", b"=", number()], [b"minid", old()], [b"minid", b"=", old()]] * 3 +
                        [[b"maxlen", b"~", b"9999", b"limit", number()], [b"limit", number()], [b"maxlen", b"5", b"minid", b"1"],
                         [b"maxlen", b"5", b"limit", b"1"]])

    def idle():
        return r.choice([b"0", b"0", b"-1", b"50000000"])

    def xadd():
        fields = [word for _ in range(r.randrange(1, 3)) for word in (consumer(), m.value())]
        return [b"xadd", k()] + maybe(b"NOMKSTREAM") + (trim() if r.random() < 0.1 else []) + [new()] + fields

    def read(latest):
        keys = some(m, k, 2)
        return maybe(b"COUNT", number()) + [b"streams"] + keys + [r.choice([latest, latest, b"0", old()]) for _ in keys]

    def xclaim():
        return ([b"xclaim", k(), group(), consumer(), idle()] + some(m, old) + maybe(b"force") + maybe(b"JUSTID") +
                maybe(r.choice([b"idle", b"time"]), b"99000000") + maybe(b"retrycount", number()) + maybe(b"lastid", old()))

    def position():
        return [k(), group(), r.choice([b"0", b"$", old()])] + maybe(b"entriesread", number())

    return [
        (30, xadd), (2, lambda: [b"xtrim", k()] + trim()), (4, lambda: [b"xdel", k()] + some(m, old, 2)), (1, lambda: [b"xlen", k()]),
        (3, lambda: [b"xrange", k(), bound(b"-"), bound(b"+")] + maybe(b"count", number())),
        (3, lambda: [b"xrevrange", k(), bound(b"+"), bound(b"-")] + maybe(b"count", number())),
        (1, lambda: [b"xsetid", k(), b"%d-" % now + MAX] + maybe(b"entriesadded", number()) + maybe(b"maxdeletedid", old())),
        (4, lambda: [b"xread"] + read(b"$")), (16, lambda: [b"xreadgroup", b"group", group(), consumer()] + maybe(b"noack") + read(b">")),
        (10, lambda: [b"xgroup", b"create"] + position() + maybe(b"mkstream")), (2, lambda: [b"xgroup", b"setid"] + position()),
        (1, lambda: [b"xgroup", b"destroy", k(), group()]),
        (2, lambda: [b"xgroup", r.choice([b"createconsumer", b"delconsumer"]), k(), group(), consumer()]),
        (4, lambda: [b"xack", k(), group()] + some(m, old)), (3, lambda: [b"xpending", k(), group()]), (6, xclaim),
        (6, lambda: [b"xpending", k(), group()] + maybe(b"idle", idle()) + [bound(b"-"), bound(b"+"), number()] + maybe(consumer())),
        (5, lambda: [b"xautoclaim", k(), group(), consumer(), idle(), bound(b"-")] + maybe(b"count", number()) + maybe(b"justid")),
        (3, lambda: [b"xinfo", b"groups", k()]), (1, lambda: [b"xinfo", b"consumers", k(), group()]),
        (3, lambda: [b"xinfo", b"stream", k()] + r.choice([[], [b"full"], [b"full", b"count", number()]])),
        (1, lambda: r.choice([[b"del", k()], [b"type", k()], [b"copy", k(), k(), b"replace"]])),
    ]


def before(request):
    """Requests to send first. Redis 7.0 creates a consumer only when it gets an entry, 7.2 and we always do."""
    name = request[0].lower()
    if name in (b"xclaim", b"xautoclaim"):
        return [[b"xgroup", b"createconsumer"] + request[1:4]]
    if name == b"xreadgroup":
        return [[b"xgroup", b"createconsumer", key] + request[2:4] for key in request[request.index(b"streams", 4) + 1:][:2]]
    return []


@functools.cache
def not_compared():
    """Fields that Redis 7.0 lacks, and two that it miscounts after trimming; 7.2.11 is known to count them right."""
    text = subprocess.check_output(["redis-server", "--version"], text=True)
    version = tuple(map(int, re.search(r"v=(\d+)\.(\d+)\.(\d+)", text).groups()))
    return set() if version >= (7, 2, 11) else {b"inactive", b"active-time", b"entries-read", b"lag"}


def steady(value):
    """XINFO's reply without what depends on clocks, storage or Redis's version."""
    if not isinstance(value, list):
        return "a time" if isinstance(value, int) and value > 10 ** 12 else value
    if value[:1] in ([b"name"], [b"length"]):
        return [(name, name in TIMES_AND_STORAGE or steady(one)) for name, one in zip(value[::2], value[1::2]) if name not in not_compared()]
    return [steady(one) for one in value]


def same(request, ours, theirs):
    name = request[0].lower()
    if ours[:1] != theirs[:1]:
        return False
    if ours[:1] == b"-":  # 7.2 has new words for this one
        return ours.startswith(b"-ERR Unbalanced") and theirs.startswith(b"-ERR Unbalanced")
    if name == b"xinfo":
        return steady(parse(ours)) == steady(parse(theirs))
    if name == b"xpending" and len(request) > 3:
        a, b = parse(ours), parse(theirs)
        return len(a) == len(b) and all(x[:2] + x[3:] == y[:2] + y[3:] and abs(x[2] - y[2]) < 600000 for x, y in zip(a, b))
    return False
