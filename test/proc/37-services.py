# all: waits for leases to run out
"""Services: where they run, how they move, the strategies, and a reboot without the cluster."""
import os
import signal
import subprocess
import time

from harness import LONG, SKEIN, Resp, RespError, check, expect, figure, run, wait_for
from nodes import Nodes, fields, skein

# Each start appends "machine token pid argument" to the service's file. The file lock shows two copies at once.
PROGRAM = """#!/bin/sh
cd {folder}
exec 9> $SKEIN_SERVICE.running
flock -n 9 || touch twice
echo {number} $SKEIN_LOCK_TOKEN $$ "$1$SKEIN_PASS" >> $SKEIN_SERVICE.starts
case $1 in
fail) exit 3 ;;
mend) touch mended; exit 0 ;;
broken) test -e mended || exit 4 ;;
esac
exec sleep 600
"""


class Site(Nodes):
    agents = {}

    def start_agent(self, number):
        programs, state = self.path(f"programs-{number}"), self.path(f"state-{number}")
        for folder in (programs, state):
            os.makedirs(folder, exist_ok=True)
        with open(os.path.join(programs, "job"), "w") as file:
            file.write(PROGRAM.format(folder=self.folder, number=number))
        os.chmod(file.name, 0o755)
        self.agents[number] = subprocess.Popen(
            [SKEIN, "agent", "--addr", self.address(number), "--programs", programs, "--state", state, "--name", f"m{number}",
             "--labels", f"any,m{number}", "--alone-after", "0", "--user", "agent"],
            env={**os.environ, "SKEIN_PASS": "secret"}, start_new_session=True)

    def power_off(self, number):
        agent = self.agents.pop(number)
        os.killpg(agent.pid, signal.SIGKILL)
        agent.wait()
        self.end(number)

    def power_on(self, number):
        self.start(number)
        self.start_agent(number)

    def starts(self, name, least=0):
        def read():
            with open(self.path(f"{name}.starts"), "a+") as file:
                file.seek(0)
                return [(*map(int, line.split()[:3]), line.rstrip("\n").split(" ", 3)[3]) for line in file]
        wait_for(f"{name} has started {least} times", lambda: len(read()) >= least, 60, 0.01)
        return read()

    def register(self, name, command, *options):
        self.call(1, "SERVICE", "REGISTER", name, "COMMAND", command, "BACKOFF", 10, *options)

    def listed(self):
        return skein("service", "list", "--addr", self.address(1))


def is_gone(pid):
    return not os.path.exists(f"/proc/{pid}/cwd")


def refusals(site):
    with Resp(site.port(1), 30) as client:
        for words in (["../x", "COMMAND", "job"], ["x", "COMMAND", "/bin/sh"], ["x", "COMMAND", '"..\\x2fjob"'],
                      ["x", "COMMAND", 'job "a'], ["x", "COMMAND", " "], ["x", "ON", "a"], ["x", "COMMAND", "job", "a"],
                      ["x", "COMMAND", "job", "LEASE", 1], ["x", "COMMAND", "job", "STRATEGY", "hope"],
                      ["x", "COMMAND", "job", "STRATEGY", "restore"]):
            reply, = client.pipeline([("SERVICE", "REGISTER", *words)])
            check(isinstance(reply, RespError) and str(reply).startswith("ERR "), f"{words}: {reply}")
        wait_for("a login", lambda: client.pipeline([("AUTH", "agent", "secret")]) == ["OK"], 60, 0.2)
        check("NOPERM" in str(client.pipeline([("SERVICE", "REGISTER", "x", "COMMAND", "job")])), "an agent may register")
    check("no such service" in skein("service", "remove", "x", "--addr", site.address(1), code=1), "no reason")


