// The protocol's row. Events only update the state; the tick at the end of the turn acts on it.
#include "protocol/primary/primary.h"

#include "base/alloc.h"
#include "base/hash.h"

sk_primary_peer *sk_primary_peer_of(const sk_primary_replica *replica, uint64_t id)
{
    for (size_t i = 0; i < replica->peer_count; i++) {
        if (replica->peers[i].id == id) return &replica->peers[i];
    }
    return NULL;
}

static sk_primary_peer *add_peer(sk_primary_replica *replica, sk_node_id id)
{
    sk_primary_peer *peer = sk_primary_peer_of(replica, id);
    if (peer || id == replica->self) return peer;
    replica->peers = sk_realloc(replica->peers, (replica->peer_count + 1) * sizeof *peer);
    peer = &replica->peers[replica->peer_count++];
    *peer = (sk_primary_peer){.id = id};
    sk_ring_init(&peer->inflight, sizeof(sk_primary_batch));
    sk_primary_progress_reset(replica, peer);
    return peer;
}

bool sk_primary_holds(const sk_primary_replica *replica, uint64_t node)
{
    if (node == replica->self && replica->witness) return false;
    return sk_primary_settings_list(&replica->settings, node) || sk_primary_view_copy(&replica->view, node);
}

sk_ns sk_primary_timeout(const sk_primary_replica *replica)
{
    return replica->settings.timeout ? replica->settings.timeout : replica->timing.election_max;
}

bool sk_primary_due(sk_primary_replica *replica, sk_ns at)
{
    if (at > replica->now) replica->tick_at = sk_primary_min(replica->tick_at, at);
    return at <= replica->now;
}

void sk_primary_send(sk_primary_replica *replica, sk_node_id to, sk_primary_message message)
{
    message.epoch = replica->epoch;
    sk_effect *effect = sk_effects_add(replica->out, SK_EFFECT_SEND);
    effect->send.to = to;
    effect->send.message = sk_primary_encode(&message, &replica->out->arena);
    effect->send.class = message.kind == SK_PRIMARY_APPEND ? SK_SEND_BULK : SK_SEND_URGENT;
}

void sk_primary_refuse(sk_primary_replica *replica, uint64_t request, int why)
{
    sk_effect *effect = sk_effects_add(replica->out, SK_EFFECT_REFUSE);
    effect->refuse.request = request;
    effect->refuse.why = why;
}

// ---- Status ----

static sk_node_id known_primary(const sk_primary_replica *replica)
{
    if (replica->role != SK_ROLE_FOLLOWER) return replica->role == SK_ROLE_LEADER ? replica->self : 0;
    if (sk_primary_holds(replica, replica->self)) return replica->primary;
    return replica->view.primary == replica->self ? 0 : (sk_node_id)replica->view.primary;
}

// K06: writes wait rather than settle for fewer copies.
static bool lacks_copies(const sk_primary_replica *replica)
{
    return replica->view.count - replica->view.slack < replica->settings.min_copies ||
           replica->view.lag > replica->settings.max_lag;
}

static uint32_t working_copies(const sk_primary_replica *replica)
{
    if (replica->role != SK_ROLE_LEADER) return (uint32_t)replica->view.count;
    uint32_t count = 1;
    for (size_t i = 0; i < replica->peer_count; i++)
        count += sk_primary_is_counted(&replica->view, &replica->peers[i]) &&
                 !sk_primary_is_failing(replica, &replica->peers[i]);
    return count;
}

static const char *why_not_writable(const sk_primary_replica *replica, const sk_status *status)
{
    if (!replica->view.epoch) return "it waits for its first primary";
    if (status->leader)
        return status->copies < replica->settings.min_copies ? "fewer copies than min-copies are in sync" : NULL;
    if (sk_primary_view_copy(&replica->view, replica->self) != replica->copy)
        return "it has no primary, and this copy is not in sync: bring back one that is, or accept a loss with OPTION "
               "force-primary";
    return replica->settings.manual
               ? "it has no primary, and failover is manual: bring it back, or name another with OPTION primary"
               : "it is changing its primary";
}

// A primary knows what was committed before its epoch only once an entry of that epoch is committed.
static uint64_t present(const sk_primary_replica *replica)
{
    if (replica->role == SK_ROLE_LEADER) return sk_primary_max(replica->commit, replica->start);
    bool is_told = replica->told && sk_primary_has(replica, (sk_raft_position){replica->commit, replica->epoch});
    return is_told ? replica->told : UINT64_MAX;
}

