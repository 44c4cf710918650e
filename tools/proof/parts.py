"""The kinds of long run. `lacking` says why a part cannot run here; `run` does one portion of about the given length."""
import glob
import json
import os
import re
import shutil
import time

from tools.common import PYTHON, ROOT
from tools.mutants.patch import names
from tools.mutants.record import UNKNOWN, read_record
from tools.proof.child import LOGS, call, numbers, tail
from tools.proof.record import Outcome, load

FIRST_SEED = 1000001  # apart from those that script/test and script/mutants run


class NoSuchSubject(Exception):
    pass


class Part:
    share, portion, builds = 1, 120, ()

    def __init__(self, options):
        self.options, self.wanted = options, []

    def lacking(self):
        return ""

    def row(self, subject):
        return load().get((self.name, subject), {"runs": 0, "total": {}, "last": {}, "seconds": 0})

    def least(self, subjects, key):
        """Of the requested subjects, the one whose row has the smallest key."""
        unknown = [subject for subject in self.wanted if subject not in subjects]
        if unknown:
            raise NoSuchSubject(f"there is no {', '.join(unknown)}; there are {', '.join(subjects)}")
        return min(self.wanted or subjects, key=lambda subject: key(self.row(subject)))


class Simulator(Part):
    """Whole clusters in simulated time, other seeds every time; one portion in twelve with sanitizers."""
    name, share, portion, builds = "sim", 4, 120, ("verify", "debug")

    def run(self, seconds):
        protocols = sorted(os.path.basename(path[:-1]) for path in glob.glob(os.path.join(ROOT, "src", "protocol", "*", "")))
        help_text = call("sim-help", ["build-verify/skein-sim", "--help"], 10)[1]
        subjects = [f"{protocol} {build}" for protocol in protocols if protocol in help_text for build in ("verify", "debug")]
        subject = self.least(subjects, lambda row: row["seconds"] * (11 if row.get("subject", "").endswith("debug") else 1))
        protocol, build = subject.split()
        last = self.row(subject)["last"]
        first = int(last.get("next_seed", FIRST_SEED if build == "verify" else 2 * FIRST_SEED))
        count = max(20, int(float(last.get("rate", 10 if build == "verify" else 1)) * seconds))
        report = os.path.join(LOGS, "sim.json")
        command = [f"build-{build}/skein-sim", "--protocol", protocol, "--seeds", f"{first}..{first + count - 1}", "--keep-going",
                   "--jobs", str(self.options.jobs)]
        if "--json" in help_text:
            if os.path.exists(report):
                os.unlink(report)
            command += ["--json", report]
        began = time.monotonic()
        status, text = call("sim", command, seconds * 5 + 60)
        took = time.monotonic() - began
        if status is None:
            return Outcome(subject, ran=False)
        if "--json" in help_text and os.path.exists(report):
            with open(report, encoding="utf-8") as file:
                found = json.loads(file.read().splitlines()[-1])
            total = {name: found[name] for name in ("schedules", "full", "events", "operations", "virtual_s") if name in found}
        else:
            schedules = numbers(r"(\d+) schedules, (\d+) events, (\d+) operations", text) or [0, 0, 0]
            total = dict(zip(("schedules", "events", "operations"), schedules))
            total["virtual_s"] = (numbers(r"s real, (\d+) s virtual", text) or [0])[0]
        failure = ""
        if status:
            failure = "; ".join(re.findall(r"^\w+ seed \d+: .*$", text, re.M)[:3]) or f"status {status}: {tail(text)}"
        return Outcome(subject, total, {"next_seed": first + count, "rate": f"{count / took:.1f}"}, failure)


class Hashes(Part):
    """The same seeds in every build: two compilers, without and with optimisation, with sanitizers."""
    name, share, portion = "hashes", 0.5, 240

    def run(self, seconds):
        first = int(self.row("matrix")["last"].get("next_seed", 1))
        status, text = call("hashes", ["script/sim", "hashes", "matrix", f"{first}..{first + 9}"], 3600)
        if status is None:
            return Outcome("matrix", ran=False)
        found = numbers(r"(\d+) seeds x (\d+) builds", text) or [0, 0]
        return Outcome("matrix", {"seeds": found[0], "runs_compared": found[0] * found[1]}, {"builds": found[1], "next_seed": first + 10},
                       tail(text) if status else "")


