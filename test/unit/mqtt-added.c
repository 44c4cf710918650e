// What a stored session subscribes to on a cut-off node becomes the session's when that node has a majority again.
#include "base/level.h"
#include "site/broker/node/added_subscriptions.h"
#include "test/support/mqtt_site.h"

enum { GATEWAY = 3 };

static const sk_ns surely_later = 6 * SK_S; // more than clocks may be apart

static sk_broker *gateway_of(site *s)
{
    return &node_of(s, GATEWAY)->broker;
}

static void command(site *s, const char *line)
{
    connection owner = {0};
    group_connect(&s->g, 1, &owner);
    const char *reply = group_ask(&s->g, 1, &owner, line);
    if (reply[0] == '-') fail_msg("%s: %s", line, reply);
    group_disconnect(&s->g, 1, &owner);
}

static void count(device *self, const sk_mqtt_publish *message)
{
    self->messages++;
}

static site *open_with_edge_at(uint16_t level)
{
    site *s = open_site_at(8, level);
    command(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    for (sk_node_id id = 1; id <= NODES; id++) UNTIL(s, node_of(s, id)->broker.merged.spaces.size);
    assert_int_equal(gateway_of(s)->env->level, level);
    s->devices[0].hear = count;
    return s;
}

static site *open_with_edge(void)
{
    return open_with_edge_at(SK_LEVEL);
}

static void leave(site *s, device *one)
{
    drop(s, one);
    one->node = 0;
    group_run(&s->g, 100 * SK_MS);
}

static void unsubscribe(site *s, device *one, const char *filter)
{
    uint32_t before = one->unsubacks;
    change(one, SK_MQTT_UNSUBSCRIBE, sk_slice_text(filter), 0, 0);
    UNTIL(s, one->unsubacks > before);
}

// The pager gets a session that all nodes know.
static device *pager_with_session(site *s)
{
    device *pager = &s->devices[0];
    join(s, pager, 1, true, 0);
    subscribe(s, pager, "edge/old", 1, 0);
    leave(s, pager);
    return pager;
}

static void cut(site *s)
{
    for (sk_node_id id = 1; id < GATEWAY; id++) group_unlink(&s->g, id, GATEWAY);
    UNTIL(s, !gateway_of(s)->attachment.id);
}

static void attach(site *s)
{
    for (sk_node_id id = 1; id < GATEWAY; id++) group_link(&s->g, id, GATEWAY);
    UNTIL(s, gateway_of(s)->attachment.id);
}

static void heal(site *s)
{
    attach(s);
    UNTIL(s, !sk_mqtt_added_is_due(gateway_of(s)));
    group_run(&s->g, 100 * SK_MS);
}

static void restart_cut_off(site *s)
{
    group_stop(&s->g, GATEWAY);
    group_start(&s->g, GATEWAY);
    cut(s);
}

static void subscribe_cut_off(site *s, device *one, const char *filter)
{
    join(s, one, GATEWAY, true, 0);
    assert_false(one->present);
    subscribe(s, one, filter, 1, 0);
    assert_int_equal(one->granted, 1);
    leave(s, one);
}

static void publish_at(site *s, sk_node_id node, const char *topic)
{
    device *sensor = &s->devices[1];
    uint32_t before = sensor->pubacks;
    join(s, sensor, node, false, 0);
    publish_number(sensor, topic, 1, 1, false);
    UNTIL(s, sensor->pubacks > before);
    leave(s, sensor);
}

static bool has_session(site *s, const device *one)
{
    return sk_mqtt_session_get(node_of(s, 1)->broker.keyspace, sk_slice_text(one->id), &(sk_mqtt_session){0});
}

// -1: the session lacks the filter.
static int qos_of(site *s, const device *one, const char *filter)
{
    const sk_keyspace *keyspace = node_of(s, 1)->broker.keyspace;
    sk_mqtt_session session;
    sk_value row;
    if (!sk_mqtt_session_get(keyspace, sk_slice_text(one->id), &session) ||
        !sk_mqtt_get(keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session.number, sk_slice_text(filter)), &row))
        return -1;
    return (int)(sk_mqtt_value_number(&row) & SK_MQTT_OPTION_QOS);
}

static void expect_at(site *s, device *pager, sk_node_id node, uint32_t messages)
{
    join(s, pager, node, true, 0);
    assert_true(pager->present);
    UNTIL(s, pager->messages == messages);
}

