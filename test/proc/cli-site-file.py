"""skein site: the export of one site makes an empty one the same; files as people write them; nothing goes without --prune."""
import json
import re
import subprocess
from pathlib import Path

from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes

FIRST = r"""
skein space alter default option memory-max 64mb history-max 1gb lookback 90m
skein space add gw prefix gw: protocol primary number 20 option nodes 1 memory-max 8mb
skein space add notes prefix notes/ protocol crdt durability group ms 50 option counter g
skein space add hot prefix hot: protocol cache option replicas 1
skein call FUNCTION LOAD $'#!lua name=tools\nredis.register_function(\'note\', function() return 1 end)'
skein call --space gw FUNCTION LOAD $'#!lua name=tools\nredis.register_function("note", function() return 2 end)'
skein link add tele/+/SENSOR series tasmota retention 30d time Time gather 2s zone +02:00 field '+sensor.*' field x as y \
    skip '*.Id' tag m model sorted labels device
skein link add 'meter/#' stream gw:log maxlen 1000
skein link add 'meter/#' channels
skein link add 'devices/+/#' series '' leaf sorted labels device topic
skein series downsample 'air*' raw 30d keep avg,min,max 1h 10y keep last 1d forever
skein series downsample 'gw:*' filter kind=temp 'room!=a b' keep avg 5m 1y
skein rule add warm 'temperature{device="freezer"} > -15' --for 5m --clear -17 --severity critical --say "It's {value} °C"
skein rule add gw:band 't < 2 or t > 8' --remind 0 --clear 3,7 --publish alarms/t
skein rule add query 'a - b > 3'
skein rule add slow 'a > 3' --every 10s
skein rule add quiet a --silent 10m --still 1h
skein rule add equal 'door == 1'
skein rule add jump 'a > 3' --change 10m
skein rule add lost --for 0 --lost --kind pump
skein call RULE CREATE gw:mean SERIES FILTER kind=t WINDOW 60000 AGGREGATION avg EVERY 30000 LATE 5 ABOVE 30 CLEAR 28 TO gw:events MAXLEN 50 \
    KEYS 'a*' DESIRE fan '{"on":true}' '{"on":false}'
skein call RULE CREATE gw:each STREAM gw:log CALL note
skein call RULE CREATE band SERIES FILTER kind=t OUTSIDE 1 9 CLEAR 2 8 CALL note
skein call RULE CREATE mixed WHEN temperature BELOW 4 FOR 1m
skein call RULE CREATE outside EXTERNAL SEVERITY info
skein connector add phone notify --to http://127.0.0.1:PORT
skein connector add cloud uplink --to redis://127.0.0.1:PORT --stream gw:log --trim
skein rule remove health
skein board add 'Küche 1' reading 't{room=a}' query 'sum(power{place="b"})'
skein board add Export query export
skein user add anna --admin
skein user add grafana --viewer
skein user add heating '~heating:*' +@read -@dangerous -keys '(+set ~x*)' 'topic=home/%u/#' '>a-secret-of-heating'
skein user add by-certificate --no-password off
""".replace("\\\n    ", "")


