# all: asks three nodes thousands of questions, and builds release 0.4.0
"""Every answer about a plant whose true values are known (plant.py) is true, or says why it may not be.

Where the readings can tell, the answer must be the truth, and must not claim a gap. Elsewhere it may be absent, or wrong with a note.
With the argument `pairs`, `dark`, `fresh`, `alone` or `migrated`, only that site is tried.
"""
import collections
import http.client
import itertools
import json
import math
import random
import signal
import sys
import time as clock
from concurrent.futures import ThreadPoolExecutor

import snappy

import history_files
import mishaps
import prometheus
import remote
from faulty import FaultyBrokers
from harness import SEED, SKEIND, check, expect, run, wait_for
from mqtt import PUBACK, Brokers
from nodes import fields
from plant import DAY, DAYS, DIP, DOOR_LOST, END, HOUR, HOURS, POWER_CUT, REPLACED, START, Plant, at
from plant_readers import READERS, key, promql_by_http, rows_of, run_skein
from upgrade import programs_of_0_4

RAW_DAYS = 3
PRESENCE = "skein_presence{id=door}"


class Site(Brokers):
    def __init__(self, count=3, program=SKEIND):
        super().__init__(count, ["--history-memory-max", "16kb"], program)
        self.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")

    def http_port(self, number):
        return self.base + 15 + number

    def start(self, number, *more, **others):
        super().start(number, "--http-port", self.http_port(number), *more, **others)

    def restart(self, number):
        self.end(number, signal.SIGTERM)
        self.start(number)
        self.call(number, "DBSIZE")

    # ---- The ways in ----

    def publish(self, name, readings):
        client = self.connect(min(2, len(self.processes)), name)
        for first in range(0, len(readings), 16):
            some = readings[first:first + 16]
            client.send(b"".join(client.publication(f"plant/{name}", json.dumps({"time": time, name: value}), 1) for time, value in some))
            check(all(client.wait(PUBACK)[2:3] in (b"", b"\0", b"\x10") for _ in some), f"a reading of {name} is refused")
        client.goodbye()

    def post(self, name, readings):
        connection = http.client.HTTPConnection("127.0.0.1", self.http_port(len(self.processes)), timeout=60)
        connection.request("POST", "/api/v1/write", snappy.compress(
            prometheus.write_request({"__name__": name, "device": name}, readings)), {"Content-Encoding": "snappy"})
        expect(connection.getresponse().status, 204)
        connection.close()

    def import_file(self, name, readings):
        with open(self.path("logger.csv"), "w") as file:
            file.write("time,value\n" + "".join(f"{time},{value}\n" for time, value in readings))
        return run_skein(self, 1, "import", key(name), self.path("logger.csv"), "--time-unit", "ms", "--decimal", "point")

    def feed(self, plant):
        """Each series begins with a file, goes on by HTTP, and ends by MQTT."""
        self.call(1, "MQTT", "LINK", "plant/+", "SERIES", "", "TIME", "time", "SORTED", "GATHER", 0, "LABELS", "device")
        self.wait_all_serve()
        for name in plant.readings:
            readings = plant.sent(name)
            done = self.import_file(name, [reading for reading in readings if reading[0] < at(3)])
            check(done.returncode == 0, done.stderr)
            self.post(name, [reading for reading in readings if at(3) <= reading[0] < at(8)])
            self.publish(name, [reading for reading in readings if reading[0] >= at(8)])
            expect(len(self.call(1, "TS.RANGE", key(name), "-", "+")), len(readings))

    # ---- What the owner does ----

    def choose_sensors(self):
        self.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
        for number in self.processes:  # each node learns of options by itself
            wait_for(f"node {number} has the option", lambda: b"sensors" in fields(self.call(number, "SPACE", "INFO", "default"))["options"])

    def describe(self):
        """The plant's days are past, so its door's presence is written as level 5 has recorded it."""
        self.choose_sensors()
        self.call(1, "TS.ALTER", key("door"), "TYPE", "state")
        for time, value in (START, 1), (DOOR_LOST[0], 0), (DOOR_LOST[1], 1):
            self.call(1, "TS.ADD", PRESENCE, time, value)

    def expire(self, plant):
        for name in plant.readings:
            self.call(1, "TS.DOWNSAMPLE", "SET", f"{name}*", "RAW", f"{RAW_DAYS}d", "KEEP", "avg,min,max,sum,count,last", "1h", "forever")
        wait_for("the buckets are filled", lambda: not any(fields(policy)["filling"] for policy in self.call(1, "TS.DOWNSAMPLE", "LIST")))
        for name in plant.readings.keys() - {"door"}:  # a state keeps its samples
            wait_for(f"the old samples of {name} have gone", lambda: not self.call(1, "TS.RANGE", key(name), "-", at(5)))


