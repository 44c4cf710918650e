# all: waits for scrubs and for a join
"""One period that no machine can read is named, and stops no backup, uplink or join."""
import collections
import contextlib
import os
import re

from harness import RespError, check, expect, run, wait_for
from history_files import BATCH, batch, files, snapshot, sums
from nodes import Nodes, fields, skein


def fill(site, key, batches):
    site.call(1, "TS.CREATE", key)
    commands, totals = zip(*(batch(key, number) for number in range(batches)))
    site.pipeline(1, list(commands))
    return dict(enumerate(totals))


def spoil_ends(site):
    for path in files(site, 1):
        with open(path, "r+b") as file:
            file.seek(-8, os.SEEK_END)
            file.write(bytes(8))


def damage(site, number):
    site.call(number, "DBSIZE")
    return re.findall(r"a in default: raw samples from \S+ to \S+", skein("series", "damage", "--addr", site.address(number), code=1))


def the_rest_is_sent(client):
    """Returns how many samples of the damaged series that were."""
    sent = collections.Counter()

    def drain():
        with contextlib.suppress(RespError):  # until the node has given up looking for the period
            while reply := client.call("UPLINK", "NEXT", "up", "COUNT", 1000):
                sent.update({record[0]: len(record[2]) for record in fields(reply)["records"]})
                client.call("UPLINK", "ACK", "up", fields(reply)["cursor"])
            return True
    wait_for("nothing waits", drain, 60, 0.2)
    expect((sent[b"b"], sent[b"a"] + fields(client.call("UPLINK", "INFO", "up"))["lost"]), (32 * BATCH, 30 * BATCH))
    return sent[b"a"]


def the_rest_is_saved(site, lost, wanted):
    words = "backup", site.path("backup"), "--addr", site.address(1)
    check("--partial" in skein(*words, code=1), "no way on is named")
    check("lacks history" in skein(*words, "--partial"), "the loss is not named")
    skein("restore", site.path("backup"), "--dir", site.path(3), "--rehearse")
    site.start(3)
    expect((damage(site, 3), sums(site, 3, "b")), (lost, wanted))
    skein("series", "damage", "--give-up", "--addr", site.address(3))
    rest = sums(site, 3, "a")
    site.end(3)
    return rest


def a_machine_joins(site, lost, wanted):
    site.start(2, "--join", site.address(1), "--token", skein("member", "token", "--addr", site.address(1)).strip())
    wait_for("it votes", lambda: len(re.findall("voter +active", skein("member", "list", "--addr", site.address(1)))) == 2, 120, 0.3)
    expect((damage(site, 2), sums(site, 2, "b")), (lost, wanted))


def a_write_there_stops_nothing(site):
    """It fails on both machines, so neither can catch up from the other."""
    period = fields(site.call(1, "NODE", "DAMAGE")[0])
    for number in 1, 2:
        with site.client(number, 60) as client, contextlib.suppress(RespError):
            client.call("TS.ADD", "a", period["from"] + 1, 5, "ON_DUPLICATE", "LAST")
        expect(site.call(number, "SET", "after", number), "OK")
    check("the write stands" in site.log(1) + site.log(2), "it has met no damage")
    expect(site.scrub(2)["different"], 0)


def main():
    with Nodes(1, ["--history-memory-max", "16kb"]) as site:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")
        site.call(1, "UPLINK", "CREATE", "up", "SERIES")
        fill(site, "a", 30)
        wait_for("it has files", lambda: files(site, 1))
        snapshot(site, 1)
        site.end(1)
        spoil_ends(site)
        check("some history of default cannot be read" in skein("recover", "--dir", site.path(1), "--force"), "the recovery does not warn")
        site.start(1)
        lost = damage(site, 1)
        check(lost, "no period is named")
        wanted = fill(site, "b", 32)
        with site.client(1, 60) as client:
            sent = the_rest_is_sent(client)
        rest = the_rest_is_saved(site, lost, wanted)
        a_machine_joins(site, lost, wanted)
        a_write_there_stops_nothing(site)
        skein("series", "damage", "--give-up", "--addr", site.address(1))
        expect([sums(site, number, "a") for number in (1, 2)], [rest, rest])
        expect(len(site.call(1, "TS.RANGE", "a", "-", "+")), sent)


run(main)
