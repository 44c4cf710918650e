"""Tasmota, Shelly and a profile of one's own: one command gives the login, the rights, the readings and the switches."""
import concurrent.futures
import json
import os
import subprocess
import time

from harness import check, expect, ROOT, run, SKEIN, wait_for
from mqtt import Brokers
from nodes import fields, skein

OWN = """\ufeff# A boiler\r
ALLOW boiler/{id}/#\r
topic boiler/{id}/state\r
reading temperature path water.0 scale 0.1\r
reading mode type state path mode \\ \r
    command boiler/{id}/set send heat '{"mode":"heat"}' send idle '{"mode":"idle"}'\r
"""


def shell(site, *words, code=0):
    return skein(*words, "--addr", site.address(1), code=code)


def save(site, name, text):
    path = os.path.join(site.folder, name)
    with open(path, "w", encoding="utf-8", newline="") as file:
        file.write(text)
    return path


def add(site, name, profile, filters, *options):
    facts = json.loads(shell(site, "device", "add", name, "--profile", profile, "--json", *options))
    check("{" not in "".join(facts["setup"]), facts)
    device = site.connect(1, "its-own-id", login=(name, facts["password"]))
    expect([device.subscribe(one, 0) for one in filters], [0] * len(filters))
    wait_for(f"{name} is online", lambda: name.encode() in site.call(1, "DEVICE", "FIND", "PRESENCE", "online"))
    return device


def send(device, topic, payload):
    check(device.publish(topic, payload if isinstance(payload, str) else json.dumps(payload)) < 0x80, f"{topic} is refused")


def entities(site, name):
    return [{key: value.decode() if isinstance(value, bytes) else value for key, value in fields(one).items()}
            for one in site.call(1, "DEVICE", "ENTITIES", name)]


def has(site, name, **wanted):
    heard = [one for one in entities(site, name) if one["heard"]]
    expect({one["key"]: f"{float(site.call(1, 'TS.GET', one['series'])[1]):g} {one['unit']}".strip() for one in heard}, wanted)
    expect([one["key"] for one in heard if one["housekeeping"]], sorted(key for key in wanted if key.startswith(("device_", "battery"))))
    expect({one["type"] for one in heard if one["unit"] == "kWh"} - {"counter"}, set())


def gets(device, topic, payload):
    message = device.receive()
    expect((message.topic, message.payload), (topic, payload))


def tasmota(site):
    plug = add(site, "plug", "tasmota", ["cmnd/tasmotas/#", "cmnd/plug_mqtt_fb/#"])
    for topic, payload in ("tele/plug/LWT", "Online"), ("cmnd/plug/POWER", ""), ("tasmota/discovery/0A1B2C3D4E5F/config", {"t": "plug"}):
        send(plug, topic, payload)
    plug.subscribe("cmnd/plug/#", 0)
    send(plug, "tele/plug/STATE", {"Uptime": "0T00:01:10", "UptimeSec": 70, "Heap": 26, "POWER": "OFF", "Wifi": {"RSSI": 78, "Signal": -61}})
    send(plug, "tele/plug/SENSOR", {"ENERGY": {"Total": 514.153, "Today": 0.2, "Power": 56, "Voltage": 231, "Current": 0.25},
                                    "DS18B20": {"Id": "0316A2794B11", "Temperature": 4.5}, "TempUnit": "C"})
    has(site, "plug", switch="0", power="56 W", energy="514.153 kWh", voltage="231 V", current="0.25 A", temperature_DS18B20="4.5 °C",
        device_rssi="-61 dBm", device_uptime="70 s")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        said = pool.submit(shell, site, "device", "switch", "plug", "on")
        gets(plug, "cmnd/plug/POWER", "ON")
        expect(float(site.call(1, "TS.GET", "switch{device=plug}")[1]), 0)  # a command is no reading
        plug.publish("stat/plug/POWER", "ON", qos=0)
        expect(said.result(), "plug: switch is on\n")
    site.call(1, "TS.ADD", "switch{device=plug}", int(time.time() + 3600) * 1000, 1)  # as a wrong clock leaves it
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        said = pool.submit(shell, site, "device", "switch", "plug", "off")
        gets(plug, "cmnd/plug/POWER", "OFF")
        plug.publish("stat/plug/POWER", "OFF", qos=0)
        expect(said.result(), "plug: switch is off\n")
    dual = add(site, "dual", "Tasmota", [])
    send(dual, "tele/dual/STATE", {"POWER1": "ON", "POWER2": "OFF"})
    send(dual, "tele/dual/SENSOR", {"Switch1": "ON", "ENERGY": {"Total": 3, "Power": [10, 20]}, "TempUnit": "F", "PressureUnit": "mmHg",
                                    "BME280": {"Temperature": 68.0, "Humidity": 40.5, "Pressure": 750.1}})
    has(site, "dual", switch="1", switch_2="0", input_1="1", energy="3 kWh", power="10 W", power_2="20 W", temperature_BME280="20 °C",
        humidity_BME280="40.5 %", pressure_BME280="1000 hPa")
    # An input that Tasmota stops repeating has gone.
    expect([one["hold"] for one in entities(site, "dual") if one["key"] == "input_1"], ["auto"])
    shell(site, "device", "reading", "dual", "humidity_BME280", "off")
    send(dual, "tele/dual/SENSOR", {"Time": "2026-03-02T14:00:00", "Switch3": "ON", "SCD40": {"Id": "17", "CarbonDioxide": 612, "DewPoint": 9},
                                    "BME280": {"Temperature": 20, "Humidity": 41, "Pressure": 990}, "PMS": {"PM2.5": [7, None]}, "TempUnit": "C"})
    others = {key.decode(): float(site.call(1, "TS.GET", key)[1]) for key in site.call(1, "TS.QUERYINDEX", "entity=others")}
    expect({key.split("{")[0]: value for key, value in others.items()}, {"switch3": 1, "scd40_carbondioxide": 612, "pms_pm2_5_1": 7})
    shown = shell(site, "device", "show", "dual")
    check(all(key in shown for key in others), shown)
    return dual


