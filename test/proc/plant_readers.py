"""Every way to ask a node about the plant (plant.py).

A reader takes a question and windows that follow each other and are equally long. It returns an Answer, or None if it has no words for
that question.
"""
import collections
import csv
import datetime
import subprocess

import prometheus
from harness import LONG, SKEIN, RespError
from plant import HOUR, ZONE, ZONE_RULE

# `values` are by the start of their window, and `notes` is a text. With an `error`, there is neither.
Answer = collections.namedtuple("Answer", "values notes error", defaults=({}, "", ""))
FUNCTIONS = {"increase": "increase", "mean": "avg_over_time", "integral": "integrate", "sum": "sum_over_time", "max": "max_over_time"}


def key(name):
    return f"{name}{{device={name}}}"


def expression(question, windows):
    start, end = windows[0]
    return question.name if question.ask == "value" else f"{FUNCTIONS[question.ask]}({question.name}[{(end - start) // HOUR}h])"


def run_skein(site, number, *words):
    return subprocess.run([SKEIN, "series", *map(str, words), "--addr", site.address(number)], capture_output=True, text=True, timeout=120)


def rows_of(done):
    """The last two columns of a CSV file, but for that of notes, by the time."""
    rows = [[cell for title, cell in row.items() if title != "note"] for row in csv.DictReader(done.stdout.splitlines())]
    return {round(datetime.datetime.fromisoformat(row[-2]).timestamp() * 1000): float(row[-1]) for row in rows if row[-1]}


def promql_by_http(site, number, question, windows):
    width = windows[0][1] - windows[0][0]
    status, answer = prometheus.ask(site.http_port(number), "query_range", {
        "query": expression(question, windows), "start": windows[0][1] / 1000, "end": windows[-1][1] / 1000, "step": width / 1000})
    if status != 200:
        return Answer(error=f"{status} {answer}")
    values = {end - width: value for _, points in prometheus.series_of(answer["data"]) for end, value in points.items()}
    return Answer(values, " ".join(answer.get("warnings", [])))


def promql_by_shell(site, number, question, windows):
    width = windows[0][1] - windows[0][0]
    done = run_skein(site, number, "query", expression(question, windows), "--from", windows[0][1], "--to", windows[-1][1],
                     "--step", f"{width // HOUR}h", "--csv")
    if done.returncode:
        return Answer(error=done.stderr)
    return Answer({end - width: value for end, value in rows_of(done).items()}, done.stderr)


def ts_range(site, number, question, windows):
    if question.ask == "value":
        return None
    bucket = [HOUR] if windows[0][1] - windows[0][0] == HOUR else ["day", "ZONE", ZONE_RULE]
    with site.client(number, 60) as client:
        reply, = client.pipeline([("TS.RANGE", key(question.name), windows[0][0], windows[-1][1] - 1, "AGGREGATION", question.ask, *bucket, "NOTES")])
    if isinstance(reply, RespError):
        return Answer(error=str(reply))
    return Answer({start: float(value) for start, value in reply[0]}, str(reply[1] or ""))


def export(site, number, question, windows):
    unit = "hour" if windows[0][1] - windows[0][0] == HOUR else "day"
    if question.ask == "value" or (unit == "hour" and not LONG):
        return None
    done = run_skein(site, number, "export", key(question.name), "--by", unit, "--aggregate", question.ask, "--tz", ZONE,
                     "--from", windows[0][0], "--to", windows[-1][1] - 1)
    return Answer(error=done.stderr) if done.returncode else Answer(rows_of(done), done.stderr)


READERS = [promql_by_http, promql_by_shell, ts_range, export]
