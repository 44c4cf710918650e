// What people are told (site/rules/state/news.h), on a node whose time is simulated: single cases, and then whole bad days
// with the default budget and the bounds that the manual promises.
#include <malloc.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/prng.h"
#include "test/support/one_node.h"

enum { TICK = 30, MINUTE = 60, HOUR = 3600, DAY = 86400 }; // seconds

typedef struct site {
    world w;
    connection client;
    sk_buffer bytes, text;
    sk_resp_value reply;
    sk_buffer tokens; // of the last message, each behind a blank
} site;

static int set_up(void **state)
{
    site *s = *state = sk_alloc_zeroed(sizeof *s);
    sk_node_config config;
    world_prepare(&config);
    world_open(&s->w, &config);
    turn_often(&s->w, 3000, SK_MS);
    connect_client(&s->w, &s->client, "10.0.0.9:1");
    return 0;
}

static int tear_down(void **state)
{
    site *s = *state;
    disconnect(&s->w, &s->client);
    world_close(&s->w);
    sk_resp_value_deinit(&s->reply);
    sk_buffer_deinit(&s->bytes);
    sk_buffer_deinit(&s->text);
    sk_buffer_deinit(&s->tokens);
    sk_free(s);
    return 0;
}

// The reply lasts until the next request. A rule's step follows in the turns after it.
static const sk_resp_value *request(site *s, const char *line, const char *more)
{
    size_t used;
    sk_buffer_printf(&s->client.input, "%s%s\r\n", line, more);
    settle(&s->w, &s->client);
    for (int i = 0; i < 3 || !s->client.output.size; i++) turn(&s->w, SK_MS);
    sk_resp_value_deinit(&s->reply);
    sk_buffer_set(&s->bytes, sk_buffer_slice(&s->client.output));
    sk_buffer_clear(&s->client.output);
    assert_int_equal(sk_resp_value_parse(sk_buffer_slice(&s->bytes), &s->reply, &used), 1);
    return &s->reply;
}

static const sk_resp_value *succeed(site *s, const char *line, const char *more)
{
    const sk_resp_value *reply = request(s, line, more);
    if (reply->type == SK_RESP_FAILURE) fail_msg("%s: %.*s", line, (int)reply->text.size, reply->text.data);
    return reply;
}

static const char *text_of(sk_buffer *buffer)
{
    *sk_buffer_reserve(buffer, 1) = 0;
    return (const char *)buffer->data;
}

static void pass(site *s, unsigned seconds)
{
    turn(&s->w, seconds * SK_S);
    for (int i = 0; i < 10; i++) turn(&s->w, SK_MS);
}

static void add_field(sk_buffer *out, const char *before, const sk_resp_value *alarm, const char *name)
{
    sk_buffer_append_text(out, before);
    sk_buffer_append_slice(out, sk_resp_field(alarm, name)->text);
}

// ---- Single cases ----

// The next message as "SERIES EVENT STATE, ...", after the longest time of gathering.
static const char *next(site *s, const char *options)
{
    pass(s, TICK);
    const sk_resp_value *alarms = sk_resp_field(succeed(s, "RECEIVER NEXT r ", options), "alarms");
    sk_buffer_clear(&s->text);
    sk_buffer_clear(&s->tokens);
    for (size_t i = 0; i < alarms->count; i++) {
        add_field(&s->text, i ? ", " : "", &alarms->items[i], "series");
        add_field(&s->text, " ", &alarms->items[i], "event");
        add_field(&s->text, " ", &alarms->items[i], "state");
        add_field(&s->tokens, " ", &alarms->items[i], "token");
    }
    return text_of(&s->text);
}

static void note(site *s)
{
    assert_int_equal(succeed(s, "RECEIVER NOTE r TO a ALARMS", text_of(&s->tokens))->text.size, 16);
}

static void confirm(site *s)
{
    assert_int_equal(succeed(s, "RECEIVER CONFIRM r TO a ALARMS", text_of(&s->tokens))->integer, 1);
}

static void is_told(site *s, const char *options, const char *expected)
{
    assert_string_equal(next(s, options), expected);
    if (!*expected) return;
    note(s);
    confirm(s);
}

