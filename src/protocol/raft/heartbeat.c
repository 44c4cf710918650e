// Heartbeat rounds, their answers, and check-quorum (thesis 6.2, 6.4).
//
// Every broadcast is a round of its own number. An answer proves that its sender still followed this term
// after the round began: that serves reads (R06, R07) and check-quorum (R12). Heartbeats never wait for a
// disk (R31).
#include "base/assert.h"
#include "protocol/raft/raft.h"

// Times are multiples of the interval, so that all replicas of a process wake together.
static sk_ns next_multiple(sk_ns now, sk_ns interval)
{
    return (now / interval + 1) * interval;
}

bool sk_raft_alone(const sk_raft_replica *raft)
{
    for (size_t i = 0; i < raft->peer_count; i++) {
        if (i != raft->self_slot && sk_raft_is_fed(&raft->peers[i])) return false;
    }
    return true;
}

static bool is_active(const sk_raft_replica *raft)
{
    return raft->now < raft->active_until || sk_raft_reads_waiting(raft);
}

static void schedule(sk_raft_replica *raft)
{
    sk_ns interval = is_active(raft) ? raft->timing.heartbeat_active : raft->timing.heartbeat_idle;
    raft->heartbeat_at = sk_raft_alone(raft) ? SK_NEVER : next_multiple(raft->now, interval);
}

uint64_t sk_raft_promise_ms(const sk_raft_replica *raft, const sk_raft_peer *to)
{
    if (to->id == raft->resting) return (raft->timing.heartbeat_idle + raft->timing.heartbeat_active) / SK_MS;
    if (raft->heartbeat_at == SK_NEVER || raft->heartbeat_at <= raft->now) return 1;
    return (raft->heartbeat_at - raft->now + SK_MS - 1) / SK_MS;
}

uint8_t sk_raft_answer_flags(const sk_raft_replica *raft)
{
    return (raft->recovering ? SK_RAFT_RECOVERING : 0) | (raft->eager ? SK_RAFT_EAGER : 0) |
           (raft->witness ? SK_RAFT_WITNESS : 0);
}

static void send_heartbeat(sk_raft_replica *raft, sk_raft_peer *peer, uint8_t flags, enum sk_send_class class)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER && !sk_raft_is_self(raft, peer));
    if (peer->down || !sk_raft_is_fed(peer)) return;
    if (!peer->asked && !(flags & SK_RAFT_NEWS)) peer->asked = raft->now;
    peer->heartbeat_due = peer->id == raft->resting ? next_multiple(raft->now, raft->timing.heartbeat_idle) : 0;
    sk_raft_message message = {
        .kind = SK_RAFT_HEARTBEAT,
        .flags = flags | (peer->lost ? SK_RAFT_REFILL : 0),
        .term = raft->term,
        .commit = raft->commit,
        .at_risk = sk_raft_at_risk(raft, raft->commit),
        .unsure = peer->unsure ? sk_raft_later(peer->sure_at, raft->term_start + raft->memory.owes_gap) : 0,
        .promise_ms = sk_raft_promise_ms(raft, peer),
        .lease_ms = sk_raft_lease_ms(raft),
        .trip_us = peer->round_trip / SK_US,
        .round = raft->round,
        .stamp = raft->now,
        .heal = sk_raft_heal_of(raft, peer),
        .boot = peer->boot};
    sk_raft_witness_tell(raft, peer, &message);
    sk_raft_send(raft, peer->id, &message, 0, class);
}

// Repeats the current round to one peer. Its answer is still later than the round's start.
void sk_raft_heartbeat_to(sk_raft_replica *raft, sk_raft_peer *peer)
{
    send_heartbeat(raft, peer, 0, SK_SEND_URGENT);
}

