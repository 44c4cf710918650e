"""The cases of test/promql, on a node that has chosen sensors' arithmetic; and how that choice and the notes reach a user.

The files have the format of Prometheus's tests (promqltest.py), and these additions:

    eval_strict ...            asks below /strict
        expect notes KIND...   the kinds of the answer's warnings; without this line there must be none
    call COMMAND...            a series' key is NAME{LABEL=VALUE,...}
    downsample PATTERN WORD... sets that policy, and waits until the first hour has only buckets
"""
import calendar
import json
import pathlib
import shlex
import subprocess
import time

from harness import SKEIN, RespError, check, expect, run, wait_for
from nodes import Nodes, fields
from prometheus import ask
from promqltest import Script, blocks
from web import http_port

CASES = pathlib.Path(__file__).parent.parent / "promql"
MINUTE = 60_000


class SensorScript(Script):
    def key_of(self, labels):
        others = ",".join(f"{name}={value}" for name, value in labels if name != "__name__")
        return dict(labels)["__name__"] + (f"{{{others}}}" if others else "")

    def downsample(self, words):
        self.client.call("TS.DOWNSAMPLE", "SET", *words)
        wait_for("the buckets are filled", lambda: not any(fields(policy)["filling"] for policy in self.client.call("TS.DOWNSAMPLE", "LIST")))
        for key in (key for key in self.client.call("KEYS", "*") if b"@" not in key):
            wait_for("the samples have gone", lambda: not self.client.call("TS.RANGE", key, 0, 60 * MINUTE))

    def run(self, command, lines):
        """None, or what went wrong."""
        verb, *words = command.split()
        if verb.startswith("eval"):
            self.path = "/strict/api/v1/" if verb == "eval_strict" else "/api/v1/"
            wanted = [kind for line in lines if line.startswith("expect notes") for kind in line.split()[2:]]
            wrong = self.evaluate(command, lines)
            return wrong or ([warning.partition(":")[0] for warning in self.warnings] != wanted and f"the warnings are {self.warnings}")
        {"clear": self.clear, "load": lambda: self.load(command, lines), "call": lambda: self.client.call(*words),
         "downsample": lambda: self.downsample(words)}[verb]()
        return None


def cases(site, port):
    failures, count = [], 0
    with site.client(1, 60) as client:
        for path in sorted(CASES.glob("*.test")):
            script = SensorScript(client, port)
            for number, command, lines in blocks(path):
                count += command.startswith("eval")
                if wrong := script.run(command, lines):
                    failures.append(f"{path.name}:{number}: {command}: {wrong}")
            for policy in client.call("TS.DOWNSAMPLE", "LIST"):
                client.call("TS.DOWNSAMPLE", "DROP", fields(policy)["pattern"])
        client.call("FLUSHDB")
    check(count > 45 and not failures, "\n".join(failures))


def skein(site, *words):
    return subprocess.run([SKEIN, *map(str, words), "--addr", site.address(1)], capture_output=True, text=True, timeout=120)


def choice(site, port):
    """Two sensors last reported seven minutes ago, as they do every ten."""
    last = int(time.time()) * 1000 - 7 * MINUTE

    def found(path="/api/v1/query", **more):
        return len(ask(port, path, {"query": "slow", "time": last / 1000 + 420, **more})[1]["data"]["result"])
    check("promql" not in skein(site, "status").stdout, "a site without series is told of the choice")
    site.create_space("hall", "raft")
    for key in "slow", "hall:slow":
        for before in 3, 2, 1, 0:
            site.call(1, "TS.ADD", key, last - before * 10 * MINUTE, 30, "LABELS", "__name__", "slow")
    expect(found(), 0)
    check("option promql sensors" in skein(site, "status").stdout, "the status does not tell of the choice")
    with site.client(1, 60) as client:
        refusal, = client.pipeline([("SPACE", "ALTER", "default", "OPTION", "promql", "lax")])
        check(isinstance(refusal, RespError) and "sensors, strict" in str(refusal), refusal)

    site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
    wait_for("both spaces follow", lambda: found() == 2)
    expect([found(path) for path in ("/strict/api/v1/query", "/local/strict/api/v1/query", "/space/hall/strict/api/v1/query",
                                     "/strict/space/hall/local/api/v1/query", "/space/hall/api/v1/query")], [0, 0, 0, 0, 1])
    expect([found(lookback_delta="6m"), skein(site, "series", "query", "slow", "--strict").returncode], [0, 1])
    expect(len(ask(port, "series", {"match[]": "slow", "start": last / 1000 + 420})[1]["data"]), 2)
    check("promql" not in skein(site, "status").stdout, "the status still tells of the choice")
    check("promql sensors" in skein(site, "site", "export").stdout, "the site file lacks the choice")
    site.call(1, "SPACE", "ALTER", "hall", "OPTION", "promql", "strict")
    wait_for("a space has its own choice", lambda: found() == 1)

    site.pipeline(1, [("TS.ADD", "fed", last + minute * MINUTE, value, "FALLS", "net") for minute, value in ((5, 12), (6, 2))])
    for name, condition in ("warm", "avg(slow) > 25"), ("much", "integrate(slow[10m]) > 15000 and on () increase(fed[10m]) == -10"):
        expect(skein(site, "rule", "add", name, condition, "--every", "1s").returncode, 0)
    wait_for("the rules fire", lambda: {fields(event)["rule"] for _, event in site.call(1, "XRANGE", "alarms", "-", "+")} == {b"warm", b"much"}, 30)


