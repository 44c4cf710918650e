// After a power cut one machine is back long before the others, and takes readings on topics that work while cut off.
#include <stdlib.h>
#include "test/support/mqtt_site.h"

enum { FIRST = 3, HOUR_MS = 3600 * 1000 };

static void run(site *s, sk_ns time)
{
    for (sk_ns end = s->g.now + time; s->g.now < end;) step(s);
}

static const char *say(site *s, const char *command)
{
    static char reply[4096];
    connection owner = {0};
    group_connect(&s->g, 1, &owner);
    snprintf(reply, sizeof reply, "%s", group_ask(&s->g, 1, &owner, command));
    group_disconnect(&s->g, 1, &owner);
    if (reply[0] == '-') fail_msg("%s: %s", command, reply);
    return reply;
}

// Returns its true time.
static int64_t report(site *s, sk_node_id node, const char *value)
{
    device *sensor = &s->devices[0];
    join(s, sensor, node, false, 0);
    uint32_t before = sensor->pubacks;
    int64_t now_ms = group_wall_ms(&s->g);
    publish(sensor, (sk_mqtt_publish){sk_slice_text("edge/t"), sk_slice_text(value), .qos = 1});
    UNTIL(s, sensor->pubacks > before);
    run(s, SK_S);
    drop(s, sensor);
    return now_ms;
}

// The others start with an error of their clocks, too. Returns the true time of the last lone reading.
static int64_t cut_power(site *s, int64_t others_error_ms, bool is_set_meanwhile)
{
    (void)say(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    run(s, SK_S);
    (void)say(s, "MQTT LINK edge/t SERIES t");
    (void)say(s, "MQTT LINK edge/t SERIES edge/copy");
    run(s, SK_S);
    (void)report(s, 1, "1");
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(&s->g, id);
    s->g.now += 8 * (sk_ns)HOUR_MS * SK_MS;
    s->g.nodes[FIRST].wall_error_ms = -9 * HOUR_MS;
    group_start(&s->g, FIRST);
    connection reader = {0};
    run(s, 40 * SK_S);
    group_connect(&s->g, FIRST, &reader);
    assert_non_null(strstr(group_ask(&s->g, FIRST, &reader, "TS.GET edge/copy{topic=edge/t}"), "+1\r\n"));
    group_disconnect(&s->g, FIRST, &reader);
    assert_int_equal(node_of(s, FIRST)->members.wall.lone_to_ms, 0); // a read stamps nothing
    int64_t last_ms = report(s, FIRST, "2");
    if (is_set_meanwhile) {
        s->g.nodes[FIRST].wall_error_ms = 0;
        run(s, 3 * SK_S);
        (void)report(s, FIRST, "4");
    }
    for (sk_node_id id = 1; id < FIRST; id++) {
        s->g.nodes[id].wall_error_ms = others_error_ms;
        group_start(&s->g, id);
        group_unlink(&s->g, id, FIRST); // so that another one leads
    }
    run(s, 3 * SK_S);
    for (sk_node_id id = 1; id < FIRST; id++) group_link(&s->g, id, FIRST);
    run(s, 5 * SK_S);
    return last_ms;
}

static void its_readings_get_the_time_that_the_others_bring(void **state)
{
    site *s = open_site(8);
    int64_t true_ms = cut_power(s, 0, false);
    assert_in_range(strtoll(strchr(say(s, "TS.GET t{topic=edge/t}"), ':') + 1, NULL, 10), true_ms - 1000,
                    true_ms + 1000);
    assert_null(strstr(say(s, "TS.RANGE t{topic=edge/t} - + NOTES"), "not sure of the time"));
    assert_non_null(strstr(say(s, "TS.RANGE edge/copy{topic=edge/t} - + NOTES"), "not sure of the time"));
    close_site(s);
}

static void its_readings_do_not_outlast_later_ones_under_a_guess(void **state)
{
    site *s = open_site(8);
    (void)cut_power(s, -9 * HOUR_MS, false);
    assert_non_null(strstr(say(s, "TS.GET t{topic=edge/t}"), "+2\r\n"));
    (void)report(s, 1, "3");
    assert_non_null(strstr(say(s, "TS.GET t{topic=edge/t}"), "+3\r\n"));
    close_site(s);
}

static void count_message(device *self, const sk_mqtt_publish *message)
{
    self->heard[0]++;
}

static void a_session_gets_no_restamped_message_again(void **state)
{
    site *s = open_site(8);
    device *pump = &s->devices[1];
    pump->hear = count_message;
    (void)say(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    join(s, pump, FIRST, true, 0);
    subscribe(s, pump, "edge/t", 1, 0);
    run(s, 2 * SK_S);
    drop(s, pump);
    run(s, SK_S);
    sk_engine_of(group_space(&s->g, FIRST))->snapshot_wanted = true; // or it would not know the session
    (void)say(s, "SET a b");
    run(s, SK_S);
    group_stop(&s->g, FIRST);
    s->g.nodes[FIRST].wall_error_ms = -HOUR_MS;
    run(s, 10 * SK_S);
    group_start(&s->g, FIRST);
    for (sk_node_id id = 1; id < FIRST; id++) group_unlink(&s->g, id, FIRST);
    run(s, 10 * SK_S);
    join(s, pump, FIRST, true, 0);
    subscribe(s, pump, "edge/t", 1, 0);
    (void)report(s, FIRST, "5");
    assert_int_equal(pump->heard[0], 1);
    for (sk_node_id id = 1; id < FIRST; id++) group_link(&s->g, id, FIRST);
    run(s, 5 * SK_S);
    drop(s, pump);
    join(s, pump, FIRST, true, 0);
    run(s, 5 * SK_S);
    assert_int_equal(pump->heard[0], 1);
    close_site(s);
}

static void a_time_server_meanwhile_changes_no_order(void **state)
{
    site *s = open_site(8);
    (void)cut_power(s, -9 * HOUR_MS, true);
    assert_non_null(strstr(say(s, "TS.GET t{topic=edge/t}"), "+4\r\n"));
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(its_readings_get_the_time_that_the_others_bring),
                                       cmocka_unit_test(its_readings_do_not_outlast_later_ones_under_a_guess),
                                       cmocka_unit_test(a_session_gets_no_restamped_message_again),
                                       cmocka_unit_test(a_time_server_meanwhile_changes_no_order)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