static int64_t figure(site *s, const char *name)
{
    const sk_resp_value *info = succeed(s, "RECEIVER INFO r", ""), *own = sk_resp_field(info, name);
    return (own->type == SK_RESP_INTEGER ? own : sk_resp_field(sk_resp_field(info, "recipients")->items, name))
        ->integer;
}

static void begin(site *s)
{
    succeed(s, "RULE CREATE warm EXTERNAL SEVERITY critical", "");
    succeed(s, "RULE CREATE low EXTERNAL SEVERITY warning", "");
    succeed(s, "RECEIVER SET r STREAM alarms TO a BURST 100", "");
}

static void Z11_only_what_was_named_is_confirmed(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "ALARM SET low x t y t", "");
    assert_string_equal(next(s, "COUNT 1"), "x firing firing");
    note(s);
    succeed(s, "ALARM SET low y t", ""); // while the message is on its way
    confirm(s);
    is_told(s, "", "y firing firing, x resolved resolved");
    is_told(s, "", "");
}

static void Z11_what_may_have_arrived_is_told_to_its_end(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "ALARM SET low x t y t", "");
    assert_string_equal(next(s, "COUNT 1"), "x firing firing");
    note(s);
    succeed(s, "ALARM SET low", "");
    succeed(s, "ALARM ACK low 1", "");
    succeed(s, "ALARM ACK low 2", "");
    is_told(s, "", "x resolved closed");
    assert_int_equal(figure(s, "remembered"), 0);
}

static void Z11_a_late_confirmation_confirms_nothing(void **state)
{
    site *s = *state;
    char first[80];
    begin(s);
    succeed(s, "ALARM SET low x t", "");
    next(s, "");
    note(s);
    (void)snprintf(first, sizeof first, "%s", text_of(&s->tokens));
    succeed(s, "ALARM ACK low 1", "");
    is_told(s, "", "x acknowledged acknowledged");
    confirm(s); // a repeat
    is_told(s, "", "");
    assert_int_equal(succeed(s, "RECEIVER CONFIRM r TO a ALARMS", first)->integer, 0);
    is_told(s, "", "x acknowledged acknowledged");
}

static void Z11_short_troubles_and_ends_are_told(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "ALARM SET low brief t", "");
    succeed(s, "ALARM SET low shelved t", "");
    succeed(s, "ALARM SET warm dropped t", "");
    is_told(s, "", "dropped firing firing, shelved firing firing, brief firing resolved");
    succeed(s, "ALARM SHELVE low shelved 1h", "");
    is_told(s, "", "");
    succeed(s, "ALARM SET low", "");
    succeed(s, "RULE DROP warm", "");
    is_told(s, "", "shelved resolved resolved, dropped dropped resolved");
}

static void Z12_rules_take_turns_from_message_to_message(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "RULE CREATE lost EXTERNAL SEVERITY warning", "");
    succeed(s, "ALARM SET lost a t b t c t", "");
    is_told(s, "COUNT 1", "a firing firing");
    succeed(s, "ALARM SET low x t", "");
    is_told(s, "COUNT 1", "x firing firing");
    succeed(s, "ALARM SET warm hot t", "");
    is_told(s, "COUNT 2", "hot firing firing, b firing firing");
}

static void Z12_rules_take_turns_within_a_message(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "RULE CREATE lost EXTERNAL SEVERITY warning", "");
    succeed(s, "ALARM SET lost a t b t c t", "");
    succeed(s, "ALARM SET low x t", "");
    succeed(s, "ALARM SET warm hot t hotter t", "");
    is_told(s, "COUNT 4", "hot firing firing, hotter firing firing, a firing firing, x firing firing");
}

static void Z12_one_devices_storm_goes_behind_anothers_alarm(void **state)
{
    site *s = *state;
    sk_buffer names = {0};
    begin(s);
    for (int i = 0; i < 20; i++) sk_buffer_printf(&names, " t{device=gateway,n=%d} warm", i);
    succeed(s, "ALARM SET warm", text_of(&names));
    pass(s, 1);
    succeed(s, "ALARM SET warm t{device=freezer} warm", text_of(&names));
    const char *told = next(s, "");
    assert_ptr_equal(strstr(told, "t{device=freezer} firing"), told);
    assert_non_null(strstr(told, "n=19"));
    sk_buffer_deinit(&names);
}

