// Leader leases: linearizable reads without a round, given bounded clock drift (thesis 6.4.1).
//
//   follower  grants the lease by answering a heartbeat. For `lease_ms` from receipt it neither votes, pre-votes nor
//             campaigns. It persists the length before its first answer, and waits that long after a restart
//   leader    counts from when it sent the heartbeat, and subtracts the drift of both clocks
//
// This is safe because a new leader needs a vote from the majority that granted the lease. That voter granted before it
// voted, so its grant had expired, and the leader's lease began earlier and is shorter. A clock that stops, as in a
// paused virtual machine, breaks the assumption (docs/internals/raft.md).
#include "base/assert.h"
#include "protocol/raft/raft.h"

static const uint64_t MILLION = 1000 * 1000;

uint64_t sk_raft_lease_ms(const sk_raft_replica *raft)
{
    return raft->lease.length / SK_MS;
}

static sk_ns lease_from_of(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    if (sk_raft_is_self(raft, peer)) return raft->now;
    return peer->recovering ? 0 : peer->lease_from;
}

// The part of `length` that is safe if our clock is slow and the follower's is fast.
static sk_ns certain(const sk_raft_replica *raft, sk_ns length)
{
    uint64_t drift = raft->lease.drift_ppm;
    return length * (MILLION - drift) / (MILLION + drift); // at most a minute: no overflow
}

bool sk_raft_lease_holds(const sk_raft_replica *raft)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER);
    if (!raft->lease.length) return false;
    sk_ns since = sk_raft_majority(raft, lease_from_of);
    SK_ASSERT(since <= raft->now);
    return since && raft->now - since < certain(raft, sk_raft_lease_ms(raft) * SK_MS);
}

bool sk_raft_lease_forbids_vote(const sk_raft_replica *raft, sk_node_id candidate)
{
    return raft->now < raft->lease_granted_until && raft->lease_holder != candidate;
}

void sk_raft_lease_grant(sk_raft_replica *raft, sk_node_id leader, uint64_t lease_ms)
{
    SK_ASSERT(raft->leader == leader && lease_ms <= SK_RAFT_LEASE_MS_MAX);
    if (!lease_ms) return;
    if (lease_ms > raft->lease_granted_ms) { // on disk before the answer leaves
        raft->lease_granted_ms = lease_ms;
        sk_raft_state_changed(raft);
    }
    raft->lease_holder = leader;
    raft->lease_granted_until = sk_raft_later(raft->lease_granted_until, raft->now + lease_ms * SK_MS);
    // The time of this event may have been read before the message came, and long before if the process was paused in
    // between.
    raft->lease_fresh_ms = sk_raft_later(raft->lease_fresh_ms, lease_ms);
    raft->flush = true;
}

void sk_raft_lease_grant_tick(sk_raft_replica *raft)
{
    if (!raft->lease_fresh_ms) return;
    raft->lease_granted_until = sk_raft_later(raft->lease_granted_until, raft->now + raft->lease_fresh_ms * SK_MS);
    raft->lease_fresh_ms = 0;
}

void sk_raft_lease_grant_start(sk_raft_replica *raft)
{
    raft->lease_holder = 0;
    if (raft->lease_granted_ms) raft->lease_granted_until = raft->now + raft->lease_granted_ms * SK_MS;
}
