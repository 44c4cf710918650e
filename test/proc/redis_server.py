"""A real Redis on a free port, to compare with. SKEIN_REDIS_SERVER names another program than redis-server."""
import os
import shutil
import subprocess

from harness import cannot_run, check, ConnectionLost, free_base, Resp, RespError, wait_for

PROGRAM = os.environ.get("SKEIN_REDIS_SERVER", "redis-server")


class RedisServer:
    def __init__(self, directory, *settings):
        if not shutil.which(PROGRAM):
            cannot_run(f"{PROGRAM} is not installed")
        self.port = free_base(1) + 1
        self.process = subprocess.Popen([PROGRAM, "--port", str(self.port), "--bind", "127.0.0.1", "--dir", directory, "--save", "",
                                         "--loglevel", "warning", *settings], stdout=subprocess.PIPE)

    def answers(self):
        if self.process.poll() is not None:
            check(False, f"{PROGRAM} ended: {self.process.stdout.read().decode(errors='replace')}")
        try:
            with Resp(self.port) as client:
                return client.call("PING")
        except (ConnectionLost, RespError):
            return False

    def __enter__(self):
        wait_for(f"{PROGRAM} answers", self.answers)
        self.client = Resp(self.port, 60)
        self.version = self.client.call("INFO", "server").decode().split("redis_version:")[1].split()[0]
        return self

    def __exit__(self, *_):
        self.client.close()
        self.process.kill()
        self.process.communicate()

    def has(self, command):
        return self.client.call("COMMAND", "INFO", command) != [None]
