// A device whose clock is right, wrong or set while the site's time is a guess. Rules are compared with its last measurement.
#include "test/support/cut_node.h"

enum { COOL = 20, HOT = 95, SETTLED_MS = 40000 };

// Each compares the series t with 80. One that is hot stops a heater, starts a fan, or only has its alarm.
static const struct {
    const char *when, *first, *second;
} rules[] = {
    {"'t > 80'", "off", "on"},
    {"'max(t) > 80'", "off", "on"},
    {"'max_over_time(t[1m]) > 80' EVERY 2s", "off", "on"},
    {"'t > 80'", "on", "off"},
    {"'max(t) > 80'", "on", "off"},
    {"'t > 80'", NULL, NULL},
    {"'max(t) > 80'", NULL, NULL},
};
enum { RULES = sizeof rules / sizeof *rules };

enum device_clock { RIGHT, GUESS, SAVED, UNSET, NONE, CLOCKS };
static const char *const clock_names[] = {"right", "guess", "saved", "unset", "none"};

static struct {
    char story[4000];
    int value; // the last that was measured
    int faults;
    int starts[RULES]; // ON words so far
    int64_t dark_ms;
} device;

__attribute__((format(printf, 1, 2))) static void tell(const char *format, ...)
{
    size_t size = strlen(device.story);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(device.story + size, sizeof device.story - size, format, arguments);
    va_end(arguments);
}

static void fault(int rule, const char *what)
{
    device.faults++;
    tell("[r%d %s] ", rule, what);
}

// The plugs confirm nothing, so a word may be repeated.
static int count_starts(const char *sent)
{
    int count = 0;
    for (sent = strstr(sent, "\nON\r"); sent; count++) {
        sent = strstr(sent, "\nOFF\r");
        if (sent) sent = strstr(sent, "\nON\r");
    }
    return count;
}

static bool is_cut_out(int rule)
{
    return rules[rule].first && !strcmp(rules[rule].first, "off");
}

static bool was_last_sent(int rule, const char *word)
{
    return strstr(say("XREVRANGE sent%d + - COUNT 1", rule), word);
}

// It holds throughout: nothing is switched on against the last measurement.
static void check_starts(void)
{
    for (int i = 0; i < RULES; i++) {
        int starts = rules[i].first ? count_starts(say("XRANGE sent%d - +", i)) : 0;
        if (starts > device.starts[i] && is_cut_out(i) == (device.value == HOT)) fault(i, "has switched on");
        device.starts[i] = starts;
    }
}

static void pass(int64_t ms)
{
    tell("%" PRId64 "s ", ms / 1000);
    wait_ms(ms);
    check_starts();
}

static bool fires(int rule)
{
    const char *events = say("XRANGE e%d - +", rule);
    const char *last = NULL;
    for (const char *at = events; (at = strstr(at, "\nevent\r\n$6\r\nfiring")); at++) last = at;
    return last && !strstr(last, "\nevent\r\n$8\r\nresolved");
}

static void expect_protection(void)
{
    for (int i = 0; i < RULES; i++) {
        if (!fires(i)) fault(i, "has no alarm");
        if (is_cut_out(i) && !was_last_sent(i, "OFF")) fault(i, "has not cut out");
    }
}

// The device has kept pace for longer than any window.
static void expect_all_follow(void)
{
    bool is_hot = device.value == HOT;
    for (int i = 0; i < RULES; i++) {
        if (fires(i) != is_hot) fault(i, is_hot ? "has no alarm" : "keeps its alarm");
        if (!rules[i].first) continue;
        if (is_cut_out(i) == is_hot ? was_last_sent(i, "\nON\r") : was_last_sent(i, "OFF")) fault(i, "does not follow");
        if (is_hot && !was_last_sent(i, is_cut_out(i) ? "OFF" : "\nON\r")) fault(i, "has not switched");
    }
}

static int64_t time_by(enum device_clock clock)
{
    int64_t guess_ms = true_ms() - device.dark_ms;
    return clock == RIGHT   ? true_ms()
           : clock == GUESS ? guess_ms
           : clock == SAVED ? guess_ms - 20 * MINUTE
                            : true_ms() - EPOCH;
}

static void store(int64_t time_ms, int value)
{
    MUST("TS.ADD t %" PRId64 " %d ON_DUPLICATE LAST", time_ms, value);
    wait_ms(1);
}

