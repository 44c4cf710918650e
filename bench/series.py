"""script/bench series: line protocol into Skein, VictoriaMetrics and InfluxDB, their memory, aggregation, and messages through a rule."""
import argparse
import contextlib
import http.client
import os
import random
import shutil
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import clusters
from harness import check, cpu_seconds, free_base, Resp, wait_for
from measure import common_flags, Directory, end, finish, machine, machine_text, median, number, say, short, start, table
from web import get, http_port

BODY_LINES, WRITERS, FIELDS, STEP_MS = 5000, 4, ("temp", "humidity"), 10_000
Run = dict[str, float]


def bodies(series: int, samples: int) -> list[list[bytes]]:
    """For each writer, which has its own devices. They report in turn, with values that wander in tenths."""
    chance, devices, steps = random.Random(1), series // len(FIELDS), samples // series
    first_ms = int(time.time()) * 1000 - steps * STEP_MS
    shares = []
    for writer in range(WRITERS):
        values = {device: 200 + device % 300 for device in range(writer, devices, WRITERS)}
        lines = []
        for step in range(steps):
            for device in values:
                values[device] = value = values[device] + chance.getrandbits(1) * 2 - 1
                lines.append(f"air,device=d{device},zone=z{device % 10} temp={value / 10},humidity={(1000 - value) / 10} {first_ms + step * STEP_MS}\n")
        shares.append(["".join(lines[at:at + BODY_LINES]).encode() for at in range(0, len(lines), BODY_LINES)])
    return shares


def post(port: int, path: str, body: bytes) -> int:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
        connection.request("POST", path, body)
        response = connection.getresponse()
        response.read()  # InfluxDB sends a query's status before it has run the query
        return response.status


def peak_mib(pid: int) -> float:
    with open(f"/proc/{pid}/status") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM")) / 1024


def ingest(port: int, pids: list[int], shares: list[list[bytes]]) -> Run:
    def send(share: list[bytes]) -> None:
        for body in share:
            status = post(port, "/write?db=default&precision=ms", body)
            check(status == 204, f"a write was answered with {status}")
    samples = len(FIELDS) * sum(body.count(b"\n") for share in shares for body in share)
    began, used = time.monotonic(), sum(map(cpu_seconds, pids))
    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(send, shares))
    return {"samples": samples, "per_second": samples / (time.monotonic() - began), "mib": max(map(peak_mib, pids)),
            "cpu_ns": (sum(map(cpu_seconds, pids)) - used) / samples * 1e9}


def aggregate(client: Resp, samples: float) -> float:
    """Grouped, since a reply for each series would measure this client's parser."""
    query = ("TS.MRANGE", "-", "+", "AGGREGATION", "{}", 10**10, "FILTER", "__name__=(air_temp,air_humidity)", "GROUPBY", "__name__", "REDUCE", "sum")
    counts = client.call(*(str(word).format("count") for word in query))
    check(sum(float(value) for _, _, rows in counts for _, value in rows) == samples, "not every sample is stored")
    began = time.monotonic()
    for _ in range(3):
        client.call(*(str(word).format("avg") for word in query))
    return 3 * samples / (time.monotonic() - began)


def skein(directory: str, nodes: int, shares: list[list[bytes]], settings: str) -> Run:
    with Directory(directory) as home, clusters.Ground(home, nodes, settings) as ground:
        leader = ground.leader()
        run = ingest(http_port(ground, leader), ground.pids, shares)
        with ground.client(leader, 120) as client:
            return {**run, "aggregated": aggregate(client, run["samples"])}


@contextlib.contextmanager
def peer(name: str, home: str) -> Iterator[tuple[int, int]]:
    """Its port and its process."""
    port = free_base(2) + 1
    words = [name, f"-storageDataPath={home}/data", f"-httpListenAddr=127.0.0.1:{port}"]
    if name == "influxd":
        words = [name, "-config", os.path.join(home, "config")]
        with open(words[2], "w") as file:
            file.write(f'reporting-disabled = true\nreporting-enabled = false\nbind-address = "127.0.0.1:{port + 1}"\n[meta]\ndir = "{home}/meta"\n'
                       f'[data]\ndir = "{home}/data"\nwal-dir = "{home}/wal"\n[http]\nbind-address = "127.0.0.1:{port}"\nlog-enabled = false\n')
    process = start(words, os.path.join(home, "log"))

    def ready() -> bool:
        with contextlib.suppress(OSError):
            return post(port, "/query?q=CREATE+DATABASE+%22default%22", b"") == 200
        return False
    try:
        wait_for(f"{name} answers", ready, 60, 0.1)
        yield port, process.pid
    finally:
        end([process])


