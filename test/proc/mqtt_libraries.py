"""Paho, MQTT.js and Node-RED behind one face. A call returns when the library has its answer, if the library tells."""
import json
import os
import queue
import socket
import subprocess
import threading

import paho.mqtt.client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from paho.mqtt.subscribeoptions import SubscribeOptions

from harness import check, Failure
from nodejs import node_folder

PROPERTIES = ("contentType", "responseTopic", "correlationData", "userProperties", "payloadFormatIndicator", "messageExpiryInterval",
              "subscriptionIdentifier")


def take(source, what):
    try:
        return source.get(timeout=60)
    except queue.Empty:
        raise Failure(f"still waiting for {what}") from None


def paho_name(name):
    return "UserProperty" if name == "userProperties" else name[0].upper() + name[1:]


class Paho:
    def __init__(self, key):
        self.key, self.messages, self.answers, self.client, self.is_5 = key, queue.SimpleQueue(), queue.SimpleQueue(), None, False

    def connect(self, port, name, version, clean, lasting):
        self.is_5, properties = version == 5, Properties(PacketTypes.CONNECT)
        properties.SessionExpiryInterval = 3600 * lasting
        self.client = client = paho.Client(name, protocol=version, clean_session=None if self.is_5 else clean)
        client.on_connect = lambda _, __, flags, *rest: self.answers.put(bool(flags["session present"]))
        client.on_subscribe = lambda _, __, number, codes, *rest: self.answers.put(getattr(codes[0], "value", codes[0]))
        client.on_unsubscribe = client.on_publish = lambda *_: self.answers.put(None)
        client.on_message = self.on_message
        client.connect("127.0.0.1", port, **(dict(clean_start=clean, properties=properties) if self.is_5 else {}))
        client.socket().setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client.loop_start()
        return take(self.answers, f"{self.key}'s CONNACK")

    def on_message(self, _, __, message):
        found = {name: getattr(getattr(message, "properties", None), paho_name(name), None) for name in PROPERTIES}
        self.messages.put(dict(found, topic=message.topic, payload=message.payload.hex(), qos=message.qos, retain=bool(message.retain)))

    def subscribe(self, filter, identifier, qos, nl, rap, rh):
        properties = Properties(PacketTypes.SUBSCRIBE)
        if identifier:
            properties.SubscriptionIdentifier = identifier
        self.client.subscribe(filter, **(dict(options=SubscribeOptions(qos, nl, rap, rh), properties=properties) if self.is_5 else dict(qos=qos)))
        return take(self.answers, f"{self.key}'s SUBACK")

    def unsubscribe(self, filter):
        self.client.unsubscribe(filter)
        take(self.answers, f"{self.key}'s UNSUBACK")

    def publish(self, topic, payload, qos, retain, properties):
        packed = Properties(PacketTypes.PUBLISH)
        for name, value in properties.items():
            value = list(value.items()) if name == "userProperties" else bytes(value) if name == "correlationData" else value
            setattr(packed, paho_name(name), value)
        self.client.publish(topic, bytes.fromhex(payload), qos, retain, packed if self.is_5 else None)
        take(self.answers, f"the acknowledgement of {self.key}'s message")

    def disconnect(self):
        self.client.disconnect()
        self.client.loop_stop()


class Remote:
    """A client in a Program."""

    def __init__(self, program, key):
        self.program, self.key, self.messages, self.answers = program, key, queue.SimpleQueue(), queue.SimpleQueue()
        program.clients[key] = self

    def __getattr__(self, what):
        def call(**arguments):
            with self.program.lock:
                print(json.dumps(dict(arguments, key=self.key, what=what)), file=self.program.process.stdin, flush=True)
            answer = take(self.answers, f"{self.key}'s {what}")
            check("error" not in answer, f"{self.key}'s {what}: {answer}")
            return answer["result"]
        return call


class Program:
    """Node.js with a script of test/proc/FOLDER."""

    def __init__(self, folder, script, *words):
        self.clients, self.lock = {}, threading.Lock()
        self.process = subprocess.Popen(["node", script, *words], cwd=node_folder(folder), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        check("ready" in self.process.stdout.readline(), f"{folder}/{script} does not start")
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for event in map(json.loads, self.process.stdout):
            client = self.clients[event["key"]]
            if "message" in event:
                client.messages.put(event["message"])
            else:
                client.answers.put(event)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()


def mqtt_js():
    return Program("browser", "remote.mjs")


def node_red(folder, clients):
    """`clients` has the key, port, name, version, lasting and filters of each."""
    flows = [dict(id="tab", type="tab"), dict(id="sink", z="tab", type="debug", active=False)]
    for key, port, name, version, lasting, filters in clients:
        flows += [dict(id=key, type="mqtt-broker", broker="127.0.0.1", port=port, clientid=name, protocolVersion=str(version), keepalive=60,
                       autoConnect=False, cleansession=not lasting, sessionExpiry="3600" if lasting else ""),
                  dict(id=f"{key}-out", z="tab", type="mqtt out", broker=key, topic="", qos="", retain="", wires=[])]
        flows += [dict(id=f"{key}-{text}", z="tab", type="mqtt in", name=text, broker=key, inputs=1, datatype="buffer", wires=[["sink"]])
                  for text in filters]
    with open(os.path.join(folder, "flows.json"), "w") as file:
        json.dump(flows, file)
    return Program("node-red", "remote.cjs", folder)
