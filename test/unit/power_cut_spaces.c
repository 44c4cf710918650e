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

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(other_spaces_follow),
        TEST(a_mergeable_space_marks_the_readings_that_it_cannot_move),
        TEST(a_space_marks_the_readings_that_its_uplink_has_sent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
