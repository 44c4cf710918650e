#include "site/rules/state/forecast.h"

#include "base/level.h"
#include "base/numbers.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/measure.h"
#include "site/rules/state/track.h"
#include "site/rules/state/truth.h"
#include "site/series/format/description.h"

void sk_forecast_declare(sk_keyspace *keyspace, sk_slice key)
{
    sk_rule_row_discard(&(sk_rule_editor){.keyspace = keyspace}, SK_RULE_ROW(OUTRANKED, .name = key));
}

bool sk_forecast_stops_following(const sk_rule_view *view, const sk_series_event *event, uint64_t wall_ms)
{
    sk_rule_track *track = view->track;
    bool is_ahead = track->ahead || event->to > wall_ms;
    if (!is_ahead || !sk_description_is_forecast(event->series->description)) return false;
    sk_sample present;
    if (track->ahead && track->seen > wall_ms)
        sk_rule_set_back(view, sk_series_last_until(view->reader, wall_ms, &present) ? present.time : wall_ms);
    track->ahead = 0;
    return true;
}

bool sk_forecast_is_whole(const sk_rule_view *view)
{
    sk_slice stored = view->reader->series->description;
    if (view->level < SK_LEVEL_6 || !sk_description_is_forecast(stored)) return false;
    sk_description description = sk_description_of(stored);
    // The word of a late alarm has not gone out yet.
    bool has_acted = (view->track->flags & (SK_TRACK_FIRING | SK_TRACK_RAISED_LATE)) == SK_TRACK_FIRING;
    bool would_stop = has_acted ? !sk_rule_protects(view->rule) : sk_rule_holds_stopped(view->rule);
    return sk_description_hold_ms(&description) == SK_HOLD_CHANGE &&
           (would_stop || sk_rule_measure(view->rule) != SK_MEASURE_TOTAL);
}

bool sk_may_renew_forecast(const sk_rule_view *view, const sk_series_event *event)
{
    uint64_t written = view->track->written;
    sk_description description = sk_description_of(event->series->description);
    return view->level >= SK_LEVEL_6 && !view->track->ahead && sk_description_hold_ms(&description) &&
           event->to > written + SK_RULE_NEAR_MS && sk_series_count(event->series, written + 1, event->to) > 1;
}
