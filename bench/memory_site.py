"""For script/bench memory: the start of a node with many series, and the memory of a whole site's node."""
import argparse
import hashlib
import os
import shlex
import socket
import ssl
import subprocess
import time
from typing import Any

import history
import readings
from connectors import family
from harness import check, expect, memory_kib, SKEIN, wait_for
from nodes import fields
from notified import Hook, Site
from series import peak_mib, post
from storm import secret

FIELDS = ("temperature", "humidity", "pressure", "battery", "signal")
LINES, ROUNDS = 5000, 3
SERIES_OF_DEVICE, SAMPLES_OF_SERIES = 10, 4096  # with 5,000 series, more than history-memory-max holds
Figures = dict[str, float]


def lines(first: int, end: int, time_ms: int) -> bytes:
    values = ",".join(f"{field}={20 + at}.5" for at, field in enumerate(FIELDS))
    return "".join(f"air,site=site-{at % 7},room=room-{at % 997},device=sensor-{at:06} {values} {time_ms}\n" for at in range(first, end)).encode()


def restart_s(site: readings.Brokers, series: int) -> float:
    site.end(1)
    site.start(1, "--http-port", "off")
    check(site.call(1, "DBSIZE") >= series, "series are missing after the start")
    return history.processor_s(site.processes[1].pid)


def start(arguments: argparse.Namespace) -> Figures:
    """Processor time of one node, from its start to its first answer."""
    devices, now_ms = arguments.series // len(FIELDS), int(time.time() * 1000)
    with readings.tests_mqtt["Brokers"](1, ("--http-port", 0, *shlex.split(arguments.settings))) as site:
        site.wait_all_serve()
        port = history.http_port(site, 1)
        for time_ms in range(now_ms - ROUNDS, now_ms):
            for first in range(0, devices, LINES):
                expect(post(port, "/write?db=default&precision=ms", lines(first, min(devices, first + LINES), time_ms)), 204)
        killed_s = restart_s(site, devices * len(FIELDS))
        history.save(site, 1)
        return {"killed_s": killed_s, "saved_s": restart_s(site, devices * len(FIELDS))}


def add_history(site: Site, series: int) -> None:
    site.ask("SPACE", "ALTER", "default", "OPTION", "history-max", "10gb")
    site.ask("ACL", "SETUSER", "default", "on")  # the generator has no login
    history.Readings("air", series, series * SAMPLES_OF_SERIES, burst=1024).run("load", [site.port(site.leader())], history.LOADERS)
    site.ask("ACL", "SETUSER", "default", "off")


def connect(site: Site, node: int, authority: str, names: list[str]) -> list[Any]:
    site.ask("ACL", "SETUSER", "sensors", "on", "topic=air/#")
    site.pipeline(node, [("DEVICE", "ADD", name, "SHA256", hashlib.sha256(secret(name)).hexdigest(), "USER", "sensors") for name in names])
    tls = ssl.create_default_context(cafile=authority)
    devices = []
    for name in names:
        link = tls.wrap_socket(socket.create_connection(("127.0.0.1", site.mqtt_port(node)), 60), server_hostname="127.0.0.1")
        devices.append(readings.tests_mqtt["Client"](0, name, login=(name, secret(name)), over=link))
        expect(devices[-1].code, 0)
        check(devices[-1].subscribe(f"devices/{name}/desired") <= 1, "a device may not subscribe")
    return devices


def publish(devices: list[Any], value: float) -> None:
    """One reading of each series, a device at a time."""
    for at, device in enumerate(devices):
        device.send(b"".join(device.publication(f"air/{at * SERIES_OF_DEVICE + own}", f'{{"value":{value}}}', 1) for own in range(SERIES_OF_DEVICE)))
    for device in devices * SERIES_OF_DEVICE:
        expect(device.wait(readings.tests_mqtt["PUBACK"])[2:3] or b"\0", b"\0")


def proportional_mib(pid: int) -> float:
    """A connector is several processes of one program, so their resident sizes would count its code many times."""
    with open(f"/proc/{pid}/smaps_rollup") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("Pss:")) / 1024


def whole_site(directory: str, arguments: argparse.Namespace) -> Figures:
    """Of three nodes, the leader has all the devices."""
    tls = os.path.join(directory, "tls")
    subprocess.run([SKEIN, "pki", "init", "127.0.0.1", "--dir", tls], check=True, capture_output=True)

    class Secured(Site):
        def start(self, number: int, *more: Any, **others: Any) -> None:
            listener = f"mqtts://127.0.0.1:{self.mqtt_port(number)} cert={tls}/node.crt key={tls}/node.key"
            super().start(number, *more, "--mqtt-listeners", listener, **others)

    with Secured(3, ("--mqtt-port", "off", *shlex.split(arguments.settings))) as site, Hook() as hook:
        add_history(site, arguments.devices * SERIES_OF_DEVICE)
        site.ask("MQTT", "LINK", "air/+", "SERIES", "air", "LABELS", "sensor")
        site.ask("RULE", "CREATE", "high", "SERIES", "FILTER", "__name__=air_value", "ABOVE", 1e9, "SEVERITY", "warning")
        site.ask("RULE", "CREATE", "lost", "DEVICES")
        hook.answer = lambda request: (204, "", {})
        site.notify("phone", "--to", hook.url("alarms"))
        site.skein("connector", "add", "cloud", "uplink", "--series", "all", "--maxage", 60, "--to", f"influx://127.0.0.1:{hook.port}/site")
        site.holder("phone")
        leader = site.leader()
        devices = connect(site, leader, os.path.join(tls, "ca.crt"), [f"device-{at}" for at in range(arguments.devices)])
        for at in range(ROUNDS):
            publish(devices, 20.5 + at)
        wait_for("the uplink has sent the readings", lambda: (info := fields(site.ask("UPLINK", "INFO", "cloud")))["sent"] and not info["depth"], 120, 0.2)
        time.sleep(arguments.rest)
        pids = history.pids_of(site)
        return {"mib": max(map(memory_kib, pids)) / 1024, "peak_mib": max(map(peak_mib, pids)),
                "connectors_mib": sum(proportional_mib(pid) for runner in site.runners.values() for pid in family(runner.pid))}
