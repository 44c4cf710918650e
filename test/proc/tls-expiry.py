# all: restarts a cluster at several dates
"""No date keeps a site from starting: after years without power, with a clock far ahead, on a fresh card, or in 1970."""
import os
import subprocess
import sys
import time
from pathlib import Path

from cryptography import x509

from harness import BUILD, ROOT, SKEIN, ConnectionLost, Resp, check, expect, run, wait_for
from secure import Site, TlsResp, connect, context, skein, works

sys.path.insert(0, os.path.join(ROOT, "test", "nemesis"))
import control  # noqa: E402

DAY = 86400


def clock_at(site, day, name="clock"):
    clock = control.Control(site.path(name))
    clock.set_wall(day * DAY)
    return clock, {"LD_PRELOAD": os.path.join(BUILD, "nemesis-shim.so"), **control.environment(clock)}


def serves(site, number):
    with Resp(site.port(number), 30) as client:
        return works(client, "SET", "k", "v")


def await_certificate(site, number, day):
    """One of full length, made on that day."""
    def is_there():
        serves(site, number)  # a connection makes it look
        made = x509.load_pem_x509_certificate(Path(site.path(f"{number}/tls/node.crt")).read_bytes())
        return abs((made.not_valid_after.timestamp() - time.time()) / DAY - day - 823) < 2
    wait_for(f"node {number} has a certificate of day {day}", is_there, 90, 0.2)
    wait_for(f"node {number} serves on day {day}", lambda: serves(site, number), 60, 0.1)


def await_trouble(site, name, is_there):
    with Resp(site.port(1), 30) as client:
        wait_for(f"{name}: {is_there}", lambda: (name.encode() in client.call("INFO")) == is_there, 60, 0.1)


def years_pass():
    with Site(2) as site:
        site.start_all()
        site.wait_log(2, "now has a copy of the authority's key")
        expect(site.stop(2), 0)
        clock, shimmed = clock_at(site, 1000)  # only this clock is ahead, and is then set
        site.start(2, environment=shimmed)
        site.wait_log(2, "is extended")
        site.wait_log(2, "peer linked")
        clock.set_wall(0)
        await_certificate(site, 2, 0)
        for day in 430, 1400:  # a year is still left; it has expired
            expect([site.stop(1), site.stop(2)], [0, 0])
            clock.set_wall(day * DAY)
            for number in 1, 2:
                site.start(number, environment=shimmed)
            for number in 1, 2:
                await_certificate(site, number, day)
        clock.set_wall(2400 * DAY)  # the time server answers only after the start
        for number in 1, 2:
            await_certificate(site, number, 2400)
        clock.set_wall(1500 * DAY)  # that server was wrong, and the certificates are not valid yet
        for number in 1, 2:
            await_certificate(site, number, 1500)


def lets_in(site, pair):
    try:
        with TlsResp(site.port(1), context(site.authorities, pair)) as client:
            return client.call("PING") == "PONG"
    except (OSError, ConnectionLost):
        return False


def decades_ahead():
    """Past the end of the authority too. Node 2 is like a witness, and cannot extend its certificate."""
    with Site(2) as site:
        good = site.user("ann")
        site.pki("client", "bob", "--days", 1, "--out", site.path("bob"))  # it may have ended, for all that a node can tell
        files = [Path(site.path(f"{number}/tls/node.crt")) for number in (1, 2)]
        before = [file.read_bytes() for file in files]
        clock, shimmed = clock_at(site, 26000)
        for number in 1, 2:
            site.start(number, "--tls-share-key", "no", environment=shimmed)
        for number in 1, 2:
            wait_for(f"node {number} serves", lambda: serves(site, number), 60, 0.1)
        expect([lets_in(site, good), lets_in(site, site.path("bob/client"))], [True, False])
        for environment in shimmed, clock_at(site, 1100, "other-clock")[1]:  # that is only just past the node's certificate
            subprocess.run([SKEIN, "put", "k", "v", "-p", str(site.port(1)), "--cacert", site.authorities],
                           env={**os.environ, **environment}, check=True, timeout=60)
        await_trouble(site, "certificate_expiring", True)
        clock.set_wall(0)
        await_trouble(site, "certificate_expiring", False)
        expect([file.read_bytes() for file in files], before)


def only_the_clock_is_ahead():
    """A lone machine without a clock battery goes by its log, and devices have the true date."""
    with Site() as site:
        pair = site.user("ann")
        site.start_all()
        with Resp(site.port(1), 30) as client:
            wait_for("its catalogue has the level", lambda: works(client, "NODE", "LEVEL", "RAISE"))
            wait_for("it stores", lambda: works(client, "TS.ADD", "s", "*", 1))
        expect(site.stop(1), 0)
        site.start(1, "--clock-battery", "no", environment=clock_at(site, 2200)[1])
        site.wait_log(1, "is extended")
        wait_for("it serves", lambda: serves(site, 1), 60, 0.1)
        wait_for("each trusts the other", lambda: lets_in(site, pair), 60, 0.1)


