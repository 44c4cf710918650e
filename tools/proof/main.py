"""Runs the long forms of all fault-finding tools in turn and adds up their counters in tools/proof/record-VERSION.tsv.

    script/proof --hours H            all parts, each for its share of the time
    script/proof --hours H --only sim,fuzz
    script/proof --hours H --only "sim/raft verify,fuzz/edn"    single subjects of a part
    script/proof --list               list the parts, and those that cannot run here
    script/proof --table              print the counters as a table
    --jobs N     parts at a time (1)
    --nice N     lower the priority (10)

Each run resumes where the last one stopped. Ctrl-C loses only the current portion, usually a few minutes of work. Several
runs may work at once on different parts. Exit status: 0 nothing found, 1 something found, 3 nothing could run.
"""
import argparse
import os
import signal
import sys
import threading
import time

from tools.common import in_parallel
from tools.proof.child import LOGS, call, stopping
from tools.proof.parts import PARTS, NoSuchSubject
from tools.proof.record import add, load, table, text_of


class Turns:
    def __init__(self, parts, seconds):
        self.parts, self.end = parts, time.monotonic() + seconds
        self.spent = {part.name: 0.0 for part in parts}
        self.busy, self.useless, self.lock, self.failed, self.ran = set(), {}, threading.Lock(), 0, 0

    def take(self):
        """The part that is furthest behind its share."""
        with self.lock:
            free = [part for part in self.parts if part.name not in self.busy and part.name not in self.useless and not part.lacking()]
            if not free or stopping.is_set() or time.monotonic() >= self.end:
                return None
            part = min(free, key=lambda each: self.spent[each.name] / each.share)
            self.busy.add(part.name)
            return part

    def work(self):
        while (part := self.take()) is not None:
            began = time.monotonic()
            try:
                outcome = part.run(max(10.0, min(part.portion, self.end - began)))
                took = time.monotonic() - began
                if outcome.ran:
                    add(part.name, outcome, took)
                    text = text_of({**outcome.total, **outcome.last})
                    print(f"{part.name} {outcome.subject}: {text} ({took:.0f} s){' FAILED ' + outcome.failure if outcome.failure else ''}", flush=True)
                with self.lock:
                    self.ran += outcome.ran
                    self.failed += bool(outcome.failure)
                    self.spent[part.name] += took
                    if not stopping.is_set() and (not outcome.ran or (outcome.failure and took < 5)):  # not again in this run
                        self.useless[part.name] = outcome.failure or "a portion did not end in time"
            except NoSuchSubject as problem:
                with self.lock:
                    self.useless[part.name] = problem
            finally:
                with self.lock:
                    self.busy.discard(part.name)


def build(parts):
    for kind in dict.fromkeys(kind for part in parts for kind in part.builds):
        print(f"build {kind}", flush=True)
        status, text = call(f"build-{kind}", ["script/build", kind], 3600)
        if status is None:
            return False
        if status:
            sys.exit(f"script/build {kind} failed:\n{text[-3000:]}")
    return True


def chosen_parts(options):
    by_name = {part.name: part for part in PARTS}
    names = options.only.split(",") if options.only else list(by_name)
    parts = {}
    for name in names:
        name, _, subject = name.partition("/")
        if name not in by_name:
            sys.exit(f"no such part: {name}; there are {', '.join(by_name)}")
        part = parts.setdefault(name, by_name[name](options))
        part.wanted += [subject] if subject else []
    return list(parts.values())


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--hours", type=float)
    parser.add_argument("--only", default="")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--nice", type=int, default=10)
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--table", action="store_true")
    options = parser.parse_args()
    if options.table:
        print(table(load()), end="")
        return 0
    os.makedirs(LOGS, exist_ok=True)
    parts = chosen_parts(options)
    lacking = {part.name: part.lacking() for part in parts}
    if options.list or options.hours is None:
        for part in parts:
            print(f"{part.name:<8} {part.__doc__}" + (f"\n         COULD NOT RUN: {lacking[part.name]}" if lacking[part.name] else ""))
        return 0
    os.nice(options.nice)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stopping.set())
    able = [part for part in parts if not lacking[part.name]]
    built = bool(able) and build(able)  # not counted in the hours
    turns = Turns(able, options.hours * 3600)
    if built:
        in_parallel(lambda _: turns.work(), range(max(1, options.jobs)), options.jobs)
    for name, reason in lacking.items():
        if reason:
            print(f"could not run: {name}: {reason}")
    for name, reason in turns.useless.items():
        print(f"given up: {name}: {reason}")
    print(f"{turns.ran} portions, {turns.failed} failed{', interrupted' if stopping.is_set() else ''}")
    return 1 if turns.failed else 0 if turns.ran or stopping.is_set() else 3
