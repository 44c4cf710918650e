"""A head office says where its copies differ from a branch's series: after its own restore, and after a deletion at the branch.
It also says where the branch has guessed the time."""
import json
import os
import re
import shutil
import sys
import time
from unittest import mock

from connectors import Machines
from harness import BUILD, ROOT, check, expect, run, wait_for
from nodes import Nodes, fields, skein

sys.path.insert(0, os.path.join(ROOT, "test", "nemesis"))
import control  # noqa: E402

SHIM = os.path.join(BUILD, "nemesis-shim.so")
HOUR, NOW = 3600 * 1000, int(time.time()) * 1000
OLD = NOW - 100 * HOUR
RESTORED, DELETED, GUESSED = "this site was restored", "its site has deleted", "not sure of the time"


def connect(shop: Machines, office: Nodes, name: str) -> None:
    shop.skein("connector", "add", name, "uplink", "--series", "all", "--keys", f"{name}*", "--site", "west", "--to", f"redis://{office.address(1)}")


def drain(shop: Machines, *names: str) -> None:
    wait_for("all is confirmed", lambda: all(fields(shop.call(1, "UPLINK", "INFO", name))["depth"] == 0 for name in names), 90)


def samples(office: Nodes, key: str) -> list[tuple[int, float]]:
    found = office.call(1, "TS.RANGE", f"west/{key}", "-", "+") if office.call(1, "EXISTS", f"west/{key}") else []
    return [(at, float(value)) for at, value in found]


def troubles(office: Nodes, kind: str) -> dict[str, str]:
    rows = json.loads(office.call(1, "NODE", "REPORT"))["nodes"][0]["report"]["health"]["promises"]
    return {row["name"]: row["text"] for row in rows if row["name"].startswith(kind)}


def is_noted(office: Nodes, words: str, key: str, at: int) -> bool:
    """Every way of asking agrees."""
    period = (f"west/{key}", at - 60000, at)
    answers = [office.call(1, "TS.QUERY", query, "AT", at, "NOTES") for query in (key, f"sum(count_over_time({key}[1m]))", f"increase({key}[1m])")]
    answers += [office.call(1, "TS.RANGE", *period, *more, "NOTES") for more in ((), ("AGGREGATION", "sum", 1000))]
    found = {words in str(answer) for answer in answers}
    check(len(found) == 1, answers)
    return found.pop()


def a_deletion_is_told(shop: Machines, office: Nodes) -> None:
    shop.call(1, "TS.CREATE", "d", "LABELS", "__name__", "d")
    shop.pipeline(1, [("TS.ADD", "d", OLD + hour * HOUR, hour) for hour in range(9)])
    connect(shop, office, "d")
    wait_for("they arrive", lambda: len(samples(office, "d")) == 9, 90)
    drain(shop, "d")
    office.call(1, "TS.ADD", "west/d", OLD + 8 * HOUR, 80, "ON_DUPLICATE", "LAST")
    shop.pipeline(1, [("TS.DEL", "d", OLD + HOUR - 5, OLD + HOUR + 5), ("TS.DEL", "d", OLD + 4 * HOUR, OLD + 5 * HOUR)])
    drain(shop, "d")
    expect([hour for hour in range(9) if is_noted(office, DELETED, "d", OLD + hour * HOUR)], [1, 4, 5])
    expect(samples(office, "d")[-1], (OLD + 8 * HOUR, 80))  # That sample has brought the news.
    said = troubles(office, "deleted/")["deleted/default"]
    check("west/d," in said and f"--from {OLD + HOUR} --to {OLD + HOUR} " in said, said)
    shop.call(1, "TS.ADD", "d", OLD + HOUR, 100)
    drain(shop, "d")
    check(not is_noted(office, DELETED, "d", OLD + HOUR), "a reading in its place has not ended the note")
    skein("series", "delete", "west/d", "--from", OLD + 4 * HOUR, "--to", OLD + 4 * HOUR, "--yes", "-p", office.port(1))
    expect([hour for hour in range(9) if is_noted(office, DELETED, "d", OLD + hour * HOUR)], [5])
    skein("series", "set", "west/d", "--deleted", 0, "-p", office.port(1))
    expect((is_noted(office, DELETED, "d", OLD + 5 * HOUR), troubles(office, "deleted/")), (False, {}))
    expect(len(samples(office, "d")), 8)
    shop.skein("connector", "remove", "d")


