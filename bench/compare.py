"""script/bench compare: Skein, Redis, etcd, ZooKeeper and NATS JetStream with the same work on this machine, one after another, in rounds
(A B C A B C ...); medians of the rounds, ratios within each round.
"""
import argparse
import os
import shlex
import sys
import time

import compare_types
from harness import memory_kib
from measure import common_flags, Directory, disk_alone, finish, machine, machine_text, median, number, ratio_text, say, short, table
import systems

VALUE = 256
KEYS = 20000
# name: (does it write, connections, requests under way on each)
FIXED_RATE = 50_000  # writes a second in the open loop
JOBS = {"w1": (True, 1, 1), "w64": (True, 64, 1), "w256": (True, 256, 1), "p16": (True, 64, 16), "r64": (False, 64, 1)}


def jobs_of(system):
    jobs = dict(JOBS)
    if system.wire == "etcd":
        jobs["m256"] = (True, 16, 16)  # its p16 is the one with 1,024 calls
    return jobs


def figures(result, writes):
    kind = result["writes" if writes else "reads"]
    return {"per_second": kind["per_second"], "p50_ms": kind["p50_ms"], "p99_ms": kind["p99_ms"],
            "cpu_us": result["server_cpu_us_per_operation"], "own_cpu_us": result["own_cpu_us_per_operation"], "per_joule": result.get("operations_per_joule"), "energy": result.get("energy")}


class LeaseReads(systems.Skein):
    """Beside Skein, for its reads alone."""
    name = "Skein, reads = lease"
    settings = "--reads lease"
    words = ("--reads", "lease")
    only = ("r64",)


def measure(kind, directory, seconds, failovers):
    """One round of one system: {job: figures}, and rss_mib, kill_ms, stop_ms."""
    found = {}
    only = getattr(kind, "only", None)
    failovers = failovers and not only
    with kind(os.path.join(directory, "load")) as system:
        time.sleep(1.0)
        found["rss_mib"] = sum(memory_kib(pid) for pid in system.pids()) / 1024 / systems.NODES
        many = {"connections": 16, "pipeline": 16} if system.wire == "etcd" else {"connections": 64}
        warm = 5 if system.wire == "zookeeper" else min(1, seconds / 4)
        system.load(True, fill=True, keys=KEYS, value=VALUE, seconds=min(1, seconds), warm_up=warm, **many)
        for name, (writes, connections, pipeline) in jobs_of(system).items():
            if only and name not in only:
                continue
            result = system.load(writes, connections=connections, pipeline=pipeline, keys=KEYS, value=VALUE, seconds=seconds)
            found[name] = figures(result, writes)
        if kind is systems.Skein:
            rate = FIXED_RATE
            found["floor"] = figures(system.load(True, connections=64, rate=rate, keys=KEYS, value=VALUE, seconds=seconds), True)
        if failovers:
            system.before_failover()
            found["kill_ms"] = systems.time_failover(system, "kill") * 1000
    if failovers:
        with kind(os.path.join(directory, "stop")) as system:
            system.before_failover()
            found["stop_ms"] = systems.time_failover(system, "stop") * 1000
    return found


def variant(text):
    """A Skein with other settings, from "label=--setting value"."""
    label, _, words = text.partition("=")

    class Variant(systems.Skein):
        name = label
        settings = words
    Variant.words = tuple(shlex.split(words))
    return Variant


# ---- The section ----

def middle(rounds, *path):
    values = []
    for one in rounds:
        for word in path:
            one = one.get(word) if one else None
        if one is not None:
            values.append(one)
    return median(values)


def row(kind, rounds, in_manual):
    rate = [short(middle(rounds, job, "per_second")) for job in ("w1", "w64", "w256")]
    return [kind.name, " / ".join(rate), short(middle(rounds, "p16", "per_second")),
            f"{number(middle(rounds, 'w1', 'p50_ms'), 2)}; {number(middle(rounds, 'w64', 'p99_ms'), 1)} / {number(middle(rounds, 'w256', 'p99_ms'), 1)}",
            f"{number(middle(rounds, 'w64', 'cpu_us'))} / {number(middle(rounds, 'w256', 'cpu_us'))}",
            f"{short(middle(rounds, 'r64', 'per_second'))}, p99 {number(middle(rounds, 'r64', 'p99_ms'), 1)} ms; {kind.reads}",
            "[above](#failover)" if kind is systems.Skein and in_manual else
            f"{number(middle(rounds, 'kill_ms'))} / {number(middle(rounds, 'stop_ms'))}"]


