// The witness, a voter without a log, and the two-node tie-break (docs/internals/raft.md).
//
// A configuration says which voters with data are *absent*; the others are *present*. A witness stores the position of
// one configuration entry.
//
//   tell     the leader's heartbeats name its latest configuration, once all present voters have it on disk and
//            the witness would complete a quorum for it
//   commit   a witness that has stored it counts for every entry that all present voters have on disk
//   vote     a witness grants if the candidate's latest configuration is later than the stored one, or is the same and
//            has the candidate present
//
// Either way the candidate has every entry that the witness was counted for. Each term begins with a configuration
// entry, so that only one of the current term is ever told.
#include "base/assert.h"
#include "protocol/raft/raft.h"

static bool is_present(const sk_raft_seat *seat)
{
    return seat->votes && !seat->witness && !seat->absent;
}

static bool is_after(sk_raft_position a, sk_raft_position b)
{
    return a.term != b.term ? a.term > b.term : a.index > b.index;
}

static sk_raft_position named_by(const sk_raft_message *message)
{
    return (sk_raft_position){message->configuration_index, message->configuration_term};
}

static void name(sk_raft_message *message, sk_raft_position configuration)
{
    message->flags |= SK_RAFT_WITNESS;
    message->configuration_index = configuration.index;
    message->configuration_term = configuration.term;
}

// ---- The witness ----

bool sk_raft_witness_grants(const sk_raft_replica *raft, const sk_raft_message *ask)
{
    SK_ASSERT(raft->witness);
    if (raft->recovering && !(ask->flags & SK_RAFT_EVERYBODY)) return false;
    if (is_after(raft->stored, named_by(ask))) return false;
    return is_after(named_by(ask), raft->stored) || !ask->absent;
}

void sk_raft_witness_store(sk_raft_replica *raft, const sk_raft_message *heartbeat, sk_raft_message *answer)
{
    SK_ASSERT(raft->witness && heartbeat->term == raft->term);
    if (heartbeat->configuration_term == raft->term && is_after(named_by(heartbeat), raft->stored)) {
        raft->stored = named_by(heartbeat);
        sk_raft_state_changed(raft); // the answer waits for it
        if (raft->founded_by_us) sk_raft_recovery_chartered(raft);
    }
    name(answer, raft->stored);
}

// ---- Candidate ----

void sk_raft_witness_ask(const sk_raft_replica *raft, sk_raft_message *ask)
{
    const sk_raft_configuration *now = sk_raft_seats_now(&raft->seats);
    if (!now->entry.index) return;
    name(ask, now->entry);
    ask->absent = !is_present(&sk_raft_own(raft)->seat);
}

// ---- Leader ----

// The last index that every present voter has on disk; 0 if none is present.
static uint64_t held_by_present(const sk_raft_replica *raft)
{
    uint64_t held = UINT64_MAX;
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (!is_present(&peer->seat)) continue;
        held = sk_raft_earlier(held, peer->seated && !peer->witness ? sk_raft_durable_at(raft, peer) : 0);
    }
    return held == UINT64_MAX ? 0 : held;
}

static uint64_t held_if_told(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return peer->seat.witness ? UINT64_MAX : sk_raft_durable_at(raft, peer);
}

// An entry that cannot commit even with the witness would only stop the absent voters from electing one of themselves.
static bool may_tell(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    const sk_raft_configuration *now = sk_raft_seats_now(&raft->seats);
    if (!peer->seat.witness || now->entry.term != raft->term) return false;
    return held_by_present(raft) >= now->index && sk_raft_majority(raft, held_if_told) >= now->index;
}

void sk_raft_witness_tell(const sk_raft_replica *raft, sk_raft_peer *peer, sk_raft_message *heartbeat)
{
    if (!may_tell(raft, peer)) return;
    name(heartbeat, sk_raft_seats_now(&raft->seats)->entry);
    peer->told = heartbeat->configuration_index;
}

void sk_raft_witness_answered(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *answer)
{
    SK_ASSERT(from->witness);
    uint64_t index = answer->configuration_index;
    if (!from->seat.witness) raft->flush = true;
    if (answer->configuration_term == raft->term && index > from->matched && index <= raft->log.last) {
        from->matched = index;
        sk_raft_peer_restart(raft, from, index + 1);
    }
    sk_raft_commit_advance(raft);
}

