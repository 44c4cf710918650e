#include "site/rules/state/last_window.h"

#include <math.h>
#include "base/level.h"
#include "base/numbers.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/rests.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/series/format/description.h"

sk_sample sk_last_window_reading(const sk_rule_view *view)
{
    sk_sample last;
    if (!(view->track->flags & SK_TRACK_SET_BACK)) return view->reader->series->newest;
    return sk_series_last_until(view->reader, view->track->seen, &last) ? last : (sk_sample){0, NAN};
}

// After a step back, the last reading may have been deleted, or its windows may hold later samples of the wrong clock.
static bool is_last_unsure(const sk_rule_view *view)
{
    sk_sample later;
    uint64_t seen = view->track->seen;
    if (!(view->track->flags & SK_TRACK_SET_BACK)) return false;
    return sk_last_window_reading(view).time != seen ||
           (sk_series_first_from(view->reader, seen + 1, &later) &&
            later.time < sk_rule_first_end(view->rule, seen + view->rule->window_ms));
}

static bool holds_until_changed(const sk_rule_view *view)
{
    sk_description description = sk_description_of(view->reader->series->description);
    return sk_description_hold_ms(&description) == SK_HOLD_CHANGE;
}

// Whether the last reading's value goes on through the silence.
static bool holds_on(const sk_rule_view *view)
{
    return holds_until_changed(view) && !sk_series_unread_since(view->keyspace, view->key, view->reader->series);
}

// As a window fills, its value never falls.
static bool only_rises(const sk_rule *rule)
{
    enum sk_aggregator how = rule->aggregator;
    return how == SK_AGGREGATE_MAX || how == SK_AGGREGATE_RANGE || how == SK_AGGREGATE_COUNT ||
           how == SK_AGGREGATE_COUNT_NAN || how == SK_AGGREGATE_COUNT_ALL;
}

// L2, for the upper and the lower limit. A window of CHANGE that slides as usual lacks a tenth at most, and what has
// changed in the rest has changed.
static bool proves_high(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    if (rule->threshold != SK_RULE_ABOVE && rule->threshold != SK_RULE_OUTSIDE) return false;
    return rule->of_change ? rule->limit >= 0 : only_rises(rule) || holds_until_changed(view);
}

static double floor_of(const sk_rule *rule)
{
    return rule->threshold == SK_RULE_OUTSIDE ? rule->low : rule->limit;
}

static bool proves_low(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    if (rule->threshold != SK_RULE_BELOW && rule->threshold != SK_RULE_OUTSIDE) return false;
    return rule->of_change ? floor_of(rule) <= 0 : rule->aggregator == SK_AGGREGATE_MIN || holds_until_changed(view);
}

bool sk_last_window_proves(const sk_rule_view *view, double value)
{
    return (value > view->rule->limit && proves_high(view)) || (value < floor_of(view->rule) && proves_low(view));
}

// One reading says nothing of those.
static bool is_range_or_total(const sk_rule *rule)
{
    return !rule->of_change && sk_rule_measure(rule) != SK_MEASURE_LEVEL;
}

// L4. A change is measured up to the last reading.
static bool still_holds(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    sk_sample last;
    if (rule->of_change) return view->track->written_at; // a step from before the rule may be long ago
    uint64_t time = sk_last_window_reading(view).time;
    return !is_range_or_total(rule) && sk_rule_last_valid(view->reader, rule, time, &last) &&
           sk_last_window_proves(view, last.value) && (!rule->for_ms || last.time == time);
}

bool sk_last_window_only_alarms(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    if (!rule->window_ms || !sk_rule_keeps_truth(rule, view->level)) return false;
    if (!sk_rule_protects(rule) &&
        (sk_rule_only_starts(rule) || sk_start_waits(view->keyspace, rule, true, UINT64_MAX)))
        return true;
    if (is_range_or_total(rule)) return !(view->track->flags & SK_TRACK_REWOUND);
    return !rule->of_change && !rule->for_ms && (proves_high(view) || proves_low(view)) && !still_holds(view);
}

