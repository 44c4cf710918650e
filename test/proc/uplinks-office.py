"""At a head office a copy means what its original means, goes no further under that site's name, and comes from one site only."""
import shlex
import time

from connectors import Machines
from harness import check, expect, run, wait_for
from nodes import Nodes, fields, skein

HOUR, NOW = 3600 * 1000, int(time.time()) * 1000


def send(site: Nodes, name: str, office: Nodes) -> None:
    site.call(1, "UPLINK", "CREATE", name, "SERIES", "WITH", "DESCRIPTIONS")
    skein("uplink", "run", name, "--drain", "--site", name, "--to", f"redis://{office.address(1)}", "-p", site.port(1))


def values(site: Nodes, query: str) -> list[str]:
    return [line.split()[-1] for line in skein("series", "query", query, "-p", site.port(1)).splitlines() if line.startswith("{")]


def described(site: Nodes, key: str, field: str) -> bytes | None:
    flat = site.call(1, "TS.INFO", key, "DESCRIPTION")
    return dict(zip(flat[::2], flat[1::2])).get(field) or None


def corrections_cross(shop: Nodes, office: Nodes) -> None:
    for key, value, given in ("cellar", 10, ("SCALE", 1.8, "OFFSET", 32)), ("probe", -127, ("VALID", "-55,84")):
        shop.call(1, "TS.ADD", key, "*", value, "LABELS", "__name__", "t", "site", "barn", "at", key)
        shop.call(1, "TS.ALTER", key, *given)
    shop.call(1, "TS.CREATE", "meter", "TYPE", "counter", "EXCHANGES", f"{NOW - HOUR - 1}:11:5000", "LABELS", "__name__", "energy")
    shop.call(1, "TS.MADD", "meter", NOW - 2 * HOUR, 10, "meter", NOW - HOUR, 5001, "meter", NOW, 5003)
    send(shop, "north", office)
    for site in shop, office:
        expect(values(site, "sum(t)"), ["50"])
        wait_for("the exchange counts", lambda: values(site, "sum(increase(energy[1d]))") == ["4"], 30)
    expect(values(office, 'sum(t{site="north", exported_site="barn"})'), ["50"])
    office.call(1, "TS.CREATE", "north/temperature{device=freezer,topic=state}")
    expect(len({line.index(" gauge") for line in skein("series", "list", "--long", "-p", office.port(1)).splitlines() if " gauge" in line}), 1)
    shop.call(1, "TS.ALTER", "cellar", "SCALE", "", "OFFSET", "")
    send(shop, "north", office)  # It has no new reading.
    expect(values(office, "sum(t)"), ["10"])


