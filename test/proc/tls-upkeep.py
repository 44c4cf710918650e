"""Certificates look after themselves: the authority survives, nodes renew, names are limited, TLS is turned on under way."""
import os
import shutil
import subprocess
import sys

from cryptography import x509

from harness import BUILD, ROOT, Resp, check, expect, run, wait_for
from secure import Site, skein, works

sys.path.insert(0, os.path.join(ROOT, "test", "nemesis"))
import control  # noqa: E402

DAY = 86400


def read(path):
    with open(path, "rb") as file:
        return file.read()


def certificate(site, number):
    return x509.load_pem_x509_certificate(read(site.path(f"{number}/tls/node.crt")))


def hosts(site, number):
    return {str(name.value) for name in certificate(site, number).extensions.get_extension_for_class(x509.SubjectAlternativeName).value}


def has_key(site, number):
    return os.path.exists(site.path(f"{number}/tls/ca.key"))


def write(site, number, key="k"):
    def written():
        with Resp(site.port(number), 30) as client:
            return works(client, "SET", key, "v")
    wait_for(f"node {number} takes a write", written, 60, 0.05)


def join(site, number, through, *words, more=()):
    write(site, through)
    token = skein("member", *words, "-p", site.port(through)).split()[-1]
    site.start(number, "--join", f"127.0.0.1:{site.port(through)}", "--token", token, *more)
    site.wait_log(number, 'msg="ready"')


def authority_survives():
    with Site() as site:
        site.start_all()
        join(site, 2, 1, "token")
        join(site, 3, 1, "token", more=["--witness"])
        join(site, 4, 1, "token", "--learner")
        site.wait_log(2, "now has a copy of the authority's key")
        wait_for("all have their roles", lambda: "joining" not in skein("member", "list", "-p", site.port(1)), 60, 0.1)
        expect((os.stat(site.path("2/tls/ca.key")).st_mode & 0o777, has_key(site, 3), has_key(site, 4)), (0o600, False, False))
        check(f"--join 127.0.0.1:{site.port(1)}" in skein("member", "add", "-p", site.port(4)), "it names a node without the key")
        skein("put", "setup:plain-port", "1883", "-p", site.port(1))
        check("--plain-port 1883 --join" in skein("member", "add", "--learner", "-p", site.port(1)), "a learner would lack the plain port")

        site.pki("rotate")
        check("skein pki node 1" in site.pki("retire", code=1), "node 1 could not start again")
        shutil.copy(site.authorities, site.path("2/tls"))
        check("old authority" in skein("pki", "retire", "--dir", site.path("2/tls"), code=1), "the new authority would be dropped")
        for number in (3, 4):
            shutil.copy(site.authorities, site.path(f"{number}/tls"))
        for number in (4, 3, 2, 1):
            site.reload(number)
        wait_for("the new key spreads", lambda: read(site.path("2/tls/ca.key")) == read(site.path("1/tls/ca.key")))

        expect(site.stop(1), 0)
        shutil.rmtree(site.path(1))
        wait_for("node 1 is missed", lambda: "down" in skein("member", "list", "-p", site.port(2)))
        join(site, 1, 2, "replace", 1)


def renewing():
    with Site(3) as site:
        site.renew(2, "gw.example")
        site.renew(2)  # keeps its hosts
        first = {number: certificate(site, number) for number in site.numbers}
        check((first[1].not_valid_after - first[1].not_valid_before).days < 825, "it lasts too long for Apple's systems")
        clock = control.Control(site.path("clock"))
        shimmed = {"LD_PRELOAD": os.path.join(BUILD, "nemesis-shim.so"), **control.environment(clock)}
        clock.set_wall(600 * DAY)
        site.start(1, "--tls-share-key", "no", environment=shimmed)  # it has the key, and a wrong clock
        site.start(2, "--advertise", "127.0.0.9:7379")
        site.start(3)
        write(site, 2)
        write(site, 1)
        expect([certificate(site, number) for number in site.numbers], list(first.values()))

        expect([site.stop(number) for number in (2, 3)], [0, 0])
        site.start(2, "--advertise", "127.0.0.9:7379", environment=shimmed)  # that day has come
        for number in (1, 2):
            site.wait_log(number, "certificate renewed")
            check((certificate(site, number).not_valid_after - first[number].not_valid_after).days in (599, 600), "not renewed")
        check({"gw.example", "127.0.0.9"} <= hosts(site, 2) and not has_key(site, 2), hosts(site, 2))
        expect(site.stop(2), 0)
        site.start(2, environment=shimmed)
        write(site, 2)


def ends_of_users():
    with Site() as site:
        clock = control.Control(site.path("clock"))
        site.start(1, environment={"LD_PRELOAD": os.path.join(BUILD, "nemesis-shim.so"), **control.environment(clock)})
        site.wait_log(1, 'msg="ready"')
        write(site, 1)
        skein("call", "ACL", "SETUSER", "jane", "on", "+@all", "-p", site.port(1))

        def log_in(days):
            site.pki("client", "jane", "--days", days, "--out", site.path(f"jane{days}"))
            client = site.client(1, site.path(f"jane{days}/client"))
            expect(client.call("ACL", "WHOAMI"), b"jane")
            return client

        def says(words):
            wait_for(words, lambda: words in skein("promise", "--json", "-p", site.port(1)), 60, 0.1)
        with log_in(20):
            says("the user jane ends at")
            log_in(60).close()
            says("No certificate ends")
            site.reload(1)  # it reviews its connections, as it does every hour
            says("the user jane ends at")
        for day, words in (2, "No certificate ends"), (31, "jane ends at"), (61, "jane ended at"):
            clock.set_wall(day * DAY)
            says(words)
        skein("call", "ACL", "DELUSER", "jane", "-p", site.port(1))
        says("No certificate ends")


