// Rules on series, on a whole node: what they write, and what they see while clocks are wrong.
#include "server/command/command.h"
#include "test/support/timed_node.h"

// The first letters of the events so far: "frf" is firing, resolved, firing.
static const char *events(void)
{
    static char letters[400];
    wait_ms(1);
    sk_resp_value all = ask_value(&site.w, &site.client, "XRANGE alarms - +");
    assert_true(all.count < sizeof letters);
    for (size_t i = 0; i < all.count; i++)
        letters[i] = (char)sk_resp_field(sk_resp_item(&all.items[i], 1), "event")->text.data[0];
    letters[all.count] = 0;
    sk_resp_value_deinit(&all);
    return letters;
}

#define EVENTS(letters) assert_string_equal(events(), letters)

static void create(const char *options)
{
    MUST("RULE CREATE r SERIES FILTER kind=temp %s", options);
    MUST("TS.CREATE s DUPLICATE_POLICY LAST LABELS kind temp");
}

// One a second, by a device's clock with this error.
static void readings(int count, int64_t error_ms, double value)
{
    for (int i = 0; i < count; i++) {
        MUST("TS.ADD s %" PRId64 " %g", true_ms() + error_ms, value);
        wait_ms(977);
    }
}

static int64_t entries(void)
{
    return field_of("SPACE INFO default", "applied");
}

static void a_quiet_rule_adds_no_entry(void **state)
{
    create("ABOVE 90");
    MUST("RULE CREATE w SERIES FILTER kind=temp WINDOW 3000 EVERY 1000 LATE 500 IDLE 5000 AGGREGATION avg ABOVE 90");
    MUST("RULE CREATE i SERIES FILTER kind=temp IDLE 4000");
    MUST("RULE CREATE c SERIES FILTER kind=temp WINDOW 3000 AGGREGATION count BELOW 1");
    readings(2, 0, 20);
    int64_t before = entries();
    readings(20, 0, 20);
    readings(20, 300, 20);
    assert_int_equal(entries() - before, 40);
    assert_int_equal(field_of("RULE INFO r", "inputs"), 41);
    EVENTS("");
    readings(1, 300, 95);
    readings(1, 300, 20);
    EVENTS("fr");
}

// The second pass goes over the times of the first, whose alarm must not come again.
static void the_nodes_clock_is_set_back(void **state)
{
    create(*state);
    readings(30, 0, 20);
    readings(6, 0, 95);
    readings(30, 0, 20);
    EVENTS("fr");
    site_step_time(-20 * MINUTE);
    readings(6, site.error_ms, 120);
    EVENTS("frf");
    readings(6, site.error_ms, 20);
    EVENTS("frfr");
    site.error_ms = 0;
    readings(6, 0, 20);
    EVENTS("frfr");
    readings(6, 0, 95);
    EVENTS("frfrf");
    assert_int_equal(field_of("RULE INFO r", "late_samples"), 0);
}

static void old_and_new_samples_among_each_other(void **state)
{
    create("ABOVE 90");
    readings(20, 0, 95);
    readings(20, 0, 20);
    site.error_ms = -45 * 1000;
    readings(15, site.error_ms, 20);
    EVENTS("fr");
    readings(40, site.error_ms, 99);
    EVENTS("frf");
}

static void a_devices_clock_is_wrong(void **state)
{
    const int64_t errors[] = {-30 * MINUTE, -EPOCH, 30 * MINUTE, YEAR, -YEAR};
    create(*state);
    char wanted[40] = "";
    for (size_t i = 0; i < 2 * sizeof errors / sizeof *errors; i++) {
        int64_t error = i % 2 ? errors[i / 2] : 0;
        readings(8, error, 20);
        readings(8, error, 95);
        wanted[2 * i] = 'f';
        EVENTS(wanted);
        readings(8, error, 20);
        wanted[2 * i + 1] = 'r';
        EVENTS(wanted);
    }
}

// Only the second reading shows that the clock was set.
static void an_alarm_ends_with_the_reading_that_steps_back(void **state)
{
    create("ABOVE 90");
    readings(3, 0, 95);
    readings(1, -30 * MINUTE, 20);
    readings(1, -30 * MINUTE, 95);
    EVENTS("frf");
}

