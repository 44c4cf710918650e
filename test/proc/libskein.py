"""What the tests of libskein share: building programs against it, calling it through ctypes, and a proxy that cuts connections."""
import contextlib
import ctypes
import os
import re
import shutil
import socket
import struct
import subprocess
import threading
from ctypes import POINTER, byref, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from pathlib import Path

from harness import BUILD, ROOT, check

OK, ABSENT, CONFLICT, REFUSED, NOT_APPLIED, UNKNOWN, APPLIED, WEAKER, INVALID = range(9)
EVENTUAL, CAUSAL, LINEARIZABLE = range(3)
FRESH, LOCAL, REMEMBERED = range(3)
FIXED_NODES = 1
SHARED = os.path.join(BUILD, "libskein.so.0")


def output(*words, **more):
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, timeout=500, **more)
    check(done.returncode == 0, f"{words}: {done.returncode} {done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


class Installed:
    """The library, its header and skein.pc in a folder outside the checkout."""

    def __init__(self, folder):
        self.folder = Path(folder)
        shutil.copytree(Path(ROOT, "include"), self.folder / "include")
        for name in SHARED, Path(BUILD, "libskein.a"):
            shutil.copy(name, folder)
        (self.folder / "libskein.so").symlink_to("libskein.so.0")
        text = re.sub(r"(?m)^(prefix|libdir)=.*", rf"\1={folder}", Path(BUILD, "meson-private/skein.pc").read_text())
        (self.folder / "skein.pc").write_text(text)

    def flags(self, *more):
        return output("pkg-config", "--cflags", "--libs", *more, "skein", env={**os.environ, "PKG_CONFIG_PATH": str(self.folder)}).split()

    def build(self, source, *more, compiler="cc", static=False):
        copy = Path(shutil.copy(Path(ROOT, source), self.folder))
        flags = ["-Wl,-Bstatic", *self.flags("--static"), "-Wl,-Bdynamic"] if static else [*self.flags(), f"-Wl,-rpath,{self.folder}"]
        output(compiler, "-Wall", "-Wextra", "-Wconversion", "-Werror", "-o", copy.stem, copy.name, *flags, *more, cwd=self.folder)
        return copy.with_suffix("")


# ---- ctypes ----

class Options(ctypes.Structure):
    _fields_ = [("size", c_size_t), *((name, c_char_p) for name in ("user", "password", "authorities", "certificate", "key")),
                ("timeout_ms", c_uint32), ("connections", c_uint32), ("flags", c_uint64)]


class Reply(ctypes.Structure):
    def plain(self):
        if self.type == 3:
            return [self.items[i].plain() for i in range(self.count)]
        return None if self.type == 0 else self.integer if self.type == 2 else ctypes.string_at(self.text, self.size)


Reply._fields_ = [("type", c_int), ("integer", c_int64), ("text", c_void_p), ("size", c_size_t), ("items", POINTER(Reply)), ("count", c_size_t)]


class Lease(ctypes.Structure):
    _fields_ = [("token", c_int64), ("until_ms", c_int64)]


lib = ctypes.CDLL(SHARED)
lib.skein_problem.restype = lib.skein_node_address.restype = c_char_p
DOUBLE = (c_void_p * 3)(8, *(ctypes.cast(function, c_void_p) for function in (lib.skein_double_encode, lib.skein_double_decode)))


def problem():
    return lib.skein_problem().decode(errors="replace")


def gives(result, wanted, text=""):
    check(result == wanted and text in problem(), f"result {result}, not {wanted} with {text!r}: {problem()}")


def open_handle(nodes, timeout_ms=60000, **more):
    options = Options(size=ctypes.sizeof(Options), timeout_ms=timeout_ms,
                      **{name: value.encode() if isinstance(value, str) else value for name, value in more.items()})
    db = Db()
    return lib.skein_open(nodes.encode(), byref(options), byref(db)), db


def connect(*ports, scheme="", **options):
    result, db = open_handle(scheme + ",".join(f"127.0.0.1:{port}" for port in ports), **options)
    gives(result, OK)
    return contextlib.closing(db)


class Db(c_void_p):
    def close(self):
        lib.skein_close(self)

    def call(self, *words):
        """The result; the reply is then in self.reply."""
        words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        reply, count = POINTER(Reply)(), len(words)
        result = lib.skein_command(self, byref(reply), c_size_t(count), (c_char_p * count)(*words), (c_size_t * count)(*map(len, words)))
        check(bool(reply) == (result == OK), f"a reply with result {result}")
        self.reply = reply.contents.plain() if reply else None
        lib.skein_reply_free(reply)
        return result

    def ask(self, *words):
        gives(self.call(*words), OK)
        return self.reply

    def bind(self, key, consistency, wanted=OK):
        """If `wanted` is None any result will do, and the value may be false."""
        value = Value()
        result = lib.skein_value_bind(self, key.encode(), consistency, DOUBLE, byref(value))
        gives(result, result if wanted is None else wanted)
        return value


class Value(c_void_p):
    def get(self):
        number = ctypes.c_double()
        return lib.skein_value_get(self, byref(number)), number.value

    def get_or_stale(self, bound_ms=500):
        number, freshness = ctypes.c_double(), c_int()
        return lib.skein_value_get_or_stale(self, bound_ms, byref(number), byref(freshness)), number.value, freshness.value

    def set(self, number):
        return lib.skein_value_set(self, byref(ctypes.c_double(number)))

    def compare_set(self, old, new):
        return lib.skein_value_compare_set(self, byref(ctypes.c_double(old)), byref(ctypes.c_double(new)))


# ---- A proxy ----

class Proxy:
    """Passes requests and replies, which must be small, one by one. `decide(request)` returns None to pass it, "before" or "after" to
    reset the connection before or after the node has it, or bytes to answer in the node's place and close. Without a port there is no node."""

    def __init__(self, port, decide=lambda request: None):
        self.target, self.decide, self.requests = port, decide, []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client, socket.socket() as node, contextlib.suppress(OSError):
            if self.target:
                node.connect(("127.0.0.1", self.target))
            while request := client.recv(1 << 16):
                self.requests.append(request)
                decision = self.decide(request)
                if isinstance(decision, bytes):
                    client.sendall(decision)
                    if decision[:1] in b"+-" and decision.endswith(b"\r\n"):
                        continue
                    return
                if decision != "before":
                    node.sendall(request)
                    reply = node.recv(1 << 16)
                if decision or not reply:
                    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    return
                client.sendall(reply)
