// After readings were lost, a stream gives none of their IDs to another entry.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "redis/keyspace/gap.h"
#include "test/support/driver.h"

enum { LIVES = 3, ENTRIES = 6, ID_SIZE = 64 };

// Each life adds entries at the same times, as a machine without a battery for its clock does, and loses them all.
static void live_again(const char *last_kept)
{
    char given[LIVES * ENTRIES][ID_SIZE];
    int count = 0;
    for (int life = 0; life < LIVES; life++) {
        driver d;
        driver_open(&d, (sk_keyspace_limits){0});
        assert_int_equal(driver_ask(&d, last_kept)[0], '$');
        for (int gap = 0; gap < life; gap++)
            sk_gap_apply(d.machine, (int64_t)d.context.clock_ms + d.context.wall_offset_ms);
        for (int entry = 0; entry < ENTRIES; entry++, count++) {
            if (entry % 2) d.context.clock_ms += 20000;
            snprintf(given[count], ID_SIZE, "%s", driver_ask(&d, "XADD readings * value 1"));
            assert_int_equal(given[count][0], '$');
            for (int earlier = 0; earlier < count; earlier++) assert_string_not_equal(given[earlier], given[count]);
        }
        driver_close(&d);
    }
}

static void R39_the_id_of_a_lost_entry_does_not_come_again(void **state)
{
    live_again("XADD readings * value 0");
}

static void R39_nor_does_it_in_a_stream_that_is_ahead_of_the_clock(void **state)
{
    live_again("XADD readings 1800000000000-0 value 0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(R39_the_id_of_a_lost_entry_does_not_come_again),
        cmocka_unit_test(R39_nor_does_it_in_a_stream_that_is_ahead_of_the_clock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
