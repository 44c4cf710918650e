"""Downsampled and described series under skein export and skein import, and under writes to the names of their views."""
import time

from harness import check, expect, RespError, run, wait_for
from nodes import Nodes, skein

HOUR, DAY = 3_600_000, 86_400_000
DAYS, READINGS_A_DAY = 12, 144
START = (int(time.time() * 1000) // DAY - DAYS) * DAY
POLICY = ("series", "downsample", "[lm]*", "raw", "2d", "keep", "avg,last", "1h", "10y")
WORDS = ("LOCK", "UNLOCK", "JAM")
HOURLY_MEANS = [[START + hour * HOUR, 100 + 6 * hour + 2.5] for hour in range(DAYS * 24 - 1)]  # the last hour is open


def shell(site, *words):
    return skein(*words, "--addr", site.address(1))


def rows(site, *words):
    return [[at, float(value)] for at, value in site.call(1, "TS.RANGE", *words)]


def fill(site):
    site.call(1, "TS.CREATE", "meter", "TYPE", "counter", "UNIT", "Wh")
    site.call(1, "TS.ALTER", "meter", "UNIT", "kWh")
    site.call(1, "TS.MADD", *(word for i in range(DAYS * READINGS_A_DAY) for word in ("meter", START + i * DAY // READINGS_A_DAY, 100 + i)))
    site.call(1, "TS.CREATE", "lock", "TYPE", "state")
    site.call(1, "TS.ADD", "lock", START - HOUR, "NEVER AGAIN")
    site.call(1, "TS.DEL", "lock", "-", "+")  # its word keeps its number
    site.call(1, "TS.MADD", *(word for i in range(DAYS * 24) for word in ("lock", START + i * HOUR, WORDS[i % 3])))
    site.call(1, "TS.CREATE", "new", "TYPE", "state", "TITLE", "Without buckets")
    site.call(1, "TS.ALTER", "new", "HOLD", "1h")
    site.call(1, "TS.MADD", "new", 1, "GONE", "new", 2, "HERE")
    site.call(1, "TS.DEL", "new", 1, 1)
    shell(site, *POLICY)


def is_the_original(copy, site):
    for key in "meter", "lock", "new":
        expect(copy.call(1, "TS.INFO", key, "DESCRIPTION"), site.call(1, "TS.INFO", key, "DESCRIPTION"))
    expect(rows(copy, "new", "-", "+"), [[2, 3]])
    expect(rows(copy, "lock", "-", "+"), [[START + i * HOUR, 3 + i % 3] for i in range(DAYS * 24)])
    expect(rows(copy, "meter@avg:1h", "-", "+"), HOURLY_MEANS)
    for aggregator, days in ("increase", DAYS - 1), ("count", DAYS):  # the policy names neither, and no reading closes the last day
        expect(rows(copy, "meter", START, START + days * DAY - 1, "AGGREGATION", aggregator, DAY), [[START + day * DAY, READINGS_A_DAY] for day in range(days)])


def copies_have_the_years_and_the_words(site):
    shell(site, "export", site.path("all.rdb"))
    for source, has_policy in (site.path("all.rdb"), False), (site.path("all.rdb"), True), (f"redis://{site.address(1)}", False):
        with Nodes(1) as copy:
            copy.call(1, "DEL", "ready")
            if has_policy:
                shell(copy, *POLICY)
            shell(copy, "import", source)
            shell(copy, *POLICY)
            wait_for("the tiers have become buckets", lambda: copy.call(1, "DBSIZE") == 3)
            is_the_original(copy, site)


def a_mergeable_space_gets_the_views(site):
    site.call(1, "SPACE", "CREATE", "loose", "PREFIX", "loose:", "PROTOCOL", "crdt")
    site.call(1, "EXISTS", "loose:meter")
    said = skein("import", site.path("all.rdb"), "--match", "meter*", "--space", "loose", "--addr", site.address(1), code=1)  # it has no rules
    check("meter: its dump was refused" in said, said)
    expect(rows(site, "loose:meter@avg:1h", "-", "+"), HOURLY_MEANS)


def a_csv_file_comes_with_the_words(site):
    check("the words of lock are 0=off, 1=on, 2=NEVER AGAIN, 3=LOCK, 4=UNLOCK, 5=JAM" in shell(site, "series", "export", "lock"), "no words")
    check("words" not in shell(site, "series", "export", "meter"), "a meter has words")


def exported_buckets_say_that_they_lack_corrections(site):
    check("corrected" not in shell(site, "series", "export", "meter@avg:1h"), "it has no corrections")
    site.call(1, "TS.ALTER", "meter", "SCALE", 40)
    said = shell(site, "series", "export", "meter@avg:1h")
    check("the summaries of meter are not corrected" in said and "--scale 40" in said, said[-300:])
    site.call(1, "TS.ALTER", "meter", "SCALE", "")
    site.call(1, "TS.ADD", "own@avg:1h", START, 1, "SCALE", 2)  # it only looks like a view
    check("--scale 2" in shell(site, "series", "export", "own@avg:1h"), "its own scale is not named")
    site.call(1, "DEL", "own@avg:1h")


def no_write_hides_a_view(site):
    view = "meter@avg:1h"
    with site.client(1, 60) as client:
        replies = client.pipeline([("TS.ADD", view, START, 1), ("TS.INCRBY", view, 1), ("TS.DEL", view, "-", "+"), ("TS.ALTER", view, "RETENTION", 5)])
    check(all(isinstance(reply, RespError) and "only shows the buckets" in str(reply) for reply in replies), replies)
    expect((rows(site, view, "-", "+"), site.call(1, "TTL", view), site.call(1, "TTL", "meter@max:1h")), (HOURLY_MEANS, -1, -2))


def a_view_takes_labels(site):
    view, end = "meter@avg:1h", START + DAYS * DAY
    site.call(1, "TS.ALTER", view, "LABELS", "report", "hourly")
    expect(site.call(1, "TS.QUERYINDEX", "report=hourly"), [view.encode()])
    site.call(1, "TS.ADD", "meter", end, 100 + DAYS * READINGS_A_DAY)
    wanted = HOURLY_MEANS + [[end - HOUR, HOURLY_MEANS[-1][1] + 6]]
    expect(rows(site, view, "-", "+"), wanted)
    expect((site.call(1, "DEL", view), site.call(1, "DBSIZE")), (1, 3))  # it is a view again
    expect(rows(site, view, "-", "+"), wanted)


def main():
    with Nodes(1) as site:
        fill(site)
        is_the_original(site, site)
        copies_have_the_years_and_the_words(site)
        a_csv_file_comes_with_the_words(site)
        exported_buckets_say_that_they_lack_corrections(site)
        no_write_hides_a_view(site)
        a_view_takes_labels(site)
        a_mergeable_space_gets_the_views(site)


run(main)
