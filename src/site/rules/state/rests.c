#include "site/rules/state/rests.h"

#include <math.h>
#include "base/level.h"
#include "base/numbers.h"
#include "promql/request.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/truth.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"
#include "site/series/state/value.h"

enum { LONG_HOLD_MS = 24 * 60 * 60 * 1000 }; // a series with this hold sends nothing while nothing changes

static int64_t declared_hold(const sk_rule_view *view)
{
    sk_description description = sk_description_of(view->reader->series->description);
    return sk_description_hold_ms(&description);
}

// The beginning of the first absence between two times that has lasted for `least_ms` by then, or SK_RULE_NEVER.
static uint64_t find_absence(const sk_rule_view *view, uint64_t from, uint64_t to, uint64_t least_ms)
{
    sk_absence_records records = sk_absence_records_of(view->keyspace, NULL, (int64_t)view->wall_ms);
    sk_series_absences absences;
    sk_series_absences_init(&absences, &records, view->key, view->reader->series, declared_hold(view));
    uint64_t ahead = view->track->ahead;
    sk_sample last = {0};
    (void)sk_series_last_until(view->reader, from, &last);
    for (uint64_t time = sk_minus(from, ahead), end = sk_min(sk_minus(to, ahead), INT64_MAX); time < end;) {
        sk_reception reception = sk_series_reception(&absences, (int64_t)time);
        time = sk_min((uint64_t)reception.end, end);
        for (int kind = SK_ABSENCE_LEFT; kind < SK_ABSENCE_KINDS; kind++) {
            int64_t since = reception.since[kind];
            // A sample within an absence shows that readings still arrive.
            if (since >= (int64_t)sk_minus(last.time, ahead) && (uint64_t)since + least_ms <= time)
                return (uint64_t)since;
        }
    }
    return SK_RULE_NEVER;
}

static uint64_t absent_since(const sk_rule_view *view)
{
    return find_absence(view, sk_rule_series_now(view), sk_rule_series_now(view) + 1, 0);
}

bool sk_rule_counts_rests(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    if (view->level < SK_LEVEL_6 || !rule->threshold || (!rule->of_change && rule->threshold != SK_RULE_STILL))
        return false;
    if (declared_hold(view) != SK_HOLD_CHANGE || (view->track->flags & SK_TRACK_SET_BACK)) return false;
    return !(view->track->flags & SK_TRACK_FIRING) || !(sk_rule_protects(rule) || sk_rule_cuts_out(rule));
}

bool sk_rest_has_value(const sk_rule_view *view, sk_window window)
{
    sk_sample before;
    return window.from && sk_series_last_until(view->reader, window.from - 1, &before) && !isnan(before.value);
}

bool sk_rest_is_heard(const sk_rule_view *view, sk_window window)
{
    sk_sample last;
    return sk_series_last_until(view->reader, window.end - 1, &last) &&
           find_absence(view, sk_rule_later(last.time, window.from), window.end, sk_rule_every(view->rule) + 1) ==
               SK_RULE_NEVER;
}

// Returns when the last write arrived, or 0 if the rule has seen none.
static uint64_t arrival_of(const sk_rule_view *view)
{
    return view->track->written_at ? sk_minus(view->wall_ms, sk_minus(view->clock_ms, view->track->written_at)) : 0;
}

uint64_t sk_rest_closes(const sk_rule_view *view, uint64_t end)
{
    const sk_rule *rule = view->rule;
    uint64_t newest = view->reader->series->newest.time, closes = sk_rule_window_closes(rule, end);
    // A device's last reading is judged even if it is gone.
    uint64_t since = end > sk_rule_first_end(rule, newest) ? absent_since(view) : SK_RULE_NEVER;
    if (since != SK_RULE_NEVER) {
        uint64_t wait_ms = rule->window_ms;
        while (since + wait_ms <= view->wall_ms) wait_ms *= 2;
        return since + wait_ms;
    }
    // The rest counts from the arrival, or the windows would run away from a clock that is behind.
    uint64_t rested = arrival_of(view) + sk_rule_later(closes - newest, sk_rule_every(rule));
    return sk_rule_later(rested, sk_minus(closes, view->track->ahead));
}

bool sk_rest_has_begun(const sk_rule_view *view)
{
    return arrival_of(view) + sk_rule_every(view->rule) <= view->wall_ms && absent_since(view) == SK_RULE_NEVER;
}

// Whether an absence as long as the window lies between two samples, and has ended within `span_ms` before the second.
static bool follows_absence(const sk_rule_view *view, sk_sample before, sk_sample first, uint64_t span_ms)
{
    uint64_t from = sk_rule_later(before.time, sk_minus(first.time, span_ms));
    return find_absence(view, from, first.time, view->rule->window_ms) != SK_RULE_NEVER;
}

// For how long after an absence this step may be the sum of lost reports. A device gets some time to send its state.
// A value that has only drifted on as before, such as a tank's in ordinary use, gets until its next report.
static uint64_t catch_up_ms(const sk_rule_view *view, sk_sample before, sk_sample first)
{
    uint64_t least_ms = sk_rule_later(view->rule->window_ms, SK_PROMQL_LOOKBACK_MS);
    sk_sample earlier;
    if (!before.time || !sk_series_last_until(view->reader, before.time - 1, &earlier)) return least_ms;
    uint64_t interval_ms = before.time - earlier.time;
    double drift = (before.value - earlier.value) * (double)(first.time - before.time) / (double)interval_ms;
    double step = first.value - before.value;
    return step * drift > 0 && fabs(step) <= 2 * fabs(drift) ? sk_rule_later(least_ms, 2 * interval_ms) : least_ms;
}

double sk_rule_share_of_step(const sk_rule_view *view, sk_sample before, uint64_t count)
{
    sk_sample first;
    if (view->level < SK_LEVEL_6 || !sk_series_first_from(view->reader, before.time + 1, &first) || isnan(first.value))
        return 0;
    const sk_series *series = sk_rule_readings_source(view->reader->series);
    uint64_t window_ms = view->rule->window_ms, pause_ms = first.time - before.time;
    if ((uint64_t)declared_hold(view) >= sk_rule_later(pause_ms, LONG_HOLD_MS) ||
        pause_ms - window_ms <= series->settings.ignore_ms)
        return follows_absence(view, before, first, catch_up_ms(view, before, first)) ? 0 : 1;
    if (count != 1 || follows_absence(view, before, first, pause_ms)) return 0;
    // A slow sensor does not say when it has changed, and an hour's ordinary use must not look like a burst.
    return pause_ms <= sk_series_pace_ms(NULL, series, before.time, 0) ? (double)window_ms / (double)pause_ms : 0;
}
