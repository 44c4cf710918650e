# all: fills a node's memory
"""With default settings, a site that is short of memory stops programs' growth, and nothing else.

A node's memory is its RLIMIT_DATA, which ends it as surely as a cgroup does, and which a test can change while it runs."""
import contextlib
import itertools
import os
import re
import resource
import signal
import subprocess
import time

from harness import cannot_run, check, ConnectionLost, expect, figure, LONG, memory_kib, RespError, run, SKEIN, SKEIND, wait_for
from nodes import Nodes, skein

MB = 1 << 20
SHORT = "The site is short of memory"
VALUE = "v" * 1000
MEMORY, SCARCE = 640 * MB, 80 * MB  # the reserve is 128 MiB, and programs may hold 8 MiB in any case
os.environ["MALLOC_ARENA_MAX"] = "1"  # unlike a cgroup, the limit would count 16 MiB for each thread that are never touched


class Site(Nodes):
    def __init__(self, count, memory):
        self.memory = memory
        super().__init__(count, ("--password-rounds", 1000, "--request-timeout", "60s"))
        self.pipeline(1, [("SPACE", "ALTER", "default", "OPTION", "protect-site", "yes"), ("RULE", "CREATE", "warm", "WHEN", "air > 30")])
        self.password = skein("user", "add", "careless", "--program", "p:", "--addr", self.address(1)).split()[0]
        self.rooms = itertools.count()

    def start(self, number, *more, program=SKEIND):
        before = resource.getrlimit(resource.RLIMIT_DATA)
        resource.setrlimit(resource.RLIMIT_DATA, (self.memory, before[1]))
        try:
            super().start(number, *more, program=program)
        finally:
            resource.setrlimit(resource.RLIMIT_DATA, before)

    def restart(self):
        numbers = list(self.processes)
        for number in numbers:
            check(self.end(number) == -9, f"node {number} had ended")
        for number in numbers:
            self.start(number)

    def leave(self, number, free):
        pid = self.processes[number].pid
        limit = (memory_kib(pid, "VmData") << 10) + free
        resource.prlimit(pid, resource.RLIMIT_DATA, (limit, resource.getrlimit(resource.RLIMIT_DATA)[1]))

    def make_short(self, *numbers):
        for number in numbers:
            told = self.log(number).count("memory is short")
            self.leave(number, SCARCE)
            wait_for("it notices", lambda n=number, told=told: self.call(n, "PING") and self.log(n).count("memory is short") > told)

    def program(self, database=0, number=1):
        def logged_in():
            try:
                client = self.client(number, 60)
            except ConnectionLost:
                return None
            return client.pipeline([("AUTH", "careless", self.password), ("SELECT", database)]) == ["OK", "OK"] and client
        return wait_for("the program logs in", logged_in)

    def user(self, name, *rights):
        self.call(1, "ACL", "SETUSER", name, "on", ">secret", *rights)
        client = self.client(1, 60)
        client.call("AUTH", name, "secret")
        return client

    def syncs(self):
        return int(re.search(rb"log_syncs:(\d+)", self.call(1, "INFO", "everything"))[1])

    def status(self):
        return subprocess.run([SKEIN, "status", "--addr", self.address(1)], capture_output=True, text=True, timeout=120).stdout

    def alarm_works(self):
        room, before = next(self.rooms), self.call(1, "XLEN", "alarms")
        self.call(1, "TS.ADD", f"air{{room={room}}}", "*", 31, "LABELS", "__name__", "air", "room", room)
        wait_for("a new sensor raises its alarm", lambda: self.call(1, "XLEN", "alarms") > before)


def leak(client, command, batch=100, most=10**9):
    """Returns the refusal, or None after `most` commands."""
    for _ in range(0, most, batch):
        name = f"{time.time_ns():x}"[-10:]
        last = client.pipeline([command(f"p:{name}{n}") for n in range(batch)])[-1]
        if isinstance(last, RespError):
            check("OOM" in str(last), last)
            return str(last)
    return None


def string(key):
    return "SET", key, VALUE * 2


def page(key):
    return "SET", key, VALUE * 20


def once(caller, *command):
    return "ONCE", caller, 1, int(time.time() * 1000) + 25_000, *command


