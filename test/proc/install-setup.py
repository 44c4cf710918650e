# all: sets up five machines
"""What skein-setup leaves, beyond the README's journey: series, history, rules, logins and a plain port, also on a machine that comes later."""
import re
import ssl

from bare import OWN_ADDRESS, Namespaces, enter_namespace
from harness import check, expect, run, wait_for


def install(site, number):
    site.switch_on(number)
    site.type(number, "apt install ./skein_*.deb")


def refuses_bad_options(site):
    for options, words in (("--plain-port 80", "from 1024"), ("--plain-port 8883", "does not use"), ("--plain-port 1883x", "from 1024"),
                           ("--virtual-ip 10.0.0.256", "an IP address"), ("--virtual-ip 10.0.0.1", "no machine has"),
                           ("--sync-every 5", "such as 5s"), ("--sync-every 31s", "to 30s"),
                           ("--virtual-ip fd00::5", "IPv6"), ("--virtual-ip 10.0.0.5 --join 10.0.0.2:7379 --token t", "a new site")):
        check(words in site.type(1, f"skein-setup 10.0.0.1 {options}", code=1), options)
    for options, words in ("--virtualip 10.0.0.5", "no option --virtualip"), ("--join 10.0.0.2", "go together"), ("--nodes", "needs a value"):
        check(words in site.type(1, f"skein-setup 10.0.0.1 {options}", code=64), options)
    check("but not 10.0.0.7" in site.type(1, "echo n | script -qec 'skein-setup 10.0.0.7' /dev/null", code=1), "a mistyped address")
    broker = "import os, socket; s = socket.create_server(('', 8883)); exit(os.system('skein-setup 10.0.0.1') >> 8)"
    check("has port 8883" in site.type(1, f'python3 -c "{broker}"', code=1), "another broker")
    check("no node yet" in site.type(1, "skein-setup --finish", code=1), "--finish")
    expect(site.type(1, "ls -A /var/lib/skein; ls /etc/skein"), "programs\nskein.conf\n")


def join(site, number, *more):
    line = re.search("sudo skein-setup .*", site.type(1, "skein member add"))[0]
    return site.type(number, " ".join([line.replace("ITS-ADDRESS", f"10.0.0.{number}"), *more]))


def join_interrupted(site, number):
    """The first run ends when the node is made and its settings are not written yet."""
    line = re.search("skein-setup .*", site.type(1, "skein member add"))[0].replace("ITS-ADDRESS", f"10.0.0.{number}")
    said = site.type(number, f"unshare -m sh -c 'mount --bind -o ro /etc/skein /etc/skein; {line}'", code=1)
    check("cannot write /etc/skein/skein.conf" in said, said)
    check("repeat the line with --join" in site.type(number, "skein-setup --finish", code=1), "it cannot know its address")
    return site.type(number, line)


def publishes(site, number, login, topic, payload):
    line = f"skein pub devices/pump/{topic} '{payload}' -h 10.0.0.{number} -p 1883 {login}"
    wait_for(line, lambda: site.attempt(number % 2 + 1, line).returncode == 0, 60, 0.2)


def stores_readings(site, login):
    publishes(site, 1, login, "state", '{"flow": 3.5, "motor": {"on": true}}')
    publishes(site, 2, login, "pressure", "2.25")
    publishes(site, 2, login, "status", "online")
    found = site.type(2, """skein series query '{device="pump"}'""")
    expect(sorted(" ".join(line.split()) for line in found.splitlines()),
           ['flow{device="pump", topic="state"} 3.5', 'motor_on{device="pump", topic="state"} 1', 'pressure{device="pump"} 2.25'])
    check(site.attempt(1, "skein pub devices/pump/flow 9 -h 10.0.0.2 -p 1883").returncode, "the plain port needs no login")
    check("history" in site.type(2, "skein status --json"), "it keeps no history")
    check({"health", "lost-devices"} <= set(site.type(2, "skein rule list").split()), "a rule is missing")


