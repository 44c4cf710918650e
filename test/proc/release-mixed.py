# all: builds release 0.5.0
"""A node of release 0.5.0 and one of this tree found a cluster, and apply every kind of change alike: their digests are compared after
each command. Either leads, and takes commands from either `skein`. At the end each program opens the other's directory.

When a level changes what a command does, or what it replies, add that command here.
"""
import contextlib
import glob
import hashlib
import itertools
import json
import shlex
import signal
import subprocess

from harness import SKEIN, SKEIND, check, expect, figure, run, wait_for
from nodes import Nodes, fields, skein
from stored_alarms import write_file
from stored_site import SECRET, connect
from upgrade import expect_equal_digests, programs_of_0_5
from upgrade_site import level

OLD, NEW = 1, 2
SPACES = "default", "side"
# Lower case is for `skein`, and upper case goes to the node. Each must succeed. % is a name that differs from round to round.
# The commands behind `replies` run in a transaction that writes, so each replica keeps their replies, and these count for the digest.
LINES = r"""
user add %ann --admin; user add %bert --viewer; user add %app '~%*' +@read +@write 'topic=%/#'
user password %ann; user add %bert --admin --replace; user list; user remove %bert
ACL SETUSER %raw on >one >two ~* &* topic=# +@all; ACL SETUSER %raw <one -flushall; ACL SETUSER %raw resetpass >SECRET
connect %raw
ACL SETUSER %raw resetpass >other; ACL SETUSER %raw off; ACL DELUSER %raw
device add %pump kind pump place cellar every 600; device secret %pump; device set %pump name Pump label line=7
device set %pump disabled yes; device set %pump disabled no; device invite 1 600
DEVICE SET %pump SHA256 DIGEST
link add 'devices/+/#' series '' leaf sorted own labels device topic
connect %pump
device secret %pump; device desire %pump '{"speed":4}'; DEVICE REPORT %pump '{"speed":4}'
device rollout add %v2 '{"version":2}' kind pump
device add %fan --profile tasmota; device desire %fan '{"switch":"on"}'; MQTT PUBLISH stat/%fan/POWER ON
device discover; MQTT PUBLISH homeassistant/sensor/%/b/config '{"dev":{"ids":"%probe"},"stat_t":"z/%","unit_of_meas":"V"}' RETAIN; MQTT PUBLISH z/% 3
DEVICE ENTITY %pump bolt TYPE state TOPIC bolt/%; MQTT PUBLISH bolt/% LOCK; MQTT PUBLISH bolt/% UNLOCK
link add '%/+' series %air retention 30d labels device; link add '%/#' stream %log maxlen 100; link add '%/+' series side:%air
MQTT PUBLISH %/%pump '{"t":20,"lock":"ON","kwh":5,"none":null}' QOS 1 RETAIN
series set '%air_kwh*' --type counter --unit kWh; series downsample '%air*' raw 7d keep avg,min,max 1h 1y
rule add %warm '%air_t > 28' --clear 26 --switch %fan=on,off; rule add %twice '%air_t * 2 > 50' --every 1s; rule add %lost --lost; rule add %health --health
RULE CREATE %raw SERIES FILTER __name__=%air_t ABOVE 99 TO %events; LPUSH %events taken; DEL %events
UPLINK CREATE %all SERIES; UPLINK CREATE %pumps SERIES FILTER kind=pump; UPLINK CREATE %lines STREAM %log TRIM; RECEIVER SET %people STREAM alarms TO ann
connector add %hook notify --to http://NOWHERE/; connector add %phone notify --recipe ntfy --to http://NOWHERE/t
connector add %cloud uplink --series all --to influx://NOWHERE/site; connector add %cloud uplink --series all --to influx://NOWHERE/other --replace
connector add %copies backup --to FOLDER --passphrase-file passphrase; connector list
MQTT PUBLISH %/%pump '{"t":30,"lock":"OFF","kwh":6}' QOS 1
fires %warm
alarm shelve %warm %air_t{device=%pump} 1h; alarm quiet %twice '*' 06:00-22:00 --tz UTC; rule set %warm --unknown 5m
rule add %warm '%air_t > 29' --replace; RULE PAUSE %raw; RULE RESUME %raw; series retire %air_lock{device=%pump}
replies UPLINK NEXT %all; UPLINK NEXT %pumps; UPLINK NEXT %lines; UPLINK INFO %all; UPLINK INFO %pumps; UPLINK LIST
replies RULE INFO %warm; RULE LIST; ALARM LIST; RECEIVER INFO %people; RECEIVER NEXT %people
replies DEVICE GET %pump; DEVICE ORDERS; DEVICE ENTITIES; DEVICE EXPORT; DEVICE ROLLOUTS; DEVICE CHECK %fan '{"switch":"up"}'
replies TS.INFO %air_t{device=%pump}; TS.RANGE %air_kwh{device=%pump} - + AGGREGATION increase 60000; TS.DESCRIBE LIST; TS.DOWNSAMPLE LIST; MQTT LINKS
confirm %all; confirm %lines
board add %Hall query %air_t; promise waive backup; promise require backup; status; site export
service add %job -- true; service add %task --strategy once -- true; service list; LOCK %lock 600000
FUNCTION LOAD REPLACE "#!lua name=%\nredis.register_function('%drop', function(keys) return redis.call('DEL', keys[1]) end)"
link add '%/+' series %air retention 1d labels device; link remove '%/#'
series delete %air_kwh{device=%pump} --from 1h --to 2100-01-01; undo; series remove '%air_lock*'; undo
device remove %pump --series; undo; device all kind pump remove
replies TRASH LIST; DBSIZE
MQTT PUBLISH %/x '{"a":1,"b":1,"c":1,"d":1,"e":1,"f":1,"g":1,"h":1}' QOS 1
DEL %air_a{device=x}; UNLINK %air_b{device=x}; FCALL %drop 1 %air_c{device=x}
SET %air_d{device=x} text; RENAME %air_e{device=x} %moved; PEXPIRE %air_f{device=x} 1
SET %plain 1; COPY %plain %air_g{device=x} REPLACE; RENAME %plain %air_h{device=x}
DEL alarms; LPUSH %list mine; RENAME %list alarms; DEL alarms
TS.ADD side:%named 1 1 LABELS __name__ named; space alter side option memory-max 256kb memory-policy allkeys-lru
SETRANGE side:a 100000 x; SETRANGE side:b 100000 x; SETRANGE side:c 100000 x; SETRANGE side:d 100000 x
space alter side option memory-max 64mb memory-policy noeviction
backup %.backup; space add %s prefix %s: protocol raft; space remove %s; member token
FLUSHDB
MQTT PUBLISH %/x '{"t":31}' QOS 1; board add %Hall query %air_t; link remove '%/+' series side:%air; FLUSHALL
connector remove %hook; connector remove %phone; connector remove %cloud; connector remove %copies; service remove %job; service remove %task
rule remove %warm; rule remove %twice; rule remove %health; UPLINK DROP %all; RECEIVER DROP %people; user remove %ann; undo --forget
"""


