# all: waits for takeovers and alerts
"""What all connectors share, shown with backups to a folder: one definition, one holder, takeovers, rights, secrets and alerts.
SKEIN_LONG=1: backups are made every second meanwhile, and not only when the test asks for one."""
import contextlib
import glob
import os
import shutil
import signal
import time

from connectors import ADMIN, Machines, children, family
from harness import LONG, RespError, check, expect, figure, is_sanitized, memory_kib, run, wait_for, wakeups
from nodes import fields, skein

PASSPHRASE = "correct-horse-battery"
EVERY = "1s" if LONG else "1d"
OWN_FOLDER = "/proc/self/cwd/vault"  # each machine's runner has its own directory


def backups(folder):
    return sorted(glob.glob(f"{folder}/*.backup"))


def number_of(path):
    return int(path.split("-")[-2])


def add(site, name, *words, code=0, **named):
    return site.skein("connector", "add", name, "backup", "--passphrase-file", site.path("passphrase"), *words, code=code, **named)


def costs_nothing_unused(site):
    pid = site.runners[1].pid
    wait_for("the runner waits at its node", lambda: b"cmd=connector|sync" in site.call(1, "CLIENT", "LIST"))

    def sleeps():
        before = wakeups(pid)
        time.sleep(1.5)
        return wakeups(pid) == before
    wait_for("it sleeps", sleeps)
    own = memory_kib(pid, "RssAnon")
    figure("idle_runner_own_kib", own)
    check(own < 2048 or is_sanitized(pid), f"it has {own} KiB of its own")
    expect((children(pid), os.listdir(site.path("1.state"))), ([], []))
    check("no connectors" in site.skein("connector", "list") and "CONNECTOR" not in site.skein("status"), "something is listed")


def refuses_bad_input(site):
    for words, code, text in [
        (("Big", "backup"), 64, "lower-case"), (("x", "teapot"), 64, "kinds"), (("x", "address"), 64, "ADDRESS"),
        (("x", "address", "224.0.0.1"), 64, "one IP address"), (("x", "address", "192.0.2.9", "--node", 1), 64, "cannot be pinned"),
        (("x", "backup", "--to", "/x"), 64, "encrypted"), (("x", "backup", "--to", "/x", "--passphrase-file", "/no/such"), 64, "/no/such"),
        (("x", "backup", "--to", "/x", "--passphrase-file", "local:../login"), 64, "without '/'"),
    ]:
        said = site.skein("connector", "add", *words, code=code)
        check(text in said, said)
    for words, code, text in [
        (("--to", "ftp://host/x"), 64, "sftp://"), (("--to", "sftp://me:secret@host/x"), 64, "--credentials"),
        (("--to", "sftp://host/x"), 64, "known-hosts"), (("--to", "s3://host"), 64, "BUCKET"), (("--to", "s3://host/a b"), 64, "letters"),
        (("--to", "/x", "--every", "5"), 64, "30m"), (("--to", "/x", "--keep", 0), 64, "--keep"),
        (("--to", "/x", "--node", 9), 1, "no node 9"), (("--to", "/x", "--on", "modem"), 1, "modem"),
    ]:
        said = add(site, "x", *words, code=code)
        check(text in said and "secret" not in said, said)
    for action in "show", "test", "remove":
        check("no such connector" in site.skein("connector", action, "x", code=1), action)
    site.call(1, "ACL", "SETUSER", "clerk", "on", ">clerks", "~*", "&*", "+@all", "-@admin")
    add(site, "x", "--to", "/x", code=77, login={"SKEIN_USER": "clerk", "SKEIN_PASS": "clerks"})
    with site.client(1) as stranger:
        for key in "", "00" * 32:
            reply, = stranger.pipeline([("CONNECTOR", "SYNC", key, -1, -1, 0, "")])
            check(isinstance(reply, RespError) and "WRONGPASS" in str(reply), reply)
    expect((site.call(1, "CONNECTOR", "LIST"), site.call(1, "ACL", "USERS")), ([], [b"admin", b"clerk", b"default"]))


def a_service_logs_in_by_a_file(site):
    """Without a connector, and without the environment."""
    site.call(1, "UPLINK", "CREATE", "plain", "STREAM", "events")
    words = "uplink", "run", "plain", "--drain", "--to", "redis://127.0.0.1:1"
    site.skein(*words, login={}, code=77)
    site.skein(*words, "--login", site.write("login", "".join(f"{name}={value}\n" for name, value in ADMIN.items())), login={})
    check("No such file" in site.skein(*words, "--login", site.path("missing"), login={}, code=64), "a missing file is passed over")
    site.call(1, "UPLINK", "DROP", "plain")


def secrets_of(site):
    """The key, the passphrase, and the password of the connector's user."""
    with open(site.path(1, "connectors.login")) as file, site.client(1) as client:
        key = file.readline().strip()
        definition, = fields(client.call("CONNECTOR", "SYNC", key, -1, -1, 0, ""))["definitions"]
    return [key.encode(), PASSPHRASE.encode(), definition.split(b"secret:password")[1][1:33]]


