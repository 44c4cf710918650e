// A null in a mergeable space ends a held value on every node, whichever has taken it and whenever the others hear of it.
#include <inttypes.h>
#include "base/level.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/link_space.h"
#include "site/broker/state/waiting.h"
#include "site/series/state/merged_gaps.h"
#include "site/series/state/slices.h"
#include "test/support/mqtt_site.h"

static sk_node_id cut_off;

static enum post cut(group *g, const letter *l)
{
    return l->from == cut_off || l->to == cut_off ? POST_LOSE : POST_DELIVER;
}

static enum post lose_default_space(group *g, const letter *l)
{
    return l->frame.space == SK_SPACE_DEFAULT ? POST_LOSE : POST_DELIVER;
}

static void order(site *s, sk_node_id id, const char *line, const char *expected)
{
    connection owner = {0};
    group_connect(&s->g, id, &owner);
    const char *reply = group_ask(&s->g, id, &owner, line);
    if (reply[0] == '-' || !strstr(reply, expected)) fail_msg("%s: %s", line, reply);
    group_disconnect(&s->g, id, &owner);
}

static void sense(site *s, sk_node_id id, const char *payload)
{
    device *sensor = &s->devices[id];
    if (!sensor->accepted) dial(s, sensor, id, (sk_mqtt_connect){.clean_start = true});
    UNTIL(s, sensor->accepted);
    uint32_t pubacks = sensor->pubacks;
    publish(sensor, (sk_mqtt_publish){sk_slice_text("edge/a"), sk_slice_text(payload), .qos = 1});
    UNTIL(s, sensor->pubacks > pubacks);
    group_run(&s->g, 10 * SK_S);
}

// `ago_ms`: before now.
static void must_hold(site *s, sk_node_id id, int64_t ago_ms, bool holds)
{
    char line[128];
    snprintf(line, sizeof line, "TS.QUERY '(count(t{id=\"a\"}) or vector(0)) + 770' AT %" PRId64,
             group_wall_ms(&s->g) - ago_ms);
    order(s, id, line, holds ? "771" : "770");
}

static void must_hold_everywhere(site *s, int64_t ago_ms, bool holds)
{
    for (sk_node_id id = 1; id <= NODES; id++) must_hold(s, id, ago_ms, holds);
}

