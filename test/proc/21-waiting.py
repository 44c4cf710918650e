"""Blocked workers, subscribers and a reader of the feed on the followers, while the leader is killed."""
import contextlib
import threading

from harness import Playground, RespError, check, run, wait_for

JOBS = 100


def work(client, done):
    while True:
        with contextlib.suppress(RespError):  # with timeout 0 an error means that nothing was taken
            job = client.call("BLPOP", "jobs", "0")[1]
            if job == b"stop":
                return
            done.append(int(job))


def hear(client):
    heard = []
    while not heard or heard[-1] != JOBS - 1:
        heard.append(int(client.read()[2]))
    return heard


def follow(clients):
    """Reads the feed a few entries at a time, from each node in turn."""
    position, values = "0", []
    while not values or values[-1] != JOBS - 1:
        clients.reverse()
        entries = clients[0].call("XREAD", "COUNT", "7", "BLOCK", "0", "STREAMS", "__feed__:last", position)[0][1]
        position = entries[-1][0]
        values += [int(fields[fields.index(b"value") + 1]) for _, fields in entries if b"value" in fields]
    return values


def hang_up_while_blocked(ground):
    """A closed socket must not swallow an element, even if more requests wait behind the pop."""
    with ground.client(1) as other:
        for behind in (b"", b"PING\r\n"):
            with ground.client(1) as worker:
                worker.send(b"BLPOP left 0\r\n" + behind)
                wait_for("it blocks", lambda: b"blocked_clients:1" in other.call("INFO", "clients"))
            other.call("RPUSH", "left", "a")
            check(other.call("BLPOP", "left", "4") == [b"left", b"a"], "the element went to a closed connection")


def main():
    with Playground(settings=["--request-timeout", "30s"]) as ground, contextlib.ExitStack() as stack:
        hang_up_while_blocked(ground)
        leader = ground.leader()

        def on_followers():
            return [stack.enter_context(ground.client(number, 60.0)) for number in (1, 2, 3) if number != leader]

        producers, subscribers, done = on_followers(), on_followers(), []
        producers[0].call("FEED", "START")
        for client in subscribers:
            client.call("SUBSCRIBE", "news")
        workers = [threading.Thread(target=work, args=(client, done), daemon=True) for client in on_followers()]
        for worker in workers:
            worker.start()
        for job in range(JOBS):
            if job == JOBS // 2:
                ground.kill_at_once(leader)
            replies = producers[job % 2].pipeline(
                [("MULTI",), ("RPUSH", "jobs", job), ("SET", "last", job), ("PUBLISH", "news", job), ("EXEC",)])
            check(isinstance(replies[-1], list), f"job {job}: {replies}")
        producers[0].call("RPUSH", "jobs", "stop", "stop")
        wait_for("the workers end", lambda: not any(worker.is_alive() for worker in workers))

        everything = list(range(JOBS))
        check(sorted(done) == everything, f"the workers got {sorted(done)}")
        check(follow(producers) == everything, "the feed has a gap or a repeat")
        for client in subscribers:
            check(hear(client) == everything, "a subscriber missed a logged message, or heard one twice")
        wait_for("both are counted", lambda: producers[0].call("PUBSUB", "NUMSUB", "news")[1] == 2)
        check(producers[0].call("PUBLISH", "news", "plain") == 2, "PUBLISH does not count both nodes")
        check(all(client.read()[2] == b"plain" for client in subscribers), "the new leader carries no plain message")


run(main)
