// Readings, which may be committed before any disk has them, and the gap that losing them leaves
// (docs/internals/memory-commit.md).
//
// Clients have seen numbers that lost readings used: packet ids, cursors, revisions, the IDs of streams. A gap skips
// them. A reading's *weight* is how many numbers of one kind it may use, and the log bounds the weight at risk.
#ifndef SK_REDIS_KEYSPACE_GAP_H
#define SK_REDIS_KEYSPACE_GAP_H

#include "redis/keyspace/data.h"
#include "redis/keyspace/stream.h"

enum { SK_GAP_SKIP = 8192 }; // numbers. It decides outcomes
enum { SK_SYNC_EVERY_MS_MAX = 30 * 1000 };

// The weight of an encoded command that is about to be ordered at `clock_ms`; 0: it is no reading.
uint32_t sk_reading_weight(const sk_keyspace *keyspace, uint64_t clock_ms, sk_slice command);

typedef struct sk_gaps {
    uint64_t count;
    uint64_t after_ms;   // the wall time of the last entry before the latest
    uint64_t horizon_ms; // no lost reading had a later wall time
} sk_gaps;

sk_gaps sk_gaps_of(const sk_machine *machine); // zeros if it is no key space
void sk_gap_apply(sk_machine *machine, int64_t after_ms);
// `id` was chosen by the time `now_ms`. Raises its sequence if a lost entry may have had it.
void sk_gap_avoid_id(const sk_keyspace *keyspace, int64_t now_ms, sk_stream_id *id);

#endif