def notes(site, port):
    for minute in 0, 1, 2, 30:
        site.call(1, "TS.ADD", "fridge", minute * MINUTE, 4, "LABELS", "__name__", "temp", "room", "<b>")
    query, text = "avg_over_time(temp[30m])", "no value is known for some of this time"
    labels = [[b"__name__", b"temp"], [b"room", b"<b>"]]
    expect(site.call(1, "TS.QUERY", query, "AT", 30 * MINUTE, "NOTES"),
           [[[labels[1:], [[30 * MINUTE, "4"]]]], [["gap", 7 * MINUTE, 30 * MINUTE, text.encode(), labels]]])
    answer = ask(port, "query", {"query": f"{query} + {query}", "time": 1800, "notes": 1})[1]
    expect(answer["warnings"], [f'gap: {text} (temp{{room="<b>"}}, between 1970-01-01T00:07:00Z and 1970-01-01T00:30:00Z)'])
    expect(answer["notes"], [{"kind": "gap", "from": 420, "to": 1800, "text": text, "metric": {"__name__": "temp", "room": "<b>"}}])
    done = skein(site, "series", "query", query, "--to", 30 * MINUTE)
    expect((done.returncode, done.stdout, done.stderr), (
        0, '{room="<b>"}  4\n', f'skein series: gap in temp{{room="<b>"}} from 1970-01-01T00:07:00Z to 1970-01-01T00:30:00Z: {text}\n'))

    # More notes than can name their series: the last one's time is still noted.
    with site.client(1, 60) as client:
        client.pipeline([("TS.ADD", f"many:{n}", n * 1000, 1, "LABELS", "__name__", "many", "n", f"{999 - n:03}") for n in range(600)])
    found = site.call(1, "TS.QUERY", "count(many)", "AT", 60 * MINUTE, "NOTES")[1]
    expect((len(found), found[-1][1], found[-1][4]), (513, 5 * MINUTE, []))
    expect(skein(site, "series", "query", "count(many)", "--to", 60 * MINUTE).stderr.splitlines()[-1], "skein series: and 503 more notes")


