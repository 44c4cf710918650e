// What a rule makes of one series: which window is next, when it closes, and whether it makes an event.
//
// The leader's steps (site/rules/step) make the events. From level 4 on, every replica passes the *quiet* windows itself,
// in the entry that closes them (part.c), so a rule that has nothing to say adds nothing to the log.
#ifndef SK_SITE_RULES_STATE_PROGRESS_H
#define SK_SITE_RULES_STATE_PROGRESS_H

#include "site/rules/state/measure.h"
#include "site/rules/state/view.h"
#include "site/series/state/events.h"

static inline bool sk_rule_counts_samples(const sk_rule *rule)
{
    enum sk_aggregator how = rule->aggregator;
    return how == SK_AGGREGATE_COUNT || how == SK_AGGREGATE_COUNT_NAN || how == SK_AGGREGATE_COUNT_ALL;
}

// Does this value begin or end an alarm? One that is not valid does neither.
bool sk_rule_crosses(const sk_rule_view *view, bool firing, double value);
// Whether the live reading at this time ends SK_TRACK_RAISED_LATE. One that is not valid must start no device that way.
// Nor does it let any other word go if the last valid reading says that the danger is over.
bool sk_rule_outdates_late(const sk_rule_view *view, uint64_t time);
// How long a series must be silent for its windows to close. 0: they wait for its next sample, or see last_window.h.
uint64_t sk_rule_patience(const sk_rule_view *view);
bool sk_rule_is_silent(const sk_rule_view *view);                                      // for a rule with IDLE
bool sk_rule_precedes_silence(const sk_rule_view *view, const sk_series_event *event); // so the write ends none

// The first window that a new or changed rule judges, if the series has come as far as `time`. One that switches goes
// back to the last valid reading, so that a sensor which comes back unchanged begins nothing.
uint64_t sk_rule_first_judged(const sk_rule_view *view, uint64_t time);
// Ends SK_TRACK_FRESH, and brings `seen` up to date. Returns that sample's value, or NaN.
double sk_rule_look(const sk_rule_view *view);
// The first window from `next` on that may make an event.
uint64_t sk_rule_pending(const sk_rule_view *view, uint64_t next);
uint64_t sk_rule_closes(const sk_rule_view *view, uint64_t end); // a wall time
// For a window that is due: whether only silence has made it so, and the rule may not switch by that (last_window.h).
bool sk_rule_closes_only_for_alarm(const sk_rule_view *view, uint64_t end);

enum sk_rule_verdict { SK_RULE_QUIET, SK_RULE_EVENT, SK_RULE_TOO_LARGE };
// Adds its cost to `work`, in samples.
enum sk_rule_verdict sk_rule_judge(const sk_rule_view *view, uint64_t end, uint64_t samples_max, double *value,
                                   uint64_t *work);

// Sets the track's `pending`, `due` and `timer`. With `passes` it first moves over a bounded number of quiet windows,
// and returns how many.
uint64_t sk_rule_plan(const sk_rule_view *view, bool passes, uint64_t *work);

#endif