def ratio(ours, theirs, *path):
    """The median over rounds of ours / theirs."""
    values = []
    for one, other in zip(ours, theirs):
        for word in path:
            one, other = one.get(word), other.get(word)
            if one is None or other is None:
                break
        if one is not None and other:
            values.append(one / other)
    return median(values)


def ratio_row(kind, ours, theirs):
    def cell(*path):
        value = ratio(ours, theirs, *path)
        return "-" if value is None else f"{value:.2f}"

    def rate(job):
        pairs = [one[job]["per_second"] / other[job]["per_second"] for one, other in zip(ours, theirs) if job in other]
        return ratio_text(pairs, 2) if pairs else "-"
    return [kind.name, " / ".join(map(rate, ("w1", "w64", "w256"))), cell("p16", "per_second"), cell("w1", "p50_ms"),
            f"{cell('w64', 'p99_ms')} / {cell('w256', 'p99_ms')}", f"{cell('w64', 'cpu_us')} / {cell('w256', 'cpu_us')}",
            f"{cell('r64', 'per_second')}; p99 {cell('r64', 'p99_ms')}", cell("rss_mib")]


def section(kinds, rounds, facts, floors, arguments):
    heads = ["system", "writes/s, 1 / 64 / 256 connections", "writes/s, 64 × 16 under way", "p50 ms with 1; p99 ms with 64 / 256",
             "server CPU µs a write, 64 / 256", "reads/s, 64", "failover ms, killed / frozen leader"]
    once = [kind.name for kind in kinds if len(rounds[kind.name]) < len(rounds["Skein"])]
    fewer = f" (one round for failovers and for {'; '.join(once)})" if once else ""
    lines = [f"{machine_text(facts)}. Medians of {len(rounds['Skein'])}{fewer}; {VALUE}-byte values, {KEYS:,} keys, {arguments.seconds:g} s a figure.", "",
             table(heads, [row(kind, rounds[kind.name], not arguments.dry) for kind in kinds]), ""]
    etcd = rounds.get("etcd")
    if etcd:
        lines += [f"etcd with many calls on one connection: {short(middle(etcd, 'm256', 'per_second'))} writes/s with 256 calls on 16 connections "
                  f"(p99 {number(middle(etcd, 'm256', 'p99_ms'), 1)} ms, {number(middle(etcd, 'm256', 'cpu_us'))} µs), "
                  f"{short(middle(etcd, 'p16', 'per_second'))} with 1,024 on 64.", ""]
    lines += [f"One node's disk alone (4 KiB over preallocated bytes, then fdatasync): {median(floors) * 1000:.3f} ms.", "",
              "Ratios Skein : system, each taken within one round, then the median; for writes/s the geometric mean and its 95 % interval. "
              "Rates: more is better; times, CPU and memory: less is.", "",
              table(["against", "writes/s, 1 / 64 / 256", "64 × 16 under way", "p50 with 1", "p99, 64 / 256", "CPU a write, 64 / 256", "reads, 64",
                     "idle memory"],
                    [ratio_row(kind, rounds["Skein"], rounds[kind.name]) for kind in kinds if kind.name != "Skein"])]
    if etcd:
        lines += ["", "Against etcd's best with 256 calls, however driven: "
                  f"{ratio_best(rounds['Skein'], etcd):.2f} times its writes/s."]
    ours = rounds["Skein"]
    lines += ["", f"Skein with 64 × 16 under way: {ratio_within(ours, 'p16', 'w64'):.1f} times its own writes/s with 64. With 256 connections "
              f"{short(middle(ours, 'w256', 'per_joule'))} writes a joule ({'the whole machine, measured' if ours[0]['w256']['energy'] == 'measured' else 'estimated: CPU time of all three nodes at 5 W a core'}); "
              f"the generator took {number(middle(ours, 'w256', 'own_cpu_us'), 1)} µs of CPU an operation."]
    lines += ["", fixed_rate_text(ours)]
    lines += ["", "What an acknowledged write means, and how each was set:", ""]
    lines += [f"- {kind.name} {kind.version()}: {kind.acknowledgement}. {kind.settings}." for kind in kinds]
    return "\n".join(lines)


