// A logger with a right clock while the site's time is wrong, and every spelling of one rule.
#include "test/support/cut_node.h"

static const char *const spellings[] = {"'temp > -15' FOR 30m", "'max(temp) > -15' FOR 30m", "'temp + 0 > -15'",
                                        "'avg_over_time(temp[30m]) > -15'", "'min_over_time(temp[30m]) > -15'"};
enum { SPELLINGS = sizeof spellings / sizeof *spellings };

static void log_at(int64_t time_ms, int value)
{
    MUST("TS.ADD temp %" PRId64 " %d", time_ms, value);
    wait_ms(1);
}

static void log_live(int minutes, int value)
{
    for (int i = 0; i < minutes; i++) {
        wait_ms(MINUTE);
        log_at(true_ms(), value);
    }
}

static void watch_freezer(void)
{
    MUST("TS.CREATE temp LABELS __name__ temp");
    log_at(true_ms(), -20);
    for (int i = 0; i < SPELLINGS; i++) MUST("RULE CREATE r%d WHEN %s SEVERITY critical TO e%d", i, spellings[i], i);
    wait_ms(12000);
}

// The last eight hours. It is warm from the second until the one given.
static void upload(int warm_until, bool is_newest_first)
{
    int64_t begin_ms = true_ms() - 8 * HOUR;
    for (int64_t i = 1; i <= 96; i++) {
        int64_t at = is_newest_first ? 97 - i : i;
        log_at(begin_ms + at * 5 * MINUTE, at >= 24 && at < warm_until * 12 ? -5 : -20);
    }
    wait_ms(15000);
}

