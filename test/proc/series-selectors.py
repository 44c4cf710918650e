"""A selector means the same series in a query, a search, the shell, a rule, a policy and an uplink."""
import json
import time

from harness import RespError, check, expect, run, wait_for
from nodes import Nodes, skein

NOW, DAY = int(time.time()) * 1000, 86400 * 1000
DEVICES = {"f1": ("freezer", "house/kitchen"), "f2": ("fridge", "house"), "f3": ("freezer", "barn")}
MEANINGS = {'temp{device=~"f[12].*"}': "f1 f2", 'temp{kind="freezer"}': "f1 f3", 'temp{place="house"}': "f2", 'temp{device="f1"}': "f1",
            '{place=~"house.*", kind!="fridge"}': "f1", 'temp{name!~"The f(1|3)"}': "f2"}


def key_of(device):
    return f"temp{{device={device},topic=state}}"


def say(site, *words):
    return skein(*words, "--addr", site.address(1))


def fields(reply):
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2])}


def drain(site, uplink):
    """How many samples of each series it sends."""
    batch = fields(site.call(1, "UPLINK", "NEXT", uplink) or [])
    if batch:
        expect(site.call(1, "UPLINK", "ACK", uplink, batch["cursor"]), 1)
    return {key.decode(): len(samples) for key, _, samples in batch.get("records", [])}


def all_agree(site):
    for selector, devices in MEANINGS.items():
        keys = [key_of(device) for device in devices.split()]
        expect(sorted(key_of(dict(labels)[b"device"].decode()) for labels, _ in site.call(1, "TS.QUERY", selector)), keys)
        expect(say(site, "series", "list", selector).split(), keys)
        expect(say(site, "series", "export", selector), say(site, "series", "export", *keys))
        expect(json.loads(say(site, "series", "remove", selector, "--dry-run", "--json"))["keys"], keys)
        expect(json.loads(say(site, "series", "set", selector, "--unit", "C", "--json"))["series"], len(keys))
        check(f"found {len(keys)} series" in say(site, "series", "downsample", selector, "raw", "forever"), selector)
        say(site, "series", "downsample", selector, "--drop")
        site.call(1, "UPLINK", "CREATE", "up", "SERIES", "MATCH", selector)
        expect(sorted(drain(site, "up")), keys)
        site.call(1, "RULE", "CREATE", "warm", "WHEN", f"99 < {selector}")
        expect([key for key in map(key_of, DEVICES) if site.call(1, "RULE", "LIST", "", "OF", key)], keys)
        site.pipeline(1, [("UPLINK", "DROP", "up"), ("RULE", "DROP", "warm")])


def without_quotes(site):
    word, found = "temp{kind=freezer}", say(site, "series", "export", 'temp{kind="freezer"}')
    expect(say(site, "series", "export", word), found)
    for words, outcome in (("set", word, "--unit", "K"), "changed 0 series; new"), (("downsample", word, "raw", "forever"), "found 0"):
        said = say(site, "series", *words)
        check(outcome in said and """write 'temp{kind="freezer"}'""" in said, said)
    say(site, "series", "downsample", word, "--drop")
    site.call(1, "TS.ADD", word, NOW, 7)
    expect(json.loads(say(site, "series", "export", word, "--json"))["key"], word)
    site.call(1, "DEL", word)


def uplinks_follow_devices(site):
    site.call(1, "UPLINK", "CREATE", "matched", "SERIES", "MATCH", '{kind="freezer"}')
    site.call(1, "UPLINK", "CREATE", "filtered", "SERIES", "FILTER", "kind=freezer")
    site.pipeline(1, [("DEVICE", "SET", "f2", "KIND", "freezer"), ("DEVICE", "SET", "f3", "KIND", "fridge")])
    site.pipeline(1, [("TS.ADD", key_of(device), NOW + 1, 1) for device in DEVICES])
    for uplink in "matched", "filtered":
        expect(drain(site, uplink), {key_of("f1"): 3, key_of("f2"): 3, key_of("f3"): 2})
        info = fields(site.call(1, "UPLINK", "INFO", uplink))
        expect((info["depth"], info["lost"]), (0, 0))


