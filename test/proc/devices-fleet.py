# all: it waits for presences, a keep-alive and a dead node
"""`skein device` for many: spreadsheets in and out, searches, changing what a search finds, last connections, what `add` tells, and
certificates."""
import csv
import json
import select
import shlex
import socket
import ssl
import subprocess
import threading

from harness import SKEIN, RespError, bytes_written, check, expect, run, wait_for
from mqtt import Brokers, Client
from nodes import fields, skein
from terminal import Terminal

NOT_AUTHORIZED = 0x87
SECRET = "a secret that its firmware has"


class Site(Brokers):
    def device(self, *words, code=0):
        return skein("device", *words, "--addr", self.address(1), code=code)

    def lines(self, *words):
        return [json.loads(line) for line in self.device(*words, "--json").splitlines()]

    def ids(self, *words):
        return [line["id"] for line in self.lines("list", *words)]

    def load(self, data, code=0):
        with open(self.path("sheet.csv"), "wb") as file:
            file.write(data if isinstance(data, bytes) else data.encode())
        return self.device("import", self.path("sheet.csv"), code=code)

    def reasons(self, number, name):
        return [fields(one)["why"].decode() for one in self.call(number, "DEVICE", "CONNECTIONS", name)]


def importing(site):
    printed = site.load("sep=;\r\nOur sensors;;\r\n\r\nDevice ID;Name;Model;Firmware;Lat;Lon;Password;label:ring;#Note;Disabled\r\n"
                        f'pump1;"Küche; ""Süd"" – 5 €";TH16;1.10;50,1;8,6;{SECRET};1;"two\r\nlines"\r\n;;;\r\n'
                        'pump2;=1+1;th16;2.0;;;;2\r\n007;MAR5;POW;2.0;;;none;;;WAHR\r\n'.encode("cp1252"))
    expect([line.split()[0] for line in printed.splitlines()], ["pump2", "3"])
    for login in ("pump1", SECRET), printed.split()[:2]:
        site.connect(1, "", login=login).goodbye()
    pump, = site.lines("show", "pump1")
    expect((pump["name"], pump["latitude"], pump["labels"]), ('Küche; "Süd" – 5 €', "50.1", {"ring": "1"}))
    check("1 devices added, 1 were there" in site.load("id\tkind\npump1\tother\nvalve\tvalve\n".encode("utf-16")), "Excel's Unicode text")
    before = site.ids()
    for text, problem in (("id,colour\nnew,red", 'line 1: the column "colour" is no option'), ("id\nnew\nnew", "line 3: line 2 has the same id"),
                          ("id,kind\nnew,a\n,b", "line 3: it has no id"), ("id;kind\nnew;a\n8,61234E+14;b", "line 3: \"id\" has been rounded"),
                          ("id,kind\nnew,a\nnext,b,c", "line 3: column 3 has a value"), ("id,secret\nnew,\nnext,short", "line 3: a secret needs"),
                          ("id,desired\nnew,{}\nnext,{", "is not JSON"), ("name\nnew", "a row of titles with id")):
        check(problem in (said := site.load(text, code=1)), said)
    site.load("id\nnew\n", code=0)
    site.device("remove", "new")
    with open("/dev/full", "w") as full:  # its secret would be lost
        words = [SKEIN, "device", "import", site.path("sheet.csv"), "--addr", site.address(1)]
        expect(subprocess.run(words, stdout=full, stderr=subprocess.DEVNULL).returncode, 1)
    expect(site.ids(), before)


def import_in_doubt(site):
    """The transaction is applied, and its reply is lost with the connection. The new secrets must be printed all the same."""
    def relay(listener):
        with listener.accept()[0] as near, socket.create_connection(("127.0.0.1", site.port(1)), 60) as far:
            sent = b""
            while ready := select.select([near, far], [], [], 60)[0]:
                data = ready[0].recv(1 << 16)
                if not data or (ready[0] is far and b"EXEC" in sent):
                    return
                sent += data if ready[0] is near else b""
                (far if ready[0] is near else near).sendall(data)
    with open(site.path("doubt.csv"), "w") as file:
        file.write("id\ndoubt1\ndoubt2\n")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=relay, args=(listener,), daemon=True).start()
        said = skein("device", "import", site.path("doubt.csv"), "--addr", f"127.0.0.1:{listener.getsockname()[1]},{site.address(1)}")
    check("trying again" in said and "2 devices added, 0 were there" in said, said)
    site.connect(1, "", login=said.split()[:2]).goodbye()


def import_interrupted(site):
    """Its output is not read at first, so the signal comes when it has added one transaction's devices of two."""
    with open(site.path("many.csv"), "w") as file:
        file.write("id\n" + "".join(f"many{i}\n" for i in range(5010)))
    words = [SKEIN, "device", "import", site.path("many.csv"), "--addr", site.address(1)]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as program:
        site.connect(1, "", login=program.stdout.readline().split()).goodbye()
        program.terminate()
        said = program.communicate(timeout=120)[1]
    check(program.returncode == 143 and "void" in said and "0 devices added" in said, said)
    expect(site.ids("id", "many*"), [])