class Model(Part):
    """Every interleaving of tiny clusters of the real code, deeper than in script/test."""
    name, share, portion, builds = "model", 1, 300, ("verify",)

    def run(self, seconds):
        runs = []
        for path in sorted(glob.glob(os.path.join(ROOT, "test", "model", "*.c"))):
            with open(path, encoding="utf-8") as file:
                runs += [(os.path.basename(path)[:-2], name) for name in re.findall(r"cmocka_unit_test\((\w+)\)", file.read())]
        subject = self.least([f"{program}/{name}" for program, name in runs], lambda row: row["runs"])
        program, name = subject.split("/")
        status, text = call("model", [f"build-verify/test-model-{program}", name], seconds * 3 + 120, SKEIN_LONG="1",
                            SKEIN_MODEL_SECONDS=str(int(seconds)))
        if status is None:
            return Outcome(subject, ran=False)
        found = numbers(r"(\d+) states, (\d+) steps, all up to depth (\d+)", text)
        checked = numbers(r"termination (\d+) fair runs", text) or [0]
        if not found:
            return Outcome(subject, failure=f"status {status}: {tail(text)}")
        rate = numbers(r"(\d+) states/s", text)
        return Outcome(subject, {"steps": found[1], "fair_runs": checked[0]},
                       {"states": found[0], "depth": found[2], "exhausted": "yes" if "(exhausted)" in text else "no", "states/s": rate[0]},
                       tail(text) if status else "")


class Calls(Part):
    """Every allocation and every disk call of a real node fails, once and for ever."""
    name, share, portion, builds = "calls", 1, 120, ("release",)

    def run(self, seconds):
        kind = self.least(["memory", "disk"], lambda row: row["seconds"])
        first = int(self.row(kind)["last"].get("next", 0))
        status, text = call("calls", [PYTHON, "test/nemesis/every_call.py", "--of", kind, "--from", str(first), "--seconds", str(seconds)],
                            seconds + 300)
        lines = [line for line in text.splitlines() if line.startswith('{"kind"')]
        if not lines:
            return Outcome(kind, ran=False) if status is None else Outcome(kind, failure=f"status {status}: {tail(text)}")
        found = json.loads(lines[-1])
        total = {"cases": found["done"], **{name.replace(" ", "_"): count for name, count in sorted(found["outcomes"].items())}}
        failure = "; ".join(line for line in text.splitlines() if line.startswith("FAILED"))
        return Outcome(kind, total, {"cases_in_all": found["cases"], "next": found["next"]}, failure)


class Crashes(Part):
    """Crash points, failed requests and flipped bits of log, snapshot, identity and boot file, over the simulated disk."""
    name, share, portion, builds = "crash", 1, 120, ("debug",)
    programs = ("wal_crash", "wal_damage", "wal", "snapshot", "identity")

    def run(self, seconds):
        # The log's crash points have other seeds every time; the others are the same every time, so one run of each is enough.
        others = [name for name in self.programs[1:] if not self.row(name)["runs"]]
        subject = others[0] if others else "wal_crash"
        first = int(self.row(subject)["last"].get("next_seed", 1000))
        times = max(1, int(seconds / float(self.row(subject)["last"].get("seconds_a_round", 20))))
        began = time.monotonic()
        status, text = call("crash", [f"build-debug/test-unit-{subject}"], 3600, WAL_CRASH_TIMES=str(times), WAL_CRASH_FROM=str(first))
        if status is None:
            return Outcome(subject, ran=False)
        total = {}
        for count, what in re.findall(r"^figure: .*?(\d+) ([a-z][a-z ]+)$", text, re.M):
            total[what.replace(" ", "_")] = total.get(what.replace(" ", "_"), 0) + int(count)
        last = {"next_seed": first + 40 * times, "seconds_a_round": f"{(time.monotonic() - began) / times:.1f}"} if subject == "wal_crash" else {}
        return Outcome(subject, total, last, f"status {status}: {tail(text)}" if status else "")


class Fuzz(Part):
    """libFuzzer with address and undefined behaviour sanitizers: the target that has had the fewest executions."""
    name, share, portion, builds = "fuzz", 3, 300, ("fuzz",)

    def lacking(self):
        return "" if shutil.which("clang") else "there is no clang"

    def run(self, seconds):
        targets = sorted(os.path.basename(path)[:-2] for path in glob.glob(os.path.join(ROOT, "test", "fuzz", "*.c")))
        target = self.least(targets, lambda row: row["total"].get("executions", 0))
        status, text = call(f"fuzz-{target}", ["script/fuzz", target, str(int(seconds))], seconds + 60)
        return self.outcome(target, status, text)

    @staticmethod
    def outcome(target, status, text):
        done = numbers(r"stat::number_of_executed_units: (\d+)", text)
        if not done:
            done = [int(number) for number in re.findall(r"^#(\d+)\t", text, re.M)[-1:]]
        if not done:
            return Outcome(target, ran=False) if status is None else Outcome(target, failure=f"status {status}: {tail(text)}")
        covered = re.findall(r"cov: (\d+) ft: (\d+) corp: (\d+)", text)
        last = dict(zip(("edges", "features", "corpus"), covered[-1])) if covered else {}
        found = re.findall(r"Test unit written to (\S+/found-\S+?-(?:crash|leak|oom|timeout)-\S+)", text)  # a slow one is no failure
        summary = (re.findall(r"^SUMMARY: .*$", text, re.M) or [""])[0]
        return Outcome(target, {"executions": done[0]}, last, f"{os.path.relpath(found[0], ROOT)}: {summary}" if found else "")


