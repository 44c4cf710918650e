// A panel's command waits in the spool of node 3, and a stop of the site passes it.
#include "base/level.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/items.h"
#include "site/broker/node/sender.h"
#include "site/registry/state/output_rows.h"
#include "test/support/heater_site.h"

#define OFF "DEVICE DESIRE heater '{\"switch\":\"off\"}'"

enum { NO_BATTERY_MS = -3600000 };

static void say(device *who, const char *payload)
{
    uint32_t before = who->pubacks;
    publish(who, (sk_mqtt_publish){sk_slice_text("edge/heater"), sk_slice_text(payload), .qos = 1});
    UNTIL(s, who->pubacks > before);
}

static void begin_at(uint16_t level)
{
    open_at(level);
    cut();
    say(panel, "ON");
}

static void end_with(const char *expected)
{
    heal();
    assert_string_equal(heard, expected);
    close_site(s);
}

static void a_cut_out_has_the_last_word(void **state)
{
    begin_at(0);
    order("TS.CREATE casing LABELS __name__ casing");
    order("RULE CREATE hot WHEN 'casing > 50' SEVERITY critical DESIRE heater '{\"switch\":\"off\"}' {} SWITCHONLY");
    order("TS.ADD casing * 95");
    UNTIL(s, *heard);
    end_with("OFF ON OFF ");
}

static void a_persons_stop_waits_as_long_as_the_command(void **state)
{
    begin_at(0);
    order(OFF);
    pass_seconds(1);
    drop(s, heater);
    heal();
    pass_seconds(70);
    join(s, heater, 1, true, 0);
    end_with("OFF ON OFF ");
}

static void a_later_start_in_the_cut_stands(void **state)
{
    begin_at(0);
    order(OFF);
    pass_seconds(6);
    say(panel, "ON");
    end_with("OFF ON OFF ON ");
}

static void a_later_start_at_another_node_stands(void **state)
{
    begin_at(0);
    order(OFF);
    join(s, &s->devices[2], 1, false, 0);
    say(&s->devices[2], "ON");
    end_with("OFF ON ON ");
}

static void a_clock_that_is_ahead_makes_no_command_newer(void **state)
{
    begin_at(0);
    s->g.nodes[3].wall_error_ms = 3600000;
    pass_seconds(2);
    say(panel, "1");
    order(OFF);
    end_with("OFF ON OFF 1 OFF ");
}

static void a_start_ends_the_stop_and_is_not_repeated(void **state)
{
    begin_at(0);
    say(panel, "OFF");
    order(OFF);
    order("DEVICE DESIRE heater '{\"switch\":\"on\"}'");
    end_with("OFF ON ON OFF ");
}

static void a_toggle_is_not_repeated(void **state)
{
    begin_at(0);
    order(SWITCH "SEND on PUSH SEND off PUSH");
    order(OFF);
    end_with("PUSH ON ");
}

static void a_stop_goes_with_its_topic(void **state)
{
    begin_at(0);
    order(OFF);
    order("DEVICE ENTITY heater switch TYPE state COMMAND edge/other SEND on ON SEND off OFF");
    end_with("OFF ON ");
}

static void level_5_repeats_nothing(void **state)
{
    begin_at(SK_LEVEL_5);
    order(OFF);
    end_with("OFF ON ");
}

static void a_start_after_a_lone_restart_stands(void **state)
{
    open_at(0);
    order(OFF);
    pass_seconds(90);
    cut();
    restart_3(NO_BATTERY_MS);
    say(panel, "ON");
    restart_3(NO_BATTERY_MS);
    end_with("OFF ON ");
}

static void a_stop_after_a_lone_restart_stands(void **state)
{
    open_at(0);
    cut();
    restart_3(NO_BATTERY_MS);
    say(panel, "ON");
    order(OFF);
    restart_3(NO_BATTERY_MS);
    end_with("OFF ON OFF ");
}

static void a_later_start_stands_for_a_device_in_the_cut(void **state)
{
    begin_at(0);
    join(s, heater, 3, true, 0);
    order(OFF);
    pass_seconds(12);
    say(panel, "ON");
    heal();
    join(s, heater, 3, true, 0);
    end_with("ON ON OFF ON ");
}