static void broadcast(sk_raft_replica *raft)
{
    raft->round++;
    sk_raft_reads_begin_round(raft);
    schedule(raft);
    for (size_t i = 0; i < raft->peer_count; i++) {
        sk_raft_peer *peer = &raft->peers[i];
        // The last round before an idle interval goes to all, because no tick would notice a missing answer.
        bool spared = peer->id == raft->resting && raft->now < peer->heartbeat_due && is_active(raft);
        if (i != raft->self_slot && !spared) sk_raft_heartbeat_to(raft, peer);
    }
    if (sk_raft_suffices_with(raft, NULL)) sk_raft_reads_settle(raft);
}

void sk_raft_heartbeat_begin(sk_raft_replica *raft)
{
    raft->active_until = raft->now + 2 * raft->timing.heartbeat_active;
    schedule(raft);
    raft->quorum_until = sk_raft_alone(raft) ? SK_NEVER : raft->heartbeat_at + sk_raft_election_timeout_max(raft);
    broadcast(raft);
    raft->flush = true;
}

void sk_raft_active(sk_raft_replica *raft)
{
    if (raft->role != SK_RAFT_LEADER || sk_raft_alone(raft)) return;
    raft->active_until = sk_raft_later(raft->active_until, raft->now + 2 * raft->timing.heartbeat_active);
    sk_ns soon = next_multiple(raft->now, raft->timing.heartbeat_active);
    raft->heartbeat_at = sk_raft_earlier(raft->heartbeat_at, soon);
    // Answers are due soon again, whatever an idle promise allowed.
    raft->quorum_until = sk_raft_earlier(raft->quorum_until, soon + sk_raft_election_timeout_max(raft));
}

// A follower's clients need not wait for its disk. But it commits only what it has, so the news must not overtake an
// append that may still be on its way.
static void tell_eager_peers(sk_raft_replica *raft)
{
    for (sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        uint64_t has = sk_raft_later(peer->matched, peer->received);
        uint64_t commit = sk_raft_earlier(raft->commit, peer->progress == SK_RAFT_REPLICATE ? peer->next - 1 : has);
        if (!peer->eager || commit <= peer->commit_told) continue;
        peer->commit_told = commit;
        send_heartbeat(raft, peer, SK_RAFT_NEWS, commit <= has ? SK_SEND_URGENT : SK_SEND_BULK);
    }
}

void sk_raft_heartbeat_tick(sk_raft_replica *raft)
{
    if (raft->now >= raft->quorum_until && sk_raft_suffices_with(raft, NULL)) raft->quorum_until = SK_NEVER;
    if (raft->now >= raft->quorum_until) {
        sk_raft_become_follower(raft, raft->term, 0); // check-quorum (R12)
        return;
    }
    if (raft->now >= sk_raft_disk_given_up_at(raft)) {
        sk_raft_become_follower(raft, raft->term, 0); // its disk hangs (O15)
        return;
    }
    sk_raft_reads_by_lease(raft);
    if (raft->now >= raft->heartbeat_at || sk_raft_reads_new(raft)) broadcast(raft);
    tell_eager_peers(raft);
}

// ---- Followers ----

// While our term cannot be written, no answer to a heartbeat leaves (I1). But the leader sends no snapshot to a silent
// follower, and on a full disk only that may make room for the term. This answer acknowledges nothing.
static void show_life(sk_raft_replica *raft, const sk_raft_peer *leader)
{
    if (raft->witness || raft->record_durable >= raft->state_record || !sk_raft_disk_hangs(raft)) return;
    sk_raft_message answer = {.kind = SK_RAFT_APPEND_ANSWER, .term = raft->term, .boot = raft->boot};
    sk_raft_send_unsaved(raft, leader->id, &answer);
}

