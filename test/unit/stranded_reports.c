// A step back of the date has left a switch's "off" ahead, and the times do not show that its "on" came later.
#include "test/support/cut_node.h"

#define PLUG "switch{device=heater}"

static void plug_says(const char *word)
{
    MUST("MQTT PUBLISH stat/heater %s QOS 1", word);
    wait_ms(6000);
}

// In two leaps, so that the readings cannot move back.
static void go_ahead(void)
{
    add_cut_out();
    source = SK_CLOCK_FROM_BATTERY;
    MUST("RULE DROP hot");
    MUST("TS.ADD s * 0 HOLD change LABELS __name__ leak");
    MUST("RULE CREATE r WHEN 'leak > 0' SEVERITY critical TO events DESIRE heater '{\"switch\":\"off\"}' "
         "'{\"switch\":\"on\"}'");
    wait_ms(2000);
    for (int leaps = 1; leaps <= 2; leaps++) {
        set_wrong_clock(SK_CLOCK_FROM_BATTERY, leaps * 10 * MINUTE);
        MUST("SET other write");
        wait_ms(10000);
    }
}

static void step_back(void)
{
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(10000);
    assert_true(llabs(site_ms() - true_ms()) < 1000);
}

static void strand_off(void)
{
    go_ahead();
    plug_says("off");
    step_back();
}

// A switch's series has a fixed key, so it only counts again once it is back there.
static void rename_and_back(void)
{
    MUST("RENAME " PLUG " aside");
    MUST("RENAME aside " PLUG);
}

// A copy has the samples, but not the order of their arrival.
static void restore_from_copy(void)
{
    MUST("COPY " PLUG " aside");
    MUST("RENAME aside " PLUG);
}

static bool is_confirmed(void)
{
    return strstr(say("DEVICE ORDERS heater"), "confirmed");
}

static void trip(void)
{
    MUST("TS.ADD s * 1");
    wait_ms(2000);
}

static void expect_wait_for_answer(void)
{
    wait_ms(15000);
    assert_false(is_confirmed());
    assert_true(strtol(say("XLEN sent") + 1, NULL, 10) > 1);
    plug_says("off");
    assert_true(is_confirmed());
}

static void it_confirms_nothing_in_a_copy(void **state)
{
    strand_off();
    plug_says("on");
    restore_from_copy();
    trip();
    expect_wait_for_answer();
}

static void it_confirms_nothing_once_its_time_has_passed(void **state)
{
    strand_off();
    plug_says("on");
    restore_from_copy();
    wait_ms(25 * MINUTE);
    trip();
    expect_wait_for_answer();
}

static void it_is_no_answer_to_an_order_under_way(void **state)
{
    strand_off();
    plug_says("on");
    trip();
    restore_from_copy();
    expect_wait_for_answer();
}

static void it_is_no_answer_to_a_failed_order(void **state)
{
    strand_off();
    plug_says("on");
    trip();
    wait_ms(130000);
    assert_non_null(strstr(say("DEVICE ORDERS heater"), "failed"));
    restore_from_copy();
    MUST("TS.ADD " PLUG " %" PRId64 " 1", true_ms() - DAY); // so that the output is looked at
    expect_wait_for_answer();
}

// The date has been wrong for longer than its lead, so the true time lies in no leap.
static void it_confirms_nothing_after_a_right_stamp_under_a_wrong_leader(void **state)
{
    go_ahead();
    wait_ms(25 * MINUTE);
    plug_says("off");
    ingest(PLUG, (sk_batch_head){.timing.step_ms = 1}, true_ms(), 1, 1, 1, 1);
    step_back();
    trip();
    expect_wait_for_answer();
}

static void make_toggle(void)
{
    MUST("DEVICE ENTITY heater switch TYPE state TOPIC stat/heater COMMAND cmnd/heater SEND on FLIP SEND off FLIP");
}

static bool has_flipped(void)
{
    return strstr(say("XRANGE sent - +"), "FLIP");
}

static void a_toggle_is_stopped_after_a_rename(void **state)
{
    strand_off();
    make_toggle();
    plug_says("on");
    rename_and_back();
    trip();
    assert_true(has_flipped());
}