static void Z12_what_holds_goes_before_what_is_over(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "ALARM SET warm a t b t", "");
    pass(s, 1);
    succeed(s, "ALARM SET warm now t", "");
    is_told(s, "COUNT 1", "now firing firing");
    is_told(s, "", "a firing resolved, b firing resolved");
}

static void Z12_a_refused_alarm_goes_last(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "ALARM SET warm odd t", "");
    next(s, "");
    note(s);
    succeed(s, "RECEIVER DEFER r TO a ALARMS", text_of(&s->tokens));
    is_told(s, "", "");
    assert_int_equal(figure(s, "refused"), 1);
    pass(s, 5 * MINUTE);
    succeed(s, "ALARM SET low x t", "");
    is_told(s, "", "x firing firing");
    is_told(s, "", "odd firing firing");
    assert_int_equal(figure(s, "refused"), 0);
}

static void Z13_a_retry_is_free_and_a_repeat_is_not(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "RECEIVER SET r STREAM alarms TO a BURST 2", "");
    succeed(s, "ALARM SET low x t", "");
    next(s, "");
    note(s);
    assert_true(succeed(s, "RECEIVER NOTE r RETRY a ALARMS", text_of(&s->tokens))->text.size);
    assert_int_equal(figure(s, "budget"), 1);
    is_told(s, "", "x firing firing");
    assert_int_equal(figure(s, "budget"), 0);
    assert_int_equal(succeed(s, "RECEIVER NOTE r RETRY a ALARMS", text_of(&s->tokens))->type, SK_RESP_NULL);
}

// The least budget has one message, and a reserve of two.
static void Z13_the_reserve_serves_each_rule_once_and_ends(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "RULE CREATE wet EXTERNAL SEVERITY critical", "");
    succeed(s, "RULE CREATE dark EXTERNAL SEVERITY critical", "");
    succeed(s, "RECEIVER SET r STREAM alarms TO a DAILY 24", "");
    succeed(s, "ALARM SET low x t", "");
    is_told(s, "", "x firing firing");
    succeed(s, "ALARM SET low x t y t", "");
    is_told(s, "", "");
    succeed(s, "ALARM SET warm first t", "");
    is_told(s, "", "first firing firing, y firing firing");
    succeed(s, "ALARM SET warm first t second t", "");
    is_told(s, "", "");
    succeed(s, "ALARM SET wet cellar t", "");
    is_told(s, "COUNT 1", "cellar firing firing");
    succeed(s, "ALARM SET dark hall t", "");
    is_told(s, "", "");
    pass(s, 90 * MINUTE);
    is_told(s, "", "hall firing firing, second firing firing");
}

// The return is older, and its rule has waited longer than the other, yet only the new alarms make a message due.
static void Z13_a_hovering_alarm_holds_back_no_other_of_its_rule(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "RULE CREATE wet EXTERNAL SEVERITY critical", "");
    succeed(s, "RECEIVER SET r STREAM alarms TO a BURST 1", "");
    succeed(s, "ALARM SET warm first t", "");
    is_told(s, "", "first firing firing");
    succeed(s, "ALARM SET wet cellar t", "");
    is_told(s, "", "cellar firing firing");
    succeed(s, "ALARM SET warm", "");
    succeed(s, "ALARM SET warm first t", "");
    pass(s, MINUTE);
    is_told(s, "", "");
    succeed(s, "ALARM SET wet cellar t bath t", "");
    is_told(s, "COUNT 1", "bath firing firing");
    succeed(s, "ALARM SET warm first t second t", "");
    is_told(s, "", "second firing firing, first firing firing");
}

