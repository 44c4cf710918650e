"""tools/proof/record-VERSION.tsv: the counters of this release's long runs, one line per subject."""
import os
import subprocess

from tools.common import ROOT, locked, markdown_table, read_rows, write_rows

VERSION = subprocess.check_output([os.path.join(ROOT, "script", "version")], text=True).strip()
RECORD = os.path.join(ROOT, "tools", "proof", f"record-{VERSION}.tsv")
COLUMNS = ("part", "subject", "runs", "failed", "seconds", "total", "last", "failure")


def words_of(text):
    return dict(pair.split("=", 1) for pair in text.split())


def text_of(words):
    return " ".join(f"{name}={value}" for name, value in words.items())


def load():
    rows = {}
    for fields in read_rows(RECORD)[1:]:
        row = dict(zip(COLUMNS, fields))
        for name in ("runs", "failed", "seconds"):
            row[name] = int(row[name])
        row["total"] = {name: int(value) for name, value in words_of(row["total"]).items()}
        row["last"] = words_of(row["last"])
        rows[row["part"], row["subject"]] = row
    return rows


def save(rows):
    flat = [{**row, "total": text_of(row["total"]), "last": text_of(row["last"])} for _, row in sorted(rows.items())]
    write_rows(RECORD, "\t".join(COLUMNS), ([row.get(name, "") for name in COLUMNS] for row in flat))


class Outcome:
    """What one portion did. `total` is added to the record; `last` replaces the previous values and says where to resume."""

    def __init__(self, subject, total=None, last=None, failure="", ran=True):
        self.subject, self.total, self.last, self.failure, self.ran = subject, total or {}, last or {}, failure, ran


def add(part, outcome, seconds):
    with locked(RECORD):
        rows = load()
        row = rows.setdefault((part, outcome.subject), {"part": part, "subject": outcome.subject, "runs": 0, "failed": 0, "seconds": 0,
                                                        "total": {}, "last": {}, "failure": ""})
        row["runs"] += 1
        row["seconds"] += round(seconds)
        for name, value in outcome.total.items():
            row["total"][name] = row["total"].get(name, 0) + int(value)
        row["last"].update({name: str(value).replace(" ", "_") for name, value in outcome.last.items()})
        if outcome.failure:
            row["failed"] += 1
            row["failure"] = " ".join(outcome.failure.split())[:200]
        save(rows)


def shown(value):
    return f"{int(value):,}" if str(value).isdigit() and len(str(value)) > 4 else str(value).replace("_", " ")


def table(rows):
    if not rows:
        return f"No long run of {VERSION} is recorded.\n"
    cells = []
    for key in sorted(rows):
        row = rows[key]
        total = ", ".join(f"{name.replace('_', ' ')} {shown(value)}" for name, value in row["total"].items())
        last = ", ".join(f"{name.replace('_', ' ')} {shown(value)}" for name, value in row["last"].items())
        failed = f"**{row['failed']}**" if row["failed"] else "0"
        cells.append((*key, row["runs"], failed, f"{row['seconds'] / 3600:.2f}", total, last))
    lines = markdown_table(("part", "subject", "runs", "failed", "hours", "all runs", "last run"), cells)
    failures = [row for row in rows.values() if row["failure"]]
    if failures:
        lines += [""] + [f"- {row['part']} {row['subject']}, the newest failure: {row['failure']}" for row in failures]
    return "\n".join(lines) + "\n"