static void a_toggle_is_not_started_after_a_rename(void **state)
{
    go_ahead();
    make_toggle();
    plug_says("on");
    step_back();
    plug_says("off");
    rename_and_back();
    trip();
    assert_false(has_flipped());
}

static void a_later_report_confirms_without_an_answer(void **state)
{
    strand_off();
    plug_says("off");
    trip();
    wait_ms(6000);
    assert_true(is_confirmed());
}

// The plug reports only changes, and runs already. A start that counted as failed would be given again at its next report.
static void expect_stop_at_the_plug_to_stand(void)
{
    MUST("RULE DROP r");
    MUST("RULE CREATE pump WHEN 'leak > 0' TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'");
    MUST("DEL sent");
    trip();
    wait_ms(3 * MINUTE);
    assert_non_null(strstr(say("XRANGE sent - +"), "ON"));
    MUST("DEL sent");
    plug_says("off");
    wait_ms(MINUTE);
    assert_string_equal(say("XLEN sent"), ":0\r\n");
}

static void it_restarts_nothing_that_a_hand_has_stopped(void **state)
{
    go_ahead();
    plug_says("on");
    step_back();
    expect_stop_at_the_plug_to_stand();
}

static void a_true_report_in_the_once_wrong_period_restarts_nothing(void **state)
{
    go_ahead();
    step_back();
    wait_ms(15 * MINUTE);
    plug_says("on");
    wait_ms(HOUR);
    expect_stop_at_the_plug_to_stand();
}

// Zigbee2MQTT announces the group's new state, whatever its member does.
static void order_group_of_stranded_member(const char *word, const char *payload)
{
    go_ahead();
    MUST("DEVICE ADOPT HOMEASSISTANT READINGS");
    for (int i = 0; i < 2; i++) {
        const char *id = i ? "0xa" : "122_1";
        MUST("MQTT PUBLISH homeassistant/switch/%s/switch/config '{\"dev\":{\"ids\":\"zigbee2mqtt_%s\"},"
             "\"stat_t\":\"z/%s\",\"cmd_t\":\"z/%s/set\",\"avty_t\":\"z/bridge/state\"}'",
             id, id, id, id);
    }
    MUST("MQTT PUBLISH z/bridge/state online RETAIN");
    MUST("MQTT PUBLISH z/bridge/groups '[{\"friendly_name\":\"122_1\",\"id\":1,"
         "\"members\":[{\"endpoint\":1,\"ieee_address\":\"0xa\"}]}]' RETAIN");
    wait_ms(2000);
    MUST("MQTT PUBLISH z/0xa %s", payload);
    wait_ms(2000);
    step_back();
    MUST("DEVICE DESIRE zigbee2mqtt_122_1 '{\"switch\":\"%s\"}'", word);
    MUST("MQTT PUBLISH z/122_1 %s", payload);
    wait_ms(6000);
}

static void it_confirms_no_stop_of_a_group(void **state)
{
    order_group_of_stranded_member("off", "OFF");
    assert_null(strstr(say("DEVICE ORDERS zigbee2mqtt_122_1"), "confirmed"));
    MUST("MQTT PUBLISH z/0xa OFF");
    wait_ms(6000);
    assert_non_null(strstr(say("DEVICE ORDERS zigbee2mqtt_122_1"), "confirmed"));
}

static void it_holds_up_no_start_of_a_group(void **state)
{
    order_group_of_stranded_member("on", "ON");
    assert_non_null(strstr(say("DEVICE ORDERS zigbee2mqtt_122_1"), "confirmed"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(it_confirms_nothing_in_a_copy),
        TEST(it_confirms_nothing_once_its_time_has_passed),
        TEST(it_is_no_answer_to_an_order_under_way),
        TEST(it_is_no_answer_to_a_failed_order),
        TEST(it_confirms_nothing_after_a_right_stamp_under_a_wrong_leader),
        TEST(a_toggle_is_stopped_after_a_rename),
        TEST(a_toggle_is_not_started_after_a_rename),
        TEST(a_later_report_confirms_without_an_answer),
        TEST(it_restarts_nothing_that_a_hand_has_stopped),
        TEST(a_true_report_in_the_once_wrong_period_restarts_nothing),
        TEST(it_confirms_no_stop_of_a_group),
        TEST(it_holds_up_no_start_of_a_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
