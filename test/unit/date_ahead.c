// All clocks are a year ahead and come back, while readings are under way.
#include "redis/keyspace/site_time.h"
#include "site/rules/state/outdated.h"
#include "test/support/cut_node.h"

static int count_near(const char *key, int64_t time_ms)
{
    return (int)strtol(say("TS.RANGE %s %" PRId64 " %" PRId64, key, time_ms - 400, time_ms + 400) + 1, NULL, 10);
}

// Returns its true time.
static int64_t report(int value)
{
    int64_t now_ms = true_ms();
    MUST("TS.ADD s * %d LABELS kind temp", value);
    wait_ms(2000);
    return now_ms;
}

// As in a cluster most of whose clocks have never been ahead since their start, so that the site follows them at once.
static void forget_that_clock_was_ahead(void)
{
    site.w.node->members.wall.watch.peak_ms = 0;
}

// No guess is involved. Every second time, another write comes before the leader has looked.
static void a_clock_that_comes_back_shows_what_it_had_hidden(void **state)
{
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    wait_ms(3000);
    MUST("TS.CREATE s RETENTION %" PRId64, 7 * DAY);
    MUST("TS.CREATE barn:s RETENTION %" PRId64, 7 * DAY);
    for (int round = 0; round < 4; round++) {
        MUST("TS.ADD barn:s * 1");
        int64_t before_ms = report(1);
        site.error_ms = YEAR;
        wait_ms(10000);
        MUST("TS.ADD barn:s * 2");
        int64_t ahead_ms = report(2);
        assert_int_equal(count_near("s", before_ms) + count_near("barn:s", before_ms), 0);
        MUST("SET other write");
        site.error_ms = 0;
        if (round >= 2) forget_that_clock_was_ahead();
        if (round % 2) MUST("SET other write");
        wait_ms(3000);
        assert_false(guesses());
        assert_true(count_near("s", before_ms) == 1 && count_near("barn:s", before_ms) == 1);
        assert_true(count_near("s", ahead_ms) == 1 && count_near("barn:s", ahead_ms) == 1);
        uint64_t number = sk_outage_latest(site.w.node->broker.keyspace).number;
        wait_ms(MINUTE);
        assert_int_equal(sk_outage_latest(site.w.node->broker.keyspace).number, number);
    }
}

static void stamp(const char *key, int64_t time_ms, double value)
{
    ingest(key, (sk_batch_head){.timing.step_ms = 1}, time_ms, 1, 1, value, value);
}

// The barn follows the clock back with its next write, before it learns of the step. That write is a reading with a
// stamp of the wrong date in the first round, and one with the right date in the second.
static void a_reading_that_meets_a_step_back_counts_once(void **state)
{
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    wait_ms(3000);
    MUST("TS.CREATE barn:s LABELS kind temp");
    MUST("RULE CREATE barn:single SERIES FILTER kind=temp ABOVE 50 TO barn:events");
    MUST("RULE CREATE barn:mean SERIES FILTER kind=temp WINDOW 1000 AGGREGATION max ABOVE 50 TO barn:windows");
    for (int round = 0; round < 2; round++) {
        report(1);
        MUST("TS.ADD barn:s * 1");
        site.error_ms = YEAR;
        report(1);
        for (int i = 0; i < 10; i++) {
            MUST("TS.ADD barn:s * %d", i == 3 ? 77 : 1);
            wait_ms(1000);
        }
        site.error_ms = 0;
        forget_that_clock_was_ahead();
        stamp("barn:s", true_ms() + (round ? 0 : YEAR), 88);
        for (int i = 0; i < 5; i++) {
            wait_ms(1500);
            MUST("TS.ADD barn:s * 1");
        }
        assert_int_equal(count_near("barn:s", true_ms() - 7500 + YEAR), 0);
        assert_string_equal(say("XLEN barn:events"), round ? ":8\r\n" : ":4\r\n");
        assert_string_equal(say("XLEN barn:windows"), round ? ":8\r\n" : ":4\r\n");
    }
}