static void seconds_of_next_year(void **state)
{
    create(*state);
    readings(5, 0, 20);
    site.error_ms = YEAR;
    readings(3, YEAR, 20);
    site.error_ms = 0;
    readings(6, 0, 95);
    EVENTS("f");
    wait_ms(MINUTE);
    EVENTS("fa");
}

static void the_clock_is_corrected_before_the_step(void **state)
{
    create("ABOVE 90");
    readings(2, 0, 20);
    MUST("RULE PAUSE r");
    site.error_ms = YEAR;
    readings(1, YEAR, 95);
    site.error_ms = 0;
    if (*(const char *)*state) readings(2, 0, 20);
    MUST("RULE RESUME r");
    EVENTS(*(const char *)*state ? "fr" : "f");
}

static void stamp(int64_t time_ms, double value)
{
    ingest("s", (sk_batch_head){.timing.step_ms = 1}, time_ms, 1, 1, value, value);
}

// A node that was cut off passes on what it has stamped under a wrong date, and then what it has stamped since. In one
// entry, so that the leader has no step between them.
static void pass_on(double first, double second, double since, int64_t delay_ms)
{
    readings(2, 0, 20);
    wait_ms(delay_ms + 10000);
    MUST("MULTI");
    stamp(true_ms() + YEAR, first);
    stamp(true_ms() + YEAR + 1, second);
    stamp(true_ms() - delay_ms, since);
    MUST("EXEC");
    wait_ms(1000);
}

static void a_peak_with_a_wrong_date_is_judged_before_later_readings(void **state)
{
    create(*state);
    pass_on(95, 20, 96, 10000);
    EVENTS("frf");
    stamp(true_ms(), 20);
    EVENTS("frfr");
}

static void a_wrong_date_ends_no_alarm_of_a_later_reading(void **state)
{
    create(*state);
    pass_on(20, 21, 96, 10000);
    EVENTS("f");
    stamp(true_ms(), 97);
    EVENTS("f");
    stamp(true_ms(), 20);
    EVENTS("fr");
}

static void a_wrong_date_ends_no_alarm_of_a_cut_out(void **state)
{
    bool is_recent = *(const char *)*state;
    MUST("DEVICE ADD heater");
    MUST("DEVICE ENTITY heater switch COMMAND cmnd/heater SEND on ON SEND off OFF");
    MUST("MQTT LINK cmnd/heater STREAM sent MAXLEN 10");
    create("ABOVE 90 SEVERITY critical DESIRE heater '{\"switch\":\"off\"}' '{\"switch\":\"on\"}'");
    pass_on(20, 21, 96, is_recent ? 10000 : 2 * MINUTE);
    EVENTS("f");
    assert_non_null(strstr(say("XREVRANGE sent + - COUNT 1"), "OFF"));
}

// The delayed reading may also be from before the wrong date.
static void a_delayed_reading_ends_no_alarm_of_a_wrong_date(void **state)
{
    create(*state);
    pass_on(20, 95, 20, 10000);
    EVENTS("f");
    stamp(true_ms(), 20);
    EVENTS("fr");
}

static void a_late_peak_is_told_while_another_fires(void **state)
{
    create("ABOVE 90 CLEAR 80");
    int64_t cool = true_ms();
    readings(10, 0, 20);
    int64_t hot = true_ms();
    readings(2, 0, 95);
    MUST("TS.MADD s %" PRId64 " 85 s %" PRId64 " 96", hot + 1, hot + 2); // of the same excursion
    EVENTS("f");
    MUST("TS.MADD s %" PRId64 " 85 s %" PRId64 " 96 s %" PRId64 " 20", cool + 1, cool + 2, cool + 3);
    EVENTS("ff");
    readings(1, 0, 20);
    EVENTS("ffr");
}

