// Measures a space's commits and how far its peers lag. It works per turn, never per request.
#ifndef SK_NODE_ENGINE_METER_H
#define SK_NODE_ENGINE_METER_H

#include "node/observe/metric.h"
#include "node/space/space.h"

enum { SK_METER_MARKS = 8 };

typedef struct sk_meter {
    uint64_t epoch;     // in which the positions below count
    uint64_t inherited; // the end of the log when this node was elected
    uint64_t last;      // the end of the log after the previous turn
    uint64_t timed;     // the one position whose commit is being timed; 0: none
    sk_ns timed_at;

    // The changes up to `position` were made at `at` or later. Oldest first, at least a second apart.
    struct {
        uint64_t position;
        sk_ns at;
    } marks[SK_METER_MARKS];
    size_t mark_count;
} sk_meter;

// Changes that this node must send, as leader or in a mergeable space, and that some peer has not confirmed.
typedef struct sk_unsent {
    uint64_t count;
    sk_ns age; // of the oldest
} sk_unsent;

void sk_meter_turn(sk_meter *meter, const sk_space *space, sk_durations *commits);
sk_unsent sk_meter_unsent(const sk_meter *meter, const sk_space *space);
uint64_t sk_meter_lag(const sk_meter *meter, const sk_space *space, sk_node_id peer); // the unsent changes for one peer

#endif