// Nodes pass on readings that they have stamped with a wrong date, before the site takes that date and after it is back.
static void a_move_brings_no_judged_reading_before_a_rule(void **state)
{
    MUST("RULE CREATE r SERIES FILTER kind=temp ABOVE 50 TO events");
    int64_t first_ms = report(1) + YEAR;
    stamp("s", true_ms() + YEAR, 77);
    wait_ms(1000);
    stamp("s", true_ms() + YEAR, 2);
    wait_ms(10000);
    assert_string_equal(say("XLEN events"), ":2\r\n");
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, YEAR);
    int64_t moved_ms = report(3);
    set_clock(SK_CLOCK_FROM_BATTERY);
    assert_int_equal(count_near("s", moved_ms), 1);
    report(4);
    stamp("s", first_ms, 5);
    wait_ms(10000);
    assert_string_equal(say("XLEN events"), ":2\r\n");
    report(88);
    report(6);
    assert_string_equal(say("XLEN events"), ":4\r\n");
}

// By its time the reading follows a hot one, whose alarm has ended under the wrong date.
static void a_right_stamp_alarms_while_the_space_is_still_ahead(void **state)
{
    MUST("RULE CREATE r SERIES FILTER kind=temp ABOVE 50 TO events");
    MUST("TS.ADD s * 77 LABELS kind temp");
    wait_ms(2000);
    set_wrong_clock(SK_CLOCK_FROM_SERVER, HOUR);
    MUST("TS.ADD s * 1 LABELS kind temp");
    wait_ms(2000);
    assert_string_equal(say("XLEN events"), ":2\r\n");
    const int values[] = {78, 79, 2};
    for (int i = 0; i < 3; i++)
        ingest("s", (sk_batch_head){.timing.step_ms = 1}, true_ms(), 1, 1, values[i], values[i]);
    wait_ms(1000);
    assert_string_equal(say("XLEN events"), ":4\r\n");
    set_clock(SK_CLOCK_FROM_SERVER);
    MUST("TS.ADD s * 3 LABELS kind temp");
    wait_ms(2000);
    assert_string_equal(say("XLEN events"), ":4\r\n");
}

// ---- Readings that still wait for their time when the date is corrected ----

