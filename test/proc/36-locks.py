# all: waits for leases to run out and for a dozen elections
"""Locks on three nodes, with holders that are paused, waiters that die, and leaders that are killed or stall.

test/unit/lock.c has what needs an exact clock.
"""
import signal
import subprocess
import time

from harness import SKEIN, Playground, RespError, check, expect, figure, run, wait_for

LONG_MS = 600_000


def error_of(client, *commands):
    reply = client.pipeline(commands)[-1]
    check(isinstance(reply, RespError), f"{commands}: {reply}")
    return str(reply).split()[0]


def skein_lock(ports, name, *flags, script):
    addresses = ",".join(f"127.0.0.1:{port}" for port in ports)
    return subprocess.Popen([SKEIN, "lock", name, "--addr", addresses, *flags, "--", "sh", "-c", script],
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def wait_blocked(client, count):
    wait_for(f"{count} clients wait", lambda: client.call("CLIENT", "LIST").count(b"flags=b") == count)


def L01_a_paused_holder_harms_nothing(ground, client):
    holder = skein_lock(ground.ports, "paused", "--ttl", "6", script="echo $SKEIN_LOCK_TOKEN; read line")
    old = int(holder.stdout.readline())
    expect(client.call("LOCK", "paused", LONG_MS, "WAIT", 7000), None)  # it renews
    holder.send_signal(signal.SIGSTOP)
    new = client.call("LOCK", "paused", LONG_MS, "WAIT", 50_000)
    holder.send_signal(signal.SIGCONT)
    client.call("IFTOKEN", "paused", new, "SET", "valve", "new")
    expect(error_of(client, ("IFTOKEN", "paused", old, "SET", "valve", "old")), "STALE")
    expect(error_of(client, ("MULTI",), ("SET", "valve", "old"), ("IFTOKEN", "paused", old), ("EXEC",)), "STALE")
    expect(error_of(client, ("EVAL", "redis.call('IFTOKEN', 'paused', ARGV[1]) redis.call('DEL', 'valve')", 0, old)), "STALE")
    expect((holder.wait(60), client.call("GET", "valve"), client.call("HOLDERS", "paused")[0][0]), (69, b"new", new))


def L02_L09_waiters(ground, client):
    """A dead one gets nothing; the next one's lease begins when it is granted, however long it has waited."""
    first = client.call("LOCK", "queue", LONG_MS)
    expect(client.call("LOCK", "queue", LONG_MS, "WAIT", 20), None)
    dead, alive = ground.client(1, 60), ground.client(1, 60)
    for count, waiter in enumerate((dead, alive), 1):
        waiter.send(waiter.encode("LOCK", "queue", LONG_MS if waiter is dead else 300, "WAIT", LONG_MS))
        wait_blocked(client, count)
    dead.close()
    wait_blocked(client, 1)
    time.sleep(0.4)
    released = time.monotonic()
    client.call("UNLOCK", "queue", first)
    second = alive.read()
    check(first < second < client.call("LOCK", "queue", LONG_MS, "WAIT", 50_000), "tokens rise")
    check(time.monotonic() - released >= 0.3, "the waiter's lease was shorter than it asked for")
    for ttl in (LONG_MS, 200):
        client.call("LOCK", "pool", ttl, "LIMIT", 2)
    check(client.call("LOCK", "pool", LONG_MS, "LIMIT", 2, "WAIT", LONG_MS), "one of two holders has expired")


def L11_spaces(ground, client):
    for number, protocol in enumerate(("crdt", "causal"), 2):
        ground.create_space(protocol, protocol, number)
        expect(error_of(client, ("LOCK", f"{protocol}:lock", 1000)), "ERR")
        expect(error_of(client, ("LOCK", f"{protocol}:lock", 1000, "WAIT", 1000)), "ERR")
    ground.create_space("other", "raft", 4)
    token = client.call("LOCK", "other:lock", LONG_MS)
    client.call("IFTOKEN", "other:lock", token, "MSET", "other:a", 1, "other:b", 2)
    expect(client.call("MGET", "other:a", "other:b"), [b"1", b"2"])
    expect(error_of(client, ("IFTOKEN", "other:lock", token, "SET", "a", 1)), "CROSSSPACE")


def L03_L04_leases_over_ten_leaders(ground):
    """A lease neither begins anew nor shrinks, tokens rise, and `skein lock` keeps its lock."""
    holder = skein_lock(ground.ports, "kept", "--ttl", "30", script="echo; read line; exit 3")
    holder.stdout.readline()
    sent = time.monotonic()
    token = ground.client(1, 60).call("LOCK", "lease", LONG_MS)
    granted = time.monotonic()
    for turn in range(10):
        leader = ground.leader()
        ground.act("kill", leader)
        with ground.client(leader % 3 + 1, 60) as client:
            token, before = client.call("LOCK", f"turn{turn}", 1), token
            check(token > before, f"token {token} after {before}")
            asked = time.monotonic()
            used = (LONG_MS - client.call("HOLDERS", "lease")[0][2]) / 1000
            check(used <= time.monotonic() - sent + 0.002, f"the lease has shrunk: {used} s of it are gone")
        ground.act("start", leader)
        ground.wait_all_serve()
    check(used > (asked - granted) / 2, f"only {used} s of the lease are gone after {asked - granted} s")
    figure("a lease is late after ten killed leaders by", f"{(asked - granted - used) * 1000:.0f} ms")
    expect(skein_lock(ground.ports, "kept", "--wait", "0", script="true").wait(60), 75)
    holder.stdin.close()
    expect(holder.wait(60), 3)
    expect(ground.client(1, 60).call("HOLDERS", "kept"), [])


def L05_a_stalled_leader_revokes_nothing(ground):
    """It sleeps past the deadline that it knows, while the next leader renews the lease."""
    for ttl_s in (5, 20, 60):  # longer only if the election took longer than the lease
        leader = ground.leader()
        client = ground.client(leader % 3 + 1, 60)
        token = client.call("LOCK", "stalled", ttl_s * 1000)
        ground.act("pause", leader)
        renewed = client.call("RENEW", "stalled", token, LONG_MS)
        time.sleep(ttl_s)
        ground.act("resume", leader)
        ground.wait_all_serve()
        if renewed:
            break
    expect(ground.client(leader, 60).call("IFTOKEN", "stalled", token), "OK")


def L10_a_holder_that_is_cut_off_stops_first(ground):
    """Even a command that ignores SIGTERM is gone before anybody else gets the lock."""
    home = ground.leader() % 3 + 1
    holder = skein_lock([ground.port(home)], "cut", "--ttl", "20", script="trap '' TERM; echo; sleep 600")
    holder.stdout.readline()
    ground.act("pause", home)
    check(ground.client(home % 3 + 1, 60).call("LOCK", "cut", 1000, "WAIT", 50_000), "the lock expires")
    expect((holder.poll(), holder.stdout.read()), (69, ""))
    ground.act("resume", home)


def main():
    with Playground(settings=["--request-timeout", "60s"]) as ground:
        with ground.client(1, 60) as client:
            L01_a_paused_holder_harms_nothing(ground, client)
            L02_L09_waiters(ground, client)
            L11_spaces(ground, client)
        L03_L04_leases_over_ten_leaders(ground)
        L05_a_stalled_leader_revokes_nothing(ground)
        L10_a_holder_that_is_cut_off_stops_first(ground)


run(main)
