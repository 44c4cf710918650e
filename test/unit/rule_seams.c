// Rules that switch and look back, across a power cut of eight hours after which the site guesses the time.
#include "test/support/cut_node.h"

static int plugs;
static struct {
    double meter, temp, button;
} world_is;

static void report(int readings, double use)
{
    for (int i = 0; i < readings; i++) {
        wait_ms(10000);
        MUST("TS.MADD meter * %g temp * %g button * %g", world_is.meter += use, world_is.temp, world_is.button);
    }
}

static void begin(double temp)
{
    plugs = 0;
    world_is.meter = 100, world_is.temp = temp, world_is.button = 0;
    MUST("SPACE ALTER default OPTION promql sensors");
    MUST("TS.CREATE meter LABELS __name__ meter");
    MUST("TS.CREATE temp LABELS __name__ temp");
    MUST("TS.CREATE button LABELS __name__ button");
    report(10, 0);
}

// Each rule works a plug of its own.
static void add_rule(const char *when, const char *first, const char *second)
{
    int i = plugs++;
    MUST("DEVICE ADD p%d", i);
    MUST("DEVICE ENTITY p%d switch COMMAND cmnd/p%d SEND on ON SEND off OFF", i, i);
    MUST("MQTT LINK cmnd/p%d STREAM sent%d MAXLEN 100", i, i);
    MUST("RULE CREATE r%d WHEN %s SEVERITY warning TO e%d DESIRE p%d '{\"switch\":\"%s\"}' '{\"switch\":\"%s\"}'", i,
         when, i, i, first, second);
}

static void lose_power(void)
{
    for (int i = 0; i < plugs; i++) MUST("DEL sent%d", i);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    assert_true(guesses());
}

