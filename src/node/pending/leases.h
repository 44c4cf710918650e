// The leases of services live in the leader's memory, so that a running service writes nothing.
//
// A node sends RENEW and HOLDERS of a service's lock to the leader, as linearizable reads (remote_reads.h). A renewal
// that the leader does not grant goes through the log. The leader orders two things (redis/keyspace/standing.h):
//
//     first RENEW --> order: stand --> RENEW, RENEW, ... from memory --> none for a lease --> order: lapse
//
// No lease ends early, because:
//
// 1. A grant follows a read that began after the renewal came. So every later leader takes office after it was sent.
// 2. A leader counts every lease that it finds as just renewed, once it has applied all earlier terms.
// 3. It grants nothing while an order of its own may still end that lease, and an order counts only in its own term.
#ifndef SK_NODE_PENDING_LEASES_H
#define SK_NODE_PENDING_LEASES_H

#include "node/space/space.h"

typedef struct sk_leases {
    sk_space *space;
    uint64_t epoch;            // the epoch in which this node leads and knows the leases, or 0
    uint64_t applied, version; // the space's position and the standing leases' version at the last look
    sk_buffer list;
    sk_buffer orders; // length-prefixed orders for the engine to take
    sk_ns look_at;    // no lease runs out before this time
} sk_leases;

void sk_leases_init(sk_leases *leases, sk_space *space);
void sk_leases_deinit(sk_leases *leases);

// At the origin: is this request, with its key as the client sent it, one for the leader's memory?
bool sk_leases_concern(const sk_space *space, const sk_request *request);
bool sk_leases_is_command(sk_slice command); // an encoded RENEW or HOLDERS

enum sk_lease_answer {
    SK_LEASE_REPLIED,
    SK_LEASE_ORDINARY,   // run it like any command: a read here, a write through the log
    SK_LEASE_NOT_LEADER, // the origin will ask again
};
// Only after a linearizable read that began after the command had come.
enum sk_lease_answer sk_leases_answer(sk_leases *leases, const sk_request *request, sk_reply *reply);

void sk_leases_turn(sk_leases *leases);
sk_ns sk_leases_deadline(const sk_leases *leases);

#endif
