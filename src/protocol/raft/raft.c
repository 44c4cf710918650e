// The entry points of protocol.h: open, step, deadline, status. Events are dispatched to the other files.
#include "protocol/raft/raft.h"

#include "base/alloc.h"
#include "base/assert.h"

static sk_raft_replica *own(sk_replica *replica)
{
    return (sk_raft_replica *)(void *)replica;
}

static const sk_raft_replica *own_const(const sk_replica *replica)
{
    return (const sk_raft_replica *)(const void *)replica;
}

void sk_raft_ignore(sk_raft_replica *raft, enum sk_raft_reason reason)
{
    SK_ASSERT((unsigned)reason < SK_RAFT_REASON_COUNT);
    raft->ignored[reason]++;
}

// ---- Effects ----

void sk_raft_persist(sk_raft_replica *raft, enum sk_record_kind kind, uint64_t position, uint64_t epoch,
                     sk_slice payload)
{
    if (raft->state_dirty && kind != SK_RECORD_STATE) sk_raft_state_write(raft);
    raft->record_last++;
    sk_effect *effect = sk_effects_add(raft->out, SK_EFFECT_PERSIST);
    effect->persist.within = kind == SK_RECORD_ENTRY ? raft->memory.within : 0;
    raft->memory.holds_back = effect->persist.within != 0;
    if (!raft->memory.holds_back) sk_raft_measure_record(raft);
    effect->persist.record = (sk_record){
        .kind = kind, .number = raft->record_last, .position = position, .epoch = epoch, .payload = payload};
}

void sk_raft_send_bytes(sk_raft_replica *raft, sk_node_id to, sk_slice message, uint64_t after,
                        enum sk_send_class class)
{
    SK_ASSERT(to != raft->self && after <= raft->record_last);
    sk_raft_state_write(raft); // I1
    if (after < raft->state_record) after = raft->state_record;
    if (after > raft->record_durable) {
        // Messages held back leave in the order made: a repeated acknowledgement does not overtake.
        if (after < raft->after_last) after = raft->after_last;
        raft->after_last = after;
    }
    sk_effect *effect = sk_effects_add(raft->out, SK_EFFECT_SEND);
    effect->send.to = to;
    effect->send.message = message;
    effect->send.after = after;
    effect->send.class = class;
}

void sk_raft_send(sk_raft_replica *raft, sk_node_id to, const sk_raft_message *message, uint64_t after,
                  enum sk_send_class class)
{
    sk_raft_send_bytes(raft, to, sk_raft_message_encode(&raft->out->arena, message), after, class);
}

void sk_raft_send_unsaved(sk_raft_replica *raft, sk_node_id to, const sk_raft_message *message)
{
    sk_raft_state_write(raft);
    sk_raft_message unsaved = *message;
    if (raft->record_durable < raft->state_record) unsaved.flags |= SK_RAFT_UNSAVED;
    sk_effect *effect = sk_effects_add(raft->out, SK_EFFECT_SEND);
    effect->send.to = to;
    effect->send.message = sk_raft_message_encode(&raft->out->arena, &unsaved);
    effect->send.class = SK_SEND_URGENT;
}

void sk_raft_refuse(sk_raft_replica *raft, uint64_t request, int why)
{
    SK_ASSERT(request != 0 && why < 0);
    sk_effect *effect = sk_effects_add(raft->out, SK_EFFECT_REFUSE);
    effect->refuse.request = request;
    effect->refuse.why = why;
    effect->refuse.leader = raft->leader == raft->self ? 0 : raft->leader;
}

// ---- Open, close ----

