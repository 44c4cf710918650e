// Readings that a device sends after their raw period has expired: they reach the buckets, or the owner is told.
#include "test/support/timed_node.h"

#define HOUR (60 * MINUTE)
#define STEP (10 * MINUTE)

static int open_site(void **state)
{
    site_open(state);
    MUST("MQTT LINK in/+ SERIES '' TIME t");
    MUST("TS.DOWNSAMPLE SET * RAW 7d KEEP avg,min,max 1h 10y");
    return 0;
}

static void send_one(int64_t time, double value)
{
    MUST("MQTT PUBLISH in/a '{\"v\":%.17g,\"t\":%" PRId64 "}' QOS 1", value, time);
}

// A meter that counts one in each step. The end is left out, and may lie before the start.
static void send_all(int64_t from, int64_t end)
{
    for (int64_t time = from; time != end; time += from < end ? STEP : -STEP)
        send_one(time, 100000 + (double)(time - EPOCH) / (double)STEP);
    wait_ms(6000);
}

static double total(const char *aggregator)
{
    const char *reply = say("TS.RANGE v{topic=in/a} - + AGGREGATION %s %" PRId64, aggregator, 100 * YEAR);
    const char *value = reply + strlen(reply) - 2;
    while (value[-1] != '\n') value--;
    return atof(value + (*value == '+'));
}

static bool is_told(void)
{
    return strstr(say("NODE REPORT"), "link_refused");
}

static void expect_whole(int64_t from)
{
    int64_t steps = (EPOCH - from) / STEP;
    assert_int_equal(total("count"), steps + 1);
    assert_int_equal(total("min"), 100000 - steps);
    assert_int_equal(total("increase"), steps);
}

// The leap of the horizon has spared the raw samples, so order and repetitions do not matter.
static void a_logger_returns_with_its_present_value(void **state)
{
    send_all(EPOCH - 11 * DAY, EPOCH - 10 * DAY + 2 * STEP);
    send_all(EPOCH, EPOCH - 10 * DAY);
    send_all(EPOCH - 10 * DAY, EPOCH - 9 * DAY);
    expect_whole(EPOCH - 11 * DAY);
    assert_false(is_told());
}

static void sealed_buckets_take_a_backlog_once(void **state)
{
    int64_t from = EPOCH - 9 * DAY;
    send_all(EPOCH, EPOCH + STEP);
    send_all(from + DAY + 4 * STEP, EPOCH);
    for (int64_t time = from; time < from + DAY + 4 * STEP; time += STEP) {
        send_all(time, time + STEP);
        send_all(time, time + STEP); // its acknowledgement was lost
    }
    expect_whole(from);
    assert_false(is_told());
    send_all(from, from + DAY);
    expect_whole(from);
    assert_true(is_told());
}

static void a_wrong_clock_changes_no_bucket(void **state)
{
    int64_t from = EPOCH - 9 * DAY;
    send_all(EPOCH, EPOCH + STEP);
    send_all(from, EPOCH);
    for (int64_t time = from + 5 * MINUTE; time < from + DAY; time += STEP) send_one(time, 200000);
    send_one(EPOCH - YEAR, 200000);
    wait_ms(6000);
    expect_whole(from);
    assert_non_null(strstr(say("MQTT LINKINFO"), "count\r\n:145\r\n"));
    assert_string_equal(say("TS.ADD v{topic=in/a} %" PRId64 " 1", from - HOUR),
                        "-ERR TSDB: Timestamp is older than retention\r\n");
}

static void a_refusal_outlasts_the_next_message(void **state)
{
    MUST("TS.DOWNSAMPLE SET v* RAW 7d");
    send_all(EPOCH, EPOCH + STEP);
    send_all(EPOCH - 8 * DAY, EPOCH - 8 * DAY + STEP);
    send_all(EPOCH, EPOCH + STEP);
    wait_ms(50 * MINUTE);
    assert_null(strstr(say("MQTT LINKINFO"), "failing"));
    assert_true(is_told());
    wait_ms(10 * MINUTE);
    assert_false(is_told());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_logger_returns_with_its_present_value, open_site, site_close),
        cmocka_unit_test_setup_teardown(sealed_buckets_take_a_backlog_once, open_site, site_close),
        cmocka_unit_test_setup_teardown(a_wrong_clock_changes_no_bucket, open_site, site_close),
        cmocka_unit_test_setup_teardown(a_refusal_outlasts_the_next_message, open_site, site_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
