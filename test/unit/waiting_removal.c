// A removal can be accepted before the death of another node is noticed. The site goes on with the leaving node's vote.
#include "test/support/group.h"

static group g;
static sk_node_id dying;

static enum post silence_the_dying(group *all, const letter *l)
{
    return l->from == dying || l->to == dying ? POST_LOSE : POST_DELIVER;
}

static bool reply_has(sk_node_id id, const char *line, const char *text)
{
    connection owner = {0};
    group_connect(&g, id, &owner);
    bool has = strstr(group_ask(&g, id, &owner, line), text) != NULL;
    group_disconnect(&g, id, &owner);
    return has;
}

static void expect_service(sk_node_id id)
{
    assert_int_equal(group_leader(&g), id);
    assert_true(reply_has(id, "SET a 1", "+OK"));
    assert_true(reply_has(id, "MQTT PUBLISH hall/temperature 21", "+OK"));
    char complaint[32];
    snprintf(complaint, sizeof complaint, "Node %u cannot store", id);
    assert_false(reply_has(id, "NODE REPORT", complaint));
    assert_true(sk_members_reach_majority(&g.nodes[id].w.node->members));
    assert_true(g.nodes[id].w.node->health.partitions.quorum);
}

static void remove_beside_a_death(bool leader_leaves)
{
    group_prepare(&g, 3);
    group_open(&g);
    group_run(&g, 5 * SK_S);
    sk_node_id leader = group_leader(&g), other = 1 + leader % 3;
    sk_node_id leaves = leader_leaves ? leader : other, stays = leader_leaves ? other : leader;
    dying = 1 + other % 3;
    g.post = silence_the_dying;
    char line[32];
    snprintf(line, sizeof line, "NODE REMOVE %u", leaves);
    assert_true(reply_has(stays, line, "+OK"));
    group_stop(&g, dying);
    g.post = NULL;
    group_run(&g, 15 * SK_S);
    expect_service(stays);

    group_stop(&g, stays);
    group_start(&g, stays);
    group_run(&g, 15 * SK_S);
    expect_service(stays);

    group_start(&g, dying);
    group_run(&g, 15 * SK_S);
    assert_true(reply_has(stays, "NODE LIST", "active"));
    assert_false(reply_has(stays, "NODE LIST", "leaving"));
    assert_true(reply_has(stays, "SET a 2", "+OK"));
    group_close(&g);
}

static void the_site_goes_on_while_a_follower_waits_to_leave(void **state)
{
    remove_beside_a_death(false);
}

static void a_leader_that_waits_to_leave_hands_over(void **state)
{
    remove_beside_a_death(true);
}

static void beside_a_witness_the_last_node_with_data_stays(void **state)
{
    group_prepare(&g, 3);
    g.nodes[3].identity.witness = true;
    group_open(&g);
    group_run(&g, 10 * SK_S);
    assert_int_equal(group_leader(&g), 1);
    dying = 2;
    g.post = silence_the_dying;
    assert_true(reply_has(1, "NODE REMOVE 1", "+OK"));
    assert_true(reply_has(1, "NODE LIST", "leaving"));
    group_stop(&g, dying);
    g.post = NULL;
    group_run(&g, 30 * SK_S);
    assert_false(reply_has(1, "NODE LIST", "leaving"));
    expect_service(1);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_site_goes_on_while_a_follower_waits_to_leave),
        cmocka_unit_test(a_leader_that_waits_to_leave_hands_over),
        cmocka_unit_test(beside_a_witness_the_last_node_with_data_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
