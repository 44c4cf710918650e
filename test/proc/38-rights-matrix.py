# all: sends every command as forty users over six transports
"""A01: every command x every kind of right x every transport.

The commands come from COMMAND, so a new one is covered at once. Each is really sent, with made-up arguments, and must be refused
for its rights exactly if the model here says so. Categories and key flags are compared with those of a real Redis.
"""
import base64
import collections
import http.client

from harness import Resp, RespError, check, expect, figure, run
from nodes import fields
from redis_server import RedisServer
from secure import Site, TlsResp, context

Command = collections.namedtuple("Command", "name words flags categories uses")
CHANNELS = {"publish", "spublish", "subscribe", "psubscribe", "ssubscribe"}
# These change the connection. In this order each still gets one reply.
LAST = ["watch", "subscribe", "psubscribe", "ssubscribe", "multi", "monitor", "reset", "quit"]
NOT_QUEUED = {"multi", "exec", "discard", "quit", "reset"}
# Sent alone, these check key and space of each series that they find (series-commands.py). Else they need the right to all keys.
FINDERS = {"ts.mget", "ts.mrange", "ts.mrevrange", "ts.queryindex", "ts.query", "ts.querylist"}
# These need the right to all names that begin with their argument.
LISTERS = {"rule|list", "uplink|list", "alarm|list", "alarm|silences", "ts.downsample|list", "ts.downsample|set", "ts.downsample|drop", "ts.describe|list",
           "ts.describe|set", "ts.downsample|test"}
# These need the rights to the topics that they name, or to all.
TOPIC_COMMANDS = {"mqtt|get", "mqtt|publish", "mqtt|topics", "mqtt|link", "mqtt|unlink", "mqtt|linkinfo", "device|find",
                  "device|rollout", "device|rollouts", "device|orders", "device|release", "device|entity", "device|entities", "device|wish",
                  "device|replace", "device|withdrawn"}
DEVICE_LISTERS = {"device|find", "device|rollouts", "device|orders", "device|entities", "device|withdrawn"}  # of those, these need only to read all devices
# Where the arguments decide, or where we ask for more than the flags say.
USES = {"set": [{"W"}], "bitfield": [{"R"}], "xclaim": [{"R", "W"}], "xautoclaim": [{"R", "W"}]}
# Redis has more specs for options and shard channels, lets PFCOUNT write its cache, and takes XREADGROUP for a read.
OTHER_KEY_SPECS = {"georadius", "georadiusbymember", "sort", "sort_ro", "spublish", "ssubscribe", "sunsubscribe", "pfcount", "xreadgroup"}
WORDS = {"rule|create": "rule create key STREAM key",
         "uplink|create": "uplink create key STREAM key", "mqtt|unlink": "mqtt unlink x CHANNELS",
         "receiver|set": "receiver set key STREAM key x x",
         "xread": "xread STREAMS key x", "xreadgroup": "xreadgroup GROUP x x STREAMS key x", "hello": "hello 9",
         "command|info": "command info x", "command|docs": "command docs x", "node|transfer": "node transfer x x x x",
         "publish": "publish y x", "spublish": "spublish y x"}  # a late message on x would pass for a subscriber's next reply


def texts(items):
    return {item.decode() if isinstance(item, bytes) else item for item in items}


def command_of(row):
    """With the fewest arguments that still name a key for each key spec."""
    name = row[0].decode()
    words, uses = name.split("|"), []
    words += ["x"] * (abs(row[1]) - len(words))
    for spec in map(fields, row[8]):
        begin, find, flags = fields(fields(spec["begin_search"])["spec"]), fields(spec["find_keys"]), texts(spec["flags"])
        if "index" in begin:
            at = begin["index"]
            if find["type"] == b"keynum":
                words[at], at = "1", at + 1
            count = 1 + max(0, fields(find["spec"]).get("lastkey", 0))
            words[at:at + count] = ["key"] * count
        elif begin.get("keyword") == b"STORE":
            words += ["STORE", "key"]
        uses.append(({"R"} if "access" in flags else set()) | (set() if "RO" in flags else {"W"}))
    return Command(name, WORDS[name].split() if name in WORDS else words, texts(row[2]), texts(row[6]), USES.get(name, uses))


def commands_of(client):
    rows = [one for row in client.call("COMMAND") for one in (row[9] + [row] * (row[1] == -1) if row[9] else [row])]
    return [command_of(row) for row in rows]


def is_data(command):
    return "stale" not in command.flags


def rights_of(commands, categories):
    """Rules, and which commands they allow."""
    everything = "+@all ~* &*"
    rights = [("~* &*", lambda c: False), (everything, lambda c: True), ("+@all ~k?y &x &y db=0", lambda c: c.name != "flushall"),
              ("+@all ~other &*", lambda c: not c.uses), ("+@all ~* &other", lambda c: c.name not in CHANNELS | {"mqtt|unlink"}),
              ("+@all %R~key &*", lambda c: all(use <= {"R"} for use in c.uses)),
              ("+@all %W~key &*", lambda c: all(use <= {"W"} for use in c.uses)),
              ("(+@all %R~key &*) (+@all %W~key)", lambda c: len(set().union(*c.uses)) < 2),
              (everything + " db=7", lambda c: not c.uses and (not is_data(c) or c.name in CHANNELS)),
              (everything + " topic-deny=x", lambda c: c.name not in TOPIC_COMMANDS - DEVICE_LISTERS),
              (everything + " topic-deny=x topic-deny=$skein/device/other/#", lambda c: c.name not in TOPIC_COMMANDS),
              (everything + " -@dangerous", lambda c: "@dangerous" not in c.categories)]
    rights += [(f"~* &* +@{name}", lambda c, name=name: f"@{name}" in c.categories) for name in categories]
    # By name. For any two commands, one of these users has just one of them.
    for bit in range(len(commands).bit_length()):
        names = {c.name for number, c in enumerate(commands, 1) if number >> bit & 1} - {"command"}
        rights.append(("~* &* " + " ".join(f"+{name}" for name in sorted(names)), lambda c, names=names: c.name in names))
    return rights