static void a_stop_goes_with_its_device(void **state)
{
    begin_at(0);
    order(OFF);
    order("DEVICE DEL heater");
    order("DEVICE ADD heater");
    order(SWITCH "SEND on ON SEND off OFF");
    end_with("OFF ON ");
}

// ---- A heater that reports ----

static void report(sk_slice state)
{
    publish(heater, (sk_mqtt_publish){sk_slice_text("stat/heater"), state, .qos = 1});
}

static void obey(device *self, const sk_mqtt_publish *message)
{
    hear(self, message);
    report(message->payload);
}

static void begin_reporting(const char *state)
{
    open_at(0);
    order(SWITCH "TOPIC stat/heater SEND on ON SEND off OFF");
    heater->hear = obey;
    pass_seconds(1);
    report(sk_slice_text(state));
    cut();
}

static void a_start_by_hand_stands(void **state)
{
    begin_reporting("ON");
    say(panel, "ON");
    order(OFF);
    pass_seconds(6);
    report(sk_slice_text("ON"));
    pass_seconds(20);
    end_with("OFF ON ");
}

static void a_start_through_the_log_stands(void **state)
{
    begin_reporting("ON");
    say(panel, "ON");
    order(OFF);
    pass_seconds(6);
    order("MQTT PUBLISH edge/heater ON QOS 1");
    pass_seconds(20);
    end_with("OFF ON ON ");
}

static void a_report_from_before_the_stop_is_no_start(void **state)
{
    begin_reporting("ON");
    say(panel, "ON");
    heater->hear = hear;
    order(OFF);
    order("DEVICE DESIRE heater '{\"switch\":null}'");
    pass_seconds(20);
    end_with("OFF ON OFF ");
}

static void a_moments_run_is_no_start(void **state)
{
    begin_reporting("ON");
    say(panel, "ON");
    order(OFF);
    pass_seconds(20);
    report(sk_slice_text("ON"));
    end_with("OFF ON OFF ");
}

static void end_with_alarm(void)
{
    heal();
    pass_seconds(10);
    assert_int_equal(sk_outputs_troubled(node_of(s, 1)->broker.keyspace, SK_OUTPUT_AGAINST), 1);
    close_site(s);
}

static void begin_retained(void)
{
    begin_reporting("ON");
    join(s, heater, 1, false, 0);
    subscribe(s, heater, "edge/heater", 1, 0);
    publish(panel, (sk_mqtt_publish){sk_slice_text("edge/heater"), sk_slice_text("ON"), .qos = 1, .retain = true});
}

static void a_retained_start_yields_to_a_cut_out(void **state)
{
    begin_retained();
    cut_out("off");
    end_with("OFF ON OFF ");
}

static void retain_start_for_silent_switch(uint8_t qos, bool is_stored)
{
    open_at(0);
    join(s, heater, 1, is_stored, 0);
    subscribe(s, heater, "edge/heater", qos, 0);
    cut();
    publish(panel, (sk_mqtt_publish){sk_slice_text("edge/heater"), sk_slice_text("ON"), .qos = qos, .retain = true});
    cut_out("off");
}

static void a_switch_that_reports_nothing_ends_on_the_stop(void **state)
{
    for (int i = 0; i < 3; i++) {
        retain_start_for_silent_switch(i == 0, i == 2);
        end_with("OFF ON OFF ");
    }
}

static void a_device_in_the_cut_ends_on_the_stop(void **state)
{
    retain_start_for_silent_switch(1, false);
    heal();
    drop(s, heater);
    restart_3(20000);
    heal();
    pass_seconds(10);
    join(s, heater, 3, false, 0);
    subscribe(s, heater, "edge/heater", 1, 0);
    end_with("OFF ON OFF OFF ");
}

static void a_late_stop_against_a_critical_start_is_told(void **state)
{
    begin_reporting("OFF");
    say(panel, "OFF");
    cut_out("on");
    end_with_alarm();
}

static void a_start_by_hand_yields_to_a_cut_out(void **state)
{
    begin_reporting("ON");
    say(panel, "ON");
    cut_out("off");
    report(sk_slice_text("ON"));
    pass_seconds(20);
    end_with("OFF OFF ON OFF ");
}

