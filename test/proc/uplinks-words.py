"""Another Skein numbers a state's words for itself. What it refuses of one series does not falsify the words of others.

Nor does it take a site's devices for its own ones of the same names, or let one site take the room of all."""
import subprocess

from harness import SKEIN, check, expect, run, wait_for
from nodes import Nodes, fields, skein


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


def a_named_site_waits_for_the_right(site, office):
    """Without TS.INGEST nothing would mark its series as copies."""
    site.call(1, "UPLINK", "CREATE", "new", "SERIES")
    command = [SKEIN, "uplink", "run", "new", "--drain", "--site", "north", "--to", f"redis://{office.address(1)}",
               "--credentials", site.path("login"), "-p", str(site.port(1))]
    with open(site.path("new.log"), "w") as log, subprocess.Popen(command, stdout=log, stderr=log) as sender:
        try:
            wait_for("the reason is told", lambda: "+ts.ingest" in site.log("new"), 60)
            expect(office.call(1, "KEYS", "north/*"), [])
            office.call(1, "ACL", "SETUSER", "numbers", "+ts.ingest")
            expect(sender.wait(120), 0)
        finally:
            sender.kill()
    expect(office.call(1, "EXISTS", "north/meter", "north/door"), 2)


def namesakes_stay_apart(site, office):
    own, copy = "t{device=cold}", "south/t{device=cold}"

    def say(*words):
        return skein(*words, "-p", office.port(1))

    def send(value):
        site.call(1, "TS.ADD", own, "*", value, "LABELS", "__name__", "t", "device", "cold")
        skein("uplink", "run", "south", "--drain", "--site", "south", "--to", f"redis://{office.address(1)}", "-p", site.port(1))

    def alarms(rule):
        return [line for line in say("alarm", "list", "--rule", rule).splitlines() if copy in line]
    site.call(1, "UPLINK", "CREATE", "south", "SERIES", "FILTER", "device=cold")
    office.call(1, "DEVICE", "ADD", "cold", "PLACE", "hall")
    office.call(1, "RULE", "CREATE", "warm", "WHEN", "t > 50")
    office.call(1, "RULE", "CREATE", "cool", "WHEN", "t > 50", "DESIRE", "{device}", '{"fan":"high"}', "{}")
    send(20)
    stamp = office.call(1, "TS.ADD", own, "*", 1, "LABELS", "__name__", "t", "device", "cold")
    # The log's time may lead the clock by which `skein` asks, within the tolerance of its offset.
    wait_for("the clock reaches the sample", lambda: office.call(1, "NODE", "CLOCK")[1] >= stamp)
    expect(say("series", "query", 'sum(t{place="hall"})').split()[-1], "1")
    shown = say("series", "query", "t") + str(office.call(1, "TS.INFO", copy))
    check('site="south"' in shown and "__copy__" not in shown, shown)
    say("alarm", "shelve", "warm", "cold", "1h")
    send(99)
    for rule in "warm", "cool":
        wait_for(f"{rule} fires", lambda: "firing" in str(alarms(rule)))
    check("high" not in str(office.call(1, "DEVICE", "GET", "cold")), "the branch's reading has switched the office's device")
    say("device", "remove", "cold", "--series", "--yes")
    expect(office.pipeline(1, [("EXISTS", own), ("EXISTS", copy)]), [0, 1])
    check("99" in say("series", "query", "t") and "firing" in str(alarms("warm")), "it has ended with the office's device")


def a_branch_has_a_share(site, office):
    def send(name, count):
        site.pipeline(1, [("TS.ADD", f"{name}{n}", 1, 1, "LABELS", "__name__", "t", "device", f"d{n}", "of", name) for n in range(count)])
        site.call(1, "UPLINK", "CREATE", name, "SERIES", "FILTER", f"of={name}")
        office.call(1, "ACL", "SETUSER", name, "on", ">secret", "+ping", "+ts.add", "+ts.ingest", f"%W~{name}/*", "(%W~*{device=*})")
        with open(site.path("login"), "w") as file:
            file.write(f"user={name}\npassword=secret\n")
        skein("uplink", "run", name, "--drain", "--site", name, "--to", f"redis://{office.address(1)}", "--credentials", file.name, "-p", site.port(1))
        return len(office.call(1, "TS.QUERYINDEX", f"site={name}"))
    office.call(1, "SPACE", "ALTER", "default", "OPTION", "memory-max", "256kb")
    wait_for("the limit holds", lambda: fields(office.call(1, "SPACE", "INFO", "default"))["memory_max"] == 256 * 1024)
    office.call(1, "DEL", "none")  # The space's next entry brings it the limit.
    taken = send("large", 800)
    check(200 < taken < 800, taken)
    check("more than its share" in skein("uplink", "rejected", "large", "-p", site.port(1)), "the reason is not told")
    expect(send("small", 5), 5)
    office.call(1, "TS.ADD", "t{device=new}", 1, 1, "LABELS", "__name__", "t", "device", "new")


def main():
    with Nodes(1) as site, Nodes(1) as office:
        site.call(1, "TS.ADD", "door", 2, "OPEN", "TYPE", "state")
        site.call(1, "TS.ADD", "meter", 3, 1, "TYPE", "counter")
        expect(arrives_as(site, office, "narrow", "(+ts.ingest ~narrow:door)"), 3)
        expect(arrives_as(site, office, "numbers"), 2)  # a login without TS.INGEST still gets the plain samples
        a_named_site_waits_for_the_right(site, office)
        namesakes_stay_apart(site, office)
        a_branch_has_a_share(site, office)


run(main)
