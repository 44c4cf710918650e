"""Programs flush, overwrite, evict and fill a protected space, and the site's readings, alarms and boards stay."""
import json
import os
import time
from pathlib import Path

from harness import RespError, check, expect, run, wait_for
from nodes import Nodes, skein

SERIES, NOW = "temperature{device=freezer}", int(time.time()) * 1000
PIN = b"Cold\treading\t" + SERIES.encode()


def say(site, *words):
    return skein(*words, "--addr", site.address(1))


def program(site):
    client = site.client(1, 30)
    client.call("AUTH", "shop", "secret")
    return client


def refused(client, start, *words):
    reply, = client.pipeline([words])
    check(isinstance(reply, RespError) and str(reply).startswith(start), (words, reply))


def protect(site, choice, *more):
    site.pipeline(1, [("SPACE", "ALTER", "default", "OPTION", "protect-site", choice, *more), ("DEL", "none")])


def is_whole(site):
    expect(len(site.call(1, "TS.RANGE", SERIES, "-", "+")), 500)
    expect(site.call(1, "ZRANGE", "skein:boards", 0, -1), [PIN])


def names_are_reserved(site):
    with program(site) as shop:
        shop.call("SET", "text", "x")
        for key in "alarms", "events", "raw", "skein:boards", SERIES, "humidity{device=new}", "temperature{room=new}":
            for words in [("RPUSH", key, "x"), ("SET", key, "x"), ("MSET", "a", 1, key, 2), ("RENAME", "text", key),
                          ("COPY", "text", key, "REPLACE"), ("ZUNIONSTORE", key, 1, "none"), ("LOCK", key, 1000),
                          ("RESTORE", key, 0, shop.call("DUMP", "text"), "REPLACE"), ("EVAL", "return redis.call('set', ARGV[1], 1)", 0, key)]:
                refused(shop, "WRONGTYPE", *words)
            if "{" not in key:
                refused(shop, "WRONGTYPE", "EXPIRE", key, 1)
        refused(shop, "WRONGTYPE", "TS.ADD", "alarms", "*", 1)
        own = [("SET", "cart{user=7}", 1), ("COPY", SERIES, "spare{device=new}"), ("DEL", "spare{device=new}")]
        expect(shop.pipeline(own), ["OK", 1, 1])
        site.call(1, "RULE", "DROP", "other")
        expect(shop.call("SET", "events", "x"), "OK")


def a_program_flushes(site):
    site.call(1, "XADD", "alarms", "*", "a", 1)
    site.call(1, "MQTT", "PUBLISH", "raw/1", "x", "QOS", 1)
    site.call(1, "SET", "connector:phones", "nobody")
    token = site.call(1, "LOCK", "service:pump", 3600000)
    kept = sorted(key.encode() for key in (SERIES, "alarms", "raw", "skein:boards", "connector:phones", "service:pump"))
    for flush in ([("FLUSHDB",)], [("FLUSHALL", "ASYNC")], [("MULTI",), ("FLUSHDB",), ("EXEC",)], [("EVAL", "redis.call('flushdb')", 0)],
                  [("IFTOKEN", "service:pump", token, "FLUSHDB")], [("SELECT", 3), ("SET", "a", 1), ("FLUSHALL",)]):
        with program(site) as shop:
            own = [("SET", "service:page", 1, "EX", 999), ("HSET", "service:cart", "a", 1), ("XADD", "jobs", "*", "a", 1), ("TS.ADD", "hits", 1, 1)]
            check(not any(isinstance(reply, RespError) for reply in shop.pipeline(own + flush)), flush)
        expect(sorted(site.call(1, "KEYS", "*")), kept)
    with program(site) as shop:
        refused(shop, "NOPERM", "FLUSHDB", "SITE")
        refused(shop, "NOPERM", "IFTOKEN", "service:pump", token, "FLUSHALL", "SITE")
        refused(shop, "ERR ACL", "EVAL", "redis.call('flushdb', 'site')", 0)


def django_clears_its_cache(site):
    if not os.environ.get("SKEIN_ALL"):  # The quick set does not install Django.
        return
    from django.conf import settings
    settings.configure()
    from django_redis.cache import RedisCache
    cache = RedisCache(f"redis://shop:secret@{site.address(1)}/0", {})
    cache.set("page", "text")
    expect(cache.get("page"), "text")
    cache.clear()
    expect(cache.get("page"), None)


