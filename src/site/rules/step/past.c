#include "site/rules/step/past.h"

#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/progress.h"
#include "site/rules/state/readings.h"
#include "wire/codec.h"

enum { SAMPLES_MAX = 100 * 1000 }; // decides outcomes

#define NOTE_ROW(step, subject) SK_RULE_ROW(BEGUN_LATE, .id = (step)->rule->id, .name = (subject), .count = 1)

uint64_t sk_past_now(const sk_rule_step *step, const sk_alarm *alarm)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_rule_track track;
    if (step->run->setup->context.level < SK_LEVEL_6 || sk_site_time_is_sure(keyspace) ||
        !sk_rule_track_get(keyspace, step->rule->id, sk_buffer_slice(&alarm->subject), &track))
        return step->now_ms;
    return step->now_ms + track.ahead;
}

// `until` is the time of the latest sample that was noted.
static bool get_note(const sk_rule_step *step, sk_slice subject, sk_excursion *out)
{
    sk_value row;
    if (!sk_rule_row_get(step->run->keyspace, NOTE_ROW(step, subject), &row)) return false;
    sk_reader reader = sk_reader_make(row.bytes);
    out->first.time = sk_read_u64(&reader);
    out->first.value = sk_double_of(row.meta);
    out->until = sk_read_u64(&reader);
    return true;
}

// The alarm has last fired for another piece of the same excursion.
static bool has_been_told(const sk_rule *rule, const sk_alarm *alarm, uint64_t from, uint64_t until)
{
    return alarm->id && alarm->since >= from && alarm->since < until + rule->for_ms;
}

void sk_past_note(sk_rule_step *step, sk_slice subject, sk_sample late)
{
    sk_alarm alarm;
    sk_excursion note = {late, late.time};
    uint8_t bytes[16];
    if (step->run->setup->context.level < SK_LEVEL_6) return;
    (void)sk_alarm_get(step->run->keyspace, step->rule->id, SK_ALARM_VALUE, subject, &alarm);
    bool waits = alarm.flags & SK_ALARM_WAITING;
    sk_alarm_deinit(&alarm);
    if (!waits) return;
    (void)get_note(step, subject, &note);
    if (late.time < note.first.time) note.first = late;
    sk_put_u64(sk_put_u64(bytes, note.first.time), sk_rule_later(note.until, late.time));
    sk_rule_row_put(&step->editor, NOTE_ROW(step, subject), sk_slice_make(bytes, sizeof bytes),
                    sk_bits_of(note.first.value));
}

// Searches the excursions that begin within the note. One that has no end yet is not measured.
static bool find_in_series(sk_rule_step *step, const sk_alarm *alarm, sk_excursion note, sk_excursion *out)
{
    const sk_rule *rule = step->rule;
    sk_series_store store = sk_series_store_of(step->run->keyspace);
    sk_series series;
    sk_rule_readings room;
    sk_series_reader reader;
    if (!sk_series_get(&store, sk_buffer_slice(&alarm->subject), &series)) return false;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, &series));
    sk_rule_view view = {.rule = rule, .reader = &reader, .level = step->run->setup->context.level};
    bool holds = false, is_found = false;
    uint64_t count = 0, now_ms = sk_past_now(step, alarm);
    for (sk_sample at = note.first; !is_found && count < SAMPLES_MAX && sk_series_first_from(&reader, at.time, &at) &&
                                    (holds || at.time <= note.until) && at.time <= now_ms;
         at.time++, count++) {
        if (!sk_rule_crosses(&view, holds, at.value)) continue;
        holds = !holds;
        if (holds) out->first = at;
        out->until = at.time;
        is_found = at.time - out->first.time > rule->for_ms && !has_been_told(rule, alarm, out->first.time, at.time);
    }
    step->run->keyspace->machine.work += count / SK_SERIES_WORK_SAMPLES;
    return is_found;
}

bool sk_past_find(sk_rule_step *step, const sk_alarm *alarm, sk_excursion *out)
{
    sk_excursion note;
    if (alarm->cause != SK_ALARM_VALUE || !get_note(step, sk_buffer_slice(&alarm->subject), &note)) return false;
    if (step->rule->watches == SK_RULE_SERIES) return find_in_series(step, alarm, note, out);
    *out = (sk_excursion){note.first, note.first.time + step->rule->for_ms};
    return true;
}

void sk_past_forget(sk_rule_step *step, const sk_alarm *alarm)
{
    if (step->run->setup->context.level >= SK_LEVEL_6 && alarm->cause == SK_ALARM_VALUE)
        sk_rule_row_discard(&step->editor, NOTE_ROW(step, sk_buffer_slice(&alarm->subject)));
}
