# all: fills several clusters, and damages them
"""Series whose chunks lie in files: equal replies with and without memory, restarts, damage, repair, joining, deletion."""
import glob
import os
import random
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

from harness import SKEIND, RespError, check, expect, memory_kib, run, wait_for
from history_files import BATCH, packed_batch, shifted, size, spoil
from nodes import Nodes, fields

SETTINGS = ["--history-memory-max", "32kb", "--snapshot-entries", "100"]
KEYS = ["a", "b", "c"]
COUNT, STEP = 60_000, 10_000


def value_of(key, index):
    return (index * 7919 + ord(key) * 31) % 1009 / 10


class Site(Nodes):
    def fill(self):
        self.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")
        self.pipeline(1, [("TS.CREATE", key, "DUPLICATE_POLICY", "LAST", "LABELS", "kind", "raw") for key in KEYS])
        for first in range(0, COUNT, 1000):
            words = [word for key in KEYS for i in range(first, first + 1000) for word in (key, i * STEP, value_of(key, i))]
            self.call(1, "TS.MADD", *words)
        for number in self.processes:
            wait_for(f"node {number} has files", lambda: self.files(number))
        self.wanted = self.summary(1)

    def files(self, number):
        return sorted(glob.glob(self.path(number, "history", "*.runs")), key=size)

    def once(self, number, *words):
        with self.client(number, 30) as client:
            return client.pipeline([words])[0]

    def summary(self, number):
        reads = [("TS.MRANGE", "-", "+", "AGGREGATION", "sum", 997 * STEP, "FILTER", "kind=raw")]
        reads += [("TS.INFO", key) for key in KEYS] + [("DUMP", key) for key in KEYS]
        return self.pipeline(number, reads)

    def snapshot(self, number):
        """So that a start needs the files, and not the log."""
        old = glob.glob(self.path(number, "snap", "00000001-*.snap"))
        wait_for("a snapshot", lambda: self.pipeline(1, [("INCR", "filler")] * 50) and
                 set(glob.glob(self.path(number, "snap", "00000001-*.snap"))) - set(old))

    def troubles(self, number):
        return self.call(number, "INFO").decode()

    def check_equal(self):
        def equal():
            found = self.scrub(1)
            expect(found["different"], 0)
            return found["equal"] == 2 * (len(self.processes) - 1)
        wait_for("all digests are equal", equal, 60)
        wanted = self.summary(1)
        for number in self.processes:
            check(self.summary(number) == wanted, f"node {number} has other samples")


