"""Runs seeds that CI does not have, over all protocols and workloads. The exit status is 1 if any fails."""
import argparse
import itertools
import os
import random
import re
import secrets
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field

# These presets have faults that no run draws by itself.
PRESETS = "operator", "churn", "byzantine"
# A protocol's subject "any preset" draws a preset and one of these for each seed.
NODE_COUNTS = 2, 3, 4, 5, 7
# These presets choose the number of nodes themselves.
SIZED_PRESETS = "witness", "tie-break"
# These runs mix many features, so they have the most to find, and get several turns in each round.
BROAD = re.compile(r"\w+ (drawn|any preset)|raft (site|site-readings|mqtt)|\w+ merge-mqtt")
BROAD_TURNS = 4
# CI's seeds lie far below this range, and `skein-sim chain` takes none above a billion.
FIRST_SEEDS = range(100_000_000, 900_000_000)
USAGE_ERROR = 2


@dataclass
class Subject:
    """A protocol with a workload or a preset, and its results so far."""
    name: str
    command: list[str]
    # Further options, of which each seed draws one: first the preset, then among its numbers of nodes.
    choices: list[list[list[str]]] = field(default_factory=list)
    runs: int = 0
    failed: int = 0
    seconds: float = 0

    def command_for(self, seed: int) -> list[str]:
        draw = random.Random(seed)
        return [*self.command, *(draw.choice(draw.choice(self.choices)) if self.choices else [])]


@dataclass
class Result:
    subject: Subject
    seconds: float
    failure: str


def subjects_of(simulator: str, pattern: re.Pattern[str]) -> list[Subject]:
    """The simulator says what there is, and what goes together."""
    def listed(option: str) -> list[str]:
        return [line.split()[0] for line in subprocess.check_output([simulator, option, "help"], text=True).splitlines()]

    def is_taken(command: list[str]) -> bool:
        return subprocess.run([*command, "--seed-file", os.devnull], capture_output=True).returncode != USAGE_ERROR

    def choices_of(command: list[str]) -> list[list[list[str]]]:
        refusal = subprocess.run([simulator, "--preset", "help"], capture_output=True, text=True).stderr
        presets = [name for name in refusal.splitlines()[0].split("there are")[1].split() if is_taken([*command, "--preset", name])]
        sizes = [["--nodes", str(count)] for count in NODE_COUNTS if is_taken([*command, "--nodes", str(count)])]
        return [[["--preset", name, *size] for size in ([[]] if name in SIZED_PRESETS else sizes)] for name in presets]

    variants: list[tuple[str, list[str]]] = [("drawn", []), ("any preset", [])]
    variants += [(f"drawn, {name}", ["--preset", name]) for name in PRESETS]
    variants += [(name, ["--workload", name]) for name in listed("--workload")]
    clusters = [Subject(f"{protocol} {name}", [simulator, "--protocol", protocol, *words])
                for protocol in listed("--protocol") for name, words in variants]
    chains = [Subject("chain drawn", [simulator, "chain"]), Subject("chain cheat", [simulator, "chain", "--cheat"])]
    subjects = [one for one in clusters + chains if pattern.search(one.name) and (one in chains or is_taken(one.command))]
    for one in subjects:
        if one.name.endswith("any preset"):
            one.choices = choices_of(one.command)
    return subjects


def turns(subjects: list[Subject]) -> Iterator[Subject]:
    each = subjects + [one for one in subjects if BROAD.fullmatch(one.name)] * (BROAD_TURNS - 1)
    # Some features run only on odd seeds or only on even ones. A round of odd length gives every subject both.
    return itertools.cycle(each if len(each) % 2 else each + each[-1:])


def run(subject: Subject, seed: int) -> Result:
    # Given a range, the simulator also reports a crash or an endless loop. Ctrl-C does not reach its process group.
    command = [*subject.command_for(seed), "--seeds", f"{seed}..{seed}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                          process_group=0) as child:
        assert child.stdout
        output = child.stdout.read()
        _, status, used = os.wait4(child.pid, 0)
    failure = ""
    if status:
        problems = re.findall(r"^(?:\w+ seed \d+: |.*assertion failed).*", output, re.M) or output.splitlines()[:1]
        replay = re.search(r"^replay: skein-sim (.*)", output, re.M)
        failure = f"{subject.name}: {'; '.join(problems)}\n    replay: {command[0]} {replay[1] if replay else ' '.join(command[1:])}"
    return Result(subject, used.ru_utime + used.ru_stime, failure)


def record(result: Result) -> None:
    result.subject.runs += 1
    result.subject.seconds += result.seconds
    if result.failure:
        result.subject.failed += 1
        print(result.failure, flush=True)


def run_all(subjects: list[Subject], seeds: range, until: float, jobs: int) -> None:
    running: set[Future[Result]] = set()
    with ThreadPoolExecutor(jobs) as pool:
        try:
            for subject, seed in zip(turns(subjects), seeds):
                running.add(pool.submit(run, subject, seed))
                if len(running) == jobs:
                    done, running = wait(running, return_when=FIRST_COMPLETED)
                    for future in done:
                        record(future.result())
                if time.monotonic() >= until:
                    break
        except KeyboardInterrupt:
            print("interrupted: waiting for the runs that have begun", flush=True)
        for future in running:
            record(future.result())


def print_table(subjects: list[Subject]) -> None:
    def row(name: str, group: list[Subject]) -> None:
        print(f"{name:<28}{sum(one.runs for one in group):>8}{sum(one.failed for one in group):>8}"
              f"{sum(one.seconds for one in group):>14.1f}")

    print(f"{'protocol and workload':<28}{'seeds':>8}{'failed':>8}{'processor s':>14}")
    for protocol, members in itertools.groupby(subjects, lambda one: one.name.split()[0]):
        group = list(members)
        row(protocol, group)
        for one in group:
            row("  " + one.name.split(maxsplit=1)[1], [one])
    row("all", subjects)


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/sim fresh", description=__doc__)
    length = parser.add_mutually_exclusive_group(required=True)
    length.add_argument("--count", type=int, help="run so many seeds")
    length.add_argument("--minutes", type=float, help="begin no seed after so long")
    parser.add_argument("--build", metavar="FOLDER", help="use this folder's skein-sim, instead of building build-verify's")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="runs at a time (default: one a processor)")
    parser.add_argument("--first", type=int, default=secrets.choice(FIRST_SEEDS), help="the first seed (default: a random one)")
    parser.add_argument("--only", metavar="REGEX", default="", help="choose by protocol and workload, as in 'raft site|mqtt'")
    options = parser.parse_args()
    for name in "count", "minutes", "jobs", "first":
        if getattr(options, name) is not None and not getattr(options, name) > 0:
            parser.error(f"--{name} must be above 0")
    try:
        pattern = re.compile(options.only)
    except re.error as error:
        parser.error(f"--only: {error}")
    if not options.build and subprocess.call(["script/build", "verify", "skein-sim"]):
        return 1
    simulator = os.path.join(options.build or "build-verify", "skein-sim")
    if not os.access(simulator, os.X_OK):
        parser.error(f"there is no {simulator}")
    subjects = subjects_of(simulator, pattern)
    if not subjects:
        parser.error(f"no protocol and workload matches {options.only}")
    print(f"seeds from {options.first}, over {len(subjects)} kinds of run", flush=True)
    seeds = range(options.first, options.first + options.count if options.count else sys.maxsize)
    run_all(subjects, seeds, time.monotonic() + 60 * (options.minutes or float("inf")), options.jobs)
    print_table(subjects)
    return int(any(one.failed for one in subjects))


if __name__ == "__main__":
    sys.exit(main())
