// A link whose waiting rows exceed their quota holds up only a spool whose next message would add to them.
#include <stdlib.h>
#include "base/level.h"
#include "site/broker/node/spool.h"
#include "site/broker/state/waiting.h"
#include "site/registry/state/table.h"
#include "test/support/mqtt_site.h"

enum { READING = 4 * KB, BACKLOG = 2 * QUOTA / READING };

// The reply lasts until the next one.
static const char *ask_site(site *s, const char *line)
{
    static char reply[32 * KB];
    connection owner = {0};
    group_connect(&s->g, 2, &owner);
    snprintf(reply, sizeof reply, "%s", group_ask(&s->g, 2, &owner, line));
    group_disconnect(&s->g, 2, &owner);
    return reply;
}

static void order(site *s, const char *line, const char *expected)
{
    const char *reply = ask_site(s, line);
    if (reply[0] == '-' || !strstr(reply, expected)) fail_msg("%s: %s", line, reply);
}

static void say(site *s, sk_node_id id, const char *topic, int value, uint32_t count)
{
    char payload[READING];
    snprintf(payload, sizeof payload, "%-*d", READING - 1, value);
    device *sensor = &s->devices[id];
    join(s, sensor, id, false, 0);
    sensor->pubacks = 0;
    for (uint32_t i = 0; i < count; i++) {
        publish(sensor, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(payload), .qos = 1});
        UNTIL(s, sensor->pubacks > i);
    }
    drop(s, sensor);
    sensor->node = 0;
}

// Pairs of messages on node 3, of QoS 0 and 1.
static void say_mixed(site *s, const char *topic, uint32_t pairs)
{
    char payload[READING];
    snprintf(payload, sizeof payload, "%-*d", READING - 1, 1);
    device *sensor = &s->devices[3];
    join(s, sensor, 3, false, 0);
    sensor->pubacks = 0;
    for (uint32_t i = 0; i < pairs; i++) {
        for (uint8_t qos = 0; qos < 2; qos++)
            publish(sensor, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(payload), .qos = qos});
        UNTIL(s, sensor->pubacks > i);
    }
    drop(s, sensor);
    sensor->node = 0;
}

static void report_ovens(site *s, sk_node_id last, int value)
{
    char text[32], expected[16];
    for (unsigned id = 1; id <= last; id++) {
        snprintf(text, sizeof text, "edge/oven/%u", id);
        say(s, id, text, value, 1);
        group_run(&s->g, SK_S);
        snprintf(text, sizeof text, "TS.GET oven{id=%u}", id);
        snprintf(expected, sizeof expected, "+%d\r\n", value);
        order(s, text, expected);
    }
}

