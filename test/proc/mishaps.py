"""Meters and heaters that each suffer two mishaps, and their owner, who types what the notes say. For series-oracle.py."""
import csv
import datetime
import hashlib
import itertools
import math
import random
import re
import shlex
import zoneinfo

from harness import SEED, check, expect, wait_for
from nodes import fields
from plant import DAY, HOUR, MINUTE, ZONE, ZONE_RULE, at, local_midnight
from plant_readers import run_skein

EDGES = [local_midnight(day) for day in range(5, 11)]  # they begin before the meters do, and one day has 23 hours
TIMES = range(at(5, 6), at(10, 12), 20 * MINUTE)  # so a reading lies on each edge
MISHAPS = "unmounted", "wrap", "lower", "higher", "spike", "zeros", "silence", "code", "scale", "none"
REGISTER, SECRET = 100_000, "a heater's own secret"


class Meter:
    """`used` and `shown` are by the time. The first mishap falls on the second day, and the other on the fourth."""

    def __init__(self, *mishaps):
        self.name, dice = "_".join(mishaps), random.Random(f"{SEED} {mishaps}")
        self.key, self.mishaps, self.flags, self.exchanges = f"kwh{{id={self.name}}}", mishaps, [], {}
        self.used = {time: dice.randrange(20, 60) / 100 * (time > TIMES[0]) for time in TIMES}
        self.shown = dict(zip(TIMES, (48211 + total for total in itertools.accumulate(self.used.values()))))
        for day, mishap in zip((6, 8), mishaps):
            getattr(self, mishap)(at(day, dice.randrange(3, 12), dice.choice((0, 20, 40))))

    def shift(self, start, by):
        self.shown.update({time: value + by for time, value in self.shown.items() if time >= start and value})

    def exchange(self, when, by):
        self.exchanges[when // DAY] = self.shown[when] - self.used[when], self.shown[when] + by
        self.used[when] = 0
        self.shift(when, by)

    def unmounted(self, when):
        self.shown.update({time: 0 for time in TIMES if time < when})
        self.used.update({time: 0 for time in TIMES if time <= when})

    def wrap(self, when):
        self.shift(0, REGISTER + 0.1 - self.shown[when])
        self.shift(when, -REGISTER)

    def lower(self, when):
        self.exchange(when, -511 if self.shown[when] > 1000 else 9000)

    def higher(self, when):
        self.exchange(when, 30000)

    def spike(self, when):
        self.shown[when] += 20000

    def zeros(self, when):
        self.shown.update({time: 0 for time in TIMES if when <= time < when + 8 * HOUR})

    def silence(self, when):
        self.shown = {time: value for time, value in self.shown.items() if not when <= time < when + 8 * HOUR}

    def code(self, when):
        self.shown[when] = -127
        self.flags += ["--valid", "0,1e6"]

    def scale(self, when):
        when -= when % HOUR
        self.used.update({time: 40 * used for time, used in self.used.items() if time > when})
        self.flags += ["--scale", 40, "--from", when]

    def none(self, when):
        pass

    def daily(self, when):
        """A valve that waters once a day, and shows the litres of that day."""
        self.shown = {time: (118 + time // DAY % 7) * (time % DAY > 7 * HOUR) for time in TIMES}
        self.used = {time: self.shown[time] * (time % DAY == 7 * HOUR + 20 * MINUTE) for time in TIMES}

    def backwards(self, when):
        self.used = {time: -used for time, used in self.used.items()}
        self.shown = dict(zip(TIMES, (50.005 + total for total in itertools.accumulate(self.used.values()))))

    def wallbox(self, when):
        self.used = {time: 3.7 if when <= time < when + 3 * HOUR else used / 100 for time, used in self.used.items()}
        self.shown = dict(zip(TIMES, (800 + total for total in itertools.accumulate(self.used.values()))))

    def truth(self, start, end):
        return sum(used for time, used in self.used.items() if start < time <= end)


# ---- The ways in. Each yields a series' id, a period's start, its value, and the kinds of its notes ----

def kinds_of(notes, start, end):
    return {kind if isinstance(kind, str) else kind.decode() for kind, since, until, *_ in notes if since < end and until > start}


def id_of(labels):
    return dict(labels)[b"id"].decode()


def query_rows(site, expression, starts, *words):
    result, notes = site.call(1, "TS.QUERY", expression, *words, "NOTES")
    for labels, rows in result:
        own = [note for note in notes if id_of(note[4]) == id_of(labels)]
        yield from ((id_of(labels), starts[end], value, kinds_of(own, starts[end], end)) for end, value in rows)


def by_windows(site, metric, ask, edges):
    for start, end in itertools.pairwise(edges):
        yield from query_rows(site, f"{ask[0]}({metric}[{end - start}ms])", {end: start}, "AT", end)


def by_edges(site, metric, ask, edges):
    return query_rows(site, f"{ask[0]}({metric}[1s])", dict(zip(edges[1:], edges)), "EDGES", *edges)


def range_rows(site, command, metric, ask, edges, *bucket):
    for key, labels, _ in site.call(1, "TS.MGET", "WITHLABELS", "FILTER", f"__name__={metric}"):
        rows, notes = site.call(1, command, key, edges[0], edges[-1] - 1, "AGGREGATION", ask[1], *bucket, "NOTES")
        for start, value in ((max(start, edges[0]), value) for start, value in rows):
            yield id_of(labels), start, value, kinds_of(notes, start, edges[edges.index(start) + 1])


def by_bars(site, metric, ask, edges):
    return range_rows(site, "TS.RANGE", metric, ask, edges, "EDGES", *edges[1:-1])


def by_days_backwards(site, metric, ask, edges):
    return range_rows(site, "TS.REVRANGE", metric, ask, edges, "day", "ZONE", ZONE_RULE)


def sheet(site, edges, *words):
    done = run_skein(site, 1, *words, "--by", "day", "--tz", ZONE, "--from", edges[0], "--to", edges[-1] - 1)
    check(done.returncode == 0, done.stderr)
    for row in csv.DictReader(done.stdout.splitlines()):
        yield max(edges[0], round(datetime.datetime.fromisoformat(row.pop("time")).timestamp() * 1000)), row.pop("note", ""), row


def by_export(site, metric, ask, edges):
    for start, note, cells in sheet(site, edges, "export", f"*{metric}{{*", "--aggregate", ask[1]):
        for key in filter(cells.get, cells):
            yield re.search(r"id=(\w+)", key)[1], start, cells[key], set(re.findall(rf"(\w+) in {re.escape(key)}: ", note))


def by_shell(site, metric, ask, edges):
    for start, note, cells in sheet(site, edges, "query", f"{ask[0]}({metric}[1d])"):
        yield re.search(r'id="(\w+)', cells["series"])[1], start, cells["value"], set(re.findall(rf"(\w+) in {metric}", note))


def ask_every_way(site, metric, ask, edges):
    """`ask` is a function of PromQL and its aggregator. Gives the one answer, by id and start."""
    answers = {way.__name__: {(name, start): (round(float(value), 6), kinds) for name, start, value, kinds in way(site, metric, ask, edges)}
               for way in (by_windows, by_edges, by_bars, by_days_backwards, by_export, by_shell)}
    first = answers["by_windows"]
    for way, answer in answers.items():
        expect((way, {cell: (answer.get(cell), first.get(cell)) for cell in {*first, *answer} if answer.get(cell) != first.get(cell)}), (way, {}))
    return first


def downsample(site, pattern, keys, until, raw, bucket):
    site.call(1, "TS.DOWNSAMPLE", "SET", pattern, "RAW", raw, "KEEP", "last", bucket, "forever")
    wait_for("the buckets are filled", lambda: not any(fields(policy)["filling"] for policy in site.call(1, "TS.DOWNSAMPLE", "LIST")))
    wait_for("the samples have gone", lambda: not any(site.call(1, "TS.RANGE", key, 0, until) for key in keys))


# ---- The story ----

def judge(site, meters, stage, is_settled):
    answer, lies = ask_every_way(site, "kwh", ("increase", "increase"), EDGES), []
    for meter, (day, (start, end)) in itertools.product(meters, enumerate(itertools.pairwise(EDGES))):
        value, kinds = answer[meter.name, start]
        mishap = meter.mishaps[0] if meter.mishaps[0] in ("daily", "backwards") else meter.mishaps[day // 2] if day % 2 else "none"
        is_true = math.isclose(value, meter.truth(start, end), abs_tol=1e-5)
        if mishap in ("none", "scale", "wallbox") or (is_settled and mishap not in ("zeros", "silence", "code")):
            is_right = is_true and not kinds
        else:
            is_right = is_true or (kinds and not is_settled)
        if not is_right:
            lies.append(f"{stage}, {meter.name}, day {day}: {value} for {meter.truth(start, end)}, with {kinds or 'no note'}")
    check(not lies, "\n".join(lies))


def follow_notes(site, meter):
    """The owner knows that false zeros are no restart, and has written down the readings at each exchange."""
    for _ in range(5):
        notes = site.call(1, "TS.RANGE", meter.key, EDGES[0], EDGES[-1], "AGGREGATION", "increase", "EDGES", "NOTES")[1]
        advice = [(until, text.decode().partition(": skein series ")[2]) for _, _, until, text in notes
                  if b": skein series " in text and not ("zeros" in meter.mishaps and b"those zeros" in text)]
        if not advice:
            return
        when, command = advice[0]
        for reading in meter.exchanges.get(when // DAY, ()):
            command = command.replace("READING", f"{reading:.2f}", 1)
        done = run_skein(site, 1, *shlex.split(command))
        check(done.returncode == 0, f"{command}: {done.stderr}")
    check(False, f"the notes of {meter.name} do not settle: {notes}")


def meters_in_pairs(site):
    meters = [Meter(*pair) for pair in (*itertools.combinations(MISHAPS, 2), *((one, "none") for one in ("daily", "backwards", "wallbox", "none")))]
    for meter in meters:
        site.call(1, "TS.CREATE", meter.key, "TYPE", "counter", "LABELS", "__name__", "kwh", "id", meter.name)
        site.call(1, "TS.MADD", *(word for time, value in meter.shown.items() for word in (meter.key, time, round(value, 4))))
        check(not meter.flags or run_skein(site, 1, "set", meter.key, *meter.flags).returncode == 0, meter.flags)
    for stage in "raw", "downsampled":
        if stage == "downsampled":
            for meter in meters:
                site.call(1, "TS.ALTER", meter.key, "FALLS", "", "MOST", "", "EXCHANGES", "")
            downsample(site, "kwh*", [meter.key for meter in meters], EDGES[-1], "1h", "1h")
        judge(site, meters, stage, False)
        for meter in meters:
            follow_notes(site, meter)
        judge(site, meters, f"{stage} and settled", True)


# ---- Heaters, whose mishaps the registry must see for itself ----

class Heater:
    """It reports 2 kW, which holds until it changes."""

    def __init__(self, site, *mishaps):
        self.site, self.mishaps, self.name = site, mishaps, "_".join(mishaps)
        self.key, self.client, self.off_ms = f"watts{{id={self.name}}}", None, 0
        site.call(1, "TS.CREATE", self.key, "HOLD", "change", "VALID", "0,3000", "LABELS", "__name__", "watts", "id", self.name, "device", self.name)
        self.recover("removed")

    def wait_until(self, presence):
        wait_for(f"{self.name} is {presence}", lambda: fields(self.site.call(1, "DEVICE", "GET", self.name))["presence"].decode() == presence)

    def suffer(self, mishap):
        if mishap == "code":
            self.site.call(1, "TS.ADD", self.key, "*", 65535)
        elif mishap == "removed":
            self.site.call(1, "DEVICE", "DEL", self.name)
        elif mishap == "lost":
            self.client.drop()
            self.wait_until("lost")
        elif mishap == "nap":  # which ends no value
            self.client.goodbye()

    def recover(self, mishap):
        if mishap == "removed":
            self.site.call(1, "DEVICE", "ADD", self.name, "SHA256", hashlib.sha256(SECRET.encode()).hexdigest())
        if mishap != "code":
            self.client = self.site.connect(1, self.name, login=(self.name, SECRET))
            self.wait_until("online")
        self.site.call(1, "TS.ADD", self.key, "*", 2000)


def next_second(site):
    def now():
        return site.call(1, "TS.ADD", "clock", "*", 0, "ON_DUPLICATE", "last")
    second = now() // 1000 * 1000 + 1000
    wait_for("a second begins", lambda: now() > second)
    return second


def heaters_in_pairs(site):
    site.wait_all_serve()
    heaters = [Heater(site, *pair) for pair in itertools.combinations_with_replacement(("lost", "removed", "code", "nap"), 2)]
    start = next_second(site)
    for turn in 0, 1:
        for heater in heaters:
            heater.suffer(heater.mishaps[turn])
        off_ms = -next_second(site) + next_second(site)
        for heater in heaters:
            heater.recover(heater.mishaps[turn])
            heater.off_ms += off_ms * (heater.mishaps[turn] != "nap")
    end = next_second(site)
    if len({datetime.datetime.fromtimestamp(time / 1000, zoneinfo.ZoneInfo(ZONE)).day for time in (start, end)}) > 1:
        return heaters_again(site, heaters)
    raw = ask_every_way(site, "watts", ("integrate", "integral"), [start, end])
    for heater in heaters:
        value, kinds = raw[heater.name, start]
        check(0 < value <= 2 * (end - start - heater.off_ms), f"{heater.name} draws {value} in {end - start} ms, and was off for {heater.off_ms}")
        check("gap" in kinds or not {"lost", "code"} & {*heater.mishaps}, f"{heater.name} has no gap")
    expect(raw["nap_nap", start], (2 * (end - start), set()))
    for _ in range(2):
        later = next_second(site)
        site.call(1, "TS.MADD", *(word for heater in heaters for word in (heater.key, later, 2000)))
    downsample(site, "watts*", [heater.key for heater in heaters], end, "1s", "1s")
    sealed = ask_every_way(site, "watts", ("integrate", "integral"), [start, end])
    return expect({cell: (raw[cell], sealed[cell]) for cell in raw if raw[cell][0] != sealed[cell][0]}, {})


def heaters_again(site, heaters):
    """Midnight has cut the one period in two."""
    for heater in heaters:
        site.pipeline(1, [("DEVICE", "DEL", heater.name), ("DEL", heater.key)])
    heaters_in_pairs(site)


def heaters_in_the_dark(site, morning_s):
    """The site has no power for hours, on top of each other mishap. The heater that said goodbye stays away."""
    site.wait_all_serve()
    heaters = [Heater(site, mishap, "dark") for mishap in ("lost", "removed", "code", "none", "nap")]
    start = next_second(site)
    for heater in heaters:
        heater.suffer(heater.mishaps[0])
    site.end(1)
    site.controls[1].set_wall(morning_s + 8 * 3600)
    site.start(1)
    site.wait_all_serve()
    wait_for("the site knows that it was dark", lambda: not site.call(1, "TS.QUERY", "watts", "AT", start + 4 * HOUR))
    for heater in heaters[:-1]:
        heater.recover(heater.mishaps[0])
    answer = ask_every_way(site, "watts", ("integrate", "integral"), [start, next_second(site)])
    for heater in heaters:
        value, kinds = answer.get((heater.name, start), (0, {"gap"}))
        check(value < 2 * HOUR and ("gap" in kinds or "removed" in heater.mishaps), f"{heater.name} draws {value}, with {kinds}")
