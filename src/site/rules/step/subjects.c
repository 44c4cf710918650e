#include "site/rules/step/subjects.h"

#include <math.h>
#include "base/numbers.h"
#include "base/words.h"
#include "site/series/format/selector.h"
#include "site/registry/state/gateway.h"
#include "site/registry/state/unheard.h"
#include "site/rules/state/findings.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/review_row.h"
#include "site/rules/state/room.h"
#include "site/rules/state/truth.h"
#include "site/rules/state/unknown.h"
#include "site/rules/state/stale.h"
#include "site/rules/step/past.h"
#include "site/rules/step/reach.h"
#include "site/rules/step/wording.h"
#include "site/series/format/duration.h"
#include "wire/codec.h"

enum {
    LOOK_PATIENCE_MS = 15 * 1000,
    MINUTE_MS = 60 * 1000
}; // the leader looks for dead gateways well within the first

static bool find_unknown(const sk_rule_step *step, sk_slice name, sk_value *out)
{
    return sk_rule_row_get(step->run->keyspace, SK_RULE_ROW(UNKNOWN, .id = step->rule->id, .name = name), out);
}

static bool may_see_device(const sk_rule_step *step, sk_slice id)
{
    const sk_slice get[] = {sk_slice_text("device"), sk_slice_text("get"), id};
    return sk_rule_step_may(step, sizeof get / sizeof *get, get);
}

static bool is_of_held_back(const sk_rule *rule, sk_slice subject)
{
    return rule->watches == SK_RULE_DEVICES && sk_slice_equal(subject, SK_SUBJECT_UNHEARD);
}

// ---- Reading ----

static void read_series(const sk_rule_step *step, sk_slice key, sk_alarm_subject *out)
{
    sk_series_store store = sk_series_store_of(step->run->keyspace);
    sk_series series;
    sk_rule_track track;
    sk_series_reader reader;
    sk_sample last;
    if (!sk_rule_track_get(step->run->keyspace, step->rule->id, key, &track) || !sk_rule_step_may_read(step, key) ||
        !sk_series_get(&store, key, &series))
        return;
    out->is_unknown |= (track.flags & SK_TRACK_ABSENT) != 0;
    memcpy(out->claims, track.claims, sizeof out->claims);
    sk_buffer_set(&out->labels, series.labels);
    sk_rule_readings room;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, step->rule, &series));
    // After a late sample has begun the alarm, the newest one is not what it is about.
    if (!step->rule->window_ms && !(track.flags & SK_TRACK_RAISED_LATE) &&
        sk_series_last_until(&reader, track.seen, &last) && sk_rule_is_valid(step->rule, last.value))
        out->value = last.value;
}

static void add_label(sk_buffer *labels, const char *name, sk_slice value)
{
    if (value.size) sk_labels_add(labels, sk_slice_text(name), value);
}

static bool is_active(const sk_rule_step *step, sk_slice id)
{
    sk_alarm alarm;
    bool found = sk_alarm_get(step->run->keyspace, step->rule->id, SK_ALARM_ABSENCE, id, &alarm);
    sk_alarm_deinit(&alarm);
    return found && (alarm.flags & SK_ALARM_ACTIVE);
}

