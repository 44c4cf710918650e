// Readings stay in the future after a step back, and the site then lives through their wrong date.
#include "base/calendar.h"
#include "server/report/promises.h"
#include "test/support/cut_node.h"

#define ALARM   "SEVERITY warning TO events"
#define STARTER ALARM " DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'"
#define CUT_OUT "SEVERITY critical TO events DESIRE heater '{\"switch\":\"off\"}' '{\"switch\":\"on\"}'"

static const char *key; // in the rule's space, in another ordered one, or in a mergeable one

static int open_with_key(void **state)
{
    key = *state;
    return site_open(state);
}

static void report(int value, int minutes)
{
    for (int i = 0; i < 2 * minutes; i++) {
        MUST("TS.ADD %s * %d", key, value);
        wait_ms(29000);
    }
}

static void watch(const char *condition, const char *action)
{
    add_cut_out();
    MUST("RULE DROP hot");
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    MUST("SPACE CREATE edge PREFIX edge: PROTOCOL crdt");
    source = SK_CLOCK_FROM_BATTERY;
    wait_ms(3000);
    MUST("TS.ADD %s * 0 HOLD 3m LABELS __name__ leak", key);
    MUST("RULE CREATE r WHEN '%s' UNKNOWN 1m %s", condition, action);
    wait_ms(2000);
}

static void leap_to(int minutes)
{
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, minutes * MINUTE);
    MUST("SET other write");
    MUST("SET barn:other write");
    wait_ms(10000);
}

static void forget_events(void)
{
    MUST("XTRIM events MAXLEN 0");
    MUST("XTRIM sent MAXLEN 0");
}

// Leaves readings of `last` from 10 to 12 minutes ahead, and so many `minutes` of the other value before them.
static void strand_in_one_leap(int minutes, int last)
{
    leap_to(12);
    report(!last, minutes);
    report(last, 2);
    MUST("SET other write");
    forget_events();
    set_clock(SK_CLOCK_FROM_SERVER);
}

static void strand(int minutes, int last)
{
    leap_to(6);
    strand_in_one_leap(minutes, last);
}

static void restart_after(int minutes)
{
    wait_ms(minutes * MINUTE);
    cut_power(1000, -1000, SK_CLOCK_FROM_SERVER);
}

static bool has(const char *stream, const char *word)
{
    return strstr(say("XRANGE %s - +", stream), word);
}

static void expect_on_only_by_reading(int value)
{
    assert_false(has("sent", "ON"));
    assert_true(has("events", "absent"));
    assert_false(has("events", "resolved"));
    report(value, 3);
    assert_true(has("sent", "ON"));
}

static void a_new_leader_releases_no_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    strand(4, 1);
    restart_after(8);
    restart_after(4);
    wait_ms(MINUTE);
    expect_on_only_by_reading(0);
}

static void one_leap_releases_no_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    strand_in_one_leap(4, 1);
    wait_ms(8 * MINUTE);
    expect_on_only_by_reading(0);
}

static void a_step_back_among_readings_releases_no_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    strand(12, 1);
    restart_after(0);
    wait_ms(3 * MINUTE);
    expect_on_only_by_reading(0);
}

static void a_step_back_among_readings_starts_nothing(void **state)
{
    watch("max_over_time(leak[1m]) > 0", STARTER);
    strand(12, 0);
    wait_ms(3 * MINUTE);
    expect_on_only_by_reading(1);
}

static void a_live_sensor_keeps_its_alarm(void **state)
{
    watch("max(leak) > 0", ALARM);
    strand(4, 0);
    report(1, 1);
    assert_true(has("events", "firing"));
    forget_events();
    report(1, 7);
    restart_after(0);
    report(1, 6);
    assert_string_equal(say("XLEN events"), ":0\r\n");
}

static void stranded_readings_in_a_window_release_no_cut_out(void **state)
{
    watch("avg_over_time(leak[1m]) > 0.9", CUT_OUT);
    strand(4, 0);
    report(1, 2);
    assert_true(has("sent", "OFF"));
    forget_events();
    report(1, 12);
    assert_false(has("sent", "ON"));
    report(0, 3);
    assert_true(has("sent", "ON"));
}

static void report_often(int value, int every_s, int minutes)
{
    for (int i = 0; i < 60 * minutes / every_s; i++) {
        MUST("TS.ADD %s * %d", key, value);
        wait_ms(every_s * 1000 - 13); // so that no two fall into one millisecond
    }
}

