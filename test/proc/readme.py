"""The parts of the README that tests hold against the product."""
import re
from pathlib import Path

from harness import ROOT


def block(name):
    """The code or the table below `<!-- tested NAME: ... -->`."""
    text = Path(ROOT, "README.md").read_text()
    found = re.search(rf"<!-- tested {name}:[^\n]*\n(?:```\w+\n(.*?)```|((?:\|[^\n]*\n)+))", text, re.S)
    return found[1] or found[2]
