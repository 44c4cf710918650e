"""What somebody without a login, or with few rights, cannot hide, see or keep others from."""
import base64
import glob
import pathlib
import socket
import struct

from harness import Resp, check, expect, run, wait_for
from secure import Site, connect, metric, until_closed

PASSWORD, TOKEN = "a-long-password", "t" * 32


def wait_audit(site, *texts):
    def found():
        lines = [line for path in glob.glob(site.path("1/audit/*")) for line in pathlib.Path(path).read_text().splitlines()]
        return any(all(text in line for text in texts) for line in lines)
    wait_for(f"the audit log has {texts}", found)


def the_process_list_has_no_secret(site, admin):
    shown = pathlib.Path(f"/proc/{site.processes[1].pid}/cmdline").read_text()
    check("--requirepass" in shown and PASSWORD not in shown, shown)


def a_guess_is_recorded_although_it_hangs_up(site, admin):
    with Resp(site.port(1), 60) as guesser:
        guesser.socket.sendall(b"PING\r\nAUTH nobody guess\r\n")
        guesser.socket.recv(100)
        wait_for("it is hashed", lambda: b"cmd=auth" in admin.call("CLIENT", "LIST"))
        guesser.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    wait_audit(site, "event=login", "WRONGPASS")


def guessers_do_not_push_out_other_hosts(site, admin):
    early = connect(site.http_port(1), source="127.0.0.3")
    crowd, before = [], metric(admin, "skein_http_requests_total")
    for _ in range(5):
        for _ in range(16):
            crowd.append(connect(site.http_port(1), source="127.0.0.2"))
            crowd[-1].sendall(b"GET /metrics HTTP/1.0\r\nAuthorization: Basic %s\r\n\r\n" % base64.b64encode(b"nobody:guess"))
        wait_for("they are read", lambda: metric(admin, "skein_http_requests_total") >= before + len(crowd))
    early.sendall(b"GET /live HTTP/1.0\r\n\r\n")
    return until_closed(early).endswith(b"live\n")


def a_script_pays_before_its_rights_are_checked(site, admin):
    admin.call("ACL", "SETUSER", "app", "on", "nopass", "~*:x", "+eval", "+exists")
    script = "local k, t = string.rep('a', 400000), {} for i = 1, 100 do t[i] = k end return redis.pcall('exists', unpack(t))"
    with Resp(site.port(1), 60) as app:
        reply = app.pipeline([("AUTH", "app", ""), ("EVAL", script, 0)])[1]
    check("too large for a script" in str(reply), reply)


def a_record_says_that_it_is_cut(site, admin):
    admin.call("ACL", "SETUSER", "padded", *["off"] * 300, "on")
    wait_audit(site, "padded", '(cut)" outcome')


def logins_do_not_hide_a_join(site, admin):
    admin.call("NODE", "TOKEN", TOKEN, "LEARNER")
    for _ in range(3):  # a retry is answered again
        reply = admin.pipeline([("AUTH", PASSWORD)] * 250 + [("NODE", "JOIN", TOKEN, "nonce", f"127.0.0.1:{site.peer_port(2)}")])[-1]
        expect(reply[0], 2)
    files = pathlib.Path(site.path("1/audit"))
    wait_for("all are recorded", lambda: sum(path.read_text().count("node|join") for path in files.iterdir()) == 3)


def main():
    with Site(tls=False) as site:
        site.start_all("--requirepass=" + PASSWORD, "--password-rounds", 1000, "--request-timeout", "60s")
        with Resp(site.port(1), 60) as admin:
            admin.call("AUTH", PASSWORD)
            admin.call("CONFIG", "SET", "password-rounds", 10000000)  # for unknown names
            for test in (the_process_list_has_no_secret, a_guess_is_recorded_although_it_hangs_up,
                         a_script_pays_before_its_rights_are_checked, a_record_says_that_it_is_cut, logins_do_not_hide_a_join):
                test(site, admin)
            # On a slow machine the early connection can run into its deadline.
            check(any(guessers_do_not_push_out_other_hosts(site, admin) for _ in range(3)), "another host was pushed out")


run(main)
