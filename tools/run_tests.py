"""Builds and runs the tests; ends with `N passed, N failed`.

    script/test             the quick set, to run before every commit; it needs only the optimised build
    script/test --all       also slow tests, more seeds, models, planted bugs, the nemesis, benchmarks and Node.js clients
    script/test NAME...     tests whose name contains NAME (wal, unit/codec, proc/mqtt); builds only what they need
    script/test --changed   tests of the folders that differ from main, by test/by-folder; --changed=COMMIT compares with that
    script/test --ci        --all, with script/tidy, script/lint and the whole debug build beside it, and the quick set in script/bare
    script/test --all --skip-quick    without what the quick set runs in just the same way
    script/test --strict    a test that cannot run fails, as with --all
    script/test --list      list all tests
    script/test --no-build  use the programs that are already built

Tests in C, but for three long ones, run under the sanitizers with --all or by name.

A Python test may start with these comments:

    # all: REASON           run it only with --all or by name
    # alone: REASON         run nothing else at the same time, except the simulator on cores that are idle
    # needs: KIND TARGET... it also needs these programs of script/build; `checked` is the build of the tests in C

A test that cannot run here exits with status 77 and counts as neither passed nor failed. With --all it fails, unless
test/may-skip names it and its cause. SKEIN_LONG=1 selects the long forms. The output of every test is kept in build-debug/log/.
"""
import contextlib
import glob
import os
import re
import subprocess
import sys
import threading
import time

from tools import changed_tests, test_times
from tools.common import PYTHON, ROOT, in_parallel, kill_group, read, read_rows

LOGS = os.path.join("build-debug", "log")
MAY_SKIP = read_rows(os.path.join(ROOT, "test", "may-skip"))
BARE = "ci/bare"
LONG = os.environ.get("SKEIN_LONG") == "1"
FOLDERS = {"release": "build", "debug": "build-debug", "verify": "build-verify"}
CORES = len(os.sched_getaffinity(0))
CLUSTERS = 3  # process tests at a time; they mostly wait
CLUSTERS_ALL = 5  # with --all, whose tests wait even more
BACKGROUND = ["nice", "-n", "15"]  # for CPU-bound work that runs beside them
IDLE = ["chrt", "--idle", "0"]  # gets only the time that nobody else wants, and gives way at once
# C tests that take more than ten seconds under the sanitizers and are left to --all.
SLOW = {"paper/causal_catchup", "unit/damaged_files", "unit/late_commands", "unit/long_run", "unit/mergeable", "unit/sim_world", "unit/space_drop",
        "unit/spaces", "unit/tree", "unit/wal_crash", "unit/wal_damage", "unit/mqtt-bounds", "unit/rule_index"}
# Long runs of whole nodes. Except in the long form they have SK_VERIFY and no sanitizers, which see nodes in sim/*-debug.
OPTIMISED = set() if LONG else {"unit/long_run", "unit/sim_world", "unit/space_drop"}


class Test:
    def __init__(self, name, needs, command, quick=True, alone=False, builds=False, limit_s=900):
        self.name = name
        self.needs = needs  # (kind of build, target)
        self.command = command
        self.quick = quick and all(kind != "verify" for kind, _ in needs)  # a second build would take too long
        self.alone = alone
        self.builds = builds
        self.limit_s = limit_s * 6 if LONG else limit_s
        self.status = None
        self.last_lines = []
        self.stage = name if name.startswith("ci/") else "alone" if alone else name.split("/")[0]


def program_test(name, kind, target, *arguments, **options):
    return Test(name, [(kind, target)], [f"{FOLDERS[kind]}/{target}", *arguments], **options)


def python_test(name, kind, *targets, checked="debug"):
    path = f"test/{name}.py"
    marks = dict(re.findall(r"^# (all|alone|needs): (.*)", read(path), re.M))
    other_kind, *others = marks.get("needs", kind).split()
    needs = [(kind, target) for target in targets] + [(checked if other_kind == "checked" else other_kind, target) for target in others]
    # On a new machine that build gets only the time that the other tests leave.
    limit_s = 2700 if "builds release" in marks.get("all", "") else 900
    return Test(name, needs, [PYTHON, path], quick="all" not in marks, alone="alone" in marks, limit_s=limit_s)


