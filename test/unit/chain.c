// Schedules of chain replicas (sim/chain/schedule.h), under the names of the pitfalls that they show.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "sim/chain/schedule.h"

static sim_chain_totals run(uint64_t first, uint64_t last, bool cheat)
{
    sim_chain_totals totals = {0};
    for (uint64_t seed = first; seed <= last; seed++) {
        const char *broken = sim_chain_schedule(seed, cheat, &totals);
        if (broken) fail_msg("seed %u: %s", (unsigned)seed, broken);
    }
    return totals;
}

static void F01_F02_F03_honest_members_agree(void **state)
{
    (void)state;
    sim_chain_totals totals = run(1, 20, false);
    assert_true(totals.reorganisations && totals.snapshots && totals.lost_disks && totals.backups);
}

static void F04_every_conflict_is_reported(void **state)
{
    (void)state;
    sim_chain_totals totals = run(435, 475, true); // in a few of these, only the trails show the conflict
    assert_true(totals.halts && totals.disputes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(F01_F02_F03_honest_members_agree),
        cmocka_unit_test(F04_every_conflict_is_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