static site *open_with_reading(uint16_t level)
{
    site *s = open_site_at(8, level);
    order(s, 1, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes promql sensors", "");
    group_run(&s->g, SK_S);
    order(s, 1, "MQTT LINK edge/+ SERIES edge/t LABELS id", "");
    order(s, 1, "MQTT LINK r/+ SERIES edge/t LABELS id", "");
    group_run(&s->g, SK_S);
    sense(s, 1, "5");
    order(s, 1, "TS.ALTER edge/t{id=a} HOLD change", "");
    group_run(&s->g, SK_S);
    cut_off = group_leader(&s->g) % NODES + 1;
    return s;
}

static void heal(site *s)
{
    s->g.post = NULL;
    group_run(&s->g, 20 * SK_S);
}

static void the_null_of_a_cut_off_node_counts_when_it_is_back(void **state)
{
    site *s = open_with_reading(0);
    sk_node_id other = cut_off % NODES + 1;
    s->g.post = cut;
    group_run(&s->g, 10 * SK_S);
    sense(s, other, "6"); // the cut-off node does not know this one
    sense(s, cut_off, "null");
    must_hold(s, other, 0, true);
    heal(s);
    must_hold_everywhere(s, 0, false);
    must_hold_everywhere(s, 35000, true);
    sense(s, other, "7");
    must_hold_everywhere(s, 0, true);
    close_site(s);
}

static void a_later_reading_on_the_other_side_ends_the_gap(void **state)
{
    site *s = open_with_reading(0);
    s->g.post = cut;
    group_run(&s->g, 10 * SK_S);
    sense(s, cut_off, "null");
    sense(s, cut_off % NODES + 1, "6");
    heal(s);
    must_hold_everywhere(s, 0, true);
    must_hold_everywhere(s, 35000, false);
    close_site(s);
}

static void a_second_null_outlasts_a_reading_that_its_node_has_not_seen(void **state)
{
    site *s = open_with_reading(0);
    s->g.post = cut;
    group_run(&s->g, 10 * SK_S);
    sense(s, cut_off, "null");
    sense(s, cut_off % NODES + 1, "6");
    sense(s, cut_off, "null");
    heal(s);
    must_hold_everywhere(s, 0, false);
    must_hold_everywhere(s, 35000, true);
    must_hold_everywhere(s, 45000, false);
    close_site(s);
}

static void a_spooled_null_that_readings_have_passed_is_a_gap_in_the_past(void **state)
{
    site *s = open_with_reading(0);
    uint64_t arrived_ms = (uint64_t)group_wall_ms(&s->g);
    group_run(&s->g, 10 * SK_S);
    sense(s, 1, "6");
    sk_buffer bytes = {0};
    sk_mqtt_message message = {
        .topic = sk_slice_text("r/a"), .payload = sk_slice_text("null"), .arrived_ms = arrived_ms};
    sk_mqtt_message_write(&bytes, &message);
    sk_mqtt_log_add(&node_of(s, group_leader(&s->g))->broker,
                    SK_MQTT_RECORD(STEP_MERGED, .bytes = sk_buffer_slice(&bytes)));
    sk_buffer_deinit(&bytes);
    group_run(&s->g, SK_S);
    must_hold_everywhere(s, 0, true);
    must_hold_everywhere(s, 16000, false);
    close_site(s);
}

// The first leader has written both messages, and the next sends them again.
static void repeat_after_a_failover(const char *first, const char *second, bool holds)
{
    site *s = open_with_reading(0);
    sk_node_id leader = group_leader(&s->g), other = leader % NODES + 1;
    order(s, leader, "SET edge/t{id=b} x", "");
    order(s, leader, "MQTT PUBLISH r/b 1", "");
    order(s, leader, first, "");
    group_run(&s->g, 50 * SK_MS);
    order(s, leader, second, "");
    UNTIL(s, sk_mqtt_count(node_of(s, other)->broker.keyspace, SK_MQTT_KEY(WAITING)) == 3);
    s->g.post = lose_default_space;
    order(s, leader, "DEL edge/t{id=b}", "");
    group_run(&s->g, 400 * SK_MS);
    order(s, other, "TS.RANGE edge/t{id=a} - +", "*2\r\n*2\r\n:");
    order(s, other, "TS.GET edge/t{id=a}", "+6\r\n");
    drop(s, &s->devices[1]);
    group_stop(&s->g, leader);
    heal(s);
    assert_int_equal(sk_mqtt_count(node_of(s, other)->broker.keyspace, SK_MQTT_KEY(WAITING)), 0);
    must_hold(s, other, 0, holds);
    close_site(s);
}

static void the_last_of_the_repeated_messages_counts(void **state)
{
    repeat_after_a_failover("MQTT PUBLISH r/a null", "MQTT PUBLISH r/a 6", true);
    repeat_after_a_failover("MQTT PUBLISH r/a 6", "MQTT PUBLISH r/a null", false);
}

// Else a query would take a step for each null of a dead sensor.
static void a_run_of_nulls_is_read_in_one_step(void **state)
{
    site *s = open_with_reading(0);
    sense(s, 1, "null");
    int64_t within_ms = group_wall_ms(&s->g) - 1000, next;
    sense(s, 1, "null");
    sense(s, 1, "6");
    int64_t before_last_ms = group_wall_ms(&s->g) - 1000;
    sense(s, 1, "null");
    sk_mqtt_route_name link = {SK_MQTT_ROUTE_FOREIGN_SERIES, .name = sk_slice_text("edge/t")};
    const sk_space *edge = sk_mqtt_link_space(&node_of(s, 1)->broker, link, &(size_t){0});
    sk_series_store store;
    sk_series series;
    assert_true(sk_machine_series(edge->machine, &(sk_command_context){.clock_ms = (uint64_t)within_ms}, &store));
    assert_true(sk_series_get(&store, sk_slice_text("t{id=a}"), &series));
    assert_int_equal(sk_merged_gap_at(&series, within_ms, &next).kind, SK_ABSENCE_UNREAD);
    assert_in_range(next, before_last_ms, group_wall_ms(&s->g));
    close_site(s);
}

static void fill_edge(site *s)
{
    char line[1024];
    order(s, 1, "SPACE ALTER edge OPTION memory-max 4mb", "");
    group_run(&s->g, SK_S);
    for (unsigned i = 0; i < 1500; i++) {
        snprintf(line, sizeof line, "SET edge/ballast%u %0900d", i, 0);
        order(s, 1, line, "");
    }
    order(s, 1, "SPACE ALTER edge OPTION memory-max 1mb", "");
    group_run(&s->g, 5 * SK_S);
}

static void count_message(device *self, const sk_mqtt_publish *message)
{
    self->messages++;
}

static void words_are_delivered_though_the_linked_space_is_full(void **state)
{
    site *s = open_with_reading(0);
    device *sender = &s->devices[1], *valve = &s->devices[4];
    valve->hear = count_message;
    dial(s, valve, 1, (sk_mqtt_connect){.clean_start = true});
    change(valve, SK_MQTT_SUBSCRIBE, sk_slice_text("r/valve"), 1, 0);
    UNTIL(s, valve->subacks);
    fill_edge(s);
    device *sensor = &s->devices[5];
    dial(s, sensor, 1, (sk_mqtt_connect){.clean_start = true});
    publish(sensor, (sk_mqtt_publish){sk_slice_text("r/b"), sk_slice_text("7"), .qos = 1});
    UNTIL(s, sensor->closed);
    static const char *const commands[] = {"CLOSE", "CLOSE", "{\"cmd\":\"CLOSE\",\"arg\":null}"};
    for (uint32_t sent = 1; sent <= sizeof commands / sizeof *commands; sent++) {
        uint32_t pubacks = sender->pubacks;
        publish(sender, (sk_mqtt_publish){sk_slice_text("r/valve"), sk_slice_text(commands[sent - 1]), .qos = 1});
        UNTIL(s, sender->closed || (sender->pubacks > pubacks && valve->messages == sent));
        assert_int_equal(sender->closed, 0);
    }
    close_site(s);
}

static void words_do_not_wait_for_room_in_the_linked_space(void **state)
{
    site *s = open_with_reading(0);
    fill_edge(s);
    order(s, 1, "MQTT PUBLISH r/valve CLOSE", "");
    group_run(&s->g, 10 * SK_S);
    assert_int_equal(sk_mqtt_count(node_of(s, 1)->broker.keyspace, SK_MQTT_KEY(WAITING)), 0);
    close_site(s);
}

static void any_text_ends_a_value_of_which_its_node_has_no_copy(void **state)
{
    site *s = open_site(8);
    order(s, 1, "SPACE CREATE gw PREFIX gw/ PROTOCOL primary OPTION nodes 3 failover manual promql sensors", "");
    group_run(&s->g, 5 * SK_S);
    order(s, 1, "MQTT LINK edge/+ SERIES gw/t LABELS id", "");
    group_run(&s->g, SK_S);
    sense(s, 1, "5");
    order(s, 3, "TS.ALTER gw/t{id=a} HOLD change", "");
    must_hold(s, 3, 0, true);
    sense(s, 1, "E07");
    must_hold(s, 3, 0, false);
    order(s, 1, "MQTT LINK j/+ SERIES gw/ LABELS id", "");
    group_run(&s->g, SK_S);
    sense(s, 1, "5");
    must_hold(s, 3, 0, true);
    order(s, 1, "MQTT PUBLISH j/a '{\"t\":[]}'", "");
    group_run(&s->g, SK_S);
    must_hold(s, 3, 0, false);
    close_site(s);
}

static void a_null_from_a_clock_that_is_a_little_behind_ends_the_value(void **state)
{
    site *s = open_with_reading(0);
    order(s, 1, "MQTT LINK j/+ SERIES edge/ TIME ts LABELS id", "");
    group_run(&s->g, SK_S);
    order(s, 1, "MQTT PUBLISH j/a '{\"t\":6}'", "");
    group_run(&s->g, 300 * SK_MS);
    char line[128];
    snprintf(line, sizeof line, "MQTT PUBLISH j/a '{\"t\":null,\"ts\":%" PRId64 "}'", group_wall_ms(&s->g) - 3000);
    order(s, 1, line, "");
    group_run(&s->g, 10 * SK_S);
    must_hold_everywhere(s, 0, false);
    close_site(s);
}

// Returns whether it was acknowledged. Otherwise its publisher was closed, and would send it again.
static bool is_acknowledged(site *s, const char *topic, const char *payload)
{
    device *sensor = &s->devices[5];
    join(s, sensor, 1, false, 0);
    sensor->closed = 0;
    uint32_t pubacks = sensor->pubacks;
    publish(sensor, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(payload), .qos = 1});
    UNTIL(s, sensor->closed || sensor->pubacks > pubacks);
    return sensor->pubacks > pubacks;
}