def names(pattern):
    return [os.path.splitext(path)[0] for path in sorted(glob.glob(pattern, root_dir="test"))]


def simulations(protocol):
    def run(suffix, kind, *arguments, quick=True):
        return program_test(f"sim/{protocol}{suffix}", kind, "skein-sim", "--protocol", protocol, *arguments, quick=quick, limit_s=1800)

    times = 30 if LONG else 1
    if protocol == "pbft":  # its members never change, and a drawn run takes a second
        yield run("", "release", "--preset", "byzantine", "--seeds", "1..25")
        yield run("-regressions", "verify", "--seed-file", "test/sim/seeds/pbft")
        yield run("-verify", "verify", "--seeds", f"1..{10 * times}")
        for preset in "short", "byzantine":
            yield run(f"-{preset}-verify", "verify", "--preset", preset, "--seeds", f"1..{100 * times}")
        yield run("-debug", "debug", "--preset", "byzantine", "--seeds", f"1..{10 * times}", quick=False)
        return
    yield run("", "release", "--seeds", "1..25")
    yield run("-regressions", "verify", "--seed-file", f"test/sim/seeds/{protocol}")
    yield run("-verify", "verify", "--seeds", f"1..{12000 if LONG else 80}")
    yield run("-churn", "release", "--preset", "churn", "--seeds", "1..40")
    yield run("-churn-verify", "verify", "--preset", "churn", "--seeds", f"1..{6000 if LONG else 100}")
    yield run("-debug", "debug", "--seeds", f"1..{600 if LONG else 10}", quick=False)
    if protocol == "raft":
        yield run("-mqtt", "verify", "--preset", "operator", "--workload", "mqtt", "--seeds", f"1..{100 * times}")
        yield run("-site", "release", "--workload", "site", "--seeds", "1..3")
        yield run("-site-more", "release", "--workload", "site", "--seeds", f"4..{3000 if LONG else 30}", quick=False)
        yield run("-site-verify", "verify", "--workload", "site", "--seeds", f"101..{100 + 20 * times}")
        yield run("-readings", "verify", "--preset", "brief", "--workload", "readings", "--seeds", f"1..{40 * times}")
        yield run("-site-room", "release", "--workload", "site-room", "--seeds", f"1..{2 * times}")
        yield run("-site-readings", "release", "--workload", "site-readings", "--seeds", f"1..{10 * times}")
        yield run("-queries", "verify", "--preset", "brief", "--workload", "queries", "--seeds", f"1..{15 * times}")
        for workload in "once", "bounded":
            yield run(f"-{workload}", "verify", "--preset", "short", "--workload", workload, "--seeds", f"1..{20 * times}")
        yield run("-types", "release", "--workload", "types", "--seeds", "1..10")
        yield run("-types-verify", "verify", "--workload", "types", "--seeds", f"1..{3000 if LONG else 40}")
    if protocol in ("raft", "crdt"):
        yield run("-relays", "verify", "--preset", "relays", "--seeds", f"1..{30 * times}")
    for workload in {"raft": ("queue", "pubsub", "feed"), "crdt": ("merge-pubsub",), "causal": ("merge-pubsub",)}.get(protocol, ()):
        yield run(f"-{workload}", "debug", "--workload", workload, "--seeds", f"1..{300 if LONG else 5}", quick=False)
    if protocol in ("raft", "crdt", "causal"):
        workload = "series" if protocol == "raft" else "merge-series"
        yield run("-series", "verify", "--preset", "brief", "--workload", workload, "--seeds", f"1..{15 * times}")
    if protocol in ("crdt", "causal"):  # the default workloads have no conflict rules
        yield run("-mqtt", "verify", "--preset", "short", "--workload", "merge-mqtt", "--seeds", f"1..{40 * times}")
        yield run("-rule", "verify", "--workload", "merge-rule", "--seeds", f"1..{50 * times}")


