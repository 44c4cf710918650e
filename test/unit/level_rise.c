// A rise of the cluster's level cannot be taken back, and a refusal says whether one has begun.
#include "test/support/group.h"

static group g;

static void upgrade_from_level_5(void)
{
    group_prepare(&g, 3);
    g.level = SK_LEVEL_5;
    group_open(&g);
    group_run(&g, 3 * SK_S);
    g.level = 0;
    for (sk_node_id id = 1; id <= 3; id++) group_stop(&g, id);
    for (sk_node_id id = 1; id <= 3; id++) group_start(&g, id);
    group_run(&g, 3 * SK_S);
}

static void expect_refusal(const char *ending)
{
    connection owner = {0};
    group_connect(&g, 1, &owner);
    const char *reply = group_ask(&g, 1, &owner, "NODE LEVEL RAISE");
    if (reply[0] != '-' || !strstr(reply, ending)) fail_msg("the reply is %s", reply);
    group_disconnect(&g, 1, &owner);
    assert_int_equal(g.nodes[1].w.node->env.level, SK_LEVEL_5);
}

static void a_member_that_is_away_lets_nothing_begin(void **state)
{
    upgrade_from_level_5();
    group_stop(&g, 3);
    group_run(&g, 5 * SK_S);
    expect_refusal("certainly not applied, bring it back");
    group_start(&g, 3);
    group_run(&g, 5 * SK_S);
    assert_int_equal(g.nodes[1].w.node->env.identity.level, SK_LEVEL_5);
    group_close(&g);
}

static void a_stuck_disk_only_delays_the_rise(void **state)
{
    upgrade_from_level_5();
    g.nodes[3].w.node->members.pledge.retry_at = SK_NEVER;
    expect_refusal("the level will rise by itself");
    g.nodes[3].w.node->members.pledge.retry_at = 0;
    GROUP_UNTIL(&g, g.nodes[1].w.node->env.level == SK_LEVEL);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_that_is_away_lets_nothing_begin),
        cmocka_unit_test(a_stuck_disk_only_delays_the_rise),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
