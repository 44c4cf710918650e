"""The pages that script/reference writes."""
import sys
from collections.abc import Callable

from tools.manual import commands, settings
from tools.manual.source import ROOT, TableError

PAGES: dict[str, Callable[[], str]] = {"docs/programming/commands.md": commands.page, "docs/reference/settings.md": settings.page}


def problem(path: str, text: str) -> str | None:
    """Why this text is not the current page, if it is not."""
    try:
        return None if text == PAGES[path]() else "not what the tables say: run script/reference"
    except TableError as error:
        return str(error)


def main(arguments: list[str], usage: str | None) -> int:
    if arguments not in ([], ["--check"]):
        print(usage, file=sys.stderr)
        return 64
    failed = False
    for path, page in PAGES.items():
        why = problem(path, (ROOT / path).read_text(encoding="utf-8"))
        if why and not arguments:
            try:
                (ROOT / path).write_text(page(), encoding="utf-8")
                why = None
            except TableError:
                pass  # `why` has its message
        if why:
            print(f"{path}: {why}", file=sys.stderr)
            failed = True
    return int(failed)
