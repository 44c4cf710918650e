"""NODE REFUSALS and `skein refusals`, and what the audit log has of refusals, changes and polling."""
import hashlib
import json
import pathlib
import re
import socket
import ssl

from harness import RespError, check, expect, run, wait_for
from mosquitto import certificate
from mqtt import Brokers, Client, Closed
from nodes import fields, skein
from secure import client_hello
from web import status

SECRET = "a-long-secret-of-the-plug"
HASH = hashlib.sha256(SECRET.encode()).hexdigest()


class Site(Brokers):
    def start(self, number, *more, **others):
        if number == 1:
            pair = certificate(self.folder, "broker")
            more += ("--http-port", self.base + 16, "--mqtt-listeners",
                     f"mqtt://127.0.0.1:{self.base + 17} packet-size=2kb payload-size=100, "
                     f"mqtts://127.0.0.1:{self.base + 18} cert={pair}.crt key={pair}.key")
        super().start(number, "--request-timeout", "30s", "--password-rounds", 1000, *more, **others)


def refusals(admin, *words):
    reply = admin.call("NODE", "REFUSALS", *words)
    return [{"node": node, **fields(row)} for node, rows in zip(reply[::2], reply[1::2]) for row in rows]


def only(admin, pattern, *names):
    (row,) = wait_for(f"a refusal of {pattern}", lambda: refusals(admin, "MATCH", pattern), 60)
    return [row[name].decode() if isinstance(row[name], bytes) else row[name] for name in names]


def audited(site, admin, marks=iter(range(1000))):
    """All records of node 1 so far."""
    mark = f"mark{next(marks)}."
    admin.call("ACL", "GETUSER", mark)

    def records():
        text = "".join(path.read_text() for path in sorted(pathlib.Path(site.path(1, "audit")).glob("*")))
        return mark in text and [line for line in text.splitlines() if "getuser mark" not in line]
    return wait_for("the audit log is written", records, 60)


def any_node_names_the_client(site, admin):
    admin.call("DEVICE", "ADD", "plug", "SHA256", HASH)
    plug = site.connect(2, "x", login=("plug", SECRET), will=("tele/plug/LWT", "gone", 0, False, {}))
    expect([plug.publish("tele/plug/SENSOR", 1) for _ in range(3)], [0x87] * 3)
    plug.subscribe("cmnd/plug/#")
    plug.subscribe("devices/plug/#")
    expect(only(admin, "*SENSOR", "node", "action", "id", "object", "count"), [2, "publish", "plug", "tele/plug/SENSOR", 3])
    expect([row["action"] for row in refusals(admin, "MATCH", "plug")], [b"subscribe", b"publish", b"will"])
    expect(len(refusals(admin, "COUNT", 2)), 2)
    expect(Client(site.mqtt_port(2), "x", login=("plug", "wrong")).code, 0x87)
    expect(only(admin, "login", "user", "why"), ["plug", "wrong secret"])
    holder = site.connect(1, "taken", login=("hall", "word"))
    expect(Client(site.mqtt_port(1), "taken", login=("shop", "word")).code, 0x85)
    expect(only(admin, "taken", "action", "user"), ["client-id", "shop"])
    expect(holder.publish("shop/till", 1), 0x87)
    expect(fields(admin.call("ACL", "LOG")[0])["object"], b"shop/till")
    check(re.search(r"3 times, node 2: client 'plug' .*\n +publish 'tele/plug/SENSOR': a device may",
                    skein("refusals", "--addr", site.address(1))), "the list")


def limits_and_handshakes(site, admin):
    client = Client(site.base + 17, "camera")
    expect(client.publish("photo", "x" * 200), 0x97)
    expect(only(admin, "photo", "id", "why"), ["camera", "it is above its listener's payload-size"])
    client.send(client.publication("photo", "x" * 3000))
    check("packet-size" in only(admin, "connection", "why")[0], "a large packet")
    try:
        ssl.create_default_context().wrap_socket(socket.create_connection(("127.0.0.1", site.base + 18), 60), server_hostname="127.0.0.1")
    except ssl.SSLError:
        pass
    check(re.search("unknown ca|did not finish", only(admin, "tls", "why")[0]), "a client that does not trust the node")
    with socket.create_connection(("127.0.0.1", site.base + 18), 60, ("127.0.0.2", 0)) as silent:
        silent.sendall(client_hello(ssl.create_default_context()))
        silent.recv(1)
    check("did not finish" in only(admin, "127.0.0.2", "why")[0], "one that hangs up without an alert")
    admin.call("MQTT", "LINK", "typed", "STREAM", "typed", "MAXLEN", 9)
    admin.call("SET", "typed", 1)
    try:
        site.connect(1, "old", version=4).publish("typed", 1)
    except Closed:
        pass
    check("wrong type" in only(admin, "old", "why")[0], "a message that is pushed back")


def text_stays_text(site, admin):
    with site.client(1, 60) as narrow:
        narrow.call("AUTH", "hall", "word")
        replies = narrow.pipeline([("GET", b"odd\x1b[2J\n\xff"), ("NODE", "REFUSALS"), ("NODE", "QUERY", "2", "NODE", "REFUSALS", "LOCAL")])
        check(all("NOPERM" in str(reply) for reply in replies), replies)
    check("odd?[2J??" in skein("refusals", "*odd*", "--addr", site.address(1)), "escapes")
    expect([row["object"] for row in json.loads(skein("refusals", "*odd*", "--json", "--addr", site.address(1)))], ["get: key odd?[2J??"])
    for words in (["MATCH"], ["COUNT", 0], ["MATCH", "x" * 300]):
        check(isinstance(admin.pipeline([("NODE", "REFUSALS", *words)])[0], RespError), words)


