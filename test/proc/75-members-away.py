# all: six daemons, and five changes of members in turn
"""Changes while a node is away: it sleeps through the replacement of all others, is removed, or is replaced under its number."""
from harness import check, expect, run, wait_for
from machines import Site, wait_members


def main():
    with Site() as site:
        one, two, three = site.found(3)
        one.until("SPACE", "CREATE", "crdt", "PREFIX", "crdt", "PROTOCOL", "crdt")
        check("stop it first" in one.member("replace", 3, code=1), "a running node keeps its number")
        three.kill()
        wait_for("node 3 is missed", lambda: not one.members()[3]["linked"])
        check("no majority" in one.member("remove", 2, code=1), "the wrong node is not removed")
        check("by force" in one.member("remove", 3, code=1), "its crdt writes are not given up silently")
        four = site.join(one.member("replace", 1, "--new-number"))
        one.wait_removed()
        five = site.join(two.member("replace", 2, "--new-number"))
        two.wait_removed()
        four.until("SET", "crdt:k", "v")
        wait_members([three.start(), four, five])
        expect(three.until("GET", "crdt:k"), b"v")

        four.kill()
        wait_for("node 4 is missed", lambda: not five.members()[4]["linked"])
        again = site.join(five.member("replace", 4))
        expect((again.id, again.until("GET", "crdt:k")), (4, b"v"))
        wait_members([three, again, five])

        three.kill()
        again.until("SET", "k", "the new node 4 votes")
        five.member("remove", 3, "--force")
        three.start().wait_removed()
        wait_members([again, five])


if __name__ == "__main__":
    run(main)
