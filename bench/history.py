"""script/bench history: a billion samples on small nodes, beside VictoriaMetrics and InfluxDB: memory, the start, bytes on disk, a year's
query, ingest, and bytes written in a day. --size 0.01 takes a hundredth.
"""
import argparse
import contextlib
import json
import os
import resource
import shlex
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import quote

import readings
from harness import BUILD, bytes_written, check, ConnectionLost, free_base, RespError, wait_for
from measure import common_flags, dies_with_us, Directory, end, finish, machine, machine_text, median, number, say, start, table
from series import peak_mib, post
from web import get, http_port

GENERATOR = os.path.join(BUILD, "bench-history")
SERIES, STEP_MS, BURST, WRITERS = 1000, 10_000, 250, 2
LOAD_BURST, LOADERS, RANGED_SERIES = 19 * 256, 8, 12  # whole chunks, and less than a long write
MIB, DAY_S, YEAR_MS, MEANS = 1 << 20, 86400, 365 * 86400_000, 1000
CAP_MIB, RATE, SLICE_S = 128, 100, 10
STUB_BYTES, STUB_SAMPLES = 48, 8000  # in a snapshot, and of its run on average
END_MS = int(time.time() * 1000) // (YEAR_MS // MEANS) * (YEAR_MS // MEANS)  # InfluxDB's buckets count from 1970
OTHERS = {"VictoriaMetrics": "victoria-metrics", "InfluxDB": "influxd"}
Brokers = Any
Figures = dict[str, Any]


