"""Runs tests, models and the simulator against a mutant."""
import functools
import os
import re
import resource
import signal
import subprocess
import time

from tools.common import read
from tools.mutants.build import Overlay
from tools.mutants.patch import Broken
from tools.mutants.record import FIELDS, UNKNOWN, killed, sim_median

RANGES = (1, 100001, 200001)  # first seeds
CHUNK = 50                    # schedules in one process of the simulator
MEMORY_MAX = 3 << 30          # a mutant may ask for anything
CAUGHT = {3: "crash", 4: "stuck", 5: "wrong"}


def run(command, cwd, limit_s, **environment):
    """Exit status (None: it was still running) and what it printed. The limit is CPU time, so load does not matter."""
    def limit():
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY_MAX, MEMORY_MAX))
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_CPU, (int(limit_s), int(limit_s)))

    try:
        done = subprocess.run(command, cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=limit_s * 30, preexec_fn=limit, env=dict(os.environ, **environment), errors="replace")
        return None if done.returncode == -signal.SIGKILL else done.returncode, done.stdout
    except subprocess.TimeoutExpired as late:
        output = late.stdout or b""
        return None, output.decode("utf-8", "replace") if isinstance(output, bytes) else output


def run_tests(overlay, test, pattern=None, limit_s=60):
    """The names of the program's tests that the mutant makes fail, and of those that were run to an end.

    A failure or a timeout counts only if the same test passes without the mutant, in half the time.
    """
    failed, ended = run_program(overlay, test, pattern, limit_s)
    if failed:
        anyway, reached = control(overlay.base, test, pattern, limit_s // 2)
        if anyway:
            print(f"{test} fails in the unchanged tree ({', '.join(sorted(anyway))}): not counted as anybody's kill", flush=True)
            failed &= reached - anyway
    return failed, ended


@functools.cache
def control(base, test, pattern, limit_s):
    return run_program(Overlay(base, None), test, pattern, limit_s)


def run_program(overlay, test, pattern, limit_s):
    environment = {"LD_PRELOAD": overlay.base.filter, "SKEIN_TEST_FILTER": pattern} if pattern else {}
    status, output = run([overlay.link(overlay.base.program(test))], overlay.base.tree, limit_s, **environment)
    failed = set(re.findall(r"^\[  FAILED  \] (\w+)$", output, re.M))
    begun = re.findall(r"^\[ RUN      \] (\w+)$", output, re.M)
    ended = set(re.findall(r"^\[ +OK \] (\w+)$", output, re.M)) | failed
    if status != 0 and begun and begun[-1] not in ended:
        failed.add(begun[-1])  # an assertion of the product, or no end
    if status != 0 and not failed:
        failed.add(test.split("/")[1])
    return failed, ended | failed


def own_pattern(pitfall):
    return re.compile(rf"(^|_){pitfall}_")


def test_names(tree, test):
    return re.findall(r"(?:cmocka_unit_test\w*|TEST|WITH_DRIVER|AT_LEVEL)\((?:\d+, )?(\w+)", read(os.path.join(tree, "test", test + ".c")))


def own_tests(base, pitfall):
    """Tests named after the pitfall: (program, name)."""
    return [(test, name) for test in base.tests(("unit/", "paper/", "script/")) for name in test_names(base.tree, test)
            if own_pattern(pitfall).search(name)]


def run_own(overlay, pitfall):
    """The pitfall's own tests that fail."""
    failed, names = set(), {}
    for test, name in own_tests(overlay.base, pitfall):
        names.setdefault(test, []).append(name)
    for test, list_of in names.items():
        found, ended = run_tests(overlay, test, f"*{pitfall}_*")
        failed |= found & set(list_of)
        for name in list_of:
            if name not in ended:  # a crash came before it
                failed |= run_tests(overlay, test, name)[0] & {name}
    return failed


def run_area(overlay, mutant):
    """The tests that fail: the pitfall's own, or if none of those does, any of the area."""
    failed = run_own(overlay, mutant.pitfall)
    if not failed:
        for test in overlay.base.tests([beginning for area in mutant.areas() for beginning in area[2]]):
            failed |= run_tests(overlay, test)[0]
    return sorted(failed)


def run_chunk(overlay, world, first, count, limit_s):
    """Schedules to the first failure, or None."""
    status, output = run([overlay.link("skein-sim"), *world, "--jobs", "1", "--seeds", f"{first}..{first + count - 1}"],
                         overlay.base.tree, limit_s)
    if status == 0:
        return None
    if status is None:
        raise Broken(f"seeds {first}..{first + count - 1} take more than {limit_s:.0f} s")
    seed = re.search(r"seed (\d+): ", output)
    if status in CAUGHT and seed:
        return int(seed.group(1)) - first + 1
    raise Broken(f"the simulator ended with {status}: {output[-500:]}")


def run_range(overlay, world, first, done, seeds, until):
    """Schedules to the kill, or ">N": none in the N that were run."""
    unchanged = Overlay(overlay.base, None)
    while done < seeds and time.monotonic() < until:
        count = min(CHUNK, seeds - done)
        kill = run_chunk(overlay, world, first + done, count, 900)
        if kill is None:
            done += count
            continue
        done += kill
        if run_chunk(unchanged, world, first + done - 1, 1, 900) is None:
            return str(done)
        print(f"the unchanged tree fails at seed {first + done - 1}: not counted as anybody's kill", flush=True)
    return f">{done}"


def run_ranges(overlay, world, entry, options, note):
    """Goes on where `entry`, of an earlier run, ended; `note` is told after each range."""
    before = entry.split(",") if entry not in "-?" else []
    kills = list(before)
    for i, first in enumerate(RANGES[:1] if options.stale else RANGES):
        known = before[i] if i < len(before) else ">0"
        if i >= len(kills):
            kills.append(known)
        if known[0] == ">":
            kills[i] = run_range(overlay, world, first, int(known[1:]), options.seeds, time.monotonic() + 60 * options.minutes)
            note(",".join(kills))
        if i == 0 and kills[0][0] == ">":
            break  # it is rare or out of reach: the other ranges are left out
    return ",".join(kills)


def sim_wanted(entry, options):
    return entry == UNKNOWN or entry != "-" and any(part[0] == ">" and int(part[1:]) < options.seeds for part in entry.split(","))


def run_models(overlay, mutant):
    if not any(area[0] == "src/protocol/" for area in mutant.areas()):
        return []
    return [name for test in overlay.base.tests(("model/",)) for name in sorted(run_tests(overlay, test, limit_s=900)[0])]


def try_mutant(base, mutant, kinds, entry, options, note):
    overlay = Overlay(base, mutant)
    found = {}
    try:
        for kind in kinds:
            if kind != "sim":
                found[kind] = ",".join((run_area if kind == "tests" else run_models)(overlay, mutant)) or "-"
            elif any(area[1] for area in mutant.areas()):
                found[kind] = run_ranges(overlay, mutant.world(), entry.get("sim", UNKNOWN), options, lambda sim: note({"sim": sim}))
            else:
                found[kind] = "-"
            if options.stale and killed({**dict.fromkeys(FIELDS, UNKNOWN), **found}):
                break
        return found
    finally:
        overlay.remove()


def quick_kill(overlay, mutant, entry):
    """Whether the recorded test, or the simulator, still kills the mutant."""
    wanted = set(entry["tests"].split(",")) - {"-", UNKNOWN}
    for test in overlay.base.tests(("unit/", "paper/", "script/")) if wanted else ():
        for name in sorted(wanted & set(test_names(overlay.base.tree, test))):
            if run_tests(overlay, test, name, 60)[0]:
                return True
        if test.split("/")[1] in wanted and run_tests(overlay, test)[0]:  # recorded where no single test could be named
            return True
    median = sim_median(entry["sim"])  # of three tries, and every change of the code draws other schedules
    return median not in (None, float("inf")) and run_range(overlay, mutant.world(), RANGES[0], 0, max(int(median) * 3, 200), time.monotonic() + 1800)[0] != ">"