def unlisted_sensors(site):
    def stored(device, name):
        keys = site.call(1, "TS.QUERYINDEX", f"device={device}", f"__name__={name}")
        return {key.decode().split("=")[-1][:-1]: float(site.call(1, "TS.GET", key)[1]) for key in keys}

    cellar = add(site, "cellar", "tasmota", [])
    shell(site, "rule", "add", "thaw", 'temperature{device="cellar"} > 25')
    report = {"SCD40": {"Temperature": 86, "Humidity": 40}, "DS18B20-5": {"Temperature": 41}, "DS18B20-1": {"Temperature": 50},
              "BMP180": {"Pressure": 750.1}, "VEML7700": {"Illuminance": 7}, "ESP32": {"Temperature": 140}, "ANALOG": {"Temperature1": 140},
              "TempUnit": "F", "PressureUnit": "mmHg"}
    send(cellar, "tele/cellar/SENSOR", report)
    send(cellar, "tele/cellar/SENSOR", {"ZbReceived": {"Back door": {"Temperature": 3, "Pressure": 990}}})
    expect(stored("cellar", "temperature"),
           {"scd40_temperature": 30, "ds18b20_5_temperature": 5, "temperature_DS18B20_1": 10, "zbreceived_back_door_temperature": 3})
    expect([sorted(stored("cellar", name).values()) for name in ("humidity", "pressure", "illuminance")], [[40], [990, 1000], [7]])
    expect(stored("cellar", "scd40_temperature"), {"others": 86})
    wait_for("the alarm", lambda: "scd40_temperature" in str(site.call(1, "ALARM", "LIST")), 20)
    for unit, chip in ("F", "lm75ad"), ("C", "mcp9808"):  # One that is broken from the start gets a series for the rule to miss.
        send(cellar, "tele/cellar/SENSOR", {chip.upper(): {"Temperature": None}, "TempUnit": unit})
        expect(site.call(1, "TS.RANGE", f"temperature{{device=cellar,entity={chip}_temperature}}", "-", "+"), [])
    site.call(1, "RULE", "DROP", "thaw")
    hall = add(site, "hall", "tasmota", [])
    send(hall, "tele/hall/SENSOR", {"TuyaSNS": {"Temperature": 68}, "MHZ19B": {"Temperature": 32}, "TempUnit": "F"})
    send(hall, "tele/hall/SENSOR", {"TuyaSNS": {"Temperature": 69}})
    send(hall, "tele/hall/SENSOR", {"TuyaSNS": {"Humidity": 40}})
    send(hall, "tele/hall/SENSOR", {"ZbInfo": {"0x7E20": {"Temperature": 15, "LastSeen": 353}}})
    expect([stored("hall", "temperature"), stored("hall", "humidity")], [{"tuyasns_temperature": 20}, {"tuyasns_humidity": 40}])
    # An upgrade alone gives no rule a new input.
    older = add(site, "older", save(site, "older", shell(site, "device", "profile", "tasmota").replace("sensors=tasmota", "")), [])
    send(older, "tele/older/SENSOR", report)
    expect(stored("older", "temperature"), {"temperature_DS18B20_1": 10})
    shell(site, "device", "set", "older", "--profile", save(site, "older", shell(site, "device", "profile", "tasmota")))
    send(older, "tele/older/SENSOR", report)
    expect(len(stored("older", "temperature")), 3)