def overlaps(window, periods):
    return any(start <= window[1] and window[0] < end for start, end in periods)


def is_true(question, window, value):
    truth = question.truth(*window)
    if value is None:  # a window in which a kettle sent nothing has no greatest reading, and a meter's none that rose
        return truth == 0 and question.ask in ("max", "increase")
    return math.isclose(value, truth, rel_tol=1e-9, abs_tol=1e-7)


class Oracle:
    def __init__(self, site, plant):
        self.site, self.plant = site, plant
        self.has_logged = False
        self.not_kept = collections.defaultdict(list)  # by question: the periods of which too little was kept
        self.damaged = None  # the node that may refuse
        self.lies, self.true_counts = [], collections.Counter()  # by node

    def judge_stretch(self, reader, number, question, windows, is_known):
        """Yields what is wrong."""
        answer = reader(self.site, number, question, windows)
        if not answer or (number == self.damaged and ("DAMAGED" in answer.error or "cannot be read" in answer.error)):
            return
        wrong = [window for window in windows if not is_true(question, window, answer.values.get(window[0]))]
        self.true_counts[number] += len(windows) - len(wrong)
        if answer.error:
            yield answer.error.strip()
        elif is_known:
            if "gap" in answer.notes:
                yield f"from {name_of(windows[0])}, where nothing is amiss, it says {answer.notes.strip()}"
        else:
            # A note on a stretch may be about another of its windows, so a few are asked for alone.
            wrong = [window for window in wrong if window[0] in answer.values]
            if answer.notes:
                few = random.Random(f"{SEED} {reader.__name__} {number}").sample(wrong, min(2, len(wrong)))
                wrong = [window for window in few if not any(reader(self.site, number, question, [window])[1:])]
        if wrong and not answer.error:
            yield (f"{len(wrong)} windows, such as {name_of(wrong[0])}: {answer.values.get(wrong[0][0])}, not {question.truth(*wrong[0])}; "
                   f"{answer.notes.strip()[:200] if is_known else 'no note'}")

    def judge_questions(self, reader, number):
        for question, windows in itertools.product(self.plant.questions(self.has_logged), (HOURS, DAYS)):
            unknown = question.unknown + self.not_kept[question.ask, question.name]
            for (is_unknown, _), stretch in itertools.groupby(windows, lambda window: (overlaps(window, unknown), window[1] - window[0])):
                for lie in self.judge_stretch(reader, number, question, list(stretch), not is_unknown):
                    yield f"{reader.__name__}, {question.ask} of {question.name}: {lie}"

    def readings(self, name):
        return self.plant.readings[name] if self.has_logged else self.plant.sent(name)

    def judge_exported_readings(self, number):
        for name in self.plant.readings:
            done = run_skein(self.site, number, "export", key(name))
            if done.returncode and number != self.damaged:
                yield f"export of {name}: {done.stderr}"
            elif not done.stderr and rows_of(done) != dict(self.readings(name)):
                yield f"export of {name}: {len(rows_of(done))} of {len(self.readings(name))} readings, and no note"

    def judge_remote_read(self, number):
        """Each hour comes whole. Or its first and last value come, under a label that says so."""
        for name in self.plant.readings:
            status, body = remote.ask(self.site.http_port(number), remote.query(f"__name__ = {name}"))
            if status != 200:
                yield from [] if number == self.damaged else [f"remote read of {name}: {status} {body}"]
                continue
            whole, ends, wanted = (collections.defaultdict(list) for _ in range(3))
            for labels, samples in remote.results(body)[0]:
                for sample in samples:
                    (ends if "skein_resolution" in labels else whole)[sample[0] // HOUR].append(sample)
            for reading in self.readings(name):
                wanted[reading[0] // HOUR].append(reading)

            def is_right(hour):
                if any(self.not_kept.values()) and ends[hour]:  # the old release kept no times, and no first value
                    return wanted[hour] and ends[hour][-1][1] == wanted[hour][-1][1]
                return ends[hour] == sorted({*wanted[hour][:1], *wanted[hour][-1:]}) and not whole[hour] if ends[hour] else whole[hour] == wanted[hour]
            wrong = [hour for hour in range(START // HOUR, END // HOUR) if not is_right(hour)]
            if wrong:
                yield f"remote read of {name}: {len(wrong)} hours, such as {whole[wrong[0]][:3]} and {ends[wrong[0]]} for {wanted[wrong[0]][:3]}"

    def judge(self, stage, with_readings=True):
        def lies_of(number):
            lies = [self.judge_questions(reader, number) for reader in READERS]
            lies += [self.judge_exported_readings(number), self.judge_remote_read(number)] if with_readings else []
            return list(itertools.chain(*lies))
        found = collections.defaultdict(list)
        with ThreadPoolExecutor() as pool:
            for number, lies in zip(self.site.processes, pool.map(lies_of, self.site.processes)):
                for lie in lies:
                    found[lie].append(number)
        for lie, numbers in found.items():
            self.lies.append(lie)
            print(f"{stage}, at the nodes {numbers}: {lie}", flush=True)

    def import_logged(self):
        for name in "meter", "rain":
            done = self.site.import_file(name, self.plant.logged(name))
            check(done.returncode == 0 or self.has_logged, done.stderr)  # a repetition may be refused
        self.has_logged = True

    def damage(self, number):
        """The node loses every run in its files, and may refuse to answer."""
        wait_for("the node has files", lambda: history_files.files(self.site, number))
        history_files.snapshot(self.site, number)
        self.site.end(number)
        for path in history_files.files(self.site, number):
            history_files.spoil(path)
        self.site.start(number)
        self.site.call(number, "DBSIZE")
        self.damaged = number
        self.judge("damaged")
        self.damaged = None


def name_of(window):
    return f"day {(window[0] - START) // DAY}, hour {(window[0] - START) % DAY // HOUR}, for {(window[1] - window[0]) // HOUR} h"


def fresh(plant):
    with Site() as site:
        oracle = Oracle(site, plant)
        site.feed(plant)
        site.describe()
        oracle.judge("raw")
        site.expire(plant)
        oracle.judge("expired")
        oracle.import_logged()
        oracle.judge("imported")
        oracle.import_logged()
        oracle.damage(2)
        wait_for("its peers have mended it", lambda: site.scrub(2) and b"history_damaged" not in site.call(2, "INFO"))
        oracle.judge("imported again, and mended")
        return oracle


def alone(plant):
    """Nobody has a copy of what is damaged, so the owner gives it up. Any period may be among that."""
    with Site(1) as site:
        oracle = Oracle(site, plant)
        site.feed(plant)
        site.describe()
        site.expire(plant)
        oracle.damage(1)
        done = run_skein(site, 1, "damage", "--give-up")
        check(done.returncode == 0, done.stdout + done.stderr)
        for ask, name, _, _ in plant.questions(False):
            oracle.not_kept[ask, name] = [(START, END)]
        oracle.judge("given up", with_readings=False)
        return oracle


def migrated(plant):
    """Release 0.4.0 is also the proof that the oracle can fail."""
    with Site(3, programs_of_0_4()[0]) as site:
        oracle = Oracle(site, plant)
        site.feed(plant)
        for name in "meter", "rain":
            site.post(name, plant.logged(name))
        oracle.has_logged = True
        site.expire(plant)
        caught = [lie for lie in oracle.judge_questions(promql_by_http, 1) if " windows, such as " in lie]
        for question in "increase of meter", "mean of kettle", "value of room":
            check(any(question in lie for lie in caught), f"the oracle believes what release 0.4.0 says about the {question}")
        print(f"figure: stretches in which release 0.4.0 is caught {len(caught)}")

        for number in list(site.processes):
            site.restart(number)
        site.call(1, "NODE", "LEVEL", "RAISE")
        site.describe()
        # No area was kept. Neither was what a meter showed within an hour, which matters only where it fell.
        for ask, name, _, _ in plant.questions(True):
            horizon = plant.readings[name][-1][0] - RAW_DAYS * DAY + HOUR
            falls = [(time - HOUR, time + HOUR) for time in (DIP, *POWER_CUT, REPLACED)]
            oracle.not_kept[ask, name] = falls if name == "meter" else [] if ask in ("sum", "max") else [(START, horizon)]
        oracle.judge("migrating")
        for number in list(site.processes):
            history_files.snapshot(site, number)
            site.restart(number)
        oracle.judge("migrated")
        return oracle


def pairs():
    with Site(1) as site:
        site.choose_sensors()
        mishaps.heaters_in_pairs(site)
        mishaps.meters_in_pairs(site)


def dark():
    morning_s = 30 * 3600 - int(clock.time()) % 86400  # so that no midnight falls into the power cut
    with FaultyBrokers(1) as site:
        Site.choose_sensors(site)
        site.end(1)
        site.controls[1].set_wall(morning_s)
        site.start(1)
        mishaps.heaters_in_the_dark(site, morning_s)


def main():
    for story in pairs, dark:
        if sys.argv[1:] in ([], [story.__name__]):
            story()
    plant = Plant(SEED)
    oracles = [story(plant) for story in (fresh, alone, migrated) if sys.argv[1:] in ([], [story.__name__])]
    print(f"figure: true answers {sum(oracle.true_counts.total() for oracle in oracles)}")
    check(not any(oracle.lies for oracle in oracles), "some answers are neither true nor noted")


run(main)
