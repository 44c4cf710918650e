// Membership change by joint consensus (paper 6; thesis 4.2, 4.3).
//
//     not a member  <-- one entry -->  learner  <-- a joint entry, then a final one -->  voter
//
// The leader compares its latest configuration with the wanted members and appends the next step. It keeps no plan, so
// any later leader continues from its log, and the wanted members may change at any time (R19). A leader that is no
// longer a voter serves without counting itself until it has handed over; its successor removes it (R14).
#include "base/assert.h"
#include "protocol/quorum.h"
#include "protocol/raft/raft.h"

void sk_raft_members_wanted(sk_raft_replica *raft, const sk_membership *wanted)
{
    if (!wanted->count || wanted->version < raft->wanted_version) return;
    SK_ASSERT(wanted->count <= SK_MEMBERS_MAX);
    raft->wanted_version = wanted->version;
    for (size_t i = 0; i < raft->peer_count; i++) raft->peers[i].wanted = (sk_member){0};
    for (size_t i = 0; i < wanted->count; i++) sk_raft_peer_ensure(raft, wanted->list[i].id)->wanted = wanted->list[i];
    if (raft->role != SK_RAFT_LEADER || !sk_raft_members_changing(raft)) return;
    raft->flush = true;
    sk_raft_active(raft);
}

bool sk_raft_may_configure(const sk_raft_replica *raft)
{
    if (raft->commit < raft->term_start) return false; // R15
    return sk_raft_seats_now(&raft->seats)->index <= raft->commit;
}

sk_raft_configuration sk_raft_draft(const sk_raft_replica *raft)
{
    sk_raft_configuration draft = *sk_raft_seats_now(&raft->seats);
    draft.charter = false;
    return draft;
}

void sk_raft_configure(sk_raft_replica *raft, sk_raft_configuration *draft, sk_node_id only)
{
    bool plain = !draft->entry.index && !draft->version && !sk_raft_has_witness(draft);
    for (size_t i = 0; i < draft->count; i++) plain &= draft->seats[i].votes == SK_RAFT_NEW;
    if (!plain) draft->entry = (sk_raft_position){raft->log.last + 1, raft->term};
    uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX];
    sk_raft_append_seats(raft, sk_raft_seats_encode(draft, only, bytes));
}

// ---- The next step ----

static bool should_stay(const sk_raft_peer *peer)
{
    return peer->wanted.id && peer->wanted.role != SK_MEMBER_LEAVING;
}

static bool should_vote(const sk_raft_peer *peer)
{
    return peer->wanted.id && sk_member_votes(peer->wanted.role);
}

static bool add_and_remove_learners(const sk_raft_replica *raft, sk_raft_configuration *draft)
{
    bool changed = false;
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (should_stay(peer) == (peer->seat.id != 0) || peer->seat.votes || sk_raft_is_self(raft, peer)) continue;
        sk_raft_seat *seat = sk_raft_seat_ensure(draft, peer->id);
        if (!seat) continue; // full until others have left
        if (should_stay(peer)) sk_raft_seat_give(draft, seat, peer->wanted.mark);
        else sk_raft_seat_remove(draft, seat);
        changed = true;
    }
    return changed;
}

// Picks the next voters. Unwanted voters stay while a replacement is catching up, or most wanted ones are missing.
static void pick_voters(sk_raft_replica *raft)
{
    size_t wanted = 0, picked = 0;
    bool coming = false;
    for (sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        peer->picked =
            should_vote(peer) && (peer->seat.votes || (!peer->wanted.waits && sk_raft_caught_up(raft, peer)));
        wanted += should_vote(peer);
        picked += peer->picked;
        coming |= should_vote(peer) && !peer->picked && peer->linked;
    }
    if (!coming && sk_quorum_granted(picked, wanted)) return;
    for (size_t i = 0; i < raft->peer_count; i++) raft->peers[i].picked |= raft->peers[i].seat.votes != 0;
}

