# all: half a minute
"""Primary spaces through the real daemon: where the copies are, and what each kind of failure loses (docs/programming/primary.md)."""
import shutil
import signal
import subprocess

from harness import SKEIN, Resp, RespError, check, expect, figure, run, wait_for
from nodes import Nodes, fields, skein

SETTINGS = ("--heartbeat-idle", "200ms", "--election-min", "200ms", "--election-max", "2s", "--request-timeout", "3s")
NEVER = "timeout-ms 3600000"  # no backup leaves the in-sync set for being slow


def once(nodes, number, *words):
    """The reply or the error, without retries."""
    with Resp(nodes.port(number), 60) as client:
        return client.pipeline([words])[0]


def attempt(nodes, number, *words):
    return subprocess.run([SKEIN, *words, "--addr", nodes.address(number)], capture_output=True, text=True, timeout=120)


def refused(nodes, number, command, text):
    reply = once(nodes, number, *command.split())
    check(isinstance(reply, RespError) and text in str(reply), f"{command}: {reply!r}")


def info(nodes, number, name):
    found = fields(nodes.call(number, "SPACE", "INFO", name))
    return found | fields(found["options"])


def settled(nodes, name, in_sync, primary=None):
    def there(found):
        return found["writable"] and found["phase"] == b"active" and found["in-sync"] == in_sync.encode() and primary in (None, found["leader"])
    wait_for(f"{name} has {in_sync} in sync", lambda: all(there(info(nodes, number, name)) for number in nodes.processes), 60)


def begin(nodes, name, holders, options):
    def created():
        reply = once(nodes, 1, *f"SPACE CREATE {name} PREFIX {name}: PROTOCOL primary OPTION nodes {holders} {options}".split())
        return reply == "OK" or "already" in str(reply)
    wait_for(f"{name} is created", created, 60, 0.1)


def create(nodes, name, holders, options=""):
    begin(nodes, name, holders, options)
    settled(nodes, name, holders)


def alter(nodes, number, name, options):
    nodes.call(number, "SPACE", "ALTER", name, "OPTION", *options.split())


def fill(nodes, number, name, members):
    nodes.pipeline(number, [("SADD", f"{name}:s", member) for member in members])


def size(nodes, number, name):
    return nodes.call(number, "SCARD", f"{name}:s")


def bad_options(nodes):
    for options, text in (("", "OPTION nodes"), ("OPTION nodes 1,1", "OPTION nodes"), ("OPTION nodes 1,7", "not a member"),
                          ("OPTION nodes 1 replication fast", "semi-sync"), ("OPTION nodes 1,2 min-copies 3", "min-copies"),
                          ("OPTION nodes 1,2 max-lag 5", "async"), ("OPTION nodes 1 primary 2", "one of"),
                          ("OPTION nodes 1 in-sync 1", "has the options")):
        refused(nodes, 1, f"SPACE CREATE bad PREFIX bad: PROTOCOL primary {options}", text)


def created_while_a_node_is_down(nodes):
    """Neither a missing first primary nor a missing backup holds up the next CREATE."""
    nodes.end(3)
    for name, holders in (("late", "3,1"), ("short", "1,3")):
        begin(nodes, name, holders, "memory-max 5000000")
    create(nodes, "next", "1")
    check(not any(info(nodes, 1, name)["writable"] for name in ("late", "short")), "writable with one copy")
    nodes.start(3)
    for name in ("late", "short"):
        settled(nodes, name, "1,3")
        wait_for("the limit is in force", lambda: info(nodes, 1, name)["memory_max"] == 5000000, 60)


def without_a_copy(nodes):
    create(nodes, "far", "1,2", NEVER)
    large = b"x" * 1_100_000
    nodes.call(3, "SET", "far:large", large)
    check(nodes.call(3, "GET", "far:large") == large == nodes.call(3, "GETSET", "far:large", large), "large replies")
    expect(nodes.pipeline(3, [("SET", "far:a", 1), ("GET", "far:a"), ("INCR", "far:a"), ("GET", "far:a")]), ["OK", b"1", 2, b"2"])
    expect(nodes.pipeline(3, [("WATCH", "far:a"), ("MULTI",), ("GET", "far:a"), ("EXEC",)])[-1], [b"2"])
    script = ("EVAL", "return redis.call('GET', KEYS[1])", 1, "a")
    expect(nodes.pipeline(3, [("SELECT", info(nodes, 3, "far")["number"]), ("KEYS", "a*"), script])[1:], [[b"a"], b"2"])
    expect([info(nodes, 3, "far")[name] for name in ("keys", "last")], [0, 0])
    refused(nodes, 3, "BLPOP far:list 1", "no copy")
    refused(nodes, 3, "BACKUP SYNC far", "no copy")
    refused(nodes, 3, "NODE REMOVE 2", "holds a copy")


def k09_sessions(nodes):
    create(nodes, "moving", "1,2,3", "replication async failover manual READS session")
    for turn in range(30):
        _, own, token = nodes.pipeline(turn % 3 + 1, [("SET", "moving:k", turn), ("GET", "moving:k"), ("SESSION", "TOKEN")])
        _, elsewhere = nodes.pipeline((turn + 1) % 3 + 1, [("SESSION", "USE", token), ("GET", "moving:k")])
        expect([int(own), int(elsewhere)], [turn, turn])
    empty = nodes.call(1, "SESSION", "TOKEN")
    for commands in ([("MULTI",), ("RPUSH", "moving:list", "a"), ("EXEC",)], [("BLPOP", "moving:list", 1)]):
        check(nodes.pipeline(1, commands + [("SESSION", "TOKEN")])[-1] != empty, f"the token leaves out {commands}")