def shelly(site):
    heater = add(site, "heater", "shelly", ["heater/rpc", "heater/command/switch:0", "shellies/command", "heater/command"], "name", "Heater")
    gets(heater, "heater/command", "status_update")
    send(heater, "heater/online", "true")
    relay = {"id": 0, "output": True, "apower": 12.5, "aenergy": {"total": 1234, "by_minute": [1, 0, 0]}, "temperature": {"tC": 41.2, "tF": 106.2}}
    send(heater, "heater/events/rpc", {"method": "NotifyFullStatus", "params": {"ts": 5.01, "switch:0": relay, "input:0": {"id": 0, "state": None}}})
    send(heater, "heater/events/rpc", {"method": "NotifyEvent", "params": {"events": [{"component": "input:0", "event": "btn_down"}]}})
    has(site, "heater", switch="1", power="12.5 W", energy="1.234 kWh", device_temperature="41.2 °C")
    send(heater, "heater/events/rpc", {"params": {"sys": {"uptime": 6}, "voltmeter:100": {"id": 100, "voltage": 4.5}, "boolean:200": {"value": True}}})
    others = {key.split(b"{")[0]: (float(site.call(1, "TS.GET", key)[1]), b"change" in site.call(1, "TS.INFO", key, "DESCRIPTION"))
              for key in site.call(1, "TS.QUERYINDEX", "entity=others", "device=heater")}
    expect(others, {b"voltmeter_100_voltage": (4.5, True), b"boolean_200_value": (1, True)})
    # What is fed in counts in aenergy too.
    flat = add(site, "flat", "shelly", [])
    both = {"aenergy": {"total": 1600}, "ret_aenergy": {"total": 600}}
    send(flat, "flat/events/rpc", {"method": "NotifyStatus", "params": {"pm1:0": both, "switch:1": both}})
    send(flat, "flat/events/rpc", {"method": "NotifyStatus", "params": {"switch:2": {"ret_aenergy": {"total": 0}}}})
    rest = {"energy": "1 kWh", "energy_2": "1 kWh", "energy_export_2": "0.6 kWh", "energy_export_3": "0 kWh"}
    has(site, "flat", energy_export="0.6 kWh", **rest)
    # Firmware that sends the totals apart cannot be followed, so the bill has a note.
    send(flat, "flat/events/rpc", {"method": "NotifyStatus", "params": {"pm1:0": {"ret_aenergy": {"total": 700}}}})
    has(site, "flat", energy_export="0.7 kWh", device_counts_export="1", **rest)
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
    for series, is_noted in ('energy{device="flat"}', True), ('energy_export{device="flat"}', False), ('energy{device="heater"}', False):
        expect("fed in" in str(site.call(1, "TS.QUERY", f"sum(increase({series}[1h]))", "NOTES")[1]), is_noted)
    old = add(site, "old", "shelly-gen1", ["shellies/command", "shellies/old/relay/0/command"])
    for topic, payload in ("relay/0", "overpower"), ("relay/0/power", "8.46"), ("relay/0/energy", "120000"), ("sensor/state", "close"):
        send(old, f"shellies/old/{topic}", payload)
    for topic, payload in ("sensor/smoke", "true"), ("sensor/gas", "mild"), ("ext_temperature/2", "-18"):
        send(old, f"shellies/old/{topic}", payload)
    has(site, "old", switch="0", power="8.46 W", energy="2 kWh", door="0", smoke="1", gas_detected="1", probe_3="-18 °C")
    shell(site, "rule", "add", "load", "power > 800", "--switch", "heater=off")
    wait_for("one rule watches all makes", lambda: fields(site.call(1, "RULE", "INFO", "load"))["series"] == 5)
    heater.publish("heater/events/rpc", json.dumps({"method": "NotifyStatus", "params": {"switch:0": {"id": 0, "apower": 807.6}}}), qos=0)
    gets(heater, "heater/command/switch:0", "off")
    check("Heater: power is 808 W" in shell(site, "alarm", "list"), "the alarm does not name its device")
    dimmer = add(site, "dimmer", "shelly", ["dimmer/rpc"])
    send(dimmer, "dimmer/events/rpc", {"params": {"light:0": {"output": False}}})
    shell(site, "rule", "add", "warn", "power > 800", "--switch", "dimmer=on")
    gets(dimmer, "dimmer/rpc", '{"id":1,"src":"dimmer/skein","method":"Light.Set","params":{"id":0,"on":true}}')


