# all: starts three nodes, and one from a backup
"""Series on three nodes: over spaces, with rights, in transactions, while cut off, and through exports and backups.

test/unit/series.c compares their samples with a model.
"""
import subprocess

from harness import RespError, check, expect, run, wait_for
from nodejs import node_folder
from nodes import Nodes, skein

KEYS = ("home", "r:hall", "r:hall:max", "c:attic")


def error_of(client, *commands):
    reply = client.pipeline(commands)[-1]
    check(isinstance(reply, RespError), f"{commands}: {reply}")
    return str(reply)


def contents(site, number):
    def content(key):
        info = dict(zip(*[iter(site.call(number, "TS.INFO", key))] * 2))
        return [info[name] for name in ("labels", "rules", "sourceKey", "retentionTime")], site.call(number, "TS.RANGE", key, "-", "+")
    return {key: content(key) for key in KEYS}


def fill(site):
    site.pipeline(1, [("TS.ADD", key, 0, 1, "ON_DUPLICATE", "MAX", "LABELS", "kind", "temp", "room", key) for key in KEYS if "max" not in key])
    with site.client(1, 60) as client:
        client.call("TS.CREATE", "r:hall:max", "RETENTION", 10**9)
        client.call("TS.CREATERULE", "r:hall", "r:hall:max", "AGGREGATION", "max", 1000)
        for key in ("home", "r:hall", "c:attic"):  # so many run in slices
            expect(client.call("TS.MADD", *(word for i in range(1, 6000) for word in (key, i * 10, i % 97 / 10)))[-1], 59990)
    wait_for("node 2 has merged", lambda: site.call(2, "TS.MGET", "FILTER", "room=c:attic") == [[b"c:attic", [], [59990, "8.2"]]], 60)


def filters_cover_all_spaces(site):
    with site.client(2, 60) as client:
        expect(client.call("TS.QUERYINDEX", "kind=temp"), [b"c:attic", b"home", b"r:hall"])
        expect(contents(site, 2)["r:hall"][0][1], [[b"r:hall:max", 1000, "MAX", 0]])
        for stray in ((), (0,)):  # as Grafana's data source asks
            expect(client.call("TS.MRANGE", 10, 10, *stray, "WITHLABELS", "FILTER", "room=home"),
                   [[b"home", [[b"kind", b"temp"], [b"room", b"home"]], [[10, "0.1"]]]])
        expect(client.call("TS.MRANGE", "-", "+", "AGGREGATION", "count", 10**6, "FILTER", "kind=temp", "GROUPBY", "kind", "REDUCE", "sum"),
               [[b"kind=temp", [], [[0, "18000"]]]])
        check("SELECT" in error_of(client, ("MULTI",), ("TS.QUERYINDEX", "kind=temp"), ("EXEC",)), "a transaction reads one space")
        check("series" in error_of(client, ("TS.ADD", "p:t", 1, 1)), "paxos takes no series")
        check("series" in error_of(client, ("RESTORE", "p:t", 0, client.call("DUMP", "r:hall:max"))), "nor by RESTORE")
        client.call("SELECT", 21)
        expect(client.pipeline([("TS.QUERYINDEX", "kind=temp"), ("MULTI",), ("TS.QUERYINDEX", "kind=temp"), ("EXEC",)]),
               [[b"hall"], "OK", "QUEUED", [[b"hall"]]])


def rights_hold_for_each_series(site):
    site.call(1, "ACL", "SETUSER", "hall", "on", ">secret", "~r:h*", "+@timeseries", "+@transaction", "+select", "+eval")
    with site.client(1, 60) as client:
        client.call("AUTH", "hall", "secret")
        expect(client.call("TS.QUERYINDEX", "kind=temp"), [b"r:hall"])
        expect(client.call("TS.MGET", "FILTER", "room=r:hall"), [[b"r:hall", [], [59990, "8.2"]]])
        check(error_of(client, ("TS.MRANGE", "-", "+", "FILTER", "kind=temp")).startswith("NOPERM"), "others' series")
        check("No permissions" in error_of(client, ("EVAL", "return redis.call('TS.MGET', 'FILTER', 'kind=temp')", 0)), "by a script")
        check(error_of(client, ("MULTI",), ("TS.MGET", "FILTER", "kind=temp")).startswith("NOPERM"), "by a transaction")