static sk_replica *open_replica(const sk_setup *setup)
{
    SK_ASSERT(setup->member_count <= SK_MEMBERS_MAX);
    SK_ASSERT(setup->timing.heartbeat_active > 0 && setup->timing.heartbeat_idle >= setup->timing.heartbeat_active);
    SK_ASSERT(setup->timing.election_min > 0 && setup->timing.election_max >= setup->timing.election_min);
    SK_ASSERT(setup->limits.inflight_count_max > 0);
    SK_ASSERT(setup->lease.length <= SK_RAFT_LEASE_MS_MAX * SK_MS && setup->lease.drift_ppm < 1000000);
    sk_raft_replica *raft = sk_alloc_zeroed(sizeof *raft);
    raft->self = setup->self;
    raft->mark = setup->mark;
    raft->boot = setup->boot;
    raft->first_choice = setup->first_choice;
    raft->limits = setup->limits;
    raft->timing = setup->timing;
    raft->lease = setup->lease;
    raft->witness = setup->witness;
    raft->standby = setup->standby;
    raft->tie_break = setup->tie_break;
    raft->now = setup->now;
    sk_prng_init(&raft->prng, setup->seed);
    sk_raft_position base = {setup->recovery.snapshot_position, setup->recovery.snapshot_epoch};
    sk_raft_log_init(&raft->log, base, setup->limits.window_bytes_max);
    raft->commit = raft->stable = raft->applied = raft->base_shown = base.index;
    raft->term = base.term;
    sk_raft_seats_init(&raft->seats, setup->members, setup->member_count);
    if (base.index) sk_raft_seats_reset(&raft->seats, base.index, setup->recovery.snapshot_seats);
    sk_raft_seating_changed(raft);
    sk_raft_members_wanted(raft, &setup->wanted);
    sk_ring_init(&raft->memory.spans, sizeof(sk_raft_span));
    raft->memory.counted_at = raft->now;
    sk_ring_init(&raft->reads, sizeof(sk_raft_read));
    raft->election_at = raft->heartbeat_at = raft->quorum_until = raft->suspect_at = raft->batch_at = SK_NEVER;
    raft->trim_at = SK_NEVER;
    return (sk_replica *)(void *)raft;
}

static void close_replica(sk_replica *replica)
{
    sk_raft_replica *raft = own(replica);
    for (size_t i = 0; i < raft->peer_count; i++) sk_ring_deinit(&raft->peers[i].inflight);
    sk_free(raft->peers);
    sk_ring_deinit(&raft->reads);
    sk_ring_deinit(&raft->memory.spans);
    sk_raft_seats_deinit(&raft->seats);
    sk_raft_log_deinit(&raft->log);
    sk_free(raft);
}

// ---- Events ----

static void on_submit(sk_raft_replica *raft, uint64_t request, sk_slice command, sk_node_id origin, uint32_t weight)
{
    SK_ASSERT(request != 0);
    if (raft->role != SK_RAFT_LEADER || sk_raft_chartering(raft) || raft->transfer.draining) {
        sk_raft_refuse(raft, request, SK_ENOTLEADER);
        return;
    }
    if (raft->submits_pending + raft->reads_pending >= raft->limits.pending_max ||
        !sk_raft_log_admit(&raft->log, raft->applied, command.size, origin)) {
        sk_raft_sync_all(raft); // only durable entries make room
        sk_raft_refuse(raft, request, SK_EBUSY);
        return;
    }
    raft->submits_pending++;
    sk_raft_memory_append(raft, request, command, weight);
    sk_raft_peer *waiting = origin == raft->self ? NULL : sk_raft_peer_find(raft, origin);
    if (waiting) waiting->awaited = raft->log.last;
}

static void on_read(sk_raft_replica *raft, uint64_t request)
{
    SK_ASSERT(request != 0);
    if (!raft->leader || raft->witness) {
        sk_raft_refuse(raft, request, SK_ENOTLEADER);
    } else if (raft->submits_pending + raft->reads_pending >= raft->limits.pending_max) {
        sk_raft_refuse(raft, request, SK_EBUSY);
    } else {
        sk_raft_read_add(raft, request);
    }
}