def shelly_is_asked(site):
    """What has changed while it was away is in its answer. Nobody else gets the question."""
    watcher = site.connect(1, "watcher")
    watcher.subscribe("sump/command", 0)
    other = add(site, "other", save(site, "other.profile", "allow {id}/#\nreading level topic {id}/status\n"), ["other/command"])
    sump = add(site, "sump", "shelly", ["sump/rpc"])
    send(sump, "sump/events/rpc", {"params": {"input:0": {"state": False}, "rgbw:0": {"apower": 7}}})
    has(site, "sump", input="0", power="7 W")
    expect(site.call(1, "TS.QUERYINDEX", "entity=others", "device=sump"), [])
    for one in "sump/command", "sump/command/#":
        sump.subscribe(one, 0)
        gets(sump, "sump/command", "status_update")
    send(sump, "sump/status", {"input:0": {"state": True}, "input:1": {"state": None}, "temperature:100": {"tC": 4},
                               "switch:0": {"output": False, "apower": 0, "aenergy": {"total": 5}}})
    has(site, "sump", input="1", probe_1="4 °C", switch="0", power="0 W")
    for client, topic in (watcher, "sump/command"), (other, "other/command"):
        site.call(1, "MQTT", "PUBLISH", topic, "end")
        gets(client, topic, "end")


def values(site, query):
    return [float(one[1]) for one in site.call(1, "TS.RANGE", query, "-", "+")]


def shelly_components(site):
    """Each make reads the same from a notification, from its components' topics, and but for totals from an answer."""
    used = {"apower": 3000, "aenergy": {"total": 2000}}
    basic = {"power": "3000 W", "energy": "2 kWh"}
    clamp, totals = {"act_power": 3000, "voltage": 230}, {"total_act_energy": 2000, "total_act_ret_energy": 500}
    makes = (({"switch:0": used | {"output": True, "current": 13, "temperature": {"tC": 40}}, "switch:1": used},
              basic | {"switch": "1", "current": "13 A", "device_temperature": "40 °C", "power_2": "3000 W", "energy_2": "2 kWh"}),
             ({"pm1:0": used | {"voltage": 230, "ret_aenergy": {"total": 0}}}, basic | {"voltage": "230 V", "energy_export": "0 kWh"}),
             ({"cover:0": used | {"current_pos": 40}}, basic | {"position": "40 %"}),
             ({"light:0": used | {"output": True}}, basic | {"light": "1"}),
             ({"switch:0": {"output": False}, "em1:0": clamp, "em1data:0": totals, "em1:1": clamp, "em1data:1": totals},
              basic | {"switch": "0", "voltage": "230 V", "energy_export": "0.5 kWh", "power_2": "3000 W", "energy_2": "2 kWh",
                       "energy_export_2": "0.5 kWh"}),
             ({"em:0": {"total_act_power": 3000, "b_act_power": 9}, "emdata:0": {"total_act": 2000, "total_act_ret": 500}},
              basic | {"power_l2": "9 W", "energy_export": "0.5 kWh"}),
             ({"temperature:0": {"tC": 3}, "temperature:101": {"tC": 4}, "humidity:0": {"rh": 50}, "smoke:0": {"alarm": True},
               "flood:0": {"alarm": True}, "illuminance:0": {"lux": 7}, "devicepower:0": {"battery": {"percent": 80}}},
              {"temperature": "3 °C", "probe_2": "4 °C", "humidity": "50 %", "smoke": "1", "water_leak": "1", "illuminance": "7 lx",
               "battery": "80 %"}))
    for n, (status, wanted) in enumerate(makes):
        send(add(site, f"rpc{n}", "shelly", []), f"rpc{n}/events/rpc", {"method": "NotifyStatus", "params": status})
        has(site, f"rpc{n}", **wanted)
        device = add(site, f"parts{n}", "shelly", [])
        for component, payload in status.items():
            send(device, f"parts{n}/status/{component}", payload)
        has(site, f"parts{n}", **wanted)
        send(add(site, f"asked{n}", "shelly", []), f"asked{n}/status", status)
        has(site, f"asked{n}", **{key: value for key, value in wanted.items() if not key.startswith("energy")})
    # With firmware that notifies of the totals apart, their difference would look like a meter that restarts.
    solar = add(site, "solar", "shelly", [])
    send(solar, "solar/events/rpc", {"method": "NotifyStatus", "params": {"pm1:0": {"aenergy": {"total": 1600}}}})
    send(solar, "solar/status/pm1:0", {"aenergy": {"total": 1600}, "ret_aenergy": {"total": 600}})
    has(site, "solar", energy="1.6 kWh", energy_export="0.6 kWh")