def is_stopped(client, command=string):
    return SHORT in (leak(client, command, most=15_000) or "")


def has_no_error(replies):
    return not [reply for reply in replies if isinstance(reply, RespError)]


def functions_of_rules_go_on(site):
    with site.user("fitter", "~*", "&*", "+@all", "-@admin", "+rule", "+function") as fitter:
        fitter.call("FUNCTION", "LOAD", "#!lua name=site\nredis.register_function('tally', function() return redis.call('INCR', 'seen') end)")
        fitter.call("RULE", "CREATE", "tally", "STREAM", "doors", "CALL", "tally")
        site.call(1, "XADD", "doors", "*", "open", 1)
        wait_for("the function of an ordinary user's rule writes", lambda: site.call(1, "GET", "seen"))
        check(has_no_error(fitter.pipeline([("LOCK", "service:pump", 5000), ("TS.ADD", "air{room=0}", "*", 31)])), "the site's work")


def refusals_share_commits(site, leaky):
    """Readings wait behind these."""
    script = ("EVAL", "return redis.call('LLEN', KEYS[1])", 1, "p:queue")
    before = site.syncs()
    replies = leaky.pipeline([script, string("p:a")] * 200)
    check(replies[::2] == [100] * 200 and all(SHORT in str(reply) for reply in replies[1::2]), replies[:2])
    check(site.syncs() - before < 150, f"{site.syncs() - before} syncs")


def only_programs_are_closed(site):
    """The sender's unfinished request is the largest."""
    site.leave(1, SCARCE)
    with site.user("telegraf", "+ts.ingest", "+select", "~*") as sender, contextlib.ExitStack() as stack:
        request = sender.encode("TS.INGEST", "x" * 3 * MB)
        sender.send(request[:-2])
        for _ in range(50):
            client = stack.enter_context(site.program())
            with contextlib.suppress(ConnectionLost, OSError):
                client.send(client.encode("SET", "p:a", "x" * MB)[:-2])
        wait_for("a program is closed", lambda: site.call(1, "PING") and "client closed" in site.log(1))
        sender.send(request[-2:])
        check("holds most" not in str(sender.read()), "a sender of readings is closed")


def only_growth_is_refused():
    with Site(1, MEMORY) as site, site.program(0) as leaky, site.program(1) as steady:
        overwrites = [("SET", f"p:{n}", VALUE * 5) for n in range(1000)]
        churn = [("SET", f"p:brief{n}", 1, "PX", 20) for n in range(1000)]
        scripts = [("EVAL", "redis.call('SET', KEYS[1], ARGV[1])", 1, "p:1", VALUE)] * 50
        large = [("SET", "p:large", "x" * MB)] * 5
        everything = overwrites + churn + scripts + large + [("MULTI",), *overwrites[:10], ("EXEC",)]
        site.leave(1, 60 * MB)
        time.sleep(1.1)  # it looks at least once a second
        check(has_no_error(steady.pipeline(everything)), "programs that hold little are refused")
        leaky.call("RPUSH", "p:queue", *range(100))

        site.leave(1, SCARCE)
        first = once("first", "INCR", "p:count")
        expect(leaky.call(*first)[1], 1)
        check(is_stopped(leaky), "a leak goes on")
        expect(leaky.call(*first)[1], 1)
        for _ in range(2):
            check(has_no_error(steady.pipeline(everything)), "a steady program is refused")
        site.alarm_works()
        site.call(1, "SET", "of-an-administrator", 1)
        leaky.call("TS.ADD", "p:reading", "*", 1)
        functions_of_rules_go_on(site)
        refusals_share_commits(site, leaky)
        wait_for("the owner is told", lambda: SHORT in site.status())

        for refused in (string("p:a"), once("second", "INCR", "p:count"), ("EVAL", "redis.call('SET', KEYS[1], 1)", 1, "p:a")):
            check(SHORT in str(leaky.pipeline([refused])[0]), refused)
        check(str(leaky.pipeline([("MULTI",), ("DEL", "p:count"), string("p:a"), ("EXEC",)])[-1]).startswith("EXECABORT"), "a transaction")
        expect(leaky.call("EVAL", "return redis.call('GET', KEYS[1]) -- SET", 1, "p:count"), b"1")
        worker = "redis.call('SET', KEYS[2], redis.call('LPOP', KEYS[1])) return 1"
        expect(leaky.call("EVAL", worker, 2, "p:queue", "p:job"), 1)
        deletes_first = "redis.call('DEL', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1])"
        check(is_stopped(leaky, lambda key: ("EVAL", deletes_first, 1, key, VALUE * 10)), "a script's leak goes on")

        site.pipeline(1, [("DEL", key) for key in site.call(1, "KEYS", "p:*")])
        leaky.call(*string("p:a"))
        check(is_stopped(leaky), "a second leak goes on")
        site.leave(1, 1024 * MB)
        wait_for("there is room again", lambda: has_no_error(leaky.pipeline([string("p:a")])))
        expect(leak(leaky, string, most=8000), None)
        only_programs_are_closed(site)