static void on_link(sk_raft_replica *raft, const sk_event *event)
{
    sk_raft_peer *peer = sk_raft_peer_ensure(raft, event->link.peer);
    if (sk_raft_is_self(raft, peer)) return;
    if (event->link.up && event->link.mark != peer->mark) sk_raft_peer_replaced(raft, peer, event->link.mark);
    bool was_linked = peer->linked;
    peer->linked = event->link.up;
    peer->down = !event->link.up;
    if (!was_linked) peer->linked_at = raft->now;
    if (peer->down && raft->memory.deferred) raft->flush = true;
    if (peer->down && raft->leader == peer->id) sk_raft_sync_own(raft);
    if (event->link.round_trip) peer->round_trip = event->link.round_trip;
    if (raft->role == SK_RAFT_LEADER && !was_linked && event->link.up) {
        // Messages on the old link are lost: resume from its last acknowledgement, and send a heartbeat at once.
        peer->retries = 0;
        peer->pace = 0; // the new link may have a different speed
        if (peer->progress != SK_RAFT_SNAPSHOT) sk_raft_peer_restart(raft, peer, peer->matched + 1);
        sk_raft_heartbeat_to(raft, peer);
        raft->flush = true;
    }
    if (raft->role == SK_RAFT_LEADER && !event->link.up && peer->progress == SK_RAFT_SNAPSHOT) {
        sk_raft_snapshot_sent(raft, peer, raft->log.base, false);
    }
    if (raft->resting || raft->witnessed || raft->tie_break) raft->flush = true; // it may change who is needed
    if (event->link.up && !was_linked) sk_raft_election_link_up(raft);
    if (!event->link.up && raft->leader == peer->id) sk_raft_leader_link_down(raft);
}

static void on_durable(sk_raft_replica *raft, uint64_t number)
{
    SK_ASSERT(number <= raft->record_last);
    if (number <= raft->record_durable) return;
    raft->record_durable = number;
    sk_raft_measure_durable(raft);
    sk_raft_log_durable(&raft->log, number);
    sk_raft_base_show(raft);
    sk_raft_recovery_durable(raft);
    sk_raft_election_durable(raft);
    if (raft->role == SK_RAFT_LEADER) sk_raft_commit_advance(raft);
    if (raft->role == SK_RAFT_LEADER) sk_raft_announce(raft);
    if (raft->role == SK_RAFT_FOLLOWER) sk_raft_commit_announced(raft);
}

// Stops voting, acknowledging and leading for good. Called when the log cannot be read back.
void sk_raft_halt(sk_raft_replica *raft, const char *why)
{
    SK_ASSERT(raft->role != SK_RAFT_HALTED && why);
    sk_raft_become_follower(raft, raft->term, 0);
    for (uint64_t i = raft->applied + 1; i <= raft->log.last && raft->submits_pending; i++) {
        sk_raft_entry *entry = sk_raft_log_entry(&raft->log, i);
        if (!entry || !entry->request) continue;
        sk_raft_refuse(raft, entry->request, SK_EUNKNOWN);
        entry->request = 0;
        raft->submits_pending--;
    }
    sk_raft_reads_refuse(raft);
    sk_raft_set_role(raft, SK_RAFT_HALTED);
    raft->why = why;
    raft->election_at = raft->suspect_at = SK_NEVER;
    raft->flush = false;
}

static void leader_tick(sk_raft_replica *raft)
{
    for (size_t i = 0; i < raft->peer_count; i++) sk_raft_measure_lag(raft, &raft->peers[i]);
    sk_raft_lazy_tick(raft);
    sk_raft_heartbeat_tick(raft);
    if (raft->role != SK_RAFT_LEADER) return;
    sk_raft_witness_tick(raft);
    sk_raft_tie_tick(raft);
    sk_raft_members_tick(raft);
    sk_raft_seating_tick(raft);
    sk_raft_replicate(raft);
    sk_raft_memory_tick(raft);
    sk_raft_transfer_tick(raft);
}

static void on_tick(sk_raft_replica *raft)
{
    raft->flush = false;
    sk_raft_apply(raft);
    sk_raft_lease_grant_tick(raft);
    sk_raft_suspect_tick(raft);
    sk_raft_election_tick(raft);
    if (raft->role == SK_RAFT_LEADER) leader_tick(raft);
    sk_raft_peers_prune(raft);
    sk_raft_keep_for_peers(raft);
    sk_raft_reads_tick(raft);
    sk_raft_trim_tick(raft);
    if (raft->memory.syncing.wanted) sk_raft_sync_all(raft);
    sk_raft_uncount_tick(raft);
}

// ---- Received ----

