"""Debian's Mosquitto, its clients, and certificates of another authority than Skein's."""
import contextlib
import os
import shutil
import socket
import subprocess

from harness import cannot_run, check, wait_for

MOSQUITTO = shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin")


def need():
    if not MOSQUITTO or not shutil.which("mosquitto_pub") or not shutil.which("openssl"):
        cannot_run("apt install mosquitto mosquitto-clients openssl")


def call(*words, code=0, data=None):
    """What it printed. `code` None: any."""
    done = subprocess.run(list(map(str, words)), capture_output=True, input=data, timeout=120)
    text = (done.stdout + done.stderr).decode(errors="replace")
    check(code is None or done.returncode == code, f"{words} ended with {done.returncode}: {text}")
    return text


def succeeds(*words):
    return subprocess.run(list(map(str, words)), capture_output=True, timeout=120).returncode == 0


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def running(config, port):
    """It is stopped cleanly, so it saves its database."""
    with open(config + ".log", "w") as log:
        process = subprocess.Popen([MOSQUITTO, "-c", config], stdout=log, stderr=log)
    try:
        wait_for("Mosquitto listens", lambda: process.poll() is not None or listens(port), 60)
        with open(config + ".log") as log:
            check(process.poll() is None, log.read())
        yield
    finally:
        process.terminate()
        process.wait(60)


def certificate(folder, name, issuer=None, host="IP:127.0.0.1"):
    """NAME.crt and NAME.key with RSA 2048, for 127.0.0.1. Without an issuer it is an authority. Returns the path without an ending."""
    path = os.path.join(folder, name)
    signing = ["-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key", "-addext", "basicConstraints=CA:FALSE",
               "-addext", f"subjectAltName={host}"] if issuer else ["-addext", "keyUsage=keyCertSign"]
    call("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", 2, "-subj", f"/CN={name}", "-keyout", f"{path}.key",
         "-out", f"{path}.crt", *signing)
    return path
