"""A login that has filled clients-max keeps no other out."""
import contextlib
import hashlib

import web
from harness import check, ConnectionLost, expect, Resp, RespError, run, wait_for
from mqtt import Brokers, Client, Closed

MOST, SPARE = 160, 20
SECRET = "a-secret-that-is-long-enough"


class Full:
    """Node 1 is the one to fill. The administrator has a place there."""

    def __init__(self, site):
        site.wait_all_serve()
        self.site, self.admin, self.made = site, Resp(site.port(1), 30), 0
        self.admin.call("ACL", "SETUSER", "admin", "on", ">" + SECRET, "+@all", "~*", "&*", "topic=#")
        for user in "app", "fleet", "panel":
            self.admin.call("ACL", "SETUSER", user, "on", ">" + SECRET, "+ping", "topic=#")
        self.admin.call("ACL", "SETUSER", "anybody", "on", "nopass", "+ping", "topic=#")
        for at in range(SPARE):
            self.admin.call("DEVICE", "ADD", f"sensor{at}", "SHA256", hashlib.sha256(SECRET.encode()).hexdigest())
        self.admin.call("AUTH", "admin", SECRET)
        self.admin.call("RULE", "CREATE", "health", "HEALTH", "FOR", "0")
        self.admin.call("ACL", "SETUSER", "default", "off")
        self.refused = []  # a program that leaks does not close these either
        wait_for("only this one is connected", lambda: len(self.admin.call("CLIENT", "LIST").splitlines()) == 1)

    def mqtt(self, user, name=None, password=SECRET, **options):
        self.made += 1
        with contextlib.suppress(Closed):
            client = Client(self.site.mqtt_port(1), name or f"c{self.made}", login=(user, password), **options)
            if not client.code:
                return client
            self.refused.append(client)
        return None

    def resp(self, user):
        client = Resp(self.site.port(1), 30)
        with contextlib.suppress(ConnectionLost, RespError):
            client.call("AUTH", user, SECRET)
            return client
        self.refused.append(client)
        return None


def fill(connect):
    held = list(iter(connect, None))
    check(len(held) <= MOST + SPARE, len(held))
    return held


def alive(clients):
    count = 0
    for client in clients:
        with contextlib.suppress(Closed, ConnectionLost):
            if isinstance(client, Resp):
                count += client.call("PING") == "PONG"
            else:
                client.send(b"\xc0\0")
                count += client.read()[0] == 13
    return count


def a_leak(full, leak):
    held = fill(lambda: leak("app"))
    expect(len(held), MOST - 1)
    check(not any(leak("app") for _ in range(3 * SPARE)), "it gets no more")
    sensors = [full.mqtt(f"sensor{at}", f"sensor{at}") for at in range(SPARE // 2)]
    check(all(sensors), "devices get in")
    expect(alive(held), MOST - 1)

    check(not full.mqtt("fleet", password="wrong") and not full.mqtt("anybody"), "a stranger gets no room")
    expect(alive(held), MOST - 1)

    sensors += [full.mqtt(f"sensor{at}", f"sensor{at}") for at in range(SPARE // 2, SPARE)]
    others = [full.mqtt("panel"), full.resp("admin")]
    check(all(sensors + others), "room is made")
    expect(alive(held), MOST - 2 - SPARE // 2)
    expect(sensors[-1].publish(f"devices/sensor{SPARE - 1}/leak", 1), 0)

    fleet = fill(lambda: full.mqtt("fleet"))
    left = alive(held)
    check(4 * len(fleet) <= left < 4 * (len(fleet) + 2), f"{len(fleet)} and {left}")
    check(not any(leak("app") or full.mqtt("fleet") for _ in range(5)), "two large logins come to rest")
    expect(alive(held + fleet + sensors + others), left + len(fleet) + SPARE + 2)

    told = b"raise clients-max; the login with the most connections is app"
    with Resp(full.site.port(2), 30) as other:
        other.call("AUTH", "admin", SECRET)
        wait_for("another node names it", lambda: told.decode() in repr(other.call("ALARM", "LIST", "health")), 60)
    port = int(full.admin.call("INFO", "skein").split(b"http_port:")[1].split()[0])
    expect(web.status(port, "/report", login="admin:" + SECRET), 200)


def a_fleet_with_one_login(full):
    watcher = full.mqtt("panel")
    watcher.subscribe("gone/#")
    names = (f"plug{at}" for at in range(2 * MOST))
    fleet = fill(lambda: full.mqtt("fleet", name := next(names), will=(f"gone/{name}", "yes", 0, False, {})))
    expect(len(fleet), MOST - 2)
    panels = [full.mqtt("panel") for _ in range(SPARE // 2 + 1)]
    check(all(panels), "others get in")
    gone = int(watcher.receive().topic[len("gone/plug"):])
    expect(fleet.pop(gone).reason(), 0x97)
    expect(alive(fleet), MOST - 3)
    fleet[-1] = full.mqtt("fleet", f"plug{MOST - 3}")
    check(fleet[-1], "one whose connection has died unnoticed may replace it")
    expect(alive(fleet + panels), MOST - 3 + len(panels))


def an_administrator_leaks(full):
    held = fill(lambda: full.resp("admin"))
    expect(len(held), MOST - 1 + SPARE // 4)
    check(all([full.mqtt(f"sensor{at}", f"sensor{at}") for at in range(SPARE)]), "devices get in")


def main():
    options = "--clients-max", MOST, "--password-rounds", 1000, "--request-timeout", "30s", "--http-port", 0
    for count, case in ((2, lambda full: a_leak(full, full.mqtt)), (2, lambda full: a_leak(full, full.resp)),
                        (1, a_fleet_with_one_login), (1, an_administrator_leaks)):
        with Brokers(count, options) as site:
            case(Full(site))


run(main)
