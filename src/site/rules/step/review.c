#include "site/rules/step/review.h"

#include "base/numbers.h"
#include "base/words.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/progress.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/remarks.h"
#include "site/rules/state/revalued.h"
#include "site/rules/state/truth.h"
#include "site/rules/step/alarms.h"
#include "site/rules/step/silencing.h"

enum { ROW_WORK = 4 };

static uint64_t clock_of(const sk_rule_step *step)
{
    return step->run->setup->context.clock_ms;
}

// ---- Alarms ----

// False: the step is held.
static bool review_alarm(sk_rule_step *step, uint64_t reasons, enum sk_alarm_cause cause, sk_slice subject)
{
    const sk_rule *rule = step->rule;
    if ((reasons & SK_REVIEW_SUBJECTS) || !sk_alarm_has_cause(rule, cause)) return sk_alarm_drop(step, cause, subject);
    if (reasons & SK_REVIEW_DEFINITION) sk_alarm_plan_again(step, cause, subject);
    if (reasons & SK_REVIEW_SILENCES) sk_alarm_follow_silences(step, cause, subject);
    if ((reasons & SK_REVIEW_DEFINITION) && rule->watches == SK_RULE_DEVICES)
        sk_rule_row_put(&step->editor, SK_RULE_ROW(CHANGED, .id = rule->id, .name = subject), (sk_slice){0}, 0);
    return true;
}

// ---- Tracks ----

static bool has_alarm(const sk_rule_step *step, enum sk_alarm_cause cause, sk_slice key)
{
    sk_alarm alarm;
    bool holds = sk_alarm_get(step->run->keyspace, step->rule->id, cause, key, &alarm) &&
                 (alarm.flags & (SK_ALARM_ACTIVE | SK_ALARM_WAITING));
    sk_alarm_deinit(&alarm);
    return holds;
}

// A flag without its alarm would keep the alarm from ever beginning.
static void review_flags(sk_rule_step *step, sk_slice key, sk_rule_track *track)
{
    const sk_rule *rule = step->rule;
    bool fires = rule->threshold && (!rule->severity || has_alarm(step, SK_ALARM_VALUE, key));
    bool is_absent = !rule->severity || has_alarm(step, SK_ALARM_ABSENCE, key);
    if (!fires) track->flags &= ~(uint64_t)(SK_TRACK_FIRING | SK_TRACK_RAISED_LATE);
    if (!fires || !rule->window_ms) track->flags &= ~(uint64_t)(SK_TRACK_LAPSED | SK_TRACK_WITHHELD);
    if (!rule->window_ms) track->flags &= ~(uint64_t)(SK_TRACK_FILLED_LATE | SK_TRACK_OVERTAKEN);
    if (!rule->window_ms || !rule->threshold) {
        track->flags &= ~(uint64_t)SK_TRACK_MIXED;
        track->mixed_to = 0;
    }
    // Without IDLE, the leader's looks decide when this alarm ends.
    if (is_absent && (track->flags & SK_TRACK_ABSENT) && !rule->idle_ms && sk_rule_tells_unknown(rule))
        sk_rule_row_put(&step->editor, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = key), (sk_slice){0},
                        sk_bits_of((double)track->seen));
    if (!is_absent || !rule->idle_ms) track->flags &= ~(uint64_t)SK_TRACK_ABSENT;
}

// The rule goes on at the series' newest sample, or at earlier ones that it has yet to judge.
static void review_progress(const sk_rule_step *step, sk_slice key, const sk_series *series, sk_rule_track *track)
{
    const sk_rule *rule = step->rule;
    sk_rule_readings room;
    sk_series_reader reader;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    unsigned level = step->run->setup->context.level;
    sk_rule_view view = {rule, track, &reader, step->now_ms, clock_of(step), level, step->run->keyspace, key};
    uint64_t next = sk_rule_first_judged(&view, track->seen), patience = sk_rule_patience(&view);
    // An older reading must not end a cut-out whose present one is invalid, perhaps by the new range.
    if ((track->flags & SK_TRACK_FIRING) && sk_rule_protects(rule))
        next = sk_rule_first_end(rule, sk_minus(track->seen, rule->late_ms));
    // What a deletion has left of a window must not end it either.
    bool judges_anew = rule->window_ms && rule->threshold && sk_rule_keeps_truth(rule, level);
    uint64_t proven = judges_anew ? sk_revalued_proven_until(&view) : 0;
    if (proven) next = sk_rule_first_end(rule, proven + rule->window_ms);
    else if (judges_anew) track->flags |= SK_TRACK_REDEFINED;
    bool keeps_place =
        !rule->window_ms && ((track->flags & SK_TRACK_SET_BACK) || (track->due <= step->now_ms && track->next < next));
    if (!(track->flags & SK_TRACK_FRESH) && !keeps_place) track->next = next;
    track->silent_at = patience && track->written_at ? track->written_at + patience : 0;
}