static sk_status status_of(const sk_replica *base)
{
    const sk_primary_replica *replica = (const sk_primary_replica *)base;
    sk_status status = {.role = replica->witness ? SK_ROLE_WITNESS : replica->role,
                        .leader = known_primary(replica),
                        .epoch = replica->epoch,
                        .first = replica->released + 1,
                        .kept = replica->log.kept == UINT64_MAX ? 0 : replica->log.kept + 1,
                        .last = replica->log.last,
                        .committed = replica->applied, // what is not applied yet may still be truncated
                        .applied = replica->applied,
                        .present = present(replica),
                        .recovering = replica->record_durable < replica->lost_record,
                        .seated = replica->seat == replica->mark,
                        .transferring = replica->successor != 0,
                        .remote = replica->filling || !sk_primary_holds(replica, replica->self),
                        .may_lose = replica->view.lag || replica->settings.max_lag,
                        .lost_at = replica->epoch > replica->view.epoch ? SK_NEVER : replica->lost_at,
                        .copies = working_copies(replica)};
    status.why = why_not_writable(replica, &status);
    return status;
}

// The node must know of a new role before it carries out anything that was done in that role.
static void show_status(sk_primary_replica *replica)
{
    sk_status now = status_of((sk_replica *)replica), *was = &replica->shown;
    if (now.role != was->role || now.leader != was->leader || now.epoch != was->epoch || now.remote != was->remote ||
        now.seated != was->seated || now.transferring != was->transferring || now.copies != was->copies)
        sk_effects_add(replica->out, SK_EFFECT_STATUS);
    *was = now;
}

static sk_peer_status peer_status(const sk_replica *base, sk_node_id id)
{
    const sk_primary_replica *replica = (const sk_primary_replica *)base;
    const sk_primary_peer *peer = sk_primary_peer_of(replica, id);
    bool in_sync = sk_primary_view_copy(&replica->view, id);
    sk_peer_status status = {.votes = in_sync && sk_primary_may_hand_over(replica),
                             .absent = !in_sync,
                             .remote = !sk_primary_holds(replica, id)};
    if (!peer && id != replica->self) return status;
    status.seat = peer ? peer->seat : replica->seat;
    status.times = peer ? peer->times : replica->times;
    if (!peer) return status;
    status.linked = peer->linked;
    status.heard = peer->heard;
    if (replica->role != SK_ROLE_LEADER || status.remote) return status;
    status.matched = peer->progress.matched;
    status.recovering = !sk_primary_is_counted(&replica->view, peer);
    return status;
}

// ---- Events ----

static void on_submit(sk_primary_replica *replica, uint64_t request, sk_slice command, sk_node_id origin)
{
    uint64_t before = replica->log.last;
    if (replica->role != SK_ROLE_LEADER) sk_primary_refuse(replica, request, SK_ENOTLEADER);
    else if (lacks_copies(replica)) sk_primary_refuse(replica, request, SK_EAGAIN);
    else if (replica->successor || replica->submits >= replica->limits.pending_max ||
             !sk_raft_log_admit(&replica->log, replica->applied, command.size, origin))
        sk_primary_refuse(replica, request, SK_EBUSY);
    else sk_primary_append(replica, replica->epoch, request, command);
    sk_primary_peer *waiting = replica->log.last > before ? sk_primary_peer_of(replica, origin) : NULL;
    if (waiting) waiting->progress.awaited = replica->log.last;
}

static void on_link(sk_primary_replica *replica, sk_primary_peer *peer, bool up)
{
    if (!peer || peer->linked == up) return;
    peer->linked = up;
    peer->down = !up;
    sk_primary_progress_reset(replica, peer);
    if (replica->role != SK_ROLE_FOLLOWER || up || (peer->id != replica->primary && peer->id != replica->view.primary))
        return;
    replica->primary = 0;
    // Long enough for a connection that was merely reset to come back.
    sk_ns grace = replica->settings.timeout ? replica->settings.timeout : replica->timing.election_min;
    replica->suspect_at = sk_primary_min(replica->suspect_at, replica->now + grace);
}

static void on_receive(sk_primary_replica *replica, sk_primary_peer *peer, sk_slice bytes)
{
    sk_primary_message message;
    if (!peer || !sk_primary_holds(replica, replica->self) || !sk_primary_decode(bytes, &message)) return;
    peer->heard = replica->now;
    if (message.epoch > replica->epoch) sk_primary_follow(replica, message.epoch);
    if (message.epoch < replica->epoch) { // K02
        if (message.kind == SK_PRIMARY_HEARTBEAT)
            sk_primary_send(replica, peer->id, (sk_primary_message){.kind = SK_PRIMARY_REPORT});
        return;
    }
    if (message.kind == SK_PRIMARY_READ) peer->progress.ship_at = 0; // the read waits for the entries we have gathered
    if (message.kind == SK_PRIMARY_REPORT) sk_primary_on_report(replica, peer, &message);
    else if (message.kind == SK_PRIMARY_READ) sk_primary_read_begin(replica, peer->id, message.id, message.round);
    else if (replica->role == SK_ROLE_FOLLOWER) sk_primary_on_primary(replica, peer->id, &message);
}