def only_the_leaking_administrator_is_stopped():
    with Site(1, MEMORY) as site, site.program() as leaky, site.user("owner", "~*", "&*", "+@all") as owner:
        expect(leak(leaky, page, most=500), None)
        site.make_short(1)
        leaky.call("SET", "p:large", "x" * 4 * MB)
        check(is_stopped(leaky), "a leak goes on")
        check(has_no_error(owner.pipeline([page("p:steady")] * 200)), "an administrator pays for a program's leak")
        for _ in range(6):
            owner.call("SET", "p:job", VALUE * 150)
            leaky.call("DEL", "p:job")
        check(is_stopped(owner), "an administrator's leak goes on")
        with site.user("scripter", "~*", "&*", "+@all") as scripter:
            check(is_stopped(scripter, lambda key: ("EVAL", "redis.call('SET', KEYS[1], ARGV[1])", 1, key, VALUE)), "its script's")
        site.call(1, "SET", "of-an-administrator", 1)
        repairs = [("DEL", "p:steady"), ("ACL", "SETUSER", "scripter", "off"), ("RULE", "CREATE", "cold", "WHEN", "air < 0"),
                   ("FUNCTION", "LOAD", "#!lua name=mended\nredis.register_function('mended', function() end)"),
                   ("TS.ADD", "air{room=9}", "*", 20), ("XADD", "alarms", "*", "test", 1), ("SET", "connector:a", 1)]
        replies = owner.pipeline(repairs)
        check(has_no_error(replies), replies)
        site.leave(1, 1024 * MB)
        wait_for("there is room again", lambda: has_no_error(leaky.pipeline([string("p:a")]) + owner.pipeline([string("p:a")])))
        site.make_short(1)
        check(is_stopped(leaky), "a second leak goes on")
        owner.call(*string("p:b"))


def only_the_leaking_function_is_stopped():
    library = """#!lua name=site
        redis.register_function('hoard', function() redis.call('SET', 'kept' .. redis.call('INCR', 'n'), ('x'):rep(50000)) end)
        redis.register_function('post', function() redis.call('RPUSH', 'p:outbox', ('x'):rep(150000)) end)
        redis.register_function('note', function() redis.call('RPUSH', 'notes', 'opened') end)"""
    with Site(1, MEMORY) as site, site.program() as leaky:
        site.pipeline(1, [("FUNCTION", "LOAD", library), ("RULE", "CREATE", "hoard", "STREAM", "doors", "CALL", "hoard"),
                          ("RULE", "CREATE", "note", "STREAM", "doors", "CALL", "note")])
        expect(leak(leaky, page, most=500), None)
        site.make_short(1)
        site.pipeline(1, [("XADD", "doors", "*", "open", 1)] * 300)
        wait_for("a leaking function fails", lambda: SHORT in str(site.call(1, "XRANGE", "rule:hoard:errors", "-", "+", "COUNT", 1)))
        wait_for("the owner is told", lambda: "The rule hoard fails" in site.status())
        site.call(1, "XADD", "doors", "*", "open", 1)
        wait_for("another function goes on", lambda: site.call(1, "LLEN", "notes") == 301)
        site.call(1, "RULE", "CREATE", "post", "STREAM", "letters", "CALL", "post")
        for _ in range(6):
            site.call(1, "XADD", "letters", "*", "to", 1)
            wait_for("a function whose queue is drained goes on", lambda: leaky.call("LPOP", "p:outbox"))
        site.alarm_works()


