"""script/bench library: what a call costs with libskein and with hiredis, one at a time against one node. libskein's INCR goes inside ONCE."""
import argparse
import os
import re
import shutil
import subprocess

from clusters import Ground
from harness import BUILD, ROOT, check
from measure import common_flags, Directory, finish, machine, machine_text, median, number, table

LIBRARIES = "skein", "hiredis"
COUNTED = 300


def output(*words: object) -> str:
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    check(done.returncode == 0, f"{words}: {done.stdout[-1000:]}")
    return done.stdout


def instructions(call: list[object]) -> float:
    """Of one call, outside the kernel: the difference between a run and one twice as long."""
    def total(count: int) -> int:
        return int(re.findall(r"Collected : (\d+)", output("valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null", *call, count))[0])
    return (total(2 * COUNTED) - total(COUNTED)) / COUNTED


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench library", description=__doc__)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--calls", type=int, default=3000, help="of INCR in a round; GET has ten times as many")
    common_flags(parser)
    arguments = parser.parse_args(words)
    output("ninja", "-C", BUILD, "libskein.so.0")
    with Directory(arguments.dir) as directory, Ground(os.path.join(directory, "node"), nodes=1, settings=arguments.settings) as ground:
        program = os.path.join(directory, "call")
        output("cc", "-O2", f"-I{ROOT}/include", f"{ROOT}/bench/call.c", f"{BUILD}/libskein.so.0", f"-Wl,-rpath,{BUILD}", "-lhiredis", "-o", program)
        facts, rows = machine(directory), []
        for verb, count in ("INCR", arguments.calls), ("GET", 10 * arguments.calls):
            calls: list[list[object]] = [[program, library, ground.port(1), verb] for library in LIBRARIES]
            rounds = [[output(*call, count).split() for call in calls] for _ in range(arguments.rounds)]
            costs = {name: [median([float(one[side][column]) for one in rounds]) / count * 1e6 for side in (0, 1)]
                     for column, name in enumerate(("µs", "µs of the caller's processor"))}
            if shutil.which("valgrind"):
                costs["instructions"] = [instructions(call) for call in calls]
            rows += [[f"{verb}, {name}", *(number(cost, int(cost < 1000)) for cost in pair), f"{pair[0] / pair[1]:.2f}"] for name, pair in costs.items()]
    return finish(arguments, "library", f"{machine_text(facts)}. One caller and one node, median of {arguments.rounds} rounds.\n\n"
                  + table(["a call", "libskein", "hiredis", "ratio"], rows), {"machine": facts, "rows": rows})
