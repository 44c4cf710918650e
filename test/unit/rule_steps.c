// A rule works off a backlog in steps that fit into the node's turns, and loses no event between them.
#include "test/support/timed_node.h"

enum { SAMPLES = 2000, QUOTA = 400 };

static void a_chattering_backlog_takes_many_short_turns(void **state)
{
    MUST("TS.ADD door 1 0 LABELS of door");
    MUST("RULE CREATE open SERIES FILTER of=door ABOVE 0 SEVERITY warning UNKNOWN off TO told");
    wait_ms(1000);
    MUST("MULTI");
    for (int i = 1; i <= SAMPLES; i++) MUST("TS.ADD door %d %d", 1 + i, i % 2);
    site.w.node->env.config.turn_work_max = QUOTA;
    MUST("EXEC");
    assert_true(strtol(say("XLEN told") + 1, NULL, 10) < SAMPLES / 10);
    for (int i = 0; i < SAMPLES; i++) {
        uint64_t before = sk_node_work(site.w.node);
        turn_often(&site.w, 1, SK_MS);
        assert_in_range(sk_node_work(site.w.node) - before, 0, 4 * QUOTA);
    }
    assert_int_equal(strtol(say("XLEN told") + 1, NULL, 10), SAMPLES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_chattering_backlog_takes_many_short_turns, site_open, site_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