static void a_cut_out_trusts_no_clock(void **state)
{
    begin_reporting("ON");
    restart_3(20000);
    say(panel, "ON");
    cut_out("off");
    pass_seconds(30);
    restart_3(20000); // it forgets the command's age
    end_with("OFF ON OFF ");
}

static void a_later_start_in_the_cut_yields_to_a_cut_out(void **state)
{
    begin_reporting("ON");
    cut_out("off");
    say(panel, "ON");
    end_with("OFF ON OFF ");
}

static void a_cut_out_counts_for_a_switch_that_is_off_already(void **state)
{
    begin_reporting("ON");
    heal();
    order("TS.CREATE room LABELS __name__ room");
    order("RULE CREATE warm WHEN 'room > 20' DESIRE heater '{\"switch\":\"off\"}' {} SWITCHONLY");
    order("TS.ADD room * 25");
    pass_seconds(10);
    cut();
    say(panel, "ON");
    cut_out("off");
    end_with("OFF OFF ON OFF ");
}

static void a_persons_start_ends_the_repeating_of_a_cut_out(void **state)
{
    begin_reporting("ON");
    say(panel, "ON");
    cut_out("off");
    order("DEVICE DESIRE heater '{\"switch\":\"on\"}'");
    end_with("OFF ON ON ");
}

static void a_sixth_start_against_a_cut_out_stands_and_is_told(void **state)
{
    begin_reporting("ON");
    cut_out("off");
    join(s, &s->devices[2], 1, false, 0);
    for (int i = 0; i < 6; i++) {
        say(&s->devices[2], "ON");
        pass_seconds(20);
    }
    assert_string_equal(heard, "OFF ON OFF ON OFF ON OFF ON OFF ON OFF ON ");
    end_with_alarm();
}

static void subscribe_again(void)
{
    join(s, heater, 1, false, 0);
    subscribe(s, heater, "edge/heater", 1, 0);
    pass_seconds(20);
}

static void a_retained_start_yields_at_each_subscription(void **state)
{
    for (int is_logged = 0; is_logged < 2; is_logged++) {
        begin_retained();
        heal();
        if (is_logged) order("MQTT PUBLISH edge/heater 1 QOS 1 RETAIN");
        pass_seconds(10);
        cut_out("off");
        subscribe_again();
        end_with(is_logged ? "ON 1 OFF OFF " : "ON OFF OFF ");
    }
}

// The heater is silent and has the only subscription.
static void retain_and_cut_out(const char *payload)
{
    char line[96];
    open_at(0);
    join(s, heater, 1, false, 0);
    snprintf(line, sizeof line, "MQTT PUBLISH edge/heater %s QOS 1 RETAIN", payload);
    order(line);
    subscribe(s, heater, "edge/heater", 1, 0);
    pass_seconds(1);
    *heard = 0;
    cut_out("off");
    *heard = 0;
}

static void a_reconnecting_device_is_not_pulsed(void **state)
{
    static const char *const starts[] = {"ON", "1", "TOGGLE", "go", "'{\"state\":\"ON\",\"brightness\":200}'"};
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++) {
        retain_and_cut_out(starts[i]);
        for (int times = 0; times < 3; times++) subscribe_again();
        end_with("OFF OFF OFF ");
    }
}

static void an_imported_start_is_older_than_the_cut_out(void **state)
{
    open_at(0);
    cut_out("off");
    *heard = 0;
    order("MQTT RESTORE \"\\x31\\x10\\x00\\x0bedge/heater\\x00ON\""); // a retained PUBLISH
    subscribe_again();
    end_with("OFF ");
}

static void an_imported_queue_ends_on_the_stop(void **state)
{
    for (int is_cut_out = 0; is_cut_out < 2; is_cut_out++) {
        open_at(0);
        if (is_cut_out) cut_out("off");
        else order(OFF);
        pass_seconds(1);
        drop(s, heater);
        *heard = 0;
        // A PUBLISH of QoS 1 and one of QoS 2.
        order("MQTT RESTORE \"\\x32\\x12\\x00\\x0bedge/heater\\x00\\x01\\x00ON"
              "\\x34\\x12\\x00\\x0bedge/heater\\x00\\x02\\x00go\" SESSION device2 3600");
        s->devices[2].hear = hear;
        join(s, &s->devices[2], 1, true, 1);
        end_with(is_cut_out ? "ON OFF go OFF " : "ON go ");
    }
}

