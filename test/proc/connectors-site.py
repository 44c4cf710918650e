# all: waits for takeovers
"""A site as skein-setup makes it, on machines that are network namespaces: TLS, an administrator, and one command each for a virtual IP
address, a bridge and an uplink. A machine dies and is replaced by an empty one, and nothing is lost or typed. Then a cable is pulled,
silent clients learn of a move, three addresses spread, the address follows a port, and a gateway starts alone.
SKEIN_LONG=1: before that, each machine dies in turn."""
import contextlib
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time

from connectors import ADMIN, family
from harness import LONG, SKEIN, SKEIND, Resp, can_bind, check, expect, figure, run, wait_for
from mqtt import Client
from wired import FAR, Remote, WiredSite, enter_network, ip

VIRTUAL, FLOATING, SIX = "198.51.100.5", "198.51.100.6", "2001:db8::5"
NET_ADMIN_AND_RAW = 3 << 12


class Site(WiredSite):
    def wait_standing_by(self):
        for name in "lan", "hall", "cloud":
            self.wait_state(name, "is on all machines", lambda state: state["node"] and not any(one["words"] for one in state["machines"])
                            and len(state["machines"]) == 3)


class Traffic:
    """Devices write to the virtual address, which they know from the certificate."""

    def __init__(self, site):
        self.site, self.count, self.heard = site, 0, set()
        self.listener = wait_for("its broker serves", lambda: (client := Client(1883, "listener")).code == 0 and client, 60)
        self.listener.subscribe("hall/#")
        self.far = Resp(6379, 60)

    def send(self):
        self.count += 1
        self.site.call(VIRTUAL, "XADD", "events", "*", "number", self.count)
        self.site.call(VIRTUAL, "MQTT", "PUBLISH", "sensors/door", self.count, "QOS", 1)

    def arrives(self):
        wanted = set(range(1, self.count + 1))
        wait_for("the uplink delivers", lambda: {int(entry[1][1]) for entry in self.far.call("XRANGE", "events", "-", "+")} == wanted, 90, 0.05)
        while self.heard != wanted:
            self.heard |= set(map(int, self.listener.payloads(1)))


def keeps_capabilities_apart(site):
    kept = {}
    for pid in family(site.runners[1].pid)[1:]:
        with open(f"/proc/{pid}/status") as status, open(f"/proc/{pid}/cmdline") as words:
            permitted = next(int(line.split()[1], 16) for line in status if line.startswith("CapPrm"))
            kept[words.read().split("\0")[3]] = permitted & NET_ADMIN_AND_RAW
    expect(kept, {"lan": NET_ADMIN_AND_RAW, "hall": 0, "cloud": 0})


def dies(site, traffic, number):
    held = [name for name, state in site.states().items() if state["node"] == number]
    traffic.send()
    site.kill(number)
    began = time.monotonic()
    traffic.send()
    traffic.arrives()
    figure(f"all_go_on_s (machine {number} had {' '.join(held) or 'none'})", round(time.monotonic() - began, 1))


def is_replaced(site, traffic, number):
    for folder in number, f"{number}.state":
        shutil.rmtree(site.path(folder))
    site.boot(number, *site.skein("member", "replace", number).split("skeind")[1].splitlines()[0].split())
    site.wait_voters()
    site.wait_standing_by()
    for name in "hall", "cloud":
        site.skein("connector", "test", name, "--node", number)


def follows_the_cable(site, traffic, newest):
    """To the new machine, whose certificate must name the address too. `skein float` gives its own up as well."""
    pulled = [number for number in site.processes if number != newest]
    floater = subprocess.Popen([*site.inside(pulled[0]), SKEIN, "float", FLOATING], env={**os.environ, **ADMIN})
    try:
        wait_for("skein float has its address", lambda: site.holders(FLOATING), 60, 0.2)
        ip(";".join(f"link set lan{number} down" for number in pulled))
        wait_for("the addresses leave", lambda: site.holders(VIRTUAL) == [newest] and not site.holders(FLOATING), 60, 0.2)
        traffic.send()
        traffic.arrives()
        wait_for("the list says why", lambda: "lan has no carrier" in site.skein("connector", "list"), 60, 0.2)
        site.wait_state("lan", "is listed on the new machine", lambda state: state["node"] == newest and state["state"] == "holding")
        check("port 8883 answers" in site.skein("connector", "test", "lan"), "the test does not try the port")
        ip(";".join(f"link set lan{number} up" for number in pulled))
        wait_for("skein float has it again", lambda: site.holders(FLOATING), 60, 0.2)
    finally:
        floater.terminate()
    expect(floater.wait(60), 0)


