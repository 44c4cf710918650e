# all: several backups, each with a slow key derivation
"""Scheduled backups to OpenSSH's sshd, and to an S3 server of this test's own that checks signatures. With minio or rclone in PATH, to those too.
Single files, as connectors of 0.4.0 write them, are too large for one request or connection. Incremental backups cross a link that breaks,
and their machine is killed. SKEIN_LONG=1: several are made, and not only one beside old ones."""
import base64
import concurrent.futures
import contextlib
import getpass
import glob
import hashlib
import hmac
import http.client
import http.server
import os
import re
import shutil
import ssl
import subprocess
import tempfile
import threading
import time
import urllib.parse

from backups import add_as_of_0_4, saved
from connectors import Machines, family
from harness import LONG, bytes_written, can_bind, cannot_run, check, expect, figure, run, wait_for
from links import Link
from nodes import fields, skein

ACCESS_KEY, SECRET_KEY, REGION = "site7", "the/secret+key-of-site7", "eu-west-3"
PART = 5 << 20
RCLONE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "skein-peers/rclone/bin/rclone")


def signature(method, target, headers, signed):
    """As "Signature Calculations for the Authorization Header" in S3's API reference has it."""
    path, _, query = target.partition("?")
    pairs = sorted((name, urllib.parse.quote(value, safe="")) for name, value in urllib.parse.parse_qsl(query, True))
    canonical = "\n".join([method, path, "&".join(map("=".join, pairs)), *(f"{name}:{headers[name]}" for name in signed), "", ";".join(signed),
                           headers["x-amz-content-sha256"]])
    scope = [headers["x-amz-date"][:8], REGION, "s3", "aws4_request"]
    key = b"AWS4" + SECRET_KEY.encode()
    for part in *scope, "\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope), hashlib.sha256(canonical.encode()).hexdigest()]):
        key = hmac.digest(key, part.encode(), "sha256")
    return f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{'/'.join(scope)},SignedHeaders={';'.join(signed)},Signature={key.hex()}"


def md5_of(body):
    return base64.b64encode(hashlib.md5(body).digest()).decode()