static void assert_each_was_sent(const char *word, bool was)
{
    int wrong = 0;
    for (int i = 0; i < plugs; i++) {
        if (was == (strstr(say("XRANGE sent%d - +", i), word) != NULL)) continue;
        print_error("r%d has %s %s\n", i, was ? "not sent" : "sent", word);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

static void what_was_counted_in_the_dark_releases_no_cut_out(void **state)
{
    begin(2);
    add_rule("'increase(meter[1m]) < 1'", "off", "on");
    add_rule("'rate(meter[1m]) < 0.01'", "off", "on");
    add_rule("'meter - meter offset 1m < 1'", "off", "on");
    add_rule("'meter < 1' WINDOW 60000 AGGREGATION range", "off", "on");
    report(15, 0);
    assert_each_was_sent("OFF", true);
    lose_power();
    world_is.meter += 400;
    report(30, 0);
    assert_each_was_sent("ON", false);
    report(15, 5);
    assert_each_was_sent("ON", true);
}

static void a_change_in_the_dark_starts_nothing(void **state)
{
    begin(2);
    add_rule("'increase(meter[15m]) > 0.5'", "on", "off");
    add_rule("'rate(meter[1m]) * 3600 > 2'", "on", "off");
    add_rule("'temp > 5' CHANGE 10m", "on", "off");
    add_rule("'temp - temp offset 1m > 5'", "on", "off");
    add_rule("'max_over_time(temp[5m]) - min_over_time(temp[5m]) > 5'", "on", "off");
    add_rule("'temp > 5' WINDOW 300000 EVERY 30000 AGGREGATION range", "on", "off");
    report(15, 0);
    lose_power();
    world_is.meter += 12, world_is.temp = 12;
    report(15, 0);
    assert_each_was_sent("ON", false);
    world_is.temp = 20;
    report(15, 0.1);
    assert_each_was_sent("ON", true);
}

// The window is open until then.
static void nor_does_it_after_a_late_confirmation(void **state)
{
    begin(2);
    add_rule("'temp > 5' WINDOW 3600000 AGGREGATION range", "on", "off");
    lose_power();
    world_is.temp = 12;
    report(70, 0);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(15, 0);
    assert_each_was_sent("ON", false);
}

static void heat_and_lose_power(void)
{
    begin(2);
    add_rule("'avg_over_time(temp[10m]) < 4'", "on", "off");
    add_rule("'min_over_time(temp[10m]) < 4'", "on", "off");
    add_rule("'temp < 4' WINDOW 600000 EVERY 20000 AGGREGATION min", "on", "off");
    report(60, 0);
    assert_each_was_sent("ON", true);
    lose_power();
}

static void a_window_of_old_frost_starts_no_heater_again(void **state)
{
    heat_and_lose_power();
    world_is.temp = 15;
    report(65, 0);
    assert_each_was_sent("OFF", true);
    assert_each_was_sent("ON", false);
}

static void a_frost_that_lasts_keeps_it_on(void **state)
{
    heat_and_lose_power();
    report(70, 0);
    assert_each_was_sent("OFF", false);
}

static void a_reboot_ends_no_alarm_and_undoes_no_stop(void **state)
{
    begin(2);
    add_rule("'max_over_time(button[10m]) == 1'", "on", "off");
    world_is.button = 1;
    report(1, 0);
    world_is.button = 0;
    report(5, 0);
    assert_each_was_sent("ON", true);
    MUST("DEVICE DESIRE p0 '{\"switch\":\"off\"}'");
    MUST("DEL sent0 e0");
    cut_power(30000, MINUTE, SK_CLOCK_FROM_CARD);
    assert_true(guesses());
    report(3, 0);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(3, 0);
    assert_each_was_sent("ON", false);
    assert_string_equal(say("XLEN e0"), ":0\r\n");
}

static void burst_and_lose_power(double use)
{
    begin(2);
    add_rule("'increase(meter[3m]) > 300'", "off", "on");
    add_rule("'rate(meter[1m]) * 60 > 100'", "off", "on");
    report(15, 0.1);
    lose_power();
    world_is.meter += use;
}

static void ordinary_use_in_the_dark_closes_no_valve(void **state)
{
    burst_and_lose_power(400);
    report(70, 0);
    assert_each_was_sent("OFF", false);
}

static void nor_does_it_when_the_time_is_confirmed(void **state)
{
    burst_and_lose_power(400);
    report(4, 0);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(30, 0);
    assert_each_was_sent("OFF", false);
}

static void a_leak_that_goes_on_closes_it_under_a_guess(void **state)
{
    burst_and_lose_power(400);
    report(13, 30);
    assert_each_was_sent("OFF", true);
}

static void so_does_a_leak_in_the_dark_once_the_time_is_known(void **state)
{
    burst_and_lose_power(8 * 60 * 400);
    report(1, 0);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(2, 0);
    assert_each_was_sent("OFF", true);
}

static void or_once_no_time_server_is_awaited(void **state)
{
    begin(2);
    add_rule("'increase(meter[1d]) > 2000'", "off", "on");
    report(5, 0);
    lose_power();
    world_is.meter += 5000;
    report(65, 0);
    assert_each_was_sent("OFF", true);
}

static void an_early_confirmation_starts_nothing(void **state)
{
    begin(2);
    add_rule("'increase(meter[15m]) > 0.5'", "on", "off");
    add_rule("'rate(meter[1m]) * 3600 > 2'", "on", "off");
    report(15, 0);
    lose_power();
    world_is.meter += 40;
    report(3, 0);
    set_clock(SK_CLOCK_FROM_SERVER);
    report(100, 0);
    assert_each_was_sent("ON", false);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(what_was_counted_in_the_dark_releases_no_cut_out),
        TEST(a_change_in_the_dark_starts_nothing),
        TEST(nor_does_it_after_a_late_confirmation),
        TEST(a_window_of_old_frost_starts_no_heater_again),
        TEST(a_frost_that_lasts_keeps_it_on),
        TEST(a_reboot_ends_no_alarm_and_undoes_no_stop),
        TEST(ordinary_use_in_the_dark_closes_no_valve),
        TEST(nor_does_it_when_the_time_is_confirmed),
        TEST(a_leak_that_goes_on_closes_it_under_a_guess),
        TEST(so_does_a_leak_in_the_dark_once_the_time_is_known),
        TEST(or_once_no_time_server_is_awaited),
        TEST(an_early_confirmation_starts_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
