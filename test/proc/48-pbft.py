# all: five daemons, a refill and a restore
"""A pbft space through real daemons with real signatures: the genesis, signed replies beside a lying server, rights, a killed
primary, a replaced disk, a node that is no member, and a restored backup."""
import shutil
import socket
import threading

from harness import Resp, check, expect, run, wait_for
from nodes import skein
from owners import MEMBERS, Owners, expect_no_key_missed


def refused(nodes, number, text, *words):
    reply = nodes.once(number, *words)
    check(isinstance(reply, Exception) and text in str(reply), f"{words[:5]}: {reply!r}")


def genesis(nodes):
    nodes.call(1, "DBSIZE")
    signed = nodes.keys.space("ledger", "l:")
    refused(nodes, 1, "needs OPTION members", "SPACE", "CREATE", "ledger", "PREFIX", "l:", "PROTOCOL", "pbft")
    refused(nodes, 1, "each member's signature", "SPACE", "CREATE", "ledger", "PREFIX", "other:", *signed)
    refused(nodes, 1, "each member's signature", "SPACE", "CREATE", "ledger", "PREFIX", "l:", *signed, "memory-max", "1mb")
    check("exists" in skein("trust", "key", nodes.keys.paths[1], code=1), "a key is overwritten")
    nodes.create()
    refused(nodes, 1, "never changes", "SPACE", "ALTER", "ledger", "OPTION", "members", nodes.keys.members)
    refused(nodes, 1, "never changes", "SPACE", "ALTER", "ledger", "OPTION", "memory-max", "1mb")
    refused(nodes, 1, "in the genesis", "NODE", "REMOVE", 4)
    refused(nodes, 1, "in the genesis", "NODE", "TOKEN", "s" * 32, "REPLACES", 4)
    refused(nodes, 1, "FORCE", "SPACE", "DROP", "ledger")
    wait_for("node 5 says that it is no member", lambda: b"not a member" in nodes.info(5)["why"], 60)
    refused(nodes, 5, "not a member", "GET", "l:a")
    check(b"no copy of some spaces" in nodes.call(5, "TS.QUERY", "temperature", "JSON"), "a query does not say what it leaves out")
    check(nodes.call(5, "TS.QUERYINDEX", "kind=temperature") == [], "there are series")
    with open(f"/proc/{nodes.processes[5].pid}/maps") as maps:
        check("libsodium" not in maps.read(), "a node without a key has loaded libsodium")


def lying_server():
    """Answers at once, in the name of member 1."""
    listener = socket.create_server(("127.0.0.1", 0))

    def serve():
        while True:
            with listener.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(b"*3\r\n:1\r\n$5\r\n:99\r\n\r\n$64\r\n" + b"x" * 64 + b"\r\n")
    threading.Thread(target=serve, daemon=True).start()
    return f"127.0.0.1:{listener.getsockname()[1]}"


def signed_replies(nodes):
    anchor, liar = nodes.path("anchor"), lying_server()
    with open(anchor, "wb") as file:
        file.write(nodes.call(2, "SPACE", "TRUST", "ledger") + b"\n")

    def call(addresses, *words, code=0):
        return skein("trust", "call", anchor, ",".join(addresses), *words, code=code).strip()
    addresses = [liar] + [nodes.address(number) for number in MEMBERS[1:]]
    expect([call(addresses, "INCR", "count") for _ in range(3)], ["1", "2", "3"])
    expect(nodes.call(1, "GET", "l:count"), b"3")
    check("WRONGTYPE" in call(addresses, "LPOP", "count", code=1), "an error is a reply too")
    check("no reply has 2 signatures" in call([liar, liar, nodes.address(2), nodes.address(2)], "GET", "count", code=69), "one member is believed")
    nodes.call(1, "ACL", "SETUSER", "reader", "on", ">word", "~l:count", "+get", "+space|call")
    for number in MEMBERS:
        nodes.call(number, "AUTH", "reader", "word")
    login = ("--user", "reader", "--pass", "word")
    expect(call(addresses, *login, "GET", "count"), "3")
    for words in ("INCR", "count"), ("GET", "other"):
        check("NOPERM" in call(addresses, *login, *words, code=69), f"{words} without the right")


def call_rights(nodes):
    """The command inside SPACE CALL needs all the rights that it would need by itself."""
    for rules, command in (("~* -space|call", "GET count"), ("~count", "GET count"), ("%R~l:*", "INCR count"), ("~* db=0", "GET count"),
                           ("~* db=0", "FLUSHDB"), ("~* -@dangerous", "FLUSHALL"), ("~l:mine", "COPY count mine"), ("~* &a", "PUBLISH b x"),
                           ("~l:mine", "IFTOKEN mine 1 DEL count"), ("~* -xgroup|create", "XGROUP CREATE s g $")):
        nodes.call(1, "ACL", "SETUSER", "tried", "reset", "on", ">word", "+@all", *rules.split())
        with Resp(nodes.port(1), 60) as client:
            reply = client.pipeline([("AUTH", "tried", "word"), ("SPACE", "CALL", "ledger", "nonce", 1, *command.split())])[1]
        check(str(reply).startswith("NOPERM"), f"{rules}: {command} -> {reply!r}")


def failures(nodes):
    primary = nodes.info(1)["leader"]
    second, third = primary % 4 + 1, (primary + 1) % 4 + 1
    refused(nodes, third, "1 MiB", "SET", "l:large", "v" * (2 << 20))
    nodes.call(third, "SET", "l:large", "v" * (1 << 20))
    nodes.end(primary)
    for index in range(110):
        nodes.call(third, "SET", f"l:{index}", "v" * 2000)
    shutil.rmtree(nodes.path(primary))
    nodes.start(primary, "--node", primary, "--peers", nodes.peers)
    nodes.wait_serving(primary)
    check("snapshot installed\" space=ledger" in nodes.log(primary), "it caught up without a snapshot")
    nodes.end(second)  # now the replaced node must vote
    nodes.call(primary, "SET", "l:last", "kept")
    expect(nodes.call(third, "MGET", "l:count", "l:last"), [b"3", b"kept"])
    return third


def restore(nodes, number):
    skein("backup", "--addr", nodes.address(number), nodes.path("backup"))
    for other in list(nodes.processes):
        nodes.end(other)
    shutil.rmtree(nodes.path(number))
    skein("restore", nodes.path("backup"), "--dir", nodes.path(number))
    expect_no_key_missed(nodes, number)
    nodes.start(number)
    expect(nodes.pipeline(number, [("READMODE", "local"), ("GET", "l:last")])[1], b"kept")
    refused(nodes, number, "restored without its other members", "SET", "l:last", "changed")
    nodes.call(number, "DBSIZE")
    expect(nodes.once(number, "SPACE", "DROP", "ledger", "FORCE"), "OK")


def main():
    with Owners(5, ("--snapshot-entries", 100, "--log-memory-max", "128kb", "--request-timeout", "20s", "--password-rounds", 1000)) as nodes:
        genesis(nodes)
        signed_replies(nodes)
        call_rights(nodes)
        restore(nodes, failures(nodes))


run(main)
