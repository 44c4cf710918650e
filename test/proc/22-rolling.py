# all: needs Node.js, and restarts six nodes
"""Rolling restarts under load. Clients that asked for notices see no error, and the others need one retry at most.

Each library has a connection to every node, and counts a key of its own upwards: a lost or doubled write would show.
After a lost connection it tries once more, at the next node. redis-py asks for notices from version 7 on. It takes
only the host from them, so the nodes have one port on three loopback addresses.
"""
import concurrent.futures
import contextlib
import signal
import subprocess
import threading

from harness import cannot_run, check, expect, figure, run, wait_for
from nodejs import node_folder
from nodes import Nodes

try:
    import redis
    from redis.backoff import NoBackoff
    from redis.retry import Retry
except ImportError:
    cannot_run("redis-py is not installed")

ROUNDS = 2
HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
PATIENT = ["--request-timeout", "60s", "--drain-timeout", "30s", "--stop-timeout", "60s"]
PYTHON_ASKS = redis.VERSION[0] >= 7
NODE_ASKS = {"node-redis": True, "ioredis": True, "ioredis-deaf": False}  # the last has its notices switched off


def count(port, at, stop):
    """Returns how often it had to retry."""
    def connect():
        return redis.Redis(HOSTS[at], port, retry=Retry(NoBackoff(), 0), **({"protocol": 3} if PYTHON_ASKS else {}))

    key, client, expected, retries = f"redis-py:{at}", connect(), 0, 0
    while not stop.is_set():
        try:
            value = client.incr(key)
        except redis.ConnectionError:
            retries += 1
            at = (at + 1) % len(HOSTS)
            client = connect()
            value = client.incr(key)
        expected += 1
        expect(value, expected)
    client.close()
    return retries


class OnePort(Nodes):
    def port(self, number):
        return super().port(1)


def start(nodes, number):
    peers = ",".join(f"{n}@127.0.0.1:{nodes.peer_port(n)}" for n in (1, 2, 3))
    nodes.start(number, "--node", number, "--peers", peers, "--bind", HOSTS[number - 1])


def wait_ready(nodes):
    wait_for("all nodes serve", lambda: all('msg="ready"' in nodes.log(number) for number in (1, 2, 3)), 60)


def main():
    folder = node_folder("node")
    stop = threading.Event()
    with OnePort(0, PATIENT) as nodes, contextlib.ExitStack() as stack:
        for number in (1, 2, 3):
            start(nodes, number)
        wait_ready(nodes)
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(3))
        stack.callback(stop.set)
        threads = [pool.submit(count, nodes.port(1), at, stop) for at in range(3)]
        programs = {name: subprocess.Popen(["node", "rolling.mjs", name, str(nodes.port(1)), *HOSTS], cwd=folder,
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE) for name in NODE_ASKS}
        for program in programs.values():
            stack.callback(program.kill)

        def counts(names=("redis-py", *programs)):
            check(all(program.poll() is None for program in programs.values()), "a Node.js client has failed")
            for thread in filter(lambda thread: thread.done(), threads):
                thread.result()
            return [int(value or 0) for value in nodes.call(1, "MGET", *(f"{name}:{at}" for name in names for at in range(3)))]

        def wait_progress():
            before = counts()
            wait_for("every client writes", lambda: all(now > then + 20 for now, then in zip(counts(), before)), 120, 0.1)

        wait_progress()
        for number in (1, 2, 3) * ROUNDS:
            expect(nodes.end(number, signal.SIGTERM), 0)
            start(nodes, number)
            wait_ready(nodes)
            wait_progress()
        writes = {name: sum(counts([name])) for name in ("redis-py", *programs)}
        stop.set()
        retries = {name: int(program.communicate(timeout=60)[0]) for name, program in programs.items()}
        retries["redis-py"] = sum(thread.result() for thread in threads)
    for name, asks in (("redis-py", PYTHON_ASKS), *NODE_ASKS.items()):
        figure(f"{name}, {'with' if asks else 'without'} notices, {3 * ROUNDS} restarts:", f"{writes[name]} writes, {retries[name]} retried once")
        check((retries[name] == 0) == asks, f"{name} lost its connection {retries[name]} times")


run(main)
