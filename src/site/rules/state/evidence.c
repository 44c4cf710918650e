#include "site/rules/state/evidence.h"

#include <stdlib.h>
#include "base/assert.h"
#include "base/numbers.h"
#include "promql/pace.h"
#include "site/rules/state/readings.h"
#include "site/series/format/description.h"
#include "site/series/state/value.h"

enum {
    INTERVALS = 32,                     // so many intervals show a series' rhythm
    NEW_RHYTHM = 3,                     // so many long intervals in a row are a heartbeat, and no gaps
    REGULAR_MIN = 4,                    // fewer intervals may be alike by chance
    BURST_MS = 1000,                    // readings within this time are one report,
    BURST_PARTS = 20,                   // as are those within such a part of the look-back
    LONG_HOLD_MS = 24 * 60 * 60 * 1000, // a series with this hold sends nothing while nothing changes
    STEPS_MAX = 256,
};

// ---- A series' rhythm ----

typedef struct series_rhythm {
    uint64_t usual_ms; // few intervals are longer
    uint64_t median_ms;
    bool is_regular;
    bool has_zero, has_one, has_other; // which values the series has had
} series_rhythm;

static int compare_intervals(const void *one, const void *other)
{
    uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

static void note_value(series_rhythm *rhythm, double value)
{
    *(value == 0 ? &rhythm->has_zero : value == 1 ? &rhythm->has_one : &rhythm->has_other) = true;
}

// A quartile, since the longest intervals of a failing sensor are its gaps.
static series_rhythm rhythm_of(sk_series_reader *reader, const sk_rule *rule, sk_sample last, uint64_t burst_ms)
{
    uint64_t intervals[INTERVALS], recent_ms = UINT64_MAX;
    series_rhythm rhythm = {.usual_ms = BURST_MS};
    size_t count = 0;
    while (count < INTERVALS) {
        note_value(&rhythm, last.value);
        sk_sample first;
        if (!sk_rule_first_valid(reader, rule, sk_minus(last.time, burst_ms), &first) || first.time > last.time)
            first = last;
        note_value(&rhythm, first.value);
        if (!first.time || !sk_rule_last_valid(reader, rule, first.time - 1, &last)) break;
        if (count < NEW_RHYTHM) recent_ms = sk_min(recent_ms, first.time - last.time);
        intervals[count++] = first.time - last.time;
    }
    if (!count) return rhythm;
    qsort(intervals, count, sizeof *intervals, compare_intervals);
    uint64_t lower_ms = intervals[(count - 1) / 4], upper_ms = intervals[3 * (count - 1) / 4];
    rhythm.usual_ms = sk_rule_later(sk_rule_later(upper_ms, recent_ms), BURST_MS);
    rhythm.median_ms = intervals[(count - 1) / 2];
    rhythm.is_regular = count >= REGULAR_MIN && upper_ms <= lower_ms + lower_ms / 4;
    return rhythm;
}

bool sk_series_tells_events(const sk_rule *rule, const sk_series *series, uint64_t until, bool counts)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample first, last;
    sk_description description = sk_description_of(series->description);
    if (!counts && sk_description_hold_ms(&description) == SK_HOLD_CHANGE) return false;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    if (!sk_rule_last_valid(&reader, rule, until, &last) || (!counts && last.value != 1)) return false;
    // A contact may have been open for longer than the rhythm looks back.
    if (!counts && sk_rule_first_valid(&reader, rule, 0, &first) && first.value != 1) return false;
    series_rhythm rhythm = rhythm_of(&reader, rule, last, BURST_MS);
    return !rhythm.is_regular && (counts || !(rhythm.has_zero || rhythm.has_other));
}

bool sk_series_has_only_events(const sk_rule *rule, const sk_series *series)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample last;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    if (!sk_rule_last_valid(&reader, rule, series->newest.time, &last)) return false;
    series_rhythm rhythm = rhythm_of(&reader, rule, last, BURST_MS);
    return !rhythm.is_regular && !rhythm.has_zero && !rhythm.has_other;
}

static bool reports_only_changes(const sk_series *series, uint64_t time, const series_rhythm *rhythm)
{
    sk_description description = sk_description_of(series->description);
    bool is_contact = rhythm->has_zero && rhythm->has_one && !rhythm->has_other;
    if (!rhythm->is_regular && (is_contact || sk_description_hold_ms(&description) >= LONG_HOLD_MS)) return true;
    return sk_series_pace_ms(NULL, series, time, 0) == UINT64_MAX;
}

