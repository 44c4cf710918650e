"""Every subcommand takes --json, any unit of time and both spellings of a series, and gives its advice as a `skein` line.

The subcommands, their words and their flags are read from the program's help, so a new one is covered, or fails here.
"""
import json
import os
import re
import shlex
import signal
import subprocess
from pathlib import Path

from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes
from terminal import Terminal

# In an order in which each finds what it needs. Each must succeed, unless `->` gives its exit code.
EXAMPLES = """
status; top; refusals; doctor --seconds 0 -> 64; leader; member list; member token
promise list; promise waive backup; promise require backup; time show; time confirm now
space add s prefix s: protocol raft; space list; space show s; space route s:a; space protocols; space alter s reads session
put k v; get k; keys; del k; watch -> 64; call PING; query DBSIZE; lock job --wait 0 true
link add air/+ series air labels room; link set air/+ sorted; link list; link show air/+; link remove air/+
pub hall warm --retain --addr {broker}; sub hall --count 1 --addr {broker}
series import t{{room=hall}} in.csv; series list; series export t{{room=hall}}; series plot t{{room=hall}}; series query 1
series set 't*' --unit K; series set; series list --long; series set 't*' --drop
series downsample 'q*' keep avg 1h 1y; series downsample
rule add warm 't > 100'; rule list; rule show warm; rule set warm --unknown 5m; alarm list; alarm quiet warm x 1h; alarm quiet; alarm history; rule remove warm
device add pump; device list; device show pump; device stats; device costs; device orders; device release; device discard
device discover; device reading pump absent on -> 1; device export; device remove pump; undo --list
board add Hall query t; board list; board show Hall; board remove Hall
user add ann --viewer; user list; user show ann; user password ann; user revoke ann; user remove ann
connector kinds; connector add usb backup --to /absent --passphrase-file in.csv; connector set usb --keep 9
connector list; connector show usb; connector remove usb
service add job -- true; service list; service show job; service remove job; agent -> 64
uplink rejected absent -> 1; bridge -> 64; float -> 64; modbus -> 64; playground kill -> 64; check -> 64
site export; site init; backup saved; restore saved --check; recover -> 64; setup -> 64; export keys.rdb --match none; import keys.rdb
trust key key; trust public key; pki init --dir authority; ca -> 64; audit -> 64; ledger -> 64; bench --seconds 100ms --warm-up 0 -c 1 --keys 1
"""
# What comes before a flag of time, for the subcommands that would otherwise stop at something else first.
BEFORE_TIMES = {"rule": "add x 't > 1'", "series": "query 1 --from 2024-03-14", "modbus": "probe {line} holding 0",
                "connector add x backup": "--to /absent --passphrase-file in.csv", "connector add x modbus": "{line} --map map.csv",
                "connector add x notify": "--to http://{dead}"}
RAW_ADVICE = re.compile(r"[:;] .*\b(SPACE|NODE|RULE|ALARM|DEVICE|MQTT|UPLINK) [A-Z]{3,}")


class Shell:
    def __init__(self, nodes):
        self.nodes = nodes
        self.names = {"broker": nodes.address(8), "dead": nodes.address(9), "line": f"tcp://{nodes.address(9)}"}

    def words(self, line):
        return [SKEIN, *shlex.split(line.format(**self.names))]

    def run(self, line, node=1):
        environment = {**os.environ, "SKEIN_ADDR": self.nodes.address(node)}
        return subprocess.run(self.words(line), cwd=self.nodes.folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, errors="replace", timeout=120)

    def output(self, line):
        done = self.run(line)
        check(done.returncode == 0, f"skein {line}: {done.returncode} {done.stderr}")
        return done.stdout


def values(text):
    """One JSON value, or a line for each."""
    try:
        return [json.loads(text)]
    except ValueError:
        return [json.loads(line) for line in text.splitlines()]


def with_json(line):
    return line.replace(" -- ", " --json -- ") if " -- " in line else f"{line} --json"


