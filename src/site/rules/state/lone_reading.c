#include "site/rules/state/lone_reading.h"

#include "base/level.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/stuck_clock.h"
#include "site/rules/state/truth.h"

enum {
    BOUNCE_MS = 1000,                  // the changes of a contact within this time are one reading
    LEAD_MS_MAX = 24 * 60 * 60 * 1000, // every time zone lies within it; what is further ahead is rather a plan
};

static bool takes_lone_readings(const sk_rule_view *view)
{
    const sk_rule *rule = view->rule;
    if (view->level < SK_LEVEL_6 || !rule->threshold || rule->window_ms) return false;
    return sk_rule_keeps_truth(rule, view->level) ? sk_rule_protects(rule) : rule->severity != 0;
}

void sk_lone_reading_note(const sk_rule_view *view, const sk_series_event *event, const sk_rule_track *before)
{
    sk_rule_track *track = view->track;
    uint64_t time = event->to;
    if (event->is_history) return;
    track->flags &= ~(uint64_t)SK_TRACK_LONE;
    bool is_passed_over = time < track->seen || time > sk_rule_series_now(view) + SK_RULE_NEAR_MS;
    // Under a guess, device_clock.h decides instead.
    if (!is_passed_over || !takes_lone_readings(view) || !sk_site_time_is_sure(view->keyspace)) return;
    bool bounces =
        (before->flags & SK_TRACK_LONE) && time <= before->written + BOUNCE_MS && before->written <= time + BOUNCE_MS;
    if (before->written_at && view->clock_ms < before->written_at + SK_RULE_NEAR_MS && !bounces) return;
    sk_stuck_clock stuck = sk_stuck_clock_of(view->keyspace, view->key, event->series);
    if (stuck.is_lone && stuck.end == time + 1) track->flags |= SK_TRACK_LONE;
}

bool sk_sample_has_twin(sk_series_reader *reader, sk_sample sample)
{
    sk_sample other;
    if (sample.time && sk_series_last_until(reader, sample.time - 1, &other) && other.value == sample.value &&
        sample.time - other.time <= SK_RULE_NEAR_MS)
        return true;
    return sk_series_first_from(reader, sample.time + 1, &other) && other.value == sample.value &&
           other.time - sample.time <= SK_RULE_NEAR_MS;
}

static bool find(const sk_rule_view *view, sk_stuck_clock stuck, sk_rule_arrival *out)
{
    sk_sample sample;
    if (!stuck.is_lone || !sk_series_last_until(view->reader, stuck.end - 1, &sample) || sample.time != stuck.end - 1 ||
        !sk_rule_crosses(view, false, sample.value))
        return false;
    // A clock that is reset at each start gives much the same time to each reading.
    bool is_old = sample.time + SK_LATE_MAX_MS < stuck.since_ms;
    if (!is_old && sk_sample_has_twin(view->reader, sample)) return false;
    bool is_followed = sample.time > stuck.since_ms && view->track->ahead && sample.time <= view->track->seen;
    bool may_be_present = is_followed || (stuck.is_linked && sample.time <= stuck.since_ms + LEAD_MS_MAX);
    *out = (sk_rule_arrival){sample, view->track->seen, .is_late = true, .may_be_present = may_be_present};
    return may_be_present || is_old;
}

bool sk_lone_reading_take(const sk_rule_view *view, sk_rule_arrival *out)
{
    sk_rule_track *track = view->track;
    if (!(track->flags & SK_TRACK_LONE) || sk_rule_track_settles_at(track) > view->clock_ms || track->queued)
        return false;
    track->flags &= ~(uint64_t)SK_TRACK_LONE;
    sk_stuck_clock stuck = sk_stuck_clock_of(view->keyspace, view->key, view->reader->series);
    if (!takes_lone_readings(view) || !find(view, stuck, out)) return false;
    if (!(track->flags & SK_TRACK_FIRING)) return true;
    if ((track->flags & SK_TRACK_RAISED_LATE) && sk_rule_arrival_decides_trip(view, out))
        track->flags |= SK_TRACK_TRIPPED;
    return false;
}

bool sk_lone_reading_outranks(const sk_rule_view *view, uint64_t time)
{
    sk_rule_arrival lone;
    if (!(view->track->flags & SK_TRACK_FIRING) || !takes_lone_readings(view)) return false;
    sk_stuck_clock stuck = sk_stuck_clock_of(view->keyspace, view->key, view->reader->series);
    return time > stuck.since_ms && time + 1 != stuck.end && find(view, stuck, &lone) && lone.may_be_present;
}
