"""Each limit on connections that have not logged in, and that logging in lifts it."""
import contextlib

from harness import Resp, check, expect, run, wait_for
from secure import Site, TlsResp, client_hello, connect, context, metric, until_closed, works


def closed(admin, port, reason):
    return metric(admin, f'skein_connections_refused_total{{port="{port}",reason="{reason}"}}')


@contextlib.contextmanager
def node(site, *settings):
    """Deadlines that are not named are long. Yields a connection that has logged in."""
    long = [word for name in ("first-byte", "handshake", "login", "request") for word in (f"--{name}-timeout", "1h")]
    site.start_all(*long, *settings)

    def log_in():
        with contextlib.suppress(OSError):  # a short deadline may catch this one, too
            client = site.client(1, site.path("default/client"))
            return works(client, "PING") and client
    with wait_for("a login", log_in, 60) as admin:
        yield admin
    expect(site.stop(1), 0)


def deadlines(site, tls):
    for setting, over, data in (("first-byte", None, b""), ("handshake", None, client_hello(tls)), ("login", tls, b"GET /")):
        with node(site, f"--{setting}-timeout", "50ms") as admin:
            connections = [connect(site.port(1), over), connect(site.http_port(1), over)]
            for connection in connections:
                with contextlib.suppress(OSError):
                    connection.sendall(data)
            for port, connection in zip(("client", "http"), connections):
                until_closed(connection)
                check(closed(admin, port, setting.replace("-", "_") + "_timeout") >= 1, f"{setting} on the {port} port")


def E08_bytes(site, admin, tls):
    for count, over in enumerate((None, tls), 1):
        connection = connect(site.port(1), over)
        connection.sendall(b"GET k\r\n" * 1000)
        check(len(until_closed(connection)) <= 16384, "too many errors were sent")
        expect(closed(admin, "client", "output"), count)
    before = metric(admin, "skein_client_received_bytes_total")
    with connect(site.port(1)) as connection:
        connection.sendall(b"\r\n" * 30000)  # no replies
        wait_for("it is read", lambda: metric(admin, "skein_client_received_bytes_total") >= before + 32768)
        for _ in range(10):
            admin.call("PING")
        check(metric(admin, "skein_client_received_bytes_total") < before + 60000, "all of it was read")
    value = b"v" * 300000
    for client in (TlsResp(site.port(1), tls), Resp(site.port(1), 60)):
        with client:
            check(client.pipeline([("AUTH", "secret"), ("SET", "k", value), ("GET", "k")]) == ["OK", "OK", value], "a pipeline behind AUTH")


def A08_connections(site, admin, tls):
    with TlsResp(site.port(1), tls, "127.0.0.3") as early:
        crowd = [connect(site.port(1), source="127.0.0.2") for _ in range(40)]
        for connection in crowd[:33]:
            until_closed(connection)
        expect(metric(admin, 'skein_connections_pending{port="client"}'), 8)
        check(closed(admin, "client", "crowded") >= 33, "they are counted")
        with TlsResp(site.port(1), tls, "127.0.0.4") as late:
            expect([client.call("AUTH", "secret") for client in (early, late)], ["OK", "OK"])


def main():
    with Site() as site:
        site.user("default")
        tls = context(site.authorities)
        with node(site, "--logins-max", 8) as admin:
            admin.call("ACL", "SETUSER", "default", ">secret")
            E08_bytes(site, admin, tls)
            A08_connections(site, admin, tls)
        deadlines(site, tls)


run(main)
