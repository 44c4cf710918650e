# shellcheck shell=bash disable=SC2154 # script/demo sources this, and sets the variables
# The second tour: keys in spaces of five protocols, through a killed leader, a lost majority and a pulled cable.

say "2. Any Redis client, any node"
show 1 SET valve/7 open
[ "$answer" = OK ] || fail "the write was not acknowledged"
show 3 GET valve/7
[ "$answer" = open ] || fail "node 3 did not return what node 1 acknowledged"
show 2 INCR visits
[ "$answer" = 1 ] || fail "INCR"
good "written on one node, read on another: linearizable, not eventually"

say "3. The leader is killed (kill -9) in the middle of work"
count=1000
for i in $(seq $count); do echo "SET order:$i accepted-$i"; done >"$directory/orders"
# A request may fail during an election, so they are sent again. An error is not a lost write.
all_answer() { # node file pattern
    found=$(feed "$1" <"$directory/$2" | grep -c "$3")
    [ "$found" = $count ]
}
until_ok 60 all_answer 2 orders '^OK$' || fail "only $found of $count writes were acknowledged"
good "$count writes acknowledged"
until_ok 10 has_leader 1 || fail "no leader"
dead=$lead
alive=$((dead % 3 + 1))
pid=$(cat "$directory/node-$dead/pid")
printf '  $ kill -9 %s   # node %s, the leader\n' "$pid" "$dead"
started=$(now_ms)
kill -9 "$pid"
until_ok 20 accepts $alive || fail "no write was acknowledged within 20 seconds"
took=$(($(now_ms) - started))
good "the next acknowledged write: ${took} ms later, on node $alive"
until_ok 10 has_leader $alive || fail "no new leader"
for i in $(seq $count); do echo "GET order:$i"; done >"$directory/questions"
until_ok 60 all_answer $alive questions '^accepted-' || fail "only $found of $count acknowledged writes are there"
good "node $lead leads now; all $found acknowledged writes are there"
act start "$dead"
until_ok 20 accepts "$dead" || fail "node $dead did not come back"
good "node $dead is back, has caught up and serves again"

say "4. Two of three are gone: the last one is honest"
until_ok 10 has_leader 1 || fail "no leader"
last=$lead
others=
for node in 1 2 3; do
    [ $node = "$last" ] && continue
    others="$others $node"
    act stop $node
done
show "$last" SET valve/7 closed
case "$answer" in
"(error) "* | CLUSTERDOWN* | UNKNOWN* | ERR*) ;;
*) fail "a single node out of three accepted a write" ;;
esac
good "a minority refuses: it cannot know what the others decide, and says so within seconds"
show "$last" GET valve/7
[ "$answer" = open ] && fail "a minority answered a linearizable read"
good "nor does it answer a read that might be stale"

say "5. They come back: it goes on, nobody repairs anything"
for node in $others; do act start "$node"; done
until_ok 20 accepts "$last" || fail "the cluster did not go on"
for node in 1 2 3; do until_ok 20 accepts $node || fail "node $node does not serve"; done
show "$last" SET valve/7 closed
[ "$answer" = OK ] || fail "the write was not acknowledged"
show $((last % 3 + 1)) GET valve/7
[ "$answer" = closed ] || fail "the other node did not return the write"
until_ok 60 all_answer 1 questions '^accepted-' || fail "only $found of $count acknowledged writes are there"
good "all $count writes of the beginning are still there"
build/skein status -p $((base + 1)) | sed 's/^/  /'

# ---- Second act: each space its own promise ----

# One node's links are cut, then healed: clients reach every node all the time.
sees() { [ "$(cli "$1" "${@:3}" | LC_ALL=C sort | tr '\n' ' ')" = "$2 " ]; }
all_see() {
    local node
    for node in 1 2 3; do until_ok 10 sees $node "$@" || fail "node $node does not show '$1' for ${*:2}"; done
}
refuses() { case "$(cli "$1" SET config/probe 0)" in CLUSTERDOWN*) ;; *) return 1 ;; esac; }