def json_everywhere(shell, verbs):
    tried = set()
    for example in re.split(r"; |\n", EXAMPLES.strip()):
        line, _, code = example.partition(" -> ")
        done = shell.run(with_json(line))
        check(done.returncode == int(code or 0) and "--json" not in done.stderr.partition("usage:")[0], (line, done))
        check(values(done.stdout) or code, f"skein {line} prints nothing")
        tried.add(line.split()[0])
    check(tried == set(verbs), f"EXAMPLES needs a line for each subcommand: {tried ^ set(verbs)}")


def json_values(shell):
    shell.nodes.call(1, "SET", "bytes", b"\xff\x00")
    expect(values(shell.output("get bytes --json")), [{"value": {"hex": "ff00"}}])
    expect(values(shell.output("keys 'by*' --json")), [{"key": "bytes"}])
    expect(values(shell.output("sub hall --count 1 --addr {broker} --json")), [{"topic": "hall", "payload": "warm", "qos": 1, "retained": True}])
    expect(values(shell.output("series export t{{room=hall}} --json")), [{"key": "t{room=hall}", "time": 1710408600000, "value": 1.5}])
    expect(values(shell.output("series query 't / 0' --to 1710408600000 --json")), [[{"labels": {"room": "hall"}, "samples": [[1710408600000, "+Inf"]]}]])
    done = shell.run("""lock job --json -- sh -c 'printf "a\\"\\\\n\\\\377"; exit 3'""")
    expect((done.returncode, values(done.stdout)), (3, [{"lines": ['a"', {"hex": "ff"}], "exit_code": 3}]))
    # A signal reaches the subcommand, which gives its lock up.
    words = shell.words(f"lock held --json --ttl 1h --addr {shell.nodes.address(1)} -- sh -c 'touch begun; exec sleep 600'")
    with subprocess.Popen(words, cwd=shell.nodes.folder, stdout=subprocess.PIPE, text=True) as holder:
        wait_for("the command", lambda: os.path.exists(shell.nodes.path("begun")) or holder.poll() is not None)
        check(shell.nodes.call(1, "HOLDERS", "held"), "it holds the lock")
        holder.send_signal(signal.SIGTERM)
        expect(json.loads(holder.communicate(timeout=120)[0])["exit_code"], holder.returncode)
    expect(shell.nodes.call(1, "HOLDERS", "held"), [])


def times_everywhere(shell, verbs):
    """No node answers here, so nothing is changed, and what is accepted ends with the same complaint."""
    kinds = [f"connector add x {kind}" for kind in shell.output("--complete connector add x ''").split()]
    count = 0
    for verb in verbs + kinds:
        for flag, value, text in re.findall(r"^  (?:-\w, )?(--[\w-]+) ([A-Z]+) +(.*)", shell.output(f"{verb} --help"), re.M):
            check(value != "N" or not re.search(r"how long|for so long|seconds", text), f"{verb} {flag} is a time that takes no unit")
            count += value in ("SECONDS", "S", "DAYS", "MS", "TIME")
            if value in ("SECONDS", "S", "DAYS"):
                check(f"{flag} counts in whole" in shell.run(f"{verb} {flag} 1500ms", 9).stderr, (verb, flag))
            for same in (("2w", "14d"), ("1y", "365d"), ("1000ms", "1s")) if value == "TIME" else ():
                one, other = (shell.run(f"{verb} {BEFORE_TIMES.get(verb, '')} {flag} {time}", 9) for time in same)
                expect((verb, flag, one.returncode, one.stderr), (verb, flag, other.returncode, other.stderr))
    check(count >= 35, count)
    shell.output("service add job --lease 1m -- true")
    check(b"60000" in shell.nodes.call(1, "SERVICE", "LIST")[0] or 60000 in shell.nodes.call(1, "SERVICE", "LIST")[0], "the lease")
    shell.output("device add meter every 5m")
    expect(json.loads(shell.output("device show meter --json"))["every"], 300)
    for line in "device list not seen 1h", "device invite 1 2h", "device rollout add new '{{\"v\":2}}' timeout 10m id meter":
        shell.output(line)
    shell.output("connector add far notify --to http://{dead} --period 5m")
    check("--period 300" in shell.output("site export"), "release 0.4.0 could not read the definition")
    expect(shell.output("series export t{{room=hall}} --from 100y"), shell.output("series export t{{room=hall}}"))


