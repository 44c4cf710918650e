"""A seeded plant that knows its true values, and what its devices report of them. It knows nothing of how Skein calculates.

Times are milliseconds. Every quantity changes only at whole ticks, so each true total is a plain sum over ticks.
"""
import collections
import datetime
import itertools
import random
import zoneinfo

TICK, MINUTE, HOUR, DAY = 10_000, 60_000, 3_600_000, 86_400_000
ZONE, ZONE_RULE = "Europe/Berlin", "CET-1CEST,M3.5.0,M10.5.0/3"
START = 1742601600_000  # 22 March 2025, so the ninth local day has 23 hours
END = START + 14 * DAY
TICKS = range(START, END, TICK)


def at(day, hour=0, minute=0):
    return START + day * DAY + hour * HOUR + minute * MINUTE


def local_midnight(day):
    date = datetime.datetime.fromtimestamp(at(day) / 1000, datetime.timezone.utc)
    return int(date.replace(tzinfo=zoneinfo.ZoneInfo(ZONE)).timestamp()) * 1000


# The last hour is left out: nothing has closed it.
HOURS = list(itertools.pairwise(range(START, END, HOUR)))
DAYS = list(itertools.pairwise(local_midnight(day) for day in range(1, 14)))

# What befalls the plant.
UNPLUGGED = at(1, 22, 25), at(2, 2, 35)  # nothing of the meter and the rain gauge arrives, until their logger's file is imported
DIP, FORGOTTEN_WH = at(3, 9, 20), 400  # the meter falls back to the reading that it last saved
POWER_CUT = at(4, 0, 30), at(4, 3, 10)  # nothing is used, and the meter shows zero
REPLACED = at(6, 0, 40)  # the new meter begins at zero
ROOM_SILENT, ROOM_DIES = (at(4, 2), at(4, 9)), at(9, 5)
DOOR_LOST = at(5, 9, 10), at(6, 15, 20)

# `ask` is one of increase, mean, integral, sum, max and value. `truth` takes a window. `unknown` are the periods of which the readings cannot tell.
Question = collections.namedtuple("Question", "ask name truth unknown")


def during(period, time):
    return period[0] <= time < period[1]


