// A rule at one series, at one moment.
#ifndef SK_SITE_RULES_STATE_VIEW_H
#define SK_SITE_RULES_STATE_VIEW_H

#include "site/rules/state/track.h"

typedef struct sk_rule_view {
    const sk_rule *rule;
    sk_rule_track *track;
    sk_series_reader *reader;
    uint64_t wall_ms, clock_ms; // the time of day, and the space's clock, which is never set
    unsigned level;
    const sk_keyspace *keyspace; // NULL only in a view that is made for sk_rule_crosses
    sk_slice key;                // of the series there
} sk_rule_view;

// The time of day by the clock that gives the series its times.
static inline uint64_t sk_rule_series_now(const sk_rule_view *view)
{
    return view->wall_ms + view->track->ahead;
}

// The rule judges the samples from this time on again.
static inline void sk_rule_set_back(const sk_rule_view *view, uint64_t time)
{
    sk_rule_track *track = view->track;
    uint64_t end = sk_rule_first_end(view->rule, time);
    track->flags |= SK_TRACK_SET_BACK;
    track->seen = time ? time - 1 : 0;
    if (view->rule->window_ms && end < track->next) track->next = end;
}

#endif
