"""A member of sk_broker that names its files in state.h is changed only by them.

It reads the text, so it finds assignments and addresses that are taken without const, but no change through a pointer in the member.
"""
import re
from pathlib import Path

SRC = Path(__file__).resolve().parents[2] / "src"
FOLDER = SRC / "site/broker/node"
READERS = r"sk_list_empty|sk_tree_(get|rank|at)|sk_tree_seek\(&?\w+, |sk_buffer_slice|sk_mqtt_trie_(get|match)|sk_mqtt_\w+\(broker->keyspace, "


def owners():
    """member: its files"""
    listed = re.search(r"// Only the files named.*?\n(.*?)^};", (FOLDER / "state.h").read_text(), re.S | re.M)[1]
    listed = re.sub(r"struct \{ *(//.*?)\n.*?\} (\w+;)", r"\2 \1", listed, flags=re.S)
    found = {}
    for line in listed.splitlines():
        members, comment = line.split("//")
        files = set(re.findall(r"\w+\.c\b", comment))
        assert files and all((FOLDER / name).exists() for name in files), f"state.h: no file owns {members.strip()}"
        found |= dict.fromkeys(re.findall(r"(\w+)(?:\[\w+\])?[,;]", members), files)
    return found


def changed(text):
    """The members that a file changes."""
    text = re.sub(r"^(void sk_broker_(de)?init|static \w+ \*?(tree_at|shrink_scratch))\(.*?^}", "", text, flags=re.S | re.M)
    text = re.sub(r"\s+", " ", re.sub(r"//.*", "", text))
    text = re.sub(rf"(({READERS})\(?|[!=]= |const \w+ \*\w+ = )&", " ", text)
    member = r"(?:\w+->)*broker(?:->|\.)(\w+)"
    return {*re.findall(rf"{member}(?:\.\w+|\[[^]]*\])*(?: [-+|&]?= |\+\+|--)", text), *re.findall(rf"(?:\+\+|--|(?<!&)&){member}", text)}


for sample in "broker->pace.room = 1;", "++connection->broker->pace.room;", "broker->pace.room |=\n 1;", "sk_tree_drop(&broker->pace.floors);":
    assert changed(sample) == {"pace"}, sample
assert not changed("const sk_mqtt_pace *pace = &broker->pace; if (broker->pace.room == 1 && sk_list_empty(&broker->sending)) return;")

OWNERS = owners()
wrong = []
for path in sorted(SRC.rglob("*.[ch]")):
    if path.is_relative_to(SRC / "cli"):  # its brokers are other people's
        continue
    unit = path.stem + ".c" if path.parent == FOLDER else None
    wrong += [f"{path.relative_to(SRC)} changes broker->{member}, which is for {' and '.join(sorted(OWNERS[member]))}"
              for member in sorted(changed(path.read_text()) & OWNERS.keys()) if unit not in OWNERS[member]]
assert not wrong, "\n".join(wrong)