void sk_raft_on_heartbeat(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    SK_ASSERT(raft->leader == from->id);
    // The last append may have been larger than the window.
    sk_raft_log_trim(&raft->log, sk_raft_earlier(raft->applied, raft->log.durable), raft->log.bytes_max);
    sk_raft_measure_heartbeat(raft, from, message->trip_us);
    sk_raft_lease_grant(raft, from->id, message->lease_ms);
    if (message->boot == raft->boot) {
        sk_raft_recovery_told(raft, message->flags & SK_RAFT_REFILL, message->heal);
        sk_raft_sure_told(raft, message->unsure);
    }
    sk_raft_commit_learn(raft, message->commit, message->at_risk);
    if (message->flags & SK_RAFT_NEWS) return;
    sk_raft_message answer = {.kind = SK_RAFT_HEARTBEAT_ANSWER,
                              .flags = sk_raft_answer_flags(raft),
                              .term = raft->term,
                              .round = message->round,
                              .stamp = message->stamp,
                              .unsure = raft->memory.unsure,
                              .boot = raft->boot,
                              .recovered = raft->recovered,
                              .received = raft->verified};
    if (raft->witness) sk_raft_witness_store(raft, message, &answer);
    sk_raft_send(raft, from->id, &answer, 0, SK_SEND_URGENT);
    show_life(raft, from);
}

// ---- Answers ----

static uint64_t answered_at(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    if (sk_raft_is_self(raft, peer)) return raft->now;
    return peer->recovering ? 0 : peer->answered;
}

static uint64_t answered_round(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    if (sk_raft_is_self(raft, peer)) return raft->round;
    return peer->recovering ? 0 : peer->round;
}

bool sk_raft_round_answered(const sk_raft_replica *raft, uint64_t round)
{
    return sk_raft_majority(raft, answered_round) >= round;
}

// The peer has restarted. It should still have what it acknowledged, but only new acknowledgements count. Healing needs
// a new entry, because it may have cast and lost a vote since it was last healed (docs/internals/raft.md, C7).
static void new_life(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    bool first = from->boot == 0;
    from->boot = message->boot;
    from->sure_at = raft->log.last;
    from->held = 0;
    if (first) return;
    from->acknowledged = sk_raft_later(from->acknowledged, from->matched);
    from->matched = from->received = from->heal_index = 0;
    if (!from->lost) from->recovering = false; // its answer says whether it is
    if (message->recovered < from->acknowledged) sk_raft_peer_lost(from);
    uint64_t holds = sk_raft_earlier(message->recovered, from->acknowledged);
    bool under_way = from->probing && from->next == holds + 1; // since the link came up, and it may be long
    if (from->progress != SK_RAFT_SNAPSHOT && !under_way) sk_raft_peer_restart(raft, from, holds + 1);
    raft->flush = true;
}

bool sk_raft_heard(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER && message->term == raft->term);
    if (message->boot < from->boot) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_old_life);
        return false;
    }
    from->witness = message->flags & SK_RAFT_WITNESS;
    if (message->boot > from->boot) new_life(raft, from, message);
    sk_raft_peer_recovering(raft, from, message->flags & SK_RAFT_RECOVERING);
    from->answered = raft->now;
    from->asked = 0;
    if (raft->transfer.until || raft->seating_round || sk_raft_members_changing(raft)) raft->flush = true;
    from->eager = message->flags & SK_RAFT_EAGER;
    if (from->eager && from->commit_told < raft->commit) raft->flush = true;
    sk_ns contact = sk_raft_majority(raft, answered_at);
    sk_ns promised = raft->heartbeat_at > raft->now ? raft->heartbeat_at - raft->now : 0;
    if (raft->quorum_until != SK_NEVER) {
        raft->quorum_until = sk_raft_later(raft->quorum_until, contact + promised + sk_raft_election_timeout_max(raft));
    }
    return true;
}

static void measure(sk_raft_replica *raft, sk_raft_peer *from, sk_ns stamp)
{
    if (stamp > raft->now || raft->now - stamp > 60 * SK_S) return; // not ours
    sk_ns sample = raft->now - stamp;
    from->round_trip = from->round_trip ? (from->round_trip * 7 + sample) / 8 : sample;
}

