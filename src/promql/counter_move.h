// One step of a meter, from a reading to the next one that is not zero.
#ifndef SK_PROMQL_COUNTER_MOVE_H
#define SK_PROMQL_COUNTER_MOVE_H

#include "promql/cursor.h"

typedef struct sk_counter_move {
    sk_promql_sample before, after; // the first is zero only if the meter has never shown anything else
    bool over_zero, zeros_last;     // zeros lie between them; see sk_meter_zeros_last
    bool among_buckets;
    int64_t after_zero_ms;   // from the last of those zeros to `after`
    const sk_rollup *bucket; // the bucket whose head and tail are `before` and `after`, or NULL
} sk_counter_move;

#endif