def searching(site):
    site.device("desire", "pump1", '{"open":true,"big":12345678901234567890}')
    site.device("report", "pump2", '{"mode":{"eco":1e1,"x":1}}')
    wait_for("both have left", lambda: site.ids("presence", "offline") == ["pump1", "pump2"], 60, 0.2)
    for words, found in ((("model", "th*"), ["pump1", "pump2"]), (("not", "firmware", "2.0", "id", "pump*"), ["pump1"]), (("name", "*che;*"), ["pump1"]),
                         (("synced", "no"), ["pump1"]), (("reported", '{"mode":{"eco":10}}'), ["pump2"]), (("not", "seen", 3600), ["007", "valve"]),
                         (("not", "label", "ring", "count", 1), ["007"]), (("near", 8.6, 50.1, 1000, "model", "POW"), []), (("id", "PUMP*"), [])):
        expect(site.ids(*words), found)
    expect(site.device("list", "id", "007").split()[9:], ["007", "disabled", "-", "synced", "-", "POW", "2.0", "-", "MAR5"])
    site.device("list", "model", code=1)


def exporting(site):
    text = site.device("export", "--csv")
    rows = {row["name"]: row for row in csv.DictReader(text.removeprefix("\ufeff").splitlines())}
    expect((text[0], rows['="MAR5"']["id"], rows["'=1+1"]["firmware"], rows["'=1+1"]["label:ring"]), ("\ufeff", '="007"', '="2.0"', '="2"'))
    before = site.device("export")
    expect(site.device("all", "id", "*", "remove"), "4 of 4 devices removed\n")
    expect(site.load(text), "4 devices added, 0 were there already\n")
    expect(site.device("export"), before)


def changing_all(site):
    site.load("id,kind\n" + "".join(f"m{i:03},meter\n" for i in range(250)))
    expect(site.device("all", "kind", "meter", "not", "id", "m00?", "set", "kind", "old", "label", "a=set"), "240 of 240 devices changed\n")
    expect(site.lines("all", "kind", "meter", "desire", '{"rate":5}'), [{"found": 10, "changed": [f"m00{i}" for i in range(10)]}])
    expect(site.ids("synced", "no", "id", "m*"), site.ids("kind", "meter"))
    check("0 of 10" in site.device("all", "kind", "meter", "set", "every", "often", code=1), "a bad option changes none")
    for words in ("remove",), ("kind", "remove"), ("kind", "old", "remove", "now"):
        site.device("all", *words, code=64)
    expect(len(site.ids("label", "a=set")), 240)


def hasty_devices(site):
    """A connection may end before its node has looked at the presence."""
    site.load("id,secret\n" + "".join(f"hasty{i},none\n" for i in range(40)))
    for i in range(40):
        site.connect(1, f"hasty{i}").goodbye()
    wait_for("all have been seen", lambda: len(site.ids("id", "hasty*", "presence", "offline")) == 40, 60, 0.2)


def adding(site):
    facts, = site.lines("add", "boiler")
    expect((facts["hosts"], facts["ports"], facts["user"]), (["127.0.0.1"], [{"scheme": "mqtt", "port": site.mqtt_port(1)}], "boiler"))
    listener = site.connect(1, "listener")
    listener.subscribe(facts["topics"])
    skein(*shlex.split(facts["try"])[1:])
    expect(listener.receive().topic, "devices/boiler/state")
    expect(len(site.device("add", "piped")), 33)
    with Terminal() as tty:
        secret = subprocess.run([SKEIN, "device", "add", "typed", "--addr", site.address(1)], stdout=subprocess.PIPE, stderr=tty.fd, text=True).stdout
    check(len(secret) == 33 and f"--pass {secret.strip()}" in tty.shown and f"{site.mqtt_port(1)} (without TLS)" in tty.shown, tty.shown)


def connections(site):
    login = ("flapper", site.device("add", "flapper").strip())

    def known(count):
        return wait_for("node 1 has heard of it", lambda: len(found := site.reasons(1, "flapper")) == count and all(found[1:]) and found, 60)
    site.connect(2, "", login=login).goodbye()
    site.connect(2, "", login=login).drop()
    wait_for("it broke", lambda: known(2)[0], 60)
    first = site.connect(3, "", login=login)
    second = site.connect(2, "", login=login, keep_alive=1)
    expect((first.reason(), second.reason()), (0x8E, 0x8D))
    last = site.connect(3, "", login=login)
    expect(known(5), ["", "it was silent for longer than its keep-alive", "another connection came with its id",
                      "the connection broke, without DISCONNECT", "it said DISCONNECT"])
    check("(still connected)" in site.device("show", "flapper"), "show")
    site.end(3)
    wait_for("its node is missed", lambda: site.reasons(1, "flapper")[0] == "its node stopped, or was cut off", 60, 0.2)
    last.drop()
    site.call(1, "ACL", "SETUSER", "narrow", "on", ">pass", "+@all", "topic=$skein/device/boiler/#")
    check("alltopics" in site.device("list", "--user", "narrow", "--pass", "pass", code=77), "it does not say what the user lacks")
    with site.client(1, 60) as client:
        replies = client.pipeline([("AUTH", "narrow", "pass"), ("DEVICE", "CONNECTIONS", "boiler"), ("DEVICE", "CONNECTIONS", "flapper"),
                                   ("DEVICE", "ROLLOUT", "r", "START", '{"a":1}', "ID", "*")])
    expect([isinstance(reply, RespError) for reply in replies], [False, False, True, True])