static void close_stranded_readings_release_no_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    leap_to(6);
    leap_to(12);
    report_often(0, 2, 3);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(1, 2);
    assert_true(has("sent", "OFF"));
    forget_events();
    report_often(1, 10, 8);
    restart_after(0);
    report_often(1, 10, 5);
    assert_false(has("sent", "ON"));
    report(0, 3);
    assert_true(has("sent", "ON"));
}

// The sensor reports only changes, and the last stranded reading then becomes the newest.
static void the_last_stranded_reading_releases_no_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    MUST("TS.ALTER %s HOLD change", key);
    strand(4, 0);
    report(1, 8);
    assert_true(has("sent", "OFF"));
    forget_events();
    restart_after(0);
    restart_after(8);
    wait_ms(3 * MINUTE);
    assert_false(has("sent", "ON"));
    MUST("TS.ADD %s * 0", key);
    wait_ms(2 * MINUTE);
    assert_true(has("sent", "ON"));
}

// Only the mergeable space keeps the readings, and the last of them says that all is well.
static void trip_behind_one_leap(void)
{
    watch("max(leak) > 0", CUT_OUT);
    MUST("TS.ALTER %s HOLD change", key);
    strand_in_one_leap(4, 0);
    report(1, 2);
    assert_true(has("sent", "OFF"));
    forget_events();
}

static void expect_on_only_by_next_reading(void)
{
    wait_ms(3 * MINUTE);
    assert_false(has("sent", "ON"));
    MUST("TS.ADD %s * 0", key);
    wait_ms(2 * MINUTE);
    assert_true(has("sent", "ON"));
}

static void a_power_cut_as_the_date_comes_releases_no_cut_out(void **state)
{
    trip_behind_one_leap();
    cut_power(15 * MINUTE, -15 * MINUTE, SK_CLOCK_FROM_SERVER);
    expect_on_only_by_next_reading();
}

static void a_long_guess_as_the_date_comes_releases_no_cut_out(void **state)
{
    trip_behind_one_leap();
    cut_power(10 * MINUTE, 0, SK_CLOCK_FROM_CARD);
    wait_ms(15 * MINUTE);
    set_clock(SK_CLOCK_FROM_SERVER);
    restart_after(1);
    expect_on_only_by_next_reading();
}

static void a_guess_that_was_behind_holds_no_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    MUST("TS.ALTER %s HOLD change", key);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(1, 1);
    cut_power(10 * MINUTE, 0, SK_CLOCK_FROM_CARD);
    report(1, 1);
    forget_events();
    MUST("TS.ADD %s * 0", key);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(MINUTE);
    assert_true(has("sent", "ON"));
}

static void a_quiet_sensor_from_a_long_guess_holds_no_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(1, 1);
    cut_power(10 * MINUTE, 0, SK_CLOCK_FROM_CARD);
    report(1, 1);
    MUST("TS.ADD edge:quiet * 0 HOLD change LABELS __name__ leak room hall");
    report(1, 12);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(1, 1);
    restart_after(0);
    forget_events();
    report(0, 3);
    assert_true(has("sent", "ON"));
}

static long long minute_after(const char *text, const char *words)
{
    char written[32];
    sk_date date;
    int64_t ms = 0;
    assert_non_null(text = strstr(text, words));
    snprintf(written, sizeof written, "%.16s:00", text + strlen(words));
    assert_true(sk_date_read(sk_slice_text(written), &date) && sk_date_to_ms(&date, &ms));
    return ms;
}

static void the_alarms_period_deletes_them_all(void **state)
{
    watch("max_over_time(leak[1m]) > 0", STARTER);
    strand(0, 1);
    report(0, 2);
    sk_promises list;
    sk_promises_judge(site.w.node, 0, &list);
    for (size_t i = 0; i < list.rows.count; i++) {
        const sk_promise *one = sk_promises_at(&list, i);
        if (strcmp(one->name, "time") != 0) continue;
        const char *period = strstr(one->text, " between ");
        assert_non_null(period);
        MUST("TS.DEL %s %lld %lld", key, minute_after(period, " between "), minute_after(period, " and "));
    }
    sk_promises_deinit(&list);
    forget_events();
    report(0, 14);
    assert_false(has("sent", "ON"));
    report(1, 1);
    assert_true(has("sent", "ON"));
}

static void a_pulse_alarms_among_stranded_readings(void **state)
{
    watch("max(leak) > 0", ALARM);
    strand(4, 1);
    report(0, 8);
    forget_events();
    MUST("TS.ADD %s * 1", key);
    wait_ms(100);
    report(0, 1);
    assert_true(has("events", "firing") && has("events", "resolved"));
}

