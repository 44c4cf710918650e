"""Series from MQTT topics and from CSV as people save it, and series as CSV and as a plot."""
import csv
import io
import json
import os
import subprocess

from harness import check, expect, RespError, run, SKEIN, wait_for
from mqtt import Brokers

T0 = 1710408600000  # 14 March 2024, 09:30 UTC
WANTED = [(T0, 21.5), (T0 + 4 * 3600000, -1234.25)]
FORMS = {
    "clean": "time,value\n2024-03-14T09:30:00Z,21.5\n2024-03-14T13:30:00Z,-1234.25\n",
    "german": "\ufeffMesswerte;;\r\nExport;14.03.2024;\r\n;;\r\nDatum;Uhrzeit;Wert\r\n14.03.2024;09:30;21,5\r\n;;\r\n14.3.24;13:30:00;-1.234,25",
    "american": '"Value","When"\n21.5,3/14/2024 9:30 AM\n"-1,234.25","Mar 14, 2024 1:30:00 p.m."\n',
    "tabs": "t\tv\r14/03/2024 09:30\t 21.5 \r14-Mar-24 13:30\t−1\u00a0234.25\r",
    "hinted": "sep=|\n# logger 7\nt|v\n20240314T103000+0100|2.15E+01\nt|v\nThu, 14 Mar 2024 13:30:00 GMT|-1'234.25\n",
    "units": "t,v\n,°C\n2024/03/14 09:30,21.5\n2024/03/14 13:30,(1234.25)\n",
    "epoch": "1710408600,21.5\n1710423000000000000,-1234.25\n",
}


class Tool:
    def __init__(self, site):
        self.site = site

    def __call__(self, *words, text="", encoding="utf-8", code=0):
        done = subprocess.run([SKEIN, "series", *words, "--addr", self.site.address(1)], input=text.encode(encoding), capture_output=True, timeout=120)
        check(done.returncode == code, (words, done.returncode, done.stderr))
        return done.stdout.decode(), done.stderr.decode()

    def samples(self, key):
        return [(at, float(value)) for at, value in self.site.call(1, "TS.RANGE", key, "-", "+")]


def saved_forms(series):
    for name, text in FORMS.items():
        for encoding in ("utf-8", "utf-16"):
            series("import", name + encoding, "-", text=text.lstrip("\ufeff") if encoding == "utf-16" else text, encoding=encoding)
            expect((name, series.samples(name + encoding)), (name, WANTED))
    series("import", "days", "-", "--time-unit", "days", "--tz", "+01:00", text="t;v\n45365,4375;21,5\n")
    expect(series.samples("days"), WANTED[:1])
    _, said = series("import", "air{room=hall}", "-", text="id,Time,Temp (C),RH %,note\n1,2024-03-14 09:30,1,NA,x\n2,2024-03-14 09:31,2,50,y\n")
    check("column 5 'note'" in said, said)
    expect([series.samples(f"air_{name}{{room=hall}}") for name in ("temp_c", "rh")], [[(T0, 1), (T0 + 60000, 2)], [(T0 + 60000, 50)]])
    check([[b"__name__", b"air_rh"], [b"room", b"hall"]] in series.site.call(1, "TS.INFO", "air_rh{room=hall}"), "labels")
    if os.path.exists("/usr/share/zoneinfo/Europe/Berlin"):
        text = "2024-03-31 02:30,0\n2024-10-27 02:00,1\n2024-10-27 02:30,2\n2024-10-27 02:00,3\n2024-10-27 02:30,4\n"
        check("line 1: '2024-03-31 02:30' was skipped" in series("import", "dst", "-", "--tz", "Europe/Berlin", text=text, code=1)[1], "a gap")
        expect(series.samples("dst"), [(1729987200000 + 1800000 * i, i + 1) for i in range(4)])
    series("import", "dst", "-", "--tz", "Europe/Nowhere", code=64)


