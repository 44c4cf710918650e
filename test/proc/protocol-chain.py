# all: three daemons that mine, with restarts
"""A chain space through real daemons with real signatures: its genesis, finality, tentative reads, a ledger, a side without
enough power, a restart, a node that has lost its disk, and a restored backup."""
import shutil
import signal

from genesis import Keys
from harness import check, expect, run, wait_for
from nodes import Nodes, fields, skein
from owners import expect_no_key_missed

MEMBERS = (1, 2, 3)
TERMS = ("block-ms", "50")


class Miners(Nodes):
    keys = None

    def start(self, number, *more, **named):
        self.keys = self.keys or Keys(self.folder, len(MEMBERS))
        super().start(number, *more, *self.keys.setting(number), **named)

    def once(self, number, *commands):
        with self.client(number, 120) as client:
            return client.pipeline(commands)[-1]

    def chain(self, number):
        return fields(self.call(number, "SPACE", "CHAIN", "trade"))

    def wait_level(self):
        def level():
            views = [self.chain(number) for number in MEMBERS]
            busy = any(view["why"] or view["mining"] or view["pool_bundles"] for view in views)
            return not busy and len({(view["tip_hash"], view["final_hash"]) for view in views}) == 1
        wait_for("the members are level and idle", level, 120, 0.05)


def genesis(nodes):
    keys = nodes.keys
    signatures = ",".join(skein("trust", "sign", path, "trade", "t:", keys.members, "--chain", "--" + TERMS[0], TERMS[1]).strip()
                          for path in keys.paths.values())
    words = ("SPACE", "CREATE", "trade", "PREFIX", "t:", "PROTOCOL", "chain", "OPTION", "members", keys.members, "signatures", signatures)
    nodes.call(1, "DBSIZE")
    for options, why in (((), "signature"), ((*TERMS, "power", "2,1,1"), "signature"), (("power", "1,1"), "each member"),
                         (("power-min", "50"), "51 to 100"), (("confirmations", "x"), "4 to 64")):
        reply = nodes.once(1, words + options)
        check(why in str(reply), f"{options}: {reply}")
    wait_for("the space is created", lambda: (reply := nodes.once(1, words + TERMS)) == "OK" or "already" in str(reply), 60, 0.1)
    nodes.wait_level()
    check("never changes" in str(nodes.once(1, ("SPACE", "ALTER", "trade", "OPTION", "block-ms", 60))), "the genesis is altered")
    check("signs no replies" in str(nodes.once(1, ("SPACE", "TRUST", "trade"))), "one signature would pass for a quorum")


def writes(nodes):
    for count, number in enumerate(MEMBERS, 1):
        expect(nodes.once(number, ("INCR", "t:count")), count)
    expect(nodes.once(1, ("READMODE", "linearizable"), ("GET", "t:count")), b"3")
    expect(nodes.once(2, ("MULTI",), ("INCR", "t:count"), ("INCR", "t:other"), ("EXEC",)), [4, 1])
    expect(nodes.once(1, ("SET", "t:brief", 1, "PX", 100)), "OK")
    wait_for("a key expires", lambda: nodes.call(2, "EXISTS", "t:brief") == 0, 60)
    nodes.wait_level()
    view = nodes.chain(1)
    check(view["tip"] >= view["final"] + 5 and fields(view["blocks"][0])["state"] == b"tentative" and not view["refused"], view)
    check("state tentative" in skein("space", "chain", "trade", "--addr", nodes.address(1)), "skein space shows no blocks")


def evidence(nodes):
    expect(nodes.once(1, ("LEDGER.APPEND", "t:meter", "reading 0", "reading 1")), [0, 1])
    nodes.wait_level()
    policy, entry, proof = (nodes.path(name) for name in ("policy", "entry", "proof"))
    for path, text in ((entry, lambda: "reading 1"), (policy, lambda: skein("ledger", "policy", "t:meter", "--addr", nodes.address(1))),
                       (proof, lambda: skein("ledger", "prove", "t:meter", entry, "--addr", nodes.address(1)))):
        with open(path, "w") as file:
            file.write(text())
    skein("ledger", "verify", policy, entry, proof)


def alone(nodes):
    """Node 1 mines two blocks before it misses the others. Only a tentative read shows what is in them."""
    tip = nodes.chain(1)["tip"]
    with nodes.client(1, 120) as writer:
        for number in 2, 3:
            nodes.processes[number].send_signal(signal.SIGSTOP)
        writer.send(writer.encode("INCR", "t:count"))
        wait_for("the write is mined", lambda: nodes.once(1, ("READMODE", "tentative"), ("GET", "t:count")) == b"5", 60, 0.05)
        wait_for("mining stops", lambda: not nodes.chain(1)["mining"], 60, 0.05)
        check(nodes.chain(1)["tip"] <= tip + 2, nodes.chain(1))
        expect(nodes.call(1, "GET", "t:count"), b"4")
        for number in 2, 3:
            nodes.end(number, signal.SIGKILL)
        wait_for("the others are missed", lambda: b"power" in nodes.chain(1)["why"], 60, 0.05)
        check(str(nodes.once(1, ("INCR", "t:count"))).startswith("CLUSTERDOWN"), "a side without power takes a write")
        nodes.start(2)
        expect(writer.read(), 5)
    nodes.start(3)
    nodes.wait_level()


def lost_disk(nodes):
    nodes.end(3)
    shutil.rmtree(nodes.path(3))
    for _ in range(4):
        nodes.once(1, ("SET", "t:large", "x" * 100_000))
    for number in 1, 2:  # now they have no blocks below their snapshots
        nodes.end(number, signal.SIGTERM)
        nodes.start(number)
    nodes.start(3, "--node", 3, "--peers", nodes.peers)
    nodes.wait_level()
    expect(nodes.once(3, ("INCR", "t:count")), 6)
    check('msg="snapshot installed" space=trade' in nodes.log(3), "it needed no snapshot")
    expect(nodes.call(3, "STRLEN", "t:large"), 100_000)
    wait_for("it compares the snapshot's data with the others'", lambda: 'msg="scrub finished"' in nodes.log(3), 120, 0.1)
    view = nodes.chain(3)
    check("different data" not in nodes.log(3) and not view["disputed_by"] and not view["unchecked"], view)


def restore(nodes):
    skein("backup", "--addr", nodes.address(3), nodes.path("backup"))
    for number in MEMBERS:
        nodes.end(number)
    shutil.rmtree(nodes.path(3))
    skein("restore", nodes.path("backup"), "--dir", nodes.path(3))
    expect_no_key_missed(nodes, 3)
    nodes.start(3)
    expect(nodes.pipeline(3, [("READMODE", "local"), ("GET", "t:count")])[1], b"6")
    check(b"restored without its other members" in nodes.chain(3)["why"], nodes.chain(3))
    check("restored without" in str(nodes.once(3, ("INCR", "t:count"))), "a restored copy takes a write")
    nodes.call(3, "DBSIZE")
    skein("export", nodes.path("trade.rdb"), "--stale", "--space", "trade", "--addr", nodes.address(3))
    with open(nodes.path("trade.rdb"), "rb") as file:
        check(b"count" in file.read(), "its keys were not saved")
    expect(nodes.once(3, ("SPACE", "DROP", "trade", "FORCE")), "OK")


def main():
    with Miners(3, ("--snapshot-bytes", "64kb", "--request-timeout", "5s")) as nodes:
        for part in genesis, writes, evidence, alone, lost_disk, restore:
            part(nodes)


if __name__ == "__main__":
    run(main)
