# all: millions of samples are read
"""Remote read: the names that it shows select their series, and many large reads at once stay within the clients' memory."""
import concurrent.futures
import http.client

from harness import cannot_run, check, expect, is_sanitized, memory_kib, run, wait_for
from nodes import Nodes
from web import http_port

try:
    from remote import ask, query, results
except ImportError:
    cannot_run("apt install python3-snappy")


def write(port, lines):
    def stored():
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
        connection.request("POST", "/write?precision=ms", "\n".join(lines).encode(), {"Connection": "close"})
        return connection.getresponse().status == 204
    wait_for("it is stored", stored, 120, 0.1)


def read(port, queries, *path):
    status, body = ask(port, queries, *path)
    check(status == 200, (status, body))
    return results(body)


def names(site, port):
    site.create_space("meters", "crdt")
    write(port, ["air,dev-id=7,room=hall pm2.5=1 1", "air,dev-id=8 pm2.5=2 1", "2nd,dev-id=9,dev_id=10 tür=3 1"])
    site.call(1, "TS.ADD", "boiler/flow", 1, 4)
    site.call(1, "TS.ADD", "meters:gas", 1, 5, "LABELS", "room", "cellar")
    everything, = read(port, query("__name__ != "))
    expect({samples[0][1]: labels for labels, samples in everything}, {
        1: {"__name__": "air_pm2_5", "dev_id": "7", "room": "hall"}, 2: {"__name__": "air_pm2_5", "dev_id": "8"},
        3: {"__name__": "_2nd_t__r", "dev_id": "10"}, 4: {"__name__": "boiler_flow"}, 5: {"__name__": "meters:gas", "room": "cellar"}})
    for labels, samples in everything:
        expect(read(port, query(*(f"{name} = {value}" for name, value in labels.items()))), [[(labels, samples)]])
    for matchers, wanted in ((["__name__ = air_pm2.5"], {1, 2}), (["__name__ = air_pm2"], set()), (["dev-id = 9"], {3}), (["dev_id = 9"], set()),
                             (["__name__ = air_pm2_5", "dev_id != 7"], {2}), (["dev_id =~ [0-8]"], {1, 2}), (["__name__ != air_pm2_5"], {3, 4, 5}),
                             (["__name__ !~ air_pm2_5|boiler/flow"], {3, 5}), (["room =~ .+"], {1, 5}), (["room = "], {2, 3, 4})):
        expect((matchers, {samples[0][1] for _, samples in read(port, query(*matchers))[0]}), (matchers, wanted))
    expect(read(port, query("room = cellar") + query("room = cellar", start=2) + query("__name__ = gas"), "/api/v1/read?space=meters"),
           [[({"__name__": "gas", "room": "cellar"}, [(1, 5)])], [], [({"__name__": "gas", "room": "cellar"}, [(1, 5)])]])
    in_log = site.pipeline(1, [("SELECT", "default"), ("MULTI",), ("SET", "a", 1), ("TS.MRANGE", "-", "+", "PROMETHEUS", query("room = hall")[2:]), ("EXEC",)])
    check(b"air_pm2_5" in in_log[-1][1], in_log)
    expect([ask(port, bad)[0] for bad in (query("room =~ (a"), b"\x0a\x02\x1a\x7f", query("a = b") * 2000)], [400, 400, 413])


def memory(site, port):
    """Each answer has 5 MiB, and all clients together may hold 32."""
    count, pid = 350000, site.processes[1].pid
    for first in range(0, count, 50000):
        write(port, (f"long v={i % 50} {i}" for i in range(first, first + 50000)))
    before, long = memory_kib(pid, "VmHWM"), query("__name__ = long_v")
    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        answers = set(pool.map(lambda _: ask(port, long), range(24)))
    expect([status for status, _ in answers], [200])
    grown = memory_kib(pid, "VmHWM") - before
    check(grown < 40 * 1024 or is_sanitized(pid), f"it grew by {grown} KiB")
    expect(read(port, query("__name__ = long_v", start=1000, end=20999)), [[({"__name__": "long_v"}, [(i, i % 50) for i in range(1000, 21000)])]])
    status, body = ask(port, long * 4)
    check(status == 400 and b"16 MiB" in body, (status, body[:200]))
    site.call(1, "COPY", "long_v", "long_w")
    status, body = ask(port, long)
    check(status == 400 and b"this node's limit" in body, (status, body[:200]))
    expect(len(read(port, query("room = hall"))[0]), 1)


def main():
    with Nodes(1, ("--http-port", "0", "--clients-memory-max", "32mb")) as site:
        site.call(1, "DBSIZE")
        for part in names, memory:
            part(site, http_port(site, 1))


run(main)
