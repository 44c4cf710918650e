"""Starts the scenarios of this folder. Each exits with 0, or with 77 if its library is not installed."""
import os
import shutil
import subprocess
import tempfile

from nodejs import node_folder

FOLDER = os.path.dirname(os.path.abspath(__file__))
MISSING = 77
GOPATH = "/usr/share/gocode"
RUNNERS = {".cjs": ["node"], ".py": ["/usr/bin/python3"], ".rb": ["ruby"], ".php": ["php"], ".pl": ["perl"],
           ".lua": ["lua5.1"], ".go": ["go", "run"]}


class Scenario:
    """A running scenario; leaving the with block ends it."""

    def __init__(self, file, name, ports):
        runner = RUNNERS[os.path.splitext(file)[1]]
        if runner[0] == "node":
            node_folder("libraries")
        if not shutil.which(runner[0]) or (runner[0] == "go" and not os.path.isdir(f"{GOPATH}/src/github.com/gomodule/redigo")):
            runner = ["sh", "-c", f"exit {MISSING}"]
        self.log = tempfile.TemporaryFile()
        self.process = subprocess.Popen([*runner, file, name, *map(str, ports)], cwd=FOLDER, stdin=subprocess.DEVNULL,
                                        stdout=self.log, stderr=self.log,
                                        env={**os.environ, "GOPATH": GOPATH, "GO111MODULE": "off"})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.log.close()

    def wait(self, limit_s):
        """Its exit code; None if it still runs."""
        try:
            return self.process.wait(limit_s)
        except subprocess.TimeoutExpired:
            return None

    def output(self):
        return os.pread(self.log.fileno(), 1 << 24, 0)[-2000:].decode(errors="replace")
