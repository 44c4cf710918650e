// Requests that a space has accepted and not yet answered. These queues are passive: they never step the replica. The
// engine asks them what to submit and tells them the results; they answer the clients, and handle timeouts and retries.
//
//   proposals.h     writes of this node's clients, until they are applied
//   forward.h       on a leader: writes that other nodes have sent
//   reads.h         linearizable reads, until the leader is confirmed
//   local_reads.h   session and local reads
//   remote_reads.h  reads at a node without a copy
//   leases.h        on a leader: the renewals of services' locks
//   broadcast.h     published messages, until it is their turn
//   query.h         runs a read on the machine, whichever queue it came from
//   parking.h       requests that must be routed again; shared by all spaces
#ifndef SK_NODE_PENDING_PENDING_H
#define SK_NODE_PENDING_PENDING_H

#include "node/pending/broadcast.h"
#include "node/pending/forward.h"
#include "node/pending/local_reads.h"
#include "node/pending/proposals.h"
#include "node/pending/reads.h"
#include "node/pending/remote_reads.h"

typedef struct sk_pending {
    sk_space *space;
    sk_proposals proposals;
    sk_forwards forwards;
    sk_reads reads;
    sk_local_reads local_reads;
    sk_remote_reads remote_reads;
    sk_broadcast broadcast;
} sk_pending;

void sk_pending_init(sk_pending *pending, sk_space *space, sk_parking *parking, sk_list *spare_groups);
void sk_pending_deinit(sk_pending *pending);
bool sk_pending_is_empty(const sk_pending *pending);
sk_ns sk_pending_deadline(const sk_pending *pending);

// Waiting reads hold as many bytes as they may.
bool sk_pending_reads_full(const sk_pending *pending);
// Takes a read (argv is borrowed). The reply arrives in the client's slot, perhaps at once.
void sk_pending_read(sk_pending *pending, enum sk_reads_mode mode, sk_client *client, uint64_t slot, size_t argc,
                     const sk_slice *argv);
// The greatest number of this node's requests that a session read must see.
uint64_t sk_pending_session_needs(sk_pending *pending);
bool sk_pending_session_ready(const sk_pending *pending); // would a session read run at once?
// Passes the result of an entry to whoever waits for it. `ordered_here`: this node put the entry in the log.
void sk_pending_applied(sk_pending *pending, const sk_applied *applied, bool ordered_here);
// A snapshot has replaced the state, so the entries that it covers will have no result.
void sk_pending_installed(sk_pending *pending);
// The space has been dropped. Requests that certainly did not run are parked, the others get UNKNOWN.
void sk_pending_leave(sk_pending *pending);

#endif
