"""script/bench spaces: every protocol and variant that SPACE PROTOCOLS lists, side by side. Latency and throughput of writes on one node:
in a cluster of one, of three (four if it tolerates liars), and for mergeable protocols with the two others dead.
With --round-trip: latency from each node over slow links. With --idle: what two hundred idle spaces cost.
"""
import argparse
import collections
import re
import tempfile
import time

from clusters import Distant, Ground
from genesis import Keys
from harness import ConnectionLost, memory_kib, Resp, RespError, wait_for, wakeups
from measure import common_flags, Directory, finish, load, machine, machine_text, median, number, say, short, table
from nodes import fields

KEYS = "key:"  # what the generator's keys begin with: the space has all of them
WRITER = 1

Variant = collections.namedtuple("Variant", "name protocol words nodes mergeable byzantine")


def call(ground, node, *words):
    """Repeats the command while the node is not ready for it."""
    def replied():
        try:
            with Resp(ground.port(node), 10) as client:
                return [client.call(*words)]
        except (ConnectionLost, RespError) as problem:
            if str(problem).startswith("ERR"):
                raise
            return None
    return wait_for(words, replied, 60)[0]


def variants(directory, only):
    with Ground(tempfile.mkdtemp(dir=directory), nodes=1) as ground:
        rows = [fields(row) for row in call(ground, 1, "SPACE", "PROTOCOLS")]
    for row in rows:
        protocol = row["name"].decode()
        for variant in map(fields, row["variants"]):
            words, nodes = variant["words"].decode(), variant["nodes"]
            name = re.sub(r" option \S+", "", f"{protocol} {words}").strip() + (f", up to {nodes} copies" if nodes else "")
            if protocol != "chain" and (not only or protocol in only.split(",")):  # its genesis sets its pace
                yield Variant(name, protocol, words.split(), nodes, row["mergeable"], row["byzantine"])


def cluster(directory, variant, arguments):
    home = tempfile.mkdtemp(dir=directory)
    if variant.byzantine:
        return Distant(home, arguments.round_trip, 4, arguments.settings, Keys(home, 4))
    if arguments.round_trip:
        return Distant(home, arguments.round_trip, 3, arguments.settings)
    return Ground(home, settings=arguments.settings)


def create(ground, variant, name="measured", prefix=KEYS):
    nodes = [",".join(map(str, ground.numbers[:variant.nodes]))] if variant.nodes else []
    words = ground.keys.space(name, prefix) if variant.byzantine else ("PROTOCOL", variant.protocol, *variant.words, *nodes)
    call(ground, WRITER, "SPACE", "CREATE", name, "PREFIX", prefix, *words)


def create_measured(ground, variant):
    call(ground, WRITER, "DBSIZE")
    create(ground, variant)
    for node in ground.numbers:
        call(ground, node, "SET", f"{KEYS}{node}", "ready")


def writer(ground):
    """Where writes cost least: at the leader if there is one."""
    return fields(call(ground, WRITER, "SPACE", "INFO", "measured"))["leader"] or WRITER


def one_load(ground, arguments):
    at = writer(ground)
    address, pid = [f"127.0.0.1:{ground.port(at)}"], [ground.pid(at)]
    alone, many, most = (load(address, pid, connections=count, seconds=arguments.seconds, warm_up=0 if arguments.cold else min(1, arguments.seconds / 4))["writes"]
                         for count in (1, 64, 256))
    return {"p50_us": alone["p50_ms"] * 1000, "many_p50_us": many["p50_ms"] * 1000, "per_second": many["per_second"],
            "most_per_second": most["per_second"]}


def measure(directory, variant, at, arguments):
    found = {}
    if not variant.byzantine:
        with Ground(tempfile.mkdtemp(dir=directory), nodes=1, settings=arguments.settings) as ground:
            create_measured(ground, variant)
            if variant.mergeable and not arguments.cold:
                one_load(ground, arguments)  # it is compared with "down", which also follows another load
            found["one"] = one_load(ground, arguments)
    with cluster(directory, variant, arguments) as ground:
        create_measured(ground, variant)
        found["four" if variant.byzantine else "up"] = one_load(ground, arguments)
        if variant.mergeable:
            for number_ in ground.numbers:
                if number_ != WRITER:
                    ground.act("kill", number_)
            found["down"] = one_load(ground, arguments)
    say(f"{variant.name}, round {at + 1}: " + ", ".join(f"{name} {one['p50_us']:.0f} us {one['per_second']:.0f}/s" for name, one in found.items()))
    return found


