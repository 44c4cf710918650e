// When a rule raises its alarm SK_SUBJECT_CLOCK for a series that is suspect (site/rules/state/stuck_clock.h).
#ifndef SK_SITE_RULES_NODE_CLOCK_WARNING_H
#define SK_SITE_RULES_NODE_CLOCK_WARNING_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/stuck_clock.h"

// Call it after the input has been judged. Returns when to look again.
uint64_t sk_look_at_clock(sk_look *look, const sk_rule *rule, sk_watched_input *input, const sk_series *series,
                          sk_stuck_clock stuck);

#endif
