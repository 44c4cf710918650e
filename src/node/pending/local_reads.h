// Reads that run on what this node has applied, without asking other nodes (docs/programming/spaces.md).
//
//   local     runs at once
//   session   runs once this node has applied every write that it has answered to any of its clients
#ifndef SK_NODE_PENDING_LOCAL_READS_H
#define SK_NODE_PENDING_LOCAL_READS_H

#include "node/pending/parking.h"

typedef struct sk_local_reads {
    sk_space *space;
    sk_parking *parking;
    sk_ring waiting; // oldest first
    size_t bytes;    // of their commands
} sk_local_reads;

void sk_local_reads_init(sk_local_reads *reads, sk_space *space, sk_parking *parking);
void sk_local_reads_deinit(sk_local_reads *reads);
// Runs the read as soon as this node's proposal number `needs` is applied (0: at once). Copies it if it must wait.
void sk_local_reads_add(sk_local_reads *reads, const sk_task *read, uint64_t needs);
bool sk_local_reads_ready(const sk_space *space, uint64_t needs); // such a read would not wait
void sk_local_reads_turn(sk_local_reads *reads);  // runs those that are ready, fails those that have timed out
void sk_local_reads_leave(sk_local_reads *reads); // the space has been dropped: parks them all
sk_ns sk_local_reads_deadline(const sk_local_reads *reads);

#endif
