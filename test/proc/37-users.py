"""Users, settings and the audit log of a real node. test/unit/users.c has what needs several nodes."""
import glob
import hashlib
import os
import re
import shutil
import signal

from harness import ConnectionLost, Resp, RespError, check, expect, run, wait_for
from nodes import Nodes, fields, skein

SECRET = "hunter2-planted"
SETTINGS = ("--password-rounds", 2500, "--request-timeout", "30s", "--audit-size-max", "64kb", "--log-segment-size", "256kb")


def read(path):
    with open(path, "rb") as file:
        return file.read()


def write(path, data):
    with open(path, "wb") as file:
        file.write(data)


def error_of(client, *words):
    reply = client.pipeline([words])[0]
    check(isinstance(reply, RespError), f"{words}: {reply}")
    return str(reply)


def connect(nodes, number, *login):
    """Even the first request after a start needs the login."""
    def attempt():
        try:
            return Resp(nodes.port(number), 60)
        except ConnectionLost:
            return None
    client = wait_for("the port is open", attempt, 60)
    expect(error_of(client, "PING")[:6], "NOAUTH")
    client.call("AUTH", *login)
    return client


def audit_files(nodes):
    return sorted(glob.glob(nodes.path(1, "audit", "*.log")))


def wait_audited(nodes, pattern):
    def found():
        try:
            return re.search(pattern, b"".join(map(read, audit_files(nodes))).decode("ascii"))
        except FileNotFoundError:
            return None
    wait_for(f"the audit log has {pattern}", found, 60)


def settings(nodes, admin):
    check("once, at start" in error_of(admin, "CONFIG", "SET", "slowlog-max-len", 1, "aclfile", "/etc/passwd"), "no paths")
    check("out of range" in error_of(admin, "CONFIG", "SET", "log-level", "error", "commit-delay", "1h"), "bounds")
    expect(admin.call("CONFIG", "GET", "slowlog-max-len", "log-level"), [b"slowlog-max-len", b"77", b"log-level", b"info"])
    admin.call("CONFIG", "SET", "commit-delay", "20ms", "latency-monitor-threshold", 20, "slowlog-max-len", 99)
    wait_for("a write has waited the whole delay", lambda: admin.call("INCR", "slow") and
             any(event[0] == b"fast-command" and event[2] >= 20 for event in admin.call("LATENCY", "LATEST")))
    check(admin.call("LATENCY", "HISTORY", "fast-command") and admin.call("LATENCY", "RESET", "fast-command"), "its history")
    admin.call("CONFIG", "SET", "commit-delay", 0)
    admin.call("CONFIG", "REWRITE")
    expect(read(nodes.path("conf")).decode().splitlines(),
           ["# mine", "slowlog-max-len = 99 # why", "latency-monitor-threshold = 20", "commit-delay = 0"])


def E13_secrets_are_shown_nowhere(nodes, admin):
    with connect(nodes, 1, SECRET) as monitor, connect(nodes, 1, SECRET) as client:
        monitor.call("MONITOR")
        admin.call("CONFIG", "SET", "slowlog-log-slower-than", 0, "log-level", "debug")
        digest = hashlib.sha256(SECRET.encode())
        lines = ["ACL SETUSER app on >S ~a:* +@all -@admin", f"ACL SETUSER app #{digest.hexdigest()}", "ACL SETUSER app S", "ACL SETUSER >S x",
                 "ACL SETUSR app >S", "ACL SETUSER app ( >S )", "CONFIG SET requirepass S", "CONFIG SET masterauth S", "AUTH S app",
                 "NODE JOIN S S S", "AUTH app wrong-S", "HELLO 2 AUTH app S", "GET b\n\x1b", "GET a:\n"]
        client.pipeline([re.sub(r"\bS\b", SECRET, line).split(" ") for line in lines])
        shown = [monitor.read()]
        while not shown[-1].endswith(r'"GET" "a:\n"'):
            shown.append(monitor.read())
    wait_audited(nodes, r'event=denied user="app" from="127.0.0.1:\d+" what="get: key b\\n\\x1b" outcome="NOPERM"')
    wait_audited(nodes, r'user="default" .* what="acl\|setuser app on >\(redacted\) ~a:\* \+@all -@admin" outcome="ok" position=[1-9]')
    wait_audited(nodes, r'event=login user="app" .* outcome="WRONGPASS"')
    for line in ("SLOWLOG GET 99", "ACL LOG", "ACL LIST", "CLIENT LIST", "CONFIG GET *", "INFO everything", "NODE REPORT"):
        shown.append(admin.call(*line.split()))
    files = [path for path in glob.glob(nodes.path("**"), recursive=True) if os.path.isfile(path)]
    for name, data in [("replies", repr(shown).encode())] + [(path, read(path)) for path in files]:
        check(not any(form in data for form in (SECRET.encode(), digest.digest(), digest.hexdigest().encode())), f"a secret in {name}")
    (stored,), (other,) = (fields(admin.call("ACL", "GETUSER", name))["passwords"] for name in ("app", "default"))
    _, rounds, salt, result = stored.decode().split(":")
    expect((rounds, result), ("2500", hashlib.pbkdf2_hmac("sha256", digest.digest(), bytes.fromhex(salt), 2500).hex()))
    check(salt.encode() not in other, "each user has its own salt")