def an_administrator_deletes(site):
    for words in ("FLUSHDB",), ("FLUSHALL", "SYNC"), ("DEL", SERIES, "skein:boards"):
        site.call(1, *words)
        expect(site.call(1, "EXISTS", SERIES, "skein:boards"), 0)
        with program(site) as shop:
            shop.call("FLUSHDB")  # which leaves the trash alone
        check("the boards and 1 series" in say(site, "undo"), words)
        is_whole(site)


def an_administrator_replaces(site):
    for words in ("SET", SERIES, 1), ("ZUNIONSTORE", SERIES, 1, "none"), ("EVAL", "redis.call('mset', KEYS[1], 1)", 1, SERIES):
        site.call(1, *words)
        check(site.call(1, "TYPE", SERIES) != "TSDB-TYPE", words)
        site.call(1, "DEL", SERIES)
        say(site, "undo")
        is_whole(site)
    site.pipeline(1, [("MULTI",), ("UNLINK", SERIES), ("EXEC",)])
    say(site, "undo")
    for command in "del", "set", "mset", "unlink":
        wait_for(f"{command} is audited", lambda: any(f'"{command} {SERIES}' in log.read_text() for log in Path(site.path(1, "audit")).glob("*.log")))
    events = site.call(1, "XRANGE", "alarms", "-", "+")
    expect(site.pipeline(1, [("PEXPIRE", "alarms", 1), ("PEXPIRE", "skein:boards", 1)]), [1, 1])
    wait_for("both are in the trash", lambda: "1 stream, the boards" in say(site, "undo", "--list"))
    say(site, "undo")
    expect(site.call(1, "XRANGE", "alarms", "-", "+"), events)


def streams_come_back(site):
    """Its uplink, its rule and its group go on where they were."""
    def fields(*words):
        reply = site.call(1, *words)
        return dict(zip(reply[::2], reply[1::2]))
    site.call(1, "FUNCTION", "LOAD", "#!lua name=seen\nredis.register_function('see', function() redis.call('incr', 'seen') end)")
    site.call(1, "RULE", "CREATE", "each", "STREAM", "raw", "CALL", "see")
    site.call(1, "UPLINK", "CREATE", "out", "STREAM", "raw")
    site.pipeline(1, [("XADD", "raw", "*", "a", "x" * 5000)] * 30)
    site.call(1, "UPLINK", "ACK", "out", fields("UPLINK", "NEXT", "out", "COUNT", 10)[b"cursor"])
    site.pipeline(1, [("XGROUP", "CREATE", "raw", "g", 0), ("XREADGROUP", "GROUP", "g", "c", "COUNT", 2, "STREAMS", "raw", ">")])
    wait_for("the rule has read them", lambda: site.call(1, "GET", "seen") == b"30")
    entries, pending = site.pipeline(1, [("XRANGE", "raw", "-", "+"), ("XPENDING", "raw", "g")])
    site.call(1, "FLUSHDB")
    site.call(1, "XGROUP", "CREATE", "alarms", "late", 0, "MKSTREAM")
    say(site, "undo")
    expect(site.pipeline(1, [("XRANGE", "raw", "-", "+"), ("XPENDING", "raw", "g")]), [entries, pending])
    expect(site.call(1, "XREADGROUP", "GROUP", "late", "c", "STREAMS", "alarms", ">"), None)
    uplink = fields("UPLINK", "INFO", "out")
    expect((uplink[b"depth"], uplink[b"lost"]), (len(entries) - 10, 0))
    site.call(1, "XADD", "raw", "*", "a", 1)
    expect(wait_for("the rule reads on", lambda: site.call(1, "GET", "seen")), b"1")
    site.pipeline(1, [("RULE", "DROP", "each"), ("UPLINK", "DROP", "out"), ("DEL", "raw"), ("XADD", "raw", f"{2 * NOW}-0", "a", 2)])
    say(site, "undo")
    expect(site.call(1, "XTRIM", "raw", "MAXLEN", 0), len(entries) + 2)


