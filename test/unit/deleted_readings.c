// The last readings of a series are deleted, mostly because a wrong date has left them ahead. The older one that remains
// releases no cut-out, and starts no device.
#include "test/support/cut_node.h"

#define STARTER "SEVERITY warning TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'"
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

// The end of an absent alarm is another event, with the state "resolved".
static bool has_ended(void)
{
    return has("events", "event\r\n$8\r\nresolved");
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
    assert_false(has_ended());
    report(value, 3);
    assert_true(has("sent", "ON") && has_ended());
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

static void report_at_wrong_date(int value)
{
    go_ahead_for_good();
    report(0, 10);
    report(value, 3);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(3 * MINUTE);
}

static void trip_at_wrong_date(void)
{
    watch(CUT_OUT);
    report_at_wrong_date(1);
    assert_true(has("sent", "OFF"));
}

static void it_releases_no_cut_out(void **state)
{
    trip_at_wrong_date();
    delete_from(site_ms(), "off");
    expect_on_only_by_reading(0);
}

static void nor_does_it_when_the_wrong_date_comes(void **state)
{
    trip_at_wrong_date();
    delete_from(site_ms(), "off");
    wait_ms(3 * HOUR);
    expect_on_only_by_reading(0);
}

static void nor_does_an_upload_of_an_old_reading(void **state)
{
    trip_at_wrong_date();
    delete_from(site_ms(), "off");
    wait_ms(MINUTE);
    MUST("TS.ADD %s %lld 0", given.key, (long long)site_ms() - 10 * MINUTE);
    expect_on_only_by_reading(0);
}

static void delete_and_undo(int minutes)
{
    trip_at_wrong_date();
    MUST("MQTT PUBLISH stat/heater off QOS 1");
    wait_ms(1000);
    forget_events();
    MUST("TS.DEL %s %lld + TRASH", given.key, (long long)site_ms());
    wait_ms(minutes * MINUTE);
    sk_resp_value trash = ask_value(&site.w, &site.client, "TRASH LIST");
    MUST("TS.UNDO %" PRId64, sk_resp_field(trash.items, "id")->integer);
    sk_resp_value_deinit(&trash);
    expect_on_only_by_reading(0);
}

static void nor_does_an_undo(void **state)
{
    delete_and_undo(1);
}

static void nor_does_an_undo_amid_the_wrong_date(void **state)
{
    delete_and_undo(106);
}

// The series is a limit here, and is never written again.
static void delete_a_limit(const char *action)
{
    watch(action);
    MUST("TS.ADD casing * -1 HOLD change LABELS __name__ casing");
    report_at_wrong_date(9);
    delete_from(site_ms(), "on");
    wait_ms(MINUTE);
}

static void trip_and_end_after(int minutes)
{
    delete_a_limit(CUT_OUT);
    wait_ms(minutes * MINUTE);
    report_to("casing", 5, 3);
    assert_true(has("sent", "OFF"));
    MUST("MQTT PUBLISH stat/heater off QOS 1");
    forget_events();
    report_to("casing", -1, 3);
    assert_true(has("sent", "ON"));
}

static void a_later_cut_out_trips_and_ends(void **state)
{
    trip_and_end_after(1);
}

static void so_does_one_amid_the_wrong_date(void **state)
{
    trip_and_end_after(108);
}

static void a_fast_sensor_releases_it(void **state)
{
    trip_at_wrong_date();
    delete_from(site_ms(), "off");
    for (int i = 0; i < 45; i++) {
        MUST("TS.ADD %s %lld 0", given.key, (long long)site_ms() + 90000);
        wait_ms(20000);
    }
    assert_true(has("sent", "ON"));
}

static void so_does_a_slow_one(void **state)
{
    trip_at_wrong_date();
    delete_from(site_ms(), "off");
    for (int i = 0; i < 18; i++) {
        MUST("TS.ADD %s %lld 0", given.key, (long long)site_ms() - 3 * MINUTE);
        wait_ms(20000);
    }
    assert_true(has("sent", "ON"));
}

static void a_quiet_second_sensor_holds_nothing(void **state)
{
    watch(CUT_OUT);
    MUST("TS.ADD hall * 0 HOLD change LABELS __name__ leak room hall");
    go_ahead_for_good();
    report_to("hall", 0, 1);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(3 * MINUTE);
    report(1, 1);
    MUST("TS.DEL hall %lld +", (long long)site_ms());
    delete_from(site_ms(), "off");
    report(0, 3);
    assert_true(has("sent", "ON"));
}

static void deleting_only_the_tail_ends_no_alarm(void **state)
{
    watch("SEVERITY critical TO events");
    go_ahead_for_good();
    report(1, 3);
    report(2, 1);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(3 * MINUTE);
    delete_from(site_ms() + 115 * MINUTE, "off");
    wait_ms(5 * MINUTE);
    assert_false(has_ended());
}

static void a_thermostat_goes_on_working(void **state)
{
    delete_a_limit(STARTER);
    MUST("MQTT PUBLISH stat/heater off QOS 1");
    report_to("casing", 5, 3);
    assert_true(has("sent", "ON"));
    MUST("MQTT PUBLISH stat/heater on QOS 1");
    forget_events();
    report_to("casing", -1, 3);
    assert_true(has("sent", "OFF"));
}

// The heater has run by the reading from before the wrong date, and the deleted ones have stopped it.
static void uncover_a_start(const char *action)
{
    watch(action);
    report(1, 3);
    MUST("MQTT PUBLISH stat/heater on QOS 1");
    report_at_wrong_date(0);
    assert_true(has("sent", "OFF"));
    delete_from(site_ms(), "off");
    wait_ms(5 * MINUTE);
}

static void it_starts_no_device(void **state)
{
    uncover_a_start(STARTER);
    assert_false(has("sent", "ON"));
    restart();
    wait_ms(5 * MINUTE);
    assert_false(has("sent", "ON"));
    report(1, 3);
    assert_true(has("sent", "ON"));
}

static void nor_does_an_upload_start_one(void **state)
{
    uncover_a_start(STARTER);
    MUST("TS.ADD %s %lld 1", given.key, (long long)site_ms() - 10 * MINUTE);
    wait_ms(5 * MINUTE);
    assert_false(has("sent", "ON"));
}

static void one_reading_starts_it(void **state)
{
    uncover_a_start(STARTER);
    assert_true(has("events", "firing"));
    MUST("TS.ADD %s * 1", given.key);
    wait_ms(15000);
    assert_true(has("sent", "ON"));
}

static void a_critical_rule_waits_too(void **state)
{
    uncover_a_start("SEVERITY critical TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'");
    assert_true(has("events", "firing"));
    assert_false(has("sent", "ON"));
}

static void so_does_its_latch(void **state)
{
    watch("SEVERITY warning TO events");
    report(1, 3);
    report_at_wrong_date(0);
    MUST("RULE DROP r");
    MUST("RULE CREATE r %s SEVERITY critical TO events DESIRE heater '{\"switch\":\"on\"}' {}", given.rule);
    wait_ms(MINUTE);
    delete_from(site_ms(), "off");
    wait_ms(5 * MINUTE);
    assert_true(has("events", "firing"));
    assert_false(has("sent", "ON"));
}

static void a_siren_does_not_wait(void **state)
{
    uncover_a_start("SEVERITY critical TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}' UNTILACK");
    assert_true(has("sent", "ON"));
}

static void another_sensor_starts_and_stops_it(void **state)
{
    uncover_a_start(STARTER);
    MUST("TS.ADD hall * 1 HOLD change LABELS __name__ leak room hall");
    wait_ms(MINUTE);
    assert_true(has("sent", "ON"));
    MUST("MQTT PUBLISH stat/heater on QOS 1");
    forget_events();
    report_to("hall", 0, 1);
    assert_true(has("sent", "OFF"));
}

static void a_running_device_goes_on(void **state)
{
    watch(STARTER);
    report(1, 1);
    MUST("MQTT PUBLISH stat/heater on QOS 1");
    go_ahead_for_good();
    report(2, 13);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(3 * MINUTE);
    delete_from(site_ms(), "on");
    wait_ms(5 * MINUTE);
    restart();
    wait_ms(5 * MINUTE);
    assert_false(has("sent", "OFF"));
}

static void an_older_limit_counts_from_the_next_reading(void **state)
{
    watch(STARTER);
    MUST("TS.ADD casing * -1 HOLD change LABELS __name__ casing");
    report_at_wrong_date(9);
    report_to("casing", 5, 1);
    delete_from(site_ms(), "off");
    wait_ms(MINUTE);
    assert_false(has("sent", "ON"));
    MUST("TS.ADD casing * 5");
    wait_ms(15000);
    assert_true(has("sent", "ON"));
}

static void deleting_a_false_reading_releases_no_cut_out(void **state)
{
    watch(CUT_OUT);
    long long from_ms = report(1, 1);
    assert_true(has("sent", "OFF"));
    delete_from(from_ms, "off");
    expect_on_only_by_reading(0);
}

#define PLAIN        "SERIES FILTER __name__=leak ABOVE 0"
#define PLAIN_WINDOW "SERIES FILTER __name__=leak WINDOW 60000 AGGREGATION max ABOVE 0"
#define PRESENT      "WHEN 'max(leak) > 0'"
#define LIMIT        "WHEN 'max(casing) > max(leak)'"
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
        QUERIES(nor_does_it_when_the_wrong_date_comes),
        ALL_RULES(nor_does_an_upload_of_an_old_reading),
        QUERIES(nor_does_an_undo),
        QUERIES(nor_does_an_undo_amid_the_wrong_date),
        TEST(a_later_cut_out_trips_and_ends, "s", LIMIT),
        TEST(so_does_one_amid_the_wrong_date, "s", LIMIT),
        TEST(a_fast_sensor_releases_it, "s", PRESENT),
        TEST(so_does_a_slow_one, "s", PRESENT),
        TEST(so_does_a_slow_one, "s", PLAIN),
        TEST(a_quiet_second_sensor_holds_nothing, "s", PRESENT),
        QUERIES(deleting_only_the_tail_ends_no_alarm),
        TEST(a_thermostat_goes_on_working, "s", LIMIT),
        ALL_RULES(it_starts_no_device),
        ALL_RULES(nor_does_an_upload_start_one),
        TEST(one_reading_starts_it, "s", PRESENT),
        TEST(one_reading_starts_it, "barn:s", PRESENT),
        TEST(a_critical_rule_waits_too, "s", PRESENT),
        TEST(so_does_its_latch, "s", PRESENT),
        TEST(a_siren_does_not_wait, "s", PRESENT),
        TEST(another_sensor_starts_and_stops_it, "s", EACH),
        TEST(a_running_device_goes_on, "s", PRESENT),
        TEST(an_older_limit_counts_from_the_next_reading, "s", LIMIT),
        ALL_RULES(deleting_a_false_reading_releases_no_cut_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