def discover(checked):
    """Tests are found by their sources, so a program that was not built counts as failed. `checked` is the build for tests in C."""
    yield Test("docs/reference", [], [PYTHON, "script/reference", "--check"])
    for folder, kind in (("paper", checked), ("unit", checked), ("script", checked), ("model", "verify")):
        for name in names(f"{folder}/*.c"):
            # There is no seccomp filter under sanitizers.
            build = "verify" if name == "unit/sandbox" or name in OPTIMISED else kind
            limit_s = 2700 if folder == "script" else 900  # hundreds of stories in one program, beside the builds
            yield program_test(name, build, "test-" + name.replace("/", "-"), quick=name not in SLOW, limit_s=limit_s)
    for name in names("fuzz/*.c"):
        target, corpus = "test-" + name.replace("/", "-"), "test/fuzz/corpus/" + os.path.basename(name)
        yield program_test(name, checked, target, "-m", "300", corpus)
        yield program_test(name + "-more", "debug", target, "-m", "1000000" if LONG else "10000", corpus, quick=False)
    for name in names("sim/seeds/*"):
        yield from simulations(os.path.basename(name))
    for suffix, *words in (("", "--seeds", "1..5000" if LONG else "1..60"), ("-cheat", "--seeds", "1..40", "--cheat"), ("-race", "--races", "10000")):
        yield program_test("sim/chain" + suffix, "release", "skein-sim", "chain", *words)
    yield program_test("sim/chain-debug", "debug", "skein-sim", "chain", "--seeds", "1..4", quick=False)
    for name in names("sim/*.py"):
        yield python_test(name, "verify", "skein-sim")
    for name in names("check/[0-9][0-9]-*.py"):
        yield python_test(name, "release", "skein")
    for name in names("lint/[0-9][0-9]-*.py"):
        yield python_test(name, "release")
    for name in names("proc/*-*.py"):
        yield python_test(name, "release", "skeind", "skein", "nemesis-shim.so", "memory-shim.so", checked=checked)
    # These two start builds of their own.
    yield Test("sim/hashes", [(kind, "skein-sim") for kind in FOLDERS], ["script/sim", "hashes", "1..10"], builds=True)
    yield Test("mutants/apply-and-sample", [("verify", "skein-sim")], ["script/mutants", "--quick"], builds=True)


def checks_of_ci():
    yield Test("ci/tidy", [], ["script/tidy"], limit_s=3600)
    yield Test("ci/lint", [], ["script/lint"], limit_s=3600)
    yield Test("ci/clang", [], ["script/build", "debug"], builds=True, limit_s=3600)  # also the files that no test needs


def warnings_of_ci():
    """The tests in C run as clang and the bare root's GCC have built them. This machine's compiler only compiles them."""
    sources = [name for folder in ("paper", "unit", "script", "fuzz") for name in names(f"{folder}/*.c")]
    return Test("ci/warnings", [("release", f"../test/{name}.c^") for name in sources], [])  # in ninja, ^ means its object


def is_same_in_all(test):
    """Does --all run it as the quick set does? Not if it has sanitizers then, or asks whether it should do more."""
    asks = test.command[0] == PYTHON and "SKEIN_ALL" in read(test.command[1])
    return test.quick and all(kind == "release" for kind, _ in test.needs) and not asks


def build(times, kind, tests, prefix=()):
    targets = sorted({target for test in tests for its_kind, target in test.needs if its_kind == kind})
    if targets:
        began = time.monotonic()
        process = subprocess.Popen([*prefix, "script/build", kind, *targets])
        _, status, usage = os.wait4(process.pid, 0)
        if status:
            raise subprocess.CalledProcessError(status, process.args)
        times.add("build " + kind, "build " + kind, began, usage.ru_utime + usage.ru_stime)
        print(f"built {kind} ({time.monotonic() - began:.0f} s)", flush=True)


