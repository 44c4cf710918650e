"""What the dashboard reads and changes by: /browse, /act, /may, MQTT TOPICS and MQTT CLIENTS. SKEIN_LONG=1: with 100,000 topics."""
import urllib.parse

from harness import LONG, RespError, check, expect, run, wait_for
from nodes import fields
from web import request
from web_site import Site

WIDE = 100_000 if LONG else 3000
HEADER = {"X-Requested-With": "test"}


def browse(port, *lines, headers=HEADER, route="/browse", **options):
    path = f"{route}?" + urllib.parse.urlencode({"commands": "".join(f"{line}\n" for line in lines)})
    with request(port, path, headers=headers, **options) as response:
        return response.status, response.read()


def topics(site, *words):
    return [fields(entry) for entry in site.call(1, "MQTT", "TOPICS", *words)]


def names(site, *words):
    return [entry["name"] for entry in topics(site, *words)]


def tree(site):
    retained = ["a", "a b", "a/", "a//x", "a/b/c", "a0", "/lead", "$own/x", "ä/ü", *(f"wide/{i:06}/t" for i in range(WIDE))]
    site.pipeline(1, [("MQTT", "PUBLISH", topic, "kept", "RETAIN", "QOS", 1) for topic in retained])
    root = [b"$own/", b"/", b"a", b"a b", b"a/", b"a0", b"wide/", "ä/".encode()]
    expect(names(site), root)
    expect([names(site, "", "AFTER", name, "COUNT", 1) for name in root], [[name] for name in root[1:]] + [[]])
    expect(names(site, "a/"), [b"a/", b"a//", b"a/b/"])
    expect(names(site, "a/", "AFTER", "a/"), [b"a//", b"a/b/"])
    expect(names(site, "a/", "AFTER", "0"), names(site, "a/"))
    expect(names(site, "wide/", "AFTER", f"wide/{WIDE - 2:06}/"), [b"wide/%06d/" % (WIDE - 1)])
    expect(topics(site, "a/b/"), [{"name": b"a/b/c", "retained": 1, "messages": 0, "age": 0, "size": 4, "payload": b"kept"}])
    with site.client(1, 60) as client:
        check(isinstance(client.pipeline([("MQTT", "TOPICS", "a")])[0], RespError), "a branch without its slash is taken")


def recent(site):
    """From any node and on either lane, each message counts once."""
    names(site)
    far, stored = site.connect(2, "far"), site.connect(2, "stored", clean=False, session=60)
    stored.subscribe("live/logged")
    for topic, qos in (("live/direct", 0), ("live/logged", 1)):
        far.publish(topic, "first", qos)
        far.publish(topic, "x" * 1000, qos)
    wanted = [(2, 0, 1000, b"x" * 256)] * 2
    wait_for("both are shown", lambda: [(one["messages"], one["retained"], one["size"], one["payload"]) for one in topics(site, "live/")] == wanted, 60)
    expect([fields(site.call(1, "MQTT", "TOPICS", topic, "WHOLE"))["payload"] for topic in ("live/direct", "live/logged", "a")], [b"x" * 1000] * 2 + [b"kept"])
    expect(site.call(1, "MQTT", "TOPICS", "live/none", "WHOLE"), None)
    near = site.connect(1, "near")
    for i in range(30):
        near.publish(f"photo/{i:02}", "p" * 100_000)
    wait_for("all photos are shown", lambda: len(names(site, "photo/")) == 30, 60)
    expect([len(fields(site.call(1, "MQTT", "TOPICS", topic, "WHOLE"))["payload"]) for topic in ("photo/00", "photo/29")], [100_000, 256])
    for i in range(1000):
        near.publish(f"flood/{i}{'y' * 4000}", "", 0)
    near.publish("flood/last", "")
    # Chance decides which topics are forgotten, and each whole photo that stays takes the room of 25.
    photos = [fields(site.call(1, "MQTT", "TOPICS", name, "WHOLE"))["payload"] for name in names(site, "photo/")]
    kept = len(names(site, "flood/")) + sum(map(len, photos)) // 4096
    check(480 < kept < 530, f"{kept} topics of 4 KB are remembered in 2 MiB")


