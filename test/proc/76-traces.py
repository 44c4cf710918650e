"""Traces arrive at a collector that checks them against OTLP's schema."""
import http.server
import json
import re
import secrets
import threading

from harness import check, expect, figure, Playground, RespError, run, wait_for
from web import http_port, metrics

PARENT = "00f067aa0ba902b7"

# The part of ExportTraceServiceRequest that Skein uses. Texts are patterns; a field with ? is optional.
ATTRIBUTES = [{"key": ".+", "value": {"stringValue": ".*"}}]
SPAN = {"traceId": "[0-9a-f]{32}", "spanId": "[0-9a-f]{16}", "parentSpanId?": "[0-9a-f]{16}", "traceState?": ".+", "name": ".+",
        "kind": range(1, 6), "startTimeUnixNano": r"\d{19}", "endTimeUnixNano": r"\d{19}", "attributes": ATTRIBUTES,
        "status?": {"code": range(3), "message": ".*"}}
EXPORT = {"resourceSpans": [{"resource": {"attributes": ATTRIBUTES}, "scopeSpans": [{"scope": {"name": ".+"}, "spans": [SPAN]}]}]}


def conforms(value, schema):
    if isinstance(schema, dict):
        fields = {name.rstrip("?"): inner for name, inner in schema.items() if not name.endswith("?") or name[:-1] in value}
        return value.keys() == fields.keys() and all(conforms(value[name], fields[name]) for name in fields)
    if isinstance(schema, list):
        return isinstance(value, list) and all(conforms(item, schema[0]) for item in value)
    return value in schema if isinstance(schema, range) else isinstance(value, str) and re.fullmatch(schema, value)


def attributes(owner):
    expect(len({pair["key"] for pair in owner["attributes"]}), len(owner["attributes"]))
    return {pair["key"]: pair["value"]["stringValue"] for pair in owner["attributes"]}


class Collector(http.server.BaseHTTPRequestHandler):
    spans, malformed, answers = [], [], []  # answers: status and body for the next posts

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path != "/v1/traces" or self.headers["Content-Type"] != "application/json" or not conforms(body, EXPORT):
            self.malformed.append(body)
        for batch in body["resourceSpans"]:
            node = int(attributes(batch["resource"])["service.instance.id"])
            self.spans.extend({**span, "node": node} for span in batch["scopeSpans"][0]["spans"])
        status, text = self.answers.pop(0) if self.answers else (200, b"{}")
        self.send_response_only(status)
        self.send_header("Retry-After", "1")
        self.end_headers()
        self.wfile.write(text)


def traced(client, *commands, flags="01", options=()):
    trace = secrets.token_hex(16)
    expect(client.pipeline([("CLIENT", "TRACE", f"00-{trace}-{PARENT}-{flags}", *options), *commands])[0], "OK")
    return trace


def spans_of(trace, *names):
    def found():
        spans = {span["name"]: span for span in Collector.spans if span["traceId"] == trace}
        return spans.keys() == set(names) and [spans[name] for name in names]
    return wait_for(f"the spans {names}", found)


def through_a_follower(trace, follower, leader):
    spans = request, forward, order, fsync, apply = spans_of(trace, "request", "forward", "order", "fsync", "apply")
    expect([span["node"] for span in spans], [follower, follower, leader, leader, leader])
    expect([span["parentSpanId"] for span in spans], [PARENT] + [span["spanId"] for span in (request, forward, order, forward)])
    # The follower commits by itself, so it may answer before the leader applies.
    for started, ended in (spans, [apply]), (spans[:4], [forward, request]):
        times = [int(span["startTimeUnixNano"]) for span in started] + [int(span["endTimeUnixNano"]) for span in ended]
        expect(times, sorted(times))
    for span in spans:
        expect((attributes(span)["baggage.site"], attributes(span)["baggage.who"], span["traceState"]), ("north", '"x\\', "a=1"))
    expect((attributes(request)["db.operation.name"], attributes(order)["db.namespace"]), ("set", "default"))
    figure("spans of a write, in µs:", ", ".join(
        f"{span['name']} {(int(span['startTimeUnixNano']) - times[0]) // 1000}..{(int(span['endTimeUnixNano']) - times[0]) // 1000}"
        for span in spans))


def bad_contexts(client):
    good = f"00-{'a' * 32}-{PARENT}-01"
    for words in ([""], [good[:-1]], [good + "-x"], [good.upper()], ["ff" + good[2:]], [good.replace("a" * 32, "0" * 32)],
                  [good.replace(PARENT, "0" * 16)], [good, "BAGGAGE"], [good, "x", "y"], [good, "BAGGAGE", "a" * 8193]):
        check(isinstance(client.pipeline([("CLIENT", "TRACE", *words)])[0], RespError), words)


def busy_collector(ground, number):
    def dropped():
        return sum(metrics(http_port(ground, node))["skein_spans_dropped_total"] for node in ground.numbers)

    def post(*answers):
        Collector.answers.extend(answers)
        with ground.client(number, 30) as client:
            trace = traced(client, ("STRLEN", "meters:b"))
        wait_for("the answers are given", lambda: not Collector.answers)
        return trace

    trace = post((503, b""), (429, b""), (200, b"{}"))
    expect((sum(span["traceId"] == trace for span in Collector.spans), dropped()), (3, 0))
    post((200, b'{"partialSuccess": {"rejectedSpans": "1", "errorMessage": "too old"}}'))
    wait_for("a rejected span is counted", lambda: dropped() == 1, every_s=0.1)
    post((400, b""))
    wait_for("a refused span is counted", lambda: dropped() > 1, every_s=0.1)


def main():
    collector = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector)
    threading.Thread(target=collector.serve_forever, daemon=True).start()
    settings = ["--trace-endpoint", f"http://127.0.0.1:{collector.server_port}", "--trace-one-in", 10, "--request-timeout", "20s"]
    with Playground(settings=settings) as ground:
        ground.create_space("meters", "crdt", 2)
        leader = ground.leader()
        follower = leader % 3 + 1
        with ground.client(follower, 30) as client, ground.client(leader, 30) as direct:
            bad_contexts(client)
            for _ in range(130):  # contexts that are never used must not take up the room
                with ground.client(follower, 30) as brief:
                    traced(brief)
            unsampled = traced(client, ("SET", "secret", "a"), flags="00")
            write = traced(client, ("SET", "secret", "a"), options=("BAGGAGE", 'site=north;p, who = "x\\,site=south', "STATE", "a=1"))
            transaction = traced(direct, ("MULTI",), ("SET", "secret", "b"), ("EXEC",))
            merging = traced(client, ("INCR", "meters:a"))
            for _ in range(1000):
                client.call("STRLEN", "meters:b")
            failed = traced(client, ("HGET", "secret", "a"))

            through_a_follower(write, follower, leader)
            expect(attributes(spans_of(transaction, "request", "order", "fsync", "apply")[0])["db.operation.name"], "exec")
            spans_of(merging, "request", "order", "fsync", "apply")
            expect(spans_of(failed, "request")[0]["status"], {"code": 2, "message": "WRONGTYPE"})
            sampled = sum(attributes(span).get("db.operation.name") == "strlen" for span in Collector.spans)
            check(40 < sampled < 170, f"{sampled} of 1000 were sampled")
            check(unsampled not in str(Collector.spans) and "secret" not in str(Collector.spans), "too much was exported")
            expect(Collector.malformed, [])
            expect(metrics(http_port(ground, follower))["skein_spans_dropped_total"], 0)
        busy_collector(ground, follower)


run(main)
