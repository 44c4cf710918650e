# all: a minute
"""Uplinks against real receivers on loopback, which are away, hang and refuse, while leaders and senders are killed."""
import base64
import contextlib
import ctypes
import gzip
import http.server
import json
import os
import shutil
import signal
import socketserver
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request

import mosquitto
from harness import LONG, SKEIN, ConnectionLost, Resp, RespError, cannot_run, check, expect, run, wait_for
from mosquitto import call, certificate, listens
from nodes import Nodes, fields, own_base, skein

SETTINGS = ("--heartbeat-idle", "200ms", "--election-min", "300ms", "--election-max", "1s", "--request-timeout", "5s")
PATH = os.environ["PATH"] + ":/usr/sbin"
PROGRAMS = {"nats-server": "nats-server", "kcat": "kcat", "influxd": "influxdb", "prometheus": "prometheus", "redis-server": "redis-server", "zstd": "zstd"}
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
NOW = int(time.time()) * 1000


@contextlib.contextmanager
def running(nodes, name, *words, port=None):
    with open(nodes.path(f"{name}.log"), "w") as log:
        process = subprocess.Popen([shutil.which(words[0], path=PATH), *map(str, words[1:])], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                   env=ENVIRONMENT, cwd=nodes.folder)
    try:
        wait_for(f"{name} listens", lambda: not port or process.poll() is not None or listens(port), 90)
        check(not port or process.poll() is None, nodes.log(name))
        yield process
    except Exception:
        print(f"---- {name}\n{nodes.log(name)[-1500:]}")
        raise
    finally:
        process.kill()
        process.wait(60)


def freeze(process):
    """One thread takes the signal, and the others go on serving until that one has had the processor."""
    process.send_signal(signal.SIGSTOP)
    wait_for("all its threads have stopped", lambda: os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT), 90)


def sender(nodes, number, name, url, *more, log="sender"):
    return running(nodes, log, SKEIN, "uplink", "run", name, "--to", url, "-p", nodes.port(number), *more)


def drain(nodes, name, url, *more):
    with sender(nodes, 1, name, url, "--drain", *more) as process:
        expect(process.wait(120), 0)


def complains(nodes, text, log="sender"):
    wait_for(f"the sender says {text}", lambda: text in nodes.log(log), 90)


def fails(nodes, name, url, text, *more):
    """It keeps trying, and gives nothing up."""
    before = info(nodes, name)
    with sender(nodes, 1, name, url, *more):
        complains(nodes, "still trying")
        complains(nodes, text)
    check(before["depth"] and counts(nodes, name) == [before[what] for what in ("depth", "sent", "rejected", "lost")], info(nodes, name))


def info(nodes, name, number=1):
    return fields(nodes.call(number, "UPLINK", "INFO", name))


def counts(nodes, name, number=1):
    found = info(nodes, name, number)
    return [found[what] for what in ("depth", "sent", "rejected", "lost")]


def drained(nodes, name, number=1):
    wait_for(f"{name} is drained", lambda: not info(nodes, name, number)["depth"], 120, 0.05)


def add(nodes, key, numbers, number=1, more=()):
    """Each once, whatever happens to the leader."""
    for part in range(0, len(numbers), 100):
        def added():
            with contextlib.suppress(ConnectionLost), Resp(nodes.port(number), 30) as client:
                adds = [("XADD", key, *more, f"{n}-1", "n", n) for n in numbers[part:part + 100]]
                replies = client.pipeline([("MULTI",), *adds, ("EXEC",)])[-1]
                return isinstance(replies, list) and all(isinstance(one, bytes) or "equal or smaller" in str(one) for one in replies)
        wait_for("entries are added", added, 90)


