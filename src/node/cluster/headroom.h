// Keeps programs from taking the last memory of a protected site (docs/reference/limits.md#when-memory-runs-short).
//
// A node is *short* of memory while less than its *reserve* is really free, and programs hold more than a sixteenth of
// that. The leader of each space then orders a *ceiling* for the programs' data there (redis/keyspace/ceiling.h), a little
// above what they hold. It does so too if no majority would be left without the members that are short. A node without
// its reserve also closes programs' largest connections. Short commands can make large values faster than any of this
// takes effect. So from four reserves down, a leader also bounds what is in flight, and what one request makes.
//
// Invariants
//   H1  A ceiling never moves. It is lifted once there is room, so a later one again begins with about the reserve free.
//   H2  A ceiling is part of the space, so neither a restart nor another leader grants its slack a second time.
//   H3  A node that has not replayed its log yet does not take its free memory for room.
#ifndef SK_NODE_CLUSTER_HEADROOM_H
#define SK_NODE_CLUSTER_HEADROOM_H

#include "node/client/client.h"
#include "node/engine/engine.h"
#include "node/health/health.h"

// Zero-initialised is valid.
typedef struct sk_headroom {
    sk_ns look_at;
    size_t look_above; // or sooner, once the clients hold more than this
    sk_ns short_until; // at least
    sk_ns order_at;    // no ceiling is ordered or lifted before
    bool is_watchful;  // it is short, low or has ceilings, and so must notice room even while it is idle
    bool is_low;       // its owner must be told, whoever has taken the memory, and on an unprotected site too
} sk_headroom;

uint64_t sk_headroom_reserve(uint64_t total); // of a node with that much memory
void sk_headroom_turn(sk_headroom *headroom, sk_engines *engines, sk_health *health, sk_clients *clients);
sk_ns sk_headroom_deadline(const sk_headroom *headroom); // a node with room is never woken

#endif
