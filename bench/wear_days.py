"""What an ordinary site writes besides its log. Snapshots and files of history come too rarely for a round of readings, so one node
gets the samples of many days in fast motion."""
import math
import time
from typing import NamedTuple

import readings
from history_files import snapshot
from readings import DAY_S, Brokers, Sensor, tests_mqtt
from wear_sites import ORDINARY, Traffic

SLICES_A_DAY = 2
SLICE_MS = DAY_S * 1000 // SLICES_A_DAY
ENTRY_SIZE_MAX = 256  # of one reading, with its topic, client and headers
DECIMAL_PLACES = (2, 1, 1, 3)


class Files(NamedTuple):
    snapshot_bytes: float  # of one
    history_bytes: float  # a day

    def gigabytes_a_day(self, log_gigabytes: float, traffic: Traffic) -> float:
        """A snapshot is due after so many bytes of entries, or of the log before it is packed. Only a site with sync-every packs it."""
        entries = ORDINARY.rate * DAY_S * ENTRY_SIZE_MAX
        unpacked = log_gigabytes * 1e9 + (entries if traffic.from_memory else 0)
        snapshots = math.ceil(max(entries / readings.SNAPSHOT_BYTES, unpacked / readings.LOG_SIZE_MAX))
        return (snapshots * self.snapshot_bytes + self.history_bytes) / 1e9


def varint(number: int) -> bytes:
    return bytes([number & 0x7f | 0x80]) + varint(number >> 7) if number >= 0x80 else bytes([number])


def slice_of(sensor: Sensor) -> list[bytes]:
    """A batch of TS.INGEST for each field, without its head and its first time."""
    step_ms = int(ORDINARY.devices / ORDINARY.rate * 1000)
    rows = [(varint(2 * (step_ms + sensor.random.randrange(-10, 10))) if at else b"", sensor.values()) for at in range(SLICE_MS // step_ms)]
    return [b"".join(step + varint(16 * abs(round(values[field] * 10 ** places)) + places) for step, values in rows)
            for field, places in enumerate(DECIMAL_PLACES)]


def history_written(site: Brokers) -> int:
    return int(site.call(1, "INFO", "history").split(b"written_bytes=")[1].split(b",")[0])


def measure(settings: list[str], days: float) -> Files:
    """Only the second half counts. The first fills the memory for samples, which each snapshot has to save."""
    count, kinds = max(1, round(days / 2 * SLICES_A_DAY)), [slice_of(Sensor(number)) for number in range(10)]
    began_ms, snapshots, history = int(time.time() * 1000) - 2 * count * SLICE_MS, [], []
    with tests_mqtt["Brokers"](1, tuple(settings)) as site:
        site.wait_all_serve()
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", "1gb")
        for at in range(2 * count):
            for number in range(ORDINARY.devices):
                head = bytes(3) + varint(2 * (began_ms + at * SLICE_MS + number))
                site.pipeline(1, [("TS.INGEST", key, head + body) for key, body in zip(Sensor(number).keys(), kinds[number % len(kinds)])])
            snapshot(site, 1)
            snapshots.append(readings.snapshot_size(site))
            history.append(history_written(site))
    return Files(sum(snapshots[count:]) / count, (history[-1] - history[count - 1]) / count * SLICES_A_DAY)
