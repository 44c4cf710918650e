# all: sets up two machines
"""The package invites the owner to upgrade the next machine only when this one has replayed its log. Otherwise all can replay at once,
and none stores readings meanwhile."""
import re

from bare import Namespaces, enter_namespace
from harness import check, run, wait_for


def applied(site, number):
    return int(re.search(r"^applied: (\d+)", site.type(number, "skein call SPACE INFO default"), re.M)[1])


def main():
    enter_namespace()
    with Namespaces() as site:
        for number in 1, 2:
            site.switch_on(number)
            site.type(number, "apt install ./skein_*.deb")
        said = site.type(1, "skein-setup 10.0.0.1 --nodes 2")
        site.type(2, "skein-setup 10.0.0.2 " + re.search("skein-setup ITS-ADDRESS (.*)", said)[1])
        wait_for("both vote", lambda: site.attempt(1, "skein member list").stdout.count("voter") == 2, 60, 0.2)
        site.type(1, "skein call RPUSH long $(seq 20000) && for i in $(seq 100); do skein call SORT long ALPHA STORE sorted; done")
        before = applied(site, 1)
        said = site.type(2, "systemctl restart skein.service && skein-setup --after-restart")
        after = applied(site, 2)
        check("serves again" in said, said)
        check(after >= before, f"it is said to serve at position {after} of {before}")


run(main)
