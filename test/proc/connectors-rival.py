# all: needs namespaces, and waits for sites to give way
"""Two sites that cannot link have the same virtual IP addresses. Each is a namespace, and the switch between them leads nowhere else."""
import contextlib
import ctypes
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time

from connectors import Machines, family
from harness import cannot_run, check, run, wait_for
from nodes import skein

ADDRESSES = {"four": "192.0.2.5", "six": "2001:db8::5"}
OLD, NEW, SWITCH = 1, 2, 3
DISCARD_PORT, MQTT_PORT = 9, 1883
ARP = 0x806
CLONE_NEWNET = 0x40000000
libc, namespaces = ctypes.CDLL(None), {}


def enter(number):
    """The next sockets and processes are on that machine."""
    check(libc.setns(namespaces[number], CLONE_NEWNET) == 0, "setns")


def ip(number, commands):
    enter(number)
    return "".join(subprocess.run(["ip", *one.split()], check=True, stdout=subprocess.PIPE, text=True).stdout for one in commands.split(";"))


def held(number):
    shown = ip(number, "address")
    return sum(f" {address}/" in shown for address in ADDRESSES.values())


class Sites(Machines):
    def port(self, number):
        return self.base

    def boot(self, number):
        enter(number)
        super().boot(number)

    def switch_off(self, number):
        self.kill(number)
        wait_for("its addresses expire", lambda: not held(number), 60, 0.2)

    def signal_runner(self, number, how):
        for pid in family(self.runners[number].pid):
            with contextlib.suppress(ProcessLookupError):  # A runner that wakes ends its keepers.
                os.kill(pid, how)

    def wait_words(self, number, words):
        enter(number)
        for name in ADDRESSES:
            self.wait_state(name, words, lambda state: words in state["words"])

    def wait_broken(self, number, name):
        enter(number)
        wait_for(name, lambda: any(one["name"] == name and one["state"] == "broken"
                                   for one in json.loads(self.skein("promise", "--json", code=None))), 60, 0.5)

    def settle(self, holder, other):
        self.wait_words(other, "another site has the address")
        check((held(holder), held(other)) == (2, 0), f"machine {holder} alone has the addresses")


def wait_held(number):
    wait_for(f"machine {number} has the addresses", lambda: held(number) == 2, 90, 0.2)


def runs_meter(sites):
    for pid in family(sites.runners[OLD].pid):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline") as file:
            if "meter" in file.read().split("\0"):
                return True
    return False


def probe_as_printer(sites):
    """RFC 5227: three probes, a second apart."""
    enter(NEW)
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as link:
        link.bind(("lan", ARP))
        probe = bytes.fromhex("0001080006040001") + link.getsockname()[4] + bytes(10) + socket.inet_aton(ADDRESSES["four"])
        for _ in range(3):
            link.sendto(probe, ("lan", ARP, 0, 0, b"\xff" * 6))
            time.sleep(1)
    enter(OLD)
    check(all(sites.states()[name]["words"].startswith("another host") for name in ADDRESSES), "it is taken for no site")


def ignore_host_that_is_no_site(sites, *ports):
    sites.switch_off(OLD)
    ip(NEW, "address add 192.0.2.5/32 dev lan; address add 2001:db8::5/128 dev lan nodad")
    listeners = [socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True) for port in ports]
    sites.boot(OLD)
    sites.wait_words(OLD, "another host answers")
    check(held(OLD) == 2, "it has taken them")
    if not ports:
        probe_as_printer(sites)
    for listener in listeners:
        listener.close()
    ip(NEW, "address del 192.0.2.5/32 dev lan; address del 2001:db8::5/128 dev lan")


def leave_address_to_successor(sites):
    enter(OLD)
    sites.skein("backup", sites.path("backup"))
    sites.switch_off(OLD)
    skein("restore", sites.path("backup"), "--dir", sites.path(NEW), "--succeed")
    sites.boot(NEW)
    wait_held(NEW)
    sites.boot(OLD)
    sites.settle(NEW, OLD)
    sites.wait_broken(OLD, "address_taken")
    check("another host" not in sites.runner_log(NEW), "the successor has not been disturbed")


