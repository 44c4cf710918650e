// How fast this node writes to its disk, averaged over the last one to two days, and how long flash lasts at that rate.
// The first seconds of a run do not count, because the log allocates its segments then.
#ifndef SK_NODE_OBSERVE_WEAR_H
#define SK_NODE_OBSERVE_WEAR_H

#include "node/env/env.h"

typedef struct sk_wear {
    struct {
        sk_ns at; // 0: not taken yet
        uint64_t written;
    } before, latest;
} sk_wear;

typedef struct sk_wear_forecast {
    bool known; // false early in a run
    uint64_t daily_bytes;
    sk_ns life; // of a new disk, at most 100 years; 0: flash-endurance is not set
} sk_wear_forecast;

void sk_wear_turn(sk_wear *wear, const sk_env *env);
sk_wear_forecast sk_wear_predict(const sk_wear *wear, const sk_env *env);

#endif
