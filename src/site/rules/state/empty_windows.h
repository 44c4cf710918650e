// What an empty window means to a query. It gives nothing, which is an answer only where the query asks whether there are
// samples, or has a fallback. Elsewhere the query needs a value, and loses a part:
//
//     the window                                     example                            stands for
//     a count that is compared                       count_over_time(t[1m]) < 6         zero, for a result that has begun
//     a level that is weighed against other series   t > max(last_over_time(limit[1h])) a held value, which (part) tells
//
// A level beside a number is an answer too. `t < 22 and last_over_time(boost[1h]) == 1` is how a flag is given a life, and
// no sample tells that from a flag which was meant to last.
#ifndef SK_SITE_RULES_STATE_EMPTY_WINDOWS_H
#define SK_SITE_RULES_STATE_EMPTY_WINDOWS_H

#include "site/rules/state/condition.h"

// For a condition that has been parsed. Sets `counted`, and each selector's `is_counted` and `is_operand`.
void sk_empty_windows_find(sk_condition *condition);

#endif
