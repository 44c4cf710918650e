# all: compares real clients on two brokers
"""Paho and MQTT.js get the same messages from three nodes as from Mosquitto, for random subscriptions and messages.

SKEIN_LONG=1 plays more sets, and adds Node-RED. `mqtt-differential.py N...` plays only these sets.

A set is a list of steps for a few clients, below a topic of its own. After each step its client publishes a mark, and all
that are connected read up to that. What may differ is in `allowed`, and in docs/programming/mqtt.md.
"""
import collections
import concurrent.futures
import contextlib
import itertools
import random
import sys
import zlib

from paho.mqtt.client import topic_matches_sub

import mosquitto
from harness import check, figure, LONG, run, SEED
from mqtt import Brokers
from mqtt_libraries import mqtt_js, node_red, Paho, PROPERTIES, Remote, take

SETS = 300 if LONG else 60
LIBRARIES = ("Paho", "MQTT.js", "Node-RED") if LONG else ("Paho", "MQTT.js")
TOPICS = ("", "/", "/a", "/a", "/a/b", "/a/b", "/a/b/c", "/a//c", "/b", "/b/b", "/$a", "/é x")
FILTERS = ("", "/#", "/#", "/+", "/a", "/a/#", "/a/+", "/a/b", "/+/b", "/+/+", "/+/#", "/a/+/c", "/b/#", "/é x")
Member = collections.namedtuple("Member", "name library version lasting")
Copy = collections.namedtuple("Copy", "topic payload input identifier properties qos retain")
# `subscriptions` are every client's, as the step leaves them.
Step = collections.namedtuple("Step", "member calls node subscriptions")


class Set:
    def __init__(self, number):
        self.number, self.root, self.mark, self.random = number, f"s{number}", f"marks/{number}", random.Random(f"{SEED} {number}")
        pick = self.random.choice
        self.members = [Member(f"s{number}c{i}", pick(LIBRARIES), pick((4, 5, 5)), pick((False, True))) for i in range(pick((2, 3)))]
        self.steps, self.connected, self.sent, self.senders = [], set(), 0, {}
        self.subscriptions = {member: {} for member in self.members}
        self.nodes = {member: pick((1, 2, 3)) for member in self.members}
        for member in self.members:
            self.add(member, self.connect(member) + self.subscribe(member))
        for _ in range(8):
            member = pick(self.members)
            act = pick((self.publish,) * 5 + (self.subscribe,) * 2 + (self.unsubscribe, self.leave, self.leave))
            self.add(member, (act if member in self.connected else self.connect)(member))
        for member in self.members:
            if member not in self.connected:
                self.add(member, self.connect(member))

    def add(self, member, calls):
        self.steps.append(Step(member, calls, self.nodes[member], {one: dict(its) for one, its in self.subscriptions.items()}))

    def connect(self, member):
        self.connected.add(member)
        clean = not member.lasting or (member.version == 5 and member.library != "Node-RED" and self.random.random() < 0.15)
        if member.library != "Node-RED":  # its flows have one address, and it subscribes again by itself
            self.nodes[member] = self.random.choice((1, 2, 3))
            if clean:
                self.subscriptions[member] = {}
        return [("connect", dict(name=member.name, version=member.version, clean=clean, lasting=member.lasting)),
                ("subscribe", dict(filter=self.mark, identifier=0, qos=2, nl=False, rap=False, rh=0))]

    def leave(self, member):
        self.connected.remove(member)
        return [("disconnect", {})]

    def subscribe(self, member):
        pick, is_5, calls = self.random.choice, member.version == 5, {}
        # Without identifiers, a second new input of Node-RED gets the first one's retained messages if it is quick enough.
        for _ in range(1 if self.sent and (member.library, member.version) == ("Node-RED", 4) else pick((1, 2, 3))):
            group = pick(("",) * 5 + (f"$share/{member.name}/",))
            text = group + self.root + pick(FILTERS)
            options = dict(filter=text, qos=pick((0, 1, 2)), identifier=is_5 * pick((0, 0, 1, 2, 200, 268435455)),
                           nl=is_5 and not group and pick((False, False, True)), rap=is_5 and pick((False, True)), rh=is_5 * pick((0, 0, 1, 2)))
            if old := self.subscriptions[member].get(text):  # Mosquitto 2.0.11 keeps these two, against MQTT-3.8.4-3
                options.update(nl=old["nl"], rap=old["rap"])
            calls[text] = self.subscriptions[member][text] = options
        return [("subscribe", options) for options in calls.values()]

    def unsubscribe(self, member):
        text = self.random.choice([*self.subscriptions[member], self.root + "/#"])
        self.subscriptions[member].pop(text, None)
        return [("unsubscribe", dict(filter=text))]

    def publish(self, member):
        pick, calls = self.random.choice, []
        topics = [pick(TOPICS) for _ in range(4)]
        # Node-RED awaits no acknowledgement, and in Mosquitto a later message overtakes one of QoS 2.
        for topic in dict.fromkeys(topics) if member.library == "Node-RED" else topics:
            self.sent += 1
            tail = pick((b"", b"", b"", b"x" * 200, b"y" * 20000, b"\0\xff"))
            payload = b"" if self.random.random() < 0.15 else b"%d " % self.sent + tail
            properties = dict(contentType="text/plain", responseTopic="reply/é", correlationData=[0, 255, self.sent], messageExpiryInterval=3600,
                              userProperties={"unit": "°C", "a": ""}, payloadFormatIndicator=b"\xff" not in payload)
            properties = {name: value for name, value in properties.items() if member.version == 5 and self.random.random() < 0.3}
            message = dict(topic=self.root + topic, payload=payload.hex(), qos=pick((0, 1, 2)), retain=pick((False, True)), properties=properties)
            key = message["topic"], brief(payload)
            if key not in self.senders:
                self.senders[key] = member
                calls.append(("publish", message))
        return calls


