# all: waits for takeovers
"""The commands of the tutorial run as they stand, and print what the page shows. transcripts.py has the page's marks.

It lists the commands that it has not run, and those of the README, each with the reason. All happens in a network that leads nowhere."""
import contextlib
import http.server
import os
import re
import signal
import tempfile
import threading
from pathlib import Path

from bare import enter_namespace, ip
from connectors import family
from harness import BUILD, ROOT, check, figure, run, wait_for
from transcripts import Reader, Terminal, blocks_of, matches

NTFY = "https://ntfy.sh"
README_ELSEWHERE = {"script/demo": "70-demo.py runs it", "script/test": "it runs the tests", "build/skein playground tour": "playground-tour.py runs it"}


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


def readme(reader):
    """manual-readme.py types the journey. Every other block of commands must be known here."""
    text = re.sub(r"<!-- journey.*?```sh\n.*?```", "", Path(ROOT, "README.md").read_text(), flags=re.S)
    text = re.sub(r"<!-- tested [^\n]*\n```\w+\n.*?```", "", text, flags=re.S)  # readme.py gives these to other tests
    check("```" not in text, "the README has a block that no test types")
    for line in re.findall(r"^ {4}(\S.*?) *(?:#.*)?$", text, re.M):
        check(line in README_ELSEWHERE, f"no test runs this command of the README: {line}")
        reader.skipped.append(f"README.md: {README_ELSEWHERE[line]} ({line})")
    reader.skipped.append("README.md: manual-readme.py types the journey; commands within sentences are not run")


def main():
    enter_namespace()
    ip("link set lo up")
    reader = Reader()
    tutorial(reader)
    readme(reader)
    figure("commands typed:", reader.typed)
    for line in reader.skipped:
        figure("not run:", line)


run(main)
