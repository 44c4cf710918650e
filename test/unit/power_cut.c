// A node without a clock battery, through power cuts and the steps that confirm its time.
#include "node/space/timekeeper.h"
#include "redis/keyspace/site_time.h"
#include "server/command/command.h"
#include "server/report/promises.h"
#include "site/broker/node/mqtt.h"
#include "site/registry/state/order_rows.h"
#include "test/support/cut_node.h"

static const enum sk_clock_source served_pi = SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER;

static int count_near(const char *key, int64_t time_ms)
{
    return (int)strtol(say("TS.RANGE %s %" PRId64 " %" PRId64, key, time_ms - 400, time_ms + 400) + 1, NULL, 10);
}

static bool is_recorded(enum sk_time_period_kind kind, int64_t time_ms)
{
    sk_time_period period;
    return sk_time_period_after(sk_time_record(site.w.node->broker.keyspace), kind, (uint64_t)time_ms, &period) &&
           period.from_ms <= (uint64_t)time_ms;
}

// Returns its true time.
static int64_t report(int value)
{
    int64_t now_ms = true_ms();
    MUST("TS.ADD s * %d LABELS kind temp", value);
    wait_ms(2000);
    return now_ms;
}

static void readings_move_and_count_once(void **state)
{
    const int64_t saved_ms[] = {40 * MINUTE, -DAY}; // the second date is ahead
    MUST("RULE CREATE r SERIES FILTER kind=temp ABOVE 50 TO events");
    MUST("UPLINK CREATE up SERIES");
    for (int i = 0; i < 2; i++) {
        int64_t before_ms = report(1);
        cut_power(8 * HOUR, saved_ms[i], SK_CLOCK_FROM_CARD);
        assert_true(guesses() && site_ms() > before_ms);
        int64_t hot_ms = report(77 + i), cold_ms = report(2), own_ms = site_ms();
        MUST("TS.ADD own %" PRId64 " 5", own_ms);
        assert_string_equal(say("XLEN events"), i ? ":6\r\n" : ":2\r\n");
        assert_null(strstr(say("UPLINK NEXT up"), i ? "\n78\r" : "\n77\r"));
        int64_t stamp_ms = site_ms(), arrival_ms = true_ms();
        set_clock(SK_CLOCK_FROM_SERVER);
        ingest("overtaken", (sk_batch_head){.timing.step_ms = 1}, stamp_ms, 1, 1, 3, 3);
        assert_false(guesses());
        assert_true(count_near("s", before_ms) == 1 && count_near("s", hot_ms) == 1 && count_near("s", cold_ms) == 1);
        assert_true(count_near("own", own_ms) == 1 && count_near("overtaken", arrival_ms) == 1);
        assert_true(is_recorded(SK_PERIOD_DARK, before_ms + 7 * HOUR) && !is_recorded(SK_PERIOD_DARK, hot_ms));
        assert_non_null(strstr(say("UPLINK NEXT up"), i ? "\n78\r" : "\n77\r"));
        assert_int_equal(field_of("UPLINK INFO up", "lost"), 0);
        report(60);
        report(3);
        assert_string_equal(say("XLEN events"), i ? ":8\r\n" : ":4\r\n");
    }
    assert_int_equal(field_of("TS.INFO s", "totalSamples"), 10);
}

static void buckets_follow_the_move(void **state)
{
    MUST("TS.DOWNSAMPLE SET s RAW 1h KEEP sum 1m 30d");
    report(1);
    cut_power(8 * HOUR, MINUTE, SK_CLOCK_FROM_BATTERY);
    int64_t first_ms = true_ms() / MINUTE * MINUTE;
    for (int i = 0; i < 100; i++) report(1);
    set_clock(SK_CLOCK_FROM_SERVER);
    for (int i = 0; i < 3; i++) {
        wait_ms(2 * HOUR);
        report(0);
    }
    assert_non_null(strstr(say("TS.RANGE s %" PRId64 " + AGGREGATION sum 31536000000", first_ms), "100\r"));
    assert_non_null(strstr(say("TS.RANGE s - + AGGREGATION sum 31536000000"), "101\r"));
}

static void a_late_confirmation_leaves_readings_marked(void **state)
{
    MUST("UPLINK CREATE up SERIES");
    report(1);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    int64_t stamp_ms = site_ms();
    report(77);
    wait_ms(11 * MINUTE);
    assert_non_null(strstr(say("UPLINK NEXT up"), "\n77\r"));
    assert_non_null(strstr(say("NODE SETTIME %" PRId64, EPOCH - DAY), "stored later times"));
    assert_non_null(strstr(say("NODE SETTIME %" PRId64, EPOCH + YEAR), "30 days"));
    assert_non_null(strstr(say("NODE SETTIME noon"), "milliseconds"));
    MUST("NODE SETTIME %" PRId64, true_ms() + HOUR); // the wrong zone
    wait_ms(1000);
    MUST("NODE SETTIME %" PRId64 " FORCE", true_ms());
    wait_ms(1000);
    assert_true(!guesses() && count_near("s", stamp_ms) == 1 && is_recorded(SK_PERIOD_GUESSED, stamp_ms));
    assert_int_equal(count_near("s", report(2)), 1);
    assert_non_null(strstr(say("TS.RANGE s - + NOTES"), "not sure of the time"));
    assert_non_null(strstr(say("TS.MRANGE - + NOTES FILTER kind=temp"), "not sure of the time"));
    assert_non_null(strstr(say("TS.RANGE s - + AGGREGATION max 1000 NOTES"), "not sure of the time"));
    assert_null(strstr(say("TS.RANGE s %" PRId64 " + NOTES", true_ms() - MINUTE), "not sure of the time"));
    assert_false(is_recorded(SK_PERIOD_DARK, true_ms()));
}