class Site:
    def __init__(self, nodes):
        self.nodes, self.login = nodes, ()
        nodes.call(1, "SET", "ready", 1)

    def skein(self, *words, code=0):
        done = subprocess.run([SKEIN, *words, "--addr", self.nodes.address(1), *self.login], capture_output=True, text=True, timeout=120)
        check(done.returncode == code, f"skein {words} ended with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stderr if code else done.stdout

    def shell(self, text):
        script = f'set -e; skein() {{ until {SKEIN} "$@" --addr {self.nodes.address(1)}; do [ $? = 75 ] || exit 1; done; }}\n{text}'
        done = subprocess.run(["bash", "-c", script], capture_output=True, text=True, timeout=120)
        check(done.returncode == 0, done.stdout + done.stderr)

    def apply(self, text, *flags, code=0):
        path = Path(self.nodes.path("site.txt"))
        path.write_bytes(text if isinstance(text, bytes) else text.encode())
        return self.skein("site", "apply", str(path), *flags, code=code)

    def changes(self, text, *flags):
        return [(one["change"], one["kind"], one["name"]) for one in json.loads(self.apply(text, "--json", *flags)) if one["change"] != "keep"]

    def export(self):
        return self.skein("site", "export")

    def definitions(self):
        """As the node has them, so that an export which forgets something does not pass."""
        ask = lambda *words: json.loads(self.skein("call", "--json", *words))
        rules = [{**rule, "unknown": 0, "alarms": 0, "events": 0} for rule in ask("RULE", "LIST") + ask("RULE", "LIST", "gw:")]  # these grow with its age
        return [sorted(rules, key=str), sorted(ask("MQTT", "LINKS"), key=str),
                ask("TS.DOWNSAMPLE", "LIST"), ask("TS.DOWNSAMPLE", "LIST", "gw:"), [re.sub(r" #\S+", " #", user) for user in ask("ACL", "LIST")]]


def copy(first, second):
    first.shell(FIRST.replace("PORT", str(first.nodes.port(9))))
    text, empty = first.export(), second.export()
    check(not re.search("secret-of|pbkdf2|connector:", text), text)
    for line in FIRST.splitlines():
        check(not line.startswith(("skein link", "skein series", "skein board add '", "skein rule add gw", "skein rule add lost")) or line in text,
              f"{line} is not in {text}")
    check("would be made" in second.apply(text, "--dry-run", "--prune"), "no summary")
    expect(second.export(), empty)
    said = second.apply(text, "--prune")
    expect(second.export(), text)
    expect(second.definitions(), first.definitions())
    expect(second.apply(text, "--prune"), "Nothing to change.\n")
    return text, re.search(r"the password of anna, shown only now: (\w+)", said)[1]


def edits(site, text):
    changed = text
    for old, new in ("> -15", "> -12"), ("WINDOW 60000", "WINDOW 90000"), ("memory-max 8mb", "memory-max 9mb"), ("maxlen 1000", "maxlen 7"), \
            ("raw 30d", "raw 60d"), ("return 2", "return 3"), (" -keys", " -flushall"), ("--to http:", "--to https:"), \
            ("Export query export", "-- Export query -power"):
        check(old in changed, old)
        changed = changed.replace(old, new)
    expect(len(site.changes(changed)), 9)
    expect(site.export(), changed)
    expect(site.skein("call", "ACL", "WHOAMI"), "default\n")
    site.skein("call", "AUTH", "heating", "a-secret-of-heating")  # its password has stayed


def as_people_save_it(site):
    text = ("# ours\r\n\r\n  skein\u00a0link add ‘yard/+’ SERIES yard \\ \r\n\tRETENTION 48h # two days\r\n"
            "skein rule add --for=300s frost \"yard < 0\" --remind 4h\r\nskein space create gw option memory-max 9216KB\r\nskein user add guest --viewer")
    expect(site.changes(text.encode("utf-16")), [("add", "link", "yard/+ series yard"), ("add", "rule", "frost"), ("add", "user", "guest")])
    expect(site.changes(text.encode("utf-8-sig")), [])
    before = site.export()
    good = "skein link add new channels\n"
    for bad, why in (("skein put k v", "only these lines"), ("rm x", "begins with skein"), ("skein rule add a b > 3", "single quotes"),
                     ("skein rule add a 'b", "not closed"), (good, "the same thing"), ("skein rule add a b --fro 1m", "did you mean --for"),
                     ("skein user add a --addr 127.0.0.1:1", "addresses"), ("skein space add gw prefix other: protocol raft", "never change"),
                     ("skein connector add chat notify --to 'http://127.0.0.1/***'", "secret")):
        said = site.apply(good + bad, "--prune", code=1)
        check("line 2" in said and why in said, said)
    check("no settings" in site.apply("# nothing\n", "--prune", code=1), "an empty file")
    for typo in "skein rule add frost 'yard <'", "skein call RULE CREATE frost SERIES FILTER a=b ABOVE much":
        check("line 1" in site.apply(typo, "--prune", code=1), typo)
    expect(site.export(), before)


def cut_short(site):
    """An export shows whether it is whole. Of other files only a missing line break can tell."""
    def said(text):
        done = subprocess.run([SKEIN, "site", "apply", "-", "--dry-run", "--addr", site.nodes.address(1)], input=text, capture_output=True,
                              text=True, timeout=120)
        expect(done.returncode, 0)
        return done.stderr

    text = site.export()
    for last in "ABOVE 3", "--remind 0", "--clear 3,7 --publish alarms/t\n", "\n# e":
        check("cut short" in site.apply(text[:text.index(last) + len(last)], "--prune", code=1), last)
    check("cut short" in site.apply("# Our site\n" + text[text.index("\n"):-30], code=1), "with another title")
    part = text[:text.index("skein user")]
    check("cut short" in said(part), "whole lines are applied without a warning")
    for cut in part + "skein link add new stream log \\\n", text.rstrip() + "skein link add new channels\n":
        check("cut short" in site.apply(cut, code=1), cut)
    expect(site.export(), text)
    for whole in text.rstrip(), text.replace("\n", " \r\n  "), text + "skein link add new channels\n", "skein link add new channels # a remark":
        check("cut" not in said(whole), whole)
    of_0_5_0 = "# The settings of a Skein site, without secrets. To make a site like this: skein site apply FILE\n\n"
    for start in "", of_0_5_0, text:
        check("if the file was cut there" in said(start + "skein link add new stream log maxlen 10"), start)


def the_last_of_a_kind(site):
    """Only a file that could have had such lines removes the last of them."""
    bare = site.export()
    unmarked = bare.replace("# format 2\n", "")
    site.apply("skein alarm quiet warm '*' 02:00-03:00 --tz UTC\nskein device adopt homie\nskein service add job -- true\n")
    full = site.export()
    for text, flags in (bare, ()), (unmarked, ()), (unmarked, ("--prune",)):
        said = site.apply(text, *flags)
        expect(re.findall(r"^\? skein (\w+)", said, re.M), ["service", "alarm", "device"])
        expect("# format 2" in said, text == unmarked)
        expect(site.export(), full)
    expect(json.loads(site.apply(unmarked, "--prune", "--json")), [])
    check("alarm quiet" not in site.apply(re.sub("skein rule add warm .*", "", unmarked), "--prune", "--dry-run"), "it goes with its rule")
    expect([kind for _, kind, _ in site.changes(bare.replace("\n", "\r\n").encode("utf-16"), "--prune")], ["service", "quiet", "discovery"])
    expect(site.export(), bare)
    site.skein("user", "add", "narrow", ">pw", "~*", "&*", "+@all", "-service")
    check("# format" not in site.skein("site", "export", "--user", "narrow", "--pass", "pw"), "an export without services would prune them")
    site.skein("user", "remove", "narrow")


def devices_keep_their_users(site):
    before = site.export()
    site.skein("device", "add", "plug", "--profile", "tasmota")
    site.shell("skein device add gone --profile shelly; skein device remove gone; skein device invite 1 600 user profile:shelly")
    expect(site.changes(before, "--prune"), [])
    expect(re.findall(r"^\? skein user add (\S+)", site.apply(before, "--prune"), re.M), ["profile:tasmota", "profile:shelly"])
    site.apply("skein user add lender 'topic=a/#'\nskein user add idle\n")
    for number in range(207):  # more than a page
        site.nodes.call(1, "DEVICE", "ADD", f"d{number:03}", *(("USER", "lender") if number > 199 else ()))
    path = Path(site.nodes.path("before.txt"))
    path.write_text(before)
    for flags, left in (["--dry-run"], ["idle", "lender"]), ([], []):  # a login that the file no longer has must end
        done = subprocess.run([SKEIN, "site", "apply", path, "--prune", *flags, "--addr", site.nodes.address(1)],
                              capture_output=True, text=True, timeout=120)
        check(not done.returncode and "- skein user add lender" in done.stdout, done.stdout + done.stderr)
        check(re.search("d200, d201, d202, d203, d204 and 2 more .*lender", done.stderr), f"the devices are not named: {done.stderr}")
        expect(re.findall("user add (lender|idle)", site.export()), left)
    site.skein("user", "add", "profile:own")  # with a password, it is somebody's login
    expect(site.changes(before, "--prune"), [("remove", "user", "profile:own")])
    site.skein("user", "add", "lender")
    for user, named in ("lender", "the devices d200"), ("profile:tasmota", "the device plug"), ("profile:shelly", ""):
        done = subprocess.run([SKEIN, "user", "remove", user, "--addr", site.nodes.address(1)], capture_output=True, text=True, timeout=120)
        check(not done.returncode and named in done.stderr and bool(named) == ("device" in done.stderr), done.stderr)
    expect(site.export(), before)


def pruning(site):
    before, least = site.export(), "skein user add anna --admin\n"
    check("? skein link add" in site.apply(least), "what stays is not shown")
    expect(site.export(), before)
    site.skein("put", "notes/kept", "1")
    check("cannot remove the space notes" in site.apply(least, "--prune", code=1), "a space with keys")
    expect(site.skein("get", "notes/kept"), "1\n")
    expect({line.split()[1] for line in site.export().splitlines() if line.startswith("skein")}, {"space", "user"})


def closing(site, password):
    """The line that ends the login with which it is applied comes last, and nobody prunes their own user."""
    site.apply("skein user add default off --no-password\nskein user add zoe --admin\n")
    site.skein("site", "export", code=77)
    site.login = "--user", "anna", "--pass", password
    kept = "".join(line + "\n" for line in site.export().splitlines() if "anna" not in line and "zoe" not in line)
    expect(site.changes(kept, "--prune"), [("remove", "user", "zoe")])


def what_tenants_have_made(first, second):
    """No line hands a tenant's words the rights of whoever applies the file."""
    def marked():
        return [line for line in first.export().splitlines(True) if "  # with the rights" in line]

    first.nodes.call(1, "NODE", "LEVEL", "RAISE")
    first.nodes.call(1, "ACL", "SETUSER", "boss", "on", ">p", "~*", "&*", "+@all")
    first.nodes.call(1, "ACL", "SETUSER", "ann", "on", ">p", "~ann*", "+@read", "+@write", "+@connection", "+rule|create", "+mqtt|link",
                     "+ts.downsample", "topic=ann/#")
    with first.nodes.client(1, 60) as client:
        client.call("AUTH", "boss", "p")
        client.call("RULE", "CREATE", "boss-high", "WHEN", "power > 900", "TO", "boss-events")
        client.call("RULE", "CREATE", "said", "WHEN", "power > 900", "SEVERITY", "info", "SAY", "a # with the rights of the user ann")
        client.call("AUTH", "ann", "p")
        client.call("RULE", "CREATE", "ann-high", "WHEN", "power > 500", "TO", "ann-events")
        client.call("MQTT", "LINK", "ann/#", "STREAM", "ann-log", "MAXLEN", 5)
        client.call("TS.DOWNSAMPLE", "SET", "ann*", "RAW", "1d")
    text, empty = first.export(), second.export()
    expect(first.apply(text, "--prune"), "Nothing to change.\n")
    for saved, flags in (text, ["--dry-run"]), (text, []), (text.replace("user ann\n", "user ann (ask her)\r\n"), []):
        expect(second.apply(saved, *flags, code=1).count("the user ann has made"), 2)
    expect(first.apply(text.replace("> 500", "> 600"), code=1).count("the user ann has made"), 1)
    expect((first.export(), second.export()), (text, empty))
    unmarked = re.sub("  # with.*", "", text)
    check("boss-high" in second.apply(unmarked), "a line without its comment is not taken over")

    first.nodes.call(1, "ACL", "DELUSER", "ann")
    wait_for("the link and the policy are stopped", lambda: len(marked()) == 3)
    second.apply(empty, "--prune")
    said = second.apply(first.export(), code=1)
    expect(said.count(" has made"), 3)
    check("could not say which user" in said and "the user ?" not in said, said)
    idle = "skein rule add idle 'power > 7'  # with the rights of the user ?\n"  # as the owner's may be after an upgrade
    done = subprocess.run([SKEIN, "site", "apply", "-", "--addr", second.nodes.address(1)], input=idle, capture_output=True, text=True, timeout=120)
    check(not done.returncode and "could not say which user" in done.stderr and "idle" in second.export(), done.stderr)
    done = subprocess.run([SKEIN, "site", "apply", "-", "--addr", first.nodes.address(1)], input=unmarked.replace("> 500", "> 600"),
                          capture_output=True, text=True, timeout=120)
    check(not done.returncode and "no longer has the rights of the user ann" in done.stderr, done.stderr)

    first.nodes.call(1, "ACL", "SETUSER", "default", "-flushall")
    first.skein("call", "RULE", "CREATE", "guest-high", "WHEN", "power > 5", "TO", "guest-events")
    own = next(line for line in marked() if "guest-high" in line).replace("> 5", "> 6")
    check("the user default has made" in second.apply(own, code=1), "a guest is a tenant too")
    expect(first.changes(own), [("change", "rule", "guest-high")])


def main():
    settings = "--password-rounds", 1000
    with Nodes(1, settings) as one, Nodes(1, settings) as other:
        first, second = Site(one), Site(other)
        text, password = copy(first, second)
        edits(first, text)
        as_people_save_it(first)
        cut_short(first)
        the_last_of_a_kind(first)
        devices_keep_their_users(first)
        pruning(first)
        closing(second, password)
    with Nodes(1, settings) as one, Nodes(1, settings) as other:
        what_tenants_have_made(Site(one), Site(other))


run(main)
