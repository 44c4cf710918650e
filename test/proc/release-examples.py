# all: starts a node for each page of two releases
"""The examples of a release's documents go on working. test/golden/examples-COMMIT.txt has those that need no more than a plain
node, page by page, and the keys that each page made. They are typed in a network that leads nowhere.

    SKEIN_BUILD=ITS_BUILD python3 test/proc/release-examples.py --record COMMIT

That leaves out docs/manual, which manual-pages.py types on a real site, and the pages whose examples an earlier file has.
It prints each example that fails, so that you can see whether a file or a device is all that it lacks.
"""
import itertools
import os
import re
import subprocess
import sys
from pathlib import Path

from bare import enter_namespace, ip
from harness import BUILD, ROOT, RespError, check, figure, run
from nodes import Nodes, bases
from released_pages import git

GOLDEN = Path(ROOT, "test/golden")
# These wait, measure, reach other machines, name files outside the test's folder, or lock the test out.
LEFT_OUT = re.compile(r"^skein (agent|bench|bridge|doctor|float|lock|member|modbus|playground|sub|top|watch|\w+ (run|test|watch|advise|results))\b"
                      r"|trust call|redis://|--(addr|follow|watch)| -h | \[[a-zA-Z]|"
                      r"[ =>][/~]\w*/|\$|^(MONITOR|SHUTDOWN|\w*SUBSCRIBE|B[LRZ]\w+)\b|\b(BLOCK|WAIT|default off)")
# Keys and examples that depend on the moment: alarms and buckets come a little later, and locks run out.
UNSTEADY = re.compile(r"^(alarms|lock|pump)$|@\w+:1h|--step")
# What the pages take for granted.
FILES = {
    "passphrase": "the passphrase of an example\n",
    "logger.csv": "time,Temp,RH\n2024-03-14 09:30,21.5,40\n2024-03-14 09:31,21.6,41\n",
    "sensors.csv": "id,model,place\nth1,TH16,plant/hall2\npump1,P1,plant\nmeter7,M1,plant\n",
    "meter.csv": "name,table,address,type\nvoltage,input,0,f32\n",
    "pump.csv": "name,table,address,type,write\nspeed,holding,10,u16,0..100\n",
    "bridges.conf": "connection cloud\naddress 127.0.0.1:9\ntopic site/# out 1\n",
    "telegraf.gz": "cpu,host=a usage_idle=97 1710408600000000000\n",
    **dict.fromkeys(("kafka.conf", "mail.conf", "influx.conf"), "user=site\npassword=secret\n"),
    **dict.fromkeys(("phones.conf", "chat.conf", "duty.conf", "manager.conf"), "to=http://127.0.0.1:9/topic\n"),
}
GIVEN = [("DEVICE", "ADD", "valve7"), ("TS.ADD", "meter", 1, 1),
         ("TS.ADD", "air_temp{room=hall}", "*", 31, "LABELS", "__name__", "air_temp", "room", "hall"),
         ("TS.ADD", "temperature{device=freezer}", "*", -18, "LABELS", "__name__", "temperature", "device", "freezer")]


def examples_in(text):
    """Lines for the shell begin with `skein`. The others are raw commands."""
    for line in re.sub(r" *\\\n *", " ", text).splitlines():
        found = re.match(r"(?: {4,}| *\$ )(?:sudo )?(skein [a-z].*)|(?: {4,}| *> )([A-Z][A-Z.]+(?: .*)?)$", line)
        example = found and re.split(" {2,}", found[1] or found[2])[0]  # a remark may follow
        if example and not LEFT_OUT.search(example) and not UNSTEADY.search(example):
            yield example


def in_shell(node, lines):
    environment = {**os.environ, "PATH": f"{BUILD}:{os.environ['PATH']}"}
    for line in lines:
        done = subprocess.run(["sh", "-c", line], cwd=node.folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True, timeout=120)
        yield f"exit {done.returncode}: {done.stderr}" if done.returncode else None


def on_one_connection(node, lines):
    with node.client(1, 60) as client:
        for line in lines:
            reply, = client.pipeline([[word.strip("'\"") for word in re.findall(r"""'[^']*'|"[^"]*"|\S+""", line)]])
            yield str(reply) if isinstance(reply, RespError) else None


def type_page(lines):
    """Returns the complaint of each line, which is None after a success, and the keys that they have made."""
    with Nodes(0, ["--mqtt-port", 1883, "--password-rounds", 1000, "--request-timeout", "20s"]) as node:
        bases.remove(node.base)  # there are fewer than pages, and the examples want the default port
        node.base = 7378
        node.start(1)
        node.pipeline(1, GIVEN)
        for name, text in FILES.items():
            Path(node.path(name)).write_text(text)
        complaints, given = [], set(node.call(1, "KEYS", "*"))
        for is_shell, group in itertools.groupby(lines, lambda line: line.startswith("skein ")):
            complaints += (in_shell if is_shell else on_one_connection)(node, group)
        return complaints, {key.decode() for key in set(node.call(1, "KEYS", "*")) - given if not UNSTEADY.search(key.decode())}


def recorded():
    """The name, lines and keys of each page."""
    for path in sorted(GOLDEN.glob("examples-*.txt")):
        for page in path.read_text().split("\n\n"):
            name, *lines = page.splitlines()
            yield f"{path.name} {name}", [line for line in lines if line[0] != "="], {line[2:] for line in lines if line[0] == "="}


def record(commit):
    known, pages = {line for _, lines, _ in recorded() for line in lines}, []
    for path in git("ls-tree", "-r", "--name-only", commit, "README.md", "docs").split():
        if not path.endswith(".md") or path.startswith(("docs/manual/", "docs/internals/")):
            continue
        lines = list(examples_in(git("show", f"{commit}:{path}")))
        while set(lines) - known:
            complaints, keys = type_page(lines)
            if not any(complaints):
                pages.append("\n".join([f"# {path}", *lines, *(f"= {key}" for key in sorted(keys))]))
                break
            print("".join(f"left out of {path}: {line}: {complaint}\n" for line, complaint in zip(lines, complaints) if complaint), end="")
            lines = [line for line, complaint in zip(lines, complaints) if not complaint]
    with open(GOLDEN / f"examples-{commit}.txt", "x") as file:
        file.write("\n\n".join(pages) + "\n")


def main():
    if sys.argv[1:2] == ["--record"]:
        os.environ["SKEIN_RECORD"] = sys.argv[2]  # arguments do not reach the namespace
    enter_namespace()
    ip("link set lo up")
    if "SKEIN_RECORD" in os.environ:
        return record(os.environ["SKEIN_RECORD"])
    faults, count = [], 0
    for name, lines, keys in recorded():
        complaints, made = type_page(lines)
        faults += [f"{name}: {line}: {complaint}" for line, complaint in zip(lines, complaints) if complaint]
        faults += [f"{name}: there is no key {key}" for key in keys - made]
        count += len(lines)
    check(not faults, "\n".join(faults))
    check(count > 200, "the examples are cut short")
    figure("released examples:", count)


run(main)