static void watch_for_leaks(void)
{
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    wait_ms(3000);
    MUST("TS.ADD s * 0 LABELS kind leak");
    MUST("TS.ADD barn:s * 0 LABELS kind leak");
    MUST("RULE CREATE r SERIES FILTER kind=leak ABOVE 0 TO events");
    MUST("RULE CREATE barn:r SERIES FILTER kind=leak ABOVE 0 TO barn:events");
    wait_ms(2000);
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

static void stamp_both(int64_t lead_ms, double value)
{
    stamp("s", true_ms() + site.error_ms + lead_ms, value);
    stamp("barn:s", true_ms() + site.error_ms + lead_ms, value);
}

#define assert_events(count)                                             \
    do {                                                                 \
        wait_ms(10000);                                                  \
        assert_string_equal(say("XLEN events"), ":" #count "\r\n");      \
        assert_string_equal(say("XLEN barn:events"), ":" #count "\r\n"); \
    } while (0)

static void expect_one_leak(void)
{
    assert_events(1);
    assert_true(llabs(site_ms() - true_ms()) < 1000);
    stamp_both(0, 0);
    assert_events(2);
    wait_ms(3 * HOUR);
    assert_events(2);
}

static void a_waiting_reading_alarms_at_a_step_back(void **state)
{
    watch_for_leaks();
    go_ahead_for_good();
    stamp_both(3000, 1);
    set_clock(SK_CLOCK_FROM_SERVER);
    expect_one_leak();
}

static void a_waiting_reading_alarms_after_a_power_cut(void **state)
{
    watch_for_leaks();
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, YEAR);
    stamp_both(4500, 1);
    cut_power(MINUTE, YEAR - MINUTE, SK_CLOCK_FROM_SERVER);
    expect_one_leak();
}

static void a_waiting_reading_that_moves_alarms_once(void **state)
{
    watch_for_leaks();
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, 2 * HOUR);
    stamp_both(3000, 1);
    set_clock(SK_CLOCK_FROM_SERVER);
    expect_one_leak();
}

static void a_reading_under_way_alarms_after_a_step_back(void **state)
{
    watch_for_leaks();
    go_ahead_for_good();
    set_clock(SK_CLOCK_FROM_SERVER);
    stamp_both(2 * HOUR - 2500, 1);
    expect_one_leak();
}

static void a_waiting_reading_ends_no_later_alarm(void **state)
{
    watch_for_leaks();
    go_ahead_for_good();
    stamp_both(3000, 0);
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_events(0);
    stamp_both(0, 1);
    wait_ms(3 * HOUR);
    assert_events(1);
}

static void a_new_rule_does_not_replay_a_wrong_date(void **state)
{
    watch_for_leaks();
    go_ahead_for_good();
    stamp_both(0, 1);
    assert_events(1);
    stamp_both(0, 0);
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_events(2);
    MUST("RULE CREATE new SERIES FILTER kind=leak ABOVE 0 TO events");
    assert_events(2);
    stamp_both(0, 0);
    assert_events(2);
}

static void a_forecast_keeps_its_time_at_a_step_back(void **state)
{
    watch_for_leaks();
    go_ahead_for_good();
    MUST("TS.ADD s %" PRId64 " 1", true_ms() + 3 * HOUR);
    MUST("TS.ADD barn:s %" PRId64 " 1", true_ms() + 3 * HOUR);
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_events(0);
    wait_ms(3 * HOUR);
    assert_events(1);
}

static void a_reading_under_way_ends_no_newer_alarm(void **state)
{
    watch_for_leaks();
    go_ahead_for_good();
    set_clock(SK_CLOCK_FROM_SERVER);
    stamp_both(0, 1);
    assert_events(1);
    stamp_both(2 * HOUR - 13000, 0);
    assert_events(1);
}

// ---- Rules that switch ----

#define CUT_OUT "SEVERITY critical TO events DESIRE heater '{\"switch\":\"off\"}' '{\"switch\":\"on\"}'"
#define STARTER "SEVERITY warning TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'"

static void switch_by(const char *condition, const char *action, const char *hold)
{
    add_cut_out();
    MUST("RULE DROP hot");
    source = SK_CLOCK_FROM_BATTERY;
    MUST("TS.ADD s * 0 HOLD %s LABELS __name__ leak", hold);
    MUST("RULE CREATE r WHEN '%s' %s", condition, action);
    wait_ms(2000);
}

static bool has_sent(const char *word)
{
    return strstr(say("XRANGE sent - +"), word);
}

static void expect_release_only_by_reading(void)
{
    assert_true(has_sent("OFF"));
    assert_false(has_sent("ON"));
    for (int i = 0; i < 3; i++) {
        stamp("s", true_ms(), 0);
        wait_ms(MINUTE);
    }
    assert_true(has_sent("ON"));
}

static void trip_before_a_reading_under_way(const char *condition)
{
    switch_by(condition, CUT_OUT, "10m");
    go_ahead_for_good();
    set_clock(SK_CLOCK_FROM_SERVER);
    stamp("s", true_ms() + 2000, 1);
    stamp("s", true_ms() + 2 * HOUR - 2500, 0);
    wait_ms(MINUTE);
    expect_release_only_by_reading();
}

static void a_reading_under_way_does_not_undo_a_waiting_trip(void **state)
{
    trip_before_a_reading_under_way("leak > 0");
}

static void a_reading_under_way_hides_no_newer_one_from_a_query(void **state)
{
    trip_before_a_reading_under_way("max(leak) > 0");
}

static void a_waiting_reading_starts_nothing_after_a_power_cut(void **state)
{
    switch_by("leak > 0", STARTER, "10m");
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, YEAR);
    stamp("s", true_ms() + YEAR + 4000, 1);
    cut_power(5 * HOUR, YEAR - 5 * HOUR, SK_CLOCK_FROM_SERVER);
    wait_ms(MINUTE);
    assert_false(has_sent("ON"));
    stamp("s", true_ms(), 1);
    wait_ms(MINUTE);
    assert_true(has_sent("ON"));
}