def unclear_files(series):
    for text, cause, hint, wanted in (("t,v\n01/02/2024,1\n", "line 2: the date '01/02/2024' is ambiguous", ("--dates", "dmy"), (1706745600000, 1)),
                                      ("t;v\n2024-02-01;1.234\n", "line 2: the number '1.234' is ambiguous", ("--decimal", "comma"), (1706745600000, 1234)),
                                      ("t,v\n5,1\n", "--time-unit", ("--time-unit", "s"), (5000, 1))):
        check(cause in series("import", "unclear", "-", text=text, code=1)[1], cause)
        expect(series.site.call(1, "EXISTS", "unclear"), 0)
        series("import", "unclear", "-", *hint, text=text)
        expect(series.samples("unclear"), [wanted])
        series.site.call(1, "DEL", "unclear")
    dotted = "t,v\n01.02.2024,1.234\n"
    check("'1.234' is taken for a decimal one" in series("import", "dotted", "-", text=dotted)[1], "it names its guess")
    expect(series.samples("dotted"), [(1706745600000, 1.234)])
    series("import", "dotted", "-", "--decimal", "comma", text=dotted)
    expect(series.samples("dotted"), [(1706745600000, 1234)])
    series.site.call(1, "DEL", "dotted")
    check("line 1 cannot" in series("import", "unclear", "-", text="13/01/2024,1\n01/13/2024,2\n", code=1)[1], "both orders")
    text = 't,v\n2024-02-30 00:00,0\n2024-03-14 09:30,1\n2024-03-14 09:31,"2\n2024-03-14 09:32,3,5\n2024-03-14 09:30,4\n2024-03-14 09:33,5\n'
    said = series("import", "bad", "-", text=text, code=1)[1]
    for part in ("line 2: '2024-02-30 00:00' is no time", "line 4: '\"2' is no number", "line 5:", "line 6: has the time of line 3"):
        check(part in said, (part, said))
    expect(series.samples("bad"), [(T0, 4), (T0 + 180000, 5)])


def long_form(series):
    for header, names, apart in (("time,Sensor,value", "abab", 0), ("time,what,value", "abab", 1), ("time,device_id,value", "1212", 1),
                                 ("", "aabb", 1), ("", "1212", 0)):
        text = header + "".join(f"\n{T0 + (i if apart else i // 2)},{name},{i}.5" for i, name in enumerate(names))
        check("--label-column 2" in series("import", "mixed", "-", text=text, code=1)[1], text)
        expect(series.site.call(1, "KEYS", "mixed*"), [])
    series("import", "mixed", "-", "--label-column", "none", text=text)
    series("import", "mixed", "-", "--label-column", "time", text=text, code=1)
    text = f'time,Sensor,value\n{T0},a,1\n{T0},"b,c",2\n\n{T0 + 1},a,3\n{T0 + 1},,4\n{T0},a,5\n'
    out, said = series("import", "lf{room=hall,zone=1}", "-", "--label-column", "sensor", text=text, code=1)
    check("in 2 series" in out and "line 6:" in said and "line 7: has the time of line 2" in said, (out, said))
    expect(series.samples("lf{room=hall,sensor=a,zone=1}"), [(T0, 5), (T0 + 1, 3)])
    expect(series.site.call(1, "TS.MGET", "FILTER", "__name__=lf", "sensor!=a"), [[b"lf{room=hall,sensor=b\\,c,zone=1}", [], [T0, "2"]]])
    series("import", "status", "-", text="t,v,state\n" + "".join(f"{T0 + i},{i % 2},{state}\n" for i, state in enumerate(("ok", "low", "ok"))))