say "6. Three spaces in one cluster, each with its own promise"
show 1 SPACE CREATE config PREFIX config/ PROTOCOL raft
[ "$answer" = OK ] || fail "SPACE CREATE config"
show 2 SPACE CREATE meters PREFIX meters/ PROTOCOL crdt OPTION register mv
[ "$answer" = OK ] || fail "SPACE CREATE meters"
show 3 SPACE CREATE shadows PREFIX shadows/ PROTOCOL causal
[ "$answer" = OK ] || fail "SPACE CREATE shadows"
show 1 SET config/limit 80
[ "$answer" = OK ] || fail "config: SET"
show 1 INCRBY meters/doors 10
[ "$answer" = 10 ] || fail "meters: INCRBY"
show 1 SADD meters/staff ann bob
[ "$answer" = 2 ] || fail "meters: SADD"
show 1 HSET shadows/lamp power on
[ "$answer" = 1 ] || fail "shadows: HSET"
all_see 80 GET config/limit
all_see 10 GET meters/doors
all_see "ann bob" SMEMBERS meters/staff
all_see on HGET shadows/lamp power
good "prefixes choose the space; one log, one link between each pair of nodes carries all"

say "7. A cable is pulled: node 3 is cut off from the others"
show_act cut 3
until_ok 20 refuses 3 || fail "the raft space took a write on the minority side" # once node 3 knows that nobody leads it
show 3 SET config/limit 90
case "$answer" in CLUSTERDOWN*) ;; *) fail "the raft space took a write on the minority side" ;; esac
good "config (raft): the minority refuses and says why, because it cannot know what the others decide"
accepts_limit() { [ "$(cli 1 SET config/limit 95)" = OK ]; }
until_ok 20 accepts_limit || fail "the majority does not go on"
good "and the majority goes on: config/limit is 95 there"
echo "  On node 3, alone:"
show 3 INCRBY meters/doors 5
[ "$answer" = 15 ] || fail "the crdt space did not count on the side of node 3"
show 3 SREM meters/staff ann
[ "$answer" = 1 ] || fail "meters: SREM"
show 3 SET meters/note "seen by 3"
[ "$answer" = OK ] || fail "meters: SET"
show 3 HSET shadows/lamp power off
[ "$answer" = 0 ] || fail "shadows: HSET on node 3"
show 3 HSET shadows/lamp reason "switched off because nobody is here"
[ "$answer" = 1 ] || fail "shadows: HSET on node 3"
echo "  Meanwhile on nodes 1 and 2:"
show 1 INCRBY meters/doors 7
[ "$answer" = 17 ] || fail "the crdt space did not count on the side of nodes 1 and 2"
show 2 SADD meters/staff ann carl
case "$answer" in 1 | 2) ;; *) fail "meters: SADD" ;; esac
show 1 SET meters/note "seen by 1"
[ "$answer" = OK ] || fail "meters: SET"
show 2 HSET shadows/lamp colour red
[ "$answer" = 1 ] || fail "shadows: HSET on node 2"
build/skein status -p $((base + 1)) | grep -A 1 '^space' | grep -v '^--' | sed 's/^/  /'
good "meters (crdt) and shadows (causal) took every write on both sides"