uint64_t sk_raft_witness_counts_for(const sk_raft_replica *raft, const sk_raft_peer *witness)
{
    if (witness->recovering || !witness->matched) return 0;
    if (witness->matched != sk_raft_seats_now(&raft->seats)->index) return 0;
    return held_by_present(raft);
}

// Whether entries should commit without this voter. Nobody becomes absent unless an entry waits for it. It returns
// when it has caught up, but no sooner than election_max, which damps flapping.
static bool judge_absent(const sk_raft_replica *raft, sk_raft_peer *peer, bool absent)
{
    if (sk_raft_is_self(raft, peer) || !peer->seat.votes) return false;
    sk_ns patience = sk_raft_later(sk_raft_election_timeout_max(raft), 3 * peer->pace);
    bool late = sk_raft_lag(raft, peer) >= patience;
    if (absent) return late || !sk_raft_caught_up(raft, peer) || raft->now < peer->absent_until;
    bool gone = !peer->seated || peer->recovering || (peer->down && peer->matched < raft->log.last);
    if (gone || late) peer->absent_until = raft->now + raft->timing.election_max;
    return gone || late;
}

static sk_raft_seat judge(const sk_raft_replica *raft, sk_raft_peer *peer)
{
    sk_raft_seat seat = peer->seat;
    if (peer->witness || peer->boot || sk_raft_is_self(raft, peer)) seat.witness = peer->witness; // we have heard it
    seat.absent = raft->witnessed && !seat.witness && judge_absent(raft, peer, seat.absent);
    return seat;
}

void sk_raft_witness_review(sk_raft_replica *raft, sk_raft_configuration *draft)
{
    for (sk_raft_seat *seat = draft->seats; seat < draft->seats + draft->count; seat++) {
        sk_raft_peer *peer = sk_raft_peer_find(raft, seat->id);
        sk_raft_seat judged = judge(raft, peer);
        seat->witness = draft->charter && seat->votes ? peer->witness : judged.witness;
        seat->absent = judged.absent && !draft->charter;
    }
}

// These entries change no quorum, so they need not wait for earlier ones to commit. They could not: it is the absent
// voter that holds those up.
void sk_raft_witness_tick(sk_raft_replica *raft)
{
    bool changed = false;
    for (sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (!peer->seat.id || !(raft->witnessed || peer->witness || peer->seat.absent)) continue;
        sk_raft_seat judged = judge(raft, peer);
        changed |= judged.witness != peer->seat.witness || judged.absent != peer->seat.absent;
    }
    if (changed && sk_raft_seats_now(&raft->seats)->known && !sk_raft_chartering(raft)) {
        sk_raft_configuration draft = sk_raft_draft(raft);
        sk_raft_witness_review(raft, &draft);
        sk_raft_configure(raft, &draft, 0);
    }
    if (raft->witnessed && raft->commit < raft->log.last) sk_raft_active(raft); // ticks, to notice a late voter
}

void sk_raft_witness_hurry(sk_raft_replica *raft)
{
    for (sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (peer->told != sk_raft_seats_now(&raft->seats)->index && may_tell(raft, peer))
            sk_raft_heartbeat_to(raft, peer);
    }
}

// ---- The tie-break ----
//
// Of two voters, the one with the lower number is a quorum by itself. Every quorum then contains it, whether or not the
// other has the setting. It still waits for the other's disk while that keeps up.

uint64_t sk_raft_tie_limit(const sk_raft_replica *raft)
{
    const sk_raft_peer *partner = sk_raft_tie_partner(raft, SK_RAFT_NEW);
    return partner && !partner->witness && !partner->outvoted ? partner->matched : UINT64_MAX;
}

void sk_raft_tie_tick(sk_raft_replica *raft)
{
    sk_raft_peer *partner = sk_raft_tie_partner(raft, SK_RAFT_NEW);
    if (!partner || partner->witness) return;
    partner->outvoted = judge_absent(raft, partner, partner->outvoted);
    sk_raft_commit_advance(raft);
    if (raft->commit < raft->log.last) sk_raft_active(raft);
}
