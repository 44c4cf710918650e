#include "site/rules/state/missed_window.h"

#include "base/assert.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/overtaken.h"
#include "site/rules/state/stale.h"
#include "site/series/state/wrong_date.h"

enum { SEARCH_WORK_MAX = 128 * 1024 }; // in samples

// A total or a difference may be small only because its window was cut short.
static bool needs_whole_window(const sk_rule_view *view)
{
    return sk_rule_measure(view->rule) != SK_MEASURE_LEVEL && sk_rule_crosses(view, false, 0);
}

// The first window with an end from `next` to `last` that begins an alarm by what it holds.
static bool find_alarm(const sk_rule_view *view, uint64_t next, uint64_t last, sk_sample *out, uint64_t *work)
{
    const sk_rule *rule = view->rule;
    SK_ASSERT(rule->window_ms && rule->threshold && !(view->track->flags & SK_TRACK_FIRING));
    for (out->time = sk_rule_pending(view, next); out->time <= last && *work < SEARCH_WORK_MAX; ++*work) {
        if (sk_rule_judge(view, out->time, SEARCH_WORK_MAX, &out->value, work) == SK_RULE_EVENT) return true;
        out->time = sk_rule_pending(view, out->time + sk_rule_every(rule));
    }
    return false;
}

// The time of the series' last reading before the site has stepped back. 0: the site has not.
static uint64_t last_at_wrong_date(const sk_rule_view *view)
{
    const sk_rule_track *track = view->track;
    // If only the node that stamps is back, its readings look like a backlog, after which the window would fill further.
    bool may_be_back = sk_rule_crosses_for_good(view->rule, false) && sk_wrong_date_first(view->keyspace, view->key);
    // A space may follow the clocks back before it learns of the step. Without a lead, the rule has gone by those.
    bool is_back = !track->ahead && (track->seen > view->wall_ms + SK_STALE_AGE_MS || may_be_back);
    if (!is_back && (track->seen <= view->wall_ms || !sk_is_wrong_date(view->keyspace, track->seen))) return 0;
    // A reading that was under way during the step has not been seen.
    return track->written > track->seen && sk_is_wrong_date(view->keyspace, track->written) ? track->written
                                                                                            : track->seen;
}

bool sk_missed_window_at_wrong_date(const sk_rule_view *view, sk_sample *out, uint64_t *work)
{
    uint64_t time = last_at_wrong_date(view);
    return time && !needs_whole_window(view) &&
           find_alarm(view, view->track->next, sk_rule_first_end(view->rule, time + SK_RULE_NEAR_MS), out, work);
}

bool sk_missed_window_may_alarm(const sk_rule_view *view, uint64_t from, uint64_t to, uint64_t *work)
{
    const sk_rule *rule = view->rule;
    sk_sample last;
    bool is_beyond = sk_rule_measure(rule) == SK_MEASURE_LEVEL && sk_series_last_until(view->reader, to, &last) &&
                     sk_rule_crosses(view, false, last.value);
    return is_beyond || (!needs_whole_window(view) && sk_missed_window_of_delayed(view, from, to, &last, work));
}

bool sk_missed_window_of_delayed(const sk_rule_view *view, uint64_t from, uint64_t to, sk_sample *out, uint64_t *work)
{
    const sk_rule *rule = view->rule;
    sk_sample before;
    if (!needs_whole_window(view))
        return find_alarm(view, sk_rule_first_end(rule, from), sk_rule_first_end(rule, to), out, work);
    // These readings close the windows from that of the one before. A whole one begins after the last wrong time has come in.
    if (!from || !sk_series_last_until(view->reader, from - 1, &before)) return false;
    uint64_t whole_from = sk_minus(view->track->seen, view->track->ahead) + rule->window_ms;
    uint64_t first = sk_rule_first_end(rule, sk_rule_later(sk_minus(before.time, rule->late_ms), whole_from));
    return find_alarm(view, first, sk_minus(to, rule->late_ms), out, work);
}
