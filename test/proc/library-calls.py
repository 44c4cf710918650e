# needs: release libskein.so.0 libskein.a
"""libskein as its users meet it, with one node: its ABI, its types, the examples, bad input, bad servers, no memory, TLS and logins."""
import ctypes
import itertools
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from ctypes import byref, c_char_p, c_void_p
from pathlib import Path

from harness import BUILD, ROOT, SKEIND, can_bind, check, expect, free_base, run, wait_for
from libskein import (ABSENT, APPLIED, CAUSAL, CONFLICT, EVENTUAL, FIXED_NODES, FRESH, INVALID, LINEARIZABLE, NOT_APPLIED, OK, REFUSED, SHARED,
                      UNKNOWN, WEAKER, Db, Installed, Lease, Options, Proxy, connect, gives, lib, open_handle, output)
from secure import Site

TYPES = """#include <skein/skein.h>
SKEIN_REPLICATED(strong, double, skein_double, LINEARIZABLE)
SKEIN_REPLICATED(weak, double, skein_double, EVENTUAL)
skein_result steer(const strong *valve);
skein_result use(strong *s, weak *w) { %s }
"""


def abi(installed):
    output("cc", "-fsyntax-only", f"-I{installed.folder}/include", f"{ROOT}/test/library/abi.c")
    promised = {f"{name}@@SKEIN_{version}" for version, name in re.findall(r"^FUNCTION\(([\d.]+), (\w+)", Path(ROOT, "test/library/abi.c").read_text(), re.M)}
    expect(set(re.findall(r" [^A] (\S+)$", output("nm", "-D", "--defined-only", SHARED), re.M)), promised)
    dynamic = output("readelf", "-d", SHARED)
    check("[libskein.so.0]" in dynamic and all(name.startswith(("libc.", "ld")) for name in re.findall(r"NEEDED.*\[(.*)\]", dynamic)), dynamic)
    used = set(re.findall(r" U (\w+)", output("nm", "-D", SHARED)))
    unwanted = {name for name in used if re.search(r"^sk_|exit|abort|assert|raise|signal|sigaction|fork|pthread_create|^(__)?f?printf|puts|^write$", name)}
    check("send" in used and not unwanted, f"the library uses {unwanted}")


def types(installed):
    def errors(compiler, language, body):
        done = subprocess.run([compiler, "-x", language, "-c", "-o", os.devnull, "-Werror=implicit-function-declaration" if language == "c" else "-Wall",
                               "-Werror=unused-result", f"-I{installed.folder}/include", "-"], input=TYPES % body, capture_output=True, text=True)
        return done.stderr if done.returncode else ""
    for compiler in ("cc", "c"), ("c++", "c++"):
        expect(errors(*compiler, "return steer(s) ? weak_set(w, 1) : strong_compare_set(s, 1, 2);"), "")
        check("steer" in errors(*compiler, "return steer(w);"), "a weaker value compiles in a stronger one's place")
    check("weak_compare_set" in errors("cc", "c", "return weak_compare_set(w, 1, 2);"), "an eventual value can be compared and set")
    check("unused-result" in errors("cc", "c", "weak_set(w, 1); return SKEIN_OK;"), "a result can be ignored")


def start_node(folder, *settings, program=SKEIND):
    node = c_void_p()
    words = (c_char_p * (len(settings) + 1))(*(str(word).encode() for word in settings))
    return lib.skein_node_start(program.encode(), str(folder).encode(), words, byref(node)), node


def examples(installed, db, port):
    address = f"127.0.0.1:{port}"
    expect(output(installed.build("examples/count.c"), address), "opened 1 times\n")
    db.ask("SET", "valve/7", "40.0")  # not as the codec writes it
    expect(output(installed.build("examples/setpoint.c", static=True), address), "40.5\n")
    output(installed.build("test/library/threads.c", "-pthread"), address)
    pump = installed.build("examples/pump.c")
    expect(output(pump, installed.folder / "pump-node", env={**os.environ, "PATH": BUILD, "SKEIN_HTTP_PORT": "off"}), "the pump runs\n")
    check('msg="stopped" clean=yes' in (installed.folder / "pump-node/log").read_text(), "the node was not stopped")
    output(installed.build("test/library/starved.c", *(f"-Wl,--wrap={name}" for name in ("malloc", "calloc", "realloc", "free")), static=True), address)