def give_back_after_outage(sites):
    sites.signal_runner(NEW, signal.SIGSTOP)
    wait_held(OLD)
    sites.signal_runner(NEW, signal.SIGCONT)
    wait_for("it lets go", lambda: not held(OLD), 60, 0.2)
    sites.settle(NEW, OLD)


def raise_alarm_when_both_hold(sites):
    sites.switch_off(OLD)
    ip(SWITCH, "link set port1 nomaster")
    sites.boot(OLD)
    wait_held(OLD)
    ip(SWITCH, "link set port1 master switch")
    for number in NEW, OLD:
        sites.wait_words(number, "another site has the address: another host answers")
        sites.wait_broken(number, "address_taken")
    check((held(OLD), held(NEW)) == (2, 2), "neither knows that it is the old one")
    check(runs_meter(sites), "a rival alone stops nothing")


def give_way_after_booting_first(sites):
    os.mkdir(sites.path("nas"))
    for number in OLD, NEW:
        enter(number)
        sites.skein("connector", "add", "nas", "backup", "--to", sites.path("nas"), "--passphrase-file", sites.write("phrase", "a long enough passphrase"))
        sites.wait_state("nas", "has saved", lambda state: state["state"] == "waiting")
        sites.switch_off(number)
    sites.boot(OLD)
    wait_held(OLD)  # The successor may be gone for good.
    sites.wait_broken(OLD, "replaced")
    check(runs_meter(sites), "a successor's backup alone stops nothing")
    sites.boot(NEW)
    wait_held(NEW)
    sites.settle(NEW, OLD)


def rest_while_successor_runs(sites):
    sites.wait_state("meter", "rests", lambda state: "it rests" in state["words"])
    check(not runs_meter(sites), "its keeper has ended")
    sites.switch_off(NEW)
    wait_for("it resumes", lambda: runs_meter(sites), 60, 0.2)


def main():
    os.environ["PATH"] += ":/usr/sbin"
    if sys.argv[1:] != ["inside"]:
        if subprocess.run(["unshare", "-rn", "ip", "link", "add", "type", "veth"], capture_output=True).returncode:
            cannot_run("it needs user namespaces and veth" if shutil.which("ip") else "iproute2 is not installed")
        os.execvp("unshare", ["unshare", "-rn", sys.executable, __file__, "inside"])
    for number in OLD, NEW, SWITCH:
        check(libc.unshare(CLONE_NEWNET) == 0, "unshare")
        namespaces[number] = os.open("/proc/self/ns/net", os.O_RDONLY)
    ip(SWITCH, "link add name switch up type bridge mcast_snooping 0")
    for number in NEW, OLD:
        ip(SWITCH, f"link add name port{number} up master switch type veth peer name lan netns /proc/{os.getpid()}/fd/{namespaces[number]}")
        ip(number, f"link set lo up; link set lan up; address add 192.0.2.{number}/24 dev lan; address add 2001:db8::{number}/64 dev lan nodad")
    with Sites(1, lambda number: ("--bind", "::", "--allow-open", "yes", "--mqtt-port", str(MQTT_PORT))) as sites:
        for name, address in ADDRESSES.items():
            sites.skein("connector", "add", name, "address", address)
        registers = sites.write("map.csv", "name,table,address,type\npower,input,3,u16\n")
        sites.skein("connector", "add", "meter", "modbus", f"tcp://127.0.0.1:{DISCARD_PORT}", "--map", registers, "--numbering", "wire")
        wait_held(OLD)
        ignore_host_that_is_no_site(sites)  # a router with proxy ARP
        ignore_host_that_is_no_site(sites, MQTT_PORT)  # the former broker
        ignore_host_that_is_no_site(sites, DISCARD_PORT, MQTT_PORT, sites.base)  # a router that intercepts every port
        leave_address_to_successor(sites)
        give_back_after_outage(sites)
        raise_alarm_when_both_hold(sites)
        give_way_after_booting_first(sites)
        rest_while_successor_runs(sites)


run(main)
