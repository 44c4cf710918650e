"""A head office totals a meter as its branch does. Zeros that last are a restart only if the owner has declared that."""
import time

from harness import expect, run
from nodes import Nodes, skein

HOUR = 3600 * 1000
START = int(time.time()) * 1000 - 20 * HOUR
READINGS = [10, 20, 30, 40, 50, 60] + [0] * 8 + [70, 80]


def total(site: Nodes, name: str) -> float:
    (_, ((_, value),)), = site.call(1, "TS.QUERY", f"sum(increase({name}[15h]))", "AT", START + 15 * HOUR)
    return float(value)


def main() -> None:
    with Nodes(1) as shop, Nodes(1) as office:
        for site in shop, office:
            site.call(1, "SPACE", "ALTER", "default", "OPTION", "promql", "sensors")
        for name in "daily", "lifelong":
            shop.call(1, "TS.CREATE", name, "TYPE", "counter", "LABELS", "__name__", name)
            shop.pipeline(1, [("TS.ADD", name, START + hour * HOUR, value) for hour, value in enumerate(READINGS)])
        skein("series", "set", "daily", "--falls", "restart", "-p", shop.port(1))
        shop.call(1, "UPLINK", "CREATE", "up", "SERIES")
        skein("uplink", "run", "up", "--drain", "--site", "west", "--to", f"redis://{office.address(1)}", "-p", shop.port(1))
        for site in shop, office:
            expect((total(site, "daily"), total(site, "lifelong")), (130, 70))


run(main)
