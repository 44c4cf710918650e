"""An announced device with a period, in a cluster: whichever node hears it, it is lost only when it falls silent."""
import json
import time

from bought import say
from harness import expect, run, wait_for
from mqtt import Brokers
from nodes import fields


def main():
    with Brokers(3) as site:
        site.wait_all_serve()
        site.call(1, "DEVICE", "ADOPT", "homeassistant", "READINGS")
        gateways = {node: site.connect(node, f"gateway{node}") for node in (1, 2, 3)}
        for node, gateway in gateways.items():
            topics = [{"topic": f"g{node}/state"}, {"topic": f"g{node}/leak/availability"}]
            say(gateway, f"homeassistant/sensor/leak{node}/config",
                json.dumps({"unique_id": f"leak{node}", "state_topic": f"g{node}/leak", "availability": topics}))
            for topic in topics:
                say(gateway, topic["topic"], "online")
            site.call(1, "DEVICE", "SET", f"leak{node}", "EVERY", 2)

        def states():
            return [fields(site.call(1, "DEVICE", "GET", f"leak{node}")) for node in gateways]

        def report():
            for node, gateway in gateways.items():
                say(gateway, f"g{node}/leak", "0")

        began = [(one["presence"], one["since"]) for one in states()]
        for _ in range(14):  # longer than 2.5 periods
            report()
            time.sleep(0.5)
        expect([(one["presence"], one["since"]) for one in states()], began)
        wait_for("all are lost", lambda: all(one["presence"] == b"lost" for one in states()))
        report()
        wait_for("all are back", lambda: all(one["presence"] == b"online" for one in states()))


run(main)