def flapping(site):
    login = ("flapper", site.device("add", "flapper").strip())
    site.connect(1, "", login=login).drop()
    wait_for("it is known", lambda: site.ids("not", "presence", "unknown"), 60)
    before = bytes_written(site.processes[1].pid)
    for _ in range(300):
        site.connect(1, "", login=login).drop()
    expect(len(site.reasons(1, "flapper")), 10)
    check(bytes_written(site.processes[1].pid) - before < 64 * 1024, "300 connections have been written to disk")


def certificates(site):
    def issue(name, folder, *more):
        return site.lines("certificate", name, "--out", site.path(folder), *more)[0]

    def connect(facts, port=site.mqtt_port(1)):
        context = ssl.create_default_context(cafile=facts["cacert"])
        context.load_cert_chain(facts["cert"], facts["key"])
        return context.wrap_socket(socket.create_connection(("127.0.0.1", port), 60), server_hostname="127.0.0.1")

    def log_in(facts):
        return Client(0, "", over=connect(facts))
    first = issue("meter", "first")
    skein(*shlex.split(first["try"])[1:])
    client = log_in(first)
    expect((client.code, client.publish("devices/other/a", 1)), (0, NOT_AUTHORIZED))
    site.device("certificate", "meter", "--out", site.path("first"), code=73)
    second = issue("meter", "second")
    expect((client.reason(), log_in(first).code), (NOT_AUTHORIZED, NOT_AUTHORIZED))
    sheet = site.device("export", "--csv")
    site.device("remove", "meter")
    expect(log_in(second).code, NOT_AUTHORIZED)
    expect(site.load(sheet), "1 devices added, 1 were there already\n")
    client = log_in(second)
    expect(client.code, 0)
    third = issue("meter", "third", "--renew", "--days", "9")
    skipped, fifth, _ = (issue("meter", name, "--renew") for name in ("fourth", "fifth", "sixth"))
    check("4 are unused" in site.device("certificate", "meter", "--renew", "--out", site.path("seventh"), code=1), "no reason")
    expect(client.publish("devices/other/a", 1), NOT_AUTHORIZED)  # it is still connected
    expect(log_in(second).code, 0)
    check("not used that yet" in site.device("show", "meter") and "meter" not in site.device("list", "expiring", "10"), "it has the old one")
    client = log_in(third)
    wait_for("the new one's end counts", lambda: "meter" in site.device("list", "expiring", "10"))
    expect((client.code, log_in(second).code, client.publish("devices/other/a", 1)), (0, NOT_AUTHORIZED, NOT_AUTHORIZED))
    client = log_in(fifth)
    wait_for("a later one still logs in", lambda: "meter" not in site.device("list", "expiring", "10"))
    expect((client.code, log_in(skipped).code, log_in(third).code), (0, NOT_AUTHORIZED, NOT_AUTHORIZED))
    unused = issue("meter", "unused", "--renew")
    site.device("revoke", "meter")
    expect((log_in(fifth).code, log_in(unused).code), (NOT_AUTHORIZED,) * 2)
    site.device("certificate", "meter", "--renew", "--out", site.path("late"), code=1)
    expect((client.reason(), log_in(second).code, Client(site.mqtt_port(1), "meter").code), (NOT_AUTHORIZED,) * 3)
    check("revoked or replaced" in skein("refusals", "--addr", site.address(1)), "the refusal says why")
    site.device("set", "meter", "certificate", "yes")
    expect(log_in(second).code, NOT_AUTHORIZED)
    site.call(1, "ACL", "SETUSER", "boss", "on", "+@all", "~*")
    with connect(issue("boss", "boss"), site.port(1)) as stream:  # a device's certificate is no user's
        stream.sendall(b"ACL WHOAMI\r\n")
        check(b"boss" not in stream.recv(100), "it has logged in as the user with its name")


def full_registry(site):
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "memory-max", "1mb")
    before = site.ids()
    said = site.load("id,name\n" + "".join(f"big{i},{'x' * 200}\n" for i in range(1500)), code=1)
    check("OOM" in said and "0 devices added" in said and "big0 " not in said, said)
    expect(site.ids(), before)


def main():
    with Site(3, ["--request-timeout", "10s"]) as site:
        site.wait_all_serve()
        for part in importing, searching, exporting, changing_all, hasty_devices, adding, connections:
            part(site)
    with Site(0) as site:
        skein("pki", "init", "--dir", site.path(1, "tls"))
        site.start(1)
        site.wait_all_serve()
        for part in flapping, certificates, import_in_doubt, import_interrupted, full_registry:
            part(site)


run(main)
