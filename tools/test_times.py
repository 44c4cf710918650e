"""Where the time of script/test goes. Each test's duration is remembered, so that the next run starts the longest first."""
import contextlib
import json
import os
import time
from typing import NamedTuple

REMEMBERED = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "skein-test-times.json")
LONGEST_SHOWN = 20


class Span(NamedTuple):
    stage: str
    name: str
    began: float
    seconds: float
    cpu_seconds: float  # This leaves out processes that their parent did not wait for.


def idle_seconds() -> float:
    """Summed over all cores, since the machine started."""
    with open("/proc/uptime") as file:
        return float(file.read().split()[1])


def remembered() -> dict[str, float]:
    try:
        with open(REMEMBERED) as file:
            return dict(json.load(file))
    except (OSError, ValueError):
        return {}


class Times:
    def __init__(self) -> None:
        self.began, self.idle = time.monotonic(), idle_seconds()
        self.spans: list[Span] = []

    def add(self, stage: str, name: str, began: float, cpu_seconds: float) -> None:
        self.spans.append(Span(stage, name, began - self.began, time.monotonic() - began, cpu_seconds))

    def remember(self) -> None:
        seconds = remembered() | {span.name: round(span.seconds, 1) for span in self.spans}
        with contextlib.suppress(OSError), open(REMEMBERED, "w") as file:  # A home that cannot be written only costs time.
            json.dump(seconds, file)

    def report(self) -> str:
        stages: dict[str, list[Span]] = {}
        for span in sorted(self.spans, key=lambda span: span.began):
            stages.setdefault(span.stage, []).append(span)
        lines = [f"{'seconds by stage':36}{'from':>7}{'to':>7}{'summed':>8}{'CPU':>7}"]
        for stage, spans in stages.items():
            lines.append(row(f"{stage} ({len(spans)})" if spans[1:] else stage, spans))
        lines.append(row("all", self.spans) + f", and {idle_seconds() - self.idle:.0f} of idle cores")
        lines.append("the longest tests")
        tests = sorted((span for span in self.spans if span.name != span.stage), key=lambda span: -span.seconds)
        return "\n".join(lines + [row(span.name, [span]) for span in tests[:LONGEST_SHOWN]])


def row(title: str, spans: list[Span]) -> str:
    began, ended = min(span.began for span in spans), max(span.began + span.seconds for span in spans)
    return f"  {title:34}{began:7.0f}{ended:7.0f}{sum(span.seconds for span in spans):8.0f}{sum(span.cpu_seconds for span in spans):7.0f}"
