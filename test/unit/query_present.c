// A query of the present sees the sample that the site has just stamped.
#include "test/support/site_owner.h"

static void a_log_that_is_a_little_ahead_hides_no_sample(void **state)
{
    site *s = open_site_at(8, 0);
    say(s, "TS.ADD hall * 20");
    group_run(&s->g, SK_S);
    for (sk_node_id id = 1; id <= 3; id++) s->g.nodes[id].wall_error_ms = -SK_CLOCK_OFFSET_MS / 2;
    for (sk_node_id id = 1; id <= 3; id++) {
        char add[32], value[8];
        snprintf(value, sizeof value, "2%d.25", (int)id);
        snprintf(add, sizeof add, "TS.ADD hall * %s", value);
        say_to(s, id, add);
        assert_non_null(strstr(say_to(s, id, "TS.QUERY hall"), value));
    }
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_log_that_is_a_little_ahead_hides_no_sample)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
