// How much history the disks and the memory allow. These functions only calculate; node/cluster/disks.h measures and orders.
//
// A node's *room* is the history that one space may have on its disk:
//
//     | other files | reserve: log, snapshots |  room (2/3)  | garbage, compaction, a transfer (1/3) |
//
// History is bounded by the room that a majority has. A disk with less fills alone, and its node falls behind.
//
// A room also shrinks when other programs fill the disks, and that must not erase the years. So a shrinking room only
// stops the history's growth: it keeps its size, and new samples replace the oldest. It gives room back only to the
// site itself: to other spaces' histories, down to 1/2 of what was kept, and up to 1/4 to the snapshots.
//
// Memory stops its growth in the same way, before the index of its chunks fills the space.
#ifndef SK_NODE_HISTORY_DISK_BOUND_H
#define SK_NODE_HISTORY_DISK_BOUND_H

#include "redis/keyspace/history_sums.h"
#include "redis/keyspace/keyspace.h"
#include "store/wal.h"

// The room for all spaces together, at least 1. `usable`: the free bytes, and those of the log, snapshots and history.
uint64_t sk_disk_room(uint64_t usable, const sk_wal_config *log, uint64_t snapshot_bytes);
uint64_t sk_disk_needed(uint64_t room, const sk_wal_config *log, uint64_t snapshot_bytes); // the reverse, rounded up
// The room for one of the spaces with these histories: the small ones keep theirs, and the large ones share the rest.
uint64_t sk_disk_share(uint64_t room, const uint64_t *sizes, size_t count);

// The history at which a space that has `used` so much would be 7/8 full; UINT64_MAX: that is no bound yet. Its index may
// always take an eighth, so other data that fills the space costs a modest history nothing.
uint64_t sk_memory_room(const sk_history_sums *history, uint64_t used, uint64_t memory_max);

typedef struct sk_disk_holder {
    uint64_t room; // UINT64_MAX: unknown, and there is no bound yet
    bool votes;
} sk_disk_holder;

typedef struct sk_disk_load {
    uint64_t history;
    uint64_t other_histories, snapshots;
    uint64_t memory_room;
} sk_disk_load;

// The next bound of a history that has had the bound `now`.
sk_disk_bound sk_disk_bound_next(sk_disk_bound now, sk_disk_load load, const sk_disk_holder *holders, size_t count);
bool sk_disk_bounds_differ(sk_disk_bound a, sk_disk_bound b); // by enough to be worth an entry

#endif