static void on_seat(sk_primary_replica *replica, const sk_event *event)
{
    sk_primary_peer *peer = add_peer(replica, event->seat.peer);
    *(peer ? &peer->seat : &replica->seat) = event->seat.mark;
    *(peer ? &peer->times : &replica->times) = event->seat.times;
}

// Applying comes last: its effects point into the log's window, which appending may evict.
static void on_tick(sk_primary_replica *replica)
{
    replica->tick_at = SK_NEVER;
    sk_primary_failover_tick(replica);
    show_status(replica);
    if (replica->role == SK_ROLE_LEADER) {
        sk_primary_in_sync_tick(replica);
        sk_primary_commit(replica);
        sk_primary_announce(replica);
    }
    if (replica->role == SK_ROLE_FOLLOWER) sk_primary_backup_tick(replica);
    else sk_primary_ship_tick(replica);
    sk_primary_apply(replica);
    sk_primary_reads_settle(replica);
}

static void on_snapshot(sk_primary_replica *replica, const sk_event *event)
{
    sk_raft_position position = {event->snapshot.position, event->snapshot.epoch};
    if (event->kind == SK_EVENT_SNAPSHOT_SENT)
        sk_primary_snapshot_sent(replica, sk_primary_peer_of(replica, event->snapshot.peer), event->snapshot.ok);
    else if (event->kind == SK_EVENT_SNAPSHOT_RECEIVED) sk_primary_snapshot_installed(replica, position);
    else if (position.index > replica->log.base.index) sk_raft_log_compact(&replica->log, position);
    if (replica->record_durable >= replica->barrier) replica->released = replica->log.base.index;
}

static void step(sk_replica *base, const sk_event *event, sk_effects *out)
{
    sk_primary_replica *replica = (sk_primary_replica *)base;
    replica->now = event->now;
    replica->out = out;
    replica->snapshot_ahead = event->snapshot_ahead;
    replica->tick_at = 0;
    switch (event->kind) {
    case SK_EVENT_SUBMIT:
        on_submit(replica, event->submit.request, event->submit.command, event->submit.origin);
        return;
    case SK_EVENT_TICK: on_tick(replica); return;
    case SK_EVENT_LINK: on_link(replica, add_peer(replica, event->link.peer), event->link.up); break;
    case SK_EVENT_RECEIVE:
        on_receive(replica, sk_primary_peer_of(replica, event->receive.from), event->receive.message);
        break;
    case SK_EVENT_READ: sk_primary_read_begin(replica, replica->self, replica->life, event->read.request); break;
    case SK_EVENT_DURABLE: sk_primary_durable(replica, event->durable.number); break;
    case SK_EVENT_RECORDS: sk_primary_fetched(replica, event); break;
    case SK_EVENT_SNAPSHOT_TAKEN:
    case SK_EVENT_SNAPSHOT_RECEIVED:
    case SK_EVENT_SNAPSHOT_SENT: on_snapshot(replica, event); break;
    case SK_EVENT_SEAT: on_seat(replica, event); break;
    case SK_EVENT_OPTIONS: sk_primary_take_options(replica, event->options); break;
    case SK_EVENT_POLICY: replica->reluctant = event->policy.campaign != SK_CAMPAIGN_FREELY; break;
    case SK_EVENT_TRANSFER:
        if (sk_primary_may_hand_over(replica))
            sk_primary_hand_over(replica, event->transfer.to, event->transfer.within);
        break;
    default: break;
    }
    show_status(replica);
}

// ---- The row ----

static sk_replica *open_replica(const sk_setup *setup)
{
    sk_primary_replica *replica = sk_alloc(sizeof *replica);
    *replica = (sk_primary_replica){.self = setup->self,
                                    .mark = setup->mark,
                                    .life = sk_hash_mix(setup->mark, setup->boot) >> 8,
                                    .witness = setup->witness,
                                    .limits = setup->limits,
                                    .timing = setup->timing,
                                    .now = setup->now,
                                    .role = SK_ROLE_FOLLOWER};
    if (replica->life == SK_PRIMARY_ANY_LIFE) replica->life++;
    sk_raft_position base = {setup->recovery.snapshot_position, setup->recovery.snapshot_epoch};
    sk_prng_init(&replica->prng, setup->seed ^ replica->life);
    sk_raft_log_init(&replica->log, base, setup->limits.window_bytes_max);
    sk_ring_init(&replica->reads, sizeof(sk_primary_read));
    replica->replayed = base;
    replica->commit = replica->applied = base.index;
    for (size_t i = 0; i < setup->wanted.count; i++) (void)add_peer(replica, setup->wanted.list[i].id);
    return (sk_replica *)replica;
}

