"""An edit of devices in the shell warns of each rule that loses a sensor by it, and succeeds as it would without that."""
from harness import check, expect, run, wait_for
from mqtt import Brokers
from nodes import fields, skein


def main():
    with Brokers(1) as site:
        site.wait_all_serve()

        def device(*words):
            return skein("device", *words, "--addr", site.address(1))

        for name in "casing", "tank":
            site.call(1, "DEVICE", "ADD", name, "PLACE", "cellar")
            site.call(1, "TS.ADD", name, "*", 50, "LABELS", "__name__", "t", "device", name)
        site.call(1, "RULE", "CREATE", "plain", "WHEN", 't{place="cellar"} > 80')
        site.call(1, "RULE", "CREATE", "query", "WHEN", 'max(t{place=~"cellar.*"}) > 80')
        wait_for("the rules have found their series", lambda: len(site.call(1, "RULE", "LIST", "", "DEVICE", "casing")) == 2)

        expect(device("set", "casing", "name", "Casing"), "")
        said = device("set", "Casing", "place", "cellar/boiler")
        check("1 sensor out of the rule plain" in said and "query" not in said, said)
        said = device("all", "place", "cellar", "set", "place", "attic")
        check("1 sensor out of the rule plain" in said and "2 sensors out of the rule query" in said, said)
        device("set", "tank", "place", "cellar")
        wait_for("both have the tank again", lambda: len(site.call(1, "RULE", "LIST", "", "DEVICE", "tank")) == 2)
        expect(device("set", "tank", "place", "attic", "--json"), "")

        site.call(1, "ACL", "SETUSER", "default", "alltopics", "-rule")
        expect(device("all", "id", "*", "set", "place", "cellar"), "2 of 2 devices changed\n")
        expect(device("set", "tank", "place", "attic"), "")
        expect(fields(site.call(1, "DEVICE", "GET", "tank"))["place"], b"attic")


run(main)
