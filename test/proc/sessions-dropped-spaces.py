"""A session token covers eight spaces. Those that were dropped after the connection had used them do not count, nor are they waited for."""
from harness import Playground, RespError, check, expect, run


def create_and_use(client, name):
    expect(client.call("SPACE", "CREATE", name, "PREFIX", f"{name}/", "PROTOCOL", "crdt"), "OK")
    expect(client.call("SET", f"{name}/key", name), "OK")


def main():
    with Playground(interval=0) as ground:
        ground.wait_all_serve()
        with ground.client(1) as client, ground.client(2) as other:
            create_and_use(client, "lasting")
            for number in range(10):
                create_and_use(client, f"brief{number}")
                expect(client.call("SPACE", "DROP", f"brief{number}", "FORCE"), "OK")
            client.call("SET", "lasting/key", "latest")
            expect(other.call("SESSION", "USE", client.call("SESSION", "TOKEN")), "OK")
            expect(other.call("GET", "lasting/key"), b"latest")

            create_and_use(client, "scratch")
            token = client.call("SESSION", "TOKEN")
            expect(client.call("SPACE", "DROP", "scratch", "FORCE"), "OK")
            for one in client, other:
                expect(one.call("SESSION", "USE", token), "OK")

            for number in range(8):
                create_and_use(client, f"more{number}")
            try:
                answer = client.call("SESSION", "TOKEN")
            except RespError as error:
                answer = error
            check("at most 8 spaces" in str(answer), f"a token of nine spaces: {answer!r}")


run(main)