static void read_device(const sk_rule_step *step, sk_slice id, sk_alarm_subject *out)
{
    sk_slice kind = step->rule->texts[SK_RULE_SOURCE];
    sk_device device;
    // The leader also finds a gateway of another kind, if the rule's devices are behind it.
    out->is_gone = !sk_device_get(step->run->keyspace, id, &device) || !may_see_device(step, id) ||
                   device.fields[SK_DEVICE_DISABLED].size ||
                   (kind.size && !sk_slice_equal(kind, device.fields[SK_DEVICE_KIND]) && !out->is_unknown);
    if (out->is_gone) return;
    sk_presence presence = sk_presence_of(step->run->keyspace, id);
    bool is_lost = presence.state == SK_PRESENCE_LOST;
    bool may_be_excused = sk_rule_tells_unknown(step->rule) && sk_gateway_of(step->run->keyspace, id, &device).size;
    bool is_away = presence.state == SK_PRESENCE_OFFLINE || sk_unheard_get(step->run->keyspace, id, &(sk_unheard){0});
    out->holds = out->is_unknown ? is_lost || is_away : is_lost && (!may_be_excused || is_active(step, id));
    out->since = presence.since_ms;
    add_label(&out->labels, "device", id);
    add_label(&out->labels, "name", device.fields[SK_DEVICE_NAME]);
    add_label(&out->labels, "kind", device.fields[SK_DEVICE_KIND]);
    add_label(&out->labels, "place", device.fields[SK_DEVICE_PLACE]);
    for (sk_slice rest = device.fields[SK_DEVICE_LABELS], pair, name; sk_text_next(&rest, '\n', &pair);) {
        if (sk_text_next(&pair, '=', &name) && name.size && pair.size) sk_labels_add(&out->labels, name, pair);
    }
}

static void read_condition(const sk_rule_step *step, sk_slice name, sk_alarm_subject *out)
{
    sk_value row;
    out->holds = sk_rule_row_get(step->run->keyspace, SK_RULE_ROW(CONDITION, .id = step->rule->id, .name = name), &row);
    if (step->rule->watches == SK_RULE_QUERY) {
        sk_buffer_set(&out->labels, row.bytes);
        if (out->holds) out->value = sk_double_of(row.meta);
        return;
    }
    add_label(&out->labels, "name", name);
    add_label(&out->labels, "text", row.bytes);
}

void sk_alarm_subject_read(const sk_rule_step *step, sk_slice name, sk_alarm_subject *out)
{
    *out = (sk_alarm_subject){.value = NAN};
    out->is_unknown = find_unknown(step, name, &(sk_value){0});
    if (step->rule->watches == SK_RULE_SERIES) read_series(step, name, out);
    else if (is_of_held_back(step->rule, name)) out->holds = out->is_unknown;
    else if (step->rule->watches == SK_RULE_DEVICES) read_device(step, name, out);
    else read_condition(step, name, out);
}

void sk_alarm_scan_devices(sk_rule_step *step)
{
    const sk_rule_row *scan = SK_RULE_ROW(SCAN, .id = step->rule->id);
    sk_keyspace *keyspace = step->run->keyspace;
    sk_slice lost = sk_presence_term(SK_PRESENCE_LOST), next;
    sk_buffer id = {0};
    sk_value position;
    if (!sk_rule_row_get(keyspace, scan, &position)) return;
    sk_buffer_set(&id, position.bytes);
    bool more = true;
    while (sk_rule_step_goes_on(step) &&
           (more = sk_device_row_after(keyspace, SK_DEVICE_IN(INDEX, lost, sk_buffer_slice(&id)), &next, NULL))) {
        sk_buffer_set(&id, next);
        sk_rule_row_put(&step->editor, SK_RULE_ROW(CHANGED, .id = step->rule->id, .name = sk_buffer_slice(&id)),
                        (sk_slice){0}, 0);
        keyspace->machine.work++;
    }
    if (more) sk_rule_row_put(&step->editor, scan, sk_buffer_slice(&id), 1);
    else sk_rule_row_remove(&step->editor, scan);
    sk_buffer_deinit(&id);
}

// What was behind a broken link could not be heard until now.
static void note_end_of_unknown(sk_rule_step *step, sk_slice name)
{
    bool is_space = sk_slice_equal(name, SK_SUBJECT_SPACE);
    if (is_space) sk_hearing_resumes(&step->editor, step->run->setup->context.clock_ms);
    if (step->rule->idle_ms && step->rule->watches == SK_RULE_SERIES)
        sk_rule_review_begin(&step->editor, step->rule->id, SK_REVIEW_ROUTES);
}

static bool lacks_room(const sk_rule_step *step, const sk_finding *finding)
{
    sk_rule_track track;
    return finding->holds && finding->kind == SK_FOUND_UNKNOWN &&
           sk_rule_track_get(step->run->keyspace, step->rule->id, finding->name, &track) &&
           !sk_rule_has_room_for_alarm(step->run->keyspace, step->rule, &track, SK_RULE_ROW_UNKNOWN);
}

