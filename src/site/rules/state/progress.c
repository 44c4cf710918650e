#include "site/rules/state/progress.h"

#include <math.h>
#include "base/assert.h"
#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/forecast.h"
#include "site/rules/state/last_window.h"
#include "site/rules/state/mixed.h"
#include "site/rules/state/old_reading.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/rests.h"
#include "site/rules/state/seam.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/series/format/description.h"
#include "site/series/format/shown.h"
#include "site/series/state/last_deleted.h"

// In samples; these decide outcomes. What lies beyond them is left to the leader.
enum { QUIET_WORK_MAX = 32 * 1024, WINDOW_WORK = 4 };
// Likewise, for open windows. Each write looks at a few samples, so that a slow sensor with nothing to say costs no step.
enum { WRITE_WORK_MAX = 64, SILENCE_WORK_MAX = 128 * 1024 };

static bool has(const sk_rule_view *view, uint64_t flag)
{
    return view->track->flags & flag;
}

// Each series numbers its words in its own way. As in a query, a stored label __state__ wins.
static double compared_with_word(const sk_series *series, sk_slice word, double value)
{
    unsigned number;
    if (sk_labels_get(series->labels, SK_STATE_LABEL, &(sk_slice){0})) return value;
    return sk_state_number(sk_description_of(series->description).words, word, &number) && value == number;
}

bool sk_rule_crosses(const sk_rule_view *view, bool firing, double value)
{
    const sk_rule *rule = view->rule;
    if (rule->window_ms ? isnan(value) : !sk_rule_is_valid(rule, value)) return false; // see readings.h
    if (rule->word.size) value = compared_with_word(view->reader->series, rule->word, value);
    if (rule->threshold == SK_RULE_STILL) return firing ? value > 0 : value == 0;
    if (rule->threshold == SK_RULE_EQUAL) return (value == rule->limit) != firing;
    if (rule->threshold == SK_RULE_OUTSIDE)
        return firing ? value >= rule->low_clear && value <= rule->clear : value < rule->low || value > rule->limit;
    if (rule->threshold == SK_RULE_ABOVE) return firing ? value <= rule->clear : value > rule->limit;
    return firing ? value >= rule->clear : value < rule->limit;
}

bool sk_rule_outdates_late(const sk_rule_view *view, uint64_t time)
{
    const sk_rule *rule = view->rule;
    sk_sample sample;
    if (!sk_rule_keeps_truth(rule, view->level)) return true;
    if (rule->window_ms) return !sk_last_window_is_late(view);
    if (sk_series_last_until(view->reader, time, &sample) && sk_rule_is_valid(rule, sample.value)) return true;
    if (sk_rule_only_starts(rule)) return false;
    return !sk_rule_last_valid(view->reader, rule, time, &sample) || !sk_rule_crosses(view, true, sample.value);
}

// To a threshold on a count, a window without samples is worth 0.
static bool counts_empty(const sk_rule_view *view)
{
    return view->level >= SK_LEVEL_4 && view->rule->threshold && sk_rule_counts_samples(view->rule);
}

// ---- Silence ----

uint64_t sk_rule_patience(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    if (rule->idle_ms) return rule->idle_ms;
    bool has_floor = rule->threshold == SK_RULE_BELOW || rule->threshold == SK_RULE_OUTSIDE;
    return counts_empty(view) && has_floor ? rule->window_ms + rule->late_ms : 0;
}

bool sk_rule_is_silent(const sk_rule_view *view)
{
    const sk_rule_track *track = view->track;
    return track->silent_at ? track->silent_at <= view->clock_ms : track->seen + view->rule->idle_ms <= view->wall_ms;
}

// Samples from before a silent sensor's last reading do not renew that reading, so a rule must not switch by it again.
// They are a sign of life only if they turn out to come from a clock that has been set back.
bool sk_rule_precedes_silence(const sk_rule_view *view, const sk_series_event *event)
{
    return sk_rule_keeps_truth(view->rule, view->level) && view->rule->threshold &&
           (view->track->flags & SK_TRACK_ABSENT) && !event->has_arrival_times && event->to < view->track->seen &&
           sk_site_time_is_sure(view->keyspace);
}