say "8. The cable is plugged in again"
show_act heal
started=$(now_ms)
all_see 22 GET meters/doors
all_see "ann bob carl" SMEMBERS meters/staff
both_notes() { [ "$(cli "$1" SIBLINGS meters/note | LC_ALL=C sort | grep -c '^seen by [13]$')" = 2 ]; }
for node in 1 2 3; do until_ok 10 both_notes $node || fail "node $node does not list both notes: $(cli $node SIBLINGS meters/note)"; done
all_see "off" HGET shadows/lamp power
all_see "switched off because nobody is here" HGET shadows/lamp reason
all_see "red" HGET shadows/lamp colour
all_see 95 GET config/limit
took=$(($(now_ms) - started))
good "all three nodes show the same, within ${took} ms:"
row() { printf '    %-22s %-24s %-24s %s\n' "$@"; }
row "" "node 3 wrote" "nodes 1 and 2 wrote" "merged, on every node"
row "meters/doors (10)" "+5" "+7" "22: every increment counts once"
row "meters/staff (ann bob)" "remove ann" "add ann, carl" "ann bob carl: an add that the remove had not seen stays"
row "meters/note" "seen by 3" "seen by 1" "$(cli 2 GET meters/note) is shown; SIBLINGS lists both, for somebody to decide"
row "shadows/lamp power" "off, then a reason" "-" "off; its reason is never shown before it"
row "shadows/lamp colour" "-" "red" "red: other fields of one map do not conflict"
row "config/limit (80)" "refused" "95" "95: one order, one answer"

# ---- Third act: who waits when a node dies ----

space_leader() { cli "$1" SPACE INFO "$2" | grep -A 1 -x leader | grep -x '[0-9]*'; }
config_is_led() { dead=$(space_leader 1 config) && [ "${dead:-0}" != 0 ]; }
takes() { [ "$(cli "$1" SET "$2" before)" = OK ]; }
# Prints the milliseconds from $killed_us until node $1 has acknowledged a write of key $2. Starting redis-cli would take longer
# than the write, so this uses a socket of the shell's.
time_write() {
    local reply="" us=0
    exec 5<>"/dev/tcp/127.0.0.1/$((base + $1))"
    while [ "$reply" != $'+OK\r' ]; do
        [ $us -lt 30000000 ] && printf 'SET %s after\r\n' "$2" >&5 && read -r -t 10 reply <&5 || return 1
        us=$((${EPOCHREALTIME/[.,]/} - killed_us))
    done
    echo "$((us / 1000)).$((us / 100 % 10))"
}

say "9. Three linearizable spaces, one killed node: who waits?"
until_ok 20 config_is_led || fail "config has no leader"
show 1 SPACE CREATE locks PREFIX locks/ PROTOCOL paxos
[ "$answer" = OK ] || fail "SPACE CREATE locks"
alive=$((dead % 3 + 1))
third=$((alive % 3 + 1))
show 1 SPACE CREATE images PREFIX images/ PROTOCOL primary OPTION nodes "$dead,$alive,$third"
[ "$answer" = OK ] || fail "SPACE CREATE images"
spaces="locks config images"
for space in $spaces; do
    for node in $third "$dead" $alive; do until_ok 20 takes "$node" "$space/door" || fail "$space does not serve on node $node"; done
    until_ok 20 takes "$dead" "$space/kept" || fail "$space: SET"
done
config_leader=$(space_leader $alive config) images_primary=$(space_leader $alive images)
pid=$(cat "$directory/node-$dead/pid")
printf '  $ kill -9 %s   # node %s, and at once a write to each space through node %s\n' "$pid" "$dead" $alive
killed_us=${EPOCHREALTIME/[.,]/}
kill -9 "$pid"
writers=
for space in $spaces; do
    time_write $alive "$space/door" >"$directory/took-$space" &
    writers="$writers $!"
done
for writer in $writers; do wait "$writer" || fail "a space took no write within 30 seconds"; done
waited() { printf '    %-18s %7s ms   %s\n' "$1 ($2)" "$(cat "$directory/took-$1")" "$3"; }
waited locks paxos "no leader, no election: the other two are a majority"
waited config raft "waited for an election: node $config_leader led, now node $(space_leader $alive config)"
waited images primary "waited for a failover: node $images_primary was the primary, now node $(space_leader $alive images)"
act start "$dead"
for space in $spaces; do
    all_see before GET "$space/kept"
    all_see after GET "$space/door"
done
good "no space lost a write, and node $dead is back. docs/programming/spaces.md compares all protocols"