def ends_former_connections(site, name, address):
    """The client sends nothing, so only the address's new machine can tell it. The port is one for IPv4 and IPv6 together."""
    holder, = wait_for("a machine has it", lambda: site.holders(address), 60, 0.2)
    wait_for("both standbys listen", lambda: site.call(holder, "PUBSUB", "NUMSUB", f"float:{address}")[1] == 2, 60, 0.1)
    serve = "import socket; port = socket.create_server(('::', 9), family=socket.AF_INET6, dualstack_ipv6=True); print(flush=True); input()"
    with subprocess.Popen([*site.inside(holder), sys.executable, "-c", serve], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        server.stdout.readline()
        with Remote(f"192.0.2.{holder % 3 + 1}", site.authorities) as standby, socket.create_connection((address, 9), 60) as client:
            standby.call("SUBSCRIBE", f"float:{address}")
            told = client.getsockname()[1].to_bytes(2, "big") + socket.inet_pton(client.family, client.getsockname()[0])
            wait_for("the standbys know the connection", lambda: told in standby.read()[2], 60, 0)
            ip(f"link set lan{holder} down")
            try:
                check(False, f"it has read {client.recv(1)}")
            except ConnectionResetError:
                ip(f"link set lan{holder} up")
        server.communicate(b"\n")
    site.wait_state(name, "is on all machines", lambda state: state["node"] and not any(one["words"] for one in state["machines"]))


def spreads_addresses(site):
    """Two more begin on whichever machine is quickest, and the machine that returns gets one back."""
    addresses = [VIRTUAL, "198.51.100.7", "198.51.100.8"]

    def is_even():
        return sorted(number for address in addresses for number in site.holders(address)) == [1, 2, 3]
    ip("link set lan3 down")
    for name, address in zip(("lan2", "lan3"), addresses[1:]):
        site.skein("connector", "add", name, "address", address)
    wait_for("two machines have all", lambda: all(site.holders(address) in ([1], [2]) for address in addresses), 60, 0.2)
    ip("link set lan3 up")
    wait_for("each machine has one", is_even, 120, 0.3)
    for name in "lan2", "lan3":
        site.skein("connector", "remove", name)


def follows_the_ports(site):
    """A machine that lacks a port has the address only while no other can."""
    def is_at(*numbers):
        wait_for(f"one of {numbers} has the address", lambda: site.holders(VIRTUAL) in [[number] for number in numbers], 90, 0.2)
    holder, = wait_for("a machine has it", lambda: site.holders(VIRTUAL), 60, 0.2)
    fuller = holder % 3 + 1
    site.kill(fuller)
    site.boot(fuller, "--mqtt-listeners", "mqtt://:1884")
    is_at(fuller)
    ip(f"link set lan{fuller} down")
    is_at(*{1, 2, 3} - {fuller})
    ip(f"link set lan{fuller} up")
    is_at(fuller)
    site.kill(fuller)
    is_at(*{1, 2, 3} - {fuller})
    site.boot(fuller)
    site.wait_voters()
    site.wait_standing_by()


def works_alone(site, far):
    site.skein("connector", "add", "own", "uplink", "--gateway", 1, "--series", "all", "--to", f"redis://{FAR}")
    kept = site.path("1.state", "definitions")
    site.call(1, "TS.ADD", "gw1/temperature", 1000, 20)
    wait_for("the first sample", lambda: far.call("EXISTS", "gw1/temperature"), 90, 0.1)
    site.skein("connector", "test", "own")  # so the runner is past saving the definitions
    check(os.path.exists(kept), "the definitions are not kept")
    for number in 2, 3, 1:
        site.kill(number)
    site.boot(1)
    site.call(1, "TS.ADD", "gw1/temperature", 2000, 21)
    wait_for("a sample without a majority", lambda: far.call("TS.GET", "gw1/temperature")[0] == 2000, 90, 0.1)
    site.wait_state("own", "is listed", lambda state: state["node"] == 1)
    wait_for("nobody has the address", lambda: not site.holders(VIRTUAL), 60, 0.2)


def main():
    enter_network()
    with contextlib.ExitStack() as ends:
        site = ends.enter_context(Site(tempfile.mkdtemp(prefix="skein-test.")))
        far = subprocess.Popen([SKEIND, "--dir", site.path("far"), "--port", "6379", "--bind", "0.0.0.0", "--allow-open", "yes", "--mqtt-port", "1883"],
                               stderr=subprocess.DEVNULL)
        ends.callback(far.wait)
        ends.callback(far.kill)
        wait_for("the far side listens", lambda: not can_bind(1883), 60, 0.1)
        traffic = Traffic(site)

        check("node 2 has" in site.skein("connector", "add", "lan", "address", "192.0.2.2", code=1), "it would take a node's address")
        bridge = site.write("bridge.conf", f'connection hall\naddress {FAR}:1883\ntopic sensors/# out 1 "" hall/\n')
        site.skein("connector", "add", "lan", "address", VIRTUAL)
        site.skein("connector", "add", "hall", "bridge", bridge, at=2)
        site.skein("connector", "add", "cloud", "uplink", "--stream", "events", "--to", f"redis://{FAR}", at=3)
        os.remove(bridge)
        site.wait_state("hall", "is connected", lambda state: state["state"] == "connected")
        site.wait_standing_by()
        keeps_capabilities_apart(site)

        for number in (1, 2, 3) if LONG else ():
            dies(site, traffic, number)
            site.boot(number)
            site.wait_voters()
            site.wait_standing_by()
        number = site.states()["hall"]["node"]
        dies(site, traffic, number)
        is_replaced(site, traffic, number)
        follows_the_cable(site, traffic, number)
        ends_former_connections(site, "lan", VIRTUAL)
        site.skein("connector", "add", "six", "address", SIX)
        ends_former_connections(site, "six", SIX)
        site.skein("connector", "remove", "six")
        spreads_addresses(site)
        follows_the_ports(site)
        works_alone(site, traffic.far)


run(main)