class Nemesis(Part):
    """Real processes: the cells with the fewest runs. Their own counters are in test/nemesis/record-VERSION.tsv."""
    name, share, portion, builds = "nemesis", 2, 120, ("release",)

    def run(self, seconds):
        status, text = call("nemesis", ["script/nemesis", "--cells", "least", "--time", str(int(seconds)), "--record"], seconds + 240)
        found = numbers(r"(\d+) cells: ", text)
        if not found:
            return Outcome("cells", ran=False) if status is None else Outcome("cells", failure=f"status {status}: {tail(text)}")
        counted = numbers(r"(\d+) operations acknowledged, (\d+) unknown, (\d+) faults", text) or [0, 0, 0]
        wrong = [line for line in text.splitlines() if re.search(r"\b(violated|unknown|missed)\b", line) and ":" in line.split()[0]]
        return Outcome("cells", {"cells": found[0], "acknowledged": counted[0], "faults": counted[2]}, {},
                       "; ".join(wrong) or tail(text) if status else "")


class Mutants(Part):
    """Planted bugs that nothing has been tried on yet. Their own record is test/mutants/record."""
    name, share, portion = "mutants", 2, 900

    def missing(self):
        record = read_record()
        return [name for name in names() if name not in record or UNKNOWN in record[name].values()]

    def lacking(self):
        return "" if self.missing() else "none is left to try"

    def run(self, seconds):
        before = len(self.missing())
        status, text = call("mutants", ["script/mutants", "--missing"], seconds)
        tried = len(re.findall(r"^\S+: (?:tests|model|sim)=", text, re.M))
        broken = re.findall(r"^\S+: BROKEN.*$", text, re.M)
        return Outcome("planted", {"tried": tried}, {"left": min(before, len(self.missing()))},
                       "; ".join(broken) or (tail(text) if status else ""), ran=bool(tried or status))


class Specifications(Part):
    """TLC over the models of spec/, the specifications' mutants, and real runs."""
    name, share, portion = "tla", 1, 900

    def __init__(self, options):
        super().__init__(options)
        self.reason = None

    def lacking(self):
        if self.reason is None:
            status, text = call("tla-there", ["script/tla", "there"], 150)
            self.reason = "" if status == 0 else text.strip().split("\n")[-1]
        return self.reason

    def run(self, seconds):
        models = [os.path.basename(path)[:-4] for path in sorted(glob.glob(os.path.join(ROOT, "spec", "*.cfg"))) if "Trace" not in path]
        # Models and mutants say the same every time: once each, then runs of the real code.
        waiting = [name for name in models + ["mutants"] if not self.row(name)["runs"]]
        subject = waiting[0] if waiting else "trace"
        seed = int(self.row("trace")["last"].get("next_seed", 1))
        words = [subject, str(seed), "60"] if subject == "trace" else [subject]
        status, text = call("tla", ["script/tla", *words], 3600)
        if status is None:
            return Outcome(subject, ran=False)
        if subject == "mutants":
            return Outcome(subject, {}, {"found": len(re.findall(r"fails, as it must", text))}, tail(text) if status else "")
        if subject == "trace":
            accepted, rejected = len(re.findall(r": accepted$", text, re.M)), len(re.findall(r": rejected", text))
            return Outcome(subject, {"accepted": accepted, "falsified_and_rejected": rejected}, {"next_seed": seed + 1},
                           tail(text) if status == 1 else "")
        found = numbers(r"(\d+) states generated, (\d+) distinct states found, 0 states left", text) or [0, 0]
        depth = numbers(r"depth of the complete state graph search is (\d+)", text) or [0]
        return Outcome(subject, {}, {"distinct": found[1], "generated": found[0], "depth": depth[0],
                                     "exhausted": "no" if status else "yes"}, tail(text) if status else "")


PARTS = (Simulator, Fuzz, Nemesis, Model, Calls, Crashes, Hashes, Specifications, Mutants)