def mends_a_login(site):
    expect(site.type(2, "stat -c %a /etc/skein/login /etc/skein/admin/client.key"), "600\n600\n")
    settings = site.type(2, "cat /etc/skein/skein.conf")
    site.type(2, "rm /etc/skein/admin/client.crt; skein-setup --finish && skein device show pump")
    expect(site.type(2, "cat /etc/skein/skein.conf"), settings)
    certificate = ssl.PEM_cert_to_DER_cert(site.type(2, "cat /etc/skein/admin/client.crt"))
    check(f"skein:machine:{site.type(2, 'skein call NODE MACHINE').split()[-1]}".encode() in certificate, "the login would outlive its machine")
    expect(site.type(1, "cat /etc/skein/login"), site.type(2, "cat /etc/skein/login"))
    site.type(2, "mv /var/lib/skein/tls/ca.key /run; touch /var/lib/skein/tls/ca.key; rm /etc/skein/admin/lasting; skein-setup --finish")
    site.type(2, "mv /run/ca.key /var/lib/skein/tls; skein device show pump")  # no new login could be made, and the old one is kept


def hints_at_sudo(site):
    as_user = "setpriv --bounding-set -dac_override,-dac_read_search skein"
    site.type(2, "chmod 0 /etc/skein/login")
    for words in "status", "device list", "get a":
        check("sudo" in site.type(2, f"{as_user} {words}", 77), f"skein {words} gives no hint")
    check("sudo" not in site.type(2, f"{as_user} status --user admin --pass wrong", 77), "sudo would not help")
    site.type(2, "chmod 600 /etc/skein/login")


def publishes_beside_a_foreign_certificate(site):
    other = "/var/lib/skein/other"
    site.type(2, f"skein pki init --dir {other} && skein-setup --listeners 'mqtts://:8883 cert={other}/node.crt key={other}/node.key'")
    site.type(2, "skein pub hall/note warm --retain --expiry 600")
    check("warm" in site.type(1, "skein sub hall/note --count 1"), "the message is lost")
    site.type(2, f"skein-setup --listeners off && rm -r {other}")


def lacking_ports(site):
    return set(re.findall(r"node (\d) lacks the MQTT port (\d+)", site.attempt(2, "skein status").stdout))


def changes_options(site):
    settings = site.type(2, "cat /etc/skein/skein.conf")
    for options, words in (("--labels 'a b=?'", "nothing was changed"), ("--listeners http://:1", "nothing was changed"),
                           ("--listeners mqtt://192.0.2.1:1999", "old settings again"), ("--recover --yes", "needs no recovery"),
                           (f"10.0.0.2 --join 10.0.0.1 --token {'0' * 32}.{'0' * 32}", "add --anew"),
                           (f"10.0.0.2 --join 10.0.0.1 --token {'0' * 32}.{'0' * 32} --anew", "join: 10.0.0.1")):
        said = site.attempt(2, f"skein-setup {options}")
        check(said.returncode and words in said.stdout and "empty" not in said.stdout, said)
        expect(site.type(2, "cat /etc/skein/skein.conf"), settings)
        wait_for("the site is whole", lambda: site.attempt(2, "skein status --check").returncode == 0, 60, 0.2)
    said = site.type(2, "skein-setup --plain-port 1884 --virtual-ip 10.0.0.8")
    check("mqtt://10.0.0.8:1884" in said, said)
    # Neither the witness nor the second machine's listener on loopback counts.
    wait_for("the status names the port that each machine lacks", lambda: lacking_ports(site) == {("1", "1884"), ("2", "1883")}, 60, 0.2)
    site.type(2, "skein-setup --plain-port 1883 --virtual-ip off")
    expect(site.type(2, "cat /etc/skein/skein.conf"), settings)


def makes_no_second_site(site):
    check("may be well" in site.type(2, "systemctl stop skein.service; skein-setup --recover --yes", code=1), "only this node is down")
    check("was interrupted" in site.type(2, "touch /var/lib/skein/restoring; skein-setup 10.0.0.2", code=1), "half a restore")
    site.type(2, "rm /var/lib/skein/restoring; skein-setup --finish")
    wait_for("the site is whole", lambda: site.attempt(2, "skein status --check").returncode == 0, 60, 0.2)


