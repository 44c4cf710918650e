"""Another machine is served only over TLS, and only when there are users. It is an address in a network namespace."""
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys

from harness import BUILD, SKEIN, cannot_run, check, expect, run
from secure import Site, TlsResp, context, http_get, skein, until_closed

REMOTE = "192.0.2.2"
FAR = "192.0.2.3"  # connections to it come from REMOTE


def answers(site, tls, source, resp, http):
    with TlsResp(site.port(1), tls, source) as client:
        reply = str(client.pipeline([("PING",)])[0])
    check(reply.startswith(resp), reply)
    page = http_get(site.http_port(1), tls, "/metrics", source)
    check(page.startswith(f"HTTP/1.1 {http}"), page[:200])


def no_password_in_clear_to_a_port_that_needs_tls():
    with socket.create_server((FAR, 7379)) as server:
        server.settimeout(60)
        with subprocess.Popen([SKEIN, "get", "k", "-h", FAR, "--pass", "PASSWORD"], stderr=subprocess.PIPE) as verb:
            connection = server.accept()[0]
            heard = connection.recv(1000)
            connection.sendall(b"-DENIED this port needs TLS\r\n")
            check(b"PASSWORD" not in heard + until_closed(connection), "the password was sent")
            check(b"needs TLS" in verb.stderr.read(), "the refusal is shown")


def main():
    os.environ["PATH"] = f"{BUILD}:{os.environ['PATH']}:/usr/sbin"
    if sys.argv[1:] != ["inside"]:
        namespace = ["unshare", "-rn", "sh", "-c", f'ip link set lo up && ip address add {REMOTE} dev lo && exec "$@"', "-"]
        if subprocess.run(namespace + ["true"], capture_output=True).returncode:
            cannot_run("it needs user namespaces" if shutil.which("ip") else "iproute2 is not installed")
        os.execvp("unshare", namespace + [sys.executable, __file__, "inside"])
    subprocess.check_call(["ip", "route", "add", "local", FAR, "dev", "lo", "src", REMOTE])
    no_password_in_clear_to_a_port_that_needs_tls()
    with Site(tls=False) as site:
        site.start_all("--bind", "0.0.0.0", "--allow-open", "yes")
        answers(site, None, REMOTE, "PONG", 200)
        skein("status", "-h", FAR, "-p", site.port(1), "--user", "default", "--pass", "any")
        site.stop(1)
        site.refuses_to_start(1, "needs TLS and users", "--http-bind", "0.0.0.0")
        # O26: the two commands of the refusal, word for word.
        make_tls, make_user = re.findall("`(.*?)`", site.refuses_to_start(1, "needs TLS and users", "--bind", "0.0.0.0"))
        subprocess.check_output(shlex.split(make_tls))
        site.start_all("--bind", "0.0.0.0", "--request-timeout", "30s")
        tls = context(site.authorities)
        answers(site, None, "127.0.0.1", "PONG", 200)
        answers(site, None, REMOTE, "DENIED this port needs TLS", 403)
        answers(site, tls, REMOTE, "DENIED other machines", 403)
        subprocess.check_output(shlex.split(make_user))
        answers(site, None, REMOTE, "DENIED this port needs TLS", 403)
        answers(site, tls, REMOTE, "NOAUTH", 401)
        with TlsResp(site.port(1), tls, REMOTE) as client, TlsResp(site.port(1), tls, REMOTE) as stranger:
            client.call("AUTH", "PASSWORD")
            stranger.pipeline([("PING",)])
            client.call("ACL", "SETUSER", "default", "nopass")
            stranger.socket.sendall(b"SET k v\r\nQUIT\r\n")
            expect(until_closed(stranger.socket), b"")
            expect(client.call("EXISTS", "k"), 0)


run(main)
