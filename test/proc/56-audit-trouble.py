"""An audit log that cannot be written is a trouble. When it can again, the node says there what was lost, without a further event."""
import glob
import os
import pathlib
import shutil

from harness import check, run, wait_for
from nodes import Nodes


def main():
    with Nodes(1) as nodes:
        def troubled():
            return b"audit_failing" in nodes.call(1, "INFO", "skein")
        nodes.call(1, "DBSIZE")
        nodes.end(1)
        folder = nodes.path(1, "audit")
        shutil.rmtree(folder, ignore_errors=True)
        pathlib.Path(folder).touch()  # a file is in the way
        nodes.start(1)
        nodes.call(1, "ACL", "SETUSER", "ann")
        wait_for("the trouble is reported", troubled)
        os.unlink(folder)
        wait_for("the trouble is over", lambda: not troubled())
        records = "".join(pathlib.Path(path).read_text() for path in glob.glob(f"{folder}/*.log"))
        check("event=lost" in records, f"the loss is not recorded: {records}")


run(main)
