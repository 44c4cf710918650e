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

#endif
