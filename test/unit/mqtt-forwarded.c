// Readings that the leader sends to a mergeable space are stored once. That space knows a repeat by its time and value.
#include <inttypes.h>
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_leader_sends_nothing_that_its_log_has_removed),
        cmocka_unit_test(a_reading_is_no_repeat_of_an_equal_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