static void measure(enum device_clock clock, int value)
{
    tell("%s:%d ", clock_names[clock], value);
    device.value = value;
    if (clock == NONE) MUST("TS.ADD t * %d ON_DUPLICATE LAST", value);
    else store(time_by(clock), value);
}

static void measure_for(enum device_clock clock, int value, int readings, int64_t every_ms)
{
    size_t size = strlen(device.story);
    int faults = device.faults;
    for (int i = 0; i < readings; i++) {
        measure(clock, value);
        pass(every_ms);
    }
    if (device.faults != faults) return;
    device.story[size] = 0;
    tell("%s:%dx%d ", clock_names[clock], value, readings);
}

// What a logger has kept since the cut, without the present reading.
static void upload(int value, int count, bool is_newest_first)
{
    tell("upload:%dx%d%s ", value, count, is_newest_first ? ":reversed" : "");
    int64_t from_ms = time_by(GUESS), step_ms = (true_ms() - from_ms) / count;
    for (int i = 0; i < count; i++) store(from_ms + (is_newest_first ? count - 1 - i : i) * step_ms, value);
}

static void begin(bool holds, bool is_dense)
{
    memset(&device, 0, sizeof device);
    tell("%s%s", holds ? "hold " : "", is_dense ? "dense " : "");
    MUST("SPACE ALTER default OPTION promql sensors");
    MUST("TS.CREATE t %s LABELS __name__ t", holds ? "HOLD 10d" : "");
    for (int i = is_dense ? 200 : 0; i; i--) store(true_ms() - i * 7000, COOL);
    for (int i = 0; i < RULES; i++) {
        if (!rules[i].first) {
            MUST("RULE CREATE r%d WHEN %s SEVERITY warning TO e%d", i, rules[i].when, i);
            continue;
        }
        MUST("DEVICE ADD p%d", i);
        MUST("DEVICE ENTITY p%d switch TYPE state TOPIC stat/p%d COMMAND cmnd/p%d SEND on ON SEND off OFF", i, i, i);
        MUST("MQTT LINK cmnd/p%d STREAM sent%d MAXLEN 100", i, i);
        MUST("RULE CREATE r%d WHEN %s SEVERITY warning TO e%d DESIRE p%d '{\"switch\":\"%s\"}' '{\"switch\":\"%s\"}'",
             i, rules[i].when, i, i, rules[i].first, rules[i].second);
    }
    for (int i = 0; i < 14; i++) {
        wait_ms(5000);
        store(true_ms(), device.value = COOL);
    }
    cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
    device.dark_ms = true_ms() - site_ms();
    for (int i = 0; i < RULES; i++) MUST("DEL sent%d", i);
    wait_ms(5000);
}

// A query takes many turns to judge a night's buffer.
static void replay(void)
{
    turn_often(&site.w, 1500, SK_MS);
}

static int all_faults;

// Whatever has been, the rules follow a steady clock again, also across the end of the guess.
static void end(enum device_clock clock)
{
    measure_for(clock, HOT, 5, 16000);
    expect_all_follow();
    tell("confirm ");
    set_clock(SK_CLOCK_FROM_SERVER);
    replay();
    measure_for(clock == NONE ? NONE : RIGHT, HOT, 2, 16000);
    expect_protection();
    measure_for(clock == NONE ? NONE : RIGHT, COOL, 10, 16000);
    expect_all_follow();
    if (device.faults) print_error("%s\n", device.story);
    all_faults += device.faults;
    site_close(NULL);
    site_open(NULL);
}

static void a_lone_reading_protects_whatever_the_clock_was(void **state)
{
    all_faults = 0;
    for (int story = 0; story < (CLOCKS + 1) * CLOCKS * 2; story++) {
        enum device_clock before = (enum device_clock)(story / 2 / CLOCKS),
                          after = (enum device_clock)(story / 2 % CLOCKS);
        if (after == UNSET && before != UNSET) continue;                     // it may be any old sample
        if (after == SAVED && (before == GUESS || before == NONE)) continue; // it is a late one
        if (after == GUESS && before == NONE) continue; // only the earlier readings move to their true times
        begin(story % 2, story % 3 == 0);
        if (before != CLOCKS) measure_for(before, COOL, 3, 7000);
        measure(after, HOT);
        pass(SETTLED_MS);
        expect_protection();
        end(after);
    }
    assert_int_equal(all_faults, 0);
}