class Bucket(http.server.BaseHTTPRequestHandler):
    """Its lists have two objects a page. The first request for each last part fails. It wants checksums, as with Object Lock."""
    protocol_version = "HTTP/1.1"
    objects, uploads, failed, mood = {}, {}, set(), None

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.send_header("ETag", f'"{hashlib.md5(self.body).hexdigest()}"')
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def listing(self, query):
        keys = sorted(key for key in self.objects if key.startswith(query["prefix"]) and key > query.get("start-after", ""))
        contents = "".join(f"<Contents><Key>{key}</Key></Contents>" for key in keys[:2])
        return f"<ListBucketResult><IsTruncated>{str(len(keys) > 2).lower()}</IsTruncated>{contents}</ListBucketResult>".encode()

    def fails_once(self, what):
        is_first = what not in self.failed
        self.failed.add(what)
        return is_first

    def serve_upload(self, key, query):
        if self.command == "GET":
            ours = [(key, name) for key, name in self.uploads if key.startswith(query["prefix"])]
            return self.answer(200, "".join(f"<Upload><Key>{key}</Key><UploadId>{name}</UploadId></Upload>" for key, name in ours).encode())
        if "uploads" in query:
            self.uploads[key, "an/id+1="] = {}
            return self.answer(200, b"<InitiateMultipartUploadResult><UploadId>an/id+1=</UploadId></InitiateMultipartUploadResult>")
        if self.command == "PUT" and len(self.body) < PART and self.fails_once(self.path):
            self.close_connection = True
            return None
        if self.command == "PUT":
            self.uploads[key, query["uploadId"]][query["partNumber"]] = self.body
            return self.answer(200)
        parts = self.uploads.pop((key, query["uploadId"]))
        if self.command == "POST":
            named = re.findall(r'<PartNumber>(\d+)</PartNumber><ETag>"(\w+)"</ETag>', self.body.decode())
            self.objects[key] = b"".join(parts[number] for number, tag in named if hashlib.md5(parts[number]).hexdigest() == tag)
        return self.answer(200 if self.command == "POST" else 204)

    def serve_range(self, key):
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        whole = self.objects[key]
        if self.mood == "ignores ranges":
            self.answer(200, whole)
        elif self.mood == "as rclone":
            self.answer(200, whole[first:last + 1], **{"Content-Range": f"bytes {first}-{min(last, len(whole) - 1)}/{len(whole)}"})
        else:
            self.answer(*(503, b"<Error><Code>SlowDown</Code></Error>") if first and self.fails_once(key) else (206, whole[first:last + 1]))

    def serve(self):
        body = self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, query = self.path.partition("?")
        key, given = path.removeprefix("/bucket/"), self.headers["Authorization"]
        if self.mood == "portal":
            self.answer(200, b"<html>Please log in</html>")
        elif (self.mood == "tells" or self.headers["x-amz-content-sha256"] != hashlib.sha256(body).hexdigest()
              or given != signature(self.command, self.path, self.headers, given.split("SignedHeaders=")[1].split(",")[0].split(";"))):
            self.answer(403, f"<Error><Code>SignatureDoesNotMatch</Code><Message>Is it {SECRET_KEY}?\x1b[2J</Message></Error>".encode())
        elif self.command == "PUT" and self.headers["Content-MD5"] != md5_of(body):
            self.answer(400, b"<Error><Code>InvalidDigest</Code></Error>")
        elif re.search(r"(^|&)upload(s|Id)=", query):
            self.serve_upload(key, dict(urllib.parse.parse_qsl(query, True)))
        elif "Range" in self.headers:
            self.serve_range(key)
        elif self.command == "PUT":
            self.objects[key] = body[:-1] if self.mood == "damages" else body
            self.answer(200)
        elif self.command == "DELETE":
            self.objects.pop(key, None)
            self.answer(204)
        else:
            self.answer(200, self.listing(dict(urllib.parse.parse_qsl(query, True))) if path == "/bucket" else self.objects[key])

    do_GET = do_PUT = do_POST = do_DELETE = serve


@contextlib.contextmanager
def serving(port, *words, **options):
    """Behind a link, a server that has ended shows only as "Failed getting banner". So a failure tells what became of it."""
    with tempfile.TemporaryFile() as log:
        process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options)
        try:
            wait_for(f"{words[0]} listens", lambda: not can_bind(port), 60)
            yield
        except Exception:
            log.seek(0)
            print(f"---- {words[0]}, with the exit code {process.poll()}\n{log.read()[-1500:].decode(errors='replace')}")
            raise
        finally:
            process.terminate()
            process.wait(60)


def secrets(site, credentials):
    return "--credentials", site.write("credentials", credentials), "--passphrase-file", site.write("passphrase", "sesame")


def add(site, name, to, credentials, *words):
    site.skein("connector", "add", name, "backup", "--to", to, *secrets(site, credentials), "--replace", "--node", 1, *words)
    os.remove(site.path("credentials"))


def add_old(site, name, to, credentials, *words):
    add_as_of_0_4(site, name, "--to", to, *secrets(site, credentials), *words)


def test(site, name, text, code=0):
    """Again while the machine has an earlier definition."""
    said = [""]

    def says():
        said[0] = site.skein("connector", "test", name, code=None)
        return text in said[0] and ("works on" in said[0]) == (code == 0)
    wait_for((text, said), says, 60, 0.2)
    return said[0]


def prefix_of(site, name):
    return f"{name}-{fields(site.call(1, 'NODE', 'STATUS'))['cluster'].decode()[:8]}-"