def short_commands_make_large_values():
    def make(count, size):
        return [("SETRANGE", f"p:made{n}", size, "x") for n in range(count)]

    with Site(1, MEMORY) as site, site.program() as leaky:
        expect(leak(leaky, page, most=500), None)
        site.make_short(1)
        made = leaky.pipeline(make(1000, 60_000)).count(60_001)
        check(made < 100, f"a pipeline has made {made} values")
        site.pipeline(1, [("DEL", key) for _, key, *_ in make(made, 0)])
        site.leave(1, 150 * MB)
        wait_for("it has room", lambda: site.call(1, "PING") and "no longer short" in site.log(1))
        for count, size in ((30, 5 * MB), (150, MB)):
            refusal = str(leaky.pipeline([("MULTI",), *make(count, size), ("EXEC",)])[-1])
            check(refusal.startswith("EXECABORT") and SHORT in refusal, refusal)
        bits = [("SETBIT", "p:bits", 8 * MB, 1)] * 31
        check(has_no_error(leaky.pipeline([("MULTI",), *bits, ("EXEC",)])), "a transaction that makes little is refused")
        changes_in_place_share_commits(site)

        site.leave(1, 150 * MB)
        pool = [site.program() for _ in range(4)]
        for number, client in enumerate(pool):
            client.send(b"".join(client.encode(name, f"{key}.{number}", *rest) for name, key, *rest in make(1000, 60_000)))
        for client in pool:
            for _ in range(1000):
                with contextlib.suppress(RespError):
                    client.read()
        check(is_stopped(leaky), "a leak goes on")
        site.alarm_works()


def changes_in_place_share_commits(site):
    """They copy or search a large value, but make nothing. Readings would wait behind them."""
    site.pipeline(1, [("SETBIT", "p:bits", 8 * MB, 1), ("RPUSH", "p:pages", *[VALUE] * 1000)])
    with contextlib.ExitStack() as stack:
        pool = [stack.enter_context(site.program()) for _ in range(30)]
        for command in (("SETBIT", "p:bits", 8 * MB, 0), ("LREM", "p:pages", 1, "absent")):
            before = site.syncs()
            site.processes[1].send_signal(signal.SIGSTOP)  # so that they arrive together
            for client in pool:
                client.send(client.encode(*command))
            site.processes[1].send_signal(signal.SIGCONT)
            check(has_no_error([client.read() for client in pool]), command)
            syncs = site.syncs() - before
            check(syncs < 10, f"{syncs} syncs for {command}")


def large_strings_need_room():
    """Programs hold nothing at first. The leader wants more than twice the length of a string."""
    def is_refused(*commands):
        reply = program.pipeline(commands)[-1]
        check(isinstance(reply, RespError) and SHORT in str(reply), f"{commands}: {reply}")

    def refuses_all(*edits):
        for edit in edits:
            is_refused(edit)
            is_refused(("MULTI",), edit, ("EXEC",))
            is_refused(("EVAL", "return redis.call(unpack(ARGV))", 0, *edit))
            is_refused(("MULTI",), edit, ("SELECT", 1), ("SET", "p:a", 1), ("SELECT", 0), ("EXEC",))

    size = 60 * MB
    with Site(1, MEMORY) as site, site.program() as program:
        site.leave(1, 110 * MB)
        refuses_all(("SETBIT", "p:bits", 8 * size, 1), ("SETRANGE", "p:bits", size, "x"),
                    ("BITFIELD", "p:bits", "SET", "u8", 8 * size, 1), ("BITFIELD", "p:bits", "SET", "u8", f"#{size}", 1))
        expect(program.pipeline([("BITFIELD", "p:small", "SET", "u1", f"#{8 * MB}", 1), ("DEL", "p:small")]), [[0], 1])
        check(SHORT not in str(program.pipeline([("SETRANGE", "p:bits", 600 * MB, "x")])), "more memory would not help")
        site.leave(1, 220 * MB)
        wait_for("with room it is made", lambda: program.pipeline([("SETBIT", "p:bits", 8 * size, 1)]) == [0])
        site.leave(1, 110 * MB)
        refuses_all(("SETBIT", "p:bits", 1, 1), ("SETRANGE", "p:bits", 1, "x"), ("APPEND", "p:bits", "x"),
                    ("BITFIELD", "p:bits", "INCRBY", "u8", 0, 1), ("BITOP", "NOT", "p:bits", "p:bits"))
        expect(program.call("BITFIELD", "p:bits", "GET", "u8", 0), [0])
        site.leave(1, 220 * MB)
        wait_for("with room it is changed", lambda: program.pipeline([("SETBIT", "p:bits", 1, 1)]) == [0])