static void a_waiting_reading_trips_after_a_power_cut(void **state)
{
    switch_by("leak > 0", CUT_OUT, "10m");
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, YEAR);
    stamp("s", true_ms() + YEAR + 4000, 1);
    cut_power(5 * HOUR, YEAR - 5 * HOUR, SK_CLOCK_FROM_SERVER);
    wait_ms(MINUTE);
    expect_release_only_by_reading();
}

static void trip_and_step_back(const char *condition)
{
    switch_by(condition, CUT_OUT, "change");
    MUST("TS.ADD t * 0 HOLD change LABELS __name__ leak room cellar");
    go_ahead_for_good();
    stamp("s", true_ms() + 2 * HOUR, 1);
    wait_ms(20000);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(10 * MINUTE);
    assert_false(has_sent("ON"));
    assert_non_null(strstr(say("ALARM LIST"), "while the site's date was ahead"));
}

static void a_step_back_releases_no_cut_out_on_a_query(void **state)
{
    trip_and_step_back("max(leak) > 0");
    cut_power(MINUTE, -MINUTE, SK_CLOCK_FROM_SERVER);
    wait_ms(3 * HOUR);
    expect_release_only_by_reading();
}

static void a_step_back_releases_no_cut_out_on_a_look_back(void **state)
{
    trip_and_step_back("max_over_time(leak[1m]) > 0");
    expect_release_only_by_reading();
}

static void a_forecast_that_ends_at_the_wrong_date_stays_known(void **state)
{
    switch_by("max(leak) > 0", STARTER, "change");
    go_ahead_for_good();
    int64_t now_ms = true_ms();
    set_clock(SK_CLOCK_FROM_SERVER);
    for (int i = 1; i <= 4; i++) MUST("TS.ADD s %" PRId64 " %d", now_ms + i * HOUR / 2, i == 2);
    wait_ms(50 * MINUTE);
    assert_string_equal(say("XLEN events"), ":0\r\n");
    wait_ms(HOUR);
    assert_true(has_sent("ON") && has_sent("OFF"));
    assert_string_equal(say("XLEN events"), ":2\r\n");
}

// ---- The true time nears the once wrong date ----

// The wrong date then lies from half an hour to two hours ahead.
static void be_wrong_once(void)
{
    go_ahead_for_good();
    wait_ms(30 * MINUTE);
    MUST("SET other write");
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(5 * MINUTE);
}

static void a_fast_clock_starts_a_heater_at_the_wrong_date(void **state)
{
    switch_by("max(leak) > 0", STARTER, "10m");
    MUST("DEL s");
    MUST("TS.CREATE s LABELS __name__ leak");
    be_wrong_once();
    wait_ms(40 * MINUTE);
    for (int i = 0; i < 10; i++) {
        MUST("TS.ADD s %" PRId64 " %d", true_ms() + 90000, i >= 5);
        wait_ms(MINUTE);
        if (i == 1) cut_power(1000, -1000, SK_CLOCK_FROM_SERVER);
    }
    assert_true(has_sent("ON"));
}

static void a_new_forecast_counts_at_the_wrong_date(void **state)
{
    switch_by("max(leak) > 0", STARTER, "10m");
    be_wrong_once();
    for (int i = 0; i < 10; i++) MUST("TS.ADD s %" PRId64 " %d", true_ms() + (40 + 5 * i) * MINUTE, i == 2);
    wait_ms(49 * MINUTE);
    assert_false(has_sent("ON"));
    wait_ms(3 * MINUTE);
    assert_true(has_sent("ON"));
}

static void a_forecast_at_the_wrong_date_outlasts_a_brief_cut(void **state)
{
    switch_by("max(leak) > 0", STARTER, "1h");
    be_wrong_once();
    for (int i = 0; i < 4; i++) MUST("TS.ADD s %" PRId64 " 1", true_ms() + 30 * i * MINUTE);
    wait_ms(MINUTE);
    cut_power(10 * MINUTE, -10 * MINUTE, SK_CLOCK_FROM_SERVER);
    wait_ms(MINUTE);
    sk_rule rule;
    assert_true(sk_rule_at(site.w.node->broker.keyspace, 0, &rule));
    assert_false(sk_rule_is_outdated(site.w.node->broker.keyspace, &rule));
}