// A sender of an older term is told ours, so that a leader or candidate left behind steps down
// (thesis 3.3, 9.6).
static void on_older_term(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    sk_raft_message answer = {.flags = SK_RAFT_REJECTED | sk_raft_answer_flags(raft), .term = raft->term};
    switch (message->kind) {
    case SK_RAFT_VOTE: answer.kind = SK_RAFT_VOTE_ANSWER; break;
    case SK_RAFT_APPEND:
    case SK_RAFT_HEARTBEAT: answer.kind = SK_RAFT_HEARTBEAT_ANSWER; break;
    case SK_RAFT_READ:
        answer.kind = SK_RAFT_READ_ANSWER;
        answer.boot = message->boot;
        answer.request = message->request;
        break;
    default: sk_raft_ignore(raft, SK_RAFT_IGNORE_old_term); return;
    }
    answer.boot = message->kind == SK_RAFT_READ ? message->boot : raft->boot;
    sk_raft_send(raft, from->id, &answer, 0, SK_SEND_URGENT);
}

static void dispatch(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    switch (message->kind) {
    case SK_RAFT_PREVOTE: sk_raft_on_prevote(raft, from, message); break;
    case SK_RAFT_PREVOTE_ANSWER: sk_raft_on_prevote_answer(raft, from, message); break;
    case SK_RAFT_VOTE: sk_raft_on_vote(raft, from, message); break;
    case SK_RAFT_VOTE_ANSWER: sk_raft_on_vote_answer(raft, from, message); break;
    case SK_RAFT_APPEND:
        if (!raft->witness) sk_raft_on_append(raft, from, message);
        break;
    case SK_RAFT_APPEND_ANSWER: sk_raft_on_append_answer(raft, from, message); break;
    case SK_RAFT_HEARTBEAT: sk_raft_on_heartbeat(raft, from, message); break;
    case SK_RAFT_HEARTBEAT_ANSWER: sk_raft_on_heartbeat_answer(raft, from, message); break;
    case SK_RAFT_READ: sk_raft_on_read(raft, from, message); break;
    case SK_RAFT_READ_ANSWER: sk_raft_on_read_answer(raft, from, message); break;
    case SK_RAFT_SUSPECT: sk_raft_on_suspect(raft, from, message); break;
    case SK_RAFT_TIMEOUT_NOW: sk_raft_on_timeout_now(raft, message); break;
    case SK_RAFT_DURABLE: sk_raft_on_durable(raft, from, message); break;
    case SK_RAFT_SYNC: sk_raft_on_sync(raft, from); break;
    case SK_RAFT_KIND_NONE:
    case SK_RAFT_KIND_END: SK_UNREACHABLE();
    }
}

static bool from_leader(const sk_raft_message *message)
{
    return message->kind == SK_RAFT_APPEND || message->kind == SK_RAFT_HEARTBEAT;
}

static void on_receive(sk_raft_replica *raft, sk_node_id id, sk_slice bytes, sk_ns arrived)
{
    sk_raft_message message;
    sk_raft_peer *from = sk_raft_peer_find(raft, id);
    if (!from || sk_raft_is_self(raft, from)) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_not_member);
        return;
    }
    if (!sk_raft_message_decode(bytes, &message)) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_malformed);
        return;
    }
    from->heard = raft->now;
    from->arrived = arrived;
    if (arrived && arrived <= from->sent) from->busy = raft->now;
    // Pre-votes bypass the term rules: a request changes no term, and a voter's term may be older than ours.
    if (message.kind == SK_RAFT_PREVOTE || (message.kind == SK_RAFT_PREVOTE_ANSWER && message.term <= raft->term)) {
        dispatch(raft, from, &message);
        return;
    }
    bool handed_over = message.flags & SK_RAFT_HANDED_OVER;
    if (message.kind == SK_RAFT_VOTE && message.term >= raft->term && !handed_over && sk_raft_sticky(raft, id)) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_leader_alive);
        return;
    }
    if (message.term < raft->term) {
        on_older_term(raft, from, &message);
        return;
    }
    if (message.term > raft->term) sk_raft_become_follower(raft, message.term, 0);
    if (from_leader(&message)) {
        if (raft->role == SK_RAFT_LEADER || (raft->leader && raft->leader != id)) {
            sk_raft_ignore(raft, SK_RAFT_IGNORE_second_leader);
            return;
        }
        sk_raft_leader_heard(raft, id, message.promise_ms);
    }
    dispatch(raft, from, &message);
}