def wherever_chunks_lie():
    """Node 1 keeps everything in memory."""
    with Site(3, SETTINGS) as site:
        site.call(1, "SET", "founded", 1)
        site.end(1)
        site.start(1, "--history-memory-max", "1gb")
        site.files = lambda number: number == 1 or Site.files(site, number)
        site.fill()
        expect(Site.files(site, 1), [])
        rows = site.call(2, "TS.RANGE", "b", "-", "+")
        check([(time, float(value)) for time, value in rows] == [(i * STEP, value_of("b", i)) for i in range(COUNT)], "samples differ")
        draw = random.Random(1)
        for _ in range(60):
            key, time, length = draw.choice(KEYS), draw.randrange(COUNT * STEP), draw.choice([1, 300, 9000]) * STEP
            site.call(2, *draw.choice([("TS.ADD", key, time, 1), ("TS.ADD", key, time // STEP * STEP, 2), ("TS.DEL", key, time, time + length // 10)]))
            read = (draw.choice(["TS.RANGE", "TS.REVRANGE"]), key, time - time // 50, time + length, "COUNT", 500)
            expect(site.call(3, *read), site.call(1, *read))
        site.call(1, "TS.ALTER", "c", "RETENTION", COUNT * STEP // 2)
        site.call(1, "COPY", "a", "twin")
        site.snapshot(2)
        site.end(2)
        site.start(2)
        site.check_equal()

        site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "0")
        site.call(1, "TS.ALTER", "b", "RETENTION", COUNT * STEP // 3)
        site.check_equal()
        site.call(1, "FLUSHALL")
        wait_for("the files are deleted", lambda: not Site.files(site, 2) and not Site.files(site, 3), 60)


def repaired_by_peers():
    with Site(3, SETTINGS) as site:
        site.fill()
        site.snapshot(2)
        victim = site.files(2)[-1]
        spoil(victim)
        wait_for("the scrub has had the file replaced", lambda: site.scrub(2) and not os.path.exists(victim), 60)
        expect(site.summary(2), site.wanted)

        site.end(3)
        shutil.rmtree(site.path(3, "history"))
        site.start(3)
        expect(site.summary(3), site.wanted)
        wait_for("the trouble is over", lambda: "history_damaged" not in site.troubles(3))

        for number in site.processes:  # a leader too
            site.snapshot(number)
            for path in site.files(number):
                spoil(path)
            late = [word for i in range(0, COUNT, 5000) for word in (KEYS[number - 1], i * STEP + 1, number)]
            expect(site.call(number, "TS.MADD", *late), late[1::3])
            wait_for("the entry meets the damage", lambda: "a write has met damaged history" in site.log(number))
            wait_for("all is repaired", lambda: site.scrub(number) and "history_damaged" not in site.troubles(number), 60)
        site.check_equal()


def all_disks_replaced():
    with Site(3, SETTINGS) as site:
        site.fill()
        for number in (1, 2, 3) if os.environ.get("SKEIN_LONG") else (1,):  # each waits 10 s for its seat
            for other in site.processes:
                site.snapshot(other)
            site.end(number)
            shutil.rmtree(site.path(number))
            site.start(number, "--node", number, "--peers", site.peers)
            site.call(number, "SET", "seated", number)
            expect(site.summary(number), site.wanted)
        site.check_equal()


def no_copy_left():
    with Site(1, SETTINGS) as site:
        site.fill()
        site.snapshot(1)
        site.end(1)
        os.unlink(site.files(1)[-1])
        site.start(1)
        wait_for("the trouble shows", lambda: "history_damaged" in site.troubles(1))
        removed = 0
        for key in KEYS:
            while isinstance(error := site.once(1, "TS.RANGE", key, "-", "+"), RespError):
                words = str(error).split()
                expect(words[:4], ["DAMAGED", "the", "samples", "from"])
                first, last = int(words[4]), int(words[6])
                for command in [("DUMP", key), ("TS.ADD", key, first + 1, 0), ("EVAL", "return #redis.call('TS.RANGE', KEYS[1], '-', '+')", 1, key)]:
                    check(str(site.once(1, *command)).startswith("DAMAGED"), f"{command} does not fail")
                expect(site.call(1, "TS.DEL", key, first, last), (last - first) // STEP + 1)
                removed += (last - first) // STEP + 1
        check(removed, "nothing was damaged")
        expect(sum(fields([word.encode() if isinstance(word, str) else word for word in site.call(1, "TS.INFO", key)])["totalSamples"]
                   for key in KEYS), len(KEYS) * COUNT - removed)
        wait_for("the trouble is over", lambda: "history_damaged" not in site.troubles(1), 60)


def bounds_and_spaces():
    with Site(1, [*SETTINGS, "--space-memory-max", "64kb"]) as site:
        site.create_space("m", "raft", "OPTION", "history-max", "200kb", "history-full", "refuse")
        site.create_space("c", "crdt")
        for words in [("c", "OPTION", "history-max", "1mb"), ("m", "OPTION", "history-max", "much"), ("m", "OPTION", "history-full", "x")]:
            check(isinstance(site.once(1, "SPACE", "ALTER", *words), RespError), f"{words} is accepted")
        site.call(1, "TS.CREATE", "m:a")
        first = 0
        while not isinstance(reply := site.once(1, "TS.MADD", *[w for i in range(first, first + 2000) for w in ("m:a", i, value_of("a", i))]), RespError):
            first += 2000
        check(str(reply).startswith("OOM"), reply)
        used = site.call(1, "MEMORY", "USAGE", "m:a")
        check(200 * 1024 < used < 210 * 1024, f"it took {used} bytes")
        wait_for("it has files", lambda: site.files(1))
        site.call(1, "SPACE", "DROP", "m", "FORCE")
        wait_for("its files are gone", lambda: not site.files(1))


def memory_is_shared():
    """Each space alone would stay below history-memory-max."""
    with Site(1, ["--history-memory-max", "128kb"]) as site:
        for name in "pqrs":
            site.create_space(name, "raft", "OPTION", "history-max", "1gb")
        site.pipeline(1, [packed_batch(f"{name}:a", number)[0] for number in range(30) for name in "pqrs"])
        wait_for("they fit together", lambda: sum(space["history_bytes"] - space["history_file_bytes"] for space in site.spaces(1).values()) < 160 * 1024)


def disk_refuses():
    """A plain file stands where the folder was."""
    with Site(1, SETTINGS) as site:
        site.call(1, "PING")
        folder = site.path(1, "history")
        shutil.rmtree(folder, ignore_errors=True)
        with open(folder, "w"):
            site.pipeline(1, [packed_batch("a", number)[0] for number in range(60)])
            wait_for("the trouble shows", lambda: "history_unwritten" in site.troubles(1), 60)
        wanted = site.call(1, "TS.RANGE", "a", "-", "+")
        os.unlink(folder)  # the node makes the folder again
        wait_for("the samples are written", lambda: site.files(1) and "history_unwritten" not in site.troubles(1), 90)
        check(wanted and site.call(1, "TS.RANGE", "a", "-", "+") == wanted, "samples are lost")


def script_reads_more_than_fits():
    with Site(1, ["--node-memory-max", "128mb", "--request-timeout", "120s"]) as site:
        site.pipeline(1, [("TS.ADD", "a", 0, 1), ("TS.ADD", "a", 10 ** 9, 1)])
        with site.client(1, 120) as client:
            reply, = client.pipeline([("EVAL", "return #redis.call('TS.RANGE', 'a', '-', '+', 'AGGREGATION', 'avg', 1, 'EMPTY')", 0)])
        check("too many bytes read" in str(reply), reply)
        with open(SKEIND, "rb") as program:
            has_sanitizer = re.search(rb"__[atm]san_init", program.read())
        check(has_sanitizer or memory_kib(site.processes[1].pid, "VmHWM") < 60 * 1024, "it has taken half of the node's memory")


def folder_cannot_be_written():
    """The rest of the disk works. The node stops taking samples, which would fill its memory, and resumes by itself."""
    with Site(1, ["--history-memory-max", "32kb", "--request-timeout", "1s"]) as site:
        site.call(1, "SET", "founded", 1)
        open(site.path(1, "history"), "x").close()
        samples, stored = packed_batch("any", 0)[0][2], 0
        with site.client(1, 60) as client:
            while "trouble=disk_failing" not in site.log(1):
                check(stored < 10_000, "it takes samples without end")
                replies = client.pipeline([("TS.INGEST", "a", shifted(samples, number)) for number in range(stored, stored + 100)])
                stored += 100 * (replies == [[BATCH]] * 100)
        check(isinstance(site.once(1, "SET", "more", 1), RespError), "it has not stopped")
        os.unlink(site.path(1, "history"))
        wait_for("it resumes", lambda: "troubles:\r\n" in site.troubles(1), 280, 0.1)
        site.call(1, "SET", "more", 1)
        check(site.files(1) and site.call(1, "TS.INFO", "a")[1] >= stored * BATCH > 0, "samples are missing")


def main():
    with ThreadPoolExecutor(5) as pool:
        for job in [pool.submit(test) for test in (wherever_chunks_lie, repaired_by_peers, all_disks_replaced, no_copy_left, bounds_and_spaces,
                                                        memory_is_shared, disk_refuses, folder_cannot_be_written, script_reads_more_than_fits)]:
            job.result()


run(main)
