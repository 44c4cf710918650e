// Readings that the site has stamped with a wrong time, in other spaces than the default.
#include "server/command/command.h"
#include "test/support/cut_node.h"

static bool has_note(const char *reply)
{
    return strstr(reply, "not sure of the time");
}

static void other_spaces_follow(void **state)
{
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    MUST("TS.ADD barn:s * 1");
    MUST("TS.ADD s * 1");
    wait_ms(2000);
    cut_power(8 * HOUR, HOUR, SK_CLOCK_FROM_CARD);
    int64_t added_ms = true_ms();
    MUST("TS.ADD barn:s * 2");
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_memory_equal(say("TS.RANGE barn:s %" PRId64 " %" PRId64, added_ms - 400, added_ms + 400), "*1", 2);
    assert_false(has_note(say("TS.RANGE barn:s - + NOTES")));
}

static void a_mergeable_space_marks_the_readings_that_it_cannot_move(void **state)
{
    MUST("SPACE CREATE barn PREFIX barn/ PROTOCOL crdt");
    MUST("TS.ADD s * 1");
    wait_ms(2000);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    wait_ms(5000);
    MUST("TS.ADD barn/t * 5 LABELS __name__ barn");
    MUST("TS.ADD s * 2");
    MUST("NODE SETTIME %" PRId64, true_ms());
    wait_ms(1000);
    MUST("TS.ADD barn/t * 6");
    assert_false(has_note(say("TS.RANGE s - + NOTES")));
    assert_true(has_note(say("TS.RANGE barn/t - + NOTES")));
    assert_true(has_note(say("TS.RANGE barn/t - + AGGREGATION max 1000 NOTES")));
    MUST("SPACE ALTER default OPTION promql sensors");
    assert_true(has_note(say("TS.QUERY max_over_time(barn[1d]) NOTES")));
    assert_false(has_note(say("TS.RANGE barn/t %" PRId64 " + NOTES", true_ms() - MINUTE)));
}

static void a_space_marks_the_readings_that_its_uplink_has_sent(void **state)
{
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    MUST("TS.ADD barn:s * 1 LABELS kind temp");
    MUST("UPLINK CREATE barn:up SERIES FILTER kind=temp");
    MUST("TS.ADD s * 1");
    wait_ms(2000);
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, DAY);
    MUST("TS.ADD barn:s * 2");
    MUST("TS.ADD s * 2");
    wait_ms(2000);
    set_clock(SK_CLOCK_FROM_BATTERY);
    assert_false(has_note(say("TS.RANGE s - + NOTES")));
    assert_true(has_note(say("TS.RANGE barn:s - + NOTES")));
}

// The barn follows the clock back with the series' next reading, before it learns of the step.
static void peak_before_unknown_step(int64_t pause_ms)
{
    wait_ms(MINUTE - true_ms() % MINUTE + 10000);
    MUST("TS.ADD barn:t * 1");
    wait_ms(pause_ms);
    site.error_ms = 0;
    source = SK_CLOCK_FROM_SERVER;
    site.w.node->members.wall.watch.peak_ms = 0; // so the site follows at once
    for (int i = 0; i < 6; i++) {
        ingest("barn:t", (sk_batch_head){.timing.step_ms = 1}, true_ms(), 1, 1, 0, 0);
        wait_ms(MINUTE / 2);
    }
    assert_string_equal(say("XLEN barn:windows"), ":2\r\n");
    MUST("XTRIM barn:windows MAXLEN 0");
}

// The peak moves into the present window, then into an earlier one, and then stays ahead.
static void an_open_window_alarms_once_in_a_space_that_learns_late(void **state)
{
    site.ops.clock_source = clock_source;
    source = SK_CLOCK_FROM_BATTERY;
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    wait_ms(3000);
    MUST("TS.ADD s * 0");
    MUST("TS.ADD barn:t * 0 LABELS kind peak");
    MUST("RULE CREATE barn:peak SERIES FILTER kind=peak WINDOW 60000 AGGREGATION max ABOVE 0 TO barn:windows");
    for (int round = 0; round < 3; round++) {
        for (int hours = 1; hours <= (round < 2 ? 1 : 2); hours++) {
            set_wrong_clock(SK_CLOCK_FROM_BATTERY, hours * HOUR);
            MUST("SET other write");
            MUST("SET barn:other write");
            wait_ms(10000);
        }
        peak_before_unknown_step(round == 1 ? MINUTE : 5000);
    }
    assert_int_equal(say("TS.RANGE barn:t %" PRId64 " +", true_ms())[1], '1');
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(other_spaces_follow),
        TEST(a_mergeable_space_marks_the_readings_that_it_cannot_move),
        TEST(a_space_marks_the_readings_that_its_uplink_has_sent),
        TEST(an_open_window_alarms_once_in_a_space_that_learns_late),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