def copies_follow_labels_and_keys(shop: Nodes, office: Nodes) -> None:
    def copies() -> dict[str, list[int]]:
        send(shop, "north", office)
        keys = office.call(1, "KEYS", "north/m:*")
        return {key.decode().removeprefix("north/m:"): [at for at, _ in office.call(1, "TS.RANGE", key, "-", "+")] for key in keys}

    def left_over() -> str:
        report = office.call(1, "NODE", "REPORT").decode()
        return report if "may count twice" in report else ""

    def labels() -> dict[bytes, bytes]:
        send(shop, "north", office)
        return dict(office.call(1, "TS.MGET", "WITHLABELS", "FILTER", "is=probe")[0][1])
    shop.call(1, "TS.ADD", "m:a", 305, 1, "LABELS", "is", "probe", "room", "fridge", "old", "1", "floor", "1", "gone", "1")
    expect(copies(), {"a": [305]})
    office.call(1, "TS.ALTER", "north/m:a", "LABELS", "is", "probe", "room", "fridge", "old", "1", "site", "north", "tenant", "ann", "floor", "2")
    kept = {b"is": b"probe", b"site": b"north", b"tenant": b"ann", b"floor": b"2"}
    shop.call(1, "TS.ADD", "m:a", 305, 2, "ON_DUPLICATE", "LAST")
    expect(labels(), {**kept, b"room": b"fridge", b"old": b"1"})
    shop.call(1, "TS.ALTER", "m:a", "LABELS", "is", "probe", "room", "freezer", "old", "1", "floor", "1", "gone", "1")
    expect(labels(), {**kept, b"room": b"freezer", b"old": b"1"})
    shop.call(1, "TS.ALTER", "m:a", "LABELS", "is", "probe")
    expect(labels(), kept)
    office.call(1, "TS.ADD", "north/m:a", 303, 1)  # The shop no longer has such a sample.
    for old, new in "ab", "bc", "cd":
        shop.call(1, "RENAME", f"m:{old}", f"m:{new}")
    expect(copies(), {"d": [303, 305]})
    shop.call(1, "RENAME", "m:d", "m:e")
    older = list(range(1, 200))  # More than the sender's first part.
    shop.pipeline(1, [("TS.ADD", "m:d", at, 1) for at in older])
    expect(copies(), {"d": older, "e": [303, 305]})
    shop.call(1, "TS.ADD", "m:e", 306, 1)
    check("formerly" not in str(shop.call(1, "UPLINK", "NEXT", "north", "WITH", "DESCRIPTIONS")), "the former key stays")
    office.call(1, "TS.ADD", "north/m:own", 2, 1)
    shop.call(1, "TS.ADD", "m:own", 4, 1)
    shop.call(1, "RENAME", "m:own", "m:f")
    shop.call(1, "RENAME", "m:d", "m:e")
    expect(copies(), {"own": [2], "f": [4], "d": older, "e": [*older, 303, 305]})  # Only a copy moves, and none is overwritten.
    check("north/m:d" in left_over() and "__copy" not in str(office.call(1, "TS.INFO", "north/m:d")), left_over())
    shop.call(1, "TS.ADD", "m:d", 200, 1)
    copies()
    expect(left_over(), "")  # The key is in use again.
    shop.call(1, "RENAME", "m:d", "m:e")
    copies()
    check("north/m:d" in left_over(), "the office is not told")
    notes = office.call(1, "TS.QUERY", 'sum(increase({site="north"}[1s]))', "AT", 1000, "NOTES")[1]
    check("renamed this series over another" in str(notes), notes)
    check("renamed this series" in str(office.call(1, "TS.QUERY", 'sum({site="north"})', "AT", 1000, "NOTES")), "a present value has no note")
    skein("series", "remove", "north/m:d", "--yes", "-p", office.port(1))
    expect(left_over(), "")
    shop.call(1, "RENAME", "m:f", "m:g")
    shop.pipeline(1, [("TS.ADD", "m:f", 10, 1), ("TS.DEL", "m:g", "-", "+")])
    copies()
    shop.call(1, "TS.ADD", "m:g", 20, 1)
    expect(copies()["f"], [10])  # It had gone into the old copy, before that was renamed.
    office.call(1, "DEL", "north/m:own")


def nothing_comes_back(shop: Nodes, office: Nodes) -> None:
    office.call(1, "TS.ADD", "own", 1, 1)
    send(office, "main", shop)
    expect(shop.call(1, "KEYS", "main/*"), [b"main/own"])
    expect(fields(office.call(1, "UPLINK", "INFO", "main"))["depth"], 0)


def a_name_has_one_site(office: Nodes) -> None:
    def join(site: Machines, at: int) -> None:
        site.call(1, "TS.ADD", "freezer", at, at)
        site.skein("connector", "add", "main", "uplink", "--series", "all", "--site", "west", "--to", f"redis://{office.address(1)}")

    def arrived() -> list[int]:
        return [at for at, _ in office.call(1, "TS.RANGE", "west/freezer", "-", "+")] if office.call(1, "EXISTS", "west/freezer") else []
    with Machines(1) as first, Machines(1) as second:
        join(first, 1)
        wait_for("the first site's sample arrives", lambda: arrived() == [1], 90)
        join(second, 3)
        second.wait_state("main", "is refused", lambda one: "west/skein_site{site=west}" in str(one))
        first.skein("connector", "remove", "main")
        join(first, 2)
        wait_for("the name outlasts its connector", lambda: 2 in arrived(), 90)
        expect(arrived(), [1, 2])
        check("uplink-site" not in first.skein("site", "export"), "the token is in the site's file")
        skein("series", "remove", "west/skein_site{site=west}", "--yes", "-p", office.port(1))
        wait_for("the successor's sample has waited", lambda: arrived() == [1, 2, 3], 90)


