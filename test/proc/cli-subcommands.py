"""skein link, user, call and series list; suggestions and completion; and a `skein sub` whose node dies."""
import json
import re
import signal
import socket
import subprocess

from harness import ROOT, SKEIN, check, expect, run, wait_for
from mqtt import CONNACK, CONNECT, packet, SUBACK, SUBSCRIBE
from nodes import Nodes, skein


def suggestions():
    for words, meant in ((["stauts"], "skein status"), (["help", "users"], "skein user"), (["subscribe"], "skein sub"), (["rule", "lst"], "skein rule list"),
                         (["link", "delete", "x"], "skein link remove"), (["status", "--jsno"], "--json"), (["status", "-json"], "--json"),
                         (["link", "add", "a", "series", "b", "retension", "1d"], "retention")):
        said = skein(*words, code=64)
        check(re.search(f"[Dd]id you mean `?{meant}`?\\?", said), said)
    check("mean" not in skein("xylophone", code=64), "a far-fetched suggestion")


def completed(line):
    script = (f'source {ROOT}/packaging/completion/skein.bash; COMP_LINE=$1 COMP_POINT=${{#1}} COMP_CWORD=1; _skein {SKEIN} "${{1##* }}"; '
              'echo "${COMPREPLY[*]}"')
    return subprocess.check_output(["bash", "-c", script, "-", line], text=True).split()


def completion():
    expect(set(completed("skein ")), set(re.findall(r"^  skein ([a-z]+) ", skein("help"), re.M)))
    for verb in "link", "user", "rule", "connector", "space":
        check({"add", "list", "show", "remove"} <= set(completed(f"skein {verb} ")), verb)
    expect(completed("skein site --addr a:1 "), ["export", "apply", "init"])
    expect(completed("skein site apply "), [])  # so the shell offers files
    expect(completed("skein site --addr "), [])
    expect(completed("skein connector add phone no"), ["notify"])
    expect(completed("skein connector add phone notify --hea")[-1:], ["--heartbeat"])


def links(say):
    check("unit" in say("link", "add", "a/+", "series", "air", "retention", "30", code=64), "a bare number")
    say("link", "add", "a/+", "series", "air", "retention", "30d", "gather", "0", "labels", "room")
    say("link", "add", "a/+", "stream", "log", "maxlen", 5)
    say("call", "MQTT", "PUBLISH", "a/hall", "21.5", "QOS", 1)
    say("call", "MQTT", "PUBLISH", "a/hall", "no reading", "QOS", 1)
    wait_for("the sample", lambda: say("series", "list", "air*") == "air{room=hall}\n", 60)
    wait_for("the count", lambda: "not understood: 1, the last on a/hall" in say("link", "show", "a/+"), 60)
    expect([link["definition"] for link in json.loads(say("link", "list", "--json"))],
           ["a/+ series air retention 30d gather 0 labels room", "a/+ stream log maxlen 5"])
    check("several" in say("link", "remove", "a/+", code=1), "it has guessed")
    say("link", "remove", "a/+", "stream", "log")
    say("link", "remove", "a/+")
    say("link", "show", "a/+", code=1)


def users(say):
    password = say("user", "add", "eve", "--viewer", "-hget").strip()
    eve = "--user", "eve", "--pass", password
    say("device", "add", "pump")
    for words in ("series", "list"), ("status",), ("alarm", "list"), ("series", "query", "air"), ("link", "list"), ("device", "show", "pump"):
        say(*words, *eve)
    check("pump" in say("device", "list", *eve), "a viewer sees no devices")
    say("device", "desire", "pump", "{}", *eve, code=77)
    say("user", "add", "eve", "--viewer", "-hget", "topic-deny=$skein/device/pump/#", "--replace")
    say("device", "list", *eve, code=77)
    check("did you mean notify" in say("connector", "add", "x", "notfy", "--to", "http://127.0.0.1:1", code=64), "a mistyped kind")
    say("put", "k", "v", *eve, code=77)
    say("call", "CLIENT", "PAUSE", "1", *eve, code=77)
    say("call", "CLIENT", "KILL", "USER", "default", *eve, code=77)
    say("call", "CLIENT", "LIST", *eve)
    say("call", "HGET", "h", "f", *eve, code=77)
    say("user", "add", "eve", "--admin", code=1)
    expect(say("user", "add", "eve", "--admin", "off", "--replace"), "")
    check("was switched off" in say("user", "add", "eve", "--admin", "--replace"), "she is let in again, untold")
    expect(say("user", "add", "eve", "--admin", "--replace"), "")
    expect(json.loads(say("user", "show", "eve", "--json", *eve)), {"name": "eve", "enabled": True, "password": "set", "rules": ["~*", "&*", "+@all"]})
    say("user", "remove", "eve", *eve, code=1)
    expect(say("user", "add", "eve", "--admin", "--replace", *eve), "")
    check("your own user" in say("user", "add", "eve", "--admin", "-acl", "--replace", *eve), "she has demoted herself, untold")
    say("user", "add", "eve", "--admin", "--replace")
    check(json.loads(say("user", "password", "eve", "--json"))["password"] != password, "the same password")
    say("user", "list", *eve, code=77)
    say("user", "remove", "eve")
    say("user", "password", "eve", code=1)


