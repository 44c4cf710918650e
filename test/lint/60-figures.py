"""`script/bench tables` renews every table of the manual, and the README's figures are those of the tables."""
import importlib
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "test/proc")]
tables = importlib.import_module("tables")
page, readme = ((ROOT / name).read_text(encoding="utf-8") for name in ("docs/reference/performance.md", "README.md"))

odd = set(re.findall(r"<!-- (\S+): written by", page)) ^ set(tables.SECTIONS)
assert not odd, f"these are only in performance.md, or only in bench/tables.py: {odd}"
assert tables.figures(page) in readme, f"the README's figures should be:\n{tables.figures(page)}"