def stream(nodes, name, count, big=0):
    """Entries 1 to count, and an entry of `big` bytes after the fifth."""
    nodes.call(1, "UPLINK", "CREATE", name, "STREAM", name + ":in")
    add(nodes, name + ":in", range(1, 6))
    if big:
        nodes.call(1, "XADD", name + ":in", "5-2", "blob", os.urandom(big // 2).hex())
    add(nodes, name + ":in", range(6, count + 1))


def numbers(lines):
    """In the order of their first arrival."""
    return list(dict.fromkeys(int(json.loads(line)["fields"]["n"]) for line in lines))


def saved(nodes, name, text):
    with open(nodes.path(name), "w", newline="") as file:
        file.write(text)
    return nodes.path(name)


def trusting(nodes, authority="ca", more=""):
    return "--credentials", saved(nodes, "credentials", f"\ufeff# as saved on Windows\r\nCACERT = {nodes.path(authority)}.crt\r\n{more}")


# ---- The command line ----

def wrong_usage(nodes):
    stream(nodes, "usage", 6)
    for words, code, text in [
            (["--to", "http://127.0.0.1"], 64, "mqtt://"),
            (["--to", "mqtt://me:secret@127.0.0.1/t"], 64, "--credentials"),
            (["--to", "mqtt://127.0.0.1:99999/t"], 64, "no host"),
            (["--to", "mqtt://127.0.0.1/t/#"], 1, "wildcards"),
            (["--to", "nats://127.0.0.1"], 1, "subject"),
            (["--to", "kafka://127.0.0.1/a/b"], 1, "topic"),
            (["--to", "kafka://127.0.0.1/t", "--credentials", saved(nodes, "acks", "kafka.acks=0")], 1, "kafka.acks cannot be set"),
            (["--to", "kafka://127.0.0.1,,127.0.0.1/t"], 64, "no host"),
            (["--to", "prometheus://127.0.0.1", "--credentials", saved(nodes, "header", "header=secret")], 64, "NAME: VALUE"),
            (["--to", "influx://127.0.0.1"], 1, "DATABASE"),
            (["--to", "influx://127.0.0.1/db"], 64, "takes series"),
            (["--to", "redis://127.0.0.1/key"], 1, "prefix"),
            (["--to", "redis://127.0.0.1", "--compression", "gzip"], 64, "none"),
            (["--to", "mqtt://127.0.0.1/t", *trusting(nodes)], 64, "mqtt+tls://"),
            (["--to", "mqtts://127.0.0.1/t", "--credentials", saved(nodes, "gone", "cacert=secret.crt")], 64, "cacert: No such file"),
            (["--to", "mqtt://127.0.0.1/t", "--credentials", saved(nodes, "bare", "secret\n")], 64, "line 1")]:
        said = skein("uplink", "run", "usage", "-p", nodes.port(1), *words, code=code)
        check(text in said and "secret" not in said, f"{words}: {said}")
    check("no uplink 'none'" in skein("uplink", "run", "none", "-p", nodes.port(1), "--to", "redis://127.0.0.1:1", code=1), "an unknown uplink")
    # Its entries are from 1970, and nobody sends them.
    wait_for("a trouble", lambda: b'skein_trouble{trouble="uplink_stalled"} 1' in nodes.call(1, "NODE", "METRICS"))
    check(b'skein_uplink_depth{space="default",uplink="usage"} 6' in nodes.call(1, "NODE", "METRICS"), "the depth")
    check(b"uplink0:name=usage,space=default,depth=6," in nodes.call(1, "INFO", "uplinks"), "INFO")
    check("delivered nothing" in call(SKEIN, "status", "-p", nodes.port(1), code=None), "skein status")
    expect(nodes.call(1, "UPLINK", "DROP", "usage"), 6)


# ---- Brokers ----

def to_mosquitto(nodes, base):
    plain, secure = base + 1, base + 2
    call("mosquitto_passwd", "-c", "-b", nodes.path("passwords"), "site", "pass word")
    saved(nodes, "acl", "topic read #\nuser site\ntopic write up/#\n")
    config = saved(nodes, "mosquitto.conf", f"""user {call("id", "-un").strip()}
allow_anonymous true\npassword_file passwords\nacl_file acl\nmax_packet_size 20000\nmax_queued_messages 0\nlog_type all\nlistener {plain} 127.0.0.1
listener {secure} 127.0.0.1\ncertfile server.crt\nkeyfile server.key\n""")
    url, login = f"mqtts://127.0.0.1:{secure}/up/a", 'user=site\r\npassword="pass word"\r\n'
    stream(nodes, "mqtt", 600, big=60000)
    fails(nodes, "mqtt", url, "refused")
    with running(nodes, "mosquitto", "mosquitto", "-c", config, port=plain) as broker, \
            running(nodes, "sub", "mosquitto_sub", "-h", "127.0.0.1", "-p", plain, "-q", 1, "-t", "up/#", "-F", "%t %x"):
        def heard(topic):
            return [bytes.fromhex(line.split()[1]) for line in nodes.log("sub").split("\n")[:-1] if line.split()[0] == topic]
        wait_for("the subscriber is there", lambda: "SUBACK" in nodes.log("mosquitto"), 60)
        fails(nodes, "mqtt", url, "TLS", *trusting(nodes, "other", login))
        fails(nodes, "mqtt", url, "refuses the connection", *trusting(nodes, "ca", "user=site\npassword=wrong"))
        fails(nodes, "mqtt", url, "Not authorized", *trusting(nodes))
        with sender(nodes, 1, "mqtt", url, "--timeout", 1, *trusting(nodes, "ca", login)):
            drained(nodes, "mqtt")
            freeze(broker)
            before = len(nodes.log("sender"))
            add(nodes, "mqtt:in", range(601, 701))
            wait_for("it gives up on the connection", lambda: "still trying" in nodes.log("sender")[before:], 90)
            expect(counts(nodes, "mqtt"), [100, 600, 1, 0])
            broker.send_signal(signal.SIGCONT)
            drained(nodes, "mqtt")
        wait_for("all have arrived", lambda: numbers(heard("up/a")) == list(range(1, 701)), 60)
        (_, rejected), = nodes.call(1, "XRANGE", "uplink:mqtt:rejected", "-", "+")
        expect(rejected, [b"id", b"5-2", b"why", b"the broker takes packets of at most 20000 bytes"])

        stream(nodes, "packed", 300, big=60000)
        nodes.call(1, "XADD", "packed:in", "301-1", "n", 301, 'a"\n', "é\\", "raw", b"\xff\0")
        drain(nodes, "packed", f"mqtts://127.0.0.1:{secure}/up/b", "--compression", "gzip", *trusting(nodes, "ca", login))
        expect(counts(nodes, "packed"), [0, 301, 1, 0])
        wait_for("all have arrived", lambda: numbers(gzip.decompress(b"".join(heard("up/b"))).splitlines()) == list(range(1, 302)), 60)
        last = json.loads(gzip.decompress(heard("up/b")[-1]).splitlines()[-1])
        expect((last["stream"], last["entry"], last["fields"]), ("packed:in", "301-1", {"n": "301", 'a"\n': "é\\", "raw": {"base64": "/wA="}}))


def nats_request(port, subject, body):
    with Resp(port, 30) as client:
        body = json.dumps(body)
        client.send(f'CONNECT {{"verbose":false,"auth_token":"t0k"}}\r\nSUB in 1\r\nPUB {subject} in {len(body)}\r\n{body}\r\n'.encode())
        lines = client.socket.makefile("rb")
        while not lines.readline().startswith(b"MSG"):
            pass
        return json.loads(lines.readline())


def to_nats(nodes, base):
    port, url = base + 3, f"nats://127.0.0.1:{base + 3}"
    server = ("nats-server", "-a", "127.0.0.1", "-p", port, "-js", "-sd", nodes.path("nats"), "--auth", "t0k")
    token = "--credentials", saved(nodes, "token", "token=t0k")

    def stored(name):
        count = nats_request(port, f"$JS.API.STREAM.INFO.{name}", {})["state"]["messages"]
        return [base64.b64decode(nats_request(port, f"$JS.API.STREAM.MSG.GET.{name}", {"seq": n + 1})["message"]["data"]) for n in range(count)]
    stream(nodes, "nats", 40, big=20000)
    stream(nodes, "zstd", 200, big=2_400_000)
    with running(nodes, "nats", *server, port=port) as process:
        fails(nodes, "nats", url + "/up.a", "no stream of JetStream", *token)
        for name in "ab":
            config = {"name": name, "subjects": [f"up.{name}"], "max_msg_size": 10000, "duplicate_window": 3600 * 10**9}
            nats_request(port, f"$JS.API.STREAM.CREATE.{name}", config)
        fails(nodes, "nats", url + "/up.a", "Authentication")
        with sender(nodes, 1, "nats", url + "/up.a", "--timeout", 1, *token):
            drained(nodes, "nats")
            freeze(process)
            before = len(nodes.log("sender"))
            add(nodes, "nats:in", range(41, 61))
            wait_for("it gives up on the connection", lambda: "still trying" in nodes.log("sender")[before:], 90)
            process.send_signal(signal.SIGCONT)
            drained(nodes, "nats")
        expect(counts(nodes, "nats"), [0, 60, 1, 0])
        expect([json.loads(line)["entry"] for line in stored("a")], [f"{n}-1" for n in range(1, 61)])  # without repeats
        drain(nodes, "zstd", url + "/up.b", "--compression", "zstd", *token)
        expect(counts(nodes, "zstd"), [0, 200, 1, 0])
        expect(numbers(call("zstd", "-dc", data=b"".join(stored("b"))).splitlines()), list(range(1, 201)))
    add(nodes, "nats:in", range(61, 63))
    with running(nodes, "nats", *server, "--tls", "--tlscert", "named.crt", "--tlskey", "named.key", port=port):
        fails(nodes, "nats", f"nats+tls://localhost:{port}/up.a", "SSL", *trusting(nodes, "other", "token=t0k"))
        fails(nodes, "nats", f"nats+tls://127.0.0.1:{port}/up.a", "SSL", *trusting(nodes, "ca", "token=t0k"))
        drain(nodes, "nats", f"nats+tls://localhost:{port}/up.a", *trusting(nodes, "ca", "token=t0k"))


def to_kafka(nodes, base):
    library, pointer = ctypes.CDLL("librdkafka.so.1"), ctypes.c_void_p
    library.rd_kafka_conf_new.restype = library.rd_kafka_new.restype = library.rd_kafka_mock_cluster_new.restype = pointer
    library.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
    config = pointer(library.rd_kafka_conf_new())
    library.rd_kafka_conf_set(config, b"log_level", b"0", None, 0)
    cluster = pointer(library.rd_kafka_mock_cluster_new(pointer(library.rd_kafka_new(0, config, None, 0)), 1))
    address = library.rd_kafka_mock_cluster_bootstraps(cluster).decode()
    check(address.startswith("127.0.0.1:"), address)
    library.rd_kafka_mock_topic_create(cluster, b"up", 3, 1)
    url = f"kafka://{address}/up"
    stream(nodes, "kafka", 500, big=1_200_000)
    library.rd_kafka_mock_broker_set_down(cluster, 1)
    fails(nodes, "kafka", url, "the receiver", "--timeout", 1)
    library.rd_kafka_mock_broker_set_up(cluster, 1)
    library.rd_kafka_mock_broker_set_rtt(cluster, 1, 600_000)
    fails(nodes, "kafka", url, "the receiver", "--timeout", 1)
    library.rd_kafka_mock_broker_set_rtt(cluster, 1, 0)
    produce, not_enough_replicas, not_authorized, too_large = 0, 19, 29, 10
    library.rd_kafka_mock_push_request_errors(cluster, produce, ctypes.c_size_t(3), not_enough_replicas, not_authorized, too_large)
    drain(nodes, "kafka", f"kafka://127.0.0.1:{base + 10},{address}/up", "--compression", "zstd",  # the first host is down
          "--credentials", saved(nodes, "limit", "kafka.message.max.bytes=1000000\nkafka.enable.idempotence=true"))
    expect(counts(nodes, "kafka"), [0, 500, 1, 0])
    lines = [line.split(" ", 2) for line in call("kcat", "-C", "-b", address, "-t", "up", "-e", "-q", "-f", "%k %h %s\\n").splitlines()]
    expect(numbers(line[2] for line in lines), list(range(1, 501)))
    expect(lines[0][:2], ["kafka:in", "skein-id=" + json.loads(lines[0][2])["id"]])
    nodes.call(1, "XADD", "kafka:in", "501-1", "blob", "x" * 1_200_000)  # by default the broker's limit decides
    fails(nodes, "kafka", url, "No such configuration property", "--credentials", saved(nodes, "wrong", "kafka.nonsense=1"))
    drain(nodes, "kafka", url, "--credentials", saved(nodes, "plain", "kafka.enable.idempotence=false"))
    expect(counts(nodes, "kafka"), [0, 501, 1, 0])
    library.rd_kafka_mock_cluster_destroy(cluster)


# ---- Stores of series ----

def ask_http(port, path, data=None):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with contextlib.suppress(OSError), opener.open(f"http://127.0.0.1:{port}{path}", data, timeout=60) as answer:
        return answer.read()


def readings(nodes, name):
    """Two series with 300 samples each, one that is not selected, and one whose name few can spell."""
    samples = {room: [(NOW - 600_000 + 1000 * n, n / 7 + shift) for n in range(300)] for room, shift in (("hall, east", 0), ("lab", 1e20))}
    for room, some in samples.items():
        nodes.call(1, "TS.CREATE", f"{name}:{room}", "DUPLICATE_POLICY", "LAST", "LABELS", "__name__", "temp", "to", name, "room-name", room)
        nodes.pipeline(1, [("TS.ADD", f"{name}:{room}", at, repr(value)) for at, value in some[:200]])
    nodes.call(1, "TS.ADD", f"{name}:other", NOW, 1, "ON_DUPLICATE", "LAST", "LABELS", "to", "nobody")
    nodes.call(1, "UPLINK", "CREATE", name, "SERIES", "FILTER", f"to={name}")
    nodes.pipeline(1, [("TS.ADD", f"{name}:{room}", at, repr(value)) for room, some in samples.items() for at, value in some[200:]])
    nodes.call(1, "TS.ADD", f"#{name}", NOW, 2, "ON_DUPLICATE", "LAST", "LABELS", "to", name)
    return samples


def to_influx(nodes, base):
    port = base + 6
    config = saved(nodes, "influx.conf", f'''reporting-enabled = false\nbind-address = "127.0.0.1:{base + 7}"\n[meta]\ndir = "influx/meta"
[data]\ndir = "influx/data"\nwal-dir = "influx/wal"\n[monitor]\nstore-enabled = false\n[http]\nbind-address = "127.0.0.1:{port}"\n''')
    samples, url = readings(nodes, "influx"), f"influx://127.0.0.1:{port}/site"

    def query(text):
        return ask_http(port, "/query?db=site&epoch=ms&" + urllib.parse.urlencode({"q": text}), b"")
    with running(nodes, "influx", "influxd", "-config", config, port=port) as server:
        fails(nodes, "influx", url, "database not found")
        fails(nodes, "influx", f"influx://127.0.0.1:{port}/write?rp=none", "HTTP 400")  # not the records' fault
        wait_for("a database", lambda: query("CREATE DATABASE site"), 60)
        freeze(server)
        fails(nodes, "influx", url, "timed out", "--timeout", 1)
        server.send_signal(signal.SIGCONT)
        ask_http(port, "/write?db=site&precision=ms", f'influx:text value="a" {NOW - 500_000}'.encode())
        nodes.call(1, "TS.ADD", "influx:text", NOW - 500_000, 3, "ON_DUPLICATE", "LAST", "LABELS", "to", "influx")
        drain(nodes, "influx", url, "--compression", "gzip")
        samples["lab"][7] = (samples["lab"][7][0], -1.5)
        nodes.call(1, "TS.ADD", "influx:lab", *samples["lab"][7])
        drain(nodes, "influx", url)
        found = json.loads(query('SELECT value FROM temp GROUP BY "room-name"'))["results"][0]["series"]
        expect({one["tags"]["room-name"]: [(at, float(value)) for at, value in one["values"]] for one in found}, samples)
    expect(counts(nodes, "influx"), [0, 601, 2, 0])
    rejected = {entry[1].decode(): entry[3].decode() for _, entry in nodes.call(1, "XRANGE", "uplink:influx:rejected", "-", "+")}
    check("field type conflict" in rejected[f"influx:text@{NOW - 500_000}=3"] and "spell" in rejected[f"#influx@{NOW}=2"], rejected)


def to_prometheus(nodes, base):
    port, secure = base + 8, base + 9
    samples = readings(nodes, "prom")
    words = ("prometheus", "--config.file", saved(nodes, "prometheus.yml", "{}"), "--storage.tsdb.path", "tsdb", "--web.enable-remote-write-receiver")

    def query(text):
        return json.loads(ask_http(port, "/api/v1/query?" + urllib.parse.urlencode({"query": text, "time": NOW // 1000 + 1})))["data"]["result"]
    with running(nodes, "prometheus", *words, "--web.listen-address", f"127.0.0.1:{port}", port=port):
        drain(nodes, "prom", f"prometheus://127.0.0.1:{port}")
        expect({one["metric"]["room_name"]: [(at * 1000, float(value)) for at, value in one["values"]] for one in query("temp[1h]")}, samples)
        expect([one["metric"] for one in query("_prom")], [{"__name__": "_prom", "skein_name": "#prom", "to": "prom"}])
    nodes.call(1, "TS.ADD", "prom:lab", NOW, 5)
    web = saved(nodes, "web.yml", "tls_server_config: {cert_file: server.crt, key_file: server.key}")
    with running(nodes, "prometheus", *words, "--web.listen-address", f"127.0.0.1:{secure}", "--web.config.file", web, port=secure):
        fails(nodes, "prom", f"prometheus://127.0.0.1:{secure}", "the receiver")  # it says 400 to plain HTTP
        fails(nodes, "prom", f"prometheus+tls://127.0.0.1:{secure}", "certificate", *trusting(nodes, "other"))
        drain(nodes, "prom", f"prometheus+tls://127.0.0.1:{secure}", *trusting(nodes))
    expect(counts(nodes, "prom"), [0, 602, 0, 0])


# ---- Stand-ins, for what Debian has no server for, or a real one does only by chance ----

@contextlib.contextmanager
def serving(handler):
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server.server_address[1]
        server.shutdown()


def to_influx_2(nodes, base):
    """It refuses an empty body. Later a proxy before it refuses everything."""
    stored, broken = [], threading.Event()

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            known = (self.path, self.headers["Authorization"]) == ("/api/v2/write?org=o&bucket=b&precision=ms", "Token t0k")
            status = 401 if not known else 400 if broken.is_set() or not body or b"value=13" in body else 204
            stored.extend(line for line in body.splitlines() if status == 204 and not line.startswith(b"#"))
            self.send_response_only(status)
            self.send_header("Content-Length", "0")
            self.end_headers()

    def write(*values):
        nodes.call(1, "TS.MADD", *[word for value in values for word in ("two", value, value)])
    nodes.call(1, "TS.CREATE", "two", "DUPLICATE_POLICY", "LAST", "LABELS", "to", "two")
    nodes.call(1, "UPLINK", "CREATE", "two", "SERIES", "FILTER", "to=two")
    write(13, 14)
    with serving(Handler) as port, sender(nodes, 1, "two", f"influx://127.0.0.1:{port}/api/v2/write?org=o&bucket=b",
                                          "--credentials", saved(nodes, "token", "token=t0k")):
        drained(nodes, "two")
        broken.set()
        write(15, 16)
        complains(nodes, "still trying")
        expect(counts(nodes, "two"), [2, 1, 1, 0])
        broken.clear()
        drained(nodes, "two")
    expect(stored, [b"two,to=two value=%d %d" % (n, n) for n in (14, 15, 16)])


def keeps_labels(nodes, base):
    """The receiver's leader changes just as the series would be created."""
    requests = []

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError):
                for head in self.rfile:
                    words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(head[1:]))]
                    requests.extend([words] if words[0] == b"TS.ADD" else [])
                    self.wfile.write(b"-CLUSTERDOWN no leader\r\n" if requests == [words] else b":1\r\n")
    nodes.call(1, "TS.CREATE", "labelled", "DUPLICATE_POLICY", "LAST", "LABELS", "to", "labelled")
    nodes.call(1, "TS.MADD", "labelled", 1, 1, "labelled", 2, 2)
    nodes.call(1, "UPLINK", "CREATE", "labelled", "SERIES", "FILTER", "to=labelled")
    with serving(Handler) as port:
        drain(nodes, "labelled", f"redis://127.0.0.1:{port}")
    expect([(words[2], words[6:]) for words in requests[1:]], [(b"1", [b"LABELS", b"to", b"labelled"]), (b"2", [])])


# ---- Redis, with everything going wrong ----

def through_failures(nodes, base):
    port, secure = base + 4, base + 5
    url = f"redis://127.0.0.1:{port}/2?prefix=site7/"
    nodes.call(1, "UPLINK", "CREATE", "cloud", "STREAM", "events", "TRIM")
    add(nodes, "events", range(1, 301), more=("MAXLEN", 250))
    expect(counts(nodes, "cloud"), [250, 0, 0, 50])
    check(b'skein_trouble{trouble="uplink_losing"} 1' in nodes.call(1, "NODE", "METRICS"), "a trouble")
    fails(nodes, "cloud", url, "refused")
    total = 300
    with running(nodes, "redis", "redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "", "--tls-port", secure, "--tls-auth-clients", "no",
                 "--tls-cert-file", "server.crt", "--tls-key-file", "server.key", port=port) as redis, Resp(port, 60) as there:
        there.call("SELECT", 2)
        there.call("CONFIG", "SET", "maxmemory", 1)
        fails(nodes, "cloud", url, "OOM")
        there.call("CONFIG", "SET", "maxmemory", 0)
        for round_ in range(30 if LONG else 4):
            leader = wait_for("a leader", lambda: nodes.spaces(1)["default"]["leader"], 60)
            other = leader % 3 + 1
            with sender(nodes, leader, "cloud", url, "--timeout", 1), sender(nodes, other, "cloud", url, "--timeout", 1, log="second"):
                if round_ % 2:
                    freeze(redis)
                add(nodes, "events", range(total + 1, total + 301), other)
                nodes.end(leader)
                redis.send_signal(signal.SIGCONT)
                add(nodes, "events", range(total + 301, total + 601), other)
                nodes.start(leader)
            total += 600
        add(nodes, "events", [total + 1])
        drain(nodes, "cloud", f"rediss://127.0.0.1:{secure}/2?prefix=site7/", *trusting(nodes))
        expect([int(entry[1]) for _, entry in there.call("XRANGE", "site7/events", "-", "+")], list(range(51, total + 2)))
        expect(counts(nodes, "cloud") + [nodes.call(1, "XLEN", "events")], [0, total - 49, 0, 50, 0])
        # Another writer has taken this ID.
        there.call("XADD", "site7/events", f"{total + 2}-1", "n", "other")
        add(nodes, "events", [total + 2, total + 3])
        drain(nodes, "cloud", url)
        expect(counts(nodes, "cloud"), [0, total - 48, 1, 50])


# ---- A gateway that is cut off ----

def own_space(nodes, base):
    nodes.create_space("gw", "primary", "OPTION", "nodes", 3, "failover", "manual")
    nodes.call(3, "UPLINK", "CREATE", "gw:cloud", "STREAM", "gw:events")
    nodes.call(3, "UPLINK", "CREATE", "gw:samples", "SERIES")
    nodes.call(3, "ACL", "SETUSER", "device", "on", ">secret", "~gw:*", "+@all")
    add(nodes, "gw:events", range(1, 11), 3)
    with Nodes(1) as cloud:
        url = f"redis://127.0.0.1:{cloud.port(1)}"
        cloud.call(1, "SPACE", "CREATE", "merged", "PREFIX", "gw:te", "PROTOCOL", "crdt")  # it knows only ON_DUPLICATE MAX
        with sender(nodes, 1, "gw:cloud", url):  # node 1 has no copy, and cannot block
            drained(nodes, "gw:cloud")
        nodes.end(1)
        nodes.end(2)
        for first in 11, 21:
            nodes.end(3)
            nodes.start(3)
            add(nodes, "gw:events", range(first, first + 10), 3)
            with sender(nodes, 3, "gw:cloud", url, "--user", "device", "--pass", "secret"):
                drained(nodes, "gw:cloud", 3)
            with sender(nodes, 3, "gw:samples", url):
                nodes.call(3, "TS.ADD", "gw:temp", 100 - first, first, "ON_DUPLICATE", "LAST", "LABELS", "room", "hall")
                drained(nodes, "gw:samples", 3)
        expect(cloud.call(1, "TS.RANGE", "gw:temp", "-", "+"), nodes.call(3, "TS.RANGE", "gw:temp", "-", "+"))
        check([[b"room", b"hall"]] in cloud.call(1, "TS.INFO", "gw:temp"), "the labels")
        expect([int(entry[1]) for _, entry in cloud.call(1, "XRANGE", "gw:events", "-", "+")], list(range(1, 31)))
    with nodes.client(3, 60) as client:
        check(isinstance(client.pipeline([("AUTH", "device", "wrong")])[0], RespError), "a wrong password")
    nodes.start(1)
    nodes.start(2)
    expect(nodes.call(1, "XLEN", "gw:events"), 30)
    nodes.call(1, "SPACE", "ALTER", "gw", "OPTION", "nodes", "3,2")
    wait_for("the space has a backup", lambda: fields(fields(nodes.call(2, "SPACE", "INFO", "gw"))["options"])["in-sync"] == b"2,3", 90)
    expect(counts(nodes, "gw:cloud", 2), [0, 30, 0, 0])


def main():
    mosquitto.need()
    missing = [package for program, package in PROGRAMS.items() if not shutil.which(program, path=PATH)]
    if missing:
        cannot_run("apt install libnats-dev " + " ".join(missing))
    base = own_base()
    with Nodes(3, SETTINGS) as nodes:
        authority = certificate(nodes.folder, "ca")
        certificate(nodes.folder, "other")
        certificate(nodes.folder, "server", authority)
        certificate(nodes.folder, "named", authority, "DNS:localhost")
        wrong_usage(nodes)
        for part in to_mosquitto, to_nats, to_kafka, to_influx, to_prometheus, to_influx_2, keeps_labels, through_failures, own_space:
            if part.__name__ in sys.argv[1:] or not sys.argv[1:]:
                part(nodes, base)


run(main)
