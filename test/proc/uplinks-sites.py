# all: twenty nodes, and real receivers
"""Twenty sites with equal device names feed Prometheus, NATS JetStream and another Skein, which are away in between."""
import base64
import contextlib
import json
import os
import shutil
import subprocess
import time
import urllib.parse
import urllib.request

from harness import SKEIN, Resp, RespError, cannot_run, check, expect, run, wait_for
from mosquitto import listens
from nodes import Nodes, fields, own_base, skein

PATH = os.environ["PATH"] + ":/usr/sbin"
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
SITES, SAMPLES, NOW = 20, 30, int(time.time()) * 1000
METER, DOOR, WORDS = "energy{device=meter}", "lock{device=door}", ("LOCK", "UNLOCK", "JAMMED")


@contextlib.contextmanager
def running(log, *words):
    with open(log, "w") as file, subprocess.Popen([shutil.which(words[0], path=PATH), *map(str, words[1:])], stdin=subprocess.DEVNULL,
                                                  stdout=file, stderr=file, env=ENVIRONMENT) as process:
        try:
            yield
        finally:
            process.terminate()


class Office(Nodes):
    def __init__(self):
        super().__init__(1)
        self.prometheus = own_base()
        self.nats = self.prometheus + 1
        self.urls = {"prometheus": f"prometheus://127.0.0.1:{self.prometheus}", "nats": f"nats://127.0.0.1:{self.nats}/up",
                     "skein": f"redis://{self.address(1)}"}

    @contextlib.contextmanager
    def receivers(self):
        with running(self.path("nats.log"), "nats-server", "-a", "127.0.0.1", "-p", self.nats, "-js", "-sd", self.path("nats")), \
             running(self.path("prometheus.log"), "prometheus", "--config.file", os.devnull, "--storage.tsdb.path", self.path("tsdb"),
                     "--web.enable-remote-write-receiver", "--web.listen-address", f"127.0.0.1:{self.prometheus}"):
            wait_for("they listen", lambda: listens(self.nats) and listens(self.prometheus), 90)
            yield

    def jetstream(self, action, **request):
        with Resp(self.nats, 30) as client:
            body = json.dumps(request)
            client.send(f'CONNECT {{"verbose":false}}\r\nSUB in 1\r\nPUB $JS.API.STREAM.{action}.up in {len(body)}\r\n{body}\r\n'.encode())
            lines = client.socket.makefile("rb")
            next(line for line in lines if line.startswith(b"MSG"))
            return json.loads(lines.readline())

    def totals_in_nats(self):
        totals = {}
        for n in range(self.jetstream("INFO")["state"]["messages"]):
            one = json.loads(base64.b64decode(self.jetstream("MSG.GET", seq=n + 1)["message"]["data"]))
            if one["series"] == METER:
                totals[one["labels"]["site"]] = totals.get(one["labels"]["site"], 0) + one["value"]
        return totals

    def totals_in_prometheus(self):
        url = f"http://127.0.0.1:{self.prometheus}/api/v1/query?" + urllib.parse.urlencode({"query": "sum_over_time(energy[1h])"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as answer:
            return {one["metric"]["site"]: float(one["value"][1]) for one in json.load(answer)["data"]["result"]}


def total(node, *conditions):
    (_, _, samples), = node.call(1, "TS.MRANGE", "-", "+", "FILTER", "__name__=energy", *conditions)
    return sum(float(value) for _, value in samples)


def meaning(node, key):
    """Its type and unit, and the words of its samples."""
    pairs = node.call(1, "TS.INFO", key, "DESCRIPTION")
    about = dict(zip(pairs[::2], pairs[1::2]))
    return about["type"], about["unit"], [about["words"][int(value)] for _, value in node.call(1, "TS.RANGE", key, "-", "+") if about["words"]]


def record(sites, part):
    for number, site in enumerate(sites.values(), 1):
        times = range(part * SAMPLES // 2, (part + 1) * SAMPLES // 2)
        site.call(1, "TS.MADD", *(word for n in times for word in (METER, NOW - 1000 * (SAMPLES - n), number * (1000 + n))),
                  DOOR, NOW - 2000 + part, WORDS[(number + part) % 3])


def open_site(stack, office, name):
    site = stack.enter_context(Nodes(1))
    site.call(1, "DEVICE", "ADD", "meter", "KIND", "meter", "PLACE", "hall")
    site.call(1, "TS.CREATE", METER, "TYPE", "counter", "UNIT", "kWh", "LABELS", "__name__", "energy", "device", "meter")
    site.call(1, "TS.CREATE", DOOR, "TYPE", "state", "LABELS", "__name__", "lock", "device", "door")
    office.call(1, "ACL", "SETUSER", name, "on", ">secret", "+ping", "+ts.add", "+ts.ingest", f"%W~{name}/*", "(%W~*{device=*})")
    with open(site.path("login"), "w") as file:
        file.write(f"user={name}\npassword=secret\n")
    for uplink, url in office.urls.items():
        site.call(1, "UPLINK", "CREATE", uplink, "SERIES")
        login = ("--credentials", file.name) if uplink == "skein" else ()
        stack.enter_context(running(site.path(f"{uplink}.log"), SKEIN, "uplink", "run", uplink, "--site", name, "--to", url, *login, "-p", site.port(1)))
    return site


def wait_sent(office, sites):
    for site in sites.values():
        for uplink in office.urls:
            wait_for(f"{uplink} has all", lambda: not fields(site.call(1, "UPLINK", "INFO", uplink))["depth"], 180, 0.2)


def a_branch_only_adds_readings(office):
    with office.client(1, 30) as branch:
        branch.call("AUTH", "s1", "secret")
        for reply in branch.pipeline([("FLUSHDB",), ("DEL", f"s1/{METER}"), ("TS.GET", f"s1/{METER}"), ("TS.ALTER", f"s1/{METER}", "RETENTION", 1),
                                      ("TS.ADD", f"s2/{METER}", 1, 1), ("TS.ADD", METER, 1, 1), ("SET", "s1/a", 1), ("KEYS", "*")]):
            check(isinstance(reply, RespError) and "NOPERM" in str(reply), reply)


def without_a_site(office, site):
    """The labels stay as they are stored, and a space without words gets the numbers."""
    office.create_space("merged", "crdt")
    for name in "plain", "merged":
        site.call(1, "UPLINK", "CREATE", name, "SERIES")
        skein("uplink", "run", name, "--drain", "--to", f"{office.urls['skein']}?prefix={name}:", "-p", site.port(1))
        expect(office.call(1, "TS.RANGE", f"{name}:{DOOR}", "-", "+"), site.call(1, "TS.RANGE", DOOR, "-", "+"))
    expect(len(office.call(1, "TS.QUERYINDEX", "device=meter", "site=", "place=")), 2)
    for more, advises in ((), True), (("--site", "s1"), False):
        said = skein("connector", "add", f"c{len(more)}", "uplink", "--series", "all", "--to", office.urls["skein"], *more, "-p", site.port(1))
        expect("--site NAME" in said, advises)
    check("--site takes" in skein("uplink", "run", "plain", "--site", "a b", "--to", office.urls["skein"], "-p", site.port(1), code=64), "a name")


def main():
    if not all(shutil.which(program, path=PATH) for program in ("prometheus", "nats-server")):
        cannot_run("apt install prometheus nats-server libnats-dev")
    with Office() as office, contextlib.ExitStack() as stack:
        office.call(1, "TS.ADD", f"s1/{DOOR}", 1, "OTHER", "TYPE", "state")  # so that its words have other numbers there
        office.call(1, "TS.DEL", f"s1/{DOOR}", 1, 1)
        sites = {f"s{n}": open_site(stack, office, f"s{n}") for n in range(1, SITES + 1)}
        with office.receivers():
            office.jetstream("CREATE", name="up", subjects=["up"], duplicate_window=3600 * 10**9)
            record(sites, 0)
            wait_sent(office, sites)
        office.end(1)
        for site in sites.values():
            site.call(1, "DEVICE", "SET", "meter", "PLACE", "cellar")
        record(sites, 1)
        wait_for("all miss the line", lambda: all("still trying" in site.log(uplink) for site in sites.values() for uplink in office.urls), 120, 0.2)
        office.start(1)
        with office.receivers():
            wait_sent(office, sites)
            at_home = {name: total(site) for name, site in sites.items()}
            expect(office.totals_in_prometheus(), at_home)
            expect(office.totals_in_nats(), at_home)
        expect({name: total(office, f"site={name}", "kind=meter", "place=cellar") for name in sites}, at_home)
        for name, site in sites.items():
            expect([meaning(office, f"{name}/{key}") for key in (METER, DOOR)], [meaning(site, key) for key in (METER, DOOR)])
        a_branch_only_adds_readings(office)
        without_a_site(office, sites["s1"])


run(main)
