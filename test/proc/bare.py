"""Machines on which nothing is installed, at 10.0.0.1 and so on, with a package in the folder where commands are typed. The test is 10.0.0.9.

The network is a bridge in a namespace of the test's own, and leads nowhere else."""
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from connectors import family
from harness import BUILD, ROOT, cannot_run, check, wait_for

OWN_ADDRESS = "10.0.0.9"


def ip(commands, inside=()):
    for one in commands.split(";"):
        subprocess.run([*inside, "ip", *one.split()], check=True)


def enter_namespace():
    """Starts the test again, as root of a network of its own."""
    if sys.argv[1:] == ["inside"]:
        return
    trial = "ip link add type bridge && ip link add type veth && unshare -m mount -t tmpfs none /run"
    if subprocess.run(["unshare", "-rn", "sh", "-c", trial], capture_output=True).returncode:
        cannot_run("it needs user namespaces, bridges and veth" if shutil.which("ip") else "iproute2 is not installed")
    os.execvp("unshare", ["unshare", "-rn", sys.executable, sys.argv[0], "inside"])


def kill_all(pids):
    for how in signal.SIGSTOP, signal.SIGKILL:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, how)


class Bare:
    def __init__(self):
        self.subnet = "10.0.0"
        self.pids = {}  # by machine, a process in its namespaces
        ip(f"link set lo up; link add name lan type bridge; address add {OWN_ADDRESS}/24 dev lan; link set lan up")

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for number in list(self.pids):
            if kind:
                print(f"---- machine {number}\n{self.attempt(number, self.LOGS).stdout[-3000:]}")
            self.switch_off(number)

    def connect(self, number):
        ip(f"link set lo up; address add {self.subnet}.{number}/24 dev host0; link set host0 up; route add {OWN_ADDRESS} dev host0",
           ["nsenter", "-n", "-t", str(self.pids[number])])

    def renumber(self, subnet):
        """As a new router does, while the machines run. The test keeps its old address too, behind that router."""
        self.subnet = subnet
        ip(f"address add {subnet}.9/24 dev lan")
        for number, pid in self.pids.items():
            ip("-4 address flush dev host0", ["nsenter", "-n", "-t", str(pid)])
            self.connect(number)

    def attempt(self, number, line, stderr=subprocess.STDOUT):
        return subprocess.run([*self.shell(number), line], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, text=True, timeout=300)

    def type(self, number, line, code=0):
        done = self.attempt(number, line)
        check(done.returncode == code, f"machine {number}: {line}: exit {done.returncode}\n{done.stdout[-2000:]}")
        return done.stdout


class Namespaces(Bare):
    """Each has its own network, /etc, /run and /var/lib. test/package/stand-ins plays apt, sudo and systemd."""
    LOGS = "tail -n 15 /var/lib/units/*.log"

    def __init__(self):
        super().__init__()
        self.work = Path(tempfile.mkdtemp(prefix="skein-test."))
        self.nas = self.work / "nas"  # all machines have it
        self.nas.mkdir()

    def __exit__(self, *reason):
        super().__exit__(*reason)
        shutil.rmtree(self.work)

    def switch_on(self, number):
        home = self.work / str(number)
        shutil.rmtree(home, ignore_errors=True)  # a new card
        for folder in "etc", "lib":
            (home / folder).mkdir(parents=True)
        shutil.copy("/etc/ld.so.cache", home / "etc")
        (home / "etc/passwd").write_text("root:x:0:0::/:\nskein:x:0:0::/:\n")
        (home / "skein_0_all.deb").touch()
        script = "mount --bind lib /var/lib; mount -t tmpfs none /run; mkdir -p /run/systemd/system; mount --bind etc /etc; echo; exec sleep 900"
        keeper = subprocess.Popen(["unshare", "-mn", "sh", "-ec", script], cwd=home, stdout=subprocess.PIPE)
        check(keeper.stdout.readline(), "the machine has no file systems")
        self.pids[number] = keeper.pid
        ip(f"link add name lan{number} type veth peer name host0 netns {keeper.pid}; link set lan{number} master lan up")
        self.connect(number)

    def shell(self, number):
        return ["nsenter", "-m", "-n", "-w", "-t", str(self.pids[number]), "env", "-i", f"ROOT={ROOT}", f"BUILD={BUILD}",
                f"PATH={ROOT}/test/package/stand-ins:/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", "bash", "-c"]

    def switch_off(self, number):
        ip(f"link delete lan{number}")  # first, so that no connection is closed in order
        units = [int(path.read_text()) for path in self.work.glob(f"{number}/lib/units/*.pid")]
        kill_all([self.pids.pop(number), *(pid for unit in units for pid in family(unit))])


class Containers(Bare):
    """Each boots systemd in a layer over the Debian root `clean`, and is used by somebody who may run sudo. For script/package-test."""
    LOGS = "sudo journalctl -n 30 -o cat -u skein -u skein-connectors"

    def __init__(self, clean, work):
        super().__init__()
        self.clean, self.work, self.boots = clean, Path(work), {}
        subprocess.run(["mount", "-t", "tmpfs", "none", work], check=True)
        self.nas = "/mnt"
        (self.work / "nas").mkdir()
        (self.work / "nas").chmod(0o777)

    def switch_on(self, number):
        root = self.work / f"m{number}"
        if root.exists():  # a new card
            subprocess.run(["umount", root], check=True)
            subprocess.run(["ip", "link", "delete", f"vb-m{number}"], capture_output=True)
            for old in self.work.glob(f"m{number}*"):
                shutil.rmtree(old)
        for suffix in "", ".upper", ".work":
            root.with_suffix(suffix).mkdir()
        subprocess.run(["mount", "-t", "overlay", "none", "-o", f"lowerdir={self.clean},upperdir={root}.upper,workdir={root}.work", root], check=True)
        subprocess.run(["chroot", root, "sh", "-ec", f"""
            DEBIAN_FRONTEND=noninteractive apt-get -qq install sudo >/dev/null 2>&1
            useradd -m owner
            echo 'owner ALL=NOPASSWD: ALL' >/etc/sudoers.d/owner
            echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes
            cp /root/1.deb /home/owner/skein_1.deb
            [ ! -e /root/old.deb ] || cp /root/old.deb /home/owner
            echo m{number} >/etc/hostname
            echo 127.0.0.1 localhost m{number} >/etc/hosts
            printf '#!/bin/sh\\ntouch /root/log /root/passed\\nexec sleep 900\\n' >/root/idle
            chmod +x /root/idle"""], check=True)
        boot = self.boots[number] = subprocess.Popen([f"{ROOT}/test/package/boot", root, "/root/idle", "--network-bridge=lan",
                                                      f"--bind={self.work}/nas:{self.nas}"])
        wait_for(f"machine {number} has booted", (root / "root/passed").exists, 120, 0.2)
        self.pids[number] = next(pid for pid in family(boot.pid) if Path(f"/proc/{pid}/comm").read_text() == "systemd\n")
        self.connect(number)

    def shell(self, number):
        return ["nsenter", "-a", "-t", str(self.pids[number]), "runuser", "-l", "owner", "-s", "/bin/bash", "-c"]

    def switch_off(self, number):
        ip(f"link set vb-m{number} down")
        os.kill(self.pids.pop(number), signal.SIGKILL)
        self.boots.pop(number).wait(60)
