#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include "base/json_write.h"
#include "base/level.h"
#include "site/registry/state/switches.h"
#include "site/rules/step/rights.h"
#include "site/rules/step/wishes.h"
#include "site/rules/state/alarm_times.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/other_sites.h"
#include "site/rules/state/news_events.h"
#include "site/series/format/text.h"

enum { RULE = 1, KIND = 3, SERIES = 5, TIME = 7, VALUE = 9, FIELDS = 10 };
enum { ID = 11, REMINDERS = 19, ALARM_FIELDS = 24 }; // an alarm's follow the others

static size_t count_of(const sk_rule_event *event)
{
    return event->alarm ? ALARM_FIELDS : FIELDS;
}

static bool append(sk_rule_step *step, size_t count, const sk_slice *fields)
{
    char length[24], at[24];
    sk_slice argv[8 + ALARM_FIELDS] = {sk_slice_text("xadd"), step->rule->texts[SK_RULE_TO]};
    size_t argc = 2;
    if (step->rule->length_max) {
        snprintf(length, sizeof length, "%" PRIu64, step->rule->length_max);
        argv[argc++] = sk_slice_text("maxlen");
        argv[argc++] = sk_slice_text("~"); // in steps, however long the stream is
        argv[argc++] = sk_slice_text(length);
    }
    argv[argc++] = sk_slice_text("*");
    memcpy(argv + argc, fields, count * sizeof *fields);
    argc += count;
    if (step->run->setup->context.level >= SK_LEVEL_6 &&
        sk_event_ids_are_ahead(step->run->keyspace, argv[1], step->now_ms)) {
        snprintf(at, sizeof at, "%" PRIu64, step->now_ms);
        argv[argc++] = sk_slice_text("at");
        argv[argc++] = sk_slice_text(at);
    }
    return sk_rule_input_command(step, argc, argv);
}

// Into step->scratch. False: the series lacks a label.
static bool expand(sk_rule_step *step, sk_slice text, sk_slice labels)
{
    if (sk_rule_expand(text, labels, &step->scratch)) return true;
    sk_rule_input_refuse(step, "ERR the series lacks a label that PUBLISH or DESIRE names");
    return false;
}

static bool tell_broker(sk_rule_step *step, const sk_rule_event *event, enum sk_rule_claim which, size_t argc,
                        const sk_slice *argv)
{
    if (!sk_rule_claim_holds(step, event, which, argc, argv)) return false;
    return step->run->keyspace->is_default ? sk_rule_input_command(step, argc, argv)
                                           : sk_rule_outbox_add(step, argc, argv);
}

static bool publish(sk_rule_step *step, const sk_rule_event *event, const sk_slice *fields)
{
    // A series that was deleted has no labels.
    if (!expand(step, step->rule->texts[SK_RULE_TOPIC], event->labels)) return !event->labels.size;
    // Devices act on what comes on the broker's own topics.
    if (step->scratch.data[0] == '$' && step->rule->texts[SK_RULE_TOPIC].data[0] != '$') {
        sk_rule_input_refuse(step, "ERR a label must not make a topic begin with $");
        return false;
    }
    enum sk_json_style style = step->run->setup->context.level >= SK_LEVEL_4 ? SK_JSON_PRINTABLE : SK_JSON_NUMBERED;
    sk_buffer json = {0};
    for (size_t i = 0; i < count_of(event); i++) {
        sk_buffer_append_text(&json, i == 0 ? "{" : i % 2 ? ":" : ",");
        if (i == VALUE && !isfinite(event->value)) sk_buffer_append_text(&json, "null");
        else if (i == TIME || i == VALUE || i == ID || i == REMINDERS) sk_buffer_append_slice(&json, fields[i]);
        else sk_json_append_string(&json, fields[i], style);
    }
    sk_buffer_append_byte(&json, '}');
    const sk_slice argv[] = {sk_slice_text("mqtt"),  sk_slice_text("publish"), sk_buffer_slice(&step->scratch),
                             sk_buffer_slice(&json), sk_slice_text("qos"),     sk_slice_text("1")};
    bool good = tell_broker(step, event, SK_CLAIM_TOPIC, sizeof argv / sizeof *argv, argv);
    sk_buffer_deinit(&json);
    return good;
}

static bool is_foreign(const sk_rule_step *step, sk_slice subject)
{
    return step->run->setup->context.level >= SK_LEVEL_6 &&
           sk_rule_subject_is_foreign(step->run->keyspace, step->rule, subject);
}

static bool holds_for_another(sk_rule_step *step, const sk_alarm *ended)
{
    static const enum sk_alarm_state states[] = {SK_ALARM_FIRING, SK_ALARM_SEEN, SK_ALARM_SHELVED};
    sk_keyspace *keyspace = step->run->keyspace;
    bool holds = false;
    for (size_t i = 0; i < sizeof states / sizeof *states; i++) {
        for (uint64_t at = sk_alarm_count(keyspace, step->rule, states[i]); !holds && at--; keyspace->machine.work++) {
            sk_alarm other;
            holds = sk_alarm_at(keyspace, step->rule->id, states[i], at, &other) && other.id != ended->id &&
                    other.cause == ended->cause && (other.flags & SK_ALARM_ACTIVE) &&
                    !is_foreign(step, sk_buffer_slice(&other.subject));
            sk_alarm_deinit(&other);
        }
    }
    return holds;
}