void sk_alarm_take_findings(sk_rule_step *step, sk_slice findings)
{
    sk_finding finding;
    for (size_t i = 0; i < SK_FINDINGS_OF_ORDER && sk_findings_read_next(&findings, &finding); i++) {
        if (finding.is_late && !finding.holds) {
            sk_past_note(step, finding.name, (sk_sample){finding.time, finding.value});
            continue;
        }
        const sk_rule_row row = {.kind = sk_finding_row(finding.kind), .id = step->rule->id, .name = finding.name};
        bool held = sk_rule_row_exists(step->run->keyspace, &row);
        if (!held && lacks_room(step, &finding)) {
            sk_rule_give_up_track(&step->editor, step->rule, finding.name);
            continue;
        }
        if (finding.holds) sk_rule_row_put(&step->editor, &row, finding.bytes, sk_bits_of(finding.value));
        else if (held) sk_rule_row_remove(&step->editor, &row);
        const sk_rule_row *late = SK_RULE_ROW(BEGUN_LATE, .id = row.id, .name = row.name);
        if (finding.is_late) sk_rule_row_put(&step->editor, late, (sk_slice){0}, 0);
        else if (finding.kind == SK_FOUND_CONDITION) sk_rule_row_discard(&step->editor, late);
        if (finding.kind == SK_FOUND_CONDITION && held != finding.holds)
            sk_rule_row_discard(&step->editor, SK_RULE_ROW(RESTING, .id = row.id, .name = row.name));
        if (finding.cause) (void)sk_rule_unsettle(&step->editor, row.id, finding.cause);
        bool renews = held && finding.holds && finding.time && finding.kind == SK_FOUND_CONDITION;
        if ((held == finding.holds && !renews) || finding.kind >= SK_FOUND_UNSEEN) continue;
        uint8_t time[SK_VARINT_SIZE_MAX];
        sk_rule_row_put(&step->editor, SK_RULE_ROW(CHANGED, .id = row.id, .name = row.name),
                        sk_slice_make(time, finding.time ? (size_t)(sk_put_varint(time, finding.time) - time) : 0),
                        renews ? SK_CHANGE_RENEWS : finding.is_dropped && step->rule->watches != SK_RULE_DEVICES);
        if (held && finding.kind == SK_FOUND_UNKNOWN) note_end_of_unknown(step, finding.name);
    }
}

// ---- Waiting ----

uint64_t sk_alarm_wait_ms(const sk_rule_step *step, const sk_alarm *alarm)
{
    sk_value row;
    if (step->rule->watches == SK_RULE_HEALTH &&
        sk_text_begins(sk_buffer_slice(&alarm->subject), sk_slice_text(SK_ALARM_AGAINST)))
        return 0;
    if (alarm->cause == SK_ALARM_VALUE || step->rule->watches == SK_RULE_DEVICES ||
        !find_unknown(step, sk_buffer_slice(&alarm->subject), &row))
        return step->rule->for_ms;
    return row.meta ? 0 : step->rule->unknown_ms;
}

typedef struct step_hearing {
    sk_hearing base; // first
    const sk_rule_step *step;
} step_hearing;

static bool may_see(const sk_hearing *hearing, sk_slice device)
{
    return may_see_device(((const step_hearing *)hearing)->step, device);
}

uint64_t sk_alarm_silence_counts_at(const sk_rule_step *step, const sk_series *series)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    uint64_t clock_ms = step->run->setup->context.clock_ms;
    bool follows_route = sk_rule_tells_unknown(step->rule);
    step_hearing hearing = {{.registry = follows_route && keyspace->is_default ? keyspace : NULL, .may_see = may_see},
                            step};
    sk_hearing_init(&hearing.base, keyspace, clock_ms, step->now_ms);
    hearing.base.is_full &= follows_route;
    sk_reading_route route = sk_reading_route_of_series(&hearing.base, series);
    if (route.broken.size)
        return find_unknown(step, route.broken, &(sk_value){0}) ? SK_RULE_NEVER : clock_ms + LOOK_PATIENCE_MS;
    uint64_t left_ms = route.since_ms ? sk_minus(route.since_ms + step->rule->idle_ms, step->now_ms) : 0;
    return left_ms ? clock_ms + left_ms : 0;
}