// E5: whether the series reports only changes, and its device is online.
static bool may_rest(const sk_evidence_question *question)
{
    sk_description description = sk_description_of(question->series->description);
    return question->online_ms && sk_description_hold_ms(&description) == SK_HOLD_CHANGE;
}

static bool must_be_heard(const sk_rule *rule, const sk_evidence_question *question, const series_rhythm *rhythm)
{
    sk_description description = sk_description_of(question->series->description);
    bool is_amount = question->measure != SK_MEASURE_LEVEL && rhythm->has_other && !description.words.size;
    return is_amount && !may_rest(question) && sk_rule_protects(rule);
}

// ---- Gaps ----

static uint64_t earlier_of(uint64_t one, uint64_t other)
{
    return one && (!other || one < other) ? one : other;
}

// Returns the longest pause that is no gap.
static uint64_t pause_of(const sk_evidence_question *question, uint64_t usual_ms)
{
    uint64_t span_ms = question->look_back_ms;
    uint64_t pause_ms = sk_rule_later(usual_ms + usual_ms / 2,
                                      span_ms / (question->measure == SK_MEASURE_LEVEL ? 2 : SK_LOOK_BACK_PARTS));
    // One reading makes no difference, however usual that has become.
    bool needs_two = question->measure == SK_MEASURE_DIFFERENCE && question->runs_empty;
    return needs_two ? sk_min(pause_ms, span_ms - 1) : pause_ms;
}

// For how long after its end a gap is in the way.
static uint64_t reach_of(const sk_evidence_question *question)
{
    return question->look_back_ms / (question->measure == SK_MEASURE_LEVEL ? 2 : 1);
}

static bool spans_seam(const sk_evidence_question *question, uint64_t from, uint64_t to)
{
    return from < question->seam_ms && question->seam_ms <= to;
}

// E2. The times are those of the readings on its two sides.
static void note_gap(const sk_evidence_question *question, uint64_t from, uint64_t to, sk_evidence *evidence)
{
    uint64_t span_ms = question->look_back_ms, slack_ms = span_ms / SK_LOOK_BACK_PARTS;
    bool is_bridged =
        question->measure == SK_MEASURE_DIFFERENCE && to - from <= span_ms / 2 && !spans_seam(question, from, to);
    uint64_t whole_ms = to + reach_of(question) + 1 - (is_bridged && to - from <= 2 * slack_ms ? slack_ms : 0);
    // E5. The gap was over when the device came back, however long the device has rested since.
    if (may_rest(question)) whole_ms = sk_min(whole_ms, question->online_ms + reach_of(question) + 1);
    if (is_bridged && from + span_ms > question->until) {
        evidence->due_ms = earlier_of(evidence->due_ms, from + span_ms); // when the older edge gets there
        whole_ms = 1;
    }
    evidence->whole_ms = sk_rule_later(evidence->whole_ms, whole_ms);
    evidence->borne_out_ms = sk_rule_later(evidence->borne_out_ms, to + reach_of(question) + 1);
    evidence->gap_ms = from;
    evidence->last_gap_ms = sk_rule_later(evidence->last_gap_ms, from);
}

// Goes back from the sample at `time`, in strides of up to a pause, until a whole look-back is without a gap.
static void find_gaps(sk_series_reader *reader, const sk_rule *rule, const sk_evidence_question *question,
                      uint64_t time, uint64_t pause_ms, sk_evidence *evidence)
{
    uint64_t clear_until = time, reach_ms = question->look_back_ms + 2 * pause_ms + 2 * question->every_ms;
    uint64_t rests_from = may_rest(question) ? question->online_ms : UINT64_MAX;
    for (size_t i = 0; i < STEPS_MAX && time && time + reach_ms > clear_until; i++) {
        sk_sample earlier;
        uint64_t from = sk_minus(time, pause_ms);
        if (spans_seam(question, from, time)) from = question->seam_ms;
        if (!sk_rule_first_valid(reader, rule, from, &earlier) || earlier.time >= time) {
            if (!sk_series_last_until(reader, time - 1, &earlier)) break; // the series begins here
            if (!sk_rule_last_valid(reader, rule, time - 1, &earlier)) earlier.time = 0;
            if (earlier.time < rests_from) {
                note_gap(question, earlier.time, time, evidence);
                clear_until = earlier.time;
            }
        }
        time = earlier.time;
    }
}