def writes(arguments, directory, raw):
    raw["rounds"] = {variant.name: [] for variant in arguments.variants}
    for at in range(arguments.rounds):
        for variant in arguments.variants:
            raw["rounds"][variant.name].append(measure(directory, variant, at, arguments))
    rows = []
    for protocol, rounds in raw["rounds"].items():
        for name, what in (("one", "a cluster of one"), ("up", "three nodes, all up"), ("four", "four nodes, all up"),
                           ("down", "three nodes, two of them dead")):
            if name in rounds[0]:
                of = {fact: median([one[name][fact] for one in rounds]) for fact in ("p50_us", "many_p50_us", "per_second", "most_per_second")}
                rows.append([protocol, what, f"{number(of['p50_us'])} µs", f"{number(of['many_p50_us'])} µs", short(of["per_second"]),
                             short(of["most_per_second"])])
    heads = ["protocol", "", "p50, 1 connection", "p50, 64 connections", "writes/s, 64 connections", "256"]
    return finish(arguments, "spaces", f"{machine_text(raw['machine'])}. SET of 256 B, medians of {arguments.rounds} rounds.\n\n"
                  + table(heads, rows), raw)


def p50_ms(ground, node, seconds, *words):
    times, end = [], time.monotonic() + seconds
    with Resp(ground.port(node), 10) as client:
        while len(times) < 200 and (began := time.monotonic()) < end:
            client.call(*words)
            times.append((time.monotonic() - began) * 1000)
    return median(times)


def distant(arguments, directory, raw):
    rows = []
    for variant in arguments.variants:
        with cluster(directory, variant, arguments) as ground:
            create_measured(ground, variant)
            first = writer(ground)
            nodes = sorted(ground.numbers, key=lambda node: node != first)
            raw[variant.name] = {"write_ms": [p50_ms(ground, node, arguments.seconds, "SET", f"{KEYS}{node}", "v" * 256) for node in nodes],
                                 "read_ms": [p50_ms(ground, node, arguments.seconds, "GET", f"{KEYS}{node}") for node in nodes]}
        rows.append([variant.name, *(" / ".join(number(ms, 1) for ms in times) for times in raw[variant.name].values())])
        say(": ".join(rows[-1]))
    return finish(arguments, "distant-spaces", f"{machine_text(raw['machine'])}. Round trips of {arguments.round_trip:g} ms. One connection "
                  "on each node in turn, the leader first, each with its own key.\n\n" + table(["protocol", "SET, p50 ms", "GET, p50 ms"], rows), raw)


def look(ground, seconds):
    before = {one: wakeups(ground.pid(one)) for one in ground.numbers}
    time.sleep(seconds)
    return {one: ((wakeups(ground.pid(one)) - before[one]) / seconds, memory_kib(ground.pid(one))) for one in ground.numbers}


def idle(arguments, directory, raw):
    rows = []
    for variant in arguments.variants:
        protocol = variant.protocol
        if protocol in raw:  # its first variant stands for all
            continue
        with cluster(directory, variant, arguments) as ground:
            for node in ground.numbers:
                call(ground, node, "DBSIZE")
            time.sleep(0 if arguments.cold else 5)
            before = look(ground, arguments.seconds)
            for at in range(arguments.spaces):
                create(ground, variant, f"s{at}", f"s{at}/")
            time.sleep(0 if arguments.cold else 8)
            after = look(ground, arguments.seconds)
        raw[protocol] = {"before": before, "after": after}
        grown = [(after[one][1] - before[one][1]) / 1024 for one in after]
        more = [after[one][0] - before[one][0] for one in after]
        rows.append([protocol, f"{max(grown):.1f} MiB", f"{max(more):+.2f}"])
        say(f"idle, {protocol}: {rows[-1][1:]}")
    heads = ["protocol", "memory more", "wake-ups/s more"]
    return finish(arguments, "idle-spaces", f"{machine_text(raw['machine'])}. {arguments.spaces} idle spaces beside none but the default one; the node "
                  f"that takes most.\n\n" + table(heads, rows), raw)


def main(words):
    parser = argparse.ArgumentParser(prog="script/bench spaces", description=__doc__)
    parser.add_argument("--idle", action="store_true", help="measure idle spaces instead of writes")
    parser.add_argument("--round-trip", type=float, default=0, metavar="MS", help="measure latency from each node over links as slow as this")
    parser.add_argument("--only", metavar="A,B", help="only these protocols")
    parser.add_argument("--spaces", type=int, default=200, help="with --idle: how many")
    parser.add_argument("--cold", action="store_true", help="skip warming up and settling: quicker, but the figures are worse")
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--seconds", type=float, help="of each load (4), or look (16: a node wakes a few times a second, and not evenly)")
    common_flags(parser)
    arguments = parser.parse_args(words)
    arguments.seconds = arguments.seconds or (16 if arguments.idle else 4)
    with Directory(arguments.dir) as directory:
        raw = {"machine": machine(directory, timed=not arguments.idle)}
        arguments.variants = list(variants(directory, arguments.only))
        if not arguments.variants:
            parser.error(f"there is no protocol {arguments.only}")
        return (idle if arguments.idle else distant if arguments.round_trip else writes)(arguments, directory, raw)