def floods_cost_few_records(site, admin):
    before = len(audited(site, admin))
    client = site.connect(1, "loud", login=("hall", "word"))
    client.send(client.publication("same", 1) * 5000)
    expect(client.publish("hall/end", 1), 0)
    expect(only(admin, "same", "count"), [5000])
    expect([re.search(r"count (\d+)", line)[1] for line in audited(site, admin)[before:]], ["1", "10", "100", "1000"])
    client.send(b"".join(client.publication(f"new/{i}", 1) for i in range(5000)))
    expect(client.publish("hall/end", 1), 0)
    check(len(audited(site, admin)) - before < 60, "new topics are rationed")
    expect(len(admin.call("NODE", "REFUSALS", "LOCAL")), 256)
    expect(only(admin, "photo", "count"), [1])


def changes_are_audited(site, admin):
    before = len(audited(site, admin))
    admin.pipeline([("DEVICE", "ADD", "a", "SHA256", HASH, "USER", "hall"), ("DEVICE", "ADD", "b", "SECRET", SECRET), ("DEVICE", "GET", "a"),
                    ("DEVICE", "INVITE", HASH, 5, 600), ("MQTT", "LINK", "#", "STREAM", "all", "MAXLEN", 9), ("UPLINK", "CREATE", "out", "STREAM", "all"),
                    ("RULE", "CREATE", "hot", "SERIES", "FILTER", "kind=temp", "ABOVE", 90), ("MQTT", "LINKS"), ("RULE", "LIST"),
                    ("MULTI",), ("DEVICE", "DEL", "a"), ("DISCARD",), ("MULTI",), ("DEVICE", "SET", "a", "DISABLED", "yes"), ("EXEC",)])
    site.connect(1, "x", login=("meter", f"{SECRET}:{'r' * 20}"))
    expect([re.search(r'what="(.*)" outcome="(\w+)"', line).groups() for line in audited(site, admin)[before:]], [
        ("device|add a SHA256 (redacted) USER hall", "ok"), ("device|add b (redacted) (redacted)", "ERR"),
        ("device|invite (redacted) 5 600", "ok"), ("mqtt|link # STREAM all MAXLEN 9", "ok"), ("uplink|create out STREAM all", "ok"),
        ("rule|create hot SERIES FILTER kind=temp ABOVE 90", "ok"), ("device|set a DISABLED yes", "ok"),
        ("device|add meter (by invitation)", "ok"), ("mqtt device meter", "ok")])
    admin.pipeline([("DEVICE", "ADD", f"bulk{i}") for i in range(3000)])
    expect(sum("device|add bulk" in line for line in audited(site, admin)), 3000)
    admin.call("EVAL", "return redis.call('DEVICE', 'DEL', 'a')", 0)
    wait_for("the leader records a script's call", lambda: any(
        'what="device|del a" outcome="script"' in path.read_text() for path in pathlib.Path(site.folder).glob("*/audit/*")), 60)


def polling_is_not(site, admin):
    admin.call("ACL", "SETUSER", "viewer", "on", ">word", "+@status")

    def poll():
        before = len(audited(site, admin))
        for _ in range(5):
            expect(status(site.base + 16, "/metrics", login="viewer:word"), 200)
            admin.pipeline([("NODE", "PROFILE"), ("NODE", "LEVEL"), ("NODE", "REFUSALS"), ("UPLINK", "NEXT", "out"), ("MQTT", "LINKINFO")])
        return len(audited(site, admin)) - before
    expect([poll(), poll()], [1, 0])
    expect(status(site.base + 16, "/metrics", login="viewer:guess"), 401)
    expect(poll(), 1)  # a right password after a wrong one is always recorded


def commands_are_not_stored(site, admin):
    admin.call("MQTT", "LINK", "devices/+/#", "SERIES", "", "OWN", "LABELS", "device", "topic")
    admin.call("DEVICE", "ADD", "boiler", "SHA256", HASH)
    admin.call("ACL", "SETUSER", "script", "on", ">word", "topic=devices/#")
    boiler, script = site.connect(1, "boiler", login=("boiler", SECRET)), site.connect(1, "script", login=("script", "word"))
    wait_for("the boiler is online", lambda: fields(admin.call("DEVICE", "GET", "boiler"))["presence"] == b"online", 60)
    boiler.publish("devices/boiler/state", "no number")
    script.publish("devices/boiler/heat", 60)
    expect(only(admin, "*boiler*", "action", "user", "object"), ["reading", "script", "devices/boiler/heat"])


def main():
    with Site(2) as site:
        wait_for("a write", lambda: site.call(1, "SET", "ready", 1), 60)
        site.connect(1, "first").goodbye()
        site.wait_all_serve()
        with site.client(1, 60) as admin:
            for name in ("hall", "shop"):
                admin.call("ACL", "SETUSER", name, "on", ">word", f"topic={name}/#", "+get", "+node|query")
            for scene in (any_node_names_the_client, limits_and_handshakes, text_stays_text, floods_cost_few_records,
                          changes_are_audited, polling_is_not, commands_are_not_stored):
                scene(site, admin)
        site.end(2)
        found = skein("refusals", "photo", "--addr", site.address(1), code=75)
        check("node 2 are missing" in found and "camera" in found, found)


run(main)