static void a_late_sample_has_its_alarm(void **state)
{
    create("ABOVE 90");
    int64_t begin = true_ms();
    readings(10, 0, 20);
    MUST("TS.MADD s %" PRId64 " 95 s %" PRId64 " 96 s %" PRId64 " 20", begin + 1, begin + 2, begin + 3);
    EVENTS("fr");
    MUST("TS.ADD s %" PRId64 " 97", begin + 2); // a correction
    MUST("TS.ADD s %" PRId64 " 97", begin - 2 * DAY);
    EVENTS("fr");
    readings(1, 0, 95);
    MUST("TS.ADD s %" PRId64 " 20", begin + 4);
    EVENTS("frf");
}

static void a_new_value_for_the_present_is_judged(void **state)
{
    create("ABOVE 90");
    int64_t time = true_ms();
    MUST("TS.ADD s %" PRId64 " 20", time);
    if (*(const char *)*state) MUST("TS.ADD s %" PRId64 " 20", time + 10 * MINUTE);
    EVENTS("");
    MUST("TS.ADD s %" PRId64 " 95", time);
    MUST("TS.ADD s %" PRId64 " 96", time);
    EVENTS("f");
    MUST("TS.ADD s %" PRId64 " 20", time);
    EVENTS("fr");
    MUST("TS.ADD s %" PRId64 " 95", time - 100);
    EVENTS("frf");
    MUST("TS.ADD s %" PRId64 " 95", time);
    MUST("TS.ADD s %" PRId64 " 20", time - 50); // it could have ended the late alarm, but not the present one
    EVENTS("frf");
}

// One write of samples 10 ms apart, of which every `period`th is warm from the one with the index `warm` on.
static void upload(const char *key, int64_t first, int count, int warm, int period)
{
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &(sk_batch_head){0});
    for (int64_t i = 0; i < count; i++)
        sk_batch_add(&batch, i ? (uint64_t)(first + (i - 1) * 10) : 0,
                     (sk_sample){(uint64_t)(first + i * 10), i >= warm && (i - warm) % period == 0 ? 95 : 20});
    sk_reply request = {.out = &site.client.input, .resp = 2};
    sk_reply_array(&request, 3);
    sk_reply_text(&request, "TS.INGEST");
    sk_reply_text(&request, key);
    sk_reply_bulk(&request, sk_buffer_slice(&batch));
    sk_buffer_deinit(&batch);
    assert_int_not_equal(ask(&site.w, &site.client, "")[0], '-');
}

// The older peak among its samples has had its alarm. Between its own two lie more samples than the queue has places.
static void a_long_upload_has_all_its_peaks(void **state)
{
    create("ABOVE 90");
    int64_t begin = true_ms() - 10 * MINUTE;
    MUST("TS.MADD s %" PRId64 " 95 s %" PRId64 " 20", begin + 15, true_ms());
    EVENTS("fr");
    upload("s", begin, 12000, 200, 11000);
    EVENTS("frfrfr");
}

static void a_full_queue_hides_no_other_series(void **state)
{
    create("ABOVE 90 TO many MAXLEN 10");
    MUST("TS.ADD other * 20 LABELS kind temp");
    readings(1, 0, 20);
    MUST("RULE PAUSE r");
    upload("s", true_ms() - 10 * MINUTE, 10100, 0, 2);
    upload("other", true_ms() - 10 * MINUTE, 10, 5, 10);
    MUST("RULE RESUME r");
    wait_ms(5000);
    assert_non_null(strstr(say("XREVRANGE many + - COUNT 1"), "other"));
}

static void an_excursion_that_began_too_long_ago_has_its_alarm(void **state)
{
    create("ABOVE 90");
    readings(1, 0, 20);
    int64_t now = true_ms();
    MUST("TS.MADD s %" PRId64 " 95 s %" PRId64 " 95 s %" PRId64 " 20", now - DAY - MINUTE, now - DAY + MINUTE,
         now - MINUTE);
    EVENTS("fr");
}

static void a_forecast_waits_for_its_time(void **state)
{
    create("ABOVE 90");
    for (int i = 1; i < 9; i++) MUST("TS.ADD s %" PRId64 " %d", true_ms() + i * MINUTE, i == 3 ? 95 : 20);
    wait_ms(2 * MINUTE);
    EVENTS("");
    wait_ms(3 * MINUTE);
    EVENTS("fr");
}