static void deadlines_lose_two_outages_and_locks_none(void **state)
{
    MUST("MQTT PUBLISH short on RETAIN EX 25000");
    MUST("MQTT PUBLISH long on RETAIN EX 36000");
    MUST("MQTT RESTORE \"\" SESSION visitor 25000");
    MUST("MQTT RESTORE \"\" SESSION resident 36000");
    cut_power(4 * HOUR, -2 * HOUR, SK_CLOCK_FROM_CARD);
    int64_t stamp_ms = site_ms();
    cut_power(4 * HOUR, 0, SK_CLOCK_FROM_CARD);
    MUST("MQTT PUBLISH fresh on RETAIN EX 60");
    MUST("LOCK job 60000");
    set_clock(SK_CLOCK_FROM_CARD); // by hand
    assert_true(!guesses() && is_recorded(SK_PERIOD_GUESSED, stamp_ms));
    const char *reply = say("MQTT GET #");
    assert_true(!strstr(reply, "short") && strstr(reply, "long") && strstr(reply, "fresh"));
    reply = say("MQTT CLIENTS *");
    assert_true(!strstr(reply, "visitor") && strstr(reply, "resident"));
    assert_string_equal(say("EXISTS job"), ":1\r\n");
}

// Connects with a stored session, subscribes unless `filter` is NULL, and leaves. Returns the topics that it has got.
static const char *visit(const char *id, const char *filter)
{
    static char topics[200];
    connection device = {0};
    device.client = sk_node_client_open_as(site.w.node, &sk_mqtt_dialect, &device, "10.0.1.1:1");
    sk_mqtt_put_connect(
        &device.input,
        &(sk_mqtt_connect){.version = SK_MQTT_5, .client_id = sk_slice_text(id), .session_expiry_s = SK_MQTT_NEVER});
    if (filter)
        sk_mqtt_put_subscribe(&device.input, SK_MQTT_5, SK_MQTT_SUBSCRIBE, 1, (sk_slice){0},
                              &(sk_mqtt_subscription){.text = sk_slice_text(filter), .qos = 1}, 1);
    for (int i = 0; i < 5; i++) {
        feed(&site.w, &device);
        wait_ms(200);
    }
    assert_true(device.client && device.output.size && !device.input.size);
    topics[0] = 0;
    sk_mqtt_frame frame;
    for (size_t at = 0, length = 0; at < device.output.size; at += frame.size) {
        sk_mqtt_packet packet;
        assert_false(sk_mqtt_frame_read(sk_buffer_part(&device.output, at, device.output.size - at), SIZE_MAX, &frame));
        assert_false(sk_mqtt_decode(&frame, SK_MQTT_5, SK_MQTT_FROM_SERVER, &packet));
        if (packet.type != SK_MQTT_PUBLISH) continue;
        length += (size_t)snprintf(topics + length, sizeof topics - length, "%.*s ", (int)packet.publish.topic.size,
                                   (const char *)packet.publish.topic.data);
    }
    disconnect(&site.w, &device);
    wait_ms(500);
    return topics;
}

static void no_message_comes_late_under_a_guess(void **state)
{
    site.serves_mqtt = true;
    site_cut_power(SK_S);
    (void)visit("early", "#");
    (void)visit("late", "#");
    (void)visit("member", "$share/group/#");
    MUST("MQTT PUBLISH a-short on QOS 1 RETAIN EX 600");
    MUST("MQTT PUBLISH b-long on QOS 1 RETAIN EX 36000");
    MUST("MQTT PUBLISH c-endless on QOS 1 RETAIN");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    MUST("MQTT PUBLISH d-fresh on QOS 1 RETAIN EX 600");
    assert_true(guesses());
    assert_string_equal(visit("early", NULL), "c-endless d-fresh ");
    assert_string_equal(visit("member", NULL), "c-endless d-fresh ");
    assert_string_equal(visit("new", "#"), "c-endless d-fresh ");
    assert_null(strstr(say("MQTT GET #"), "a-short"));
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_string_equal(visit("late", NULL), "b-long c-endless d-fresh ");
    assert_string_equal(visit("newer", "#"), "b-long c-endless d-fresh ");
}

// Its client leaves after so many turns.
static void publish_expiring(const char *topic, uint32_t expiry_s, int turns)
{
    connection device = {0};
    device.client = sk_node_client_open_as(site.w.node, &sk_mqtt_dialect, &device, "10.0.1.2:1");
    sk_mqtt_put_connect(&device.input, &(sk_mqtt_connect){.version = SK_MQTT_5, .client_id = sk_slice_text("panel")});
    feed(&site.w, &device);
    wait_ms(200);
    sk_mqtt_put_publish(&device.input, SK_MQTT_5,
                        &(sk_mqtt_publish){.topic = sk_slice_text(topic),
                                           .payload = sk_slice_text("on"),
                                           .qos = 1,
                                           .id = 1,
                                           .retain = true,
                                           .expires = true,
                                           .expiry_s = expiry_s});
    feed(&site.w, &device);
    for (int i = 0; i < turns; i++) turn(&site.w, SK_MS);
    disconnect(&site.w, &device);
}