static void a_fast_clock_replaces_a_stranded_reading(void **state)
{
    trip_and_step_back("max(leak) > 0");
    for (int value = 1; value >= 0; value--) {
        assert_false(has_sent("ON"));
        MUST("TS.ADD s %" PRId64 " %d", true_ms() + 20000, value);
        wait_ms(6 * MINUTE);
    }
    assert_true(has_sent("ON"));
}

// ---- Windows that are open at a step back ----

static void report_zeros(int count)
{
    for (int i = 0; i < count; i++) {
        stamp("s", true_ms() + site.error_ms, 0);
        wait_ms(10000);
    }
}

static void step_back_within_window(const char *condition, const char *action, int64_t early_ms)
{
    switch_by("leak > 9", action, "10m");
    MUST("RULE DROP r");
    go_ahead_for_good();
    report_zeros(12);
    MUST("RULE CREATE r SERIES FILTER __name__=leak WINDOW 60000 AGGREGATION %s %s", condition, action);
    report_zeros(12);
    while ((true_ms() + site.error_ms) % MINUTE >= 10000) report_zeros(1);
    if (early_ms) wait_ms(MINUTE); // so that no other reading is near its window
    stamp("s", true_ms() + site.error_ms + early_ms, 1);
    set_clock(SK_CLOCK_FROM_SERVER);
    report_zeros(1);
}

static void an_open_window_trips_a_cut_out(void **state)
{
    step_back_within_window("max ABOVE 0", CUT_OUT, 0);
    expect_release_only_by_reading();
}

static void an_open_window_trips_by_a_reading_that_came_early(void **state)
{
    step_back_within_window("max ABOVE 0", CUT_OUT, 300);
    expect_release_only_by_reading();
}

static void an_open_window_alarms_but_starts_nothing(void **state)
{
    step_back_within_window("max ABOVE 0", STARTER, 0);
    report_zeros(18);
    assert_string_equal(say("XLEN events"), ":2\r\n");
    assert_false(has_sent("ON"));
}

static void an_open_window_is_not_too_empty(void **state)
{
    step_back_within_window("count BELOW 3", CUT_OUT, 0);
    assert_false(has_sent("OFF"));
}

// ---- Reports of switches that a step back leaves ahead ----

static void plug_says(const char *word)
{
    MUST("MQTT PUBLISH stat/heater %s QOS 1", word);
    wait_ms(6000);
}

static void report_and_step_back(const char *before, const char *ahead)
{
    plug_says(before);
    go_ahead_for_good();
    plug_says(ahead);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(10000);
}

static void expect_repeats_until_off(void)
{
    wait_ms(15000);
    plug_says("on");
    assert_null(strstr(say("DEVICE ORDERS heater"), "confirmed"));
    assert_true(strtol(say("XLEN sent") + 1, NULL, 10) > 1);
    plug_says("off");
    assert_non_null(strstr(say("DEVICE ORDERS heater"), "confirmed"));
}

static void a_cut_out_is_repeated_to_a_plug_that_was_started_ahead(void **state)
{
    switch_by("leak > 0", CUT_OUT, "change");
    report_and_step_back("off", "on");
    stamp("s", true_ms(), 1);
    expect_repeats_until_off();
    MUST("XTRIM sent MAXLEN 0");
    wait_ms(3 * HOUR);
    assert_null(strstr(say("ALARM LIST"), "against"));
    assert_false(has_sent("OFF"));
}

static void a_toggle_that_was_stopped_ahead_is_not_started(void **state)
{
    switch_by("leak > 0", CUT_OUT, "change");
    MUST("DEVICE ENTITY heater switch TYPE state TOPIC stat/heater COMMAND cmnd/heater SEND on FLIP SEND off FLIP");
    report_and_step_back("on", "off");
    stamp("s", true_ms(), 1);
    wait_ms(MINUTE);
    assert_false(has_sent("FLIP"));
}