def brief(payload):
    return payload if len(payload) < 20 else payload[:4] + b"%x" % zlib.crc32(payload)


def copy_of(message):
    properties = {name: message.get(name) for name in PROPERTIES}
    identifier = properties.pop("subscriptionIdentifier")
    properties["messageExpiryInterval"] = properties["messageExpiryInterval"] and 3000 < properties["messageExpiryInterval"] <= 3600
    return Copy(message["topic"], brief(bytes.fromhex(message["payload"])), message.get("input", ""), str(identifier or ""),
                str({name: value for name, value in properties.items() if value is not None}), message["qos"], message["retain"])


def play(one, broker, port_of, programs):
    """For each step: the answers to its calls, and the copies that each client got."""
    clients = {member: Paho(member.name) if member.library == "Paho" else Remote(programs[member.library], broker + member.name)
               for member in one.members}
    connected, results = set(), []
    for number, step in enumerate(one.steps):
        client, mark, copies = clients[step.member], (b"%d" % number).hex(), {member: [] for member in one.members}
        answers = [getattr(client, what)(**arguments, **(dict(port=port_of(step.node)) if what == "connect" else {})) for what, arguments in step.calls]
        if step.calls == [("disconnect", {})]:
            connected.remove(step.member)
        else:
            connected.add(step.member)
            client.publish(topic=one.mark, payload=mark, qos=2, retain=False, properties={})
            for member in connected:
                while (message := take(clients[member].messages, f"{broker}'s mark {number} for {member}"))["topic"] != one.mark or message["payload"] != mark:
                    copies[member] += [copy_of(message)] * (message["topic"] != one.mark)
        results.append((answers, copies))
    for member in connected:
        clients[member].disconnect()
    return results


def allowed(step, member, is_own, subscriptions, ours, theirs):
    """Why these copies of one message may differ. `subscriptions` are those of the client that match it."""
    shared = sum(options["filter"].startswith("$share/") for options in subscriptions)
    extra = collections.Counter(theirs) - collections.Counter(ours)
    if step.member == member and step.calls[0][0] != "publish" and len(theirs) - len(ours) == extra.total() and all(copy.retain for copy in extra):
        inputs = len(subscriptions) if (member.library, member.version) == ("Node-RED", 4) else 1  # each takes every copy
        if extra.total() <= shared * inputs:
            return "Mosquitto sends retained messages to a shared subscription"
        if is_own and extra.total() <= shared + sum(options["nl"] for options in subscriptions):
            return "Mosquitto sends a client's own retained messages in spite of No Local"
    if len(subscriptions) < 2 or not ours or not theirs:
        return None
    if member.version == 4:
        best = max(ours, key=lambda copy: copy.qos)
        if {copy._replace(qos=0) for copy in ours} != {copy._replace(qos=0) for copy in theirs} or best.qos < theirs[0].qos:
            return None
        if len(ours) == len(theirs):
            return "Mosquitto takes the QoS of the first filter that matches"
        return "Mosquitto sends MQTT 3.1.1 no copy for a further group" if len(theirs) < len(ours) <= len(theirs) * (shared + 1) else None
    # Some of Mosquitto's copies without an identifier are one copy here.
    plain = [index for index, copy in enumerate(theirs) if not copy.identifier and not copy.input]
    for size in range(2, sum(not options["identifier"] and not options["filter"].startswith("$share/") for options in subscriptions) + 1):
        for chosen in itertools.combinations(plain, size):
            merged = theirs[chosen[0]]._replace(qos=max(theirs[i].qos for i in chosen), retain=any(theirs[i].retain for i in chosen))
            if sorted(ours) == sorted([merged, *(copy for i, copy in enumerate(theirs) if i not in chosen)]):
                return "Mosquitto repeats a message for filters without identifiers"
    return None