def calls(say, nodes):
    expect(say("call", "HSET", "h", "f", "a\x1b[2Jb"), "1\n")
    expect(say("call", "HGETALL", "h"), 'f: "a\\x1b[2Jb"\n')
    expect(json.loads(say("call", "HGETALL", "h", "--json")), {"f": "a\x1b[2Jb"})
    say("call", "ZADD", "z", "1.5", "m")
    expect(say("call", "ZRANGEBYSCORE", "z", "-inf", "+inf", "WITHSCORES"), "- - m\n  - 1.5\n")
    check("WRONGTYPE" in say("call", "GET", "h", code=1), "no error")
    piped = subprocess.run([SKEIN, "call", "--json", "--addr", nodes.address(2)], input='MULTI\r\nSET b "\\xff"\nGET b\nEXEC\nGET h\nDEL b\n',
                           capture_output=True, text=True, timeout=120)
    expect((piped.returncode, piped.stdout.splitlines()[-1]), (1, '["OK", {"hex": "ff"}]'))
    with subprocess.Popen([SKEIN, "call", "SUBSCRIBE", "news", "--json", "--addr", nodes.address(1)], stdout=subprocess.PIPE, text=True) as listener:
        expect(json.loads(listener.stdout.readline()), ["subscribe", "news", 1])
        nodes.call(1, "PUBLISH", "news", "hello")
        expect(json.loads(listener.stdout.readline()), ["message", "news", "hello"])
        listener.terminate()


def failover(nodes):
    brokers = ",".join(nodes.address(5 + number) for number in (1, 2, 3))
    nodes.call(2, "MQTT", "PUBLISH", "door", "shut", "RETAIN", "QOS", 1)
    start = lambda *words: subprocess.Popen([SKEIN, "sub", "door", "--addr", brokers, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    with start("--id", "kept") as stored, start() as plain:
        try:
            for sub in stored, plain:
                expect(sub.stdout.readline(), "door shut\n")
            stored.send_signal(signal.SIGSTOP)
            nodes.end(1)
            nodes.call(2, "MQTT", "PUBLISH", "door", "open", "RETAIN", "QOS", 1)
            stored.send_signal(signal.SIGCONT)
            for sub in stored, plain:
                check("door open\n" in iter(sub.stdout.readline, ""), "it has ended")
            wait_for("it is kicked", lambda: nodes.call(2, "MQTT", "KICK", "kept") is not None and stored.poll() is not None, 60, 0.2)
            expect(stored.returncode, 69)
        finally:
            stored.kill()
            plain.kill()


def subscribes_again() -> None:
    """A session that is present may lack what a cut-off node has granted. Retained messages must not come twice."""
    with socket.create_server(("127.0.0.1", 0)) as broker:
        broker.settimeout(60)
        words = [SKEIN, "sub", "door", "--id", "kept", "--addr", f"127.0.0.1:{broker.getsockname()[1]}"]
        with subprocess.Popen(words, stderr=subprocess.DEVNULL) as sub:
            try:
                for present in 0, 1, 0:
                    connection = broker.accept()[0]
                    connection.settimeout(60)
                    with connection, connection.makefile("rb") as sent:
                        kind, size = sent.read(2)
                        expect((kind >> 4, sent.read(size)[-4:]), (CONNECT, b"kept"))
                        connection.sendall(packet(CONNACK, bytes([present, 0, 0])))
                        kind, size = sent.read(2)
                        expect((kind >> 4, sent.read(size)[-5:]), (SUBSCRIBE, b"door" + bytes([present << 4 | 1])))
                        connection.sendall(packet(SUBACK, b"\0\1\0\1"))
            finally:
                sub.kill()


def main():
    suggestions()
    completion()
    subscribes_again()
    with Nodes(0, ("--password-rounds", 1000)) as nodes:
        for number in 1, 2, 3:
            nodes.start(number, "--node", number, "--peers", ",".join(f"{n}@127.0.0.1:{nodes.peer_port(n)}" for n in (1, 2, 3)),
                        "--mqtt-port", nodes.port(5 + number))
        for number in 1, 2, 3:
            nodes.call(number, "SET", "ready", 1)
        say = lambda *words, code=0: skein(*words, "--addr", nodes.address(1), code=code)
        links(say)
        users(say)
        calls(say, nodes)
        failover(nodes)


run(main)