// A joint configuration cannot be taken back, so the new voters must be able to commit now (R17). An idle log says
// nothing of their disks, so they must have stored the entry that announced this change.
static bool picked_are_ready(const sk_raft_replica *raft)
{
    size_t picked = 0, ready = 0;
    bool data = false;
    const sk_raft_configuration *now = sk_raft_seats_now(&raft->seats);
    if (now->version != raft->wanted_version) return false;
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        picked += peer->picked;
        if (!peer->picked || !sk_raft_caught_up(raft, peer)) continue;
        if (!peer->witness && sk_raft_durable_at(raft, peer) < now->index) continue;
        ready++;
        data |= !peer->witness && !peer->seat.absent;
    }
    return data && sk_quorum_granted(ready, picked);
}

static bool enter_joint(sk_raft_replica *raft, sk_raft_configuration *draft)
{
    pick_voters(raft);
    bool differs = false;
    for (size_t i = 0; i < raft->peer_count; i++) differs |= raft->peers[i].picked != (raft->peers[i].seat.votes != 0);
    if (!differs || !picked_are_ready(raft)) return false;
    for (sk_raft_seat *seat = draft->seats; seat < draft->seats + draft->count; seat++)
        seat->votes = (seat->votes ? SK_RAFT_OLD : 0) | (sk_raft_peer_find(raft, seat->id)->picked ? SK_RAFT_NEW : 0);
    return true;
}

static bool is_as_wanted(const sk_raft_replica *raft, const sk_raft_configuration *draft)
{
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        const sk_raft_seat *seat = sk_raft_seat_find(draft, peer->id);
        if (should_stay(peer) != (seat != NULL)) return false;
        if (seat && seat->votes != (should_vote(peer) ? SK_RAFT_NEW : 0)) return false;
    }
    return true;
}

void sk_raft_members_tick(sk_raft_replica *raft)
{
    const sk_raft_configuration *now = sk_raft_seats_now(&raft->seats);
    if (!sk_raft_members_changing(raft) || !now->known || !sk_raft_may_configure(raft)) return;
    sk_raft_configuration draft = sk_raft_draft(raft);
    bool informed = raft->wanted_version >= now->version; // otherwise we would undo an earlier leader's change
    bool changed = raft->joint;
    if (raft->joint) {
        for (size_t i = 0; i < draft.count; i++) draft.seats[i].votes &= SK_RAFT_NEW;
    } else if (informed) {
        changed = add_and_remove_learners(raft, &draft) || enter_joint(raft, &draft);
    }
    if (informed) {
        draft.version = raft->wanted_version;
        draft.changing = !is_as_wanted(raft, &draft);
    }
    if (changed || draft.version != now->version || draft.changing != now->changing) sk_raft_configure(raft, &draft, 0);
}

// ---- For others ----

// A node that the latest configuration demotes may have the only log that can win, until that entry is committed
// (thesis 4.2.2).
bool sk_raft_may_stand(const sk_raft_replica *raft)
{
    if (raft->witness) return false;
    if (sk_raft_own(raft)->seat.votes) return true;
    if (sk_raft_founding(raft)) return false;
    const sk_ring *later = &raft->seats.later;
    for (size_t i = later->count; i > 0; i--) {
        if (((const sk_raft_configuration *)sk_ring_at(later, i - 1))->index <= raft->commit) break;
        const sk_raft_seat *seat =
            sk_raft_seat_find(i > 1 ? sk_ring_at(later, i - 2) : &raft->seats.applied, raft->self);
        if (seat && seat->votes) return true;
    }
    return false;
}

void sk_raft_members_report(const sk_raft_replica *raft, sk_configuration *out)
{
    const sk_raft_configuration *applied = &raft->seats.applied;
    *out = (sk_configuration){0};
    if (raft->witness || !applied->count) return;
    out->version = applied->version;
    out->settled = !applied->changing;
    out->joint = sk_raft_is_joint(applied);
    for (const sk_raft_seat *seat = applied->seats; seat < applied->seats + applied->count; seat++) {
        enum sk_member_role role = !seat->votes    ? SK_MEMBER_LEARNER
                                   : seat->witness ? SK_MEMBER_WITNESS
                                                   : SK_MEMBER_VOTER;
        out->list[out->count++] = (sk_member){.id = seat->id, .role = role, .mark = seat->mark};
    }
}
