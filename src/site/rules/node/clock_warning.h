// When a rule raises its alarm SK_SUBJECT_CLOCK for a series that is suspect (site/rules/state/stuck_clock.h).
#ifndef SK_SITE_RULES_NODE_CLOCK_WARNING_H
#define SK_SITE_RULES_NODE_CLOCK_WARNING_H

#include "site/rules/node/inputs.h"
#include "site/rules/state/stuck_clock.h"

typedef struct sk_clock_warning {
    bool stands;
    uint64_t next_ms; // the wall time at which to ask again
} sk_clock_warning;

// Call it after the input has been judged.
sk_clock_warning sk_clock_warning_of(const sk_keyspace *keyspace, const sk_rule *rule, const sk_watched_input *input,
                                     const sk_series *series, sk_stuck_clock stuck, uint64_t wall_ms);

#endif