def saves_and_prunes(site, name, to, credentials, names, read, write, size=PART + 300_000):
    """`names` lists the store, and `read` and `write` are for a file of it."""
    site.call(1, "SET", "large", os.urandom(size))
    for number in 1, 2:
        write(f"{prefix_of(site, name)}00000{number}-20200101T000000Z.backup", b"old")
    if LONG:
        add_old(site, name, to, credentials, "--every", "1s", "--keep", 2)
        wait_for(f"{name} makes a third backup", lambda: any(one.endswith(".backup") and one.split("-")[-2] > "000004" for one in names()), 180, 0.2)
    add_old(site, name, to, credentials, "--keep", 2)
    site.wait_state(name, "rests", lambda state: state["state"] == "waiting" and 2000 * LONG < state["success_age_ms"] < 86400_000)
    test(site, name, "has 2 backups")
    kept = sorted(one for one in names() if not one.endswith("-partial"))
    expect(len(kept), 2)
    with open(site.path("fetched"), "wb") as file:
        file.write(read(kept[-1]))
    check("default" in skein("restore", site.path("fetched"), "--check", "--passphrase-file", site.path("passphrase")), "it does not restore")
    check("default" in skein("restore", to, "--check", *secrets(site, credentials)), "it does not restore from the store")


def sends_what_is_new(site, name, port, place):
    """place(port) gives the URL and the credentials. The machine dies when the first of two packs has arrived."""
    large, is_dying = os.urandom(5_500_000), True
    site.call(1, "SET", "large", large)
    with Link(port, budget=4_600_000, both_ways=True, edit=lambda data: None if is_dying and link.bytes > 4_800_000 else data) as link:
        to, credentials = place(link.port)
        add(site, name, to, credentials)
        wait_for("the second pack is under way", lambda: link.bytes > 4_800_000, 120)
        site.kill(1)
        check("no scheduled backup" in skein("restore", place(port)[0], "--check", *secrets(site, place(port)[1]), code=1), "half a backup counts")
        is_dying = False
        site.boot(1)
        check(saved(site, name, 1)[1] < 4_000_000, "the first pack was sent again")
        first, large = link.bytes, large[:2_000_000] + os.urandom(50_000) + large[2_000_000:]
        site.call(1, "SET", "large", large)
        add(site, name, to, credentials, "--every", "2s", "--keep", 1)
        second = saved(site, name, 2)[1]
        check(50_000 < second < 500_000, f"the second backup sent {second} bytes")
        written = sum(map(bytes_written, family(site.runners[1].pid)[1:])) if os.geteuid() == 0 else "unknown"
        figure(f"backups of 5.5 MB by {name}:", f"sent {first} and {second} bytes; written to the machine's disk: {written}")
        site.kill(1)
        shutil.rmtree(site.path(1))
        skein("restore", to, "--dir", site.path(1), "--rehearse", *secrets(site, credentials))
    site.boot(1)
    check(site.call(1, "GET", "large") == large, "the restored value differs")