static void make_mergeable_space(void)
{
    site.serves_mqtt = true;
    site_cut_power(SK_S);
    MUST("SPACE CREATE barn PREFIX barn/ PROTOCOL crdt OPTION mqtt yes");
    wait_ms(3000);
}

// The power fails at each step of its way through the spool.
static void no_spooled_message_comes_late(void **state)
{
    make_mergeable_space();
    (void)visit("heater", "barn/#");
    site.ops.clock_source = clock_source;
    for (int turns = 0; turns < 6; turns++) {
        publish_expiring("barn/heat", 600, turns);
        site.error_ms -= 8 * HOUR;
        source = SK_CLOCK_FROM_CARD;
        site_cut_power((sk_ns)(8 * HOUR) * SK_MS);
        assert_true(guesses());
        assert_string_equal(visit("heater", NULL), "");
        set_clock(SK_CLOCK_FROM_SERVER);
    }
    publish_expiring("barn/heat", 600, 20);
    assert_string_equal(visit("heater", NULL), "barn/heat ");
}

static void no_message_of_a_mergeable_space_comes_late(void **state)
{
    make_mergeable_space();
    publish_expiring("barn/a-short", 600, 20);
    publish_expiring("barn/b-long", 36000, 20);
    assert_string_equal(visit("before", "barn/#"), "barn/a-short barn/b-long ");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    publish_expiring("barn/c-fresh", 36000, 20);
    publish_expiring("barn/d-brief", 3600, 20);
    publish_expiring("barn/e-over", 1, 20);
    wait_ms(2000);
    assert_true(guesses());
    assert_string_equal(visit("new", "barn/#"), "barn/c-fresh barn/d-brief ");
    MUST("NODE SETTIME %" PRId64, true_ms());
    wait_ms(2000);
    assert_string_equal(visit("newer", "barn/#"), "barn/b-long barn/c-fresh barn/d-brief ");
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_string_equal(visit("later", "barn/#"), "barn/b-long barn/c-fresh barn/d-brief ");
    wait_ms(3 * HOUR);
    assert_string_equal(visit("newest", "barn/#"), "barn/c-fresh ");
}

// Their deadlines are dates. Nothing that needs a whole time to live can be built on them.
static void keys_of_a_mergeable_space_expire_by_the_sites_date(void **state)
{
    make_mergeable_space();
    MUST("SET barn/old v EX 600");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    MUST("SET barn/brief v EX 3600");
    assert_int_equal(say("LOCK barn/job 60000")[0], '-');
    assert_int_equal(say("SET barn/job me NX EX 60")[0], '-');
    assert_string_equal(say("EXISTS barn/old barn/brief"), ":2\r\n");
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_string_equal(say("EXISTS barn/old barn/brief"), ":0\r\n");
}

static void any_login_of_a_person_can_ask_the_time(void **state)
{
    MUST("ACL SETUSER flat on nopass +ts.query +@connection");
    MUST("AUTH flat any");
    assert_true(site_ms() > 0);
}

static void a_sound_clock_is_believed_until_a_server_refutes_it(void **state)
{
    MUST("MQTT RESTORE \"\" SESSION visitor 32400");
    int64_t before_ms = report(1);
    cut_power(8 * HOUR, -8 * HOUR, SK_CLOCK_FROM_BATTERY);
    assert_true(!guesses() && is_recorded(SK_PERIOD_DARK, before_ms + HOUR));
    assert_non_null(strstr(say("NODE SETTIME %" PRId64, true_ms() + HOUR), "set those"));
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_BATTERY);
    int64_t stamp_ms = site_ms();
    assert_true(!guesses() && strstr(say("MQTT CLIENTS *"), "visitor"));
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_true(is_recorded(SK_PERIOD_GUESSED, stamp_ms) && !strstr(say("MQTT CLIENTS *"), "visitor"));
}

// The clock starts with the time of the cut, as a Pi's does in a container.
static void messages_expire_in_an_outage_that_seemed_short(void **state)
{
    MUST("MQTT PUBLISH short on RETAIN EX 600");
    MUST("MQTT PUBLISH long on RETAIN EX 36000");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_BATTERY);
    MUST("MQTT PUBLISH fresh on RETAIN EX 600");
    set_clock(SK_CLOCK_FROM_SERVER);
    const char *reply = say("MQTT GET #");
    assert_true(!strstr(reply, "short") && strstr(reply, "long") && strstr(reply, "fresh"));
}

// The router has no clock battery either. It answers after the start, or before it. Its second date soon passes the cut.
// The third machine has not been told that it lacks a battery.
static void an_old_date_confirms_nothing(void **state)
{
    const enum sk_clock_source at_start[] = {SK_CLOCK_FROM_CARD, served_pi, SK_CLOCK_FROM_BATTERY};
    for (int i = 0; i < 3; i++) {
        enum sk_clock_source served = at_start[i] | SK_CLOCK_FROM_SERVER;
        MUST("MQTT RESTORE \"\" SESSION visitor 3600");
        int64_t before_ms = report(1);
        cut_power(8 * HOUR, 3 * MINUTE, at_start[i]);
        set_wrong_clock(served, -8 * HOUR - (i == 1 ? 3 * MINUTE : DAY));
        wait_ms(5 * MINUTE);
        assert_true(guesses() && site_ms() > before_ms);
        int64_t during_ms = report(2);
        set_clock(served);
        assert_true(!guesses() && count_near("s", during_ms) == 1 && is_recorded(SK_PERIOD_DARK, before_ms + HOUR));
        assert_null(strstr(say("MQTT CLIENTS *"), "visitor"));
        wait_ms(DAY);
    }
}