static void Z13_a_storm_of_one_rule_leaves_most_of_the_reserve(void **state)
{
    site *s = *state;
    sk_buffer alarms = {0};
    begin(s);
    succeed(s, "RULE CREATE wet EXTERNAL SEVERITY critical", "");
    succeed(s, "RECEIVER SET r STREAM alarms TO a BURST 1", "");
    for (int i = 0; i < HOUR / TICK; i++) {
        sk_buffer_printf(&alarms, " s%d t", i);
        succeed(s, "ALARM SET warm", text_of(&alarms));
        if (!*next(s, "")) continue;
        note(s);
        confirm(s);
        assert_true(figure(s, "reserve") >= 14);
    }
    sk_buffer_deinit(&alarms);
    assert_in_range(figure(s, "reserve"), 14, 16);
    succeed(s, "ALARM SET wet cellar t", "");
    is_told(s, "COUNT 1", "cellar firing firing");
}

// The turns of so many recipients move the alarm's row while the message is being confirmed.
static void Z13_a_short_trouble_takes_the_turn_of_every_recipient(void **state)
{
    site *s = *state;
    sk_buffer words = {0};
    for (int i = 0; i < 32; i++) sk_buffer_printf(&words, " TO person%d", i);
    succeed(s, "RULE CREATE the-freezer-is-too-warm EXTERNAL SEVERITY critical", "");
    succeed(s, "RECEIVER SET r STREAM alarms DAILY 24", text_of(&words));
    succeed(s, "ALARM SET the-freezer-is-too-warm first t", "");
    succeed(s, "ALARM SET the-freezer-is-too-warm", "");
    assert_string_equal(next(s, ""), "first firing resolved");
    sk_buffer_printf(&words, " ALARMS%s", text_of(&s->tokens));
    succeed(s, "RECEIVER NOTE r", text_of(&words));
    assert_int_equal(succeed(s, "RECEIVER CONFIRM r", text_of(&words))->integer, 32);
    sk_buffer_deinit(&words);
    succeed(s, "ALARM SET the-freezer-is-too-warm second t", "");
    is_told(s, "", "");
}

static void a_new_recipient_hears_of_what_is_firing(void **state)
{
    site *s = *state;
    succeed(s, "RULE CREATE low EXTERNAL SEVERITY warning", "");
    succeed(s, "RULE CREATE elsewhere EXTERNAL SEVERITY warning TO other", "");
    succeed(s, "ALARM SET elsewhere z t", "");
    succeed(s, "ALARM SET low over t", "");
    succeed(s, "ALARM SET low x t y t", "");
    succeed(s, "RECEIVER SET r STREAM alarms TO b", "");
    assert_string_equal(next(s, ""), "x firing firing, y firing firing");
    succeed(s, "ALARM SET low y t", "");
    pass(s, 1);
    succeed(s, "RECEIVER SET r STREAM alarms TO b TO a", "");
    is_told(s, "SKIP b", "y firing firing");
    assert_string_equal(next(s, ""), "y firing firing, x firing resolved");
}

static void only_those_with_equal_news_share_a_message(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "RECEIVER SET r STREAM alarms TO a TO b", "");
    succeed(s, "ALARM SET warm hot t", "");
    is_told(s, "SKIP b", "hot firing firing");
    succeed(s, "ALARM SET low x t", "");
    assert_string_equal(next(s, ""), "hot firing firing, x firing firing");
    assert_int_equal(sk_resp_field(&s->reply, "to")->count, 1);
    succeed(s, "RECEIVER NOTE r TO b ALARMS", text_of(&s->tokens));
    succeed(s, "RECEIVER CONFIRM r TO b ALARMS", text_of(&s->tokens));
    is_told(s, "", "x firing firing");
    succeed(s, "ALARM SET low", "");
    assert_string_equal(next(s, ""), "x resolved resolved");
    assert_int_equal(sk_resp_field(&s->reply, "to")->count, 2);
}

static void a_rule_that_becomes_critical_tells_of_what_is_firing(void **state)
{
    site *s = *state;
    begin(s);
    succeed(s, "RECEIVER SET r STREAM alarms TO a SEVERITY critical", "");
    succeed(s, "ALARM SET low x t seen t", "");
    succeed(s, "ALARM ACK low 1", "");
    is_told(s, "", "");
    succeed(s, "RULE CREATE low EXTERNAL SEVERITY critical REPLACE", "");
    is_told(s, "", "x firing firing");
    succeed(s, "RULE CREATE low EXTERNAL SEVERITY critical REMIND 1d REPLACE", "");
    is_told(s, "", "");
}