def export_and_plot(series):
    long = [(T0 + 1001 * i, (i % 100) / 7) for i in range(12000)]
    series("import", "long", "-", text="".join(f"{at},{value!r}\n" for at, value in long))
    series("import", "again", "-", text=series("export", "long")[0])
    expect(series.samples("again"), long)
    expect(series("export", "long", "--from", "2024-03-14T09:30:01Z", "--to", str(T0 + 2000))[0], f'time,"long"\n2024-03-14T09:30:01.001Z,{1 / 7}\n')
    names = ["=1+1", "@x", ' +a"b', "x;=2", "-c\n=3"]
    for at, name in enumerate(names):
        series.site.call(1, "TS.ADD", name, at % 2, "-inf" if at else -1)
    done = subprocess.run([SKEIN, "series", "export", "--addr", series.site.address(1), "--", *names], capture_output=True, text=True, check=True)
    for separator in ",;":
        for cell in (cell for row in csv.reader(io.StringIO(done.stdout), delimiter=separator) for cell in row):
            check(cell == "-1" or not cell.strip().startswith(tuple("=+-@")), (separator, cell))
    series("export", "absent", code=1)
    series.site.call(1, "TS.ADD", "long", T0 + 5000000, 999)
    lines = series("plot", "long", "--width", "70")[0].splitlines()
    expect((len(lines), lines[0].split()[0], len(lines[0].split()), lines[-2].split()[0]), (13, "999", 3, "0"))
    check(lines[-1].split()[0] == "2024-03-14T09:30:00Z" and max(map(len, lines)) < 70, lines)
    series("plot", "long", "--from", "1h", code=1)
    series.site.call(1, "TS.ADD", "long", 4102444800000, 5)
    drawn, said = series("plot", "long", "--width", "70")
    check(drawn.splitlines() == lines and "--to 2100-01-01T00:00:00Z shows them" in said, (drawn, said))
    check(series("plot", "long", "--to", "2100-01-01T00:00:00Z")[0].endswith("2100-01-01T00:00:00Z\n"), "--to is not obeyed")


def names_without_labels(series):
    site = series.site
    site.call(1, "TS.ADD", "frost{device=a,topic=s}", T0, -18, "LABELS", "__name__", "frost", "device", "a", "topic", "s")
    drawn = series("plot", "frost{device=a,topic=s}")[0]
    expect([series("plot", word)[0] for word in ("frost", "frost{device=a}")], [drawn, drawn])
    site.call(1, "TS.ADD", "frost{device=b}", T0, -20, "LABELS", "__name__", "frost", "device", "b")
    expect(series("plot", "frost", code=1)[1].splitlines()[1:], ["  frost{device=a,topic=s}", "  frost{device=b}"])
    expect(series("export", "frost")[0], series("export", "frost*")[0])
    check("skein series list" in series("plot", "frist", code=1)[1], "it does not say what to do")
    site.call(1, "TS.ADD", "frost", T0, 7)
    expect(series("export", "frost")[0].splitlines()[0], 'time,"frost"')


def totals_for_people(series: Tool) -> None:
    series.site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
    series("import", "monthly", "-", text="2023-11-30,1\n2023-12-30,1.1\n2024-01-29,1.34\n2024-03-03,1.5\n2024-04-01,2\n")
    export = ("export", "monthly", "--by", "month", "--aggregate", "increase", "--tz", "+00:00", "--during")
    check('"value": 0.24,' in series(*export, "2024-01", "--json")[0], "the export's number")
    check(", 0.072]" in series("query", "increase(monthly[1d]) * 0.3", "--tz", "+00:00", "--during", "2024-01", "--json")[0], "the query's number")
    rows, said = series(*export, "2024-02")
    check(rows == 'time,"monthly"\n' and "guess in monthly" in said, (rows, said))