def a_flood_sensor_without_its_cable_is_not_dry(site):
    forms = (("events/rpc", lambda status: {"params": {"flood:0": status}}), ("status", lambda status: {"flood:0": status}),
             ("status/flood:0", lambda status: status))
    for n, (topic, wrap) in enumerate(forms):
        name, unplugged = f"flood{n}", {"errors": ["cable_unplugged"]}
        device = add(site, name, "shelly", [])
        for status, wanted in (({"alarm": False}, [0]), ({"mute": True}, [0]), (unplugged | {"alarm": False}, []),
                               ({"alarm": False, "errors": []}, [0]), (unplugged, []), (unplugged | {"alarm": True}, [1]),
                               ({"id": 0, "errors": None} | ({"alarm": True} if n else {}), [1])):
            send(device, f"{name}/{topic}", wrap(status))
            send(device, f"{name}/events/rpc", {"params": {"devicepower:0": {"battery": {"percent": 80}}}})
            send(device, f"{name}/status", {"devicepower:0": {"battery": {"percent": 80}}})
            wait_for(f"{status} on {topic} gives {wanted}",
                     lambda: [float(one[1][0][1]) for one in site.call(1, "TS.QUERY", f'water_leak{{device="{name}"}}')] == wanted)
    expect(site.call(1, "TS.QUERYINDEX", "device=flood0", "entity=others"), [b"flood_0_mute{device=flood0,entity=others}"])


def a_shelly_loses_what_its_full_status_lacks(site):
    """The built-in templates find nothing where a model has no such value, and find it in each model that has."""
    present = lambda name: sorted(dict(one[0])[b"__name__"].decode()
                                  for one in site.call(1, "TS.QUERY", f'{{device="{name}",__name__!~"energy.*|device_.*"}}'))
    relay = {"switch:0": {"id": 0, "output": True, "apower": 5, "voltage": 230}}
    for n, (before, after, wanted) in enumerate((
            (relay, {"switch:0": {"id": 0, "output": True}}, ["switch"]),
            (relay | {"flood:0": {"id": 0, "alarm": False}, "temperature:100": {"tC": 3}}, {"input:0": {"state": True}}, ["input"]),
            (relay, {"rgbw:0": {"apower": 5}}, ["power"]))):
        name = f"swapped{n}"
        device = add(site, name, "shelly", [])
        send(device, f"{name}/events/rpc", {"method": "NotifyStatus", "params": before})
        check("power" in present(name), "it has no power to lose")
        send(device, f"{name}/status", after | {"sys": {}})
        wait_for(f"{after} leaves {wanted}", lambda: present(name) == wanted)


def shelly_add_ons(site):
    well = add(site, "well", "shelly", [])
    send(well, "well/events/rpc", {"params": {"input:100": {"id": 100, "state": False}}})
    send(well, "well/status", {"input:100": {"id": 100, "state": True}, "switch:0": {"output": True, "freq": 50}, "sys": {"uptime": 6}})
    (key,) = site.call(1, "TS.QUERYINDEX", "entity=others", "device=well")
    expect(values(site, key)[-1], 1)
    has(site, "well", switch="1")
    barn = add(site, "barn", "shelly-gen1", [])
    for topic, name in ("ext_temperature/0", "temperature{device=barn}"), ("ext_humidity/0", "humidity{device=barn}"), \
                       ("ext_temperature/1", "temperature{device=barn,entity=probe_2}"):
        for payload in "8.5", "999", "999.00":
            send(barn, f"shellies/barn/{topic}", payload)
        expect(values(site, name), [8.5])


