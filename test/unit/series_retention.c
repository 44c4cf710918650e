// Retention under a wrong clock and in a full space, on a whole node.
#include "test/support/timed_node.h"

static int64_t samples(void)
{
    return field_of("TS.INFO s", "totalSamples");
}

static int64_t chunks(void)
{
    return field_of("TS.INFO s", "chunkCount");
}

// One a minute, up to now.
static void fill(const char *key, int64_t retention_ms, int count)
{
    sk_batch_head head = {.retention_ms = (uint64_t)retention_ms};
    assert_int_equal(ingest(key, head, true_ms() - count * MINUTE, MINUTE, count, 20.123, 977.7)[0], '*');
}

static void a_clock_that_is_ahead_erases_nothing(void **state)
{
    fill("s", 30 * DAY, 4000);
    site.error_ms = YEAR;
    for (int i = 0; i < 3; i++) {
        MUST("TS.ADD s * 21");
        wait_ms(10 * MINUTE);
    }
    assert_int_equal(samples(), 3);
    site.error_ms = 0;
    MUST("TS.ADD s * 22");
    wait_ms(1000); // the step back is an entry of its own
    assert_int_equal(samples(), 4004);
}

static void reading(int64_t time_ms)
{
    sk_batch_head head = {.retention_ms = 30 * DAY, .timing.step_ms = 1};
    assert_true(!strncmp(ingest("s", head, time_ms, 1, 1, 21, 21), "*1\r\n", 4)); // nothing is refused
}

static void readings_hide_nothing_until_a_leap_has_lasted(void **state)
{
    fill("s", 30 * DAY, 100);
    site.error_ms = YEAR;
    wait_ms(1000);
    reading(true_ms() + YEAR);
    reading(true_ms()); // from a node whose clock is right
    assert_int_equal(samples(), 102);
    wait_ms(61 * MINUTE);
    reading(true_ms() + YEAR);
    assert_int_equal(samples(), 2);
}

static void a_series_that_begins_next_year_takes_readings_of_today(void **state)
{
    site.error_ms = YEAR;
    wait_ms(1000);
    reading(true_ms() + YEAR);
    reading(true_ms());
    assert_int_equal(samples(), 2);
}

static void nor_in_a_mergeable_space(void **state)
{
    MUST("SPACE CREATE merged PREFIX m: PROTOCOL crdt");
    wait_ms(1000);
    fill("m:s", 30 * DAY, 1000);
    site.error_ms = YEAR;
    wait_ms(MINUTE);
    MUST("TS.ADD m:s * 21");
    wait_ms(MINUTE);
    site.error_ms = 0;
    wait_ms(1000);
    assert_int_equal(field_of("TS.INFO m:s", "totalSamples"), 1001);

    // A leap that lasts is believed.
    int64_t before = field_of("SPACE INFO merged", "bytes");
    site.error_ms = 2 * YEAR;
    MUST("SET m:a 1");
    wait_ms(61 * MINUTE);
    MUST("SET m:a 2");
    wait_ms(1000);
    assert_true(field_of("SPACE INFO merged", "bytes") < before - 1000);
}

static void an_uplink_sends_what_shows_again(void **state)
{
    MUST("UPLINK CREATE u SERIES");
    fill("s", 30 * DAY, 100);
    site.error_ms = YEAR;
    MUST("TS.ADD s * 21");
    site.error_ms = 0;
    MUST("TS.ADD s * 22");
    assert_int_equal(field_of("UPLINK INFO u", "depth"), 102);
}

static void a_clock_that_is_behind_drops_nothing(void **state)
{
    fill("s", 10 * MINUTE, 5);
    site.error_ms = -30 * MINUTE;
    MUST("TS.ADD s * 21");
    assert_int_equal(samples(), 6);
}

static void in_1970_time_goes_on_from_the_log(void **state)
{
    MUST("SPACE CREATE merged PREFIX m: PROTOCOL crdt");
    MUST("SET a 1");
    site.error_ms = -EPOCH;
    wait_ms(MINUTE);
    assert_in_range(sk_node_wall_ms(site.w.node), true_ms() - 1000, true_ms() + 1000);
    assert_in_range(strtoll(say("TS.ADD m:s * 1") + 1, NULL, 10), true_ms() - 1000, true_ms() + 1000);
}

// After a real outage the old samples are hidden at once, and freed as the new ones come.
static void what_is_spared_goes_in_time(void **state)
{
    fill("s", 2000 * MINUTE, 2000);
    int64_t most = chunks() + 2;
    site.error_ms = 10 * DAY;
    MUST("TS.ADD s * 1");
    assert_int_equal(samples(), 1);
    for (int i = 0; i < 30; i++) {
        site.error_ms += 100 * MINUTE;
        ingest("s", (sk_batch_head){0}, true_ms() + site.error_ms - 100 * MINUTE + 1, MINUTE, 100, 1, 2);
        assert_in_range(chunks(), 1, most + 3);
    }
    MUST("TS.ALTER s RETENTION 60000");
    assert_in_range(chunks(), 1, 2);
}

static void a_longer_retention_shows_nothing_again(void **state)
{
    fill("s", 10 * MINUTE + 1000, 20);
    MUST("TS.ADD s * 1");
    int64_t before = samples();
    MUST("TS.ALTER s RETENTION %" PRId64, DAY);
    MUST("TS.ADD s * 1");
    assert_int_equal(samples(), before + 1);
}

#define FULL(...) assert_non_null(strstr(say(__VA_ARGS__), "OOM"))

static void a_full_space_admits_what_frees_room(void **state)
{
    fill("s", 3000 * MINUTE, 3000);
    fill("t", 3000 * MINUTE, 3000);
    fill("kept", 0, 3000);
    fill("long", YEAR, 3000);
    MUST("SETRANGE ballast 1200000 x");
    MUST("SPACE ALTER default OPTION memory-max 1mb");
    wait_ms(100);
    FULL("TS.ADD kept * 1");
    FULL("TS.ADD long * 1");
    FULL("TS.ADD new * 1");
    FULL("TS.ALTER long LABELS a b");

    // One sample for one that expires, and no more.
    wait_ms(MINUTE);
    MUST("TS.ADD s * 1");
    FULL("TS.ADD s * 1");
    wait_ms(MINUTE);
    FULL("TS.MADD s %" PRId64 " 1 t 1 1 s %" PRId64 " 1", true_ms() - 2, true_ms() - 1);

    int64_t before = field_of("SPACE INFO default", "bytes");
    site.error_ms = 3 * DAY;
    MUST("MULTI");
    MUST("TS.ADD s * 1");
    MUST("TS.ADD kept * 1");
    MUST("EXEC");
    assert_in_range(chunks(), 1, 2);
    MUST("TS.ALTER long RETENTION 1000");
    assert_true(field_of("SPACE INFO default", "bytes") < before - 2000);
    assert_int_equal(field_of("TS.INFO t", "totalSamples"), 3000); // a dead sensor's stay
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_clock_that_is_ahead_erases_nothing),
        TEST(an_uplink_sends_what_shows_again),
        TEST(a_clock_that_is_behind_drops_nothing),
        TEST(in_1970_time_goes_on_from_the_log),
        TEST(what_is_spared_goes_in_time),
        TEST(a_longer_retention_shows_nothing_again),
        TEST(a_full_space_admits_what_frees_room),
        TEST(nor_in_a_mergeable_space),
        TEST(readings_hide_nothing_until_a_leap_has_lasted),
        TEST(a_series_that_begins_next_year_takes_readings_of_today),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
