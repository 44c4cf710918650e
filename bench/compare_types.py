"""script/bench compare --types: collections, scripts, transactions and publishing, on Skein and on Redis."""
import os

from measure import Directory, finish, load, machine, machine_text, median, number, ratio_text, say, short, table
import systems

CONNECTIONS, KEYS, VALUE = 64, 20000, 256
SUBSCRIBERS, MESSAGE = 100, 64
WORKLOADS = {
    "hset": "HSET, on 100 hashes",
    "queue": "LPUSH and RPOP, on 100 lists",
    "zadd": "ZADD INCR, on 100 sorted sets",
    "xadd": "XADD MAXLEN ~ 200, on 100 streams",
    "eval": "EVAL of a SET and an INCR",
    "multi": "MULTI of five SETs",
    "publish": f"PUBLISH of {MESSAGE} bytes to {SUBSCRIBERS} subscribers",
}
KINDS = (systems.Skein, systems.Redis)


def measure(system, workload, seconds):
    flags = {"workload": workload, "connections": CONNECTIONS, "keys": KEYS, "seconds": seconds}
    if workload == "publish":  # nothing is durable, so no WAIT; a message counts when all subscribers have it
        result = load([system.address(system.leader())], system.pids(), value=MESSAGE, subscribers=SUBSCRIBERS, **flags)
        rate = min(result["writes"]["per_second"], result["delivered_per_second"] / SUBSCRIBERS)
    else:
        result = system.load(value=VALUE, **flags)
        rate = result["writes"]["per_second"]
    return {"per_second": rate, "p99_ms": result["writes"]["p99_ms"], "cpu_us": result["server_cpu_us_per_operation"]}


def row(workload, rounds):
    sides = [[found[workload] for found in rounds[kind.name]] for kind in KINDS]

    def cell(figure, show):
        return " / ".join(show(median([one[figure] for one in side])) for side in sides)

    ratio = ratio_text([ours["per_second"] / theirs["per_second"] for ours, theirs in zip(*sides)], 2)
    return [WORKLOADS[workload], cell("per_second", short), ratio, cell("p99_ms", lambda ms: number(ms, 1)), cell("cpu_us", number)]


def run(arguments):
    count, seconds, workloads = arguments.rounds or 3, arguments.seconds or 2, arguments.types or list(WORKLOADS)
    rounds = {kind.name: [] for kind in KINDS}
    with Directory(arguments.dir) as directory:
        facts = machine(directory)
        for at in range(count):
            for kind in KINDS:
                say(f"round {at + 1} of {count}: {kind.name}")
                with kind(os.path.join(directory, f"{at}-{kind.name}")) as system:
                    rounds[kind.name].append({workload: measure(system, workload, seconds) for workload in workloads})
    heads = ["operation", f"a second, Skein / {systems.Redis.name}", "ratio (95 % interval)", "p99 ms", "server CPU µs, all nodes"]
    text = (f"{machine_text(facts)}. Medians of {count}; {CONNECTIONS} connections to the leader of three nodes, {VALUE}-byte values, "
            f"{seconds:g} s a figure. {systems.Redis.name} {systems.Redis.version()} has `appendfsync always`, and `WAIT 1` after every operation "
            f"but PUBLISH.\n\n{table(heads, [row(workload, rounds) for workload in workloads])}")
    return finish(arguments, "types", text, {"machine": facts, "rounds": rounds})
