// A deletion is not a reading: an older one that it uncovers releases no cut-out and starts nothing.
#include "test/support/cut_node.h"

#define ALARM   "SEVERITY warning TO events"
#define STARTER ALARM " DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'"
#define SIREN   "SEVERITY critical TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'"
#define CUT_OUT "SEVERITY critical TO events DESIRE heater '{\"switch\":\"off\"}' '{\"switch\":\"on\"}'"

typedef struct setting {
    const char *key; // in the rule's space, or in another
    const char *rule;
} setting;

static setting given;

static int open_with_setting(void **state)
{
    given = *(const setting *)*state;
    return site_open(state);
}

static bool has(const char *stream, const char *word)
{
    return strstr(say("XRANGE %s - +", stream), word);
}

static void forget_events(void)
{
    MUST("XTRIM events MAXLEN 0");
    MUST("XTRIM sent MAXLEN 0");
}

// Returns a time just before the first reading.
static long long report_to(const char *key, int value, int minutes)
{
    long long from_ms = site_ms() - 1000;
    for (int i = 0; i < 3 * minutes; i++) {
        MUST("TS.ADD %s * %d", key, value);
        wait_ms(20000);
    }
    return from_ms;
}

static long long report(int value, int minutes)
{
    return report_to(given.key, value, minutes);
}

static void watch(const char *action)
{
    add_cut_out();
    MUST("RULE DROP hot");
    MUST("SPACE CREATE barn PREFIX barn: PROTOCOL raft");
    source = SK_CLOCK_FROM_BATTERY;
    wait_ms(3000);
    MUST("TS.ADD %s * 0 HOLD change LABELS __name__ leak room cellar", given.key);
    MUST("RULE CREATE r %s UNKNOWN 1m %s", given.rule, action);
    wait_ms(2000);
}

static void add_second_sensor(void)
{
    MUST("TS.ADD hall * 0 HOLD change LABELS __name__ leak room hall");
}

// The plug follows the rule, so that each further command is news.
static void delete_from(long long from_ms, const char *plug)
{
    MUST("MQTT PUBLISH stat/heater %s QOS 1", plug);
    wait_ms(1000);
    forget_events();
    MUST("TS.DEL %s %lld +", given.key, from_ms);
}

static void restart(void)
{
    cut_power(1000, -1000, SK_CLOCK_FROM_SERVER);
}

static void expect_on_only_by_reading(int value)
{
    wait_ms(5 * MINUTE);
    assert_false(has("sent", "ON"));
    restart();
    wait_ms(5 * MINUTE);
    assert_false(has("sent", "ON"));
    assert_false(has("events", "resolved"));
    report(value, 3);
    assert_true(has("sent", "ON"));
}

static long long trip(void)
{
    report(0, 2);
    long long from_ms = report(1, 3);
    assert_true(has("sent", "OFF"));
    return from_ms;
}

static void it_releases_no_cut_out(void **state)
{
    watch(CUT_OUT);
    delete_from(trip(), "off");
    expect_on_only_by_reading(0);
}

static void a_second_deletion_releases_no_cut_out(void **state)
{
    watch(CUT_OUT);
    long long from_ms = trip();
    delete_from(from_ms, "off");
    delete_from(from_ms - MINUTE, "off");
    expect_on_only_by_reading(0);
}

static void another_sensor_releases_no_cut_out(void **state)
{
    watch(CUT_OUT);
    add_second_sensor();
    delete_from(trip(), "off");
    report_to("hall", 0, 3);
    MUST("TS.MADD hall %lld 0 hall %lld 0", (long long)site_ms() - 2000, (long long)site_ms() - 1000);
    restart();
    report_to("hall", 0, 3);
    assert_false(has("sent", "ON") || has("events", "resolved"));
    for (int i = 0; i < 9; i++) {
        MUST("TS.ADD hall * 0");
        MUST("TS.ADD %s * 0", given.key);
        wait_ms(20000);
    }
    assert_true(has("sent", "ON"));
}

