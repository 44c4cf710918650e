# all: needs libraries of six languages (docs/programming/from-redis.md)
"""Client libraries connect over TLS with their own checks on, log in and write."""
import os
import shutil
import subprocess

from harness import cannot_run, check, figure, run, wait_for
from libraries import GOPATH
from nodejs import node_folder
from secure import Site, works

PYTHON, NODE, RUBY, PHP, PERL = ["/usr/bin/python3", "-c"], ["node", "-e"], ["ruby", "-e"], ["php", "-r"], ["perl", "-e"]
# The runner, code that fails if the library is missing, and code that sets KEY.
CLIENTS = {
    "redis-py": (PYTHON, "import redis;", "redis.from_url('LOCATION', ssl_ca_certs='TRUST', ssl_check_hostname=True).set('KEY', 1)"),
    "ioredis": (NODE, "const R = require('ioredis');", "const c = new R('LOCATION'); c.set('KEY', 1).then(() => c.quit())"),
    "node-redis": (NODE, "const R = require('redis');", "R.createClient({url: 'LOCATION'}).connect().then(c => c.set('KEY', '1').then(() => c.quit()))"),
    "redis-rb": (RUBY, "require 'redis';", "Redis.new(url: 'LOCATION', timeout: 60, ssl_params: {ca_file: 'TRUST'}).set('KEY', 1)"),
    "phpredis": (PHP, "$c = new Redis();", "$c->connect('tls://127.0.0.1', PORT); $c->auth('secret'); $c->set('KEY', 1);"),
    "predis": (PHP, "require 'Predis/Autoloader.php'; Predis\\Autoloader::register();", "(new Predis\\Client('LOCATION'))->set('KEY', 1);"),
    "perl-redis": (PERL, "use Redis; use IO::Socket::SSL;", "Redis->new(server => '127.0.0.1:PORT', ssl => 1, SSL_verify_mode => 1, password => 'secret')->set('KEY', 1)"),
    "redigo": (["sh", "-c"], f"hash go && test -d {GOPATH}/src/github.com/gomodule/redigo || exit 1;",
               """echo 'package main; import "github.com/gomodule/redigo/redis"; func main() { c, e := redis.DialURL("LOCATION"); """
               """if e != nil { panic(e) }; c.Do("SET", "KEY", 1) }' >main.go && go run main.go"""),
}


def main():
    modules, missing = os.path.join(node_folder("node"), "node_modules"), []
    with Site() as site:
        site.start_all("--requirepass", "secret", "--tls-on-loopback", "yes", "--request-timeout", "60s")
        admin = site.client(1)
        wait_for("the password holds", lambda: works(admin, "AUTH", "secret"))
        os.environ.update(SSL_CERT_FILE=site.authorities, NODE_EXTRA_CA_CERTS=site.authorities, NODE_PATH=modules, GOPATH=GOPATH, GO111MODULE="off")
        for name, (runner, load, code) in CLIENTS.items():
            if not shutil.which(runner[0]) or subprocess.run([*runner, load], capture_output=True).returncode:
                missing.append(name)
                continue
            code = code.replace("LOCATION", "rediss://:secret@127.0.0.1:PORT")
            code = code.replace("PORT", str(site.port(1))).replace("KEY", name).replace("TRUST", site.authorities)
            subprocess.run([*runner, load + code], cwd=site.path(""), timeout=120)
            check(admin.call("GET", name) == b"1", f"{name} has not written")
    figure("libraries that work over TLS:", f"{len(CLIENTS) - len(missing)} of {len(CLIENTS)}")
    if missing:
        cannot_run("not installed: " + ", ".join(missing))


run(main)
