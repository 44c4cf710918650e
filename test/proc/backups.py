"""What the tests of scheduled backups share."""
import pathlib
import re

from harness import wait_for


def add_as_of_0_4(site, name, *flags):
    """Defines a connector on node 1 as that release did: with the passphrase itself, so that it writes single files."""
    flags = dict(zip(flags[::2], flags[1::2]))
    paths = [flags[flag] for flag in ("--passphrase-file", "--credentials") if flag in flags]
    paths += re.findall(r"(?m)^(?:key|known-hosts|cacert)=(.*)", pathlib.Path(paths[-1]).read_text())
    definition = {"kind": "backup", "node": 1, "claim": f"connector:{name}", "secret:password": "its-password", **flags,
                  **{f"secret:file:{path}": pathlib.Path(path).read_bytes() for path in paths}}
    site.call(1, "ACL", "SETUSER", f"connector:{name}", "on", ">its-password", "+backup", "+space|list")
    site.call(1, "CONNECTOR", "SET", name, *(word for pair in definition.items() for word in pair))


def saved(site, name, number, machine=1):
    """Waits for that incremental backup. Returns its size, and the bytes that were sent and fetched for it."""
    pattern = rf"saved {name}-\w+(?:-e\d+)?-{number:06}-\w+.backup: (\d+) bytes.*; sent (\d+), fetched (\d+)"
    return tuple(map(int, wait_for(f"backup {number} of {name}", lambda: re.search(pattern, site.runner_log(machine)), 300, 0.1).groups()))
