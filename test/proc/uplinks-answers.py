# all: waits for senders to back off
"""What an uplink makes of answers that confirm nothing, or that nobody foresaw; and uplinks as connectors. The receivers are stand-ins."""
import concurrent.futures
import contextlib
import ctypes
import http.server
import socketserver
import subprocess
import sys
import threading
import time

from connectors import ADMIN, Machines
from harness import SKEIN, RespError, check, expect, run, wait_for
from links import Link
from mqtt import CONNACK, CONNECT, PUBACK, PUBLISH, Client, Closed, packet
from nodes import Nodes, fields, skein

NOW = int(time.time()) * 1000


@contextlib.contextmanager
def serving(handler):
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler) as server:
        server.daemon_threads, server.handle_error = True, lambda *_: None  # senders are killed
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server.server_address[1]
        server.shutdown()


def web(answer):
    """answer(request, body) gives the status and the body."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def log_message(self, *_):
            pass

        def do_POST(self):
            status, text = answer(self, self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(status)
            self.send_header("Content-Length", len(text))
            self.end_headers()
            self.wfile.write(text)
    return serving(Handler)


def broker(answer, ids):
    """answer(payload) gives the reason code, or None to hang up."""
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            peer = Client.__new__(Client)
            peer.socket, peer.input, peer.version = self.request, b"", 5
            with contextlib.suppress(Closed):
                ids.add(peer.wait(CONNECT)[13:].decode())
                peer.send(packet(CONNACK, b"\0\0\0"))
                while (found := peer.read())[0] == PUBLISH and (reason := answer((message := peer.parse(*found[1:])).payload)) is not None:
                    peer.send(packet(PUBACK, message.id.to_bytes(2, "big") + bytes([reason])))
    return serving(Handler)


@contextlib.contextmanager
def sender(nodes, name, url, *more):
    with open(nodes.path(f"{name}.log"), "w") as log:
        process = subprocess.Popen([SKEIN, "uplink", "run", name, "--to", url, "-p", str(nodes.port(1)), *map(str, more)], stderr=log)
    try:
        yield
    except Exception:
        print(f"---- {name}\n{nodes.log(name)[-1500:]}")
        raise
    finally:
        process.kill()
        process.wait(60)


def counts(nodes, name):
    found = fields(nodes.call(1, "UPLINK", "INFO", name))
    return [found[what] for what in ("depth", "sent", "rejected", "lost")]


def comes_to(nodes, name, wanted):
    seen = []
    wait_for((name, wanted, seen), lambda: seen.__setitem__(slice(None), counts(nodes, name)) or seen == wanted, 120, 0.1)


def series(nodes, name, values, *labels):
    nodes.call(1, "TS.CREATE", name, "DUPLICATE_POLICY", "LAST", "LABELS", "to", name, *labels)
    nodes.call(1, "UPLINK", "CREATE", name, "SERIES", "FILTER", f"to={name}")
    nodes.pipeline(1, [("PING",), *(("TS.ADD", name, NOW + n, value) for n, value in enumerate(values))])


def stream(nodes, name, values):
    nodes.call(1, "UPLINK", "CREATE", name, "STREAM", name, "TRIM")
    nodes.pipeline(1, [("XADD", name, "*", "value", value) for value in values])


def saved(nodes, name, text):
    with open(nodes.path(name), "w") as file:
        file.write(text)
    return nodes.path(name)


# ---- Answers ----

def a_web_page_confirms_nothing(nodes):
    asked = []
    with web(lambda request, body: asked.append((request.path, request.headers["X-Scope-OrgID"])) or (200, b"<html>Please log in")) as port:
        for name, path in ("influx", "site?rp=week"), ("prometheus", "push"):
            series(nodes, name, range(5))
            with sender(nodes, name, f"{name}://127.0.0.1:{port}/{path}", "--credentials", saved(nodes, "tenant", "header=X-Scope-OrgID: hall")):
                wait_for("it complains", lambda: "no confirmation" in nodes.log(name), 60)
            expect(counts(nodes, name), [5, 0, 0, 0])
    expect(set(asked), {("/write?db=site&rp=week&precision=ms", "hall"), ("/push", "hall")})


def prometheus_gets_what_it_can_take(nodes):
    bodies = []
    series(nodes, "latin", [1], "room", b"K\xfcche")
    nodes.call(1, "TS.ADD", "latin", NOW + 86_400_000, 2)
    with web(lambda request, body: bodies.append(body) or (204, b"")) as port, sender(nodes, "latin", f"prometheus://127.0.0.1:{port}"):
        comes_to(nodes, "latin", [0, 1, 1, 0])
    check("Küche".encode() in b"".join(bodies), bodies)
    check("ahead of the receiver's clock" in skein("uplink", "rejected", "latin", "-p", nodes.port(1)), "the reason")


def an_unforeseen_answer(nodes):
    """To two records in a row; then to all, which sets none aside; and at last to none."""
    stored, refused, requests = set(), [b"=13 ", b"=14 "], []

    def answer(request, body):
        requests.append(body)
        if any(text in body for text in refused):
            return 500, b"a surprise"
        stored.update(body.splitlines())
        return 204, b""
    series(nodes, "odd", range(40))
    with web(answer) as port, sender(nodes, "odd", f"influx://127.0.0.1:{port}/site"):
        comes_to(nodes, "odd", [0, 38, 2, 0])
        expect(skein("uplink", "rejected", "odd", "-p", nodes.port(1)),
               f"odd, 2 from {NOW + 13} to {NOW + 14}: HTTP 500: a surprise (each time, while a later record passed)\n")
        refused[:], requests[:] = [b"="], []
        nodes.call(1, "TS.MADD", "odd", NOW + 40, 40, "odd", NOW + 41, 41)
        wait_for("a neighbour was tried twice", lambda: sum(b"=41 " in body and b"=40 " not in body for body in requests) >= 2, 120)
        expect(counts(nodes, "odd"), [2, 38, 2, 0])
        refused.clear()
        expect(skein("uplink", "retry", "odd", "-p", nodes.port(1)), "2 records wait again\n")
        comes_to(nodes, "odd", [0, 42, 2, 0])
    expect(len(stored), 42)


def a_broker_hangs_up(nodes):
    """On an entry that is larger than a batch. Another gets a reason that a PUBACK cannot have, and a third is skipped by hand."""
    heard, ids, strict = [], set(), [True]

    def answer(payload):
        if strict[0] and len(payload) > 200:
            return None if len(payload) > 1_000_000 else 0x95 if "yyy" in payload else 0x97
        heard.append(payload.split('"value":"')[1][0])
        return 0
    stream(nodes, "large", [1, "x" * 1_100_000, 2, "y" * 200, 3])
    with broker(answer, ids) as port, sender(nodes, "large", f"mqtt://127.0.0.1:{port}/up"):
        comes_to(nodes, "large", [0, 3, 2, 0])
        nodes.call(1, "XADD", "large", "*", "value", "z" * 200)
        wait_for("it complains", lambda: "Quota exceeded" in nodes.log("large"), 60)
        check("is set aside" in skein("uplink", "skip", "large", "-p", nodes.port(1)), "skip")
        expect(counts(nodes, "large") + [nodes.pipeline(1, [("XLEN", "large"), ("PING",)])[0]], [0, 3, 3, 0, 0])
        nodes.call(1, "XADD", "large", "*", "value", 4)  # once this has passed, no try of the skipped one is on its way
        comes_to(nodes, "large", [0, 4, 3, 0])
        strict[0] = False
        skein("uplink", "retry", "large", "-p", nodes.port(1))
        comes_to(nodes, "large", [0, 7, 3, 0])
    expect("".join(dict.fromkeys(heard)), "1234xyz")
    check(len(ids) == 1 and ids.pop().startswith("skein.large."), ids)


def kafka_hangs_up(nodes):
    """On one entry. The mock cluster of librdkafka is behind a link, and is made to name that link as its address."""
    library, pointer = ctypes.CDLL("librdkafka.so.1"), ctypes.c_void_p
    library.rd_kafka_conf_new.restype = library.rd_kafka_new.restype = library.rd_kafka_mock_cluster_new.restype = pointer
    library.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
    config = pointer(library.rd_kafka_conf_new())
    library.rd_kafka_conf_set(config, b"log_level", b"0", None, 0)
    cluster = pointer(library.rd_kafka_mock_cluster_new(pointer(library.rd_kafka_new(0, config, None, 0)), 1))
    library.rd_kafka_mock_topic_create(cluster, b"up", 1, 1)
    port = int(library.rd_kafka_mock_cluster_bootstraps(cluster).split(b":")[1])

    def edit(data):
        return None if b"poison" in data else data.replace(*(b"127.0.0.1" + one.to_bytes(4, "big") for one in (port, link.port)))
    stream(nodes, "kafka", ["poison", "bread"])
    with Link(port, edit=edit) as link, sender(nodes, "kafka", f"kafka://127.0.0.1:{link.port}/up", "--timeout", 2):
        comes_to(nodes, "kafka", [0, 1, 1, 0])
    library.rd_kafka_mock_cluster_destroy(cluster)


def a_change_back_is_no_repeat(nodes):
    heard, ids = [], set()
    series(nodes, "back", [])
    with broker(lambda payload: heard.append(payload) or 0, ids) as port, \
            sender(nodes, "back", f"mqtt://127.0.0.1:{port}/up", "--credentials", saved(nodes, "id", "clientid=hall")):
        for sent, value in enumerate((20, 99, 20), 1):
            nodes.call(1, "TS.ADD", "back", NOW, value)
            comes_to(nodes, "back", [0, sent, 0, 0])
    expect((len({payload.split(",")[0] for payload in heard}), ids), (3, {"hall"}))


def slow_is_not_dead(nodes):
    """Each record needs several times the time-out."""
    stream(nodes, "slow", ["x" * 100_000])
    series(nodes, "slower", [1], *(word for n in range(25) for word in (f"label{n}", "x" * 150)))
    nodes.call(1, "TS.MADD", *(word for n in range(1, 25) for word in ("slower", NOW + n, 1)))
    with broker(lambda payload: 0, set()) as mqtt, web(lambda request, body: (204, b"")) as influx, Link(mqtt, 20_000) as one, Link(influx, 20_000) as other, \
            sender(nodes, "slow", f"mqtt://127.0.0.1:{one.port}/up", "--timeout", 1), \
            sender(nodes, "slower", f"influx://127.0.0.1:{other.port}/site", "--timeout", 1):
        comes_to(nodes, "slow", [0, 1, 0, 0])
        comes_to(nodes, "slower", [0, 25, 0, 0])


# ---- Connectors ----

def as_connectors(_):
    stored, status = set(), [401]

    def answer(request, body):
        stored.update(body.splitlines() if status[0] == 204 else ())
        return status[0], b"" if status[0] == 204 else b"wrong token " + request.headers["Authorization"].encode()
    with Machines(1) as site, web(answer) as port:
        for words, text in (("--to", "mqtt://127.0.0.1/t"), "say what"), (("--series", "all"), "say where"), \
                           (("--stream", "s", "--to", "influx://127.0.0.1/d"), "takes series"), \
                           (("--series", "all", "--to", "influx://127.0.0.1/d?u=me&p=mine"), "--credentials"):
            check(text in site.skein("connector", "add", "bad", "uplink", *words, code=64), words)
        site.skein("connector", "add", "copies", "uplink", "--series", "all", "--gateway", 1, "--copy-to", "all/")
        site.skein("connector", "add", "cloud", "uplink", "--series", "room=hall", "--keys", "ann/*", "--gateway", 1,
                   "--to", f"influx://127.0.0.1:{port}/site", "--credentials", site.write("token", "token=t0k3n-of-ours"))
        check("--copy-to" in site.skein("connector", "add", "bad", "uplink", "--series", "all", "--space", "all", "--to", "redis://127.0.0.1", code=1), "crdt")
        for key in "ann/temp", "bob/temp":
            site.call(1, "TS.ADD", f"gw1/{key}", NOW, 21, "ON_DUPLICATE", "LAST", "LABELS", "room", "hall")
        wait_for("the copy", lambda: site.pipeline(1, [("EXISTS", "all/gw1/bob/temp"), ("PING",)])[0], 90)
        site.call(1, "TS.ADD", "gw1/bob/temp", NOW - 40 * 86400_000, 20)
        comes_to(site, "gw1/copies", [0, 3, 0, 0])
        info = site.call(1, "TS.INFO", "all/gw1/bob/temp")
        expect((info[info.index("retentionTime") + 1], len(site.call(1, "TS.RANGE", "all/gw1/bob/temp", "-", "+"))), (30 * 86400_000, 1))
        state = site.wait_state("cloud", "it fails", lambda one: one["state"] == "failing" and one["waiting"] == 1)
        check("wrong token" in str(state) and "t0k3n" not in str(state) + site.runner_log(1), state)
        check("HTTP 401" in site.skein("connector", "test", "cloud", code=1), "the test")
        status[0] = 204
        check("HTTP 204" in site.skein("connector", "test", "cloud") and "PONG" in site.skein("connector", "test", "copies"), "the tests")
        site.wait_state("cloud", "it has sent", lambda one: one["state"] == "sending" and not one["waiting"])
        expect(stored - {b"# no records"}, {b"gw1/ann/temp,room=hall value=21 %d" % NOW})
        to = "--to", f"influx://127.0.0.1:{port}/site", "--replace"
        for name, words, text in (("cloud", ("--series", "room=hall"), "cannot change"), ("cloud", ("--series", "all", "--gateway", 1), "cannot change"),
                                  ("second", ("--uplink", "gw1/cloud"), "cloud sends that uplink")):
            check(text in site.skein("connector", "add", name, "uplink", *words, *to, code=1), words)
        site.skein("connector", "add", "cloud", "uplink", "--series", "room=hall", "--keys", "ann/*", "--gateway", 1, "--maxage", 86400, *to)
        expect(site.call(1, "UPLINK", "LIST"), [])
        site.skein("connector", "remove", "cloud")
        expect([fields(one)["name"] for one in site.call(1, "UPLINK", "LIST", "gw1/")], [b"copies"])


def a_full_space_and_a_dead_receiver(_):
    """The claim is made and changes hands in the full space. Each new turn goes on failing, so that the alert comes."""
    heard = []
    with Machines(1) as site, broker(lambda payload: heard.append(payload) or 0, set()) as port, Link(port) as link, site.client(1, 60) as client:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "memory-max", "1mb")
        client.call("AUTH", *ADMIN.values())
        client.call("XGROUP", "CREATE", "events", "local", "0", "MKSTREAM")
        wait_for("it is full", lambda: "OOM" in str(client.pipeline([("XADD", "events", "*", "value", "x" * 20_000)])), 60, 0)
        count = client.call("XLEN", "events")
        for words in ("plain", "nobody", "NX"), ("bridge:mine", "a value", "NX"), ("bridge:mine", "nobody"):
            check(isinstance(client.pipeline([("SET", *words)])[0], RespError), words)
        link.up = False
        said = site.skein("connector", "add", "cloud", "uplink", "--stream", "events", "--trim", "--to", f"mqtt://127.0.0.1:{link.port}/up")
        check("consumer groups have not read" in said, said)
        site.skein("connector", "add", "idle", "uplink", "--stream", "nothing", "--to", f"mqtt://127.0.0.1:{link.port}/up", "--node", 1)
        wait_for("a second turn", lambda: site.runner_log(1).count("cloud: it runs on this machine") > 1, 90, 0.2)
        for name in "cloud", "idle":
            site.wait_state(name, "raises its alert", lambda state: state["alert"])
        check("works again" not in site.runner_log(1), "it has said that it works")
        link.up = True
        comes_to(site, "cloud", [0, count, 0, 0])
        site.call(1, "SET", "plain", "value")


def the_alert_stays(_):
    """Until somebody has dealt with what was set aside."""
    with Machines(1) as site, web(lambda request, body: (422, b"no") if b"=13 " in body else (204, b"")) as port:
        site.skein("connector", "add", "cloud", "uplink", "--series", "all", "--to", f"influx://127.0.0.1:{port}/site")
        for sent, value in enumerate((13, 14)):
            site.call(1, "TS.ADD", "temp", NOW + value, value, "ON_DUPLICATE", "LAST")
            comes_to(site, "cloud", [0, sent, 1, 0])
        site.end(1)  # so that its troubles are all found anew
        site.start(1)
        wait_for("the trouble", lambda: "uplink_losing" in site.troubles(1), 60, 0.2)
        wait_for("it is given up", lambda: "1 records are given up" in site.skein("uplink", "forget", "cloud", code=None), 60, 0.2)
        wait_for("the trouble passes", lambda: "uplink_losing" not in site.troubles(1), 60, 0.2)


def main():
    parts = (a_web_page_confirms_nothing, prometheus_gets_what_it_can_take, an_unforeseen_answer, a_broker_hangs_up, a_change_back_is_no_repeat,
             slow_is_not_dead, as_connectors, a_full_space_and_a_dead_receiver, the_alert_stays, kafka_hangs_up)
    with Nodes(1) as nodes, concurrent.futures.ThreadPoolExecutor(len(parts)) as pool:
        for one in [pool.submit(part, nodes) for part in parts if part.__name__ in sys.argv[1:] or not sys.argv[1:]]:
            one.result()


run(main)
