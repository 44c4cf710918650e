// Reads at a node that has no copy of the space (sk_status.remote). It sends the command to the leader, which runs it
// as a linearizable read. A connection has one such read at a time, so asking again cannot reorder them.
// Requests about the leases in the leader's memory (leases.h) take the same way, from every node.
//
//   QUERY    varints: the origin's life, number, RESP version, user, version of the users; then the command
//   RESULT   varints: life, number; then the reply, or an internal reply if the space is closed, or "?" if a
//            renewal must go through the log
#ifndef SK_NODE_PENDING_REMOTE_READS_H
#define SK_NODE_PENDING_REMOTE_READS_H

#include "node/pending/forward.h"
#include "node/pending/leases.h"
#include "node/pending/proposals.h"
#include "node/pending/reads.h"

typedef struct sk_remote_reads {
    sk_reads *reads;
    sk_proposals *proposals;
    sk_leases leases;
    sk_list asked; // by our clients
    uint64_t number;
    sk_list served;    // for other nodes
    sk_list confirmed; // the futures of those that may run
    size_t served_bytes;
} sk_remote_reads;

void sk_remote_reads_init(sk_remote_reads *remote, sk_reads *reads, sk_proposals *proposals);
void sk_remote_reads_deinit(sk_remote_reads *remote);
void sk_remote_reads_add(sk_remote_reads *remote, const sk_task *read); // copies it
void sk_remote_reads_on_query(sk_remote_reads *remote, sk_node_id from, sk_slice payload);
void sk_remote_reads_on_result(sk_remote_reads *remote, sk_slice payload);
void sk_remote_reads_turn(sk_remote_reads *remote);
sk_ns sk_remote_reads_deadline(const sk_remote_reads *remote);
void sk_remote_reads_leave(sk_remote_reads *remote); // the space has been dropped

#endif