def goes_back_with_its_authority(site):
    authority = site.type(4, "cat /etc/skein/ca.crt")
    site.type(4, "skein backup own && skein-setup 10.0.0.4 --restore own --anew")
    # As a card with too early a date leaves it.
    site.type(4, "systemctl stop skein.service; cd /var/lib/skein; rm tls/node.crt; echo unfinished = restore >>setup")
    site.type(4, "skein-setup 10.0.0.4 --restore own && skein device show pump")
    expect(site.type(4, "cat /etc/skein/ca.crt"), authority)
    secret = "--passphrase-file secret"
    site.type(4, f"echo sesame >secret; skein backup whole --authority /var/lib/skein/tls {secret} && skein ca replace --now")
    authority = site.type(4, "cat /etc/skein/ca.crt")
    site.type(4, f"skein-setup 10.0.0.4 --restore whole --anew {secret} && skein device show pump")
    expect(site.type(4, "cat /etc/skein/ca.crt"), authority)
    # In the middle of a replacement, devices still have only the old one.
    site.type(4, f"cp /etc/skein/ca.crt old.crt; skein ca replace && skein backup midway --authority /var/lib/skein/tls {secret}")
    said = site.type(4, f"skein-setup 10.0.0.4 --restore midway --anew {secret} && openssl verify -CAfile old.crt /var/lib/skein/tls/node.crt")
    check("WAS BEING REPLACED" in said, said)
    site.type(4, "skein ca replace --now")


def moves_its_data(site):
    """To another disk, and back. The connectors' unit has a fixed path to its login."""
    for old, new in ("skein", "ssd"), ("ssd", "skein"):
        site.type(4, f"""systemctl stop skein-connectors.service skein.service; cd /var/lib; mkdir -p {new}; chmod 700 {new}
                         rm -f {old}/connectors.login; mv {old}/* {new}; sed -i 's|^dir = .*|dir = /var/lib/{new}|' /etc/skein/skein.conf
                         systemctl restart skein.service skein-connectors.service""")
        wait_for("the connectors run", lambda: "holding" in site.attempt(4, "skein connector list").stdout, 60, 0.2)


def may_lack_the_right_to_addresses(site):
    """As a container does. That machine is no candidate, and does not fail."""
    site.type(4, """systemctl stop skein-connectors.service
                    setpriv --bounding-set -net_admin,-net_raw --inh-caps -all skein connector run /var/lib/skein/connectors.login >/dev/null 2>&1 &
                    echo $! >/var/lib/units/skein-connectors.service.pid""")
    wait_for("it stays out", lambda: re.search("nowhere.*\n.*cannot add 10.0.0.5", site.attempt(4, "skein connector list").stdout), 60, 0.2)


def keeps_its_administrator(site):
    """A machine that has joined logs in by a certificate, and so names no user."""
    check("logged in as this user" in site.type(2, "skein user remove admin", code=1), "it has removed its own user")
    check("It stays" in site.type(2, "skein site export | grep -v 'add admin' | skein site apply - --prune"), "it has pruned its own user")
    site.type(1, "skein user password admin && skein device show pump")


def takes_only_free_addresses(site):
    check("another host has" in site.type(1, f"skein connector add lan address {OWN_ADDRESS}", code=1), "it takes a host's address")
    site.type(1, "skein connector add lan address 10.0.0.5")
    check("another virtual IP" in site.type(1, "echo skein connector add lan address 10.0.0.6 | skein site apply -", code=1), "another site's file")
    site.type(1, "skein connector remove lan")


def restores(site, login):
    """The site is as it was saved, and skein-setup adds nothing to it."""
    site.type(1, "skein connector add lan address 10.0.0.5")
    site.type(1, """skein device desire pump '{"run":true}'""")
    site.type(1, f"skein rule remove lost-devices && skein backup {site.work}/backup")
    site.type(1, f"echo sesame | skein backup {site.work}/encrypted --passphrase-file -")
    install(site, 4)
    said = site.type(4, f"skein-setup 10.0.0.4 --restore {site.work}/backup </dev/ptmx", code=1)  # at a terminal
    check("still answers" in said and "--rehearse" in said, said)
    for number in 1, 2, 3:
        site.switch_off(number)
    for options, words in (("encrypted", "is encrypted: give --passphrase-file"), ("absent", "absent: No such file"),
                           ("encrypted --passphrase-file absent", "absent: No such file")):
        check(words in site.type(4, f"skein-setup 10.0.0.4 --restore {site.work}/{options}", code=1), options)
    said = site.type(4, f"skein-setup 10.0.0.4 --restore {site.work}/backup")
    check("mqtt://10.0.0.4:1883" in said and "virtual IP 10.0.0.5" in said and "skein device release" in said, said)
    check("two-node-tie-break = yes" in said and "second site" in said, said)
    check("lost-devices" not in site.type(4, "skein rule list"), "the rule is back")
    wait_for("a device publishes", lambda: site.attempt(4, f"skein pub devices/pump/flow 1 -h 10.0.0.4 -p 1883 {login}").returncode == 0, 60, 0.2)