def other(directory: str, name: str, shares: list[list[bytes]]) -> Run:
    with Directory(directory) as home, peer(name, home) as (port, pid):
        began, used = time.monotonic(), cpu_seconds(pid)
        run = ingest(port, [pid], shares)
        if name == "victoria-metrics":  # it answers before it has stored them
            get(port, "/internal/force_flush")
            run.update(per_second=run["samples"] / (time.monotonic() - began), mib=peak_mib(pid),
                       cpu_ns=(cpu_seconds(pid) - used) / run["samples"] * 1e9)
        return run


def publication(at: int, first_ms: int) -> bytes:
    topic = b"air/d%d" % (at % 100)
    body = len(topic).to_bytes(2, "big") + topic + b'{"at":%d,"temp":%d.5}' % (first_ms + at // 100 * 1000, at // 6000 % 2 * 50)
    return bytes([0x30, len(body)]) + body


def messages(directory: str, count: int, settings: str) -> Run:
    """Of 100 devices, through MQTT LINK and a rule that compares every sample with a threshold."""
    first_ms = int(time.time()) * 1000 - count * 10
    packets = b"".join(publication(at, first_ms) for at in range(count))
    with Directory(directory) as home, clusters.Ground(home, 1, settings) as ground, ground.client(1, 120) as client:
        client.call("MQTT", "LINK", "air/+", "SERIES", "air", "TIME", "at", "LABELS", "device")
        ruled = client.pipeline([("RULE", "CREATE", "hot", "SERIES", "FILTER", "__name__=air_temp", "ABOVE", 30, "CLEAR", 20)]) == ["OK"]
        wait_for("it serves MQTT", lambda: ground.info(1)["mqtt_attached"] == "1")

        def taken() -> Any:
            if not ruled:
                found = client.call("TS.MRANGE", "-", "+", "AGGREGATION", "count", 10**10, "FILTER", "__name__=air_temp")
                return sum(float(value) for _, _, rows in found for _, value in rows)
            found = client.call("RULE", "INFO", "hot")
            return found[found.index(b"inputs") + 1]
        with socket.create_connection(("127.0.0.1", int(ground.wait_line(r"mqtt 127\.0\.0\.1:")[1].split(":")[-1])), 120) as device:
            device.sendall(b"\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01b")
            check(device.recv(4) == b"\x20\x02\x00\x00", "the broker refuses")
            began = time.monotonic()
            device.sendall(packets)
            wait_for("all are taken", lambda: taken() == count, 120, 0.02)
            return {"per_second": count / (time.monotonic() - began), "ruled": ruled}


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench series", description=__doc__)
    parser.add_argument("--samples", type=int, default=3_000_000)
    parser.add_argument("--series", type=int, default=1000)
    parser.add_argument("--messages", type=int, default=200_000)
    parser.add_argument("--rounds", type=int, default=3)
    common_flags(parser)
    arguments = parser.parse_args(words)
    count, series, settings = arguments.samples, arguments.series, arguments.settings
    usual, few, wide = bodies(series, count), bodies(series, count // 10), bodies(series * 10, count)
    runs: dict[str, list[Run]] = {}
    with Directory(arguments.dir) as directory:
        raw: dict[str, Any] = {"machine": machine(directory), "runs": runs, "messages": []}
        for at in range(arguments.rounds):
            say(f"round {at + 1} of {arguments.rounds}")
            for title, nodes, shares in (("one node", 1, usual), ("three nodes", 3, usual), ("one node, a tenth of the samples", 1, few),
                                         ("one node, ten times the series", 1, wide)):
                runs.setdefault("Skein, " + title, []).append(skein(directory, nodes, shares, settings))
            for title, name in (("VictoriaMetrics", "victoria-metrics"), ("InfluxDB", "influxd")):
                if shutil.which(name):
                    runs.setdefault(title, []).append(other(directory, name, usual))
                else:
                    say(f"{title} is left out: apt install victoria-metrics influxdb")
            raw["messages"].append(messages(directory, arguments.messages, settings))

    def middle(some: list[Run], name: str) -> Any:
        return median([run[name] for run in some if name in run])
    rows = [[title, short(middle(some, "per_second")), number(middle(some, "cpu_ns")), number(middle(some, "mib")), short(middle(some, "aggregated"))]
            for title, some in runs.items()]
    text = (f"{machine_text(raw['machine'])}. {count:,} samples of {series:,} series as line protocol, from {WRITERS} writers, {BODY_LINES:,} lines a "
            f"request; medians of {arguments.rounds}. Skein and InfluxDB sync before they answer. VictoriaMetrics does not, and is timed until it has "
            "flushed.\n\n" + table(["system", "samples/s", "processor ns a sample", "peak MiB a node", "samples/s averaged"], rows) +
            f"\n\nOne node takes {short(middle(raw['messages'], 'per_second'))} MQTT messages a second from a single connection, through a link to series" +
            (" and a rule." if middle(raw["messages"], "ruled") else "; this build has no rules."))
    return int(finish(arguments, "series", text, raw))
