"""Runs common requests on three instrumented nodes, so that the compiler learns which code is hot (script/build package).

Code that is never run here is optimised for size.
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "test", "proc"))
from harness import SKEIN, Playground

MIXES = ("-c 64 -P 16", "-c 256", "-c 1", "-c 16 -P 16 -d 16 --ratio 1:4")
WORKLOADS = ("hset", "queue", "zadd", "xadd", "eval", "multi", "publish --subscribers 20")


def bench(port, options):
    # Errors are ignored: a timeout on a busy machine, or a missing LuaJIT, only makes the profile poorer.
    subprocess.run([SKEIN, "bench", "-p", str(port), "-s", "1", "--warm-up", "0", "--keys", "20000", *options.split()],
                   stdout=subprocess.DEVNULL)


for protocol in (None, "crdt", "causal"):
    with Playground(interval=0, settings=["--seccomp", "off", "--request-timeout", "20s"]) as ground:
        ground.wait_all_serve()
        leader = ground.leader()
        if protocol:
            with ground.client(leader, 30) as client:
                client.call("SPACE", "CREATE", "train", "PREFIX", "key:", "PROTOCOL", protocol)
        else:
            for workload in WORKLOADS:
                bench(ground.port(leader), "-c 16 -P 4 --workload " + workload)
            bench(ground.port(leader % 3 + 1), "-P 4 --ratio 1:1")
        for mix in MIXES:
            bench(ground.port(leader), mix)
        for action in ("stop", "start"):
            ground.act(action, leader)
        ground.wait_all_serve()