// ---- It lasts ----

static void it_is_in_effect_on_another_node(void **state)
{
    site *s = open_with_edge();
    device *pager = pager_with_session(s);
    cut(s);
    subscribe_cut_off(s, pager, "alarm/#");
    heal(s);
    publish_at(s, 2, "alarm/fire");
    expect_at(s, pager, 1, 1);
    close_site(s);
}

static void it_is_on_disk_before_its_suback(void **state)
{
    site *s = open_with_edge();
    device *pager = pager_with_session(s);
    cut(s);
    join(s, pager, GATEWAY, true, 0);
    subscribe(s, pager, "edge/new", 1, 0);
    drop(s, pager);
    restart_cut_off(s);

    join(s, pager, GATEWAY, true, 0);
    publish_at(s, GATEWAY, "edge/new");
    UNTIL(s, pager->messages == 1);
    leave(s, pager);
    heal(s);
    assert_int_equal(qos_of(s, pager, "edge/new"), 1);
    close_site(s);
}

// More of them than are kept for nobody.
static void the_gateways_messages_wait_for_it(void **state)
{
    enum { MESSAGES = 40 };
    static const uint8_t payload[4 * KB];
    site *s = open_with_edge();
    device *pager = pager_with_session(s), *sensor = &s->devices[1];
    cut(s);
    subscribe_cut_off(s, pager, "edge/new");
    join(s, sensor, GATEWAY, false, 0);
    for (uint32_t i = 0; i < MESSAGES; i++) {
        publish(sensor, (sk_mqtt_publish){sk_slice_text("edge/new"), {payload, sizeof payload}, .qos = 1});
        UNTIL(s, sensor->pubacks > i);
    }
    leave(s, sensor);
    heal(s);
    expect_at(s, pager, 2, MESSAGES);
    close_site(s);
}

static void a_client_that_has_moved_gets_it_while_connected(void **state)
{
    site *s = open_with_edge();
    device *pager = pager_with_session(s);
    cut(s);
    subscribe_cut_off(s, pager, "alarm/#");
    group_run(&s->g, surely_later);
    expect_at(s, pager, 2, 0);
    heal(s);
    publish_at(s, 1, "alarm/fire");
    UNTIL(s, pager->messages == 1);
    assert_int_equal(pager->closed, 0);
    close_site(s);
}

static void it_joins_a_session_that_the_gateway_has_not_heard_of(void **state)
{
    for (int begun_first = 0; begun_first <= 1; begun_first++) {
        site *s = open_with_edge();
        device *pager = &s->devices[0];
        cut(s);
        if (!begun_first) subscribe_cut_off(s, pager, "alarm/#");
        group_run(&s->g, surely_later);
        dial(s, pager, 1, (sk_mqtt_connect){.clean_start = begun_first, .session_expiry_s = 3600});
        UNTIL(s, pager->accepted);
        leave(s, pager);
        if (begun_first) subscribe_cut_off(s, pager, "alarm/#");
        heal(s);
        assert_int_equal(qos_of(s, pager, "alarm/#"), 1);
        close_site(s);
    }
}

static void a_first_session_is_made_for_it(void **state)
{
    site *s = open_with_edge();
    device *pager = &s->devices[0], *visitor = &s->devices[2];
    cut(s);
    subscribe_cut_off(s, pager, "alarm/#");
    join(s, visitor, GATEWAY, false, 0);
    subscribe(s, visitor, "alarm/#", 1, 0);
    heal(s);
    publish_at(s, 2, "alarm/fire");
    expect_at(s, pager, 1, 1);
    assert_false(has_session(s, visitor));
    close_site(s);
}

static void it_raises_the_qos_and_never_lowers_it(void **state)
{
    site *s = open_with_edge();
    device *pager = &s->devices[0];
    join(s, pager, 1, true, 0);
    subscribe(s, pager, "raised", 0, 0);
    leave(s, pager);
    cut(s);
    subscribe_cut_off(s, pager, "raised");
    subscribe_cut_off(s, pager, "kept");
    join(s, pager, 1, true, 0);
    subscribe(s, pager, "kept", 2, 0);
    heal(s);
    assert_int_equal(qos_of(s, pager, "raised"), 1);
    assert_int_equal(qos_of(s, pager, "kept"), 2);
    close_site(s);
}

