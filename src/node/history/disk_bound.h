// How much history the disks allow. These functions only calculate; node/cluster/disks.h measures and orders.
//
// A node's *room* is the history that one space may have on its disk:
//
//     | other files | reserve: log, snapshots |  room (2/3)  | garbage, compaction, a transfer (1/3) |
//
// History is bounded by the smallest room. But a room also shrinks when another program fills the disk, and that must
// not erase the years on all machines. So a shrinking disk only stops the history's growth: it keeps its size, and new
// samples replace the oldest. It gives room back only to the site itself: to other spaces' histories, down to
// 1/2 of what was kept, and up to 1/4 to the snapshots.
//
// A disk that the majority can spare is left out once it lacks an eighth of the history, and then fills alone.
#ifndef SK_NODE_HISTORY_DISK_BOUND_H
#define SK_NODE_HISTORY_DISK_BOUND_H

#include "redis/keyspace/keyspace.h"
#include "store/wal.h"

// The room for all spaces together, at least 1. `usable`: the free bytes, and those of the log, snapshots and history.
uint64_t sk_disk_room(uint64_t usable, const sk_wal_config *log, uint64_t snapshot_bytes);
uint64_t sk_disk_needed(uint64_t room, const sk_wal_config *log, uint64_t snapshot_bytes); // the reverse, rounded up
// The room for one of the spaces with these histories: the small ones keep theirs, and the large ones share the rest.
uint64_t sk_disk_share(uint64_t room, const uint64_t *sizes, size_t count);

typedef struct sk_disk_holder {
    uint64_t room; // UINT64_MAX: its host does not measure it
    bool votes;
    bool is_joining, is_full; // either way no sample goes for its sake alone
} sk_disk_holder;

typedef struct sk_disk_load {
    uint64_t history;
    uint64_t other_histories, snapshots;
} sk_disk_load;

// The next bound of a history that has had the bound `now`.
sk_disk_bound sk_disk_bound_next(sk_disk_bound now, sk_disk_load load, const sk_disk_holder *holders, size_t count);
bool sk_disk_bounds_differ(sk_disk_bound a, sk_disk_bound b); // by enough to be worth an entry

#endif
