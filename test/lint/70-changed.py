"""script/test --changed finds tests for every source, and its table names nothing that is gone."""
import glob
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
from tools import changed_tests, run_tests

NAMES = [test.name for test in run_tests.discover("debug")]


def chosen(*paths):
    return set(changed_tests.choose(paths, NAMES))


for folder, words in changed_tests.BY_FOLDER.items():
    assert os.path.exists(folder), f"test/by-folder: {folder} is gone"
    for word in words:
        assert any(word in name for name in NAMES), f"test/by-folder: no test is called {word}"
for path in glob.glob("src/**/*.c", recursive=True):
    assert changed_tests.words_of(path), f"test/by-folder has no row for {path}"

modbus = chosen("src/connectors/modbus/line.c")
assert {"unit/modbus_bus", "proc/modbus-bus"} <= modbus and not {"proc/connectors-address", "unit/wal"} & modbus, modbus
assert chosen("test/unit/wal.c") == {"unit/wal"}
assert "unit/wal_crash" in chosen("test/unit/wal_model.h") and "proc/76-upgrade" in chosen("test/proc/upgrade.py")
assert not chosen("LICENSE")