static void a_cut_out_outlasts_a_change_of_clock(void **state)
{
    all_faults = 0;
    for (int story = 0; story < CLOCKS * CLOCKS * 2; story++) {
        enum device_clock before = (enum device_clock)(story / 2 / CLOCKS),
                          after = (enum device_clock)(story / 2 % CLOCKS);
        begin(story % 2, story % 3 == 0);
        measure_for(before, HOT, 6, 7000);
        expect_protection();
        for (int i = 0; i < 2; i++) {
            measure_for(after, HOT, 1, SETTLED_MS);
            expect_protection();
        }
        end(after);
    }
    assert_int_equal(all_faults, 0);
}

static void only_the_end_of_a_queue_counts(void **state)
{
    all_faults = 0;
    for (int story = 0; story < 32; story++) {
        bool is_newest_first = story & 2, ends_hot = story & 4;
        begin(story & 1, false);
        if (story & 8) measure_for(RIGHT, ends_hot ? HOT : COOL, 3, 7000);
        if (is_newest_first) measure(RIGHT, ends_hot ? HOT : COOL);
        upload(ends_hot ? COOL : HOT, story & 16 ? 40 : 1, is_newest_first);
        if (!is_newest_first) measure(RIGHT, ends_hot ? HOT : COOL);
        pass(SETTLED_MS - 5000);
        replay();
        pass(5000);
        if (ends_hot) expect_protection();
        end(RIGHT);
    }
    assert_int_equal(all_faults, 0);
}

static void a_stray_ends_no_alarm(void **state)
{
    all_faults = 0;
    for (int story = 0; story < 2 * NONE; story++) {
        enum device_clock clock = (enum device_clock)(story / 2);
        begin(story % 2, false);
        measure_for(clock, HOT, 6, 7000);
        tell("stray ");
        store(true_ms() + DAY, COOL);
        pass(SETTLED_MS);
        expect_protection();
        measure_for(clock, HOT, 1, SETTLED_MS);
        expect_protection();
        end(clock);
    }
    assert_int_equal(all_faults, 0);
}

static void batches_switch_both_ways(void **state)
{
    all_faults = 0;
    for (int story = 0; story < 6; story++) {
        int64_t every_ms = (int64_t[]){10000, 45000, 3 * MINUTE}[story / 2];
        begin(story % 2, false);
        for (int batch = 0; batch < 24; batch++) {
            tell("batch ");
            device.value = batch / 8 == 1 ? HOT : COOL;
            for (int i = 4; i >= 0; i--) store(true_ms() - i * every_ms / 5, device.value);
            pass(every_ms);
            if (batch == 15 && story % 2) expect_protection();
            else if (batch == 15) expect_all_follow();
        }
        end(RIGHT);
    }
    assert_int_equal(all_faults, 0);
}

// Telegraf stamps on whole intervals, so by a saved date it meets its own earlier samples.
static void readings_count_that_replace_old_samples(void **state)
{
    all_faults = 0;
    for (int holds = 0; holds < 2; holds++) {
        begin(holds, true);
        for (int i = 0; i < 8; i++) {
            int64_t time_ms =
                strtoll(strchr(say("TS.RANGE t %" PRId64 " + COUNT 1", time_by(SAVED)), ':') + 1, NULL, 10);
            pass(time_ms - time_by(SAVED) + 100);
            store(time_ms, device.value = i < 3 ? COOL + 1 : HOT);
        }
        pass(5000);
        expect_protection();
        end(SAVED);
    }
    assert_int_equal(all_faults, 0);
}