static uint64_t presence_due(const sk_rule_view *view)
{
    const sk_rule_track *track = view->track;
    sk_sample sample;
    if (!view->rule->idle_ms) return SK_RULE_NEVER;
    if (track->silent_at) return has(view, SK_TRACK_ABSENT) != sk_rule_is_silent(view) ? 0 : SK_RULE_NEVER;
    if (!has(view, SK_TRACK_ABSENT)) return track->seen + view->rule->idle_ms;
    if (!sk_rule_is_silent(view)) return 0;
    // The samples beyond `seen` are then from before the clock was set back, and no step would pass them.
    if (view->level >= SK_LEVEL_6 && has(view, SK_TRACK_SET_BACK)) return SK_RULE_NEVER;
    return sk_series_first_from(view->reader, track->seen + 1, &sample) ? sample.time : SK_RULE_NEVER;
}

uint64_t sk_rule_first_judged(const sk_rule_view *view, uint64_t time)
{
    const sk_rule *rule = view->rule;
    sk_sample valid, last;
    if (sk_rule_keeps_truth(rule, view->level) && rule->threshold && !rule->window_ms && view->reader->series->filled &&
        sk_series_last_until(view->reader, time, &last) && !sk_rule_is_valid(rule, last.value) &&
        sk_rule_last_valid(view->reader, rule, time, &valid))
        time = valid.time;
    // The last change may be long ago, and is no news then.
    if (time && time < view->wall_ms && sk_rule_counts_rests(view))
        time = sk_min(time + rule->window_ms + rule->late_ms, view->wall_ms);
    return sk_rule_first_end(rule, sk_minus(time, rule->late_ms));
}

static void begin_track(const sk_rule_view *view)
{
    sk_rule_track *track = view->track;
    uint64_t now_ms = view->wall_ms, from = track->next < now_ms ? track->next : now_ms;
    track->next = sk_rule_first_judged(view, from);
    // A series that has never had a sample is given IDLE from now on.
    bool filled = sk_series_last_until(view->reader, now_ms, &(sk_sample){0});
    track->seen = filled || has(view, SK_TRACK_ABSENT) ? 0 : now_ms;
    track->flags &= ~(uint64_t)SK_TRACK_FRESH;
}

double sk_rule_look(const sk_rule_view *view)
{
    sk_sample last;
    if (has(view, SK_TRACK_FRESH)) begin_track(view);
    uint64_t until = has(view, SK_TRACK_SET_BACK) ? view->track->seen : sk_rule_series_now(view);
    if (!sk_series_last_until(view->reader, until, &last)) return NAN;
    if (last.time > view->track->seen) view->track->seen = last.time;
    return last.value;
}

// ---- Windows ----

uint64_t sk_rule_pending(const sk_rule_view *view, uint64_t next)
{
    const sk_rule *rule = view->rule;
    sk_sample sample;
    SK_ASSERT(view->keyspace);
    bool has_begun = next > sk_rule_every(rule);
    bool rests = sk_rule_counts_rests(view) && sk_rest_has_value(view, sk_rule_window(rule, next));
    if ((counts_empty(view) || rests) && has_begun && sk_rule_crosses(view, has(view, SK_TRACK_FIRING), 0)) return next;
    if (!sk_rule_has_windows(rule)) return SK_RULE_NEVER;
    bool has_more = sk_series_first_from(view->reader, sk_rule_window(rule, next).from, &sample);
    if ((!has_more || has(view, SK_TRACK_SET_BACK)) && next == sk_last_window_held_end(view)) return next;
    if (!has_more) return SK_RULE_NEVER;
    uint64_t end = sk_rule_first_end(rule, sample.time);
    return end > next ? end : next;
}

