"""What level 5 adds to stored_alarms.py: descriptions, buckets without their samples, announced devices, switching rules, quiet times,
receivers, boards and the trash."""
import hashlib
import json
import shlex

from harness import check, expect, wait_for
from nodes import fields, skein
from stored_alarms import HOUR, START
from stored_site import SECRET, connect, words

# As in stored_alarms.py.
LASTING = {("TRASH", "LIST"): ("id", "cause", "series", "devices")}
WHOLE = [["TS.DESCRIBE", "LIST"], ["TRASH", "LIST"]]
LINES = """
series set '@plant_k*' --type counter --unit kWh
device discover
device add @fan --profile tasmota
rule add @cool '@_attic > 28' --clear 26 --unknown off --switch @fan=on,off
rule add @open '@_door == 1' --unknown off
alarm quiet @open '*back*' '00:00-12:00,12:00-24:00' 'always open' --tz Europe/Berlin
board add @Cellar reading @plant_temp query 'max(@_temp)'
promise waive delivery
series remove @removed
series delete @holed --from 2 --to 3
device remove @gone
"""


def say(site, number, line, part):
    return skein(*shlex.split(line.replace("@", part)), "-p", site.port(number))


def announce(site, part):
    announcement = {"dev": {"ids": part + "probe", "name": "Cellar"}, "stat_t": f"zigbee/{part}", "val_tpl": "{{value_json.battery}}",
                    "dev_cla": "battery", "unit_of_meas": "%"}
    site.call(1, "MQTT", "PUBLISH", f"homeassistant/sensor/{part}/battery/config", json.dumps(announcement), "RETAIN")
    report_battery(site, 1, part, 87)


def report_battery(site, number, part, percent):
    site.call(number, "MQTT", "PUBLISH", f"zigbee/{part}", json.dumps({"battery": percent}), "QOS", 1)
    wait_for("the announced reading is stored", lambda: site.call(number, "TS.GET", f"battery{{device={part}probe}}")[1:] == [str(percent)])


def write(site, part):
    """After stored_alarms.write. Returns the questions about this part."""
    site.pipeline(1, words("TS.ADD @removed 1 1; TS.CREATE @holed; TS.MADD @holed 1 1 @holed 2 2 @holed 3 3 @holed 4 4; DEVICE ADD @gone PLACE shed;"
                           "TS.CREATE @attic LABELS __name__ @_attic; TS.CREATE @backdoor TYPE state HOLD change LABELS __name__ @_door;"
                           "RULE ALTER @warm UNKNOWN OFF; RECEIVER SET @people STREAM alarms TO ann RULES @cool", part))
    for line in LINES.strip().splitlines():
        say(site, 1, line, part)
    site.call(1, "DEVICE", "SET", part + "fan", "SHA256", hashlib.sha256(SECRET.encode()).hexdigest())
    announce(site, part)
    check(site.call(1, "TS.RANGE", part + "plant_temp", "-", START + 24 * HOUR) == [], "the first day still has its samples")
    return words(f"TS.RANGE @plant_temp - + AGGREGATION max {24 * HOUR}; TS.RANGE @plant_kwh - + AGGREGATION increase {24 * HOUR};"
                 "TS.RANGE battery{device=@probe} - +; TS.RANGE @holed - +; EXISTS @removed", part)


def corrected(question, reply):
    """Release 0.5.0 counted the meter's step to midnight, which is 1, for the day after. That shows on the first day and the last."""
    if "increase" not in question or not question[1].endswith("plant_kwh"):
        return reply
    return [[day, str(int(used) + (index == 0) - (index == len(reply) - 1))] for index, (day, used) in enumerate(reply)]


def resume(site, number, parts):
    """Entities, switching rules, receivers, quiet times and boards go on, and all of the trash comes back. Orders must not be held."""
    for part in parts:
        report_battery(site, number, part, 86)
        fan = connect(site, number, part + "fan", login=(part + "fan", SECRET))
        fan.subscribe(f"cmnd/{part}fan/#")
        site.pipeline(number, words("TS.ADD @attic * 30; TS.ADD @backdoor * 1", part))
        wait_for("the rule switches the fan", lambda: fan.receive().payload == "ON")
        fan.goodbye()
        wait_for("the receiver has news", lambda: f"{part}cool" in str(site.call(number, "RECEIVER", "NEXT", part + "people")))
        alarm, = wait_for("the door's alarm", lambda: site.call(number, "ALARM", "LIST", part + "open"))
        expect(fields(alarm)["state"], b"shelved")
        check(f"max({part}_temp)" in say(site, number, "board show @Cellar", part), "the board has lost its query")
    for deletion in json.loads(say(site, number, "undo --list --json", "")):
        if deletion["cause"] != "policy":
            say(site, number, f"undo {deletion['name']}", "")
    for part in parts:
        expect([len(site.call(number, "TS.RANGE", part + key, "-", "+")) for key in ("removed", "holed")], [1, 4])
        expect(fields(site.call(number, "DEVICE", "GET", part + "gone"))["place"], b"shed")