def A11_the_audit_log(nodes, admin):
    """It is rotated, survives a torn line and a folder that cannot be written, and shows every alteration."""
    admin.pipeline([("ACL", "GETUSER", number) for number in range(500)])
    wait_audited(nodes, "getuser 499")
    check(len(audit_files(nodes)) == 4 and sum(map(os.path.getsize, audit_files(nodes))) <= 64 * 1024, "its size is capped")
    nodes.end(1)
    write(audit_files(nodes)[-1], read(audit_files(nodes)[-1]) + b"record=torn")
    os.rename(nodes.path(1, "audit"), nodes.path("aside"))
    write(nodes.path(1, "audit"), b"")
    nodes.start(1, "--config", nodes.path("conf"))
    with connect(nodes, 1, SECRET) as admin:
        expect(admin.call("CONFIG", "GET", "slowlog-max-len")[1], b"99")
        wait_for("a record is lost", lambda: re.search(rb"audit_records_lost:[1-9]", admin.call("INFO", "stats")), 60)
        os.remove(nodes.path(1, "audit"))
        os.rename(nodes.path("aside"), nodes.path(1, "audit"))
        admin.call("SPACE", "CREATE", "s", "PREFIX", "s:", "PROTOCOL", "crdt")
        wait_audited(nodes, r'(?s)event=lost .*what="space\|create s PREFIX')
        with connect(nodes, 1, "app", SECRET) as app:
            app.pipeline([("GET", f"b{number}") for number in range(2000)])
        admin.call("ACL", "GETUSER", "after-the-flood")
        wait_audited(nodes, "after-the-flood")
        check(int(re.search(rb"audit_records_lost:(\d+)", admin.call("INFO", "stats"))[1]) > 1000, "refusals are limited")
    expect(nodes.end(1, signal.SIGTERM), 0)
    last = skein("audit", "verify", nodes.path(1)).split()[-1]
    skein("audit", "verify", nodes.path(1), "--expect", last)
    path, newest = audit_files(nodes)[1], audit_files(nodes)[-1]
    lines = read(path).splitlines(keepends=True)
    for at, altered in ((3, lines[:3] + [lines[3].replace(b"node=1", b"node=2")] + lines[4:]), (3, lines[:3] + lines[4:]),
                        (3, lines[:3] + [lines[4], lines[3]] + lines[5:]), (-1, lines[:-1]), (1, [])):
        write(path, b"".join(altered))
        number = re.match(rb"record=(\d+)", lines[at])[1].decode()
        check(skein("audit", "verify", nodes.path(1), code=1).startswith(f"record {number} is altered"), f"record {number}")
    write(path, b"".join(lines))
    write(newest, b"".join(read(newest).splitlines(keepends=True)[:-1]))
    skein("audit", "verify", nodes.path(1), "--expect", last, code=1)


def acl_file(nodes):
    path = nodes.path("users.acl")
    write(path, b"user default off\nuser root on >one +@nosuch\n")
    nodes.start(2, "--aclfile", path)
    check(nodes.processes.pop(2).wait(60) == 78 and "line 2" in nodes.log(2), nodes.log(2))
    write(path, b"user default off\nuser root on >one ~* +@all (%R~x db=2 +get)\n")
    nodes.start(2, "--aclfile", path)
    with connect(nodes, 2, "root", "one") as root:
        before = root.call("ACL", "LIST")
        root.call("ACL", "SAVE")
        expect(read(path).splitlines(), before)
        root.pipeline([("ACL", "SETUSER", "extra"), ("ACL", "SETUSER", "root", "resetpass"), ("ACL", "LOAD")])
        expect((root.call("ACL", "LIST"), root.call("AUTH", "root", "one")), (before, "OK"))
        write(path, b"user a\nuser a\n")
        check("Duplicate" in error_of(root, "ACL", "LOAD") and root.call("ACL", "LIST") == before, "all or nothing")


def recovery_keeps_the_users(nodes):
    for lose_all in (False, True):
        for folder in ("wal", "snap") if lose_all else ():
            shutil.rmtree(nodes.path(1, folder))
        skein("recover", "--dir", nodes.path(1), "--force")
        nodes.start(1)
        with connect(nodes, 1, "app", SECRET) as app:
            expect((app.call("SET", "a:1", 1), error_of(app, "SET", "b", 1)[:6]), ("OK", "NOPERM"))
        expect(nodes.end(1, signal.SIGTERM), 0)


def main():
    with Nodes(0, SETTINGS) as nodes:
        write(nodes.path("conf"), b"# mine\nslowlog-max-len = 77 # why\n")
        nodes.start(1, "--config", nodes.path("conf"), "--requirepass", SECRET)
        with connect(nodes, 1, SECRET) as admin:
            settings(nodes, admin)
            E13_secrets_are_shown_nowhere(nodes, admin)
            A11_the_audit_log(nodes, admin)
        recovery_keeps_the_users(nodes)
        acl_file(nodes)


run(main)
