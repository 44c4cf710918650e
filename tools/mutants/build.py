"""Builds a mutant without touching the tree: its objects are linked ahead of the unchanged libraries."""
import os
import re
import shutil
import subprocess
import threading

from tools.common import ROOT, tracked
from tools.mutants.patch import PATCHES, Broken, apply_patch

SCRATCH = os.path.join(ROOT, "build-mutants")
ERRORS = ["-Werror=implicit-function-declaration", "-Werror=incompatible-pointer-types", "-Werror=int-conversion"]


def shell(command, cwd=ROOT, check=True):
    done = subprocess.run(command, cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    if check and done.returncode:
        raise Broken(f"{' '.join(command[:3])}: {done.stdout[-1500:]}")
    return done.stdout


def copy_tree():
    """Copies the tracked files to the scratch folder. Unchanged files keep their timestamps."""
    tree = os.path.join(SCRATCH, "tree")
    wanted = set(tracked())
    for name in wanted:
        source, target = os.path.join(ROOT, name), os.path.join(tree, name)
        with open(source, "rb") as file:
            content = file.read()
        if os.path.exists(target):
            with open(target, "rb") as file:
                if file.read() == content:
                    continue
        os.makedirs(os.path.dirname(target), exist_ok=True)
        shutil.copy(source, target)
    for folder, _, files in os.walk(tree):
        for file in files:
            name = os.path.relpath(os.path.join(folder, file), tree)
            if not name.startswith("build") and name not in wanted:
                os.unlink(os.path.join(folder, file))
    return tree


class Base:
    """The unchanged tree, built with SK_VERIFY, and its compile and link commands."""

    def __init__(self, tree, build, work):
        self.tree = tree
        self.build = os.path.join(tree, build)
        self.built, self.lock = set(), threading.Lock()
        self.work = work
        os.makedirs(work, exist_ok=True)
        self.compile = {}  # source: command and object
        self.link = {}     # program: command
        self.users = {}    # header: sources
        for command in shell(["ninja", "-t", "commands", "all"], self.build).split("\n"):
            source = re.search(r" -c \.\./(\S+\.c)$", command)
            program = re.match(r"(?:ccache +)?\S+ +-o ([\w-]+) ", command)
            if source:
                self.compile[source.group(1)] = command
            elif program:
                # An object can stand in for a library's own only if the library is not linked whole.
                self.link[program.group(1)] = command.replace(" -Wl,--whole-archive", "")
        source = None
        for line in shell(["ninja", "-t", "deps"], self.build).split("\n"):
            name = line.strip()[3:]
            if line.startswith("    ../") and name.endswith(".c"):
                source = name
            elif line.startswith("    ../") and source:
                self.users.setdefault(name, set()).add(source)
        self.filter = os.path.join(work, "filter.so")
        shell(["cc", "-shared", "-fPIC", "-o", self.filter, os.path.join(PATCHES, "filter.c"), "-lcmocka"])

    def need(self, program):
        """Builds a program of the unchanged tree when it is first used."""
        with self.lock:
            if program not in self.built:
                shell(["ninja", program], self.build)
                self.built.add(program)

    def program(self, test):
        return "skein-sim" if test == "sim" else "test-" + test.replace("/", "-")

    def tests(self, beginnings):
        names = [program[5:].replace("-", "/", 1) for program in self.link if program.startswith("test-")]
        return sorted(name for name in names if name.startswith(tuple(beginnings)))


class Overlay:
    """A mutant's sources, compiled, to be linked in front of the base's libraries."""

    def __init__(self, base, mutant, syntax_only=False):
        self.base = base
        self.folder = os.path.join(base.work, mutant.name) if mutant else None
        self.objects = []
        if not mutant:
            return
        apply_patch(mutant, base.tree, check=True)
        shutil.rmtree(self.folder, ignore_errors=True)
        for file in mutant.files:
            os.makedirs(os.path.dirname(os.path.join(self.folder, file)), exist_ok=True)
            shutil.copy(os.path.join(base.tree, file), os.path.join(self.folder, file))
        apply_patch(mutant, self.folder)
        sources = {file for file in mutant.files if file.endswith(".c")}
        for file in mutant.files:
            sources |= base.users.get(file, set()) if not file.endswith(".c") else set()
        for source in sorted(sources):
            if not source.startswith(("test/", "sim/main.c", "src/daemon/main.c", "src/cli/main.c")):
                self.compile(source, syntax_only)

    def compile(self, source, syntax_only):
        mutated = os.path.join(self.folder, source)
        built = os.path.join(self.folder, source.replace("/", "_") + ".o")
        # A planted bug may leave something unused, so only mismatched calls are errors.
        words = [word for word in self.base.compile[source].split() if not word.startswith(("-W", "-fdiagnostics"))]
        at = words.index("-MD")
        words[at:] = ERRORS + (["-fsyntax-only"] if syntax_only else ["-o", built])
        words += ["-c", mutated if os.path.exists(mutated) else os.path.join(self.base.tree, source)]
        first = next(i for i, word in enumerate(words) if word.startswith("-"))  # behind `cc` or `ccache cc`
        words[first:first] = ["-I" + os.path.join(self.folder, "src"), "-I" + self.folder]
        shell(words, self.base.build)
        self.objects.append(built)

    def link(self, program):
        self.base.need(program)
        if not self.objects:
            return os.path.join(self.base.build, program)
        target = os.path.join(self.folder, program)
        if not os.path.exists(target):
            words = self.base.link[program].split()
            words[words.index("-o") + 1] = target
            at = next(i for i, word in enumerate(words) if word == "-Wl,--start-group")
            words[at:at] = self.objects
            shell(words, self.base.build)
        return target

    def remove(self):
        if self.folder:
            shutil.rmtree(self.folder, ignore_errors=True)