def a_devices_days_count_from_the_sites_time():
    """As after `skein time confirm`, the site is ahead of the clock by which `skein` runs. Then it is level, and behind."""
    with Site() as site:
        site.start(1, environment=clock_at(site, 60)[1])
        wait_for("it serves", lambda: serves(site, 1))
        for day, last_day in (0, 90), (60, 90), (100, 130):
            out = site.path(f"meter{day}")
            subprocess.run([SKEIN, "device", "certificate", "meter", "--days", "30", "--dir", site.path("1/tls"), "--out", out,
                            "-p", str(site.port(1))], env={**os.environ, **clock_at(site, day, f"clock{day}")[1]},
                           check=True, timeout=60, stdout=subprocess.DEVNULL)
            made = x509.load_pem_x509_certificate(Path(out, "client.crt").read_bytes())
            expect((made.not_valid_after - made.not_valid_before).days - 1 + day, last_day)


def passes_listener(site, pair):
    try:
        with connect(site.port(6), context(site.authorities, pair)) as device:
            device.sendall(b"\x10\x0d\0\4MQTT\4\2\0\0\0\1d")  # CONNECT
            return bool(device.recv(4))
    except OSError:
        return False


def confirm_day(site, day):
    wait_for("it serves", lambda: serves(site, 1), 60, 0.1)
    skein("time", "confirm", time.strftime("%Y-%m-%d %H:%M", time.localtime(time.time() + day * DAY)), "--force",
          "-p", site.port(1))


def the_site_and_the_clock_differ():
    """The clock shows day 100. The listener has `ca=`, so the node's certificate is no evidence there."""
    with Site() as site:
        lives = {"ended": (0, 90), "ending": (0.1, 100), "good": (0, 200), "new": (110, 90)}
        for name, (day, days) in lives.items():
            subprocess.run([SKEIN, "pki", "client", "ann", "--days", str(days), "--dir", site.path("1/tls"),
                            "--out", site.path(name)], env={**os.environ, **clock_at(site, day, f"clock-{name}")[1]},
                           check=True, timeout=60, stdout=subprocess.DEVNULL)
        site.start(1, "--clock-battery", "no", "--mqtt-listeners", f"mqtts://127.0.0.1:{site.port(6)} ca={site.authorities}",
                   environment=clock_at(site, 100)[1])
        with Resp(site.port(1), 30) as client:
            wait_for("its catalogue has the level", lambda: works(client, "NODE", "LEVEL", "RAISE"))
            wait_for("it stores", lambda: works(client, "TS.ADD", "s", "*", 1))

        def admitted(passes):
            return [name for name in lives if passes(site, site.path(f"{name}/client"))]

        for day, at_port, at_listener in ((100.5, ["good"], ["good"]),
                                          (103, ["good", "new"], ["good"]),  # "new" may have been issued in an outage
                                          (50, list(lives), ["ending", "good"])):
            confirm_day(site, day)
            wait_for(f"{at_port} get in on day {day}", lambda: admitted(lets_in) == at_port, 60, 0.1)
            expect(admitted(passes_listener), at_listener)


def the_clocks_stay_behind():
    """The owner confirms the time, and nobody sets the clocks. Node 2 lacks the key, and its clock is older still."""
    with Site(2) as site:
        lives = 30, 1000, 1800, 7300  # the last is that of a saved login
        for days in lives:
            site.pki("client", "ann", "--days", days, "--out", site.path(days))

        def start(number):
            site.start(number, "--clock-battery", "no", "--tls-share-key", "no",
                       "--mqtt-listeners", f"mqtts://127.0.0.1:{site.port(5 + number)} ca={site.authorities}",
                       environment=clock_at(site, 3 - 3 * number, f"clock{number}")[1])

        def admitted():
            return [days for days in lives if lets_in(site, site.path(f"{days}/client"))]

        def confirm(day, made_on):
            confirm_day(site, day)
            for number in 1, 2:
                await_certificate(site, number, made_on)

        start(1)
        start(2)
        with Resp(site.port(1), 30) as client:
            wait_for("its catalogue has the level", lambda: works(client, "NODE", "LEVEL", "RAISE"))
            wait_for("it stores", lambda: works(client, "TS.ADD", "s", "*", 1))
        with site.client(1, site.path("30/client")) as client:
            expect(client.call("PING"), "PONG")
            confirm(830, 830)
            wait_for("an open connection ends", lambda: not works(client, "PING"), 60, 0.1)
        expect(admitted(), [1000, 1800, 7300])
        expect([passes_listener(site, site.path(f"{days}/client")) for days in (30, 1800)], [False, True])
        await_trouble(site, "certificate_expiring", False)
        expect([site.stop(1), site.stop(2)], [0, 0])
        for number in 1, 2:
            start(number)
            expect(admitted(), [1000, 1800, 7300])
        # Mistyped years. The second is absurd, so the end of the node's certificate counts, which is day 1654.
        for day, made_on, left in (2500, 2500, [7300]), (13000, 831, [1800, 7300]):
            confirm(day, made_on)
            wait_for(f"only {left} get in", lambda: admitted() == left, 60, 0.1)
            confirm(831, 831)
            wait_for("the device is back", lambda: admitted() == [1000, 1800, 7300], 60, 0.1)


