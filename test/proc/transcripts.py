"""Types the `console` blocks of a page of the manual into a shell, and compares what comes back with what the page shows.

A command begins with `$ `, and goes on over lines that end in a backslash. In its output, `...` stands for any text,
blanks are not counted, and what VARYING lists may differ. PASSWORD and TOKEN in a command stand for the last that was printed.
Each line of a `promql` block is a query, and `<!-- prepare: LINE -->` is typed unseen.
A line `<!-- test: MARK; MARK -->` before a block says more:

    not run: WHY      the block is only listed
    on N              it is typed on machine N, as are the later ones
    switch off N      that happens first
    machines N        the page's site has so many machines, and not one
    bare              the page begins with nothing installed
    file NAME         the block is saved as that file; `append NAME` adds it to one
    fails             its last command ends with an error
    keeps running     it is a playground in a terminal of its own
    numbers vary      any number may be another
    the phone shows   it is no command, but a message that the stand-in for ntfy must get"""
import dataclasses
import os
import re
import select
import subprocess
import time
from pathlib import Path

from harness import ROOT, check

LIMIT_S = 90
NO_COMMANDS = {"text", "json", "yaml", "ini", "csv", "toml"}
SECRET = r"\b[0-9a-f]{32}\b"
VARYING = [SECRET, r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?( UTC|Z)?", r"[A-Z][a-z]{2} +\d+ \d\d:\d\d",
           r"[\u2800-\u28ff][\u2800-\u28ff ]*",  # a plot's dots
           r"(?<= uplink) +\d\b|(?<=    node )\d(?=:)"]  # the node that runs a connector
# These change nothing, so they are repeated until the site has caught up with the page.
LOOKS = r"(sudo )?skein (status|refusals|promise$|device (orders|costs)|series (query|plot)|\w+ (list|show))\b|sudo grep |curl .*/api/v1/"
# The virtual IP address takes a moment to arrive, and the certificates to name it.
DIALS = r".*\b10\.0\.0\.5\b"


@dataclasses.dataclass
class Block:
    place: str
    language: str
    text: str
    marks: dict

    def commands(self):
        """Pairs of a command and its output."""
        found = re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", self.text, re.M)
        check(found and self.text.startswith("$ "), f"{self.place}: the block does not begin with a command")
        return found


def blocks_of(page, text=None):
    text = text or Path(ROOT, page).read_text()
    check(not re.search(r"\n\n {4}\S|\n +```", re.sub(r"(?m)^```.*?^```", "", text, flags=re.S)), f"{page} has an indented block, which would not be run")
    for found in re.finditer(r"^(?:<!-- test: ([^\n]*) -->\n)?(?:```(\w*)\n(.*?)^```|<!-- prepare: ([^\n]*) -->)$", text, re.M | re.S):
        place = f"{page}:{text.count(chr(10), 0, found.start()) + 1}"
        block = Block(place, "prepare", found[4], {}) if found[4] else Block(place, found[2], found[3], {})
        for mark in found[1].split("; ") if found[1] else ():
            known = re.fullmatch(r"(not run:|on|switch off|machines|file|append) (.+)|(bare|fails|keeps running|numbers vary|the phone shows)", mark)
            check(known, f"{block.place}: there is no mark {mark!r}")
            name = known[1] or known[3]
            block.marks[name] = f"{block.marks[name]} {known[2]}" if name in block.marks else known[2]
        is_data = block.language in NO_COMMANDS and not re.search(r"^(\$|sudo) ", block.text, re.M)
        check(is_data or block.language in ("console", "promql", "prepare") or {"not run:", "file"} & set(block.marks), f"{place}: say why this is not run")
        yield block


def matches(shown, said, numbers_vary=False):
    def plain(text):
        for pattern in VARYING + [r"\d[\d.,]*( ?([kMG]?B|[mµu]?s)\b)?"] * numbers_vary:
            text = re.sub(pattern, "~", text)
        return "\n".join("".join(line.split()) for line in text.strip().split("\n"))
    return re.fullmatch(".*".join(re.escape(plain(part)) for part in shown.split("...")), plain(said), re.S)


class Terminal:
    """One bash, so that variables and functions last from command to command."""

    def __init__(self, command=("bash",), **options):
        self.bash = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0, **options)

    def start(self, line):
        self.bash.stdin.write(f"{{ {line}\n}} </dev/null; echo \"<exit $?>\"\n".encode())

    def read_until(self, pattern):
        said, end = b"", time.monotonic() + LIMIT_S
        while not (found := re.search(pattern, said.decode(errors="replace"), re.S)):
            ready = select.select([self.bash.stdout], [], [], max(0, end - time.monotonic()))[0]
            more = ready and os.read(self.bash.stdout.fileno(), 1 << 16)
            check(more, f"the shell has said only: {said.decode(errors='replace')}")
            said += more
        return found

    def type(self, line):
        self.start(line)
        found = self.read_until(r"(.*)<exit (\d+)>\n")
        return int(found[2]), found[1]

    def close(self):
        self.bash.stdin.close()
        self.bash.wait(LIMIT_S)


class Reader:
    """Follows pages, and counts what it has typed and what not."""

    def __init__(self, unshown=""):
        self.unshown = unshown  # what a command may print of which the page shows no output
        self.notes, self.typed, self.skipped = {}, 0, []

    def skips(self, block):
        if "not run:" in block.marks:
            what = [line.split("\n")[0] for line, _ in block.commands()] if block.language == "console" else [f"a block of {block.language}"]
            self.skipped.append(f"{block.place}: {block.marks['not run:']} ({'; '.join(what)})")
        return "not run:" in block.marks

    def filled(self, text):
        return re.sub(r"\b(TOKEN|PASSWORD)\b", lambda name: self.notes[name[0]], text)

    def follow(self, block, terminal):
        commands = block.commands()
        for number, (line, shown) in enumerate(commands, 1):
            line, must_fail = self.filled(line), "fails" in block.marks and number == len(commands)
            end = time.monotonic() + (LIMIT_S if re.match(f"{LOOKS}|{DIALS}", line, re.S) and "skein-setup" not in line else 0)
            while True:
                code, said = terminal.type(line)
                is_right = (code != 0) == must_fail and matches(shown or self.unshown, said, "numbers vary" in block.marks)
                if is_right or time.monotonic() > end:
                    break
                time.sleep(0.3)
            print(f"$ {line}\n{said}", end="", flush=True)
            check(is_right, f"{block.place}: {line}\nends with {code} and says:\n{said}The page shows:\n{shown}")
            self.typed += 1
            self.note_secrets(said)

    def note_secrets(self, said):
        for name, pattern in ("TOKEN", r"--token (\S+)"), ("PASSWORD", f"^({SECRET})$"):
            if found := re.search(pattern, said, re.M):
                self.notes[name] = found[1]