// Nothing speaks against this router's date, which lies after the cut.
static void a_second_step_belongs_to_the_outage(void **state)
{
    for (int i = 0; i < 2; i++) {
        MUST("MQTT RESTORE \"\" SESSION visitor 3600");
        MUST("MQTT RESTORE \"\" SESSION resident %d", 8 * 3600 + 300);
        int64_t before_ms = report(1);
        cut_power(8 * HOUR, i ? -10 * MINUTE : 0, i ? served_pi : SK_CLOCK_FROM_CARD);
        set_wrong_clock(served_pi, -8 * HOUR + 10 * MINUTE);
        int64_t stamp_ms = site_ms();
        assert_true(!guesses() && strstr(say("MQTT CLIENTS *"), "visitor"));
        set_clock(served_pi);
        const char *reply = say("MQTT CLIENTS *");
        assert_true(!strstr(reply, "visitor") && strstr(reply, "resident"));
        assert_true(is_recorded(SK_PERIOD_GUESSED, stamp_ms) && is_recorded(SK_PERIOD_DARK, before_ms + 7 * HOUR));
        wait_ms(DAY);
    }
}

static void a_lost_majority_does_not_take_the_second_step(void **state)
{
    int64_t before_ms = report(1);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    set_wrong_clock(served_pi, -8 * HOUR + 10 * MINUTE);
    int64_t stamp_ms = site_ms();
    wait_ms(5 * MINUTE);
    int64_t lost_ms = site_ms() - MINUTE;
    sk_timekeeper_found_dark(site.w.node->spaces.list[SK_SPACE_DEFAULT], 2 * MINUTE, 0);
    wait_ms(MINUTE);
    assert_true(is_recorded(SK_PERIOD_DARK, lost_ms));
    set_clock(served_pi);
    assert_true(is_recorded(SK_PERIOD_GUESSED, stamp_ms) && is_recorded(SK_PERIOD_DARK, before_ms + 7 * HOUR));
    assert_true(is_recorded(SK_PERIOD_DARK, lost_ms));
}

// The power comes back for a moment, and nothing speaks against the clock either time.
static void a_refutation_marks_the_readings_of_earlier_presumptions(void **state)
{
    int64_t before_ms = report(1);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_BATTERY);
    wait_ms(MINUTE);
    int64_t stamp_ms = site_ms();
    wait_ms(MINUTE);
    cut_power(5 * MINUTE, 0, SK_CLOCK_FROM_BATTERY);
    assert_false(guesses());
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_true(is_recorded(SK_PERIOD_GUESSED, stamp_ms) && !is_recorded(SK_PERIOD_GUESSED, before_ms));
}

static uint64_t order_expires_ms(void)
{
    sk_device_order order;
    assert_true(sk_order_get(site.w.node->broker.keyspace, sk_slice_text("plug"), sk_slice_text("switch"), &order));
    return order.expires_ms;
}

static bool loses_order_by_step(void)
{
    (void)say("DEVICE ADD plug");
    MUST("DEVICE ENTITY plug switch TYPE state TOPIC stat/plug COMMAND cmnd/plug SEND on ON SEND off OFF");
    MUST("DEVICE DESIRE plug '{\"switch\":null}'");
    MUST("DEVICE DESIRE plug '{\"switch\":\"on\"}'");
    uint64_t expires_ms = order_expires_ms();
    wait_ms(500);
    set_wrong_clock(source | SK_CLOCK_FROM_SERVER, site.error_ms + 5 * HOUR);
    wait_ms(10000);
    return order_expires_ms() < expires_ms;
}

// A PC's first time server only corrects its clock. The second step ends a pause of its virtual machine.
static void a_clock_that_has_stood_still_makes_an_outage(void **state)
{
    site.ops.clock_source = clock_source;
    source = SK_CLOCK_FROM_BATTERY;
    for (int is_paused = 0; is_paused < 2; is_paused++) {
        MUST("MQTT RESTORE \"\" SESSION visitor%d 3600", is_paused);
        MUST("MQTT PUBLISH command%d on RETAIN EX 600", is_paused);
        MUST("LOCK job%d 60000", is_paused);
        int64_t before_ms = report(1) + site.error_ms;
        assert_int_equal(loses_order_by_step(), is_paused);
        assert_int_equal(is_recorded(SK_PERIOD_DARK, before_ms + HOUR), is_paused);
        assert_int_equal(!strstr(say("MQTT GET #"), "command"), is_paused);
        assert_non_null(strstr(say("MQTT CLIENTS *"), "visitor0"));
        assert_string_equal(say("EXISTS job%d", is_paused), ":1\r\n");
    }
    // A time service may call the clock unsynchronised before it steps it. But after a day without a server, it has drifted.
    for (int is_drift = 0; is_drift < 2; is_drift++) {
        wait_ms(20000);
        source = SK_CLOCK_FROM_BATTERY;
        wait_ms(is_drift ? 25 * HOUR : 20000);
        assert_int_equal(loses_order_by_step(), !is_drift);
    }
}

static void a_pause_soon_after_an_outage_ends_orders_too(void **state)
{
    report(1);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    set_clock(served_pi);
    wait_ms(MINUTE);
    assert_true(loses_order_by_step());
}