def a_transaction_across_spaces_downsamples(site):
    with site.client(3, 60) as client, site.client(3, 60) as listener:
        client.call("CONFIG", "SET", "notify-keyspace-events", "Ed")
        listener.call("PSUBSCRIBE", "__keyevent@0__*")
        expect(client.pipeline([("MULTI",), ("TS.ADD", "r:hall", 5, 50), ("TS.ADD", "home", 5, 50), ("EXEC",)])[-1], [5, 5])
        expect(client.call("TS.RANGE", "r:hall:max", 0, 0), [[0, "50"]])
        expect(client.call("TS.ADD", "r:hall:max", 10**6, 1), 10**6)  # its lock is gone
        events = {(b"ts.add", b"home"), (b"ts.add:dest", b"r:hall:max")}
        while events:
            _, _, channel, key = listener.read()
            events.discard((channel.split(b":", 1)[1], key))


def a_huge_range_is_bounded():
    with Nodes(1, ("--request-timeout", "120s")) as site:
        site.pipeline(1, [("TS.ADD", "wide", 0, 1), ("TS.ADD", "wide", 10**15, 1)])
        huge = ("TS.RANGE", "wide", "-", "+", "AGGREGATION", "avg", 1, "EMPTY")
        with site.client(1, 120) as client:
            said = error_of(client, ("MULTI",), ("SET", "half", 1), huge, ("EXEC",))
        check(said.startswith("EXECABORT"), said)
        expect(site.call(1, "EXISTS", "half"), 0)


def primary_spaces_hold_series(site):
    site.create_space("y", "primary", "OPTION", "nodes", "1,2,3")
    site.pipeline(1, [("TS.ADD", "y:t", at, at / 10, "ON_DUPLICATE", "LAST") for at in range(600, 0, -1)])
    for number in 1, 2, 3:
        expect(site.call(number, "TS.RANGE", "y:t", "-", "+", "AGGREGATION", "count", 1000), [[0, "600"]])


def a_lone_gateway_writes(site):
    site.end(1)
    site.end(2)
    site.pipeline(3, [("TS.ADD", "c:attic", 10**5 + i, i) for i in range(100)])
    with site.client(3, 60) as client:
        client.call("READMODE", "local")
        expect(client.call("TS.MGET", "FILTER", "room=c:attic"), [[b"c:attic", [], [10**5 + 99, "99"]]])
    site.start(1)
    site.start(2)
    wait_for("node 1 has all", lambda: contents(site, 1) == contents(site, 3), 60, 0.2)


def exports_and_backups_hold_series(site):
    before, file = contents(site, 1), site.path("all.rdb")
    skein("export", file, "--addr", site.address(1))
    skein("backup", site.path("backup"), "--addr", site.address(1))
    site.pipeline(1, [("DEL", key) for key in KEYS])
    skein("import", file, "--addr", site.address(1))
    expect(contents(site, 1), before)
    skein("restore", site.path("backup"), "--dir", site.path(4))
    site.start(4)
    expect(contents(site, 4), before)


def main():
    folder = node_folder("node")
    with Nodes(3) as site:
        site.create_space("r", "raft", "NUMBER", 21)
        site.create_space("c", "crdt")
        site.create_space("p", "paxos")
        fill(site)
        filters_cover_all_spaces(site)
        rights_hold_for_each_series(site)
        a_transaction_across_spaces_downsamples(site)
        subprocess.run(["node", "series.js", str(site.port(2))], cwd=folder, check=True, timeout=120)
        primary_spaces_hold_series(site)
        a_lone_gateway_writes(site)
        exports_and_backups_hold_series(site)
    a_huge_range_is_bounded()


run(main)