uint64_t sk_step_online_since(const sk_rule_step *step, const sk_series *series)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    step_hearing hearing = {{.registry = keyspace->is_default ? keyspace : NULL, .may_see = may_see}, step};
    sk_hearing_init(&hearing.base, keyspace, step->run->setup->context.clock_ms, step->now_ms);
    return sk_series_online_since(&hearing.base, series);
}

// ---- Texts ----

static void append_number(sk_buffer *out, double number)
{
    if (!isnan(number)) sk_buffer_printf(out, "%.10g", number);
}

// A label that is missing leaves a gap, so that the alarm is not lost.
// A device without a name goes by its id, or the text would not say which one it is.
static bool said_label(const sk_rule_step *step, sk_slice labels, sk_slice name, sk_slice *out)
{
    if (sk_labels_get(labels, name, out)) return true;
    return sk_slice_equal(name, sk_slice_text("name")) && step->run->setup->context.level >= SK_LEVEL_6 &&
           sk_labels_get(labels, sk_slice_text("device"), out);
}

static void append_said(sk_buffer *out, const sk_rule_step *step, const sk_alarm_wording *wording,
                        const sk_alarm *alarm, sk_slice labels)
{
    for (sk_slice rest = wording->rule->say; rest.size && out->size <= SK_ALARM_TEXT_MAX;) {
        const uint8_t *end = rest.data[0] == '{' ? memchr(rest.data, '}', rest.size) : NULL;
        size_t size = end ? (size_t)(end - rest.data) + 1 : 1;
        sk_slice name = sk_slice_make(rest.data + 1, end ? size - 2 : 0), value;
        bool is_value = sk_slice_equal(name, sk_slice_text("value"));
        if (!end) sk_buffer_append_byte(out, rest.data[0]);
        else if (is_value && sk_alarm_word_of(wording, alarm->value, &value)) sk_buffer_append_slice(out, value);
        else if (is_value) append_number(out, alarm->value);
        else if (sk_slice_equal(name, sk_slice_text("series")))
            sk_buffer_append_slice(out, sk_buffer_slice(&alarm->subject));
        else if (said_label(step, labels, name, &value)) sk_buffer_append_slice(out, value);
        rest = sk_text_after(rest, size);
    }
}

static void append_condition(sk_buffer *out, const sk_alarm_wording *wording, const sk_alarm *alarm, sk_slice found)
{
    const sk_rule *rule = wording->rule;
    if (rule->watches == SK_RULE_DEVICES) {
        sk_buffer_append_slice(out, found.size ? found : sk_slice_text(" is lost"));
    } else if (alarm->cause == SK_ALARM_ABSENCE) {
        sk_buffer_append_text(out, " has been silent for more than ");
        sk_duration_append(out, rule->idle_ms);
    } else if (rule->threshold == SK_RULE_STILL) {
        sk_buffer_append_text(out, " has not changed for ");
        sk_duration_append(out, rule->window_ms);
    } else {
        sk_buffer_append_text(out, rule->of_change ? " has changed by " : wording->is_described ? " is " : " is at ");
        sk_alarm_append_value(out, wording, alarm->value);
        if (rule->of_change) sk_buffer_append_text(out, " in ");
        if (rule->of_change) sk_duration_append(out, rule->window_ms);
    }
}

// Such as: 3.5 for {room="hall"}: temp - setpoint > 2
static void append_result(sk_buffer *out, const sk_rule *rule, const sk_alarm *alarm)
{
    append_number(out, alarm->value);
    if (!sk_slice_equal(sk_buffer_slice(&alarm->subject), sk_slice_text("{}"))) {
        sk_buffer_append_text(out, " for ");
        sk_buffer_append_slice(out, sk_buffer_slice(&alarm->subject));
    }
    sk_buffer_append_text(out, ": ");
    sk_buffer_append_slice(out, rule->when);
}

