# shellcheck shell=bash disable=SC2154 # script/demo sources this, and sets the variables
# The first tour: devices publish, a node is killed, nothing is lost, and a gateway that is cut off goes on.

read -r -a mqtt < <(sed -n '/^mqtt /s/127.0.0.1://gp' "$directory/said") # by node, from 1
declare -A secrets
devices="boiler hall freezer"
rounds=40

must() { # answer node command...
    show "${@:2}"
    [ "$answer" = "$1" ] || fail "${*:3}"
}
shown() { # prints a command of skein's, and runs it
    typed build/skein "$@"
    build/skein "$@" | sed 's/^/    /'
    [ "${PIPESTATUS[0]}" = 0 ] || fail "skein $*"
}

# In tenths of a degree. The boiler overheats for a while.
temperature() { # device round
    local round=$(($2 % rounds)) tenths
    local distance=$((round > 26 ? round - 26 : 26 - round))
    case $1 in
    boiler) tenths=$((700 + (distance < 8 ? (8 - distance) * 35 : 0) + round * 7 % 11)) ;;
    hall) tenths=$((195 + round / 2 + round * 5 % 3)) ;;
    freezer) tenths=$((-190 + round % 10 * 3)) ;;
    esac
    echo "${tenths%?}.${tenths: -1}"
}

# As a device does: it tries the nodes in turn until one acknowledges.
deliver() { # device payload
    local node
    for node in $first 1 2 3; do
        SKEIN_USER=$1 SKEIN_PASS=${secrets[$1]} build/skein pub -p "${mqtt[node]}" "devices/$1/temp" "$2" 2>/dev/null && return
    done
    return 1
}
report() { # from to
    local round device
    for round in $(seq "$1" "$2"); do
        for device in $devices; do
            until_ok 60 deliver "$device" "{\"at\":$(now_ms),\"c\":$(temperature "$device" "$round")}" || fail "no node took a reading"
        done
        [ "$1" = "$2" ] || sleep 0.1
    done
}
keep_publishing() {
    local round
    for ((round = 0; ; round++)); do
        report $round $round
        sleep 2
    done
}

# Whether the logger's stored session has brought so many different messages that begin like this.
logger_has() { # node count topic
    build/skein sub -p "${mqtt[$1]}" --id logger --seconds 1 'devices/#' 'site/#' >>"$directory/logged" 2>/dev/null
    [ "$(sort -u "$directory/logged" | grep -c "^$3")" = "$2" ]
}

say "2. Three devices publish by MQTT, and their readings become series"
for device in $devices; do
    typed build/skein device add "$device" kind sensor place "plant/$device" every 10 -p $((base + 1))
    secrets[$device]=$(build/skein device add "$device" kind sensor place "plant/$device" every 10 -p $((base + 1))) || fail "device add"
done
must OK 1 MQTT LINK 'devices/+/temp' SERIES temp TIME at LABELS device
must OK 1 RULE CREATE hot SERIES FILTER device=boiler ABOVE 90 CLEAR 85
must OK 1 SPACE CREATE site PREFIX site/ PROTOCOL crdt OPTION mqtt yes
subscribed() { logger_has 1 0 devices/ && cli 1 MQTT CLIENTS logger | grep -A 1 -x subscriptions | grep -qx 2; }
until_ok 30 subscribed || fail "the logger has no session"
good "a logger has subscribed with a stored session, and is away now"
until_ok 10 has_leader 1 || fail "no leader"
first=$lead
typed build/skein pub -p "${mqtt[first]}" --user boiler --pass "${secrets[boiler]}" devices/boiler/temp "{\"at\":$(now_ms),\"c\":70.0}"
echo "    and so on"
report 0 $((rounds / 2 - 1))
good "node $first has acknowledged $((rounds * 3 / 2)) readings"

say "3. That node is killed, and nothing is lost"
dead=$first
alive=$((dead % 3 + 1))
pid=$(cat "$directory/node-$dead/pid")
printf '  $ kill -9 %s   # node %s, the leader\n' "$pid" "$dead"
started=$(now_ms)
kill -9 "$pid"
report $((rounds / 2)) $((rounds / 2))
good "the next acknowledged readings: $(($(now_ms) - started)) ms later, on another node"
first=$alive
report $((rounds / 2 + 1)) $((rounds - 1))
until_ok 60 logger_has $alive $((rounds * 3)) devices/ || fail "the logger lacks readings"
good "the logger comes back, to node $alive, and gets all $((rounds * 3)) readings"
act start "$dead"
until_ok 30 accepts "$dead" || fail "node $dead did not come back"

say "4. The boiler has overheated: its series and its alarm, on the node that was dead"
boiler='temp_c{device=boiler}'
events() { cli "$dead" XRANGE alarms - + | grep -x 'firing\|resolved' | xargs; }
alarmed_once() { [ "$(events)" = "firing resolved" ]; }
until_ok 30 alarmed_once || fail "the alarm's events are '$(events)'"
shown series plot "$boiler" -p $((base + dead))
samples=$(cli "$dead" TS.INFO "$boiler" | grep -A 1 -x totalSamples | tail -n 1)
[ "$samples" = $rounds ] || fail "the series has $samples of $rounds samples"
good "all $rounds samples are there; the alarm fired once, and is resolved. On the dashboard: $dashboard#series"

say "5. Node 3 is a gateway, and its cable is pulled"
show_act cut 3
knows_it() { cli 3 INFO mqtt | grep -q '^mqtt_attached:0'; }
until_ok 60 knows_it || fail "node 3 does not notice the cut"
at_gateway() { build/skein pub -p "${mqtt[3]}" --retain "$@" 2>/dev/null; }
typed build/skein pub -p "${mqtt[3]}" --retain site/door open
until_ok 30 at_gateway site/door open || fail "the gateway takes no message"
shown sub -p "${mqtt[3]}" --count 1 --seconds 30 site/door
good "topics below site/ go on working there, because their space merges"
first=1
report 0 0
good "the other two go on with everything"
show_act heal
until_ok 60 logger_has 1 1 'site/door open' || fail "the gateway's message did not follow"
good "the cable is back, and the logger on node 1 gets what the gateway took meanwhile"
