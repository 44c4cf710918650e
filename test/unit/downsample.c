// Downsampling policies on a whole node, with the tiers of level 4 and the buckets of level 5; and buckets by the calendar.
#include "server/command/command.h"
#include "site/series/format/calendar_buckets.h"
#include "test/support/timed_node.h"

#define HOUR   (60 * MINUTE)
#define POLICY "TS.DOWNSAMPLE SET air* RAW 7d KEEP avg,min,max 1h 10y"
#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"

static bool has_tiers;

// A new cluster has the newest level, so the node is made to believe in another.
static void set_level(uint8_t level)
{
    sk_node *node = site.w.node;
    node->members.table.version = 1; // or it would take the cluster for a new one again
    node->env.level = node->env.identity.level = node->members.pledge.level = level;
    node->spaces.cache.known.level = 0;
    node->members.pledge.look = false;
    wait_ms(1000);
}

static int open_at_level_4(void **state)
{
    site_open(state);
    set_level(SK_LEVEL_4);
    has_tiers = true;
    return 0;
}

static int open_at_level_5(void **state)
{
    has_tiers = false;
    return site_open(state);
}

// KEYS lists tiers and views alike, but only tiers are keys.
static void expect_keys(int series, int aggregates)
{
    assert_int_equal(atoi(say("KEYS *") + 1), series + aggregates);
    assert_int_equal(atoi(say("DBSIZE") + 1), series + (has_tiers ? aggregates : 0));
}

static int64_t info(const char *key, const char *name)
{
    char request[100];
    snprintf(request, sizeof request, "TS.INFO %s", key);
    return field_of(request, name);
}

static int64_t samples(const char *key)
{
    return info(key, "totalSamples");
}

static bool exists(const char *key)
{
    return !strcmp(say("EXISTS %s", key), ":1\r\n");
}

// Four samples an hour, 10 and 20 in turn. EPOCH is a whole hour.
static void add_hours(const char *key, int64_t first_ms, int hours, bool is_history)
{
    sk_batch_head head = {.labels_in_key = true, .is_history = is_history};
    assert_true(!strncmp(ingest(key, head, first_ms, HOUR / 4, 4 * hours, 10, 20), "*1\r\n", 4)); // nothing is refused
    wait_ms(100);
}

static void add_month(const char *key)
{
    add_hours(key, EPOCH - 30 * DAY, 720, false);
}

static void expect_all(const char *key, const char *value)
{
    char wanted[100];
    snprintf(wanted, sizeof wanted, "*1\r\n*3\r\n:0\r\n+%s\r\n+%s\r\n", value, value);
    assert_string_equal(say("TS.RANGE %s - + AGGREGATION min,max 9000000000000", key), wanted);
}

static void set(const char *request)
{
    MUST("%s", request);
    wait_ms(1000);
}

static void present_and_future_series_are_filled(void **state)
{
    add_month("air_a");
    add_month("other");
    set(POLICY);
    add_month("air_b");
    const char *const keys[][4] = {{"air_a", "air_a@avg:1h", "air_a@min:1h", "air_a@max:1h"},
                                   {"air_b", "air_b@avg:1h", "air_b@min:1h", "air_b@max:1h"}};
    add_hours("air_a", EPOCH, 1, false);
    add_hours("air_b", EPOCH, 1, false);
    for (int i = 0; i < 2; i++) {
        assert_in_range(samples(keys[i][0]), 7 * 96, 7 * 96 + 4);
        assert_int_equal(samples(keys[i][1]), 720);
        assert_int_equal(info(keys[i][1], "retentionTime"), 10 * YEAR);
        expect_all(keys[i][1], "15");
        expect_all(keys[i][2], "10");
        expect_all(keys[i][3], "20");
    }
    assert_int_equal(samples("other"), 4 * 720);
    expect_keys(3, 6);
    assert_non_null(strstr(say("TS.DOWNSAMPLE LIST"), "found\r\n:1\r\n$7\r\nfilling\r\n:0\r\n"));
}

static void the_first_samples_may_come_newest_first(void **state)
{
    set(POLICY);
    ingest("air", (sk_batch_head){0}, EPOCH - HOUR, -HOUR, 48, 10, 20);
    wait_ms(1000);
    assert_int_equal(samples("air@avg:1h"), 47);
}

static void a_tier_is_filled_only_within_its_retention(void **state)
{
    add_month("air");
    set("TS.DOWNSAMPLE SET air KEEP avg 1h 10d");
    assert_int_equal(samples("air@avg:1h"), has_tiers ? 239 : 240);
}

static void no_entry_fills_much(void **state)
{
    for (int i = 0; i < 40; i++) ingest("air", (sk_batch_head){0}, EPOCH - (400 - i) * DAY, 10000, 5000, 10, 20);
    MUST(POLICY);
    assert_non_null(strstr(say("TS.DOWNSAMPLE LIST"), "filling\r\n:1\r\n"));
    wait_ms(1000);
    assert_int_equal(samples("air@max:1h"), 40 * 14 - 1);
}