def shelly_self_checks(site):
    porch = add(site, "porch", "shelly-gen1", [])
    names = "temperature", "humidity", "illuminance", "motion", "vibration"

    def held():
        return [name for name in names if "porch" in str(site.call(1, "TS.QUERY", f'{name}{{device="porch"}}'))]

    def info(value, **flag):
        send(porch, "shellies/porch/info", {"tmp": {"value": value, **flag}, "hum": {"value": value, **flag}, "lux": {"value": value, **flag},
                                            "sensor": {"motion": bool(value), "vibration": bool(value), **flag}})

    info(1, is_valid=True)
    info(0, is_valid=False)
    expect([values(site, f"{name}{{device=porch}}") for name in names], [[1]] * len(names))
    wait_for("the values end", lambda: not held())
    info(0)
    send(porch, "shellies/porch/info", {"tmp": {"tC": 40, "is_valid": False}})  # a relay's own temperature is another reading
    wait_for("the values hold again", lambda: held() == list(names))


def shelly_loses_its_add_on(site):
    sty = add(site, "sty", "shelly-gen1", [])
    probe = {"hwID": "28ff", "tC": 3.5}

    def held():
        return sum(len(site.call(1, "TS.QUERY", f'{name}{{device="sty"}}')) for name in ("temperature", "humidity"))

    def info(members):
        send(sty, "shellies/sty/info", {"mac": "E8DB84000001", "relays": [{"ison": False}], **members})

    info({"ext_temperature": {}, "ext_humidity": {}})
    expect(site.call(1, "TS.QUERYINDEX", "device=sty", "__name__=(temperature,humidity)"), [])
    for topic in "ext_temperature/0", "ext_temperature/1", "ext_humidity/0":
        send(sty, f"shellies/sty/{topic}", "3.5")
    info({"ext_temperature": {"0": probe, "1": probe}, "ext_humidity": {"0": {"hum": 3.5}}})
    expect(values(site, "humidity{device=sty}"), [3.5])
    wait_for("all hold", lambda: held() == 3)
    info({"ext_temperature": {"0": probe}, "ext_humidity": {"0": {"hum": 3.5}}})
    wait_for("the second probe's value ends", lambda: held() == 2)
    info({"tmp": {"tC": 40, "is_valid": True}, "ext_temperature": {}, "ext_humidity": {}})
    wait_for("all end", lambda: held() == 0)
    expect(values(site, "temperature{device=sty}"), [3.5])


def shelly_gen1_passes_its_id_on(site):
    """Each model in turn gets the id. Its values hold, and those that only the others have end."""
    tmp, bat = {"value": 4, "units": "C", "is_valid": True}, {"value": 90}
    lux, on = {"value": 7, "is_valid": True}, {"ison": True}
    models = (
        ({"tmp": tmp, "hum": {"value": 50}, "bat": bat}, {"sensor/temperature": "4", "sensor/humidity": "50"}, "battery humidity temperature"),
        ({"tmp": tmp, "flood": False, "bat": bat}, {"sensor/flood": "false"}, "battery temperature water_leak"),
        ({"sensor": {"state": "close"}, "lux": lux, "accel": {"tilt": 0, "vibration": 0}, "bat": bat},
         {"sensor/state": "close", "sensor/tilt": "0", "sensor/vibration": "0"}, "battery door illuminance tilt vibration"),
        ({"sensor": {"motion": False, "vibration": False}, "lux": lux, "bat": bat}, {}, "battery illuminance motion vibration"),
        ({"smoke": False, "bat": bat}, {"sensor/smoke": "false"}, "battery smoke"),
        ({"gas_sensor": {"alarm_state": "none"}, "valves": [{"state": "opened"}]}, {"sensor/gas": "none", "valve/0/state": "opened"},
         "gas_detected valve"),
        ({"relays": [on, on], "inputs": [{"input": 0}] * 2, "overtemperature": False},
         {"relay/0": "on", "relay/1": "on", "input/0": "0", "input/1": "0", "overtemperature": "0"}, "device_overheated input input switch switch"),
        ({"relays": [on], "inputs": [{"input": 0}], "ext_switch": {"0": {"input": 1}}}, {"ext_switch/0": "1"}, "input input switch"),
        ({"rollers": [{"current_pos": 30}]}, {"roller/0/pos": "30"}, "position"),
        ({"lights": [on]}, {"light/0": "on"}, "light"),
        ({"tmp": tmp}, {}, "temperature"))
    heir = add(site, "heir", "shelly-gen1", [])
    held = lambda: " ".join(sorted(dict(one[0])[b"__name__"].decode()
                                   for one in site.call(1, "TS.QUERY", '{device="heir",__name__!="device_lost"}')))
    for status, topics, wanted in models:
        for topic, payload in topics.items():
            send(heir, f"shellies/heir/{topic}", payload)
        send(heir, "shellies/heir/info", {"mac": "E8DB84000002", **status})
        wait_for(f"{status} leaves {wanted}", lambda: held() == wanted)


