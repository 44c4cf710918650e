#include "site/rules/state/mixed.h"

#include "base/numbers.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/measure.h"
#include "site/series/format/description.h"

enum {
    SMALL_STEP_MS = 30 * 1000, // time servers set clocks back by so much
    LIVE_MS = 20 * 60 * 1000,  // a first gateway that has not written for so long no longer explains old writes
};

bool sk_step_is_small(uint64_t step_ms, uint64_t window_ms)
{
    return step_ms <= sk_rule_later(SMALL_STEP_MS, window_ms / 10);
}

bool sk_old_writes_keep_pace(const sk_rule_track *track)
{
    sk_device_write first = track->old.first, last = {track->written, track->written_at};
    return first.came_at && first.came_at < last.came_at && first.time < last.time &&
           sk_writes_drift_ms(first, last) <= (last.came_at - first.came_at) / 10;
}

bool sk_rule_is_among_old(const sk_rule *rule, const sk_rule_track *track, sk_series_reader *reader, sk_sample *next)
{
    uint64_t seen = track->seen;
    if (!(track->flags & SK_TRACK_SET_BACK) || !sk_series_first_from(reader, seen + 1, next)) return false;
    uint64_t gap_ms = next->time - seen;
    if (gap_ms <= rule->window_ms) return true;
    // A slow sensor's samples may be more than a window apart.
    return track->old.first.time + gap_ms <= seen && sk_series_count(reader->series, seen - gap_ms, seen) <= 2;
}

// Writes that the rule does not follow still mix its open windows, unless they only replace samples.
static bool find_next_old(const sk_rule_view *view, const sk_series_event *event, sk_sample *next)
{
    const sk_rule_track *track = view->track;
    if (track->flags & SK_TRACK_SET_BACK) return sk_rule_is_among_old(view->rule, track, view->reader, next);
    return event->listed && sk_old_writes_keep_pace(track) && sk_series_first_from(view->reader, event->to + 1, next) &&
           next->time - event->to <= view->rule->window_ms;
}

// A single sample ahead is a stray, and shows no clock. But it can carry a level beyond the limit.
static bool is_slight(const sk_rule_view *view, const sk_series_event *event)
{
    uint64_t newest = event->series->newest.time;
    return sk_step_is_small(sk_minus(newest, view->track->old.first.time), view->rule->window_ms) ||
           (sk_rule_measure(view->rule) != SK_MEASURE_LEVEL &&
            sk_series_count(event->series, event->to + 1, newest) < 2);
}

// M3.
static bool is_second_gateway(const sk_rule_track *track)
{
    sk_device_write former = track->former_old, first = track->old.first;
    return former.came_at && track->written_at - former.came_at <= LIVE_MS && former.time <= first.time &&
           sk_writes_drift_ms(former, first) <= SMALL_STEP_MS;
}

void sk_mixed_note(const sk_rule_view *view, const sk_series_event *event, const sk_rule_track *before)
{
    const sk_rule *rule = view->rule;
    sk_rule_track *track = view->track;
    sk_sample old;
    if (!rule->window_ms || !rule->threshold || !sk_rule_keeps_truth(rule, view->level)) return;
    if (!track->old.first.came_at) {
        if (before->old.first.came_at) track->former_old = (sk_device_write){before->written, before->written_at};
        return;
    }
    if (sk_description_is_forecast(event->series->description)) return;
    if (sk_rule_measure(rule) != SK_MEASURE_LEVEL && is_second_gateway(track)) {
        track->mixed_to = 0;
        return;
    }
    if (!track->mixed_to && is_slight(view, event)) return;
    if (!find_next_old(view, event, &old)) {
        // Its old samples have been deleted, or the clock has fallen further.
        if (track->flags & SK_TRACK_SET_BACK) track->mixed_to = sk_min(track->mixed_to, track->seen);
    } else if (sk_series_last_until(view->reader, old.time + rule->window_ms, &old)) {
        track->mixed_to = old.time;
    }
}

bool sk_mixed_lasts(const sk_rule_view *view, uint64_t end)
{
    uint64_t mixed_to = view->track->mixed_to, from = sk_rule_window(view->rule, end).from;
    if (!mixed_to || from <= mixed_to) return mixed_to;
    // A change begins at the sample before the window.
    return view->rule->of_change && !sk_series_count(view->reader->series, mixed_to + 1, from - 1);
}

bool sk_mixed_holds_back(const sk_rule_track *track)
{
    return (track->flags & SK_TRACK_HELD_BACK) && (track->flags & SK_TRACK_MIXED);
}

void sk_mixed_expire(const sk_rule_view *view)
{
    sk_rule_track *track = view->track;
    track->mixed_to = sk_min(track->mixed_to, view->reader->series->newest.time); // it may have been deleted
    if (track->mixed_to && !sk_mixed_lasts(view, sk_minus(track->next, sk_rule_every(view->rule)))) track->mixed_to = 0;
}
