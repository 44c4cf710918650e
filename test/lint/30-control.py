"""A planted bug counts as found only if the test that fails, or does not end, passes without it."""
import os
import sys
import tempfile
from pathlib import Path
from unittest.mock import Mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
from tools.mutants.run import run_tests

BEGIN = "#!/bin/sh\necho '[ RUN      ] rule'\n"
PASSES, FAILS, KILLED = "echo '[       OK ] rule'", "echo '[  FAILED  ] rule'; exit 1", "kill -KILL $$"  # as by the limit on CPU time


def is_found(unchanged, mutated):
    with tempfile.TemporaryDirectory(prefix="skein-test.") as folder:
        for name, text in ("unchanged", unchanged), ("mutated", mutated):
            Path(folder, name).write_text(BEGIN + text)
            Path(folder, name).chmod(0o755)
        base = Mock(tree=folder, build=folder, program=lambda test: "unchanged")
        overlay = Mock(base=base, link=lambda program: os.path.join(folder, "mutated"))
        return run_tests(overlay, "unit/any")[0] == {"rule"}


assert is_found(PASSES, FAILS) and is_found(PASSES, KILLED)
assert not is_found(PASSES, PASSES) and not is_found(FAILS, FAILS) and not is_found(KILLED, KILLED)
