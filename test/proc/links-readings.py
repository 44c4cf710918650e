# all: a link's reports are five seconds apart
"""Links to series: the manual's recipes, a changed retention, refusals, rights, and a link's health as another node tells it."""
import os
import re
import subprocess

from harness import cannot_run, check, expect, RespError, ROOT, run, SKEIN, wait_for
from mqtt import Brokers, Closed
from web import http_port, metrics

NOON = 1719835200000  # 1 July 2024, 12:00 UTC
DAY = 86400000


def pairs(flat):
    return {name.decode() if isinstance(name, bytes) else name: value for name, value in zip(flat[::2], flat[1::2])}


def samples(site, key):
    return [(at, float(value)) for at, value in site.call(3, "TS.RANGE", key, "-", "+")]


def health(site, link):
    found, = [one for one in map(pairs, site.call(3, "MQTT", "LINKINFO")) if one["link"][0] == link.encode()]
    return found | {name: pairs(found[name]) for name in ("failed", "unread", "untimed", "zoneless", "commas")}


def troubles(site):
    return re.search(r"troubles:(.*)\r", site.call(3, "INFO", "skein").decode()).group(1).split(",")


def refusal(site, *words, login=()):
    with site.client(2, 60) as client:
        if login:
            client.call("AUTH", *login)
        reply, = client.pipeline([words])
    return str(reply) if isinstance(reply, RespError) else ""


def recipes(site):
    with open(os.path.join(ROOT, "test", "proc", "links-products.txt")) as file:
        blocks = re.findall(r"(MQTT LINK .*)\n(\S+) (.*)\n((?:.+\n)+)", file.read())
    expect(len(blocks), 6)
    with open(os.path.join(ROOT, "docs", "manual", "readings.md")) as file:
        page = re.sub(r"'|\\\n +", "", file.read()).lower()
    for command, *_ in blocks[3:]:
        check(command.lower().replace("mqtt link", "skein link add") in page, f"the manual has another link than {command}")
    device = site.connect(2, "recipes")
    for command, topic, payload, series in blocks:
        words = command.split()
        site.call(1, *words)
        wait_for("the link is known", lambda: any(link[0] == words[2].encode() for link in site.call(2, "MQTT", "LINKS")))
        expect(device.publish(topic, payload + "\0" * (words[4] == "collectd")), 0)
        wanted = dict(line.split() for line in series.splitlines())
        expect(sorted(key.decode() for key in site.call(3, "KEYS", words[4] + "*")), sorted(wanted))
        for key, value in wanted.items():
            (at, found), = samples(site, key)
            check(found == float(value) and (at == NOON or "TIME" not in words and words[4] != "collectd"), (key, at, found))
    links = site.call(3, "MQTT", "LINKS")
    check(b"Europe/Berlin=CET-1CEST,M3.5.0,M10.5.0/3" in links[0], links[0])
    for link in links:
        site.call(2, "MQTT", "LINK", *link)
    expect(site.call(3, "MQTT", "LINKS"), links)
    expect(health(site, "tele/+/SENSOR")["gather"], 500)


