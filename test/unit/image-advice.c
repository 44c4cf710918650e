// Of two machines, one is refused as an old image. A recovery on that one would lose all that came after it.
#include "server/report/promises.h"
#include "test/support/group.h"

static bool advises(sk_node *node, const char *text)
{
    sk_promises list;
    sk_promises_judge(node, 0, &list);
    bool found = false;
    for (size_t i = 0; i < list.rows.count; i++) found |= strstr(sk_promises_at(&list, i)->text, text) != NULL;
    sk_promises_deinit(&list);
    return found;
}

static void both_advise_to_recover_on_the_sound_one(void **state)
{
    group g;
    char why[160], heard[200];
    sk_hello old;
    group_prepare(&g, 2);
    group_open(&g);
    group_run(&g, 5 * SK_S); // which founds the cluster
    sk_node_hello(g.nodes[1].w.node, &old);
    group_stop(&g, 1);
    group_start(&g, 1);
    group_unlink(&g, 1, 2);
    group_run(&g, 20 * SK_S);
    assert_true(advises(g.nodes[1].w.node, "run on one that lives"));

    assert_int_equal(sk_node_peer_judge(g.nodes[2].w.node, &old, why, sizeof why), SK_EPROTOCOL);
    (void)snprintf(heard, sizeof heard, "it refuses us: %s", why);
    sk_node_peer_absent(g.nodes[2].w.node, 1, why);
    sk_node_peer_absent(g.nodes[1].w.node, 2, heard);
    for (sk_node_id id = 1; id <= 2; id++) {
        assert_true(advises(g.nodes[id].w.node, "Node 1 runs on an old image"));
        assert_true(advises(g.nodes[id].w.node, "run on node 2: sudo skein-setup --recover"));
    }
    group_close(&g);
}

static void a_cluster_that_has_never_begun_is_not_to_be_recovered(void **state)
{
    group g;
    char why[200];
    sk_hello other;
    group_prepare(&g, 2);
    group_open(&g);
    group_unlink(&g, 1, 2);
    group_run(&g, 20 * SK_S);
    assert_true(advises(g.nodes[1].w.node, "up together"));
    assert_false(advises(g.nodes[1].w.node, "--recover"));

    sk_node_hello(g.nodes[2].w.node, &other);
    other.cluster[0] ^= 1;
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &other, why, sizeof why), SK_EFOREIGN);
    assert_non_null(strstr(why, "the same peers"));
    group_close(&g);
}

static void dial_node_1(group *g, const sk_hello *hello, int times)
{
    char why[200];
    for (int i = 0; i < times; i++) {
        assert_int_not_equal(sk_node_peer_judge(g->nodes[1].w.node, hello, why, sizeof why), 0);
        group_run(g, 4 * SK_S);
    }
}

static void a_clone_that_keeps_dialling_is_told_by_every_node(void **state)
{
    group g;
    sk_hello clone, stranger;
    group_prepare(&g, 3);
    g.level = SK_LEVEL_6;
    group_open(&g);
    group_run(&g, 5 * SK_S);
    sk_node_hello(g.nodes[3].w.node, &clone);
    clone.mark++;
    stranger = clone;
    stranger.cluster[0] ^= 1;
    dial_node_1(&g, &stranger, 8);
    dial_node_1(&g, &clone, 3);
    assert_false(advises(g.nodes[1].w.node, "cloned card"));
    dial_node_1(&g, &clone, 5);
    for (sk_node_id id = 1; id <= 3; id++) assert_true(advises(g.nodes[id].w.node, "cloned card"));
    group_run(&g, 20 * SK_S);
    for (sk_node_id id = 1; id <= 3; id++) assert_false(advises(g.nodes[id].w.node, "cloned card"));
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(both_advise_to_recover_on_the_sound_one),
                                       cmocka_unit_test(a_clone_that_keeps_dialling_is_told_by_every_node),
                                       cmocka_unit_test(a_cluster_that_has_never_begun_is_not_to_be_recovered)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
