// What a power cut leaves of the wishes of every spelling of one thermostat. Each has a plug that boots off.
#include "base/glob.h"
#include "test/support/cut_node.h"

#define ON  "'{\"switch\":\"on\"}'"
#define OFF "'{\"switch\":\"off\"}'"

static const struct spelling {
    const char *condition, *words;
    bool lags; // it has to wait for a window to close
} spellings[] = {
    {"WHEN 't < 4'", ON " " OFF " SAFE off REFRESH 2m", false},
    {"WHEN 't < 4'", ON " " OFF " KEEP", false},
    {"WHEN 't > 4'", OFF " " ON " KEEP", false},
    {"WHEN 'max(t) < 4'", ON " " OFF " SAFE off REFRESH 2m", false},
    {"WHEN 'max(t) > 4'", OFF " " ON " KEEP", false},
    {"WHEN 'min_over_time(t[10m]) < 4'", ON " " OFF " KEEP", false},
    {"WHEN 'min_over_time(t[30m]) < 4'", ON " " OFF " SAFE off KEEP", false},
    {"WHEN 'min_over_time(t[30m]) < 4' SEVERITY critical", ON " " OFF " SAFE off KEEP", false},
    {"WHEN 'avg_over_time(t[10m]) < 4'", ON " " OFF " SAFE off REFRESH 2m", false},
    {"SERIES FILTER __name__=t WINDOW 60000 AGGREGATION min BELOW 4 SEVERITY warning", ON " " OFF " KEEP", true},
};
enum { SPELLINGS = sizeof spellings / sizeof *spellings };

static void report_plugs(const char *state)
{
    for (int i = 0; i < SPELLINGS; i++) MUST("MQTT PUBLISH stat/p%d %s", i, state);
}

static void measure(int minutes, int value)
{
    for (int i = 0; i < 2 * minutes; i++) {
        MUST("TS.ADD t * %d", value);
        wait_ms(30000);
    }
}

static void heat(const char *hold)
{
    site.ops.clock_source = clock_source;
    source = SK_CLOCK_FROM_SERVER;
    MUST("TS.CREATE t %s LABELS __name__ t", hold);
    measure(3, 2);
    for (int i = 0; i < SPELLINGS; i++) {
        MUST("DEVICE ADD p%d", i);
        MUST("DEVICE ENTITY p%d switch TYPE state TOPIC stat/p%d COMMAND cmnd/p%d SEND on ON SEND off OFF", i, i, i);
        MUST("MQTT LINK cmnd/p%d STREAM sent%d MAXLEN 100", i, i);
        MUST("RULE CREATE r%d %s DESIRE p%d %s SWITCHONLY", i, spellings[i].condition, i, spellings[i].words);
    }
    report_plugs("ON");
    measure(4, 2);
    report_plugs("ON");
    wait_ms(5000);
    for (int i = 0; i < SPELLINGS; i++) MUST("XTRIM sent%d MAXLEN 0", i);
}

static bool is_started(int plug)
{
    char request[64];
    bool has = false;
    snprintf(request, sizeof request, "XRANGE sent%d - +", plug);
    sk_resp_value all = ask_value(&site.w, &site.client, request);
    for (size_t i = 0; i < all.count; i++)
        has |= sk_slice_equal(sk_resp_field(sk_resp_item(&all.items[i], 1), "payload")->text, sk_slice_text("ON"));
    sk_resp_value_deinit(&all);
    return has;
}

static bool is_told(int plug)
{
    char request[64];
    snprintf(request, sizeof request, "DEVICE ORDERS p%d", plug);
    sk_resp_value reply = ask_value(&site.w, &site.client, request);
    sk_slice why = sk_resp_field(sk_resp_item(sk_resp_field(&reply, "outputs"), 0), "why")->text;
    bool is = sk_glob_match(sk_slice_text("*before a power cut*"), why, false);
    sk_resp_value_deinit(&reply);
    return is;
}