def what_is_stretched():
    """Not a short certificate after a short lag, but that of a node which joins after a long one."""
    with Site() as site:
        site.renew(1, "--days", 30)
        site.pki("client", "ann", "--days", 7300, "--out", site.path("login"))
        site.start_all("--clock-battery", "no")
        with Resp(site.port(1), 30) as client:
            wait_for("its catalogue has the level", lambda: works(client, "NODE", "LEVEL", "RAISE"))
            wait_for("it stores", lambda: works(client, "TS.ADD", "s", "*", 1))
        confirm_day(site, 2)
        time.sleep(6)  # it looks at its certificate three seconds after such a step
        check("certificate renewed" not in site.log(1), "a short certificate is stretched")
        for day in 830, 3000, 5500:
            confirm_day(site, day)
            await_certificate(site, 1, day)
        token = skein("member", "token", "-p", site.port(1)).strip()
        site.start(2, "--clock-battery", "no", "--join", f"127.0.0.1:{site.port(1)}", "--token", token)
        site.wait_log(2, 'msg="ready"')
        await_certificate(site, 2, 5500)
        check("certificate renewed" not in site.log(2), "its first certificate had ended")
        confirm_day(site, 7400)  # past the authority's end, yet not absurd
        await_certificate(site, 1, 7400)
        check(lets_in(site, site.path("login/client")), "the owner cannot correct the year")


def fresh_card():
    with Site() as site:
        site.start_all()
        wait_for("it serves", lambda: serves(site, 1))
        token = skein("member", "token", "-p", site.port(1)).strip()
        site.start(2, "--join", f"127.0.0.1:{site.port(1)}", "--token", token, environment=clock_at(site, -200)[1])
        site.wait_log(2, "now has a copy of the authority's key")


def alerts():
    with Site() as site:
        notes = Path(site.path("1/setup"))
        notes.write_text("unfinished = join\n")
        clock, shimmed = clock_at(site, 1 - time.time() / DAY)
        site.start(1, environment=shimmed)
        await_trouble(site, "clock_unset", True)
        clock.set_wall(0)
        await_trouble(site, "clock_unset", False)
        clock.set("skipped_ns", 100 * 10**9)
        await_trouble(site, "setup_unfinished", True)
        check("sudo skein-setup --finish" in skein("status", "-p", site.port(1)), "it names no command")
        notes.unlink()
        wait_for("a deleted file is put back", lambda: notes.exists() and notes.read_text() == "unfinished = join\n", 60)
        notes.write_text("")
        site.reload(1)
        await_trouble(site, "setup_unfinished", False)


def without_notes():
    foreign = "--advertise", "192.0.2.1:7379"  # which is only announced
    with Site(tls=False) as site:
        notes = Path(site.path("1/setup"))
        site.start(1, *foreign)
        wait_for("it serves", lambda: serves(site, 1))
        time.sleep(4)  # it looks every two seconds
        await_trouble(site, "setup_missing", False)  # a node behind NAT that never had the file
        notes.write_text("")
        site.reload(1)
        wait_for("its place is recorded", lambda: any(b"1 advertise 192" in file.read_bytes() for file in notes.parent.glob("wal/*")))
        expect(site.stop(1), 0)
        notes.unlink()
        site.start(1, *foreign)
        await_trouble(site, "setup_missing", True)
        notes.write_text("")
        site.reload(1)
        await_trouble(site, "setup_missing", False)


def main():
    for part in (years_pass, decades_ahead, only_the_clock_is_ahead, a_devices_days_count_from_the_sites_time,
                 the_site_and_the_clock_differ, the_clocks_stay_behind, what_is_stretched, fresh_card, alerts, without_notes):
        part()


run(main)