def alarms(series):
    site = series.site
    for at, value in enumerate((20, 95, 88, 80, 20)):
        for key in ("oven", "another oven"):
            site.call(1, "TS.ADD", key, T0 + at * 60000, value, "LABELS", "kind", "oven")
            if event := {95: "firing", 80: "resolved"}.get(value):
                site.call(1, "XADD", "alarms", "*", "rule", "hot", "event", event, "series", key, "time", T0 + at * 60000, "value", value)
    lines = series("plot", "oven", "--width", "64")[0].splitlines()
    expect(lines[12], "    alarms  " + " " * 12 + "▲" + "━" * 25 + "▽")
    expect([line.split() for line in lines[14:]], [["2024-03-14T09:31:00Z", "hot", "firing", "95"], ["2024-03-14T09:33:00Z", "hot", "resolved", "80"]])
    check(series("plot", "oven", "--from", str(T0 + 120000))[0].splitlines()[12].startswith("    alarms  ━"), "it began earlier")
    series("plot", "oven", "--alarms", "oven", code=1)


def topics(site, series):
    site.create_space("own", "raft")
    site.call(1, "MQTT", "LINK", "site/+/#", "SERIES", "air", "RETENTION", 3600000, "LABELS", "room", "sensor")
    site.call(1, "MQTT", "LINK", "meter/+", "SERIES", "own:", "TIME", "at")
    expect(site.call(1, "MQTT", "LINKS"), [[b"site/+/#", b"SERIES", b"air", b"RETENTION", 3600000, b"LABELS", b"room", b"sensor"],
                                           [b"meter/+", b"SERIES", b"own:", b"RETENTION", 0, b"TIME", b"at"]])
    with site.client(1, 60) as client:
        for more in (["x", "LABELS", "a", "b"], ["x", "LABELS"], ["x", "RETENTION", -1], ["x{"], ["x", "TIME"], []):
            check(isinstance(client.pipeline([("MQTT", "LINK", "a/+", "SERIES", *more)])[0], RespError), more)
    site.call(1, "SET", "air{room=taken}", "a string")
    device = site.connect(1, "device")
    for topic, payload in (("site/hall/a/b", " 21.5\r\n"), ("site/a,b", json.dumps({"t": 1, "on": True, "s": "x", "q": "2.5", "n": {"v": [3, None]}})),
                           ("site/hall", "warm"), ("site/hall", '{"s": "x"}'), ("site/hall", ""), ("meter/1", '{"at": 1710408600}'),
                           ("meter/1", '{"kwh": 1, "at": "2024-03-14T10:30:00+01:00"}'), ("meter/1", '{"at": 1710408600.5, "kwh": 2}')):
        expect(device.publish(topic, payload), 0)
    expect(device.publish("site/taken", 1), 0x83)
    for key, value in (("{room=hall,sensor=a/b}", 21.5), ("_t{room=a\\,b}", 1), ("_on{room=a\\,b}", 1), ("_q{room=a\\,b}", 2.5), ("_n_v_0{room=a\\,b}", 3)):
        expect([found for _, found in series.samples("air" + key)], [value])
    expect(series.samples("own:kwh{topic=meter/1}"), [(T0, 1), (T0 + 500, 2)])
    expect([site.figures(1)[name] for name in ("messages_unread_total", "queue_dropped_total")], [3, 0])
    site.create_space("all", "crdt")
    site.call(1, "MQTT", "LINK", "far/+", "SERIES", "all:far", "LABELS", "id")
    device.publish("far/1", 4)
    expect([value for _, value in series.samples("all:far{id=1}")], [4])
    site.end(1)
    site.start(1)
    site.wait_all_serve()
    device = site.connect(1, "device")
    device.publish("site/late", "OFF", qos=0)
    wait_for("the link has outlasted a restart", lambda: site.call(1, "EXISTS", "air{room=late}"), 60)
    expect([site.call(1, "MQTT", "UNLINK", *words) for words in (("site/+/#", "SERIES", "air"), ("meter/+", "SERIES", "own:"))], [1, 1])
    device.publish("site/gone", 1)
    expect(site.call(1, "EXISTS", "air{room=gone}"), 0)


def main():
    with Brokers(1) as site:
        site.wait_all_serve()
        series = Tool(site)
        for part in (saved_forms, unclear_files, long_form, export_and_plot, alarms):
            part(series)
        topics(site, series)
        names_without_labels(series)
        totals_for_people(series)


run(main)
