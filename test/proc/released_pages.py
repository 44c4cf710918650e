"""The pages of a released manual, for manual-pages.py. Each needs a site of its own, so a page is typed only if today's no longer has
all its commands in their order. The manual of 0.4.0 was not written to be typed: release-examples.py has its examples."""
import subprocess
import time
from pathlib import Path

from harness import ROOT, check, figure
from transcripts import LIMIT_S, Reader, blocks_of
from upgrade import RELEASE_0_5

RELEASES = {"0.5.0": RELEASE_0_5}


def git(*words):
    return subprocess.check_output(["git", *words], cwd=ROOT, text=True)


def blocks(name):
    page, _, release = name.partition("@")
    return list(blocks_of(name, git("show", f"{RELEASES[release]}:docs/manual/{page}.md")))


def typed(page_blocks):
    """What the reader types or saves, and whether that is meant to fail."""
    for block in page_blocks:
        if "not run:" in block.marks:
            continue
        if block.language == "console":
            lines = [line for line, _ in block.commands()]
            yield from ((line, "fails" in block.marks and line is lines[-1]) for line in lines)
        elif block.language == "promql" or {"file", "append"} & set(block.marks):
            yield from ((line, False) for line in block.text.splitlines())


def changed():
    names = []
    for release, commit in RELEASES.items():
        try:
            paths = git("ls-tree", "-r", "--name-only", commit, "docs/manual").split()
        except (OSError, subprocess.CalledProcessError):
            figure("not run:", f"the manual of {release}, since git cannot show its commit")
            continue
        for path in (path for path in paths if path.endswith(".md") and not path.endswith("/tutorial.md")):
            name = f"{path.removeprefix('docs/manual/').removesuffix('.md')}@{release}"
            today = typed(blocks_of(path) if Path(ROOT, path).exists() else ())
            if not all(step in today for step in typed(blocks(name))):  # `in` consumes the iterator, so the order counts
                names.append(name)
    return names


class StatusReader(Reader):
    """Texts for people may change, so only success counts. Without outputs to wait for, it repeats a command that came too early."""

    def follow(self, block, terminal):
        lines = [line for line, _ in block.commands()]
        for line in lines:
            may_fail = "fails" in block.marks and line is lines[-1]
            end = time.monotonic() + (0 if may_fail or "skein-setup" in line else LIMIT_S)
            while (done := terminal.type(self.filled(line)))[0] and time.monotonic() < end:
                time.sleep(0.3)
            code, said = done
            print(f"$ {line}\n{said}", end="", flush=True)
            check(code == 0 or may_fail, f"{block.place}: {line}\nends with {code} and says:\n{said}")
            self.typed += 1
            self.note_secrets(said)
