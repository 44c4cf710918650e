// A node closes a dropped space only when its disk has the new catalogue. A backup that begins before must not need it.
#include "test/support/group.h"

static bool has_space(group *g, sk_node_id id)
{
    return sk_spaces_find(&g->nodes[id].w.node->spaces, SK_SPACE_FIRST_ID);
}

static void a_backup_leaves_a_dropped_space_out(void **state)
{
    group g;
    connection owner = {0}, reader = {0};
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &owner);
    group_connect(&g, 3, &reader);
    assert_string_equal(group_ask(&g, 1, &owner, "SPACE CREATE old PREFIX old: PROTOCOL raft"), "+OK\r\n");
    group_run(&g, SK_S);
    assert_true(has_space(&g, 3));
    g.nodes[3].disk_stopped = true;
    assert_string_equal(group_ask(&g, 1, &owner, "SPACE DROP old"), "+OK\r\n");
    group_run(&g, 200 * SK_MS);
    assert_true(sk_catalogue_has_dropped(&g.nodes[3].w.node->spaces.cache.known, SK_SPACE_FIRST_ID));
    assert_true(has_space(&g, 3));
    assert_int_equal(group_ask(&g, 3, &reader, "BACKUP BEGIN")[0], '*');
    g.nodes[3].disk_stopped = false;
    GROUP_UNTIL(&g, !has_space(&g, 3));
    while (g.nodes[3].w.node->backup.spaces) assert_int_equal(group_ask(&g, 3, &reader, "BACKUP NEXT")[0], '*');
    group_disconnect(&g, 1, &owner);
    group_disconnect(&g, 3, &reader);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_backup_leaves_a_dropped_space_out)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