// Each node has an oven.
static site *open_with_ovens(uint16_t level)
{
    site *s = open_site_at(8, level);
    order(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes memory-max 8mb", "");
    order(s, "SPACE CREATE other PREFIX other/ PROTOCOL raft", "");
    order(s, "MQTT LINK edge/oven/+ SERIES oven LABELS id", "");
    order(s, "RULE CREATE hot SERIES FILTER id=(1,2,3) ABOVE 90 SEVERITY critical", "");
    group_run(&s->g, 2 * SK_S);
    report_ovens(s, NODES, 20);
    return s;
}

static void cut(site *s)
{
    group_run(&s->g, SK_S); // so that node 3 knows the routes
    for (sk_node_id id = 1; id < 3; id++) group_unlink(&s->g, id, 3);
    UNTIL(s, !node_of(s, 3)->broker.attachment.id);
    group_run(&s->g, 2 * SK_S);
}

// Waits for so long that the oldest node would move the spool too.
static void heal(site *s)
{
    for (sk_node_id id = 1; id < 3; id++) group_link(&s->g, id, 3);
    group_run(&s->g, 20 * SK_S);
}

static void expect_alarms(site *s, sk_node_id last)
{
    report_ovens(s, last, 99);
    for (unsigned id = 1; id <= last; id++) {
        char key[32];
        snprintf(key, sizeof key, "oven{id=%u}", id);
        order(s, "ALARM LIST hot", key);
    }
    order(s, "INFO skein", "link_failing");
    for (sk_node_id id = 1; id <= last; id++) assert_true(sk_mqtt_spool_deadline(&node_of(s, id)->broker) > s->g.now);
    assert_in_range(node_of(s, 2)->broker.totals.waiting_bytes, QUOTA, QUOTA * 3 / 2);
}

// MQTT PUBLISH is refused before the quota is reached, but the quota can shrink.
static void rows_for_another_space_hold_up_no_spool(void **state)
{
    for (int level = SK_LEVEL_5; level <= SK_LEVEL; level++) {
        site *s = open_with_ovens((uint16_t)level);
        char line[KB];
        order(s, "SPACE ALTER default OPTION memory-max 1536kb", "");
        order(s, "MQTT LINK t STREAM other/s MAXLEN 1000", "");
        order(s, "SET other/s text", "");
        group_run(&s->g, SK_S);
        snprintf(line, sizeof line, "MQTT PUBLISH t %0900d", 1);
        UNTIL(s, *ask_site(s, line) == '-');
        report_ovens(s, NODES, 21);
        order(s, "SPACE ALTER default OPTION memory-max 1mb", "");
        group_run(&s->g, SK_S);
        expect_alarms(s, NODES);
        close_site(s);
    }
}

// The link is made during the cut, so the log has to follow it.
static void a_backlog_for_another_space_holds_up_only_its_node(void **state)
{
    for (int dies = 0; dies < 2; dies++) {
        site *s = open_with_ovens(0);
        cut(s);
        order(s, "MQTT LINK edge/log STREAM other/s MAXLEN 1000", "");
        order(s, "SET other/s text", "");
        say(s, 3, "edge/log", 1, BACKLOG);
        heal(s);
        if (dies) group_stop(&s->g, 3);
        group_run(&s->g, 10 * SK_S);
        expect_alarms(s, 2);
        order(s, "DEL other/s", "");
        group_run(&s->g, 10 * SK_S);
        order(s, "XLEN other/s", ":128\r\n");
        close_site(s);
    }
}

// The backlog is for a new series of the ovens' own link.
static void a_full_space_goes_on_alarming(void **state)
{
    site *s = open_with_ovens(0);
    order(s, "RULE CREATE quiet SERIES FILTER id=3 IDLE 15000 SEVERITY critical", "");
    cut(s);
    say(s, 3, "edge/oven/new", 1, BACKLOG);
    order(s, "SPACE ALTER default OPTION memory-max 4mb", "");
    group_run(&s->g, SK_S);
    order(s, "SETRANGE filler 1048576 x", "");
    order(s, "SPACE ALTER default OPTION memory-max 1mb", "");
    heal(s);
    say(s, 3, "edge/oven/3", 99, 1);
    expect_alarms(s, 2);
    order(s, "ALARM LIST quiet", "oven{id=3}");
    order(s, "INFO skein", "space_full");
    order(s, "DEL filler", "");
    group_run(&s->g, 10 * SK_S);
    order(s, "TS.RANGE oven{id=new} - +", "*128\r\n");
    order(s, "ALARM LIST hot", "oven{id=3}");
    close_site(s);
}

// None has so many rows that it gives any up.
static void many_small_backlogs_hold_up_no_spool(void **state)
{
    enum { LINKS = 70 };
    site *s = open_with_ovens(0);
    char line[64];
    for (int i = 0; i < LINKS; i++) {
        snprintf(line, sizeof line, "MQTT LINK edge/log STREAM s%d MAXLEN 10", i);
        order(s, line, "");
    }
    cut(s);
    for (int i = 0; i < LINKS; i++) {
        snprintf(line, sizeof line, "SET s%d text", i);
        order(s, line, "");
    }
    say(s, 3, "edge/log", 1, 1);
    heal(s);
    expect_alarms(s, NODES);
    close_site(s);
}

static void a_rule_misses_the_readings_behind_a_row_for_its_space(void **state)
{
    site *s = open_with_ovens(0);
    order(s, "MQTT LINK r/+ SERIES other/w LABELS id", "");
    order(s, "RULE CREATE other/quiet SERIES FILTER id=(a,b) IDLE 5000 SEVERITY critical TO other/alarms", "");
    order(s, "MQTT PUBLISH r/a 1", "");
    order(s, "SET other/w{id=bad} text", "");
    order(s, "MQTT PUBLISH r/bad 1", "");
    for (int i = 0; i < 20; i++) {
        order(s, "MQTT PUBLISH r/a 1", "");
        say(s, 1, "r/b", 1, 1);
        group_run(&s->g, SK_S);
    }
    order(s, "ALARM LIST other/quiet", "w{id=a}");
    order(s, "TS.RANGE other/w{id=b} - +", "*20\r\n");
    order(s, "INFO skein", "link_failing");
    order(s, "DEL other/w{id=bad}", "");
    group_run(&s->g, 5 * SK_S);
    order(s, "TS.RANGE other/w{id=a} - +", "*21\r\n");
    close_site(s);
}

// Cuts node 3 off, while the rows for other/s exceed the quota.
static site *open_above_quota(void)
{
    site *s = open_with_ovens(0);
    char line[KB];
    order(s, "SPACE ALTER default OPTION memory-max 1536kb", "");
    order(s, "MQTT LINK t STREAM other/s MAXLEN 1000", "");
    order(s, "SET other/s text", "");
    cut(s);
    snprintf(line, sizeof line, "MQTT PUBLISH t %0900d", 1);
    UNTIL(s, *ask_site(s, line) == '-');
    order(s, "SPACE ALTER default OPTION memory-max 1mb", "");
    return s;
}

static void a_wrong_type_loses_nothing_for_the_rows_of_another_link(void **state)
{
    site *s = open_above_quota();
    order(s, "SET oven{id=bad} text", "");
    say(s, 3, "edge/oven/bad", 1, 10);
    heal(s);
    expect_alarms(s, 2);
    order(s, "DEL oven{id=bad}", "");
    group_run(&s->g, 5 * SK_S);
    order(s, "TS.RANGE oven{id=bad} - +", "*10\r\n");
    close_site(s);
}

static void qos_0_is_not_lost_for_the_rows_of_another_link(void **state)
{
    site *s = open_above_quota();
    order(s, "MQTT LINK edge/oven/m STREAM other/log MAXLEN 1000", "");
    say_mixed(s, "edge/oven/m", 5);
    heal(s);
    order(s, "SPACE ALTER default OPTION memory-max 4mb", "");
    group_run(&s->g, 5 * SK_S);
    order(s, "XLEN other/log", ":10\r\n");
    close_site(s);
}

static void further_stuck_links_add_no_rows(void **state)
{
    site *s = open_above_quota();
    order(s, "MQTT LINK edge/log STREAM other/log MAXLEN 1000", "");
    order(s, "SET other/log text", "");
    say(s, 3, "edge/log", 1, BACKLOG / 2);
    uint64_t before = node_of(s, 2)->broker.totals.waiting_bytes;
    heal(s);
    assert_int_equal(node_of(s, 2)->broker.totals.waiting_bytes, before);
    order(s, "DEL other/s other/log", "");
    group_run(&s->g, 5 * SK_S);
    order(s, "XLEN other/log", ":64\r\n");
    close_site(s);
}

// The row for one link takes the room that MQTT PUBLISH has found for the next.
static void an_accepted_command_reaches_all_its_links(void **state)
{
    site *s = open_with_ovens(0);
    char line[KB], expected[16];
    order(s, "SPACE ALTER default OPTION memory-max 1mb", "");
    for (int i = 0; i < 8; i++) {
        snprintf(line, sizeof line, "MQTT LINK t STREAM other/s%d MAXLEN 1000", i);
        order(s, line, "");
        snprintf(line, sizeof line, "SET other/s%d text", i);
        order(s, line, "");
    }
    group_run(&s->g, SK_S);
    snprintf(line, sizeof line, "MQTT PUBLISH t %0900d", 1);
    int accepted = 0;
    while (accepted < 1000 && *ask_site(s, line) == '+') accepted++;
    assert_in_range(accepted, 1, 999);
    assert_in_range(node_of(s, 2)->broker.totals.waiting_bytes, QUOTA / 4 * 3, QUOTA);
    snprintf(expected, sizeof expected, ":%d\r\n", accepted);
    for (int i = 0; i < 8; i++) {
        snprintf(line, sizeof line, "DEL other/s%d", i);
        order(s, line, "");
        group_run(&s->g, 5 * SK_S);
        snprintf(line, sizeof line, "XLEN other/s%d", i);
        order(s, line, expected);
    }
    close_site(s);
}

static void die(site *s, const char *topic, const char *payload)
{
    device *one = &s->devices[0];
    dial(s, one, 1,
         (sk_mqtt_connect){
             .clean_start = true, .has_will = true, .will = {sk_slice_text(topic), sk_slice_text(payload), .qos = 1}});
    UNTIL(s, one->accepted);
    drop(s, one);
    one->node = 0;
    group_run(&s->g, 20 * SK_MS);
}

// Returns how many messages wait behind a key of the wrong type. No further one is accepted.
static int block_link(site *s, const char *link, const char *blocking)
{
    char line[KB];
    order(s, "SPACE ALTER default OPTION memory-max 1mb", "");
    order(s, link, "");
    order(s, blocking, "");
    group_run(&s->g, SK_S);
    snprintf(line, sizeof line, "MQTT PUBLISH up/bad %0900d", 1);
    int accepted = 0;
    while (accepted < 1000 && *ask_site(s, line) == '+') accepted++;
    assert_in_range(accepted, 1, 999);
    return accepted;
}

static void a_will_outlasts_a_full_quota(void **state)
{
    for (int level = SK_LEVEL_5; level <= SK_LEVEL_6; level++) {
        site *s = open_with_ovens((uint16_t)level);
        order(s, "TS.ADD other/up{id=pump} * 1", "");
        block_link(s, "MQTT LINK up/+ SERIES other/up LABELS id", "SET other/up{id=bad} text");
        die(s, "up/pump", "0");
        order(s, "DEL other/up{id=bad}", "");
        group_run(&s->g, 10 * SK_S);
        order(s, "TS.GET other/up{id=pump}", level == SK_LEVEL_5 ? "+1\r\n" : "+0\r\n");
        close_site(s);
    }
}

static void so_does_the_registrys_word(void **state)
{
    site *s = open_with_ovens(0);
    order(s, "MQTT LINK " SK_DEVICE_TOPICS "# STREAM other/s MAXLEN 1000", "");
    block_link(s, "MQTT LINK up/+ STREAM other/s MAXLEN 1000", "SET other/s text");
    order(s, "DEVICE ADD pump", "");
    order(s, "DEVICE DESIRE pump '{\"mode\":\"eco\"}'", "");
    order(s, "DEL other/s", "");
    group_run(&s->g, 10 * SK_S);
    order(s, "XREVRANGE other/s + - COUNT 1", "eco");
    close_site(s);
}

// Its wills take several times the reserve. They are stuck one by one in the default space.
static void a_flapping_device_leaves_room_for_other_wills(void **state)
{
    for (int is_own = 0; is_own < 2; is_own++) {
        site *s = open_with_ovens(0);
        char payload[KB];
        if (is_own) block_link(s, "MQTT LINK up/+ SERIES up LABELS id", "SET up{id=bad} text");
        else block_link(s, "MQTT LINK up/+ SERIES other/up LABELS id", "SET other/up{id=bad} text");
        if (is_own) order(s, "MSET up{id=flaps} text up{id=pump} text", "");
        for (int i = 1; i <= 200; i++) {
            snprintf(payload, sizeof payload, "%0900d", i);
            die(s, "up/flaps", payload);
        }
        die(s, "up/pump", payload);
        order(s, is_own ? "DEL up{id=bad} up{id=flaps} up{id=pump}" : "DEL other/up{id=bad}", "");
        group_run(&s->g, 10 * SK_S);
        order(s, is_own ? "TS.GET up{id=flaps}" : "TS.GET other/up{id=flaps}", "+200\r\n");
        order(s, is_own ? "TS.GET up{id=pump}" : "TS.GET other/up{id=pump}", "+200\r\n");
        assert_int_equal(node_of(s, 2)->broker.totals.waiting_bytes, 0);
        sk_mqtt_waiting_check(node_of(s, 2)->broker.keyspace);
        close_site(s);
    }
}

// A stuck link disconnects its publishers, so all its devices flap in turn.
static void so_do_hundreds_of_them(void **state)
{
    enum { FLAPPING = 300 };
    site *s = open_with_ovens(0);
    char topic[32], payload[KB];
    block_link(s, "MQTT LINK up/+ SERIES other/up LABELS id", "SET other/up{id=bad} text");
    order(s, "SPACE ALTER default OPTION memory-max 4mb", "");
    group_run(&s->g, SK_S);
    snprintf(payload, sizeof payload, "MQTT PUBLISH up/bad %0900d", 1);
    UNTIL(s, *ask_site(s, payload) == '-');
    snprintf(payload, sizeof payload, "%0300d", 7);
    for (int i = 0; i < 3 * FLAPPING; i++) {
        snprintf(topic, sizeof topic, "up/%d", i % FLAPPING);
        die(s, topic, payload);
    }
    die(s, "up/pump", payload);
    sk_mqtt_waiting_check(node_of(s, 2)->broker.keyspace);
    order(s, "DEL other/up{id=bad}", "");
    group_run(&s->g, 30 * SK_S);
    order(s, "TS.GET other/up{id=pump}", "+7\r\n");
    assert_int_equal(node_of(s, 2)->broker.totals.waiting_bytes, 0);
    sk_mqtt_waiting_check(node_of(s, 2)->broker.keyspace);
    close_site(s);
}

static void a_will_of_qos_0_from_a_cut_off_node_waits_too(void **state)
{
    for (int level = SK_LEVEL_5; level <= SK_LEVEL_6; level++) {
        site *s = open_with_ovens((uint16_t)level);
        device *one = &s->devices[0];
        order(s, "SET oven{id=4} text", "");
        cut(s);
        sk_mqtt_publish will = {sk_slice_text("edge/oven/4"), sk_slice_text("0"), .qos = 0};
        dial(s, one, 3, (sk_mqtt_connect){.clean_start = true, .has_will = true, .will = will});
        UNTIL(s, one->accepted);
        drop(s, one);
        one->node = 0;
        group_run(&s->g, SK_S);
        heal(s);
        order(s, "DEL oven{id=4}", "");
        group_run(&s->g, 10 * SK_S);
        order(s, "EXISTS oven{id=4}", level == SK_LEVEL_5 ? ":0" : ":1");
        close_site(s);
    }
}

// Above the quota, the link would give up what it has acknowledged.
static void wills_on_ever_new_topics_push_out_nothing(void **state)
{
    site *s = open_with_ovens(0);
    char topic[32], payload[KB];
    int accepted = block_link(s, "MQTT LINK up/+ STREAM s MAXLEN 1000", "SET s text");
    snprintf(payload, sizeof payload, "%0900d", 0);
    for (int i = 0; i < 200; i++) {
        snprintf(topic, sizeof topic, "up/%d", i);
        die(s, topic, payload);
    }
    assert_in_range(node_of(s, 2)->broker.totals.waiting_bytes, QUOTA / 4 * 3, QUOTA / 4 * 5);
    sk_mqtt_waiting_check(node_of(s, 2)->broker.keyspace);
    order(s, "DEL s", "");
    group_run(&s->g, 10 * SK_S);
    while (accepted--) {
        order(s, "XRANGE s - + COUNT 1", "up/bad");
        snprintf(payload, sizeof payload, "XTRIM s MAXLEN %ld", strtol(ask_site(s, "XLEN s") + 1, NULL, 10) - 1);
        order(s, payload, "");
    }
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_for_another_space_hold_up_no_spool),
        cmocka_unit_test(a_backlog_for_another_space_holds_up_only_its_node),
        cmocka_unit_test(a_full_space_goes_on_alarming),
        cmocka_unit_test(many_small_backlogs_hold_up_no_spool),
        cmocka_unit_test(a_rule_misses_the_readings_behind_a_row_for_its_space),
        cmocka_unit_test(a_wrong_type_loses_nothing_for_the_rows_of_another_link),
        cmocka_unit_test(qos_0_is_not_lost_for_the_rows_of_another_link),
        cmocka_unit_test(further_stuck_links_add_no_rows),
        cmocka_unit_test(an_accepted_command_reaches_all_its_links),
        cmocka_unit_test(a_will_outlasts_a_full_quota),
        cmocka_unit_test(so_does_the_registrys_word),
        cmocka_unit_test(a_flapping_device_leaves_room_for_other_wills),
        cmocka_unit_test(so_do_hundreds_of_them),
        cmocka_unit_test(a_will_of_qos_0_from_a_cut_off_node_waits_too),
        cmocka_unit_test(wills_on_ever_new_topics_push_out_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
