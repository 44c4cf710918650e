// What CHANGE and STILL make of the time between samples. All of this decides outcomes, from level 6 on.
//
// A series that holds until it changes *rests* while it sends nothing. Its windows close by the clock, and an empty one
// has a change of 0.
//
// Invariants
//   R1  A long absence (site/series/state/absences.h) is no rest, and no change is measured across one. A series that
//       has rested since its return has shown that its value still held, so its next step counts.
//   R2  A rest ends no cut-out, which may itself have caused it.
//   R3  A rest takes a bounded number of steps. An absence takes another each time that its length doubles.
#ifndef SK_SITE_RULES_STATE_RESTS_H
#define SK_SITE_RULES_STATE_RESTS_H

#include "site/rules/state/view.h"

bool sk_rule_counts_rests(const sk_rule_view *view);
bool sk_rest_has_value(const sk_rule_view *view, sk_window window); // the sample before the window is valid
bool sk_rest_is_heard(const sk_rule_view *view, sk_window window);  // no long absence follows its last sample

// When a window closes that no sample has closed. During an absence it is the time to ask again.
uint64_t sk_rest_closes(const sk_rule_view *view, uint64_t end);
bool sk_rest_has_begun(const sk_rule_view *view); // so it is worth judging the windows to come

// How much of the step from `before`, which is long ago, to the first of its `count` samples belongs to a window: 0 to 1.
double sk_rule_share_of_step(const sk_rule_view *view, sk_sample before, uint64_t count);

#endif