// A probe begins at `next`; other appends end before it. A probe that is empty, or finds no room, adds nothing to
// `received`, and its answer waits for the peer's disk. So it shows as lost only if the peer owes no acknowledgement.
static bool shows_no_receipt(const sk_raft_peer *peer)
{
    return peer->received + 1 < peer->next || (peer->probing && peer->received == peer->matched);
}

// The peer is alive but our appends are not acknowledged: send them again, with back-off.
static void retry_lost(sk_raft_replica *raft, sk_raft_peer *from, sk_ns stamp)
{
    if (from->progress == SK_RAFT_SNAPSHOT || from->fetching) return;
    sk_ns last = from->probing ? from->sent : sk_raft_later(from->sent, from->progressed);
    last = sk_raft_later(last, from->busy); // a long entry may still be in transit (O16)
    sk_ns quiet = raft->now - last;
    // A heartbeat that followed the appends over the link has come without them: they are lost, not slow.
    bool followed = from->arrived > from->sent && stamp > last, overtaken = followed && shows_no_receipt(from);
    // The back-off spares a slow link or disk, and a lost probe is a load on neither.
    if (overtaken && from->probing) from->retries = 0;
    // A new leader cannot tell whether the peer owes an acknowledgement, and its `pace` is from an earlier term.
    bool ignores_pace = overtaken || (followed && !from->matched);
    if (quiet < sk_raft_retry_after(raft, from, ignores_pace ? 0 : from->pace)) return;
    bool lost = from->probing || from->received + 1 < from->next ||
                from->matched < sk_raft_earlier(from->next - 1, sk_raft_due(raft));
    if (!lost) return;
    uint64_t next = from->received + 1 < from->next ? from->received + 1 : from->next;
    from->retries++;
    // Received and not yet acknowledged: only its disk is slow, or the answer got lost.
    if (from->progress == SK_RAFT_REPLICATE && next > raft->log.last) {
        sk_raft_ask_again(raft, from);
        return;
    }
    sk_raft_peer_restart(raft, from, next > from->matched ? next : from->matched + 1);
    raft->flush = true;
}

void sk_raft_on_heartbeat_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    if (raft->role != SK_RAFT_LEADER) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_wrong_role);
        return;
    }
    if (message->round > raft->round || message->received > raft->log.last) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_impossible_index);
        return;
    }
    if (message->flags & SK_RAFT_REJECTED) { // it rejected a heartbeat of an earlier term
        sk_raft_ignore(raft, SK_RAFT_IGNORE_stale);
        return;
    }
    bool was_recovering = from->recovering;
    if (!sk_raft_heard(raft, from, message)) return;
    if (message->round > from->round) from->round = message->round;
    measure(raft, from, message->stamp);
    from->unsure = message->unsure;
    if (from->unsure) sk_raft_active(raft); // a heartbeat ends that
    if (message->stamp <= raft->now) from->lease_from = sk_raft_later(from->lease_from, message->stamp);
    if (from->witness) {
        sk_raft_witness_answered(raft, from, message);
        sk_raft_reads_settle(raft);
        return;
    }
    if (message->received > from->received) {
        from->received = message->received;
        from->progressed = raft->now;
        from->retries = 0;
    }
    if (from->progress == SK_RAFT_SNAPSHOT && from->received >= raft->log.floor.index && from->received > 0) {
        sk_raft_peer_restart(raft, from, from->received + 1); // it caught up some other way
        raft->flush = true;
    }
    if (was_recovering && !from->recovering) sk_raft_commit_advance(raft); // what it has acknowledged counts now
    retry_lost(raft, from, message->stamp);
    if (from->progress != SK_RAFT_SNAPSHOT && from->matched < sk_raft_due(raft) && from->id != raft->resting) {
        sk_raft_active(raft); // it lives and lags
        if (from->next <= raft->log.floor.index) raft->flush = true;
    }
    sk_raft_reads_settle(raft);
}