// An outranked sample falsifies any measure, for as long as it is in the look-back.
static void find_stray(sk_series_reader *reader, const sk_rule *rule, const sk_evidence_question *question,
                       uint64_t last_time, sk_evidence *evidence)
{
    const sk_outranked *outranked = &question->outranked;
    sk_sample stray;
    bool has_stray = sk_series_last_until(reader, sk_min(question->until, outranked->newest), &stray) &&
                     sk_is_outranked(outranked, stray.time);
    if (!has_stray) stray.time = outranked->passed;
    if (!stray.time || stray.time > question->until) return;
    if (!evidence->whole_ms) evidence->gap_ms = stray.time - 1;
    uint64_t back_ms =
        sk_rule_first_valid(reader, rule, stray.time + 1, &stray) ? sk_min(stray.time, last_time) : last_time;
    evidence->whole_ms = sk_rule_later(evidence->whole_ms, back_ms + question->look_back_ms + 1);
    evidence->borne_out_ms = sk_rule_later(evidence->borne_out_ms, evidence->whole_ms);
}

sk_evidence sk_evidence_of(const sk_rule *rule, const sk_evidence_question *question)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample last;
    uint64_t span_ms = question->look_back_ms, pause_ms = 0;
    SK_ASSERT(span_ms);
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, question->series));
    if (!sk_rule_last_valid(&reader, rule, question->until, &last)) return (sk_evidence){0};
    series_rhythm rhythm = rhythm_of(&reader, rule, last, sk_rule_later(BURST_MS, span_ms / BURST_PARTS));
    sk_evidence evidence = {.is_of_events = !rhythm.is_regular || !rhythm.has_other};
    bool is_paced = !reports_only_changes(question->series, last.time, &rhythm);
    bool is_awaited = is_paced || must_be_heard(rule, question, &rhythm);
    is_paced |= is_awaited && rhythm.is_regular;
    if (is_paced || (rhythm.is_regular && rhythm.has_other)) pause_ms = pause_of(question, rhythm.usual_ms);
    else if (is_awaited) pause_ms = span_ms;
    if (pause_ms) find_gaps(&reader, rule, question, last.time, pause_ms, &evidence);
    find_stray(&reader, rule, question, last.time, &evidence);
    if (is_awaited) {
        evidence.heard_ms = question->heard_ms ? question->heard_ms : sk_rule_later(last.time, 1);
    } else if (question->runs_empty && last.time + span_ms <= question->until) {
        // What has held by the last reading alone needs another to end.
        sk_sample before;
        evidence.heard_ms =
            last.time && sk_rule_last_valid(&reader, rule, last.time - 1, &before) ? before.time + span_ms : 1;
    }
    // By the site's clock, from which that of the series may differ.
    uint64_t lag_ms = is_paced ? sk_minus(evidence.heard_ms, last.time) : 0;
    if (is_paced) {
        evidence.expected_ms = evidence.heard_ms + (question->measure == SK_MEASURE_LEVEL ? pause_ms : rhythm.usual_ms);
        evidence.due_ms = earlier_of(evidence.due_ms, evidence.heard_ms + pause_ms);
        evidence.pause_ms = rhythm.usual_ms + rhythm.usual_ms / 2;
    }
    if (is_paced && spans_seam(question, last.time, question->until))
        evidence.expected_ms = evidence.due_ms = earlier_of(evidence.due_ms, question->seam_ms);
    // E1. A window that has run empty says nothing of the last reading, whenever that has come.
    if (is_awaited && question->runs_empty) evidence.due_ms = earlier_of(evidence.due_ms, last.time + span_ms - 1);
    // E1. A level rests on its last reading until the next is overdue, as a present value does.
    if (is_paced && question->measure == SK_MEASURE_LEVEL && !question->runs_empty) evidence.heard_ms = SK_TIME_MAX;
    if (!evidence.whole_ms) return evidence;
    evidence.whole_ms = sk_is_outranked(&question->outranked, last.time) ? SK_TIME_MAX : evidence.whole_ms + lag_ms;
    evidence.borne_out_ms =
        sk_rule_later(evidence.borne_out_ms + lag_ms, evidence.whole_ms) + pause_ms + question->every_ms;
    return evidence;
}