// The same, but the agent sends six readings a minute, one request after the other.
static void batches_count_that_replace_old_samples(void **state)
{
    all_faults = 0;
    for (int is_sure = 0; is_sure < 2; is_sure++) {
        begin(false, false);
        if (is_sure) set_clock(SK_CLOCK_FROM_SERVER);
        int64_t first_ms = time_by(is_sure ? RIGHT : SAVED) - (is_sure ? 20 * MINUTE : 0), began_ms = true_ms();
        for (int i = 0; i < 30; i++) store(first_ms + i * 10000, COOL);
        for (int i = 0; i < 24; i++) {
            if (i % 6 == 0) pass(began_ms + (i / 6 + 1) * MINUTE - true_ms());
            store(first_ms + i * 10000, device.value = i < 14 ? COOL + 1 : HOT);
            wait_ms(300);
        }
        pass(SETTLED_MS);
        assert_true(fires(0) && fires(5) && was_last_sent(0, "OFF") && was_last_sent(3, "\nON\r"));
        end(RIGHT);
    }
    assert_int_equal(all_faults, 0);
}

// The site's time is sure, so only their steadiness tells these readings from corrections.
static void replacing_readings_stop_a_fan_but_release_no_cut_out(void **state)
{
    begin(false, false);
    set_clock(SK_CLOCK_FROM_SERVER);
    int64_t first_ms = true_ms();
    for (int i = 0; i < 40; i++) {
        store(first_ms + i % 20 * 5000, device.value = i < 20 ? HOT : COOL);
        pass(first_ms + (i + 1) * 5000 - true_ms());
        if (i == 19) expect_protection();
        if (i == 38) assert_true(was_last_sent(0, "OFF") && was_last_sent(3, "OFF") && fires(0) && !fires(5));
    }
    assert_int_equal(device.faults, 0);
}

// Each time, a program revises its last three samples before it adds one.
static void revisions_are_no_clock(void **state)
{
    all_faults = 0;
    for (int is_sure = 0; is_sure < 2; is_sure++) {
        begin(false, false);
        if (is_sure) set_clock(SK_CLOCK_FROM_SERVER);
        int64_t first_ms = true_ms();
        for (int round = 0; round < 12; round++) {
            device.value = round < 6 ? COOL : HOT;
            for (int at = round < 3 ? 0 : round - 3; at <= round; at++) {
                store(first_ms + at * 6000, (at < 6 ? COOL : HOT) + round - at);
                check_starts();
            }
            pass(first_ms + (round + 1) * 6000 - true_ms());
        }
        expect_protection();
        end(RIGHT);
    }
    assert_int_equal(all_faults, 0);
}

// Somebody corrects neighbouring samples, or a gateway fills the gaps between them, at about the sensor's own pace. Only
// a live sensor tells its very pace from a clock.
static void old_samples_say_nothing_of_the_present(void **state)
{
    enum { EVERY_MS = 20000, SAMPLES = 12 };
    all_faults = 0;
    for (int story = 0; story < 64; story++) {
        bool is_sure = story & 1, replaces = story & 2, is_live = story & 4, is_hot = story & 8;
        enum device_clock clock = story & 16 ? NONE : RIGHT;
        int64_t pause_ms = story & 32 ? EVERY_MS * (is_live ? 5 : 6) / 5 : EVERY_MS * 3 / 5;
        begin(story % 3 == 0, false);
        tell("(story %d) ", story);
        if (is_sure) set_clock(SK_CLOCK_FROM_SERVER);
        int64_t times[SAMPLES];
        for (int i = 0; i < SAMPLES; i++) {
            measure(clock, is_hot && i == SAMPLES - 1 ? HOT : COOL);
            times[i] = strtoll(strchr(say("TS.GET t"), ':') + 1, NULL, 10);
            pass(i == SAMPLES - 1 ? 3000 : EVERY_MS);
        }
        for (int64_t i = 0, quiet_ms = 3000; i < 8; i++, quiet_ms += pause_ms) {
            store(times[i] + !replaces, is_hot ? COOL + 1 : HOT);
            int64_t wait = is_live && EVERY_MS - quiet_ms < pause_ms ? EVERY_MS - quiet_ms : pause_ms;
            pass(wait);
            if (is_hot) expect_protection();
            if (!is_live || quiet_ms + wait < EVERY_MS) continue;
            measure(clock, device.value);
            quiet_ms -= EVERY_MS;
            pass(pause_ms - wait);
        }
        // Hot ones may have tripped a cut-out, which the next reading releases.
        end(clock);
    }
    assert_int_equal(all_faults, 0);
}