def repeated_hour(site):
    device = site.connect(1, "buffering")
    for value in (1, 2):
        expect(device.publish("tele/late/SENSOR", '{"Time": "2024-10-27T02:30:00", "Level": %d}' % value), 0)
    found = samples(site, "tasmota_Level{device=late}")
    expect([(at // 1000, value) for at, value in found], [(1729989000, 1), (1729992600, 2)])


def retention(site):
    device = site.connect(1, "retention")
    for name in ("kept", "own:kept", "all:kept"):
        def link(days):
            site.call(1, "MQTT", "LINK", "r/+", "SERIES", name, "RETENTION", days * DAY, "GATHER", 0, "LABELS", "id")
            site.call(1, "MQTT", "LINKS")  # node 1 has applied it

        def publish():
            for one in "abc":
                expect(device.publish("r/" + one, 1), 0)
            return [pairs(site.call(1, "TS.INFO", f"{name}{{id={one}}}"))["retentionTime"] // DAY for one in "abc"]
        link(1)
        expect(publish(), [1, 1, 1])
        site.call(1, "TS.ALTER", name + "{id=b}", "RETENTION", 5 * DAY)
        newest = max(site.call(1, "TS.GET", f"{name}{{id={one}}}")[0] for one in "abc")
        wait_for("the clock has moved on", lambda: int(site.call(1, "TIME")[0]) * 1000 > newest)
        link(30)
        link(30)
        expect(publish(), [30, 5, 30])
        changed = int(site.call(1, "TIME")[0])
        wait_for("the clock has moved on", lambda: int(site.call(1, "TIME")[0]) > changed)
        publish()
        site.call(1, "TS.ALTER", name + "{id=c}", "RETENTION", DAY)
        expect(publish(), [30, 5, 1])
        site.call(1, "MQTT", "UNLINK", "r/+", "SERIES", name)


def a_shorter_retention_makes_room(site):
    """At once, and also when the space is full already."""
    def link(days):
        site.call(1, "MQTT", "LINK", "tight/+", "SERIES", "tight:t", "RETENTION", days * DAY, "GATHER", 0, "LABELS", "id")
        site.call(1, "MQTT", "LINKS")  # node 1 has applied it

    def memory(key):
        return pairs(site.call(1, "TS.INFO", key))["memoryUsage"]
    site.create_space("tight", "raft", "OPTION", "memory-max", "1mb")
    now, keys = int(site.call(1, "TIME")[0]) * 1000, ("tight:t{id=roomy}", "tight:t{id=full}")
    for key in keys:
        site.call(1, "TS.CREATE", key, "RETENTION", 30 * DAY)
        site.call(1, "TS.MADD", *(word for i in range(2000, 0, -1) for word in (key, now - i * 600000, i / 7)))
    link(30)
    link(1)
    device, before = site.connect(1, "tight"), memory(keys[0])
    expect(device.publish("tight/roomy", 1), 0)
    check(memory(keys[0]) < before / 2, "the memory of a shorter retention is kept")
    for size in 50000, 100:
        wait_for("the space is full", lambda: refusal(site, "RPUSH", "tight:filler", bytes(size)).startswith("OOM"), 120, 0)
    site.call(1, "LLEN", "tight:filler")
    expect(device.publish("tight/full", 1), 0)
    check(memory(keys[1]) < before / 2, "the reading has made no room")
    site.call(1, "DEL", "tight:filler")
    site.call(1, "MQTT", "UNLINK", "tight/+", "SERIES", "tight:t")


def room_ends_a_failure(site):
    """Without another message."""
    site.call(1, "MQTT", "LINK", "daily", "STREAM", "tight:daily", "MAXLEN", 9)
    site.call(1, "MQTT", "LINKS")
    for size in 50000, 100:
        wait_for("the space is full", lambda: refusal(site, "RPUSH", "tight:filler", bytes(size)).startswith("OOM"), 120, 0)
    site.call(1, "LLEN", "tight:filler")
    device = site.connect(1, "daily")
    device.send(device.publication("daily", 1, 1))
    expect(device.reason(), 0x97)
    wait_for("the trouble is named", lambda: "link_failing" in troubles(site), 60)
    site.call(1, "DEL", "tight:filler")
    wait_for("the trouble is over", lambda: "link_failing" not in troubles(site), 60)
    found = health(site, "daily")
    expect((found["state"], found["failed"]["count"]), (b"ok", 1))


def refusals(site):
    site.create_space("near", "cache")
    for key in ("text", "own:text"):
        site.call(2, "SET", key, "a string")
        site.call(2, "GET", key)
    before = site.call(2, "MQTT", "LINKS")
    for words, why in (("a STREAM text MAXLEN 9", "WRONGTYPE"), ("a STREAM own:text MAXLEN 9", "WRONGTYPE"), ("a STREAM all:log MAXLEN 9", "takes no"),
                       ("a SERIES near:a", "takes no"), ("$share/g/a SERIES a", "$share"), ("$SYS/broker/load/# SERIES a", "figures"),
                       ("a SERIES a TIME t ZONE Europe/Atlantis", "ZONE takes"), ("a SERIES a TIME t ZONE ../zoneinfo/UTC", "ZONE takes"),
                       ("a SERIES a TIME t ZONE Europe", "ZONE takes")):
        check(why in refusal(site, "MQTT", "LINK", *words.split()), words)
    expect(site.call(2, "MQTT", "LINKS"), before)
    site.call(2, "MQTT", "LINK", "a", "SERIES", "sooner/a")
    site.call(2, "MQTT", "LINKS")
    check("would hide" in refusal(site, "SPACE", "CREATE", "sooner", "PREFIX", "sooner/", "PROTOCOL", "raft"), "the link's keys")


def rights(site):
    site.call(2, "ACL", "SETUSER", "ann", "on", ">a-long-password", "+mqtt", "~ann*", "~air", "&ann/*", "topic=ann/#", "topic-deny=ann/in/secret",
              "topic-read=weather/#", "topic=open/#")
    site.call(2, "MQTT", "LINK", "weather/#", "SERIES", "bob")
    for words, allowed in (("LINK weather/# SERIES ann", True), ("LINK ann/out/+ STREAM ann:log MAXLEN 9", True), ("LINK ann/out/+ CHANNELS", True),
                           ("UNLINK weather/# SERIES ann", True), ("LINK # SERIES ann", False), ("LINK ann/in/+ STREAM ann:log MAXLEN 9", False),
                           ("LINK weather/# SERIES air", False), ("LINK weather/# routed-series air", False), ("LINK weather/# CHANNELS", False),
                           ("LINK open/+ CHANNELS", False), ("UNLINK weather/# SERIES bob", False), ("UNLINK a SERIES ann", False), ("LINKINFO", False)):
        expect((words, refusal(site, "MQTT", *words.split(), login=("ann", "a-long-password"))[:6]), (words, "" if allowed else "NOPERM"))


def checks_well(site):
    return subprocess.run([SKEIN, "status", "--check", "--addr", site.address(3)], capture_output=True, timeout=120).returncode == 0


def goes_wrong(site, name):
    link, key = name + "/in/+", name + "_v{id=1}"
    site.call(1, "MQTT", "LINK", link, "SERIES", name, "TIME", "t", "GATHER", 0, "LABELS", "id")
    site.call(1, "MQTT", "LINKS")
    device = site.connect(1, "wrong")
    for payload in ("21,5", "warm", '{"t": 1719835200}', '{"v": 1}', '{"t": "1970-01-01T00:00:09", "v": 2}', '{"t": "2024-07-01T14:00:00", "v": 3}'):
        expect(device.publish(name + "/in/1", payload), 0)
    expect([value for _, value in samples(site, key)], [1, 2, 3])
    site.call(1, "DEL", key)
    site.call(1, "SET", key, "a string")
    site.call(1, "EXISTS", key)  # node 1 has applied it
    try:
        device.publish(name + "/in/1", '{"t": 1719835200, "v": 4}')
    except Closed:
        pass
    found = wait_for("all is counted", lambda: (now := health(site, link))["state"] == b"failing" and now["zoneless"]["count"] and now, 60)
    expect([found[kind]["count"] for kind in ("unread", "untimed", "zoneless", "commas")], [2, 2, 1, 1])
    expect((found["unread"]["topic"], found["unread"]["reason"]), (f"{name}/in/1".encode(), b"it has no number"))
    check(b"WRONGTYPE" in found["failed"]["reason"], found)
    wait_for("the troubles are named", lambda: {"link_failing", "link_zoneless", "link_commas"} <= set(troubles(site)), 60)
    check(not checks_well(site), "skein status --check")
    figures = metrics(http_port(site, 3))
    expect([figures[f'skein_mqtt_link_{kind}{{link="{found["number"]}"}}'] for kind in ("failing", "unread_total")], [1, 2])
    site.call(1, "DEL", key)
    site.call(1, "EXISTS", key)
    expect(site.connect(1, "wrong").publish(name + "/in/1", '{"t": 1719835200, "v": 4}'), 0)
    wait_for("the failure is over", lambda: health(site, link)["state"] == b"ok", 60)
    site.call(1, "MQTT", "LINK", link, "SERIES", name, "TIME", "t", "ZONE", "UTC", "LABELS", "id")
    wait_for("all is well", lambda: checks_well(site), 60, 0.2)


class WithWitness(Brokers):
    def start(self, number, *more, **others):
        super().start(number, *more, *["--witness"] * (number == 2), **others)


def broken_json(site):
    def unread_after(count, *messages):
        for topic, payload in messages:
            sensor.publish(topic, payload)
        wait_for("all are counted", lambda: health(site, "odd/+")["unread"]["count"] == count, 60, 0.1)
        return health(site, "odd/+")["unread"]
    site.call(1, "MQTT", "LINK", "odd/+", "SERIES", "odd")
    sensor, chatter = site.connect(1, "odd"), ("odd/log", "hello")
    unread_after(40, *[chatter] * 40)  # from here on, the node gathers such news
    first = unread_after(42, ("odd/fridge", "{t:-3}"), chatter)
    expect(unread_after(43, chatter), first | {"count": 43})
    screen, terminal = os.openpty()
    subprocess.run([SKEIN, "link", "list", "-p", str(site.port(3))], stdout=terminal, check=True, timeout=60)
    check(b"odd/fridge: its JSON is broken" in os.read(screen, 4096), "the list names the topic")
    site.call(1, "MQTT", "UNLINK", "odd/+", "SERIES", "odd")


def hidden():
    """A witness does not know the links, so it creates the space."""
    with WithWitness(3) as site:
        site.call(1, "MQTT", "LINK", "a", "SERIES", "later:a")
        wait_for("the space", lambda: "already" in refusal(site, "SPACE", "CREATE", "later", "PREFIX", "later:", "PROTOCOL", "raft"), 60, 0.1)
        wait_for("the trouble is named", lambda: "link_hidden" in troubles(site), 60)
        site.call(3, "MQTT", "LINK", "a", "SERIES", "later:a")
        wait_for("the trouble is over", lambda: "link_hidden" not in troubles(site), 60)
        expect(len(site.call(3, "MQTT", "LINKS")), 1)


def main():
    if not os.path.exists("/usr/share/zoneinfo/Europe/Berlin"):
        cannot_run("apt install tzdata")
    with Brokers(3, ["--http-port", "0"]) as site:
        site.wait_all_serve()
        broken_json(site)
        recipes(site)
        repeated_hour(site)
        site.create_space("own", "raft")
        site.create_space("all", "crdt")
        retention(site)
        a_shorter_retention_makes_room(site)
        room_ends_a_failure(site)
        refusals(site)
        rights(site)
        for name in ("here", "own:there"):
            goes_wrong(site, name)
    hidden()


run(main)
