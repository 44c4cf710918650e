"""script/bench against DIR: these programs beside the skeind and skein in DIR, with the loads of `compare`; prints only.

Two runs of `compare` differ by more than most changes do. So here both builds take turns a second at a time, under one load
generator. Each round starts fresh clusters and gives one ratio for each figure; the interval is taken over the rounds.
"""
import argparse
import contextlib
import os
import shlex
import statistics

from compare import figures, JOBS, KEYS, VALUE
from harness import Playground, SKEIN
from measure import common_flags, Directory, finish, load, machine, machine_text, median, number, ratio_text, say, short, table


def run_job(ground, writes, connections, pipeline, **flags):
    result = load([f"127.0.0.1:{ground.port(ground.leader())}"], [ground.pid(node) for node in ground.numbers],
                  connections=connections, pipeline=pipeline, keys=KEYS, value=VALUE, ratio=None if writes else "0:1", **flags)
    return figures(result, writes)


def one_round(programs, directory, arguments):
    """{build: {job: [figures of each turn]}}. The builds go A B, B A, A B, so that a drift meets both alike."""
    found = {build: {job: [] for job in arguments.jobs} for build in programs}
    with contextlib.ExitStack() as stack:
        grounds = {}
        for build, program in programs.items():
            nodes = stack.enter_context(Directory(directory))
            grounds[build] = stack.enter_context(Playground(interval=0, directory=os.path.join(nodes, "nodes"), program=program,
                                                            settings=shlex.split(arguments.settings)))
            grounds[build].wait_all_serve()
        for ground in grounds.values():  # until the log's segments are recycled, as they are for most of a node's life
            run_job(ground, *JOBS["p16"], fill=True, seconds=arguments.warm_up, warm_up=0)
        for job in arguments.jobs:
            for turn in range(arguments.turns):
                for build in reversed(grounds) if turn % 2 else grounds:
                    found[build][job].append(run_job(grounds[build], *JOBS[job], seconds=1, warm_up=0))
    return found


def row(job, rounds):
    cells = [f"{'SET' if JOBS[job][0] else 'GET'}, {JOBS[job][1]} × {JOBS[job][2]}"]
    for figure, text in ("per_second", short), ("cpu_us", lambda value: number(value, 1)):
        here, there = ([statistics.mean(turn[figure] for turn in one[build][job]) for one in rounds]
                       for build in ("here", "there"))
        cells += [f"{text(median(here))} / {text(median(there))}", ratio_text([a / b for a, b in zip(here, there)])]
    return cells


def main(words):
    parser = argparse.ArgumentParser(prog="script/bench against", description=__doc__)
    parser.add_argument("other", metavar="DIR", help="the folder with the other build's skeind and skein")
    parser.add_argument("--jobs", nargs="+", choices=JOBS, default=list(JOBS))
    parser.add_argument("--rounds", type=int, default=8)
    parser.add_argument("--turns", type=int, default=4, help="seconds of each load for each build, in a round")
    parser.add_argument("--warm-up", type=int, default=2, help="seconds of writes to each new cluster")
    common_flags(parser)
    arguments = parser.parse_args(words)
    arguments.dry = True
    programs = [("here", SKEIN), ("there", os.path.abspath(os.path.join(arguments.other, "skein")))]
    if not os.path.exists(programs[1][1]):
        parser.error(f"{programs[1][1]} is missing")
    with Directory(arguments.dir) as directory:
        raw = {"machine": machine(directory), "rounds": []}
        for at in range(arguments.rounds):
            say(f"round {at + 1} of {arguments.rounds}")
            raw["rounds"].append(one_round(dict(reversed(programs) if at % 2 else programs), directory, arguments))
    heads = ["connections × requests under way", "a second, this / other", "ratio (95 % interval)", "server CPU µs", "ratio (95 % interval)"]
    return finish(arguments, "against", f"{machine_text(raw['machine'])}. {arguments.rounds} rounds of {arguments.turns} turns.\n\n"
                  + table(heads, [row(job, raw["rounds"]) for job in arguments.jobs]), raw)
