# all: sets up three machines
"""Two of three logs are damaged. The recovery sends the owner to the sound machine, even with --force."""
import re

from bare import Namespaces, enter_namespace
from harness import check, expect, run, wait_for


def spoil(site, number):
    for path in site.work.glob(f"{number}/lib/skein/wal/0*"):
        path.write_bytes(path.read_bytes().replace(b"SPOILHERE", b"spoilhere"))


def start(site, number):
    site.type(number, "systemctl start skein.service")


def main():
    enter_namespace()
    with Namespaces() as site:
        def status_with(text):
            return wait_for(text, lambda: text in (said := site.attempt(1, "skein status").stdout) and said, 60, 0.3)

        for number in 1, 2, 3:
            site.switch_on(number)
            site.type(number, "apt install ./skein_*.deb")
        lines = re.findall("skein-setup ITS-ADDRESS (.*)", site.type(1, "skein-setup 10.0.0.1 --nodes 3"))
        for number, flags in (2, lines[0]), (3, lines[-1]):
            site.type(number, f"skein-setup 10.0.0.{number} {flags}")
        wait_for("all vote", lambda: site.attempt(1, "skein member list").stdout.count("voter") == 3, 60, 0.2)
        site.type(3, "skein put mark SPOILHERE; for i in {1..20}; do skein put count $i; skein put pad $(printf %05000d 0); done")
        for number in 1, 2, 3:
            site.type(number, "kill -STOP $(cat /var/lib/skein/pid)")
        for number in 1, 2, 3:
            site.type(number, "kill -KILL $(cat /var/lib/skein/pid); systemctl stop skein.service")
        spoil(site, 1)
        spoil(site, 2)

        start(site, 1)
        said = status_with("node 1: it reaches too few")
        check("run on its machine" not in " ".join(said.split()), said)
        said = site.type(1, "skein-setup --recover", code=1)
        check("HAS LOST RECORDS" in said and "add --yes" in said, f"the only survivor is warned, and may go on: {said}")

        start(site, 2)
        start(site, 3)
        status_with("the log of node 3 ends")
        for options in "--yes", "--yes --force":
            said = site.type(1, f"skein-setup --recover {options}", code=1)
            check("NODE 3 MAY HAVE MORE" in said and "recover on node 3" in said, said)
        said = site.type(3, "skein-setup --recover --yes --force")
        check("MAY HAVE MORE" not in said, said)
        expect(site.type(3, "skein get count").strip(), "20")


run(main)