static void append_age(sk_buffer *out, const sk_rule_step *step, const char *what, uint64_t since_ms)
{
    uint64_t ms = sk_minus(step->now_ms, since_ms), hour_ms = (uint64_t)60 * MINUTE_MS;
    uint64_t unit_ms = ms >= 48 * hour_ms  ? 24 * hour_ms
                       : ms >= 2 * hour_ms ? hour_ms
                       : ms >= MINUTE_MS   ? MINUTE_MS
                                           : 1000;
    if (!since_ms || ms < unit_ms) return;
    sk_buffer_printf(out, " (%s ", what);
    sk_duration_append(out, ms - ms % unit_ms);
    sk_buffer_append_byte(out, ')');
}

static void cut(sk_buffer *text)
{
    if (text->size <= SK_ALARM_TEXT_MAX) return;
    size_t size = SK_ALARM_TEXT_MAX;
    while (size > SK_ALARM_TEXT_MAX - 3 && (text->data[size] & 0xc0) == 0x80) size--; // not within a character
    text->size = size;
}

void sk_alarm_describe_end(const sk_rule_step *step, sk_alarm *alarm, double value)
{
    if (alarm->cause != SK_ALARM_VALUE || step->rule->watches != SK_RULE_SERIES || step->rule->say.size ||
        step->rule->window_ms || isnan(value))
        return;
    sk_buffer_clear(&alarm->text);
    sk_alarm_wording wording = sk_alarm_wording_of(step, sk_buffer_slice(&alarm->subject));
    bool is_word = sk_alarm_word_of(&wording, value, &(sk_slice){0});
    sk_alarm_append_subject(&alarm->text, &wording);
    sk_buffer_append_text(&alarm->text, is_word ? " is now " : " is back at ");
    sk_alarm_append_value(&alarm->text, &wording, value);
    sk_buffer_append_text(&alarm->text, is_word ? ", and was " : ", from ");
    sk_alarm_append_value(&alarm->text, &wording, alarm->value);
}

// The leader's sentence about a series begins with its key.
static void append_found(sk_buffer *out, const sk_alarm_wording *wording, sk_slice found)
{
    bool renames = wording->is_described && sk_text_begins(found, wording->key);
    if (renames) sk_alarm_append_subject(out, wording);
    sk_buffer_append_slice(out, sk_text_after(found, renames ? wording->key.size : 0));
}

// Such an alarm counts as late only so that its word waits (last_window.h).
static bool is_of_last_window(const sk_rule_step *step, const sk_alarm *alarm)
{
    sk_series_store store = sk_series_store_of(step->run->keyspace);
    sk_series series;
    return step->rule->window_ms && sk_series_get(&store, sk_buffer_slice(&alarm->subject), &series) &&
           series.newest.time < alarm->since;
}

// A query shows another value then, so the text has to say why.
static bool is_of_late_sample(const sk_rule_step *step, const sk_alarm *alarm)
{
    sk_rule_track track;
    if (step->run->setup->context.level < SK_LEVEL_6 || step->rule->watches != SK_RULE_SERIES ||
        alarm->cause != SK_ALARM_VALUE || is_of_last_window(step, alarm))
        return false;
    return step->takes_late_sample ||
           (sk_rule_track_get(step->run->keyspace, step->rule->id, sk_buffer_slice(&alarm->subject), &track) &&
            (track.flags & SK_TRACK_RAISED_LATE));
}

bool sk_alarm_is_just_read(const sk_rule_step *step, const sk_rule_event *event)
{
    const sk_rule *rule = step->rule;
    if (event->renews) return true;
    return step->run->setup->context.level >= SK_LEVEL_6 && rule->watches == SK_RULE_SERIES && !rule->window_ms &&
           !rule->for_ms && event->time + SK_STALE_AGE_MS >= step->now_ms &&
           event->time > sk_alarm_unknown_since(step->run->keyspace, rule->id, event->key);
}