// The twin of a plain rule follows each event. That of a query, and a patch that also names a switch, wait for the last
// alarm's end.
static bool waits_for_others(sk_rule_step *step, const sk_rule_event *event)
{
    const sk_slice *texts = step->rule->texts;
    if (event->patch != SK_RULE_PATCH_RESOLVED || !event->alarm) return false;
    return (step->rule->watches == SK_RULE_QUERY ||
            sk_switches_are_named(step->run->keyspace, texts[SK_RULE_DEVICE], texts[event->patch], NULL)) &&
           holds_for_another(step, event->alarm);
}

static bool desire(sk_rule_step *step, const sk_rule_event *event)
{
    // The owner may have desired otherwise since the backup.
    if (event->is_inherited && !event->owes_patch && !sk_rule_protects(step->rule)) return true;
    if (waits_for_others(step, event) || is_foreign(step, event->key)) return true;
    if (!expand(step, step->rule->texts[SK_RULE_DEVICE], event->labels)) return false;
    const sk_slice argv[] = {sk_slice_text("device"), sk_slice_text("desire"), sk_buffer_slice(&step->scratch),
                             step->rule->texts[event->patch], sk_slice_text("twin")};
    bool switches_too = step->run->setup->context.level < SK_LEVEL_6; // later its wish does that
    return tell_broker(step, event, SK_CLAIM_DEVICE, sizeof argv / sizeof *argv - switches_too, argv);
}

// One effect that fails does not keep back the others.
static void take_effect(sk_rule_step *step, const sk_rule_event *event, const sk_slice *fields)
{
    const sk_slice *texts = step->rule->texts;
    const sk_slice arguments[] = {fields[KIND], fields[TIME], fields[VALUE], fields[RULE]};
    bool calls = texts[SK_RULE_CALL].size && !is_foreign(step, event->key);
    if (calls && !sk_rule_input_call(step, fields[SERIES], sizeof arguments / sizeof *arguments, arguments))
        sk_rule_input_failed(step, FIELDS, fields);
    if (step->trial) {
        sk_rule_input_show(step, FIELDS, fields, calls);
        return;
    }
    step->tally.counts[SK_RULE_EVENTS]++;
    if (texts[SK_RULE_TO].size && !append(step, count_of(event), fields)) sk_rule_input_failed(step, FIELDS, fields);
    if (texts[SK_RULE_TOPIC].size && !publish(step, event, fields)) sk_rule_input_failed(step, FIELDS, fields);
    if (texts[SK_RULE_DEVICE].size && event->patch && !desire(step, event)) sk_rule_input_failed(step, FIELDS, fields);
}

static void put_alarm(const sk_rule *rule, const sk_alarm *alarm, char numbers[2][24], sk_slice *fields)
{
    snprintf(numbers[0], sizeof numbers[0], "%" PRIu64, alarm->id);
    snprintf(numbers[1], sizeof numbers[1], "%" PRIu64, alarm->reminders);
    enum sk_alarm_state state = alarm->shelved_until ? SK_ALARM_SHELVED : sk_alarm_state_of(alarm);
    enum sk_severity severity = sk_alarm_severity(rule, sk_buffer_slice(&alarm->subject));
    const sk_slice pairs[ALARM_FIELDS - FIELDS] = {
        sk_slice_text("id"),        sk_slice_text(numbers[0]),
        sk_slice_text("severity"),  sk_slice_text(sk_rule_severity_name(severity)),
        sk_slice_text("state"),     sk_slice_text(sk_alarm_state_name(state)),
        sk_slice_text("text"),      sk_buffer_slice(&alarm->text),
        sk_slice_text("reminders"), sk_slice_text(numbers[1]),
        sk_slice_text("user"),      sk_buffer_slice(&alarm->user),
        sk_slice_text("comment"),   sk_buffer_slice(&alarm->comment),
    };
    memcpy(fields, pairs, sizeof pairs);
}

bool sk_rule_event_emit(sk_rule_step *step, const sk_rule_event *event)
{
    char time[24], numbers[2][24], value[SK_SAMPLE_TEXT_MAX];
    snprintf(time, sizeof time, "%" PRIu64, event->time);
    sk_sample_format(value, event->value);
    sk_slice fields[ALARM_FIELDS] = {sk_slice_text("rule"),      step->rule->name,        sk_slice_text("event"),
                                     sk_slice_text(event->kind), sk_slice_text("series"), event->key,
                                     sk_slice_text("time"),      sk_slice_text(time),     sk_slice_text("value"),
                                     sk_slice_text(value)};
    if (event->alarm) put_alarm(step->rule, event->alarm, numbers, fields + FIELDS);
    bool shallow = sk_rule_input_begin(step, event->depth);
    if (event->error) sk_rule_input_refuse(step, event->error);
    if (shallow && !event->error) take_effect(step, event, fields);
    else if (step->trial) sk_rule_input_show(step, FIELDS, fields, true);
    else sk_rule_input_failed(step, FIELDS, fields);
    if (!sk_rule_input_end(step)) return false;
    if (shallow) sk_wishes_follow_event(step, event);
    // People hear of an alarm even if its stream or its function has failed.
    sk_news_event news = {step->rule, event->kind, event->key, event->time, event->value, event->alarm};
    if (!step->trial) sk_news_follow(&step->editor, &news, step->run->setup->context.clock_ms);
    return true;
}
