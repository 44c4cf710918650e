// The date leaps a year ahead, the power fails for an hour, and then a time server sets the clock back.
#include "test/support/cut_node.h"

static bool has_reading_near(int64_t time_ms)
{
    return say("TS.RANGE s %" PRId64 " %" PRId64, time_ms - 400, time_ms + 400)[1] == '1';
}

// Returns its true time.
static int64_t report(void)
{
    int64_t now_ms = true_ms();
    MUST("TS.ADD s * 1");
    wait_ms(MINUTE);
    return now_ms;
}

static void readings_move_if_the_clock_has_run_on(void **state)
{
    report();
    site.error_ms = YEAR;
    int64_t time_ms = report();
    cut_power(HOUR, -HOUR, SK_CLOCK_FROM_BATTERY);
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_true(has_reading_near(time_ms));
}

static void readings_move_after_a_leap_at_the_last_start(void **state)
{
    report();
    cut_power(HOUR, -HOUR - YEAR, SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER);
    int64_t time_ms = report();
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_true(has_reading_near(time_ms));
}

// The step back is shorter than the leap by the hour, less what the clock has counted while the machine booted.
static void stand_still(bool leaps_at_start, enum sk_clock_source by, int64_t boot_ms)
{
    report();
    if (leaps_at_start) cut_power(HOUR, -HOUR - YEAR, by);
    else site.error_ms = YEAR;
    int64_t time_ms = report();
    cut_power(HOUR, -boot_ms, by);
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_false(has_reading_near(time_ms + HOUR - boot_ms));
    assert_true(has_reading_near(time_ms + YEAR));
    assert_non_null(strstr(say("TS.RANGE s %" PRId64 " + NOTES", true_ms()), "not sure of the time"));
    assert_true(has_reading_near(report()));
}

static void readings_stay_if_the_clock_has_stood_still(void **state)
{
    stand_still(false, SK_CLOCK_FROM_BATTERY, 0);
}

static void readings_stay_after_a_leap_at_a_start(void **state)
{
    stand_still(true, SK_CLOCK_FROM_BATTERY, MINUTE);
}

static void readings_stay_if_the_clock_has_missed_a_part(void **state)
{
    stand_still(true, SK_CLOCK_FROM_BATTERY, 20 * MINUTE);
}

static void readings_stay_if_the_router_has_stood_still(void **state)
{
    stand_still(false, SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER, 0);
}

static void readings_stay_if_the_router_has_counted_its_boot(void **state)
{
    stand_still(false, SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER, MINUTE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(readings_move_if_the_clock_has_run_on),
        TEST(readings_stay_if_the_clock_has_stood_still),
        TEST(readings_stay_after_a_leap_at_a_start),
        TEST(readings_stay_if_the_router_has_stood_still),
        TEST(readings_stay_if_the_router_has_counted_its_boot),
        TEST(readings_stay_if_the_clock_has_missed_a_part),
        TEST(readings_move_after_a_leap_at_the_last_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
