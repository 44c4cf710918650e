"""O24: each trouble that people can mend is named by INFO, and `skein status` and the log say what to do; when it passes, so does what is said.

The table of src/server/report/trouble.h is what is tested: a trouble that is added there needs its row here.
"""
import os
import random
import re
import resource
import subprocess
import sys
import tempfile

from harness import ROOT, SKEIN, ConnectionLost, Resp, RespError, check, run, wait_for

sys.path.insert(0, os.path.join(ROOT, "test", "nemesis"))
import cluster
import control

MEMORY = 8 << 20
SETTINGS = {"clients-memory-max": MEMORY, "clients-max": 40, "request-size-max": MEMORY}
# Not provoked here: it takes more log than a short test writes, or a reader that never comes (test/unit/stderr_sink.c).
ELSEWHERE = {"peer_behind", "log_unread", "majority_replaced"}  # the last: 72-directories
ELSEWHERE |= {"certificate_expiring", "certificate_refused"}  # 57-tls
ELSEWHERE |= {"old_ca_unusable"}  # tls-replacement
ELSEWHERE |= {"replicas_differ", "voter_absent"}  # 73-repair, 74-witness
ELSEWHERE |= {"log_pinned"}  # 74-missing-spaces
ELSEWHERE |= {"memory_low"}  # memory-warnings
ELSEWHERE |= {"at_risk"}  # health-at-risk
ELSEWHERE |= {"mqtt_dropping"}  # mqtt-broker
ELSEWHERE |= {"rule_failing"}  # rules-windows
ELSEWHERE |= {"link_failing", "link_zoneless", "link_commas", "link_hidden"}  # links-readings
ELSEWHERE |= {"uplink_stalled", "uplink_losing"}  # uplinks-receivers
ELSEWHERE |= {"file_damaged"}  # test/unit/damaged_files.c
ELSEWHERE |= {"snapshot_failing"}  # test/unit/passing_troubles.c
ELSEWHERE |= {"connector_failing", "connectors_off"}  # connectors-runner
ELSEWHERE |= {"history_filling", "history_full", "history_losing", "history_dropping"}  # test/unit/drop-oldest.c
ELSEWHERE |= {"disk_small", "disk_filling"}  # test/unit/disks.c
ELSEWHERE |= {"history_damaged", "history_unwritten"}  # history-files
ELSEWHERE |= {"rollout_stopped"}  # devices-rollout
ELSEWHERE |= {"over_share"}  # devices-shares
ELSEWHERE |= {"site_succeeded", "disk_replaced", "two_sites", "retired_ahead"}  # lineage-nodes
ELSEWHERE |= {"signing_key_missing"}  # programs-site
ELSEWHERE |= {"no_primary"}  # 48-primary
ELSEWHERE |= {"node_twice"}  # test/unit/image-advice.c
ELSEWHERE |= {"address_lost"}  # install-life
ELSEWHERE |= {"clock_unset", "setup_unfinished", "setup_missing"}  # tls-expiry
ELSEWHERE |= {"clock_behind"}  # test/unit/power_cut.c
ELSEWHERE |= {"audit_failing"}  # 56-audit-trouble


def table():
    with open(os.path.join(ROOT, "src", "server", "report", "trouble.h")) as file:
        joined = re.sub(r'"\s+"', "", file.read().replace("\\\n", ""))
    return dict(re.findall(r'X\((\w+),\s+"([^"]*)"\)', joined))


def ask(node, *words):
    """The reply, or why there is none."""
    try:
        with Resp(node.port, 3) as client:
            return client.call(*words)
    except (ConnectionLost, RespError) as problem:
        return problem


def answered(node, *words):
    """The first reply that is no error. An election may come between."""
    replies = []
    wait_for((words, replies), lambda: replies.append(ask(node, *words)) or not isinstance(replies[-1], Exception), 30, 0.2)
    return replies[-1]