static void assert_started(bool prompt_ones, bool lagging_ones)
{
    int wrong = 0;
    for (int i = 0; i < SPELLINGS; i++) {
        bool has = is_started(i);
        if (has == (spellings[i].lags ? lagging_ones : prompt_ones)) continue;
        print_error("%s %s has %sstarted its plug\n", spellings[i].condition, spellings[i].words, has ? "" : "not ");
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

static void go_dark(int64_t length_ms, bool is_guessed)
{
    cut_power(length_ms, is_guessed ? 15 * MINUTE : -length_ms, is_guessed ? SK_CLOCK_FROM_CARD : SK_CLOCK_FROM_SERVER);
    wait_ms(2000);
    assert_int_equal(guesses(), is_guessed);
    report_plugs("OFF");
}

static void thaws(bool is_guessed, int64_t silence_ms)
{
    heat("");
    go_dark(8 * HOUR, is_guessed);
    wait_ms(silence_ms);
    assert_started(false, false);
    measure(12, 15);
    assert_started(false, false);
}

static void freezes_on(bool is_guessed)
{
    heat("");
    go_dark(8 * HOUR, is_guessed);
    wait_ms(MINUTE);
    assert_started(false, false);
    MUST("TS.ADD t * 2");
    wait_ms(is_guessed ? 45000 : 15000); // under a guess, a lone reading may be the first of a buffer
    assert_started(true, false);
    measure(3, 2);
    assert_started(true, true);
}

static void earlier_outages_make_none_seem_short(void **state)
{
    heat("");
    for (int i = 0; i < 2; i++) {
        go_dark(4 * HOUR, false);
        measure(4, 2);
    }
    report_plugs("ON");
    wait_ms(5000);
    for (int i = 0; i < SPELLINGS; i++) MUST("XTRIM sent%d MAXLEN 0", i);
    go_dark(8 * HOUR, false);
    wait_ms(150000);
    assert_started(false, false);
}

// One guess is confirmed early, one late, and one never.
static void guesses_only_pause_the_wait_for_a_probe(void **state)
{
    heat("HOLD 2h");
    MUST("RULE CREATE warm WHEN 't > 10' TO events");
    for (int cut = 0; cut < 3; cut++) {
        go_dark(8 * HOUR, true);
        for (int minute = 0; minute < 50; minute++) {
            if (minute == 3 + 30 * cut) set_clock(SK_CLOCK_FROM_SERVER);
            if (minute == 15) assert_int_equal(field_of("RULE INFO warm", "unknown"), 0);
            MUST("TS.ADD busy * 1");
            wait_ms(MINUTE);
        }
    }
    assert_int_equal(field_of("RULE INFO warm", "unknown"), 1);
}

static void an_old_frost_starts_nothing(void **state)
{
    thaws(false, 150000);
}

static void nor_does_it_under_a_guess(void **state)
{
    thaws(true, 150000);
}

static void nor_when_the_sensor_reports_at_once(void **state)
{
    thaws(true, 0);
}

static void nor_when_the_rule_has_gone_blind_meanwhile(void **state)
{
    thaws(true, 15 * MINUTE);
}

static void the_first_reading_brings_the_heat_back(void **state)
{
    freezes_on(false);
}

static void so_it_does_under_a_guess(void **state)
{
    freezes_on(true);
}

static void an_outage_within_the_hold_changes_nothing(void **state)
{
    heat("");
    go_dark(2 * MINUTE, false);
    wait_ms(15000);
    assert_started(true, true);
}

static void a_guess_waits_until_it_proves_short(void **state)
{
    heat("HOLD 10m");
    go_dark(2 * MINUTE, true);
    wait_ms(30000);
    assert_started(false, false);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(15000);
    assert_started(true, true);
}

static void a_start_that_waits_is_told(void **state)
{
    heat("HOLD 10m");
    go_dark(8 * HOUR, false);
    wait_ms(30000);
    assert_started(false, false);
    assert_true(is_told(0) && is_told(3));
}

// Nobody reports a set-point again.
static void a_set_point_keeps_no_heater_cold(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    MUST("TS.CREATE t LABELS __name__ t");
    MUST("TS.ADD held * 5 HOLD CHANGE LABELS __name__ held");
    MUST("TS.ADD plain * 5 LABELS __name__ plain");
    for (int i = 0; i < 2; i++) {
        MUST("DEVICE ADD p%d", i);
        MUST("DEVICE ENTITY p%d switch COMMAND cmnd/p%d SEND on ON SEND off OFF", i, i);
        MUST("MQTT LINK cmnd/p%d STREAM sent%d MAXLEN 100", i, i);
        MUST("RULE CREATE r%d WHEN 't < on() %s' DESIRE p%d " ON " " OFF " SWITCHONLY", i, i ? "plain" : "held", i);
    }
    measure(3, 15);
    for (int is_guessed = 0; is_guessed < 2; is_guessed++) {
        MUST("DEL sent0 sent1");
        go_dark(8 * HOUR, is_guessed);
        measure(1, 2);
        assert_true(is_started(0));
        measure(7, 2);
        assert_true(is_started(1));
        measure(1, 15);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(an_old_frost_starts_nothing),
        TEST(earlier_outages_make_none_seem_short),
        TEST(guesses_only_pause_the_wait_for_a_probe),
        TEST(nor_does_it_under_a_guess),
        TEST(nor_when_the_sensor_reports_at_once),
        TEST(nor_when_the_rule_has_gone_blind_meanwhile),
        TEST(the_first_reading_brings_the_heat_back),
        TEST(so_it_does_under_a_guess),
        TEST(an_outage_within_the_hold_changes_nothing),
        TEST(a_guess_waits_until_it_proves_short),
        TEST(a_start_that_waits_is_told),
        TEST(a_set_point_keeps_no_heater_cold),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