static void a_new_report_wins_on_a_site_without_rules(void **state)
{
    add_cut_out();
    MUST("RULE DROP hot");
    report_and_step_back("off", "on");
    MUST("DEVICE DESIRE heater '{\"switch\":\"off\"}'");
    expect_repeats_until_off();
}

static void a_report_of_the_wrong_date_confirms_nothing_in_its_time(void **state)
{
    switch_by("leak > 0", CUT_OUT, "change");
    report_and_step_back("on", "off");
    plug_says("on");
    wait_ms(3 * HOUR);
    stamp("s", true_ms(), 1);
    expect_repeats_until_off();
}

static void expect_cut_out_to_wait(void)
{
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(10000);
    stamp("s", true_ms(), 1);
    wait_ms(10000);
    assert_null(strstr(say("DEVICE ORDERS heater"), "confirmed"));
    expect_repeats_until_off();
}

static void a_report_just_before_the_step_is_recorded_wins(void **state)
{
    switch_by("leak > 0", CUT_OUT, "change");
    go_ahead_for_good();
    plug_says("off");
    site.error_ms = 0;
    forget_that_clock_was_ahead();
    MUST("MQTT PUBLISH stat/heater on QOS 1");
    expect_cut_out_to_wait();
}

static void a_right_report_wins_while_the_space_is_still_ahead(void **state)
{
    switch_by("leak > 0", CUT_OUT, "change");
    go_ahead_for_good();
    plug_says("off");
    stamp("switch{device=heater}", true_ms(), 1);
    expect_cut_out_to_wait();
}

// ---- Meters ----

static void read_meter(int count, int value, int step)
{
    for (int i = 0; i < count; i++) {
        MUST("TS.ADD s * %d", value + i * step);
        wait_ms(2 * MINUTE);
    }
}

static void a_meter_fails_to_zero_behind_a_wrong_date(void **state)
{
    switch_by("leak > 0", CUT_OUT, "change");
    MUST("RULE DROP r");
    MUST("DEL s");
    MUST("TS.CREATE s TYPE counter LABELS __name__ water");
    MUST("RULE CREATE burst WHEN 'increase(water[10m]) > 500' EVERY 1m TO events");
    read_meter(5, 1000, 1);
    for (int days = 1; days <= 2; days++) {
        set_wrong_clock(SK_CLOCK_FROM_BATTERY, days * DAY);
        read_meter(1, 1005, 0);
    }
    set_clock(SK_CLOCK_FROM_SERVER);
    read_meter(10, 1010, 1);
    read_meter(50, 0, 0);
    assert_null(strstr(say("ALARM LIST"), "sees no use"));
    read_meter(25, 0, 0);
    assert_non_null(strstr(say("ALARM LIST"), "sees no use"));
    read_meter(5, 1020, 1);
    assert_non_null(strstr(say("XREVRANGE events + - COUNT 1"), "resolved"));
}

// ---- Lost devices ----

static void probe_says(const char *availability)
{
    MUST("MQTT PUBLISH there %s QOS 1", availability);
    if (!strcmp(availability, "online")) MUST("MQTT PUBLISH probe OFF QOS 1");
    wait_ms(10 * MINUTE);
}

static void lose_probe_ahead(bool moves_readings)
{
    switch_by("leak > 0", CUT_OUT, "change");
    MUST("RULE DROP r");
    MUST("DEVICE ADOPT HOMEASSISTANT");
    MUST("MQTT PUBLISH homeassistant/binary_sensor/probe/wet/config "
         "'{\"dev\":{\"ids\":\"probe\"},\"stat_t\":\"probe\",\"avty_t\":\"there\"}' RETAIN");
    probe_says("online");
    MUST("RULE CREATE r WHEN '{device=\"probe\"} > 0' TO events");
    MUST("RULE CREATE q WHEN 'max({device=\"probe\"}) > 0' TO events");
    if (moves_readings) set_wrong_clock(SK_CLOCK_FROM_BATTERY, DAY);
    else go_ahead_for_good();
    probe_says("offline");
    assert_string_equal(say("XLEN events"), ":2\r\n");
}

