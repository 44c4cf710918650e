#include "site/rules/state/arrival_effects.h"

#include "base/level.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/truth.h"

enum { LOOK_BACK_MAX = 64 }; // samples between CLEAR and the threshold; it decides outcomes

bool sk_rule_arrival_makes_event(const sk_rule_view *view, const sk_rule_arrival *arrival)
{
    const sk_rule_track *track = view->track;
    bool firing = track->flags & SK_TRACK_FIRING;
    if (!view->rule->threshold) return !arrival->is_late;
    if (firing && arrival->is_late && !(track->flags & SK_TRACK_RAISED_LATE)) return false;
    if (firing && arrival->is_late && (track->flags & SK_TRACK_TRIPPED) && !arrival->may_be_present) return false;
    return sk_rule_crosses(view, firing, arrival->sample.value);
}

bool sk_rule_arrival_fires_again(const sk_rule_view *view, const sk_rule_arrival *arrival)
{
    const sk_rule *rule = view->rule;
    sk_sample at = arrival->sample;
    if (view->level < SK_LEVEL_5 || rule->severity || rule->window_ms || !arrival->is_late) return false;
    if (!(view->track->flags & SK_TRACK_FIRING) || !sk_rule_crosses(view, false, at.value)) return false;
    for (int i = 0; i < LOOK_BACK_MAX && at.time && sk_series_last_until(view->reader, at.time - 1, &at); i++) {
        if (sk_rule_crosses(view, false, at.value)) return false;
        if (sk_rule_crosses(view, true, at.value)) break;
    }
    return true;
}

bool sk_rule_arrival_outdates_late(const sk_rule_view *view, const sk_rule_arrival *arrival)
{
    return view->level >= SK_LEVEL_6 && !arrival->is_late && (view->track->flags & SK_TRACK_RAISED_LATE) &&
           sk_rule_outdates_late(view, arrival->sample.time);
}

bool sk_rule_write_renews_late(const sk_rule_view *view, const sk_series_event *event)
{
    bool is_of_past = (view->track->flags & (SK_TRACK_RAISED_LATE | SK_TRACK_TRIPPED)) == SK_TRACK_RAISED_LATE;
    return is_of_past && !view->rule->window_ms && event->kind != SK_SERIES_LATE &&
           sk_rule_crosses(view, false, sk_rule_reading(view->reader->series, event->series->newest).value) &&
           sk_alarm_is_acknowledged(view->keyspace, view->rule->id, SK_ALARM_VALUE, event->key);
}

bool sk_rule_arrival_decides_trip(const sk_rule_view *view, const sk_rule_arrival *arrival)
{
    return arrival->may_be_present && sk_rule_protects(view->rule);
}

bool sk_rule_arrival_needs_note(const sk_rule_view *view, const sk_rule_arrival *arrival)
{
    return view->level >= SK_LEVEL_6 && view->rule->for_ms && !view->rule->window_ms && arrival->is_late &&
           sk_rule_crosses(view, false, arrival->sample.value);
}

bool sk_rule_stray_would_release(const sk_rule_view *view, uint64_t time, uint64_t stray)
{
    sk_sample ahead, delayed;
    if (!stray || time != stray || !(view->track->flags & SK_TRACK_FIRING) || !sk_rule_protects(view->rule))
        return false;
    return sk_series_last_until(view->reader, stray, &ahead) && sk_rule_crosses(view, true, ahead.value) &&
           sk_series_last_until(view->reader, stray - 1, &delayed) && !sk_rule_crosses(view, true, delayed.value);
}
