"""Another Skein numbers a state's words for itself. What it refuses of one series does not falsify the words of others."""
from harness import check, expect, run
from nodes import Nodes, skein


def arrives_as(site, office, name, *rights):
    """The number that the office stores for OPEN, which is 2 at the site and 3 there."""
    office.call(1, "ACL", "SETUSER", name, "on", ">secret", "+ping", "+ts.add", "~*", *rights)
    office.call(1, "TS.ADD", f"{name}:door", 1, "SHUT", "TYPE", "state")
    site.call(1, "UPLINK", "CREATE", name, "SERIES")
    with open(site.path("login"), "w") as file:
        file.write(f"user={name}\npassword=secret\n")
    skein("uplink", "run", name, "--drain", "--to", f"redis://{office.address(1)}?prefix={name}:", "--credentials", file.name, "-p", site.port(1))
    expect(office.call(1, "EXISTS", f"{name}:meter"), 1)
    return int(office.call(1, "TS.GET", f"{name}:door")[1])


def words_wait_for_the_right(site, office):
    def send():
        skein("uplink", "run", "new", "--drain", "--site", "north", "--to", f"redis://{office.address(1)}", "--credentials", site.path("login"),
              "-p", site.port(1))
        return office.pipeline(1, [("EXISTS", "north/meter"), ("EXISTS", "north/door")])
    site.call(1, "UPLINK", "CREATE", "new", "SERIES")
    expect(send(), [1, 0])
    check("+ts.ingest" in skein("uplink", "rejected", "new", "-p", site.port(1)), "the reason is not told")
    office.call(1, "ACL", "SETUSER", "numbers", "+ts.ingest")
    site.call(1, "UPLINK", "RETRY", "new")
    expect(send(), [1, 1])


def main():
    with Nodes(1) as site, Nodes(1) as office:
        site.call(1, "TS.ADD", "door", 2, "OPEN", "TYPE", "state")
        site.call(1, "TS.ADD", "meter", 3, 1, "TYPE", "counter")
        expect(arrives_as(site, office, "narrow", "(+ts.ingest ~narrow:door)"), 3)
        expect(arrives_as(site, office, "numbers"), 2)  # a login without TS.INGEST still gets the plain samples
        words_wait_for_the_right(site, office)


run(main)