// Whether the first event of the open windows from `end` on is proven (last_window.h). With LATE, quiet ones may come
// before it.
static enum sk_rule_verdict judge_open(const sk_rule_view *view, uint64_t end, uint64_t work_max, uint64_t *work)
{
    if (end <= sk_last_window_held_end(view)) return SK_RULE_EVENT;
    uint64_t last = sk_last_window_end(view, end);
    for (uint64_t work_end = *work + work_max; end <= last; ++*work) {
        double value = NAN;
        if (*work >= work_end) return SK_RULE_TOO_LARGE;
        enum sk_rule_verdict verdict = sk_rule_judge(view, end, work_max, &value, work);
        if (verdict == SK_RULE_TOO_LARGE) return verdict;
        if (sk_last_window_proves(view, value)) return has(view, SK_TRACK_FIRING) ? SK_RULE_EVENT : verdict;
        if (verdict == SK_RULE_EVENT || end == last) break;
        end = sk_rule_pending(view, end + sk_rule_every(view->rule));
    }
    return SK_RULE_QUIET;
}

static uint64_t closes_for_alarm(const sk_rule_view *view, uint64_t end)
{
    if (!sk_last_window_may_close(view, end) || sk_last_window_silent_at(view, end) > view->clock_ms ||
        judge_open(view, end, SILENCE_WORK_MAX, &(uint64_t){0}) != SK_RULE_EVENT)
        return SK_RULE_NEVER;
    return sk_minus(sk_rule_window_closes(view->rule, sk_last_window_end(view, end)), view->track->ahead);
}

static uint64_t closes_at(const sk_rule_view *view, uint64_t end, bool or_for_alarm)
{
    const sk_rule *rule = view->rule;
    const sk_rule_track *track = view->track;
    SK_ASSERT(view->keyspace);
    if (end == SK_RULE_NEVER) return SK_RULE_NEVER;
    // After a clock was set back, the samples beyond `seen` are from before that, and close nothing.
    bool set_back = has(view, SK_TRACK_SET_BACK);
    uint64_t newest = set_back ? track->seen : view->reader->series->newest.time;
    uint64_t closes = sk_rule_window_closes(rule, end);
    // The clock has been there already, and may be set back before the leader's step.
    if (view->level >= SK_LEVEL_4 && closes <= newest && closes <= track->seen) return 0;
    if (closes <= newest) return sk_minus(closes, track->ahead);
    if (sk_rule_counts_rests(view)) return sk_rest_closes(view, end);
    if (!set_back && sk_forecast_is_whole(view)) return closes;
    uint64_t for_alarm = or_for_alarm ? closes_for_alarm(view, end) : SK_RULE_NEVER;
    if (!sk_rule_patience(view) || track->silent_at > view->clock_ms) return for_alarm;
    if (set_back && sk_minus(sk_rule_window(rule, end).from, sk_rule_every(rule)) > newest) return SK_RULE_NEVER;
    return sk_min(for_alarm, sk_minus(end + (rule->idle_ms ? rule->idle_ms : rule->late_ms), track->ahead));
}

uint64_t sk_rule_closes(const sk_rule_view *view, uint64_t end)
{
    return closes_at(view, end, true);
}

bool sk_rule_closes_only_for_alarm(const sk_rule_view *view, uint64_t end)
{
    return !has(view, SK_TRACK_FIRING) &&
           (closes_at(view, end, false) > view->wall_ms || end == sk_last_window_held_end(view)) &&
           sk_last_window_only_alarms(view);
}

// CHANGE and STILL begin at the sample before the window, since a window may hold only one.
static double value_of(const sk_rule_view *view, sk_window window, const sk_aggregate *aggregate, uint64_t seam_ms)
{
    const sk_rule *rule = view->rule;
    double value = sk_series_window_value(view->reader, window, aggregate, rule->aggregator);
    if (!rule->of_change && rule->threshold != SK_RULE_STILL) return value;
    double first = sk_series_window_value(view->reader, window, aggregate, SK_AGGREGATE_FIRST);
    sk_sample before;
    bool has_before = window.from && sk_series_last_until(view->reader, window.from - 1, &before) &&
                      !isnan(before.value) && before.time >= seam_ms;
    if (!rule->of_change) return value > 0 ? value : has_before ? fabs(first - before.value) : NAN;
    if (!has_before) return value - first;
    bool is_recent = before.time + rule->window_ms >= window.from;
    double share = is_recent ? 1 : sk_rule_share_of_step(view, before, aggregate->count);
    return share > 0 ? (value - before.value) * share : value - first;
}

