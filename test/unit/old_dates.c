// Writers that bring times from before a power cut, during a guess and soon after it.
#include "redis/keyspace/site_time.h"
#include "test/support/cut_node.h"

static long count_near(int64_t time_ms)
{
    return strtol(say("TS.RANGE pi_v{topic=pi} %" PRId64 " %" PRId64, time_ms - 400, time_ms + 400) + 1, NULL, 10);
}

static bool has_note(int64_t time_ms)
{
    sk_time_period guess;
    const sk_tree *record = sk_time_record(site.w.node->broker.keyspace);
    return sk_time_period_after(record, SK_PERIOD_GUESSED, (uint64_t)time_ms, &guess) &&
           guess.from_ms <= (uint64_t)time_ms;
}

static void bring(int64_t time_ms, int value)
{
    MUST("MQTT PUBLISH pi '{\"t\":%" PRId64 ",\"v\":%d}'", time_ms, value);
    wait_ms(2000);
}

static void a_writers_old_date_replaces_nothing_in_silence(void **state)
{
    MUST("MQTT LINK pi SERIES pi FIELD v TIME t");
    int64_t peak_ms = true_ms();
    bring(peak_ms, -3);
    wait_ms(10 * MINUTE);
    bring(true_ms(), -18);
    cut_power(8 * HOUR, 10 * MINUTE, SK_CLOCK_FROM_CARD);
    bring(peak_ms, -3);
    assert_false(has_note(peak_ms));
    for (int i = 0; i < 2; i++) bring(peak_ms, -19);
    set_clock(SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER);
    assert_int_equal(count_near(peak_ms), 1);
    assert_true(has_note(peak_ms) && !has_note(peak_ms + 5 * MINUTE));
}

static void totals_are_replaced_under_a_guess(void **state)
{
    MUST("MQTT LINK pi SERIES pi FIELD v TIME t");
    int64_t hour_ms = true_ms() - 10 * MINUTE;
    for (int i = 1; i >= 0; i--) bring(hour_ms - i * HOUR, 10);
    cut_power(MINUTE, 10 * MINUTE, SK_CLOCK_FROM_CARD);
    for (int i = 1; i >= 0; i--) bring(hour_ms - i * HOUR, 11);
    set_clock(SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER);
    bring(hour_ms, 500);
    assert_int_equal(count_near(hour_ms - HOUR), 1);
    assert_int_equal(count_near(hour_ms), 1);
}

static bool holds(int64_t time_ms, int value)
{
    return say("TS.RANGE pi_v{topic=pi} %" PRId64 " %" PRId64 " FILTER_BY_VALUE %d %d", time_ms, time_ms, value,
               value)[1] == '1';
}

static bool is_told(const char *text)
{
    return strstr(say("NODE REPORT"), text);
}

// Stores -3 three times, ten seconds apart, and cuts the power. Returns the first time.
static int64_t cut_after_peak(int64_t age_ms)
{
    MUST("MQTT LINK pi SERIES pi FIELD v TIME t");
    int64_t peak_ms = true_ms() - age_ms;
    for (int i = 0; i < 3; i++) bring(peak_ms + i * 10000, -3);
    cut_power(30 * HOUR, 10 * MINUTE, SK_CLOCK_FROM_CARD);
    return peak_ms;
}

static void overwritten_values_come_back(void **state)
{
    int64_t peak_ms = cut_after_peak(10 * MINUTE);
    for (int i = 0; i < 2; i++) bring(peak_ms, -18 - i);
    set_clock(SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER);
    for (int i = 1; i < 4; i++) bring(peak_ms + i * 10000, -19); // from the writer's buffer
    for (int i = 0; i < 4; i++) assert_true(holds(peak_ms + i * 10000, -19));
    assert_non_null(strstr(say("TRASH LIST"), "samples\r\n:3\r\n"));
    assert_true(is_told("skein undo 1 "));
    MUST("TS.UNDO 1");
    for (int i = 0; i < 4; i++) assert_true(holds(peak_ms + i * 10000, i < 3 ? -3 : -19));
    assert_false(is_told("skein undo"));
}

static void each_cut_is_undone_in_its_turn(void **state)
{
    int64_t peak_ms = cut_after_peak(3 * DAY); // its board has never had a time server
    bring(peak_ms, -18);
    cut_power(HOUR, 0, SK_CLOCK_FROM_CARD);
    bring(peak_ms, -19);
    assert_non_null(strstr(say("TS.UNDO 1"), "changed again"));
    assert_true(is_told("skein undo 2 "));
    MUST("TS.UNDO 2");
    assert_true(is_told("skein undo 1 "));
    MUST("TS.UNDO 1");
    assert_true(holds(peak_ms, -3));
}