static void an_escalation_waits_for_its_reminder(void **state)
{
    site *s = *state;
    succeed(s, "RULE CREATE warm EXTERNAL SEVERITY critical REMIND 10m", "");
    succeed(s, "RECEIVER SET r STREAM alarms TO a REMINDERS 1", "");
    succeed(s, "ALARM SET warm seen t unseen t", "");
    succeed(s, "ALARM ACK warm 1", "");
    is_told(s, "", "");
    pass(s, 10 * MINUTE);
    is_told(s, "", "unseen reminder firing");
    succeed(s, "ALARM SET warm", "");
    is_told(s, "", "unseen resolved resolved");
}

static void bad_requests_change_nothing(void **state)
{
    static const char *const lines[] = {"SET r STREAM alarms RULES x",
                                        "SET r STREAM alarms TO a DAILY 23",
                                        "SET r STREAM alarms TO a BURST",
                                        "SET r STREAM alarms TO a SEVERITY high",
                                        "NEXT r SKIP nobody",
                                        "NEXT r COUNT 0",
                                        "NEXT other",
                                        "NEXT r TO a",
                                        "NOTE r TO a ALARMS 1.1.9.0",
                                        "NOTE r TO a ALARMS 1.0.1.0",
                                        "NOTE r TO a TO a ALARMS",
                                        "CONFIRM r TO a ALARMS 1.1.1.0.0",
                                        "CONFIRM r ALARMS 1.1.1.0 1.1.1.0 x",
                                        "DEFER r RETRY a ALARMS 1.1.1.0"};
    site *s = *state;
    begin(s);
    succeed(s, "ALARM SET low x t", "");
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        if (request(s, "RECEIVER ", lines[i])->type != SK_RESP_FAILURE) fail_msg("%s is taken", lines[i]);
    }
    assert_int_equal(figure(s, "budget"), 100);
    is_told(s, "", "x firing firing");
}

// ---- Bad days ----

enum { SUBJECTS = 250, TEXT_MAX = 2000, MESSAGES_MAX = 1000, DAILY = 222 };
enum { DOOR, GATE, STORM, STORM_TOO, WARM, LOW, FREEZER, RULES };

static const struct bad_rule {
    const char *name;
    bool is_critical;
} rules[RULES] = {{"door", true}, {"gate", false}, {"storm", true},  {"gale", false},
                  {"warm", true}, {"low", false},  {"freezer", true}};

typedef struct subject {
    unsigned until;        // its condition holds; 0: it does not
    unsigned missed_since; // 0: the picture has its last beginning
    bool is_believed;
    unsigned hour, changes; // of the picture within that hour
} subject;

typedef struct bad_days {
    site *s;
    sk_prng prng;
    bool is_swamped; // with so many critical alarms that few are urgent
    unsigned now, ask_at;
    subject subjects[RULES][SUBJECTS];
    bool has_changed[RULES];
    unsigned sent_at[MESSAGES_MAX], sent;
} bad_days;

static unsigned draw(bad_days *days, unsigned bound)
{
    return (unsigned)sk_prng_below(&days->prng, bound);
}

static void raise_for(bad_days *days, unsigned rule, unsigned number, unsigned seconds)
{
    subject *one = &days->subjects[rule][number];
    if (one->until) return;
    one->until = days->now + seconds;
    if (!one->is_believed && !one->missed_since) one->missed_since = days->now;
    days->has_changed[rule] = true;
}

