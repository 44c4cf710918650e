// What a node says when it reaches the others, and still no leader is elected.
#include "test/support/group.h"

static enum post keep(group *g, const letter *l)
{
    (void)g;
    (void)l;
    return POST_KEEP;
}

static void run_with_hops_of(group *g, sk_ns hop, sk_ns time)
{
    g->post = keep;
    for (sk_ns end = g->now + time; g->now < end; group_release(g)) group_run(g, hop);
    g->post = NULL;
}

static void open_three(group *g)
{
    group_prepare(g, 3);
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    group_run(g, 2 * SK_S);
}

static void a_round_trip_above_election_max_names_that_setting(void **state)
{
    (void)state;
    group g;
    open_three(&g);
    run_with_hops_of(&g, SK_S, 20 * SK_S);
    assert_int_equal(group_leader(&g), 0);
    for (sk_node_id id = 1; id <= 3; id++) assert_non_null(strstr(group_facts(&g, id).why_not, "election-max"));

    for (sk_node_id id = 1; id <= 3; id++) {
        group_stop(&g, id);
        g.nodes[id].config.timing.election_max = 8 * SK_S;
        group_start(&g, id);
    }
    for (int i = 0; i < 120 && group_facts(&g, 1).why_not; i++) run_with_hops_of(&g, SK_S, SK_S);
    assert_null(group_facts(&g, 1).why_not);
    group_close(&g);
}

static void a_node_that_was_cut_off_does_not_blame_the_setting(void **state)
{
    (void)state;
    group g;
    open_three(&g);
    group_unlink(&g, 1, 3);
    group_unlink(&g, 2, 3);
    group_run(&g, 20 * SK_S);
    assert_string_equal(group_facts(&g, 3).why_not, "no leader is known");
    group_close(&g);
}

static void a_disk_that_hangs_is_not_blamed_on_the_setting(void **state)
{
    (void)state;
    group g;
    open_three(&g);
    group_stop(&g, 1);
    g.nodes[2].disk_stopped = true;
    group_run(&g, 40 * SK_S);
    assert_string_equal(group_facts(&g, 3).why_not, "no leader is known");
    g.nodes[2].disk_stopped = false;
    group_close(&g);
}

static void a_node_that_lacks_only_the_link_to_the_leader_does_not_blame_the_setting(void **state)
{
    (void)state;
    group g;
    open_three(&g);
    group_unlink(&g, 1, 3);
    group_run(&g, 20 * SK_S);
    assert_int_equal(group_leader(&g), 1);
    assert_string_equal(group_facts(&g, 3).why_not, "no leader is known");
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_trip_above_election_max_names_that_setting),
        cmocka_unit_test(a_node_that_was_cut_off_does_not_blame_the_setting),
        cmocka_unit_test(a_disk_that_hangs_is_not_blamed_on_the_setting),
        cmocka_unit_test(a_node_that_lacks_only_the_link_to_the_leader_does_not_blame_the_setting),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
