# all: a measurement
# alone: a measurement
"""What TLS costs three nodes: idle memory, and writes a second at 64 connections. Only the memory decides the test."""
import json
import statistics

from harness import LONG, Resp, check, figure, memory_kib, run
from secure import Site, metric, skein


def measure(tls):
    with Site(3, tls) as site:
        site.start_all()
        idle = max(memory_kib(process.pid) for process in site.processes.values())
        with Resp(site.port(1)) as client:
            leader = int(metric(client, 'skein_space_leader{space="default"'))
        said = skein("bench", "-p", site.port(leader), "-c", 64, "-s", 3 if LONG else 1, "--json", *(["--cacert", site.authorities] if tls else []))
        return idle / 1024, json.JSONDecoder().raw_decode(said)[0]["writes"]["per_second"]


def main():
    rounds = [(*measure(False), *measure(True)) for _ in range(3 if LONG else 1)]
    print(rounds)
    plain_idle, plain_rate, tls_idle, tls_rate = map(statistics.median, zip(*rounds))
    figure("idle", f"{plain_idle:.1f} MiB without TLS, {tls_idle:.1f} MiB with")
    figure("writes/s", f"{plain_rate:.0f} without TLS, {tls_rate:.0f} with: {100 - 100 * tls_rate / plain_rate:.0f} % fewer")
    check(tls_idle - plain_idle <= 10, "TLS takes more than 10 MiB")


run(main)
