// Keeps the site within its disks, in turns that happen anyway.
//
// Each node measures its room for history (node/history/disk_bound.h), and tells its peers with its vitals. A space's
// leader orders the bound that follows, so all replicas drop the same samples. That needs level 5.
//
// A disk may fill all the same. It is *low* if the log cannot have log-size-max and log-memory-max together. Leaders
// then keep few entries uncommitted (node/engine/log_room.h).
//
// A disk is *short* once the log is near the end of its last segment. If no majority is left without the short disks
// and the nodes that cannot store a peer's snapshot, every node proposes only what frees room
// (node/pending/last_room.h). The rest of the segment is for that, and for the elections after a restart, without which
// no read is answered.
#ifndef SK_NODE_CLUSTER_DISKS_H
#define SK_NODE_CLUSTER_DISKS_H

#include "node/engine/engine.h"
#include "node/health/health.h"

enum { SK_DISKS_HISTORY_DAMAGED = 1 << 6 }; // among the troubles in a node's vitals

// Zeroed: nothing is measured yet.
typedef struct sk_disks {
    uint64_t rooms[3]; // the last measurements. The greatest counts, since a file that is being written spoils one
    uint64_t free;     // bytes; UINT64_MAX: unknown
    uint64_t measurements;
    uint64_t durable; // of the log, at the last one
    sk_ns measured_at, looked_at;
    bool was_full;     // the log, at the last one
    bool is_filling;   // nine tenths are taken, by whatever
    bool is_too_small; // for the history that this node holds, or is to fetch
    bool stops_writes; // this node's disk is short, and some space takes only what frees room
} sk_disks;

void sk_disks_turn(sk_disks *disks, sk_engines *engines, sk_health *health);
// The free bytes that a new member needs for the history as it is now.
uint64_t sk_disks_needed_to_join(const sk_engines *engines);

#endif