def both_spellings(shell):
    key, selector = "'u{{a=x\\,y,b=2}}'", """'u{{b="2", a="x,y"}}'"""
    shell.output(f"series import {selector} in.csv")
    expect(shell.output("series list 'u*'"), "u{a=x\\,y,b=2}\n")
    for line in "series list", "series export", "series plot", "series query --to 1710408600000":
        outputs = [shell.output(f"{line} {series}") for series in (key, selector)]
        check(outputs[0] == outputs[1] and (outputs[0] or line == "series list"), (line, outputs))
    for series in "'u{{b=2}} > 1'", """'u{{b="2"}} > 1'""":  # the second finds the same rule there
        shell.output(f"rule add high {series}")
    Path(shell.nodes.path("site")).write_text("skein rule add high 'u{b=2} > 1'\n")
    expect([one for one in json.loads(shell.output("site apply site --dry-run --json")) if one["change"] in ("add", "change")], [])
    # A key that really has quotes, or another order, is found as it is.
    for odd, given in ('v{a="1"}', """'v{{a="1"}}'"""), ("v{b=1,a=2}", """'v{{b="1",a="2"}}'"""):
        shell.nodes.call(1, "TS.ADD", odd, 1, 1)
        expect(json.loads(shell.output(f"series export {given} --json"))["key"], odd)
    # Each column goes on with the series that it has.
    columns = {'air_old{r="1"}': 2, 'air_both{r="1"}': 1, "air_both{r=1}": 2}
    shell.nodes.pipeline(1, [("TS.ADD", column, 1, 1) for column in columns])
    Path(shell.nodes.path("wide.csv")).write_text("time,old,both,new\n2024-03-14T09:30:00Z,1,2,3\n")
    for flags in "--dry-run --addr {dead}", "":
        shell.output("""series import 'air{{r="1"}}' wide.csv """ + flags)
    expect({one.decode(): len(shell.nodes.call(1, "TS.RANGE", one, "-", "+")) for one in shell.nodes.call(1, "KEYS", "air_*")}, columns | {"air_new{r=1}": 1})
    # The README's selector lacks the label that the site's link adds.
    short, whole = """'w{{device="f"}}'""", """'w{{topic="state",device="f"}}'"""
    shell.output(f"series import {whole} in.csv")
    shell.output("rule add warm 'w > 1'")
    for line in "series list %s", "series export %s", "series plot %s", "alarm shelve warm %s 1h":
        expect(shell.output(line % short), shell.output(line % whole))
    check("changed 1 " in shell.output(f"series set {short} --unit C"), "the series is described")
    shell.output(f"series retire {short}")
    expect([shell.run(f"series delete {series} --from 0 --to 1").returncode for series in (short, whole)], [0, 0])
    shell.output("series import 'w{{device=f,topic=top}}' in.csv")
    for done in shell.run(f"series plot {short}"), shell.run(f"series delete {short} --from 0 --to 1"):
        check(done.returncode == 1 and "2 series have these labels" in done.stderr, done)


def spellings_of_alarms(shell):
    shell.output("series import 'z{{device=f,topic=state}}' in.csv")
    rules = ("plain", "'z > 2'", """'z{{device="f"}}'"""), ("twice", "'z * 2 > 4' --every 1s", "'{{topic=state,device=f}}'")
    for rule, condition, series in rules:
        shell.output(f"rule add {rule} {condition}")
        shell.output(f"alarm quiet {rule} {series} 1h")
    shell.nodes.call(1, "TS.ADD", "z{device=f,topic=state}", "*", 3)
    for rule, _, series in rules:
        alarms = wait_for("the alarm", lambda rule=rule: json.loads(shell.output(f"alarm list --rule {rule} --json")))
        expect([alarm["state"] for alarm in alarms], ["shelved"])
        check(json.loads(shell.output(f"alarm history {series} --rule {rule} --json")), f"{series} has no events")
        shell.output(f"alarm quiet {rule} {series} off")


