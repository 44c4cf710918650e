"""script/bench address: how long the site's virtual IP address is away when its machine dies, and what stalls of that machine do to it.
The machines are network namespaces.
"""
import argparse
import contextlib
import os
import random
import signal
import time
from typing import Any

from connectors import family
from harness import check, wait_for
from measure import common_flags, Directory, finish, machine, machine_text, median, say, table
from wired import WiredSite, enter_network, ip

ADDRESS = "198.51.100.5"
STALLS_S = (0.8, 1.5, 2.1, 2.5, 5)
LOOK_S = 0.01
ROWS = (("follower", "loses its power"), ("leader", "loses its power, and was the leader too"))


def holders(site: WiredSite) -> list[int]:
    """Those who have the address at two looks, so that a move between two machines' looks counts for neither."""
    def has(number: int) -> bool:
        with open(f"/proc/{site.namespaces[number].pid}/net/fib_trie", encoding="ascii") as routes:
            return f" {ADDRESS}\n" in routes.read()
    return [number for number in [number for number in site.namespaces if has(number)] if has(number)]


def signal_machine(site: WiredSite, number: int, how: signal.Signals) -> None:
    for pid in site.processes[number].pid, *family(site.runners[number].pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, how)


def settle(site: WiredSite) -> int:
    """Returns the holder. The standbys start anew, since one that has lately challenged a holder in vain is more patient."""
    holder = site.wait_state("lan", "is held", lambda state: state["state"] == "holding")["node"]
    for number in set(site.processes) - {holder}:
        site.kill_runner(number)
        site.start_runner(number)
    site.wait_state("lan", "is on all machines", lambda state: len(state["machines"]) == 3 and not any(one["words"] for one in state["machines"]))
    time.sleep(random.uniform(2, 2.5))
    return int(wait_for("a machine has the address", lambda: holders(site), 60)[0])


def lead(site: WiredSite, number: int) -> None:
    def leads() -> bool:
        leader = site.leader()
        if leader != number:
            site.call(leader, "NODE", "TRANSFER", number)
        return bool(leader == number)
    wait_for(f"node {number} leads", leads, 60, 0.5)
    time.sleep(random.uniform(1, 1.5))


def power_cut(site: WiredSite, leads: bool) -> float:
    """No connection is closed, so the others find out only by its silence."""
    holder = settle(site)
    lead(site, holder if leads else holder % 3 + 1)
    began = time.monotonic()
    signal_machine(site, holder, signal.SIGSTOP)
    ip(f"link set lan{holder} down")
    wait_for("another machine has the address", lambda: set(holders(site)) - {holder}, 60, LOOK_S)
    took = 1000 * (time.monotonic() - began)
    site.kill(holder)
    ip(f"link set lan{holder} up")
    site.boot(holder)
    site.wait_voters()
    return took


def stall(site: WiredSite, seconds: float) -> dict[str, bool]:
    holder, seen = settle(site), []
    for how, lasts in (signal.SIGSTOP, seconds), (signal.SIGCONT, 3):
        end = time.monotonic() + lasts
        signal_machine(site, holder, how)
        while time.monotonic() < end:
            seen.append(holders(site))
            time.sleep(LOOK_S)
    check(all(len(found) < 2 for found in seen), "two machines had the address")
    return {"away": [] in seen, "moved": wait_for("a machine has the address", lambda: holders(site), 60) != [holder]}


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="script/bench address", description=__doc__)
    parser.add_argument("--kills", type=int, default=5, help="of each kind")
    parser.add_argument("--stalls", type=int, default=4, help="of each length")
    common_flags(parser)
    arguments = parser.parse_args(words)
    enter_network()
    raw: dict[str, Any] = {}
    with Directory(arguments.dir) as directory:
        raw["machine"] = machine(directory)
        os.mkdir(folder := os.path.join(directory, "site"))
        with WiredSite(folder) as site:
            site.skein("connector", "add", "lan", "address", ADDRESS)
            for row, _ in ROWS:
                raw[row] = [power_cut(site, row == "leader") for _ in range(arguments.kills)]
                say(f"{row}: done")
            raw["stalls"] = {seconds: [stall(site, seconds) for _ in range(arguments.stalls)] for seconds in STALLS_S}
    deaths = [[label, len(raw[row]), f"{median(raw[row]):,.0f}", f"{max(raw[row]):,.0f}"] for row, label in ROWS if raw[row]]
    stalls = [[f"{seconds} s", len(runs), sum(run["away"] for run in runs), sum(run["moved"] for run in runs)] for seconds, runs in raw["stalls"].items()]
    text = (f"{machine_text(raw['machine'])}. Three machines, as network namespaces. Until another machine has the address.\n\n"
            + table(["its machine", "times", "median ms", "worst ms"], deaths) + "\n\n"
            + table(["its machine stalls for", "times", "the address went away", "it moved"], stalls))
    return finish(arguments, "address", text, raw)