// ---- Step ----

static void on_event(sk_raft_replica *raft, const sk_event *event)
{
    switch (event->kind) {
    case SK_EVENT_TICK: on_tick(raft); break;
    case SK_EVENT_LINK: on_link(raft, event); break;
    case SK_EVENT_RECEIVE: on_receive(raft, event->receive.from, event->receive.message, event->receive.arrived); break;
    case SK_EVENT_SUBMIT:
        on_submit(raft, event->submit.request, event->submit.command, event->submit.origin, event->submit.weight);
        break;
    case SK_EVENT_READ: on_read(raft, event->read.request); break;
    case SK_EVENT_MEMBERS:
        sk_raft_members_wanted(raft, &event->members);
        sk_raft_peers_prune(raft);
        break;
    case SK_EVENT_TRANSFER: sk_raft_transfer_begin(raft, event->transfer.to, event->transfer.within); break;
    case SK_EVENT_CONFIRMED:
    case SK_EVENT_OPTIONS: break;
    case SK_EVENT_POLICY:
        raft->policy = event->policy;
        raft->flush = true;
        break;
    case SK_EVENT_WAITING: sk_raft_await_leader(raft); break;
    case SK_EVENT_DURABLE: on_durable(raft, event->durable.number); break;
    case SK_EVENT_RECORDS:
        sk_raft_peer_records(raft, event);
        sk_raft_apply_records(raft, event);
        break;
    case SK_EVENT_SNAPSHOT_TAKEN:
        sk_raft_snapshot_taken(raft, (sk_raft_position){event->snapshot.position, event->snapshot.epoch});
        break;
    case SK_EVENT_SNAPSHOT_RECEIVED:
        sk_raft_snapshot_received(raft, (sk_raft_position){event->snapshot.position, event->snapshot.epoch},
                                  event->snapshot.seats);
        break;
    case SK_EVENT_SNAPSHOT_SENT: {
        sk_raft_peer *peer = sk_raft_peer_find(raft, event->snapshot.peer);
        if (!peer) break;
        sk_raft_snapshot_sent(raft, peer, (sk_raft_position){event->snapshot.position, event->snapshot.epoch},
                              event->snapshot.ok);
        break;
    }
    case SK_EVENT_SEAT: {
        sk_raft_peer *peer = sk_raft_peer_find(raft, event->seat.peer);
        if (peer) peer->successor = event->seat.mark;
        raft->flush = true;
        break;
    }
    }
}

static void on_event_halted(sk_raft_replica *raft, const sk_event *event)
{
    if (event->kind == SK_EVENT_SUBMIT) {
        sk_raft_refuse(raft, event->submit.request, SK_ENOTLEADER);
    } else if (event->kind == SK_EVENT_READ) {
        sk_raft_refuse(raft, event->read.request, SK_ENOTLEADER);
    } else if (event->kind == SK_EVENT_RECEIVE) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_halted);
    }
}

// A leader knows what was committed before its term only once an entry of that term is committed.
static uint64_t present(const sk_raft_replica *raft)
{
    if (raft->role == SK_RAFT_LEADER) return sk_raft_later(raft->commit, raft->term_start);
    return raft->told && sk_raft_log_term(&raft->log, raft->commit) == raft->term ? raft->told : UINT64_MAX;
}

