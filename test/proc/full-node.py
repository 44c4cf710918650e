"""A login that has filled clients-max keeps no other out."""
import contextlib
import hashlib
import os
import signal

import web
from harness import check, ConnectionLost, expect, free_port, Resp, RespError, run, wait_for
from mqtt import Brokers, Client, Closed

MOST, SPARE = 160, 20
SECRET = "a-secret-that-is-long-enough"
POOLS = [f"pool{at}" for at in range(10)]


class Full:
    """Node 1 is the one to fill. The administrator has a place there."""

    def __init__(self, site):
        site.wait_all_serve()
        self.site, self.admin, self.made = site, Resp(site.port(1), 30), 0
        self.admin.call("ACL", "SETUSER", "admin", "on", ">" + SECRET, "+@all", "~*", "&*", "topic=#")
        for user in "app", "fleet", "panel", *POOLS:
            self.admin.call("ACL", "SETUSER", user, "on", ">" + SECRET, "+ping", "+subscribe", "+blpop", "~jobs", "&*", "topic=#")
        self.admin.call("ACL", "SETUSER", "anybody", "on", "nopass", "+ping", "topic=#")
        for at in range(SPARE):
            self.admin.call("DEVICE", "ADD", f"sensor{at}", "SHA256", hashlib.sha256(SECRET.encode()).hexdigest())
        self.admin.call("AUTH", "admin", SECRET)
        self.admin.call("RULE", "CREATE", "health", "HEALTH", "FOR", "0")
        self.admin.call("ACL", "SETUSER", "default", "off")
        self.kept = []  # sensors stay connected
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

    def sensors(self, numbers):
        sensors = [self.mqtt(f"sensor{at}", f"sensor{at}") for at in numbers]
        self.kept += sensors
        return sensors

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

    check(not full.mqtt("fleet", password="wrong"), "a stranger gets no room")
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


