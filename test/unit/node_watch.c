// WATCH through a follower that is behind.
#include "test/support/group.h"

static enum post keep_entries_from_3(group *g, const letter *l)
{
    return l->to == 3 && l->frame.kind == SK_FRAME_PROTOCOL ? POST_KEEP : POST_DELIVER;
}

// Otherwise EXEC would succeed on the strength of an old value, and overwrite the newer one.
static void a_local_read_is_not_older_than_the_watch(void **state)
{
    group g;
    connection writer, watcher;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &writer);
    group_connect(&g, 3, &watcher);
    assert_string_equal(group_ask(&g, 3, &watcher, "READMODE local"), "+OK\r\n");
    assert_string_equal(group_ask(&g, 3, &watcher, "SET k old"), "+OK\r\n");
    group_run(&g, 2 * SK_S);
    g.post = keep_entries_from_3;
    assert_string_equal(group_ask(&g, 1, &writer, "SET k new"), "+OK\r\n");
    assert_string_equal(group_ask(&g, 3, &watcher, "GET k"), "$3\r\nold\r\n");
    assert_string_equal(group_ask(&g, 3, &watcher, "WATCH k"), "+OK\r\n");
    sk_buffer_clear(&watcher.output);
    group_send(&g, 3, &watcher, "GET k");
    group_run(&g, 5 * SK_MS);
    g.post = NULL;
    group_release(&g);
    GROUP_UNTIL(&g, watcher.output.size);
    assert_true(group_heard(&watcher, "$3\r\nnew\r\n"));
    group_disconnect(&g, 1, &writer);
    group_disconnect(&g, 3, &watcher);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_local_read_is_not_older_than_the_watch)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
