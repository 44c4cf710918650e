// Snapshots: compaction, offering and installing (paper 7; thesis 5). The node transfers the bytes.
#include "base/assert.h"
#include "protocol/raft/raft.h"

void sk_raft_base_show(sk_raft_replica *raft)
{
    if (raft->record_durable >= raft->base_record) raft->base_shown = raft->log.base.index;
}

void sk_raft_snapshot_want(sk_raft_replica *raft)
{
    uint64_t entries = raft->applied - raft->log.base.index;
    bool is_long = entries > raft->limits.log_entries_max || raft->log.bytes_since_base > raft->limits.log_bytes_max;
    if (!is_long || !entries) return;
    // Repeat the request only if it has gone unanswered for long.
    if (raft->wanted_at && raft->applied - raft->wanted_at <= raft->limits.log_entries_max / 4) return;
    raft->wanted_at = raft->applied;
    sk_effects_add(raft->out, SK_EFFECT_SNAPSHOT_WANTED);
}

void sk_raft_snapshot_taken(sk_raft_replica *raft, sk_raft_position position)
{
    if (position.index <= raft->log.base.index) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_snapshot_old);
        return;
    }
    SK_ASSERT(position.index <= raft->applied);
    raft->stable = sk_raft_later(raft->stable, position.index); // it may be a peer's, who knew that first
    sk_raft_log_compact(&raft->log, position);
    raft->wanted_at = 0;
    sk_raft_base_show(raft);
}

// ---- Leader ----

// It lives, and what it is to be sent next still exists, but only on disk or already within our snapshot.
static bool follows_at_a_distance(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    const sk_raft_log *log = &raft->log;
    if (peer->next > log->base.index && peer->next >= sk_raft_log_window_first(log)) return false;
    if (!peer->matched || peer->matched < log->floor.index || peer->progress == SK_RAFT_SNAPSHOT) return false;
    return !sk_raft_is_self(raft, peer) && !peer->witness && !peer->down && sk_raft_answers(raft, peer);
}

// On a slow link, newer snapshots exist by the time one arrives. Without the log after it the peer would need another,
// and never catch up (O17). Nor does a peer that follows at a distance lose its place to a snapshot (O27). The node
// limits how much is kept.
void sk_raft_keep_for_peers(sk_raft_replica *raft)
{
    uint64_t kept = UINT64_MAX;
    for (size_t i = 0; raft->role == SK_RAFT_LEADER && i < raft->peer_count; i++) {
        sk_raft_peer *peer = &raft->peers[i];
        if (peer->matched < kept && follows_at_a_distance(raft, peer)) kept = peer->matched;
        if (!peer->needs) continue;
        if (peer->matched > peer->needs) peer->needs = peer->matched;
        bool caught_up = peer->progress != SK_RAFT_SNAPSHOT && peer->needs >= raft->log.base.index;
        if (caught_up || peer->down) peer->needs = 0;
        else if (peer->needs < kept) kept = peer->needs;
    }
    if (kept != raft->log.kept) sk_raft_log_keep(&raft->log, kept);
}

void sk_raft_snapshot_offer(sk_raft_replica *raft, sk_raft_peer *peer, uint64_t at_least)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER && !sk_raft_is_self(raft, peer));
    sk_raft_peer_restart(raft, peer, peer->matched + 1);
    peer->progress = SK_RAFT_SNAPSHOT;
    peer->needs = sk_raft_later(raft->log.base.index, at_least);
    sk_raft_keep_for_peers(raft);
    sk_effect *effect = sk_effects_add(raft->out, SK_EFFECT_SNAPSHOT_OFFERED);
    effect->snapshot_offered.to = peer->id;
    effect->snapshot_offered.at_least = at_least;
}

// Probe the peer again whether or not the transfer succeeded: only its answer shows what it has (N04).
void sk_raft_snapshot_sent(sk_raft_replica *raft, sk_raft_peer *peer, sk_raft_position position, bool ok)
{
    if (raft->role != SK_RAFT_LEADER || peer->progress != SK_RAFT_SNAPSHOT) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_stale);
        return;
    }
    raft->flush = true;
    if (ok) {
        peer->snapshot_failures = 0;
        if (position.index > peer->needs) peer->needs = position.index;
        sk_raft_peer_restart(raft, peer, sk_raft_later(peer->matched, position.index) + 1);
        return;
    }
    peer->needs = 0;
    if (peer->snapshot_failures < 5) peer->snapshot_failures++;
    peer->blocked_until = raft->now + (raft->timing.election_min << (peer->snapshot_failures - 1));
    sk_raft_peer_restart(raft, peer, peer->matched + 1);
}

// ---- Follower ----

