"""script/bench memory: resident memory of a node at rest, of a small key, of an idle connection; and whether thousands of idle connections slow
down those that work; the memory of a whole site's node, and the start with many series. With --collections: small hashes, lists,
sets and sorted sets, beside redis-server.
"""
import argparse
import os
import resource
import socket
import subprocess
import sys
import tempfile
import time

import memory_site
from harness import check, Failure, memory_kib, Resp
from measure import common_flags, Directory, finish, machine, machine_text, median, number, say, table
from clusters import Ground
from redis_server import RedisServer

KEY_SIZE, VALUE_SIZE = 16, 16


def resident_mib(ground):
    return [memory_kib(pid) / 1024 for pid in ground.pids]


def mean(values):
    return sum(values) / len(values)


class Idlers:
    """Connections that say nothing."""

    def __init__(self, port, count):
        wanted = count + 256
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        if hard != resource.RLIM_INFINITY and hard < wanted:
            sys.exit(f"script/bench memory: {wanted} open files are needed, the limit is {hard} (ulimit -Hn)")
        resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, wanted), hard))
        self.sockets = [socket.create_connection(("127.0.0.1", port)) for _ in range(count)]
        # The last one has been answered: the server has taken all.
        self.sockets[-1].sendall(b"PING\r\n")
        if not self.sockets[-1].recv(16).startswith(b"+PONG"):
            raise Failure("an idle connection was not accepted")

    def close(self):
        for one in self.sockets:
            one.close()


def idle_connections(ground, count, rounds, seconds):
    """Throughput of 64 working connections without and with the idle ones, in turn, on the same node."""
    leader = ground.leader()
    port, pid = ground.port(leader), ground.pid(leader)
    found = {"without": [], "with": [], "before_mib": memory_kib(pid) / 1024}
    for at in range(rounds):
        found["without"].append(ground.load(connections=64, seconds=seconds)["writes"]["per_second"])
        idlers = Idlers(port, count)
        time.sleep(1)
        found["idle_mib"] = memory_kib(pid) / 1024
        found["with"].append(ground.load(connections=64, seconds=seconds)["writes"]["per_second"])
        found["active_mib"] = memory_kib(pid) / 1024
        idlers.close()
        time.sleep(1)
        say(f"idle connections, round {at + 1} of {rounds}: {found['without'][-1]:.0f} writes/s without, {found['with'][-1]:.0f} with")
    return found