static void a_pause_is_no_sensors_silence(void **state)
{
    site.ops.clock_source = clock_source;
    source = SK_CLOCK_FROM_SERVER;
    MUST("RULE CREATE hot SERIES FILTER kind=temp ABOVE 50 SEVERITY critical TO events");
    MUST("RULE CREATE idle SERIES FILTER kind=temp ABOVE 50 IDLE 180000 SEVERITY critical TO events");
    MUST("RULE CREATE hotter WHEN 'avg({kind=\"temp\"}) > 60' SEVERITY critical TO events");
    for (int i = 0; i < 60; i++) { // the start counts as an outage too, and must lie far back
        wait_ms(MINUTE);
        report(1);
    }
    set_wrong_clock(SK_CLOCK_FROM_SERVER, 5 * HOUR);
    MUST("SET first write");
    wait_ms(MINUTE);
    assert_true(is_recorded(SK_PERIOD_DARK, true_ms() + HOUR));
    assert_string_equal(say("XRANGE events - +"), "*0\r\n");
    wait_ms(HOUR);
    assert_non_null(strstr(say("ALARM LIST hot"), "silent"));
    assert_non_null(strstr(say("ALARM LIST hotter"), "silent"));
}

static bool is_behind(void)
{
    return strstr(say("INFO everything"), "clock_behind");
}

static void the_owners_word_outlasts_an_old_date(void **state)
{
    report(1);
    cut_power(8 * HOUR, DAY, served_pi);
    MUST("NODE SETTIME %" PRId64, true_ms());
    wait_ms(2 * DAY);
    assert_true(!guesses() && is_behind() && count_near("s", report(2)) == 1);
    set_clock(served_pi);
    assert_true(!is_behind() && count_near("s", report(3)) == 1);
}

// Only hours that were put right while it was off need the owner: they look like a router's old date.
static void a_site_that_was_ahead_finds_its_time(void **state)
{
    const int64_t ahead_ms[] = {3 * HOUR, YEAR};
    report(0);
    for (int i = 0; i < 2; i++) {
        cut_power(HOUR, -HOUR - ahead_ms[i], SK_CLOCK_FROM_CARD);
        set_clock(served_pi);
        assert_true(!guesses() && !is_behind() && count_near("s", report(1)) == 1);

        set_wrong_clock(served_pi, ahead_ms[i]);
        report(2);
        set_clock(served_pi);
        assert_true(!guesses() && !is_behind() && count_near("s", report(3)) == 1);

        const enum sk_clock_source at_start[] = {SK_CLOCK_FROM_BATTERY, SK_CLOCK_FROM_SERVER, served_pi};
        for (int j = 0; j < 3; j++) {
            set_wrong_clock(SK_CLOCK_FROM_BATTERY, ahead_ms[i]);
            int64_t stamp_ms = site_ms();
            cut_power(HOUR, ahead_ms[i] - HOUR, at_start[j]);
            set_clock(at_start[j] | SK_CLOCK_FROM_SERVER);
            assert_int_equal(is_behind(), i == 0);
            site_step_time(0);
            assert_true(!guesses() && !is_behind() && count_near("s", report(4)) == 1);
            assert_true(is_recorded(SK_PERIOD_GUESSED, stamp_ms));
            wait_ms(2 * YEAR);
        }
    }
}

static bool has_warning(void)
{
    sk_promises list;
    bool has = is_behind();
    sk_promises_judge(site.w.node, 0, &list);
    for (size_t i = 0; i < list.rows.count; i++) has |= !strcmp(sk_promises_at(&list, i)->name, "time");
    sk_promises_deinit(&list);
    return has;
}

// By hand, by a router on a Pi, and by a router on a PC whose node then restarts.
static void clocks_that_step_back_are_not_followed(void **state)
{
    const enum sk_clock_source by[] = {SK_CLOCK_FROM_BATTERY, served_pi, SK_CLOCK_FROM_SERVER};
    report(1);
    for (int i = 0; i < 3; i++) {
        cut_power(8 * HOUR, -8 * HOUR, by[i] | SK_CLOCK_FROM_SERVER);
        site.error_ms = -HOUR;
        source = by[i];
        assert_int_equal(count_near("s", report(2)), 1);
        wait_ms(2 * HOUR);
        assert_true(is_behind() && !guesses() && count_near("s", report(3)) == 1);
        if (i == 2) cut_power(0, 0, by[i]);
        int64_t during_ms = report(4);
        assert_true(is_behind());
        set_clock(by[i]);
        assert_true(!has_warning() && count_near("s", during_ms) == 1 && count_near("s", report(5)) == 1);
        assert_false(field_of("NODE CLOCK", "counted") || is_recorded(SK_PERIOD_GUESSED, during_ms));
    }
}

static int64_t lock_until(const char *key, int64_t date_ms)
{
    MUST("SET %s a PXAT %" PRId64, key, date_ms);
    assert_in_range(strtoll(say("PEXPIRETIME %s", key) + 1, NULL, 10), date_ms - 500, date_ms + 500);
    return strtoll(say("PTTL %s", key) + 1, NULL, 10);
}

static int64_t told_ms(void)
{
    sk_resp_value time = ask_value(&site.w, &site.client, "TIME");
    int64_t ms = strtoll((const char *)time.items[0].text.data, NULL, 10) * 1000;
    sk_resp_value_deinit(&time);
    return ms;
}