def bills(site):
    """A heat meter is read on the first of each month, in a space of its own, under a key that a shell must not run."""
    def say(*words, code=0):
        done = skein(site, "series", *words)
        check(done.returncode == code, done.stderr)
        return done.stdout.splitlines()

    def export(*words):
        return say("export", key, "--by", "month", "--aggregate", "increase", "--tz", "UTC", *words)

    def read(date, value):
        site.call(1, "TS.ADD", key, calendar.timegm(time.strptime(date, "%Y-%m-%d")) * 1000, value, "HOLD", "70d", "LABELS", "__name__", "heat")
    site.create_space("flat", "raft")
    key = "flat:it's $(heat)"
    for month, value in enumerate((48211, 48211.24, 48213, 48216, 90000, 90002), 1):
        read(f"2025-{month:02}-01", value)
    expect(export("--during", "2025-01"), [f'time,"{key}"', "2025-01-01T00:00:00Z,0.24"])
    for end in "2025-03-31T23:59:59", "2025-03-31T23:59", "2025-04-01":
        expect(export("--from", "2025-02-01", "--to", end)[1:], ["2025-02-01T00:00:00Z,1.76", "2025-03-01T00:00:00Z,3"])
    expect(say("query", "sum(increase(heat[1d])) * 0.1", "--during", "2025-03", "--tz", "UTC")[1:], ['"{}",2025-03-01T00:00:00Z,0.3'])
    for date, price in ((2025, 1, 1), 1), ((2025, 2, 9), 1), ((2025, 3, 1), 2), ((2025, 3, 9), 3):
        site.call(1, "TS.ADD", "price", calendar.timegm((*date, 0, 0, 0)) * 1000, price, "HOLD", "change")
    costs = say("query", "increase(heat[1d]) * on() price", "--by", "month", "--from", "2025-02-01", "--to", "2025-04-01", "--tz", "UTC")
    expect(costs[1], '"{}",2025-02-01T00:00:00Z,1.76,')
    check(costs[2].startswith('"{}",2025-03-01T00:00:00Z,6,') and "changed within the period" in costs[2], costs)
    for flat, hours in ("a", range(25)), ("b", range(3)):
        site.pipeline(1, [("TS.ADD", f"share{{flat={flat}}}", hour * 60 * MINUTE, 10 + hour, "HOLD", "2h", "LABELS", "__name__", "share", "flat", flat)
                          for hour in hours])
    site.pipeline(1, [("TS.ADD", "handed", quarter * 15 * MINUTE, 100 + quarter) for quarter in range(97)])
    for end, start in ("10:29:59", "10:30"), ("10:59", "11:00"), ("10:59", "10:59"):
        bills = [say("export", "handed", "--by", "day", "--aggregate", "increase", "--from", f"1970-01-01T{first}", "--to", f"1970-01-01T{last}")[1]
                 for first, last in (("00:00", end), (start, "23:59"))]
        expect(sum(float(bill.split(",")[1]) for bill in bills), 96)
    for first, last, steps in (15 * MINUTE - 1000, 30 * MINUTE, 2), (0, 59 * MINUTE, 3):  # milliseconds are meant as they are
        bounds = "--by", "day", "--from", str(first), "--to", str(last)
        expect(say("export", "handed", "--aggregate", "increase", *bounds)[1], f"1970-01-01T00:00:00Z,{steps}")
    for expression, is_noted in ("increase(share[1d]) / scalar(sum(increase(share[1d])))", True), ("increase(share[1d]) * 2", False):
        expect("gap in" in say("query", expression, "--during", "1970-01-01", "--tz", "UTC")[1], is_noted)
    rows = list(map(json.loads, export("--during", "2025", "--json")))
    asked = json.loads("".join(say("query", "increase(heat[1d])", "--by", "month", "--during", "2025", "--tz", "UTC", "--json")))
    expect(asked[0]["samples"][:len(rows)], [[row["time"], row["value"]] for row in rows])
    expect(["notes" in row for row in rows], [False, False, False, True, False])
    command = shlex.split(rows[3]["notes"][0]["text"].partition(": skein series ")[2])
    expect(command, ["exchange", key, "--at", "2025-05-01T00:00:00Z"])
    say(*command, "--old", 48217, "--new", 89998)
    expect(export("--during", "2025-04")[1:], ["2025-04-01T00:00:00Z,3"])
    expect(len(say("exchange", '{__name__=~"heat"}')), 1)
    say(*command, "--old", 4821.7, "--new", 89998)
    check(export("--during", "2025-04")[1].endswith(' --at 2025-05-01T00:00:00Z --drop"'), "a mistyped exchange is not named")
    expect(say(*command, "--drop"), ["no exchange is recorded"])
    say(*command, "--drop", code=1)
    for month, value in enumerate((8500, 8800, 9100, 940, 9700, 10000), 1):
        site.call(1, "TS.ADD", "typed", calendar.timegm((2025, month, 1, 0, 0, 0)) * 1000, value)
    april = say("export", "typed", "--by", "month", "--aggregate", "increase", "--tz", "UTC", "--during", "2025-04", "--json")
    say(*shlex.split(json.loads(april[0])["notes"][0]["text"].partition(": skein series ")[2]), "--yes")
    expect([float(value) for _, value in site.call(1, "TS.RANGE", "typed", "-", "+")], [8500, 8800, 9100, 9700, 10000])
    for year, is_mistyped in (2025, False), (2099, True):
        sheet = pathlib.Path(site.folder, "typed.csv")
        sheet.write_text(f"Datum;Stand\n13.01.2025;540\n13.02.{year};569\n13.03.2025;580\n")
        expect("mistyped" in skein(site, "series", "import", "typed", sheet, "--dry-run").stderr, is_mistyped)
    read("2025-06-27", 90003)
    read("2025-08-03", 90005)
    check("not read near the edge" in export("--during", "2025-06")[1], "June lacks four days, and has no note")
    for wrong in ("export", key, "--during", "2025-13"), ("set", key, "--most", "25"), ("set", key, "--falls", "wrap:0"), ("exchange", key, "--old", 1):
        say(*wrong, code=64)
    with site.client(1, 60) as client:
        refusals = client.pipeline([("TS.QUERY", "heat", "EDGES", 2, 1), ("TS.QUERY", "heat", "EDGES", 2), ("TS.ALTER", key, "EXCHANGES", "2,1"),
                                    ("TS.RANGE", key, 0, 9, "AGGREGATION", "increase", "EDGES", 10)])
    check(all(isinstance(refusal, RespError) for refusal in refusals), refusals)


