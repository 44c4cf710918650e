// Frames that one write costs in a cluster of three.
#include "test/support/group.h"

enum { WRITES = 20 };

static enum post count_frames(group *g, const letter *l)
{
    if (l->frame.kind == SK_FRAME_PROTOCOL && l->frame.space == SK_SPACE_DEFAULT) g->seen[l->from]++;
    return POST_DELIVER;
}

// Rounded down: a few heartbeats fall in between.
static void expect_frames(group *g, uint64_t of_leader, uint64_t of_follower)
{
    connection c;
    group_connect(g, 1, &c);
    group_run(g, 2 * SK_S);
    g->seen[1] = g->seen[2] = 0;
    g->post = count_frames;
    for (int i = 0; i < WRITES; i++) assert_string_equal(group_ask(g, 1, &c, "SET a b"), "+OK\r\n");
    group_run(g, 5 * SK_MS);
    assert_int_equal(g->seen[1] / WRITES, of_leader);
    assert_int_equal(g->seen[2] / WRITES, of_follower);
    group_disconnect(g, 1, &c);
}

static void a_broker_without_clients_costs_nothing(void **state)
{
    group g;
    group_prepare(&g, 3);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].config.mqtt.on = true;
    group_open(&g);
    GROUP_UNTIL(&g, g.nodes[2].w.node->broker.attachment.id && g.nodes[3].w.node->broker.attachment.id);
    expect_frames(&g, 2, 1);
    group_close(&g);
}

static void news_of_a_commit_is_not_answered(void **state)
{
    group g;
    connection subscriber;
    group_prepare(&g, 3);
    group_open(&g);
    group_connect(&g, 2, &subscriber);
    group_ask(&g, 2, &subscriber, "SUBSCRIBE news");
    expect_frames(&g, 3, 1);
    group_disconnect(&g, 2, &subscriber);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_broker_without_clients_costs_nothing),
        cmocka_unit_test(news_of_a_commit_is_not_answered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