static enum post lose_the_handover(group *g, const letter *l)
{
    return l->from == GATEWAY && g->nodes[GATEWAY].w.node->broker.added.handed.size ? POST_LOSE : POST_DELIVER;
}

static void it_is_handed_over_again_if_its_entry_is_lost(void **state)
{
    site *s = open_with_edge();
    device *pager = pager_with_session(s);
    cut(s);
    subscribe_cut_off(s, pager, "alarm/#");
    s->g.post = lose_the_handover;
    attach(s);
    UNTIL(s, gateway_of(s)->added.handed.size);
    cut(s);
    assert_int_equal(qos_of(s, pager, "alarm/#"), -1);
    s->g.post = NULL;
    heal(s);
    assert_int_equal(qos_of(s, pager, "alarm/#"), 1);

    group_run(&s->g, SK_S);
    restart_cut_off(s);
    UNTIL(s, gateway_of(s)->merged.spaces.size);
    group_run(&s->g, SK_S);
    assert_int_equal(gateway_of(s)->added.all.count, 0);
    close_site(s);
}

// ---- The client's later word counts ----

static void an_unsubscribe_withdraws_it(void **state)
{
    site *s = open_with_edge();
    device *pager = pager_with_session(s);
    cut(s);
    join(s, pager, 1, true, 0);
    unsubscribe(s, pager, "before");
    join(s, pager, GATEWAY, true, 0);
    static const char *const filters[] = {"before", "here", "elsewhere", "stays"};
    for (size_t i = 0; i < 4; i++) subscribe(s, pager, filters[i], 1, 0);
    unsubscribe(s, pager, "here");
    group_run(&s->g, surely_later);
    join(s, pager, 2, true, 0);
    unsubscribe(s, pager, "elsewhere");
    heal(s);
    for (size_t i = 0; i < 4; i++) assert_int_equal(qos_of(s, pager, filters[i]), i % 3 ? -1 : 1);
    close_site(s);
}

static void a_clean_start_withdraws_it(void **state)
{
    for (int variant = 0; variant < 5; variant++) {
        site *s = open_with_edge();
        device *pager = variant == 4 ? &s->devices[0] : pager_with_session(s);
        cut(s);
        subscribe_cut_off(s, pager, "alarm/#");
        group_run(&s->g, surely_later);
        sk_mqtt_connect clean = {.clean_start = true, .session_expiry_s = variant >= 3 ? 3600 : 0};
        dial(s, pager, variant ? 1 : GATEWAY, clean);
        UNTIL(s, pager->accepted);
        leave(s, pager);
        if (variant == 2) join(s, pager, 2, true, 0);
        heal(s);
        assert_int_equal(qos_of(s, pager, "alarm/#"), -1);
        assert_int_equal(has_session(s, pager), variant != 1);
        close_site(s);
    }
}

static void few_withdrawals_are_remembered(void **state)
{
    site *s = open_with_edge();
    device *pager = pager_with_session(s);
    const sk_keyspace *keyspace = node_of(s, 1)->broker.keyspace;
    join(s, pager, 1, true, 0);
    for (char filter[] = "0"; filter[0] < 'z'; filter[0]++) unsubscribe(s, pager, filter);
    assert_int_equal(sk_mqtt_count(keyspace, SK_MQTT_KEY(WITHDRAWN)), 1 + 32);
    join(s, pager, 1, false, 0);
    assert_int_equal(sk_mqtt_count(keyspace, SK_MQTT_KEY(WITHDRAWN)), 0);
    close_site(s);
}

// ---- Rights and room ----

static void join_as(site *s, device *one, sk_node_id node, const char *user, bool clean_start)
{
    dial(s, one, node,
         (sk_mqtt_connect){.clean_start = clean_start,
                           .session_expiry_s = 3600,
                           .has_user = true,
                           .has_password = true,
                           .user = sk_slice_text(user),
                           .password = sk_slice_text("secret")});
    UNTIL(s, one->accepted);
}

