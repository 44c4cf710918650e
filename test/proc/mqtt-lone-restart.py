# all: cuts a node off and restarts it
"""A node that restarts without a majority gives no device a retained start against a cut-out, and serves the other retained messages."""
import os

from harness import check, expect, Playground, RespError, run, wait_for
from mqtt import Client, Closed


def main():
    with Playground(cuts=True) as ground:
        ports = [0] + [int(word.split(":")[1]) for word in ground.wait_line(r"^mqtt ")[1].split()[1:]]

        def call(number, *words):
            def answered():
                with ground.client(number, 60) as client:
                    reply, = client.pipeline([words])
                check(not str(reply).startswith("ERR"), f"{words}: {reply}")
                return not isinstance(reply, RespError) and [reply]
            return wait_for(words, answered, 60, 0.1)[0]

        def attached():
            return b"mqtt_attached:1" in call(3, "INFO", "mqtt")

        def connect(name):
            def accepted():
                try:
                    client = Client(ports[3], name)
                except Closed:
                    return None
                return not client.code and client
            return wait_for(f"node 3 takes {name}", accepted, 60, 0.1)

        def retained():
            """They come in the order of their topics, so the note is last."""
            client, found = connect("heater"), []
            client.subscribe("edge/#")
            while "note" not in found:
                found.append(client.receive().payload)
            client.goodbye()
            return found

        def is_kept():
            path = os.path.join(ground.directory, "node-3", "logins")
            if not os.path.exists(path):
                return False
            with open(path, "rb") as file:
                return b"edge/heater" in file.read()

        call(1, "SPACE", "CREATE", "edge", "PREFIX", "edge/", "PROTOCOL", "crdt", "OPTION", "mqtt", "yes")
        call(1, "DEVICE", "ADD", "heater")
        call(1, *"DEVICE ENTITY heater switch TYPE state COMMAND edge/heater SEND on ON SEND off OFF".split())
        call(1, *"DEVICE ENTITY heater frost TYPE state COMMAND edge/frost SEND on WARM SEND off COLD".split())
        call(1, "TS.CREATE", "casing", "LABELS", "__name__", "casing")
        call(1, "RULE", "CREATE", "hot", "WHEN", "casing > 50", "SEVERITY", "critical", "DESIRE", "heater", '{"switch":"off"}', "{}", "SWITCHONLY")
        wait_for("node 3 has kept the switch", is_kept, 60)
        wait_for("node 3 attaches", attached, 60)
        panel = connect("panel")
        panel.publish("edge/heater", "ON", retain=True)
        panel.publish("edge/frost", "WARM", retain=True)
        panel.publish("edge/note", "note", retain=True)
        expect(retained(), ["WARM", "ON", "note"])

        call(1, "TS.ADD", "casing", "*", 95)
        wait_for("the cut-out stands", lambda: "OFF" in retained(), 60)

        ground.act("cut", 3)
        for is_deleted in True, False:
            ground.act("kill", 3)
            ground.act("start", 3)
            expect(retained(), ["WARM", "note"])
            check(not attached(), "node 3 is not cut off")
            if is_deleted:
                os.unlink(os.path.join(ground.directory, "node-3", "logins"))
                wait_for("a deleted file is put back", is_kept, 60)
        ground.act("heal")
        wait_for("node 3 attaches again", attached, 60)
        expect(retained(), ["WARM", "OFF", "note"])


run(main)
