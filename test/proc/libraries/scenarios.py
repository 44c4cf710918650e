"""The main work of each Python library: scenarios.py NAME PORT PORT PORT"""
import asyncio
import ctypes.util
import sys
import time

import redis

URLS = [f"redis://127.0.0.1:{port}" for port in sys.argv[2:]]


def client(node):
    return redis.Redis.from_url(URLS[node])


def redis_py():
    assert client(0).hset("py", mapping={"a": 1}) == 1
    assert client(1).hgetall("py") == {b"a": b"1"}


def redis_py_sentinel():
    from redis.sentinel import Sentinel
    master = Sentinel([("127.0.0.1", int(port)) for port in sys.argv[2:]], min_other_sentinels=1).master_for("site")
    count = 0
    while True:
        try:
            master.sadd("done:redis-py", count)
            count += 1
        except redis.ConnectionError:
            pass
        time.sleep(0.02)


def redis_py_pipeline():
    assert client(0).pipeline().set("piped", 1).incr("piped").execute() == [True, 2]
    seen = []

    def double(pipeline):
        seen.append(int(pipeline.get("piped")))
        if len(seen) == 1:
            client(2).incr("piped")
        pipeline.multi()
        pipeline.set("piped", 2 * seen[-1])

    client(1).transaction(double, "piped")
    assert seen == [2, 3] and client(0).get("piped") == b"6"


def redis_py_lock():
    with client(0).lock("py-lock", timeout=600) as lock:
        assert not client(1).lock("py-lock").acquire(blocking=False)
        assert lock.extend(10) and lock.reacquire()
    assert client(2).lock("py-lock").acquire(blocking=False)


def hiredis():
    """The C library itself, called through ctypes."""
    class Reply(ctypes.Structure):
        _fields_ = [("type", ctypes.c_int), ("integer", ctypes.c_longlong)]

    library = ctypes.CDLL(ctypes.util.find_library("hiredis") or sys.exit(77))
    library.redisConnect.restype = ctypes.c_void_p
    library.redisCommand.restype = ctypes.POINTER(Reply)
    for count, port in enumerate(sys.argv[2:], 1):
        context = ctypes.c_void_p(library.redisConnect(b"127.0.0.1", int(port)))
        assert library.redisCommand(context, b"INCR hiredis").contents.integer == count


def rq():
    from rq import Queue, SimpleWorker
    job = Queue(connection=client(0)).enqueue("operator.add", 1, 2)
    SimpleWorker(["default"], connection=client(1)).work(burst=True)
    assert job.get_status() == "finished" and job.result == 3


def django_redis():
    from django.conf import settings
    settings.configure(CACHES={url: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url} for url in URLS})
    from django.core.cache import caches
    one, two = caches[URLS[0]], caches[URLS[1]]
    one.set_many({"a": 1, "b": [2]})
    assert two.incr("a") == 2 and two.get_many(["a", "b"]) == {"a": 2, "b": [2]}
    one.delete_pattern("*")
    assert two.get("a") is None


def flask_caching():
    from flask import Flask
    from flask_caching import Cache
    one, two = (Cache(Flask("app"), config={"CACHE_TYPE": "RedisCache", "CACHE_REDIS_URL": url}) for url in URLS[:2])
    one.set_many({"a": 1, "b": [2]})
    assert two.get_many("a", "b") == [1, [2]]


def channels_redis():
    from channels_redis.core import RedisChannelLayer

    async def exchange():
        one, two = (RedisChannelLayer(hosts=[url]) for url in URLS[:2])
        channel = await one.new_channel()
        await one.group_add("room", channel)
        message, _ = await asyncio.gather(one.receive(channel), two.group_send("room", {"type": "hello"}))
        assert message == {"type": "hello"}

    asyncio.run(exchange())


def limits():
    from limits import parse, storage, strategies
    stores = [storage.storage_from_string(url) for url in URLS]
    for strategy in (strategies.FixedWindowRateLimiter, strategies.MovingWindowRateLimiter):
        hits = [strategy(store).hit(parse("2/hour"), strategy.__name__) for store in stores]
        assert hits == [True, True, False]


def celery_worker(app):
    from celery.contrib.testing.worker import start_worker
    return start_worker(app, perform_ping_check=False, shutdown_timeout=60)


def celery():
    from celery import Celery, chord
    app = Celery(broker=URLS[0], backend=URLS[1] + "/1")

    @app.task
    def total(numbers):
        return sum(numbers)

    with celery_worker(app):
        assert chord([total.s([1, 2]), total.s([3])])(total.s()).get(disable_sync_subtasks=False) == 6


def celery_failover():
    """See test/proc/13-libraries-failover.py."""
    from celery import Celery
    app, control = Celery(broker=URLS[0]), client(0)

    @app.task(acks_late=True)
    def done(number):
        control.rpush("done:celery", number)

    with celery_worker(app):
        count = 0
        while not control.exists("stop"):
            done.delay(count)
            count += 1
            time.sleep(0.05)
        control.set("submitted:celery", count)
        time.sleep(3600)


try:
    globals()[sys.argv[1].replace("-", "_")]()
except ModuleNotFoundError as missing:
    print(missing)
    sys.exit(77)
