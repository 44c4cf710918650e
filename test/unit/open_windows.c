// A rule's WINDOW is open when the site's date steps back, and no reading will close it.
#include "test/support/cut_node.h"

#define CUT_OUT "SEVERITY critical TO events DESIRE heater '{\"switch\":\"off\"}' '{\"switch\":\"on\"}'"
#define STARTER "SEVERITY warning TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'"

static void stamp(const char *key, int64_t time_ms, double value)
{
    ingest(key, (sk_batch_head){.timing.step_ms = 1}, time_ms, 1, 1, value, value);
}

// In two leaps, so that the readings cannot move back.
static void go_ahead_for_good(void)
{
    for (int hours = 1; hours <= 2; hours++) {
        set_wrong_clock(SK_CLOCK_FROM_BATTERY, hours * HOUR);
        MUST("SET other write");
        MUST("SET barn:other write");
        wait_ms(10000);
    }
}

static bool has_sent(const char *word)
{
    return strstr(say("XRANGE sent - +"), word);
}

static void report_zeros(int count)
{
    for (int i = 0; i < count; i++) {
        stamp("s", true_ms() + site.error_ms, 0);
        wait_ms(10000);
    }
}

static void watch_windows(const char *condition, const char *action)
{
    add_cut_out();
    MUST("RULE DROP hot");
    source = SK_CLOCK_FROM_BATTERY;
    MUST("TS.ADD s * 0 HOLD 10m LABELS __name__ leak");
    MUST("RULE CREATE r SERIES FILTER __name__=leak WINDOW 60000 AGGREGATION %s %s", condition, action);
    report_zeros(12);
}

static void begin_window(void)
{
    wait_ms(MINUTE - (true_ms() + site.error_ms) % MINUTE + 10000);
}

static void the_only_reading_of_a_wrong_date_trips_though_it_came_early(void **state)
{
    watch_windows("max ABOVE 0", CUT_OUT);
    go_ahead_for_good();
    stamp("s", true_ms() + site.error_ms + 300, 1);
    set_clock(SK_CLOCK_FROM_SERVER);
    report_zeros(1);
    assert_true(has_sent("OFF") && !has_sent("ON"));
    report_zeros(18);
    assert_true(has_sent("ON"));
}

static void a_reading_under_way_trips_its_window(void **state)
{
    watch_windows("max ABOVE 0", CUT_OUT);
    go_ahead_for_good();
    report_zeros(1);
    wait_ms(MINUTE);
    begin_window();
    set_clock(SK_CLOCK_FROM_SERVER);
    stamp("s", true_ms() + 2 * HOUR - 2500, 1);
    report_zeros(1);
    assert_true(has_sent("OFF"));
}

// The barn follows the clock back with the series' next reading, before it learns of the step.
static void an_early_reading_alarms_in_a_space_that_learns_late(void **state)
{
    site.ops.clock_source = clock_source;
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    wait_ms(3000);
    MUST("TS.ADD s * 0");
    MUST("TS.ADD barn:s * 0 LABELS kind leak");
    MUST("RULE CREATE barn:w SERIES FILTER kind=leak WINDOW 60000 AGGREGATION max ABOVE 0 TO barn:windows");
    for (int has_earlier = 1; has_earlier >= 0; has_earlier--) {
        source = SK_CLOCK_FROM_BATTERY;
        go_ahead_for_good();
        if (has_earlier) stamp("barn:s", true_ms() + site.error_ms, 0);
        wait_ms(MINUTE);
        begin_window();
        stamp("barn:s", true_ms() + site.error_ms + 300, 1);
        site.error_ms = 0;
        source = SK_CLOCK_FROM_SERVER;
        site.w.node->members.wall.watch.peak_ms = 0; // so the site follows at once
        for (int i = 0; i < 6; i++) {
            stamp("barn:s", true_ms(), 0);
            wait_ms(MINUTE / 2);
        }
        assert_string_equal(say("XLEN barn:windows"), ":2\r\n");
        MUST("DEL barn:s barn:windows");
        MUST("TS.ADD barn:s * 0 LABELS kind leak");
    }
}

