// Who is counted, and who gets a seat (docs/internals/raft.md, Seats).
//
// Founding a cluster, or resuming one whose majority was moved or restored, needs the votes of all members. The leader
// appends a *charter* naming their directories and, once all have it on disk, an empty entry. Nothing commits before
// that. Later a seat changes hands in two entries: one vacates it, and when that is committed and the newcomer has
// caught up, another assigns it.
#include "base/assert.h"
#include "protocol/raft/raft.h"

static const sk_raft_configuration *current_configuration(const sk_raft_replica *raft)
{
    return sk_raft_seats_now(&raft->seats);
}

bool sk_raft_founding(const sk_raft_replica *raft)
{
    if (raft->witness) return false;
    if (!raft->mark) return false; // without marks, votes count by number
    if (!current_configuration(raft)->known) return raft->log.last == 0 && !raft->by_number;
    return raft->recovering || sk_raft_chartering(raft) || sk_raft_own(raft)->seat.mark != raft->mark;
}

// A charter is final once an ordinary entry follows it. The log alone must tell: after a start nothing is known to be
// committed, and the first hello has to keep a directory of another cluster out.
uint64_t sk_raft_cluster_number(const sk_raft_replica *raft)
{
    const sk_raft_configuration *now = current_configuration(raft);
    if (raft->seats.applied.founding) return raft->seats.applied.founding;
    if (!raft->seats.later.count) return 0;
    const sk_raft_configuration *first = sk_ring_at(&raft->seats.later, 0);
    return first->charter && raft->log.last - first->index >= raft->seats.later.count ? now->founding : 0;
}

void sk_raft_peer_replaced(sk_raft_replica *raft, sk_raft_peer *peer, sk_mark mark)
{
    SK_ASSERT(!sk_raft_is_self(raft, peer));
    peer->mark = mark;
    peer->linked = false; // the link was to the old directory
    peer->heard = peer->round_trip = peer->answered = peer->unsaved_at = peer->lease_from = 0;
    peer->matched = peer->received = peer->round = peer->boot = peer->acknowledged = peer->heal_index = 0;
    peer->recovering = peer->lost = false;
    peer->granted = peer->witness = false;
    peer->goal = peer->told = peer->held = 0;
    peer->took = SK_NEVER;
    if (raft->lease_holder == peer->id) raft->lease_holder = 0; // the new directory does not inherit the lease
    if (raft->leader == peer->id) sk_raft_become_follower(raft, raft->term, 0);
    if (raft->role == SK_RAFT_LEADER) sk_raft_peer_restart(raft, peer, raft->log.last + 1);
    sk_raft_reads_forget(raft, peer->id);
    sk_raft_seating_changed(raft);
}

sk_raft_position sk_raft_end_for(const sk_raft_replica *raft, const sk_raft_peer *candidate)
{
    const sk_raft_log *log = &raft->log;
    const sk_raft_seats *seats = &raft->seats;
    // A learner cannot stand, so its uncommitted entries must not block others. No quorum depends on its copy of them.
    // Without seats, a joiner cannot tell that it is counted by number.
    bool learner = current_configuration(raft)->known && !sk_raft_may_stand(raft) && !sk_raft_founding(raft);
    uint64_t end = learner ? raft->stable : log->last;
    bool named = sk_raft_chartering(raft) && candidate->seat.mark == candidate->mark;
    for (size_t i = seats->later.count; named && i > 0 && end > log->floor.index; i--) {
        const sk_raft_configuration *configuration = sk_ring_at(&seats->later, i - 1);
        if (!configuration->charter || configuration->index != end) break;
        end--;
    }
    return (sk_raft_position){end, sk_raft_log_term(log, end)};
}

// ---- Leader ----

