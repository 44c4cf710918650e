// An outage of all nodes counts against a time to live, also while the site's time waits for clocks that were set back.
#include <stdlib.h>

#include "node/members/wall.h"
#include "test/support/group.h"

enum { BACK_MS = 20000, LIFE_MS = 600000 };

static int64_t ask_number(group *g, sk_node_id id, const char *line)
{
    connection c;
    group_connect(g, id, &c);
    const char *reply = group_ask(g, id, &c, line);
    assert_int_equal(reply[0], ':');
    int64_t number = strtoll(reply + 1, NULL, 10);
    group_disconnect(g, id, &c);
    return number;
}

static void the_key_is_late_by_no_more_than_the_step(void **state)
{
    (void)state;
    group g;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    connection c;
    group_connect(&g, 1, &c);
    assert_string_equal(group_ask(&g, 1, &c, "DEVICE ADD d"), "+OK\r\n"); // only a site's time runs slow
    group_disconnect(&g, 1, &c);
    group_run(&g, 2 * SK_S);
    ask_number(&g, 1, "INCR k");
    sk_ns since = g.now;
    ask_number(&g, 1, "PEXPIRE k 600000");
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = -BACK_MS;
    group_run(&g, 30 * SK_S);
    assert_true(sk_wall_look(group_space(&g, 1)->members).runs_slow);

    for (sk_node_id id = 1; id <= 3; id++) group_stop(&g, id);
    g.now += 120 * SK_S;
    for (sk_node_id id = 1; id <= 3; id++) group_start(&g, id);
    GROUP_UNTIL(&g, group_leader(&g));
    int64_t found = ask_number(&g, 2, "PTTL k"), left = LIFE_MS - (int64_t)((g.now - since) / SK_MS);
    assert_in_range(found, left, left + BACK_MS);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_key_is_late_by_no_more_than_the_step)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