static void report_right_zeros(int count)
{
    for (int i = 0; i < count; i++) {
        stamp("s", true_ms(), 0);
        wait_ms(10000);
    }
}

static void peak_before_right_stamps(const char *action, bool moves_readings)
{
    watch_windows("max ABOVE 0", action);
    if (moves_readings) set_wrong_clock(SK_CLOCK_FROM_BATTERY, HOUR);
    else go_ahead_for_good();
    report_zeros(12);
    MUST("XTRIM events MAXLEN 0");
    begin_window();
    stamp("s", true_ms() + site.error_ms, 1);
    report_right_zeros(12);
    set_clock(SK_CLOCK_FROM_SERVER);
    report_right_zeros(18);
    assert_string_equal(say("XLEN events"), ":2\r\n");
}

static void an_open_window_trips_after_right_stamps_under_a_wrong_leader(void **state)
{
    peak_before_right_stamps(CUT_OUT, false);
    assert_true(has_sent("OFF") && has_sent("ON"));
}

static void an_open_window_starts_nothing_after_right_stamps(void **state)
{
    peak_before_right_stamps(STARTER, false);
    assert_false(has_sent("ON"));
}

static void an_open_window_that_moves_alarms_once_after_right_stamps(void **state)
{
    peak_before_right_stamps(CUT_OUT, true);
}

// The date is right, though the backlog keeps pace like a clock that was set back.
static void peak_before_backlog(void)
{
    begin_window();
    stamp("s", true_ms() + 300, 1);
    for (int i = 0; i < 10; i++) {
        stamp("s", true_ms() - 10 * MINUTE, 0);
        wait_ms(1000);
    }
    report_zeros(18);
}

static void a_backlog_cuts_no_window_short(void **state)
{
    watch_windows("avg ABOVE 0.9", CUT_OUT);
    peak_before_backlog();
    assert_string_equal(say("XLEN events"), ":0\r\n");
}

// The site has leapt over the backlog's times.
static void expect_events_after_a_cut(const char *condition, const char *count)
{
    watch_windows(condition, CUT_OUT);
    cut_power(10 * MINUTE, -10 * MINUTE, SK_CLOCK_FROM_BATTERY);
    report_zeros(12);
    MUST("XTRIM events MAXLEN 0");
    peak_before_backlog();
    assert_string_equal(say("XLEN events"), count);
}

static void nor_does_one_from_a_power_cut(void **state)
{
    expect_events_after_a_cut("avg ABOVE 0.9", ":0\r\n");
}

static void a_maximum_before_such_a_backlog_alarms_once(void **state)
{
    expect_events_after_a_cut("max ABOVE 0", ":2\r\n");
}

static void the_last_value_of_an_import_raises_no_alarm(void **state)
{
    MUST("TS.ADD s * 20 HOLD change LABELS __name__ t");
    MUST("RULE CREATE r WHEN 't > 60' WINDOW 60000 AGGREGATION avg TO events");
    wait_ms(60 * MINUTE);
    ingest("s", (sk_batch_head){.is_history = true}, true_ms() + site.error_ms - 30 * MINUTE, MINUTE, 5, 95, 95);
    wait_ms(10 * MINUTE);
    assert_string_equal(say("XLEN events"), ":0\r\n");
    MUST("TS.ADD s * 96");
    wait_ms(3 * MINUTE);
    assert_string_equal(say("XLEN events"), ":1\r\n");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(the_only_reading_of_a_wrong_date_trips_though_it_came_early),
        TEST(a_reading_under_way_trips_its_window),
        TEST(an_early_reading_alarms_in_a_space_that_learns_late),
        TEST(an_open_window_trips_after_right_stamps_under_a_wrong_leader),
        TEST(an_open_window_starts_nothing_after_right_stamps),
        TEST(an_open_window_that_moves_alarms_once_after_right_stamps),
        TEST(a_backlog_cuts_no_window_short),
        TEST(nor_does_one_from_a_power_cut),
        TEST(a_maximum_before_such_a_backlog_alarms_once),
        TEST(the_last_value_of_an_import_raises_no_alarm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