def defines_and_hides(site, vault):
    site.call(1, "CONFIG", "SET", "slowlog-log-slower-than", 0)
    with site.client(1, 30) as monitor:
        monitor.pipeline([("AUTH", *ADMIN.values()), ("MONITOR",)])
        add(site, "nightly", "--to", vault, "--every", EVERY, "--keep", 2)
        site.wait_state("nightly", "has saved", lambda state: state["success_age_ms"] is not None)
        shown = [site.skein("connector", *words) for words in (["list"], ["show", "nightly"], ["test", "nightly", "--node", 3])]
        check("nightly" in site.skein("status") and "--every" in shown[1] and "works on node 3" in shown[2], shown)
        site.call(1, "ECHO", "the-end")
        while "the-end" not in shown[-1]:
            shown.append(monitor.read())
    site.call(1, "SET", "plain", "value")
    site.skein("export", site.path("export.rdb"))
    shown += [repr(site.call(1, *words.split())) for words in ("SLOWLOG GET -1", "CONNECTOR LIST", "ACL LIST", "NODE REPORT", "INFO everything")]
    wait_for("the definitions are kept", lambda: os.path.exists(site.path("1.state", "definitions")), 60)
    files = [site.path("export.rdb"), *glob.glob(site.path("*.log")), *glob.glob(site.path("*.connectors")), site.path("1.state", "definitions"),
             *glob.glob(site.path("*", "audit", "*")), *(f"/proc/{pid}/cmdline" for pid in family(site.runners[1].pid))]
    everything = "".join(shown).encode()
    for path in files:
        with open(path, "rb") as file:
            everything += file.read()
    check(b"connector|set nightly kind backup (redacted)" in everything, "the audit log lacks the definition")
    check(not [secret for secret in secrets_of(site) if secret in everything], "a secret is shown")
    check("--replace" in add(site, "nightly", "--to", vault, code=1), "it was replaced unasked")


def has_only_its_rights(site):
    def may(*words):
        return site.call(1, "ACL", "DRYRUN", "connector:nightly", *words) == "OK"
    check(may("BACKUP", "BEGIN") and may("GET", "connector:nightly"), "it lacks its rights")
    check(not any(may(*words.split()) for words in ("GET plain", "SET connector:other x", "CONNECTOR LIST", "ACL LIST")), "it may do more")
    with open(site.path("users.acl"), "w") as file:
        file.write(f"user admin on >{ADMIN['SKEIN_PASS']} ~* &* +@all\n")
    site.call(3, "ACL", "LOAD")
    expect(site.call(3, "ACL", "USERS"), [b"admin", b"connector:nightly", b"default"])


def outlives_its_machine(site, vault):
    holder = site.wait_state("nightly", "is held", lambda state: state["node"])["node"]
    site.call(holder, "SET", "after", "the-fire")
    wait_for("it has saved", lambda: backups(vault), 90, 0.2)
    if not LONG:  # its successor finds the last one overdue
        last, = backups(vault)
        os.rename(last, last.rpartition("-")[0] + "-20200101T000000Z.backup")
    site.kill(holder)
    begun = number_of(backups(vault)[-1])
    wait_for("another machine saves", lambda: number_of(backups(vault)[-1]) > begun, 90, 0.2)
    add(site, "nightly", "--to", vault, "--every", "1d", "--keep", 2, "--replace")
    site.wait_state("nightly", "rests", lambda state: state["state"] == "waiting" and state["success_age_ms"] > 2500 and len(backups(vault)) == 2)
    newest = backups(vault)[-1]
    with open(newest, "rb") as file:
        check(b"the-fire" not in file.read(), "it is not encrypted")
    restored = site.path("restored")
    skein("restore", newest, "--dir", restored, "--passphrase-file", site.path("passphrase"))
    os.rename(restored, site.path(9))
    site.start(9)
    expect((site.call(9, "GET", "after"), fields(site.call(9, "CONNECTOR", "LIST")[0])["name"]), (b"the-fire", b"nightly"))
    site.end(9)
    site.start(holder)
    site.call(holder, "GET", "after")
    return holder


def alerts_and_yields(site, without_runner):
    add(site, "usb", "--to", OWN_FOLDER, "--every", "1s")  # so it looks again each second
    site.wait_state("usb", "fails in the kernel's words", lambda state: "No such file" in state["words"])
    check("No such file" in site.skein("connector", "test", "usb", code=1), "the test does not say why")
    wait_for("the missing unit is a trouble", lambda: "connectors_off" in site.troubles(without_runner), 60, 0.2)
    wait_for("the failure is a trouble", lambda: any("connector_failing" in site.troubles(n) for n in site.processes), 90, 0.2)
    site.skein("status", "--check", code=1)
    os.mkdir(site.path(f"{without_runner}.state", "vault"))
    site.start_runner(without_runner)
    site.wait_state("usb", "moves to the machine with the folder", lambda state: state["node"] == without_runner and not state["words"])


