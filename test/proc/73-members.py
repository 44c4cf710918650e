"""One node grows to three, one of which can only dial out. A node moves, is demoted and promoted, and the founder leaves."""
from harness import check, expect, run, wait_for
from machines import Site, wait_members


def main():
    with Site() as site:
        one, = site.found(1)
        for protocol in ("raft", "paxos", "crdt", "causal"):
            one.until("SPACE", "CREATE", protocol, "PREFIX", protocol, "PROTOCOL", protocol)
            one.until("SET", protocol + ":before", "kept")
        check("last active voter" in one.member("leave", code=1), "the only node stays")

        printed = one.member("add")
        two = site.join(printed)
        late = site.machine().start(*printed.split("skeind")[1].split())
        three = site.join(two.member("add", "--node", 7), "--peer-advertise", "none")
        expect((two.id, three.id), (2, 7))
        wait_members([one, two, three])

        # Node 7 cannot be dialled, so it must hear of the new address from node 1, and try it despite its outdated hint.
        three.kill()
        three.start("--peer-advertise", "none", "--peers", f"2@{two.address},7@{three.address}")
        two.kill()
        elsewhere = site.machine()
        two.host, two.peer_port = elsewhere.host, elsewhere.peer_port
        two.start()
        wait_members([one, two, three])
        wait_for("the new address is listed", lambda: two.address in three.member("list"))

        expect(one.member("demote", 2), "node 2 is a learner\n")
        two.until("SET", "through", "a learner")
        expect(one.member("promote", 2), "node 2 is a voter\n")

        check(late.process.wait(60) == 78 and "used or expired" in late.log(), "a token admits one node")

        one.until("SET", "crdt:last", "kept")
        one.member("leave")
        one.wait_removed()
        wait_members([two, three])
        for key in ("raft:before", "paxos:before", "crdt:before", "causal:before", "crdt:last"):
            expect(three.until("GET", key), b"kept")
        check("not used again" in two.member("add", "--node", 1, code=1), "a removed number is refused")
        one.start().wait_removed()


if __name__ == "__main__":
    run(main)