def nodes(folder):
    gives(start_node(folder / "bad", "--no-such", "1")[0], REFUSED, "no-such")
    gives(start_node(folder / "bad", program="/nonexistent")[0], REFUSED, "cannot run /nonexistent")
    gives(start_node(folder / "a/b")[0], INVALID, "cannot write")
    port = free_base(1) + 1
    code = ("import ctypes as c, os, sys\n"
            "words = (c.c_char_p * 5)(b'--http-port', b'off', b'--port', sys.argv[4].encode())\n"
            "assert c.CDLL(sys.argv[1]).skein_node_start(sys.argv[2].encode(), sys.argv[3].encode(), words, c.byref(c.c_void_p())) == 0\n"
            "os.kill(os.getpid(), 9)")
    expect(subprocess.run([sys.executable, "-c", code, SHARED, SKEIND, folder / "orphan", str(port)], timeout=200).returncode, -9)
    wait_for("the node of a killed program stops", lambda: 'msg="stopped"' in (folder / "orphan/log").read_text() and can_bind(port), 60)


def bad_input(db):
    for address in "", "a,", "a:0", "a:65536", "a:b", "::1", "[::1", "redis://a", "skein://u:secret@a", "a" * 300, "a," * 16 + "a":
        gives(open_handle(address)[0], INVALID)
        check(b"secret" not in lib.skein_problem(), "a password is shown")
    for options in {"user": "u"}, {"key": "k"}, {"flags": 2}, {"connections": 5000}, {"authorities": "/nonexistent"}:
        gives(open_handle("127.0.0.1", **options)[0], INVALID)
    gives(lib.skein_open(b"127.0.0.1", byref(Options()), byref(Db())), INVALID, "sizeof")
    for name in "open pin command call lock renew unlock value_bind value_get value_get_or_stale value_set value_compare_set node_start".split():
        gives(getattr(lib, f"skein_{name}")(*[None] * 5), INVALID)
    for name in "close", "reply_free", "value_unbind", "node_stop", "node_address", "lease_left_ms":
        getattr(lib, f"skein_{name}")(None)
    gives(db.call("multi"), INVALID, "skein_pin")
    gives(db.call("SUBSCRIBE", "a"), INVALID)
    gives(db.call("NO-SUCH"), REFUSED, "unknown command")
    gives(db.call("INCR"), REFUSED, "wrong number")


def commands(db):
    large = os.urandom(3 << 20)
    db.ask("SET", b"a\0b", large)
    check(db.ask("GET", b"a\0b") == large, "a large value has changed")
    gives(db.call("GET", "missing"), ABSENT)
    gives(db.call("INCR", b"a\0b"), REFUSED, "not an integer")
    db.ask("HSET", "h", "f", "")
    expect([db.ask("HGETALL", "h"), db.ask("MGET", "missing"), db.ask("EVAL", "return {1, {'x'}}", 0)], [[b"f", b""], [None], [1, [b"x"]]])
    check(db.ask("INFO").startswith(b"# "), db.reply[:20])
    gives(db.call("BLPOP", "empty", "0.01"), ABSENT)
    gives(db.call("EVAL", "redis.call('incr', 's') return redis.error_reply('TRYAGAIN says the script')", 0), REFUSED, "says the script")
    expect(db.ask("GET", "s"), b"1")
    own = Db()
    gives(lib.skein_pin(db, byref(own)), OK)
    expect([own.ask(*words) for words in (["MULTI"], ["INCR", "s"], ["EXEC"])][-1], [2])
    db.ask("CLIENT", "KILL", "ID", own.ask("CLIENT", "ID"))
    wait_for("the pinned connection is lost", lambda: own.call("PING") == NOT_APPLIED)
    gives(own.call("INCR", "s"), NOT_APPLIED, "pinned")
    own.close()