static void tiers_are_no_doubles(void **state)
{
    MUST("UPLINK CREATE up SERIES");
    add_month("air");
    set("TS.DOWNSAMPLE SET * KEEP avg 1h forever");
    assert_string_equal(say("TS.QUERYINDEX __name__=air"), "*1\r\n$3\r\nair\r\n");
    assert_int_equal(field_of("UPLINK INFO up", "depth"), 4 * 720);
    MUST("UPLINK CREATE later SERIES");
    assert_int_equal(field_of("UPLINK INFO later", "depth"), 4 * 720);
    expect_keys(1, 1); // nor has the tier tiers
}

static void tiers_follow_their_series(void **state)
{
    add_month("air");
    set(POLICY);
    set("RENAME air hall");
    assert_false(exists("air@avg:1h"));
    add_hours("hall", EPOCH, 1, false);
    assert_int_equal(samples("hall@avg:1h"), 720);
    MUST("TS.DEL hall %" PRId64 " %" PRId64, EPOCH - 20 * DAY, EPOCH - 19 * DAY); // where no raw samples are left
    assert_int_equal(samples("hall@avg:1h"), 720 - 24);
    set("DEL hall");
    assert_string_equal(say("DBSIZE"), ":0\r\n");
}

static void a_deleted_tier_begins_anew(void **state)
{
    add_month("air");
    set("TS.DOWNSAMPLE SET air KEEP avg 1h 1y");
    set("DEL air@avg:1h");
    assert_int_equal(samples("air@avg:1h"), 719);
}

static void a_taken_key_keeps_the_raw_samples(void **state)
{
    add_month("air");
    MUST("SET air@min:1h mine");
    set(POLICY);
    assert_string_equal(say("GET air@min:1h"), "$4\r\nmine\r\n");
    if (!has_tiers) { // the key only hides a view
        assert_string_equal(say("TS.RANGE air - + AGGREGATION count,min 9000000000000"),
                            "*1\r\n*3\r\n:0\r\n+2880\r\n+10\r\n");
        assert_int_equal(atoi(say("KEYS *") + 1), 4);
        return;
    }
    assert_int_equal(samples("air"), 4 * 720);
    assert_non_null(strstr(say("TS.DOWNSAMPLE LIST"), "skipped\r\n:1\r\n$12\r\nlast-skipped\r\n$3\r\nair\r\n"));
}

static void rules_of_the_user_go_on(void **state)
{
    set(POLICY);
    MUST("TS.CREATE air");
    set("TS.CREATE air:daily");
    MUST("TS.CREATERULE air air:daily AGGREGATION avg %" PRId64, DAY);
    add_month("air");
    assert_int_equal(samples("air:daily"), 30);
    assert_int_equal(info("air:daily", "retentionTime"), 0);
    assert_false(exists("air:daily@avg:1h"));
}

static void the_narrowest_policy_wins_and_only_prune_deletes(void **state)
{
    add_month("air{room=hall}");
    add_month("air{room=lab}");
    set("TS.DOWNSAMPLE SET air* FILTER room=lab KEEP max 1d 1y");
    set(POLICY);
    set("TS.DOWNSAMPLE SET * KEEP sum 1h 1y");
    assert_true(exists("air{room=lab}@max:1d") && exists("air{room=hall}@avg:1h"));
    expect_keys(2, 4);
    set("TS.DOWNSAMPLE SET air* KEEP avg 1h 5y");
    expect_keys(2, 4);
    set("TS.DOWNSAMPLE SET air* KEEP avg 1h 5y PRUNE");
    expect_keys(2, 2);
    assert_int_equal(samples("air{room=hall}@avg:1h"), 719);
    assert_string_equal(say("TS.DOWNSAMPLE DROP air* FILTER room=lab"), ":1\r\n");
    assert_string_equal(say("TS.DOWNSAMPLE DROP air* FILTER room=lab"), ":0\r\n");
    assert_true(exists("air{room=lab}@max:1d"));
}

static void an_import_reaches_the_tiers_past_the_retention(void **state)
{
    set(POLICY);
    add_hours("air", EPOCH - 30 * DAY + HOUR / 4, 720, false); // chunks end within buckets
    add_hours("air", EPOCH + HOUR / 4, 1, false);
    add_hours("air", EPOCH - 60 * DAY, 720, true);
    add_hours("air", EPOCH - 90 * DAY, 720, true);
    assert_int_equal(samples("air@avg:1h"), 3 * 720 + 1);
    assert_int_equal(info("air", "retentionTime"), has_tiers ? 0 : 7 * DAY);
    wait_ms(13 * HOUR);
    assert_int_equal(info("air", "retentionTime"), 7 * DAY);
    assert_in_range(samples("air"), 7 * 96, 7 * 96 + (has_tiers ? 1 : 4));
    assert_int_equal(samples("air@avg:1h"), 3 * 720 + 1);
    expect_all("air@max:1h", "20");
}

