"""InfluxDB's writers with nothing changed but the address: Debian's Python client, and the requests that Telegraf makes."""
import gzip
import http.client
import json
import os
import urllib.parse

from harness import cannot_run, check, expect, run, wait_for
from nodes import Nodes, fields, skein
from web import get, http_port, metrics, status

try:
    import influxdb
except ImportError:
    cannot_run("apt install python3-influxdb")

SYSTEM = b'system,host=pi load1=0.5,n_cpus=4i 1700000000000000000\nsystem,host=pi uptime_format="1 day,  2:03" 1700000000000000000\n'


def post(port, path, body, **headers):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
    connection.request("POST", path, body, {name.replace("_", "-"): value for name, value in headers.items()})
    with connection.getresponse() as response:
        return response.status, response.read().decode(), response.headers


def statement(port, text, path="/query", **headers):
    code, body, _ = post(port, path, urllib.parse.urlencode({"q": text}), Content_Type="application/x-www-form-urlencoded", **headers)
    return code, json.loads(body)


def samples(site, key):
    return [(at, float(value)) for at, value in site.call(1, "TS.RANGE", key, "-", "+")]


def telegraf(site, port):
    """Its first output sends chunks of gzip, and its second a token."""
    expect(statement(port, 'CREATE DATABASE "telegraf"', "/skip-strings/query"), (200, {"results": [{"statement_id": 0}]}))
    code, body, _ = post(port, "/write?db=telegraf", iter([gzip.compress(SYSTEM)]), Content_Encoding="gzip")
    check(code == 400 and "partial write: stored=2" in body and "/skip-strings" in body, body)
    expect(samples(site, "system_load1{host=pi}"), [(1700000000000, 0.5)])
    for path in "/write?db=telegraf&rp=autogen", "/api/v2/write?bucket=&org=", "/api/v2/write?bucket=telegraf%2Fautogen&org=x":
        code, _, headers = post(port, "/skip-strings" + path, gzip.compress(SYSTEM), Content_Encoding="gzip", Authorization="Token ")
        expect((path, code, headers["X-Skein-Strings-Skipped"]), (path, 204, "1"))
    expect(metrics(port)["skein_http_strings_skipped_total"], 3)
    expect(json.loads(get(port, "/health"))["status"], "pass")
    expect([status(port, "/skip-strings" + path) for path in ("/health", "/ping", "/metrics", "/api/v1/read")], [200, 204, 404, 404])
    site.call(1, "ACL", "SETUSER", "host", "on", ">p", "+ts.ingest", "+select", "~cpu_*")
    wait_for("a narrow user writes", lambda: post(port, "/write?db=telegraf&u=host&p=p", "cpu idle=1")[0] == 204)
    expect(post(port, "/write?db=telegraf&u=host&p=p", "mem free=1")[0], 403)
    check("telegraf" not in site.spaces(1), "a space was made")
    site.create_space("telegraf", "raft")
    expect(post(port, "/write?db=telegraf&precision=ms", "own v=1 1")[0], 204)
    expect(samples(site, "telegraf:own_v"), [(1, 1)])


def python_client(site, port):
    client = influxdb.InfluxDBClient("127.0.0.1", port, database="plant", timeout=60)  # it logs in as root:root
    client._session.trust_env = False  # no proxy
    for _ in range(2):
        client.create_database("plant")
    client.write_points([{"measurement": "pump", "time": 5, "fields": {"rpm": 900}}], "s")
    expect(samples(site, "plant:pump_rpm"), [(5000, 900)])
    expect(sorted(one["name"] for one in client.get_list_database()), ["default", "plant", "telegraf"])
    for text in "SELECT * FROM pump", 'CREATE DATABASE "a b"', "CREATE DATABASE x WITH DURATION 1d", "CREATE DATABASE", "CREATE DATABASE system", "":
        code, answer = statement(port, text)
        check(code == 400 and answer["error"], (text, code, answer))
    expect(status(port, "/query?q=CREATE+DATABASE+x"), 400)
    expect(post(port, "/query?q=CREATE+DATABASE+x", "", Origin="http://page.example")[0], 403)
    expect([post(port, path, "a v=1")[0] for path in ("/write?db=x", "/api/v2/write?bucket=x/y", "/api/v2/write?bucket=plant/y")], [404, 404, 204])