def a_connector_tells_of_changes(shop: Machines, office: Nodes) -> None:
    def type_at_office(said: str) -> None:
        skein(*shlex.split(said.splitlines()[-1])[2:], "--yes", "-p", office.port(1))
    shop.call(1, "RENAME", "fan", "a fan")
    wait_for("the copy is renamed", lambda: office.call(1, "KEYS", "east/*fan") == [b"east/a fan"], 90)
    wait_for("all is confirmed", lambda: fields(shop.call(1, "UPLINK", "INFO", "main"))["depth"] == 0, 90)
    said = shop.skein("series", "delete", "a fan", "--from", "2h", "--to", "1m", "--yes")
    expect(len(office.call(1, "TS.RANGE", "east/a fan", "-", "+")), 1)
    type_at_office(said)
    expect(office.call(1, "TS.RANGE", "east/a fan", "-", "+"), [])
    type_at_office(shop.skein("series", "remove", "a fan", "--yes"))
    expect(office.call(1, "KEYS", "east/*fan"), [])


def absences_cross(office: Nodes) -> None:
    with Machines(1) as shop:
        shop.pipeline(1, [("DEVICE", "ADD", f"idle{number}") for number in range(200)])  # The pump is in the second part.
        for device in "pump", "fan":
            shop.call(1, "DEVICE", "ADD", device)
            shop.call(1, "TS.ADD", device, NOW - HOUR, 2000, "HOLD", "change", "LABELS", "__name__", "power", "device", device)
        shop.call(1, "DEVICE", "DEL", "pump")
        shop.skein("connector", "add", "main", "uplink", "--series", "all", "--site", "east", "--to", f"redis://{office.address(1)}")
        wait_for("both arrive", lambda: office.call(1, "EXISTS", "east/pump", "east/fan") == 2, 90)
        # The holds and the absence follow the samples, and until then the sum may have nothing to add.
        wait_for("both holds arrive", lambda: all(described(office, key, "hold") for key in ("east/pump", "east/fan")), 90)
        wait_for("only the fan uses power", lambda: values(office, "sum(power) or vector(0)") == ["2000"], 90)
        expect(office.call(1, "KEYS", "east/skein_presence*"), [b"east/skein_presence{id=pump}"])
        a_connector_tells_of_changes(shop, office)


def a_null_crosses(office: Nodes) -> None:
    """The probe breaks before its reading has gone out, and lies in a space with a prefix."""
    with Machines(1) as shop:
        shop.call(1, "SPACE", "CREATE", "cold", "PREFIX", "cold:", "PROTOCOL", "raft")
        key = "cold:chill"
        shop.call(1, "TS.ADD", key, NOW - HOUR, -18, "HOLD", "change", "LABELS", "__name__", "chill")
        shop.call(1, "TS.INGEST", key, b"\x20\x00\x00")  # what a link makes of a null
        shop.call(1, "UPLINK", "CREATE", "cold:out", "SERIES", "WITH", "DESCRIPTIONS")
        shop.skein("connector", "add", "main", "uplink", "--uplink", "cold:out", "--site", "north", "--to", f"redis://{office.address(1)}")
        wait_for("its hold arrives", lambda: office.call(1, "EXISTS", f"north/{key}") and described(office, f"north/{key}", "hold"), 90)
        wait_for("the value ends", lambda: values(office, "sum(chill) or vector(0)") == ["0"], 150)
        expect(float(office.call(1, "TS.GET", f"north/{key}")[1]), -18)
        shop.call(1, "TS.ADD", key, "*", -2)
        wait_for("the next reading counts", lambda: values(office, "sum(chill) or vector(0)") == ["-2"], 90)


def a_restore_names_the_branches(office: Nodes) -> None:
    skein("backup", office.path("backup"), "-p", office.port(1))
    said = skein("restore", office.path("backup"), "--dir", office.path("restored"))
    check("as sent: east west\n" in said, said)
    said = skein("recover", "--dir", office.path("restored"), "--force")
    check("sent meanwhile: east west\n" in said, said)