static void raising_the_level_migrates_an_idle_space(void **state)
{
    add_month("air");
    set(POLICY);
    MUST("TS.ALTER air RETENTION %" PRId64, 9 * DAY);
    expect_keys(1, 3);
    set_level(SK_LEVEL_5);
    has_tiers = false;
    expect_keys(1, 3);
    assert_int_equal(samples("air@avg:1h"), 719);
    expect_all("air@avg:1h", "15");
    assert_int_equal(info("air@avg:1h", "retentionTime"), 10 * YEAR);
    assert_int_equal(info("air", "retentionTime"), 9 * DAY);
}

static void the_tiers_of_a_dropped_policy_migrate_when_they_are_written(void **state)
{
    add_month("air");
    set(POLICY);
    set("TS.DOWNSAMPLE DROP air*");
    set_level(SK_LEVEL_5);
    add_hours("air", EPOCH, 2, false);
    has_tiers = false;
    expect_keys(1, 3);
    assert_int_equal(samples("air@max:1h"), 721);
}

static void a_state_keeps_its_samples_as_long_as_its_buckets(void **state)
{
    MUST("TS.CREATE air TYPE state");
    add_month("air");
    set(POLICY);
    assert_int_equal(info("air", "retentionTime"), 10 * YEAR);
    assert_int_equal(samples("air"), 4 * 720);
}

static void a_clock_that_leaps_ahead_loses_no_bucket(void **state)
{
    add_month("air");
    set("TS.DOWNSAMPLE SET air RAW 2d KEEP avg 1h 40d");
    add_hours("air", EPOCH, 1, false);
    site.error_ms = YEAR;
    wait_ms(MINUTE);
    add_hours("air", EPOCH + YEAR, 1, false);
    site.error_ms = 0;
    wait_ms(2 * HOUR);
    add_hours("air", EPOCH + HOUR, 1, false);
    assert_string_equal(say("TS.RANGE air - + COUNT 1 AGGREGATION count %" PRId64, EPOCH + DAY),
                        "*1\r\n*2\r\n:0\r\n+2888\r\n");
}

static void a_policy_makes_room_in_a_full_space(void **state)
{
    for (int i = 0; i < 60; i++)
        ingest("air", (sk_batch_head){0}, EPOCH - (60 - i) * 5000 * MINUTE, MINUTE, 5000, 20.123, 977.7);
    MUST("SPACE ALTER default OPTION memory-max %" PRId64, field_of("SPACE INFO default", "bytes") - 1);
    wait_ms(1000);
    assert_true(!strncmp(say("SET a 1"), "-OOM", 4));
    set("TS.DOWNSAMPLE SET air KEEP avg 1d 1y");
    assert_false(exists("air@avg:1d"));
    set("TS.DOWNSAMPLE SET air RAW 7d KEEP avg 1d 1y");
    assert_int_equal(samples("air@avg:1d"), 208);
    MUST("SET a 1");
}

static void a_user_needs_all_keys_that_the_pattern_can_match(void **state)
{
    MUST("ACL SETUSER ann on >secret +@timeseries ~ann:* %%R~all:* %%W~in:*");
    MUST("AUTH ann secret");
    MUST("TS.DOWNSAMPLE SET ann:air* RAW 1d");
    MUST("TS.DOWNSAMPLE LIST ann:");
    const char *const refused[] = {
        "SET * RAW 1d", "SET an* RAW 1d", "SET ann?* RAW 1d", "SET all:* RAW 1d", "SET in:* RAW 1d", "DROP *", "LIST"};
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_true(!strncmp(say("TS.DOWNSAMPLE %s", refused[i]), "-NOPERM", 7));
}