class Runner:
    """Runs each test in its own process group, so that nothing it starts outlives it."""

    def __init__(self, strict):
        self.strict, self.times = strict, test_times.Times()
        self.running, self.stopped, self.lock = set(), False, threading.Lock()

    def stop(self):
        with self.lock:
            self.stopped = True
            for process in self.running:
                kill_group(process)

    def run(self, test, prefix=("env",)):
        began = time.monotonic()
        with open(os.path.join(LOGS, test.name.replace("/", "-") + ".log"), "a+", errors="replace") as log:
            log.truncate(0)
            with self.lock:
                if self.stopped:
                    return
                process = subprocess.Popen([*prefix, *test.command], stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0)
                self.running.add(process)
            timer = threading.Timer(test.limit_s, process.kill)
            timer.daemon = True
            timer.start()
            _, status, usage = os.wait4(process.pid, 0)
            timer.cancel()
            test.status = os.waitstatus_to_exitcode(status)
            with self.lock:
                self.running.remove(process)
                kill_group(process)
                log.seek(0)
                lines = log.read().splitlines()
                if test.status == 77 and self.strict and not may_skip(test, lines):
                    test.status = 1
                    lines.append("FAILED: it could not run, and test/may-skip does not allow that")
                test.last_lines = lines[-20 if test.name == BARE else -12:]
                self.times.add(test.stage, test.name, began, usage.ru_utime + usage.ru_stime)
                report(test, lines, time.monotonic() - began, usage.ru_utime + usage.ru_stime)


def may_skip(test, lines):
    causes = [line for line in lines if line.startswith("could not run: ")]
    return any(name == test.name and re.search(pattern, cause) for name, pattern, _ in MAY_SKIP for cause in causes[-1:])


def report(test, lines, seconds, cpu_seconds):
    verdict = {0: "ok  ", 77: "none"}.get(test.status, "FAIL")
    print(f"{verdict} {test.name} ({seconds:.1f} s, CPU {cpu_seconds:.1f} s)")
    if test.status:
        print(f"    {' '.join(test.command)}: {'timed out' if seconds >= test.limit_s else f'status {test.status}'}")
        if len(lines) > 80 and not test.name.startswith("ci/"):  # a failed assertion is often followed by pages of leak reports
            lines = [line for line in lines if re.search("ERROR|FAILED", line)][:20] + ["..."] + lines[-60:]
    for line in lines if test.status or test.name == BARE else [line for line in lines if line.startswith("figure: ")]:
        print("    " + line)
    sys.stdout.flush()


def run_all(runner, tests, to_build, clusters_max):
    """Process tests start as soon as the daemon is built. The other builds and tests use the CPU that they leave.

    Simulations come last. They need neither disk nor clock, so they go on during the tests that run alone, which mostly wait.
    The first of them are those of a seed file, which use only one core and would leave the others idle at the end.
    """
    can_idle = any(test.alone for test in tests) and subprocess.run(["env", *IDLE, "true"], capture_output=True).returncode == 0
    seconds = test_times.remembered()
    shared = sorted((test for test in tests if not test.alone), key=lambda test: (test.name != BARE, -seconds.get(test.name, 0)))
    clusters = [test for test in shared if test.name.startswith(("proc/", BARE)) and all(kind == "release" for kind, _ in test.needs)]
    simulated = sorted((test for test in shared if can_idle and test.command[0].endswith("/skein-sim")),
                       key=lambda test: "--seed-file" not in test.command)
    # The scripts are one long program, which would end last and alone.
    others = sorted((test for test in shared if test not in clusters + simulated),
                    key=lambda test: (not test.name.startswith(("proc/", "script/")), not test.builds))
    building, others_done = threading.Lock(), threading.Event()

    def run_other(test):
        with building if test.builds else contextlib.nullcontext():
            runner.run(test) if test.name.startswith("proc/") else runner.run(test, BACKGROUND)

    def on_cores():
        try:
            for kind in ("debug", "verify"):
                build(runner.times, kind, to_build, BACKGROUND if clusters else ())
            in_parallel(run_other, others, CORES)
        except BaseException:
            runner.stop()
            raise
        finally:
            others_done.set()
        in_parallel(lambda test: runner.run(test, IDLE), simulated, CORES)

    def beside():
        in_parallel(runner.run, clusters, clusters_max)
        others_done.wait()
        for test in tests:
            if test.alone:
                runner.run(test)

    build(runner.times, "release", to_build)
    in_parallel(lambda lane: lane(), [on_cores, beside], 2)


