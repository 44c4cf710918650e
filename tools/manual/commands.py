"""The page of commands, from their two tables and from syntax.txt."""
import re
from dataclasses import dataclass

from tools.manual.source import TEXT, TableError, read, table, unquote

DATA_TABLE, NODE_TABLE = "src/redis/commands.def", "src/server/command/commands.def"
SYNTAX = "tools/manual/syntax.txt"
DIFFERENCES, SPACES = "differences.md", "spaces.md#what-works-where"
ROW = re.compile(rf'^COMMAND\("([\w|.-]+)",\s+(-?\d+),\s+([^,]+),\s+([^"]+),\s+"([\w-]+)",([^"]+)"[\d.]+",\s+({TEXT})\)$', re.M)

# In the order of the page. A family that is not here comes last, under its own name.
TITLES = {
    "string": "Strings", "generic": "Keys", "hash": "Hashes", "list": "Lists", "set": "Sets", "sorted-set": "Sorted sets",
    "stream": "Streams", "bitmap": "Bitmaps", "hyperloglog": "HyperLogLog", "geo": "Geo", "timeseries": "Series", "ledger": "Ledgers",
    "transactions": "Transactions",
    "scripting": "Scripts", "pubsub": "Publish and subscribe", "lock": "Locks", "connection": "Connections", "server": "Server",
    "cluster": "Redis Cluster", "skein": "Skein", "mqtt": "MQTT", "rule": "Rules", "uplink": "Uplinks",
}

HEAD = f"""# Commands

`script/reference` writes this page from {DATA_TABLE}, {NODE_TABLE} and {SYNTAX}.

Commands that Redis has work as there, with [some differences]({DIFFERENCES}). Any other gets `ERR unknown command`, and the
connection stays open. Capitals are typed as they stand, `[ ]` is optional, `( | )` is a choice, and `...` repeats.

Raft and primary spaces take every command on data but `SIBLINGS`. The column *also in* names the other
[spaces]({SPACES}) that take it; *crdt* stands for causal spaces too, and *pbft* for chain. A paxos space takes one key at a
time and does not wait; a cache space also splits a few commands by key.
Crdt and causal spaces refuse options that depend on the current value, such as `NX`. A dash marks a
command about the node or the connection.
"""


@dataclass(frozen=True)
class Command:
    name: str  # as it is typed: "CLIENT KILL"
    arity: int  # as Redis counts: the name too, and negative for a minimum
    flags: frozenset[str]
    keyed: bool
    family: str
    functions: tuple[str, ...]  # two for a command on data: in an ordered space, and in a mergeable one
    summary: str

    @property
    def arguments_min(self) -> int:
        return max(abs(self.arity) - len(self.name.split()), 0)


def commands() -> list[Command]:
    """All but the containers that do nothing by themselves."""
    found = []
    for path in DATA_TABLE, NODE_TABLE:
        text = read(path)
        rows = ROW.findall(text)
        missed = set(re.findall(r'^COMMAND\("(.*?)"', text, re.M)) - {row[0] for row in rows}
        if missed:
            raise TableError(f"{path}: a row is not written like the others: {', '.join(sorted(missed))}")
        found += [Command(name.upper().replace("|", " "), int(arity), frozenset(re.findall(r"\w+", flags)), keys != "NO_KEYS", family,
                          tuple(re.findall(r"\w+", functions)), unquote(summary).rstrip("."))
                  for name, arity, flags, keys, family, functions, summary in rows]
    containers = {command.name.split()[0] for command in found if " " in command.name}
    return sorted((command for command in found if command.name not in containers or not command.arguments_min),
                  key=lambda command: command.name)


def required(syntax: str) -> list[str]:
    """The words of the shortest request that this syntax allows."""
    while inner := re.search(r"\[[^\[\]()]*\]|\(([^\[\]()]*)\)", syntax):
        shortest = min((inner[1] or "").split("|"), key=lambda choice: len(choice.split()))
        syntax = syntax[:inner.start()] + shortest + syntax[inner.end():]
    return [word for word in syntax.split() if word != "..."]


def syntaxes(known: list[Command]) -> dict[str, str]:
    """Every command's arguments, checked against its arity."""
    lines = [line.partition(": ") for line in read(SYNTAX).splitlines() if line and not line.startswith("#")]
    found = {name: syntax for name, _, syntax in lines}
    names = [name for name, _, _ in lines]
    problems = [f"{name} is no command" for name in sorted(found.keys() - {command.name for command in known})]
    problems += [f"{name} has two lines" for name in found if names.count(name) > 1]
    for command in known:
        if command.name not in found and command.arguments_min:
            problems.append(f"add a line '{command.name}: its arguments'")
            continue
        syntax = found.setdefault(command.name, "")
        count = len(required(syntax))
        if count < command.arguments_min or command.arity > 0 and (count > command.arguments_min or "[" in syntax):
            problems.append(f"'{command.name}: {syntax}' does not fit the arity {command.arity}")
    if problems:
        raise TableError(f"{SYNTAX}: {'; '.join(problems)}")
    return found


def in_paxos(command: Command, syntax: str) -> bool:
    """As src/redis/registers/registers.c decides it."""
    if not command.keyed:
        lists = "WHOLE_SPACE" in command.flags and "WRITE" not in command.flags
        return lists or command.family == "pubsub" or command.name.endswith(" HELP")
    words = required(syntax)
    keys = sum(word in ("key", "newkey", "source", "destination") for word in words)
    return command.family not in ("scripting", "uplink") and keys < 2 and "timeout" not in words


def in_cache(command: Command, syntax: str) -> bool:
    """As src/redis/cachespace/commands.c decides it."""
    if "WHOLE_SPACE" in command.flags:
        return command.name == "FLUSHDB"
    plain = "string", "generic", "hash", "list", "set", "sorted-set", "bitmap", "hyperloglog", "geo", "server"
    return in_paxos(command, syntax) and (not command.keyed or command.family in plain and not command.name.startswith("RESTORE"))


def spaces(command: Command, syntax: str) -> str:
    if len(command.functions) < 2 or command.name in ("MQTT HELP", "DEVICE HELP"):
        return "–"
    if command.family == "mqtt":
        return "default space only"
    if command.family == "rule":
        return "none"
    if command.family == "ledger":
        return "pbft"
    if command.name == "SIBLINGS":
        return "crdt only"
    takes = {"pbft": command.family != "scripting", "paxos": command.family != "timeseries" and in_paxos(command, syntax),
             "crdt": command.functions[1] != "sk_merge_none", "cache": command.family != "timeseries" and in_cache(command, syntax)}
    return ", ".join(name for name in takes if takes[name]) or "none"


def page() -> str:
    known = commands()
    syntax = syntaxes(known)
    parts = [HEAD]
    for family in [*TITLES, *sorted({command.family for command in known} - TITLES.keys())]:
        rows = [[f"`{command.name} {syntax[command.name]}".strip() + "`", command.summary, spaces(command, syntax[command.name])]
                for command in known if command.family == family]
        if rows:
            parts.append(f"## {TITLES.get(family, family.capitalize())}\n\n" + table(["command", "effect", "also in"], rows))
    return "\n".join(parts)