class Scene:
    """Three nodes, the one that things happen to, and how they are undone."""

    def __init__(self, nodes, victim):
        self.nodes, self.victim = nodes, victim
        self.others = [node for node in nodes.nodes.values() if node is not victim]
        self.open = []

    def write(self):
        ask(self.victim, "SET", "m:x", "1")  # in a space that only its own disk can take

    def disk_full(self):
        self.victim.control.fail(control.FULL, "ENOSPC")
        self.write()

    def disk_failing(self):
        self.victim.control.fail(("write", "sync"), "EIO")
        self.write()

    def disk_hanging(self):
        self.victim.control.set("sync_delay_us", 600 * 10**6)
        self.write()

    def no_majority(self):
        for node in self.others:
            node.kill()

    def refilling(self):
        """What it had is gone, and nobody is there who could give it back."""
        for node in (self.victim, *self.others):
            node.kill()
        segment = next(path for path in self.victim.files() if path.endswith(".wal"))
        with open(segment, "r+b") as file:
            data = file.read()
            file.seek(len(data.rstrip(b"\0")) // 2)
            file.write(b"damage")
        self.victim.start()

    def clock_wrong(self):
        self.victim.control.set_wall(-86400)

    def clocks_differ(self):
        """It has heard only one other clock since its start."""
        self.others[0].kill()
        self.victim.kill()
        self.victim.control.set_wall(-86400)
        self.victim.start()

    def clients_memory(self):
        client = Resp(self.victim.port, 10)
        held = MEMORY * 15 // 32  # a buffer for so much may be twice as large, and is counted so
        client.send(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n" % (held + 100) + bytes(held))
        self.open.append(client)

    def clients_max(self):
        while len(self.open) < SETTINGS["clients-max"] - 1:  # the last one is whoever asks
            self.open.append(Resp(self.victim.port, 5))

    def no_descriptors(self):
        process = self.victim.process.pid
        self.limit = resource.prlimit(process, resource.RLIMIT_NOFILE)
        used = max(int(name) for name in os.listdir(f"/proc/{process}/fd")) + 1
        with Resp(self.victim.port, 5) as client:  # INFO needs one itself
            client.call("PING")
            resource.prlimit(process, resource.RLIMIT_NOFILE, (used + 1, self.limit[1]))
            self.open += [Resp(self.victim.port, 5) for _ in range(8)]
            self.nodes.rest(0.5)
        resource.prlimit(process, resource.RLIMIT_NOFILE, self.limit)

    def space_full(self):
        check(ask(self.victim, "SPACE", "ALTER", "m", "OPTION", "memory-max", "100kb") == "OK", "the bound of a space")
        self.nodes.wait_for("the space is full", lambda: "OOM" in str(ask(self.victim, "SET", f"m:{random.random()}", "x" * 1000)), 20)

    def undo(self, name):
        for client in self.open:
            client.close()
        self.open = []
        if name == "space_full":
            ask(self.victim, "SPACE", "ALTER", "m", "OPTION", "memory-max", "100mb")
        self.victim.control.set_wall(0)
        self.victim.control.heal()
        for node in self.others:
            if not node.up:
                node.start()
        for number in self.nodes.numbers:  # any of them may be the next victim
            self.nodes.wait_for(f"node {number} serves", lambda: self.nodes.serves(number), 60)


def status(node):
    done = subprocess.run([SKEIN, "status", "--addr", f"127.0.0.1:{node.port}"], capture_output=True, text=True, timeout=30)
    return done.stdout


def log_of(nodes, node):
    with open(os.path.join(nodes.directory, f"node-{node.number}.log"), errors="replace") as file:
        return file.read()


def named(node):
    info = node.info(3.0)
    return info and info["troubles"].split(",")


def waits(node, key, count, timeout_ms):
    """WAIT behind a write."""
    with Resp(node.port, 10) as client:
        try:
            client.call("SET", key, "1")
        except RespError:
            pass  # no majority; WAIT has its own answer
        return client.call("WAIT", count, timeout_ms)


def one(scene, name, text):
    nodes, victim = scene.nodes, scene.victim
    before = len(log_of(nodes, victim))
    getattr(scene, name)()
    nodes.wait_for(f"INFO names {name}", lambda: name in (named(victim) or []), 15)
    nodes.wait_for(f"status says what to do about {name}", lambda: f"node {victim.number}: {text}" in status(victim), 15)
    nodes.wait_for(f"the log says what to do about {name}", lambda: f'"trouble: {text}" trouble={name}' in log_of(nodes, victim)[before:], 5)
    if name.startswith("disk_"):
        nodes.wait_for("status says that the space cannot be written there", lambda: "cannot be written: this node's disk" in status(victim), 5)
        check(answered(victim, "SET", "k", "1") == "OK", f"{name}: the others' disks take what is theirs")
        check(answered(victim, "GET", "k") == b"1", f"{name}: and it is read")
    if name == "no_majority":
        for key in ("k", "m:x"):
            check(waits(victim, key, 1, 200) == 0, "WAIT 1 with both others dead")
    scene.undo(name)
    if name != "no_descriptors":  # that is shown for a minute
        nodes.wait_for(f"{name} is over", lambda: name not in (named(victim) or [name]), 60)
    nodes.wait_for("it takes writes again", lambda: ask(victim, "SET", "m:x", "1") == "OK" and ask(victim, "SET", "k", "1") == "OK", 60)


def main():
    troubles = table()
    with tempfile.TemporaryDirectory(prefix="skein-test.") as directory:
        nodes = cluster.Cluster(directory, 3, random.Random(1), SETTINGS)
        try:
            for number in nodes.numbers:
                nodes.wait_for(f"node {number} serves", lambda: nodes.serves(number), 20)
            check(ask(nodes.nodes[1], "SPACE", "CREATE", "m", "PREFIX", "m:", "PROTOCOL", "crdt") == "OK", "a space")
            for node in nodes.nodes.values():
                check(waits(node, "k", 1, 8000) >= 1, "WAIT in an ordered space")
                check(waits(node, "m:x", 2, 8000) == 2, "WAIT in a mergeable one")
            for name, text in troubles.items():
                if name in ELSEWHERE:
                    continue
                leader = nodes.wait_for("a leader", nodes.leader, 20)
                scene = Scene(nodes, next(node for node in nodes.nodes.values() if node.number != leader))
                one(scene, name, text)
                print(f"{name}: shown, and over")
            check(not nodes.problems, f"problems: {nodes.problems}")
        except Exception:
            for number in nodes.numbers:
                print(f"---- node {number}\n{log_of(nodes, nodes.nodes[number])[-2500:]}")
            raise
        finally:
            nodes.close()


run(main)
