// Whole nodes: followers tell each other their wall clocks when their link comes up, and that frame may be lost.
#include "node/members/wall.h"
#include "test/support/group.h"

static enum post loses_clocks_to_node_5(group *g, const letter *l)
{
    return l->to == 5 && l->frame.kind == SK_FRAME_CLOCK ? POST_LOSE : POST_DELIVER;
}

static void learns_a_majority_beside(const char *create)
{
    group g;
    connection c;
    group_prepare(&g, 5);
    g.post = loses_clocks_to_node_5;
    group_open(&g);
    group_connect(&g, 5, &c);
    assert_string_equal(group_ask(&g, 5, &c, create), "+OK\r\n");
    group_run(&g, 2 * SK_S);
    sk_members *members = group_space(&g, 5)->members;
    assert_false(sk_wall_look(members).agreed);

    g.post = NULL;
    group_run(&g, SK_S);
    assert_string_equal(group_ask(&g, 5, &c, "SET da 1 EX 100"), "+OK\r\n");
    group_run(&g, 5 * SK_S);
    assert_true(sk_wall_look(members).agreed);
    group_disconnect(&g, 5, &c);
    group_close(&g);
}

static void a_node_of_a_paxos_space_hears_the_clocks_again(void **state)
{
    learns_a_majority_beside("SPACE CREATE data PREFIX d PROTOCOL paxos");
}

static void a_node_of_a_mergeable_space_hears_the_clocks_again(void **state)
{
    learns_a_majority_beside("SPACE CREATE data PREFIX d PROTOCOL crdt");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_of_a_paxos_space_hears_the_clocks_again),
        cmocka_unit_test(a_node_of_a_mergeable_space_hears_the_clocks_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