class Quantity:
    """A value for each tick."""

    def __init__(self, values):
        self.values, self.totals = values, [0, *itertools.accumulate(values)]

    def value(self, start, end):
        return self.values[(end - START) // TICK]

    def sum(self, start, end):
        return self.totals[(end - START) // TICK] - self.totals[(start - START) // TICK]

    def integral(self, start, end):
        return self.sum(start, end) * TICK / 1000

    def mean(self, start, end):
        return self.sum(start, end) * TICK / (end - start)

    def max(self, start, end):
        return max(self.values[(start - START) // TICK:(end - START) // TICK])

    def changes(self):
        return [next(group) for _, group in itertools.groupby(zip(TICKS, self.values), lambda reading: reading[1])]


class Plant:
    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.readings = {}  # by name: pairs of time and value
        self.build_meters()
        self.build_gauges()
        self.build_solar_meter()

    def episodes(self, each_day, longest, latest_minute):
        """The ticks of that many spells in each daytime. None begins or ends on the hour, where readers may differ on whose it is."""
        ticks = set()
        for day, _ in itertools.product(range(14), range(each_day)):
            start = at(day, self.dice.randrange(7, 21), self.dice.randint(1, latest_minute))
            end = start + self.dice.randrange(MINUTE, longest, TICK)
            ticks.update(range(start, end + TICK * (end % HOUR == 0), TICK))
        return ticks

    def build_meters(self):
        """The load draws its watt-hours in the tick before each reading, so the readings can tell each hour's use exactly."""
        def drawn(time):
            charges = (time - START) % DAY < HOUR  # a car, after midnight
            return 0 if time % (5 * MINUTE) != TICK or during(POWER_CUT, time) else self.dice.randrange(20, 60) + 900 * charges

        def shown(time):
            if time >= REPLACED:
                return self.load.sum(REPLACED, time)
            return 0 if during(POWER_CUT, time) else 5_140_000 + self.load.sum(START, time) - FORGOTTEN_WH * (time >= DIP)
        self.load = Quantity([drawn(time) for time in TICKS])
        self.readings["meter"] = [(time, shown(time) / 1000) for time in range(START + 2 * TICK, END, 5 * MINUTE)]
        self.readings["hourly"] = [(time, 100 + self.load.sum(START, time) / 1000) for time in range(START, END, HOUR)]

    def build_solar_meter(self):
        """Its dials have five digits. In the sunny first week it runs backwards through zero, and later it rolls over again."""
        def drawn(time):
            is_sunny = time < at(7) and 8 <= (time - START) % DAY // HOUR < 16
            return 0 if time % (15 * MINUTE) != TICK else self.dice.choice((-400, -300) if is_sunny else (0, 100) if time < at(7) else (100, 200))
        self.solar = Quantity([drawn(time) for time in TICKS])
        readings = [(time, (30_050 + self.solar.sum(START, time)) % 100_000_000 / 1000) for time in range(START + 2 * TICK, END, 15 * MINUTE)]
        self.readings["solar"] = readings
        # Close to zero, a step backwards looks like a restart.
        self.solar_doubts = [(time, time + 1) for (_, before), (time, after) in itertools.pairwise(readings) if after < before < 5]

    def build_gauges(self):
        boils, opened = self.episodes(6, 4 * MINUTE, 55), self.episodes(3, 20 * MINUTE, 59)
        self.kettle = Quantity([self.dice.randrange(1980, 2020) if time in boils else 0 for time in TICKS])
        self.readings["kettle"] = self.kettle.changes()

        self.door = Quantity([int(time in opened) for time in TICKS])
        heard = [reading for reading in self.door.changes() if not during(DOOR_LOST, reading[0])]
        self.readings["door"] = sorted({*heard, (DOOR_LOST[1], self.door.value(0, DOOR_LOST[1]))})

        self.rain = Quantity([self.dice.randrange(1, 9) / 4 if time % (10 * MINUTE) == 7 * MINUTE else 0 for time in TICKS])
        self.readings["rain"] = [reading for reading in zip(TICKS, self.rain.values) if reading[1]]

        flows = [self.dice.random() for _ in range(14 * 1440 + 1)]  # which do not compress, and so fill files
        self.flow = Quantity([flows[(time - START + 3 * TICK) // MINUTE] for time in TICKS])
        self.readings["flow"] = self.flow.changes()

        steps = [self.dice.randrange(160, 260) / 10 for _ in range(14 * 96 + 1)]
        self.room = Quantity([steps[(time - START + 11 * MINUTE) // (15 * MINUTE)] for time in TICKS])
        self.readings["room"] = [(time, self.room.value(0, time)) for time in range(START + 4 * MINUTE, ROOM_DIES, 15 * MINUTE)
                                 if not during(ROOM_SILENT, time)]

    def logged(self, name):
        """The readings that only the logger's file has."""
        return [reading for reading in self.readings[name] if name in ("meter", "rain") and during(UNPLUGGED, reading[0])]

    def sent(self, name):
        logged = set(self.logged(name))
        return [reading for reading in self.readings[name] if reading not in logged]

    def used_kwh(self, start, end):
        return self.load.sum(start, end) / 1000

    def metered_kwh(self, start, end):
        """Less what the meter forgot."""
        return self.used_kwh(start, end) - FORGOTTEN_WH / 1000 * during((start, end), DIP)

    def since_first_reading(self, question):
        """Nobody misses the time before a series began."""
        began = self.readings[question.name][0][0]
        return question._replace(truth=lambda start, end: question.truth(max(start, began), end))

    def questions(self, has_logged):
        """A pace takes a few readings to be seen, and a kettle's nights take days."""
        first, unplugged = [(START, at(0, 3))], [] if has_logged else [UNPLUGGED]
        room = [*first, (ROOM_SILENT[0], ROOM_SILENT[1] + 4 * MINUTE), (ROOM_DIES, END)]
        kettle, door = [(START, at(4))], [*first, DOOR_LOST]
        asked = [Question("increase", "meter", self.metered_kwh, first + unplugged), Question("increase", "hourly", self.used_kwh, first),
                 Question("increase", "solar", lambda *window: self.solar.sum(*window) / 1000, first + self.solar_doubts),
                 Question("sum", "rain", self.rain.sum, first + unplugged), Question("mean", "flow", self.flow.mean, first),
                 Question("mean", "kettle", self.kettle.mean, kettle), Question("integral", "kettle", self.kettle.integral, kettle),
                 Question("value", "kettle", self.kettle.value, kettle), Question("max", "kettle", self.kettle.max, kettle),
                 Question("mean", "room", self.room.mean, room), Question("value", "room", self.room.value, room),
                 Question("integral", "door", self.door.integral, door), Question("value", "door", self.door.value, door)]
        return list(map(self.since_first_reading, asked))
