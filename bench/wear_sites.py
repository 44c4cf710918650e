"""The sites of script/bench wear: each has three nodes and one kind of traffic, and tells what its busiest node writes."""
import contextlib
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

import journey
import readings
from harness import bytes_written, expect, wait_for
from readings import Brokers, Client, NODES, Sensor, tests_mqtt


class Traffic(NamedTuple):
    name: str
    from_memory: bool = True
    devices: int = 20
    rate: float = 20
    qos: int = 1
    retain: bool = False
    logger: bool = False  # a persistent subscriber
    sleeps: bool = False
    uplink: bool = False
    nodes: tuple[int, ...] = NODES  # that run


ORDINARY = Traffic("an ordinary site", devices=200, rate=6.5, logger=True, uplink=True)
TRAFFIC = {"qos0": Traffic("QoS 0", qos=0),
           "qos1": Traffic("QoS 1, each device once a second"),
           "retained": Traffic("QoS 1, retained", retain=True),
           "subscriber": Traffic("QoS 1, and a persistent subscriber", logger=True),
           "sleepers": Traffic("sleepers, which connect with a will for each reading", devices=200, sleeps=True),
           "ordinary": ORDINARY,
           "ordinary-away": ORDINARY._replace(name="an ordinary site, with one machine away", nodes=NODES[:2]),
           "ordinary-disks": ORDINARY._replace(from_memory=False)}


def commit_from_memory(site: Brokers) -> None:
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "sync-every", "5s")


@contextlib.contextmanager
def site_for(traffic: Traffic, settings: list[str]) -> Iterator[Brokers]:
    with tests_mqtt["Brokers"](len(NODES), tuple(settings)) as site, contextlib.ExitStack() as stack:
        site.wait_all_serve()
        readings.age_log(site)
        readings.link(site)
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")
        site.call(1, "RULE", "CREATE", "hot", "SERIES", "FILTER", "__name__=air_temperature", "ABOVE", 90)
        site.call(1, "RULE", "CREATE", "lost-devices", "DEVICES", "FOR", "1m")
        site.pipeline(1, [("DEVICE", "ADD", Sensor(number).name) for number in range(traffic.devices)])
        if traffic.from_memory:
            commit_from_memory(site)
        for node in set(NODES) - set(traffic.nodes):
            site.end(node)
        if traffic.uplink:
            site.call(1, "UPLINK", "CREATE", "cloud", "SERIES", "FILTER", "__name__=(" + ",".join(f"air_{name}" for name in readings.FIELDS) + ")")
            stack.enter_context(journey.uplink(site.address(1), site.path("uplink.log")))
        yield site


class Devices:
    def __init__(self, site: Brokers, traffic: Traffic) -> None:
        self.site, self.traffic, self.sent = site, traffic, 0
        self.sensors = [Sensor(number) for number in range(traffic.devices)]
        self.clients = [] if traffic.sleeps else [self.connect(number) for number in range(traffic.devices)]

    def connect(self, number: int) -> Client:
        name = self.sensors[number].name
        return self.site.connect(self.traffic.nodes[number % len(self.traffic.nodes)], name, will=(f"site/{name}/status", "offline", 1, False, {}))

    def send(self, count: int, rate: float) -> None:
        began, traffic = time.monotonic(), self.traffic
        for at in range(count):
            number = self.sent % traffic.devices
            sensor, client = self.sensors[number], self.connect(number) if traffic.sleeps else self.clients[number]
            client.send(client.publication(f"site/{sensor.name}/air", sensor.payload(), traffic.qos, traffic.retain))
            if traffic.sleeps:
                client.wait(tests_mqtt["PUBACK"])
                client.goodbye()
            self.sent += 1
            time.sleep(max(0.0, began + (at + 1) / rate - time.monotonic()))

    def stored(self) -> int:
        return sum(map(len, self.site.pipeline(1, [("TS.RANGE", sensor.keys()[0], "-", "+") for sensor in self.sensors])))


def gigabytes_a_day(site: Brokers, traffic: Traffic, rounds: int, seconds: float) -> list[float]:
    """For each round. A day is so many readings, also if a busy machine sends them late. All must arrive."""
    devices, count = Devices(site, traffic), round(traffic.rate * seconds)
    total, pids = traffic.devices + count // 2 + rounds * count, [site.processes[node].pid for node in traffic.nodes]
    received: list[str] = []
    if traffic.logger:
        logger = site.connect(2, "logger", clean=False, version=4)
        expect(logger.subscribe("site/+/air"), 1)
        threading.Thread(target=lambda: received.extend(logger.payloads(total)), daemon=True).start()
    devices.send(traffic.devices, 100)  # makes the series
    devices.send(count // 2, traffic.rate)
    found = []
    for _ in range(rounds):
        before = [bytes_written(pid) for pid in pids]
        devices.send(count, traffic.rate)
        found.append(max(bytes_written(pid) - was for pid, was in zip(pids, before)) / count * traffic.rate * readings.DAY_S / 1e9)
    wait_for("all readings are stored", lambda: devices.stored() == total, 60, 0.5)
    wait_for("the subscriber has them", lambda: received or not traffic.logger, 60, 0.1)
    if traffic.uplink:
        wait_for("the uplink has sent them", lambda: journey.fields(site.call(1, "UPLINK", "INFO", "cloud"))[b"sent"] == total * journey.SAMPLES, 60, 0.5)
    return found