def a_series_expires(site):
    site.call(1, "TS.ADD", "trial", NOW, 1, "LABELS", "__name__", "trial")
    with site.client(1, 30) as client:
        expect(client.pipeline([("EXPIRE", SERIES, 3600), ("PERSIST", SERIES), ("PEXPIRE", "trial", 1), ("EXPIRE", SERIES, 0)]), [1] * 4)
    wait_for("both are gone", lambda: not site.call(1, "EXISTS", "trial", SERIES))
    say(site, "undo")


def its_own_streams_grow(site):
    protect(site, "yes", "memory-max", "1mb")
    site.call(1, "MQTT", "LINK", "more/#", "STREAM", "raw", "MAXLEN", 100)  # it still counts once
    site.pipeline(1, [("XADD", key, "*", "a", "x" * 10000) for key in ("raw", "alarms")] * 40)
    expect(promise(site, "programs/default"), [])
    with program(site) as shop:
        taken = sum(isinstance(reply, int) for reply in shop.pipeline([("RPUSH", "queue", "x" * 4000)] * 60))
    check(15 < taken < 35, taken)  # half of what was free
    site.call(1, "DEL", "raw", "alarms", "queue")


def promise(site, name):
    return [one["state"] for one in json.loads(say(site, "promise", "--json")) if one["name"] == name]


def a_queue_grows(site):
    protect(site, "yes", "memory-max", "1mb")
    site.call(1, "FUNCTION", "LOAD", "#!lua name=own\nredis.register_function('note', function() redis.call('rpush', 'queue', 1) end)")
    site.call(1, "RULE", "CREATE", "high", "WHEN", "new > 5", "CALL", "note", "TO", "highs")
    with program(site) as shop:
        push = "RPUSH", "queue", "x" * 4000
        taken = sum(isinstance(reply, int) for reply in shop.pipeline([push] * 300))
        check(150 < taken < 200, taken)
        check("EXECABORT" in str(shop.pipeline([("MULTI",), push, ("EXEC",)])[-1]), "a transaction gets no more")
        refused(shop, "OOM", "EVAL", "return redis.call(unpack(ARGV))", 0, *push)
        for n in range(100):
            shop.call("TS.ADD", f"new{{device=d{n}}}", NOW, 1, "LABELS", "__name__", "new", "device", f"d{n}")
        shop.call("TS.ADD", "new{device=d0}", "*", 9)
        wait_for("a rule fires although its function finds no room", lambda: site.call(1, "XLEN", "highs"))
        check(shop.call("LOCK", "service:other", 1000), "a service can start")
        expect((promise(site, "programs/default"), promise(site, "store")), (["broken"], ["kept"]))
        shop.call("DEL", "queue")
        expect((shop.call(*push), promise(site, "programs/default")), (1, []))


def its_results_are_large(site):
    with program(site) as shop:
        shop.call("DEL", "queue")
        shop.pipeline([("ZADD", "ranks", n, f"{n:02000}") for n in range(110)])
        refused(shop, "OOM", "COPY", "ranks", "more")
        refused(shop, "OOM", "ZUNIONSTORE", "more", 1, "ranks")
        refused(shop, "OOM", "ZRANGESTORE", "more", "ranks", 0, -1)
        refused(shop, "OOM", "SETRANGE", "more", 400000, "x")
        expect(shop.pipeline([("ZUNIONSTORE", "ranks", 1, "ranks"), ("ZRANGESTORE", "more", "ranks", 0, 9), ("DEL", "ranks", "more")]), [110, 10, 2])


def its_series_multiply(site):
    with program(site) as shop:
        site.call(1, "DEVICE", "ADD", "d0")
        for number, labels in enumerate([(), ("device", "d0"), ("__name__", "hits")]):
            replies = shop.pipeline([("TS.ADD", f"hits:{n}", NOW, 1, "LABELS", "user", f"{n:0500}", *labels) for n in range(1500)])
            check("more than its share" in str(replies[-1]), (labels, replies[-1]))
            check("more than its share" in str(shop.pipeline([("COPY", "hits:0", "hits:spare")])), "a copy passes the share")
            shop.call("TS.ADD", f"late{number}{{device=d0}}", NOW, 1, "LABELS", "__name__", f"late{number}", "device", "d0")
            shop.call("TS.ADD", "hits:0", NOW + 1, 1)
            shop.call("DEL", *(f"hits:{n}" for n in range(1500)))
        site.call(1, "TRASH", "EMPTY")


