// The record of outages and of guessed times.
#include "redis/keyspace/site_time.h"
#include "test/support/twin_spaces.h"

enum { MINUTE = 60 * 1000, HOUR = 60 * MINUTE, BACK_CLOCK = 5000 };
static const uint64_t cut_ms = 1800000000000;

static sk_keyspace *guess_for(uint64_t length_ms, int64_t step_ms)
{
    sk_keyspace *keyspace = keyspace_of(sk_keyspace_open(&(sk_keyspace_limits){0}));
    sk_outage outage = {SK_OUTAGE_GUESSED, {cut_ms, cut_ms + MINUTE}, BACK_CLOCK, .now_ms = cut_ms + MINUTE};
    sk_outage_apply(keyspace, outage);
    assert_false(sk_site_time_is_sure(keyspace));
    keyspace->clock_ms = BACK_CLOCK + length_ms;
    outage.kind = SK_OUTAGE_CONFIRMED;
    outage.step_ms = step_ms;
    outage.now_ms += length_ms + (uint64_t)step_ms;
    sk_outage_apply(keyspace, outage);
    assert_true(sk_site_time_is_sure(keyspace));
    return keyspace;
}

// The periods are given in seconds since the cut.
static void expect_periods(const sk_keyspace *keyspace, enum sk_time_period_kind kind, const char *expected)
{
    sk_buffer text = {0};
    for (sk_time_period one = {0}; sk_time_period_after(sk_time_record(keyspace), kind, one.to_ms, &one);)
        sk_buffer_printf(&text, "[%d %d)", (int)((int64_t)(one.from_ms - cut_ms) / 1000),
                         (int)((one.to_ms - cut_ms) / 1000));
    sk_buffer_append_byte(&text, 0);
    assert_string_equal((const char *)text.data, expected);
    sk_buffer_deinit(&text);
}

static void a_confirmation_corrects_the_record(void **state)
{
    static const struct {
        int length_ms, step_ms;
        const char *dark, *guessed, *unmoved_ahead;
    } cases[] = {{MINUTE, HOUR, "[0 3660)", "", ""},
                 {HOUR, HOUR, "[0 60)[3660 7260)", "[60 3660)", ""},
                 {HOUR, 300, "[0 60)", "", ""},
                 {MINUTE, -20000, "[0 40)", "", "[60 120)"},
                 {MINUTE, -HOUR, "", "[-3480 120)", ""}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sk_keyspace *keyspace = guess_for((uint64_t)cases[i].length_ms, cases[i].step_ms);
        expect_periods(keyspace, SK_PERIOD_DARK, cases[i].dark);
        expect_periods(keyspace, SK_PERIOD_GUESSED, cases[i].guessed);
        expect_periods(keyspace, SK_PERIOD_UNMOVED_AHEAD, cases[i].unmoved_ahead);
        keyspace->machine.ops->close(&keyspace->machine);
    }
}

static void a_lone_guess_beyond_the_sites_is_no_wrong_date(void **state)
{
    sk_keyspace *keyspace = keyspace_of(sk_keyspace_open(&(sk_keyspace_limits){0}));
    sk_outage outage = {SK_OUTAGE_GUESSED, {cut_ms, cut_ms + MINUTE}, BACK_CLOCK, .now_ms = cut_ms + MINUTE};
    sk_outage_apply(keyspace, outage);
    sk_time_note_lone_guess(keyspace, outage.now_ms, (sk_time_period){outage.now_ms, outage.now_ms + MINUTE});
    expect_periods(keyspace, SK_PERIOD_UNMOVED, "[60 120)");
    assert_false(sk_is_wrong_mergeable_date(keyspace, outage.now_ms + MINUTE / 2));
    keyspace->machine.ops->close(&keyspace->machine);
}

static void only_deadlines_from_before_lose_time(void **state)
{
    sk_outage outage = {.back_clock_ms = BACK_CLOCK, .lost_ms = HOUR};
    assert_int_equal(sk_outage_deadline(&outage, 100, 3 * HOUR), 2 * HOUR);
    assert_int_equal(sk_outage_deadline(&outage, 100, MINUTE), 101);
    assert_int_equal(sk_outage_deadline(&outage, 100, 0), 0);
    assert_int_equal(sk_outage_deadline(&outage, BACK_CLOCK, MINUTE), MINUTE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_confirmation_corrects_the_record),
        cmocka_unit_test(a_lone_guess_beyond_the_sites_is_no_wrong_date),
        cmocka_unit_test(only_deadlines_from_before_lose_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
