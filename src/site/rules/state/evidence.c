#include "site/rules/state/evidence.h"

#include <stdlib.h>
#include "base/assert.h"
#include "base/json_read.h"
#include "base/numbers.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/switches.h"
#include "site/rules/state/readings.h"
#include "site/series/format/description.h"
#include "site/series/state/value.h"

enum {
    INTERVALS = 32,                     // show a series' rhythm
    NEW_RHYTHM = 3,                     // so many long intervals in a row are a heartbeat, and no gaps
    REGULAR_MIN = 4,                    // fewer intervals may be alike by chance
    BURST_MS = 1000,                    // readings that are closer are one report
    LOOK_BACK_PARTS = 10,               // or one lost reading would spoil a long window
    LONG_HOLD_MS = 24 * 60 * 60 * 1000, // who declares this expects no reading while nothing changes
    STEPS_MAX = 256,
};

static bool first_valid(sk_series_reader *reader, const sk_rule *rule, uint64_t from, sk_sample *out)
{
    for (size_t i = 0; i < STEPS_MAX && sk_series_first_from(reader, from, out); i++) {
        if (sk_rule_is_valid(rule, out->value)) return true;
        from = out->time + 1;
    }
    return false;
}

// ---- A series' rhythm ----

typedef struct series_rhythm {
    uint64_t usual_ms; // few intervals are longer
    bool is_regular;
    bool has_zero, has_one, has_other; // of its values
} series_rhythm;

static int compare_intervals(const void *one, const void *other)
{
    uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

// A quartile, since the longest intervals of a failing sensor are its gaps.
static series_rhythm rhythm_of(sk_series_reader *reader, const sk_rule *rule, sk_sample last)
{
    uint64_t intervals[INTERVALS], recent_ms = UINT64_MAX;
    series_rhythm rhythm = {0};
    size_t count = 0, steps = 0;
    for (; steps < STEPS_MAX && count < INTERVALS; steps++) {
        uint64_t time = last.time;
        *(last.value == 0 ? &rhythm.has_zero : last.value == 1 ? &rhythm.has_one : &rhythm.has_other) = true;
        if (first_valid(reader, rule, sk_minus(time, BURST_MS), &last) && last.time < time) continue;
        if (!time || !sk_rule_last_valid(reader, rule, time - 1, &last)) break;
        if (count < NEW_RHYTHM) recent_ms = sk_min(recent_ms, time - last.time);
        intervals[count++] = time - last.time;
    }
    // A fast series has no interval but its gaps.
    if (!count || (count < NEW_RHYTHM && steps > INTERVALS)) {
        rhythm.usual_ms = BURST_MS;
        return rhythm;
    }
    qsort(intervals, count, sizeof *intervals, compare_intervals);
    uint64_t lower_ms = intervals[(count - 1) / 4], upper_ms = intervals[3 * (count - 1) / 4];
    rhythm.usual_ms = sk_rule_later(upper_ms, recent_ms);
    rhythm.is_regular = count >= REGULAR_MIN && upper_ms <= lower_ms + lower_ms / 4;
    return rhythm;
}

static bool reports_only_changes(const sk_series *series, uint64_t time, const series_rhythm *rhythm)
{
    sk_description description = sk_description_of(series->description);
    bool is_contact = rhythm->has_zero && rhythm->has_one && !rhythm->has_other;
    if (!rhythm->is_regular && (is_contact || sk_description_hold_ms(&description) >= LONG_HOLD_MS)) return true;
    return sk_series_pace_ms(series, time, 0) == UINT64_MAX;
}

// ---- Gaps ----

// Goes back from the sample at `time`, in strides of up to a pause, until `reach_ms` are without a gap. Returns the end
// of the last gap, or 0.
static uint64_t find_gaps(sk_series_reader *reader, const sk_rule *rule, uint64_t time, uint64_t pause_ms,
                          uint64_t reach_ms, uint64_t *gap_ms)
{
    uint64_t back_ms = 0, clear_until = time;
    for (size_t i = 0; i < STEPS_MAX && time && time + reach_ms > clear_until; i++) {
        sk_sample earlier;
        if (!first_valid(reader, rule, sk_minus(time, pause_ms), &earlier) || earlier.time >= time) {
            if (!sk_series_last_until(reader, time - 1, &earlier)) break; // the series begins here
            if (!sk_rule_last_valid(reader, rule, time - 1, &earlier)) earlier.time = 0;
            if (!back_ms) back_ms = time;
            *gap_ms = clear_until = earlier.time;
        }
        time = earlier.time;
    }
    return back_ms;
}

sk_evidence sk_evidence_of(const sk_rule *rule, const sk_evidence_question *question)
{
    const sk_outranked *outranked = &question->outranked;
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample last;
    SK_ASSERT(question->look_back_ms);
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, question->series));
    if (!sk_rule_last_valid(&reader, rule, question->until, &last)) return (sk_evidence){0};
    series_rhythm rhythm = rhythm_of(&reader, rule, last);
    sk_evidence evidence = {.is_of_events = !rhythm.is_regular || !rhythm.has_other};
    uint64_t span_ms = question->look_back_ms, back_ms = 0, pause_ms = 0;
    bool is_paced = !reports_only_changes(question->series, last.time, &rhythm);
    if (is_paced || (rhythm.is_regular && rhythm.has_other)) {
        pause_ms = sk_rule_later(rhythm.usual_ms + rhythm.usual_ms / 2, span_ms / LOOK_BACK_PARTS);
        back_ms = find_gaps(&reader, rule, last.time, pause_ms, span_ms + 2 * pause_ms + 2 * question->every_ms,
                            &evidence.gap_ms);
    }
    if (is_paced) {
        evidence.heard_ms = question->heard_ms ? question->heard_ms : sk_rule_later(last.time, 1);
        evidence.expected_ms = evidence.heard_ms + rhythm.usual_ms;
        evidence.due_ms = evidence.heard_ms + pause_ms;
    } else if (question->runs_empty && last.time + span_ms <= question->until) {
        // What has held by the last reading alone needs another to end.
        sk_sample before;
        evidence.heard_ms =
            last.time && sk_rule_last_valid(&reader, rule, last.time - 1, &before) ? before.time + span_ms : 1;
    }
    sk_sample stray;
    bool has_stray = sk_series_last_until(&reader, sk_min(question->until, outranked->newest), &stray) &&
                     sk_is_outranked(outranked, stray.time);
    if (!has_stray) stray.time = outranked->passed;
    if (stray.time > back_ms && stray.time <= question->until) {
        if (!back_ms) evidence.gap_ms = stray.time - 1;
        back_ms = first_valid(&reader, rule, stray.time + 1, &stray) ? sk_min(stray.time, last.time) : last.time;
    }
    if (!back_ms) return evidence;
    // By the site's clock, from which that of the series may differ.
    if (is_paced && evidence.heard_ms > last.time) back_ms += evidence.heard_ms - last.time;
    evidence.whole_ms = sk_is_outranked(outranked, last.time) ? SK_TIME_MAX : back_ms + span_ms + 1;
    evidence.borne_out_ms = evidence.whole_ms + pause_ms + question->every_ms;
    return evidence;
}

