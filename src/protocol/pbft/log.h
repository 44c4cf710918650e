// One chain of batches in memory, from just above `base` to the tip.
#ifndef SK_PROTOCOL_PBFT_LOG_H
#define SK_PROTOCOL_PBFT_LOG_H

#include "base/ring.h"
#include "protocol/pbft/message.h"

typedef struct sk_pbft_entry {
    sk_pbft_point point;
    sk_pbft_batch batch; // points into `bytes`
    sk_slice bytes;      // owned; data is NULL if there is no entry
    sk_ns at;            // when it was appended
} sk_pbft_entry;

typedef struct sk_pbft_log {
    sk_pbft_point base; // committed, and covered by a snapshot
    sk_ring entries;
    size_t size; // of all entries, in bytes
} sk_pbft_log;

bool sk_pbft_entry_init(sk_pbft_entry *entry, sk_slice bytes); // copies them; false: they are no batch
void sk_pbft_entry_deinit(sk_pbft_entry *entry);

static inline sk_pbft_entry *sk_pbft_log_at(const sk_pbft_log *log, uint64_t position)
{
    return sk_ring_at(&log->entries, (size_t)(position - log->base.position - 1));
}

// NULL: it is below the base or above the tip.
static inline const sk_pbft_point *sk_pbft_log_point(const sk_pbft_log *log, uint64_t position)
{
    if (position < log->base.position || position - log->base.position > log->entries.count) return NULL;
    return position == log->base.position ? &log->base : &sk_pbft_log_at(log, position)->point;
}

static inline const sk_pbft_point *sk_pbft_log_tip(const sk_pbft_log *log)
{
    return log->entries.count ? &sk_pbft_log_at(log, log->base.position + log->entries.count)->point : &log->base;
}

bool sk_pbft_log_holds(const sk_pbft_log *log, const sk_pbft_point *point); // by position and history
sk_pbft_point sk_pbft_entry_parent(const sk_pbft_entry *entry);             // without its view
void sk_pbft_log_take(sk_pbft_log *log, sk_pbft_entry *entry);              // its parent must be the tip
void sk_pbft_log_truncate(sk_pbft_log *log, uint64_t last);                 // drops what is above
void sk_pbft_log_drop_first(sk_pbft_log *log);

#endif