def strategies(site):
    patient = ("LEASE", 60000)
    site.register("nowhere", "job", "ON", "any,camera")
    site.register("foreign", f"touch {site.path('foreign.ran')}")
    site.register("restart", "job fail", "STRATEGY", "restart", "ATTEMPTS", 2, *patient)
    site.register("replace", "job fail", "STRATEGY", "replace", "ATTEMPTS", 1, *patient)
    site.register("restore", "job broken", "STRATEGY", "restore", "ATTEMPTS", 1, "RESTORE", "job mend", *patient)
    site.register("failover", "job fail", *patient)
    skein("service", "register", "placed", "--on", "m2,any", "--lease", 60000, "--addr", site.address(3), "--", "job", 'a "b"\\')
    (machine, token, pid, argument), = site.starts("placed", 1)
    expect((machine, argument), (2, 'a "b"\\'))
    check(f"on m2, token {token}" in site.listed(), site.listed())
    wait_for("restart has failed", lambda: "failed: status 3" in site.listed(), 60, 0.2)
    expect([start[3] for start in site.starts("restore", 4)], ["broken", "broken", "mend", "broken"])
    expect(sorted(start[0] for start in site.starts("replace", 6)), [1, 1, 2, 2, 3, 3])
    wait_for("failover moves", lambda: len({start[0] for start in site.starts("failover")}) > 1, 60)
    expect([start[0] for start in site.starts("restart")], [site.starts("restart")[0][0]] * 3)
    site.register("restart", "job")
    site.starts("restart", 4)
    check(not site.starts("nowhere") and not os.path.exists(site.path("foreign.ran")), "an unsuitable agent ran it")
    for service in site.call(1, "SERVICE", "LIST"):
        site.call(1, "SERVICE", "REMOVE", fields(service)["name"])
    wait_for("a removed service stops", lambda: is_gone(pid), 60)


def moving(site):
    site.register("pump", "job")
    took = []
    for _ in range(12 if LONG else 2):
        starts = site.starts("pump", 1)
        machine, token = starts[-1][:2]
        began = time.monotonic()
        site.power_off(machine)
        successor = site.starts("pump", len(starts) + 1)[-1][0]
        took.append(time.monotonic() - began)
        with Resp(site.port(successor), 30) as client:
            wait_for("the old token is refused", lambda: "STALE" in str(client.pipeline([("IFTOKEN", "service:pump", token)])))
        site.power_on(machine)
        site.call(machine, "SET", "back", 1)
    figure("service_moved_s", " ".join(f"{one:.2f}" for one in sorted(took)))
    starts = site.starts("pump")
    site.processes[starts[-1][0]].send_signal(signal.SIGSTOP)  # cut off, but alive: the agent must stop the program
    tokens = [start[1] for start in site.starts("pump", len(starts) + 1)]
    wait_for("the program that was cut off is stopped", lambda: is_gone(starts[-1][2]))
    site.processes[starts[-1][0]].send_signal(signal.SIGCONT)
    expect(tokens, sorted(set(tokens)))
    check(not os.path.exists(site.path("twice")), "two copies ran at once")


def batteries(site):
    for number in (1, 3):
        site.call(number, "NODE", "PROFILE", "BATTERY", 0.01)
        wait_for("it is critical", lambda: fields(site.call(number, "NODE", "PROFILE"))["level"] == b"critical", 60)
    for name in "abc":
        site.register(name, "job")
    expect([site.starts(name, 1)[0][0] for name in "abc"], [2, 2, 2])


def alone(site):
    site.register("light", "job", "ON", "m1", "ALONE", "yes")
    site.register("valve", "job", "ON", "m1")
    site.starts("light", 1)
    site.starts("valve", 1)
    for number in (1, 2, 3):
        site.power_off(number)
    lights, valves = site.starts("light"), site.starts("valve")
    site.power_on(1)
    _, token, pid, _ = site.starts("light", len(lights) + 1)[-1]
    expect((token, site.starts("valve")), (0, valves))
    site.power_on(2)
    check(site.starts("light", len(lights) + 2)[-1][1] > lights[-1][1] and is_gone(pid), "it did not go back under a lease")
    site.power_on(3)


def main():
    with Site() as site:
        try:
            site.call(1, "ACL", "SETUSER", "agent", "on", ">secret", "~service:*",
                      *"+service|list +service|fail +lock +renew +unlock +holders +node|profile".split())
            for number in (1, 2, 3):
                site.start_agent(number)
                site.call(number, "SERVICE", "LIST")
            for part in (refusals, strategies, moving, alone, batteries):
                part(site)
        finally:
            for agent in site.agents.values():
                agent.terminate()
            codes = {agent.wait(60) for agent in site.agents.values()}
        expect(codes, {0})


run(main)
