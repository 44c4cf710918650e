"""Requests at the edges of what arguments may be, and of the connection and server commands: the same to redis-server and to a node.

A line is a run of requests on one connection, so to one node: what a line sets it sets back. Replies must be the same bytes; what differs on purpose is not here, but in docs/programming/differences.md and test/unit.
"""
import re
import shlex

import harness

ORDERED = r"""
scan -1 ; scan +1 ; scan - ; scan '' ; scan -18446744073709551616 ; scan 18446744073709551615 ; scan ' 1' ; scan 1x ; scan 0 count 0 ; scan 0 type nosuch
set a 1 ; type a ; memory usage nosuch ; memory usage a samples ; memory usage a foo 5 ; memory usage a samples x ; memory usage a samples -1 ; memory foo ; memory
wait 0 -1 ; wait x 0 ; wait 0 x
eval "return redis.call('info', 'server'):match('redis_mode:(%a+)')" 0 ; eval "return redis.call('info', 'nosuch')" 0
multi ; config foo ; exec ; multi ; pubsub foo ; exec
command getkeys eval x 0 ; command getkeys eval x ; command getkeys fcall f 1 a ; command getkeys zunion 0 a
command getkeys memory usage k ; command getkeys mset a 1 b 2 ; command getkeys nosuch a ; command getkeys command info ; command nosuch
command getkeysandflags set a 1 ; command getkeysandflags set a 1 get ; command getkeysandflags mset a 1 b 2 ; command getkeysandflags copy a b
command getkeysandflags setnx a 1 ; command getkeysandflags del a b ; command getkeysandflags getdel a ; command getkeysandflags rename a b
command getkeysandflags append a b ; command getkeysandflags incr a ; command getkeysandflags getex a ; command getkeysandflags strlen a
command list filterby foo x ; command list filterby module x ; command docs nosuch ; command info nosuch
config get hash-max-listpack-value ; config get nosuch ; config get ; config foo ; config set ; config set a ; config set save
config set nosuch 1 ; config set daemonize yes ; config set save '' ; config set save '' save '' ; config resetstat ; config rewrite
config set slowlog-log-slower-than x ; config set slowlog-log-slower-than -2 ; config set slowlog-max-len -1
config set slowlog-max-len 0 ; slowlog len ; config get slowlog-max-len ; config set slowlog-max-len 128 slowlog-log-slower-than -1 ; slowlog reset ; slowlog len ; slowlog get ; config get slowlog-log-slower-than ; config set slowlog-log-slower-than 10000
slowlog get -2 ; slowlog get x ; slowlog get 1 2 ; slowlog foo
latency latest ; latency history ; latency history x ; latency reset ; latency reset x ; latency histogram nosuch ; latency foo
client setname 'a b' ; client setname x ; client getname ; client setname '' ; client getname ; client id x ; client ; client foo
client no-evict x ; client no-evict on ; client reply on ; client reply x ; client getredir ; client trackinginfo ; client tracking ; client tracking off ; client tracking x
client caching yes ; client list type foo ; client list id x ; client list foo ; client kill 1.1.1.1:1 ; client kill id x ; client kill foo x ; client kill id 123456789
client unblock x ; client unblock 999999 ; client unblock 999999 error ; client unblock 999999 x ; client unblock ; module list ; module foo
client kill id 0 ; client kill skipme maybe ; client list type replica ; client kill user nosuch
auth x ; auth default x ; auth a b ; auth a b c ; acl whoami ; acl foo ; hello 4 ; hello x ; hello 2 setname ; hello 2 foo ; select x ; select -1 ; select 99999 ; select 0
echo ; echo a b ; ping a b ; ping a ; reset ; cluster info ; asking ; readonly ; readwrite ; lastsave x ; time x ; info nosuch ; role x ; debug
object help ; object encoding nosuch ; object freq nosuch ; object foo a ; object encoding ; object encoding a b
"""

# In a space that merges, bound by SELECT.
MERGED = r"""
set k '' ; incr k ; incrbyfloat k 1 ; hset h f '' ; hincrby h f 1 ; hincrbyfloat h f 1 ; hincrby h g 1 ; incr n ; incr n
set k 1 ; object refcount k ; object encoding k ; object freq k ; set k abc ; object encoding k ; object refcount k ; set k 0123456789012345678901234567890123456789abcde ; object encoding k
hset h a 1 ; object encoding h ; object refcount h ; sadd i 1 2 ; object encoding i ; object encoding nosuch ; object refcount nosuch ; object freq nosuch
set k 1 ; expire k 10 foo ; expire k 10 nx foo ; expire k x ; expire k 9223372036854775807 ; pexpireat k x ; persist nosuch ; ttl nosuch
set k 1 foo ; set k 1 ex 0 ; set k 1 ex x ; set k 1 ex ; set k 1 ex 1 px 1 ; set k 1 ex x foo ; set k 1 ex 0 ex 100 ; set k 1 pxat 9223372036854775807 ; pexpiretime k ; setex k 0 1 ; psetex k -1 1 ; get k x
scan -1 ; hset h a 1 ; sadd i 1 ; scan x ; scan 0 foo ; scan 0 count 0 ; hscan nosuch x ; sscan nosuch x ; hscan h 0 foo ; hscan nosuch 0 foo ; sscan nosuch 0 count 0 ; sscan i 0 count 0 ; get h ; set k 1 ; hget k f ; sadd k 1
memory usage nosuch ; memory usage k samples x ; getrange k x 1 ; getrange k 0 0 ; strlen h ; type h ; type i ; type nosuch ; exists k h nosuch ; del h i nosuch
"""


def requests_of(line):
    return [[word.encode() for word in shlex.split(request)] for request in re.split(r" ; ", line)]


def run(connect, encode, number, report):
    """How many replies differ. `number` is that of a space that merges."""
    bad = 0
    for space, lines in ((0, ORDERED), (number, MERGED)):
        for line in filter(None, lines.split("\n")):
            ours, theirs = connect(2)
            for side in (ours, theirs):
                side.send(encode([b"flushdb"]))
                side.replies.next()
            if space:
                harness.wait_for("the space at every node", lambda: ask(ours, encode, b"select", b"%d" % space) == b"+OK\r\n")
                ask(ours, encode, b"flushdb")
            for request in requests_of(line):
                for side in (ours, theirs):
                    side.send(encode(request))
                got, wanted = ours.replies.next(), theirs.replies.next()
                report.requests += 1
                if got != wanted:
                    bad += 1
                    print(f"corner {request!r}{' in a crdt space' if space else ''}\n  ours   {got[:300]!r}\n  theirs {wanted[:300]!r}")
            ours.close()
            theirs.close()
    return bad


def ask(side, encode, *request):
    side.send(encode(list(request)))
    return side.replies.next()


def run_with_space(connect, encode, report):
    """At a cluster; the space that it needs is there for so long."""
    if not connect.servers:
        return 0
    ours, theirs = connect(2)
    theirs.close()
    created = ask(ours, encode, b"space", b"create", b"corners", b"prefix", b"corners/", b"protocol", b"crdt")
    harness.check(created == b"+OK\r\n", f"SPACE CREATE: {created!r}")
    facts = ask(ours, encode, b"space", b"info", b"corners")
    bad = run(connect, encode, int(re.search(rb"number\r\n:(\d+)", facts).group(1)), report)
    ask(ours, encode, b"space", b"drop", b"corners", b"force")
    ours.close()
    return bad