static uint64_t earlier_of(uint64_t one, uint64_t other)
{
    return one && (!other || one < other) ? one : other;
}

void sk_evidence_merge(sk_evidence *all, const sk_evidence *more)
{
    all->heard_ms = earlier_of(all->heard_ms, more->heard_ms);
    all->expected_ms = earlier_of(all->expected_ms, more->expected_ms);
    all->due_ms = earlier_of(all->due_ms, more->due_ms);
    all->gap_ms = earlier_of(all->gap_ms, more->gap_ms);
    all->whole_ms = sk_rule_later(all->whole_ms, more->whole_ms);
    all->borne_out_ms = sk_rule_later(all->borne_out_ms, more->borne_out_ms);
}

// ---- Verdicts ----

bool sk_rule_protects(const sk_rule *rule)
{
    bool protects = rule->severity == SK_SEVERITY_CRITICAL;
    sk_slice patch;
    char word[SK_ORDER_VALUE_SIZE];
    if (!sk_json_read(rule->texts[SK_RULE_PATCH_FIRING], &patch)) return protects;
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        sk_switch_word(value, word);
        protects |= sk_word_stops(word);
    }
    return protects;
}

static bool is_whole(const sk_evidence *evidence, uint64_t now_ms)
{
    return evidence->whole_ms <= now_ms && (!evidence->due_ms || now_ms <= evidence->due_ms);
}

// The judgement before this one must have been of a whole look-back too, or the condition may have held all the while.
enum sk_truth_cause sk_evidence_cause_of_beginning(const sk_evidence *evidence, uint64_t now_ms)
{
    bool is_late = evidence->expected_ms && now_ms > evidence->expected_ms;
    return !is_late && evidence->borne_out_ms <= now_ms ? SK_BY_READING : SK_BY_GAP;
}

bool sk_evidence_witnesses_end(const sk_evidence *evidence, uint64_t held_ms, uint64_t now_ms)
{
    return is_whole(evidence, now_ms) && (!evidence->heard_ms || evidence->heard_ms > held_ms);
}

enum sk_truth_cause sk_evidence_cause_of_end(const sk_evidence *evidence, uint64_t began_ms, uint64_t held_ms,
                                             uint64_t now_ms)
{
    bool rests_on_gap = began_ms > evidence->gap_ms && now_ms <= evidence->borne_out_ms;
    return !rests_on_gap && sk_evidence_witnesses_end(evidence, held_ms, now_ms) ? SK_BY_READING : SK_BY_GAP;
}

uint64_t sk_rule_holds_since(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject)
{
    sk_alarm alarm;
    bool is_active = sk_alarm_get(keyspace, rule, SK_ALARM_VALUE, subject, &alarm) && (alarm.flags & SK_ALARM_ACTIVE);
    sk_alarm_deinit(&alarm);
    return is_active ? alarm.since : 0;
}
