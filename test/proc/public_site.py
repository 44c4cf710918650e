"""The site's share of release-public.py: the JSON of each subcommand, the site file, and the fields of a web hook."""
import json
import shlex

import stored_alarms
import stored_house
import stored_site
from harness import wait_for
from nodes import Nodes, skein
from notified import Hook

# In this order, since some make what others show.
SUBCOMMANDS = (
    "device add pump kind pump name Pump place cellar label line=7 every 60", "device list", "device find", "device show logvalve", "device get logvalve",
    "device stats", "device export", "device secret pump", "device rollout list", "device rollout show logv2", "device invite 1 600", "device invitations",
    "device adopt homie", "device adoptions", "device desire pump {}", "device remove pump",
    "rule add band 'level < 2 or level > 8' --for 5m --severity critical --remind 1h --say '{value}' --publish told",
    "rule add quiet level --silent 10m", "rule add stuck level --still 1h", "rule add jump 'level > 3' --change 5m --clear 1",
    "rule add apart 'wanted - level > 3' --every 30s", "rule add lost --lost --kind pump", "rule add health --health", "rule add brief 'level > 1'",
    "rule list", "rule show logwarm", "rule remove brief", "alarm list",
    "link add 'tele/+/SENSOR' series tele retention 30d gather 1s time Time zone UTC field a as b tag id Id separator : sorted labels device",
    "link add 'news/#' channels", "link list", "link show 'tele/+/SENSOR'", "link remove 'news/#'",
    "user add anna --viewer", "user add bert", "user list", "user show anna", "user password anna", "user remove bert",
    "space add meters prefix meters: protocol raft", "space show meters", "connector list", "connector show log-hook", "connector show log-store",
    "connector show log-copies", "connector show log-meter", "series list", "refusals", "status",
    "promise list", "board list", "board show logCellar", "undo --list", "series set", "series list --long", "series export logholed", "series query 1",
    "series remove logholed --dry-run", "series damage", "alarm quiet", "alarm history", "rule show logcool", "device show logprobe", "device show logfan",
    'device desire logfan {\\"switch\\":true}', "device orders", "device costs",
)
REPLIES = "ALARM LIST", "CONNECTOR LIST", "DEVICE ROLLOUTS", "DEVICE ROLLOUTS logv2", "DEVICE CONNECTIONS logvalve", "TS.DOWNSAMPLE LIST", "RULE INFO logwarm"
REPLIES += ("TRASH LIST", "TS.DESCRIBE LIST", "DEVICE ENTITIES logfan", "DEVICE ORDERS", "RECEIVER INFO logpeople", "RULE INFO logopen", "NODE WEAR")


class Site(Nodes):
    def mqtt_port(self, number):
        return self.base + 5 + number

    def start(self, number, *more, **named):
        super().start(number, "--mqtt-port", self.mqtt_port(number), *more, **named)


def documents(text):
    """One value, or one on each line."""
    try:
        return [json.loads(text)]
    except ValueError:
        return [json.loads(line) for line in text.splitlines() if line.startswith(("{", "["))]


def from_subcommands(site, paths):
    for line in SUBCOMMANDS:
        words = shlex.split(line)
        name = " ".join(words[:3 if words[1:2] == ["rollout"] else 2])
        for document in documents(skein(*words, "--json", "-p", site.port(1))):
            yield from paths(document, f"json skein {name} ")


def from_site_file(site, paths):
    """The words of each line, but for what differs from run to run. A later release may add words."""
    text = skein("site", "export", "-p", site.port(1))
    for words in (shlex.split(line) for line in text.splitlines() if line.startswith("skein ")):
        yield from (f"site file {' '.join(words[1:4])}: {word}" for word in words[4:] if "127.0.0." not in word and site.folder not in word
                    and not word[:1].isdigit() and words[1:3] != ["space", "alter"] and "\n" not in word)
    changed = stored_alarms.write_file(site, "site.txt", "skein rule add quiet level --silent 20m\nskein user add carl\n")
    changes, _ = json.JSONDecoder().raw_decode(skein("site", "apply", changed, "--json", "-p", site.port(1)))  # advice follows
    yield from paths(changes, "json skein site apply ")


def from_hook(hook, paths):
    for request in hook.at("log"):
        yield from paths(json.loads(request.body), "web hook ")
        yield from (f"web hook header {name}" for name in request.headers if name.lower() in ("content-type", "idempotency-key"))
    yield from (f"web hook event {event['event']}" for event in hook.events("log"))


def names(paths):
    with Site(3, stored_alarms.SETTINGS) as site, Hook(port=stored_alarms.hook_port(site)) as hook:
        for prefix in "raft", "crdt":
            site.create_space(prefix, prefix)
        stored_site.write(site, "log")
        stored_alarms.write(site, "log")
        stored_house.write(site, "log")
        stored_site.connect(site, 1, "any", login=("logvalve", stored_site.SECRET)).goodbye()
        stored_site.Client(site.mqtt_port(1), "stranger", login=("logvalve", "wrong"))
        with stored_alarms.Runner(site, 1):
            # A step judges samples before it tells of operators' acts, so these two come in either order.
            last = {("resolved", "bottom"), ("acknowledged", "middle")}
            wait_for("the web hook hears of all events", lambda: last <= stored_alarms.told(hook, "log"), 90, 0.1)
            found = {*from_hook(hook, paths), *from_subcommands(site, paths), *from_site_file(site, paths)}
            return found | {name for line in REPLIES for name in paths(site.call(1, *line.split()), f"reply {' '.join(line.split()[:2])} ")}