def values(db):
    for name, protocol in ("e", "crdt"), ("c", "causal"), ("p", "paxos"):
        wait_for(f"space {name}", lambda: db.call("SPACE", "CREATE", name, "PREFIX", f"{name}/", "PROTOCOL", protocol) == OK
                 or db.call("SPACE", "INFO", name) == OK, 60)
    for key, promise in ("v", LINEARIZABLE), ("e/v", EVENTUAL), ("c/v", CAUSAL), ("p/v", LINEARIZABLE):
        for wanted in range(promise + 1, LINEARIZABLE + 1):
            db.bind(key, wanted, WEAKER)
        value = db.bind(key, promise)
        gives(value.get()[0], ABSENT)
        gives(value.set(0.1), OK)
        expect([value.get(), value.get_or_stale()], [(OK, 0.1), (OK, 0.1, FRESH)])
        expect([value.compare_set(2, 3), value.compare_set(0.1, 3)], [CONFLICT, OK] if promise == LINEARIZABLE else [WEAKER, WEAKER])
        gives(value.set(float("nan")), INVALID)
        db.ask("SET", key, "open")
        gives(value.get()[0], INVALID, "codec")
        lib.skein_value_unbind(value)


def locks(db):
    for name in b"lock", b"p/lock":  # a paxos space refuses to wait
        first, second = Lease(), Lease()
        gives(lib.skein_lock(db, name, 600000, 0, byref(first)), OK)
        check(0 < lib.skein_lease_left_ms(byref(first)) <= 594000, "the lease is not counted")
        gives(lib.skein_lock(db, name, 600000, 20, byref(second)), CONFLICT)
        gives(lib.skein_renew(db, name, 600000, byref(first)), OK)
        releaser = threading.Timer(0.1, lib.skein_unlock, (db, name, byref(first)))
        releaser.start()
        gives(lib.skein_lock(db, name, 600000, 60000, byref(second)), OK)
        releaser.join()
        check(second.token > first.token and not lib.skein_lease_left_ms(byref(first)), "the lock has not changed hands")
        expect([lib.skein_renew(db, name, 1000, byref(first)), lib.skein_unlock(db, name, byref(first)), lib.skein_unlock(db, name, byref(second))],
               [CONFLICT, CONFLICT, OK])


def bounded_reads(port):
    proxy = Proxy(port)
    with connect(proxy.port, flags=FIXED_NODES) as db:
        for consistency in CAUSAL, LINEARIZABLE:  # only the second may miss a write
            value = db.bind("bounded", consistency)
            gives(value.set(consistency), OK)
            expect(value.get_or_stale(500), (OK, consistency, FRESH))
            expect(any(b"bounded\r\n$3\r\n500" in request for request in proxy.requests), consistency == LINEARIZABLE)
            lib.skein_value_unbind(value)
        check(b"bounded\r\n$3\r\n500" in proxy.requests[-2], "the server has refused a bounded read")


def threads(port):
    proxy = Proxy(port)
    with connect(proxy.port, connections=2, flags=FIXED_NODES) as db, ThreadPoolExecutor(3) as pool:
        def take_turn():
            lease = Lease()
            return lib.skein_lock(db, b"turns", 600000, 200000, byref(lease)), lib.skein_unlock(db, b"turns", byref(lease))

        def asked(*words):
            return sum(all(word in request for word in words) for request in proxy.requests)
        first = Lease()
        gives(lib.skein_lock(db, b"turns", 600000, 0, byref(first)), OK)
        turns = [pool.submit(take_turn) for _ in range(2)]
        try:
            wait_for("a waiter leaves a connection to the holder", lambda: asked(b"LOCK") - asked(b"WAIT") > 1, 60)
        finally:
            gives(lib.skein_unlock(db, b"turns", byref(first)), OK)
        expect([turn.result() for turn in turns], [(OK, OK)] * 2)