def main():
    os.chdir(ROOT)
    wanted = [argument for argument in sys.argv[1:] if not argument.startswith("--")]
    options = set(sys.argv[1:]) - set(wanted)
    since = {option: option.partition("=")[2] or "main" for option in options if option.partition("=")[0] == "--changed"}
    if options - set(since) - {"--all", "--ci", "--list", "--no-build", "--skip-quick", "--strict"}:
        print(__doc__, file=sys.stderr)
        return 64
    # Where no root can be made, script/bare says so, and the quick set runs with the rest.
    is_bare = "--ci" in options and subprocess.run(["script/bare", "--possible"]).returncode == 0
    if "--ci" in options:
        options |= {"--all", "--skip-quick"} if is_bare else {"--all"}
    checked = "debug" if wanted or since or "--all" in options else "release"
    os.environ["SKEIN_CHECKED"] = FOLDERS[checked]
    tests = [test for test in discover(checked)
             if (any(name in test.name for name in wanted) if wanted else test.quick or since or options & {"--all", "--list"})]
    if since:
        try:
            paths = [path for commit in since.values() for path in changed_tests.changed_files(commit)]
        except subprocess.CalledProcessError:  # git has said why
            return 64
        chosen = changed_tests.choose(paths, [test.name for test in tests])
        tests = [test for test in tests if test.name in chosen]
        if not tests:
            print(f"{len(paths)} files differ from {' and '.join(since.values())}, and no test belongs to them")
            return 0
    if "--skip-quick" in options:
        tests = [test for test in tests if not is_same_in_all(test)]
    if "--ci" in options:
        tests = [*checks_of_ci(), *tests] + ([Test(BARE, [], ["script/bare", "--demo"], limit_s=3600)] if is_bare else [])
    if not tests:
        print(f"no test is called {' or '.join(wanted)}; script/test --list shows them", file=sys.stderr)
        return 64
    if "--list" in options:
        print("\n".join(test.name + ("" if test.quick else "  (--all)") for test in tests))
        return 0
    os.makedirs(LOGS, exist_ok=True)
    # The search for uses of a stack frame after its return doubles the time of a test, and is a default from clang 15 on.
    # Clang 14 guesses wrongly at the size of a loaded library's thread-local data, and then crashes in its search for leaks.
    os.environ.setdefault("ASAN_OPTIONS", f"detect_stack_use_after_return={int(LONG)}:intercept_tls_get_addr=0")
    if "--all" in options:
        os.environ["SKEIN_ALL"] = "1"  # tests may do more rounds
    runner = Runner(strict=bool(options & {"--all", "--strict"}))
    try:
        if "--no-build" not in options and not os.environ.get("SKEIN_NO_BOOTSTRAP"):
            subprocess.run(["script/bootstrap", *([] if "--all" in options else ["test"])], check=True)
        to_build = tests + [warnings_of_ci()] if "--ci" in options else tests
        run_all(runner, tests, [] if "--no-build" in options else to_build, CLUSTERS_ALL if "--all" in options else CLUSTERS)
    except subprocess.CalledProcessError:
        print("the build failed\n0 passed, 1 failed")
        return 1
    except KeyboardInterrupt:
        return 130
    finally:
        runner.stop()
    if "--all" in options:
        runner.times.remember()
        print(runner.times.report())
    lacking = [test.name for test in tests if test.status == 77]
    failed = [test for test in tests if test.status not in (0, 77)]
    for test in failed[:5]:  # again, since a long output is often kept only from its end
        print(f"{test.name} ended with:", *(line[:200] for line in test.last_lines), sep="\n    ")
    if lacking:
        print("could not run: " + " ".join(lacking))
    if failed:
        print("failed: " + " ".join(test.name for test in failed))
    print(f"{len(tests) - len(failed) - len(lacking)} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