def a_retired_meter(site):
    """The total in which its readings end is too low. Later ones do not miss it."""
    now, day = int(time.time()) * 1000, 24 * 60 * MINUTE
    site.pipeline(1, [("TS.ADD", "gone", now - hours * 60 * MINUTE, 100 - hours, "HOLD", "3h") for hours in range(60, 0, -1)])
    site.call(1, "RULE", "RETIRE", "gone")

    def kinds(end):
        return [note[0] for note in site.call(1, "TS.QUERY", "increase(gone[1d])", "AT", end, "NOTES")[1]]
    expect(kinds(now - MINUTE), [])
    wait_for("the day has a gap", lambda: kinds(int(time.time() * 1000)) == ["gap"])
    later = int(time.time() * 1000)
    expect(site.call(1, "TS.QUERY", "increase(gone[1d])", "EDGES", later, later + day, "NOTES"), [[], []])


def pulses(site):
    """A rain gauge sends its tips of 0.25 mm, and once an error code. The export's sum is that of a query."""
    def daily_sum():
        done = skein(site, "series", "export", "tips", "--by", "day", "--aggregate", "sum", "--during", "1970-01-01", "--tz", "UTC")
        return float(done.stdout.splitlines()[1].split(",")[1])
    for minute, is_on_edge in (59, False), (60, True):
        site.call(1, "TS.ADD", "amounts", minute * MINUTE, 3)
        done = skein(site, "series", "export", "amounts", "--by", "hour", "--aggregate", "sum")
        expect("--dated end" in done.stderr, is_on_edge)
    site.call(1, "TS.ADD", "amounts", 300 * MINUTE, 7)
    for words, rows in ((("start",), [(0, 3), (1, 3), (5, 7)]), (("end",), [(0, 6), (4, 7)]),
                        (("end", "--to", "1970-01-01T00:59:59"), [(0, 6)]), (("end", "--from", "1970-01-01T01:00"), [(4, 7)])):
        done = skein(site, "series", "export", "amounts", "--by", "hour", "--aggregate", "sum", "--dated", *words)
        expect([(int(row[11:13]), int(row.split(",")[1])) for row in done.stdout.splitlines()[1:]], rows)
        check("--dated" not in done.stderr, done.stderr)
    site.pipeline(1, [("TS.ADD", "tips", minute * MINUTE, tips) for minute, tips in ((10, 3), (20, 65535), (30, 5), (3000, 0))])
    site.call(1, "TS.ALTER", "tips", "SCALE", 0.25, "VALID", "0,1000")
    expect(daily_sum(), 2)
    expect(float(site.call(1, "TS.QUERY", "sum_over_time(tips[1d])", "AT", 24 * 60 * MINUTE)[0][1][0][1]), 2)
    expect(float(site.call(1, "TS.RANGE", "tips", 0, 60 * MINUTE, "AGGREGATION", "sum", 60 * MINUTE)[0][1]), 65543)
    site.call(1, "TS.DOWNSAMPLE", "SET", "tips", "RAW", "1h", "KEEP", "sum", "1h", "forever")
    wait_for("the samples have gone", lambda: not site.call(1, "TS.RANGE", "tips", 0, 60 * MINUTE))
    expect(daily_sum(), 2)
    with site.client(1, 60) as client:
        refusals = client.pipeline([("TS.RANGE", "tips", 0, 9, *words, "CALIBRATED")
                                    for words in ((), ("AGGREGATION", "twa", 5), ("AGGREGATION", "sum", 5, "EMPTY"))])
    check(all(isinstance(refusal, RespError) for refusal in refusals), refusals)