static void it_belongs_to_its_login(void **state)
{
    site *s = open_with_edge();
    device *pager = &s->devices[0], *gone = &s->devices[2];
    command(s, "ACL SETUSER owner on >secret alltopics");
    command(s, "ACL SETUSER other on >secret alltopics");
    command(s, "ACL SETUSER leaver on >secret alltopics");
    join_as(s, pager, 1, "owner", false);
    leave(s, pager);
    cut(s);
    join_as(s, pager, GATEWAY, "owner", false);
    subscribe(s, pager, "own", 1, 0);
    leave(s, pager);
    join_as(s, pager, GATEWAY, "other", true);
    subscribe(s, pager, "foreign", 1, 0);
    join_as(s, gone, GATEWAY, "leaver", false);
    subscribe(s, gone, "late", 1, 0);
    command(s, "ACL DELUSER leaver");
    heal(s);
    assert_int_equal(qos_of(s, pager, "own"), 1);
    assert_int_equal(qos_of(s, pager, "foreign"), -1);
    assert_false(has_session(s, gone));
    close_site(s);
}

static void what_cannot_be_kept_is_refused(void **state)
{
    site *s = open_with_edge();
    device *pager = pager_with_session(s);
    cut(s);
    join(s, pager, GATEWAY, true, 0);
    char filter[16];
    uint32_t granted = 0;
    for (;; granted++) {
        snprintf(filter, sizeof filter, "f/%u", granted);
        subscribe(s, pager, filter, 1, 0);
        if (pager->granted != 1) break;
    }
    assert_int_equal(pager->granted, SK_MQTT_QUOTA_EXCEEDED);
    assert_true(granted > 512); // more than one round
    subscribe(s, pager, "edge/old", 1, 0);
    assert_int_equal(pager->granted, 1);
    heal(s);
    while (granted--) {
        snprintf(filter, sizeof filter, "f/%u", granted);
        assert_int_equal(qos_of(s, pager, filter), 1);
    }
    close_site(s);
}

static void a_hanging_disk_grants_only_what_the_session_has(void **state)
{
    site *s = open_with_edge();
    device *pager = pager_with_session(s);
    cut(s);
    join(s, pager, GATEWAY, true, 0);
    s->g.nodes[GATEWAY].disk_stopped = true;
    subscribe(s, pager, "edge/old", 1, 0);
    assert_int_equal(pager->granted, 1);
    uint32_t subacks = pager->subacks;
    change(pager, SK_MQTT_SUBSCRIBE, sk_slice_text("edge/new"), 1, 0);
    UNTIL(s, pager->closed);
    assert_int_equal(pager->subacks, subacks);
    close_site(s);
}

static void a_full_space_grants_only_what_is_kept_already(void **state)
{
    static const uint8_t payload[64];
    site *s = open_with_edge();
    device *pager = pager_with_session(s), *sensor = &s->devices[1];
    cut(s);
    subscribe_cut_off(s, pager, "earlier");
    join(s, sensor, GATEWAY, false, 0);
    for (uint32_t i = 0; !sensor->closed; i++) {
        publish(sensor, (sk_mqtt_publish){sk_slice_text("edge/old"), {payload, sizeof payload}, .qos = 1});
        UNTIL(s, sensor->closed || sensor->pubacks > i);
    }
    subscribe_cut_off(s, pager, "edge/old");
    subscribe_cut_off(s, pager, "earlier");
    for (int again = 0; again <= 1; again++) {
        join(s, pager, GATEWAY, true, 0);
        subscribe(s, pager, "alarm/#", 1, 0);
        assert_int_equal(pager->granted, SK_MQTT_QUOTA_EXCEEDED);
        subscribe(s, pager, "earlier", 2, 0);
        assert_int_equal(pager->granted, SK_MQTT_QUOTA_EXCEEDED);
        leave(s, pager);
    }
    join(s, sensor, GATEWAY, false, 0);
    subscribe(s, sensor, "alarm/#", 1, 0);
    assert_int_equal(sensor->granted, 1); // a clean session needs no room
    heal(s);
    assert_int_equal(qos_of(s, pager, "alarm/#"), -1);
    assert_int_equal(qos_of(s, pager, "earlier"), 1);
    close_site(s);
}

static void below_level_6_it_waits_for_the_session_here(void **state)
{
    site *s = open_with_edge_at(SK_LEVEL_5);
    device *pager = pager_with_session(s);
    cut(s);
    subscribe_cut_off(s, pager, "alarm/#");
    restart_cut_off(s);
    heal(s);
    expect_at(s, pager, 1, 0);
    leave(s, pager);
    assert_int_equal(qos_of(s, pager, "alarm/#"), -1);
    expect_at(s, pager, GATEWAY, 0);
    UNTIL(s, !gateway_of(s)->added.all.count);
    publish_at(s, 2, "alarm/fire");
    UNTIL(s, pager->messages == 1);
    assert_int_equal(sk_mqtt_count(gateway_of(s)->keyspace, SK_MQTT_KEY(WITHDRAWN)), 0);
    close_site(s);
}