static sk_status status(const sk_replica *replica)
{
    static const enum sk_role roles[SK_RAFT_ROLE_COUNT] = {
        [SK_RAFT_FOLLOWER] = SK_ROLE_FOLLOWER,   [SK_RAFT_PRECANDIDATE] = SK_ROLE_CANDIDATE,
        [SK_RAFT_CANDIDATE] = SK_ROLE_CANDIDATE, [SK_RAFT_LEADER] = SK_ROLE_LEADER,
        [SK_RAFT_HALTED] = SK_ROLE_HALTED,
    };
    const sk_raft_replica *raft = own_const(replica);
    // not serving until all founders have the charter
    bool waits = raft->role == SK_RAFT_LEADER && sk_raft_chartering(raft);
    enum sk_role role = waits ? SK_ROLE_CANDIDATE : roles[raft->role];
    if (role == SK_ROLE_FOLLOWER && !sk_raft_own(raft)->seat.votes) role = SK_ROLE_LEARNER;
    return (sk_status){.role = raft->witness ? SK_ROLE_WITNESS : role,
                       .leader = waits ? 0 : raft->leader,
                       .epoch = raft->term,
                       .first = raft->base_shown + 1,
                       .kept = sk_raft_earlier(raft->base_shown, raft->log.kept) + 1,
                       .last = raft->log.last,
                       .committed = raft->commit,
                       .applied = raft->applied,
                       .present = present(raft),
                       .at_risk = (uint32_t)(raft->commit - raft->stable),
                       .counted = raft->memory.counted,
                       .unsure = raft->memory.unsure,
                       .contradicted = raft->contradicted,
                       .recovering = raft->recovering,
                       .seated = sk_raft_own(raft)->seated || raft->witness,
                       .witness_refuses = raft->witness_refuses && !raft->leader,
                       .transferring = raft->transfer.until != 0,
                       .disk_latency = raft->disk,
                       .founding = sk_raft_cluster_number(raft),
                       .why =
                           raft->why || !raft->unreadable ? raft->why : "it cannot read entries that its peers need"};
}

static void step_end(sk_raft_replica *raft)
{
    sk_raft_state_write(raft);
    if (!raft->leader || raft->memory.syncing.stopping) sk_raft_sync_own(raft);
    sk_status now = status((const sk_replica *)(const void *)raft);
    if (now.role != raft->shown.role || now.leader != raft->shown.leader || now.epoch != raft->shown.epoch ||
        now.recovering != raft->shown.recovering || now.seated != raft->shown.seated ||
        now.founding != raft->shown.founding || now.transferring != raft->shown.transferring ||
        raft->seats.applied.entry.index != raft->configuration_shown) {
        raft->configuration_shown = raft->seats.applied.entry.index;
        sk_effects_add(raft->out, SK_EFFECT_STATUS);
        raft->shown = now;
    }
    raft->out = NULL;
#ifdef SK_VERIFY
    sk_raft_check(raft, false);
#endif
}

static void step(sk_replica *replica, const sk_event *event, sk_effects *out)
{
    sk_raft_replica *raft = own(replica);
    SK_ASSERT(raft->started && event->now >= raft->now);
    raft->now = event->now;
    raft->eager = event->eager;
    raft->crowded = event->crowded;
    raft->cache_max = event->cache_max;
    raft->memory.syncing = event->syncing;
    raft->out = out;
    if (raft->role == SK_RAFT_HALTED) {
        on_event_halted(raft, event);
    } else {
        sk_raft_trim_to_share(raft);
        on_event(raft, event);
    }
    step_end(raft);
}

static void recover(sk_replica *replica, const sk_record *record)
{
    SK_ASSERT(!own(replica)->started);
    sk_raft_recover(own(replica), record);
}

static void start(sk_replica *replica, sk_ns now, bool damaged, sk_effects *out)
{
    sk_raft_replica *raft = own(replica);
    SK_ASSERT(!raft->started && now >= raft->now);
    raft->now = now;
    raft->out = out;
    raft->started = true;
    sk_raft_start(raft, damaged);
    step_end(raft);
}

