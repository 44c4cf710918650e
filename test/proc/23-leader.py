"""skein leader, batteries as Linux shows them, and a partition in skein status."""
import json
import pathlib
import subprocess
import tempfile

from harness import check, expect, Playground, run, SKEIN, wait_for


def skein(ground, number, *words):
    return subprocess.run([SKEIN, *map(str, words), "-p", str(ground.port(number))], capture_output=True, text=True, timeout=60)


def leaders(ground):
    return {space["leader"] for space in json.loads(skein(ground, 1, "leader", "--json").stdout)["spaces"]}


def supply(folder, name, **files):
    path = pathlib.Path(folder, name)
    path.mkdir(exist_ok=True)
    for file, value in files.items():
        (path / file).write_text(f"{value}\n")


def reads_batteries(client, folder):
    def profile():
        client.call("NODE", "PROFILE", "AUTO")
        return b" ".join(client.call("NODE", "PROFILE")[:6]).decode()

    supply(folder, "AC", type="Mains", online=0)
    supply(folder, "mouse", type="Battery", scope="Device", capacity=3)
    supply(folder, "broken", type="Battery", capacity="?", energy_now=5, energy_full=0)
    expect(profile(), "battery none charging no drain 0.000")
    supply(folder, "BAT0", type="Battery", status="Discharging", charge_now=1500000, charge_full=2000000, current_now=-200000)
    expect(profile(), "battery 0.750 charging no drain 0.100")
    supply(folder, "BAT0", status="Charging")
    supply(folder, "BAT1", type="Battery", status="Full", capacity=103)
    expect(profile(), "battery 0.875 charging yes drain 0.000")


def main():
    with tempfile.TemporaryDirectory() as folder, Playground(interval=0, settings=["--power-supply", folder]) as ground:
        ground.wait_all_serve()
        for to in (3, 2):
            wait_for(f"node {to} leads", lambda: skein(ground, 1, "leader", "move", to).returncode == 0 and leaders(ground) == {to}, 60)
        print(skein(ground, 1, "leader").stdout)
        check("not the number of a member" in skein(ground, 1, "leader", "move", 7).stderr, "node 7 was not refused")
        expect(skein(ground, 1, "leader", "move").returncode, 64)
        with ground.client(2, 60) as client:
            reads_batteries(client, folder)
            client.call("NODE", "PROFILE", "BATTERY", "0.2")
        wait_for("node 2 hands over", lambda: leaders(ground) <= {1, 3}, 60)
        ground.act("stop", 3)
        wait_for("node 3 is missed", lambda: "node 2 has not heard node 3" in skein(ground, 1, "status").stdout, 60, 0.1)
        ground.act("stop", 2)
        wait_for("node 1 is alone", lambda: "the side of node 1 has no quorum" in skein(ground, 1, "status").stdout, 60, 0.1)
        print(skein(ground, 1, "status").stdout)


run(main)