static void close_replica(sk_replica *base)
{
    sk_primary_replica *replica = (sk_primary_replica *)base;
    for (size_t i = 0; i < replica->peer_count; i++) sk_ring_deinit(&replica->peers[i].inflight);
    sk_free(replica->peers);
    sk_raft_log_deinit(&replica->log);
    sk_ring_deinit(&replica->reads);
    sk_buffer_deinit(&replica->scratch);
    sk_free(replica);
}

static void recover(sk_replica *base, const sk_record *record)
{
    sk_primary_recover((sk_primary_replica *)base, record);
}

static void start(sk_replica *base, sk_ns now, bool damaged, sk_effects *out)
{
    sk_primary_replica *replica = (sk_primary_replica *)base;
    replica->now = now;
    replica->out = out;
    sk_primary_recovered(replica, damaged);
}

static sk_ns deadline(const sk_replica *base)
{
    return ((const sk_primary_replica *)base)->tick_at;
}

static uint64_t fingerprint(const sk_replica *base)
{
    const sk_primary_replica *replica = (const sk_primary_replica *)base;
    const uint64_t parts[] = {replica->role,        replica->epoch,    replica->copy,
                              replica->version,     replica->log.last, sk_raft_log_last_term(&replica->log),
                              replica->log.durable, replica->applied};
    uint64_t hash = 0;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) hash = sk_hash_mix(hash, parts[i]);
    return hash;
}

static const char *cannot_lead(const sk_replica *replica, sk_node_id peer)
{
    sk_peer_status status = peer_status(replica, peer);
    if (status.votes) return NULL;
    if (status.absent) return status.remote ? "has no copy" : "is not in sync";
    return "must be named by SPACE ALTER ... OPTION primary";
}

static uint32_t other_copies(const sk_replica *replica)
{
    return 1; // the primary
}

// Seats come from the catalogue, so a snapshot carries none.
static void seats(const sk_replica *base, sk_buffer *out) {}

static void check(const sk_replica *base)
{
    const sk_primary_replica *replica = (const sk_primary_replica *)base;
    sk_raft_log_check(&replica->log);
    SK_ASSERT(replica->log.base.index <= replica->applied && replica->applied <= replica->commit);
    SK_ASSERT(replica->commit <= replica->log.last && replica->verified <= replica->log.last);
    SK_ASSERT(sk_raft_log_last_term(&replica->log) <= replica->epoch);
    SK_ASSERT(replica->role == SK_ROLE_LEADER || !replica->submits);
    SK_ASSERT(replica->role == SK_ROLE_FOLLOWER ||
              (replica->view.epoch == replica->epoch && replica->view.primary == replica->self));
}

static sk_replica_detail detail(const sk_replica *base)
{
    const sk_primary_replica *replica = (const sk_primary_replica *)base;
    return (sk_replica_detail){.durable = replica->log.durable, .epoch_start = replica->start};
}

static const char *const options[] = {"nodes",   "replication",   "min-copies", "max-lag",      "failover",
                                      "primary", "force-primary", "timeout-ms", "commit-delay", NULL};

static const sk_protocol_variant variants[] = {
    {.words = "option replication sync option nodes", .nodes = 2},
    {.words = "option replication semi-sync option nodes", .nodes = 3},
    {.words = "option replication async option nodes", .nodes = 2, .may_lose = true},
    {0},
};

const sk_protocol sk_primary = {
    .name = "primary",
    .number = 6,
    .promise =
        "linearizable, with copies on chosen nodes; with replication async a failover loses up to max-lag writes",
    .variants = variants,
    .token = SK_TOKEN_POSITION,
    .refuses = {.group_durability = SK_MUST_SYNC,
                .no_durability = SK_MUST_KEEP_VOTES,
                .removal_of_copy = "OPTION nodes"},
    .restore_note = "will need OPTION force-primary before it serves: see Recovery in docs/programming/primary.md",
    .created_only = true,
    .primary_backup = true,
    .writable = "the primary, and min-copies copies in sync",
    .options = options,
    .options_help = "has the options nodes, replication, min-copies, max-lag, failover, primary, force-primary, "
                    "timeout-ms, memory-max, history-max, history-full and commit-delay",
    .options_refused = sk_primary_options_refused,
    .open = open_replica,
    .close = close_replica,
    .recover = recover,
    .start = start,
    .step = step,
    .deadline = deadline,
    .fingerprint = fingerprint,
    .status = status_of,
    .peer_status = peer_status,
    .failover_may_lose = true,
    .needs_no_majority = true,
    .has_chosen_holders = true,
    .cannot_lead = cannot_lead,
    .other_copies = other_copies,
    .seats = seats,
    .check = check,
    .detail = detail,
    .describe = sk_primary_describe,
};
