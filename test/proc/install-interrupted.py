# all: sets up two machines
"""A set-up or a recovery that stops halfway, as at a power cut, goes on when its line is typed again.

A mount in the way stops the recovery at a known point: first with half of the old files moved, and then between skeind's work and the set-up's."""
import re

from bare import Namespaces, enter_namespace
from harness import check, expect, run, wait_for


def recover_with(site, mount, options=""):
    return site.type(1, f"unshare -m sh -c 'mount --bind {mount}; skein-setup --recover {options}'", code=1)


def is_never_open(site):
    """The run ends when the node has started, and has no administrator yet."""
    site.type(1, """printf '#!/bin/sh\\nskein-setup "$@" && [ $2 != start ]\\n' >units; chmod +x units""")
    site.type(1, "skein setup 10.0.0.1 --units ./units", code=1)
    code, = wait_for("the node answers", lambda: {site.attempt(1, "skein put valve shut").returncode} - {69, 75}, 60, 0.2)
    expect(code, 77)


def keeps_exit_codes(site):
    """They are those of release 0.5.0. Rights that admin lacks make single steps fail."""
    site.type(1, "skein call ACL SETUSER admin '-connector|remove' '-space|info'")
    site.type(1, "skein-setup --virtual-ip off", code=77)
    check("The site is at level" in site.type(1, "skein-setup --upgrade"), "advice that fails stops the upgrade")
    site.type(1, "skein call ACL SETUSER admin +@all")


def upgrade_names_users_who_can_pause(site):
    """The first has the rights that release 0.5.0 gave to a viewer."""
    site.type(1, "skein call ACL SETUSER old on '>a long password' '%R~*' +@read +@connection +@status")
    site.type(1, "skein user add new --viewer")
    said = site.type(1, "skein-setup --upgrade")
    expect(re.findall(r"The user (\S+) is no administrator", said), ["old"])
    site.type(1, re.search(r"skein call ACL SETUSER .*", said)[0].replace("NAME", "old"))
    check("ACL SETUSER" not in site.type(1, "skein-setup --upgrade"), "the advice has not helped")


def joins_before_it_says_so(site, flags):
    """A lost terminal ends the run at its next line. The node must have its last settings, such as the plain port, by then."""
    site.type(2, """printf '#!/bin/sh\\nskein-setup "$@" && echo did $2\\n' >units; chmod +x units""")
    said = site.type(2, f"skein setup 10.0.0.2 --units ./units {flags}")
    check(0 <= said.find("did reload") < said.find("Dashboard:"), said)


def main():
    enter_namespace()
    with Namespaces() as site:
        for number in 1, 2:
            site.switch_on(number)
            site.type(number, "apt install ./skein_*.deb")
        is_never_open(site)
        said = site.type(1, "skein setup 10.0.0.1 --nodes 2 --virtual-ip 10.0.0.5 && skein status")
        check("nowhere" not in said, f"the virtual IP is not up when the set-up ends: {said}")
        keeps_exit_codes(site)
        upgrade_names_users_who_can_pause(site)
        joins_before_it_says_so(site, re.search("skein-setup ITS-ADDRESS (.*)", said)[1])
        wait_for("both vote", lambda: site.attempt(1, "skein member list").stdout.count("voter") == 2, 60, 0.2)
        site.type(1, "skein put valve open; echo node = 1 >>/etc/skein/skein.conf")
        site.switch_off(2)
        wait_for("the majority is lost", lambda: site.attempt(1, "skein status --check").returncode == 75, 60, 0.2)

        said = recover_with(site, "/var/lib/skein/wal /var/lib/skein/wal", "--yes")
        check("is not recovered" in said, said)
        site.type(1, "[ -e /var/lib/skein/restoring ] && [ ! -e /var/lib/skein/identity ]")
        check("Run: sudo skein-setup --recover" in site.type(1, "skein-setup 10.0.0.1", code=1), "it founds another site")
        check("--force finishes it" in site.type(1, "skein recover --dir /var/lib/skein", code=78), "a look finishes it")

        said = recover_with(site, "-o ro /etc/skein /etc/skein")
        check("cannot write /etc/skein/skein.conf" in said, said)
        site.type(1, "head -c 20 /dev/zero >/var/lib/skein/moved; systemctl restart skein.service")  # as when the power is back
        wait_for("it serves", lambda: site.attempt(1, "skein put pump on").returncode == 0, 60, 0.2)

        said = site.type(1, "skein-setup --recover")
        check("--place 2 --join 10.0.0.1:7379" in said, f"it has forgotten the other machine: {said}")
        expect(site.type(1, "skein get valve; skein get pump").split(), ["open", "on"])
        check("needs no recovery" in site.type(1, "skein-setup --recover --yes", code=1), "it recovers twice")


run(main)
