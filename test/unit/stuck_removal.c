// A removal can be accepted before the death of another node is noticed. The owner must hear that devices are refused.
#include "test/support/group.h"

static group g;

static enum post silence_node_3(group *all, const letter *l)
{
    return l->from == 3 || l->to == 3 ? POST_LOSE : POST_DELIVER;
}

static bool reply_has(const char *line, const char *text)
{
    connection owner = {0};
    group_connect(&g, 1, &owner);
    bool has = strstr(group_ask(&g, 1, &owner, line), text) != NULL;
    group_disconnect(&g, 1, &owner);
    return has;
}

static void the_promise_to_store_is_broken_until_the_dead_node_returns(void **state)
{
    group_prepare(&g, 3);
    group_open(&g);
    group_run(&g, 5 * SK_S);
    g.post = silence_node_3;
    assert_true(reply_has("NODE REMOVE 2", "+OK"));
    group_stop(&g, 3);
    g.post = NULL;
    group_run(&g, 15 * SK_S);
    assert_true(reply_has("SET a 1", "+OK"));
    assert_true(reply_has("NODE REPORT", "Node 1 cannot store readings"));

    group_start(&g, 3);
    group_run(&g, 15 * SK_S);
    assert_false(reply_has("NODE REPORT", "Node 1 cannot store readings"));
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_promise_to_store_is_broken_until_the_dead_node_returns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