def fixed_rate_text(ours):
    rate, p99 = middle(ours, "floor", "per_second"), middle(ours, "floor", "p99_ms")
    return (f"At a fixed rate of {FIXED_RATE:,} writes/s over 64 connections (open loop, latency from when each fell due) "
            f"{rate:,.0f} were acknowledged a second, with a p99 of {p99:.1f} ms.")


def ratio_within(rounds, one, other):
    return median([found[one]["per_second"] / found[other]["per_second"] for found in rounds])


def ratio_best(ours, theirs):
    return median([one["w256"]["per_second"] / max(other["w256"]["per_second"], other["m256"]["per_second"]) for one, other in zip(ours, theirs)])


# ---- ----

def choose(arguments):
    kinds = [systems.Skein] + [variant(text) for text in arguments.variant]
    if not arguments.quick:
        kinds.append(LeaseReads)
    systems.Skein.words = tuple(shlex.split(arguments.settings))
    if arguments.settings:
        systems.Skein.settings = arguments.settings
    for peer in systems.PEERS:
        if arguments.only and not {peer.wire, peer.name.lower(), peer.__name__.lower()} & set(arguments.only.split(",")):
            continue
        if arguments.quick and peer is not systems.Redis:
            continue
        kinds.append(peer)
    lacking = sorted({kind.missing() for kind in kinds if kind.missing()})
    if lacking:
        sys.exit("script/bench compare: these Debian packages are missing: " + " ".join(lacking) +
                 "\n  sudo apt-get install --no-install-recommends " + " ".join(lacking) +
                 "\n  (their services need not run: systemctl disable --now " + " ".join(lacking) + "), or leave systems out with --only redis,...")
    return kinds


def main(words):
    parser = argparse.ArgumentParser(prog="script/bench compare", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="Redis alone, three rounds, one failover each: under 3 minutes")
    parser.add_argument("--only", metavar="SYSTEM,...", help="redis, etcd, zookeeper, nats: those instead of all")
    parser.add_argument("--types", nargs="*", choices=compare_types.WORKLOADS,
                        help="these workloads (default: all) instead of SET and GET, with Redis alone: about 2 minutes")
    parser.add_argument("--rounds", type=int)
    parser.add_argument("--brief", action="store_true", help="only Skein and Redis go on after the first round, and without failovers")
    parser.add_argument("--seconds", type=float, help="of each figure (default 4; quick: 2)")
    parser.add_argument("--variant", action="append", default=[], metavar="LABEL=SETTINGS", help="one more Skein, with these settings")
    common_flags(parser)
    arguments = parser.parse_args(words)
    if arguments.types is not None:
        arguments.only = "redis"
        choose(arguments)  # takes --settings, and stops if Redis is missing
        return compare_types.run(arguments)
    arguments.seconds = arguments.seconds or (2 if arguments.quick else 4)
    count = arguments.rounds or (3 if arguments.quick else 5)
    kinds = choose(arguments)
    rounds = {kind.name: [] for kind in kinds}
    floors = []
    with Directory(arguments.dir) as directory:
        facts = machine(directory)
        for at in range(count):
            floors.append(disk_alone(directory, 0.3))
            for kind in (systems.Skein, systems.Redis) if at and arguments.brief else kinds:
                if kind not in kinds:
                    continue
                say(f"round {at + 1} of {count}: {kind.name}")
                found = measure(kind, os.path.join(directory, f"{at}-{kinds.index(kind)}"), arguments.seconds,
                                at == 0 or not (arguments.quick or arguments.brief))
                rounds[kind.name].append(found)
                say("  " + ", ".join(f"{job} {found[job]['per_second']:.0f}/s" for job in JOBS if job in found))
    raw = {"machine": facts, "disk_alone_s": floors, "versions": {kind.name: kind.version() for kind in kinds}, "rounds": rounds}
    arguments.dry |= arguments.quick  # each figure stands once in the manual
    return finish(arguments, "compare", section(kinds, rounds, facts, floors, arguments), raw)