// A backlog's alarm may fire only when its condition's row has gone. The subject spells the same labels.
static sk_slice spelled_labels(const sk_alarm *alarm, sk_buffer *room)
{
    sk_syntax syntax = {0};
    const sk_expr *expr = sk_selector_parse(&syntax, sk_buffer_slice(&alarm->subject), NULL);
    for (size_t i = 0; expr && i < expr->matcher_count; i++)
        sk_labels_add(room, expr->matchers[i].name, expr->matchers[i].value);
    sk_arena_deinit(&syntax.arena);
    return sk_buffer_slice(room);
}

static void describe(const sk_rule_step *step, sk_alarm *alarm, sk_slice labels, bool was_just_read)
{
    const sk_rule *rule = step->rule;
    sk_buffer *text = &alarm->text;
    sk_slice given;
    sk_value unknown = {0};
    bool is_unknown =
        alarm->cause == SK_ALARM_ABSENCE && find_unknown(step, sk_buffer_slice(&alarm->subject), &unknown);
    bool is_of_device = rule->watches == SK_RULE_DEVICES && !is_of_held_back(rule, sk_buffer_slice(&alarm->subject));
    if (is_unknown && !unknown.bytes.size && text->size && !is_of_device) return; // see review.c
    sk_alarm_wording wording = sk_alarm_wording_of(step, sk_buffer_slice(&alarm->subject));
    sk_buffer spelled = {0};
    if (rule->watches == SK_RULE_QUERY && alarm->cause == SK_ALARM_VALUE && !labels.size &&
        step->run->setup->context.level >= SK_LEVEL_6)
        labels = spelled_labels(alarm, &spelled);
    sk_buffer_clear(text);
    if (is_unknown && !is_of_device) {
        append_found(text, &wording, unknown.bytes);
        append_age(text, step, "no data for", (uint64_t)sk_double_of(unknown.meta));
    } else if (rule->say.size && (alarm->cause == SK_ALARM_VALUE || !rule->threshold)) {
        // With a threshold, SAY is about that.
        sk_buffer room = {0};
        append_said(text, step, &wording, alarm, sk_rule_said_labels(step, labels, &room));
        sk_buffer_deinit(&room);
    } else if (rule->watches == SK_RULE_QUERY) {
        sk_buffer_append_slice(text, sk_alarm_device_name(step, labels));
        if (text->size) sk_buffer_append_text(text, ": ");
        append_result(text, rule, alarm);
    } else if (rule->watches == SK_RULE_EXTERNAL || rule->watches == SK_RULE_HEALTH) {
        sk_buffer_set(text,
                      sk_labels_get(labels, sk_slice_text("text"), &given) ? given : sk_buffer_slice(&alarm->subject));
    } else {
        sk_alarm_append_subject(text, &wording);
        if (rule->watches == SK_RULE_DEVICES && sk_labels_get(labels, sk_slice_text("name"), &given))
            sk_buffer_printf(text, " (%.*s)", (int)sk_min(given.size, SK_ALARM_TEXT_MAX), (const char *)given.data);
        append_condition(text, &wording, alarm, unknown.bytes);
    }
    if (is_of_late_sample(step, alarm)) append_age(text, step, "an earlier reading, late by", alarm->since);
    if (alarm->cause == SK_ALARM_VALUE && !was_just_read)
        append_age(text, step, "no data for",
                   sk_alarm_unknown_since(step->run->keyspace, rule->id, sk_buffer_slice(&alarm->subject)));
    cut(text);
    sk_buffer_deinit(&spelled);
}

void sk_alarm_describe(const sk_rule_step *step, sk_alarm *alarm, sk_slice labels)
{
    describe(step, alarm, labels, false);
}

void sk_alarm_describe_reading(const sk_rule_step *step, sk_alarm *alarm, sk_slice labels)
{
    describe(step, alarm, labels, true);
}