// The program has a right clock of its own, or asks for the time.
static void a_lock_with_a_date_lasts_after_a_step_back(void **state)
{
    const int64_t steps_ms[] = {3000, 45000, 200000};
    const char *keys[] = {"lock", "raft/lock", "crdt/lock", "paxos/lock"};
    for (int i = 1; i < 4; i++)
        MUST("SPACE CREATE s%d PREFIX %.*s PROTOCOL %.*s", i, (int)strlen(keys[i]) - 4, keys[i],
             (int)strlen(keys[i]) - 5, keys[i]);
    report(1);
    site.ops.clock_source = clock_source;
    for (int i = 0; i < 3; i++) {
        set_wrong_clock(SK_CLOCK_FROM_SERVER, site.error_ms - steps_ms[i]);
        for (int j = 0; j < 4; j++) {
            assert_in_range(lock_until(keys[j], true_ms() + site.error_ms + 30000), 29000, 30500);
            assert_in_range(lock_until(keys[j], told_ms() + 30000), 28000, 30500);
            MUST("PEXPIRE %s 5000", keys[j]);
            assert_in_range(strtoll(say("PTTL %s", keys[j]) + 1, NULL, 10), 4500, 5001);
        }
        assert_false(has_warning());
    }
    set_wrong_clock(SK_CLOCK_FROM_SERVER, -HOUR);
    assert_true(is_behind());
    assert_in_range(lock_until("lock", told_ms() + 30000), 28000, 30500);
}

static void a_small_step_back_delays_no_alarm(void **state)
{
    MUST("TS.CREATE n LABELS __name__ n");
    MUST("RULE CREATE plain WHEN 'n > 15' FOR 5s TO events");
    MUST("RULE CREATE window WHEN 'max_over_time(n[1m]) > 15' EVERY 1s FOR 5s TO events");
    for (int count = 1; count <= 24; count++) {
        if (count == 12) site.error_ms -= 55000;
        ingest("n", (sk_batch_head){.timing.step_ms = 1}, site_ms(), 1, 1, count, count);
        wait_ms(1000);
    }
    assert_string_equal(say("XLEN events"), ":2\r\n");
}

// Meanwhile the node restarts, on a PC and on a Pi, whose guess the same clock then confirms.
static void a_small_step_back_is_waited_out_in_silence(void **state)
{
    const int64_t steps_ms[] = {3000, 45000, 90000, 50000, 50000, 200000, 200000};
    report(1);
    site.ops.clock_source = clock_source;
    for (int i = 0; i < 7; i++) {
        int64_t last_ms = site_ms(), added_ms = 0, end_ms = true_ms() + 11 * steps_ms[i];
        source = SK_CLOCK_FROM_SERVER;
        site.error_ms -= steps_ms[i];
        for (int j = 0; true_ms() < end_ms; j++) {
            if (j == 9 && i > 2) cut_power(0, 0, i % 2 ? SK_CLOCK_FROM_SERVER : SK_CLOCK_FROM_CARD);
            if (j == 19 && i > 2 && i % 2 == 0) set_wrong_clock(served_pi, site.error_ms);
            assert_true(j < 20 || !guesses());
            int64_t stamp_ms = site_ms(), before_ms = added_ms;
            added_ms = strtoll(say("TS.INCRBY count 1") + 1, NULL, 10);
            assert_true(stamp_ms >= last_ms && added_ms >= before_ms && (i > 2 || !has_warning()));
            last_ms = stamp_ms;
            wait_ms(j % 2 ? 1000 : 10);
        }
        assert_true(!has_warning() && !field_of("NODE CLOCK", "counted"));
        assert_int_equal(count_near("s", report(2) + site.error_ms), 1);
    }
}

// A gateway's stamps and a sensor's own times come from clocks that have stepped with the site's.
static void clocks_that_step_with_the_sites_lose_no_reading(void **state)
{
    MUST("TS.CREATE level LABELS __name__ level");
    MUST("RULE CREATE full WHEN 'level > 5' TO events");
    site.ops.clock_source = clock_source;
    for (int i = 0; i < 3; i++) {
        if (i == 2) set_wrong_clock(SK_CLOCK_FROM_SERVER, -40000);
        int64_t clock_ms = true_ms() + site.error_ms;
        sk_batch_head head = {.timing.step_ms = 1, .stamp = {.time_ms = (uint64_t)clock_ms, .run = 1}};
        ingest("door", head, site_ms(), 1, 1, i, i);
        MUST("TS.ADD level %" PRId64 " %d", clock_ms, i == 1 ? 9 : 1);
        wait_ms(3000);
    }
    assert_int_equal(field_of("TS.INFO door", "totalSamples"), 3);
    assert_string_equal(say("XLEN events"), ":2\r\n"); // a late reading would end no alarm
}

// The step is longer than the window. One sensor's own clock makes it too, and the site stamps the other's readings.
static void a_window_follows_right_times_and_the_sites(void **state)
{
    add_cut_out();
    MUST("TS.CREATE other LABELS __name__ casing device other");
    for (int i = 0; i < 300; i++) {
        if (i == 20) site.error_ms -= 250000;
        MUST("TS.ADD casing %" PRId64 " %d", true_ms() + site.error_ms, i / 10 == 4 || i / 10 == 20 ? 90 : 20);
        MUST("TS.ADD other * %d", i / 10 == 12 ? 90 : 20);
        wait_ms(2000);
        if (i == 43 || i == 123 || i == 203) assert_non_null(strstr(say("XREVRANGE sent + - COUNT 1"), "OFF"));
        if (i == 75 || i == 155 || i == 235) assert_non_null(strstr(say("XREVRANGE sent + - COUNT 1"), "ON"));
    }
    assert_string_equal(say("XLEN events"), ":6\r\n");
}