uint64_t sk_usual_interval_ms(const sk_rule *rule, const sk_series *series)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample last;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    if (!sk_rule_last_valid(&reader, rule, series->newest.time, &last)) return 0;
    return rhythm_of(&reader, rule, last, BURST_MS).usual_ms;
}

// Two strides pass at least `least_ms`, so STEPS_MAX of them cross the look-back.
sk_pauses sk_pauses_of(const sk_rule *rule, const sk_series *series, uint64_t until, uint64_t look_back_ms)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample last, earlier;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    if (!sk_rule_last_valid(&reader, rule, until, &last)) return (sk_pauses){0};
    series_rhythm rhythm = rhythm_of(&reader, rule, last, BURST_MS);
    sk_pauses pauses = {.least_ms = sk_rule_later(rhythm.usual_ms + rhythm.usual_ms / 2, 2 * look_back_ms / STEPS_MAX),
                        .last_ms = last.time};
    if (rhythm.is_regular && (rhythm.has_zero || rhythm.has_other)) pauses.every_ms = rhythm.median_ms;
    for (uint64_t time = last.time; time > sk_minus(until, look_back_ms); time = earlier.time) {
        if (sk_rule_first_valid(&reader, rule, sk_minus(time, pauses.least_ms), &earlier) && earlier.time < time)
            continue;
        if (sk_series_last_until(&reader, time - 1, &earlier)) pauses.ended_ms = time; // else the series begins here
        break;
    }
    return pauses;
}

sk_evidence sk_evidence_shifted(sk_evidence evidence, uint64_t by_ms)
{
    uint64_t *times[] = {&evidence.heard_ms, &evidence.expected_ms, &evidence.due_ms,
                         &evidence.gap_ms,   &evidence.whole_ms,    &evidence.borne_out_ms};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        if (*times[i] && *times[i] < SK_TIME_MAX) *times[i] += by_ms;
    }
    return evidence;
}

void sk_evidence_merge(sk_evidence *all, const sk_evidence *more)
{
    all->heard_ms = earlier_of(all->heard_ms, more->heard_ms);
    all->expected_ms = earlier_of(all->expected_ms, more->expected_ms);
    all->due_ms = earlier_of(all->due_ms, more->due_ms);
    all->gap_ms = earlier_of(all->gap_ms, more->gap_ms);
    all->pause_ms = sk_rule_later(all->pause_ms, more->pause_ms);
    all->lag_ms = (uint32_t)sk_rule_later(all->lag_ms, more->lag_ms);
    all->whole_ms = sk_rule_later(all->whole_ms, more->whole_ms);
    all->borne_out_ms = sk_rule_later(all->borne_out_ms, more->borne_out_ms);
}

// ---- Verdicts ----

bool sk_rule_only_starts(const sk_rule *rule)
{
    return rule->severity != SK_SEVERITY_CRITICAL && !sk_rule_protects(rule) && !sk_rule_cuts_out(rule);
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
    if (evidence->lag_ms && now_ms <= held_ms + evidence->lag_ms) return false;
    return is_whole(evidence, now_ms) && (!evidence->heard_ms || evidence->heard_ms > held_ms);
}

enum sk_truth_cause sk_evidence_cause_of_end(const sk_evidence *evidence, uint64_t began_ms, uint64_t held_ms,
                                             uint64_t now_ms)
{
    bool rests_on_gap = began_ms > evidence->gap_ms && now_ms <= evidence->borne_out_ms;
    return !rests_on_gap && sk_evidence_witnesses_end(evidence, held_ms, now_ms) ? SK_BY_READING : SK_BY_GAP;
}

// As for a silent sensor, the grace begins when its next reading is overdue.
uint64_t sk_evidence_patience(const sk_evidence *evidence, uint64_t grace_ms)
{
    return evidence->lag_ms + evidence->pause_ms + (grace_ms ? grace_ms : SK_RULE_UNKNOWN_MS);
}

uint64_t sk_rule_holds_since(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject)
{
    sk_alarm alarm;
    bool is_active = sk_alarm_get(keyspace, rule, SK_ALARM_VALUE, subject, &alarm) && (alarm.flags & SK_ALARM_ACTIVE);
    sk_alarm_deinit(&alarm);
    return is_active ? alarm.since : 0;
}
