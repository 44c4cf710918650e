// Writers that bring times from before a power cut, while the site guesses.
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_writers_old_date_replaces_nothing_in_silence, site_open, site_close),
        cmocka_unit_test_setup_teardown(totals_are_replaced_under_a_guess, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_guess_behind_another_notes_no_time_between, site_open, site_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