static void a_later_correction_yields_only_to_force(void **state)
{
    int64_t peak_ms = cut_after_peak(10 * MINUTE);
    bring(peak_ms, -18);
    set_clock(SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER);
    wait_ms(3 * HOUR);
    for (int i = 0; i < 2; i++) bring(peak_ms + i * 10000, -4);
    MUST("TS.UNDO 1");
    assert_true(holds(peak_ms, -4));
    MUST("TS.UNDO 1 FORCE");
    assert_true(holds(peak_ms, -3) && holds(peak_ms + 10000, -4));
}

static void the_alarm_ends_with_the_trash(void **state)
{
    int64_t peak_ms = cut_after_peak(10 * MINUTE);
    bring(peak_ms, -18);
    wait_ms(23 * HOUR);
    assert_true(is_told("skein undo"));
    wait_ms(2 * HOUR);
    assert_false(is_told("skein undo"));
    assert_true(holds(peak_ms, -18) && has_note(peak_ms));
}

static void a_running_total_raises_no_alarm(void **state)
{
    MUST("MQTT LINK pi SERIES pi FIELD v TIME t");
    int64_t hour_ms = true_ms() - 10 * MINUTE;
    for (int i = 1; i >= 0; i--) bring(hour_ms - i * HOUR, 10);
    cut_power(MINUTE, 10 * MINUTE, SK_CLOCK_FROM_CARD);
    bring(hour_ms, 11);
    assert_false(is_told("skein undo"));
}

// As in a gateway's space that has guessed a year ahead, and then joins the site's guess.
static void a_guess_behind_another_notes_no_time_between(void **state)
{
    sk_keyspace *keyspace = (sk_keyspace *)site.w.node->broker.keyspace;
    const uint64_t now_ms = (uint64_t)true_ms(), ahead_ms = now_ms + 365 * DAY;
    sk_outage_apply(keyspace, (sk_outage){SK_OUTAGE_GUESSED, {now_ms - MINUTE, ahead_ms}, .now_ms = ahead_ms});
    sk_outage second = {SK_OUTAGE_GUESSED, {ahead_ms + MINUTE, now_ms}, .now_ms = now_ms};
    sk_outage_apply(keyspace, second);
    second.kind = SK_OUTAGE_CONFIRMED;
    sk_outage_apply(keyspace, second);
    assert_true(has_note((int64_t)ahead_ms));
    assert_false(has_note(true_ms() + DAY));
}

// After a cut that seemed short, a time server steps the clock forward and back. A reading takes the step into the log.
static bool follows_back(int64_t step_ms, bool was_served)
{
    MUST("TS.ADD s * 1");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_BATTERY);
    int64_t first_ms = site.error_ms;
    if (was_served) set_wrong_clock(SK_CLOCK_FROM_SERVER, first_ms);
    wait_ms(5 * MINUTE);
    MUST("TS.ADD s * 2");
    site.error_ms += step_ms;
    source = SK_CLOCK_FROM_SERVER;
    MUST("TS.ADD s * 3");
    wait_ms(3 * MINUTE);
    set_wrong_clock(source, first_ms);
    wait_ms(10000);
    return site_ms() < true_ms() + first_ms + MINUTE;
}

static void a_refuted_date_is_not_taken_again(void **state)
{
    assert_false(follows_back(8 * HOUR, false));
}

static void a_slip_from_a_served_date_is_undone(void **state)
{
    assert_true(follows_back(8 * HOUR, true));
}

static void a_slip_of_a_year_is_undone(void **state)
{
    assert_true(follows_back(365 * DAY, false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_writers_old_date_replaces_nothing_in_silence, site_open, site_close),
        cmocka_unit_test_setup_teardown(totals_are_replaced_under_a_guess, site_open, site_close),
        cmocka_unit_test_setup_teardown(overwritten_values_come_back, site_open, site_close),
        cmocka_unit_test_setup_teardown(each_cut_is_undone_in_its_turn, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_later_correction_yields_only_to_force, site_open, site_close),
        cmocka_unit_test_setup_teardown(the_alarm_ends_with_the_trash, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_running_total_raises_no_alarm, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_guess_behind_another_notes_no_time_between, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_refuted_date_is_not_taken_again, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_slip_from_a_served_date_is_undone, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_slip_of_a_year_is_undone, site_open, site_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