static void make_room(site *s)
{
    order(s, 1, "SPACE ALTER edge OPTION memory-max 8mb", "");
    group_run(&s->g, 20 * SK_S);
}

static void a_word_that_ends_a_value_is_acknowledged_only_when_stored(void **state)
{
    site *s = open_with_reading(0);
    fill_edge(s);
    bool is_taken = is_acknowledged(s, "r/a", "ERR");
    make_room(s);
    assert_true(is_taken || is_acknowledged(s, "r/a", "ERR"));
    group_run(&s->g, 10 * SK_S);
    must_hold_everywhere(s, 0, false);
    close_site(s);
}

static void a_logged_null_waits_for_room(void **state)
{
    site *s = open_with_reading(0);
    fill_edge(s);
    order(s, 1, "MQTT PUBLISH r/a null", "");
    group_run(&s->g, 10 * SK_S);
    make_room(s);
    must_hold_everywhere(s, 0, false);
    close_site(s);
}

static void a_null_for_an_absent_gateway_is_not_acknowledged(void **state)
{
    site *s = open_site(8);
    order(s, 1, "SPACE CREATE gw PREFIX gw/ PROTOCOL primary OPTION nodes 3 failover manual promql sensors", "");
    order(s, 1, "MQTT LINK r/+ SERIES gw/t LABELS id", "");
    group_run(&s->g, 3 * SK_S);
    assert_true(is_acknowledged(s, "r/a", "5"));
    order(s, 3, "TS.ALTER gw/t{id=a} HOLD change", "");
    cut_off = 3;
    s->g.post = cut;
    group_run(&s->g, 10 * SK_S);
    // This node cannot tell a command from a sensor's error, so it passes the word on and tells of the link.
    assert_true(is_acknowledged(s, "r/valve", "CLOSE"));
    group_run(&s->g, 20 * SK_S);
    order(s, 1, "MQTT LINKINFO", "r/valve");
    assert_false(is_acknowledged(s, "r/a", "null"));
    heal(s);
    assert_true(is_acknowledged(s, "r/a", "null"));
    group_run(&s->g, 10 * SK_S);
    must_hold(s, 3, 0, false);
    close_site(s);
}

