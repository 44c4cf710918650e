// Readings that the leader sends to a mergeable space are stored once. That space knows a repeat by its time and value.
#include <inttypes.h>
#include "base/level.h"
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

static site *open_with_link(void)
{
    site *s = open_site(8);
    order(s, 1, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt", "");
    group_run(&s->g, SK_S);
    order(s, 1, "MQTT LINK r/+ SERIES edge/w LABELS id", "");
    group_run(&s->g, SK_S);
    return s;
}

static bool has_rows(site *s, sk_node_id id)
{
    return sk_mqtt_waiting_first(node_of(s, id)->broker.keyspace, 0, &(sk_mqtt_waiting){0});
}

static void a_new_leader_sends_nothing_that_its_log_has_removed(void **state)
{
    enum { TAKEN_MS = 100 };
    site *s = open_with_link();
    sk_node_id leader = group_leader(&s->g), other = leader % NODES + 1;
    int64_t from_ms = group_wall_ms(&s->g) + 5000;
    char line[96];
    // The reading finds its time taken, so the space would not know it again.
    for (int i = 0; i < TAKEN_MS; i++) {
        snprintf(line, sizeof line, "TS.ADD edge/w{id=a} %" PRId64 " 0", from_ms + i);
        order(s, leader, line, "");
    }
    UNTIL(s, group_wall_ms(&s->g) >= from_ms + 10);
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

// Returns the time that the reading's row gets.
static uint64_t row_time(sk_mqtt_change *change, const char *topic, uint64_t arrived_ms)
{
    sk_mqtt_scan link;
    sk_mqtt_waiting row;
    assert_true(sk_mqtt_first(&link, change->keyspace, SK_MQTT_KEY(LINK), 0));
    uint32_t queue = sk_mqtt_queue_of(sk_mqtt_route_parse(link.value.bytes));
    sk_mqtt_message message = {.topic = sk_slice_text(topic), .payload = sk_slice_text("1"), .arrived_ms = arrived_ms};
    sk_mqtt_follow_link(change, &(sk_mqtt_route){.kind = SK_MQTT_ROUTE_FOREIGN_SERIES, .number = link.number},
                        &message);
    assert_true(sk_mqtt_waiting_after(change->keyspace, queue, change->totals.sequence - 1, &row));
    return row.write.time_ms;
}

static void a_late_reading_leaves_the_times_of_others_distinct(void **state)
{
    site *s = open_with_link();
    for (unsigned level = SK_LEVEL_5; level <= SK_LEVEL_6; level++) {
        bool is_new = level == SK_LEVEL_6; // an older log must give the state that it always gave
        sk_keyspace *fork = sk_keyspace_fork(node_of(s, 1)->broker.keyspace, NULL);
        sk_mqtt_change change;
        sk_mqtt_change_begin(&change, fork);
        change.totals.level = level;
        assert_int_equal(row_time(&change, "r/a", 9000), 9000);
        assert_int_equal(row_time(&change, "r/a", 9000), 9001);
        assert_int_equal(row_time(&change, "r/b", 7000), 7000);
        assert_int_equal(row_time(&change, "r/c", 5000), 5000);
        assert_int_equal(row_time(&change, "r/b", 7000), is_new ? 7001 : 7000);
        assert_int_equal(row_time(&change, "r/d", 9000), 9000);
        assert_int_equal(row_time(&change, "r/a", 9000), is_new ? 9002 : 9001);
        assert_int_equal(row_time(&change, "r/a", 3000), 3000); // a late reading stays in the past
        assert_int_equal(row_time(&change, "r/a", 9000), is_new ? 9003 : 9000);
        assert_int_equal(row_time(&change, "r/a", 9500), 9500);
        sk_mqtt_change_end(&change);
        fork->machine.ops->close(&fork->machine);
    }
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_leader_sends_nothing_that_its_log_has_removed),
        cmocka_unit_test(a_late_reading_leaves_the_times_of_others_distinct),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
