#include "site/rules/state/revalued.h"

#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/index.h"
#include "site/rules/state/last_window.h"
#include "site/rules/state/old_reading.h"
#include "site/rules/state/progress.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/rests.h"
#include "site/rules/state/search.h"
#include "site/rules/state/starts.h"
#include "site/rules/state/truth.h"
#include "site/series/state/last_deleted.h"
#include "site/series/state/value.h"

enum { PROOF_SAMPLES_MAX = 32 * 1024 }; // it decides outcomes

// The place of a clock that was set back must not move.
static bool follows_present(const sk_rule *rule, const sk_rule_track *track)
{
    return rule->threshold && !(track->flags & (SK_TRACK_FRESH | SK_TRACK_GONE | SK_TRACK_SET_BACK));
}

// A reading that is deleted for its wrong date may well have been true.
static bool has_lost_present(const sk_keyspace *keyspace, const sk_rule_track *track, sk_deleted_period period,
                             uint64_t wall_ms)
{
    if (track->flags & SK_TRACK_REWOUND) return true; // `seen` no longer says which reading is the present one
    return period.from <= track->seen && track->seen <= period.to && track->seen <= wall_ms + SK_RULE_NEAR_MS &&
           !track->ahead && !sk_is_wrong_date(keyspace, track->seen);
}

static void go_to(sk_rule_track *track, uint64_t end)
{
    track->next = track->pending = end;
    track->due = 0;
}

// The end of the present reading's window, or SK_RULE_NEVER if no value holds.
static uint64_t present_end(const sk_keyspace *keyspace, sk_slice key, const sk_series *series, const sk_rule *rule,
                            uint64_t at_ms)
{
    sk_series_value value = sk_series_value_at(&(sk_value_setup){.own = keyspace, .key = key}, series, at_ms);
    return sk_series_value_holds(&value) ? sk_rule_first_end(rule, value.time) : SK_RULE_NEVER;
}

static bool crosses(const sk_series *series, const sk_rule *rule, sk_sample stored)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    sk_rule_view view = {.rule = rule, .reader = &reader};
    return sk_rule_measure(rule) == SK_MEASURE_LEVEL &&
           sk_rule_crosses(&view, false, sk_rule_reading(reader.series, stored).value);
}

// A level goes by the reading that is left, since a peak before it has had its alarm. Anything else goes by its window.
static bool proves_alarm(const sk_rule_view *view, uint64_t end, uint64_t *work)
{
    double value = view->reader->series->newest.value;
    if (sk_rule_counts_samples(view->rule))
        return false; // a deletion only lowers a count, and empty windows are judged
    return (sk_rule_measure(view->rule) == SK_MEASURE_LEVEL ||
            sk_rule_judge(view, end, PROOF_SAMPLES_MAX, &value, work) == SK_RULE_EVENT) &&
           sk_last_window_proves(view, value);
}

// Whether the present reading leads a rule that switches back to where it stood before the first deletion.
static bool restores(const sk_series *series, const sk_rule *rule, const sk_rule_track *track, uint64_t end)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample present;
    if (!(track->flags & SK_TRACK_REWOUND) || !sk_rule_keeps_truth(rule, SK_LEVEL_6)) return false;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    sk_rule_view view = {.rule = rule, .track = &(sk_rule_track){0}, .reader = &reader};
    return sk_series_last_until(&reader, end - 1, &present) &&
           sk_rule_crosses(&view, !(track->flags & SK_TRACK_HAS_HELD), present.value);
}

// Goes to the reading that a deletion or an undo has left. An alarm that a late sample has begun is not about the present.
static void uncover(const sk_series *series, const sk_rule *rule, sk_rule_track *track, uint64_t end)
{
    bool is_restored = restores(series, rule, track, end);
    if ((track->flags & SK_TRACK_RAISED_LATE) && !is_restored) return;
    if (!(track->flags & SK_TRACK_REWOUND)) {
        track->flags &= ~(uint64_t)SK_TRACK_HAS_HELD;
        track->flags |= SK_TRACK_REWOUND | (track->flags & SK_TRACK_FIRING ? SK_TRACK_HAS_HELD : 0);
    }
    track->flags =
        (track->flags & ~(uint64_t)(SK_TRACK_UNCOVERED | SK_TRACK_REFILLED)) | (is_restored ? 0 : SK_TRACK_UNCOVERED);
    go_to(track, end);
}

