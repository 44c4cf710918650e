"""script/bench slow: writes on disks whose syncs take as long as an SD card's. At best, many writers are each as fast as a lone one."""
import argparse
import os
from typing import Any

import clusters
from measure import common_flags, Directory, finish, load, machine, machine_text, median, number, ratio_text, say, table

CONNECTIONS = (1, 8, 64)
Run = dict[str, float]


def write(cluster: clusters.Shimmed, connections: int, seconds: float) -> Run:
    leader = cluster.leads()[0]
    before = cluster.controls[leader].get("sync_delays")
    writes = load([f"127.0.0.1:{cluster.port(leader)}"], connections=connections, value=256, seconds=seconds, warm_up=0)["writes"]
    return {"per_second": writes["per_second"], "ms": writes["p50_ms"], "p99_ms": writes["p99_ms"],
            "syncs": cluster.controls[leader].get("sync_delays") - before, "count": writes["count"]}


def one_round(directory: str, arguments: argparse.Namespace) -> dict[int, Run]:
    with Directory(directory) as nodes, clusters.Shimmed(os.fspath(nodes), arguments.settings) as cluster:
        cluster.leads()
        for control in cluster.controls.values():
            control.set("sync_delay_us", int(arguments.sync_ms * 1000))
        write(cluster, 1, 0.3)
        return {connections: write(cluster, connections, arguments.seconds) for connections in CONNECTIONS}


def row(connections: int, rounds: list[dict[int, Run]]) -> list[str]:
    runs = [(one[connections], one[1]) for one in rounds]
    return [str(connections), number(median([run["per_second"] for run, _ in runs])),
            number(median([run["ms"] for run, _ in runs]), 1), number(median([run["p99_ms"] for run, _ in runs]), 1),
            number(median([run["count"] / run["syncs"] for run, _ in runs]), 1),
            ratio_text([run["ms"] / lone["ms"] for run, lone in runs]),
            ratio_text([run["per_second"] * lone["ms"] / 1000 / connections for run, lone in runs])]


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench slow", description=__doc__)
    parser.add_argument("--sync-ms", type=float, default=5, help="added to each sync")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2)
    common_flags(parser)
    arguments = parser.parse_args(words)
    with Directory(arguments.dir) as directory:
        raw: dict[str, Any] = {"machine": machine(directory), "rounds": []}
        for at in range(arguments.rounds):
            say(f"round {at + 1} of {arguments.rounds}")
            raw["rounds"].append(one_round(directory, arguments))
    heads = ["connections", "writes/s", "median ms", "p99 ms", "writes a sync", "median, times a lone write's (95 % interval)",
             "rate, of the limit"]
    text = (f"{machine_text(raw['machine'])}. Three nodes, 256 B, {arguments.sync_ms:g} ms added to each sync. "
            "The limit is connections / a lone write's time.\n\n")
    return int(finish(arguments, "slow", text + table(heads, [row(connections, raw["rounds"]) for connections in CONNECTIONS]), raw))
