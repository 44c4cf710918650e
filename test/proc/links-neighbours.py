"""What holds up one link, or one series of a link, holds up no other."""
import contextlib
import time

from harness import RespError, check, expect, run, wait_for
from mqtt import PUBREC, Brokers, Closed


def refusals(site, commands):
    with site.client(1, 60) as client:
        return sum(isinstance(reply, RespError) for reply in client.pipeline(commands))


def waiting_bytes(site):
    return int(site.call(1, "INFO", "memory").decode().split("mem_mqtt_queued:")[1].split()[0])


def leave_a_will(site, topic):
    site.connect(1, "", will=(topic, "0", 1, 0, {})).drop()
    wait_for("the will waits", lambda: waiting_bytes(site), 60)


def a_stuck_link_leaves_room_for_others(site):
    for name in ("ann", "bob"):
        site.create_space(name, "raft")
        site.call(1, "MQTT", "LINK", f"{name}/#", "STREAM", f"{name}:log", "MAXLEN", 1000)
    site.call(1, "SET", "ann:log", "no stream")
    refused = refusals(site, [("MQTT", "PUBLISH", "ann/1", "x" * 10000)] * 40)
    check(0 < refused < 40 and waiting_bytes(site) < site.figures(1)["limit_bytes"], refused)
    expect(refusals(site, [("MQTT", "PUBLISH", "bob/1", "x")] * 30), 0)
    for client in [site.connect(1, f"bob{number}", will=("bob/will", "off", 1, 0, {})) for number in range(30)]:
        client.drop()
    wait_for("all are there", lambda: site.call(1, "XLEN", "bob:log") == 60, 60)
    site.call(1, "DEL", "ann:log")
    wait_for("nothing waits", lambda: not waiting_bytes(site), 60)
    expect(site.call(1, "XLEN", "ann:log"), 40 - refused)


def a_stuck_series_holds_up_no_sensor(site):
    site.call(1, "MQTT", "LINK", "air/+", "SERIES", "air", "GATHER", 0, "LABELS", "id")
    site.call(1, "SET", "air{id=bad}", "no series")
    leave_a_will(site, "air/bad")
    sensor = site.connect(1, "sensor", clean=False, session=60)
    expect([sensor.publish("air/good", qos, qos) for qos in (1, 2)], [0, 0])
    expect(len(site.call(1, "TS.RANGE", "air{id=good}", "-", "+")), 2)
    site.call(1, "DEL", "air{id=bad}")
    wait_for("the will follows", lambda: site.call(1, "EXISTS", "air{id=bad}"), 60)


def keys_of_a_rule_fit_any_name(site):
    site.call(1, "RULE", "CREATE", "hot", "SERIES", "FILTER", "__name__=air", "KEYS", "air{id={id}}", "ABOVE", 30, "PUBLISH", "hot/{id}")
    phone, sensor = site.connect(1, ""), site.connect(1, "")
    phone.subscribe("hot/#", 0)
    for name in ("hall, north", "id={7}", "a\\b*"):
        sensor.publish(f"air/{name}", 40)
        expect(phone.receive().topic, f"hot/{name}")
    site.call(1, "RULE", "DROP", "hot")


def a_will_does_not_keep_a_space_full(site):
    old = int(time.time() * 1000) - 10 ** 6
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "history-max", 0)  # so that expired samples free memory
    site.call(1, "TS.CREATE", "air{id=old}", "RETENTION", 10 ** 5)
    site.pipeline(1, [("TS.ADD", "air{id=old}", old + number, number * 1.2345671) for number in range(5000)])
    check(refusals(site, [("SET", number, "x" * 1000) for number in range(1500)]), "the space is full")
    leave_a_will(site, "air/new")
    expect(site.connect(1, "").publish("air/old", 1), 0)
    wait_for("the will has found room", lambda: site.call(1, "EXISTS", "air{id=new}"), 60)


def stuck_rows_at_their_quota_refuse_no_other_sensor(site):
    site.call(1, "MQTT", "LINK", "edge:soil/+", "SERIES", "soil", "LABELS", "id")
    site.call(1, "SET", "soil{id=bad}", "no series")
    refused = refusals(site, [("MQTT", "PUBLISH", "edge:soil/bad", "1" + " " * 10000)] * 40)
    check(0 < refused < 40, refused)
    sensor = site.connect(1, "")
    expect([sensor.publish(f"edge:soil/{name}", 1) for name in ("good", "bad")], [0, 0x83])
    wait_for("the reading is stored", lambda: site.call(1, "EXISTS", "soil{id=good}"), 20)
    site.call(1, "DEL", "soil{id=bad}")
    wait_for("nothing waits", lambda: not waiting_bytes(site), 60)
    expect(len(site.call(1, "TS.RANGE", "soil{id=bad}", "-", "+")), 40 - refused)


