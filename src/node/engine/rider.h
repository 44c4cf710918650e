// A STATE record that is worth no write of its own. It waits for a batch of one block that has room to spare. If all
// batches are large it goes with one of those, but rarely, since a batch with a state cannot be packed.
#ifndef SK_NODE_ENGINE_RIDER_H
#define SK_NODE_ENGINE_RIDER_H

#include "store/wal.h"

typedef struct sk_rider {
    uint32_t space;
    sk_buffer state; // empty: no record is waiting
    sk_ns appended_at;
} sk_rider;

uint64_t sk_rider_append(sk_rider *rider, sk_wal *wal, sk_ns now); // without waiting; returns its sequence
void sk_rider_offer(sk_rider *rider, sk_wal *wal, sk_ns now);      // records are about to be flushed

#endif
