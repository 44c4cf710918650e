# all: restarts a node with a wrong clock
"""Sealed buckets where they were not meant to be: in a series that becomes a state, and in the future."""
import time

from faulty import FaultyBrokers
from harness import expect, run
from nodes import skein

MINUTE, HOUR, DAY = 60_000, 3_600_000, 86_400_000
START = (int(time.time() * 1000) // DAY - 8) * DAY


def downsampled(site, key, value_of):
    site.call(1, "TS.CREATE", key)
    site.call(1, "TS.MADD", *(word for i in range(8 * 288) for word in (key, START + i * 5 * MINUTE, value_of(i))))
    skein("series", "downsample", key, "raw", "2d", "keep", "avg", "1h", "30d", "--addr", site.address(1))


def answer(site, query):
    result, notes = site.call(1, "TS.QUERY", query, "AT", START + 3 * DAY, "NOTES")
    return round(float(result[0][1][0][1]), 6), {note[0] for note in notes}


def words_of_a_late_state(site):
    """The door is open for the first quarter of every sixth hour. The valve then takes three positions."""
    downsampled(site, "door", lambda i: int(i % 72 < 3))
    downsampled(site, "valve", lambda i: max(3 - i % 72, 0))
    for key in "door", "valve":
        site.call(1, "TS.ALTER", key, "TYPE", "state")
    for word, seconds, greatest in ("on", 3600, 1), ("off", 23 * 3600, 1), ("ajar", 0, 0):
        expect(answer(site, f'integrate(door{{__state__="{word}"}}[1d])'), (seconds, set()))
        expect(answer(site, f'avg_over_time(door{{__state__="{word}"}}[1d])'), (round(seconds / 86400, 6), set()))
        expect(answer(site, f'max_over_time(door{{__state__="{word}"}}[1d])'), (greatest, set()))
    expect(answer(site, 'integrate(valve{__state__="on"}[1d])')[1], {"missing"})


def restart(site, days_ahead):
    site.end(1)
    site.controls[1].set_wall(days_ahead * 86400)
    site.start(1)


def deleting_the_future_unseals_it(site):
    """The clock is a year ahead for longer than the raw samples stay."""
    downsampled(site, "freezer", lambda i: -18)
    for days_ahead in 365, 366, 367, 368:
        restart(site, days_ahead)
        site.call(1, "TS.ADD", "freezer", "*", -18)
    restart(site, 0)
    site.call(1, "DBSIZE")
    skein("time", "confirm", "now", "--force", "--addr", site.address(1))  # the site doubts a clock that is before its last write
    site.call(1, "TS.DEL", "freezer", int(time.time() * 1000), "+")
    restart(site, 1)
    at = int(time.time() * 1000) // HOUR * HOUR + 23 * HOUR
    site.call(1, "TS.MADD", *(word for minute, value in ((0, -18), (2, 85), (4, -18), (3, -17)) for word in ("freezer", at + minute * MINUTE, value)))
    site.call(1, "TS.DEL", "freezer", at + 2 * MINUTE, at + 2 * MINUTE)
    expect(site.call(1, "TS.RANGE", "freezer", at, "+", "AGGREGATION", "max,count", HOUR), [[at, "-17", "3"]])
    expect(site.call(1, "TS.RANGE", "freezer", START, START + DAY - 1, "AGGREGATION", "count", DAY), [[START, "288"]])


def main():
    with FaultyBrokers(1) as site:
        site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
        words_of_a_late_state(site)
        deleting_the_future_unseals_it(site)


run(main)