def a_lost_all_clear(site):
    bath = add(site, "bath", "shelly-gen1", [])
    for topic, payload in ("sensor/flood", "true"), ("sensor/smoke", "true"), ("sensor/gas", "heavy"), ("relay/0", "on"):
        send(bath, f"shellies/bath/{topic}", payload)
    shell(site, "device", "clear", "bath", code=1)
    expect(shell(site, "device", "clear", "bath", "--yes"), "bath is now clear.\n")
    expect([values(site, f"{name}{{device=bath}}") for name in ("water_leak", "smoke", "gas_detected", "switch")], [[1, 0]] * 3 + [[1]])


def shelly_in_fahrenheit(site):
    def wake(device, name, value, unit, **options):
        """The second message does not wait until the first is stored."""
        device.publish(f"shellies/{name}/info", json.dumps({"tmp": {"value": value, "units": unit, "is_valid": True}}), **options)
        device.publish(f"shellies/{name}/sensor/temperature", str(value), **options)

    for qos in 0, 1:
        name, wanted = f"shed{qos}", []
        shed = add(site, name, "shelly-gen1", [])
        for value, unit, celsius in (30.2, "F", -1), (46.85, "F", 8.25), (4, "C", 4), (50, "F", 10):
            wake(shed, name, value, unit, qos=qos)
            wanted += [celsius] * 2
            wait_for("both are stored", lambda: site.call(1, "EXISTS", f"temperature{{device={name}}}") and
                     len(values(site, f"temperature{{device={name}}}")) == len(wanted))
            expect(values(site, f"temperature{{device={name}}}"), wanted)
    wake(site.connect(1, "before-its-profile"), "loft", 41, "F", retain=True)
    add(site, "loft", "shelly-gen1", [])
    expect(values(site, "temperature{device=loft}"), [5])

    def is_warned():
        words = [SKEIN, "device", "set", "loft", "--profile", "shelly-gen1", "--addr", site.address(1)]
        return "limits in °C" in subprocess.run(words, capture_output=True, text=True, check=True, timeout=60).stderr

    site.call(1, "DEVICE", "ENTITY", "loft", "device_fahrenheit", "DEL")  # as release 0.5.0 has left it
    expect([is_warned(), is_warned()], [True, False])


def own(site):
    boiler = add(site, "b1", save(site, "boiler.profile", OWN), ["boiler/b1/set"])
    send(boiler, "boiler/b1/state", {"water": [615], "mode": "idle"})
    has(site, "b1", temperature="61.5 °C", mode="2")
    shell(site, "rule", "add", "idle", 'mode{__state__="idle"} == 1', "--switch", "b1=heat")
    gets(boiler, "boiler/b1/set", '{"mode":"heat"}')
    shell(site, "device", "set", "b1", "--profile", save(site, "boiler.profile", OWN.replace("reading temperature", "reading flow")))
    expect([one["key"] for one in entities(site, "b1")], ["flow", "mode"])


