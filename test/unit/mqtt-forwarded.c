// Readings that the leader sends to a mergeable space are stored once. That space knows a repeat by its time and value.
#include <inttypes.h>
#include "base/level.h"
#include "node/members/wall.h"
#include "site/broker/node/lanes.h"
#include "site/broker/state/waiting.h"
#include "test/support/mqtt_site.h"

static void order(site *s, sk_node_id id, const char *line, const char *expected)
{
    connection owner = {0};
    group_connect(&s->g, id, &owner);
    const char *reply = group_ask(&s->g, id, &owner, line);
    if (reply[0] == '-' || !strstr(reply, expected)) fail_msg("%s: %s", line, reply);
    group_disconnect(&s->g, id, &owner);
}

static site *open_with_link_at(uint16_t level)
{
    site *s = open_site_at(8, level);
    order(s, 1, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt", "");
    group_run(&s->g, SK_S);
    order(s, 1, "MQTT LINK r/+ SERIES edge/w LABELS id", "");
    group_run(&s->g, SK_S);
    return s;
}

static site *open_with_link(void)
{
    return open_with_link_at(0);
}

static bool has_rows(site *s, sk_node_id id)
{
    return sk_mqtt_waiting_first(node_of(s, id)->broker.keyspace, 0, &(sk_mqtt_waiting){0});
}

// Fills a hundred milliseconds of the series, and waits until they have begun.
static void take_present_times(site *s, sk_node_id leader, int value)
{
    int64_t from_ms = group_wall_ms(&s->g) + 5000;
    char line[96];
    for (int i = 0; i < 100; i++) {
        snprintf(line, sizeof line, "TS.ADD edge/w{id=a} %" PRId64 " %d", from_ms + i, value);
        order(s, leader, line, "");
    }
    UNTIL(s, group_wall_ms(&s->g) >= from_ms + 10);
}

static void a_new_leader_sends_nothing_that_its_log_has_removed(void **state)
{
    site *s = open_with_link();
    sk_node_id leader = group_leader(&s->g), other = leader % NODES + 1;
    take_present_times(s, leader, 0); // so the space would not know the reading again
    order(s, leader, "MQTT PUBLISH r/a 7", "");
    UNTIL(s, !has_rows(s, leader));
    group_stop(&s->g, leader);
    assert_true(has_rows(s, other));
    group_run(&s->g, 5 * SK_S);
    assert_false(has_rows(s, other));
    order(s, other, "TS.RANGE edge/w{id=a} - + FILTER_BY_VALUE 7 7", "*1\r\n");
    order(s, other, "MQTT PUBLISH r/a 8", "");
    group_run(&s->g, SK_S);
    order(s, other, "TS.RANGE edge/w{id=a} - + FILTER_BY_VALUE 8 8", "*1\r\n");
    close_site(s);
}

// A burst takes the milliseconds ahead of it.
static void a_reading_is_no_repeat_of_an_equal_one(void **state)
{
    site *s = open_with_link();
    sk_node_id leader = group_leader(&s->g);
    take_present_times(s, leader, 1);
    order(s, leader, "MQTT PUBLISH r/a 1", "");
    group_run(&s->g, SK_S);
    order(s, leader, "TS.RANGE edge/w{id=a} - +", "*101\r\n");
    close_site(s);
}

static void spool(site *s, sk_node_id id, uint64_t arrived_ms)
{
    sk_buffer bytes = {0};
    sk_mqtt_message message = {.topic = sk_slice_text("r/a"), .payload = sk_slice_text("7"), .arrived_ms = arrived_ms};
    sk_mqtt_message_write(&bytes, &message);
    sk_mqtt_log_add(&node_of(s, id)->broker, SK_MQTT_RECORD(STEP_MERGED, .bytes = sk_buffer_slice(&bytes)));
    sk_buffer_deinit(&bytes);
}

// Its origin knew of no link. By now that node writes the series itself, and may be using the present milliseconds.
static void spooled_readings_are_not_moved_to_the_present(void **state)
{
    site *s = open_with_link();
    sk_node_id leader = group_leader(&s->g);
    uint64_t arrived_ms = (uint64_t)group_wall_ms(&s->g) - 500;
    order(s, leader, "MQTT PUBLISH r/b 1", "");
    for (int i = 0; i < 3; i++) spool(s, leader, arrived_ms);
    group_run(&s->g, SK_S);
    char line[96];
    snprintf(line, sizeof line, "TS.RANGE edge/w{id=a} %" PRIu64 " %" PRIu64, arrived_ms, arrived_ms + 2);
    order(s, leader, line, "*3\r\n");
    close_site(s);
}

// After a power cut, node 1 stamps a sample alone. Then it leads a site that follows node 2, whose clock is an hour earlier.
static site *open_with_clocks_apart(void)
{
    enum { HOUR_MS = 3600 * 1000 };
    site *s = open_with_link();
    order(s, 1, "TS.ADD s * 1", "");
    group_run(&s->g, 3 * SK_S);
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(&s->g, id);
    s->g.nodes[1].wall_error_ms = 2 * HOUR_MS;
    s->g.nodes[2].wall_error_ms = s->g.nodes[3].wall_error_ms = HOUR_MS;
    group_start(&s->g, 1);
    group_run(&s->g, 3 * SK_S);
    order(s, 1, "TS.ADD edge/w{id=ahead} * 0", "");
    group_start(&s->g, 2);
    group_run(&s->g, 5 * SK_S);
    UNTIL(s, group_leader(&s->g) == 1);
    assert_true(sk_wall_look(&node_of(s, 1)->members).later_ms);
    return s;
}

static void a_burst_is_whole_while_the_clocks_are_apart(void **state)
{
    site *s = open_with_clocks_apart();
    connection program = {0};
    group_connect(&s->g, 1, &program);
    for (int i = 0; i < 1500; i++) group_send(&s->g, 1, &program, "MQTT PUBLISH r/a 1");
    assert_null(strchr(group_ask(&s->g, 1, &program, "PING"), '-'));
    group_disconnect(&s->g, 1, &program);
    UNTIL(s, !has_rows(s, 1));
    order(s, 1, "TS.INFO edge/w{id=a}", ":1500\r\n");
    close_site(s);
}

static enum post lose_default_space(group *g, const letter *l)
{
    return l->frame.space == SK_SPACE_DEFAULT ? POST_LOSE : POST_DELIVER;
}

// The series is with the leader's clock. If the reading were moved there, the next leader would not find it.
static void a_repeat_is_known_while_the_clocks_are_apart(void **state)
{
    static const char sevens[] = "TS.RANGE edge/w{id=ahead} - + FILTER_BY_VALUE 7 7";
    site *s = open_with_clocks_apart();
    connection program = {0};
    group_connect(&s->g, 1, &program);
    group_send(&s->g, 1, &program, "MQTT PUBLISH r/ahead 7");
    UNTIL(s, has_rows(s, 1));
    s->g.post = lose_default_space;
    group_run(&s->g, 200 * SK_MS);
    order(s, 2, sevens, "*1\r\n");
    group_disconnect(&s->g, 1, &program);
    group_stop(&s->g, 1);
    s->g.post = NULL;
    group_start(&s->g, 3);
    UNTIL(s, has_rows(s, 2));
    group_run(&s->g, 5 * SK_S);
    assert_false(has_rows(s, 2));
    order(s, 2, sevens, "*1\r\n");
    close_site(s);
}

static enum post lose_other_spaces(group *g, const letter *l)
{
    return l->frame.space > SK_SPACE_DEFAULT ? POST_LOSE : POST_DELIVER;
}

static void publish_burst(site *s, sk_node_id id, connection *program, const char *line, int count)
{
    group_connect(&s->g, id, program);
    for (int i = 0; i < count; i++) group_send(&s->g, id, program, line);
}

// The next leader inherits all rows. The first has sent none of them, or all.
static void inherit_spooled_and_live_rows(bool were_sent)
{
    site *s = open_with_link();
    sk_node_id leader = group_leader(&s->g), other = leader % NODES + 1;
    order(s, leader, "SET edge/w{id=a} x", "");
    order(s, leader, "MQTT PUBLISH r/a 7", "");
    sk_mqtt_waiting live;
    assert_true(sk_mqtt_waiting_first(node_of(s, leader)->broker.keyspace, 0, &live));
    group_run(&s->g, 20 * SK_MS);
    order(s, leader, "MQTT PUBLISH r/a 7", "");
    for (int i = 0; i < 4; i++) spool(s, leader, live.write.time_ms - (i % 2 ? 3600 * 1000 : 0));
    UNTIL(s, sk_mqtt_count(node_of(s, other)->broker.keyspace, SK_MQTT_KEY(WAITING)) == 6);
    if (were_sent) {
        s->g.post = lose_default_space;
        order(s, leader, "DEL edge/w{id=a}", "");
        group_run(&s->g, 400 * SK_MS);
        order(s, other, "TS.RANGE edge/w{id=a} - +", "*6\r\n");
    }
    group_stop(&s->g, leader);
    s->g.post = NULL;
    if (!were_sent) order(s, other, "DEL edge/w{id=a}", "");
    UNTIL(s, !has_rows(s, other));
    group_run(&s->g, SK_S);
    order(s, other, "TS.RANGE edge/w{id=a} - +", "*6\r\n");
    close_site(s);
}

static void spooled_and_live_readings_of_one_time_are_stored_once(void **state)
{
    inherit_spooled_and_live_rows(false);
    inherit_spooled_and_live_rows(true);
}

// The rows wait for a key of another type, so all are logged before the first is sent.
static void a_burst_outlives_a_leader_whose_writes_surface_later(void **state)
{
    site *s = open_with_link();
    sk_node_id leader = group_leader(&s->g), other = leader % NODES + 1;
    order(s, leader, "SET edge/w{id=b} x", "");
    order(s, leader, "MQTT PUBLISH r/b 1", "");
    connection program = {0};
    publish_burst(s, leader, &program, "MQTT PUBLISH r/a 1", 1500);
    assert_null(strchr(group_ask(&s->g, leader, &program, "PING"), '-'));
    group_disconnect(&s->g, leader, &program);
    order(s, leader, "DEL edge/w{id=b}", "");
    UNTIL(s, sk_mqtt_count(node_of(s, leader)->broker.keyspace, SK_MQTT_KEY(WAITING)) < 450);
    s->g.post = lose_other_spaces;
    UNTIL(s, sk_mqtt_count(node_of(s, leader)->broker.keyspace, SK_MQTT_KEY(WAITING)) < 300);
    for (int i = 0; i < 10; i++) step(s);
    group_stop(&s->g, leader);
    s->g.post = NULL;
    UNTIL(s, !has_rows(s, other));
    group_start(&s->g, leader);
    group_run(&s->g, 20 * SK_S);
    order(s, other, "TS.INFO edge/w{id=a}", ":1500\r\n");
    close_site(s);
}

static void a_row_that_waits_across_the_rise_is_known_as_a_repeat(void **state)
{
    site *s = open_with_link_at(SK_LEVEL_5);
    sk_node_id leader = group_leader(&s->g);
    order(s, leader, "MQTT LINK j/+ SERIES edge/ LABELS id", "");
    order(s, leader, "SET edge/x{id=a} text", "");
    for (int i = 0; i < 3; i++) order(s, leader, "MQTT PUBLISH j/a '{\"w\":7,\"x\":7}'", "");
    group_run(&s->g, 3 * SK_S);
    order(s, leader, "TS.RANGE edge/w{id=a} - +", "*1\r\n");
    s->g.level = 0;
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(&s->g, id);
    for (sk_node_id id = 1; id <= NODES; id++) group_start(&s->g, id);
    group_run(&s->g, 10 * SK_S);
    leader = group_leader(&s->g);
    order(s, leader, "NODE LEVEL RAISE", "");
    group_run(&s->g, 3 * SK_S);
    assert_int_equal(node_of(s, leader)->broker.env->level, SK_LEVEL);
    order(s, leader, "MQTT PUBLISH j/a '{\"w\":7}'", "");
    order(s, leader, "DEL edge/x{id=a}", "");
    UNTIL(s, !has_rows(s, leader));
    order(s, leader, "TS.RANGE edge/w{id=a} - +", "*4\r\n");
    close_site(s);
}

static void a_message_that_is_tried_again_doubles_no_field(void **state)
{
    site *s = open_with_link();
    sk_node_id leader = group_leader(&s->g);
    order(s, leader, "MQTT LINK j/+ SERIES edge/ LABELS id", "");
    order(s, leader, "SET edge/x{id=a} text", "");
    take_present_times(s, leader, 0);
    order(s, leader, "MQTT PUBLISH j/a '{\"w\":7,\"x\":7}'", "");
    group_run(&s->g, SK_S);
    order(s, leader, "DEL edge/x{id=a}", "");
    UNTIL(s, !has_rows(s, leader));
    order(s, leader, "TS.RANGE edge/w{id=a} - + FILTER_BY_VALUE 7 7", "*1\r\n");
    close_site(s);
}

static void many_series_stay_with_the_clock_and_are_forgotten(void **state)
{
    site *s = open_with_link();
    sk_node_id leader = group_leader(&s->g);
    char line[96];
    for (int round = 0; round < 8; round++) {
        connection program = {0};
        group_connect(&s->g, leader, &program);
        for (int i = 0; i < 50; i++) {
            snprintf(line, sizeof line, "MQTT PUBLISH r/%d-%d 1", round, i);
            group_send(&s->g, leader, &program, line);
        }
        group_ask(&s->g, leader, &program, "PING");
        group_disconnect(&s->g, leader, &program);
        snprintf(line, sizeof line, "TS.RANGE edge/w{id=%d-49} - %" PRId64, round, group_wall_ms(&s->g) + 1);
        group_run(&s->g, 11 * SK_S);
        order(s, leader, line, "*1\r\n");
    }
    assert_in_range(sk_mqtt_count(node_of(s, leader)->broker.keyspace, SK_MQTT_KEY(LAST_TIME)), 50, 100);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_leader_sends_nothing_that_its_log_has_removed),
        cmocka_unit_test(a_reading_is_no_repeat_of_an_equal_one),
        cmocka_unit_test(spooled_readings_are_not_moved_to_the_present),
        cmocka_unit_test(a_burst_is_whole_while_the_clocks_are_apart),
        cmocka_unit_test(a_repeat_is_known_while_the_clocks_are_apart),
        cmocka_unit_test(spooled_and_live_readings_of_one_time_are_stored_once),
        cmocka_unit_test(a_burst_outlives_a_leader_whose_writes_surface_later),
        cmocka_unit_test(a_row_that_waits_across_the_rise_is_known_as_a_repeat),
        cmocka_unit_test(a_message_that_is_tried_again_doubles_no_field),
        cmocka_unit_test(many_series_stay_with_the_clock_and_are_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