def clients(site):
    small = site.connect(1, "small", size=100)
    small.subscribe("big")
    for payload in ("x" * 200, "y" * 200, "fits"):
        site.call(1, "MQTT", "PUBLISH", "big", payload)
    small.payloads(1)
    expect([fields(one)["dropped"] for one in site.call(1, "MQTT", "CLIENTS", "s*")], [2, None])  # small, stored
    mortal = site.connect(1, "mortal", will=("gone", "", 0, False, {}))
    mortal.subscribe("big")
    expect([fields(site.call(1, "MQTT", "CLIENTS", name)[0])["subscriptions"] for name in ("mortal", "stored")], [1, 1])
    long = [site.connect(1, "a" * 20000 + str(i)) for i in range(4)]
    with site.client(1, 60) as client:
        costly = "*" + "a" * 10000 + "b"
        refused, skipped, found = client.pipeline([("MQTT", "CLIENTS", pattern) for pattern in (costly, "z" + costly, "a*[23]")])
    check("takes too long" in str(refused), refused)
    expect((skipped, len(found)), ([], len(long) // 2))


def reads_only(site, port):
    site.pipeline(1, [("SET", b"k\r\n\0", b"\xff\0"), ("SET", "large", "x" * 2_000_000)])
    expect(browse(port, r'GETRANGE "k\r\n\x00" 0 9', "HLEN large", "type none"),
           (200, b"$2\r\n\xff\0\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n+none\r\n"))
    for lines in ([], [""], ["DEL large"], ["TYPE a", "DEL large"], ["MQTT PUBLISH a b"], ["MQTT"], ["DEVICE EXPORT"], ['TYPE "a'], ["TYPE a"] * 65,
                  ["*2\r\n$3\r\nDEL\r\n$5\r\nlarge\r"], ["*1000000000\r"], ["NODE QUERY ALL PARTIAL TIMEOUT 9 DEVICE EXPORT"],
                  ["NODE QUERY ALL PARTIAL TIMEOUT"], ["NODE QUERY ALL PARTIAL TIMEOUT 9"],
                  ["NODE LEVEL RAISE"], ["ACL LIST"], ["CONFIG GET *"], ["CONFIG SET mqtt-port"]):
        expect(browse(port, *lines)[0], 400)
    expect(browse(port, *["STRLEN large"] * 64), (200, b":2000000\r\n" * 64))
    expect(browse(port, "GETRANGE large 0 -1")[0], 413)
    expect(browse(port, "TYPE a", headers={})[0], 403)


def act(port, command, method="POST", login="default:", **headers):
    with request(port, "/act", method, login, {**({"X-Skein-Command": command} if command else {}), **headers}) as response:
        return response.status, response.read()


def changes(site, port):
    """Nothing that is refused takes effect."""
    line = r'MQTT PUBLISH acted "a\r\n\"\xff" RETAIN'
    refused = [act(port, line, "GET"), act(port, line, "OPTIONS"), act(port, None), act(port, line, login=None), act(port, line, Host="other.example"),
               *(act(port, line, **{"Sec-Fetch-Site": where}) for where in ("cross-site", "same-site"))]
    expect([status for status, _ in refused], [405, 405, 403, 401, 403, 403, 403])
    for command in "DEL large", "MQTT", "MQTT RESTORE x", "TYPE large", 'MQTT PUBLISH acted "a', "*1", "ACL LOAD", "ZADD other 1 a", "DEL skein:boards":
        expect(act(port, command)[0], 400)
    expect(site.call(1, "MQTT", "GET", "acted"), [])
    expect(act(port, line, **{"Sec-Fetch-Site": "same-origin"})[0], 200)
    expect(site.call(1, "MQTT", "GET", "acted"), [b"acted", b'a\r\n"\xff'])


def rights(site, port):
    site.call(1, "ACL", "SETUSER", "narrow", "on", ">n", "+@read", "+@pubsub", "~k*", "topic=a/#")
    site.call(1, "ACL", "SETUSER", "default", ">secret")
    wait_for("a login is needed", lambda: browse(port, "TYPE large")[0] == 401, 60)
    expect(browse(port, "TYPE large", login="default:wrong")[0], 401)
    status, body = browse(port, "TYPE k", "TYPE large", "MQTT TOPICS a/", "MQTT CLIENTS", "DEVICE FIND", login="narrow:n")
    expect((status, [line.split()[0] for line in body.splitlines()]), (200, [b"+none"] + [b"-NOPERM"] * 4))
    expect(act(port, "DEVICE ADD one", login="default:wrong")[0], 401)
    for command in "MQTT PUBLISH b x", "MQTT KICK far", "DEVICE ADD one", "MQTT LINK b SERIES k":
        expect(act(port, command, login="narrow:n")[1][:7], b"-NOPERM")
    asked = "MQTT PUBLISH a/dry x RETAIN", "MQTT PUBLISH b x", "DEVICE ADD one", "DEVICE ADD"
    expect([browse(port, *asked, route="/may", login=login) for login in ("narrow:n", "default:secret")],
           [(200, b":1\r\n:0\r\n:0\r\n:0\r\n"), (200, b":1\r\n:1\r\n:1\r\n:0\r\n")])
    expect([browse(port, *asked, route="/may", login=login)[0] for login in (None, "narrow:wrong")], [401, 401])
    expect(browse(port, "DEVICE GET one", "MQTT TOPICS a/dry WHOLE", login="default:secret")[1].replace(b"*", b"$"), b"$-1\r\n" * 2)


def main():
    with Site(2) as site:
        site.wait_all_serve()
        for test in (tree, recent, clients):
            test(site)
        reads_only(site, site.http_port(1))
        changes(site, site.http_port(1))
        rights(site, site.http_port(1))


run(main)
