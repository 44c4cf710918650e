# all: needs Redis 8.8, named by SKEIN_REDIS_SERVER
"""Random requests with the commands that are newer than Debian's Redis, to a newer Redis and to us: the replies must be equal."""
import random
import tempfile

from harness import cannot_run, check, Playground, run
from redis_server import RedisServer

WORDS = {
    "KEY": ["a", "b", "c"], "NAME": ["x", "y", "z"], "VALUE": ["1", "2", "abcabba", "cbabac", "bbacabca"],
    "AT": ["1", "-1", "x", "99999999999999", "4000000000", "4100000000", "4200000000"], "IF": ["", "", "NX", "XX", "GT", "LT", "NX XX"],
    "TIME": ["", "", "EXAT AT", "EX 0", "PX 900000000000", "KEEPTTL", "PERSIST"], "COMPARE": ["", "IFEQ VALUE", "IFNE VALUE"],
    "NAMES": ["FIELDS 1 NAME", "FIELDS 2 NAME NAME"] * 5 + ["FIELDS 2 NAME", "FIELDS 0 NAME"], "FIF": ["", "", "FNX", "FXX"],
}
REQUESTS = ["HSET KEY NAME VALUE NAME VALUE", "HINCRBY KEY NAME 1", "HLEN KEY", "HDEL KEY NAME", "HEXPIREAT KEY AT IF NAMES",
            "HEXPIRE KEY 0 IF NAMES", "HPERSIST KEY NAMES", "HEXPIRETIME KEY NAMES", "HPTTL KEY NAMES", "HGETDEL KEY NAMES",
            "HGETEX KEY TIME NAMES", "HSETEX KEY FIF TIME FIELDS 2 NAME VALUE NAME VALUE", "COPY KEY KEY REPLACE", "TYPE KEY"] * 3
REQUESTS += ["SET KEY VALUE COMPARE", "SET KEY VALUE COMPARE GET", "DELEX KEY COMPARE", "DEL KEY KEY", "TTL KEY",
             "MSETEX 2 KEY VALUE KEY VALUE IF TIME", "LCS KEY KEY", "LCS KEY KEY IDX WITHMATCHLEN", "LCS KEY KEY IDX MINMATCHLEN 2"]


def expand(text):
    return [word for part in text.split() for word in (expand(random.choice(WORDS[part])) if part in WORDS else [part])]


def same(ours, theirs):
    if isinstance(ours, list) and isinstance(theirs, list):
        return len(ours) == len(theirs) and all(map(same, ours, theirs))
    if isinstance(ours, int) and isinstance(theirs, int) and theirs > 10 ** 8:
        return abs(ours - theirs) < 10 ** 6  # a time
    return repr(ours) == repr(theirs)


def main():
    with tempfile.TemporaryDirectory() as directory, RedisServer(directory) as redis:
        if not redis.has("delex"):
            cannot_run(f"Redis {redis.version} is too old")
        requests = [expand(random.choice(REQUESTS)) for _ in range(30000)]
        with Playground(1) as ground:
            replies = zip(requests, ground.client(1, 60).pipeline(requests), redis.client.pipeline(requests))
        wrong = [f"{' '.join(request)}: {ours!r}, not {theirs!r}" for request, ours, theirs in replies if not same(ours, theirs)]
        check(not wrong, f"{len(wrong)} replies differ:\n" + "\n".join(wrong[:10]))


run(main)