def policies_follow_devices(site):
    def samples(device):
        return len(site.call(1, "TS.RANGE", key_of(device), "-", "+"))
    check("found 0" in say(site, "series", "downsample", "*", "filter", "kind=freezer", "raw", "1d"), "a filter sees only stored labels")
    say(site, "series", "downsample", "temp*", "raw", "forever")
    say(site, "series", "downsample", 'temp{place="shed"}', "raw", "1d")
    with open(site.path("site"), "w") as file:
        file.write(say(site, "site", "export"))
    say(site, "series", "downsample", 'temp{place="shed"}', "--drop")
    say(site, "site", "apply", file.name)
    site.call(1, "DEVICE", "SET", "f1", "PLACE", "shed")
    wait_for("the policy takes the series up", lambda: samples("f1") == 2)
    say(site, "undo")
    expect([samples("f1"), samples("f2")], [3, 3])


def removed_devices_stay_selected(site):
    selector, key = 'temp{place="barn"}', key_of("f3")
    site.call(1, "TS.DOWNSAMPLE", "SET", "*", "MATCH", selector, "RAW", "30d")
    site.call(1, "UPLINK", "CREATE", "barn", "SERIES", "MATCH", selector)
    exported = say(site, "series", "export", key)
    say(site, "device", "remove", "f3")
    expect(say(site, "series", "export", selector), exported)
    expect(drain(site, "barn"), {key: 3})
    check("found 1 series" in say(site, "series", "downsample", selector, "raw", "40d"), "the policy has it")
    site.pipeline(1, [("DEVICE", "ADD", "f3"), ("TS.ADD", key, NOW + 2, 1)])
    expect(drain(site, "barn"), {})


def another_space(site):
    site.create_space("gw", "primary", "OPTION", "nodes", 1, "failover", "manual")
    site.call(1, "TS.ADD", "gw:x", NOW, 1, "LABELS", "__name__", "a.b", "device", "f1", "c-d", "e")
    expect(say(site, "series", "list", 'a.b{c-d=e, place="shed", skein_space="gw"}').split(), ["gw:x"])
    site.call(1, "UPLINK", "CREATE", "gw:up", "SERIES")
    (*_, meaning), = fields(site.call(1, "UPLINK", "NEXT", "gw:up", "WITH", "DESCRIPTIONS"))["records"]
    expect(fields(meaning), {"kind": b"freezer", "place": b"shed"})


def refusals(site):
    site.call(1, "ACL", "SETUSER", "ann", "on", ">p", "+@all", "-@admin", "+uplink", "~ann*")
    wrong = [("TS.QUERYINDEX", "MATCH", "temp > 1"), ("TS.DOWNSAMPLE", "SET", "*", "MATCH", "", "RAW", "1d"),
             ("UPLINK", "CREATE", "up", "SERIES", "MATCH", ""), ("UPLINK", "CREATE", "gw:other", "SERIES", "MATCH", '{kind="a"}')]
    narrow = [("UPLINK", "CREATE", "ann", "SERIES", "MATCH", "temp"), ("UPLINK", "CREATE", "ann", "SERIES", "MATCH", '{kind="a"}', "KEYS", "ann*")]
    with site.client(1, 30) as client:
        replies = client.pipeline(wrong) + client.pipeline([("AUTH", "ann", "p"), *narrow])[1:]
        check(all(isinstance(reply, RespError) for reply in replies), replies)
        expect(client.call("TS.QUERYINDEX", "MATCH", "temp"), [])


def main():
    with Nodes(1) as site:
        for device, (kind, place) in DEVICES.items():
            site.call(1, "DEVICE", "ADD", device, "KIND", kind, "PLACE", place, "NAME", f"The {device}")
            for moment in NOW - 9 * DAY, NOW:
                site.call(1, "TS.ADD", key_of(device), moment, 1, "LABELS", "__name__", "temp", "device", device, "topic", "state")
        for part in all_agree, without_quotes, uplinks_follow_devices, policies_follow_devices, removed_devices_stay_selected, another_space, refusals:
            part(site)


run(main)
