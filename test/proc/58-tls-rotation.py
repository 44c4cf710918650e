# all: twelve reloads under load
"""A03, A04: every key, certificate and the authority are replaced under load, by the steps that `skein pki rotate` prints."""
import concurrent.futures
import os
import shutil
import ssl

from harness import RespError, check, expect, figure, run, wait_for
from secure import Site, TlsResp, connect, context, http_get, until_closed, works


class Load:
    """For each node, one connection that keeps writing, and new connections to the client and HTTP ports. Any refusal is an exception."""

    def __init__(self, site):
        self.site, self.running = site, True
        self.acknowledged, self.errors = [], []
        self.rounds = {number: 0 for number in site.numbers}
        self.tls = context(site.authorities, site.user("app"))
        self.pool = concurrent.futures.ThreadPoolExecutor()
        self.threads = [self.pool.submit(self.work, number) for number in site.numbers]

    def work(self, number):
        with self.site.client(number) as lasting:
            while self.running:
                with TlsResp(self.site.port(number), self.tls) as fresh:
                    for name, client in (("lasting", lasting), ("fresh", fresh)):
                        keys = [f"{name}:{number}:{self.rounds[number]}:{i}" for i in range(20)]
                        for key, reply in zip(keys, client.pipeline([("SET", key, key) for key in keys])):
                            (self.errors if isinstance(reply, RespError) else self.acknowledged).append(key)
                check("200 OK" in http_get(self.site.http_port(number), self.tls, "/live"), "HTTPS")
                self.rounds[number] += 1

    def goes_on(self):
        before, count = dict(self.rounds), len(self.acknowledged)
        wait_for("the load goes on", lambda: any(thread.done() and thread.result() for thread in self.threads) or
                 len(self.acknowledged) > count + 120 and all(self.rounds[n] > before[n] + 1 for n in before), 60)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.running = False
        for thread in self.threads:
            thread.result()


def reload(site, load, number):
    before = site.log(number).count("certificates loaded")
    site.reload(number)
    wait_for("it has reloaded", lambda: site.log(number).count("certificates loaded") > before)
    load.goes_on()


def spread_authorities(site, load):
    for number in site.numbers:
        if number != 1:
            shutil.copy(site.authorities, site.path(f"{number}/tls"))
        reload(site, load, number)


def renew_nodes(site, load):
    for number in site.numbers:
        site.renew(number)
        reload(site, load, number)
        with open(site.path(f"{number}/tls/node.crt")) as file:
            wanted = ssl.PEM_cert_to_DER_cert(file.read())
        for port in (site.port(number), site.peer_port(number), site.http_port(number)):
            with connect(port, load.tls) as connection:
                check(connection.getpeercert(True) == wanted, f"port {port} shows the old certificate")


def main():
    with Site(3) as site:
        site.start_all()
        forgotten = site.user("forgotten")
        with Load(site) as load, site.client(2, forgotten) as old:
            load.goes_on()
            renew_nodes(site, load)
            site.pki("rotate")
            spread_authorities(site, load)
            load.tls = context(site.authorities, site.user("app"))
            load.goes_on()
            renew_nodes(site, load)
            expect(old.call("PING"), "PONG")
            check(all("certificate is" not in line for n in site.numbers for line in site.log(n).splitlines() if "link" in line), "a link was cut early")
            site.pki("retire")
            spread_authorities(site, load)
            until_closed(old.socket)
            check(not works(site.client(2, forgotten), "PING"), "the old authority is still trusted")
            site.wait_log(1, "certificate is from an unknown authority")  # its links were made under the old one
        large = os.urandom(2 << 20)
        with site.client(2) as client:
            wait_for("a large write", lambda: works(client, "SET", "large", large))
        for number in site.numbers:
            with site.client(number) as client:
                wait_for("it serves", lambda: works(client, "GET", "x"))
                check(client.call("MGET", "large", *load.acknowledged) == [large, *map(str.encode, load.acknowledged)], "writes were lost")
        figure("rotation", f"{len(load.acknowledged)} writes acknowledged, none lost, {len(load.errors)} errors; {2 * sum(load.rounds.values())} connections, none refused")


run(main)
