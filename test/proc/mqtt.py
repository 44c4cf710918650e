"""An MQTT client that shows every packet, and nodes with an MQTT port."""
import collections
import socket
import struct

from harness import check, expect, wait_for
from nodes import Nodes

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK, UNSUBSCRIBE, UNSUBACK, PINGREQ, PINGRESP, DISCONNECT = range(1, 15)
NO_LOCAL, KEEP_RETAIN, IF_NEW, NEVER = 4, 8, 16, 32
PROPERTIES = {"expiry": (0x02, "!I"), "identifier": (0x0B, None), "session": (0x11, "!I"), "delay": (0x18, "!I"), "window": (0x21, "!H"),
              "alias": (0x23, "!H"), "aliases": (0x22, "!H"), "size": (0x27, "!I")}
Message = collections.namedtuple("Message", "topic payload qos retain dup id expiry identifiers alias")


class Closed(Exception):
    pass


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def take_varint(data, at):
    number = shift = 0
    while True:
        number, shift, at = number | (data[at] & 127) << shift, shift + 7, at + 1
        if data[at - 1] < 128:
            return number, at


def sized(text):
    data = text.encode() if isinstance(text, str) else text
    return struct.pack("!H", len(data)) + data


def packet(kind, body=b"", flags=0):
    return bytes([kind << 4 | flags]) + varint(len(body)) + body


class Client:
    """`will` is topic, payload, QoS, retain and properties; `over` is a socket that is open. Other keywords, here and below, are PROPERTIES."""

    def __init__(self, port, name, clean=True, version=5, will=None, keep_alive=0, login=(), bridge=False, over=None, **properties):
        self.version, self.input, self.last_id = version, b"", 0
        try:
            self.socket = over or socket.create_connection(("127.0.0.1", port), 60)
        except OSError as error:
            raise Closed from error
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        flags, rest = clean << 1 | (0xC0 if login else 0), sized(name)
        if will:
            flags |= 4 | will[2] << 3 | will[3] << 5
            rest += self.properties(will[4]) + sized(will[0]) + sized(will[1])
        head = sized("MQIsdp" if version == 3 else "MQTT") + struct.pack("!BBH", version | bridge << 7, flags, keep_alive)
        self.send(packet(CONNECT, head + self.properties(properties) + rest + b"".join(map(sized, login))))
        self.connack = self.wait(CONNACK)
        self.present, self.code = self.connack[:2]

    def properties(self, values):
        data = b"".join(bytes([PROPERTIES[name][0]]) + (struct.pack(PROPERTIES[name][1], value) if PROPERTIES[name][1] else varint(value))
                        for name, value in values.items())
        return varint(len(data)) + data if self.version == 5 else b""

    def send(self, data):
        try:
            self.socket.sendall(data)
        except OSError as error:
            raise Closed from error

    def read(self):
        """Kind, flags and body."""
        while True:
            try:
                size, at = take_varint(self.input[:5], 1)
                if len(self.input) >= at + size:
                    first, body, self.input = self.input[0], self.input[at:at + size], self.input[at + size:]
                    return first >> 4, first & 15, body
            except IndexError:
                pass
            try:
                more = self.socket.recv(1 << 14)
            except ConnectionError as error:
                raise Closed from error
            if not more:
                raise Closed
            self.input += more

    def wait(self, kind):
        found, _, body = self.read()
        check(found == kind, f"packet {found} {body[:60]} in place of {kind}")
        return body

    def ack(self, kind, number):
        self.send(packet(kind, struct.pack("!H", number), 2 if kind == PUBREL else 0))

    def new_id(self):
        self.last_id = self.last_id % 65535 + 1
        return self.last_id

    def publication(self, topic, payload, qos=0, retain=False, number=0, **properties):
        number = struct.pack("!H", number or self.new_id()) if qos else b""
        return packet(PUBLISH, sized(topic) + number + self.properties(properties) + str(payload).encode(), qos << 1 | retain)

    def publish(self, topic, payload, qos=1, retain=False, **properties):
        """Returns the reason code."""
        self.send(self.publication(topic, payload, qos, retain, **properties))
        answer = self.wait(PUBACK if qos == 1 else PUBREC) if qos else b""
        if qos == 2:
            self.ack(PUBREL, self.last_id)
            self.wait(PUBCOMP)
        return answer[2] if len(answer) > 2 else 0

    def subscribe(self, text, options=1, **properties):
        self.send(packet(SUBSCRIBE, struct.pack("!H", self.new_id()) + self.properties(properties) + sized(text) + bytes([options]), 2))
        return self.wait(SUBACK)[-1]

    def unsubscribe(self, text):
        self.send(packet(UNSUBSCRIBE, struct.pack("!H", self.new_id()) + self.properties({}) + sized(text), 2))
        return self.wait(UNSUBACK)[-1]

    def parse(self, flags, body):
        at, qos = 2 + struct.unpack_from("!H", body)[0], flags >> 1 & 3
        topic, number, expiry, identifiers = body[2:at].decode(), struct.unpack_from("!H", body, at)[0] if qos else 0, None, []
        size, at = take_varint(body, at + 2 * bool(qos)) if self.version == 5 else (0, at + 2 * bool(qos))
        end, alias = at + size, None
        while at < end:
            if body[at] == 0x02:
                expiry, at = struct.unpack_from("!I", body, at + 1)[0], at + 5
            elif body[at] == 0x23:
                alias, at = struct.unpack_from("!H", body, at + 1)[0], at + 3
            else:
                expect(body[at], 0x0B)
                identifier, at = take_varint(body, at + 1)
                identifiers.append(identifier)
        return Message(topic, body[end:].decode(), qos, bool(flags & 1), bool(flags & 8), number, expiry, sorted(identifiers), alias)

    def receive(self, ack=True):
        kind, flags, body = self.read()
        check(kind == PUBLISH, f"packet {kind} {body[:60]} in place of a message")
        message = self.parse(flags, body)
        if ack and message.qos:
            self.ack(PUBACK if message.qos == 1 else PUBREC, message.id)
        if ack and message.qos == 2:
            self.wait(PUBREL)
            self.ack(PUBCOMP, message.id)
        return message

    def payloads(self, count):
        return [self.receive().payload for _ in range(count)]

    def quiet(self):
        self.send(packet(PINGREQ))
        self.wait(PINGRESP)

    def reason(self):
        """Of the DISCONNECT that comes next."""
        return self.wait(DISCONNECT)[0]

    def goodbye(self):
        self.send(packet(DISCONNECT))
        expect(self.socket.recv(1), b"")
        self.drop()

    def drop(self):
        self.socket.close()


class Brokers(Nodes):
    def mqtt_port(self, number):
        return self.base + 5 + number

    def start(self, number, *more, **others):
        super().start(number, "--mqtt-port", self.mqtt_port(number), *more, **others)

    def figures(self, number):
        lines = self.call(number, "INFO", "mqtt").decode().split("\r\n")
        return {line.split(":")[0][len("mqtt_"):]: int(line.split(":")[1]) for line in lines if ":" in line}

    def wait_all_serve(self):
        for number in self.processes:
            wait_for(f"node {number} serves MQTT", lambda: (found := self.figures(number))["attached"] and found["nodes"] == len(self.processes), 60)

    def connect(self, number, name, **options):
        client = Client(self.mqtt_port(number), name, **options)
        expect(client.code, 0)
        return client