def collection_size(port, pid, words, keys):
    """Bytes by which the process grows for each key. The keys come in a scattered order."""
    request = Resp.encode(words[0], "K" * KEY_SIZE, *words[1:]).replace(b"K" * KEY_SIZE, b"key:%012d")
    before = memory_kib(pid)
    with subprocess.Popen(["redis-cli", "-p", str(port), "--pipe"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as pipe:
        pipe.stdin.writelines(request % (i * 2654435761 % (1 << 32)) for i in range(keys))
    with Resp(port, 60) as client:
        check(client.call("DBSIZE") == keys, "not all keys were written")
    time.sleep(15)  # an idle node trims its heap after ten seconds
    return (memory_kib(pid) - before) * 1024 / keys


def collections(arguments):
    elements = [f"element{i:03}" for i in range(arguments.elements)]
    kinds = {"hash": ["HSET", *(word for i, element in enumerate(elements) for word in (f"field{i}", element))],
             "list": ["RPUSH", *elements], "set": ["SADD", *elements],
             "sorted set": ["ZADD", *(word for pair in enumerate(elements) for word in pair)]}
    raw = {}
    for kind, words in kinds.items():
        with Directory(arguments.dir) as directory:
            raw.setdefault("machine", machine(directory, timed=False))
            with Ground(os.path.join(directory, "skein"), nodes=1, settings=arguments.settings) as ground:
                ours = collection_size(ground.port(1), ground.pid(1), words, arguments.keys)
            with RedisServer(directory) as redis:
                raw[kind] = [ours, collection_size(redis.port, redis.process.pid, words, arguments.keys)]
        say(f"{kind}: done")
    text = (f"{machine_text(raw['machine'])}. {arguments.keys:,} keys of {KEY_SIZE} B, each with {arguments.elements} elements of 10 B. "
            "Growth of the resident memory of one process, in bytes for each key.\n\n")
    rows = [[kind, *map(number, raw[kind])] for kind in kinds]
    return finish(arguments, "memory --collections", text + table(["", "Skein", f"Redis {redis.version}"], rows), raw)


def keys_rows(directory, arguments, raw):
    with Ground(os.path.join(directory, "keys"), settings=arguments.settings) as ground:
        time.sleep(2)
        raw["rest_mib"] = resident_mib(ground)
        ground.load(connections=64, pipeline=64, fill=True, keys=arguments.keys, value=VALUE_SIZE, seconds=1, warm_up=0)
        ground.wait_even(120)
        time.sleep(2)
        raw["full_mib"] = resident_mib(ground)
    grown = (mean(raw["full_mib"]) - mean(raw["rest_mib"])) * (1 << 20) / arguments.keys
    raw["bytes_over_key_and_value"] = grown - KEY_SIZE - VALUE_SIZE
    return [["a node at rest, no data, no TLS", f"{mean(raw['rest_mib']):.1f} MiB"],
            [f"a key of {KEY_SIZE} B with a value of {VALUE_SIZE} B, {arguments.keys:,} of them: over key and value (all that the process grew, its log window included)",
             f"{number(raw['bytes_over_key_and_value'])} B"]]


def connections_rows(directory, arguments, raw):
    with Ground(os.path.join(directory, "idle"), settings=f"--clients-max {arguments.idle + 1000} {arguments.settings}") as ground:
        fresh = memory_kib(ground.pid(ground.leader())) / 1024
        idlers = Idlers(ground.port(ground.leader()), arguments.idle)
        time.sleep(1)
        raw["idle_alone_mib"] = [fresh, memory_kib(ground.pid(ground.leader())) / 1024]
        idlers.close()
        found = raw["connections"] = idle_connections(ground, arguments.idle, arguments.rounds, arguments.seconds)
    share = median([after / before for before, after in zip(found["without"], found["with"])])
    return [[f"what {arguments.idle:,} idle RESP connections add to a node", f"{raw['idle_alone_mib'][1] - fresh:.1f} MiB"],
            [f"writes/s of 64 connections with {arguments.idle:,} idle ones on the same node, medians of {arguments.rounds}",
             f"{share * 100:.0f} % of those without"]]


def site_rows(directory, arguments, raw):
    found = raw["site"] = memory_site.whole_site(directory, arguments)
    return [[f"the largest of three nodes, with {arguments.devices:,} devices over TLS, {arguments.devices * memory_site.SERIES_OF_DEVICE:,} series of "
             f"{memory_site.SAMPLES_OF_SERIES:,} samples with history, two rules, an uplink and a web hook",
             f"{found['mib']:.0f} MiB; at most {found['peak_mib']:.0f} MiB, with the import of those samples"],
            ["the processes of that site's connectors, on all three machines together, as proportional set size", f"{found['connectors_mib']:.0f} MiB"]]


def start_rows(_, arguments, raw):
    found = raw["start"] = memory_site.start(arguments)
    return [[f"processor time from the start to the first answer, with {arguments.series:,} series of four labels",
             f"{found['saved_s']:.1f} s from a snapshot; {found['killed_s']:.1f} s when killed just after they were made"]]


PARTS = {"keys": keys_rows, "connections": connections_rows, "site": site_rows, "start": start_rows}


def main(words):
    parser = argparse.ArgumentParser(prog="script/bench memory", description=__doc__)
    parser.add_argument("--keys", type=int, default=1000000)
    parser.add_argument("--idle", type=int, default=10000, help="idle connections")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=4, help="of each load beside the idle connections")
    parser.add_argument("--devices", type=int, default=500, help="of the whole site")
    parser.add_argument("--rest", type=float, default=12, help="seconds before its memory is read; an idle node trims its heap after ten")
    parser.add_argument("--series", type=int, default=425000, help="for the start")
    parser.add_argument("--only", nargs="+", choices=PARTS, help="measure only these, and leave the manual alone")
    parser.add_argument("--collections", action="store_true", help="measure small collections instead")
    parser.add_argument("--elements", type=int, default=10, help="of each collection")
    common_flags(parser)
    arguments = parser.parse_args(words)
    if arguments.collections:
        return collections(arguments)
    raw = {}
    rows = []
    with Directory(arguments.dir) as directory:
        raw["machine"], tempfile.tempdir = machine(directory), directory
        for name in arguments.only or PARTS:
            rows += PARTS[name](directory, arguments, raw)
            say(f"{name}: done")
    arguments.dry |= bool(arguments.only)
    return finish(arguments, "memory", f"{machine_text(raw['machine'])}.\n\n" + table(["", ""], rows), raw)