// A sensor that is back stays unknown to its device until a window with its new readings is judged.
static bool has_returned(const sk_rule_view *view)
{
    uint64_t since_ms = sk_alarm_unknown_since(view->keyspace, view->rule->id, view->key);
    return since_ms && sk_last_window_reading(view).time > since_ms + SK_RULE_NEAR_MS;
}

// L1. An alarm that is late, or from before a silence, may have switched nothing. It must not keep a level's last reading
// from doing so.
static bool owes_word(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    if (!sk_rule_keeps_truth(rule, view->level) || rule->for_ms || rule->of_change || is_range_or_total(rule))
        return false;
    return ((view->track->flags & SK_TRACK_RAISED_LATE) || has_returned(view)) && !sk_last_window_only_alarms(view) &&
           !sk_last_window_is_late(view);
}

bool sk_last_window_may_close(const sk_rule_view *view, uint64_t end)
{
    const sk_rule *rule = view->rule;
    if (view->level < SK_LEVEL_6 || !rule->window_ms || end == SK_RULE_NEVER || rule->word.size) return false;
    if (!proves_high(view) && !proves_low(view)) return false;
    if (((view->track->flags & SK_TRACK_FIRING) && !owes_word(view)) || is_last_unsure(view)) return false;
    bool switches = sk_rule_keeps_truth(rule, view->level);
    if (!rule->severity && (!switches || sk_last_window_only_alarms(view))) return false;
    if (rule->of_change && (rule->every_ms > sk_rule_span_step(rule->window_ms) || sk_rule_counts_rests(view)))
        return false;
    // Only a value that holds until it changes shows by silence that it has lasted.
    if (rule->for_ms) return holds_on(view) && still_holds(view);
    if (!switches || is_range_or_total(rule) || still_holds(view)) return true;
    // Until the next sample, a weighted mean lacks the time after a peak.
    if (rule->of_change || rule->aggregator == SK_AGGREGATE_TWA) return false;
    // A short IDLE closes a peak's window while its word can still go. A late alarm would keep that back.
    return !rule->idle_ms || rule->idle_ms > SK_STALE_AGE_MS;
}

bool sk_last_window_is_late(const sk_rule_view *view)
{
    return view->rule->window_ms && (view->track->flags & SK_TRACK_REWOUND) &&
           sk_start_waits(view->keyspace, view->rule, true, UINT64_MAX);
}

uint64_t sk_last_window_held_end(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    if (!rule->window_ms || !view->reader->series->filled || sk_rule_measure(rule) != SK_MEASURE_LEVEL) return 0;
    // The windows before that one may end the alarm, and silence must release no cut-out.
    if ((view->track->flags & (SK_TRACK_FIRING | SK_TRACK_RAISED_LATE)) == SK_TRACK_FIRING) return 0;
    sk_sample last = sk_last_window_reading(view);
    uint64_t end = sk_rule_first_end(rule, last.time + rule->window_ms);
    return sk_last_window_proves(view, last.value) && holds_on(view) && sk_last_window_may_close(view, end) ? end : 0;
}

uint64_t sk_last_window_end(const sk_rule_view *view, uint64_t end)
{
    uint64_t first = sk_rule_first_end(view->rule, sk_last_window_reading(view).time);
    return end > first && end <= sk_last_window_held_end(view) ? end : first;
}

// It counts from the arrival, so that a clock which is behind gets its whole window. The rest of a backlog may still
// overtake it (overtaken.h).
uint64_t sk_last_window_silent_at(const sk_rule_view *view, uint64_t end)
{
    const sk_rule_track *track = view->track;
    if (!track->written_at) return 0;
    uint64_t newest = sk_last_window_reading(view).time;
    uint64_t arrival = sk_minus(sk_rule_series_now(view), sk_minus(view->clock_ms, track->written_at));
    uint64_t grace_ms = newest + SK_STALE_AGE_MS < arrival ? SK_STALE_SETTLES_MS : SK_RULE_NEAR_MS;
    uint64_t rest_ms = sk_rule_window_closes(view->rule, sk_last_window_end(view, end)) - newest;
    return track->written_at + rest_ms + view->rule->for_ms + grace_ms;
}
