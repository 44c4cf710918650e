// The will of a connection to a cut-off node, and its links to other spaces.
#include "base/level.h"
#include "test/support/mqtt_site.h"

// The reply lasts until the next one.
static const char *ask_at(site *s, sk_node_id id, const char *line)
{
    static char reply[4 * KB];
    connection owner = {0};
    group_connect(&s->g, id, &owner);
    snprintf(reply, sizeof reply, "%s", group_ask(&s->g, id, &owner, line));
    group_disconnect(&s->g, id, &owner);
    return reply;
}

static void expect(site *s, sk_node_id id, const char *line, const char *expected)
{
    const char *reply = ask_at(s, id, line);
    if (reply[0] == '-' || !strstr(reply, expected)) fail_msg("%s: %s", line, reply);
}

// The values of a series, as in "101".
static void expect_history(site *s, sk_node_id id, const char *key, const char *expected)
{
    char line[64], values[64] = "";
    snprintf(line, sizeof line, "TS.RANGE %s - +", key);
    size_t count = 0;
    for (const char *at = ask_at(s, id, line); count + 1 < sizeof values && (at = strchr(at, '+'));)
        values[count++] = *++at;
    assert_string_equal(values, expected);
}

static void arrive(site *s, sk_node_id id, const char *topic, uint8_t qos, bool retain)
{
    device *one = &s->devices[0];
    sk_mqtt_publish will = {sk_slice_text(topic), sk_slice_text("0"), .qos = qos, .retain = retain};
    dial(s, one, id, (sk_mqtt_connect){.clean_start = true, .has_will = true, .will = will});
    UNTIL(s, one->accepted);
}

static void say_online(site *s)
{
    device *one = &s->devices[0];
    one->pubacks = 0;
    publish(one, (sk_mqtt_publish){sk_slice_text("edge/up/pump"), sk_slice_text("1"), .qos = 1});
    UNTIL(s, one->pubacks);
}

static void die(site *s)
{
    drop(s, &s->devices[0]);
    s->devices[0].node = 0;
    run_site(s, 10 * SK_MS);
}