def restore(office: Nodes) -> None:
    office.end(1)
    shutil.rmtree(office.path(1))
    said = skein("restore", office.path("backup"), "--dir", office.path(1))
    check("as sent: west\n" in said and "remove and add its connector" in said, said)
    office.start(1)


def a_restore_is_told(shop: Machines, office: Nodes) -> None:
    def commands() -> dict[str, list[str]]:
        found = {name: re.search("sudo skein (.*)", text) for name, text in troubles(office, "restored/").items()}
        return {name[-1]: match[1].split() for name, match in found.items() if match}

    def reconnect(value: int) -> dict[str, list[str]]:
        shop.pipeline(1, [("TS.ADD", key, NOW + value, value) for key in "ab"])
        wait_for("the office has a command for each uplink", lambda: len(commands()) == 2, 90)
        return commands()
    shop.pipeline(1, [("TS.ADD", key, OLD, 1, "LABELS", "__name__", key) for key in "ab"])
    connect(shop, office, "a")
    drain(shop, "a")
    shop.kill_runner(1)  # The next worker claims the name at once, and says how far it has come.
    shop.call(1, "TS.ADD", "a", NOW - 1000, 2)
    shop.start_runner(1)
    wait_for("the claim has gone ahead of the next sample", lambda: len(samples(office, "a")) == 2, 90)
    office.call(1, "TS.ADD", "west/a", OLD, 7, "ON_DUPLICATE", "LAST")
    skein("series", "remove", "west/d", "--yes", "-p", office.port(1))
    skein("backup", office.path("backup"), "-p", office.port(1))
    connect(shop, office, "b")  # The backup does not know this one.
    shop.pipeline(1, [("TS.ADD", "a", NOW - 20 * HOUR, 3), ("TS.ADD", "a", NOW, 4)])
    drain(shop, "a", "b")
    expect((is_noted(office, RESTORED, "a", NOW), troubles(office, "restored/")), (False, {}))

    restore(office)
    check(is_noted(office, RESTORED, "a", NOW), "the answer has no note")
    typed = reconnect(5)
    expect(samples(office, "a")[:2], [(OLD, 7), (NOW - 1000, 2)])  # Nothing is sent again unasked.
    shop.skein(*typed["a"][:-1], NOW + 24 * HOUR)
    wait_for("only the other uplink is left", lambda: list(commands()) == ["b"], 90)
    expect(samples(office, "a"), [(OLD, 7), (NOW - 20 * HOUR, 3), (NOW - 1000, 2), (NOW, 4), (NOW + 5, 5)])
    shop.skein(*typed["b"])
    wait_for("both have arrived", lambda: not commands(), 90)
    expect(samples(office, "b"), [(OLD, 1), (NOW + 5, 5)])
    skein("series", "remove", "west/skein_site{site=west}", "--yes", "-p", office.port(1))  # The uplink d is gone.
    expect((is_noted(office, RESTORED, "a", NOW), troubles(office, "restored/")), (False, {}))

    restore(office)  # What was sent again before does not count for this one.
    check(reconnect(6)["a"] != typed["a"], "the period has not grown")
    shop.kill_runner(1)
    shop.call(1, "TS.ADD", "a", NOW + 7, 7)
    shop.start_runner(1)
    wait_for("a second claim has gone ahead of this sample", lambda: (NOW + 7, 7) in samples(office, "a"), 90)
    check("a" in commands(), "the old resend has filled it")


def a_guessed_time_is_told(shop: Machines, office: Nodes) -> None:
    shop.kill(1)
    clock = control.Control(shop.path("clock"))
    clock.set_wall(-24 * 3600)
    with mock.patch.dict(os.environ, LD_PRELOAD=SHIM, **control.environment(clock)):
        shop.start(1)
    at = shop.call(1, "TS.ADD", "b", "*", 8)
    shop.start_runner(1)
    wait_for("the office has the note", lambda: GUESSED in str(office.call(1, "TS.RANGE", "west/b", at, at, "NOTES")), 90)
    expect((is_noted(office, GUESSED, "b", at), is_noted(office, GUESSED, "b", OLD)), (True, False))


def main() -> None:
    with Machines(1) as shop, Nodes(1) as office:
        office.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
        a_deletion_is_told(shop, office)
        a_restore_is_told(shop, office)
        if os.path.exists(SHIM):  # builds with sanitizers have none
            a_guessed_time_is_told(shop, office)


run(main)