def an_echo_ends(shop: Nodes, office: Nodes) -> None:
    """Without --site."""
    def send_back(site: Nodes, name: str, other: Nodes) -> None:
        site.call(1, "UPLINK", "CREATE", "echo", "SERIES", "FILTER", "__name__=echo")
        skein("uplink", "run", "echo", "--drain", "--to", f"redis://{other.address(1)}?prefix={name}/", "-p", site.port(1))
    shop.call(1, "TS.ADD", "shop/x", 1, 1, "LABELS", "__name__", "echo")
    for _ in range(4):
        send_back(shop, "shop", office)
        send_back(office, "office", shop)
    expect(sorted(shop.call(1, "TS.QUERYINDEX", "__name__=echo")), [b"office/shop/shop/x", b"shop/x"])
    check("give both connectors --site" in str(office.call(1, "UPLINK", "REJECTED", "echo")), "nobody is told")


def changes_spare_copies(shop: Nodes, office: Nodes) -> None:
    own, copy = "gas{device=flat3,topic=a}", "hill/gas{device=flat3,topic=a}"

    def say(*words: str) -> str:
        return skein("series", *words, "-p", office.port(1))

    def scales() -> list[bytes | None]:
        return [described(office, key, "scale") for key in (own, copy)]
    say("set", "*device=flat3*", "--scale", "10")
    for site, value in (shop, 7777), (office, 1):
        site.call(1, "TS.ADD", own, "*", value, "LABELS", "__name__", "gas", "device", "flat3", "topic", "a")
    send(shop, "hill", office)
    expect(scales(), [b"10", None])
    for word, scale in ("*device=flat3*", b"20"), ('gas{device="flat3"}', b"40"):
        say("set", word, "--scale", scale.decode())
        expect(scales(), [scale, None])
        check(copy not in say("remove", word, "--dry-run"), f"{word} would remove the copy")
    for word in "hill/gas*", "*/gas*", 'gas{site="hill"}', copy:
        check(copy in say("remove", word, "--dry-run"), f"{word} does not reach the copy")
    for words, count in ((("*device=flat3*",), 1), (("*", "FILTER", "device=flat3"), 1), (("*", "MATCH", "gas"), 1),
                         (("*", "MATCH", 'gas{site=~".*"}'), 2), (("hill/gas*",), 1)):
        expect(fields(office.call(1, "TS.DOWNSAMPLE", "TEST", *words, "RAW", "1d"))["found"], count)
    for pattern, sees in ("*device=flat3*", False), ("hill/*device=flat3*", True):
        office.call(1, "ACL", "SETUSER", "tenant", "reset", "on", ">secret", "+ts.query", "+@connection", f"~{pattern}")
        expect("7777" in say("query", "gas", "--user", "tenant", "--pass", "secret"), sees)


def a_total_tells_of_what_stayed_behind(shop: Nodes, office: Nodes) -> None:
    shop.call(1, "TS.CREATE", "water", "TYPE", "counter", "LABELS", "__name__", "water")
    shop.call(1, "TS.MADD", *(word for hour in range(241) for word in ("water", NOW - (240 - hour) * HOUR, hour)))
    shop.call(1, "TS.DOWNSAMPLE", "SET", "water", "RAW", "2d", "KEEP", "avg", "1h", "1y")
    wait_for("the old samples have gone", lambda: len(shop.call(1, "TS.RANGE", "water", "-", "+")) < 100, 60)
    send(shop, "south", office)
    shop.call(1, "TS.ADD", "water", NOW + 1, 240)
    send(shop, "south", office)
    expect(described(office, "south/water", "began"), b"%d" % (NOW - 240 * HOUR))
    for query in "increase(water[9d])", "sum_over_time(water[1d] offset 5d)", "changes(water[9d])", "stddev_over_time(water[9d])", "water offset 5d":
        notes = office.call(1, "TS.QUERY", query, "AT", NOW, "NOTES")[1]
        check("no value is known" in str(notes), (query, notes))
    for query in "water offset 11d", "sum_over_time(water[1d] offset 11d)", "changes(water[1d])", "water offset 1d":
        expect(office.call(1, "TS.QUERY", query, "AT", NOW, "NOTES")[1], [])


def main() -> None:
    with Nodes(1) as shop, Nodes(1) as office:
        for site in shop, office:
            site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
        corrections_cross(shop, office)
        copies_follow_labels_and_keys(shop, office)
        nothing_comes_back(shop, office)
        a_name_has_one_site(office)
        absences_cross(office)
        a_restore_names_the_branches(office)
        an_echo_ends(shop, office)
        changes_spare_copies(shop, office)
        a_total_tells_of_what_stayed_behind(shop, office)
        a_null_crosses(office)


run(main)