// Opens the windows of the reading that is left again, if silence will close them for an alarm. `seen` stays where the rule
// has been. False: the track is unchanged.
static bool uncover_windows(sk_keyspace *keyspace, sk_slice key, const sk_series *series, const sk_rule *rule,
                            sk_rule_track *track, sk_deleted_period period, uint64_t wall_ms)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    sk_rule_view view = {rule, track, &reader, wall_ms, keyspace->clock_ms, SK_LEVEL_6, keyspace, key};
    sk_last_deleted deleted = sk_last_deleted_of(keyspace, key);
    if (!deleted.at_ms || period.to < series->newest.time ||
        !has_lost_present(keyspace, track, (sk_deleted_period){series->newest.time + 1, SK_TIME_MAX}, wall_ms))
        return false;
    uint64_t end = present_end(keyspace, key, series, rule, sk_rule_later(wall_ms, track->seen));
    uint64_t work = 0;
    // Where a rest is a change of 0, the alarm of an earlier rise has ended by itself.
    bool has_hidden_change = end != SK_RULE_NEVER && sk_rule_counts_rests(&view) && !(track->flags & SK_TRACK_FIRING) &&
                             (rule->severity || sk_rule_keeps_truth(rule, SK_LEVEL_6)) &&
                             deleted.final.time < series->newest.time + rule->window_ms;
    bool is_proven = (has_hidden_change || sk_last_window_may_close(&view, end)) && proves_alarm(&view, end, &work);
    keyspace->machine.work += work / SK_SERIES_WORK_SAMPLES;
    if (!is_proven) return false;
    // Otherwise the alarm was coming anyway.
    if (!crosses(series, rule, deleted.reading))
        track->flags = (track->flags & ~(uint64_t)SK_TRACK_HAS_HELD) | SK_TRACK_REWOUND;
    go_to(track, sk_min(end, track->next));
    return true;
}

// After a new reading or an undo, the rule leaves those windows behind. A reading that bears its alarm out may switch.
static void cover_windows(const sk_rule *rule, const sk_series_event *event, sk_rule_track *track)
{
    uint64_t time = event->is_history ? event->to : event->from;
    if (!(track->flags & SK_TRACK_FIRING)) time = sk_min(time, track->seen); // later windows have not been judged
    track->next = sk_rule_later(track->next, sk_rule_first_end(rule, sk_minus(time, rule->late_ms)));
    track->flags &= ~(uint64_t)SK_TRACK_REWOUND;
    if (!event->is_history && crosses(event->series, rule, event->series->newest))
        track->flags &= ~(uint64_t)SK_TRACK_RAISED_LATE;
}

// A closed window is not judged again, so its FOR would run out on readings that are gone. Only a later window may start
// the device then.
static bool loses_start(const sk_keyspace *keyspace, sk_slice key, const sk_series *series, const sk_rule *rule,
                        const sk_rule_track *track, sk_deleted_period period)
{
    if (!rule->window_ms || !rule->for_ms || !(track->flags & SK_TRACK_FIRING)) return false;
    return period.to >= sk_minus(track->next, rule->window_ms + sk_rule_every(rule)) &&
           !sk_rule_holds_since(keyspace, rule->id, key) && sk_start_waits(keyspace, rule, true, UINT64_MAX) &&
           !(series->filled && crosses(series, rule, series->newest));
}