def listeners_stay(full):
    ear, worker, first = (full.resp("app") for _ in range(3))
    held = [full.resp("app") for _ in range(MOST - 7)]
    late_ear, late_worker, newest = (full.resp("app") for _ in range(3))
    for one in ear, late_ear:
        one.call("SUBSCRIBE", "alarms")
    for one in worker, late_worker:
        one.send(Resp.encode("BLPOP", "jobs", 0))
    wait_for("both are blocked", lambda: b"blocked_clients:2" in full.admin.call("INFO", "clients"))
    check(all(full.sensors(range(SPARE))), "devices get in")
    expect((alive(held[-SPARE // 2:]), alive([first, newest] + held)), (0, len(held) + 2 - SPARE // 2))
    full.admin.call("PUBLISH", "alarms", "fire")
    full.admin.call("RPUSH", "jobs", "job", "job")
    expect([one.read()[-1] for one in (ear, late_ear, worker, late_worker)], [b"fire", b"fire", b"job", b"job"])


def mqtt_listeners_stay(full):
    held = fill(lambda: full.mqtt("app"))
    ears = held[:2] + held[-5:]
    for ear in ears:
        ear.subscribe("alarms")
    check(all(full.sensors(range(SPARE))), "devices get in")
    expect((alive(ears), alive(held)), (len(ears), len(held) - SPARE // 2))


def a_leak_of_listeners(full):
    held = fill(lambda: full.resp("app"))
    for one in held:
        one.call("SUBSCRIBE", "alarms")
    check(all(full.sensors(range(SPARE))), "devices get in")
    expect(full.admin.call("PUBLISH", "alarms", "fire"), len(held))
    check(full.mqtt("panel"), "with no spare place left, a listener has to go")
    expect(full.admin.call("PUBLISH", "alarms", "fire"), len(held) - 1)


def guests_get_the_spare_places(full, port):
    held = fill(lambda: full.resp("app"))
    pool = [full.resp("panel") for _ in range(SPARE // 2)]
    check(all(pool), "another program gets in")
    expect(alive(held), len(held) - len(pool))
    guests = [Client(port, f"guest{at}") for at in range(SPARE + 1)]
    expect([guest.code == 0 for guest in guests], [True] * SPARE + [False])
    check(full.resp("admin") and all(full.sensors([0])), "guests keep nobody else out")


def pools_leave_the_spare_places(full):
    pools = [full.resp(POOLS[at % len(POOLS)]) for at in range(MOST + SPARE)]
    check(all(full.sensors(range(SPARE))), "devices get in")
    expect(alive(filter(None, pools)), MOST - 1)


def a_fleet_beside_a_leak(full, size):
    fleet = [full.mqtt("fleet") for _ in range(size)]
    held = fill(lambda: full.resp("app"))
    fleet += [full.mqtt("fleet") for _ in range(SPARE)] if size < MOST // 3 else []
    others = full.sensors(range(SPARE))
    check(all(fleet + others), "devices get in")
    expect(alive(fleet), len(fleet))
    check(alive(held) < len(held), "the leak pays")


def dashboards_take_no_place(full):
    held = fill(lambda: full.resp("app"))
    port = int(full.admin.call("INFO", "skein").split(b"http_port:")[1].split()[0])
    pages = [web.request(port, "/events", login="admin:" + SECRET) for _ in range(16)]
    expect([page.status for page in pages], [200] * 16)
    check(full.resp("admin") and all(full.sensors([0])), "others get in")
    expect(alive(held), len(held))


def a_device_returns(full):
    held = full.sensors([0]) + fill(lambda: full.resp("app")) + full.sensors(range(1, 4))
    check(all(held + full.sensors([0])), "it replaces its connection")
    expect(alive(held), len(held) - 1)


def a_read_and_a_half_close(full):
    """The node finds all input at once, so the reader waits in the line while its end is noticed."""
    full.admin.call("XADD", "full", "*", "k", "v")
    crowd, pid = [full.resp("admin") for _ in range(80)], full.site.processes[1].pid
    for key in ["full"] * 5 + ["empty"]:
        reader = full.resp("admin")
        os.kill(pid, signal.SIGSTOP)
        for one in crowd:
            one.send(Resp.encode("COMMAND", "LIST", "FILTERBY", "PATTERN", "zz*") * 8)
        reader.send(Resp.encode("XREAD", "BLOCK", 0, "STREAMS", key, 0))
        reader.socket.shutdown(1)
        os.kill(pid, signal.SIGCONT)
        for one in crowd * 8:
            one.read()
        if key == "full":
            expect(reader.read()[0][0], b"full")
        else:
            reader.socket.settimeout(5)
            expect(reader.socket.recv(1), b"")


def a_pool_beside_a_leak_of_mqtt(full):
    pool = [full.resp("app") for _ in range(MOST * 3 // 8)]
    held = fill(lambda: full.mqtt("fleet"))
    check(full.mqtt("anybody"), "the leak leaves spare places")
    check(all(full.sensors(range(SPARE))), "devices get in")
    expect(alive(held), len(held))
    check(alive(pool) >= len(pool) - SPARE, "each costs the pool one idle connection at most")


def a_smaller_leak_of_mqtt(full):
    """With nothing but MQTT on the node, the largest login may be the leak or the fleet."""
    others = [full.mqtt(POOLS[at % len(POOLS)]) for at in range(MOST // 3)]
    held = fill(lambda: full.mqtt("fleet"))
    second = fill(lambda: full.mqtt("app"))
    expect((len(second), alive(held)), (SPARE, len(held)))
    check(all(full.sensors(range(SPARE))), "devices get in")
    expect((alive(held), alive(others)), (len(held) - SPARE, len(others)))
    check(not (full.mqtt("fleet") or full.mqtt("anybody") or full.resp("panel")), "nobody else makes room")


def a_sensor_wakes_beside_a_fleet_and_a_leak(full):
    """If the leak got the place that the sensor leaves, each waking would close one more of the fleet."""
    fleet = [full.mqtt("fleet") for _ in range(MOST * 5 // 8)]
    held = []
    for _ in range(3):
        held += fill(lambda: full.mqtt("app"))
        sensor = full.mqtt("sensor0", "sensor0")
        check(sensor, "the sensor gets in")
        sensor.send(b"\xe0\0")
        with contextlib.suppress(Closed):
            sensor.read()  # until the node has closed it
    expect(alive(fleet), len(fleet))


def no_password_gets_the_spare_places(full):
    held = fill(lambda: full.resp("app"))
    expect((len(fill(lambda: full.mqtt("anybody"))), alive(held)), (SPARE, len(held)))


def main():
    def on(count, case, *arguments, most=MOST, more=()):
        options = "--clients-max", most, "--password-rounds", 1000, "--request-timeout", "30s", "--http-port", 0
        with Brokers(count, options + more) as site:
            case(Full(site), *arguments)

    on(2, lambda full: a_leak(full, full.mqtt))
    on(2, lambda full: a_leak(full, full.resp))
    for case in (a_fleet_with_one_login, an_administrator_leaks, listeners_stay, mqtt_listeners_stay, a_leak_of_listeners,
                 pools_leave_the_spare_places, a_pool_beside_a_leak_of_mqtt, a_smaller_leak_of_mqtt,
                 a_sensor_wakes_beside_a_fleet_and_a_leak, no_password_gets_the_spare_places, a_read_and_a_half_close):
        on(1, case)
    port = free_port()
    on(1, guests_get_the_spare_places, port, more=("--mqtt-listeners", f"mqtt://127.0.0.1:{port} anonymous=fleet"))
    for size in MOST // 4, MOST // 2 + 5, MOST * 5 // 8:
        on(1, a_fleet_beside_a_leak, size)
    on(1, dashboards_take_no_place, most=80)
    on(1, a_device_returns, most=56)


run(main)