static void a_renewed_forecast_is_no_clock(void **state)
{
    create("ABOVE 90");
    MUST("TS.ALTER s HOLD 1h");
    for (int day = 0; day < 3; day++) {
        int64_t noon = true_ms();
        for (int hour = 12; hour < 36; hour++)
            MUST("TS.ADD s %" PRId64 " %d", noon + hour * MINUTE, hour == 30 ? 95 : 20);
        wait_ms(5 * MINUTE);
        EVENTS(day == 2 ? "fr" : "");
        wait_ms(19 * MINUTE);
    }
    EVENTS("frfr");
}

static void a_clock_with_a_hold_is_followed(void **state)
{
    create("ABOVE 90");
    MUST("TS.ALTER s HOLD 1h");
    for (int i = 0; i < 3; i++) {
        MUST("TS.ADD s %" PRId64 " %d", true_ms() + 60 * MINUTE, i == 2 ? 95 : 20);
        wait_ms(MINUTE);
    }
    EVENTS("f");
}

static void idle_counts_from_the_arrival(void **state)
{
    create("WINDOW 600000 AGGREGATION max ABOVE 0 IDLE 1800000");
    int64_t begin = EPOCH - 180 * MINUTE;
    for (int i = 0; i < 60; i++) {
        MUST("TS.ADD s %" PRId64 " %d", begin + i * MINUTE, i >= 22 && i < 29 ? 15 : -18);
        wait_ms(i ? 15000 : 50);
    }
    EVENTS("fr");
    assert_int_equal(field_of("RULE INFO r", "late_samples"), 0);
    wait_ms(30 * MINUTE);
    EVENTS("fra");
}

static void an_empty_window_counts_nothing(void **state)
{
    create("WINDOW 5000 AGGREGATION count BELOW 1");
    wait_ms(MINUTE);
    readings(12, 0, 1);
    EVENTS("");
    wait_ms(11000);
    EVENTS("f");
    int64_t before = entries();
    wait_ms(MINUTE);
    assert_int_equal(entries(), before);
    readings(7, 0, 1);
    EVENTS("fr");
}

static void an_import_raises_no_alarm(void **state)
{
    create(*state);
    for (int day = 30; day > 27; day--)
        assert_string_equal(ingest("s", (sk_batch_head){.is_history = true}, EPOCH - day * DAY, MINUTE, 500, 95, 20),
                            "*1\r\n:500\r\n");
    EVENTS("");
    ingest("s", (sk_batch_head){0}, EPOCH - DAY, MINUTE, 5, 95, 20); // a gateway's buffer
    assert_memory_equal(events(), "frfr", 4);
}

// Rules skip an import, but the deletion before it has ended an alarm that is still true.
static void an_import_brings_back_a_deleted_alarm(void **state)
{
    create("ABOVE 90 SEVERITY critical");
    MUST("TS.ALTER s HOLD change");
    int64_t time = true_ms();
    MUST("TS.ADD s %" PRId64 " 20", time - DAY);
    MUST("TS.ADD s %" PRId64 " 95", time);
    wait_ms(MINUTE);
    MUST("TS.DEL s %" PRId64 " +", time);
    EVENTS("fr");
    ingest("s", (sk_batch_head){.is_history = true}, time - 10 * MINUTE, MINUTE, 5, 95, 20);
    EVENTS("frf");
    readings(1, 0, 20);
    ingest("s", (sk_batch_head){.is_history = true}, time - 20 * MINUTE, MINUTE, 5, 95, 20);
    EVENTS("frfr");
}

static void a_rule_says_that_it_matches_nothing(void **state)
{
    MUST("RULE CREATE r SERIES FILTER kind=temp ABOVE 1");
    wait_ms(1);
    assert_non_null(strstr(say("RULE INFO r"), "unmatched"));
    MUST("TS.CREATE s LABELS kind temp");
    assert_non_null(strstr(say("RULE INFO r"), "running"));
}

