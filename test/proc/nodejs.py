"""Node.js, and the packages that a folder of test/proc pins. Only tests with an `# all:` comment may need them."""
import fcntl
import shutil
import subprocess
from pathlib import Path

from harness import ROOT, cannot_run, check

MAJOR = 26


def node_folder(name: str) -> Path:
    """The folder test/proc/NAME, with the packages of its package.json installed."""
    for program in "node", "npm":
        if not shutil.which(program):
            cannot_run(f"this needs Node.js {MAJOR} with npm, but {program} is not installed")
    version = subprocess.check_output(["node", "-p", "process.versions.node"], text=True, timeout=60).strip()
    if int(version.split(".")[0]) < MAJOR:
        cannot_run(f"this needs Node.js {MAJOR}, but {shutil.which('node')} is {version}")
    folder = Path(ROOT, "test", "proc", name)
    modules = folder / "node_modules"
    installed = modules / ".installed"  # package.json, as it was when an installation last succeeded
    with open(folder / "package.json") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # tests run side by side
        wanted = file.read()
        if not installed.exists() or installed.read_text() != wanted:
            if modules.exists():
                shutil.rmtree(modules)  # else the old packages' peer dependencies may conflict with the new ones
            done = subprocess.run(["npm", "install", "--no-package-lock", "--no-audit", "--no-fund"], cwd=folder,
                                  capture_output=True, text=True, timeout=240)
            check(done.returncode == 0, f"npm install in {folder}: {done.stdout} {done.stderr}")
            installed.write_text(wanted)
    return folder