// E8 of evidence.h. `value` is that of the whole window, and the result is the one that counts.
static double value_beside_seam(const sk_rule_view *view, sk_window window, double value, uint64_t samples_max)
{
    const sk_rule *rule = view->rule;
    if (!rule->threshold || !rule->window_ms || !sk_rule_keeps_truth(rule, view->level)) return value;
    uint64_t seam_ms = sk_seam_of(view->keyspace, rule->window_ms, view->track->ahead);
    if (!seam_ms || seam_ms + rule->window_ms <= window.from || seam_ms >= window.end || has(view, SK_TRACK_FIRING) ||
        !sk_rule_crosses(view, false, value) || !sk_rule_only_starts(rule))
        return value;
    window.from = sk_rule_later(window.from, seam_ms);
    sk_window rest = window;
    sk_aggregate since = {0};
    (void)sk_series_aggregate(view->reader, &rest, 2 * samples_max, &since); // the whole was not too large
    if (!sk_aggregate_is_filled(&since, rule->aggregator) && !counts_empty(view)) return NAN;
    return value_of(view, window, &since, seam_ms);
}

enum sk_rule_verdict sk_rule_judge(const sk_rule_view *view, uint64_t end, uint64_t samples_max, double *value,
                                   uint64_t *work)
{
    const sk_rule *rule = view->rule;
    sk_window window = sk_rule_window(rule, end), rest = window;
    sk_aggregate aggregate = {0};
    SK_ASSERT(view->keyspace);
    view->reader->work = 0;
    bool whole = sk_series_aggregate(view->reader, &rest, 2 * samples_max, &aggregate);
    *work += aggregate.count + aggregate.nans;
    if (!whole || aggregate.count > samples_max) return SK_RULE_TOO_LARGE;
    bool is_empty = !sk_aggregate_is_filled(&aggregate, rule->aggregator) && !counts_empty(view);
    bool rests = sk_rule_counts_rests(view);
    if (is_empty && end == sk_last_window_held_end(view)) {
        *value = sk_last_window_reading(view).value;
        return has(view, SK_TRACK_FIRING) ? SK_RULE_QUIET : SK_RULE_EVENT;
    }
    if (is_empty && (!rests || aggregate.nans || !sk_rest_has_value(view, window))) return SK_RULE_QUIET;
    if (rests && !sk_rest_is_heard(view, window)) return SK_RULE_QUIET;
    *value = value_beside_seam(view, window, is_empty ? 0 : value_of(view, window, &aggregate, 0), samples_max);
    return !rule->threshold || sk_rule_crosses(view, has(view, SK_TRACK_FIRING), *value) ? SK_RULE_EVENT
                                                                                         : SK_RULE_QUIET;
}

// ---- Planning ----

// Returns when the first window closes that is not known to be quiet. Quiet ones that only wait for the clock need no
// step: the next write passes them.
static uint64_t pass_quiet(const sk_rule_view *view, uint64_t *passed, uint64_t *work)
{
    sk_rule_track *track = view->track;
    uint64_t end = track->pending, due, work_end = *work + QUIET_WORK_MAX;
    for (; (due = sk_rule_closes(view, end)) != SK_RULE_NEVER && *work < work_end; *work += WINDOW_WORK) {
        if (due > view->wall_ms && sk_rule_counts_rests(view) && !sk_rest_has_begun(view)) break;
        if (due > view->wall_ms && sk_last_window_held_end(view)) break; // the next window's timer is not set yet
        if (sk_rule_judge(view, end, QUIET_WORK_MAX, &(double){0}, work) != SK_RULE_QUIET) break;
        // A device waits for this one, and the next write may be hours away. Only a step asks whether it is overtaken.
        bool ends_late = has(view, SK_TRACK_RAISED_LATE) && sk_rule_outdates_late(view, end - 1);
        if (ends_late && (due > view->wall_ms || view->rule->window_ms) && sk_rule_keeps_truth(view->rule, view->level))
            break;
        uint64_t next = end + sk_rule_every(view->rule);
        bool passes = due <= view->wall_ms && end == track->pending;
        end = sk_rule_pending(view, next);
        if (!passes) continue;
        track->next = next;
        track->pending = end;
        track->flags &= ~(uint64_t)(SK_TRACK_REDEFINED | SK_TRACK_UNCOVERED);
        if (ends_late) track->flags &= ~(uint64_t)SK_TRACK_RAISED_LATE;
        ++*passed;
    }
    return due;
}