static void review_track(sk_rule_step *step, uint64_t reasons, sk_slice key)
{
    const sk_rule *rule = step->rule;
    sk_series_store store = sk_series_store_of(step->run->keyspace);
    sk_series series;
    sk_rule_track track;
    (void)sk_rule_track_get(step->run->keyspace, rule->id, key, &track);
    if (!sk_rule_is_of_series(rule)) {
        // Its user may just have lost the right to it (barred.h).
        if ((track.flags & SK_TRACK_FIRING) && sk_rule_keeps_truth(rule, step->run->setup->context.level))
            sk_rule_row_put(&step->editor, SK_RULE_ROW(INPUT, .id = rule->id, .name = key), (sk_slice){0}, 0);
        sk_rule_track_put(&step->editor, rule->id, key, NULL);
        return;
    }
    if (track.silent_at == SK_RULE_NEVER && (reasons & SK_REVIEW_ROUTES)) {
        track.silent_at = clock_of(step);
        track.due = 0;
    }
    if (reasons & SK_REVIEW_DEFINITION) {
        bool matches =
            sk_series_get(&store, key, &series) && sk_rule_selects(step->run->keyspace, rule, key, series.labels);
        review_flags(step, key, &track);
        review_progress(step, key, matches ? &series : &(sk_series){0}, &track);
        if (!rule->keeps_claims) memset(track.claims, 0, sizeof track.claims);
        if (matches) sk_rule_claim(&step->editor, rule, series.labels, false, &track);
        if (matches) track.flags &= ~(uint64_t)SK_TRACK_EDITED;
        track.flags = matches ? track.flags & ~(uint64_t)SK_TRACK_GONE : track.flags | SK_TRACK_GONE;
        track.due = 0;
    }
    sk_rule_track_put(&step->editor, rule->id, key, &track);
}

// ---- All rows ----

static bool is_obsolete(const sk_rule *rule, uint64_t reasons, enum sk_rule_row_kind kind)
{
    bool is_of_unknown = kind == SK_RULE_ROW_UNKNOWN || kind == SK_RULE_ROW_UNSEEN;
    bool is_of_subjects = kind == SK_RULE_ROW_CONDITION || kind == SK_RULE_ROW_CHANGED || kind == SK_RULE_ROW_QUEUE ||
                          kind == SK_RULE_ROW_STALE || kind == SK_RULE_ROW_BEGUN_LATE || kind == SK_RULE_ROW_RESTING;
    if (kind == SK_RULE_ROW_INPUT) return rule->watches != SK_RULE_QUERY && !sk_rule_is_of_series(rule);
    if (kind == SK_RULE_ROW_SENSOR) return rule->watches != SK_RULE_QUERY;
    if (kind == SK_RULE_ROW_REMARK) return !sk_rule_gets_remark_rows(rule);
    if ((is_of_unknown || kind == SK_RULE_ROW_LEFT) && !sk_rule_tells_unknown(rule)) return true;
    return (is_of_unknown || is_of_subjects) && (reasons & SK_REVIEW_SUBJECTS);
}

// `row` is what follows the id in its key. False: the step is held.
static bool review_row(sk_rule_step *step, uint64_t reasons, sk_slice row)
{
    enum sk_rule_row_kind kind = row.data[0];
    sk_slice rest = sk_text_after(row, 1);
    if (kind == SK_RULE_ROW_ALARM) {
        enum sk_alarm_cause cause = sk_rule_take_number(&rest) ? SK_ALARM_ABSENCE : SK_ALARM_VALUE;
        return review_alarm(step, reasons, cause, rest);
    }
    if (kind == SK_RULE_ROW_TRACK) review_track(step, reasons, rest);
    if (!is_obsolete(step->rule, reasons, kind)) return true;
    // A device's alarm may hold for another reason too.
    if (kind == SK_RULE_ROW_UNKNOWN && !(reasons & SK_REVIEW_SUBJECTS) && step->rule->severity)
        sk_rule_row_put(&step->editor, SK_RULE_ROW(CHANGED, .id = step->rule->id, .name = rest), (sk_slice){0}, 1);
    sk_rule_row_remove(&step->editor, SK_RULE_ROW(ANY, .id = step->rule->id, .name = row));
    return true;
}

bool sk_rule_review(sk_rule_step *step)
{
    sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule_row *review = SK_RULE_ROW(REVIEW, .id = step->rule->id),
                      *all = SK_RULE_ROW(ANY, .id = step->rule->id);
    sk_buffer last = {0}, row = {0};
    sk_value position;
    sk_slice next;
    if (!sk_rule_row_get(keyspace, review, &position)) return true;
    sk_buffer_set(&last, position.bytes);
    bool more = true;
    while (sk_rule_step_goes_on(step) &&
           (more = sk_rule_row_after(keyspace, all, sk_buffer_slice(&last), &next, &(sk_value){0}))) {
        // Silences concern only alarms, whose rows come first.
        more = position.meta != SK_REVIEW_SILENCES || next.data[0] <= SK_RULE_ROW_ALARM;
        if (!more) break;
        keyspace->machine.work += ROW_WORK;
        sk_buffer_set(&row, next);
        if (review_row(step, position.meta, sk_buffer_slice(&row))) sk_buffer_set(&last, sk_buffer_slice(&row));
    }
    if (more) sk_rule_row_put(&step->editor, review, sk_buffer_slice(&last), position.meta);
    else sk_rule_row_remove(&step->editor, review);
    sk_buffer_deinit(&last);
    sk_buffer_deinit(&row);
    return !more;
}