// Assigns every voter's seat to the directory that is linked now.
static void assign_all(sk_raft_replica *raft, bool charter)
{
    sk_raft_configuration draft = sk_raft_draft(raft);
    draft.charter = charter;
    // A copy of a single node starts a cluster of its own: the original may have grown since.
    if (charter && sk_raft_alone(raft)) draft.founding = 0;
    while (!draft.founding) draft.founding = sk_prng_next(&raft->prng);
    for (sk_raft_seat *seat = draft.seats; seat < draft.seats + draft.count; seat++) {
        if (seat->votes) sk_raft_seat_give(&draft, seat, sk_raft_peer_find(raft, seat->id)->mark);
    }
    sk_raft_witness_review(raft, &draft);
    sk_raft_configure(raft, &draft, 0);
}

void sk_raft_term_begin(sk_raft_replica *raft)
{
    raft->term_start = raft->log.last + 1;
    if (sk_raft_founding(raft)) {
        sk_raft_recovery_chartered(raft);
        assign_all(raft, true);
    } else if (raft->witnessed || (current_configuration(raft)->known && !current_configuration(raft)->index)) {
        // A witness counts only by a configuration of this term. And first seats that came from the catalogue must be
        // in the log, for nodes that do not have them.
        sk_raft_configuration draft = sk_raft_draft(raft);
        sk_raft_witness_review(raft, &draft);
        sk_raft_configure(raft, &draft, 0);
    } else { // nothing before it can be known committed until an entry of this term is (paper 5.4.2, thesis 6.4)
        sk_raft_append_first(raft);
    }
}

static void assign_one(sk_raft_replica *raft, sk_node_id id, sk_mark mark)
{
    sk_raft_configuration draft = sk_raft_draft(raft);
    sk_raft_seat_give(&draft, sk_raft_seat_ensure(&draft, id), mark);
    sk_raft_configure(raft, &draft, id);
}

// A log from before marks existed gets its seats once all founders are linked and have marks.
static bool all_are_there(const sk_raft_replica *raft)
{
    for (size_t i = 0; i < raft->peer_count; i++) {
        const sk_raft_peer *peer = &raft->peers[i];
        if (sk_raft_is_self(raft, peer) || !peer->seat.votes) continue;
        if (!peer->linked || !peer->mark || peer->recovering || peer->matched < raft->term_start) return false;
    }
    return true;
}

// A new leader assumes for a while that all peers answer. That is not enough here: a link may lead to a dead directory.
static uint64_t answers(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return (peer->boot || sk_raft_is_self(raft, peer)) && sk_raft_answers(raft, peer);
}

// A node that died a moment ago still seems to answer. Were a seat vacated on its word, the holder could not make a
// majority in its place. So a majority must answer a new round first. `round` is 0 if none has been asked for.
static bool confirm_majority(sk_raft_replica *raft, uint64_t round)
{
    if (!sk_raft_majority(raft, answers)) return false;
    if (round && sk_raft_round_answered(raft, round)) return true;
    raft->seating_round = round ? round : raft->round + 1;
    if (!round) raft->heartbeat_at = raft->now;
    return false;
}

void sk_raft_seating_tick(sk_raft_replica *raft)
{
    uint64_t round = raft->seating_round;
    raft->seating_round = 0; // it lapses unless a seat still waits for it
    const sk_raft_configuration *now = current_configuration(raft);
    if (!raft->mark || !sk_raft_may_configure(raft)) return;
    if (!now->known) {
        if (all_are_there(raft)) assign_all(raft, false);
        return;
    }
    for (size_t i = 0; i < raft->peer_count; i++) {
        const sk_raft_peer *peer = &raft->peers[i];
        if (peer->seated || !peer->seat.id || !peer->mark || !peer->linked || !answers(raft, peer)) continue;
        if (peer->seat.mark && peer->successor == peer->mark && confirm_majority(raft, round)) {
            assign_one(raft, peer->id, 0);
            return;
        }
        if (!peer->seat.mark && peer->matched >= now->index) {
            assign_one(raft, peer->id, peer->mark);
            return;
        }
    }
}
