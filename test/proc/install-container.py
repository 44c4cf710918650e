# all: downloads a Debian root, and builds the image on it
# needs: release skein-sim libskein.so.0 libskein.a
"""The image of packaging/docker, built by buildah on a base from mmdebstrap, and the services of compose.yaml and nas.yaml running from it.

The test stands in for the engine: each container gets a network, a name, a volume and published ports, as the file says.
The image takes the programs that are built already. With SKEIN_LONG=1 it compiles them, as it does by default, on a whole base.
"""
import atexit
import contextlib
import ctypes
import json
import os
import platform
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import urllib.request
from pathlib import Path

from bare import OWN_ADDRESS, ip, kill_all
from harness import BUILD, LONG, ROOT, ConnectionLost, Resp, RespError, cannot_run, check, expect, run, wait_for
from mqtt import Client
from notified import Hook

COMPOSE = Path(ROOT, "packaging/docker/compose.yaml")
KNOWN_KEYS = {"build", "entrypoint", "command", "environment", "ports", "volumes", "read_only", "cap_drop", "restart",
              "image", "container_name", "network_mode", "stop_grace_period"}
LIMITS = ["--ulimit", "nofile=4096:4096", "--ulimit", "nproc=4096:4096"]  # buildah's own may be above this machine's
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000


def output(*words):
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True)
    check(done.returncode == 0, f"{words}: {done.stdout[-2000:]}{done.stderr[-3000:]}")
    return done.stdout.strip()


def unshare(what):
    if ctypes.CDLL(None).unshare(what):
        cannot_run("it needs root, and namespaces")


def own_storage():
    """A folder in memory that only this test sees, so that no image or mount outlives it."""
    unshare(CLONE_NEWNS)
    output("mount", "--make-rprivate", "/")
    work = Path(tempfile.mkdtemp(prefix="skein-test."))
    output("mount", "-t", "tmpfs", "-o", "mode=755", "none", work)
    atexit.register(subprocess.run, ["sh", "-c", 'umount --lazy "$0" && rmdir "$0"', work])
    (work / "storage.conf").write_text(f'[storage]\ndriver = "overlay"\ngraphroot = "{work}/storage"\nrunroot = "{work}/run"\n')
    os.environ.update(CONTAINERS_STORAGE_CONF=str(work / "storage.conf"), BUILDAH_ISOLATION="chroot", TMPDIR=str(work))
    return work


def make_base():
    suite, container = platform.freedesktop_os_release()["VERSION_CODENAME"], output("buildah", "from", "scratch")
    root = output("buildah", "mount", container)
    if LONG:
        output("mmdebstrap", "--variant=minbase", suite, root, output(f"{ROOT}/test/package/mirror"))
    else:
        output(f"{ROOT}/test/package/unpack-root", root, suite, output("dpkg", "--print-architecture"), "apt,passwd,mawk,tzdata")  # as debian:slim has
    output("buildah", "commit", "--rm", container, "base")


def build_image(work, build):
    context, arguments = (COMPOSE.parent / build["context"]).resolve(), []
    if not LONG:
        shutil.copytree(COMPOSE.parent, work / "context" / COMPOSE.parent.relative_to(context))
        context = work / "context"
        package = Path(output("env", "DPKG_DEB_COMPRESSOR_TYPE=none", f"{ROOT}/script/package", "--programs", BUILD, "--out", context))
        arguments = ["--build-arg", f"PACKAGE={package.name}"]
    output("buildah", "build", *LIMITS, "--pull-never", "--build-arg", "BASE=localhost/base", *arguments, "-t", "skein",
           "-f", context / build["dockerfile"], context)
    return json.loads(output("buildah", "inspect", "--type", "image", "skein"))["OCIv1"]["config"]


