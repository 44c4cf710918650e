#!/usr/bin/python3
# all: it compiles much of the daemon again
# needs: release skein-sim
"""Adds two protocols, a part, a command and a kind of waiting as docs/internals/architecture.md says, and nowhere else; then uses them.

The fixtures of test/extend go into a copy of the sources. Only what depends on the touched files is compiled, and it is
linked ahead of the existing build's libraries.
"""
import filecmp
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import BUILD, ROOT, SKEIN, Playground, RespError, check, run, wait_for

sys.path.insert(0, ROOT)
from tools.mutants.build import Base, shell

RELAY = "src/protocol/zzrelay/relay.c"
TIDY = runpy.run_path(f"{ROOT}/script/tidy")


def fixture(name):
    return Path(ROOT, "test/extend", name).read_text()


class Copy:
    def __init__(self, folder):
        self.folder = Path(folder)
        self.base = Base(ROOT, BUILD, folder)
        self.objects = set()
        shutil.copytree(Path(ROOT, "src"), self.folder / "src")

    def append(self, path, text):
        """At the end of a file, or of the rows of a list that ends by undefining its macro."""
        file = self.folder / path
        file.parent.mkdir(parents=True, exist_ok=True)
        rows, *rest = (file.read_text() if file.exists() else "").partition("#undef PART")
        file.write_text(rows + text + "".join(rest))

    def touched(self):
        paths = (str(path.relative_to(self.folder)) for path in self.folder.glob("src/**/*.*"))
        return {path for path in paths if not Path(ROOT, path).exists() or not filecmp.cmp(Path(ROOT, path), self.folder / path)}

    def compile(self, source):
        command = self.base.compile.get(source, self.base.compile["src/protocol/protocol.c"]).split()
        flags = [word for word in command if word.startswith(("-I", "-D", "-std")) and "FORTIFY" not in word]
        built = str(self.folder / (source.replace("/", "_") + ".o"))
        shell(["cc", f"-I{self.folder}/src", *flags, "-Werror", "-c", str(self.folder / source), "-o", built], BUILD)
        self.objects.add(built)

    def compile_touched(self):
        sources = {source for path in self.touched() for source in self.base.users.get(path, [path])}
        shell(["cc", "-Isrc", f"{ROOT}/tools/command_index.c", "-o", "index"], self.folder)
        self.append("src/redis/command_index.h", shell(["./index"], self.folder))
        for source in sources:
            if source.startswith("src/"):
                self.compile(source)

    def link(self, program):
        words = self.base.link[program].split()
        at = words.index("-o") + 1
        words[at:at + 1] = [str(self.folder / program), *self.objects]
        shell(words, BUILD)
        return words[at]


def add(copy, code_path, code, table_path, row):
    """That two edits suffice proves something only if no other file was prepared for them, and if they obey the layers."""
    name = re.match(r'\w+\("?(\w+)', row)[1]
    prepared = subprocess.run(["grep", "-rliE", f'"{name}"|(sk_|run_){name}\\b|/{name}/[a-z_]+\\.h', "src", "sim", "meson.build"],
                              cwd=ROOT, capture_output=True, text=True)
    check(prepared.returncode == 1, f"{name} is already known to {prepared.stdout}{prepared.stderr}")
    copy.append(code_path, fixture(code))
    copy.append(table_path, row + "\n")
    broken = [what for rule in ("include", "room", "state") for _, what in TIDY["CODE_RULES"][rule](code_path, fixture(code))]
    check(not broken, f"{code} as {code_path}: {broken}")


def use_in_daemon(copy):
    copy.link("skeind")
    with Playground(program=shutil.copy(SKEIN, copy.folder)) as cluster:  # it starts the daemon next to it
        cluster.wait_all_serve()
        one, two, waiter = (cluster.client(number, 60) for number in cluster.numbers)
        check(waiter.call("ZZAWAIT", "new", 10) == 0, "the wait ends at its deadline")
        waiter.send(waiter.encode("ZZAWAIT", "new", 600000) + waiter.encode("DBSIZE"))
        with cluster.client(3) as gone:
            gone.send(gone.encode("ZZAWAIT", "new", 600000))
        one.call("SPACE", "CREATE", "new", "PREFIX", "n/", "PROTOCOL", "zzrelay")
        check([waiter.read(), waiter.read()] == [1, 0], "the wait ends when its condition holds, ahead of later replies")
        check("as the default protocol" in str(one.call("SPACE", "INFO", "new")), "SPACE INFO shows the row's promise")
        one.call("SET", "n/key", "abc")
        check(two.call("ZZBITS", "n/key") == 24, "the new command reads, on another node, what the new protocol replicated")
        check("n/key" in str(two.call("COMMAND", "GETKEYS", "ZZBITS", "n/key")), "COMMAND knows the new row")
        use_leaderless(one, two)
        use_part(one, two)