// The pump has said that it is online.
static site *open_with(uint16_t level, const char *link)
{
    site *s = open_site_at(8, level);
    expect(s, 2, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes memory-max 1mb", "");
    expect(s, 2, "SPACE CREATE other PREFIX other/ PROTOCOL raft", "");
    expect(s, 2, "SPACE CREATE gw PREFIX gw/ PROTOCOL primary OPTION nodes 3 failover manual", "");
    expect(s, 2, link, "");
    run_site(s, 3 * SK_S);
    join(s, &s->devices[0], 3, false, 0);
    say_online(s);
    die(s);
    return s;
}

static void cut(site *s)
{
    run_site(s, SK_S);
    for (sk_node_id id = 1; id < 3; id++) group_unlink(&s->g, id, 3);
    UNTIL(s, !node_of(s, 3)->broker.attachment.id);
    run_site(s, 2 * SK_S);
}

static void die_cut_off(site *s, uint8_t qos, bool retain)
{
    arrive(s, 3, "edge/up/pump", qos, retain);
    die(s);
    run_site(s, 10 * SK_S);
}

static void heal(site *s)
{
    for (sk_node_id id = 1; id < 3; id++) group_link(&s->g, id, 3);
    run_site(s, 20 * SK_S);
}

#define FAR_SERIES "MQTT LINK edge/up/+ SERIES other/up LABELS id"

static void a_series_out_of_reach_gets_the_will_after_the_cut(void **state)
{
    for (int i = 0; i < 8; i++) {
        site *s = open_with(0, FAR_SERIES);
        if (i & 4) expect(s, 2, "MQTT LINK edge/up/+ SERIES up LABELS id", "");
        cut(s);
        die_cut_off(s, i & 1, i & 2);
        heal(s);
        expect_history(s, 2, "other/up{id=pump}", "10");
        if (i & 4) expect_history(s, 2, "up{id=pump}", "0");
        close_site(s);
    }
}

static void but_not_below_level_6(void **state)
{
    site *s = open_with(SK_LEVEL_5, FAR_SERIES);
    cut(s);
    die_cut_off(s, 1, false);
    heal(s);
    expect_history(s, 2, "other/up{id=pump}", "1");
    close_site(s);
}

static void so_it_does_from_a_node_that_has_restarted(void **state)
{
    site *s = open_with(0, FAR_SERIES);
    cut(s);
    group_stop(&s->g, 3);
    group_start(&s->g, 3);
    for (sk_node_id id = 1; id < 3; id++) group_unlink(&s->g, id, 3);
    run_site(s, 10 * SK_S);
    die_cut_off(s, 0, false);
    heal(s);
    expect_history(s, 2, "other/up{id=pump}", "10");
    close_site(s);
}

static void a_device_that_is_back_stays_online(void **state)
{
    for (int has_will = 0; has_will < 2; has_will++) {
        site *s = open_with(0, FAR_SERIES);
        cut(s);
        die_cut_off(s, 1, false);
        if (has_will) arrive(s, 1, "edge/up/pump", 1, false);
        else join(s, &s->devices[0], 1, false, 0);
        say_online(s);
        heal(s);
        expect_history(s, 2, "other/up{id=pump}", has_will ? "11" : "101");
        close_site(s);
    }
}

static void a_series_in_reach_gets_it_at_once_and_only_then(void **state)
{
    for (int i = 0; i < 4; i++) {
        const char *key = i & 1 ? "gw/up{id=pump}" : "edge/up{id=pump}";
        site *s = open_with(0, i & 1 ? "MQTT LINK edge/up/+ SERIES gw/up LABELS id"
                                     : "MQTT LINK edge/up/+ SERIES edge/up LABELS id");
        if (i & 2) expect(s, 2, FAR_SERIES, "");
        cut(s);
        die_cut_off(s, 1, false);
        expect_history(s, 3, key, "10");
        heal(s);
        expect_history(s, 3, key, "10");
        close_site(s);
    }
}

static void a_stream_does_not_get_it_behind_a_newer_message(void **state)
{
    site *s = open_with(0, "MQTT LINK edge/up/+ STREAM other/s MAXLEN 10");
    cut(s);
    die_cut_off(s, 1, false);
    join(s, &s->devices[0], 1, false, 0);
    say_online(s);
    heal(s);
    expect(s, 2, "XREVRANGE other/s + - COUNT 1", "payload\r\n$1\r\n1\r\n");
    close_site(s);
}

static void send_kilobytes(site *s, const char *topic, uint32_t count)
{
    char payload[KB];
    device *one = &s->devices[1];
    snprintf(payload, sizeof payload, "%-*d", KB - 1, 1);
    join(s, one, 3, false, 0);
    one->pubacks = 0;
    for (uint32_t i = 0; i < count; i++) {
        publish(one, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(payload), .qos = 1});
        UNTIL(s, one->pubacks > i);
    }
}

static void unwanted_messages_leave_room_for_it(void **state)
{
    site *s = open_with(0, FAR_SERIES);
    cut(s);
    send_kilobytes(s, "edge/noise", 200);
    for (int i = 0; i < 4; i++) {
        arrive(s, 3, "edge/noise", 1, false);
        die(s);
    }
    die_cut_off(s, 0, false);
    heal(s);
    expect_history(s, 2, "other/up{id=pump}", "10");
    close_site(s);
}

// A publisher whose link is out of reach is disconnected, so it leaves a will every few seconds.
static void wills_leave_room_for_readings(void **state)
{
    site *s = open_with(0, FAR_SERIES);
    expect(s, 2, "MQTT LINK edge/oven SERIES oven", "");
    cut(s);
    for (int i = 0; i < 5000; i++) {
        arrive(s, 3, "edge/up/pump", 1, false);
        die(s);
    }
    send_kilobytes(s, "edge/oven", 300);
    heal(s);
    expect(s, 2, "TS.GET other/up{id=pump}", "+0\r\n");
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_series_out_of_reach_gets_the_will_after_the_cut),
        cmocka_unit_test(but_not_below_level_6),
        cmocka_unit_test(so_it_does_from_a_node_that_has_restarted),
        cmocka_unit_test(a_device_that_is_back_stays_online),
        cmocka_unit_test(a_series_in_reach_gets_it_at_once_and_only_then),
        cmocka_unit_test(a_stream_does_not_get_it_behind_a_newer_message),
        cmocka_unit_test(unwanted_messages_leave_room_for_it),
        cmocka_unit_test(wills_leave_room_for_readings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