static const char *alarm_of_an_odd_key(void)
{
    MUST("MQTT LINK alarm STREAM heard MAXLEN 10");
    MUST("RULE CREATE r SERIES FILTER kind=temp ABOVE 1 PUBLISH alarm");
    MUST("TS.ADD \"k\\xc3\\xbc\\xff\\xc3\" * 2 LABELS kind temp");
    EVENTS("f");
    return say("XRANGE heard - +");
}

static void an_alarm_is_json_whatever_the_key(void **state)
{
    assert_non_null(strstr(alarm_of_an_odd_key(), "\"series\":\"k\xc3\xbc\\\\xff\\\\xc3\""));
}

// A replica that runs 0.3.0 stores these bytes.
static void an_alarm_copies_the_key_at_level_3(void **state)
{
    site.w.node->env.level = site.w.node->spaces.cache.known.level = SK_LEVEL_3;
    assert_non_null(strstr(alarm_of_an_odd_key(), "\"series\":\"k\xc3\xbc\xff\xc3\""));
    assert_int_equal(field_of("NODE LEVEL", "level"), 3);
}

#define TEST(name, options) {#name " " options, name, site_open, site_close, (void *)(uintptr_t)(options)}
#define WINDOWS             "WINDOW 2000 AGGREGATION avg ABOVE 90"

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_quiet_rule_adds_no_entry, ""),
        TEST(the_nodes_clock_is_set_back, "ABOVE 90"),
        TEST(the_nodes_clock_is_set_back, WINDOWS),
        TEST(old_and_new_samples_among_each_other, ""),
        TEST(a_devices_clock_is_wrong, "ABOVE 90"),
        TEST(a_devices_clock_is_wrong, "ABOVE 90 IDLE 5000"),
        TEST(a_devices_clock_is_wrong, WINDOWS),
        TEST(an_alarm_ends_with_the_reading_that_steps_back, ""),
        TEST(seconds_of_next_year, "ABOVE 90 IDLE 30000"),
        TEST(seconds_of_next_year, WINDOWS " IDLE 30000"),
        TEST(the_clock_is_corrected_before_the_step, ""),
        TEST(the_clock_is_corrected_before_the_step, "and more samples come"),
        TEST(a_peak_with_a_wrong_date_is_judged_before_later_readings, "ABOVE 90"),
        TEST(a_peak_with_a_wrong_date_is_judged_before_later_readings, "ABOVE 90 SEVERITY critical"),
        TEST(a_wrong_date_ends_no_alarm_of_a_later_reading, "ABOVE 90"),
        TEST(a_wrong_date_ends_no_alarm_of_a_later_reading, "ABOVE 90 SEVERITY critical"),
        TEST(a_wrong_date_ends_no_alarm_of_a_cut_out, ""),
        TEST(a_wrong_date_ends_no_alarm_of_a_cut_out, "by a recent reading"),
        TEST(a_delayed_reading_ends_no_alarm_of_a_wrong_date, "ABOVE 90"),
        TEST(a_late_peak_is_told_while_another_fires, ""),
        TEST(a_late_sample_has_its_alarm, ""),
        TEST(a_new_value_for_the_present_is_judged, ""),
        TEST(a_new_value_for_the_present_is_judged, "before a sample from the future"),
        TEST(a_long_upload_has_all_its_peaks, ""),
        TEST(a_full_queue_hides_no_other_series, ""),
        TEST(an_excursion_that_began_too_long_ago_has_its_alarm, ""),
        TEST(a_forecast_waits_for_its_time, ""),
        TEST(a_renewed_forecast_is_no_clock, ""),
        TEST(a_clock_with_a_hold_is_followed, ""),
        TEST(idle_counts_from_the_arrival, ""),
        TEST(an_empty_window_counts_nothing, ""),
        TEST(an_import_raises_no_alarm, "ABOVE 90"),
        TEST(an_import_raises_no_alarm, WINDOWS),
        TEST(an_import_brings_back_a_deleted_alarm, ""),
        TEST(a_rule_says_that_it_matches_nothing, ""),
        TEST(an_alarm_is_json_whatever_the_key, ""),
        TEST(an_alarm_copies_the_key_at_level_3, ""),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