def announced(site):
    shell(site, "device", "discover")
    gateway = site.connect(1, "gateway")
    lock = {"unique_id": "l1", "device": {"identifiers": ["door"]}, "state_topic": "z/door", "command_topic": "z/door/set"}
    homie = {"homie": "5.0", "version": 1, "nodes": {"relay": {"properties": {"on": {"datatype": "boolean", "settable": True}}}}}
    gateway.publish("homeassistant/lock/door/lock/config", json.dumps(lock), retain=True)
    gateway.publish("homie/5/lamp/$description", json.dumps(homie), retain=True)
    for name, word, topic, command, report in ("door", "locked", "z/door", "LOCK", "LOCKED"), ("lamp", "on", "homie/5/lamp/relay/on", "true", "true"):
        gateway.subscribe(f"{topic}/set", 0)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            said = pool.submit(shell, site, "device", "switch", name, word)
            gets(gateway, f"{topic}/set", command)
            gateway.publish(topic, report, qos=0)
            check(said.result().endswith(f" is {word}\n"), said.result())


def mistakes(site):
    for text, cause in (("", "no line"), ("allow a/#/b", "no filter"), ("\nreading power path a", "line 2: path: it needs a topic"),
                        ("reading p topic t colour red", "colour"), ("reading p topic t\nreading p topic t", "already"),
                        ("for n in 1 2\nreading p{n} topic t", "`end` is missing"), ("reading p topic 't", "quote")):
        said = shell(site, "device", "add", "x", "--profile", save(site, "bad", text), code=1)
        check(cause in said, said)
    for cause, *words in (("built-in", "device", "add", "x", "--profile", "tasmoda"), ("another id", "device", "add", "devices", "--profile", "shelly"),
                          ("try on, off", "device", "switch", "plug", "up"), ("switch_2", "rule", "add", "x", "a > 1", "--switch", "plug/relay=on")):
        said = shell(site, *words, code=1)
        check(cause in said, said)
    expect(site.call(1, "DEVICE", "GET", "x"), None)
    shell(site, "device", "add", "boxed", "--profile", "tasmota")
    check("is away" in shell(site, "device", "switch", "boxed", "on", code=75), "a device that has never connected")


def copies(site):
    before = entities(site, "plug")
    exported = shell(site, "device", "export", "id", "plug")
    site.call(1, "DEVICE", "DEL", "plug")
    shell(site, "device", "import", save(site, "devices.json", exported))
    expect(entities(site, "plug"), before)
    shell(site, "device", "set", "plug", "--profile", save(site, "copy", shell(site, "device", "profile", "tasmota")))
    expect([one["topics"] for one in entities(site, "plug")], [one["topics"] for one in before])


def replaced_probe(site):
    def report(*ids):
        send(boiler, "tele/boiler-room/SENSOR", {f"DS18B20-{n + 1}": {"Id": one, "Temperature": 20} for n, one in enumerate(ids)})

    def is_told():
        return "probes/boiler-room" in str(site.call(1, "NODE", "REPORT"))

    boiler = add(site, "boiler-room", "tasmota", [])
    report("000008123456", "0113191E2345")
    expect(is_told(), False)
    report("0113191E2345", "0113191E2346")
    wait_for("the promise is broken", is_told)
    shell(site, "series", "remove", 'device_probe{device="boiler-room"}')
    report("0113191E2345", "0113191E2346")
    wait_for("the promise is kept", lambda: not is_told())
    report("0113191E2345", "0113191E2347")
    wait_for("the next change is told", is_told)


def dashboard_has_the_same():
    with open(f"{ROOT}/src/dashboard/profiles.json", "rb") as file:
        check(file.read() == subprocess.check_output([f"{ROOT}/script/profiles", SKEIN]), "profiles.json is out of date: see script/profiles")


def main():
    dashboard_has_the_same()
    with Brokers(1) as site:
        site.wait_all_serve()
        dual = tasmota(site)
        shelly(site)
        shelly_is_asked(site)
        own(site)
        add(site, "attic", "esphome", ["esphome/discover", "esphome/ping/attic", "attic/switch/fan/command"])
        expect(site.call(1, "NODE", "REFUSALS"), [1, []])
        expect(dual.publish("cmnd/plug/POWER", "OFF"), 0x87)
        announced(site)
        mistakes(site)
        copies(site)
        unlisted_sensors(site)
        replaced_probe(site)
        shelly_components(site)
        a_flood_sensor_without_its_cable_is_not_dry(site)
        a_shelly_loses_what_its_full_status_lacks(site)
        shelly_add_ons(site)
        shelly_self_checks(site)
        shelly_loses_its_add_on(site)
        shelly_gen1_passes_its_id_on(site)
        a_lost_all_clear(site)
        shelly_in_fahrenheit(site)


run(main)