class Site(Nodes):
    def mqtt_port(self, number):
        return self.base + 5 + number

    def start(self, number, *more, **named):
        super().start(number, "--mqtt-port", self.mqtt_port(number), *more, **named)


def obey(site, number, program, words, cleanup):
    match words:
        case "connect", name:  # it stays, with a session, while its login changes
            client = connect(site, number, name, login=(name, SECRET), clean=False, session=3600)
            client.subscribe(f"devices/{name}/set")
            expect(client.publish(f"devices/{name}/state", '{"flow":1}'), 0)
            cleanup.callback(client.drop)
        case "fires", rule:
            alarms = wait_for(f"{rule} fires", lambda: site.call(number, "ALARM", "LIST", rule))
            site.call(number, "ALARM", "ACK", rule, fields(alarms[0])["id"])
        case "confirm", uplink:
            site.call(number, "UPLINK", "ACK", uplink, fields(site.call(number, "UPLINK", "NEXT", uplink))["cursor"])
        case ["FLUSHALL"]:  # it is refused while there is another space
            site.call(number, "SPACE", "DROP", "side", "FORCE")
            site.call(number, "FLUSHALL")
            site.create_space("side", "raft")
        case "replies", *command:
            site.pipeline(number, [["MULTI"], ["INCR", "transactions"], command, ["EXEC"]])
        case _ if words[0].isupper():
            with site.client(number, 60) as client:
                client.call(*words)
        case _:
            done = subprocess.run([program, words[0], "-p", str(site.port(number)), *words[1:]], cwd=site.folder, capture_output=True, text=True, timeout=120)
            check(done.returncode == 0, f"{program} {words} at node {number}: {done.stdout}{done.stderr}")


def one_round(site, name, leader, number, program):
    skein("leader", "move", leader, "-p", site.port(OLD))
    expect(site.leader(), leader)
    text = LINES.replace("%", name).replace("NOWHERE", site.address(9)).replace("FOLDER", site.folder)
    text = text.replace("SECRET", SECRET).replace("DIGEST", hashlib.sha256(SECRET.encode()).hexdigest())
    with contextlib.ExitStack() as cleanup:
        for line in text.strip().splitlines():
            commands = [shlex.split(command.replace(r"\n", "\n")) for command in line.removeprefix("replies ").split(";")]
            if line.startswith("replies "):
                commands = [["replies", *words] for words in commands]
            for words in commands:
                obey(site, number, program, words, cleanup)
                expect_equal_digests(site, SPACES, f"{words} at node {number}, led by node {leader}")
            wait_for(f"both have the same users after {line}", lambda: site.call(OLD, "ACL", "LIST") == site.call(NEW, "ACL", "LIST"))