static sk_ns deadline(const sk_replica *replica)
{
    const sk_raft_replica *raft = own_const(replica);
    if (raft->role == SK_RAFT_HALTED) return SK_NEVER;
    if (raft->flush) return 0;
    sk_ns at = sk_raft_earlier(raft->election_at, sk_raft_reads_deadline(raft));
    at = sk_raft_earlier(at, sk_raft_earlier(raft->suspect_at, raft->trim_at));
    at = sk_raft_earlier(at, sk_raft_uncount_at(raft));
    if (raft->role != SK_RAFT_LEADER) return at;
    if (raft->memory.deferred) at = sk_raft_earlier(at, sk_raft_earlier(raft->memory.late_at, raft->memory.sync_at));
    at = sk_raft_earlier(at, sk_raft_earlier(raft->heartbeat_at, raft->quorum_until));
    at = sk_raft_earlier(at, raft->batch_at);
    if (raft->transfer.until) at = sk_raft_earlier(at, raft->transfer.until);
    for (size_t i = 0; i < raft->peer_count; i++) {
        const sk_raft_peer *peer = &raft->peers[i];
        if (peer->blocked_until > raft->now && !peer->down) at = sk_raft_earlier(at, peer->blocked_until);
    }
    return at;
}

static uint64_t fingerprint(const sk_replica *replica)
{
    return sk_raft_fingerprint(own_const(replica));
}

static sk_peer_status peer_status(const sk_replica *replica, sk_node_id id)
{
    const sk_raft_replica *raft = own_const(replica);
    for (size_t i = 0; i < raft->peer_count; i++) {
        const sk_raft_peer *peer = &raft->peers[i];
        if (peer->id != id) continue;
        const sk_raft_seat *applied = sk_raft_seat_find(&raft->seats.applied, id);
        bool self = sk_raft_is_self(raft, peer), leads = raft->role == SK_RAFT_LEADER && !self;
        bool outvoted = leads && peer->outvoted && peer == sk_raft_tie_partner(raft, SK_RAFT_NEW);
        return (sk_peer_status){.matched = leads && !peer->witness ? peer->matched : 0,
                                .held = leads ? peer->held : 0,
                                .round_trip = peer->round_trip,
                                .heard = peer->heard,
                                .linked = peer->linked,
                                .boot = leads ? peer->boot : 0,
                                .recovering = leads && peer->recovering,
                                .catching_up = leads && !peer->seat.votes && !sk_raft_caught_up(raft, peer),
                                .seat = peer->seat.mark,
                                .times = sk_raft_seats_now(&raft->seats)->times[peer->seat.id],
                                .vacant = sk_raft_seats_now(&raft->seats)->known && !peer->seat.mark,
                                .voter_sets = peer->seat.votes,
                                .votes = peer->seat.votes != 0,
                                .witness = peer->seat.witness || (self && raft->witness),
                                .absent = peer->seat.absent || (applied && applied->absent) || outvoted};
    }
    return (sk_peer_status){0};
}

static void seats(const sk_replica *replica, sk_buffer *out)
{
    const sk_raft_replica *raft = own_const(replica);
    const sk_raft_configuration *applied = &raft->seats.applied;
    uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX];
    if (applied->known) sk_buffer_append_slice(out, sk_raft_seats_encode_all(applied, bytes));
}

static void configuration(const sk_replica *replica, sk_configuration *out)
{
    sk_raft_members_report(own_const(replica), out);
}

static void check(const sk_replica *replica)
{
    sk_raft_check(own_const(replica), true);
}

static sk_replica_detail detail(const sk_replica *replica)
{
    const sk_raft_replica *raft = own_const(replica);
    return (sk_replica_detail){.durable = raft->log.durable, .precandidate = raft->role == SK_RAFT_PRECANDIDATE};
}

const sk_protocol sk_raft = {
    .name = "raft",
    .number = 1,
    .promise = "linearizable: every read sees every write that was answered before it began",
    .refuses = {.group_durability = "must sync before it answers, or a power cut could lose committed writes: a node "
                                    "that restarts without them can elect a leader that replaces what another has "
                                    "applied. Use DURABILITY always, and OPTION commit-delay to spare flash",
                .no_durability = SK_MUST_KEEP_VOTES},
    .commits_from_memory = true,
    .open = open_replica,
    .close = close_replica,
    .recover = recover,
    .start = start,
    .step = step,
    .deadline = deadline,
    .fingerprint = fingerprint,
    .status = status,
    .peer_status = peer_status,
    .seats = seats,
    .configuration = configuration,
    .check = check,
    .detail = detail,
    .describe = sk_raft_message_describe,
};