def a_new_series_in_a_full_space_holds_up_no_other(site):
    def values(name):
        return [float(value) for _, value in site.call(1, "TS.RANGE", f"air{{id={name}}}", "-", "+")]

    site.call(1, "MQTT", "LINK", "edge:air/+", "SERIES", "air", "LABELS", "id")
    site.call(1, "MQTT", "PUBLISH", "edge:air/freezer", 0)
    sensor, wills = site.connect(1, ""), [site.connect(1, "", will=("edge:air/new", value, 1, 0, {})) for value in "12"]
    check(refusals(site, [("SET", number, "x" * 1000) for number in range(1500)]), "the space is full")
    site.call(1, "SPACE", "ALTER", "default", "OPTION", "memory-max", "1000kb")
    for value, client in enumerate(wills, 1):
        before = waiting_bytes(site)
        client.drop()
        wait_for("the will waits", lambda before=before: waiting_bytes(site) > before, 60)
        expect(sensor.publish("edge:air/freezer", value), 0)
        wait_for("the reading has passed it", lambda value=value: value in values("freezer"), 20)
    expect(site.call(1, "EXISTS", "air{id=new}"), 0)
    site.call(1, "DEL", *range(1500))
    wait_for("nothing waits", lambda: not waiting_bytes(site), 60)
    expect((values("freezer"), values("new")), ([0, 1, 2], [1, 2]))


def new_retained_topics_leave_room_for_readings(site):
    site.create_space("yard", "crdt", "OPTION", "mqtt", "yes", "memory-max", "256kb")
    site.call(1, "MQTT", "LINK", "yard:wind/+", "SERIES", "wind", "LABELS", "id")
    sensor, gateway, phone = (site.connect(1, "", version=version) for version in (5, 4, 5))
    expect(sensor.publish("yard:wind/old", 1, retain=True), 0)
    with contextlib.suppress(Closed, ConnectionError):
        gateway.send(b"".join(gateway.publication(f"yard:seen/{number}", "x" * 1000, 1, True) for number in range(300)))
        while True:
            gateway.read()
    site.call(1, "SET", "yard:ballast", "x" * 10000)  # the space shrinks when it forgets its recent changes
    reading = "2" + " " * 4000
    expect([sensor.publish(f"yard:wind/{name}", reading, retain=True) for name in ("old", "new")], [0, 0x97])
    for name in "old", "new":
        wait_for("the reading is stored", lambda key=f"wind{{id={name}}}": float(site.call(1, "TS.GET", key)[1]) == 2, 60)
    phone.subscribe("yard:wind/+")
    expect(phone.payloads(1), [reading])
    phone.quiet()
    phone.subscribe("yard:status")
    expect([sensor.publish(topic, reading, retain=True) for topic in ("yard:status", "yard:wind/old")], [0x97, 0])
    expect(phone.receive().topic, "yard:status")
    expect(sensor.publish("yard:seen/0", "", retain=True), 0)


def retained_topics_of_another_space_do_not_count(site):
    site.create_space("shed", "crdt", "OPTION", "mqtt", "yes", "memory-max", "256kb")
    site.call(1, "SET", "shed:plan", "x" * 230 * 1024)
    expect(site.connect(1, "", version=4).publish("shed:status", "online", retain=True), 0)


def a_gathered_null_ends_no_later_value(site):
    """QoS 2 of a stored session goes through the log, and so passes by what is gathered."""
    site.create_space("far", "crdt", "OPTION", "promql", "sensors")
    site.call(1, "MQTT", "LINK", "probe/+", "SERIES", "far:probe", "GATHER", 5000, "LABELS", "id")
    probe = site.connect(1, "probe", clean=False, version=4)
    expect(probe.publish("probe/a", 20), 0)
    site.call(1, "TS.ALTER", "far:probe{id=a}", "HOLD", "change")
    probe.send(probe.publication("probe/a", "null") + probe.publication("probe/a", 90, 2))
    probe.wait(PUBREC)
    expect(probe.publish("probe/b", 1), 0)  # it is stored behind the null
    wait_for("the reading is stored", lambda: len(site.call(1, "TS.RANGE", "far:probe{id=a}", "-", "+")) == 2, 60)
    wait_for("it holds", lambda: site.call(1, "TS.QUERY", "probe > 50"), 20)


def main():
    with Brokers(1, ("--space-memory-max", "1mb")) as site:
        site.wait_all_serve()
        a_stuck_link_leaves_room_for_others(site)
        a_stuck_series_holds_up_no_sensor(site)
        keys_of_a_rule_fit_any_name(site)
        a_will_does_not_keep_a_space_full(site)
    with Brokers(1, ("--space-memory-max", "1mb")) as site:
        site.wait_all_serve()
        site.create_space("edge", "crdt", "OPTION", "mqtt", "yes")
        stuck_rows_at_their_quota_refuse_no_other_sensor(site)
        a_new_series_in_a_full_space_holds_up_no_other(site)
        new_retained_topics_leave_room_for_readings(site)
        retained_topics_of_another_space_do_not_count(site)
    with Brokers(1) as site:
        site.wait_all_serve()
        a_gathered_null_ends_no_later_value(site)


run(main)