def is_denied(reply):
    return isinstance(reply, RespError) and str(reply).startswith(("NOPERM", "NOAUTH", "ERR ACL failure"))


def directly(connect, commands):
    batch = sorted(commands, key=lambda c: LAST.index(c.name) if c.name in LAST else -1)
    with connect() as client:
        return list(zip(batch, client.pipeline([c.words for c in batch])))


def in_multi(connect, commands):
    batch = [c for c in commands if c.name not in NOT_QUEUED]
    with connect() as client:
        return list(zip(batch, client.pipeline([["MULTI"]] + [c.words for c in batch])[1:]))


def in_scripts(connect, commands):
    batch = [c for c in commands if (is_data(c) and "noscript" not in c.flags) or c.name in ("ping", "echo", "time", "info")]
    with connect() as client:
        return list(zip(batch, client.pipeline([["EVAL", "return redis.pcall(unpack(ARGV))", 0, *c.words] for c in batch])))


def over_http(site, tls, user, commands):
    for command in (c for c in commands if c.name in ("node|metrics", "node|report")):
        connection = http.client.HTTPSConnection("127.0.0.1", site.http_port(1), context=tls, timeout=30)
        headers = {"Authorization": "Basic " + base64.b64encode(f"{user}:secret".encode()).decode()} if user else {}
        connection.request("GET", "/" + command.words[1], headers=headers)
        yield command, {200: "OK", 401: RespError("NOAUTH"), 403: RespError("NOPERM")}[connection.getresponse().status]
        connection.close()


def compare_with_redis(commands, folder):
    with RedisServer(folder) as server:
        theirs = {c.name: c for c in commands_of(server.client)}
    theirs["wait"].categories.discard("@blocking")  # added after 7.2, which is the version that we follow
    shared = [c for c in commands if c.name in theirs]
    for ours in shared:
        expect((ours.name, ours.categories - {"@status"}), (ours.name, theirs[ours.name].categories))
        if ours.name not in OTHER_KEY_SPECS:
            expect((ours.name, ours.uses), (ours.name, theirs[ours.name].uses))
    figure("commands whose categories are Redis's", len(shared))


def main():
    cells, wrong = collections.Counter(), []

    def judge(transport, rules, allows, replies):
        for command, reply in replies:
            allowed = "no_auth" in command.flags or allows(command)
            if command.name in FINDERS and rules != "no login":
                allowed = allowed and "~*" in rules if transport in ("MULTI", "script") else allowed or "db=7" in rules
            allowed = allowed and (command.name not in LISTERS or "~*" in rules)
            if command.name == "connector|watch":  # no right gives it: when it runs, it asks for a connector's user
                allowed = transport == "MULTI"
            cells[allowed] += 1
            if allowed == is_denied(reply):
                wrong.append(f"{transport}, {rules[:40]}: {command.words} -> {reply!r:.80}")

    def logged_in(client, user):
        client.call("AUTH", user, "secret")
        return client

    with Site() as site:
        site.start_all("--http-port", site.http_port(1), "--password-rounds", 1000, "--request-timeout", "30s")
        port, tls, admin = site.port(1), context(site.authorities), Resp(site.port(1), 60)
        commands = commands_of(admin)
        compare_with_redis(commands, site.path(""))
        admin.call("ACL", "SETUSER", "default", "off")
        for some in (commands[at:at + 100] for at in range(0, len(commands), 100)):  # before a login, a connection is sent at most 16 KiB
            judge("plain", "no login", lambda c: False, directly(lambda: Resp(port, 60), some))
            judge("TLS", "no login", lambda c: False, directly(lambda: TlsResp(port, tls), some))
        judge("HTTPS", "no login", lambda c: False, over_http(site, tls, None, commands))
        certified = context(site.authorities, site.user("tried"))
        rights = rights_of(commands, sorted(texts(admin.call("ACL", "CAT"))))
        for rules, allows in rights:
            def plain():
                return logged_in(Resp(port, 60), "tried")
            admin.call("ACL", "SETUSER", "tried", "reset", "on", ">secret", "alltopics", *rules.split())
            judge("plain", rules, allows, directly(plain, commands))
            judge("TLS", rules, allows, directly(lambda: logged_in(TlsResp(port, tls), "tried"), commands))
            judge("certificate", rules, allows, directly(lambda: TlsResp(port, certified), commands))
            judge("HTTPS", rules, allows, over_http(site, tls, "tried", commands))
            admin.call("ACL", "SETUSER", "tried", "(+multi +eval)")
            judge("MULTI", rules, allows, in_multi(plain, commands))
            judge("script", rules, allows, in_scripts(plain, commands))
        admin.close()
    check(not wrong, f"{len(wrong)} cells are wrong:\n" + "\n".join(wrong[:30]))
    figure("matrix", f"{len(commands)} commands, {len(rights) + 1} rights, 6 transports: {cells[True]} allowed, {cells[False]} refused")


run(main)
