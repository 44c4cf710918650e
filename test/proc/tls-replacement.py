"""While the authority is being replaced, a client that has only the old one reaches every node, or a promise is broken."""
import json
import os
import pathlib
import shutil

from cryptography import x509

from harness import Resp, check, expect, run, wait_for
from secure import Site, connect, context, skein, works


def text(site, name):
    return pathlib.Path(site.path(name)).read_text()


def keys(site, number):
    return text(site, f"{number}/tls/ca.key").count("BEGIN") if os.path.exists(site.path(f"{number}/tls/ca.key")) else 0


def hosts(site, number):
    own = x509.load_pem_x509_certificate(text(site, f"{number}/tls/node.crt").encode())
    return {str(name.value) for name in own.extensions.get_extension_for_class(x509.SubjectAlternativeName).value}


def is_trusted(site, number, authorities):
    try:
        connect(site.port(number), context(authorities)).close()
        return True
    except OSError:
        return False


def stranding(site):
    promises = json.loads(skein("promise", "--json", "-p", site.port(1)))
    return {int(one["name"].split("/")[1]) for one in promises if one["name"].endswith("/old_ca_unusable") and one["state"] == "broken"}


def settle(site, number=1):
    def written():
        with Resp(site.port(number), 30) as client:
            return works(client, "SET", "valve", "open")
    wait_for(f"node {number} takes a write", written, 60, 0.05)
    wait_for("all are there", lambda: not {"joining", "down"} & set(skein("member", "list", "-p", site.port(number)).split()), 60, 0.1)


def found(site):
    site.start_all()
    settle(site)
    return shutil.copy(site.authorities, site.path("old.crt"))


def join(site, number, through, *more):
    token = skein("member", "token", "-p", site.port(through)).split()[-1]
    site.start(number, "--join", f"127.0.0.1:{site.port(through)}", "--token", token, *more)
    site.wait_log(number, 'msg="ready"')
    settle(site)


def replace(site, *words):
    skein("ca", "replace", *words, "--dir", site.path("1/tls"), "-p", site.port(1))


def readdress(site, number, host, *more):
    expect(site.stop(number), 0)
    site.start(number, "--advertise", f"{host}:{site.port(number)}", "--bind", "127.0.0.1", *more)
    site.wait_log(number, "certificate renewed")
    site.wait_log(number, 'msg="ready"')
    check(host in hosts(site, number), hosts(site, number))


def restores_under(site, authorities):
    secret = "--passphrase-file", site.path("secret")
    pathlib.Path(secret[1]).write_text("four plain words")
    skein("backup", site.path("backup"), "-p", site.port(1), "--authority", site.path("1/tls"), *secret)
    with Site(tls=False) as restored:
        skein("restore", site.path("backup"), "--dir", restored.path(1), *secret)
        restored.start_all()
        check(is_trusted(restored, 1, authorities), "a restored site locks the devices out")


def machines_come_and_move():
    with Site() as site:
        old = found(site)
        join(site, 2, 1)
        replace(site)
        wait_for("the keys spread", lambda: text(site, "2/tls/ca.key") == text(site, "1/tls/ca.key"))
        join(site, 3, 2)
        check(is_trusted(site, 3, old), "a new machine locks the devices out")
        wait_for("it has both keys", lambda: keys(site, 3) == 2)
        join(site, 4, 3, "--witness")
        readdress(site, 4, "gw.example", "--witness")
        check(is_trusted(site, 4, old), "a renewal locks the devices out")
        restores_under(site, old)
        expect(site.stop(4), 0)
        site.start(4, "--witness")
        settle(site)
        expect(stranding(site), set())

        replace(site, "--now")
        for number in 1, 2, 3, 4:
            expect((is_trusted(site, number, old), is_trusted(site, number, site.authorities)), (False, True))
        expect([keys(site, number) for number in (1, 2, 3, 4)], [1, 1, 1, 0])
        wait_for("no promise tells of it", lambda: not stranding(site))


def a_node_that_has_moved_stays():
    with Site() as site:
        old = found(site)
        join(site, 2, 1)
        replace(site)
        site.renew(2)
        readdress(site, 2, "gw.example")
        check(not is_trusted(site, 2, old), "it has gone back to the old authority")
        wait_for("a promise tells of it", lambda: stranding(site) == {2})


def without_the_old_key():
    """As after a rotation by 0.5.0."""
    with Site() as site:
        old = found(site)
        os.remove(site.path("1/tls/ca.key"))
        replace(site)
        wait_for("a promise tells of it", lambda: stranding(site) == {1})
        expect(site.stop(1), 0)
        site.start(1, "--advertise", f"gw.example:{site.port(1)}")
        site.wait_log(1, "less than a week old")
        settle(site)
        check(is_trusted(site, 1, old), "it has not waited")
        replace(site, "--now")
        wait_for("the promise is kept again", lambda: not stranding(site))


def both_limits_count():
    with Site(tls=False) as site:
        site.pki("init", "--names", "old.example,both.example")
        old = found(site)
        replace(site, "--names", "new.example,both.example")
        token = skein("member", "token", "-p", site.port(1)).strip()
        readdress(site, 1, "both.example")
        check(is_trusted(site, 1, old), "a renewal locks the devices out")
        settle(site)
        site.refuses_to_start(2, "", "--join", f"127.0.0.1:{site.port(1)}", "--token", token, "--advertise", "old.example:7379")
        site.wait_log(1, "limited to other names than old.example")


def main():
    machines_come_and_move()
    a_node_that_has_moved_stays()
    without_the_old_key()
    both_limits_count()


run(main)
