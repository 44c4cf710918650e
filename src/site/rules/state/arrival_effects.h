// A sample in a rule's queue (arrivals.h), and what it would do when it has its turn.
#ifndef SK_SITE_RULES_STATE_ARRIVAL_EFFECTS_H
#define SK_SITE_RULES_STATE_ARRIVAL_EFFECTS_H

#include "site/rules/state/progress.h"

typedef struct sk_rule_arrival {
    sk_sample sample;
    uint64_t after;      // the samples up to this time came before it
    bool is_late;        // else it is the series' present value
    bool renews;         // it may be of a new danger, though the series has had no end (site/series/state/stamps.h)
    bool may_be_present; // it is late only because of samples that lie in the future
} sk_rule_arrival;

// A late sample may begin an alarm, but it ends none that a newer one has begun.
bool sk_rule_arrival_makes_event(const sk_rule_view *view, const sk_rule_arrival *arrival);
// From level 5 on, a late sample that begins an excursion has its event even while the series fires for another.
// With SEVERITY a series has one alarm, which stands already.
bool sk_rule_arrival_fires_again(const sk_rule_view *view, const sk_rule_arrival *arrival);
// From level 6 on, a present value takes over an alarm that a late sample has begun, even if it makes no event.
bool sk_rule_arrival_outdates_late(const sk_rule_view *view, const sk_rule_arrival *arrival);
// If the owner has acknowledged what a late sample told of the past, a danger in the present is news.
bool sk_rule_write_renews_late(const sk_rule_view *view, const sk_series_event *event);
// Whether it may be the present value of a cut-out. That trips, or ends its trip, even if the sample makes no event.
bool sk_rule_arrival_decides_trip(const sk_rule_view *view, const sk_rule_arrival *arrival);
// From level 6 on, a late sample may show that an alarm which only waits for FOR is owed (site/rules/step/past.h).
bool sk_rule_arrival_needs_note(const sk_rule_view *view, const sk_rule_arrival *arrival);
// Whether the sample with this time would release a cut-out that a delayed reading holds, which came later (outranked.h).
bool sk_rule_stray_would_release(const sk_rule_view *view, uint64_t time, uint64_t stray);

#endif