static void make_troubles(bad_days *days)
{
    static const unsigned lengths[] = {TICK, 5 * MINUTE, HOUR};
    unsigned now = days->now;
    if (now % (2 * MINUTE) == 0 && now % (6 * HOUR) < 2 * HOUR) raise_for(days, DOOR, 0, MINUTE);
    if (now % 1500 == 0) raise_for(days, GATE, 0, 750);
    for (unsigned i = 0; i < SUBJECTS; i++) {
        if (now == 8 * HOUR + i / 60 * TICK) raise_for(days, STORM, i, 600 + draw(days, HOUR));
        if (now == 8 * HOUR + i / 10 * TICK) raise_for(days, STORM_TOO, i, 600 + draw(days, HOUR));
    }
    if (draw(days, DAY / TICK) < (days->is_swamped ? 400 : 6))
        raise_for(days, WARM, draw(days, 100), lengths[draw(days, 3)]);
    if (draw(days, DAY / TICK) < 400) raise_for(days, LOW, draw(days, 100), lengths[draw(days, 3)]);
    if (now % (3 * HOUR) == 2 * HOUR + 4 * MINUTE)
        raise_for(days, FREEZER, now / (3 * HOUR), now > 22 * HOUR ? 9 * DAY : HOUR);
}

// While the worker waits for its budget, only a critical alarm can make a message due.
static void set_conditions(bad_days *days, unsigned rule, bool waits)
{
    sk_buffer line = {0};
    for (subject *one = days->subjects[rule]; one < days->subjects[rule] + SUBJECTS; one++) {
        if (!one->until || one->until > days->now) continue;
        one->until = 0;
        days->has_changed[rule] = true;
    }
    if (!days->has_changed[rule]) return;
    sk_buffer_append_text(&line, rules[rule].name);
    for (unsigned i = 0; i < SUBJECTS; i++) {
        if (days->subjects[rule][i].until) sk_buffer_printf(&line, " sensor-%04u t", i);
    }
    succeed(days->s, "ALARM SET ", text_of(&line));
    sk_buffer_deinit(&line);
    days->has_changed[rule] = false;
    if (rules[rule].is_critical || !waits) days->ask_at = 0;
}

static void believe(bad_days *days, unsigned rule, const sk_resp_value *alarm)
{
    subject *one =
        &days->subjects[rule][strtoul((const char *)sk_resp_field(alarm, "series")->text.data + 7, NULL, 10)];
    bool fires = sk_slice_equal(sk_resp_field(alarm, "state")->text, sk_slice_text("firing"));
    if (sk_slice_equal(sk_resp_field(alarm, "event")->text, sk_slice_text("firing"))) one->missed_since = 0;
    if (!fires && one->until) fail_msg("an alarm of %s is said to be over while it holds", rules[rule].name);
    if (one->hour != days->now / HOUR) one->changes = 0;
    one->hour = days->now / HOUR;
    unsigned ration = rules[rule].is_critical ? 5 + 4 : 0; // what it has, and what it gains in the hour
    if (++one->changes > 4 + ration) fail_msg("an alarm of %s is told too often", rules[rule].name);
    one->is_believed = fires;
}

// A rule's first alarm has its whole text, and the others their names. Returns whether news waits for the budget.
static bool send_message(bad_days *days)
{
    site *s = days->s;
    const sk_resp_value *reply = succeed(s, "RECEIVER NEXT r COUNT 160", ""), *alarms = sk_resp_field(reply, "alarms");
    int64_t wait_ms = sk_resp_field(reply, "wait")->integer;
    bool is_named[RULES] = {0};
    days->ask_at = wait_ms < 0 ? UINT32_MAX : days->now + (unsigned)(wait_ms / 1000);
    if (!alarms->count) return sk_resp_field(reply, "waiting")->integer;
    sk_buffer_clear(&s->tokens);
    for (size_t i = 0, size = 100; i < alarms->count; i++) {
        unsigned rule = 0;
        while (!sk_slice_equal(sk_resp_field(&alarms->items[i], "rule")->text, sk_slice_text(rules[rule].name))) rule++;
        if ((size += strlen(", sensor-0000") + (is_named[rule] ? 0 : 60)) > TEXT_MAX) break;
        is_named[rule] = true;
        believe(days, rule, &alarms->items[i]);
        add_field(&s->tokens, " ", &alarms->items[i], "token");
    }
    note(s);
    confirm(s);
    assert_true(days->sent < MESSAGES_MAX);
    if (days->sent >= DAILY && days->now - days->sent_at[days->sent - DAILY] < DAY) fail_msg("the budget is exceeded");
    days->sent_at[days->sent++] = days->now;
    return false;
}