static void assert_each_has_told(int times)
{
    int wrong = 0;
    for (int i = 0; i < SPELLINGS; i++) {
        char request[40];
        int fired = 0, resolved = 0;
        snprintf(request, sizeof request, "XRANGE e%d - +", i);
        sk_resp_value all = ask_value(&site.w, &site.client, request);
        for (size_t k = 0; k < all.count; k++) {
            sk_slice event = sk_resp_field(sk_resp_item(&all.items[k], 1), "event")->text;
            fired += sk_slice_equal(event, sk_slice_text("firing"));
            resolved += sk_slice_equal(event, sk_slice_text("resolved"));
        }
        sk_resp_value_deinit(&all);
        if (fired == times && resolved == times) continue;
        print_error("%s has fired %d times and resolved %d times\n", spellings[i], fired, resolved);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

static void return_with_a_guess(void)
{
    watch_freezer();
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    assert_true(guesses());
}

static void a_backlog_is_judged_when_the_guess_ends(void **state)
{
    return_with_a_guess();
    upload(5, false);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(MINUTE);
    assert_each_has_told(1);
}

static void a_backlog_is_judged_once_under_a_guess_that_lasts(void **state)
{
    return_with_a_guess();
    upload(5, false);
    log_live(3, -20);
    assert_each_has_told(1);
    assert_null(strstr(say("ALARM LIST STATE firing"), "clock that is"));
    log_live(45, -5);
    log_live(40, -20);
    assert_each_has_told(2);
    cut_power(MINUTE, 0, SK_CLOCK_FROM_CARD);
    log_live(3, -20);
    set_clock(SK_CLOCK_FROM_SERVER);
    log_live(3, -20);
    assert_each_has_told(2);
}

static void a_backlog_may_come_newest_first_under_a_guess(void **state)
{
    return_with_a_guess();
    upload(5, true);
    log_live(3, -20);
    set_clock(SK_CLOCK_FROM_SERVER);
    log_live(3, -20);
    assert_each_has_told(1);
}

static void an_excursion_may_outlast_the_guess(void **state)
{
    return_with_a_guess();
    upload(9, false);
    log_live(3, -5);
    set_clock(SK_CLOCK_FROM_SERVER);
    log_live(1, -5);
    log_live(40, -20);
    assert_each_has_told(1);
}

// Neither a time server nor a live reading ever comes.
static void a_guess_reaches_a_backlog(void **state)
{
    return_with_a_guess();
    upload(3, false);
    for (int i = 0; i < 4 * 12; i++) wait_ms(5 * MINUTE);
    for (int i = 0; i < SPELLINGS; i++) assert_non_null(strstr(say("XRANGE e%d - +", i), "\nevent\r\n$6\r\nfiring"));
    set_clock(SK_CLOCK_FROM_SERVER);
    log_live(2, -20);
    assert_each_has_told(1);
}

static void a_backlog_is_judged_when_a_year_ahead_ends(void **state)
{
    watch_freezer();
    cut_power(8 * HOUR, -8 * HOUR, SK_CLOCK_FROM_SERVER);
    set_wrong_clock(SK_CLOCK_FROM_SERVER, YEAR);
    wait_ms(10000);
    assert_true(site_ms() > true_ms() + YEAR / 2);
    upload(5, false);
    log_live(2, -20);
    set_clock(SK_CLOCK_FROM_SERVER);
    log_live(2, -20);
    assert_true(site_ms() < true_ms() + MINUTE);
    assert_each_has_told(1);
}

static void a_stray_raises_nothing_under_a_guess(void **state)
{
    return_with_a_guess();
    log_at(true_ms() + DAY, -5);
    // If nothing kept pace before it has settled, it would be a sensor's only reading.
    for (int i = 0; i < 2; i++) {
        wait_ms(10000);
        log_at(true_ms(), -20);
    }
    log_live(3, -20);
    log_at(true_ms() + 2 * HOUR, -5);
    log_live(3, -20);
    set_clock(SK_CLOCK_FROM_SERVER);
    log_live(3, -20);
    assert_each_has_told(0);
}

// Its buffer switches nothing. Later its clock falls to a little behind the guess.
static void a_cut_out_follows_a_right_clock_under_a_guess(void **state)
{
    add_cut_out();
    MUST("TS.ADD casing * 20");
    wait_ms(5000);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    for (int i = 30; i; i--) MUST("TS.ADD casing %" PRId64 " %d", true_ms() - i * 10000, i / 10 == 1 ? 90 : 20);
    for (int i = 0; i < 200; i++) {
        wait_ms(2000);
        MUST("TS.ADD casing %" PRId64 " %d", i < 100 ? true_ms() : site_ms() - 7000, i / 10 % 10 == 4 ? 90 : 20);
        if (i == 39) assert_null(strstr(say("XRANGE sent - +"), "OFF"));
        if (i == 43 || i == 147) assert_non_null(strstr(say("XREVRANGE sent + - COUNT 1"), "OFF"));
        if (i == 75) assert_non_null(strstr(say("XREVRANGE sent + - COUNT 1"), "ON"));
    }
}

static void casing_at(int readings, int value)
{
    for (int i = 0; i < readings; i++) {
        MUST("TS.ADD casing %" PRId64 " %d", true_ms(), value);
        wait_ms(2500);
    }
}

static void cool_stray(int64_t ahead_ms)
{
    MUST("TS.ADD casing %" PRId64 " 20", true_ms() + ahead_ms);
    wait_ms(2000);
}

static void watch_casing(bool switches)
{
    add_cut_out();
    MUST("RULE CREATE plain WHEN 'casing > 80' SEVERITY critical TO plain");
    MUST("RULE CREATE query WHEN 'max(casing) > 80' SEVERITY critical TO query %s",
         switches ? "DESIRE heater '{\"switch\":\"off\"}' '{\"switch\":\"on\"}'" : "");
    casing_at(4, 95);
}

static void assert_events(const char *count)
{
    assert_string_equal(say("XLEN plain"), count);
    assert_string_equal(say("XLEN query"), count);
}

// Only the second in a row is a clock's. If the query switches, the last ones lie before another stray.
static void strays_among_present_readings_end_nothing(void **state)
{
    const int64_t leads[] = {3 * HOUR, 3 * HOUR, 3 * HOUR, *state ? 20 * HOUR : 3 * HOUR, 3 * HOUR};
    watch_casing(*state);
    for (size_t i = 0; i < sizeof leads / sizeof *leads; i++) {
        casing_at(4, 95);
        cool_stray(leads[i]);
        assert_events(":1\r\n");
    }
    cool_stray(3 * HOUR);
    assert_events(":2\r\n");
}

static void the_end_of_a_guess_brings_no_stray_nearer(void **state)
{
    watch_casing(true);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    casing_at(4, 95);
    cool_stray(3 * HOUR);
    casing_at(*state ? 0 : 4, 95);
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_false(guesses());
    casing_at(4, 95);
    cool_stray(3 * HOUR);
    casing_at(4, 95);
    assert_events(":1\r\n");
    casing_at(4, 20);
    assert_events(":2\r\n");
}

static void a_stray_behind_a_corrected_clock_holds_no_alarm(void **state)
{
    watch_casing(true);
    for (int i = 0; i < 4; i++) {
        MUST("TS.ADD casing %" PRId64 " 95", true_ms() + HOUR);
        wait_ms(2500);
    }
    casing_at(4, 95);
    cool_stray(3 * HOUR);
    casing_at(4, 95);
    assert_events(":1\r\n");
    casing_at(8, 20);
    assert_events(":2\r\n");
    casing_at(8, 95);
    assert_events(":3\r\n");
}

static const char *const switches[] = {"'t %s'", "'max(t) %s'", "'max_over_time(t[1m]) %s' EVERY 2s"};
enum { SWITCHES = sizeof switches / sizeof *switches };

// Each spelling works a plug of its own. Then the power is cut for eight hours.
static void switch_by(const char *test, const char *first, const char *second, int value)
{
    MUST("TS.CREATE t LABELS __name__ t");
    for (int i = 0; i < SWITCHES; i++) {
        char when[80];
        snprintf(when, sizeof when, "%s", switches[i]);
        char *gap = strchr(when, '%');
        *gap = 0;
        MUST("DEVICE ADD p%d", i);
        MUST("DEVICE ENTITY p%d switch TYPE state TOPIC stat/p%d COMMAND cmnd/p%d SEND on ON SEND off OFF", i, i, i);
        MUST("MQTT LINK cmnd/p%d STREAM sent%d MAXLEN 100", i, i);
        MUST("RULE CREATE s%d WHEN %s%s%s SEVERITY warning TO e%d DESIRE p%d '{\"switch\":\"%s\"}' "
             "'{\"switch\":\"%s\"}'",
             i, when, test, gap + 2, i, i, first, second);
    }
    for (int i = 0; i < 20; i++) {
        wait_ms(5000);
        MUST("TS.ADD t %" PRId64 " %d", true_ms(), value);
    }
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    for (int i = 0; i < SWITCHES; i++) MUST("DEL sent%d", i);
}

static void assert_each_was_sent(const char *word, bool was)
{
    int wrong = 0;
    for (int i = 0; i < SWITCHES; i++) {
        if (was == (strstr(say("XRANGE sent%d - +", i), word) != NULL)) continue;
        print_error("%s has %s %s\n", switches[i], was ? "not sent" : "sent", word);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

static void report(int64_t time_ms, int value, int64_t then_ms)
{
    MUST("TS.ADD t %" PRId64 " %d", time_ms, value);
    wait_ms(then_ms);
}

// It begins at the guess. The last two hours have the second value.
static void upload_night(int early, int late, bool is_newest_first)
{
    int64_t begin_ms = site_ms(), step_ms = (true_ms() - begin_ms - 1000) / 96;
    for (int i = 0; i <= 96; i++) {
        int at = is_newest_first ? 96 - i : i;
        report(begin_ms + at * step_ms, at < 72 ? early : late, at ? 1 : 3000);
    }
}

static void assert_only_new_frost_heats(bool is_newest_first)
{
    upload_night(0, 15, is_newest_first);
    for (int i = 0; i < 3; i++) {
        wait_ms(4 * MINUTE);
        report(true_ms(), 15, 0);
    }
    assert_each_was_sent("ON", false);
    for (int i = 0; i < 20; i++) {
        wait_ms(5000);
        report(true_ms(), 0, 0);
    }
    assert_each_was_sent("ON", true);
}

static void a_buffer_starts_no_heater_under_a_guess(void **state)
{
    switch_by("< 4", "on", "off", 10);
    assert_only_new_frost_heats(false);
}

static void nor_does_one_that_comes_newest_first(void **state)
{
    switch_by("< 4", "on", "off", 10);
    assert_only_new_frost_heats(true);
}

static void nor_does_one_that_follows_live_readings(void **state)
{
    switch_by("< 4", "on", "off", 10);
    for (int i = 0; i < 3; i++) report(true_ms(), 15, 3000);
    assert_only_new_frost_heats(false);
}

static void a_buffer_ends_no_cut_out_under_a_guess(void **state)
{
    switch_by("> 80", "off", "on", 20);
    for (int i = 0; i < 7; i++) report(true_ms(), 95, 3000);
    assert_each_was_sent("OFF", true);
    for (int i = 0; i < SWITCHES; i++) MUST("DEL sent%d", i);
    upload_night(20, 95, false);
    for (int i = 0; i < 4; i++) report(true_ms(), 95, 30000);
    assert_each_was_sent("ON", false);
}

// It has tripped before the cut, and the logger then sends what it has kept since.
static void cut_out_and_lose_power(int64_t *last_ms)
{
    switch_by("> 80", "off", "on", 20);
    set_clock(SK_CLOCK_FROM_SERVER);
    for (int i = 0; i < 4; i++) report(*last_ms = true_ms(), 95, 50000);
    assert_each_was_sent("OFF", true);
    wait_ms(10 * MINUTE);
    MUST("SET last write");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    for (int i = 0; i < SWITCHES; i++) MUST("DEL sent%d", i);
}

static void assert_only_a_present_reading_releases(int64_t last_ms)
{
    for (int64_t i = 1; i <= 3; i++) report(last_ms + i * 50000, 20, 1);
    wait_ms(4 * MINUTE);
    assert_each_was_sent("ON", false);
    for (int i = 0; i < 14; i++) report(site_ms(), 20, 15000);
    assert_each_was_sent("ON", true);
}

static void a_buffer_from_before_the_cut_releases_nothing(void **state)
{
    int64_t last_ms;
    cut_out_and_lose_power(&last_ms);
    assert_only_a_present_reading_releases(last_ms);
}

static void nor_does_one_that_keeps_pace_with_a_resent_reading(void **state)
{
    int64_t last_ms;
    cut_out_and_lose_power(&last_ms);
    report(last_ms - 50000, 96, 70000);
    assert_only_a_present_reading_releases(last_ms);
}

static void an_only_reading_switches_under_a_guess(void **state)
{
    switch_by("> 0.5", "off", "on", 0);
    MUST("RULE CREATE plain WHEN 't > 0.5' SEVERITY critical TO plain");
    MUST("RULE CREATE query WHEN 'max(t) > 0.5' SEVERITY critical TO query");
    report(true_ms(), 1, 40000);
    assert_each_was_sent("OFF", true);
    assert_non_null(strstr(say("XRANGE plain - +"), "firing"));
    assert_non_null(strstr(say("XRANGE query - +"), "firing"));
}

static void a_clock_that_shares_the_guess_cuts_out_at_once(void **state)
{
    switch_by("> 80", "off", "on", 20);
    report(site_ms(), 95, 4000);
    assert_each_was_sent("OFF", true);
}

static void a_clock_that_shares_the_guess_starts_a_heater(void **state)
{
    switch_by("< 4", "on", "off", 10);
    wait_ms(MINUTE);
    for (int i = 0; i < 14; i++) report(site_ms(), 0, 5000);
    assert_each_was_sent("ON", true);
}

// A program on the Pi stamps by the date that the Pi had saved, which lies before the last reading.
static void a_clock_behind_the_guess_cuts_out(void **state)
{
    switch_by("> 80", "off", "on", 20);
    for (int i = 0; i < 8; i++) report(site_ms() - 20 * MINUTE, i < 4 ? 20 : 95, 5000);
    assert_each_was_sent("OFF", true);
    assert_each_was_sent("ON", false);
    set_clock(SK_CLOCK_FROM_SERVER);
    for (int i = 0; i < 4; i++) report(true_ms(), 95, 5000);
    assert_each_was_sent("ON", false);
}

static void a_lagging_clock_that_strays_or_is_set_ends_no_cut_out(void **state)
{
    switch_by("> 80", "off", "on", 20);
    for (int i = 0; i < 12; i++) report(site_ms() - 20 * MINUTE + (i == 8 ? DAY : 0), i < 4 ? 20 : 95, 5000);
    assert_each_was_sent("OFF", true);
    assert_each_was_sent("ON", false);
    for (int i = 0; i < 4; i++) report(true_ms(), 95, 15000);
    assert_each_was_sent("ON", false);
}

static void a_forecast_may_come_newest_first_under_a_guess(void **state)
{
    switch_by("< 4", "on", "off", 10);
    MUST("TS.ALTER t HOLD 10d");
    for (int64_t hours = 3; hours >= 0; hours--) report(site_ms() + hours * HOUR, hours == 3 ? 1 : 10, 1);
    wait_ms(MINUTE);
    assert_each_was_sent("ON", false);
}

static void a_backlog_is_judged_when_a_router_corrects_its_date(void **state)
{
    return_with_a_guess();
    set_wrong_clock(SK_CLOCK_FROM_SERVER, site.error_ms + MINUTE);
    wait_ms(10000);
    assert_false(guesses());
    upload(5, false);
    set_clock(SK_CLOCK_FROM_SERVER);
    log_live(3, -20);
    assert_each_has_told(1);
}

int main(void)
{
#define TEST(name)         cmocka_unit_test_setup_teardown(name, site_open, site_close)
#define VARIANT(name, how) {#name " " how, name, site_open, site_close, (void *)(uintptr_t)(how)}
    const struct CMUnitTest tests[] = {
        TEST(a_backlog_is_judged_when_the_guess_ends),
        TEST(a_backlog_is_judged_once_under_a_guess_that_lasts),
        TEST(a_backlog_may_come_newest_first_under_a_guess),
        TEST(an_excursion_may_outlast_the_guess),
        TEST(a_guess_reaches_a_backlog),
        TEST(a_backlog_is_judged_when_a_year_ahead_ends),
        TEST(a_stray_raises_nothing_under_a_guess),
        TEST(a_cut_out_follows_a_right_clock_under_a_guess),
        TEST(strays_among_present_readings_end_nothing),
        VARIANT(strays_among_present_readings_end_nothing, "for a switch"),
        TEST(a_stray_behind_a_corrected_clock_holds_no_alarm),
        TEST(the_end_of_a_guess_brings_no_stray_nearer),
        VARIANT(the_end_of_a_guess_brings_no_stray_nearer, "that has come last"),
        TEST(a_buffer_starts_no_heater_under_a_guess),
        TEST(nor_does_one_that_comes_newest_first),
        TEST(nor_does_one_that_follows_live_readings),
        TEST(a_buffer_ends_no_cut_out_under_a_guess),
        TEST(a_buffer_from_before_the_cut_releases_nothing),
        TEST(nor_does_one_that_keeps_pace_with_a_resent_reading),
        TEST(an_only_reading_switches_under_a_guess),
        TEST(a_clock_that_shares_the_guess_cuts_out_at_once),
        TEST(a_clock_that_shares_the_guess_starts_a_heater),
        TEST(a_clock_behind_the_guess_cuts_out),
        TEST(a_lagging_clock_that_strays_or_is_set_ends_no_cut_out),
        TEST(a_forecast_may_come_newest_first_under_a_guess),
        TEST(a_backlog_is_judged_when_a_router_corrects_its_date),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
