# all: waits for takeovers
"""The commands of the tutorial and the recipes run as they stand, and print what the pages show. transcripts.py has the pages' marks.

It lists the commands that it has not run, and those of the README, each with the reason. SKEIN_PART=tutorial, witness or recipes
chooses a part. All happens in a network that leads nowhere."""
import contextlib
import gzip
import http.server
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bare import Namespaces, enter_namespace, ip
from connectors import family
from harness import BUILD, ROOT, check, expect, figure, run, wait_for
from transcripts import Reader, Terminal, blocks_of, matches

NTFY = "https://ntfy.sh"
WITNESS, SETUP = "docs/manual/recipes/witness.md", "docs/manual/recipes/README.md"
README_ELSEWHERE = {"script/demo": "70-demo.py runs it", "script/test": "it runs the tests"}


def start_phone(messages):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            messages.append(self.rfile.read(int(self.headers["Content-Length"])).decode())
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


def end(terminal):
    """As Ctrl-C does, for all that runs in it."""
    for pid in family(terminal.bash.pid):
        with contextlib.suppress(ProcessLookupError):
            if pid != terminal.bash.pid and Path(f"/proc/{pid}/comm").read_text() != "skeind\n":
                os.kill(pid, signal.SIGTERM)
    terminal.type("wait")
    terminal.close()


def tutorial(reader):
    messages = []
    phone = start_phone(messages)
    with tempfile.TemporaryDirectory(prefix="skein-test.") as clone, contextlib.ExitStack() as terminals:
        os.symlink(BUILD, Path(clone, "build"))

        def open_terminal():
            terminal = Terminal(cwd=clone, env={"PATH": "/usr/bin:/bin", "HOME": clone, "LANG": "C.UTF-8",
                                                **{name: os.environ[name] for name in ("SKEIN_SECCOMP", "SKEIN_RISK_HORIZON")}})
            terminals.callback(end, terminal)
            return terminal
        main_terminal = open_terminal()
        for block in blocks_of("docs/manual/tutorial.md"):
            if reader.skips(block):
                continue
            block.text = block.text.replace(NTFY, phone).replace("/tmp/", f"{clone}/")
            if "the phone shows" in block.marks:
                wait_for((block.place, messages), lambda: any(matches(block.text, one) for one in messages), 90)
            elif "keeps running" in block.marks:
                (line, _), = block.commands()
                terminal = open_terminal()
                terminal.type(f"{line} &")
                terminal.read_until(r"\nready ")
                reader.typed += 1
            else:
                reader.follow(block, main_terminal)
    reader.skipped.append(f"docs/manual/tutorial.md: a stand-in on loopback plays {NTFY}")


def on_machines(reader, count, pages):
    """The pages are typed one after the other, on the same bare machines."""
    with Namespaces() as site:
        terminals = {}
        for number in range(1, count + 1):
            site.switch_on(number)
            terminals[number] = Terminal([*site.shell(number), "LANG=C.UTF-8 exec bash"])
        export = "".join(f"cpu,host=pi usage_idle={90 + hour} {int(time.time()) - 3600 * (3 - hour)}000000000\n" for hour in range(3))
        (site.work / "1/telegraf.gz").write_bytes(gzip.compress(f"# DML\n# CONTEXT-DATABASE:telegraf\n# CONTEXT-RETENTION-POLICY:autogen\n{export}".encode()))
        for page in pages:
            number = 1
            for block in blocks_of(page):
                number = int(block.marks.get("on", number))
                if "switch off" in block.marks:
                    site.switch_off(int(block.marks["switch off"]))
                if not reader.skips(block):
                    reader.follow(block, terminals[number])
        for terminal in terminals.values():
            terminal.close()


def readme(reader):
    """manual-readme.py types the journey. Every other block of commands must be known here."""
    text = re.sub(r"<!-- journey.*?```sh\n.*?```", "", Path(ROOT, "README.md").read_text(), flags=re.S)
    check("```" not in text, "the README has a block that no test types")
    for line in re.findall(r"^ {4}(\S.*?) *(?:#.*)?$", text, re.M):
        check(line in README_ELSEWHERE, f"no test runs this command of the README: {line}")
        reader.skipped.append(f"README.md: {README_ELSEWHERE[line]} ({line})")
    reader.skipped.append("README.md: manual-readme.py types the journey; commands within sentences are not run")


def recipes(reader):
    pages = {str(path.relative_to(ROOT)) for path in Path(ROOT, "docs/manual/recipes").glob("*.md")}
    on_machines(reader, 1, [SETUP, *sorted(pages - {WITNESS, SETUP})])


PARTS = {"tutorial": tutorial, "witness": lambda reader: on_machines(reader, 3, [WITNESS]), "recipes": recipes, "readme": readme}


def one_part(name):
    enter_namespace()
    ip("link set lo up")
    reader = Reader()
    PARTS[name](reader)
    figure(f"{name}, commands typed:", reader.typed)
    for line in reader.skipped:
        figure("not run:", line)


def main():
    """The parts mostly wait, so they run side by side."""
    if name := os.environ.get("SKEIN_PART"):
        return one_part(name)

    def attempt(name):
        return subprocess.run([sys.executable, __file__], env={**os.environ, "SKEIN_PART": name}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    with ThreadPoolExecutor(len(PARTS)) as pool:
        results = dict(zip(PARTS, pool.map(attempt, PARTS)))
    for done in sorted(results.values(), key=lambda done: done.returncode != 0):
        print(done.stdout, end="")
    if all(done.returncode == 77 for done in results.values()):
        sys.exit(77)
    expect([name for name, done in results.items() if done.returncode], [])


run(main)