def by_message(copies):
    found = collections.defaultdict(list)
    for copy in copies:
        found[copy[:2]].append(copy)
    return found


def order_of(copies, among):
    """Only for one QoS and subscription, as the libraries hold a message of QoS 2 back until its release."""
    return sorted((copy for copy in copies if copy[:2] in among), key=lambda copy: (copy.qos, copy.identifier, copy.input, copy.retain))


def compare(one, skein, reference):
    counts, problems = collections.Counter(), []
    for number, (step, (answers, copies), (their_answers, their_copies)) in enumerate(zip(one.steps, skein, reference)):
        where = f"set {one.number}, step {number} of {step.member.name}"
        if answers != their_answers:
            problems.append(f"{where}: {step.calls} are answered {answers}, by Mosquitto {their_answers}")
        for member in one.members:
            ours, theirs = by_message(copies[member]), by_message(their_copies[member])
            single = {key for key in ours if len(ours[key]) == 1 and ours[key] == theirs[key]}
            is_ordered = step.calls[0][0] == "publish" and step.member.library != "Node-RED"
            if is_ordered and order_of(copies[member], single) != order_of(their_copies[member], single):
                problems.append(f"{where}: {member} gets them in another order\n  Skein {copies[member]}\n  Mosquitto {their_copies[member]}")
            for key in {**ours, **theirs}:
                matching = [options for text, options in step.subscriptions[member].items()
                            if topic_matches_sub(text.removeprefix(f"$share/{member.name}/"), key[0])]
                is_own = one.senders[key] == member
                verdict = "the same" if sorted(ours[key]) == sorted(theirs[key]) else allowed(step, member, is_own, matching, ours[key], theirs[key])
                counts[verdict or "wrong"] += 1
                counts[f"to {member.library} with MQTT {'5' if member.version == 5 else '3.1.1'}"] += 1
                if not verdict:
                    problems.append(f"{where} ({step.calls[0][0]}): {member}\n  has {matching}\n  Skein {ours[key]}\n  Mosquitto {theirs[key]}")
    return counts, problems


def main():
    mosquitto.need()
    sets = [Set(int(number)) for number in sys.argv[1:] or range(SETS)]
    with Brokers() as nodes, contextlib.ExitStack() as stack:
        port, config = nodes.base + 19, nodes.path("mosquitto.conf")
        with open(config, "w") as file:
            file.write(f"listener {port} 127.0.0.1\nallow_anonymous true\nset_tcp_nodelay true\n")
        stack.enter_context(mosquitto.running(config, port))
        brokers = {"Skein": nodes.mqtt_port, "Mosquitto": lambda _: port}
        programs = {"MQTT.js": stack.enter_context(mqtt_js())}
        if "Node-RED" in LIBRARIES:
            programs["Node-RED"] = stack.enter_context(node_red(nodes.folder, [
                (broker + member.name, port_of(one.nodes[member]), member.name, member.version, member.lasting,
                 {one.root + "/#", *(call["filter"] for step in one.steps if step.member == member for _, call in step.calls if "filter" in call)})
                for broker, port_of in brokers.items() for one in sets for member in one.members if member.library == "Node-RED"]))
        nodes.wait_all_serve()
        counts, problems = collections.Counter(), []
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            for more, found in pool.map(lambda one: compare(one, *(play(one, *broker, programs) for broker in brokers.items())), sets):
                counts.update(more)
                problems += found
    figure("sets", len(sets))
    for name, count in sorted(counts.items()):
        figure(f"messages, {name}:", count)
    check(not problems, f"{len(problems)} differences with SKEIN_SEED={SEED}:\n" + "\n".join(problems[:20]))


run(main)
