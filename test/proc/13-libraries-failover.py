# all: needs libraries of three languages (docs/programming/from-redis.md)
"""Job queues, a lock and a broadcast adapter at work while leaders are killed: every job is done, and done once.

Each program submits jobs 0, 1, 2, ... until the key `stop` exists, and then sets `submitted:NAME` to their number. Its
workers append each job's number to the list `done:NAME`.

The programs talk to a node that stays up; while that node leads, it is cut off instead of killed. A client that loses
its connection cannot know what became of its last command, and what a library does then is not tested here.
"""
import contextlib

from harness import Playground, cannot_run, check, figure, run, wait_for
from libraries import MISSING, Scenario

KILLS = 3
PROGRAMS = {name: ("failover.cjs", name) for name in ("bullmq", "bee-queue", "redlock", "socket.io")}
PROGRAMS.update(celery=("scenarios.py", "celery-failover"), sidekiq=("scenarios.rb", "sidekiq-failover"))


def wait_each(running, what, condition):
    """Programs whose library turns out to be missing leave `running`."""
    for name, scenario in list(running.items()):
        wait_for(f"{name} {what}", lambda: scenario.process.poll() is not None or condition(name), 90, 0.1)
        if scenario.process.poll() == MISSING:
            del running[name]
        elif scenario.process.poll() is not None:
            check(False, f"{name} ended: {scenario.output()}")


def wait_progress(running, control):
    before = {name: control.call("LLEN", f"done:{name}") for name in running}
    wait_each(running, "does more jobs", lambda name: control.call("LLEN", f"done:{name}") >= before[name] + 10)


def main():
    with Playground(cuts=True, settings=["--request-timeout", "60s"]) as ground, contextlib.ExitStack() as stack:
        home = ground.leader() % 3 + 1
        control = stack.enter_context(ground.client(home, 90))
        running = {name: stack.enter_context(Scenario(*program, [ground.port(home)])) for name, program in PROGRAMS.items()}
        wait_progress(running, control)
        for _ in range(KILLS):
            while (leader := ground.leader()) == home:
                ground.act("cut", home)
                wait_for("the others elect a leader", lambda: ground.serves(home % 3 + 1), 60)
                ground.act("heal")
                wait_progress(running, control)
            ground.act("kill", leader)
            wait_progress(running, control)
            ground.act("start", leader)
            ground.wait_all_serve(60)
        control.call("SET", "stop", 1)
        wait_each(running, "stops submitting", lambda name: control.call("EXISTS", f"submitted:{name}"))
        submitted = {name: int(control.call("GET", f"submitted:{name}")) for name in running}
        wait_each(running, "does every job", lambda name: control.call("LLEN", f"done:{name}") >= submitted[name])
        for name, count in submitted.items():
            done = sorted(map(int, control.call("LRANGE", f"done:{name}", 0, -1)))
            check(done == list(range(count)), f"{name}: of {count} jobs these were done: {done}")
        figure(f"jobs done once over {KILLS} killed leaders:", ", ".join(f"{name} {count}" for name, count in submitted.items()))
    if len(running) < len(PROGRAMS):
        cannot_run("not installed: " + ", ".join(sorted(set(PROGRAMS) - set(running))))


run(main)