// If the timer `was_set` already, a write only moves it, so that a fast sensor's window is not read again each time.
static void plan_last_window(const sk_rule_view *view, bool was_set, uint64_t *work)
{
    sk_rule_track *track = view->track;
    if (!sk_last_window_may_close(view, track->pending)) return;
    uint64_t at = sk_last_window_silent_at(view, track->pending);
    if (at <= view->clock_ms || (track->timer && track->timer <= at)) return;
    enum sk_rule_verdict verdict = was_set ? SK_RULE_TOO_LARGE : judge_open(view, track->pending, WRITE_WORK_MAX, work);
    if (verdict == SK_RULE_QUIET) return;
    // A window with so many samples shows the pace. Twice that lets a healthy sensor's next write come before the step.
    uint64_t pause_ms = verdict == SK_RULE_TOO_LARGE ? view->rule->window_ms / (WRITE_WORK_MAX / 2) : 0;
    at = sk_rule_later(at, track->written_at + pause_ms + SK_RULE_NEAR_MS);
    if (!track->timer || at < track->timer) track->timer = at;
}

static void plan_settling(const sk_rule_view *view)
{
    sk_rule_track *track = view->track;
    uint64_t settles_at = track->written_at + SK_STALE_SETTLES_MS;
    if (!sk_stale_reading_settles(view->rule, view->reader, view->reader->series->newest, view->wall_ms)) return;
    if (settles_at <= view->clock_ms) track->flags &= ~(uint64_t)SK_TRACK_STALE;
    else if (!track->timer || settles_at < track->timer) track->timer = settles_at;
}

// A present reading has been judged, or none is about to make an event. The next event is `due` at that wall time.
static bool has_caught_up(const sk_rule_view *view, uint64_t due)
{
    return view->track->next + SK_RULE_NEAR_MS > sk_rule_series_now(view) || due > view->wall_ms + SK_RULE_NEAR_MS;
}

static void wake_in(const sk_rule_view *view, uint64_t wait_ms)
{
    sk_rule_track *track = view->track;
    if (wait_ms != SK_RULE_NEVER && (!track->timer || view->clock_ms + wait_ms < track->timer))
        track->timer = view->clock_ms + wait_ms;
}

// Returns whether the rule still waits.
static bool plan_old_reading(const sk_rule_view *view)
{
    sk_rule_track *track = view->track;
    uint64_t wait_ms = sk_old_reading_wait_ms(view->keyspace, view->rule, view->reader, sk_rule_series_now(view),
                                              view->clock_ms - track->written_at);
    if (wait_ms) wake_in(view, wait_ms);
    else track->flags &= ~(uint64_t)SK_TRACK_OLD;
    return wait_ms;
}

// Whether this reading alone would bring the rule to its state. One reading says nothing of a change or a total.
static bool bears_out(const sk_rule_view *view, double value)
{
    return sk_rule_measure(view->rule) == SK_MEASURE_LEVEL && sk_rule_crosses(view, !has(view, SK_TRACK_FIRING), value);
}

// The rule's state may be owed to what a deletion has left, or to an upload since then, and the deleted reading said
// otherwise. Without a window, neither ends a condition (revalued.h), and with one only an upload can.
static bool rests_on_deletion(const sk_rule_view *view)
{
    bool holds = has(view, SK_TRACK_FIRING);
    bool has_held = has(view, SK_TRACK_REWOUND) && has(view, SK_TRACK_HAS_HELD); // before the deletion
    if (!view->rule->window_ms && (!holds || has_held)) return false;
    sk_last_deleted deleted = sk_last_deleted_of(view->keyspace, view->key);
    return (holds ? deleted.at_ms : deleted.older_came_ms) &&
           !bears_out(view, sk_rule_reading(view->reader->series, deleted.reading).value);
}

