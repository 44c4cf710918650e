"""Moving in from InfluxDB: its export is imported, also in parts and through a dying leader; then downsampled, and summed by local days."""
import datetime
import gzip
import os
import subprocess
import time
import zoneinfo

from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes, skein

T0, HOUR = 1600000000000, 3600000
# In the form in which influx_inspect 1.6 writes it: one field a line, strings with their newlines, shards in any order.
EXPORT = r'''# INFLUXDB EXPORT: 1677-09-21T00:12:43Z - 2262-04-11T23:47:16Z
# DDL
CREATE DATABASE _internal WITH NAME monitor
CREATE DATABASE "my home" WITH NAME autogen
CREATE DATABASE "my home" WITH NAME "a year"
# DML
# CONTEXT-DATABASE:_internal
# CONTEXT-RETENTION-POLICY:monitor
# writing tsm data
runtime,hostname=pi Alloc=9007199254740993i @
# CONTEXT-DATABASE:my home
# CONTEXT-RETENTION-POLICY:autogen
# writing tsm data
fast v=1 @
fast v=2 1600000000000000100
log,host=a text="line one
air temp=99 @
# CONTEXT-DATABASE:x" @
my\ pipe,a=b\=c size\"in=2 @
°C,friendly\ name=Hall\,\ north big=1e+21 @
°C,friendly\ name=Hall\,\ north on=true @
°C,friendly\ name=Hall\,\ north state="a \"b\" c\\" @
# writing wal data
air n=-5i @
# CONTEXT-DATABASE:my home
# CONTEXT-RETENTION-POLICY:a year
# writing wal data
air n=1u @
'''.replace("@", f"{T0}000000")
AUTOGEN = {"fast_v": 2, r'my pipe_size"in{a=b\=c}': 2, r"°C_big{friendly name=Hall\, north}": 1e21, r"°C_on{friendly name=Hall\, north}": 1, "air_n": -5}


def series(site, *words, code=0, node=1):
    return skein("series", *words, "--addr", site.address(node), code=code)


def write(site, name, data):
    with open(site.path(name), "wb") as file:
        file.write(data)
    return site.path(name)


def imported(site, data, *options, code=0):
    site.call(1, "FLUSHALL")
    said = series(site, "import", write(site, "export", data), *options, code=code)
    return {key.decode(): float(site.call(1, "TS.GET", key)[1]) for key in site.call(1, "KEYS", "*")}, said


def count(site, key, node=1):
    return int(site.call(node, "TS.RANGE", key, "-", "+", "AGGREGATION", "count", 10**15)[0][1])


def forms(site):
    text = EXPORT.encode()
    stored, said = imported(site, text, code=1)
    check(not stored and "'my home/autogen', 'my home/a year'" in said, said)
    for data in text, gzip.compress(text), text.replace(b"\n", b"\r\n"):
        stored, said = imported(site, data, "--database", "my home/autogen")
        expect(stored, AUTOGEN)
        check("6 samples stored in 5 series" in said and "0 problems, 1 repeated times, 2 strings" in said, said)
    expect(imported(site, text, "--database", "my home/a year", "--prefix", "old_", "--separator", ":")[0], {"old_air:n": 1})
    expect(imported(site, text, "--database", "*")[0], {**AUTOGEN, "air_n": 1})
    stored, said = imported(site, text, "--database", "*", "--dry-run")
    check(not stored and "would write air_n" in said, said)
    check(not os.path.exists(site.path("export.resume")), "the state is left behind")


def bad_input(site):
    text = EXPORT.encode()
    for data, words in (text[:-9], "ends within a line"), (gzip.compress(text, 0)[:-17], "cut short"):
        stored, said = imported(site, data, "--database", "*", code=1)
        check(stored == AUTOGEN and words in said, (stored, said))
    stored, said = imported(site, b"a v=1 %d\nb v=1\nc v=\x1b[2J %d\nd s=\"%s\" %d\ne v=2 %d" % (T0, T0, b"x" * (3 << 20), T0, T0), "--time-unit", "ms", code=1)
    expect(stored, {"a_v": 1, "e_v": 2})
    check("line 2: it has no time" in said and "line 4: " in said and "3 problems" in said and "\x1b" not in said, said)
    for line in b"a v=1 1600000000\n", b"2024-03-14 09:30,1.5\n":
        stored, said = imported(site, line * 1000, code=1)
        check(not stored and "--time-unit" in said and said.count("\n") < 30, said)
    other = write(site, "precious", b"mine")
    check("no state of an import" in imported(site, text, "--state", other, code=1)[1] and os.path.getsize(other) == 4, "a file was overwritten")


def large(name, rows):
    return "".join(f"{name},room={i % 2} temp={i % 1000 / 10} {T0 + i // 2 * 1000}000000\n" for i in range(rows)).encode()


