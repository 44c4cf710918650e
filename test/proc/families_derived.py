"""Random requests for 10-differential.py of the commands that build on other types: bitmaps, HyperLogLog, geo and SORT."""
import math
import re

from families import own, parse, some


def bitmaps(m):
    r = m.r

    def k():
        return own(m, [b"b1", b"b2", b"b3"])

    def offset():
        return r.choice([b"-1", b"x", b"4294967296", b"#2", b"#0", b"9000"]) if r.random() < 0.1 else b"%d" % r.randrange(200)

    def bit():
        return r.choice([b"0", b"1"] * 10 + [b"2", b"x"])

    def span():
        return [m.integer(), m.integer(), r.choice([b"BIT", b"bit", b"byte", b"x"])][:r.randrange(4)]

    def step():
        width = r.choice([1, 8, 63, 64, r.randrange(66), r.randrange(66)])
        field = [r.choice([b"i%d", b"u%d"]) % width, offset()]
        value = b"%d" % (r.choice([1, -1]) * r.choice([0, 5, 2 ** width // 2, 2 ** width // 4, 2 ** 61]) - r.randrange(2))
        if field[0] == b"i63":  # below this Redis's own check overflows, and SET saturates to the maximum
            value = b"%d" % max(int(value), -2 ** 62)
        return r.choice([[b"get"] + field, [b"SET"] + field + [value], [b"incrby"] + field + [value],
                         [b"overflow", r.choice([b"wrap", b"SAT", b"fail"] * 5 + [b"x"])]])

    return [
        (8, lambda: [b"setbit", k(), offset(), bit()]), (3, lambda: [b"getbit", k(), offset()]),
        (6, lambda: [b"bitcount", k()] + span()), (8, lambda: [b"bitpos", k(), bit()] + span()),
        (5, lambda: [b"bitop", r.choice([b"and", b"OR", b"xor", b"not", b"x"]), k()] + some(m, k, 3)),
        (14, lambda: [b"bitfield", k()] + sum(some(m, step), [])), (2, lambda: [b"bitfield_ro", k()] + step()),
        (3, lambda: [b"set", k(), r.choice([b"\0", b"\xff"]) * r.randrange(30)]), (3, lambda: [b"get", k()]), (1, lambda: [b"del", k()]),
    ]


def hyperloglogs(m):
    r = m.r
    many = [r.randbytes(r.randrange(20)) for _ in range(20000)]

    def k():
        return r.choice([b"p1", b"p2", b"p3"])

    def source():
        return k() if r.random() < 0.95 else m.key()

    return [
        (30, lambda: [b"pfadd", k()] + r.choices(many, k=r.randrange(5))), (2, lambda: [b"pfadd", k()] + many[r.randrange(20000):][:700]),
        (10, lambda: [b"pfcount"] + some(m, source, 2)), (3, lambda: [b"pfmerge", k()] + some(m, source, 2)), (5, lambda: [b"get", k()]),
        (2, lambda: [b"del", k()]),
    ]


def geo(m):
    r = m.r

    def k():
        return r.choice([b"g1", b"g1", b"g1", b"g2"])

    def e():
        return b"m%d" % r.randrange(30)

    def point():
        if r.random() < 0.02:
            return r.choice([[b"181", b"0"], [b"0", b"-86"], [b"x", b"0"], [b"0", b"inf"]])
        x, y, spread = r.choice([(13.4, 52.5, 0.1), (0, 0, 2), (180, -17, 2), (0, 0, 60)])
        return [b"%.9f" % ((x + r.uniform(-3, 3) * spread + 180) % 360 - 180), b"%.9f" % (y + r.uniform(-1, 1) * spread)]

    def size():
        return r.choice([b"0", b"-1", b"x"]) if r.random() < 0.05 else b"%.3f" % 10 ** r.uniform(0, 2.8)

    def unit():
        return r.choice([b"km", b"KM", b"mi"] * 5 + [b"m", b"ft", b"x"])

    def options():
        choices = [[b"asc"], [b"DESC"], [b"withdist"], [b"withhash"], [b"WITHCOORD"], [b"count", r.choice([b"1", b"3", b"5", b"0"])]]
        return sum(r.sample(choices, r.randrange(4)), []) + r.choice([[]] * 9 + [[b"count", b"99", b"any"]])

    def area():
        parts = [r.choice([[b"frommember", e()], [b"FROMLONLAT"] + point()]), r.choice([[b"byradius"], [b"bybox", size()]]) + [size(), unit()]]
        return sum(r.sample(parts, 2 if r.random() < 0.97 else 1), []) + options()

    def georadius():
        name, centre = r.choice([(b"georadius", point()), (b"georadiusbymember", [e()])])
        store = r.choice([[]] * 4 + [[b"store", b"g2"], [b"storedist", b"distances"]])
        return [name + r.choice([b"", b"", b"_ro"]), k()] + centre + [size(), unit()] + options() + store

    return [
        (10, lambda: [b"geoadd", k()] + r.sample([b"nx", b"XX", b"ch"], r.choice([0, 0, 1, 2])) + sum(some(m, lambda: point() + [e()], 6), [])),
        (4, lambda: [r.choice([b"geopos", b"geohash", b"zmscore"]), k()] + some(m, e)), (6, georadius),
        (3, lambda: [b"geodist", k(), e(), e()] + r.choice([[], [unit()]])), (8, lambda: [b"geosearch", k()] + area()),
        (1, lambda: [b"geosearchstore", b"g2", k()] + area()), (2, lambda: [b"geosearchstore", b"distances", k()] + area() + [b"storedist"]),
        (2, lambda: [b"zrange", b"distances", b"0", b"-1", b"withscores"]),
    ]


def sorts(m):
    r = m.r

    def e():
        return r.choice([b"", b"abc", b"1e400", b"-inf", b" 2", b"2.0"]) if r.random() < 0.02 else b"%d" % r.randrange(-2, 12)

    def pattern():
        return r.choice([b"w:*", b"w:*", b"o:*:h->f", b"o:*:h->g", b"o:*:h", b"w:*->f", b"w:*->"])

    def sort():
        """Not asked, since Redis's order is arbitrary there: ties of BY with ALPHA, and a set that is not sorted."""
        key = r.choice([b"sort:list", b"sort:set", b"sort:zset"] * 5 + [b"w:1"])
        options = r.sample([[b"desc"], [b"ASC"], [b"limit", b"%d" % r.randrange(-1, 8), b"%d" % r.randrange(-1, 8)], [b"get", pattern()],
                            [b"GET", r.choice([b"#", b"store", pattern()])], [b"store", b"sorted"]], r.randrange(5))
        order = r.choice([[], [b"alpha"], [b"by", pattern()], [] if key == b"sort:set" else [b"BY", b"nosort"]])
        return [r.choice([b"sort", b"sort", b"sort_ro"]), key] + order + sum(options, [])

    return [
        (20, sort), (2, lambda: [b"rpush", b"sort:list"] + some(m, e)), (2, lambda: [b"sadd", b"sort:set"] + some(m, e)),
        (3, lambda: [b"zadd", b"sort:zset", b"%d" % r.randrange(9), e()]), (4, lambda: [b"set", b"w:" + e(), e()]),
        (4, lambda: [b"hset", b"o:%s:h" % e(), b"f", e()]), (3, lambda: [b"lrange", b"sorted", b"0", b"-1"]),
        (1, lambda: [b"del", r.choice([b"sort:list", b"sort:set", b"sort:zset"])]),
    ]


def before(request):
    """Requests to send first. Redis's SORT fails on an errno that an earlier command left; parsing a score clears it."""
    return [[b"zadd", b"sort:zset", b"xx", b"0", b"nobody"]] if request[0].lower().startswith(b"sort") else []


def same_distances(a, b, stored):
    """Our trigonometry and libm's may differ in the last bits, and a distance with four decimals in its rounding."""
    if isinstance(a, list) and isinstance(b, list):
        return len(a) == len(b) and all(same_distances(x, y, stored) for x, y in zip(a, b))
    if a == b or not all(isinstance(one, bytes) and one[:1].isdigit() for one in (a, b)):
        return a == b
    if stored:
        return math.isclose(float(a), float(b), rel_tol=1e-14)
    return a[-5:-4] == b[-5:-4] == b"." and abs(float(a) - float(b)) < 0.00011


def registers(counter):
    """A sparse HyperLogLog with each run of a value written out: five equal registers may be stored as 4 + 1 or as 1 + 4."""
    if counter[4:5] != b"\1":
        return counter[16:]
    codes = re.findall(rb"[\x40-\x7f].|.", counter[16:], re.S)
    return b"".join(bytes([code[0] & ~3]) * (code[0] % 4 + 1) if code[0] & 0x80 else code for code in codes)


def same(request, ours, theirs):
    words = [word.lower() for word in request]
    a, b = parse(ours), parse(theirs)
    if words[0] == b"get" and all(isinstance(one, bytes) and one.startswith(b"HYLL") for one in (a, b)):
        return a[:8] + registers(a) == b[:8] + registers(b)  # without the cached count
    if words[:2] == [b"zrange", b"distances"]:
        return same_distances(a, b, stored=True)
    if not words[0].startswith((b"georadius", b"geosearch", b"geodist")):
        return False
    ordered = b"asc" in words or b"desc" in words or (b"count" in words and b"any" not in words)
    if not ordered and ours[:1] == theirs[:1] == b"*":
        a, b = sorted(a), sorted(b)
    return same_distances(a, b, stored=False)