static void only_another_switchs_stop_is_delivered(void **state)
{
    static const struct {
        const char *entity, *retained, *expected;
    } cases[] = {
        {SECOND, "ON2", "OFF "}, // it may be a master switch
        {"DEVICE ENTITY heater pump TYPE state COMMAND edge/heater SEND on PUSH SEND off PUSH", "PUSH", "OFF "},
        {SECOND, "OFF2", "OFF2 OFF "},
        {SECOND, "OFF", "OFF "},
        {SECOND, "ON2,ON", "OFF "},
        {"DEVICE ENTITY heater pump TYPE state COMMAND edge/pump SEND on ON2 SEND off OFF2", "OFF2", "OFF "},
        {"DEVICE ENTITY heater alias TYPE state COMMAND edge/heater SEND on ON SEND off OFF", "ON", "OFF "},
        {"DEVICE ENTITY heater button COMMAND edge/heater SEND press TOGGLE", "TOGGLE", "OFF "},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        retain_and_cut_out(cases[i].retained);
        order(cases[i].entity);
        subscribe_again();
        end_with(cases[i].expected);
    }
}

static void a_part_of_the_appliance_is_no_other_switch(void **state)
{
    retain_and_cut_out("dark");
    order(SWITCH "COMPONENT light NAME light SEND on ON SEND off OFF");
    order("DEVICE ENTITY heater switch_brightness COMPONENT light NAME brightness COMMAND edge/heater "
          "SEND 255 full SEND 0 dark");
    subscribe_again();
    end_with("OFF ");
}

static void another_devices_stop_is_delivered(void **state)
{
    retain_and_cut_out("HALT");
    order("DEVICE ADD fan");
    order("DEVICE ENTITY fan switch TYPE state COMMAND edge/heater SEND on RUN SEND off HALT");
    order("DEVICE DESIRE fan '{\"switch\":\"off\"}'");
    pass_seconds(1);
    *heard = 0;
    subscribe_again();
    end_with("HALT OFF ");
}

// The device acknowledges the command, and its connection ends before it has read anything else.
static void hear_and_leave(device *self, const sk_mqtt_publish *message)
{
    hear(self, message);
    if (message->qos) sk_mqtt_put_ack(&self->c.input, SK_MQTT_5, SK_MQTT_PUBACK, message->id, SK_MQTT_SUCCESS);
    sk_buffer_append(&self->c.input, "\xe0", 2); // DISCONNECT
    self->hear = NULL;
    self->mute = true;
}

static void a_window_of_one_loses_no_stop(void **state)
{
    for (int breaks = 1; breaks <= 2; breaks++) {
        retain_and_cut_out("go");
        for (int i = 0; i < breaks; i++) {
            heater->mute = i == 0 && breaks == 2;
            heater->hear = heater->mute ? hear : hear_and_leave;
            join(s, heater, 1, true, 1);
            if (i == 0) subscribe(s, heater, "edge/heater", 1, 0);
            pass_seconds(1);
        }
        heater->hear = hear;
        heater->mute = false;
        join(s, heater, 1, true, 1);
        end_with(breaks == 1 ? "OFF " : "OFF OFF ");
    }
}

static void a_resumed_session_gets_what_its_subscription_got(void **state)
{
    for (int i = 0; i < 4; i++) {
        bool is_for_pump = i & 1;
        uint16_t window = i >= 2;
        retain_and_cut_out(is_for_pump ? "OFF2" : "go");
        order(SECOND);
        join(s, heater, 1, true, window);
        heater->mute = true;
        subscribe(s, heater, "edge/heater", 1, 0);
        pass_seconds(1);
        *heard = 0;
        heater->mute = false;
        join(s, heater, 1, true, window);
        end_with(is_for_pump ? "OFF2 OFF " : "OFF ");
    }
}

static void hear_flags(device *self, const sk_mqtt_publish *message)
{
    hear(self, message);
    size_t size = strlen(heard);
    snprintf(heard + size, sizeof heard - size, "qos%u%s ", message->qos, message->retain ? "-retained" : "");
}

