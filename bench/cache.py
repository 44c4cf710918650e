"""script/bench cache: a cache space of three nodes, through each of them, beside three memcached behind twemproxy (Debian's nutcracker).

Both get the same keys and the same load, in turns. Every get is a hit. twemproxy keeps one copy of a key; Skein is measured with one and two.
"""
import argparse
import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator

from harness import Failure, check, cpu_seconds, free_base, wait_for
from measure import common_flags, dies_with_us, Directory, end, finish, load, machine, machine_text, median, number, say, short, table
from clusters import Ground

KEYS = 50000
LOADS = {"GET/s": {"ratio": "0:1"}, "GET/s, 16 pipelined": {"ratio": "0:1", "pipeline": 16}, "SET/s": {"ratio": "1:0"}}
POOL = """pool:
  listen: 127.0.0.1:{port}
  hash: fnv1a_64
  distribution: ketama
  preconnect: true
  servers:
"""


def program(name: str) -> str:
    path = shutil.which(name) or shutil.which(name, path="/usr/sbin")
    if not path:
        raise Failure(f"{name} is missing: apt install memcached nutcracker")
    return path


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def start(command: list[str], log: str) -> subprocess.Popen[bytes]:
    """In our session, as Skein's nodes are: Linux shares a busy processor out by sessions."""
    with open(log, "ab") as out:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, preexec_fn=dies_with_us)


@contextlib.contextmanager
def twemproxy(directory: str) -> Iterator[tuple[int, list[int]]]:
    """Its port, and all processes."""
    base = free_base(5)
    proxy, statistics, *servers = range(base + 1, base + 6)
    path, log = os.path.join(directory, "nutcracker.yml"), os.path.join(directory, "memcached.log")
    with open(path, "w", encoding="utf-8") as file:
        file.write(POOL.format(port=proxy) + "".join(f"   - 127.0.0.1:{port}:1\n" for port in servers))
    memcached = [program("memcached"), "-l", "127.0.0.1", "-t", "1", "-m", "64", "-u", "nobody", "-p"]
    processes = []
    try:
        for port in servers:
            processes.append(start([*memcached, str(port)], log))
            wait_for("memcached listens", lambda: listens(port))
        processes.append(start([program("nutcracker"), "-c", path, "-a", "127.0.0.1", "-s", str(statistics)], log))
        wait_for("twemproxy listens", lambda: listens(proxy))
        yield proxy, [process.pid for process in processes]
    finally:
        end(processes)


def rates(port: int, pids: list[int], wire: str, seconds: int) -> dict[str, float]:
    """Requests a second for each of LOADS, and the servers' processor time for a plain get."""
    flags = {"addresses": [f"127.0.0.1:{port}"], "wire": wire, "keys": KEYS, "connections": 32, "warm_up": 0, "seconds": seconds}
    found = {}
    for name, shape in LOADS.items():
        before = sum(map(cpu_seconds, pids))
        result = load(**flags, **shape)
        found[name] = result["reads" if name.startswith("GET") else "writes"]["per_second"]
        found.setdefault("µs of processor a GET", (sum(map(cpu_seconds, pids)) - before) * 1e6 / (found[name] * seconds))
    return found


def fill(port: int, wire: str) -> None:
    load([f"127.0.0.1:{port}"], wire=wire, keys=KEYS, fill=True, connections=4, pipeline=16, seconds=1, warm_up=0)


def measure_skein(directory: str, replicas: int, arguments: argparse.Namespace) -> dict[str, float]:
    """The figures of the slowest node."""
    with Ground(tempfile.mkdtemp(dir=directory), settings=arguments.settings) as ground:
        with ground.client(1, 30) as client:
            client.call("SPACE", "CREATE", "measured", "PREFIX", "key:", "PROTOCOL", "cache", "OPTION", "replicas", replicas, "memory-max", "64mb")
        for node in ground.numbers:
            with ground.client(node) as client:
                wait_for("the space", lambda: client.pipeline([("SET", "key:ready", 1)]) == ["OK"])
        fill(ground.port(1), "resp")
        misses = [ground.info(node)["keyspace_misses"] for node in ground.numbers]
        found = [rates(ground.port(node), ground.pids, "resp", arguments.seconds) for node in ground.numbers]
        check(misses == [ground.info(node)["keyspace_misses"] for node in ground.numbers], "some gets were misses")
    return {name: (min if name in LOADS else max)(one[name] for one in found) for name in found[0]}


def measure_memcached(directory: str, arguments: argparse.Namespace) -> dict[str, float]:
    with twemproxy(tempfile.mkdtemp(dir=directory)) as (port, pids):
        fill(port, "memcached")
        return rates(port, pids, "memcached", arguments.seconds)


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench cache", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=1, help="of each load")
    common_flags(parser)
    arguments = parser.parse_args(words)
    found: dict[str, list[dict[str, float]]] = {}
    with Directory(arguments.dir) as directory:
        facts = machine(directory)
        for at in range(arguments.rounds):
            found.setdefault("memcached behind twemproxy", []).append(measure_memcached(directory, arguments))
            for replicas in 1, 2:
                found.setdefault(f"cache space, `replicas {replicas}`", []).append(measure_skein(directory, replicas, arguments))
            say(f"round {at + 1} is done")
    heads = [*LOADS, "µs of processor a GET"]
    medians = {system: [median([one[name] for one in rounds]) for name in heads] for system, rounds in found.items()}
    rows = [[system, *map(short, row[:-1]), number(row[-1], 1)] for system, row in medians.items()]
    return finish(arguments, "cache", f"{machine_text(facts)}. Three servers, 32 connections, {KEYS:,} keys of 256 B, medians. "
                  "Skein's figures are through its slowest node.\n\n" + table(["", *heads], rows), {"machine": facts, **found})
