// Goes through the requests of one batch of a byzantine space (protocol/byzantine.h).
#ifndef SK_NODE_SPACE_BATCH_H
#define SK_NODE_SPACE_BATCH_H

#include "protocol/byzantine.h"
#include "wire/codec.h"

// How far a batch has been applied.
typedef struct sk_batch_cursor {
    sk_buffer bytes;
    sk_reader bundles, requests; // what is left of the batch, and of the current bundle
    uint64_t origin, index;      // of the next request
    bool checkpoint;
} sk_batch_cursor;

// Begins the batch in `bytes`. Returns the protocol's state in it.
static inline sk_slice sk_batch_cursor_open(sk_batch_cursor *batch, uint64_t *clock_ms)
{
    batch->bundles = sk_reader_make(sk_buffer_slice(&batch->bytes));
    sk_slice state = sk_read_sized(&batch->bundles);
    *clock_ms = sk_read_varint(&batch->bundles);
    batch->checkpoint = sk_read_u8(&batch->bundles);
    batch->index = SK_BUNDLE_COUNT_MAX;
    return state;
}

// True: the next request is in `requests`.
static inline bool sk_batch_cursor_find(sk_batch_cursor *batch)
{
    while (batch->index == SK_BUNDLE_COUNT_MAX || !sk_reader_left(&batch->requests)) {
        if (!sk_reader_left(&batch->bundles)) return false;
        batch->origin = sk_read_varint(&batch->bundles);
        batch->requests = sk_reader_make(sk_read_sized(&batch->bundles));
        batch->index = 0;
    }
    return true;
}

#endif