static void a_loss_alarms_behind_a_wrong_date(void **state)
{
    lose_probe_ahead(false);
    probe_says("online");
    set_clock(SK_CLOCK_FROM_SERVER);
    probe_says("online");
    MUST("DEL events");
    probe_says("offline");
    assert_string_equal(say("XLEN events"), ":2\r\n");
    probe_says("online");
    assert_string_equal(say("XLEN events"), ":4\r\n");
}

static void a_step_back_ends_no_loss(void **state)
{
    lose_probe_ahead(false);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(10 * MINUTE);
    assert_string_equal(say("XLEN events"), ":2\r\n");
    probe_says("online");
    assert_string_equal(say("XLEN events"), ":4\r\n");
}

static void a_device_that_was_lost_ahead_still_alarms(void **state)
{
    lose_probe_ahead(false);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(MINUTE);
    MUST("DEL events");
    MUST("MQTT PUBLISH probe ON QOS 1");
    wait_ms(MINUTE);
    assert_non_null(strstr(say("XRANGE events - +"), "wet is on"));
    assert_non_null(strstr(say("XRANGE events - +"), "1: max("));
}

static void a_move_of_readings_ends_no_loss(void **state)
{
    lose_probe_ahead(true);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(10 * MINUTE);
    assert_string_equal(say("XLEN events"), ":2\r\n");
    MUST("MQTT PUBLISH probe ON QOS 1");
    wait_ms(MINUTE);
    assert_non_null(strstr(say("XRANGE events - +"), "1: max("));
}

static void expect_no_end(void)
{
    wait_ms(10 * MINUTE);
    assert_null(strstr(say("XRANGE events - +"), "resolved"));
    assert_string_equal(say("XLEN events"), ":2\r\n");
}

static void a_loss_outlasts_a_step_back_and_a_cut(void **state)
{
    lose_probe_ahead(true);
    set_clock(SK_CLOCK_FROM_SERVER);
    site_cut_power(2 * MINUTE * SK_MS);
    expect_no_end();
}

static void a_reading_that_stays_ahead_ends_no_loss(void **state)
{
    lose_probe_ahead(false);
    probe_says("online");
    MUST("DEL events");
    probe_says("offline");
    set_clock(SK_CLOCK_FROM_SERVER);
    expect_no_end();
    site_cut_power(2 * MINUTE * SK_MS);
    expect_no_end();
    wait_ms(2 * HOUR);
    expect_no_end();
    site_cut_power(2 * MINUTE * SK_MS);
    expect_no_end();
}

static void expect_absence_behind_wrong_date(const char *labels, const char *word)
{
    switch_by("leak > 0", CUT_OUT, "change");
    MUST("RULE DROP r");
    MUST("DEVICE ADOPT HOMIE");
    MUST("MQTT PUBLISH homie/hub/$homie 4.0 RETAIN");
    MUST("MQTT PUBLISH homie/hub/$state ready RETAIN");
    wait_ms(MINUTE);
    MUST("DEVICE ADD probe VIA hub");
    MUST("TS.ADD wet * 0 HOLD change LABELS __name__ wet %s", labels);
    MUST("RULE CREATE r WHEN 'wet > 0' TO events");
    wait_ms(MINUTE);
    go_ahead_for_good();
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, DAY);
    MUST("MQTT PUBLISH homie/hub/$state %s RETAIN", word);
    wait_ms(90 * MINUTE);
    assert_non_null(strstr(say("ALARM LIST"), "firing"));
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(70 * MINUTE);
    assert_non_null(strstr(say("ALARM LIST"), "firing"));
}

static void a_gateway_stays_lost_behind_a_wrong_date(void **state)
{
    expect_absence_behind_wrong_date("device probe", "lost");
    assert_string_equal(say("XLEN events"), ":1\r\n");
}

static void a_goodbye_counts_behind_a_wrong_date(void **state)
{
    expect_absence_behind_wrong_date("device hub", "disconnected");
}

// ---- Buttons ----

static void press(void)
{
    MUST("MQTT PUBLISH k/action single");
    wait_ms(MINUTE);
}

