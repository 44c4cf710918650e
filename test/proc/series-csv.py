"""CSV as loggers and other stores write it: what a file says is used, what it leaves open gets a question, and an option wins."""
import os
import re
import socket
import subprocess
import time

from harness import SKEIN, check, expect, run
from nodes import Nodes, skein
from terminal import Terminal

T0, HOUR = 1710408600000, 3600000  # 14 March 2024, 09:30 UTC
BOTH = [(T0, 1.5), (T0 + 4 * HOUR, 2.5)]
FLUX = """#group,false,false,true,true,false,false,true,true,true
#datatype,string,long,dateTime:RFC3339,dateTime:RFC3339,dateTime:RFC3339,{kind},string,string,string
#default,_result,,,,,,,,
,result,table,_start,_stop,_time,_value,_field,_measurement,{tag}
,,0,2024-01-01T00:00:00Z,2024-04-01T00:00:00Z,2024-03-14T09:30:00Z,{first},{field},k,hall
,,0,2024-01-01T00:00:00Z,2024-04-01T00:00:00Z,2024-03-14T13:30:00Z,{second},{field},k,hall

"""
# A file, and the series that it gives without an option.
CLEAR = [
    ('"#","Date Time, GMT-06:00","T"\n1,03/14/2024 03:30:00 AM,1.5\n2,03/14/2024 07:30:00 AM,2.5\n', {"k_1": [(T0, 1), (T0 + 4 * HOUR, 2)], "k_t": BOTH}),
    ("serial,7\ntime zone, UTC+0100\ntime,t\n2024-03-14 10:30,1.5\n2024-03-14 14:30,2.5\n", {"k": BOTH}),
    ("Time (Asia/Tokyo),t\n2024-03-14 18:30,1.5\n2024-03-14 22:30,2.5\n", {"k": BOTH}),
    ("datetime\ttz_cd\tt\n20d\t6s\t14n\n2024-03-14 04:30\tEST\t1.5\n2024-03-14 09:30\tEDT\t2.5\n", {"k": BOTH}),
    ("Date,Time,AM/PM,t\n3/14/2024,9:30,AM,1.5\n3/14/2024,1:30,PM,2.5\n", {"k": BOTH}),
    ("Time;Date;t\n09.30.00;14/03/2024;1,5\n13.30.00;14/03/2024;2,5\n", {"k": BOTH}),
    ("year,month,day,hour,minute,t\n2024,3,14,9,30,1.5\n2024,3,14,13,30,2.5\n", {"k": BOTH}),
    ("DATUM;t\n2024031409;1.5\n2024031410;2.5\n", {"k": [(T0 - HOUR // 2, 1.5), (T0 + HOUR // 2, 2.5)]}),
    ('"date","t"\n"1","2024-03-14 09:30",1.5\n"2","2024-03-14 13:30",2.5\n', {"k": BOTH}),
    ("wh,time\n1500000001,1710408600\n1500000002,1710423000\n", {"k": [(T0, 1500000001), (T0 + 4 * HOUR, 1500000002)]}),
    ('"TOA5","Station","CR300","1","Std.1","CPU:a","2","Hourly"\n"TIMESTAMP","T"\n"TS","C"\n"","Avg"\n'
     '"2024-03-14 09:30:00",1.5\n"2024-03-14 13:30:00",2.5\n', {"k": BOTH}),
    ("t,v\n24.03.13 23:30,0.5\n24.03.14 00:30,1.5\n", {"k": [(T0 - 10 * HOUR, 0.5), (T0 - 9 * HOUR, 1.5)]}),
    ('t,v,rgb\n2024-03-14 09:30,1.5,"118,118,118"\n2024-03-14 13:30,2.5,"118,118,118"\n', {"k": BOTH}),
    ("t,v,fan\n2024-03-14 09:30,1.5,on\n2024-03-14 13:30,2.5,OFF\n", {"k": BOTH, "k_fan": [(T0, 1), (T0 + 4 * HOUR, 0)]}),
    ("t,Celsius(°C),Küche\n2024-03-14 09:30,1,2\n".encode("cp1252").decode(errors="surrogateescape"), {"k_celsius_°c": [(T0, 1)], "k_küche": [(T0, 2)]}),
    ("t,Solar,Solar+\n2024-03-14 09:30,1,2\n", {"k_solar": [(T0, 1)], "k_solar_3": [(T0, 2)]}),
    ("entity_id,state,last_changed\nswitch.a,on,2024-03-14T09:30:00.000Z\nswitch.a,unavailable,2024-03-14T09:31:00.000Z\n"
     "sensor.b,1.5,2024-03-14T09:30:00.000Z\n", {"k{entity_id=switch.a}": [(T0, 1)], "k{entity_id=sensor.b}": [(T0, 1.5)]}),
    (FLUX.format(kind="double", tag="Room", field="t", first=1.5, second=2.5) + FLUX.format(kind="string", tag="Room", field="s", first="a", second="b")
     + FLUX.format(kind="double", tag="site", field="rh", first=1.5, second=2.5), {"k_t{Room=hall}": BOTH, "k_rh{site=hall}": BOTH}),
]
TWO_TAGS = "time,room,site,t\n" + "".join(f"{T0 + i},{names},{i}.5\n" for i, names in enumerate(("a,x", "b,x", "a,y")))
# A file, words of the question, an answer, and the series that follow.
OPEN = [
    ("t,v\n24/03/14 09:30,1.5\n", "--dates ymd", "--dates ymd", {"k": BOTH[:1]}),
    ("t,v\n24.03.14,1\n24.03.15,2\n", "--dates ymd", "--dates ymd", {"k": [(T0 - 19 * HOUR // 2, 1), (T0 + 29 * HOUR // 2, 2)]}),
    ("t,v\n03.14.24 09:30,1.5\n", "cannot have the day first", "--dates mdy", {"k": BOTH[:1]}),
    ("Time (CET/CEST),v\n2024-03-14 10:30,1.5\n", "--tz", "--tz +01:00", {"k": BOTH[:1]}),
    ("t,v\n2024-03-14 03:30 CST,1.5\n", "--tz", "--tz -06:00", {"k": BOTH[:1]}),
    ("1710408600,1610408600\n", "--time-column 2", "--time-column 1", {"k": [(T0, 1610408600)]}),
    ("t,v\n99999999999,1\n", "future", "--time-unit ms", {"k": [(99999999999, 1)]}),
    ("t,v\n2024-03-14 09:30,1.5\n2024-03-14 09:31,-9999.0\n", "--missing -9999", "--missing -9999", {"k": BOTH[:1]}),
    ("t,v\n" + "2024-03-14 09:30,1.5\n" * 12, "would replace it", "--label-column none", {"k": BOTH[:1]}),
    (TWO_TAGS, "--label-column 2,3", "--label-column room,site",
     {"k{room=a,site=x}": [(T0, 0.5)], "k{room=b,site=x}": [(T0 + 1, 1.5)], "k{room=a,site=y}": [(T0 + 2, 2.5)]}),
]


class Tool:
    def __init__(self, site):
        self.site = site

    def command(self, *words):
        return [SKEIN, "series", *words, "--addr", self.site.address(1)]

    def imported(self, text, options="", code=0, key="k"):
        """What is stored, and what was said."""
        self.site.call(1, "FLUSHALL")
        done = subprocess.run(self.command("import", key, "-", *options.split()), input=text, capture_output=True, text=True,
                              errors="surrogateescape", timeout=120)
        check(done.returncode == code, (text, options, done.returncode, done.stderr))
        return {key.decode(): [(at, float(value)) for at, value in self.site.call(1, "TS.RANGE", key, "-", "+")]
                for key in self.site.call(1, "KEYS", "k*")}, done.stderr

    def exported(self, *words):
        return subprocess.check_output(self.command("export", *words), text=True, timeout=120)


def files(tool):
    for text, wanted in CLEAR:
        expect((text, tool.imported(text)[0]), (text, wanted))
    for text, question, answer, wanted in OPEN:
        stored, said = tool.imported(text, code=1)
        check(not stored and question in said, (text, stored, said))
        expect((text, tool.imported(text, answer)[0]), (text, wanted))
    check("--label-column 2,3" in tool.imported(TWO_TAGS, "--label-column room", code=1)[1], "a second tag is ignored")
    expect(len(tool.imported(TWO_TAGS, "--label-column room,none")[0]), 2)
    expect(tool.imported("Time (UTC),v\n2024-03-14 10:30,1.5\n", "--tz +01:00")[0], {"k": BOTH[:1]})
    expect(tool.imported("t,v\n03.04.24 09:30,1.5\n", "--dates mdy")[0], {"k": [(T0 - 240 * HOUR, 1.5)]})
    stored, said = tool.imported("t,v\n2024-03-14 09:30,1.5\n2024-03-14 13:30,2.5\n", "--dry-run")
    check(not stored and "names no zone" in said and "k: 2 samples from 2024-03-14T09:30:00Z to 2024-03-14T13:30:00Z" in said, said)


def which_column_is_meant(tool):
    def sheet(titles, *cells):
        return f"t,{titles}\n2024-03-14 09:30,1.5,{','.join(cells)}\n2024-03-14 13:30,2.5,{','.join(cells)}\n"

    doubtful = [(sheet("RH,K", cell), "column 3 'K' has a unit")
                for cell in ("4°C", "-18.1 °C", "−4 C", '"4,5 °C"', "40%", "12 m3", "400 ppm CO2", "$4.50", "€ 4", "<0.5")]
    doubtful += [(sheet("RH,fan,K", "on", "4°C"), "column 4 'K' has a unit"), (sheet("No.,Temp", "4 C"), "has a unit"),
                 (sheet("No.,Door", "open"), "column 3 'Door' has text"), (sheet("RH,K (°C)", "ERR"), "has text"),
                 (sheet("RH,k", "on"), "or else --value-column 3")]
    for text, cause in doubtful:
        stored, said = tool.imported(text, code=1)
        check(not stored and cause in said and "say --value-column 2" in said, (text, stored, said))
        expect((text, tool.imported(text, "--value-column 2")[0]), (text, {"k": BOTH}))
    for key, title in ("k_temperature", "Temp"), ("k:temp", "Temperature"), ("k_air_temp", "air_temp"):
        check("has a unit" in tool.imported(sheet(f"RH,{title}", "4°C"), code=1, key=key)[1], (key, title))
    for key in "k", "k_battery_charge", "k_bat":
        expect(tool.imported(sheet("kWh,battery", "3.1V"), key=key)[0], {key: BOTH})
    for key, titles, cell in (("k_water_meter", "Reading,Meter type", "cold"), ("k_meter", "Reading (m3),Meter serial", "A12B"),
                              ("k_temp_living_room", "Temperature,Room", "living"), ("k_temperature", "Value,Temperature unit", "C"),
                              ("k_freezer", "Temperature,Freezer door", "closed"), ("k_energy", "kWh,Energy tariff", "day"),
                              ("k_battery", "Voltage,Battery status", "ok"), ("k_gas", "Index (m3),Type", "measured"),
                              ("k_temp_inside", "Temp,RH inside", "40%")):
        expect((titles, tool.imported(sheet(titles, cell), key=key)[0]), (titles, {key: BOTH}))
    expect(set(tool.imported(sheet("Watts,Power state", "on"), key="k_power")[0]), {"k_power", "k_power_power_state"})
    for key, titles, *cells in (("k", "No.,Temp,Remark", "4°C", ""), ("k_record", "Record,Temp", "4°C"),
                                ("k_temperature", "RH,Air temperature", "4°C"), ("k_temperature", "RH,Temperature °C", "4°C"),
                                ("k_room_temp", "Room,Temp", "4°C"), ("k_temp_1", "RH 1,Temp 1", "4°C"),
                                ("k_power", "K power factor,K power", "40W"), ("k_battery", "Battery voltage,Battery", "80%")):
        stored, said = tool.imported(sheet(titles, *cells), code=1, key=key)
        check(not stored and "has a unit" in said and "say --value-column 2" in said, (titles, stored, said))
    for cell in "ok", "Room 4", "10.0.0.7", "28FF3A01", "12:30 h", "2024-03-15":
        expect((cell, tool.imported(sheet("v,note", cell), "--time-column 1")[0]), (cell, {"k": BOTH}))
    for text, wanted in (sheet("K [kWh],battery", "3.1V"), {"k"}), (sheet("a,b,battery", "7", "3.1V"), {"k_a", "k_b"}):
        stored, said = tool.imported(text)
        check(set(stored) == wanted and "has a unit in its cells, and is left out" in said, (stored, said))
    expect(tool.imported(sheet("a,b", "7"), "--value-column A")[0], {"k": BOTH})
    for column in "t", "b", "c", "9":
        stored, said = tool.imported(sheet("a,b", "4°C"), f"--value-column {column}", code=1)
        check(not stored and f"no column '{column}' with numbers" in said, said)
    check("--label-column 2,3" in tool.imported(TWO_TAGS, "--value-column t", code=1)[1], "sensors are mixed")


def what_the_cells_show(tool):
    """A word of the name does not make a state or a remark the reading, and an Index that counts no rows is a meter."""
    def sheet(titles, *rows):
        return f"t,{titles}\n" + "".join(f"{T0 + i},{row}\n" for i, row in enumerate(rows))

    door = "97,open", "96,closed", "96,open"
    for key, titles, rows in (("k_front_door", "Battery,Door", door), ("k_front_door", "Door battery,Door", door),
                              ("k_front_door", "Battery,Door", ("97,on", "96,off")), ("k_power", "Power factor,Power", ("0.9,40W",)),
                              ("k_battery_voltage", "Battery,Voltage", ("97,3.1V",)), ("k_front_door", "RSSI,Door", ("-70,closed", "-71,closed")),
                              ("k", "Index,Door", ("9,open", "8,open", "7,open", "3,open")), ("k", "No.,Door", ("3,open", "8,closed", "15,open")),
                              ("k", "Record,Temp", ("10,4°C", "20,5°C", "30,4°C")), ("k", "index,Temp", ("10,4°C", "20,5°C", "30,4°C"))):
        stored, said = tool.imported(sheet(titles, *rows), code=1, key=key)
        check(not stored and "say --value-column 2" in said, (titles, stored, said))
    for key, titles, rows in (("k_battery_front_door", "Battery level,Door", door), ("k_freezer", "Temperature,Freezer door", door),
                              ("k_living_room", "Temperature,Room", ("21,living", "22,living")), ("k_heat_pump", "Power (W),Pump", ("900,running", "4,idle")),
                              ("k_air_quality", "PM2.5,Quality", ("4,good", "60,poor")), ("k_ups_battery", "Battery charge,Battery", ("97,ok", "9,low")),
                              ("k_temperature", "Air temperature,Target temperature", ("21,20°C",)),
                              ("k_gas", "Index,Type", ("4711,measured", "4712,estimated", "4719,measured", "4723,measured")),
                              ("k", "NO,Status", ("12.5,ok", "11.2,ok"))):
        expect((titles, set(tool.imported(sheet(titles, *rows), key=key)[0])), (titles, {key}))
    for titles in "Watts,Power", "Active power,Power":
        expect(set(tool.imported(sheet(titles, "40,ON", "0,OFF"), key="k_plug_power")[0]), {"k_plug_power", "k_plug_power_power"})


def repeated_titles(tool):
    def again(text, *flags):
        done = subprocess.run(tool.command("import", "k", "-", *flags), input=text, capture_output=True, text=True, timeout=120)
        return done.returncode, "have moved" in done.stderr, float(tool.site.call(1, "TS.GET", "k_kwh_3")[1])

    check("columns 2 and 3 have the same name" in tool.imported("t,kWh,kWh\n2024-03-14 09:30,1,2\n")[1], "no word of it")
    expect(again("t,kWh,kWh,kWh\n2024-03-14 09:30,,1,2\n2024-03-15 09:30,0,3,4\n"), (1, True, 2))
    expect(again("t,kWh,kWh,kWh\n2024-03-14 09:30,1,5,\n"), (0, False, 5))  # a correction, and a new column at the right
    newer = "".join(f"2024-04-01 09:{minute},7,8,9\n" for minute in range(59, 10, -1))
    expect(again(f"t,kWh,kWh,kWh\n{newer}2024-03-14 09:30,0,1,5\n"), (1, True, 5))
    expect(again("t,kWh,m3\n2024-03-14 09:30,5,0\n"), (1, True, 5))  # the left one is deleted
    expect(again("t,kWh,kWh\n2024-03-14 09:30,5,1\n", "--replace"), (0, False, 1))


def the_repeated_hour(tool):
    rows = [f"27.10.2024 {clock};{i}\n" for i, clock in enumerate(("01:30", "02:00", "02:30", "02:00", "02:30", "03:00"))]
    wanted = {"k": [(1729985400000 + i * HOUR // 2, i) for i in range(len(rows))]}
    for order in rows, rows[::-1]:
        expect(tool.imported("".join(order), "--tz Europe/Berlin")[0], wanted)
    text = tool.exported("k", "--tz", "Europe/Berlin")
    check("2024-10-27T02:30:00+02:00,2\n2024-10-27T02:00:00+01:00,3\n" in text, text)
    expect(tool.imported(text)[0], wanted)


def patterns_and_terminals(tool):
    tool.site.pipeline(1, [("FLUSHALL",), ("TS.ADD", "a{x=1}", 1, 1), ("TS.ADD", "a{x=\x1b[2J\x9b}", 1, 2), ("SET", "a{text}", 1), ("TS.ADD", "b", 1, 3)])
    expect(sorted(tool.exported("a{*").splitlines()[1].split(",")[1:]), ["1", "2"])
    with Terminal() as tty:
        subprocess.run(tool.command("export", "a{*"), stdout=tty.fd, check=True, timeout=120)
    check("a{x=?[2J?}" in tty.shown, "a key steers the terminal")
    tool.site.pipeline(1, [("DEVICE", "ADD", "d"), ("DEVICE", "REPORT", "d", '{"a":"\x9b2J"}')])
    check('{"a":"\\u009b2J"}' in skein("device", "get", "d", "--addr", tool.site.address(1)), "a twin steers the terminal")
    tool.site.call(1, "SPACE", "CREATE", "meters", "PREFIX", "zähler\x9b/", "PROTOCOL", "raft")
    check('"zähler?/"' in skein("status", "--json", "--addr", tool.site.address(1)), "status garbles a prefix")


def old_samples_raise_no_alarm(tool):
    now = int(time.time() * 1000)
    tool.site.call(1, "RULE", "CREATE", "hot", "SERIES", "FILTER", "__name__=oven", "ABOVE", 90)
    text = "".join(f"{T0 + i},{i % 2 * 100}\n" for i in range(41)) + f"{now - HOUR},99\n"
    tool.site.call(1, "ACL", "SETUSER", "importer", "on", ">secret", "~oven*", "+ts.ingest")
    subprocess.run(tool.command("import", "oven{id=1}", "-", "--user", "importer", "--pass", "secret"), input=text, text=True, check=True, timeout=120)
    events = tool.site.call(1, "XREAD", "BLOCK", 25000, "STREAMS", "alarms", 0)[0][1]
    expect([entry[1][-1] for entry in events], [b"99"])


def a_file_that_is_cut(tool):
    text = "".join(f"{T0 + i},{5140 + i}.5\n" for i in range(20))
    for cut, code, count, words in (0, 0, 20, "0 problems"), (1, 0, 20, "no line break"), (4, 1, 19, "cut short"):
        done = subprocess.run(tool.command("import", f"cut{cut}", "-"), input=text[:len(text) - cut], capture_output=True, text=True, timeout=120)
        check(done.returncode == code and words in done.stdout + done.stderr, done)
        expect(len(tool.site.call(1, "TS.RANGE", f"cut{cut}", "-", "+")), count)


def a_file_under_the_wrong_key(tool):
    def store(path, text=None):
        return subprocess.run(tool.command("import", "flat", path), input=text, capture_output=True, text=True, check=True, timeout=120).stderr

    own = "".join(f"{T0 + i * 1000},{i}.125\n" for i in range(18000))
    check("other values" not in store("-", own) + store("-", own), "nothing has changed")
    before = tool.exported("flat")
    said = store("-", "".join(f"{T0 + i * 3000},7\n" for i in reversed(range(6000))))
    check("6000 stored readings of flat had other values" in said and tool.exported("flat") != before, said)
    store(re.search(r"import (\S+\.csv)", said)[1])
    check(tool.exported("flat") == before, "they are not back")


def readings_that_cannot_be_saved(tool):
    def store(value, *more, **environment):
        return subprocess.run(tool.command("import", "shop", "-", *more), input=f"{T0},{value}\n", env=os.environ | environment,
                              capture_output=True, text=True, check=True, timeout=120).stderr

    check("stored readings" not in store(1, "--dry-run") + store(1) + store(1, "--dry-run"), "nothing differs")
    before = os.listdir(tool.site.folder)
    check("1 stored readings of shop have other values" in store(2, "--dry-run"), "a dry run does not compare")
    expect(os.listdir(tool.site.folder), before)
    check(f"\n{T0},1\n" in store(3, TMPDIR=tool.site.path("absent")), "the former reading is lost")
    tool.site.call(1, "ACL", "SETUSER", "clerk", "on", ">secret", "+@all", "-ts.range", "~*")
    check("without a copy" in store(4, SKEIN_USER="clerk", SKEIN_PASS="secret"), "there is no warning")
    expect(float(tool.site.call(1, "TS.GET", "shop")[1]), 4)
    refused = subprocess.run(tool.command("import", "shop", "-"), input=f"{T0},5\n", capture_output=True, text=True, check=False,
                             env=os.environ | {"SKEIN_USER": "clerk", "SKEIN_PASS": "mistyped"}, timeout=120)
    expect((refused.returncode, "replaced" in refused.stderr), (77, False))
    tool.site.end(1)
    check("not compared" in store(5, "--dry-run"), "a dry run needs no node")
    with socket.create_server(("127.0.0.1", tool.site.port(1))):
        began = time.monotonic()
        check("not compared" in store(5, "--dry-run") and time.monotonic() < began + 45, "it waits for a frozen node")


def main():
    with Nodes(1) as site:
        os.environ["TMPDIR"] = site.folder
        for part in (files, which_column_is_meant, what_the_cells_show, repeated_titles, a_file_under_the_wrong_key, the_repeated_hour,
                     patterns_and_terminals, a_file_that_is_cut, old_samples_raise_no_alarm, readings_that_cannot_be_saved):
            part(Tool(site))


run(main)