class Readings:
    """What bench/history.c makes."""

    def __init__(self, name: str, series: int, samples: float, step_ms: int = STEP_MS, burst: int = BURST) -> None:
        self.name, self.series, self.steps, self.step_ms, self.burst = name, series, max(1, int(samples) // series), step_ms, burst
        self.samples = self.series * self.steps

    def start(self, verb: str, ports: list[int], clients: int = 1, series: int = 0) -> list["subprocess.Popen[bytes]"]:
        """The first so many series, or all, are shared out among the clients."""
        edges = [(series or self.series) * at // clients for at in range(clients + 1)]
        shares = [(",".join(map(str, ports)), self.name, first, last - first, self.steps, self.step_ms, END_MS, self.burst)
                  for first, last in zip(edges, edges[1:]) if last > first]
        return [subprocess.Popen([GENERATOR, verb, *map(str, share)], preexec_fn=dies_with_us) for share in shares]

    def run(self, verb: str, ports: list[int], clients: int = 1, series: int = 0) -> None:
        await_clients(self.start(verb, ports, clients, series))


def await_clients(clients: list["subprocess.Popen[bytes]"]) -> None:
    check(not any([client.wait() for client in clients]), "bench-history has failed")


def year_of(size: float) -> Readings:
    step_ms = STEP_MS if size >= 0.1 else 10 * STEP_MS
    return Readings("year", 1, YEAR_MS // step_ms, step_ms)


def files_in(folder: str, without: str = "\0") -> list[str]:
    return [os.path.join(parent, name) for parent, _, names in os.walk(folder) for name in names if without not in parent[len(folder):]]


def bytes_in(folder: str, without: str = "\0") -> int:
    total = 0
    for path in files_in(folder, without):
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total


def settled_bytes(folder: str, without: str, quiet_s: float) -> int:
    """Once merges and compactions have left it alone for so long."""
    size, since = -1, 0.0
    while (found := bytes_in(folder, without)) != size or time.monotonic() < since + quiet_s:
        size, since = found, since if found == size else time.monotonic()
        time.sleep(quiet_s / 10)
    return size


def forget_cache(folder: str) -> None:
    for path in files_in(folder):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def processor_s(pid: int) -> float:
    """To the nanosecond, by the clock that clock_getcpuclockid gives."""
    return time.clock_gettime(~pid << 3 | 2)


def time_query(pid: int, ask: Callable[[], int]) -> Figures:
    """The first time, and the median of five more."""
    times, costs = [], []
    for _ in range(6):
        began, used, rows = time.monotonic(), processor_s(pid), ask()
        times.append(1000 * (time.monotonic() - began))
        costs.append(1000 * (processor_s(pid) - used))
        check(MEANS <= rows <= MEANS + 1, f"a year has {rows} means")
    return {"cold_ms": times[0], "warm_ms": median(times[1:]), "warm_cpu_ms": median(costs[1:])}


# ---- Skein ----

@contextlib.contextmanager
def small_nodes(count: int, settings: str) -> Iterator[Brokers]:
    """They are told of CAP_MIB, and end if they take more."""
    class Site(readings.tests_mqtt["Brokers"]):  # type: ignore[misc]
        def start(self, number: int, *more: Any, **others: Any) -> None:
            super().start(number, "--http-port", self.base + 16 + number, *more, **others)
            resource.prlimit(self.processes[number].pid, resource.RLIMIT_DATA, (CAP_MIB * MIB,) * 2)
    with Site(count, ("--node-memory-max", CAP_MIB * MIB, *shlex.split(settings))) as site:
        site.wait_all_serve()
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "100gb")
        yield site


def leader_of(site: Brokers) -> int:
    return int(wait_for("a leader", lambda: next((node for node in site.processes if site.spaces(node)["default"]["role"] == b"leader"), None)))


def pids_of(site: Brokers) -> list[int]:
    return [process.pid for process in site.processes.values()]


def year_in_skein(site: Brokers, node: int) -> int:
    with site.client(node, 120) as client:
        return len(client.call("TS.RANGE", "year_value{sensor=0}", END_MS - YEAR_MS, "+", "AGGREGATION", "avg", YEAR_MS // MEANS))


def stored_at(site: Brokers, node: int) -> int:
    """Samples of the first series; 0 while the node does not answer."""
    with contextlib.suppress(ConnectionLost, RespError), site.client(node, 30) as client:
        return int(client.call("TS.INFO", "air_value{sensor=0}")[1])
    return 0


def load_and_kill(site: Brokers, load: Readings) -> tuple[int, float]:
    """Of three nodes, the leader is killed after a third, and comes back at the end. Returns it, and its peak memory until then."""
    leader, peak = leader_of(site), 0.0
    clients = load.start("load", [site.port(node) for node in sorted(site.processes, key=lambda node: node != leader)], LOADERS)
    if len(site.processes) > 1:
        wait_for("a third is stored", lambda: clients[0].poll() is not None or stored_at(site, leader) > load.steps / 3, 7200, 0.2)
        leader = leader_of(site)
        peak = peak_mib(site.processes[leader].pid)
        site.end(leader)
        say(f"the leader, node {leader}, is killed")
    await_clients(clients)
    if leader not in site.processes:
        site.start(leader)
        wait_for("it has caught up", lambda: site.processes[leader].poll() is not None or stored_at(site, leader) == load.steps, 3600, 0.5)
    return leader, peak


def count_all(site: Brokers) -> int:
    """One query that reads every sample."""
    with site.client(1, 3600) as client:
        found = client.call("TS.MRANGE", "-", "+", "FILTER_BY_VALUE", 0, "inf", "AGGREGATION", "count", YEAR_MS, "FILTER", "__name__=air_value")
    return sum(int(float(count)) for _, _, rows in found for _, count in rows)


def restart(site: Brokers, node: int) -> float:
    """Kills it. Returns the processor time from its start, with a cold cache, to its first answer."""
    site.end(node)
    forget_cache(site.path(node))
    site.start(node)
    wait_for("it answers", lambda: stored_at(site, node), 600, 0.05)
    return processor_s(site.processes[node].pid)


def save(site: Brokers, node: int) -> None:
    """Until then the newest samples are only in the log."""
    site.call(node, "GET", "any")  # a follower answers this only when it has applied every acknowledged write
    applied = site.spaces(node)["default"]["applied"]
    site.call(node, "BGSAVE")
    wait_for("a snapshot", lambda: site.spaces(node)["default"]["snapshot_position"] >= applied, 300, 0.1)


def log_a_day(site: Brokers, seconds: float) -> float:
    """Of the node that writes most, while a thousand devices publish through a link. It is the median of each ten seconds, because a
    snapshot or a file that fell into so short a time would count hundreds of times."""
    sensors, nodes = [readings.Sensor(at) for at in range(min(1000, int(RATE * seconds)))], list(site.processes)
    site.wait_all_serve()
    if seconds >= SLICE_S and bytes_in(site.path(nodes[0], "wal")) < readings.LOG_SIZE_MAX:
        readings.age_log(site)
    readings.link(site)
    devices = [(sensor, site.connect(nodes[at % len(nodes)], sensor.name)) for at, sensor in enumerate(sensors)]
    time.sleep(readings.QUIET_S)
    slices, counts = max(1, int(seconds // SLICE_S)), []
    with ThreadPoolExecutor(1) as pool:
        began, publishing = time.monotonic(), pool.submit(readings.publish, devices, RATE, seconds)
        for at in range(slices + 1):
            time.sleep(max(0.0, began + seconds * at / slices - time.monotonic()))
            counts.append([bytes_written(pid) for pid in pids_of(site)])
        publishing.result()
    return float(max(median([now - was for was, now in zip(own, own[1:])]) for own in zip(*counts)) * slices / seconds * DAY_S)


def skein(arguments: argparse.Namespace) -> Figures:
    air, year = Readings("air", SERIES, arguments.size * 1e9, burst=LOAD_BURST), year_of(arguments.size)
    with small_nodes(arguments.nodes, arguments.settings) as site:
        killed, peak = load_and_kill(site, air)
        year.run("send", [http_port(site, leader_of(site))])
        say("Skein has stored them")
        peak = max(peak, *map(peak_mib, pids_of(site)))
        tried = min(site.processes, key=lambda node: node == killed)  # the other has a fresh snapshot, and little log to replay
        figures = {"samples": air.samples + year.samples, "start_s": restart(site, tried),
                   **time_query(site.processes[tried].pid, lambda: year_in_skein(site, tried))}
        ports = [site.port(node) for node in site.processes]
        air.run("dump", ports, WRITERS)
        say("every node has them")
        air.run("check", ports[-1:], series=RANGED_SERIES)
        year.run("check", ports[-1:])
        check(count_all(site) == air.samples, "a query over all series counts other samples")
        say("all have come back")
        save(site, tried)
        figures.update(bytes=settled_bytes(site.path(tried), "wal", 1), log_bytes=bytes_in(site.path(tried, "wal")),
                       snapshot_bytes=bytes_in(site.path(tried, "snap")), mib=max(peak, *map(peak_mib, pids_of(site))))
        figures["saved_start_s"] = restart(site, tried)
        figures["log_a_day"] = log_a_day(site, arguments.seconds)
        return figures


def ingest_ns(arguments: argparse.Namespace, series: int, burst: int, has_history: bool) -> float:
    """Processor time for each sample of line protocol. The node has so little memory for history that it writes files all along."""
    load = Readings("air", series, 3e6 if arguments.size >= 0.1 else 1e5, burst=burst)
    with small_nodes(1, arguments.settings + " --history-memory-max 1mb") as site:
        if not has_history:
            site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", 0, "OPTION", "memory-max", 0)
        before = processor_s(pids_of(site)[0])
        load.run("send", [http_port(site, 1)], WRITERS)
        return float((processor_s(pids_of(site)[0]) - before) / load.samples * 1e9)


def ingest(arguments: argparse.Namespace) -> Figures:
    """Samples for each second of processor time, as ratios within each round. Its kinds run at once, so they meet the same noise."""
    kinds = ((SERIES, 1, False), (SERIES, 1, True), (10 * SERIES, 10, True), (10 * SERIES, 1, True))
    with ThreadPoolExecutor(len(kinds)) as pool:
        rounds = [list(pool.map(lambda kind: ingest_ns(arguments, *kind), kinds)) for _ in range(arguments.rounds)]
    return {"ns": median([on for _, on, _, _ in rounds]), "on": median([off / on for off, on, _, _ in rounds]),
            "wide": median([on / wide for _, on, wide, _ in rounds]), "thin": median([on / thin for _, on, _, thin in rounds])}


# ---- The others ----

@contextlib.contextmanager
def serving(program: str, home: str) -> Iterator[tuple[int, int]]:
    """Its port and its process. Both compact as soon as writes end, as they would within hours."""
    port = free_base(2) + 1
    words = [program, f"-storageDataPath={home}/data", f"-httpListenAddr=127.0.0.1:{port}", "-retentionPeriod=10y"]
    if program == "influxd":
        words = [program, "-config", os.path.join(home, "config")]
        with open(words[2], "w") as file:
            file.write(f'reporting-disabled = true\nreporting-enabled = false\nbind-address = "127.0.0.1:{port + 1}"\n[meta]\ndir = "{home}/meta"\n'
                       f'[data]\ndir = "{home}/data"\nwal-dir = "{home}/wal"\ncache-snapshot-write-cold-duration = "2s"\n'
                       f'compact-full-write-cold-duration = "4s"\n[monitor]\nstore-enabled = false\n'
                       f'[http]\nbind-address = "127.0.0.1:{port}"\nlog-enabled = false\n')
    process = start(words, os.path.join(home, "log"))

    def ready() -> bool:
        with contextlib.suppress(OSError):
            return post(port, "/query?q=CREATE+DATABASE+%22default%22", b"") == 200
        return False
    try:
        wait_for(f"{program} answers", ready, 600, 0.05)
        yield port, process.pid
        process.send_signal(signal.SIGTERM)
        process.wait(600)
    finally:
        end([process])


def year_in(program: str, port: int) -> int:
    first, each = END_MS - YEAR_MS, YEAR_MS // MEANS
    if program == "influxd":
        query = f"SELECT mean(value) FROM year WHERE time >= {first}ms AND time < {END_MS}ms GROUP BY time({each}ms) fill(none)"
        return len(json.loads(get(port, "/query?db=default&epoch=ms&q=" + quote(query)))["results"][0]["series"][0]["values"])
    found = get(port, f"/api/v1/query_range?query=avg_over_time(year_value%5B{each}ms%5D)&start={(first + each) // 1000}&end={END_MS // 1000}"
                      f"&step={each // 1000}&nocache=1")
    return len(json.loads(found)["data"]["result"][0]["values"])


def other(directory: str, program: str, arguments: argparse.Namespace) -> Figures:
    loads = [Readings("air", SERIES, min(arguments.size, arguments.others_size) * 1e9), year_of(arguments.size)]
    with Directory(directory) as home:
        with serving(program, home) as (port, pid):
            for load in loads:
                load.run("send", [port], WRITERS)
            if program != "influxd":
                get(port, "/internal/force_flush")
                get(port, "/internal/force_merge")
            figures = {"samples": sum(load.samples for load in loads), "bytes": settled_bytes(f"{home}/data", "_series", 10), "mib": peak_mib(pid)}
        forget_cache(home)
        with serving(program, home) as (port, pid):
            figures.update(start_s=processor_s(pid), **time_query(pid, lambda: year_in(program, port)))
            return {**figures, "mib": max(figures["mib"], peak_mib(pid))}


# ---- The table ----

def snapshot_of_a_year(own: Figures) -> float:
    return float(own["snapshot_bytes"] + max(0, RATE * YEAR_MS / 1000 - own["samples"]) / STUB_SAMPLES * STUB_BYTES)


def written_a_day(own: Figures) -> float:
    """Snapshots and files come too rarely to be waited for. A snapshot is due after 48 MiB of log, and a chunk may be written twice."""
    chunks = 2 * RATE * len(readings.FIELDS) * DAY_S * own["bytes"] / own["samples"]
    return float(own["log_a_day"] * (1 + snapshot_of_a_year(own) / readings.SNAPSHOT_BYTES) + chunks)


def report(arguments: argparse.Namespace, raw: Figures) -> str:
    systems, speeds = raw["systems"], raw["ingest"]
    own = systems["Skein"]

    def row(title: str, cell: Callable[[Figures], str]) -> list[str]:
        return [title, *(cell(figures) for figures in systems.values())]

    def own_row(title: str, cell: str) -> list[str]:
        return row(title, lambda figures: cell if figures is own else "-")

    def per_sample(figures: Figures) -> float:
        return float(figures["bytes"] / figures["samples"])
    rows = [row("samples stored", lambda figures: number(figures["samples"])),
            row("peak resident memory while loading and querying, MiB", lambda figures: number(figures["mib"])),
            row("processor time from the start to the first answer, s", lambda figures: number(figures["start_s"], 2)),
            own_row("the same just after a snapshot, with no log to replay", number(own["saved_start_s"], 2)),
            row("bytes on disk a sample", lambda figures: number(per_sample(figures), 2)),
            row("Skein's bytes to theirs", lambda figures: number(per_sample(own) / per_sample(figures), 2)),
            row("a year of one series as 1,000 means, cold, ms", lambda figures: number(figures["cold_ms"])),
            row("the same, warm, ms", lambda figures: number(figures["warm_ms"])),
            row("its processor time, ms", lambda figures: number(figures["warm_cpu_ms"])),
            own_row("ingest with history on, to that without", number(speeds["on"], 2)),
            own_row("ingest with ten times the series, to that; a request has ten samples of a series in both", number(speeds["wide"], 2)),
            own_row("the same when a request then has only one of each", number(speeds["thin"], 2)),
            own_row(f"all bytes written at {RATE} readings a second, GB a day and node", number(written_a_day(own) / 1e9, 2))]
    return (f"{machine_text(raw['machine'])}. {SERIES:,} series with a sample every {STEP_MS // 1000} s, and one with a year of "
            f"{year_of(arguments.size).samples:,}: temperature, humidity, pressure, voltage, power and energy, each with one decimal and with noise. Half "
            f"have times that vary by some milliseconds. Skein has {arguments.nodes} of its nodes, whose data segment is "
            f"capped at {CAP_MIB} MiB. The others have one, without a cap, and get the samples that the table says, as line protocol.\n\n" +
            table(["", *systems], rows) +
            f"\n\nSkein gets the year as line protocol, and the rest by `TS.INGEST`, as from an import. Of three nodes, the leader is killed after a third of "
            f"that, and fetches the rest at the end. Every sample is compared on every node by `DUMP`, {RANGED_SERIES} series and the year also by `TS.RANGE`, "
            f"and one `TS.MRANGE` reads all. A node is killed before its start is measured, and the others are stopped cleanly. Bytes on disk leave out "
            f"the write-ahead logs; Skein's has {own['log_bytes'] / MIB:.0f} MiB. Ingest is line protocol, compared in processor time. "
            f"Of the bytes written, [the log's](#flash) are measured, with {len(readings.FIELDS)} numbers in a "
            f"reading. The rest is an upper bound, calculated from the bytes a sample and the snapshot: it has {own['snapshot_bytes'] / 1e6:.1f} MB, "
            f"and would have {snapshot_of_a_year(own) / 1e6:.1f} MB with a year of {RATE} samples a second.")


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench history", description=__doc__)
    parser.add_argument("--size", type=float, default=1, help="billions of samples")
    parser.add_argument("--others-size", type=float, default=0.02, help="at most so many for the other systems; 0 leaves them out")
    parser.add_argument("--nodes", type=int, default=3, choices=(1, 3))
    parser.add_argument("--rounds", type=int, default=3, help="of ingest")
    parser.add_argument("--seconds", type=float, default=30, help="of readings from devices")
    common_flags(parser)
    arguments = parser.parse_args(words)
    check(os.path.exists(GENERATOR), f"{GENERATOR} is missing: script/build package")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Directory(arguments.dir) as directory:
        needed = arguments.nodes * (arguments.size * 1.3e9 + 2 * readings.LOG_SIZE_MAX)
        check(shutil.disk_usage(directory).free > needed, f"{directory} needs {needed / 1e9:.1f} GB of room: see --dir")
        tempfile.tempdir = directory
        raw: Figures = {"machine": machine(directory), "systems": {"Skein": skein(arguments)}, "ingest": ingest(arguments)}
        for title, program in OTHERS.items() if arguments.others_size else ():
            say(title if shutil.which(program) else f"{title} is left out: apt install victoria-metrics influxdb")
            if shutil.which(program):
                raw["systems"][title] = other(directory, program, arguments)
    return int(finish(arguments, "history", report(arguments, raw), raw))
