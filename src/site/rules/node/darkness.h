// An outage leaves a lack of samples (state/lacks.h) that is no sensor's fault. So until the site has listened for a whole
// look-back, a query is also tried with such selectors as they were before the outage. From level 6 on.
//
//     x  x  x  x  x  x ....dark.... x  x  x
//        |-- trial --|      |-- look-back --|
//
// A long total or rate must not stand still for so long, or a brief restart would hold back a cut-out. Its window is
// *stretched* instead, by the darkness in it.
//
// Invariants
//   H1  A result begins only if it is given both ways. The other selectors are the same in both, so a value that meets
//       the condition by itself does not wait. Nor does a lack that was there before the outage.
//   H2  The trial ends no result, and so releases no cut-out.
//   H3  The wait is that of a plain rule for a silent series (sk_hearing_wait_left_ms), or ends when a stretched
//       window has left the darkness. So further outages only pause it.
//   H4  For the few seconds in which the outage's beginning is not on record, no trial is possible and nothing begins.
#ifndef SK_SITE_RULES_NODE_DARKNESS_H
#define SK_SITE_RULES_NODE_DARKNESS_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/condition.h"

// One selector in one evaluation. Zeroed: the trial leaves it as it is.
typedef struct sk_dark_span {
    const sk_look *look;
    uint64_t time;       // of the evaluation
    uint64_t span_ms;    // its look-back
    uint64_t back_ms;    // the site's last return before that
    uint64_t whole_ms;   // the last time at which no outage was in its look-back
    uint64_t stretch_ms; // unless it is 0, the window is longer by so much, and is not moved
} sk_dark_span;

sk_dark_span sk_dark_span_of(const sk_look *look, const sk_condition_selector *selector, uint64_t time);
bool sk_darkness_is_unmeasured(const sk_look *look); // H4
// How much earlier the trial ends the look-back of a series whose newest sample has that time. 0: it is not moved.
uint64_t sk_dark_span_lag_ms(const sk_dark_span *span, const sk_condition_selector *selector, uint64_t newest_ms);
// Returns a copy of the query with stretched windows. `spans` has one for each selector. Its selectors share their
// `matchers` with the original's.
const sk_expr *sk_darkness_stretch(sk_arena *arena, const sk_condition *condition, const sk_dark_span *spans);
// For a step of a backlog: whether the input has gone on recording through the outage, so that a lack is its own.
bool sk_darkness_is_filled(const sk_look *look, const sk_condition_selector *selector, const sk_watched_input *input,
                           uint64_t time);
// Call this while a result waits. Darkness counts from the last entry, so on an idle site the next cut would undo the wait.
void sk_darkness_vouch(const sk_look *look);

#endif
