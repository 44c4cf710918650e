#include "site/rules/state/old_reading.h"

#include "base/numbers.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/rules/state/track.h"
#include "site/rules/state/truth.h"
#include "site/series/format/description.h"

enum { CONTACT_SAMPLES = 64 };           // so many of nothing but 0 and 1 show a contact
enum { EDGES = 8, USUAL_EDGES = 3 };     // see is_usual_pause
enum { REPORT_MAX_MS = 10 * 60 * 1000 }; // a longer interval may be an outage, or a rest between changes

bool sk_reading_falls_behind(uint64_t age_ms, uint64_t moved_ms, uint64_t passed_ms)
{
    uint64_t lost_ms = sk_minus(passed_ms, moved_ms);
    return age_ms > SK_STALE_AGE_MS && lost_ms > sk_min(age_ms / 2, passed_ms / 10 + SK_STALE_FOR_GOOD_MS / 2);
}

// A contact or a set-point, whose last value counts at any age.
static bool is_state(const sk_rule *rule, sk_series_reader *reader, sk_sample at)
{
    sk_description description = sk_description_of(reader->series->description);
    if (sk_description_type(&description) == SK_QUANTITY_STATE) return true;
    if (sk_description_hold_ms(&description) == SK_HOLD_CHANGE) return true;
    if (sk_description_get(&description, SK_FIELD_UNIT).size) return false;
    for (int i = 0; i < CONTACT_SAMPLES; i++) {
        if (at.value != 0 && at.value != 1 && sk_rule_is_valid(rule, at.value)) return false;
        if (!at.time || !sk_series_last_until(reader, at.time - 1, &at)) break;
    }
    return true;
}

bool sk_stale_reading_settles(const sk_rule *rule, sk_series_reader *reader, sk_sample reading, uint64_t now_ms)
{
    if (reading.time + SK_STALE_FOR_GOOD_MS > now_ms) return true;
    // A 0 or 1 may be a contact's that is not known as one. It may stop a device, and still starts none.
    return reading.value == 0 || reading.value == 1 ||
           (sk_rule_is_valid(rule, reading.value) && is_state(rule, reader, reading));
}

// A forecast's sample is meant to last until the `next`. Its hold says so, or the like steps that lie ahead.
static bool is_forecast(const sk_series *series, sk_sample last, sk_sample next)
{
    sk_description description = sk_description_of(series->description);
    uint64_t step_ms = next.time - last.time;
    if (sk_description_is_forecast(series->description)) return true;
    return (uint64_t)sk_description_hold_ms(&description) >= step_ms || series->newest.time - next.time > step_ms / 2;
}

uint64_t sk_old_reading_wait_ms(const sk_keyspace *site, const sk_rule *rule, sk_series_reader *reader, uint64_t now_ms,
                                uint64_t quiet_ms)
{
    sk_sample last, next;
    uint64_t next_ms = sk_series_first_from(reader, now_ms + 1, &next) ? next.time - now_ms : SK_RULE_NEVER;
    if (!sk_rule_last_valid(reader, rule, now_ms, &last)) return next_ms;
    if (last.time + SK_STALE_AGE_MS >= now_ms) return 0;
    bool has_next = sk_series_first_from(reader, last.time + 1, &next);
    bool has_failed = has_next && !sk_rule_is_valid(rule, next.value);
    bool is_replaced = has_failed || next_ms <= SK_STALE_AGE_MS;
    if (has_next && !is_replaced && is_forecast(reader->series, last, next)) return 0;
    bool is_recent = last.time + SK_STALE_FOR_GOOD_MS > now_ms;
    if (!is_recent && !is_state(rule, reader, last)) return next_ms;
    bool is_urgent = !sk_start_waits(site, rule, !sk_rule_releases(rule), 0);
    if (is_recent && is_urgent) return 0;
    return is_replaced && !is_urgent ? next_ms : sk_minus(SK_STALE_SETTLES_MS, quiet_ms);
}

uint64_t sk_track_owes_ms(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, const sk_rule_track *track,
                          uint64_t clock_ms)
{
    if (!rule->threshold || (track->flags & SK_TRACK_SET_BACK)) return 0;
    return sk_series_owes_ms(keyspace, key, track->seen, clock_ms);
}

bool sk_old_writes_may_be_replay(const sk_rule_view *view)
{
    sk_sample before;
    uint64_t newest = view->reader->series->newest.time;
    if (!sk_series_last_until(view->reader, newest - 1, &before)) return false;
    uint64_t interval_ms = newest - before.time;
    if (interval_ms > REPORT_MAX_MS) return false;
    return view->clock_ms < view->track->old.first.came_at + interval_ms + interval_ms / 4;
}

// ---- Windows ----

void sk_old_window_note(const sk_rule_view *view, uint64_t from, uint64_t to, uint64_t now_ms)
{
    const sk_rule *rule = view->rule;
    if (from + SK_STALE_AGE_MS < now_ms && rule->window_ms && rule->threshold && sk_rule_keeps_truth(rule, view->level))
        view->track->backlog_to = sk_rule_later(view->track->backlog_to, sk_min(to, now_ms));
}

// Whether the series has often paused for half as long between its windows, up to the reading `at`. Such a sensor is slow,
// and if it always sends batches, no verdict is ever fresher. Pauses within a window would hide those between bursts.
static bool is_usual_pause(const sk_rule_view *view, sk_sample at, uint64_t pause_ms)
{
    int count = 0;
    for (int i = 0; i < EDGES && count < USUAL_EDGES; i++) {
        uint64_t edge = at.time - at.time % sk_rule_every(view->rule);
        sk_sample first;
        if (!edge || !sk_rule_first_valid(view->reader, view->rule, edge, &first) ||
            !sk_rule_last_valid(view->reader, view->rule, edge - 1, &at))
            break;
        count += first.time - at.time >= pause_ms / 2;
    }
    return count == USUAL_EDGES;
}

// A sensor may show zero while it starts, so a release needs more than one reading, unless no more need come.
static bool is_reading_enough(const sk_rule_view *view, sk_sample reading)
{
    return (view->track->flags & SK_TRACK_FIRING) || is_state(view->rule, view->reader, reading);
}

bool sk_old_window_waits(const sk_rule_view *view, bool (*bears_out)(const sk_rule_view *view, double value))
{
    const sk_rule *rule = view->rule;
    sk_rule_track *track = view->track;
    if (!track->backlog_to) return false;
    // A reading that is a moment ahead has already closed the backlog's last window.
    uint64_t until = track->flags & SK_TRACK_SET_BACK ? track->seen : sk_rule_series_now(view) + SK_RULE_NEAR_MS;
    uint64_t judged_to = sk_minus(track->next, sk_rule_every(rule) + 1);
    sk_sample judged, last;
    bool has_verdict = sk_rule_last_valid(view->reader, rule, judged_to, &judged);
    if (!rule->window_ms || (has_verdict && judged.time > track->backlog_to) || track->backlog_to > until) {
        track->backlog_to = 0;
        return false;
    }
    if (!has_verdict || !sk_rule_last_valid(view->reader, rule, until, &last)) return false;
    // No further reading may come to close a window: the sensor reports only changes, or the fire has reached it.
    if (bears_out(view, last.value) && is_reading_enough(view, last)) return false;
    // Any verdict lags by the window that is still open, which may be a day.
    uint64_t excess_ms = sk_minus(last.time, judged.time + sk_rule_every(rule) + rule->late_ms);
    return excess_ms && !is_usual_pause(view, judged, excess_ms);
}