def scripts_get_the_same_errors(site):
    site.call(OLD, "ACL", "SETUSER", "shop", "on", f">{SECRET}", "~*", "+@all", "-@admin")
    for leader in OLD, NEW:
        skein("leader", "move", leader, "-p", site.port(OLD))
        site.pipeline(leader, [("AUTH", "shop", SECRET), ("EVAL", "redis.call('set', 'said', redis.pcall('flushdb', 'site').err)", 0)])
        expect_equal_digests(site, SPACES, f"a script has stored an error, led by node {leader}")
        expect(site.call(leader, "GET", "said"), b"ERR syntax error")


def gateway_leaves_the_verdict(site):
    """Its settings are those of 0.5.0's recipe. They get advice, but what was well stays so."""
    site.call(OLD, "DEVICE", "ADOPT", "HOMEASSISTANT", "PREFIX", "bought", "READINGS")
    sensor = {"unique_id": "cellar", "state_topic": "zigbee2mqtt/cellar", "availability_topic": "zigbee2mqtt/bridge/state"}
    for topic, payload in ("bought/sensor/cellar/config", sensor), ("zigbee2mqtt/bridge/info", {"config": {"availability": {"enabled": True}}}):
        site.call(NEW, "MQTT", "PUBLISH", topic, json.dumps(payload), "RETAIN")

    def advised():
        reports = [node.get("report", {}).get("health") for node in json.loads(site.call(NEW, "NODE", "REPORT"))["nodes"]]
        return [health for health in reports if "gateways/qos" in str(health)]
    health, = wait_for("the advice", advised)
    check("Zigbee2MQTT" not in str(health["news"] + health["promises"]), health)
    expect_equal_digests(site, SPACES, "a gateway has come")


def totals_are_exported(site):
    """The older node takes no edges. The third hour has no readings."""
    minutes = [minute for minute in range(1, 230, 2) if not 110 < minute < 190]
    site.call(OLD, "TS.CREATE", "gas")
    site.call(OLD, "TS.MADD", *(word for minute in minutes for word in ("gas", minute * 60_000, 100 + minute)))
    for leader, number in itertools.product((OLD, NEW), repeat=2):
        skein("leader", "move", leader, "-p", site.port(OLD))
        for aggregate, totals in ("increase", ["58", "50", "120"]), ("max", ["159", "209", "329"]):
            done = subprocess.run([SKEIN, "series", "export", "gas", "--by", "hour", "--aggregate", aggregate, "-p", str(site.port(number))],
                                  capture_output=True, text=True, timeout=120)
            check([row.split(",")[1] for row in done.stdout.splitlines()[1:]] == totals, (leader, number, done))
            check("gap in gas from 1970-01-01T01:54:00Z to 1970-01-01T03:11:00Z" in done.stderr, (leader, number, done))


def swap_programs(site, old):
    """No command shows the system space's digest. So each program saves what it has made of that, and a scrub compares within one release."""
    def snapshots(number):
        return set(glob.glob(site.path(number, "snap", "00000000-*.snap")))
    before, filler = snapshots(NEW), [("ACL", "SETUSER", "filler", state) for state in ("on", "off")] * 10
    wait_for("a snapshot of the system space", lambda: site.pipeline(OLD, filler) and snapshots(NEW) - before)
    for number, program in (NEW, old), (OLD, SKEIND):
        expect(site.end(number, signal.SIGTERM), 0)
        site.start(number, program=program)
        site.pipeline(number, [("SET", "up", 1), ("SET", "side:up", 1), *filler[:2]])
        expect_equal_digests(site, SPACES, f"node {number} has changed its program")
        if program == old:
            scrubbed = site.scrub(OLD)
            check(scrubbed["equal"] > len(SPACES) and not scrubbed["different"], scrubbed)


def main():
    old, old_skein = programs_of_0_5()
    with Site(0, ["--request-timeout", "20s", "--password-rounds", 1000, "--snapshot-entries", 100]) as site:
        peers = ",".join(f"{number}@127.0.0.1:{site.peer_port(number)}" for number in (OLD, NEW))
        for number, program in (NEW, SKEIND), (OLD, old):
            site.start(number, "--node", number, "--peers", peers, program=program)
        site.create_space("side", "raft")
        expect(level(site), 5)
        scripts_get_the_same_errors(site)
        totals_are_exported(site)
        write_file(site, "passphrase", "the passphrase of a mixed site\n")
        one_round(site, "one", OLD, OLD, SKEIN)
        one_round(site, "two", NEW, NEW, old_skein)
        one_round(site, "three", OLD, NEW, SKEIN)
        gateway_leaves_the_verdict(site)
        swap_programs(site, old)
        expect(level(site), 5)
        figure("commands in each of three rounds:", len(LINES.strip().replace("\n", ";").split(";")))


run(main)