def held_values(site):
    """A held value counts for a day's highest, but not for the future. Only expired time before the first sample is a gap."""
    site.pipeline(1, [("TS.ADD", "cellar", hour * 60 * MINUTE, value, "HOLD", "change") for hour, value in ((20, 11), (33, 4))])
    done = skein(site, "series", "export", "cellar", "--by", "day", "--aggregate", "max", "--during", "1970-01-02", "--tz", "UTC")
    expect(done.stdout.split()[1:], ["1970-01-02T00:00:00Z,11"])
    expect(site.call(1, "TS.QUERY", "integrate(cellar[1h])", "AT", int(time.time()) * 1000 + 600 * MINUTE, "NOTES"), [[], []])
    for retention, kinds in (0, []), (60 * MINUTE, ["gap"]):
        site.call(1, "TS.ALTER", "cellar", "RETENTION", retention)
        expect([note[0] for note in site.call(1, "TS.QUERY", "avg_over_time(cellar[2d])", "AT", 48 * 60 * MINUTE, "NOTES")[1]], kinds)


def rules_on_a_single_sample(site):
    """It may be a set-point, so a window keeps it. It may be a dead sensor's, so it is absent too."""
    site.call(1, "TS.ADD", "once", int(time.time()) * 1000 - 600 * MINUTE, 21)
    for name, query in ("kept", "avg_over_time(once[10m]) > 20"), ("gone", "absent(once)"):
        site.call(1, "RULE", "CREATE", name, "WHEN", query, "EVERY", "100ms", "SEVERITY", "critical")
        wait_for(f"{query} fires", lambda name=name: "firing" in str(site.call(1, "ALARM", "LIST", name)))
        site.call(1, "RULE", "DROP", name)


def a_reading_that_is_ahead(site):
    """The dashboard asks so for the calibrated present value."""
    at = int(time.time()) * 1000 + 60 * MINUTE
    for time_ms, reading, rows in (at, 20, [[at, "19.5"]]), (at + 9, 21, [[at + 9, "20.5"]]), (at + 18, 85, []):
        site.call(1, "TS.ADD", "early", time_ms, reading, "OFFSET", -0.5, "VALID", "-55,84")
        expect(site.call(1, "TS.RANGE", "early", time_ms, time_ms, "AGGREGATION", "mean", 1), rows)


def local_times(site):
    midnight = 1729987200_000  # of 27 October 2024 in UTC. An hour later, Berlin's clocks went back
    site.pipeline(1, [("TS.ADD", "pulses", midnight + 10 * n * MINUTE, 1) for n in range(12)])
    for zone, rows in (("Europe/Berlin", ["02:00:00+02:00,6", "02:00:00+01:00,6"]), ("+05:30", ["05:00:00+05:30,3", "06:00:00+05:30,6", "07:00:00+05:30,3"])):
        done = skein(site, "series", "export", "pulses", "--by", "hour", "--aggregate", "sum", "--tz", zone)
        expect([",".join(row.split(",")[:2]) for row in done.stdout.splitlines()[1:]], ["2024-10-27T" + row for row in rows])
    cut = skein(site, "series", "export", "pulses", "--to", "2024-10-27")
    whole = skein(site, "series", "export", "pulses", "--to", cut.stderr.split("--to ")[2].split()[0])
    expect((len(cut.stdout.split()), len(whole.stdout.split()), whole.stderr), (2, 13, ""))
    queries = ["hour()"], ["day_of_week()"], ["hour()", "--strict"], ["hour(vector(time() + 3600))"]
    expect(["in UTC" in skein(site, "series", "query", *words).stderr for words in queries], [True, True, False, False])


def main():
    with Nodes(1, ("--http-port", "0")) as site:
        site.call(1, "DBSIZE")
        port = http_port(site, 1)
        choice(site, port)
        notes(site, port)
        bills(site)
        a_retired_meter(site)
        pulses(site)
        held_values(site)
        rules_on_a_single_sample(site)
        a_reading_that_is_ahead(site)
        local_times(site)
        for rule in "warm", "much":
            site.call(1, "RULE", "DROP", rule)
        for space in "hall", "flat":
            site.call(1, "SPACE", "DROP", space, "FORCE")
        cases(site, port)


run(main)
