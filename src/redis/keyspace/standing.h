// Standing leases: holders of a lock (lock.h) whose renewals only the leader's memory has, from level 6 on.
//
// Such a holder's field lasts for SK_STANDING_MS, so that nothing need be written meanwhile. The leader ends it sooner
// when the renewals stop (node/pending/leases.h). A row for its token says how soon that may be:
//
//     ttl_ms      the longest renewal that a leader may grant from memory, and so what a new leader must wait
//     logged_ms   the deadline that entries have promised, which no leader cuts short
//
// A lock that has lost its row, as by RENAME, is an ordinary one with a long lease.
#ifndef SK_REDIS_KEYSPACE_STANDING_H
#define SK_REDIS_KEYSPACE_STANDING_H

#include "redis/keyspace/metadata.h"

// These decide outcomes.
enum { SK_STANDING_MS = 20 * 60 * 1000, SK_STANDING_TTL_MS_MAX = 5 * 60 * 1000, SK_STANDING_MAX = 4096 };

typedef struct sk_standing_lease {
    uint64_t token, ttl_ms, logged_ms;
    sk_slice lock; // borrowed until the next write
} sk_standing_lease;

bool sk_standing_find(const sk_metadata *metadata, uint64_t token, sk_standing_lease *out);
bool sk_standing_of(const sk_metadata *metadata, sk_slice lock, uint64_t token,
                    sk_standing_lease *out); // like sk_standing_find, but the lock must match too
bool sk_standing_at(const sk_metadata *metadata, size_t index, sk_standing_lease *out); // false: there are fewer
uint64_t sk_standing_version(const sk_metadata *metadata);                              // rises when a row is added

// Adds or changes a row. False: there are too many.
bool sk_standing_put(sk_metadata *metadata, const sk_standing_lease *lease);
void sk_standing_remove(sk_metadata *metadata, uint64_t token);

// What commands have done to a holder.
void sk_standing_note_renewal(sk_metadata *metadata, sk_slice lock, uint64_t token, uint64_t deadline_ms);
void sk_standing_note_release(sk_metadata *metadata, sk_slice lock, uint64_t token);

#endif