def damaged_certificate():
    with Site() as site:
        os.truncate(site.path("1/tls/node.crt"), 100)
        advice = site.refuses_to_start(1, "skein pki node").split(": skein ")[-1].strip(")\n")
        skein(*advice.replace("ADDRESS", "127.0.0.1").split())
        os.rename(site.path("1/tls/ca.crt"), site.path("elsewhere.crt"))
        check("skein pki" not in site.refuses_to_start(1, "copy ca.crt from another node"), "advice that needs the lost file")
        os.rename(site.path("elsewhere.crt"), site.path("1/tls/ca.crt"))
        site.start_all()


def limited_names():
    with Site(tls=False) as site:
        check("limited" in site.pki("init", "10.1.0.1", "--names", "site.example", code=1), "no reason")
        site.pki("init", "10.0.0.1", "--names", "site.example, 10.0.0.0/24,fd00::/8")
        for _ in range(2):
            site.renew(2, "gw.site.example,10.0.0.2,fd00::2")
            for host in ("mail.example.com", "evilsite.example", "10.0.1.2", "2001:db8::1"):
                check("limited" in site.pki("node", 2, host, "--out", site.path("no"), code=1), host)
            site.pki("rotate")  # the limits stay
        site.renew(1)

        # Whoever has the key cannot get round them either.
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=x",
                        "-addext", "subjectAltName=DNS:mail.example.com", "-CA", site.authorities, "-CAkey", site.path("1/tls/ca.key"),
                        "-keyout", site.path("x.key"), "-out", site.path("x.crt")], check=True, capture_output=True, timeout=60)
        verified = subprocess.run(["openssl", "verify", "-CAfile", site.authorities, site.path("x.crt")], capture_output=True, text=True, timeout=60)
        check("permitted subtree violation" in verified.stderr + verified.stdout, verified)

        site.start(1, "--advertise", "gw1.site.example:7379")
        wait_for("a node by itself follows its address", lambda: "gw1.site.example" in hosts(site, 1))
        write(site, 1)
        with site.client(1, site.user("jane.doe")) as client:
            expect(client.call("PING"), "PONG")
        shutil.rmtree(site.path(2))
        token = skein("member", "token", "-p", site.port(1)).strip()
        site.refuses_to_start(2, "limited", "--join", f"127.0.0.1:{site.port(1)}", "--token", token, "--advertise", "gw.example.com:7379")
        expect(skein("member", "list", "-p", site.port(1)).count("voter"), 1)


def encrypted_backup():
    with Site() as site:
        site.start_all()
        write(site, 1, "plain-text-key")
        with Resp(site.port(1), 30) as client:
            client.call("SET", "large", os.urandom(200_000))
        for name, text in (("right", "sésame\n"), ("saved", "\ufeffsésame\r\n"), ("wrong", "other\n")):
            with open(site.path(name), "w", newline="") as file:
                file.write(text)
        backup = ["backup", site.path("backup"), "-p", site.port(1), "--authority", site.path("1/tls")]
        skein(*backup, code=64)
        skein(*backup, "--passphrase-file", site.path("right"))
        whole = read(site.path("backup"))
        check(b"plain-text-key" not in whole and b"PRIVATE" not in whole, "it is not encrypted")
        restore = ["restore", site.path("backup"), "--dir", site.path(2)]
        check("give --passphrase-file" in skein(*restore, code=1), "no reason")
        check("passphrase is wrong" in skein(*restore, "--passphrase-file", site.path("wrong"), code=1), "no reason")
        skein(*restore, "--passphrase-file", site.path("saved"))
        for broken in (whole[:28 + 2 * (65536 + 16)], whole[:-1] + bytes([whole[-1] ^ 1])):
            with open(site.path("backup"), "wb") as file:
                file.write(broken)
            check("damaged" in skein(*restore[:2], "--check", "--passphrase-file", site.path("right"), code=1), "no reason")
        site.start(2)
        write(site, 2)
        with site.client(2) as client:  # which trusts the old authority
            expect(client.call("GET", "plain-text-key"), b"v")
        join(site, 3, 2, "token")


def turning_tls_on():
    with Site(3, tls=False) as site:
        site.start_all()
        site.pki("init")
        for settings in (["--tls-optional", "yes"], []):
            for number in site.numbers:
                if settings and number > 1:
                    site.renew(number)
                expect(site.stop(number), 0)
                site.start(number, *settings)
                for other in set(site.numbers) - {number}:
                    site.wait_log(number, f'msg="peer linked" peer={other}')
                write(site, number)
                expect("has no TLS" in site.log(number), bool(settings) and number < 3)
                check(not has_key(site, 3) or not settings or number == 3, "the key went over a link without TLS")
        for number in site.numbers:
            with site.client(number) as client:
                expect(client.call("GET", "k"), b"v")
        site.refuses_to_start(4, "allow-open", "--node", 1, "--tls-optional", "yes", "--bind", "0.0.0.0")


def main():
    for part in (authority_survives, renewing, ends_of_users, damaged_certificate, limited_names, encrypted_backup, turning_tls_on):
        part()


run(main)