def a_follower_builds_a_string_once():
    size = 40 * MB
    with Site(3, MEMORY) as site:
        leader = site.leader()
        follower = max({1, 2, 3} - {leader})
        with site.program(0, leader) as program:
            for number, edit in enumerate((("SETBIT", "p:bits", 8 * size, 1), ("SETRANGE", "p:bits", 1, "x"), ("APPEND", "p:bits", "x"),
                                           ("BITFIELD", "p:bits", "SET", "u8", 0, 1))):
                site.leave(follower, size * 3 // 2)
                program.call(*edit)
                expect(site.call(follower, "INCR", "applied"), number + 1)
            site.leave(follower, size // 2)
            program.call("APPEND", "p:bits", "x")
            expect(site.processes[follower].wait(60), 71)
            check("out of memory" in site.log(follower) and "give the node more memory" in site.log(follower), "it does not say why")
            program.call("APPEND", "p:bits", "x")


def what_cannot_be_tried_is_weighed():
    def across(count):
        made = [("SETRANGE", f"p:made{n}", 3 * MB, "x") for n in range(count)]
        return program.pipeline([("MULTI",), *made, ("SELECT", 1), *made, ("SELECT", 0), ("EXEC",)])[-1]

    with Site(1, MEMORY) as site, site.program() as program:
        program.pipeline([("SADD", "p:set", *(f"{n:0500}" for n in range(first, first + 1000))) for first in range(0, 60_000, 1000)])
        program.pipeline([*(one for n in range(1, 8) for one in (("SELECT", n), ("SET", "p:a", 1))), ("SELECT", 0)])
        site.leave(1, 140 * MB)
        time.sleep(1.1)  # it looks at least once a second
        site.call(1, "PING")
        check(SHORT in str(across(30)), "a transaction across spaces makes more than is free")
        check(has_no_error(across(1)), "a small one is refused")
        check(SHORT in str(program.pipeline([("SUNIONSTORE", "p:copy", "p:set")])), "a long command makes more than a request may")
        site.leave(1, 400 * MB)
        wait_for("with room it is made", lambda: program.pipeline([("SUNIONSTORE", "p:copy", "p:set")]) == [60_000])


def first_values_are_bounded():
    with Site(1, MEMORY) as site, site.program() as program:
        many = [("MULTI",), *(("SETRANGE", f"p:made{n}", MB, "x") for n in range(30)), ("DEL", *(f"p:made{n}" for n in range(30))), ("EXEC",)]
        site.leave(1, 100 * MB)
        wait_for("it is refused although programs hold nothing", lambda: SHORT in str(program.pipeline(many)[-1]))


def what_cannot_be_charged():
    def across(key):
        return owner.pipeline([("MULTI",), ("SET", key, VALUE * 200), ("SELECT", 1), ("SET", key, 1), ("SELECT", 0), ("EXEC",)])[-1]

    with Site(1, MEMORY) as site, site.program() as leaky, site.user("owner", "~*", "&*", "+@all") as owner:
        owner.pipeline([("ZADD", "p:jobs", *(n for n in range(first, first + 5000) for _ in "ab")) for first in range(0, 120_000, 5000)])
        expect(leak(leaky, page, most=500), None)
        site.make_short(1)
        check(is_stopped(leaky), "a leak goes on")
        expect(across("p:first"), ["OK"] * 4)
        check(any(SHORT in str(across(f"p:across{n}")) for n in range(50)), "a leak across spaces goes on")
        owner.call("SET", "p:charged", 1)
        drain = ("ZREMRANGEBYSCORE", "p:jobs", 0, "+inf")
        refusal = owner.pipeline([("MULTI",), ("ZADD", "p:jobs", -1, "next"), drain, ("EXEC",)])[-1]
        check("too many elements" in str(refusal), refusal)
        expect(owner.call(*drain), 120_000)


def new_series_leave_the_reserve():
    def sensor(name):
        return "TS.ADD", f"rssi{{mac={name}}}", "*", 1, "LABELS", "__name__", "rssi", "mac", name, "note", "n" * 200

    with Site(1, MEMORY) as site, site.program() as leaky, site.user("owner", "~*", "&*", "+@all") as owner:
        owner.call("MQTT", "LINK", "probe/+", "SERIES", "probe", "LABELS", "id")
        owner.call("MQTT", "PUBLISH", "probe/old", 1)
        expect(leak(leaky, page, most=500), None)
        site.make_short(1)
        check(is_stopped(leaky), "a leak goes on")
        site.alarm_works()
        check(any(SHORT in str(owner.pipeline([sensor(f"{n}-{i}") for i in range(1000)])[-1]) for n in range(30)), "series go on")
        owner.call("MQTT", "PUBLISH", "probe/old", 2)
        owner.call("MQTT", "PUBLISH", "probe/new", 3)
        wait_for("an old sensor is stored", lambda: float(owner.call("TS.GET", "probe{id=old}")[1]) == 2)
        wait_for("the owner is told of the new one", lambda: "link cannot store" in site.status())
        check("no new series" in skein("link", "show", "probe/+", "--addr", site.address(1)), "the link does not say why")
        site.leave(1, MEMORY)
        wait_for("there is room again", lambda: has_no_error(owner.pipeline([sensor("late")])))


def a_majority_counts():
    with Site(3, MEMORY) as site:
        leader = site.leader()
        one, other = {1, 2, 3} - {leader}
        with site.program(0, one) as leaky:
            expect(leak(leaky, page, most=500), None)
            site.make_short(one)
            expect(leak(leaky, page, most=800), None)
            site.leave(one, SCARCE)
            site.make_short(other)
            check(is_stopped(leaky, page), "a leak goes on")
            site.end(leader)
            site.call(one, "SET", "of-an-administrator", 1)
            check(SHORT in str(leaky.pipeline([string("p:a")])[0]), "the next leader grants the slack again")


def a_careless_program(command, batch, restarts, count=1, mib=256):
    """Its databases are filled with elements that take about twice what is counted for them, or with large ones."""
    def fill():
        for database in range(16):
            with site.program(database) as client:
                leak(client, command, batch)
        return sum(int(keys) for keys in re.findall(rb"keys=(\d+)", site.call(1, "INFO", "keyspace")))

    with Site(count, mib * MB) as site:
        site.program().call("SET", "p:page", "x" * MB)
        keys = [fill()]
        deaf = [site.program() for _ in range(40)]
        for client in deaf:
            client.send(client.encode("GET", "p:page") * 40)
        site.alarm_works()
        for _ in range(restarts):
            peak = max(memory_kib(process.pid, "VmHWM") for process in site.processes.values()) >> 10
            figure(f"peak MiB of a node with {mib}", peak)
            site.restart()
            keys.append(fill())
            site.alarm_works()
        figure("keys after each start", keys)
        check(all(process.poll() is None for process in site.processes.values()), "a node has ended")


def main():
    with open(SKEIND, "rb") as daemon:
        if re.search(rb"__[atm]san_init", daemon.read()):
            cannot_run("a sanitizer needs far more memory")
    only_growth_is_refused()
    only_the_leaking_administrator_is_stopped()
    only_the_leaking_function_is_stopped()
    short_commands_make_large_values()
    large_strings_need_room()
    a_follower_builds_a_string_once()
    what_cannot_be_tried_is_weighed()
    first_values_are_bounded()
    what_cannot_be_charged()
    new_series_leave_the_reserve()
    a_majority_counts()
    a_careless_program(lambda key: ("SET", key, "x" * 200_000), 50, restarts=3 if LONG else 1)
    if LONG:
        a_careless_program(lambda key: ("XADD", key, "*", "a", 1), 1000, restarts=1)


run(main)
