// The sensors behind the result of a query that switches by a *low count*, such as count_over_time(flow[10m]) < 3. Their
// silence makes such a condition true, so it must not be judged as that of other inputs is (gaps.h).
//
// A query that provides for having no such series, as with `or absent_over_time(flow[10m])`, asks for their silence.
// None of this applies to it.
#ifndef SK_SITE_RULES_NODE_LOW_COUNTS_H
#define SK_SITE_RULES_NODE_LOW_COUNTS_H

#include "site/rules/node/values.h"

typedef struct sk_low_counts {
    bool need_the_dead;     // such a sensor is unknown, and the live inputs could not give the result
    bool alone_are_missing; // only such sensors are missing, and zero stands for them (state/empty_windows.h)
} sk_low_counts;

// `index` is filled at the first call. Its owner clears it when the evaluation of `group` is over.
sk_low_counts sk_low_counts_behind(sk_ordered *index, const sk_rule_values *values, sk_look *look, uint64_t group,
                                   sk_slice set);

#endif
