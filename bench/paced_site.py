"""For script/bench instructions: an ordinary site of one machine, whose devices report at their own pace.

It has what skein-setup gives a new site, and its connectors run. Each device has its own login and connection, without TLS.
"""
import hashlib
import os
import pathlib
import shlex
import time
from typing import Any
from unittest import mock

import callgrind
from connectors import ADMIN
from harness import check, expect, wait_for
from nodes import fields
from notified import Hook, Site
from readings import Client, FIELDS, QUIET_S, Sensor, tests_mqtt
from storm import secret

DEVICES, PERIOD_S, ROOM, HISTORY_MINUTES = 200, 30, 10, 10
CONDITIONS = ("temperature > 40", "humidity > 95", "battery < 2", "avg by (place) (temperature) > 40", "delta(pressure[10m]) < -20")


def connect(site: Site, sensors: list[Sensor]) -> list[Client]:
    site.pipeline(1, [("DEVICE", "ADD", one.name, "SHA256", hashlib.sha256(secret(one.name)).hexdigest(), "PLACE", f"room{at // ROOM}")
                      for at, one in enumerate(sensors)])
    clients = [tests_mqtt["Client"](site.mqtt_port(1), one.name, login=(one.name, secret(one.name))) for one in sensors]
    expect({client.code for client in clients}, {0})
    return clients


def report(sensors: list[Sensor], clients: list[Client], seconds: float) -> None:
    """Each sends one reading at QoS 1."""
    began = time.monotonic()
    for at, (sensor, client) in enumerate(zip(sensors, clients)):
        client.send(client.publication(f"devices/{sensor.name}/state", sensor.payload(), 1))
        time.sleep(max(0.0, began + seconds * (at + 1) / len(sensors) - time.monotonic()))
    for client in clients:
        expect(client.wait(tests_mqtt["PUBACK"])[2:3] or b"\0", b"\0")


def add_history(site: Site, sensors: list[Sensor], until_ms: int) -> None:
    times = range(until_ms - HISTORY_MINUTES * 60_000, until_ms, PERIOD_S * 1000)
    site.pipeline(1, [("TS.MADD", *(word for at in times for field, value in zip(FIELDS, one.values())
                                    for word in (f"{field}{{device={one.name},topic=state}}", at, value))) for one in sensors])


def furnish(site: Site, hook: Hook) -> None:
    site.skein("series", "downsample", "*", "raw", "90d", "keep", "avg,min,max", "1h", "10y")
    for at, condition in enumerate(CONDITIONS):
        site.skein("rule", "add", f"rule{at}", condition)
    hook.answer = lambda request: (204, "", {})
    site.notify("staff", "--to", hook.url("alarms"))
    site.skein("connector", "add", "cloud", "uplink", "--series", "all", "--to", f"influx://127.0.0.1:{hook.port}/site")
    site.holder("staff")


def measure(directory: str, settings: str) -> pathlib.Path:
    """Returns the profile of one period, in which each device reports once."""
    counting = callgrind.program(directory)

    class Counted(Site):
        def start(self, number: int, *more: Any, **others: Any) -> None:
            with mock.patch.dict(os.environ):
                del os.environ["SKEIN_RISK_HORIZON"]  # a real node watches its machine
                super().start(number, *more, program=counting)

    with Counted(1, shlex.split(settings)) as site, Hook() as hook, site.client(1, 60) as admin:
        def has_sent(periods: int) -> bool:
            return bool(fields(admin.call("UPLINK", "INFO", "cloud"))["sent"] >= (HISTORY_MINUTES * 60 // PERIOD_S + periods) * len(FIELDS) * DEVICES)

        admin.call("AUTH", *ADMIN.values())
        site.skein("site", "init")
        sensors = [Sensor(number) for number in range(DEVICES)]
        clients, first_ms = connect(site, sensors), int(time.time() * 1000)
        report(sensors, clients, 0)
        add_history(site, sensors, first_ms)
        furnish(site, hook)
        wait_for("the uplink has sent the history", lambda: has_sent(1), 120, 0.5)
        report(sensors, clients, 2 * QUIET_S)  # so that the count begins amid the uplink's work, as it ends
        callgrind.begin(site.processes[1].pid, lambda: admin.call("PING"))
        report(sensors, clients, PERIOD_S)
        profile = callgrind.end(site.processes[1].pid, lambda: admin.call("PING"), directory)
        wait_for("the uplink has sent all", lambda: has_sent(3), 120, 0.5)
        check(not any(site.alarms(f"rule{at}") for at in range(len(CONDITIONS))), "a rule has fired")
        return profile