static void the_owner_need_not_wait_for_the_clocks(void **state)
{
    report(1);
    set_wrong_clock(SK_CLOCK_FROM_SERVER, -45000);
    MUST("NODE SETTIME %" PRId64 " FORCE", true_ms() - 45000);
    wait_ms(1000);
    assert_true(llabs(site_ms() - true_ms() + 45000) < 1000);
}

// The leap is true, and the step back an hour later only happens to be about as long.
static void a_small_step_back_undoes_no_small_leap(void **state)
{
    report(1);
    set_wrong_clock(SK_CLOCK_FROM_SERVER, 100000);
    int64_t stamp_ms = report(2) + 100000;
    wait_ms(HOUR);
    set_wrong_clock(SK_CLOCK_FROM_SERVER, 30000);
    assert_true(!is_behind() && count_near("s", stamp_ms) == 1);
}

// A PC is off for a night and a time server then agrees with it, or it sleeps. The wrong date comes later.
static void a_true_leap_excuses_no_wrong_date(void **state)
{
    for (int sleeps = 0; sleeps < 2; sleeps++) {
        report(1);
        if (sleeps) site.error_ms += 8 * HOUR;
        else cut_power(8 * HOUR, -8 * HOUR, SK_CLOCK_FROM_BATTERY);
        int64_t right_ms = site.error_ms, before_ms = report(2) + right_ms;
        set_wrong_clock(SK_CLOCK_FROM_SERVER, right_ms);
        wait_ms(MINUTE);
        set_wrong_clock(SK_CLOCK_FROM_SERVER, right_ms - HOUR);
        assert_true(is_behind());
        int64_t during_ms = report(3) + right_ms;
        set_wrong_clock(SK_CLOCK_FROM_SERVER, right_ms);
        assert_true(!has_warning() && count_near("s", before_ms) == 1 && count_near("s", during_ms) == 1);
        wait_ms(2 * DAY);
    }
}

static void a_winters_pause_excuses_no_date_in_the_season(void **state)
{
    report(1);
    cut_power(155 * DAY, -155 * DAY, SK_CLOCK_FROM_SERVER);
    for (int i = 0; i < 3; i++) {
        wait_ms(15 * DAY);
        report(2);
    }
    set_wrong_clock(SK_CLOCK_FROM_SERVER, -40 * DAY);
    assert_true(is_behind() && count_near("s", report(3)) == 1);
}

static void an_impossible_year_is_not_followed(void **state)
{
    report(1);
    set_wrong_clock(SK_CLOCK_FROM_SERVER, 80 * YEAR);
    assert_true(llabs(site_ms() - true_ms()) < 1000);
}

static void clocks_may_fall_where_there_is_no_site(void **state)
{
    MUST("SET plain key");
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, -HOUR);
    assert_true(!has_warning() && llabs(site_ms() - true_ms() + HOUR) < 1000);
}

// It was founded ahead, so its record knows nothing of that.
static void only_the_owner_takes_a_site_back_among_its_readings(void **state)
{
    int64_t stamp_ms = report(1);
    set_wrong_clock(SK_CLOCK_FROM_SERVER, -HOUR);
    assert_true(is_behind());
    assert_non_null(strstr(say("NODE SETTIME %" PRId64, true_ms() - HOUR), "stored later times"));
    MUST("NODE SETTIME %" PRId64 " FORCE", true_ms() - HOUR);
    wait_ms(3000);
    assert_true(!is_behind() && has_warning() && is_recorded(SK_PERIOD_GUESSED, stamp_ms));
    assert_int_equal(count_near("s", report(2) - HOUR), 1);
}

// The date goes ahead while the site runs, or at a start. One hour ahead lasts for three, so the readings overlap.
static void readings_under_a_date_ahead_get_their_true_times(void **state)
{
    const int64_t ahead_ms[] = {HOUR, DAY, YEAR};
    MUST("TS.CREATE s RETENTION %" PRId64, 30 * DAY);
    MUST("TS.DOWNSAMPLE SET sum RAW 1d KEEP sum 1m 30d");
    for (int i = 0; i < 6; i++) {
        int64_t times_ms[4] = {report(1)}, error_ms = ahead_ms[i / 2];
        MUST("TS.ADD sum * 1");
        if (i % 2) cut_power(HOUR, -HOUR - error_ms, error_ms == YEAR ? served_pi : SK_CLOCK_FROM_BATTERY);
        else site.error_ms = error_ms;
        int64_t price_ms = site_ms() + MINUTE;
        for (int j = 1; j < 4; j++) {
            times_ms[j] = report(2);
            MUST("TS.ADD sum * 1");
            wait_ms(HOUR);
        }
        MUST("TS.ADD price %" PRId64 " 30", price_ms);
        set_clock(i < 2 ? SK_CLOCK_FROM_SERVER : SK_CLOCK_FROM_BATTERY);
        for (int j = 0; j < 4; j++) assert_int_equal(count_near("s", times_ms[j]), 1);
        assert_true(!has_warning() && count_near("price", price_ms) == 1);
        assert_string_equal(say("TS.RANGE s %" PRId64 " +", true_ms()), "*0\r\n");
    }
    assert_int_equal(field_of("TS.INFO s", "totalSamples"), 24);
    assert_non_null(strstr(say("TS.RANGE sum - + AGGREGATION sum 31536000000"), "24\r"));
}