static void late_packets_of_an_earlier_connection_do_not_undo_it(void **state)
{
    site *s = open_with_edge();
    device *earlier = pager_with_session(s), *later = &s->devices[2];
    memcpy(later->id, earlier->id, sizeof later->id);
    join(s, earlier, 1, true, 0);
    group_run(&s->g, SK_S);
    cut(s);
    subscribe_cut_off(s, later, "edge/new");
    heal(s);
    subscribe(s, earlier, "edge/new", 0, 0);
    unsubscribe(s, earlier, "edge/new");
    unsubscribe(s, earlier, "edge/old");
    assert_int_equal(qos_of(s, earlier, "edge/new"), 1);
    assert_int_equal(qos_of(s, earlier, "edge/old"), -1);
    publish_at(s, 2, "edge/new");
    leave(s, earlier);
    join(s, later, 1, true, 0);
    unsubscribe(s, later, "edge/new");
    assert_int_equal(qos_of(s, later, "edge/new"), -1);
    close_site(s);
}

static enum post keep_what_one_sends(group *g, const letter *l)
{
    return g->seen[l->from] ? POST_KEEP : POST_DELIVER;
}

// The gateway has not heard of the earlier connection, so only a request that was under way can be known to be late.
static void a_request_that_was_under_way_does_not_undo_it(void **state)
{
    for (int unsubscribes = 0; unsubscribes < 2; unsubscribes++) {
        site *s = open_with_edge();
        device *earlier = pager_with_session(s), *later = &s->devices[2];
        memcpy(later->id, earlier->id, sizeof later->id);
        cut(s);
        UNTIL(s, group_leader(&s->g) && group_leader(&s->g) != GATEWAY);
        sk_node_id follower = group_leader(&s->g) == 1 ? 2 : 1;
        join(s, earlier, follower, true, 0);
        subscribe_cut_off(s, later, "edge/new");
        s->g.seen[follower] = true;
        s->g.post = keep_what_one_sends;
        uint32_t answers = earlier->subacks + earlier->unsubacks;
        change(earlier, unsubscribes ? SK_MQTT_UNSUBSCRIBE : SK_MQTT_SUBSCRIBE, sk_slice_text("edge/new"), 0, 0);
        step(s);
        heal(s);
        assert_int_equal(earlier->subacks + earlier->unsubacks, answers);
        s->g.post = NULL;
        group_release(&s->g);
        UNTIL(s, earlier->subacks + earlier->unsubacks > answers);
        assert_int_equal(qos_of(s, earlier, "edge/new"), 1);
        publish_at(s, 1, "edge/new");
        run_site(s, SK_S);
        assert_int_equal(earlier->messages, 1);
        unsubscribe(s, earlier, "edge/new");
        assert_int_equal(qos_of(s, earlier, "edge/new"), -1);
        close_site(s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_that_was_under_way_does_not_undo_it),
        cmocka_unit_test(late_packets_of_an_earlier_connection_do_not_undo_it),
        cmocka_unit_test(it_is_in_effect_on_another_node),
        cmocka_unit_test(it_is_on_disk_before_its_suback),
        cmocka_unit_test(the_gateways_messages_wait_for_it),
        cmocka_unit_test(a_client_that_has_moved_gets_it_while_connected),
        cmocka_unit_test(it_joins_a_session_that_the_gateway_has_not_heard_of),
        cmocka_unit_test(a_first_session_is_made_for_it),
        cmocka_unit_test(it_raises_the_qos_and_never_lowers_it),
        cmocka_unit_test(it_is_handed_over_again_if_its_entry_is_lost),
        cmocka_unit_test(an_unsubscribe_withdraws_it),
        cmocka_unit_test(a_clean_start_withdraws_it),
        cmocka_unit_test(few_withdrawals_are_remembered),
        cmocka_unit_test(it_belongs_to_its_login),
        cmocka_unit_test(what_cannot_be_kept_is_refused),
        cmocka_unit_test(a_hanging_disk_grants_only_what_the_session_has),
        cmocka_unit_test(a_full_space_grants_only_what_is_kept_already),
        cmocka_unit_test(below_level_6_it_waits_for_the_session_here),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
