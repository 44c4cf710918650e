"""script/bench costs: processor time of export and import in a crdt space beside a raft space, and of commands on one element of a
paxos collection. Three nodes, whose times are added up; for export and import the tool's own is added too. Prints only.
"""
import argparse
import os
import resource
import subprocess
import time
from typing import Any, Callable

from harness import Failure, Playground, Resp, RespError, SKEIN, wait_for
from measure import common_flags, Directory, finish, machine, machine_text, median, number, ratio_text, table

Command = tuple[Any, ...]
Costs = dict[str, float]  # microseconds, by what was measured
COLLECTIONS = 16  # of each type
# How commands are sent: to how many keys in turn, how many together, and what multiple of --commands.
WAYS = [("one at a time", COLLECTIONS, 1, 1), (f"to {COLLECTIONS} keys at once", COLLECTIONS, COLLECTIONS, 4), ("pipelined to one key", 1, 1000, 4)]
FILLS: dict[str, Callable[[int], Command]] = {
    "HSET": lambda i: (f"field{i}", f"v{i}"), "SADD": lambda i: (f"member{i}",), "ZADD": lambda i: (i, f"member{i}"),
    "RPUSH": lambda i: (f"element{i}",)}
# The command, the one that fills its collection, and its arguments.
ON_ONE: list[tuple[str, str, Callable[[int], Command]]] = [
    ("HGET", "HSET", lambda i: (f"field{i}",)), ("HSET", "HSET", lambda i: (f"field{i}", f"changed{i}")),
    ("SADD", "SADD", lambda i: (f"new{i}",)), ("ZINCRBY", "ZADD", lambda i: (7, f"member{i}")),
    ("LPOP", "RPUSH", lambda i: ())]


def processor_us(ground: Playground, work: Callable[[], object]) -> float:
    """Of the nodes, and of the programs that `work` runs."""
    clocks = [~ground.pid(node) << 3 | 2 for node in ground.numbers]  # as clock_getcpuclockid(3) makes them

    def now() -> float:
        return sum(map(time.clock_gettime, clocks)) + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    before = now()
    work()
    return (now() - before) * 1e6


def send(client: Resp, commands: list[Command], together: int = 1000) -> None:
    for reply in client.pipeline(commands, together):
        if isinstance(reply, RespError):
            raise reply


def create(ground: Playground, client: Resp, name: str, protocol: str) -> None:
    client.call("SPACE", "CREATE", name, "PREFIX", name + "/", "PROTOCOL", protocol)
    for node in ground.numbers:
        with ground.client(node) as other:
            wait_for("the space", lambda: not isinstance(other.pipeline([("DEL", name + "/ready")])[0], RespError))


def transfers(ground: Playground, client: Resp, keys: int) -> Costs:
    """For each key. Of ten keys eight are strings, one with a deadline; one is a hash and one a set, of five elements."""
    def value(i: int) -> Command:
        if i % 10 > 1:
            return ("SET", f"source/{i}", "v" * 100, *(("EX", 9999) if i % 10 == 2 else ()))
        name = "HSET" if i % 10 else "SADD"
        return (name, f"source/{i}", *(word for j in range(5) for word in FILLS[name](j)))

    def run(verb: str, space: str) -> None:
        done = subprocess.run([ground.program, verb, os.path.join(ground.directory, "keys.rdb"), "--space", space, "--addr",
                               f"127.0.0.1:{client.port}"], capture_output=True, text=True)
        if done.returncode or not done.stdout.startswith(f"{keys} keys"):
            raise Failure(f"skein {verb}: {done.stdout} {done.stderr}")
    create(ground, client, "source", "raft")
    send(client, [value(i) for i in range(keys)])
    run("export", "source")
    costs = {}
    for protocol in "raft", "crdt":
        create(ground, client, protocol, protocol)
        for verb in "import", "export":
            costs[f"{verb}, {protocol}"] = processor_us(ground, lambda: run(verb, protocol)) / keys
    return costs


def elements(ground: Playground, client: Resp, size: int, count: int) -> Costs:
    """For each command. A hash of one element shows what a round costs anyway."""
    create(ground, client, "paxos", "paxos")
    costs = {}
    for length in 1, size:
        for name, element in FILLS.items():
            words = [word for i in range(length) for word in element(i)]
            send(client, [(name, f"paxos/{length}/{name}/{key}", *words) for key in range(COLLECTIONS)])
        for name, fill, rest in ON_ONE:
            for at, (way, keys, together, times) in enumerate(WAYS):
                if length == size or fill == "HSET":
                    commands = [(name, f"paxos/{length}/{fill}/{i % keys}", *rest((at * 500 + i // keys * 7) % length))
                                for i in range(count * times)]
                    costs[f"{name} of {length:,}, {way}"] = processor_us(ground, lambda: send(client, commands, together)) / len(commands)
    return costs


def one_round(program: str, directory: str, arguments: argparse.Namespace) -> Costs:
    with Directory(directory) as nodes, Playground(interval=0, directory=os.path.join(nodes, "nodes"), program=program,
                                                   settings=arguments.settings.split()) as ground:
        ground.wait_all_serve()
        with ground.client(ground.leader(), 60) as client:
            return ((transfers(ground, client, arguments.keys) if arguments.keys else {})
                    | (elements(ground, client, arguments.elements, arguments.commands) if arguments.elements else {}))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench costs", description=__doc__)
    parser.add_argument("--against", metavar="DIR", help="the folder with another build's skeind and skein, measured in turns with these")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--keys", type=int, default=20000, help="to export and import; 0: leave that out")
    parser.add_argument("--elements", type=int, default=2000, help="of a paxos collection; 0: leave that out")
    parser.add_argument("--commands", type=int, default=96, help="of each kind")
    common_flags(parser)
    arguments = parser.parse_args(words)
    arguments.dry = True
    programs = [("here", SKEIN)] + ([("there", os.path.abspath(os.path.join(arguments.against, "skein")))] if arguments.against else [])
    found: dict[str, list[Costs]] = {build: [] for build, _ in programs}
    with Directory(arguments.dir) as directory:
        facts = machine(directory)
        for at in range(arguments.rounds):
            for build, program in reversed(programs) if at % 2 else programs:
                found[build].append(one_round(program, directory, arguments))
    rows = []
    for name in found["here"][0]:
        row = [name]
        for rounds in found.values():
            row += [number(median([one[name] for one in rounds]), 1),
                    ratio_text([one[name] / one[name.replace("crdt", "raft")] for one in rounds]) if "crdt" in name else ""]
        if arguments.against:
            row.append(ratio_text([here[name] / there[name] for here, there in zip(*found.values())]))
        rows.append(row)
    heads = ["", "µs a key or command", "times raft's"] + (["the other build's µs", "times raft's", "this / other"] if arguments.against else [])
    return int(finish(arguments, "costs", f"{machine_text(facts)}. {arguments.rounds} rounds; intervals of 95 %.\n\n" + table(heads, rows),
                      {"machine": facts, **found}))
