// Alarms that are raised while the site's time is wrong get their true times with the readings, or a note.
#include "server/command/command.h"
#include "site/rules/state/news_rows.h"
#include "test/support/cut_node.h"

typedef struct told_event {
    int64_t at, time;
    bool has_note;
} told_event;

static int64_t number_in(sk_slice text)
{
    char digits[32];
    snprintf(digits, sizeof digits, "%.*s", (int)text.size, (const char *)text.data);
    return strtoll(digits, NULL, 10);
}

// The last of that kind.
static told_event event_of(const char *series, const char *kind)
{
    told_event found = {0};
    sk_resp_value all = ask_value(&site.w, &site.client, "XRANGE events - +");
    for (size_t i = 0; i < all.count; i++) {
        const sk_resp_value *fields = sk_resp_item(&all.items[i], 1);
        if (!sk_slice_equal_nocase(sk_resp_field(fields, "series")->text, series) ||
            !sk_slice_equal_nocase(sk_resp_field(fields, "event")->text, kind))
            continue;
        sk_slice at = sk_resp_field(fields, "at")->text;
        found = (told_event){number_in(at.size ? at : sk_resp_item(&all.items[i], 0)->text),
                             number_in(sk_resp_field(fields, "time")->text), sk_resp_field(fields, "note")->text.size};
    }
    sk_resp_value_deinit(&all);
    assert_true(found.at);
    return found;
}

static int64_t first_alarms(const char *name)
{
    sk_resp_value all = ask_value(&site.w, &site.client, "ALARM LIST warm");
    int64_t number = sk_resp_field(sk_resp_item(&all, 0), name)->integer;
    sk_resp_value_deinit(&all);
    return number;
}

static void assert_near(int64_t time_ms, int64_t expected_ms)
{
    assert_in_range(time_ms, expected_ms - 1500, expected_ms + 1500);
}

static void assert_event(const char *series, const char *kind, int64_t time_ms, bool has_note)
{
    told_event event = event_of(series, kind);
    assert_near(event.at, time_ms);
    assert_near(event.time, time_ms);
    assert_int_equal(event.has_note, has_note);
}

// Returns its true time.
static int64_t report(const char *key, int value)
{
    int64_t now_ms = true_ms();
    MUST("TS.ADD %s * %d LABELS kind temp", key, value);
    wait_ms(3000);
    return now_ms;
}

static void add_rule(const char *more)
{
    MUST("RULE CREATE warm SERIES FILTER kind=temp ABOVE 50 SEVERITY critical TO events %s", more);
    report("s", 1);
}

static void alarms_move_with_their_readings(void **state)
{
    const int64_t cuts[][2] = {{8 * HOUR, 15 * MINUTE}, {HOUR, -DAY}, {20000, 0}}; // the second date is ahead
    add_rule("");
    for (size_t i = 0; i < 3; i++) {
        int64_t before_ms = report("old", 77);
        report("old", 1);
        MUST("ALARM ACK warm %" PRId64, first_alarms("id"));
        cut_power(cuts[i][0], cuts[i][1], SK_CLOCK_FROM_CARD);
        assert_true(guesses());
        int64_t warm_ms = report("s", 77), seen_ms = true_ms();
        MUST("ALARM ACK warm %" PRId64, first_alarms("id"));
        wait_ms(MINUTE);
        MUST("XADD events * some other");
        set_clock(SK_CLOCK_FROM_SERVER);
        assert_near(first_alarms("since"), warm_ms);
        assert_near(first_alarms("acted"), seen_ms);
        assert_null(strstr(say("ALARM LIST warm"), "guess"));
        int64_t cold_ms = report("s", 1);
        assert_event("old", "firing", before_ms, false);
        assert_event("s", "firing", warm_ms, false);
        assert_event("s", "acknowledged", seen_ms, false);
        assert_event("s", "resolved", cold_ms, false);
    }
}

static void a_wait_under_the_guess_ends_at_its_true_time(void **state)
{
    add_rule("FOR 2m");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    int64_t warm_ms = report("s", 77);
    set_clock(SK_CLOCK_FROM_SERVER);
    for (int i = 0; i < 50; i++) report("s", 77);
    assert_event("s", "firing", warm_ms + 2 * MINUTE, false);
}

static void a_message_that_waits_gets_the_true_time(void **state)
{
    add_rule("");
    MUST("RECEIVER SET phone STREAM events TO ann");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    int64_t warm_ms = report("s", 77);
    set_clock(SK_CLOCK_FROM_SERVER);
    const sk_keyspace *keyspace = site.w.node->broker.keyspace;
    sk_alarm_receiver receiver;
    sk_news news;
    assert_true(sk_receiver_at(keyspace, 0, &receiver));
    assert_true(sk_news_get(keyspace, &receiver, (uint64_t)first_alarms("id"), &news));
    assert_near((int64_t)news.began, warm_ms);
    assert_near((int64_t)news.time, warm_ms);
}

static void a_time_that_a_device_has_brought_stays(void **state)
{
    add_rule("");
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    int64_t own_ms = site_ms();
    MUST("TS.ADD logger %" PRId64 " 77 LABELS kind temp", own_ms);
    wait_ms(MINUTE);
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_int_equal(event_of("logger", "firing").time, own_ms);
    assert_int_equal(first_alarms("since"), own_ms);
    assert_true(event_of("logger", "firing").at > true_ms() - 2 * MINUTE);
}

static void alarms_that_stay_have_a_note(void **state)
{
    add_rule("");
    for (int is_late = 0; is_late < 2; is_late++) {
        int64_t before_ms = report("old", 77);
        report("old", 1);
        cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
        int64_t guessed_ms = site_ms();
        report("s", 77);
        if (is_late) wait_ms(11 * MINUTE);
        else cut_power(HOUR, 0, SK_CLOCK_FROM_CARD);
        set_clock(SK_CLOCK_FROM_SERVER);
        assert_non_null(strstr(say("ALARM LIST warm"), "not sure of the time"));
        int64_t cold_ms = report("s", 1);
        assert_event("old", "firing", before_ms, false);
        assert_event("s", "firing", guessed_ms, true);
        assert_event("s", "resolved", cold_ms, false);
    }
}

static void alarms_follow_a_date_that_was_ahead(void **state)
{
    add_rule("");
    site.ops.clock_source = clock_source;
    set_wrong_clock(SK_CLOCK_FROM_SERVER, 300 * DAY);
    int64_t warm_ms = report("s", 77);
    set_clock(SK_CLOCK_FROM_SERVER);
    wait_ms(MINUTE);
    int64_t cold_ms = report("s", 1);
    assert_event("s", "firing", warm_ms, false);
    assert_event("s", "resolved", cold_ms, false);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(alarms_move_with_their_readings),
        TEST(a_wait_under_the_guess_ends_at_its_true_time),
        TEST(a_message_that_waits_gets_the_true_time),
        TEST(a_time_that_a_device_has_brought_stays),
        TEST(alarms_that_stay_have_a_note),
        TEST(alarms_follow_a_date_that_was_ahead),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
