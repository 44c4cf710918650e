// Notes the members of a sum that may not belong together: a series with another unit than the others, and meters of one
// device that are not just its numbered channels. A maker's names do not tell a second meter from a copy of the first.
#ifndef SK_PROMQL_ADDENDS_H
#define SK_PROMQL_ADDENDS_H

#include "promql/operator.h"

// Zeroed, the sum has no member yet.
typedef struct sk_addends {
    uint32_t unit;
    sk_slice last_meter;       // the labels of the previous meter
    bool has_whole, has_first; // whether its device has a meter that is no channel, and a first channel
} sk_addends;

// Call for each member that has values, in order, once it is computed.
void sk_addends_check(sk_addends *self, sk_evaluation *evaluation, sk_row_origin origin);

#endif