@contextlib.contextmanager
def sftp_server(site, sshd, inside=()):
    """Gives its port, its folder, and credentials up to the name of the known hosts."""
    port, vault = site.port(9), site.path("home/vault")
    os.makedirs(vault)
    for name, passphrase in ("host", ""), ("impostor", ""), ("client", "the-keys-passphrase"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", passphrase, "-f", site.path(name)], check=True)
        with open(site.path(f"{name}.pub")) as file:
            site.write(f"{name}.known", f"[127.0.0.1]:{port} {file.read()}")
    subprocess.run(["ssh-keygen", "-q", "-t", "rsa", "-b", "1024", "-N", "", "-f", site.path("rsa")], check=True)
    if os.geteuid() == 0:
        os.makedirs("/run/sshd", exist_ok=True)
    config = site.write("sshd_config", f"ListenAddress 127.0.0.1:{port}\nHostKey {site.path('host')}\nAuthorizedKeysFile {site.path('client.pub')}\n"
                        f"HostKey {site.path('rsa')}\n"
                        f"StrictModes no\nPidFile none\nPasswordAuthentication no\nSubsystem sftp internal-sftp -d {site.path('home')}\n")
    login = f"user={getpass.getuser()}\nkey={site.path('client')}\npassword=the-keys-passphrase\nknown-hosts="
    with serving(port, *inside, sshd, "-D", "-e", "-f", config):
        yield port, vault, login


def sftp_fails(site, sshd):
    with sftp_server(site, sshd) as (port, vault, login):
        add(site, "nas", f"sftp://127.0.0.1:{port}{vault}", login + site.path("impostor.known"))
        test(site, "nas", "was not OK", 1)
        add(site, "nas", f"sftp://127.0.0.1:{port}{vault}/missing", login + site.path("host.known"))
        test(site, "nas", "No such file", 1)
        expect(os.listdir(vault), [])
    test(site, "nas", "to connect", 1)
    site.skein("connector", "remove", "nas")


def by_sftp(site, sshd):
    def read(name):
        with open(f"{vault}/{name}", "rb") as file:
            return file.read()

    def write(name, content):
        with open(os.open(f"{vault}/{name}", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            file.write(content)
    with sftp_server(site, sshd) as (port, vault, login), Link(port, budget=1_400_000, both_ways=True) as link, open(site.path("host.pub")) as host:
        known = site.write("link.known", f"[127.0.0.1]:{link.port} {host.read()}")
        # Another writer has its file open, and goes on writing when this backup is stored.
        with open(f"{vault}/{prefix_of(site, 'nas')}partial", "wb") as other:
            write(f"{prefix_of(site, 'nas')}000002-20200101T000000Z.backup.0123456789abcdef.skein-partial", b"left")
            saves_and_prunes(site, "nas", f"sftp://127.0.0.1:{link.port}/~/vault", login + known, lambda: os.listdir(vault), read, write, 1_900_000)
            other.write(b"late")
        check(not any(read(name) == b"left" or read(name).startswith(b"late") for name in os.listdir(vault)), os.listdir(vault))
        expect({os.stat(path).st_mode & 0o777 for path in glob.glob(f"{vault}/*")}, {0o600})


def increments_by_sftp(site, sshd):
    """The known hosts are as ssh-keyscan may print them, and Notepad save them."""
    with sftp_server(site, sshd) as (port, _, login), open(site.path("rsa.pub")) as rsa, open(site.path("host.pub")) as ed25519:
        keys = rsa.read().strip(), ed25519.read().strip()

        def place(port):
            known = "\ufeff# SSH-2.0\r\n" + "".join(f"[127.0.0.1]:{port} {key}\r\n" for key in keys)
            return f"sftp://127.0.0.1:{port}/~/vault", login + site.write(f"{port}.known", known)
        sends_what_is_new(site, "sftp", port, place)


def sftp_is_full(site, sshd):
    small_disk = "unshare", "-m", "sh", "-c", f'mount -t tmpfs -o size=200k none {site.path("home/vault")} && exec "$@"', "-"
    with sftp_server(site, sshd, small_disk) as (port, _, login):
        site.call(1, "SET", "large", os.urandom(300_000))
        add(site, "nas", f"sftp://127.0.0.1:{port}/~/vault", login + site.path("host.known"))
        site.wait_state("nas", "says why", lambda state: "is full: make room" in state["words"])


def by_own_s3(site):
    skein("pki", "init", "--dir", site.path("pki"))
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Bucket)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(site.path("pki/node.crt"), site.path("pki/node.key"))
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    to, login = f"s3+tls://127.0.0.1:{server.server_port}/bucket/sites/7", f"access-key={ACCESS_KEY}\nsecret-key={SECRET_KEY}\nregion={REGION}\n"
    add_old(site, "cloud", to, login)
    test(site, "cloud", "certificate", 1)
    login += f"cacert={site.path('pki/ca.crt')}\n"

    site.call(1, "SET", "large", os.urandom(300_000))
    Bucket.mood = "damages"
    add_old(site, "cloud", to, login, "--every", "1s")
    site.wait_state("cloud", "notices the damage", lambda state: "other bytes" in state["words"] and state["success_age_ms"] is None)
    wait_for("a damaged backup goes again", lambda: not Bucket.objects)
    Bucket.mood = "portal"
    site.wait_state("cloud", "takes no web page for a list", lambda state: "does not list" in state["words"])
    Bucket.mood = "tells"
    site.wait_state("cloud", "has the server's words", lambda state: "403 SignatureDoesNotMatch: Is it ***??[2J" in state["words"])
    check(SECRET_KEY not in test(site, "cloud", "SignatureDoesNotMatch", 1) + site.runner_log(1), "the server has given the secret away")
    Bucket.objects.clear()
    Bucket.mood = None
    abandoned, foreign = ((f"sites/7/{prefix}000001-20200101T000000Z.backup", "an/id") for prefix in (prefix_of(site, "cloud"), "other-"))
    Bucket.uploads.update({abandoned: {}, foreign: {}})
    saves_and_prunes(site, "cloud", to, login, lambda: list(Bucket.objects), Bucket.objects.get,
                     lambda name, content: Bucket.objects.update({f"sites/7/{name}": content}))
    check(abandoned not in Bucket.uploads and foreign in Bucket.uploads and len(Bucket.failed) >= 2, (list(Bucket.uploads), Bucket.failed))
    Bucket.mood = "ignores ranges"
    test(site, "cloud", "gives no part of an object", 1)
    Bucket.mood = "as rclone"
    test(site, "cloud", "restored it")

    # The last one is too old, and the next cannot be made.
    site.call(1, "DEL", "large")
    Bucket.mood = "damages"
    newest = max(Bucket.objects)
    Bucket.objects[newest[:-len("20200101T000000Z.backup")] + "20200101T000000Z.backup"] = Bucket.objects.pop(newest)
    add_old(site, "cloud", to, login)
    site.wait_state("cloud", "raises an alert", lambda state: state["alert"] and state["success_age_ms"] > 86400_000)
    site.skein("connector", "remove", "cloud")
    expect(len([key for key in Bucket.objects if key.startswith(newest[:-len("20200101T000000Z.backup")])]), 1)
    Bucket.mood = None
    if LONG:
        sends_what_is_new(site, "s3", server.server_port, lambda port: (f"s3+tls://127.0.0.1:{port}/bucket/new", login))


def by_minio(site):
    port = site.port(9)

    def ask(method, target, body=b"", **more):
        headers = {"host": f"127.0.0.1:{port}", "x-amz-content-sha256": hashlib.sha256(body).hexdigest(), "content-md5": md5_of(body), **more,
                   "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
            connection.request(method, target, body, headers={**headers, "Authorization": signature(method, target, headers, sorted(headers))})
            answer = connection.getresponse()
            return answer.status == 200 and (answer.read() or True)
    settings = {"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_SITE_REGION": REGION, "MINIO_BROWSER": "off",
                "MINIO_UPDATE": "off", "HOME": site.folder, "PATH": os.environ["PATH"]}
    with serving(port, "minio", "server", "--address", f"127.0.0.1:{port}", site.path("minio"), env=settings):
        wait_for("a bucket", lambda: ask("PUT", "/bucket"), 60, 0.2)
        to, login = f"s3://127.0.0.1:{port}/bucket/site7", f"access-key={ACCESS_KEY}\nregion={REGION}\nsecret-key="
        add(site, "minio", to, login + "wrong")
        test(site, "minio", "403 SignatureDoesNotMatch", 1)
        saves_and_prunes(site, "minio", to, login + SECRET_KEY,
                         lambda: [part.split("<")[0] for part in ask("GET", "/bucket?list-type=2").decode().split("<Key>")[1:]],
                         lambda name: ask("GET", f"/bucket/{name}"), lambda name, _: ask("PUT", f"/bucket/site7/{name}"))
        site.skein("connector", "remove", "minio")
        rule = (b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"
                b"<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>")
        check(ask("PUT", "/locked", **{"x-amz-bucket-object-lock-enabled": "true"}) and ask("PUT", "/locked?object-lock=", rule), "no Object Lock")
        sends_what_is_new(site, "locked", port, lambda port: (f"s3://127.0.0.1:{port}/locked", login + SECRET_KEY))


def by_rclone(site):
    port = site.port(9)
    os.makedirs(site.path("rclone/bucket"))
    with serving(port, RCLONE, "serve", "s3", site.path("rclone"), "--addr", f"127.0.0.1:{port}", "--auth-key", f"{ACCESS_KEY},{SECRET_KEY}",
                 env={"HOME": site.folder, "PATH": os.environ["PATH"]}):
        to, login = f"s3://127.0.0.1:{port}/bucket/site7", f"access-key={ACCESS_KEY}\nsecret-key={SECRET_KEY}\n"
        site.call(1, "SET", "large", large := os.urandom(5_500_000))
        add(site, "rclone", to, login)
        saved(site, "rclone", 1)
        test(site, "rclone", "restored it, and has 1 backup")
        site.kill(1)
        shutil.rmtree(site.path(1))
        skein("restore", to, "--dir", site.path(1), "--rehearse", *secrets(site, login))
    site.start(1)
    check(site.call(1, "GET", "large") == large, "the restored value differs")


def leaves_room(site):
    """On a disk of 2 MiB, which only the runner sees. And what a holder that died has left there goes."""
    disk, prefix = site.path("disk"), prefix_of(site, "usb")
    os.mkdir(disk)
    site.kill_runner(1)
    script = f'mount -t tmpfs -o size=2m none {disk} && head -c 1500000 /dev/zero >{disk}/{prefix}000001-20200101T000000Z.backup.skein-partial && exec "$@"'
    site.inside = lambda _: ("unshare", "-rm", "sh", "-c", script, "-")
    site.start_runner(1)
    words = "connector", "add", "usb", "backup", "--to", disk, "--passphrase-file", site.write("passphrase", "sesame"), "--node", 1, "--replace"
    site.call(1, "SET", "large", os.urandom(1_950_000))
    site.skein(*words)
    site.wait_state("usb", "stops before the disk is full", lambda state: "is too full: the backup needs more than the 1 MiB" in state["words"])


def on_a_machine(part, *more):
    with Machines(1) as site:
        part(site, *more)


def main():
    sshd = shutil.which("sshd", path=os.environ["PATH"] + ":/usr/sbin")
    mounts = not subprocess.run(["unshare", "-rm", "mount", "-t", "tmpfs", "none", "/tmp"], capture_output=True).returncode
    parts = [(by_own_s3,)] + [(by_sftp, sshd), (sftp_fails, sshd)] * bool(sshd) + [(leaves_room,)] * mounts + [(by_minio,)] * bool(shutil.which("minio"))
    parts += [(increments_by_sftp, sshd)] * bool(sshd) + [(sftp_is_full, sshd)] * bool(sshd and mounts and os.geteuid() == 0)
    parts += [(by_rclone,)] * os.path.exists(RCLONE)
    with concurrent.futures.ThreadPoolExecutor(len(parts)) as pool:
        for one in [pool.submit(on_a_machine, *part) for part in parts]:
            one.result()
    if not sshd or not mounts:
        cannot_run("it needs user namespaces" if sshd else "openssh-server is not installed")
    if not os.path.exists(RCLONE):
        cannot_run("all else has passed, but script/bootstrap needs micromamba to install rclone")


run(main)