def use_part(one, two):
    one.call("TS.CREATE", "air")
    one.call("TS.MADD", "air", 1, 20, "air", 2, 21, "air", 3, 22)
    check(two.call("ZZMETER", "samples") == 3, "the new part hears of an earlier part's samples, on another node")
    one.call("XADD", "events", "*", "door", "open")
    one.call("SET", "plain", "no stream")
    check(two.call("ZZMETER", "streams") == 0, "a stream that only grows has not gone")
    one.call("DEL", "events", "plain")
    check(two.call("ZZMETER", "streams") == 1, "the key space tells the new part of a stream that goes")


def refusal(client, *words):
    try:
        return f"no refusal: {client.call(*words)}"
    except RespError as error:
        return str(error)


def use_leaderless(one, two):
    create = ("SPACE", "CREATE", "loose", "PREFIX", "l/", "PROTOCOL", "zzflood")
    check("a zzflood space asks nobody" in refusal(one, *create, "READS", "linearizable"), "the row words its own refusal")
    check(one.call(*create, "DURABILITY", "volatile", "READS", "local") == "OK", "it inherits none of paxos's refusals")
    wait_for("the other node knows the space", lambda: "loose" in str(two.call("SPACE", "LIST")))
    wait_for("a write reaches the other node", lambda: one.call("SET", "l/key", "abc") and two.call("GET", "l/key") == b"abc")
    check(two.call("APPEND", "l/key", "d") == 4, "any node writes")
    for words in ("MULTI",), ("SET", "l/key", "x"), ("SET", "other", "x"):
        one.call(*words)
    check("it forgets" in refusal(one, "EXEC"), "it has no vote in a transaction")


def simulate(simulator, *options):
    return subprocess.run([simulator, "--seed", "2", *options], capture_output=True, text=True)


def use_in_simulator(copy):
    done = simulate(copy.link("skein-sim"), "--protocol", "zzrelay")
    check(done.returncode == 0, f"the new protocol passes the simulator: {done.stdout[-300:]}")
    (copy.folder / RELAY).write_text(fixture("protocol.c").replace("ABORTS 0", "ABORTS 1"))
    copy.compile(RELAY)
    simulator = copy.link("skein-sim")
    done = simulate(simulator, "--protocol", "zzrelay")
    check(done.returncode == 3 and "relay.c" in done.stderr, "a protocol that aborts fails the simulator")
    check(simulate(simulator).returncode == 0, "the default protocol is not affected")


def main():
    with tempfile.TemporaryDirectory(prefix="skein-test.") as folder:
        copy = Copy(folder)
        add(copy, RELAY, "protocol.c", "src/protocol/protocols.def", "PROTOCOL(zzrelay)")
        add(copy, "src/protocol/zzflood/flood.c", "leaderless.c", "src/protocol/protocols.def", "PROTOCOL(zzflood)")
        add(copy, "src/redis/family/string.c", "command.c", "src/redis/commands.def",
            'COMMAND("zzbits", 2, READ | FAST, KEY(LOOK), "string", sk_run_zzbits, sk_merge_none, "0.1.0", "Counts bits")')
        add(copy, "src/server/command/await.c", "wait.c", "src/server/command/commands.def",
            'COMMAND("zzawait", 3, OPEN, NO_KEYS, "connection", sk_node_run_zzawait, "0.1.0", "Waits for a space")')
        add(copy, "src/site/zzmeter/state/part.c", "part.c", "src/redis/parts.def",
            "PART(zzmeter, true, 0, sk_no_rights, sk_no_eval, sk_no_routing)")
        copy.append("src/redis/commands.def", 'COMMAND("zzmeter", 2, READ | FAST | OF(zzmeter), NO_KEYS, "server", sk_run_zzmeter, '
                    'sk_merge_none, "0.1.0", "Reads a counter")\n')
        copy.append("src/acl/rights.def", 'RIGHTS("zzmeter", IN(STATUS))\n')
        copy.compile_touched()
        use_in_daemon(copy)
        use_in_simulator(copy)


run(main)