def k01_k06_dead_primary(nodes):
    kinds = {"sync": ("1,2", "min-copies 1 primary 1"), "semi": ("1,2,3", "replication semi-sync primary 1"),
             "strict": ("1,2", "primary 1"), "manual": ("1,2", "min-copies 1 failover manual")}
    for name, (holders, options) in kinds.items():
        create(nodes, name, holders, f"{options} timeout-ms 2000")
        fill(nodes, 1, name, range(300))
        settled(nodes, name, holders, 1)
    nodes.end(1)
    expect([size(nodes, 3, name) for name in ("sync", "semi")], [300, 300])
    wait_for("strict says why", lambda: b"min-copies" in info(nodes, 2, "strict")["why"], 60)
    refused(nodes, 2, "SET strict:k v", "request-timeout")
    check(b"manual" in info(nodes, 2, "manual")["why"], "a manual space has failed over")
    alter(nodes, 3, "manual", "primary 2")
    expect(size(nodes, 3, "manual"), 300)
    nodes.start(1)
    settled(nodes, "sync", "1,2", 1)  # the named primary is back in office
    expect(size(nodes, 3, "strict"), 300)


def k02_k05_asynchronous_loss(nodes):
    """The backup is frozen, and then killed before it reads what was sent."""
    create(nodes, "lossy", "1,2", f"replication async max-lag 50 failover manual {NEVER}")
    fill(nodes, 1, "lossy", range(100))
    expect(nodes.pipeline(1, [("SADD", "lossy:s", 0), ("WAIT", 1, 0)])[1], 1)
    nodes.processes[2].send_signal(signal.SIGSTOP)
    with Resp(nodes.port(1), 60) as client:
        acknowledged = client.pipeline([("SADD", "lossy:s", member) for member in range(100, 180)]).count(1)
    nodes.processes[1].send_signal(signal.SIGSTOP)
    nodes.end(2)
    nodes.start(2)
    alter(nodes, 2, "lossy", "primary 2 timeout-ms 500")
    lost = 100 + acknowledged - size(nodes, 2, "lossy")
    figure("writes lost with max-lag 50", lost)
    check(lost == acknowledged <= 50, f"{acknowledged} acknowledged without the backup, {lost} lost")
    nodes.processes[1].send_signal(signal.SIGCONT)
    settled(nodes, "lossy", "1,2", 2)
    fill(nodes, 1, "lossy", ["new"])
    expect(nodes.pipeline(1, [("READMODE", "session"), ("SCARD", "lossy:s")])[1], 101)


def moving_and_dropping(nodes):
    alter(nodes, 1, "far", "nodes 3")
    settled(nodes, "far", "3", 3)
    expect(nodes.call(1, "GET", "far:a"), b"2")
    nodes.end(3)
    said = wait_for("a token", lambda: (done := attempt(nodes, 1, "member", "replace", "3")).returncode == 0 and done, 60).stderr
    check("COPY of the space far," in said and said.count("COPY") == 1, said)
    nodes.start(3)
    settled(nodes, "far", "3", 3)
    wait_for("far is dropped", lambda: "no space" in str(once(nodes, 1, "SPACE", "DROP", "far", "FORCE")), 60)


def k03_k04_last_copy_lost(nodes):
    nodes.end(2)
    settled(nodes, "sync", "1", 1)
    fill(nodes, 1, "sync", range(300, 310))
    nodes.call(3, "DBSIZE")
    nodes.end(1)
    shutil.rmtree(nodes.path(1))
    nodes.start(2)
    nodes.start(1, "--node", 1, "--peers", nodes.peers)
    for number in (1, 2):  # one is empty, the other stale
        wait_for("it says what to do", lambda: b"force-primary" in info(nodes, number, "sync")["why"], 60)
    refused(nodes, 2, "SCARD sync:s", "CLUSTERDOWN")
    wait_for("a node without a copy has an alarm", lambda: "node/1/no_primary" in attempt(nodes, 3, "promise").stdout, 60)
    alter(nodes, 3, "sync", "force-primary 2")
    expect([size(nodes, 3, name) for name in ("sync", "strict")], [300, 300])


def restored(nodes):
    skein("backup", nodes.path("strict.backup"), "--space", "strict", "--addr", nodes.address(2))
    for number in list(nodes.processes):
        nodes.end(number)
    trial = subprocess.run([SKEIN, "recover", "--dir", nodes.path(3)], capture_output=True, text=True, timeout=120)
    check("NO copy" in trial.stdout, f"recover does not warn: {trial.stdout}{trial.stderr}")
    shutil.rmtree(nodes.path(2))
    skein("restore", nodes.path("strict.backup"), "--dir", nodes.path(2))
    nodes.start(2)
    wait_for("an idle node says so", lambda: "trouble=no_primary" in nodes.log(2), 30)
    alter(nodes, 2, "strict", "nodes 2 min-copies 1 primary 0 force-primary 2")
    expect(size(nodes, 2, "strict"), 300)


def main():
    with Nodes(settings=SETTINGS) as nodes:
        nodes.call(1, "DBSIZE")
        for part in (bad_options, created_while_a_node_is_down, without_a_copy, k09_sessions, k01_k06_dead_primary,
                     k02_k05_asynchronous_loss, moving_and_dropping, k03_k04_last_copy_lost, restored):
            print(part.__name__, flush=True)
            part(nodes)


run(main)