def leases_in_trouble(port):
    def renew():  # without an answer, so only the lease's end brings it back
        with connect(Proxy(None, lambda request: threading.Event().wait()).port, timeout_ms=3_600_000) as db:
            ending = Lease(1, int(time.clock_gettime(time.CLOCK_BOOTTIME) * 1000) + 500)
            results.append(lib.skein_renew(db, b"short", 1000, byref(ending)))
    results, lease = [], Lease()
    # Another try, should the lease have ended before the call began.
    wait_for("a renewal ends with its lease", lambda: results or threading.Thread(target=renew, daemon=True).start(), 60, 0.5)
    expect(results[0], NOT_APPLIED)
    with connect(Proxy(port, lambda request: b"-ERR no\r\n" if b"UNLOCK" in request else None).port, flags=FIXED_NODES) as db:
        gives(lib.skein_lock(db, b"given-up", 600000, 0, byref(lease)), OK)
        gives(lib.skein_unlock(db, b"given-up", byref(lease)), REFUSED)
        gives(lib.skein_renew(db, b"given-up", 600000, byref(lease)), CONFLICT, "given up")


def lost_replies(direct, port):
    def loses_first(word, refusal=None):
        def decide(request):
            if refusal and b"ONCE" in request:
                return refusal
            return "after" if word in request and not lost and not lost.append(1) else None
        lost = []
        return connect(Proxy(port, decide).port, flags=FIXED_NODES)
    with loses_first(b"INCR") as db:
        expect(db.ask("INCR", "lost"), 1)
    with loses_first(b"GETDEL") as db:
        direct.ask("SET", "long", "x" * 5000)
        gives(db.call("GETDEL", "long"), APPLIED)
    with loses_first(b"INCR", b"-NOONCE space 'e' (crdt) is not ordered\r\n") as db:
        gives(db.call("INCR", "e/lost"), UNKNOWN)
        expect(db.ask("GET", "e/lost"), b"1")
    # A released server, and clusters that are being upgraded.
    for number, refusal in enumerate((b"ERR unknown command 'ONCE', with args beginning with: ", b"ERR this needs cluster level 3, but",
                                      b"TRYAGAIN this needs cluster level 3, but")):
        with loses_first(b"INCR", b"-%s\r\n" % refusal) as db:
            gives(db.call("INCR", f"old{number}"), UNKNOWN)
            expect(db.ask("INCR", f"old{number}"), 2)
    proxy = Proxy(port)
    with connect(proxy.port, flags=FIXED_NODES) as db:
        expect([db.ask("INCR", key) for key in ("e/1", "e/2", "ordered")], [1, 1, 1])
        check(any(b"SPACE" in request for request in proxy.requests), "the refusing space's prefix was not asked for")
        check(b"ONCE" in proxy.requests[-1], "a refusal is held against another space")


def silent_node(port):
    """With an hour's time, the next node is still asked while the space knows the call.

    If that node stalls too, the space forgets the call, and UNKNOWN is the right answer. So it gets another try.
    """
    for attempt in itertools.count():
        with connect(Proxy(port, lambda request: threading.Event().wait() if b"INCR" in request else None).port, port,
                     timeout_ms=3_600_000, flags=FIXED_NODES) as db:
            result = db.call("INCR", f"patient{attempt}")
            if result != UNKNOWN:
                return result, db.reply