static void judge_delays(const bad_days *days)
{
    for (unsigned i = 0; i < RULES * SUBJECTS; i++) {
        unsigned rule = i / SUBJECTS, since = days->subjects[rule][i % SUBJECTS].missed_since;
        unsigned bound = rule == FREEZER && !days->is_swamped       ? MINUTE
                         : rules[rule].is_critical && rule != STORM ? 11 * MINUTE
                                                                    : 2 * HOUR;
        if (since && days->now - since >= bound)
            fail_msg("an alarm of %s is not named within %u s", rules[rule].name, bound);
    }
}

static void live_through(site *s, bool is_swamped)
{
    bad_days *days = sk_alloc_zeroed(sizeof *days);
    char words[80];
    bool waits = false;
    days->s = s;
    days->is_swamped = is_swamped;
    sk_prng_init(&days->prng, 1 + is_swamped);
    for (unsigned rule = 0; rule < RULES; rule++) {
        (void)snprintf(words, sizeof words, "%s EXTERNAL SEVERITY %s", rules[rule].name,
                       rules[rule].is_critical ? "critical" : "warning");
        succeed(s, "RULE CREATE ", words);
    }
    succeed(s, "RECEIVER SET r STREAM alarms TO a", "");
    sk_ns began = s->w.now;
    for (days->now = TICK; days->now < DAY + 4 * HOUR; days->now += TICK) {
        turn(&s->w, began + days->now * SK_S - s->w.now);
        if (days->now < DAY + HOUR) make_troubles(days);
        for (unsigned rule = 0; rule < RULES; rule++) set_conditions(days, rule, waits);
        // A tick is a single turn, and the node may need several for the rules' steps.
        for (int i = 0; i < 20; i++) turn(&s->w, 10 * SK_MS);
        if (days->now >= days->ask_at) waits = send_message(days);
        judge_delays(days);
    }
    for (unsigned i = 0; i < RULES * SUBJECTS; i++) {
        const subject *one = &days->subjects[i / SUBJECTS][i % SUBJECTS];
        assert_true(!one->missed_since && one->is_believed == (one->until != 0));
    }
    assert_in_range(days->sent, DAILY * 2 / 3, MESSAGES_MAX); // else the budget was not put to the test
    assert_true(figure(s, "remembered") < 100);
    sk_free(days);
}

static void Z13_a_bad_day(void **state)
{
    live_through(*state, false);
}

static void Z13_a_day_with_too_many_critical_alarms(void **state)
{
    live_through(*state, true);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(Z11_only_what_was_named_is_confirmed),
        TEST(Z11_what_may_have_arrived_is_told_to_its_end),
        TEST(Z11_a_late_confirmation_confirms_nothing),
        TEST(Z11_short_troubles_and_ends_are_told),
        TEST(Z12_rules_take_turns_from_message_to_message),
        TEST(Z12_rules_take_turns_within_a_message),
        TEST(Z12_one_devices_storm_goes_behind_anothers_alarm),
        TEST(Z12_what_holds_goes_before_what_is_over),
        TEST(Z12_a_refused_alarm_goes_last),
        TEST(Z13_a_retry_is_free_and_a_repeat_is_not),
        TEST(Z13_the_reserve_serves_each_rule_once_and_ends),
        TEST(Z13_a_hovering_alarm_holds_back_no_other_of_its_rule),
        TEST(Z13_a_storm_of_one_rule_leaves_most_of_the_reserve),
        TEST(Z13_a_short_trouble_takes_the_turn_of_every_recipient),
        TEST(a_new_recipient_hears_of_what_is_firing),
        TEST(only_those_with_equal_news_share_a_message),
        TEST(a_rule_that_becomes_critical_tells_of_what_is_firing),
        TEST(an_escalation_waits_for_its_reminder),
        TEST(bad_requests_change_nothing),
        TEST(Z13_a_bad_day),
        TEST(Z13_a_day_with_too_many_critical_alarms),
    };
#ifdef M_PERTURB
    mallopt(M_PERTURB, 0x5a); // a row that was freed must not look as it did
#endif
    return cmocka_run_group_tests(tests, NULL, NULL);
}
