# all: cuts a node off
"""A backlog for a key of the wrong type holds up no other link after a cut."""
from harness import check, expect, run, wait_for
from mqtt import Brokers

COUNT = 100  # four times the quota of waiting messages


def publish_in_a_cut(is_known):
    """Returns how many messages were acknowledged, and how many are stored once the key has gone."""
    with Brokers(3, ("--space-memory-max", "1mb")) as site:
        site.wait_all_serve()
        site.create_space("edge", "crdt", "OPTION", "mqtt", "yes", "memory-max", "8mb")
        for name in "bad", "good":
            site.call(1, "MQTT", "LINK", f"edge:{name}/+", "SERIES", name, "LABELS", "id")
        if is_known:
            site.call(1, "SET", "bad{id=x}", "no series")
        expect(site.connect(1, "").publish("edge:good/before", 1), 0)
        wait_for("the link works", lambda: site.call(1, "EXISTS", "good{id=before}"), 60)
        for number in 2, 3:
            site.end(number)
        wait_for("the node is cut off", lambda: not site.figures(1)["attached"], 60)
        sensor = site.connect(1, "")
        codes = [sensor.publish("edge:bad/x", f"{value:<10000}") for value in range(COUNT)]
        expect(sensor.publish("edge:good/x", 1), 0)
        site.end(1)
        for number in 2, 3:
            site.start(number)
        wait_for("the others serve", lambda: site.figures(2)["attached"], 60)
        site.call(2, "SET", "bad{id=x}", "no series")
        site.start(1)
        wait_for("the reading is stored", lambda: site.call(2, "EXISTS", "good{id=x}"), 60)
        wait_for("the alert stands", lambda: b"link_failing" in site.call(2, "INFO", "skein"), 60)
        site.call(2, "DEL", "bad{id=x}")
        wait_for("nothing waits", lambda: b"mem_mqtt_queued:0" in site.call(2, "INFO", "memory"), 60)
        return codes.count(0), len(site.call(2, "TS.RANGE", "bad{id=x}", "-", "+"))


def main():
    acknowledged, stored = publish_in_a_cut(is_known=True)
    check(0 < stored == acknowledged < COUNT, (acknowledged, stored))
    acknowledged, stored = publish_in_a_cut(is_known=False)
    check(COUNT // 5 < stored < acknowledged == COUNT, (acknowledged, stored))


run(main)
