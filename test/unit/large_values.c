// What passes a large value on a slow link, and what must wait for it.
#include "test/support/group.h"

enum { LARGE = 1024 * 1024 };

// A sender may have a window in flight, so late echoes make the link slow.
static enum post keep_echoes(group *g, const letter *l)
{
    return l->frame.kind == SK_FRAME_MARKED ? POST_KEEP : POST_DELIVER;
}

static void run_slowly(group *g, connection *waiting, const char *reply)
{
    for (int i = 0; i < 1000 && !waiting->output.size; i++) {
        group_run(g, 50 * SK_MS);
        group_release(g);
    }
    assert_true(group_heard(waiting, reply));
    sk_buffer_clear(&waiting->output);
}

static void send_large(group *g, sk_node_id id, connection *from)
{
    sk_buffer_printf(&from->input, "*3\r\n$3\r\nSET\r\n$5\r\nlarge\r\n$%d\r\n", LARGE);
    memset(sk_buffer_reserve(&from->input, LARGE), 'x', LARGE);
    from->input.size += LARGE;
    group_send(g, id, from, "");
    group_run(g, 10 * SK_MS);
}

static void other_spaces_and_reads_pass(sk_node_id through)
{
    group g;
    connection large, small;
    group_prepare(&g, 3);
    for (sk_node_id id = 1; id <= 3; id++) {
        g.nodes[id].config.send_chunk = SK_SEND_CHUNK;
        g.nodes[id].config.request_timeout = 60 * SK_S;
    }
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, through, &large);
    group_connect(&g, through, &small);
    assert_string_equal(group_ask(&g, through, &small, "SPACE CREATE other PREFIX other: PROTOCOL raft"), "+OK\r\n");
    assert_string_equal(group_ask(&g, through, &small, "SET other:key 1"), "+OK\r\n");
    assert_string_equal(group_ask(&g, through, &small, "SET small 1"), "+OK\r\n");
    sk_buffer_clear(&small.output);

    g.post = keep_echoes;
    send_large(&g, through, &large);
    group_send(&g, through, &small, "INCR other:key");
    run_slowly(&g, &small, ":2\r\n");
    group_send(&g, through, &small, "GET small");
    run_slowly(&g, &small, "$1\r\n1\r\n");
    assert_int_equal(large.output.size, 0);
    run_slowly(&g, &large, "+OK\r\n");

    group_disconnect(&g, through, &large);
    group_disconnect(&g, through, &small);
    group_close(&g);
}

static void at_the_leader(void **state)
{
    other_spaces_and_reads_pass(1);
}

static void at_a_follower(void **state)
{
    other_spaces_and_reads_pass(2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(at_the_leader), cmocka_unit_test(at_a_follower)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
