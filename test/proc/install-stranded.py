# all: sets up a site of three machines
"""A command that leaves a receiver without a machine says so. Pins and the agent follow a replacement."""
import re

from bare import Namespaces, enter_namespace
from harness import check, run, wait_for

SILENCE = "NO CONNECTOR THAT SENDS ALARMS"
AS_AGENT = "set -a; . /etc/skein/agent.env; [ $SKEIN_USER ] && skein call SERVICE LIST"


def join(site, number, said):
    return site.type(number, re.search(r"sudo skein-setup ITS-ADDRESS .*", said)[0].replace("ITS-ADDRESS", f"10.0.0.{number}"))


def patiently(site, number, line):
    return wait_for(line, lambda: (done := site.attempt(number, line)).returncode == 0 and done, 90, 0.3).stdout


def main():
    enter_namespace()
    with Namespaces() as site:
        for number in 1, 2, 3:
            site.switch_on(number)
            site.type(number, "sudo apt install ./skein_*.deb")
        site.type(2, "echo leader-priority = 7 | sudo tee -a /etc/skein/skein.conf")
        join(site, 2, site.type(1, "sudo skein-setup 10.0.0.1 --nodes 2 --labels modem"))
        site.type(1, "sudo skein connector add phone notify --to http://127.0.0.1:9/ --on modem; sudo skein service add pump --on modem -- pumpd")
        said = site.type(1, "sudo skein-setup --labels disk=usb 2>&1")
        check(all(words in said for words in ("loses: modem", "connector phone", "service pump", SILENCE)), said)
        said = site.type(1, "sudo skein-setup --labels disk=usb,modem 2>&1")
        check(not re.search("loses|phone|pump|has not said", said), said)

        site.type(2, "sudo skein connector set phone --unset on --node 2")
        site.type(2, "sudo skein-setup --agent && sudo skein call ACL SETUSER agent:2 '(~heat:lock +lock)'")
        said = patiently(site, 1, "sudo skein member replace 2 --new-number 2>&1")
        check(SILENCE in said, said)
        site.type(2, AS_AGENT)  # until its replacement has come
        said = join(site, 3, said)
        check("NO MACHINE" not in said, "the replacement does not count")
        check("The agent runs" in said, said)
        wait_for("the pin moves", lambda: re.search(r"^node +3$", patiently(site, 3, "sudo skein connector show phone"), re.M), 90, 0.3)
        site.type(3, AS_AGENT)
        site.type(3, "grep 'leader-priority = 7' /etc/skein/skein.conf")
        users = patiently(site, 3, "sudo skein user list")
        check("agent:2" not in users and re.search(r"^agent:3 .*~heat:lock", users, re.M), users)
        said = patiently(site, 3, "sudo skein member leave --no-wait 2>&1")
        check("needs node 3" in said and SILENCE in said, said)
        wait_for("it has left", lambda: "10.0.0.3" not in patiently(site, 1, "sudo skein member list"), 90, 0.3)


run(main)