static void a_sensor_that_dies_after_the_step_stays_absent(void **state)
{
    watch("max(leak) > 0", ALARM);
    strand(2, 0);
    report(1, 1);
    forget_events();
    restart_after(5);
    wait_ms(7 * MINUTE);
    assert_true(has("events", "absent"));
    assert_false(has("events", "resolved"));
}

// The site is at a date that was once wrong, but has no readings from then.
static void reach_empty_date(void)
{
    leap_to(6);
    leap_to(600);
    set_clock(SK_CLOCK_FROM_SERVER);
    MUST("SET other write");
    MUST("SET barn:other write");
    wait_ms(12 * MINUTE);
    forget_events();
}

static void a_sensor_that_returns_at_a_restart_trips_its_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    reach_empty_date();
    MUST("TS.ADD %s * 1", key);
    restart_after(0);
    wait_ms(MINUTE);
    assert_true(has("sent", "OFF") && has("events", "resolved"));
}

static void a_distant_stranded_reading_holds_no_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    leap_to(6);
    leap_to(600);
    report(0, 1);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(1, 15);
    assert_true(has("sent", "OFF"));
    forget_events();
    MUST("TS.ADD %s * 0", key);
    wait_ms(MINUTE);
    assert_true(has("sent", "ON"));
}

static void a_forecast_releases_its_cut_out(void **state)
{
    watch("max(leak) > 0", CUT_OUT);
    reach_empty_date();
    report(0, 1);
    int64_t now_ms = site_ms();
    for (int i = 0; i < 25; i++) MUST("TS.ADD %s %lld %d", key, (long long)(now_ms + i * MINUTE), i < 4);
    wait_ms(2 * MINUTE);
    assert_true(has("sent", "OFF"));
    forget_events();
    wait_ms(4 * MINUTE);
    assert_true(has("sent", "ON"));
}

static void a_forecast_goes_on_after_a_gap(void **state)
{
    watch("max(leak) > 0", STARTER);
    reach_empty_date();
    int64_t now_ms = site_ms();
    for (int i = 0; i < 25; i++)
        if (i < 4 || i > 8) MUST("TS.ADD %s %lld %d", key, (long long)(now_ms + i * MINUTE), i == 14);
    restart_after(1);
    wait_ms(15 * MINUTE);
    assert_true(has("sent", "ON"));
}

int main(void)
{
#define TEST(name, key)                                          \
    {                                                            \
        #name " " key, name, open_with_key, site_close, (char[]) \
        {                                                        \
            key                                                  \
        }                                                        \
    }
#define IN_EACH_SPACE(name) TEST(name, "s"), TEST(name, "barn:s"), TEST(name, "edge:s")
    const struct CMUnitTest tests[] = {
        IN_EACH_SPACE(a_new_leader_releases_no_cut_out),
        TEST(one_leap_releases_no_cut_out, "edge:s"),
        IN_EACH_SPACE(a_step_back_among_readings_releases_no_cut_out),
        IN_EACH_SPACE(a_step_back_among_readings_starts_nothing),
        IN_EACH_SPACE(a_live_sensor_keeps_its_alarm),
        IN_EACH_SPACE(stranded_readings_in_a_window_release_no_cut_out),
        TEST(the_alarms_period_deletes_them_all, "s"),
        TEST(the_alarms_period_deletes_them_all, "barn:s"),
        IN_EACH_SPACE(close_stranded_readings_release_no_cut_out),
        IN_EACH_SPACE(the_last_stranded_reading_releases_no_cut_out),
        TEST(a_power_cut_as_the_date_comes_releases_no_cut_out, "edge:s"),
        TEST(a_long_guess_as_the_date_comes_releases_no_cut_out, "edge:s"),
        TEST(a_guess_that_was_behind_holds_no_cut_out, "edge:s"),
        TEST(a_quiet_sensor_from_a_long_guess_holds_no_cut_out, "edge:s"),
        IN_EACH_SPACE(a_pulse_alarms_among_stranded_readings),
        IN_EACH_SPACE(a_sensor_that_dies_after_the_step_stays_absent),
        IN_EACH_SPACE(a_sensor_that_returns_at_a_restart_trips_its_cut_out),
        IN_EACH_SPACE(a_distant_stranded_reading_holds_no_cut_out),
        IN_EACH_SPACE(a_forecast_releases_its_cut_out),
        IN_EACH_SPACE(a_forecast_goes_on_after_a_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
