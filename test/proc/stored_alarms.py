"""What level 4 adds to stored_site.py: history in files, policies, alarms, connectors and a rollout."""
import hashlib
import json
import os
import signal
import subprocess

from harness import SKEIN, check, expect, wait_for
from history_files import files
from nodes import fields, skein
from stored_site import SECRET, connect, words

HOUR = 3600000
START = 1700006400000  # a midnight
HOURS = 240            # of readings, of which the last RAW_HOURS stay raw
RAW_HOURS = 48
WAVE = 30000           # samples, which need a file
PASSPHRASE = "the passphrase of a recorded backup"
SETTINGS = ["--history-memory-max", "16kb"]
# The fields that are compared. Later releases may add others.
LASTING = {
    ("ALARM", "LIST"): ("id", "rule", "series", "severity", "state", "since", "text", "user", "comment"),
    ("TS.DOWNSAMPLE", "LIST"): ("pattern", "filter", "raw", "keep"),
    ("CONNECTOR", "LIST"): ("name", "revision", "kind", "claim"),
    ("DEVICE", "ROLLOUTS"): ("name", "patch", "devices", "done"),
}


def hook_port(site):
    return site.base + 19


def write_file(site, name, text):
    with open(site.path(name), "w") as file:
        file.write(text)
    return site.path(name)


