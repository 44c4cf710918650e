# all: needs libraries of seven languages (docs/programming/from-redis.md)
"""Libraries that people use with Redis do their main work unchanged, spread over three nodes. Arguments: only these."""
import sys

from harness import Playground, cannot_run, check, figure, run
from libraries import MISSING, Scenario

SCENARIOS = {
    "scenarios.cjs": """bullmq bull bee-queue node-resque redlock redis-semaphore rate-limiter-flexible rate-limit-redis
        fastify-rate-limit socket.io socket.io-streams graphql-subscriptions keyv cache-manager cacheable unstorage
        connect-redis ioredis ioredis-multi ioredis-pubsub iovalkey node-redis node-redis-cache node-redis-sentinel
        node-redis-3""",
    "scenarios.py": "celery rq channels-redis limits django-redis flask-caching redis-py redis-py-pipeline redis-py-lock hiredis",
    "scenarios.rb": "sidekiq rails-cache redis-rb",
    "scenarios.php": "laravel symfony-lock symfony-cache php-session phpredis predis",
    "scenario.pl": "perl-redis",
    "scenario.lua": "lua-redis",
    "scenario.go": "redigo",
}


def main():
    files = {name: file for file, names in SCENARIOS.items() for name in names.split()}
    codes = {}
    with Playground(settings=["--request-timeout", "60s"]) as ground:
        for number in (2, 3, 4):  # for Redlock
            ground.create_space(f"votes{number}", "raft", number)
        for name in sys.argv[1:] or files:
            with Scenario(files[name], name, ground.ports) as scenario:
                codes[name] = scenario.wait(60)
                if codes[name] not in (0, MISSING):
                    print(f"--- {name}: exit code {codes[name]}\n{scenario.output()}", flush=True)
    figure("library scenarios passed:", f"{list(codes.values()).count(0)} of {len(codes)}")
    failed = [name for name, code in codes.items() if code not in (0, MISSING)]
    check(not failed, f"failed: {failed}")
    if MISSING in codes.values():
        cannot_run("not installed: " + ", ".join(name for name, code in codes.items() if code))


run(main)