static void bad_policies_are_refused(void **state)
{
    const char *const bad[] = {"RAW 30",
                               "RAW 0d",
                               "RAW 6M",
                               "RAW 99999999999y",
                               "RAW",
                               "KEEP avg 1h",
                               "KEEP mean 1h 1y",
                               "KEEP avg,avg 1h 1y",
                               "KEEP avg 1 1y",
                               "KEEP avg 10y 1h",
                               "KEEP increase 1h 1y",
                               "KEEP avg,min,max 1m 1y KEEP avg,min,max 1h 1y KEEP avg,min,max 1d 1y",
                               "FILTER RAW 1d",
                               "FILTER a!=b"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_true(!strncmp(say("TS.DOWNSAMPLE SET air* %s", bad[i]), "-ERR", 4));
    assert_string_equal(say("TS.DOWNSAMPLE LIST"), "*0\r\n");
}

// ---- The calendar ----

#define MARCH_29 INT64_C(1774738800000) // 2026, midnight in Berlin; the day has 23 hours

static void a_meter_is_summed_by_local_days(void **state)
{
    // 24 a day, from a day before. It restarts at noon of the second day.
    for (int hour = -24; hour < 47; hour++)
        MUST("TS.ADD meter %" PRId64 " %d", MARCH_29 + hour * HOUR, hour < 35 ? 1000 + hour : hour - 34);
    assert_string_equal(say("TS.RANGE meter %" PRId64 " + AGGREGATION increase,count day ZONE " BERLIN, MARCH_29),
                        "*2\r\n*3\r\n:1774738800000\r\n+23\r\n+23\r\n*3\r\n:1774821600000\r\n+23\r\n+24\r\n");
    assert_string_equal(say("TS.REVRANGE meter - + AGGREGATION increase month ZONE Europe/Berlin=" BERLIN),
                        "*1\r\n*2\r\n:1772319600000\r\n+70\r\n");
    MUST("TS.ADD meter %" PRId64 " 0", MARCH_29 - 1); // a sensor that failed once
    assert_string_equal(say("TS.RANGE meter %" PRId64
                            " + FILTER_BY_VALUE 1 1e9 COUNT 1 AGGREGATION increase day ZONE " BERLIN,
                            MARCH_29),
                        "*1\r\n*2\r\n:1774738800000\r\n+23\r\n");
    assert_non_null(strstr(say("TS.RANGE meter - + AGGREGATION sum day ZONE Europe/Berlin"), "ZONE takes"));
    assert_non_null(strstr(say("TS.RANGE meter - + ALIGN 0 AGGREGATION sum day"), "-ERR"));
}

static void calendar_buckets_leave_no_gap(void **state)
{
    // Santiago skips a midnight, and Havana repeats one.
    const char *const zones[] = {
        "UTC", "+14:00", "-12:00", BERLIN, "<-04>4<-03>,M9.1.6/24,M4.1.6/24", "CST5CDT,M3.2.0/0,M11.1.0/1"};
    const uint64_t in_ten_years[] = {0, 3652, 522, 120, 10};
    for (size_t i = 0; i < sizeof zones / sizeof *zones; i++) {
        sk_tz zone;
        assert_true(sk_tz_read(sk_slice_text(zones[i]), &zone));
        for (enum sk_calendar_unit unit = SK_CALENDAR_DAY; unit <= SK_CALENDAR_YEAR; unit++) {
            uint64_t count = 0;
            for (sk_window bucket = {0}; bucket.end < (uint64_t)(3652 * DAY); count++) {
                sk_window next = sk_calendar_bucket(unit, &zone, bucket.end);
                assert_int_equal(next.from, bucket.end);
                assert_int_equal(sk_calendar_bucket(unit, &zone, next.end - 1).from, next.from);
                bucket = next;
            }
            assert_in_range(count, in_ten_years[unit], in_ten_years[unit] + 1);
            assert_int_equal(sk_calendar_bucket(unit, &zone, SK_TIME_MAX).end, SK_TIME_MAX + 1);
        }
    }
    assert_int_equal(sk_calendar_bucket(SK_CALENDAR_WEEK, &(sk_tz){0}, MARCH_29).from, 1774224000000); // Monday, 23rd
}

#define AT_LEVEL(level, name) cmocka_unit_test_setup_teardown(name, open_at_level_##level, site_close)
#define TEST(name)            AT_LEVEL(4, name), AT_LEVEL(5, name)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(present_and_future_series_are_filled),
        TEST(the_first_samples_may_come_newest_first),
        TEST(a_tier_is_filled_only_within_its_retention),
        TEST(no_entry_fills_much),
        TEST(tiers_are_no_doubles),
        TEST(tiers_follow_their_series),
        TEST(a_deleted_tier_begins_anew),
        TEST(a_taken_key_keeps_the_raw_samples),
        TEST(rules_of_the_user_go_on),
        TEST(the_narrowest_policy_wins_and_only_prune_deletes),
        TEST(an_import_reaches_the_tiers_past_the_retention),
        AT_LEVEL(4, raising_the_level_migrates_an_idle_space),
        AT_LEVEL(4, the_tiers_of_a_dropped_policy_migrate_when_they_are_written),
        AT_LEVEL(5, a_state_keeps_its_samples_as_long_as_its_buckets),
        AT_LEVEL(5, a_clock_that_leaps_ahead_loses_no_bucket),
        TEST(a_policy_makes_room_in_a_full_space),
        TEST(a_user_needs_all_keys_that_the_pattern_can_match),
        TEST(bad_policies_are_refused),
        TEST(a_meter_is_summed_by_local_days),
        cmocka_unit_test(calendar_buckets_leave_no_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