def forward(listen, target):
    def pump(source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def serve(listener):
        while True:
            near, _ = listener.accept()
            try:
                far = socket.create_connection(target)
            except OSError:
                near.close()
                continue
            for pair in (near, far), (far, near):
                threading.Thread(target=pump, args=pair, daemon=True).start()
    threading.Thread(target=serve, args=(socket.create_server(listen),), daemon=True).start()


class Service:
    def __init__(self, work, image, name, settings, addresses):
        check(set(settings) <= KNOWN_KEYS, f"this test does not know what {set(settings) - KNOWN_KEYS} does")
        self.name, self.settings, self.log, self.process = name, settings, work / f"{name}.log", None
        self.container = output("buildah", "from", *LIMITS, "--pull-never", "--name", name, "skein")
        self.root = Path(output("buildah", "mount", self.container))
        (self.root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{address} {host}\n" for host, address in addresses.items()))
        self.options = ["--no-hosts", *(f"--cap-drop={one}" for one in settings["cap_drop"]),
                        *(f"--env={key}={value}" for key, value in {"SKEIN_SECCOMP": "kill", **settings["environment"]}.items())]
        for volume, _, path in (one.partition(":") for one in settings["volumes"]):
            check(path in (*image["Volumes"], "/etc/skein"), f"{path} is no volume of the image")
            volume = f"{name}-{volume}"
            output("cp", "-a", f"{self.root}{path}", work / volume)  # a new volume gets the owner that the image has there
            self.options.append(f"--volume={work / volume}:{path}")
            if path in image["Volumes"]:  # else buildah 1.28 takes ours or an anonymous one, by chance, at each start
                output("buildah", "config", f"--volume={path}-", self.container)
        self.ports = {}
        for host, published, port in (one.split(":") for one in settings.get("ports", ())):
            expect(host, "127.0.0.1")
            check(f"{port}/tcp" in image["ExposedPorts"], f"the image does not expose {port}")
            self.ports[int(port)] = int(published)
            forward((host, int(published)), (addresses[name], int(port)))
        ip(f"netns add {name}; link add name {name} type veth peer name eth0 netns {name}; link set {name} master lan up")
        self.network = ["nsenter", f"--net=/run/netns/{name}"]
        ip(f"link set lo up; address add {addresses[name]}/24 dev eth0; link set eth0 up", self.network)

    def start(self, entrypoint):
        if self.settings["read_only"]:
            for mount_point in "run/.containerenv", "etc/hostname", "etc/resolv.conf":
                (self.root / mount_point).touch()
            output("mount", "-o", "remount,bind,ro", self.root)
        words = [*self.network, "buildah", "run", *self.options, self.container, *entrypoint, *shlex.split(self.settings.get("command", ""))]
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def programs(self):
        """The processes in the container, parents first: their pids, and what /proc says of them."""
        found = {}
        for thread in Path(f"/proc/{self.process.pid}/task").iterdir():
            for pid in descendants(thread):
                with contextlib.suppress(OSError):
                    status = dict(line.split(":\t", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines() if ":\t" in line)
                    if "buildah" not in Path(f"/proc/{pid}/exe").readlink().name:
                        found[pid] = status
        return found

    def attempt(self, line):
        """As `docker exec` does."""
        pid, status = next(iter(self.programs().items()))
        words = ["nsenter", "-t", str(pid), "-m", "-n", "-r", "-w", "-S", status["Uid"].split()[0], "-G", status["Gid"].split()[0],
                 "env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "sh", "-c", line]
        return subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)

    def type(self, line, code=0):
        done = self.attempt(line)
        check(done.returncode == code, f"{self.name}: {line}: exit {done.returncode}\n{done.stdout[-2000:]}")
        return done.stdout

    def until(self, line, words=""):
        last = []

        def says_so():
            last[:] = [self.attempt(line)] if self.programs() else []
            return last and last[0].returncode == 0 and words in last[0].stdout
        wait_for([self.name, words, last], says_so, 120, 0.5)

    def kill(self):
        output("mount", "-o", "remount,bind,rw", self.root)
        kill_all(self.programs())
        self.process.wait(60)

    def serves(self):
        check(self.process.poll() is None, f"{self.name} has ended")
        with contextlib.suppress(ConnectionLost, RespError), Resp(self.ports[7379], 30) as client:
            return client.call("DBSIZE") >= 0 and b"mqtt_nodes:3\r" in (info := client.call("INFO", "mqtt")) and b"mqtt_attached:1" in info

    def stop(self):
        """As an engine does it: only the first process gets the signal."""
        programs = self.programs()
        first = next(iter(programs))
        output("mount", "-o", "remount,bind,rw", self.root)  # buildah removes the mount points; the container has a mount of its own
        expect(bool(os.statvfs(f"/proc/{first}/root").f_flag & os.ST_RDONLY), self.settings["read_only"])
        os.kill(first, signal.SIGTERM)
        expect(self.process.wait(60), 0)
        wait_for(f"all of {self.name} has ended", lambda: not any(os.path.exists(f"/proc/{pid}/exe") for pid in programs), 60)


def descendants(thread):
    """buildah starts processes from any of its threads."""
    with contextlib.suppress(OSError):
        for pid in map(int, (thread / "children").read_text().split()):
            yield pid
            for other in list(Path(f"/proc/{pid}/task").iterdir()):
                yield from descendants(other)


def wait_all_serve(services):
    for service in services:
        wait_for(f"{service.name} serves", service.serves, 90, 0.2)


def pass_message(services):
    reader, sensor = Client(services[2].ports[1883], "reader"), Client(services[0].ports[1883], "sensor")
    reader.subscribe("hall/#")
    sensor.publish("hall/door", "open", retain=True)
    expect(reader.payloads(1), ["open"])
    reader.goodbye()
    sensor.goodbye()


def from_sensor_to_alarm(services, hook, broker):
    """The README's way. The container that calls the web hook takes the first reading, and dies before the second."""
    first, path = services[0], services[0].name
    password = json.loads(first.type("skein device add freezer --json 2>/dev/null"))["password"]
    first.type("""skein rule add warm 'temperature{device="freezer"} > -15' --severity critical""")
    first.type(f"skein connector add staff notify --to http://{OWN_ADDRESS}:8080/{path}")
    holder = wait_for("the connector runs", lambda: json.loads(first.type("skein connector show staff --json"))["node"], 90, 0.3)
    dead, alive = services[holder - 1], services[holder % 3]
    alive.until("skein status --check", "3 of 3 nodes answer")
    alive.until("skein connector test staff")

    def publish(service, value):
        service.until(f"""skein pub devices/freezer/state '{{"temperature":{value}}}' {broker} --user freezer --pass {password}""")
    publish(dead, -18.5)
    dead.kill()
    publish(alive, -11.5)
    wait_for("the web hook hears of the alarm", lambda: any(event["rule"] == "warm" for event in hook.events(path)), 90, 0.1)
    dead.start(shlex.split(dead.settings["entrypoint"]))
    for value in "-18.5", "-11.5":
        dead.until("skein series query 'temperature[1h]'", value)


def definition(service):
    """Without the users, and the size of the history, which follows the free room."""
    return [re.sub(r" history-max \S+", "", line) for line in service.type("skein site export").splitlines() if re.match("skein (?!user)", line)]


def use_as_machines(machines, hook, trial_definition):
    first, second, third = machines
    for machine in machines:
        machine.start(shlex.split(machine.settings["entrypoint"]))
        machine.until("[ -p /etc/skein/units ]")
    check("cannot hold" in first.type("skein-setup 10.0.0.11 --virtual-ip 10.0.0.5", code=1), "it promises a virtual IP")
    line = re.search("skein-setup ITS-ADDRESS .*", first.type("skein-setup 10.0.0.11"))[0]
    second.type(line.replace("ITS-ADDRESS", "10.0.0.12"))
    third.type(line.replace("ITS-ADDRESS", "10.0.0.13"))
    expect(definition(first), trial_definition)
    from_sensor_to_alarm(machines, hook, "-p 8883 --cacert /etc/skein/ca.crt")

    first.type("skein connector add lan address 10.0.0.5")
    first.until("skein connector list", "cannot add 10.0.0.5 here")  # so it never takes the claim
    first.type("skein connector remove lan")
    check("old settings again" in first.type("skein-setup --listeners mqtt://192.0.2.1:1999", code=1), "a start that fails")
    kill_all([pid for pid, status in first.programs().items() if status["Name"] == "skeind"])
    first.until("skein status --check", "3 of 3 nodes answer")

    second.kill()
    third.kill()
    first.until("skein status --check; [ $? = 75 ]")
    check("--place 3" in first.type("skein-setup --recover --yes"), "no line for the third machine")
    first.type("mkdir /etc/skein/backups; echo sesame | skein connector add nightly backup --to /etc/skein/backups --passphrase-file -")
    first.until("ls /etc/skein/backups/*.backup")
    first.type("echo sesame | skein-setup 10.0.0.11 --restore /etc/skein/backups --passphrase-file - --anew")
    first.until("skein series query temperature[1h]", "-11.5")
    first.stop()


def use(services, image, hook):
    for service in services:
        service.start(shlex.split(service.settings["entrypoint"]))
    wait_all_serve(services)
    pass_message(services)
    for service in services:
        service.until("[ ! -e /var/lib/skein/new-site ]")
    founded = definition(services[0])
    from_sensor_to_alarm(services, hook, "-p 1883")
    wait_all_serve(services)
    with urllib.request.urlopen(f"http://127.0.0.1:{services[0].ports[7381]}/", timeout=60) as page:
        check(b"<title>" in page.read(), "no dashboard")
    for service in services:
        programs = wait_for("connectors run", lambda: {"skeind", "skein"} <= {one["Name"] for one in service.programs().values()} and service.programs())
        for status in programs.values():
            check("0" not in status["Uid"].split() and int(status["CapEff"], 16) == 0, f"{status['Name']} has privileges")
    for service in services:
        service.stop()

    for service in services:
        service.start(image["Entrypoint"])
    wait_all_serve(services)
    late = Client(services[1].ports[1883], "late")
    late.subscribe("hall/#")
    expect(late.payloads(1), ["open"])
    for service in services:
        service.stop()
    return founded


def main():
    if not shutil.which("buildah") or not shutil.which("mmdebstrap"):
        cannot_run("buildah or mmdebstrap is not installed")
    import yaml
    wanted = yaml.safe_load(COMPOSE.read_text())["services"]
    expect(len(wanted), 3)
    work = own_storage()
    make_base()
    image = build_image(work, wanted["node1"]["build"])

    unshare(CLONE_NEWNET)  # from here on, the network leads nowhere else
    output("mount", "-t", "tmpfs", "none", "/run")
    ip(f"link set lo up; link add name lan type bridge; address add {OWN_ADDRESS}/24 dev lan; link set lan up")
    addresses = {name: f"10.0.0.{number}" for number, name in enumerate(wanted, 1)}
    services = [Service(work, image, name, settings, addresses) for name, settings in wanted.items()]
    nas = yaml.safe_load(COMPOSE.with_name("nas.yaml").read_text())["services"]["skein"]
    machines = [Service(work, image, f"nas{number}", nas, {f"nas{number}": f"10.0.0.1{number}"}) for number in (1, 2, 3)]
    try:
        with Hook() as hook:
            forward((OWN_ADDRESS, 8080), ("127.0.0.1", hook.port))
            use_as_machines(machines, hook, use(services, image, hook))
    except Exception:
        for service in filter(lambda service: service.process, services + machines):
            print(f"---- {service.name}\n{service.log.read_text()[-2000:]}", flush=True)  # before the error
            if service.process.poll() is None:
                kill_all(service.programs())
        raise


run(main)