static void a_press_renews_an_alarm_behind_a_wrong_date(void **state)
{
    switch_by("leak > 0", CUT_OUT, "change");
    MUST("RULE DROP r");
    MUST("DEVICE ADOPT HOMEASSISTANT");
    MUST("MQTT PUBLISH homeassistant/device_automation/k/action_single/config '{\"dev\":{\"ids\":\"k\"},"
         "\"type\":\"action\",\"subtype\":\"single\",\"payload\":\"single\",\"topic\":\"k/action\"}' RETAIN");
    wait_ms(2000);
    press();
    MUST("RULE CREATE help WHEN 'max_over_time(button[10m]) > 0' TO events DESIRE heater "
         "'{\"switch\":\"on\"}' '{\"switch\":\"off\"}' UNTILACK");
    go_ahead_for_good();
    press();
    set_clock(SK_CLOCK_FROM_SERVER);
    press();
    for (int i = 0; i < 2; i++) {
        MUST("ALARM ACK help 1");
        wait_ms(MINUTE);
        assert_null(strstr(say("XREVRANGE events + - COUNT 1"), "firing"));
        press();
        assert_non_null(strstr(say("XREVRANGE events + - COUNT 1"), "firing"));
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(a_clock_that_comes_back_shows_what_it_had_hidden),
        TEST(a_reading_that_meets_a_step_back_counts_once),
        TEST(a_move_brings_no_judged_reading_before_a_rule),
        TEST(a_right_stamp_alarms_while_the_space_is_still_ahead),
        TEST(a_waiting_reading_alarms_at_a_step_back),
        TEST(a_waiting_reading_alarms_after_a_power_cut),
        TEST(a_waiting_reading_that_moves_alarms_once),
        TEST(a_reading_under_way_alarms_after_a_step_back),
        TEST(a_waiting_reading_ends_no_later_alarm),
        TEST(a_new_rule_does_not_replay_a_wrong_date),
        TEST(a_forecast_keeps_its_time_at_a_step_back),
        TEST(a_reading_under_way_ends_no_newer_alarm),
        TEST(a_reading_under_way_does_not_undo_a_waiting_trip),
        TEST(a_reading_under_way_hides_no_newer_one_from_a_query),
        TEST(a_waiting_reading_starts_nothing_after_a_power_cut),
        TEST(a_waiting_reading_trips_after_a_power_cut),
        TEST(a_step_back_releases_no_cut_out_on_a_query),
        TEST(a_step_back_releases_no_cut_out_on_a_look_back),
        TEST(a_forecast_that_ends_at_the_wrong_date_stays_known),
        TEST(a_fast_clock_starts_a_heater_at_the_wrong_date),
        TEST(a_new_forecast_counts_at_the_wrong_date),
        TEST(a_forecast_at_the_wrong_date_outlasts_a_brief_cut),
        TEST(a_fast_clock_replaces_a_stranded_reading),
        TEST(an_open_window_trips_a_cut_out),
        TEST(an_open_window_trips_by_a_reading_that_came_early),
        TEST(an_open_window_alarms_but_starts_nothing),
        TEST(an_open_window_is_not_too_empty),
        TEST(a_cut_out_is_repeated_to_a_plug_that_was_started_ahead),
        TEST(a_toggle_that_was_stopped_ahead_is_not_started),
        TEST(a_new_report_wins_on_a_site_without_rules),
        TEST(a_report_of_the_wrong_date_confirms_nothing_in_its_time),
        TEST(a_report_just_before_the_step_is_recorded_wins),
        TEST(a_right_report_wins_while_the_space_is_still_ahead),
        TEST(a_meter_fails_to_zero_behind_a_wrong_date),
        TEST(a_loss_alarms_behind_a_wrong_date),
        TEST(a_step_back_ends_no_loss),
        TEST(a_device_that_was_lost_ahead_still_alarms),
        TEST(a_move_of_readings_ends_no_loss),
        TEST(a_loss_outlasts_a_step_back_and_a_cut),
        TEST(a_reading_that_stays_ahead_ends_no_loss),
        TEST(a_gateway_stays_lost_behind_a_wrong_date),
        TEST(a_goodbye_counts_behind_a_wrong_date),
        TEST(a_press_renews_an_alarm_behind_a_wrong_date),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
