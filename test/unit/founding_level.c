// A new cluster begins at the level that all its programs have, however its first moments go.
#include "test/support/group.h"

static const sk_catalogue *catalogue_of(group *g, sk_node_id id)
{
    return &g->nodes[id].w.node->spaces.cache.known;
}

static void expect_founded_at(group *g, unsigned level)
{
    for (sk_node_id id = 1; id <= g->count; id++) {
        GROUP_UNTIL(g, sk_catalogue_by_id(catalogue_of(g, id), SK_SPACE_DEFAULT));
        assert_int_equal(catalogue_of(g, id)->founded_level, level);
        assert_int_equal(g->nodes[id].w.node->env.level, level);
    }
    group_close(g);
}

static void cut_power(group *g)
{
    for (sk_node_id id = 1; id <= g->count; id++) group_stop(g, id);
    letters_drop(&g->mail);
}

static void founders_start_one_after_another(void **state)
{
    group g;
    group_prepare(&g, 3);
    group_open(&g);
    cut_power(&g); // before any has had a turn
    for (sk_node_id id = 1; id <= 3; id++) {
        group_start(&g, id);
        group_run(&g, 3 * SK_S);
    }
    expect_founded_at(&g, SK_LEVEL);
}

// The log's first entry can reach the disks before the pledges do.
static void the_power_fails_after_the_first_election(void **state)
{
    for (unsigned turns = 0; turns < 8; turns++) {
        group g;
        group_prepare(&g, 3);
        group_open(&g);
        for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].w.node->members.pledge.retry_at = SK_NEVER;
        GROUP_UNTIL(&g, g.nodes[1].w.node->spaces.list[SK_SPACE_SYSTEM]->status.last);
        group_run(&g, turns * SK_MS);
        cut_power(&g);
        for (sk_node_id id = 1; id <= 3; id++) group_start(&g, id);
        expect_founded_at(&g, SK_LEVEL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(founders_start_one_after_another),
        cmocka_unit_test(the_power_fails_after_the_first_election),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
