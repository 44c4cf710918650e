// A device leaves or is lost while the site's date is ahead, and the date is then corrected.
#include "test/support/cut_node.h"

static void probe_says(const char *word)
{
    MUST("MQTT PUBLISH homie/probe/$state %s RETAIN", word);
    wait_ms(10 * MINUTE);
}

// Also adds a heater, whose commands go to the stream `sent`.
static void add_probe(enum sk_clock_source by)
{
    add_cut_out();
    MUST("RULE DROP hot");
    source = by;
    MUST("DEVICE ADOPT HOMIE");
    MUST("MQTT PUBLISH homie/probe/$homie 4.0 RETAIN");
    probe_says("ready");
}

static void leap_to(int64_t error_ms)
{
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, error_ms);
    MUST("SET other write");
    wait_ms(10000);
}

// The probe leaves after the clocks have leapt so many times by an hour.
static void expect_heater_to_stay_off(const char *condition, enum sk_clock_source by, int leaps, int64_t ahead_ms,
                                      int64_t away_ms)
{
    add_probe(by);
    MUST("TS.ADD air * 0 HOLD change LABELS __name__ air device probe");
    MUST("RULE CREATE r WHEN '%s' TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}' SAFE off",
         condition);
    for (int i = 1; i <= leaps; i++) {
        set_wrong_clock(by, i * HOUR);
        MUST("TS.ADD air * %d", -i);
        wait_ms(ahead_ms);
    }
    MUST("MQTT PUBLISH homie/probe/$state disconnected RETAIN");
    wait_ms(away_ms);
    assert_non_null(strstr(say("XRANGE sent - +"), "OFF"));
    MUST("DEL events sent");
    set_clock(SK_CLOCK_FROM_SERVER);
    if (ahead_ms > DAY) MUST("NODE SETTIME %" PRId64 " FORCE", true_ms()); // it no longer follows by itself
    wait_ms(70 * MINUTE);
    assert_null(strstr(say("XRANGE sent - +"), "ON"));
    assert_string_equal(say("XLEN events"), ":0\r\n");
    probe_says("ready");
    MUST("TS.ADD air * 1");
    wait_ms(MINUTE);
    assert_non_null(strstr(say("XRANGE sent - +"), "ON"));
}

static void a_goodbye_that_lies_ahead_gets_no_new_patience(void **state)
{
    expect_heater_to_stay_off("air < 4", SK_CLOCK_FROM_BATTERY, 4, MINUTE, 90 * MINUTE);
}

static void a_goodbye_that_seems_recent_gets_no_new_patience(void **state)
{
    expect_heater_to_stay_off("air < 4", SK_CLOCK_FROM_BATTERY, 2, MINUTE, 130 * MINUTE);
}

static void a_goodbye_long_after_the_leap_gets_no_new_patience(void **state)
{
    expect_heater_to_stay_off("air < 4", SK_CLOCK_FROM_BATTERY, 2, 30 * HOUR, 130 * MINUTE);
}

// A leap that a time server bears out counts as darkness.
static void a_goodbye_that_moves_into_darkness_gets_no_new_patience(void **state)
{
    expect_heater_to_stay_off("air < 4", SK_CLOCK_FROM_SERVER, 3, 6000, 126 * MINUTE);
}

static void a_reading_that_seems_to_follow_the_goodbye_gets_no_patience(void **state)
{
    expect_heater_to_stay_off("min(air) < 4", SK_CLOCK_FROM_BATTERY, 2, 6000, 150 * MINUTE);
}

static void expect_presence(bool is_there)
{
    const char *last = say("TS.REVRANGE skein_presence{id=probe} - %" PRId64 " COUNT 1", true_ms());
    assert_non_null(strstr(last, is_there ? "+1\r" : "+0\r"));
    assert_int_equal(!strstr(say("ALARM LIST gone"), "firing"), is_there);
}

static void expect_presence_to_go_on(bool moves_readings)
{
    add_probe(SK_CLOCK_FROM_BATTERY);
    if (!moves_readings) leap_to(HOUR);
    leap_to(moves_readings ? DAY : 2 * HOUR);
    probe_says("lost");
    MUST("RULE CREATE gone WHEN 'skein_presence == 0' TO losses");
    wait_ms(MINUTE);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(10 * MINUTE);
    expect_presence(false);
    for (int i = 1; i <= 3; i++) {
        probe_says(i % 2 ? "ready" : "lost");
        expect_presence(i % 2);
    }
    wait_ms(moves_readings ? DAY : 2 * HOUR); // the wrong date comes
    expect_presence(true);
}

static void presence_goes_on_behind_a_wrong_date(void **state)
{
    expect_presence_to_go_on(false);
}

static void presence_goes_on_after_a_move_of_readings(void **state)
{
    expect_presence_to_go_on(true);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(a_goodbye_that_lies_ahead_gets_no_new_patience),
        TEST(a_goodbye_that_seems_recent_gets_no_new_patience),
        TEST(a_goodbye_long_after_the_leap_gets_no_new_patience),
        TEST(a_goodbye_that_moves_into_darkness_gets_no_new_patience),
        TEST(a_reading_that_seems_to_follow_the_goodbye_gets_no_patience),
        TEST(presence_goes_on_behind_a_wrong_date),
        TEST(presence_goes_on_after_a_move_of_readings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