def bad_servers():
    for answer in b"HTTP/1.1 400 Bad Request\r\n\r\n", b"$99999999999\r\n", b"*500000000\r\n:1\r\n", b"*1\r\n" * 5000 + b":1\r\n", b"$5\r\nab", b"+OK\r\n":
        server = Proxy(None, lambda request: answer if b"INCR" in request else b"+OK\r\n")
        with connect(server.port, timeout_ms=200) as db:
            wait_for(f"{answer[:20]} leaves it unknown", lambda: db.call("INCR", "a") == UNKNOWN, 60)
    with connect(Proxy(None, lambda request: b"?" if b"SET" in request else b"+OK\r\n").port, timeout_ms=200) as db:  # closes while it is sent
        check(db.call("SET", "a", b"x" * (16 << 20)) in (NOT_APPLIED, UNKNOWN), "a write to a closed connection has worked")
    with connect(free_base(1) + 1, timeout_ms=100) as db:
        gives(db.call("INCR", "a"), NOT_APPLIED)


def moving():
    stopping = Proxy(None, lambda request: b"+OK\r\n" + b">4\r\n+MOVING\r\n:1\r\n:30\r\n_\r\n" * (b"PING" in request))
    with connect(stopping.port, Proxy(None, lambda request: b"+other\r\n").port) as db:
        wait_for("a node that says that it will stop is left", lambda: db.ask("PING") == b"other")


def secure(count):
    with Site() as site:
        site.start_all("--tls-on-loopback", "yes")
        with connect(site.port(1), authorities=site.authorities) as db:
            large = os.urandom(100_000)
            db.ask("SET", "large", large)
            check(db.ask("GET", "large") == large, "a value has changed under TLS")
            db.ask("ACL", "SETUSER", "meter", "on", ">secret", "~*", "+incr", "+acl|whoami")
            pair = site.user("meter")
            with connect(site.port(1), authorities=site.authorities, certificate=pair + ".crt", key=pair + ".key") as own:
                expect(own.ask("ACL", "WHOAMI"), b"meter")
        with connect(site.port(1), scheme="skeins://", authorities=site.authorities, user="meter", password="secret") as db:
            expect(db.ask("INCR", "n"), 1)
            gives(db.call("DEL", "n"), REFUSED, "NOPERM")
        login = {"SKEIN_CACERT": str(site.authorities), "SKEIN_USER": "meter", "SKEIN_PASS": "secret"}
        expect(output(count, f"127.0.0.1:{site.port(1)}", env={**os.environ, **login}), "opened 1 times\n")
        with connect(site.port(1), authorities=site.authorities, user="meter", password="wrong") as db:
            gives(db.call("INCR", "n"), REFUSED, "WRONGPASS")
        with Site() as other, connect(site.port(1), authorities=other.authorities, timeout_ms=500) as db:
            wait_for("a stranger's certificate is refused", lambda: db.call("PING") == NOT_APPLIED and b"certificate" in lib.skein_problem(), 60)


def main():
    with tempfile.TemporaryDirectory(prefix="skein-test.") as folder:
        installed = Installed(folder)
        abi(installed)
        types(installed)
        signals = {signal.SIGPIPE, signal.SIGCHLD}
        signal.pthread_sigmask(signal.SIG_BLOCK, signals)
        bad_servers()
        moving()
        gives(start_node(installed.folder / "bad", "--port", "x")[0], REFUSED, "port")
        result, node = start_node(installed.folder / "node", "--port", 0, "--http-port", "off", "--log-level", "error", "--request-timeout", "60s")
        gives(result, OK)
        expect(signal.sigpending() & signals, set())
        signal.pthread_sigmask(signal.SIG_UNBLOCK, signals)
        port = int(ctypes.string_at(lib.skein_node_address(node)).split(b":")[1])
        patient = []
        threading.Thread(target=lambda: patient.append(silent_node(port)), daemon=True).start()
        with connect(port) as db:
            for part in bad_input, commands, values, locks:
                part(db)
            for part in bounded_reads, threads, leases_in_trouble:
                part(port)
            lost_replies(db, port)
            examples(installed, db, port)
        expect(wait_for("a silent node is left", lambda: patient, 200), [(OK, 1)])
        lib.skein_node_stop(node)
        nodes(installed.folder)
        secure(installed.build("examples/count.c"))


run(main)