def as_released(shell):
    for line, code in (("series query absent --json", 1), ("rule add x 't > 1' --for z", 1), ("rule add x 't > 1' --for 5", 64),
                       ("alarm shelve warm t z", 1)):
        expect((line, shell.run(line).returncode), (line, code))
    shell.nodes.call(1, "ACL", "SETUSER", "reader", "on", ">secret", "~*", "+ts.range")
    shell.output("""series export 'v{{a="1"}}' --user reader --pass secret""")
    shell.nodes.call(1, "ACL", "SETUSER", "reader", "&*", "+@all", "-device")
    shell.output("site export --user reader --pass secret")
    shell.output("device adopt homie")
    check("- skein device adopt" not in shell.output("site apply site --prune --dry-run"), "a file of release 0.4.0 turns discovery off")
    check("adopt" not in shell.output("site apply site --prune --dry-run --json"), "a script sees a difference that 0.4.0 did not show")


def held_in_plot(shell):
    shell.nodes.call(1, "TS.ADD", "door", 1710408600000, 1, "TYPE", "state")
    drawn = shell.output("series plot door --from 2024-04-01 --to 2024-04-02")
    check("2024-04-01T" in drawn and "2024-04-02T" in drawn, drawn)
    shell.nodes.call(1, "TS.ALTER", "door", "HOLD", "1h")
    check("no number to draw" in shell.run("series plot door --from 2024-04-01").stderr, "its hold has ended")


def advice(shell):
    shell.output("device add pump")
    for line in "space show absent", "space add s prefix s: protocol raft", "space remove default", "device add pump", "device set pump colour red":
        done = shell.run(line)
        check(done.returncode == 1 and "\nWith skein, that is: skein " in done.stderr, (line, done.stderr))
        check(not RAW_ADVICE.search(done.stderr.splitlines()[-1]), (line, done.stderr))
    check("With skein" not in shell.run("call SPACE INFO absent").stderr, "a raw command gets the raw advice")


def one_way(shell):
    with Terminal() as tty:
        done = subprocess.run(shell.words("backup list --addr {dead}"), cwd=shell.nodes.folder, stdin=tty.fd, stdout=tty.fd, stderr=tty.fd, timeout=120)
    check(done.returncode == 64 and tty.shown, done)
    for name in "list", "./list":
        done = shell.run(f"backup {name}")
        expect((done.returncode, "lists none" in done.stderr), (0, name == "list"))
        os.remove(shell.nodes.path("list"))
    overview = shell.output("help")
    for verb in "bridge", "float":
        check(f"skein {verb} " not in overview and "skein connector add" in shell.output(f"help {verb}"), verb)
    for verb, older in ("space", "create info drop"), ("service", "register explain"), ("device", "find get del"):
        check(not set(older.split()) & set(re.findall(r"\w+", shell.output(f"help {verb}").splitlines()[0])), verb)
    for line in ("space create o prefix o: protocol raft", "space info o", "space drop o", "service explain job", "device find", "device get pump",
                 "device del pump"):
        shell.output(line)


def main():
    with Nodes(0) as nodes:
        nodes.start(1, "--mqtt-port", nodes.port(8), "--http-port", "off", "--password-rounds", 1000, "--request-timeout", "20s")
        nodes.call(1, "DEL", "ready")
        Path(nodes.path("in.csv")).write_text("time,t\n2024-03-14T09:30:00Z,1.5\n")
        Path(nodes.path("map.csv")).write_text("name,table,address,type\nvoltage,input,0,f32\n")
        shell = Shell(nodes)
        verbs = re.findall(r"^  skein (?!help)([a-z]+) ", shell.output("help --all"), re.M)
        json_everywhere(shell, verbs)
        json_values(shell)
        times_everywhere(shell, verbs)
        both_spellings(shell)
        spellings_of_alarms(shell)
        as_released(shell)
        held_in_plot(shell)
        advice(shell)
        one_way(shell)


run(main)