// A client may take the first message without that flag for the end of the retained ones.
static void a_subscriptions_stop_is_flagged_as_retained(void **state)
{
    retain_and_cut_out("ON");
    heater->hear = hear_flags;
    subscribe_again();
    end_with("OFF qos1-retained ");
}

// A client may hold a message of QoS 2 back until its release, so a stop of QoS 1 would overtake it.
static void a_resumed_stop_has_the_qos_of_its_message(void **state)
{
    open_at(0);
    order(SECOND);
    order("MQTT PUBLISH edge/heater OFF2 QOS 2 RETAIN");
    cut_out("off");
    join(s, heater, 1, true, 0);
    heater->mute = true;
    subscribe(s, heater, "edge/heater", 2, 0);
    pass_seconds(1);
    *heard = 0;
    heater->mute = false;
    heater->hear = hear_flags;
    join(s, heater, 1, true, 0);
    end_with("OFF qos2-retained "); // it knows the message by its id
}

static void the_stop_passes_other_retained_messages(void **state)
{
    retain_and_cut_out("go");
    order("MQTT PUBLISH edge/lamp x QOS 1 RETAIN");
    join(s, heater, 1, false, 1);
    subscribe(s, heater, "edge/#", 1, 0);
    end_with("OFF x ");
}

static void each_channel_of_a_topic_gets_its_stop(void **state)
{
    for (int starts = 0; starts < 2; starts++) {
        retain_and_cut_out(starts ? "ON2" : "OFF2");
        order(SECOND);
        order("RULE CREATE dry WHEN 'casing > 50' DESIRE heater '{\"pump\":\"off\"}' {} SWITCHONLY SEVERITY critical");
        order("TS.ADD casing * 96");
        pass_seconds(10);
        *heard = 0;
        subscribe_again();
        end_with("OFF2 OFF ");
    }
}

// The first delivery is unanswered. So the walk and then the messages wait, until there is room for no further one.
static void a_full_queue_takes_the_stop(void **state)
{
    static const char ballast[PAYLOAD_MAX];
    retain_and_cut_out("OFF2");
    order(SECOND);
    join(s, heater, 1, false, 1);
    join(s, panel, 1, false, 0);
    subscribe(s, heater, "bulk", 1, 0);
    heater->mute = true;
    publish(panel, (sk_mqtt_publish){sk_slice_text("bulk"), .qos = 1});
    pass_seconds(1);
    subscribe(s, heater, "edge/heater", 1, 0);
    const sk_mqtt_sender *sender = &sk_mqtt_find(&node_of(s, 1)->broker, sk_slice_text(heater->id))->sender;
    for (;;) {
        size_t room = OUTPUT - sender->queue.count * sizeof(sk_mqtt_item) - sender->shared_bytes - sender->own_bytes;
        if (room < 90) break;
        size_t size = room > 2 * KB ? KB : 0;
        publish(panel, (sk_mqtt_publish){sk_slice_text("bulk"), sk_slice_make(ballast, size), .qos = 1});
        run_site(s, 100 * SK_MS);
    }
    *heard = 0;
    heater->mute = false;
    sk_mqtt_put_ack(&heater->c.input, SK_MQTT_5, SK_MQTT_PUBACK, sk_mqtt_inflight(sender, 0)->id, SK_MQTT_SUCCESS);
    pass_seconds(5);
    assert_memory_equal(heard, "OFF2 OFF ", 9);
    close_site(s);
}

static void a_retained_start_stands_once_the_switch_is_started(void **state)
{
    begin_retained();
    cut_out("off");
    order("DEVICE DESIRE heater '{\"switch\":\"on\"}'");
    heal();
    subscribe_again();
    end_with("OFF ON ON ON ");
}

static void a_retained_start_yields_to_a_lesser_cut_out(void **state)
{
    begin_retained();
    cut_out_with("off", "SEVERITY warning");
    end_with("OFF ON OFF ");
}

// ---- What only KEEP switches back ----

static void end_kept(const char *word, const char *expected)
{
    cut_out_with(word, "SEVERITY critical KEEP");
    heal();
    pass_seconds(5);
    assert_string_equal(heard, expected);
    end_with_alarm();
}

