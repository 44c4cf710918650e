// A space without a majority fills up with requests. The clients of the other spaces must not wait for it.
#include "test/support/group.h"

static enum post lose_frames_of_new_space(group *g, const letter *l)
{
    return l->frame.space == SK_SPACE_FIRST_ID ? POST_LOSE : POST_DELIVER;
}

static void a_client_waits_only_for_its_own_space(void **state)
{
    group g;
    connection stuck = {0}, busy = {0}, healthy = {0};
    group_prepare(&g, 3);
    g.nodes[1].config.origin_pending_max = 2;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &stuck);
    group_connect(&g, 1, &busy);
    group_connect(&g, 1, &healthy);
    assert_string_equal(group_ask(&g, 1, &stuck, "SPACE CREATE far PREFIX far: PROTOCOL raft"), "+OK\r\n");
    assert_string_equal(group_ask(&g, 1, &stuck, "INCR far:n"), ":1\r\n");
    sk_buffer_clear(&stuck.output);
    g.post = lose_frames_of_new_space;
    group_send(&g, 1, &stuck, "INCR far:n\r\nINCR far:n\r\nINCR far:n");

    sk_ns began = g.now;
    group_send(&g, 1, &busy, "INCR n\r\nINCR n"); // fills the default space for a moment
    assert_string_equal(group_ask(&g, 1, &healthy, "INCR n"), ":3\r\n");
    assert_true(g.now - began < g.nodes[1].config.request_timeout / 10);
    assert_true(stuck.input.size && !stuck.output.size && !stuck.resumed);
    group_disconnect(&g, 1, &stuck);
    group_disconnect(&g, 1, &busy);
    group_disconnect(&g, 1, &healthy);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_client_waits_only_for_its_own_space)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