def command_line(pid):
    """It is empty if the process has ended."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"/proc/{pid}/cmdline", "rb") as file:
        return file.read()
    return b""


def survives_crashes(site, number):
    def usb():
        return [pid for pid in family(site.runners[number].pid)[1:] if b"\0usb\0" in command_line(pid)]
    keeper, worker = wait_for("a keeper and its worker", lambda: len(usb()) == 2 and usb())
    os.kill(worker, signal.SIGKILL)
    wait_for("a new worker", lambda: usb()[1:] not in ([], [worker]), 60, 0.1)
    check("it has crashed" in site.runner_log(number), "the crash is not logged")
    os.kill(keeper, signal.SIGKILL)
    wait_for("a new keeper", lambda: usb() and keeper not in usb(), 60, 0.1)
    site.skein("connector", "remove", "usb")
    wait_for("it has stopped", lambda: not usb(), 60, 0.1)
    check(b"connector:usb" not in site.call(number, "ACL", "USERS"), "its user stays")


def keeps_to_labels_and_local_files(site, vault):
    site.write("2.files/phrase", PASSPHRASE)
    site.skein("connector", "add", "modem", "backup", "--to", vault, "--on", "lte", "--passphrase-file", "local:phrase", "--files", site.path("2.files"))
    state = site.wait_state("modem", "has saved", lambda state: state["success_age_ms"] is not None and len(state["machines"]) == 3)
    expect((state["node"], [one["state"] for one in state["machines"]][::2]), (2, ["elsewhere"] * 2))
    check("phrase: No such file" in site.skein("connector", "test", "modem", "--node", 1, code=1), "the file has travelled")
    expect(len(backups(vault)), 3)


def needs_only_the_rights_of_0_4(site, vault):
    def does(commands, *words):
        site.call(min(site.processes), "ACL", "SETUSER", "narrow", "reset", "on", ">pw", "~*", "&*", "alltopics", *("+" + one for one in commands.split()))
        return site.skein(*words, login={"SKEIN_USER": "narrow", "SKEIN_PASS": "pw"})
    adding, removing = "connector|list connector|set node|list acl|setuser ", "node|level connector|list connector|remove acl|deluser "
    nobody, registers = site.address(9), site.write("map.csv", "name,table,address,type\npower,input,3,u16\n")
    said = does(adding, "connector", "add", "usb", "backup", "--to", vault, "--passphrase-file", site.path("passphrase"))
    check("below level 5" not in said, said)
    does(adding + "space|route space|info xrevrange uplink|create rule|info",
         "connector", "add", "phone", "notify", "--to", f"http://{nobody}/", "--recipe", "ntfy")
    does(removing + "uplink|drop del", "connector", "remove", "phone")
    does(adding + "device|get device|add device|find", "connector", "add", "meter", "modbus", f"tcp://{nobody}", "--map", registers, "--numbering", "wire")
    does(removing + "device|find device|del", "connector", "remove", "meter")
    check("meter" not in site.skein("device", "list"), "its devices have stayed")
    said = does("space|list space|info function|list ts.downsample rule|list mqtt|links node|level connector|list acl|list", "site", "export")
    check("connector add usb" in said, said)


def ends_with_its_node(site, vault):
    """A pinned connector needs no node, and its runner keeps the definition over a boot."""
    add(site, "pinned", "--to", vault, "--node", 3)
    site.wait_state("pinned", "runs", lambda state: state["node"] == 3)
    site.skein("member", "remove", 3)
    site.processes.pop(3).wait(60)
    wait_for("its connectors have stopped", lambda: not children(site.runners[3].pid), 60, 0.1)
    site.kill_runner(3)
    site.start_runner(3)
    wait_for("it cannot read its definitions", lambda: "passing over the definitions" in site.runner_log(3), 60, 0.1)


def main():
    acl = {}

    def settings(number):
        return {2: ("--labels", "lte"), 3: acl.get(3, ())}.get(number, ())
    with Machines(3, settings) as site:
        site.write("passphrase", PASSPHRASE + "\n")
        acl[3] = ("--aclfile", site.write("users.acl", ""))
        site.end(3)
        site.start(3)
        site.call(3, "DBSIZE")
        vault = site.path("vault")
        os.mkdir(vault)
        foreign = shutil.copy(site.path("passphrase"), f"{vault}/nightly-00000000-000001-20200101T000000Z.backup.old")
        costs_nothing_unused(site)
        refuses_bad_input(site)
        a_service_logs_in_by_a_file(site)
        defines_and_hides(site, vault)
        has_only_its_rights(site)
        number = outlives_its_machine(site, vault)
        alerts_and_yields(site, number)
        keeps_to_labels_and_local_files(site, vault)
        wait_for("the troubles pass", lambda: not any("connector" in site.troubles(n) for n in site.processes), 60, 0.2)
        survives_crashes(site, number)
        check(os.path.exists(foreign), "a file of somebody else's was deleted")
        needs_only_the_rights_of_0_4(site, vault)
        ends_with_its_node(site, vault)


run(main)
