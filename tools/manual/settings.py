"""The page of settings, from the table that skeind parses them by."""
import re

from tools.manual.source import LITERAL, TEXT, TableError, read, table, unquote

TABLE = "src/daemon/settings.c"
ROW = re.compile(rf'\{{"([\w-]+)",\s+SK_SETTING_(\w+),\s+\w+\([^)]*\),\s+({TEXT}),[^"]*?(NULL|{LITERAL}),\s+({TEXT})\}}')
KINDS = {"FLAG": "yes or no"}

HEAD = f"""# Settings

`script/reference` writes this page from {TABLE}.

A flag (`--port 7379`) wins over the environment (`SKEIN_PORT=7379`, with underscores for dashes), which wins over the file of
`--config` (`port = 7379`). Sizes are written `64kb`, `16mb` or `1gb`, in powers of 1024 (`1g` is 10⁹, as in Redis), and times `200ms`, `2s` or `5min`.
In the file, `#` or `;` after a blank begins a comment; a value with such text goes in quotes. A redis.conf is not read.
An unknown setting stops `skeind`. `skeind --check-config` shows the settings in effect, or the first mistake.

`CONFIG GET` knows these settings and Redis's parameters, but never shows passwords or tokens. `CONFIG SET` changes those marked
*live* below, on one node: all that it names, or none. It can also change `maxmemory` and `maxmemory-policy` (of each database) or `requirepass`,
each in a command of its own, on all nodes and durably. Redis's other parameters can be set to the value that they have.

`CONFIG REWRITE` writes what was changed on this node to the file of `--config`, and leaves the other lines and comments alone.
The daemon must be allowed to write to that file's folder, which the package's unit is not: edit /etc/skein/skein.conf there.
Flags and environment variables still win at the next start.
"""


def changeable() -> set[str]:
    found = re.search(r"changeable\[\] = \{(.*?)\};", read("src/daemon/operator.c"), re.S)
    if not found:
        raise TableError("src/daemon/operator.c has no list `changeable`")
    return set(re.findall(r'"([\w-]+)"', found[1]))


def page() -> str:
    text, live = read(TABLE), changeable()
    rows = ROW.findall(text)
    missed = set(re.findall(r'\{"([\w-]+)",\s+SK_SETTING_', text)) - {row[0] for row in rows}
    if missed or not rows:
        raise TableError(f"{TABLE}: a row is not written like the others: {', '.join(sorted(missed))}")
    groups: list[tuple[str, list[list[str]]]] = []
    for name, kind, initial, group, meaning in rows:
        if group != "NULL":
            groups.append((unquote(group), []))
        value = KINDS.get(kind, kind.lower()) + (", live" if name in live else "")
        groups[-1][1].append([f"`{name}`", value, f"`{unquote(initial)}`" if unquote(initial) else "empty", unquote(meaning)])
    return HEAD + "".join(f"\n## {title}\n\n" + table(["setting", "value", "default", "meaning"], cells) for title, cells in groups)