static void keep_adds_nothing_behind_a_retained_start(void **state)
{
    begin_retained();
    cut_out_with("off", "SEVERITY critical KEEP");
    heal();
    pass_seconds(20);
    end_with("OFF ON OFF ");
}

static void keep_undoes_a_late_stop(void **state)
{
    begin_reporting("OFF");
    say(panel, "OFF");
    end_kept("on", "ON OFF ON ");
}

static void keep_undoes_a_start_on_another_topic(void **state)
{
    begin_reporting("ON");
    subscribe(s, heater, "edge/all", 1, 0);
    publish(panel, (sk_mqtt_publish){sk_slice_text("edge/all"), sk_slice_text("ON"), .qos = 1});
    end_kept("off", "OFF ON OFF ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_out_has_the_last_word),
        cmocka_unit_test(a_persons_stop_waits_as_long_as_the_command),
        cmocka_unit_test(a_later_start_in_the_cut_stands),
        cmocka_unit_test(a_later_start_at_another_node_stands),
        cmocka_unit_test(a_clock_that_is_ahead_makes_no_command_newer),
        cmocka_unit_test(a_start_ends_the_stop_and_is_not_repeated),
        cmocka_unit_test(a_toggle_is_not_repeated),
        cmocka_unit_test(a_stop_goes_with_its_topic),
        cmocka_unit_test(level_5_repeats_nothing),
        cmocka_unit_test(a_start_after_a_lone_restart_stands),
        cmocka_unit_test(a_stop_after_a_lone_restart_stands),
        cmocka_unit_test(a_later_start_stands_for_a_device_in_the_cut),
        cmocka_unit_test(a_stop_goes_with_its_device),
        cmocka_unit_test(a_start_by_hand_stands),
        cmocka_unit_test(a_start_through_the_log_stands),
        cmocka_unit_test(a_report_from_before_the_stop_is_no_start),
        cmocka_unit_test(a_moments_run_is_no_start),
        cmocka_unit_test(a_retained_start_yields_to_a_cut_out),
        cmocka_unit_test(a_switch_that_reports_nothing_ends_on_the_stop),
        cmocka_unit_test(a_device_in_the_cut_ends_on_the_stop),
        cmocka_unit_test(a_late_stop_against_a_critical_start_is_told),
        cmocka_unit_test(a_start_by_hand_yields_to_a_cut_out),
        cmocka_unit_test(a_cut_out_trusts_no_clock),
        cmocka_unit_test(a_later_start_in_the_cut_yields_to_a_cut_out),
        cmocka_unit_test(a_cut_out_counts_for_a_switch_that_is_off_already),
        cmocka_unit_test(a_persons_start_ends_the_repeating_of_a_cut_out),
        cmocka_unit_test(a_sixth_start_against_a_cut_out_stands_and_is_told),
        cmocka_unit_test(a_retained_start_yields_at_each_subscription),
        cmocka_unit_test(a_reconnecting_device_is_not_pulsed),
        cmocka_unit_test(an_imported_start_is_older_than_the_cut_out),
        cmocka_unit_test(an_imported_queue_ends_on_the_stop),
        cmocka_unit_test(only_another_switchs_stop_is_delivered),
        cmocka_unit_test(a_part_of_the_appliance_is_no_other_switch),
        cmocka_unit_test(another_devices_stop_is_delivered),
        cmocka_unit_test(a_window_of_one_loses_no_stop),
        cmocka_unit_test(a_resumed_session_gets_what_its_subscription_got),
        cmocka_unit_test(a_subscriptions_stop_is_flagged_as_retained),
        cmocka_unit_test(a_resumed_stop_has_the_qos_of_its_message),
        cmocka_unit_test(the_stop_passes_other_retained_messages),
        cmocka_unit_test(each_channel_of_a_topic_gets_its_stop),
        cmocka_unit_test(a_full_queue_takes_the_stop),
        cmocka_unit_test(a_retained_start_stands_once_the_switch_is_started),
        cmocka_unit_test(a_retained_start_yields_to_a_lesser_cut_out),
        cmocka_unit_test(keep_adds_nothing_behind_a_retained_start),
        cmocka_unit_test(keep_undoes_a_late_stop),
        cmocka_unit_test(keep_undoes_a_start_on_another_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