static void go_ahead_for_good(void)
{
    for (int hours = 1; hours <= 2; hours++) {
        set_wrong_clock(SK_CLOCK_FROM_BATTERY, hours * HOUR);
        MUST("SET other write");
        MUST("SET barn:other write");
        wait_ms(10000);
    }
}

static void it_releases_no_cut_out_after_a_wrong_date(void **state)
{
    watch(CUT_OUT);
    go_ahead_for_good();
    report(1, 3);
    assert_true(has("sent", "OFF"));
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(3 * MINUTE);
    delete_from(site_ms(), "off");
    expect_on_only_by_reading(0);
}

static void a_reading_behind_a_wrong_date_ends_the_wait(void **state)
{
    watch(CUT_OUT);
    go_ahead_for_good();
    delete_from(trip(), "off");
    set_clock(SK_CLOCK_FROM_SERVER);
    expect_on_only_by_reading(0);
}

static void a_move_of_readings_releases_no_cut_out(void **state)
{
    watch(CUT_OUT);
    cut_power(10 * MINUTE, 0, SK_CLOCK_FROM_CARD);
    delete_from(trip(), "off");
    set_clock(SK_CLOCK_FROM_SERVER);
    expect_on_only_by_reading(0);
}

static void uncover_a_start(const char *action)
{
    watch(action);
    report(1, 3);
    delete_from(report(0, 3), "off");
}

static void it_starts_nothing(void **state)
{
    uncover_a_start(STARTER);
    expect_on_only_by_reading(1);
}

static void it_sounds_no_siren(void **state)
{
    uncover_a_start(SIREN);
    expect_on_only_by_reading(1);
}

static void deleting_all_releases_no_cut_out(void **state)
{
    watch(CUT_OUT);
    trip();
    delete_from(0, "off");
    wait_ms(5 * MINUTE);
    assert_false(has("sent", "ON"));
}

// ---- What must go on ----

static void the_owner_is_told_of_the_wait(void **state)
{
    watch(CUT_OUT);
    delete_from(trip(), "off");
    wait_ms(2 * MINUTE);
    assert_true(has("events", "has not reported since its last reading was deleted"));
}

static void a_regular_sensor_gets_its_hold(void **state)
{
    watch(CUT_OUT);
    MUST("TS.ALTER %s HOLD 1h", given.key);
    delete_from(trip(), "off");
    wait_ms(50 * MINUTE);
    assert_false(has("events", "absent"));
    wait_ms(15 * MINUTE);
    assert_true(has("events", "absent"));
}

static void another_sensor_still_starts(void **state)
{
    uncover_a_start(STARTER);
    add_second_sensor();
    report_to("hall", 0, 3);
    assert_false(has("sent", "ON"));
    report_to("hall", 1, 1);
    assert_true(has("sent", "ON"));
}

static void an_uncovered_limit_still_trips(void **state)
{
    watch(CUT_OUT);
    MUST("TS.ADD casing * 0");
    delete_from(report(9, 1), "on");
    report_to("casing", 0, 3);
    report_to("casing", 5, 1);
    assert_true(has("sent", "OFF"));
}

static void deleting_a_past_spike_ends_its_alarm(void **state)
{
    watch(CUT_OUT);
    long long from_ms = trip();
    MUST("TS.DEL %s %lld %lld", given.key, from_ms, report(0, 1));
    wait_ms(MINUTE);
    assert_true(has("events", "resolved") && has("sent", "ON"));
}

static void deleting_the_last_reading_ends_a_mere_alarm(void **state)
{
    watch(ALARM);
    delete_from(report(1, 1), "off");
    wait_ms(MINUTE);
    assert_true(has("events", "resolved"));
}

static void expect_known(void)
{
    wait_ms(5 * MINUTE);
    assert_false(has("events", "deleted"));
}

