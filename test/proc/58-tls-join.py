"""A token brings a joining node its certificate, and a client's certificate logs it in."""
import glob
import os

from harness import Resp, check, expect, run, wait_for
from secure import Site, skein, works

PASSWORD = "a-long-password"


def joining(site, login):
    def join(member, token):
        return "--join", f"127.0.0.1:{site.port(member)}", "--token", token

    token = skein("member", "token", "--count", 2, *login).strip()
    secret, fingerprint = token.split(".")
    site.refuses_to_start(2, "unknown authority", *join(1, f"{secret}.{'0' * 32}"))
    site.refuses_to_start(2, "incomplete", *join(1, token[:-1]))
    site.refuses_to_start(2, "with the part after the dot", *join(1, secret), "--bind", "0.0.0.0")
    site.refuses_to_start(2, "lacks the part after the dot", *join(1, secret))
    with site.client(1) as stranger:
        wrong, early = stranger.pipeline([("NODE", "CERTIFY", guess, "nonce", "key", "") for guess in (fingerprint, secret)])
        check(str(wrong).startswith("BADTOKEN") and "has not seen that join" in str(early), (wrong, early))
    site.start(2, *join(1, token), "--advertise", f"localhost:{site.port(2)}", "--bind", "0.0.0.0")
    site.wait_log(2, 'msg="ready"')
    with open(f"/proc/{site.processes[2].pid}/cmdline") as file:
        check(secret not in file.read(), "the process list shows a token that has a use left")
    site.refuses_to_start(3, "cannot issue certificates", *join(2, token))
    site.start(3, *join(1, token))  # none of the refusals has used the token up
    site.wait_log(3, 'msg="peer linked" peer=2')
    expect(sorted(os.listdir(site.path("3/tls"))), ["ca.crt", "node.crt", "node.key"])
    expect(site.stop(3), 0)
    site.start(3)
    site.wait_log(3, 'msg="ready"')
    return secret


def logging_in(site, admin, login):
    admin.call("ACL", "SETUSER", "sensor", "on", "~valve/*", "+@all")
    admin.call("ACL", "SETUSER", "retired", "off", "+@all")
    sensor = site.user("sensor")
    for pair in (None, site.user("retired"), site.user("nobody"), site.path("2/tls/node")):
        with site.client(1, pair) as client:
            check("NOAUTH" in str(client.pipeline([("ACL", "WHOAMI")])), f"{pair} is logged in")
    wait_for("node 3 knows the user", lambda: works(site.client(3, sensor), "SET", "valve/7", "open"))
    by_certificate = ["-p", site.port(3), "--cacert", site.authorities, "--cert", sensor + ".crt", "--key", sensor + ".key"]
    expect(skein("get", "valve/7", *by_certificate).strip(), "open")
    check("NOPERM" in skein("get", "other", *by_certificate, code=77), "its rights apply")
    # After a refused password, the request must not run as the certificate's user.
    check("WRONGPASS" in skein("del", "valve/7", *by_certificate, "--pass", "wrong", code=77), "the refusal is shown")
    expect(admin.call("GET", "valve/7"), b"open")
    wait_for("status reaches all three", lambda: skein("status", "--json", *login).replace(" ", "").count('"reachable":true') == 3)
    with site.client(1, sensor) as client:
        client.call("PING")
        admin.call("ACL", "DELUSER", "sensor")
        wait_for("A04: deleting its user ends the connection", lambda: not works(client, "PING"))


def E13_no_secret_is_stored(site, secret):
    secrets = [secret.encode()]
    for path in glob.glob(site.path("*/tls/*.key")):
        with open(path, "rb") as file:
            secrets.append(file.read().split()[4])
    for path in glob.glob(site.path("**"), recursive=True):
        if os.path.isfile(path) and not path.endswith(".key"):
            with open(path, "rb") as file:
                data = file.read()
            check(not any(one in data for one in secrets), f"{path} holds a secret")


def main():
    with Site() as site:
        site.start_all("--request-timeout", "30s", "--tls-share-key", "no")
        with Resp(site.port(1), 60) as admin:
            admin.call("ACL", "SETUSER", "default", ">" + PASSWORD)
            login = ["-p", site.port(1), "--cacert", site.authorities, "--pass", PASSWORD]
            admin.call("AUTH", PASSWORD)
            secret = joining(site, login)
            logging_in(site, admin, login)
        E13_no_secret_is_stored(site, secret)


run(main)