def a_cache_evicts(site):
    protect(site, "yes", "memory-policy", "allkeys-lru")
    with program(site) as shop:
        expect(set(shop.pipeline([("SET", f"page:{n}", "x" * 10000) for n in range(400)])), {"OK"})
        expect((len(shop.call("KEYS", "new*")), len(shop.call("KEYS", "page:*")) < 100), (100, True))


def databases_share_their_memory(site):
    """The flush has made database 3."""
    with program(site) as shop:
        expect(shop.pipeline([("SELECT", 4), ("SET", "a", 1), ("DEL", "a")]), ["OK", "OK", 1])
    replies = [site.call(1, "SPACE", "INFO", name) for name in ("default", "db3", "db4")]
    whole, first, second = (reply[reply.index(b"memory_max") + 1] for reply in replies)
    check(whole and (first, second) == (whole // 2, (whole - first) // 2), (whole, first, second))
    site.call(1, "SPACE", "ALTER", "db4", "OPTION", "memory-max", "1mb")
    with program(site) as shop:
        shop.call("SELECT", 4)
        wait_for("the database is full", lambda: "OOM" in str(shop.pipeline([("RPUSH", "cache", "x" * 100000)])))
        wait_for("its promise is broken", lambda: promise(site, "programs/db4") == ["broken"])
        expect(promise(site, "store"), ["kept"])
        shop.call("DEL", "cache")


def a_first_write_has_a_bound(site):
    with program(site) as shop:
        shop.call("SELECT", 5)
        refused(shop, "OOM", "SETRANGE", "large", 2 << 20, "x")


def other_spaces(site):
    site.call(1, "ACL", "SETUSER", "shop", "resetkeys", "~shop:*")
    for name, protocol, number, answer in ("gw", "primary", 11, "OK"), ("copies", "crdt", 12, "NOPERM"):
        site.create_space(name, protocol, "NUMBER", number, *(("OPTION", "nodes", 1, "failover", "manual") if name == "gw" else ()))
        site.call(1, "TS.ADD", f"{name}:level", NOW, 1, "LABELS", "__name__", "level")
        with program(site) as shop:
            expect(str(shop.pipeline([("SELECT", number), ("FLUSHDB",)])[1]).split()[0], answer)
        expect(site.call(1, "EXISTS", f"{name}:level"), 1)
    site.call(1, "MQTT", "LINK", "far/#", "STREAM", "gw:raw", "MAXLEN", 100)
    site.call(1, "MQTT", "PUBLISH", "far/1", "x", "QOS", 1)
    wait_for("the link has written", lambda: site.call(1, "XLEN", "gw:raw"))
    with program(site) as shop:
        expect(shop.pipeline([("SELECT", 11), ("FLUSHDB",)]), ["OK", "OK"])
    expect(site.call(1, "XLEN", "gw:raw"), 1)


def a_restart(site):
    site.end(1)
    site.start(1)
    site.call(1, "SET", "page", 1)
    with program(site) as shop:
        expect((shop.call("FLUSHDB"), site.call(1, "EXISTS", "page")), ("OK", 0))


def main():
    with Nodes(1) as site:
        protect(site, "yes")
        site.call(1, "ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@all", "-@admin")
        site.call(1, "TS.CREATE", SERIES, "LABELS", "__name__", "temperature", "device", "freezer")
        site.call(1, "TS.MADD", *(word for n in range(499, -1, -1) for word in (SERIES, NOW - 1000 * n, -18)))
        site.call(1, "ZADD", "skein:boards", 1, PIN)
        site.call(1, "MQTT", "LINK", "raw/#", "STREAM", "raw", "MAXLEN", 100)
        site.call(1, "RULE", "CREATE", "warm", "WHEN", "temperature > -15")
        site.call(1, "RULE", "CREATE", "other", "WHEN", "temperature > 50", "TO", "events")
        for part in (names_are_reserved, a_program_flushes, databases_share_their_memory, django_clears_its_cache, an_administrator_deletes,
                     an_administrator_replaces, streams_come_back, a_series_expires, its_own_streams_grow, a_queue_grows, its_results_are_large,
                     its_series_multiply, a_first_write_has_a_bound, a_cache_evicts, other_spaces, a_restart):
            part(site)
            is_whole(site)
        protect(site, "no")
        with program(site) as shop:
            expect((shop.call("FLUSHDB"), shop.call("DBSIZE")), ("OK", 0))


run(main)
