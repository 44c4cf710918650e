#include "site/rules/state/overtaken.h"

#include <math.h>
#include "base/numbers.h"

enum { SAMPLES_MAX = 32 * 1024 }; // a larger window overtakes none

void sk_rule_note_late_fill(const sk_rule_view *view, const sk_series_event *event)
{
    const sk_rule *rule = view->rule;
    sk_rule_track *track = view->track;
    if (!rule->window_ms || !sk_rule_keeps_truth(rule, view->level) || event->to >= track->seen) return;
    if (sk_rule_pending(view, track->next) < track->pending) track->flags |= SK_TRACK_FILLED_LATE;
}

// Returns NaN if the window has no value.
static double value_so_far(const sk_rule_view *view, uint64_t end, uint64_t *work)
{
    double value = NAN;
    (void)sk_rule_judge(view, end, SAMPLES_MAX, &value, work);
    return value;
}

bool sk_rule_crosses_for_good(const sk_rule *rule, bool firing)
{
    if (rule->of_change || (rule->threshold != SK_RULE_ABOVE && rule->threshold != SK_RULE_BELOW)) return false;
    bool rises = (rule->threshold == SK_RULE_ABOVE) != firing;
    return rule->aggregator == (rises ? SK_AGGREGATE_MAX : SK_AGGREGATE_MIN);
}

bool sk_rule_is_overtaken(const sk_rule_view *view, uint64_t end, bool firing, uint64_t flags_before, uint64_t *work)
{
    const sk_rule *rule = view->rule;
    const sk_rule_track *track = view->track;
    if (track->seen < end) return false;
    bool is_level = sk_rule_measure(rule) == SK_MEASURE_LEVEL;
    // Samples that are still to come within LATE hardly change a level.
    uint64_t open = sk_rule_first_end(rule, sk_minus(track->seen, is_level ? 0 : rule->late_ms));
    uint64_t whole = open - sk_rule_every(rule);
    double latest = whole > end ? value_so_far(view, whole, work) : NAN;
    if (sk_rule_crosses(view, firing, latest)) return true;

    bool is_late = track->flags & SK_TRACK_FILLED_LATE;
    // A part of a window says little about a total or a difference, so an upload changes nothing until there is a whole one.
    if (!is_level) return is_late && isnan(latest) && (firing || (flags_before & SK_TRACK_FIRING));
    bool follows_pause = whole > end && isnan(latest) && !(flags_before & SK_TRACK_OVERTAKEN);
    return (is_late || follows_pause || sk_rule_crosses_for_good(rule, firing)) &&
           sk_rule_crosses(view, firing, value_so_far(view, open, work));
}
