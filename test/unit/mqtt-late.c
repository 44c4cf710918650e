// What a cut-off node brings late, such as a will, is not the last word about a client that has connected again.
#include "base/level.h"
#include "test/support/mqtt_site.h"

enum { GATEWAY = 3 };
enum { OFFLINE = 1, ONLINE_AT_GATEWAY, ONLINE_ELSEWHERE };
enum { KEEPER, WATCHER, SENSOR, SENSOR_AGAIN }; // the first has a stored session, and the second a clean one

static const char topic[] = "edge/on";

static sk_broker *broker_of(site *s, sk_node_id id)
{
    return &node_of(s, id)->broker;
}

static void run(site *s, sk_ns time)
{
    sk_ns end = s->g.now + time;
    UNTIL(s, s->g.now >= end);
}

// `heard` has the last state, and how many of them were OFFLINE.
static void hear(device *self, const sk_mqtt_publish *message)
{
    self->heard[0] = number_in(message);
    self->heard[1] += self->heard[0] == OFFLINE;
    self->messages++;
}

static site *open_with_subscribers(uint16_t level)
{
    site *s = open_site_at(8, level);
    connection owner = {0};
    group_connect(&s->g, 1, &owner);
    assert_true(group_ask(&s->g, 1, &owner, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes")[0] != '-');
    group_disconnect(&s->g, 1, &owner);
    for (sk_node_id id = 1; id <= NODES; id++) UNTIL(s, broker_of(s, id)->merged.spaces.size);
    for (int i = KEEPER; i <= WATCHER; i++) {
        s->devices[i].hear = hear;
        join(s, &s->devices[i], 1, i == KEEPER, 0);
        subscribe(s, &s->devices[i], topic, 1, 0);
    }
    memcpy(s->devices[SENSOR_AGAIN].id, s->devices[SENSOR].id, sizeof s->devices[SENSOR].id);
    run(s, 100 * SK_MS);
    return s;
}

static void cut(site *s)
{
    for (sk_node_id id = 1; id < GATEWAY; id++) group_unlink(&s->g, id, GATEWAY);
    UNTIL(s, !broker_of(s, GATEWAY)->attachment.id && broker_of(s, 1)->peers.count == 1 &&
                 broker_of(s, 2)->peers.count == 1);
}

static void heal(site *s)
{
    for (sk_node_id id = 1; id < GATEWAY; id++) group_link(&s->g, id, GATEWAY);
    UNTIL(s, broker_of(s, GATEWAY)->attachment.id);
}

static void say(site *s, device *one, uint32_t state, bool retain)
{
    uint32_t before = one->pubacks;
    publish_number(one, topic, state, 1, retain);
    UNTIL(s, one->pubacks > before);
    run(s, 100 * SK_MS);
}

static void come(site *s, device *one, sk_node_id node, bool retain)
{
    static const uint32_t offline = OFFLINE;
    sk_mqtt_publish will = {sk_slice_text(topic), sk_slice_make(&offline, sizeof offline), .qos = 1, .retain = retain};
    dial(s, one, node, (sk_mqtt_connect){.clean_start = true, .has_will = true, .will = will});
    UNTIL(s, one->accepted);
    say(s, one, node == GATEWAY ? ONLINE_AT_GATEWAY : ONLINE_ELSEWHERE, retain);
}

static void vanish(site *s, device *one)
{
    drop(s, one);
    one->node = 0;
    run(s, 100 * SK_MS);
}

// ---- Wills ----

static void the_log_drops_the_will_of_a_client_that_is_back(void **state)
{
    for (int retain = 0; retain <= 1; retain++) {
        site *s = open_with_subscribers(SK_LEVEL);
        cut(s);
        come(s, &s->devices[SENSOR], GATEWAY, retain);
        vanish(s, &s->devices[SENSOR]);
        come(s, &s->devices[SENSOR], 1, retain);
        heal(s);
        run(s, 5 * SK_S);
        assert_int_equal(s->devices[KEEPER].heard[0], retain ? ONLINE_ELSEWHERE : ONLINE_AT_GATEWAY);
        assert_int_equal(s->devices[KEEPER].heard[1], 0);
        assert_int_equal(s->devices[WATCHER].heard[0], ONLINE_ELSEWHERE);
        close_site(s);
    }
}

static void level_5_logs_it_as_release_0_5_0_does(void **state)
{
    site *s = open_with_subscribers(SK_LEVEL_5);
    cut(s);
    come(s, &s->devices[SENSOR], GATEWAY, false);
    vanish(s, &s->devices[SENSOR]);
    come(s, &s->devices[SENSOR], 1, false);
    heal(s);
    UNTIL(s, s->devices[KEEPER].heard[1]);
    close_site(s);
}

static void a_client_that_is_not_back_leaves_its_will(void **state)
{
    for (int retain = 0; retain <= 1; retain++) {
        site *s = open_with_subscribers(SK_LEVEL);
        come(s, &s->devices[SENSOR_AGAIN], 1, retain); // an older connection, which nobody closes
        cut(s);
        come(s, &s->devices[SENSOR], GATEWAY, retain);
        vanish(s, &s->devices[SENSOR]);
        heal(s);
        run(s, 5 * SK_S);
        assert_int_equal(s->devices[KEEPER].heard[0], OFFLINE);
        close_site(s);
    }
}

// Two devices share an id by mistake. The other one's will says nothing about this one.
static void a_will_on_another_topic_supersedes_nothing(void **state)
{
    site *s = open_with_subscribers(SK_LEVEL);
    device *other = &s->devices[SENSOR_AGAIN];
    cut(s);
    come(s, &s->devices[SENSOR], GATEWAY, false);
    vanish(s, &s->devices[SENSOR]);
    sk_mqtt_publish will = {sk_slice_text("edge/other"), sk_slice_text("gone"), .qos = 1};
    dial(s, other, 1, (sk_mqtt_connect){.clean_start = true, .has_will = true, .will = will});
    UNTIL(s, other->accepted);
    heal(s);
    UNTIL(s, s->devices[KEEPER].heard[0] == OFFLINE);
    close_site(s);
}

static enum post lose_the_gateways_entries(group *g, const letter *l)
{
    return l->from == GATEWAY && l->frame.kind == SK_FRAME_FORWARD ? POST_LOSE : POST_DELIVER;
}

// The client has had a connection at node 1 during the cut, and has left it with a DISCONNECT. The gateway catches up
// with the beginning of that connection, but not with its end.
static site *open_with_an_outdated_table(uint16_t level)
{
    site *s = open_with_subscribers(level);
    device *earlier = &s->devices[SENSOR_AGAIN];
    sk_mqtt_session session;
    cut(s);
    come(s, earlier, 1, false);
    come(s, &s->devices[SENSOR], GATEWAY, false);
    s->g.post = lose_the_gateways_entries;
    group_link(&s->g, 1, GATEWAY);
    UNTIL(s, sk_mqtt_session_get(broker_of(s, GATEWAY)->keyspace, sk_slice_text(earlier->id), &session));
    group_unlink(&s->g, 1, GATEWAY);
    s->g.post = NULL;
    sk_mqtt_put_disconnect(&earlier->c.input, SK_MQTT_5, SK_MQTT_SUCCESS, (sk_slice){0});
    run(s, 100 * SK_MS);
    assert_int_equal(s->devices[KEEPER].heard[1], 0);
    return s;
}

// The client has fallen silent, and the gateway has yet to notice.
static void a_connection_that_has_ended_displaces_nobody(void **state)
{
    for (int level = SK_LEVEL_5; level <= SK_LEVEL; level++) {
        site *s = open_with_an_outdated_table((uint16_t)level);
        heal(s);
        UNTIL(s, s->devices[KEEPER].heard[0] == OFFLINE);
        close_site(s);
    }
}

static void an_outdated_table_supersedes_nothing(void **state)
{
    site *s = open_with_an_outdated_table(SK_LEVEL);
    vanish(s, &s->devices[SENSOR]);
    heal(s);
    UNTIL(s, s->devices[KEEPER].heard[0] == OFFLINE);
    close_site(s);
}

static enum post starve_the_gateway(group *g, const letter *l)
{
    bool concerns_it = l->from == GATEWAY || l->to == GATEWAY;
    return concerns_it && l->frame.space == group_space(g, 1)->id ? POST_LOSE : POST_DELIVER;
}

static void a_node_that_knows_better_drops_its_broadcast(void **state)
{
    site *s = open_with_subscribers(SK_LEVEL);
    device *watcher = &s->devices[WATCHER];
    cut(s);
    come(s, &s->devices[SENSOR], GATEWAY, false);
    come(s, &s->devices[SENSOR_AGAIN], 1, false);
    s->g.post = starve_the_gateway;
    group_link(&s->g, 1, GATEWAY);
    run(s, 100 * SK_MS);
    vanish(s, &s->devices[SENSOR]);
    assert_int_equal(watcher->heard[0], ONLINE_ELSEWHERE);
    come(s, &s->devices[SENSOR_AGAIN + 1], GATEWAY, false);
    vanish(s, &s->devices[SENSOR_AGAIN + 1]);
    assert_int_equal(watcher->heard[0], OFFLINE); // another client's will passes
    assert_int_equal(broker_of(s, GATEWAY)->attachment.id, 0);
    close_site(s);
}

// ---- Retained wills that have won ----

static uint32_t retained_at(site *s, sk_node_id id)
{
    sk_mqtt_retained found;
    sk_broker *broker = broker_of(s, id);
    assert_true(sk_mqtt_retained_get(broker->keyspace, &broker->local, sk_slice_text(topic), &found));
    return number_in(&(sk_mqtt_publish){.payload = found.message.payload});
}

static void expect_everywhere(site *s, uint32_t state)
{
    run(s, 5 * SK_S);
    for (sk_node_id id = 1; id <= NODES; id++) assert_int_equal(retained_at(s, id), state);
    for (int i = KEEPER; i <= WATCHER; i++) assert_int_equal(s->devices[i].heard[0], state);
}

// The gateway reads a packet of the old connection only after the new one has spoken, as it would after a pause.
static void a_will_with_a_later_time_gives_way_to_a_live_connection(void **state)
{
    static const uint32_t offline = OFFLINE;
    for (int i = 0; i < 8; i++) {
        site *s = open_with_subscribers(i & 4 ? SK_LEVEL : SK_LEVEL_5);
        device *sensor = &s->devices[SENSOR], *again = &s->devices[SENSOR_AGAIN];
        sk_mqtt_publish will = {sk_slice_text(topic), sk_slice_make(&offline, sizeof offline), .qos = i & 1,
                                .retain = true};
        cut(s);
        dial(s, sensor, GATEWAY, (sk_mqtt_connect){.clean_start = true, .has_will = true, .will = will});
        UNTIL(s, sensor->accepted);
        come(s, again, 2, true);
        publish_number(again, topic, ONLINE_ELSEWHERE, (i & 2) != 0, true);
        publish_number(again, "edge/other", 0, 1, true);
        run(s, 100 * SK_MS);
        say(s, sensor, ONLINE_AT_GATEWAY, true);
        vanish(s, sensor);
        heal(s);
        expect_everywhere(s, ONLINE_ELSEWHERE);
        vanish(s, again);
        expect_everywhere(s, OFFLINE);
        close_site(s);
    }
}

static void a_will_from_a_fast_clock_gives_way_to_a_live_connection(void **state)
{
    site *s = open_with_subscribers(SK_LEVEL);
    cut(s);
    s->g.nodes[GATEWAY].wall_error_ms = 3000; // too little for anybody to doubt it
    come(s, &s->devices[SENSOR], GATEWAY, true);
    vanish(s, &s->devices[SENSOR]);
    come(s, &s->devices[SENSOR_AGAIN], 1, true);
    heal(s);
    expect_everywhere(s, ONLINE_ELSEWHERE);
    close_site(s);
}

// The connection at node 1 is the older one, but the gateway has not heard of it.
static void a_dead_connection_hides_a_will_only_until_it_ends(void **state)
{
    site *s = open_with_subscribers(SK_LEVEL);
    cut(s);
    come(s, &s->devices[SENSOR_AGAIN], 1, true);
    come(s, &s->devices[SENSOR], GATEWAY, true);
    vanish(s, &s->devices[SENSOR]);
    heal(s);
    run(s, SK_S);
    vanish(s, &s->devices[SENSOR_AGAIN]);
    expect_everywhere(s, OFFLINE);
    close_site(s);
}

static void a_last_word_replaces_no_message_and_no_other_clients_will(void **state)
{
    for (int is_other = 0; is_other <= 1; is_other++) {
        site *s = open_with_subscribers(SK_LEVEL);
        device *late = &s->devices[is_other ? SENSOR_AGAIN + 1 : SENSOR];
        cut(s);
        come(s, &s->devices[SENSOR_AGAIN], 1, true);
        if (is_other) come(s, late, GATEWAY, true);
        else join(s, late, GATEWAY, false, 0);
        say(s, late, ONLINE_AT_GATEWAY, true);
        vanish(s, late);
        heal(s);
        expect_everywhere(s, is_other ? OFFLINE : ONLINE_AT_GATEWAY);
        close_site(s);
    }
}

// ---- Retained messages that have lost ----

// The loser is a message, and then a will, whose client has come and gone again since.
static void the_winner_is_restated_although_the_mover_dies(void **state)
{
    for (uint32_t loser = OFFLINE; loser <= ONLINE_AT_GATEWAY; loser++) {
        site *s = open_with_subscribers(SK_LEVEL);
        device *keeper = &s->devices[KEEPER], *sensor = &s->devices[SENSOR], *again = &s->devices[SENSOR_AGAIN];
        cut(s);
        if (loser == OFFLINE) come(s, sensor, GATEWAY, true);
        else join(s, sensor, GATEWAY, false, 0);
        say(s, sensor, ONLINE_AT_GATEWAY, true);
        join(s, again, 1, false, 0);
        say(s, again, ONLINE_ELSEWHERE, true);
        vanish(s, sensor);
        heal(s);
        UNTIL(s, keeper->heard[0] == loser);
        group_stop(&s->g, GATEWAY);
        UNTIL(s, keeper->heard[0] == ONLINE_ELSEWHERE);
        run(s, 5 * SK_S);
        for (sk_node_id id = 1; id < GATEWAY; id++) assert_int_equal(broker_of(s, id)->restate.mismatches.count, 0);
        close_site(s);
    }
}

static void a_mover_that_lives_restates_it_alone(void **state)
{
    site *s = open_with_subscribers(SK_LEVEL);
    cut(s);
    join(s, &s->devices[SENSOR], GATEWAY, false, 0);
    say(s, &s->devices[SENSOR], ONLINE_AT_GATEWAY, true);
    join(s, &s->devices[SENSOR_AGAIN], 1, false, 0);
    say(s, &s->devices[SENSOR_AGAIN], ONLINE_ELSEWHERE, true);
    heal(s);
    run(s, 5 * SK_S);
    assert_int_equal(s->devices[KEEPER].heard[0], ONLINE_ELSEWHERE);
    assert_int_equal(s->devices[KEEPER].messages, 3);
    close_site(s);
}

static enum post lose_the_gateways_writes(group *g, const letter *l)
{
    uint32_t edge;
    memcpy(&edge, g->nodes[1].w.node->broker.merged.spaces.data, sizeof edge);
    return l->from == GATEWAY && l->frame.space == edge ? POST_LOSE : POST_DELIVER;
}

static void a_replica_that_is_behind_restates_nothing(void **state)
{
    site *s = open_with_subscribers(SK_LEVEL);
    device *keeper = &s->devices[KEEPER], *sensor = &s->devices[SENSOR];
    join(s, sensor, GATEWAY, false, 0);
    say(s, sensor, ONLINE_ELSEWHERE, true);
    s->g.post = lose_the_gateways_writes;
    say(s, sensor, ONLINE_AT_GATEWAY, true);
    vanish(s, sensor);
    group_stop(&s->g, GATEWAY);
    run(s, 10 * SK_S);
    assert_int_equal(s->devices[WATCHER].heard[0], ONLINE_ELSEWHERE);
    assert_int_equal(keeper->heard[0], ONLINE_AT_GATEWAY);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_log_drops_the_will_of_a_client_that_is_back),
        cmocka_unit_test(level_5_logs_it_as_release_0_5_0_does),
        cmocka_unit_test(a_client_that_is_not_back_leaves_its_will),
        cmocka_unit_test(a_will_on_another_topic_supersedes_nothing),
        cmocka_unit_test(a_connection_that_has_ended_displaces_nobody),
        cmocka_unit_test(an_outdated_table_supersedes_nothing),
        cmocka_unit_test(a_node_that_knows_better_drops_its_broadcast),
        cmocka_unit_test(a_will_with_a_later_time_gives_way_to_a_live_connection),
        cmocka_unit_test(a_will_from_a_fast_clock_gives_way_to_a_live_connection),
        cmocka_unit_test(a_dead_connection_hides_a_will_only_until_it_ends),
        cmocka_unit_test(a_last_word_replaces_no_message_and_no_other_clients_will),
        cmocka_unit_test(the_winner_is_restated_although_the_mover_dies),
        cmocka_unit_test(a_mover_that_lives_restates_it_alone),
        cmocka_unit_test(a_replica_that_is_behind_restates_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