static void readings_that_stay_ahead_are_told_and_marked(void **state)
{
    report(1);
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, 30 * DAY);
    int64_t stamp_ms = report(2) + 30 * DAY;
    wait_ms(2 * DAY);
    set_clock(SK_CLOCK_FROM_BATTERY);
    assert_true(has_warning() && !is_behind() && count_near("s", report(3)) == 1);
    cut_power(HOUR, 0, SK_CLOCK_FROM_CARD);
    set_clock(served_pi);
    assert_true(!has_warning() && count_near("s", stamp_ms) == 1);
    assert_non_null(strstr(say("TS.RANGE s %" PRId64 " + NOTES", true_ms()), "not sure of the time"));
}

static void readings_that_an_uplink_has_sent_stay_ahead(void **state)
{
    MUST("UPLINK CREATE up SERIES FILTER kind=temp");
    report(1);
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, DAY);
    int64_t added_ms = true_ms();
    MUST("TS.ADD local * 1");
    int64_t stamp_ms = report(77) + DAY;
    assert_non_null(strstr(say("UPLINK NEXT up"), "\n77\r"));
    set_clock(SK_CLOCK_FROM_BATTERY);
    assert_true(has_warning() && count_near("s", stamp_ms) == 1 && is_recorded(SK_PERIOD_GUESSED, stamp_ms));
    assert_int_equal(count_near("local", added_ms), 1);
}

// The outage was real, and its length proven.
static void an_outage_excuses_no_step_back(void **state)
{
    report(1);
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    MUST("NODE SETTIME %" PRId64, true_ms());
    wait_ms(2000);
    set_wrong_clock(served_pi, -8 * HOUR + 10 * MINUTE);
    assert_true(is_behind() && count_near("s", report(2)) == 1);
    set_clock(served_pi);
    set_wrong_clock(served_pi, -HOUR);
    assert_true(is_behind() && count_near("s", report(3)) == 1);
}

static void a_date_far_ahead_leaves_nothing_behind(void **state)
{
    report(1);
    cut_power(HOUR, -2 * YEAR, SK_CLOCK_FROM_CARD);
    assert_true(guesses() && site_ms() < true_ms());
    set_clock(SK_CLOCK_FROM_SERVER);
    cut_power(HOUR, -2 * YEAR, SK_CLOCK_FROM_BATTERY);
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_false(is_recorded(SK_PERIOD_DARK, report(2) + DAY));
}

// Its sensor sends nothing after the correction.
static void a_corrected_year_shows_what_it_had_hidden(void **state)
{
    MUST("TS.CREATE s RETENTION %" PRId64, 7 * DAY);
    wait_ms(2000);
    int64_t before_ms = report(1);
    cut_power(HOUR, 0, SK_CLOCK_FROM_CARD);
    MUST("NODE SETTIME %" PRId64 " FORCE", true_ms() + YEAR);
    wait_ms(2000);
    report(2);
    assert_int_equal(count_near("s", before_ms), 0);
    MUST("NODE SETTIME %" PRId64 " FORCE", true_ms());
    wait_ms(2000);
    assert_int_equal(count_near("s", before_ms), 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(readings_move_and_count_once),
        TEST(buckets_follow_the_move),
        TEST(a_late_confirmation_leaves_readings_marked),
        TEST(deadlines_lose_two_outages_and_locks_none),
        TEST(no_message_comes_late_under_a_guess),
        TEST(no_spooled_message_comes_late),
        TEST(no_message_of_a_mergeable_space_comes_late),
        TEST(keys_of_a_mergeable_space_expire_by_the_sites_date),
        TEST(any_login_of_a_person_can_ask_the_time),
        TEST(a_sound_clock_is_believed_until_a_server_refutes_it),
        TEST(messages_expire_in_an_outage_that_seemed_short),
        TEST(an_old_date_confirms_nothing),
        TEST(a_second_step_belongs_to_the_outage),
        TEST(a_lost_majority_does_not_take_the_second_step),
        TEST(a_refutation_marks_the_readings_of_earlier_presumptions),
        TEST(a_clock_that_has_stood_still_makes_an_outage),
        TEST(a_pause_soon_after_an_outage_ends_orders_too),
        TEST(a_pause_is_no_sensors_silence),
        TEST(the_owners_word_outlasts_an_old_date),
        TEST(a_site_that_was_ahead_finds_its_time),
        TEST(clocks_that_step_back_are_not_followed),
        TEST(a_lock_with_a_date_lasts_after_a_step_back),
        TEST(a_small_step_back_delays_no_alarm),
        TEST(a_small_step_back_is_waited_out_in_silence),
        TEST(clocks_that_step_with_the_sites_lose_no_reading),
        TEST(a_window_follows_right_times_and_the_sites),
        TEST(the_owner_need_not_wait_for_the_clocks),
        TEST(a_small_step_back_undoes_no_small_leap),
        TEST(a_true_leap_excuses_no_wrong_date),
        TEST(a_winters_pause_excuses_no_date_in_the_season),
        TEST(an_impossible_year_is_not_followed),
        TEST(clocks_may_fall_where_there_is_no_site),
        TEST(only_the_owner_takes_a_site_back_among_its_readings),
        TEST(readings_under_a_date_ahead_get_their_true_times),
        TEST(readings_that_stay_ahead_are_told_and_marked),
        TEST(readings_that_an_uplink_has_sent_stay_ahead),
        TEST(an_outage_excuses_no_step_back),
        TEST(a_date_far_ahead_leaves_nothing_behind),
        TEST(a_corrected_year_shows_what_it_had_hidden),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