static void command(site *s, const char *payload)
{
    device *valve = &s->devices[4];
    valve->hear = count_message;
    join(s, valve, 1, false, 0);
    subscribe(s, valve, "r/valve", 1, 0);
    uint32_t before = valve->messages;
    if (!is_acknowledged(s, "r/valve", payload)) fail_msg("%s is refused", payload);
    UNTIL(s, valve->messages > before);
}

// The valve has had a position, so it has a series.
static void commands_pass_an_absent_gateway(void **state)
{
    site *s = open_site(8);
    order(s, 1, "SPACE CREATE gw PREFIX gw/ PROTOCOL primary OPTION nodes 3 failover manual", "");
    order(s, 1, "MQTT LINK r/+ SERIES gw/t LABELS id", "");
    group_run(&s->g, 3 * SK_S);
    command(s, "50");
    cut_off = 3;
    s->g.post = cut;
    group_run(&s->g, 10 * SK_S);
    assert_false(is_acknowledged(s, "r/a", "5"));
    command(s, "STOP");
    command(s, "{\"cmd\":\"CLOSE\",\"arg\":null}");
    command(s, "annulla");
    assert_false(is_acknowledged(s, "r/a", "{\"t\":null}"));
    close_site(s);
}

static void a_gateway_without_rules_breaks_no_promise(void **state)
{
    site *s = open_site(8);
    order(s, 1, "SPACE ALTER default OPTION waived backup,delivery", "");
    order(s, 1, "SPACE CREATE gw PREFIX gw/ PROTOCOL primary OPTION nodes 3 failover manual promql sensors", "");
    order(s, 1, "MQTT LINK r/+ SERIES gw/t LABELS id", "");
    group_run(&s->g, 15 * SK_S);
    order(s, 1, "NODE REPORT", "\"well\":true");
    close_site(s);
}

static void a_null_ends_nothing_below_level_6(void **state)
{
    site *s = open_with_reading(SK_LEVEL_5);
    sense(s, 1, "null");
    order(s, 1, "MQTT LINK j/+ SERIES edge/ LABELS id", "");
    group_run(&s->g, SK_S);
    order(s, 1, "MQTT PUBLISH j/a '{\"t\":[]}'", "");
    order(s, 1, "MQTT PUBLISH r/a null", "");
    group_run(&s->g, SK_S);
    must_hold_everywhere(s, 0, true);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_null_of_a_cut_off_node_counts_when_it_is_back),
        cmocka_unit_test(a_later_reading_on_the_other_side_ends_the_gap),
        cmocka_unit_test(a_second_null_outlasts_a_reading_that_its_node_has_not_seen),
        cmocka_unit_test(a_spooled_null_that_readings_have_passed_is_a_gap_in_the_past),
        cmocka_unit_test(the_last_of_the_repeated_messages_counts),
        cmocka_unit_test(a_run_of_nulls_is_read_in_one_step),
        cmocka_unit_test(words_are_delivered_though_the_linked_space_is_full),
        cmocka_unit_test(words_do_not_wait_for_room_in_the_linked_space),
        cmocka_unit_test(any_text_ends_a_value_of_which_its_node_has_no_copy),
        cmocka_unit_test(a_null_from_a_clock_that_is_a_little_behind_ends_the_value),
        cmocka_unit_test(a_word_that_ends_a_value_is_acknowledged_only_when_stored),
        cmocka_unit_test(a_logged_null_waits_for_room),
        cmocka_unit_test(a_null_for_an_absent_gateway_is_not_acknowledged),
        cmocka_unit_test(commands_pass_an_absent_gateway),
        cmocka_unit_test(a_gateway_without_rules_breaks_no_promise),
        cmocka_unit_test(a_null_ends_nothing_below_level_6),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