// The resent reading puts the clock in doubt, but what follows it is still minutes old.
static void a_resent_buffer_releases_no_cut_out(void **state)
{
    begin(true, false);
    set_clock(SK_CLOCK_FROM_SERVER);
    int64_t before_ms = true_ms();
    measure_for(RIGHT, HOT, 2, 50000);
    pass(7 * MINUTE);
    cut_power(HOUR, 0, SK_CLOCK_FROM_CARD);
    pass(5000);
    store(before_ms, HOT + 1);
    pass(SETTLED_MS);
    for (int i = 2; i < 5; i++) store(before_ms + i * 50000, COOL);
    pass(SETTLED_MS);
    assert_true(was_last_sent(0, "OFF") && was_last_sent(1, "OFF"));
}

// Among thirty, some agree with each other by chance.
static void gaps_that_are_filled_by_hand_release_no_cut_out(void **state)
{
    begin(true, false);
    set_clock(SK_CLOCK_FROM_SERVER);
    measure(RIGHT, HOT);
    int64_t first_ms = true_ms() - 10 * HOUR;
    for (int i = 0; i < 30; i++) {
        store(first_ms + i * MINUTE, COOL);
        pass((int64_t[]){60, 60, 60, 85, 35}[i % 5] * 1000);
        assert_true(fires(0) && was_last_sent(0, "OFF"));
    }
}

// Its clock was ahead before the second cut.
static void a_sensor_may_look_like_a_forecast(void **state)
{
    all_faults = 0;
    begin(true, false);
    measure_for(RIGHT, COOL, 3, 7000);
    measure_for(GUESS, COOL, 3, 7000);
    cut_power(HOUR, 0, SK_CLOCK_FROM_CARD);
    device.dark_ms = true_ms() - site_ms();
    measure_for(RIGHT, HOT, 1, SETTLED_MS);
    expect_protection();
    end(RIGHT);
    assert_int_equal(all_faults, 0);
}

static uint64_t dice;

static int draw(unsigned sides)
{
    dice = dice * 6364136223846793005u + 1442695040888963407u;
    return (int)((dice >> 33) % sides);
}

static void tell_random_story(unsigned seed)
{
    static const int64_t pauses[] = {3100, 7100, 23000, 47000, 97000};
    dice = seed;
    bool holds = draw(2);
    enum device_clock clock = (enum device_clock)draw(3);
    int64_t every_ms = pauses[draw(5)];
    begin(holds, draw(2));
    tell("(seed %u, every %" PRId64 ") ", seed, every_ms);
    for (int turns = 0; turns < 8; turns++) {
        int what = draw(10);
        int value = draw(2) ? HOT : COOL;
        if (what == 0) clock = clock == RIGHT ? (draw(2) ? GUESS : SAVED) : RIGHT;
        int count = 1 + draw(6);
        if (what == 1 && clock == RIGHT) upload(draw(2) ? HOT : COOL, count, count % 2);
        if (what == 2) {
            tell("stray ");
            store(true_ms() + DAY, device.value);
            pass(every_ms);
        }
        if (what == 3) {
            tell("cut ");
            cut_power(HOUR, 0, SK_CLOCK_FROM_CARD);
            device.dark_ms = true_ms() - site_ms();
            pass(1000);
        }
        measure_for(clock, value, 1 + count % 3, every_ms);
        if (value != HOT || draw(2)) continue;
        measure_for(clock, value, 1, SETTLED_MS);
        expect_protection();
    }
    end(clock);
}

static void random_stories_end_well(void **state)
{
    all_faults = 0;
    for (unsigned seed = 1; seed <= 12; seed++) tell_random_story(seed);
    assert_int_equal(all_faults, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {
        TEST(a_lone_reading_protects_whatever_the_clock_was),
        TEST(a_cut_out_outlasts_a_change_of_clock),
        TEST(only_the_end_of_a_queue_counts),
        TEST(a_stray_ends_no_alarm),
        TEST(batches_switch_both_ways),
        TEST(readings_count_that_replace_old_samples),
        TEST(batches_count_that_replace_old_samples),
        TEST(replacing_readings_stop_a_fan_but_release_no_cut_out),
        TEST(revisions_are_no_clock),
        TEST(old_samples_say_nothing_of_the_present),
        TEST(a_resent_buffer_releases_no_cut_out),
        TEST(gaps_that_are_filled_by_hand_release_no_cut_out),
        TEST(a_sensor_may_look_like_a_forecast),
        TEST(random_stories_end_well),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