def named_database(site, port):
    """It has history on disk, and its export joins what its writers send, also after an interruption."""
    limits = {name: fields(site.call(1, "SPACE", "INFO", name))["history_limit"] for name in ("default", "plant")}
    check(0 < limits["plant"] < limits["default"], limits)
    head = "# INFLUXDB EXPORT: -\n# DDL\n# DML\n# CONTEXT-DATABASE:other\nfan rpm=1 1000000000\n# CONTEXT-DATABASE:plant\n"
    text = head + "".join(f"pump rpm={second} {second}000000000\n" for second in range(6, 40000))
    for end, code in (-3, 1), (None, 0):
        with open(site.path("export"), "w") as file:
            file.write(text[:end].ljust(len(text)))
        said = skein("series", "import", site.path("export"), "--resume", "--addr", site.address(1), code=code)
        check("keys begin with plant:" in said and ("resuming" in said) == (code == 0), said)
    check(not os.path.exists(site.path("export.resume")), "the import has not ended")
    expect([len(samples(site, key)) for key in ("plant:pump_rpm", "fan_rpm")], [39995, 1])
    expect([site.call(1, "EXISTS", key) for key in ("pump_rpm", "plant:fan_rpm")], [0, 0])


def large_integers(site, port):
    """Telegraf sends 2^63 - 1 for a limit that is not set."""
    code, _, headers = post(port, "/write?precision=ms", f"big v={2**63 - 1}i 1\nbig v={2**64 - 1}u 2\nbig v={-2**63}i 3\nbig v={2**53 - 1}i 4")
    expect((code, headers["X-Skein-Integers-Rounded"]), (204, "2"))
    expect(samples(site, "big_v"), [(1, 2**63), (2, 2**64), (3, -2**63), (4, 2**53 - 1)])


def version_3(site, port):
    path = "/api/v3/write_lp?db=plant"
    expect(post(port, path, "\n".join(f"auto v={i} {(1700000000 + i) * 1000**i}" for i in range(4)))[0], 204)
    expect(samples(site, "plant:auto_v"), [((1700000000 + i) * 1000, i) for i in range(4)])
    for name, time in ("second", 7), ("millisecond", 7000), ("microsecond", 7 * 10**6), ("nanosecond", 7 * 10**9):
        expect(post(port, f"{path}&precision={name}&no_sync=true", f"unit v=1 {time}")[0], 204)
    expect(samples(site, "plant:unit_v"), [(7000, 1)])
    lines = "".join(f"all v=1 {i}\n" for i in range(70000))  # more than is gathered at once
    code, body, _ = post(port, path + "&accept_partial=false", lines + "junk")
    check(code == 400 and "stored=0" in body and "line 70001" in body and not site.call(1, "EXISTS", "plant:all_v"), body)
    expect(post(port, path + "&accept_partial=false", "all v=1 1\nall v=2 2")[0], 204)
    expect(samples(site, "plant:all_v"), [(1000, 1), (2000, 2)])


def collapsing(site, port):
    """A point that is sent twice loses nothing."""
    code, _, headers = post(port, "/write?precision=us", "fast x=1,y=1 1000\nfast x=2 1400\nfast x=3,y=3 1800\nfast x=3 1800\nfast x=4 2000")
    expect((code, headers["X-Skein-Samples-Collapsed"]), (204, "3"))
    expect(samples(site, "fast_x"), [(1, 3), (2, 4)])
    expect(post(port, "/write", "untimed v=1\nuntimed v=2")[2]["X-Skein-Samples-Collapsed"], None)
    expect(metrics(port)["skein_http_samples_collapsed_total"], 3)
    wait_for("the log names the series", lambda: 'series="fast_x"' in site.log(1))


def wrong_precision(site, port):
    """Such lines are stored as InfluxDB would, and the owner is told."""
    def is_told():
        return "precision" in str(site.call(1, "NODE", "REFUSALS"))

    expect(post(port, "/write", "right v=1\nright v=2 1700000000000000000")[0], 204)
    expect(post(port, "/write?precision=s", "right v=3 1700000001")[0], 204)
    expect(is_told(), False)
    expect(post(port, "/write", "seconds v=1 1700000000")[0], 204)
    expect((samples(site, "seconds_v"), is_told()), ([(1700, 1)], True))
    wait_for("the log tells", lambda: "lie in 1970" in site.log(1))


def narrow_user(site, port):
    site.call(1, "ACL", "SETUSER", "agent", "on", ">p", "+ts.ingest", "+select", "~*")
    with site.client(1, 60) as admin:
        admin.call("ACL", "SETUSER", "default", ">admin")
    wait_for("a login is needed", lambda: post(port, "/write?u=root&p=root", "a v=1")[0] == 401)
    expect([statement(port, f"CREATE DATABASE {name}", Authorization="Token agent:p")[0] for name in ("telegraf", "plant", "new")], [200, 200, 403])
    expect([post(port, "/api/v3/write_lp?db=plant", "a v=1", Authorization="Bearer " + token)[0] for token in ("agent:p", "agent:x", "x")], [204, 401, 401])


def main():
    with Nodes(1, ("--http-port", "0")) as site:
        site.call(1, "DBSIZE")
        port = http_port(site, 1)
        for part in wrong_precision, telegraf, python_client, named_database, large_integers, version_3, collapsing, narrow_user:
            part(site, port)


run(main)