// `deleted` is NULL for a correction.
static void judge_again(sk_keyspace *keyspace, sk_slice key, const sk_series *series, const sk_deleted_period *deleted,
                        uint64_t wall_ms)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_rule_search search;
    for (sk_rule_search_begin(&search, keyspace, key, false); sk_rule_search_next(&search);) {
        sk_rule_track *track = &search.track;
        if (!search.has_track || !follows_present(search.rule, track)) continue;
        bool switches = sk_rule_keeps_truth(search.rule, SK_LEVEL_6), has_state = switches || search.rule->severity;
        if (deleted && switches && loses_start(keyspace, key, series, search.rule, track, *deleted)) {
            track->flags |= SK_TRACK_RAISED_LATE;
        } else if (deleted && !series->filled) {
            continue;
        } else if (search.rule->window_ms) {
            if (!deleted || !uncover_windows(keyspace, key, series, search.rule, track, *deleted, wall_ms)) continue;
        } else {
            if (deleted ? !has_state || !has_lost_present(keyspace, track, *deleted, wall_ms) : switches) continue;
            uint64_t end = present_end(keyspace, key, series, search.rule, sk_rule_later(wall_ms, track->seen));
            if (end >= track->next) continue;
            if (deleted) uncover(series, search.rule, track, end);
            else if (!(track->flags & SK_TRACK_RAISED_LATE)) go_to(track, end);
        }
        sk_rule_track_put(&editor, search.rule->id, key, track);
        sk_rule_stamp_change(&editor);
    }
    keyspace->machine.work += search.work;
}

void sk_revalued_by_correction(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    judge_again(keyspace, key, series, NULL, wall_ms);
}

void sk_revalued_by_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period,
                             uint64_t wall_ms)
{
    judge_again(keyspace, key, series, &period, wall_ms);
}

bool sk_revalued_would_start(const sk_rule_view *view, double value)
{
    if (!sk_rule_keeps_truth(view->rule, view->level) || !sk_last_deleted_of(view->keyspace, view->key).at_ms)
        return false;
    bool firing = view->track->flags & SK_TRACK_FIRING;
    return sk_start_waits(view->keyspace, view->rule, firing != sk_rule_crosses(view, firing, value), 0);
}

uint64_t sk_revalued_proven_until(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    const sk_series *readings = view->reader->series;
    if (!rule->window_ms || !(view->track->flags & SK_TRACK_FIRING) || !sk_rule_protects(rule)) return 0;
    sk_last_deleted deleted = sk_last_deleted_of(view->keyspace, view->key);
    if (!deleted.at_ms || deleted.reading.time > view->wall_ms || sk_rule_measure(rule) != SK_MEASURE_LEVEL) return 0;
    bool is_proven = sk_last_window_proves(view, sk_rule_reading(readings, deleted.reading).value) ||
                     (readings->filled && sk_last_window_proves(view, readings->newest.value));
    return is_proven ? deleted.reading.time : 0;
}

// A sample that has a successor before the rule's next step, as in a transaction, was never the present one.
static void pass_uncovered(const sk_rule *rule, const sk_series_event *event, sk_rule_track *track)
{
    if (!(track->flags & SK_TRACK_UNCOVERED) || sk_rule_first_end(rule, event->to) <= track->next) return;
    track->next += sk_rule_every(rule);
    track->flags &= ~(uint64_t)SK_TRACK_UNCOVERED;
}

void sk_revalued_by_write(const sk_keyspace *keyspace, const sk_rule *rule, const sk_series_event *event,
                          sk_rule_track *track)
{
    if (!(track->flags & SK_TRACK_REWOUND)) return;
    if (rule->window_ms) {
        if (!sk_last_deleted_of(keyspace, event->key).at_ms) cover_windows(rule, event, track);
        return;
    }
    if (!event->is_history) {
        pass_uncovered(rule, event, track);
        track->flags &= ~(uint64_t)SK_TRACK_REFILLED;
        if (sk_last_deleted_of(keyspace, event->key).at_ms) track->flags |= SK_TRACK_REFILLED;
        else if (event->to >= track->seen) track->flags &= ~(uint64_t)SK_TRACK_REWOUND;
        return;
    }
    uint64_t end = present_end(keyspace, event->key, event->series, rule, sk_rule_later(event->wall_ms, track->seen));
    if (follows_present(rule, track) && end != SK_RULE_NEVER) uncover(event->series, rule, track, end);
}

void sk_revalued_by_return(sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_rule_search search;
    // The search's work is not counted, since entries below level 6 come here too.
    for (sk_rule_search_begin(&search, keyspace, event->key, false); sk_rule_search_next(&search);) {
        if (!search.has_track || !(search.track.flags & SK_TRACK_REWOUND) || !event->is_history) continue;
        sk_revalued_by_write(keyspace, search.rule, event, &search.track);
        sk_rule_track_put(&editor, search.rule->id, event->key, &search.track);
        sk_rule_stamp_change(&editor);
    }
}