static void deleting_a_repeated_value_changes_nothing(void **state)
{
    watch(CUT_OUT);
    delete_from(report(0, 1), "on");
    expect_known();
}

static void deleting_a_forecast_changes_nothing(void **state)
{
    watch(CUT_OUT);
    for (int hours = 1; hours < 4; hours++) MUST("TS.ADD %s %lld 1", given.key, (long long)(site_ms() + hours * HOUR));
    delete_from(site_ms(), "on");
    expect_known();
}

static void deleting_behind_a_newer_reading_changes_nothing(void **state)
{
    watch(CUT_OUT);
    go_ahead_for_good();
    report(1, 1);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(0, 1);
    delete_from(site_ms(), "on");
    expect_known();
}

static void undo_ends_the_wait(void **state)
{
    watch(CUT_OUT);
    MUST("TS.DEL %s %lld + TRASH", given.key, trip());
    wait_ms(3 * MINUTE);
    assert_true(has("events", "deleted"));
    sk_resp_value trash = ask_value(&site.w, &site.client, "TRASH LIST");
    MUST("TS.UNDO %" PRId64, sk_resp_field(trash.items, "id")->integer);
    sk_resp_value_deinit(&trash);
    wait_ms(MINUTE);
    assert_true(has("events", "resolved"));
    assert_false(has("sent", "ON"));
}

#define PLAIN        "SERIES FILTER __name__=leak ABOVE 0"
#define PLAIN_WINDOW "SERIES FILTER __name__=leak WINDOW 60000 AGGREGATION max ABOVE 0"
#define PRESENT      "WHEN 'max(leak) > 0'"
#define EACH         "WHEN 'abs(leak) > 0'"
#define WINDOW       "WHEN 'max(max_over_time(leak[1m])) > 0'"

int main(void)
{
#define TEST(name, key, rule)                                                    \
    {                                                                            \
        #name " " key " " #rule, name, open_with_setting, site_close, &(setting) \
        {                                                                        \
            key, rule                                                            \
        }                                                                        \
    }
#define QUERIES(name) \
    TEST(name, "s", PRESENT), TEST(name, "s", WINDOW), TEST(name, "barn:s", PRESENT), TEST(name, "barn:s", WINDOW)
#define ALL_RULES(name) QUERIES(name), TEST(name, "s", EACH), TEST(name, "s", PLAIN), TEST(name, "s", PLAIN_WINDOW)
    const struct CMUnitTest tests[] = {
        ALL_RULES(it_releases_no_cut_out),
        QUERIES(a_second_deletion_releases_no_cut_out),
        QUERIES(another_sensor_releases_no_cut_out),
        ALL_RULES(it_releases_no_cut_out_after_a_wrong_date),
        QUERIES(a_reading_behind_a_wrong_date_ends_the_wait),
        QUERIES(a_move_of_readings_releases_no_cut_out),
        ALL_RULES(it_starts_nothing),
        QUERIES(it_sounds_no_siren),
        ALL_RULES(deleting_all_releases_no_cut_out),
        QUERIES(the_owner_is_told_of_the_wait),
        TEST(a_regular_sensor_gets_its_hold, "s", PRESENT),
        QUERIES(another_sensor_still_starts),
        TEST(an_uncovered_limit_still_trips, "s", "WHEN 'max(casing) > max(leak)'"),
        TEST(deleting_a_past_spike_ends_its_alarm, "s", "WHEN 'max_over_time(leak[1h]) > 0'"),
        TEST(deleting_the_last_reading_ends_a_mere_alarm, "s", PRESENT),
        TEST(deleting_a_repeated_value_changes_nothing, "s", PRESENT),
        TEST(deleting_a_forecast_changes_nothing, "s", PRESENT),
        QUERIES(deleting_behind_a_newer_reading_changes_nothing),
        TEST(undo_ends_the_wait, "s", PRESENT),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
