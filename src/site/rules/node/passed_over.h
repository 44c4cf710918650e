// Has a rule passed over a sample that would have changed its verdict? Then it warns in its alarm SK_SUBJECT_CLOCK, and
// judges and switches as before. Such a sample is
//
//     the last one of a suspect series (state/stuck_clock.h), which may be the present value, or
//     part of an old upload (state/old_uploads.h), and dated after the rule was given its limit. That warning lasts a day.
//
// The same alarm tells that a rule which starts or releases follows a clock that is ahead, which may be a forecast.
//
// A query is not evaluated for this. Its *stand-in* is, which is the plain rule that the query is to one input:
//
//     max(avg_over_time(t[10m])) > 8 or leak == 1        t > 8 WINDOW 10m AGGREGATION avg
//
// A query that needs other series to fire has none. It warns of no upload, since a healthy logger would wake its owner.
#ifndef SK_SITE_RULES_NODE_PASSED_OVER_H
#define SK_SITE_RULES_NODE_PASSED_OVER_H

#include "site/rules/node/inputs.h"

typedef struct sk_passed_over {
    const char *complaint; // between the names of the rule and the series; NULL: there is no warning
    uint64_t time;         // where an upload may have hidden an alarm; else 0
    uint64_t next_ms;      // the wall time at which to ask again
    uint64_t work;
} sk_passed_over;

// Call it after the input has been judged. `how` must have its key space.
sk_passed_over sk_passed_over_of(const sk_hearing *hearing, uint64_t clock_ms, const sk_rule *rule,
                                 sk_watched_input *input, const sk_rule_input *how);

#endif
