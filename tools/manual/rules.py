"""The manual's rules, which script/tidy applies to README.md, CHANGELOG.md and docs/. Their fixtures are in test/tidy/docs."""
import os
import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote

from tools.manual import generated

Finding = tuple[str, int, str, str]  # path, line, rule, what is wrong

RULES = ["link", "anchor", "index", "date", "hash", "seed", "generated"]
INDEXES = ["docs/README.md", "docs/programming/README.md", "docs/internals/README.md"]

# Where an upgrade step may name the commit of a release.
UPGRADE_PAGES = {"CHANGELOG.md", "docs/manual/upgrading.md", "docs/reference/older-releases.md"}
MONTH = "January|February|March|April|May|June|July|August|September|October|November|December"
DIARY = {
    "date": re.compile(rf"\b20\d\d-\d\d-\d\d(?!\d)|\b(?:{MONTH})(?: \d\d?,)? 20\d\d\b"),
    "hash": re.compile(r"(?<![\w-])(?!ed25519)(?=\w*\d)(?=\w*[a-f])(?:[0-9a-f]{7,12}|[0-9a-f]{40})(?![\w-])"),
    "seed": re.compile(r"(?<!--)\b[Ss]eeds? \d+|--seed[ =]\d+"),  # --seeds takes a range or a count, not one run
}


def prose(text: str) -> str:
    """Without fenced blocks; every line stays where it was."""
    return re.sub(r"^```.*?^```", lambda block: "\n" * block[0].count("\n"), text, flags=re.M | re.S)


def links(path: str, text: str) -> Iterator[tuple[int, str, str]]:
    """The line, file and anchor of each link into the repository."""
    for number, line in enumerate(prose(text).split("\n"), 1):
        for target in re.findall(r"\]\((?![a-z]+:)([^)\s]+)\)", re.sub(r"`[^`]*`", "", line)):
            file, _, anchor = unquote(target).partition("#")
            yield number, os.path.normpath(os.path.join(os.path.dirname(path), file)) if file else path, anchor


def anchors(text: str) -> set[str]:
    """As GitHub makes them from headings."""
    names = [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*\S)", prose(text), re.M)]
    return {f"{name}-{names[:i].count(name)}" if name in names[:i] else name for i, name in enumerate(names)}


def check_links(root: Path, pages: dict[str, str]) -> Iterator[Finding]:
    listed = {file for index in INDEXES for _, file, _ in links(index, pages.get(index, ""))}
    for path, text in pages.items():
        for number, file, anchor in links(path, text):
            if not (root / file).exists():
                yield path, number, "link", f"there is no {file}"
            elif anchor and file in pages and anchor not in anchors(pages[file]):
                yield path, number, "anchor", f"{file} has no heading #{anchor}"
        if path.count("/") > 1 and path not in listed and path not in generated.PAGES:
            yield path, 1, "index", "no README.md of docs has a link to it"


def check_diary(path: str, text: str) -> Iterator[Finding]:
    if path in UPGRADE_PAGES:
        text = re.sub(r"(?<=[Cc]ommit\s)`?[0-9a-f]+\b", "", text)
    # The time of a sample in an example is data.
    text = re.sub(r"^```.*?^```", lambda block: re.sub(r"-\d\dT\d\d:", "", block[0]), text, flags=re.M | re.S)
    for number, line in enumerate(text.split("\n"), 1):
        for rule, pattern in DIARY.items():
            if found := pattern.search(line):
                yield path, number, rule, f"'{found[0]}': pages state the present, and leave history to commits"


def check(root: str, files: list[str]) -> list[Finding]:
    pages = {path: Path(root, path).read_text(encoding="utf-8") for path in files
             if path in ("README.md", "CHANGELOG.md") or path.startswith("docs/") and path.endswith(".md")}
    found = list(check_links(Path(root), pages))
    for path, text in pages.items():
        found += check_diary(path, text)
        if path in generated.PAGES and (why := generated.problem(path, text)):
            found.append((path, 1, "generated", why))
    return found
