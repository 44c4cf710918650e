// The stories of sim/study/returns.h. `skein-sim lineage` runs more seeds.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include "sim/study/returns.h"

static void the_past_stands_back_and_nobody_else(void **state)
{
    for (unsigned seed = 0; seed < 2 * SIM_RETURNS_STORIES; seed++) {
        const char *problem = sim_returns_run(seed, false);
        if (problem) fail_msg("seed %u (%s): %s", seed, sim_returns_story(seed), problem);
    }
}

static void without_the_lineage_each_return_does_harm(void **state)
{
    static const char *const harms[] = {
        "an acknowledged reading is lost",
        "an acknowledged reading is lost",
        "a replaced card has not retired for good",
        "an acknowledged reading is lost",
        "two sites act unnoticed, or one has retired",
        "two sites act unnoticed",
    };
    for (unsigned seed = 0; seed < sizeof harms / sizeof *harms; seed++) {
        const char *problem = sim_returns_run(seed, true);
        assert_string_equal(problem ? problem : "none", harms[seed]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_past_stands_back_and_nobody_else),
        cmocka_unit_test(without_the_lineage_each_return_does_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