// The machine has jumped over these: their submitters can no longer be given a result (R30).
static void skip_to(sk_raft_replica *raft, uint64_t index)
{
    for (uint64_t i = raft->applied + 1; i <= index && raft->submits_pending; i++) {
        sk_raft_entry *entry = sk_raft_log_entry(&raft->log, i);
        if (!entry || !entry->request) continue;
        sk_raft_refuse(raft, entry->request, SK_EUNKNOWN);
        entry->request = 0;
        raft->submits_pending--;
    }
    raft->applied = index;
    raft->apply_fetching = false;
    if (raft->commit < index) raft->commit = index;
    if (raft->stable < index) raft->stable = index;
}

void sk_raft_snapshot_received(sk_raft_replica *raft, sk_raft_position position, sk_slice seats)
{
    sk_raft_log *log = &raft->log;
    bool held = position.index <= log->last && position.index >= log->floor.index &&
                sk_raft_log_term(log, position.index) == position.term;
    if (position.index <= raft->applied || (!held && raft->role == SK_RAFT_LEADER)) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_snapshot_old); // N02
        return;
    }
    if (!held && position.index <= raft->commit) {
        raft->contradicted = position.index > raft->stable;
        sk_raft_halt(raft, "a snapshot contradicts what is committed");
        return;
    }
    if (position.term > raft->term) sk_raft_become_follower(raft, position.term, 0);
    bool was_new = sk_raft_founding(raft) && log->last == 0;
    skip_to(raft, position.index);
    if (held) { // keep the entries after it (paper fig. 13, 6)
        if (log->durable < position.index) log->durable = position.index;
        sk_raft_log_compact(log, position);
        sk_raft_seats_settle(&raft->seats, position.index);
    } else { // N01
        raft->submits_pending = 0;
        sk_raft_log_reset(log, position);
        sk_raft_seats_reset(&raft->seats, position.index, seats);
        sk_raft_seating_changed(raft);
        sk_raft_recovery_begun(raft, was_new);
        sk_raft_persist(raft, SK_RECORD_TRUNCATE, position.index + 1, position.term, sk_slice_make(NULL, 0));
    }
    sk_raft_sync_own(raft);
    raft->base_record = raft->record_last;
    raft->wanted_at = 0;
    if (raft->verified < raft->stable || !held) raft->verified = raft->stable;
    sk_raft_base_show(raft);
    sk_raft_reads_settle(raft);
    sk_raft_apply(raft);
}

// ---- Trimming the window ----

// An entry goes one or two periods after it was applied, if every member has it. Only a leader knows that. A follower
// takes it for granted while it has a link to all: should it come to lead a member that was further behind, that one is
// fed from the disk or gets a snapshot, as after any eviction.

enum { KEPT_BYTES = 1024 * 1024 }; // for a member that comes back with a little less than it had, or is new
static const sk_ns trim_period = 4 * SK_S;

static uint64_t had_by_all(const sk_raft_replica *raft)
{
    uint64_t index = raft->log.durable;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const sk_raft_peer *peer = &raft->peers[i];
        if (i == raft->self_slot || !sk_raft_is_fed(peer) || peer->seat.witness) continue;
        if (raft->role == SK_RAFT_LEADER) index = sk_raft_earlier(index, peer->matched);
        else if (!peer->linked || peer->id == raft->policy.lazy) return 0;
    }
    return index;
}

// The node's spaces share its memory. That bounds what is kept, never what is admitted, so large writes still fit.
static bool exceeds_share(const sk_raft_replica *raft, size_t slack)
{
    return raft->cache_max && raft->cache_max < raft->log.bytes_max && raft->log.bytes > raft->cache_max + slack;
}

// A follower that is being fed keeps what it lacks: its clients may wait for that, and a snapshot would not answer them.
void sk_raft_trim_to_share(sk_raft_replica *raft)
{
    if (!exceeds_share(raft, 0)) return;
    uint64_t upto = sk_raft_earlier(raft->applied, raft->log.durable);
    for (size_t i = 0; raft->role == SK_RAFT_LEADER && i < raft->peer_count; i++) {
        const sk_raft_peer *peer = &raft->peers[i];
        if (i != raft->self_slot && sk_raft_is_fed(peer) && !peer->seat.witness && peer->linked && !peer->down)
            upto = sk_raft_earlier(upto, peer->matched);
    }
    sk_raft_log_trim(&raft->log, upto, (size_t)raft->cache_max);
}

static void plan_trim(sk_raft_replica *raft)
{
    if (raft->trim_at != SK_NEVER || raft->log.bytes <= KEPT_BYTES) return;
    raft->trim_at = raft->now + trim_period;
    raft->trim_upto = raft->applied;
}

// The effects of this step refer only to entries above trim_upto, so their payloads stay.
void sk_raft_trim_tick(sk_raft_replica *raft)
{
    if (raft->now < raft->trim_at) return;
    sk_raft_log_trim(&raft->log, sk_raft_earlier(raft->trim_upto, had_by_all(raft)), KEPT_BYTES);
    raft->trim_at = SK_NEVER;
    plan_trim(raft);
}

void sk_raft_trim_applied(sk_raft_replica *raft)
{
    if (exceeds_share(raft, KEPT_BYTES / 4)) raft->flush = true; // the next step may be seconds away
    plan_trim(raft);
}
