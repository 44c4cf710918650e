// What the simulator's MQTT checker allows and forbids, for packets that are made up here.
#include "sim/invariants/mqtt.h"
#include "site/broker/node/lanes.h"
#include "site/broker/state/addition.h"
#include "test/support/mqtt_site.h"

enum { STORED, CLEAN };

typedef struct checked {
    site *nodes;
    sim_world world;
    sim_mqtt *mqtt;
} checked;

static checked *open_checked(bool mergeable)
{
    checked *c = sk_alloc_zeroed(sizeof *c);
    c->nodes = open_site(8);
    c->world.swarm.mergeable = mergeable;
    c->world.swarm.durability = SK_DURABILITY_ALWAYS;
    c->world.computer_count = NODES;
    for (sk_node_id id = 1; id <= NODES; id++) c->world.computers[id].node = node_of(c->nodes, id);
    c->mqtt = sim_mqtt_open(&c->world, (enum sim_device_kind[SIM_DEVICES]){[STORED] = SIM_DEVICE_STORED});
    return c;
}

static void close_checked(checked *c)
{
    sim_mqtt_close(c->mqtt);
    close_site(c->nodes);
    sk_free(c);
}

static sim_link *accept_link(checked *c, uint32_t who, sk_node_id node, bool cut_off)
{
    uint64_t *attachment = &node_of(c->nodes, node)->broker.attachment.id, before = *attachment;
    if (cut_off) *attachment = 0;
    sim_link *link =
        sim_mqtt_link(c->mqtt, (sim_link){.device = who, .node = node, .window = 8, .stored = who == STORED});
    sim_mqtt_on_connack(c->mqtt, link, link->stored && !cut_off);
    *attachment = before;
    return link;
}

static void grant(checked *c, sim_link *link, enum sim_filter filter)
{
    sim_mqtt_subscribe(c->mqtt, link, filter, 1);
    sim_mqtt_on_suback(c->mqtt, link, filter, true);
}

static void deliver_first(checked *c, sim_link *link, enum sim_mqtt_topic topic, uint8_t qos)
{
    sim_mqtt_on_publish(c->mqtt, link,
                        &(sk_mqtt_publish){sk_slice_text(sim_topic_names[topic]), sk_slice_text("1"), .id = qos,
                                           .qos = qos, .retain = topic == SIM_MQTT_TOPIC_RETAINED});
}

static void only_what_waited_for_a_commit_may_follow_the_unsuback(void **state)
{
    for (uint32_t who = STORED; who <= CLEAN; who++) {
        for (uint8_t qos = 0; qos <= 1; qos++) {
            checked *c = open_checked(false);
            sim_link *link = accept_link(c, who, 1, false);
            sim_mqtt_message(c->mqtt, link, SIM_MQTT_TOPIC_RETAINED, qos);
            grant(c, link, SIM_FILTER_RETAINED);
            sim_mqtt_unsubscribe(c->mqtt, link, SIM_FILTER_RETAINED);
            sim_mqtt_on_suback(c->mqtt, link, SIM_FILTER_RETAINED, false);
            deliver_first(c, link, SIM_MQTT_TOPIC_RETAINED, qos);
            if (who == STORED && qos) assert_string_equal(c->world.problem, "");
            else assert_non_null(strstr(c->world.problem, "after UNSUBACK"));
            close_checked(c);
        }
    }
}

static void a_copy_by_an_outdated_subscription_leaves_the_message_owed(void **state)
{
    enum { NEVER_HEARD, RESTARTED, KNOWS };
    for (int node_2 = NEVER_HEARD; node_2 <= KNOWS; node_2++) {
        char why[200];
        checked *c = open_checked(true);
        sim_link *link = accept_link(c, STORED, 1, false);
        grant(c, link, SIM_FILTER_QUEUED_A);
        sim_mqtt_leave(c->mqtt, link);
        sim_link *publisher = accept_link(c, CLEAN, node_2 == NEVER_HEARD ? 1 : 2, false);
        sim_mqtt_on_acknowledged(c->mqtt, publisher, sim_mqtt_message(c->mqtt, publisher, SIM_MQTT_TOPIC_QUEUED_A, 1));
        c->world.computers[2].boots += node_2 == RESTARTED;
        deliver_first(c, accept_link(c, STORED, 2, true), SIM_MQTT_TOPIC_QUEUED_A, 0);
        if (node_2 == KNOWS) {
            assert_non_null(strstr(c->world.problem, "less than its QoS"));
        } else {
            assert_false(sim_mqtt_is_delivered(c->mqtt, why, sizeof why));
            deliver_first(c, accept_link(c, STORED, 2, false), SIM_MQTT_TOPIC_QUEUED_A, 1);
            assert_true(sim_mqtt_is_delivered(c->mqtt, why, sizeof why));
            assert_string_equal(c->world.problem, "");
        }
        close_checked(c);
    }
}

static void withdraw(checked *c, sim_link *link, enum sim_filter filter)
{
    sim_mqtt_unsubscribe(c->mqtt, link, filter);
    sim_mqtt_on_suback(c->mqtt, link, filter, false);
}

static void hand_over(checked *c, sk_node_id node, enum sim_filter filter)
{
    sk_buffer bytes = {0};
    sk_mqtt_addition_write(&bytes, &(sk_mqtt_addition){sk_slice_text("d0"), sk_slice_text(sim_filter_names[filter]),
                                                       .options = 1, .expiry_s = 1});
    sk_mqtt_log_add(&node_of(c->nodes, node)->broker, SK_MQTT_RECORD(STEP_ADDITION, .bytes = sk_buffer_slice(&bytes)));
    sim_mqtt_turned(c->mqtt, &c->world.computers[node]);
    sk_buffer_deinit(&bytes);
}

static void only_a_handover_undoes_an_unsubscribe(void **state)
{
    enum { NONE, NEVER_ASKED, BEFORE, UNDER_WAY, AFTER };
    for (int handover = NONE; handover <= AFTER; handover++) {
        checked *c = open_checked(true);
        sim_link *link = accept_link(c, STORED, 2, true);
        grant(c, link, SIM_FILTER_QUEUED_A);
        sim_mqtt_leave(c->mqtt, link);
        link = accept_link(c, STORED, 1, false);
        if (handover == BEFORE || handover == UNDER_WAY) hand_over(c, 2, SIM_FILTER_QUEUED_A);
        if (handover == BEFORE) group_run(&c->nodes->g, SK_S);
        withdraw(c, link, SIM_FILTER_QUEUED_A);
        if (handover == AFTER || handover == NEVER_ASKED) hand_over(c, handover == AFTER ? 2 : 3, SIM_FILTER_QUEUED_A);
        sim_mqtt_message(c->mqtt, accept_link(c, CLEAN, 1, false), SIM_MQTT_TOPIC_QUEUED_A, 1);
        deliver_first(c, link, SIM_MQTT_TOPIC_QUEUED_A, 1);
        if (handover >= UNDER_WAY) assert_string_equal(c->world.problem, "");
        else assert_non_null(strstr(c->world.problem, "without a subscription"));
        close_checked(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_waited_for_a_commit_may_follow_the_unsuback),
        cmocka_unit_test(a_copy_by_an_outdated_subscription_leaves_the_message_owed),
        cmocka_unit_test(only_a_handover_undoes_an_unsubscribe),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
