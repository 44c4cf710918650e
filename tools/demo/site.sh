# shellcheck shell=bash disable=SC2154 # script/demo sources this, and sets the variables
# The first tour is the README's journey: a sensor publishes, a node is killed, the web hook is still called, and nothing is lost.
# Then a gateway that is cut off goes on.

read -r -a mqtt < <(sed -n '/^mqtt /s/127.0.0.1://gp' "$directory/said") # by node, from 1
rounds=24 cold_rounds=16

shown() { # prints a command of skein's, and runs it; keeps its output in $answer
    typed build/skein "$@"
    answer=$(build/skein "$@") || fail "skein $*"
    printf '    %s\n' "${answer//$'\n'/$'\n'    }"
}

# After the cold rounds its door is open. No two rounds have the same reading.
reading() { # round
    local round=$(($1 % (rounds + 1)))
    local tenths=$((-185 + round + (round < cold_rounds ? 0 : (round - cold_rounds + 1) * 6)))
    echo "{\"temperature\":${tenths%?}.${tenths: -1}}"
}

# As a device does: it tries the nodes in turn until one acknowledges.
deliver() { # payload
    local node
    for node in $first 1 2 3; do
        SKEIN_USER=freezer SKEIN_PASS=$secret build/skein pub -p "${mqtt[node]}" devices/freezer/state "$1" 2>/dev/null && return
    done
    return 1
}
report() { # from to
    local round
    for round in $(seq "$1" "$2"); do
        until_ok 60 deliver "$(reading "$round")" || fail "no node took a reading"
        [ "$1" = "$2" ] || sleep 0.1
    done
}
show_reading() { typed build/skein pub devices/freezer/state "$(reading "$1")" -p "${mqtt[first]}" --user freezer --pass "$secret"; }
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

echo "  It is the site that skein-setup makes on real machines: what devices publish becomes series, and connectors run."
for node in 1 2 3; do
    mkdir "$directory/connectors-$node"
    no_proxy=127.0.0.1 build/skein connector run "$directory/node-$node/connectors.login" --state "$directory/connectors-$node" \
        </dev/null >"$directory/node-$node-connectors.log" 2>&1 4>&- &
    background+=($!)
done
python3 tools/demo/hook.py </dev/null >"$directory/hook" 2>/dev/null 4>&- &
background+=($!)
echo "  For the last steps, a space whose topics work on a node that is cut off, and a logger with a persistent session:"
shown space add site prefix site/ protocol crdt option mqtt yes -p $((base + 1))
subscribed() { logger_has 1 0 devices/ && cli 1 MQTT CLIENTS logger | grep -A 1 -x subscriptions | grep -qx 2; }
until_ok 30 subscribed || fail "the logger has no session"
good "the logger has subscribed, and is away now"

say "2. A freezer gets a login, and publishes by MQTT"
shown device add freezer -p $((base + 1)) 2>/dev/null
secret=$answer
until_ok 10 has_leader 1 || fail "no leader"
first=$lead
show_reading 0
echo "    and so on"
report 0 $((cold_rounds - 1))
good "node $first has acknowledged $cold_rounds readings"

say "3. A rule says what is wrong, and a receiver whom to tell"
freezer='temperature{device="freezer"}'
shown rule add warm "$freezer > -15" -p $((base + 1))
until_ok 30 grep -q '^http' "$directory/hook" || fail "the web hook does not listen"
shown connector add staff notify --to "$(head -n 1 "$directory/hook")" -p $((base + 1))
good "the receiver is a web hook on this machine; a phone or a mailbox takes one line too"

say "4. That node is killed, and then the freezer gets warm"
dead=$first
alive=$((dead % 3 + 1))
pid=$(cat "$directory/node-$dead/pid")
printf '  $ kill -9 %s   # node %s, the leader\n' "$pid" "$dead"
started=$(now_ms)
kill -9 "$pid"
report $cold_rounds $cold_rounds
good "the next acknowledged reading: $(($(now_ms) - started)) ms later, on another node"
first=$alive
report $((cold_rounds + 1)) $((rounds - 2))
show_reading $((rounds - 1))
report $((rounds - 1)) $((rounds - 1))
until_ok 60 grep -q 'device=freezer' "$directory/hook" || fail "the web hook was not called"
good "the web hook is called: $(grep -m 1 'device=freezer' "$directory/hook")"
shown alarm list -p $((base + alive))
[ "$(cli "$alive" XRANGE alarms - + | grep -A 2 -x warm | grep -cx firing)" = 1 ] || fail "the alarm did not fire once"

say "5. Nothing is lost: PromQL has the readings from before and after"
until_ok 60 logger_has $alive $rounds devices/ || fail "the logger lacks readings"
good "the logger comes back, to node $alive, and gets all $rounds messages"
shown series query "min_over_time(${freezer}[1h])" -p $((base + alive))
[[ $answer = *" -18.5" ]] || fail "the first reading is missing"
shown series query "$freezer" -p $((base + alive))
[[ $answer = *" -11.4" ]] || fail "the last reading is missing"
act start "$dead"
until_ok 30 accepts "$dead" || fail "node $dead did not come back"
series='temperature{device=freezer,topic=state}'
shown series plot "$series" -p $((base + dead))
samples=$(cli "$dead" TS.RANGE "$series" - + | grep '^-' | sort -u | wc -l)
[ "$samples" = $rounds ] || fail "the series has $samples of $rounds readings"
good "all $rounds readings are also on the node that was dead. On the dashboard: $dashboard#series"

say "6. Node 3 is a gateway, and its cable is pulled"
show_act cut 3
knows_it() { cli 3 INFO mqtt | grep -q '^mqtt_attached:0'; }
until_ok 60 knows_it || fail "node 3 does not notice the cut"
at_gateway() { build/skein pub -p "${mqtt[3]}" --retain "$@" 2>/dev/null; }
typed build/skein pub -p "${mqtt[3]}" --retain site/door open
until_ok 30 at_gateway site/door open || fail "the gateway takes no message"
shown sub -p "${mqtt[3]}" --count 1 --seconds 30 site/door
good "topics below site/ go on working there, because their space merges"
first=1
report $rounds $rounds
good "the other two go on with everything"
show_act heal
until_ok 60 logger_has 1 1 'site/door open' || fail "the gateway's message did not follow"
good "the cable is back, and the logger on node 1 gets what the gateway took meanwhile"