def resuming(site):
    """A key that the user may not write stops it, behind more samples than are sent at once."""
    text = large("air", 70000) + large("oven", 10)
    site.call(1, "RULE", "CREATE", "hot", "SERIES", "FILTER", "__name__=oven_temp", "ABOVE", 0.5)
    for data in text, gzip.compress(text, 1):
        site.pipeline(1, [("FLUSHALL",), ("ACL", "SETUSER", "mover", "reset", "on", ">secret", "~air*", "+ts.ingest")])
        words = ("import", write(site, "large", data), "--user", "mover", "--pass", "secret", "--resume")
        check("with --resume it goes on" in series(site, *words, code=77), "it does not say how to go on")
        check("other options" in series(site, *words, "--prefix", "air", code=1), "it resumes another import")
        site.pipeline(1, [("DEL", "air_temp{room=0}"), ("ACL", "SETUSER", "mover", "~oven*")])
        check("70010 samples stored" in series(site, *words), "it has miscounted")
        expect([count(site, key) for key in ("air_temp{room=0}", "air_temp{room=1}", "oven_temp{room=1}")], [(70000 - 65536) // 2, 35000, 5])
    series(site, "import", write(site, "today", b"oven,room=1 temp=99 %d\n" % time.time()), "--time-unit", "s")
    expect([entry[1][-1] for entry in site.call(1, "XREAD", "BLOCK", 25000, "STREAMS", "alarms", 0)[0][1]], [b"99"])
    site.pipeline(1, [("RULE", "DROP", "hot"), ("FLUSHALL",)])


def downsampling(site):
    now = int(time.time() * 1000) // HOUR * HOUR
    site.call(1, "TS.ADD", "air_temp", now, 20)
    said = series(site, "downsample", "air*", "raw", "7d", "keep", "avg,max", "1h", "10y")
    expect(said, "air* raw 7d keep avg,max 1h 10y: found 1 series\n")
    expect(series(site, "downsample"), said)
    weeks = [[f"air temp={week} {now - (week * 168 - hour) * HOUR}\n" for hour in range(168)] for week in (1, 10, 2, 3, 9)]
    series(site, "import", write(site, "weeks", "".join(sum(weeks, [])).encode()), "--time-unit", "ms")
    wait_for("the import is downsampled", lambda: site.call(1, "TS.INFO", "air_temp@max:1h")[1] == 5 * 168)
    expect(series(site, "export", "air*").split("\n")[0], 'time,"air_temp"')
    expect(len(series(site, "export", "air*@*").split("\n")[0].split(",")), 3)
    series(site, "downsample", "air*", "--drop")
    series(site, "downsample", "air*", "--drop", code=1)


def local_days(site):
    """Until 2007 New York's summer began a few weeks later. São Paulo's began with a midnight that was skipped."""
    for name, first in ("America/New_York", (2006, 3, 10)), ("America/Sao_Paulo", (2017, 10, 1)), ("Asia/Kolkata", (2024, 2, 20)):
        zone, start = zoneinfo.ZoneInfo(name), int(datetime.datetime(*first, tzinfo=datetime.timezone.utc).timestamp())
        times = range(start, start + 30 * 86400, 1800)
        site.pipeline(1, [("TS.ADD", name, at * 1000, 7 + index) for index, at in enumerate(times)])
        for unit, size in ("day", 10), ("month", 7):
            wanted = {}
            for at in times[1:]:  # a reading at midnight closes the day before
                day = datetime.datetime.fromtimestamp(at - 1, zone).isoformat()[:size]
                wanted[day] = wanted.get(day, 0) + 1
            rows = series(site, "export", name, "--by", unit, "--aggregate", "increase", "--tz", name).splitlines()[1:]
            rows = [row for row in rows if not row.startswith("skein series: gap")]  # before its pace is known, and after its end
            expect([(row[:size], int(row.split(",")[1])) for row in rows], list(wanted.items()))


def a_leader_dies(site):
    site.call(1, "SET", "begun", 1)
    leader = wait_for("a leader", lambda: next((n for n in (1, 2, 3) if site.spaces(n)["default"]["role"] == b"leader"), None))
    other = leader % 3 + 1
    text = large("air", 140000)
    site.call(other, "TS.DOWNSAMPLE", "SET", "air*", "KEEP", "count", "1m", "forever")
    with subprocess.Popen([SKEIN, "series", "import", "-", "--addr", site.address(other)], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as importer:
        importer.stdin.write(text[:-1000])
        importer.stdin.flush()
        wait_for("it has begun", lambda: site.call(other, "EXISTS", "air_temp{room=0}"))
        site.end(leader)
        importer.communicate(text[-1000:], 120)
    expect(importer.returncode, 0)
    for node in site.processes:
        expect(count(site, "air_temp{room=1}", node), 70000)
        wait_for("all minutes are counted", lambda node=node: site.call(node, "TS.RANGE", "air_temp{room=1}@count:1m", "-", "+", "LATEST",
                                                                        "AGGREGATION", "sum", 10**15) == [[0, "70000"]])


def main():
    with Nodes(1) as site:
        for part in forms, bad_input, resuming, downsampling, local_days:
            part(site)
    with Nodes(3) as site:
        a_leader_dies(site)


run(main)
