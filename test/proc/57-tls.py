# all: about twenty starts of a node
"""TLS on every port: what must work, and handshakes that must fail."""
import contextlib
import datetime
import ipaddress
import os
import shutil
import socket
import ssl
import struct
import subprocess
import warnings

from harness import BUILD, cannot_run, check, expect, figure, run, wait_for
from secure import Site, TlsResp, client_hello, connect, context, metric, skein, until_closed, works

try:
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
except ImportError:
    cannot_run("python3-cryptography is not installed; script/bootstrap installs it")

warnings.simplefilter("ignore", DeprecationWarning)  # of TLS 1.0
SERVER, CLIENT = x509.ExtendedKeyUsageOID.SERVER_AUTH, x509.ExtendedKeyUsageOID.CLIENT_AUTH
PEM = serialization.Encoding.PEM
refused = []


def read(path):
    with open(path, "rb") as file:
        return file.read()


def write(path, data):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
        file.write(data)


def forge(site, by=None, key=None, signer=None, days=(-1, 1), uris=("skein:node:2",), purposes=(SERVER, CLIENT), names=("node 2",), authority=False,
          extension=None):
    """A good certificate of node 2, except for what the arguments change."""
    issuer = by or site.path("1/tls/ca")
    key = key or ec.generate_private_key(ec.SECP256R1())
    start, end = (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=n) for n in days)
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name) for name in names])
    above = subject if signer is key else x509.load_pem_x509_certificate(read(issuer + ".crt")).subject
    made = x509.CertificateBuilder(above, subject, key.public_key(), x509.random_serial_number()).not_valid_before(start).not_valid_after(end)
    others = x509.SubjectAlternativeName([*map(x509.UniformResourceIdentifier, uris), x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
    for one in filter(None, (others, x509.BasicConstraints(authority, None), purposes and x509.ExtendedKeyUsage(purposes), extension)):
        made = made.add_extension(one, critical=one is extension)
    made = made.sign(signer or serialization.load_pem_private_key(read(issuer + ".key"), None), hashes.SHA256())
    pair = site.path(made.serial_number)
    write(pair + ".crt", made.public_bytes(PEM) + (read(by + ".crt") if by else b""))
    write(pair + ".key", key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    return pair


def invalid_certificates(site):
    skein("pki", "init", "--dir", site.path("foreign"))
    key = ec.generate_private_key(ec.SECP256R1())
    return {
        "self-signed": forge(site, key=key, signer=key),
        "of another authority": forge(site, by=site.path("foreign/ca")),
        "with our authority's name and another's signature": forge(site, signer=key),
        "expired": forge(site, days=(-3, -0.01)),
        "not yet valid": forge(site, days=(0.01, 3)),
        "issued by a node": forge(site, by=site.path("1/tls/node")),
        "issued by a client": forge(site, by=site.user("mallory")),
        "issued by an intermediate": forge(site, by=forge(site, authority=True, names=["intermediate"])),
        "RSA with 1024 bits": forge(site, key=rsa.generate_private_key(65537, 1024)),
        "for signing code": forge(site, purposes=[x509.ExtendedKeyUsageOID.CODE_SIGNING]),
        "with an unknown critical extension": forge(site, extension=x509.UnrecognizedExtension(x509.ObjectIdentifier("1.2.3.4"), b"\5\0")),
    }


def certificates_of_no_node(site):
    return {
        "a client's": site.user("2"),
        "the authority's": site.path("1/tls/ca"),
        "only for clients": forge(site, purposes=[CLIENT]),
        "only for servers": forge(site, purposes=[SERVER]),
        "without purposes": forge(site, purposes=None),
        "an intermediate's": forge(site, authority=True),
        "the number only in the common name": forge(site, uris=[], names=["skein:node:2"]),
        "two numbers": forge(site, uris=["skein:node:3", "skein:node:2"]),
        **{f"node {n!r}": forge(site, uris=[f"skein:node:{n}"]) for n in ("", "0", "02", "2x", "2\0", "4294967298")},
    }


def answer(port, tls, request):
    """The first bytes of the reply, or b"" if the connection is refused."""
    try:
        with connect(port, tls) as connection:
            connection.sendall(request)
            return connection.recv(4096)
    except (ssl.SSLError, ConnectionError):
        return b""


def must_refuse(what, reply):
    check(not reply, f"{what} was answered: {reply}")
    refused.append(what)


def serve_once(listener, pair):
    """Plays a server with this certificate, and returns the first bytes that it is sent."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.set_ciphers("ALL:@SECLEVEL=0")
    server.load_cert_chain(pair + ".crt", pair + ".key")
    listener.settimeout(30)
    try:
        with server.wrap_socket(listener.accept()[0], server_side=True) as connection:
            return connection.recv(4096)
    except (ssl.SSLError, ConnectionError):
        return b""


def hello_of(site, number, to, pair, **start):
    """What node `number` says when it dials `to` and is shown this certificate."""
    with socket.create_server(("127.0.0.1", site.peer_port(to))) as listener:
        site.start(number, **start)
        hello = serve_once(listener, pair)
    expect(site.stop(number), 0)
    return hello


def limited(site, pair, version, ciphers="ALL"):
    tls = context(site.authorities, pair)
    tls.minimum_version = tls.maximum_version = version
    tls.set_ciphers(ciphers + ":@SECLEVEL=0")
    return tls


def A02_only_nodes_are_peers(site, hello):
    invalid, no_nodes = invalid_certificates(site), certificates_of_no_node(site)
    check(hello_of(site, 1, 2, forge(site)), "the unchanged forgery is accepted")
    for name in ("of another authority", "expired", "a client's", "only for servers", "two numbers"):
        must_refuse(f"dialling: {name}", hello_of(site, 1, 2, {**invalid, **no_nodes}[name]))
    site.start(1)
    of_no_peer = {"none": None, **invalid, **no_nodes}
    too_new = of_no_peer.pop("not yet valid")  # made while its node's clock was ahead, and renewed only over a link
    for name, pair in of_no_peer.items():
        must_refuse(f"peer port: {name}", answer(site.peer_port(1), context(site.authorities, pair), hello))
    must_refuse("peer port: no TLS", answer(site.peer_port(1), None, hello))
    with connect(site.peer_port(1), context(site.authorities, site.path("3/tls/node"))) as impostor:
        impostor.sendall(hello)
        check(b"node 2 has the certificate of node 3" in until_closed(impostor), "node 3 passes as node 2")
    check("peer linked" not in site.log(1), "one of them was linked")
    check(answer(site.peer_port(1), context(site.authorities, forge(site)), hello), "the unchanged forgery is accepted")
    site.wait_log(1, "peer linked")
    check(answer(site.peer_port(1), context(site.authorities, too_new), hello), "a peer's certificate from the future is accepted")
    for name, pair in invalid.items():
        must_refuse(f"client port: {name}", answer(site.port(1), context(site.authorities, pair), b"QUIT\r\n"))
    expect(site.stop(1), 0)


def A07_old_versions_and_weak_suites(site, hello):
    pair, versions = site.path("2/tls/node"), ssl.TLSVersion
    ports = {"client": (site.port(1), b"QUIT\r\n"), "peer": (site.peer_port(1), hello), "HTTP": (site.http_port(1), b"GET /live HTTP/1.0\r\n\r\n")}
    good = client_hello(context(site.authorities))
    site.start(1)
    for name, (port, request) in ports.items():
        check(answer(port, limited(site, pair, versions.TLSv1_3), request), f"TLS 1.3 on the {name} port")
        for version in (versions.TLSv1, versions.TLSv1_1, versions.TLSv1_2):
            check(client_hello(limited(site, pair, version)), "Python can send it")
            must_refuse(f"{name} port: {version}", answer(port, limited(site, pair, version), request))
        for what, data in {"a huge record": b"\x16\3\1\xff\xff" + good, "a huge hello": good[:6] + b"\xff" + good[7:],
                           "Finished first": good[:5] + b"\x14" + good[6:], "a hello of zeros": good[:9].ljust(len(good), b"\0")}.items():
            connection = connect(port)
            connection.sendall(data)
            must_refuse(f"{name} port: {what}", until_closed(connection)[7:])  # only an alert
    expect(site.stop(1), 0)
    site.start(1, "--tls-version-min", "1.2", "--tls-auth-clients", "yes", "--tls-on-loopback", "yes")
    expect(answer(site.port(1), limited(site, pair, versions.TLSv1_2), b"QUIT\r\n"), b"+OK\r\n")
    must_refuse("TLS 1.2 between nodes", answer(site.peer_port(1), limited(site, pair, versions.TLSv1_2), hello))
    for ciphers in ("ECDHE-ECDSA-AES128-SHA", "ECDHE-ECDSA-AES256-SHA384", "eNULL", "aNULL"):
        must_refuse(ciphers, answer(site.port(1), limited(site, pair, versions.TLSv1_2, ciphers), b"QUIT\r\n"))
    must_refuse("no client certificate", answer(site.port(1), context(site.authorities), b"QUIT\r\n"))
    with open(site.authorities, "rb") as file:
        expect(answer(site.http_port(1), context(site.authorities), b"GET /ca.crt HTTP/1.0\r\n\r\n").partition(b"\r\n\r\n")[2], file.read())
    browse = b"GET /browse?commands=TYPE+a%0A HTTP/1.0\r\nX-Requested-With: test\r\n\r\n"
    check(b"needs a client certificate" in answer(site.http_port(1), context(site.authorities), browse), "nor is data read by HTTP without one")
    for path in b"/write", b"/api/v2/write", b"/api/v1/write", b"/api/v1/read":
        post = b"POST " + path + b" HTTP/1.0\r\nContent-Encoding: " + (b"snappy" if b"v1" in path else b"identity") + b"\r\nContent-Length: 0\r\n\r\n"
        check(b"needs a client certificate" in answer(site.http_port(1), context(site.authorities), post), f"nor through {path}")
    check(answer(site.port(1), None, b"QUIT\r\n").startswith(b"-DENIED this port needs TLS"), "plain text is refused")
    openssl = ["openssl", "s_client", "-connect", f"127.0.0.1:{site.port(1)}", "-cert", pair + ".crt", "-key", pair + ".key"]
    for words, text in ((["-tls1_2"], "no renegotiation"), (["-tls1_3", "-groups", "ffdhe8192"], "handshake failure")):
        with subprocess.Popen(openssl + words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, bufsize=0) as process:
            if "-tls1_2" in words:
                process.stdin.write(b"R\n")
            process.wait(30)
            must_refuse(text, text.encode() not in process.stderr.read())
    expect(site.stop(1), 0)


def A06_a_clock_in_1970(site, hello):
    control = site.path("control")  # the shim's wall_offset_ns is word 38
    write(control, struct.pack("=304xq", (3600 - int(datetime.datetime.now().timestamp())) * 10**9).ljust(4096, b"\0"))
    site.start(1, environment={"LD_PRELOAD": os.path.join(BUILD, "nemesis-shim.so"), "NEMESIS_CONTROL": control})
    check("time=1970" in site.log(1) and "the clock is earlier" in site.log(1), "it says so")
    must_refuse("1970: long expired", answer(site.peer_port(1), context(site.authorities, forge(site, days=(-9, -2))), hello))
    must_refuse("1970: foreign", answer(site.peer_port(1), context(site.authorities, forge(site, by=site.path("foreign/ca"))), hello))
    check(answer(site.peer_port(1), context(site.authorities, forge(site, days=(0, 9))), hello), "a newer certificate is accepted")
    expect(site.stop(1), 0)


def clients_work(site):
    port, trust = site.port(1), ["--cacert", site.authorities]
    value = os.urandom(8 << 20)
    with site.client(1) as client:
        wait_for("a large write", lambda: works(client, "SET", "large", value))
        check(client.pipeline([("GET", "large"), ("PING",)]) == [value, "PONG"], "it comes back")
        check(not client.socket.session.has_ticket, "no resumption, so no early data")
        client.send(b"*3\r\n$3\r\nSET\r\n$3\r\ncut\r\n$9\r\nshort")  # and no close_notify
    with site.client(1) as client:
        expect(client.call("GET", "cut"), None)
        client.socket.unwrap()  # close_notify both ways
    skein("put", "k", "v", "-p", port, *trust)
    expect(subprocess.check_output(["redis-cli", "--tls", *trust, "-p", str(port), "GET", "k"], timeout=60), b"v\n")
    check("leader" in skein("status", "-p", port, *trust), "status")
    must_refuse("skein: unknown authority", "unknown authority" not in skein("get", "k", "-p", port, "--tls", code=69))
    must_refuse("skein: another host", "another host" not in skein("get", "k", "-h", "127.1", "-p", port, *trust, code=69))
    os.environ["SSL_CERT_FILE"] = site.authorities
    skein("import", f"rediss://localhost:{port}", "--match", "k", "-p", port, "--tls")


def A03_a_bad_pair_keeps_the_old(site):
    own = site.path("1/tls/")
    good = {name: read(own + name) for name in ("ca.crt", "node.crt", "node.key")}

    def pair(**changes):
        made = forge(site, **{"uris": ["skein:node:1"], **changes})
        return {"node.crt": read(made + ".crt"), "node.key": read(made + ".key")}

    def load(files, trouble, there):
        for name, data in files.items():
            write(own + name, data)
        site.reload(1)
        wait_for(f"{trouble} is {there}", lambda: (trouble in watcher.call("INFO")) == there)

    tls = context(site.authorities)
    with TlsResp(site.port(1), tls) as watcher:
        for files in ({"node.key": pair()["node.key"]}, {"node.crt": good["node.crt"][:300]}, {"node.key": b""}, {"ca.crt": good["ca.crt"] + good["ca.crt"][:300]},
                      pair(days=(-3, -0.5)), pair(days=(2, 3)), pair(uris=["skein:node:2"]), pair(signer=ec.generate_private_key(ec.SECP256R1()))):
            load(files, b"certificate_refused", True)
            with connect(site.port(1), tls) as connection:
                expect(connection.getpeercert(True), watcher.socket.getpeercert(True))
            load(good, b"certificate_refused", False)
        site.wait_log(1, "node.key does not belong to the certificate")
        load(pair(days=(-1, 29)), b"certificate_expiring", True)
        expires = metric(watcher, 'skein_certificate_expiry_timestamp_seconds{certificate="node"}')
        expect(round((expires - datetime.datetime.now().timestamp()) / 86400), 29)
        load(pair(days=(-1, 31)), b"certificate_expiring", False)
        load(good, b"certificate_refused", False)

        def serves_the_good_pair():
            with connect(site.port(1), tls) as connection:
                return connection.getpeercert(True) == watcher.socket.getpeercert(True)

        wait_for("the reload has read the key", serves_the_good_pair)  # no trouble ends with this one
        os.mkdir(site.path("elsewhere"))
        for name in (*good, "ca.key"):
            os.rename(own + name, site.path(f"elsewhere/{name}"))
        wait_for("deleted files are put back", lambda: all(os.path.exists(own + name) for name in good))
        expect({name: read(own + name) for name in good}, good)
        expect(os.stat(own + "node.key").st_mode & 0o777, 0o600)
        wait_for("the authority's key is missed", lambda: b"certificate_refused" in watcher.call("INFO"))
        os.rename(site.path("elsewhere/ca.key"), own + "ca.key")
        wait_for("that key is back", lambda: b"certificate_refused" not in watcher.call("INFO"))
    expect(site.stop(1), 0)
    os.chmod(own + "node.key", 0o644)
    site.refuses_to_start(1, "open to all users")
    os.unlink(own + "node.crt")
    site.refuses_to_start(1, "node.crt: No such file")


def a_full_node_says_so(site):
    site.start(1, "--clients-max", 1)
    words = "status", "-p", site.port(1), "--cacert", site.authorities

    def take_the_place():
        with contextlib.suppress(OSError):
            held.append(client := TlsResp(site.port(1), context(site.authorities)))
            return client.call("PING")
    held = []
    wait_for("a client has the only place", take_the_place)
    said = skein(*words, code=69)
    check("clients-max" in said, said)


def spare_places_go_by_the_certificate(site):
    app, admin = site.user("app"), site.user("admin")
    site.start_all("--clients-max", 32, "--request-timeout", "30s")
    with site.client(1, admin) as first:
        first.call("ACL", "SETUSER", "app", "on", "+ping")
        first.call("ACL", "SETUSER", "admin", "on", ">secret", "+@all")
        first.call("AUTH", "admin", "secret")
        first.call("ACL", "SETUSER", "default", "off")
        held = []
        for _ in range(31):
            held.append(site.client(1, app))
            expect(held[-1].call("PING"), "PONG")
        expect(until_closed(connect(site.port(1), context(site.authorities, app))), b"-ERR max number of clients reached\r\n")

        def gets_in():
            with contextlib.suppress(OSError), site.client(1, admin) as client:
                return works(client, "PING")
        wait_for("the administrator gets in", gets_in)


def without_tls():
    with Site(tls=False) as site:
        check("ACL SETUSER" in site.refuses_to_start(1, "skein pki init", "--bind", "0.0.0.0"), "it names both commands")
        site.start_all()
        site.reload(1)
        site.wait_log(1, "no certificates to reload")
        maps = read(f"/proc/{site.processes[1].pid}/maps")
        check(b"libcrypto" not in maps and b"libseccomp" not in maps, "unused libraries are loaded")


def main():
    if not shutil.which("openssl"):
        cannot_run("openssl is not installed; script/bootstrap installs it")
    without_tls()
    with Site(3) as site:
        hello = hello_of(site, 2, 1, site.path("1/tls/node"))
        A02_only_nodes_are_peers(site, hello)
        A07_old_versions_and_weak_suites(site, hello)
        if os.path.exists(os.path.join(BUILD, "nemesis-shim.so")):  # builds with sanitizers have none
            A06_a_clock_in_1970(site, hello)
    with Site() as site:
        site.start_all()
        clients_work(site)
        A03_a_bad_pair_keeps_the_old(site)
    with Site() as site:
        a_full_node_says_so(site)
    with Site() as site:
        spare_places_go_by_the_certificate(site)
    figure("handshakes refused", len(refused))


run(main)
