// A leader whose write has met damaged history goes on committing while it waits for a peer's snapshot. Once it has
// that, it replays those entries, and until then its sensors would seem silent.
#include "site/rules/node/watcher.h"
#include "test/support/timed_node.h"

enum { MISSED = 3 };

static bool would_look(sk_rule_watcher *watcher, const sk_space *space)
{
    sk_rule_watcher_listen(watcher, space);
    return sk_rule_watcher_deadline(watcher, space) != SK_NEVER;
}

// The watcher is the test's own, and sees a copy of the space whose positions are set by hand.
static void check_replay(bool has_outage)
{
    sk_rule_watcher watcher = {.budget = sk_rule_budget_open(1u << 30)};
    MUST("RULE CREATE frost WHEN 'temperature < 3' REPLACE");
    sk_space space = *site.w.node->spaces.list[SK_SPACE_DEFAULT];
    assert_true(would_look(&watcher, &space));

    space.diverged = true;
    space.status.committed = space.applied + MISSED;
    assert_false(would_look(&watcher, &space));

    space.diverged = false;
    for (int i = 0; i < MISSED; i++, space.applied++) {
        assert_false(would_look(&watcher, &space));
        space.status.committed += 2;               // a busy site must not keep it waiting
        watcher.outage_ms += has_outage && i == 0; // as if the next entry told of one
    }
    assert_true(would_look(&watcher, &space));

    sk_rule_watcher_stop(&watcher);
    sk_rule_budget_close(watcher.budget);
}

static void a_mended_leader_looks_once_it_has_replayed_what_it_missed(void **state)
{
    check_replay(false);
}

static void also_if_an_outage_in_the_replay_resets_its_watcher(void **state)
{
    check_replay(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mended_leader_looks_once_it_has_replayed_what_it_missed),
        cmocka_unit_test(also_if_an_outage_in_the_replay_resets_its_watcher),
    };
    return cmocka_run_group_tests_name("rule_replay", tests, site_open, site_close);
}
