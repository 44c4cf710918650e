# needs: release libskein.so.0 libskein.a
"""Copies of examples/machine.c go through the same states while the leader dies, and late ones begin from a snapshot.
The README's program runs on a playground as it stands."""
import random
import re
import subprocess
import tempfile
from pathlib import Path

from harness import BUILD, ROOT, Playground, check, expect, run
from libskein import Installed, output
from readme import block

COPIES, COMMANDS = 3, 120  # each


def readme_program(ground, folder):
    (folder / "heating.c").write_text(block("source"))
    (folder / "build").symlink_to(Path(ROOT, BUILD))
    (folder / "include").symlink_to(Path(ROOT, "include"))
    build, start, *lines = (line.split("#")[0].strip() for line in block("playground").splitlines())
    expect((build, start), ("script/build release libskein.a", "build/skein playground"))
    for target in "20.5", "21":
        done = subprocess.run(["sh", "-ec", "\n".join(lines).replace("7401", str(ground.port(1)))], cwd=folder, capture_output=True, text=True)
        expect((done.stdout, done.stderr), (f"the target is {target}\n", ""))


def feed(copy, commands):
    copy.stdin.write("".join(f"{command}\n" for command in commands))
    copy.stdin.flush()


def replay(lines):
    """Each command has one place, and its proposer has seen the outcome that this order gives. Returns the last state."""
    found = [re.fullmatch(r"command (\d+): (\S+) (.*)\n", line) for line in lines]
    check(all(found), [line for line, match in zip(lines, found) if not match][:3])
    log = sorted((int(match[1]), int(match[2]), match[3]) for match in found)
    expect([number for number, _, _ in log], list(range(1, len(lines) + 1)))
    stock = refused = 0
    for number, change, outcome in log:
        fits = stock + change >= 0
        stock, refused = stock + fits * change, refused + (not fits)
        check(outcome in ("done" if fits else "refused", "in a snapshot"), f"command {number} was {outcome}")
    check(0 < refused < len(log), "the order does not matter")
    return f"stock {stock} after {len(log)} commands, {refused} refused\n"


def machine(ground, program):
    addresses, leader, draw = ",".join(f"127.0.0.1:{port}" for port in ground.ports), ground.leader(), random.Random(1)
    sleeper, *copies = (subprocess.Popen([program, f"127.0.0.1:{ground.port(1 + index % 3)}"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
                        for index in range(1 + COPIES))
    feed(sleeper, [5])
    lines = [sleeper.stdout.readline()]
    for copy in copies:
        feed(copy, (draw.randint(-9, 7) for _ in range(COMMANDS // 2)))
    lines += [copy.stdout.readline() for copy in copies]
    ground.kill_at_once(leader)
    for copy in copies:
        feed(copy, (draw.randint(-9, 7) for _ in range(COMMANDS // 2)))
    lines += [copy.stdout.readline() for copy in copies for _ in range(COMMANDS - 1)]
    state = replay(lines)
    with ground.client(leader % 3 + 1) as client:
        expect((client.call("XRANGE", "stock/log", "-", "+", "COUNT", 1)[0][0], client.call("ZCARD", "stock/snapshots")), (b"0-200", 1))
        expect([copy.communicate(timeout=60)[0] for copy in (sleeper, *copies)], [state] * (1 + COPIES))
        expect(output(program, addresses, input=""), state)
        client.call("DEL", "stock/snapshots")
    check("no snapshot" in subprocess.run([program, addresses], input="", capture_output=True, text=True).stdout, "a gap is skipped")


def main():
    with tempfile.TemporaryDirectory(prefix="skein-test.") as folder, Playground() as ground:
        program = Installed(tempfile.mkdtemp(dir=folder)).build("examples/machine.c")
        readme_program(ground, Path(folder))
        machine(ground, program)


run(main)
