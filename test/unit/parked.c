// A request that had to wait for its route runs as if it had been routed at once.
#include "test/support/group.h"

static void open_three(group *g, connection *c)
{
    group_prepare(g, 3);
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    group_connect(g, 3, c);
    assert_string_equal(group_ask(g, 3, c, "SPACE CREATE r PREFIX r/ PROTOCOL raft"), "+OK\r\n");
    assert_string_equal(group_ask(g, 3, c, "SET r/k inside"), "+OK\r\n");
    assert_string_equal(group_ask(g, 3, c, "SET k outside"), "+OK\r\n");
    group_run(g, 2 * SK_S);
}

// Sends a request to node 3 while that has no catalogue.
static void park(group *g, connection *c, const char *line)
{
    sk_node *node = g->nodes[3].w.node;
    node->spaces.cache.damaged = true;
    node->spaces.cache.heard = false;
    sk_buffer_clear(&c->output);
    group_send(g, 3, c, line);
    assert_false(sk_list_empty(&node->parking.parked));
    node->spaces.cache.damaged = false;
}

static void reads_inside(group *g, connection *c)
{
    GROUP_UNTIL(g, sk_client_idle(c->client));
    assert_true(group_heard(c, "$6\r\ninside\r\n"));
    group_disconnect(g, 3, c);
    group_close(g);
}

static void a_local_read_needs_no_leader(void **state)
{
    group g;
    connection c;
    open_three(&g, &c);
    group_ask(&g, 3, &c, "READMODE local");
    group_unlink(&g, 1, 3);
    group_unlink(&g, 2, 3);
    park(&g, &c, "GET r/k");
    reads_inside(&g, &c);
}

static void a_read_that_waits_for_its_quota_keeps_its_space(void **state)
{
    group g;
    connection c;
    open_three(&g, &c);
    group_ask(&g, 3, &c, "READMODE local");
    park(&g, &c, "GET r/k");
    sk_quota_take(c.client, c.client->env->config.turn_work_max);
    reads_inside(&g, &c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_local_read_needs_no_leader),
        cmocka_unit_test(a_read_that_waits_for_its_quota_keeps_its_space),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
