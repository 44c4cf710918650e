# all: three minutes of measurements
# alone: runs benchmarks
# needs: release bench-history bench-peers bench-mqtt bench-storm
"""script/bench: each part runs, in its shortest form, and says what it promises. The figures themselves are for a quiet machine."""
import json
import os
import shutil
import subprocess
import sys
import tempfile

from harness import BUILD, check, ROOT, run

PAGE = os.path.join(ROOT, "docs", "reference", "performance.md")


def part(folder, *words):
    """(the section it printed, everything it measured)."""
    raw = os.path.join(folder, "raw.json")
    done = subprocess.run([sys.executable, os.path.join(ROOT, "script", "bench"), *words, "--dry", "--json", raw, "--dir", folder],
                          capture_output=True, text=True, timeout=240, env={**os.environ, "SKEIN_BUILD": os.path.basename(BUILD)})
    check(done.returncode == 0, f"script/bench {words}: {done.returncode}: {done.stdout[-2000:]}{done.stderr[-4000:]}")
    with open(raw) as file:
        return done.stdout, json.load(file)


def page():
    with open(PAGE, "rb") as file:
        return file.read()


def main():
    before = page()
    with tempfile.TemporaryDirectory(prefix="skein-test.", dir="/var/tmp") as folder:
        text, raw = part(folder, "costs", "--rounds", "1", "--keys", "500", "--commands", "16", "--against", BUILD)
        check(all(cost > 0 for cost in raw["there"][0].values()) and "| export, crdt |" in text, text)
        text, raw = part(folder, "failover", "--kills", "1", "--freezes", "1", "--starts", "1")
        check(len(raw["killed_ms"]) == 1 and len(raw["frozen_ms"]) == len(raw["replaced_ms"]) == 1, raw)
        check("leader killed (-9), 1 times" in text, text)
        text, raw = part(folder, "failover", "--stall", "--seconds", "3")
        check(raw["stalling"]["stalls"] >= 2 and "leader changes" in text, raw)

        text, raw = part(folder, "flash", "--seconds", "1", "--idle-seconds", "1", "--keys", "1000", "--settings", "--snapshot-entries 5000")
        # A write of its own takes a page, and a fresh segment one of zeros; more would mean that writes were made which are not counted.
        # Zeros come 32 pages at a time, which weighs more the fewer writes a busy machine makes.
        check(raw["alone"]["bytes"] < (3 + 32 / raw["alone"]["writes"]) * 4096, raw)
        check(raw["alone"]["bytes"] > 2048 > raw["whole"]["bytes"] > 256 and raw["whole"]["snapshots"] >= 3, raw)

        text, raw = part(folder, "series", "--rounds", "1", "--samples", "20000", "--series", "80", "--messages", "1000")
        check(raw["runs"]["Skein, three nodes"][0]["samples"] == 20000 and "MQTT messages a second" in text, raw)

        text, raw = part(folder, "slow", "--rounds", "1", "--seconds", "1")
        check(raw["rounds"][0]["1"]["ms"] >= 5 and raw["rounds"][0]["64"]["syncs"] > 0 and "| 64 |" in text, raw)

        text, raw = part(folder, "memory", "--keys", "20000", "--idle", "500", "--rounds", "1", "--seconds", "1",
                         "--devices", "2", "--rest", "0", "--series", "2000")
        check(raw["site"]["mib"] > raw["rest_mib"][0] and raw["start"]["saved_s"] > 0, raw)
        check(raw["full_mib"][0] > raw["rest_mib"][0] > 1 and raw["idle_alone_mib"][1] > raw["idle_alone_mib"][0], raw)
        check(raw["site"]["connectors_mib"] > 1, raw)

        text, raw = part(folder, "sizes", "--series", "2000", "--days", "4")
        check(raw["series"] > 100 and all(0 < sample < bucket for sample, bucket in raw["decimals"].values()), raw)

        text, raw = part(folder, "spaces", "--cold", "--only", "crdt,pbft", "--rounds", "1", "--seconds", "1")
        check(raw["rounds"]["crdt"][0]["down"]["per_second"] > 0 and raw["rounds"]["pbft"][0]["four"]["per_second"] > 0, raw)
        text, raw = part(folder, "spaces", "--idle", "--cold", "--spaces", "3", "--seconds", "1")
        check("idle spaces" in text and set(raw) >= {"raft", "crdt", "causal", "paxos", "primary", "pbft"}, raw)
        text, raw = part(folder, "spaces", "--round-trip", "10", "--only", "raft,paxos", "--seconds", "1")
        check(min(raw["raft"]["write_ms"]) >= 10 and len(raw["paxos"]["read_ms"]) == 3, raw)

        text, raw = part(folder, "mqtt", "--only", "stored2,devices", "--rounds", "1", "--seconds", "1", "--warm-up", "0", "--idle", "500")
        check(all(one[0]["messages"] > 0 for one in raw["rounds"]["stored2"].values()) and "| QoS 2, stored sessions | 3 |" in text, raw)
        check(all(one[0]["deliveries_per_second"] > 1.9 * one[0]["per_second"] > 0 for one in raw["rounds"]["devices"].values()), raw)

        if shutil.which("influxd"):
            text, raw = part(folder, "journey", "--nodes", "1", "--rounds", "1", "--seconds", "1", "--devices", "20")
            check([runs[0]["all"] > 0 for runs in raw["runs"].values()] == [True, True] and "| memory of all processes |" in text, raw)

        text, raw = part(folder, "wear", "--only", "ordinary-disks,stored1", "--rounds", "1", "--watch", "1", "--days", "1")
        check(raw["rounds"]["ordinary-disks"][0] > 0 and "not measured: it needs --flashmq" in text, text)

        text, raw = part(folder, "storm", "--rounds", "1", "--devices", "100")
        check([one[0]["admitted"] for one in raw["rounds"].values()] == [100, 100] and "| Skein | 100 |" in text, raw)

        text, raw = part(folder, "against", BUILD, "--jobs", "w64", "--rounds", "2", "--turns", "1", "--warm-up", "1")
        check(all(one[build]["w64"][0]["cpu_us"] > 0 for one in raw["rounds"] for build in ("here", "there")), raw)
        check("| SET, 64 × 1 |" in text, text)

        text, raw = part(folder, "compare", "--only", "redis", "--rounds", "1", "--seconds", "1")
        rounds = raw["rounds"]
        peer = "Valkey" if shutil.which("valkey-server") else "Redis"
        for system in ("Skein", peer):
            check(all(rounds[system][0][job]["per_second"] > 0 for job in ("w1", "w64", "w256", "p16", "r64")), rounds)
            check(rounds[system][0]["kill_ms"] > 0 and rounds[system][0]["stop_ms"] > 0, rounds)
        check(f"| {peer} |" in text and "WAIT 1" in text, text)
        text, raw = part(folder, "compare", "--types", "--rounds", "1", "--seconds", "1")
        rates = [one["per_second"] for rounds in raw["rounds"].values() for one in rounds[0].values()]
        check(len(rates) == 14 and min(rates) > 0 and "| MULTI of five" in text, raw)
        check(not [name for name in os.listdir(folder) if name.startswith("skein-bench.")], "directories were left behind")
    check(page() == before, "--dry changed docs/reference/performance.md")


run(main)
