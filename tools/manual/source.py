"""Reads the tables in C sources, and writes tables in Markdown."""
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LITERAL = r'"(?:[^"\\]|\\.)*"'
TEXT = rf"(?:{LITERAL}\s*)+"  # adjacent literals, as the formatter breaks a long one


class TableError(Exception):
    """A table is not as the pages need it. The message says what to change."""


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def unquote(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", "".join(literal[1:-1] for literal in re.findall(LITERAL, text)))


def table(heads: list[str], rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in [heads, *rows]]
    return "\n".join([lines[0], "|---" * len(heads) + "|", *lines[1:]]) + "\n"