def readings(site, part):
    """A meter that uses 1 in each quarter of an hour, a temperature that goes round, and a long series without a policy."""
    site.pipeline(1, words(f"SPACE ALTER default OPTION history-max 64mb; TS.DOWNSAMPLE SET @plant* RAW {RAW_HOURS}h KEEP avg,min,max,last 1h 100y;"
                           "TS.CREATE @plant_kwh LABELS __name__ @_kwh; TS.CREATE @plant_temp LABELS __name__ @_temp; TS.CREATE @wave", part))
    site.pipeline(1, [("TS.MADD", *(word for i in range(hour * 4, hour * 4 + 4) for name, value in (("kwh", i), ("temp", i % 28))
                                    for word in (f"{part}plant_{name}", START + i * HOUR // 4, value))) for hour in range(HOURS)])
    site.pipeline(1, [("TS.MADD", *(word for i in range(at, at + 500) for word in (part + "wave", START + i, i * i % 11))) for at in range(0, WAVE, 500)])
    wait_for("the buckets are calculated", lambda: len(site.call(1, "TS.RANGE", f"{part}plant_temp@max:1h", "-", "+")) == HOURS - 1, 60)
    wait_for("history has a file", lambda: files(site, 1), 60)
    keys = [f"{part}plant_{name}{tier}" for name in ("kwh", "temp") for tier in ("", "@avg:1h", "@min:1h", "@max:1h", "@last:1h")]
    return [["TS.RANGE", key, "-", "+"] for key in keys] + [["EXISTS", *keys]] + words(
        "TS.RANGE @wave - + AGGREGATION sum 100; TS.DOWNSAMPLE LIST @", part)


def alarms(site, part):
    """One that fires, one that is acknowledged, and one that has ended."""
    skein("rule", "add", part + "warm", f"{part}_cold > -15", "--severity", "critical", "--remind", 0, "--say", "{shelf} is at {value}", "-p", site.port(1))
    for shelf in "top", "middle", "bottom":
        site.call(1, "TS.ADD", f"{part}cold:{shelf}", START, -3, "LABELS", "__name__", f"{part}_cold", "shelf", shelf)
    wait_for("three alarms", lambda: len(site.call(1, "ALARM", "LIST", part + "warm")) == 3, 60)
    middle, = (one["id"] for one in map(fields, site.call(1, "ALARM", "LIST", part + "warm")) if one["text"].startswith(b"middle"))
    site.call(1, "ALARM", "ACK", part + "warm", middle, "the door was open")
    site.call(1, "TS.ADD", f"{part}cold:bottom", START + 1, -20)
    wait_for("one has ended", lambda: b"resolved" in [fields(one)["state"] for one in site.call(1, "ALARM", "LIST", part + "warm")], 20)
    return words("ALARM LIST @", part)


def connectors(site, part):
    """Only the web hook has a far side. The others dial a port of the site's own range on which nothing listens. Each meter needs an address of its own."""
    nowhere, secret = f"127.0.0.1:{site.base + 18}", write_file(site, "passphrase", PASSPHRASE + "\n")
    login = write_file(site, "s3.conf", "access-key=a\nsecret-key=b\n")
    sheet = write_file(site, "meter.csv", "name,table,address,type,order,scale,write\nenergy,input,342,u32,cdab,0.01,\n")
    for name, *definition in (("hook", "notify", "--to", f"http://127.0.0.1:{hook_port(site)}/{part}", "--rules", part + "warm"),
                              ("store", "uplink", "--series", f"__name__={part}_cold", "--to", f"influx://{nowhere}/site"),
                              ("copies", "backup", "--to", f"s3://{nowhere}/bucket", "--passphrase-file", secret, "--credentials", login),
                              ("meter", "modbus", f"tcp://127.0.0.{sum(part.encode()) % 250 + 1}:{site.base + 18}", "--map", sheet)):
        skein("connector", "add", f"{part}-{name}", *definition, "-p", site.port(1))


def rollout(site, part):
    """Of three lamps, one has reported the new state."""
    for lamp in range(3):
        site.call(1, "DEVICE", "ADD", f"{part}lamp{lamp}", "KIND", part + "lamp", "SHA256", hashlib.sha256(SECRET.encode()).hexdigest())
    site.call(1, "DEVICE", "REPORT", part + "lamp0", '{"version":2}')
    site.call(1, "DEVICE", "ROLLOUT", part + "v2", "START", '{"version":2}', "PARALLEL", 1, "KIND", part + "lamp")
    wait_for("one lamp is done", lambda: progress(site, 1, part) == 1, 60)


def progress(site, number, part):
    return next(one["done"] for one in map(fields, site.call(number, "DEVICE", "ROLLOUTS")) if one["name"] == f"{part}v2".encode())


def write(site, part):
    """Returns the questions about this part. Those of WHOLE are about all parts."""
    connectors(site, part)
    rollout(site, part)
    return readings(site, part) + alarms(site, part)


WHOLE = [["CONNECTOR", "LIST"], ["DEVICE", "ROLLOUTS"]]


def queries(part):
    """An upgraded site keeps Prometheus's arithmetic. These need every space, which a restored node lacks."""
    last = START + HOURS * HOUR - HOUR // 4
    return words(f"TS.QUERY @_temp AT {last}; TS.QUERY @_temp AT {last + HOUR // 6}; TS.QUERY increase(@_kwh[100m]) AT {last}", part)


class Runner:
    """`skein connector run` beside one node, and the web hook that its connectors call."""

    def __init__(self, site, number, program=SKEIN):
        login, state = site.path(number, "connectors.login"), site.path(f"{number}.state")
        wait_for(f"node {number} has written its login", lambda: os.path.exists(login) and os.path.getsize(login), 60)
        os.makedirs(state, exist_ok=True)
        self.process = subprocess.Popen([program, "connector", "run", login, "--state", state], stdin=subprocess.DEVNULL, env={**os.environ, "TMPDIR": state})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(60)


def told(hook, part):
    return {(event["event"], event["text"].split()[0]) for event in hook.events(part)}


def resume_rollout(site, number, part):
    lamp = connect(site, number, "any", login=(part + "lamp1", SECRET))
    lamp.subscribe(f"$skein/device/{part}lamp1/delta")
    check(json.loads(lamp.receive().payload)["state"] == {"version": 2}, "the rollout does not reach the next lamp")
    site.call(number, "DEVICE", "REPORT", part + "lamp1", '{"version":2}')
    wait_for("two lamps are done", lambda: progress(site, number, part) == 2, 60)
    lamp.drop()


def resume(site, hook, number, parts, is_restored=False):
    """The policy, the alarms, the rollout and the web hook go on where they were."""
    with Runner(site, number):
        for part in parts:
            end = START + HOURS * HOUR
            site.pipeline(number, words(f"TS.ADD @plant_kwh {end} {HOURS * 4}; TS.ADD @cold:top {START + 2} -20", part))
            wait_for("the open hour is closed", lambda: site.call(number, "TS.GET", f"{part}plant_kwh@last:1h")[0] == end - HOUR, 60)
            days = site.call(number, "TS.RANGE", part + "plant_kwh@last:1h", START + 24 * HOUR, end - 1, "AGGREGATION", "increase", 24 * HOUR)
            expect([float(value) for _, value in days], [96] * (HOURS // 24 - 1))
            wanted = {("firing", "top"), ("firing", "middle"), ("firing", "bottom"), ("resolved", "bottom"), ("resolved", "top")}
            wait_for(("the web hook hears of", wanted), lambda: wanted <= told(hook, part), 90, 0.1)
            if not is_restored:
                resume_rollout(site, number, part)