def leaves_the_network_of_its_authority(site: Namespaces) -> None:
    """First by a new router, and then by a fire."""
    site.switch_off(4)
    for number in 1, 2:
        install(site, number)
    site.type(1, "skein-setup 10.0.0.1 --nodes 1 --names 10.0.0.0/24")
    join(site, 2)
    secret = f"--passphrase-file {site.work}/secret"
    site.type(1, f"echo sesame >{site.work}/secret; skein backup {site.work}/limited --authority /var/lib/skein/tls {secret}")
    said = site.type(1, "skein ca replace --names 10.1.0.0/24", code=1)
    check("Add: 10.0.0.1 10.0.0.2" in said and "trusts one CA" in site.type(1, "skein ca status"), said)
    site.renumber("10.1.0")

    def mends(line: str, *numbers: int) -> None:
        said = site.type(numbers[0], line, code=1)
        check("sudo skein ca replace --now --names" in said and "no node answers" not in said, said)
        site.type(numbers[0], "skein ca replace --now --names 10.1.0.0/24")
        for number in numbers:
            site.type(numbers[0], f"cd /etc/skein/admin; skein call PING -h 10.1.0.{number} --cacert ../ca.crt --cert client.crt --key client.key")

    mends("skein-setup 10.1.0.1 --moved 10.1.0.2", 1, 2)
    for number in 1, 2:
        site.switch_off(number)
    install(site, 3)
    mends(f"skein-setup 10.1.0.3 --restore {site.work}/limited {secret}", 3)


def main():
    enter_namespace()
    with Namespaces() as site:
        install(site, 6)
        said = site.type(6, "skein-setup 10.0.0.6 --virtual-ip 192.0.2.5", code=1)
        check("in no subnet" in said and "https://10.0.0.6:7381/" in said, said)
        site.switch_off(6)
        for number in 1, 2, 3:
            install(site, number)
        refuses_bad_options(site)
        site.type(2, "echo 'mqtt-listeners = ws://127.0.0.1:9001 users=a|b' >>/etc/skein/skein.conf")
        site.type(1, "echo 'two-node-tie-break = yes' >>/etc/skein/skein.conf")
        said = site.type(1, "skein-setup 10.0.0.1 --nodes 1 --plain-port 1883")
        check("mqtt://10.0.0.1:1883" in said and "skein device add" in said and "--join" not in said, said)
        said = join_interrupted(site, 2)
        check("mqtts://10.0.0.2:8883" in said and "mqtt://10.0.0.2:1883" in said, f"the second machine lacks a port: {said}")
        expect(site.type(2, "grep ^mqtt-listeners /etc/skein/skein.conf"), "mqtt-listeners = ws://127.0.0.1:9001 users=a|b, mqtt://:1883 anonymous=no\n")
        check("no saved login" in join(site, 3, "--witness"), "a witness does not say that it has no login")
        login = "--user pump --pass " + site.type(2, "skein device add pump").strip()
        stores_readings(site, login)
        mends_a_login(site)
        hints_at_sudo(site)
        changes_options(site)
        publishes_beside_a_foreign_certificate(site)
        makes_no_second_site(site)
        keeps_its_administrator(site)
        takes_only_free_addresses(site)
        restores(site, login)
        goes_back_with_its_authority(site)
        moves_its_data(site)
        may_lack_the_right_to_addresses(site)
        leaves_the_network_of_its_authority(site)


run(main)