// M1 and M2 of mixed.h.
static bool rests_on_old_samples(const sk_rule_view *view)
{
    sk_sample last;
    if (!view->track->mixed_to && !has(view, SK_TRACK_MIXED)) return false;
    return !sk_rule_last_valid(view->reader, view->rule, view->track->seen, &last) || !bears_out(view, last.value);
}

// Whether the word for the rule's state waits (starts.h). A verdict's age goes by the series' own readings, since its
// clock may be slow.
static bool is_held_back(const sk_rule_view *view)
{
    const sk_keyspace *keyspace = view->keyspace;
    const sk_rule *rule = view->rule;
    const sk_rule_track *track = view->track;
    uint64_t newest = view->reader->series->newest.time;
    bool holds = has(view, SK_TRACK_FIRING), waits = false;
    // The wait for an old reading has allowed for its age already. If the rule releases, it is for that word alone.
    if (has(view, SK_TRACK_OLD) && plan_old_reading(view))
        waits |= holds != sk_rule_releases(rule) && sk_start_waits(keyspace, rule, holds, UINT64_MAX);
    if (sk_old_window_waits(view, bears_out))
        waits |= sk_start_waits(keyspace, rule, holds, sk_minus(track->seen, track->backlog_to));
    if (waits || !sk_rule_keeps_truth(rule, view->level)) return waits;
    uint64_t wait_ms = sk_track_owes_ms(keyspace, rule, view->key, track, view->clock_ms);
    if (wait_ms && sk_start_waits(keyspace, rule, holds, 0)) {
        wake_in(view, wait_ms);
        return true;
    }
    uint64_t lapsed_ms = has(view, SK_TRACK_LAPSED) ? sk_rule_holds_since(keyspace, rule->id, view->key) : 0;
    if (lapsed_ms && sk_start_waits(keyspace, rule, holds, sk_minus(track->seen, lapsed_ms))) return true;
    if (rests_on_old_samples(view) && sk_start_waits(keyspace, rule, holds, 0)) return true;
    return rests_on_deletion(view) && sk_start_waits(keyspace, rule, holds, sk_minus(sk_rule_series_now(view), newest));
}

uint64_t sk_rule_plan(const sk_rule_view *view, bool passes, uint64_t *work)
{
    sk_rule_track *track = view->track;
    uint64_t passed = 0;
    track->pending = sk_rule_pending(view, track->next);
    passes &= view->level >= SK_LEVEL_4 && view->rule->threshold && !track->queued;
    passes &= !has(view, SK_TRACK_LAPSED | SK_TRACK_WITHHELD); // only a step can tell that it holds again
    passes &= !has(view, SK_TRACK_OVERTAKEN | SK_TRACK_MIXED);
    uint64_t of_window = passes ? pass_quiet(view, &passed, work) : sk_rule_closes(view, track->pending);
    if (of_window > view->wall_ms) track->flags &= ~(uint64_t)SK_TRACK_FILLED_LATE;
    uint64_t of_presence = presence_due(view);
    track->due = of_window < of_presence ? of_window : of_presence;
    bool had_timer = track->timer > view->clock_ms && !track->silent_at;
    track->timer = track->silent_at > view->clock_ms ? track->silent_at : 0;
    plan_last_window(view, had_timer, work);
    if (has(view, SK_TRACK_CATCHES_UP) && has_caught_up(view, of_window))
        track->flags &= ~(uint64_t)(SK_TRACK_STALE | SK_TRACK_CATCHES_UP);
    if (has(view, SK_TRACK_STALE)) plan_settling(view);
    sk_mixed_expire(view);
    if (!rests_on_old_samples(view)) track->flags &= ~(uint64_t)SK_TRACK_MIXED;
    track->flags &= ~(uint64_t)SK_TRACK_HELD_BACK;
    if (is_held_back(view)) track->flags |= SK_TRACK_HELD_BACK;
    return passed;
}
