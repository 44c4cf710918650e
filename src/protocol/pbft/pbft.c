// The row of pbft: opening, starting, and passing events to the rules (replica.h).
#include "base/alloc.h"
#include "base/hash.h"
#include "base/phrases.h"
#include "protocol/pbft/replica.h"

static sk_pbft_replica *pbft_of(const sk_replica *replica)
{
    return (sk_pbft_replica *)(uintptr_t)replica;
}

// A life is a random number whose top bits tell its directory, so rule 11 needs nothing on disk.
static uint64_t life_in(sk_mark mark, uint64_t random)
{
    const uint64_t random_bits = UINT64_MAX >> 16;
    return (sk_hash_mix(0, mark) & ~random_bits) | (random & random_bits);
}

static sk_replica *open_replica(const sk_setup *setup)
{
    sk_pbft_replica *r = sk_alloc_zeroed(sizeof *r);
    r->trust = setup->trust;
    r->node = setup->self;
    r->mark = setup->mark;
    r->life = life_in(r->mark, sk_hash_mix(setup->seed, setup->boot));
    r->limits = setup->limits;
    r->timing = setup->timing;
    r->wall_ms = setup->wall_ms;
    r->view = 1;
    r->status_at = r->postponed_until = SK_NEVER;
    r->snapshot = setup->recovery.snapshot_position;
    r->recovering = r->snapshot || sk_setup_is_replacement(setup); // unless a STATE record says otherwise
    sk_ring_init(&r->log.entries, sizeof(sk_pbft_entry));
    sk_ring_init(&r->fetch.entries, sizeof(sk_pbft_entry));
    sk_ring_init(&r->outbox.reads, sizeof(uint64_t));
    if (r->snapshot && !sk_pbft_ordered_read(setup->recovery.snapshot_seats, &r->ordered))
        r->halted = "it was restored without its other members: copy its keys with READMODE local";
    if (setup->witness) r->halted = SK_PHRASE_WITNESS;
    r->ordered.point.position = r->snapshot;
    r->log.base = r->ordered.point;
    return (sk_replica *)r;
}

static void close_replica(sk_replica *replica)
{
    sk_pbft_replica *r = pbft_of(replica);
    sk_pbft_fetch_end(r);
    sk_pbft_log_truncate(&r->log, 0);
    sk_ring_deinit(&r->log.entries);
    for (unsigned i = 0; i < SK_PBFT_WINDOW; i++) sk_pbft_entry_deinit(&r->early[i]);
    for (unsigned i = 0; i < SK_TRUST_MEMBERS_MAX; i++) sk_buffer_deinit(&r->members[i].slot.bytes);
    sk_ring_deinit(&r->outbox.reads);
    sk_buffer_deinit(&r->outbox.requests);
    sk_buffer_deinit(&r->scratch);
    sk_free(r);
}

static void recover(sk_replica *replica, const sk_record *record)
{
    sk_pbft_recover(pbft_of(replica), record);
}

// ---- Status ----

static enum sk_role role_of(const sk_pbft_replica *r)
{
    if (!r->running) return r->halted || r->trust->count ? SK_ROLE_HALTED : SK_ROLE_FOLLOWER; // it awaits the genesis
    if (!sk_pbft_is_primary(r) || !sk_pbft_may_prepare(r)) return SK_ROLE_FOLLOWER;
    return r->has_base && r->durable >= r->view_record ? SK_ROLE_LEADER : SK_ROLE_CANDIDATE;
}

// Until the end of rule 9 is on disk, no vote leaves and a power cut undoes it. So we still count among the f.
static bool counts_as_recovering(const sk_pbft_replica *r)
{
    return r->recovering || r->durable < r->rejoin_record;
}

// Our own position, or the highest that more than f members have reported, so that liars cannot make us wait for ever.
static uint64_t present(const sk_pbft_replica *r)
{
    if (!r->running) return UINT64_MAX;
    uint64_t highest = sk_pbft_committed(r);
    unsigned heard = 1;
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (i == r->self || !r->members[i].reported) continue;
        heard++;
        unsigned as_far = 0;
        for (unsigned k = 0; k < r->trust->count; k++)
            as_far += k != r->self && r->members[k].committed >= r->members[i].committed;
        if (as_far > sk_trust_faults(r->trust) && r->members[i].committed > highest) highest = r->members[i].committed;
    }
    return heard >= sk_trust_quorum(r->trust) ? highest : UINT64_MAX;
}

static sk_status status(const sk_replica *replica)
{
    const sk_pbft_replica *r = pbft_of(replica);
    sk_status out = {.role = role_of(r),
                     .epoch = r->view,
                     .first = r->snapshot + 1,
                     .last = sk_pbft_log_tip(&r->log)->position,
                     .committed = sk_pbft_committed(r),
                     .applied = sk_pbft_committed(r),
                     .present = present(r),
                     .recovering = counts_as_recovering(r) && role_of(r) != SK_ROLE_HALTED,
                     .seated = true};
    if (r->running) out.leader = r->trust->nodes[sk_pbft_primary_of(r, r->view)];
    if (!r->running) out.why = r->halted ? r->halted : r->trust->problem;
    else if (!sk_pbft_reaches_quorum(r)) out.why = "too few members of the space are reachable";
    else if (counts_as_recovering(r))
        out.why = "this node's directory is new, damaged or a copy: it votes again once a quorum commits without it";
    return out;
}

static sk_peer_status peer_status(const sk_replica *replica, sk_node_id peer)
{
    const sk_pbft_replica *r = pbft_of(replica);
    unsigned index = sk_trust_index(r->trust, peer);
    if (!r->running || index == r->trust->count) return (sk_peer_status){0};
    const sk_pbft_member *member = &r->members[index];
    bool signed_commit = (r->commit.signers >> index & 1) && r->commit.point.position > member->committed;
    return (sk_peer_status){.matched = signed_commit ? r->commit.point.position : member->committed,
                            .round_trip = member->round_trip,
                            .heard = member->heard,
                            .linked = member->linked,
                            .votes = true};
}

static uint32_t other_copies(const sk_replica *replica)
{
    const sk_pbft_replica *r = pbft_of(replica);
    return r->running ? sk_trust_quorum(r->trust) - 1 : 0;
}

static const sk_digest *vouched(const sk_replica *replica, sk_node_id from, uint64_t position, uint64_t size)
{
    const sk_pbft_replica *r = pbft_of(replica);
    const sk_pbft_checkpoint *chosen = &r->transfer.chosen;
    bool expected = r->running && r->transfer.needed && r->trust->nodes[r->transfer.source] == from;
    return expected && chosen->point.position == position && chosen->size == size ? &chosen->point.history : NULL;
}

// ---- Stepping ----

// The genesis comes late if this node has lost its catalogue.
static void begin(sk_pbft_replica *r)
{
    static const sk_digest unknown;
    if (r->halted || r->trust->problem) return;
    if (!sk_digest_equal(&r->domain, &unknown) && !sk_digest_equal(&r->domain, &r->trust->domain)) {
        r->halted = "the catalogue's genesis is not the one that this node's log began with";
        return;
    }
    r->running = true;
    r->domain = r->trust->domain;
    r->self = sk_trust_index(r->trust, r->node);
    r->members[r->self].linked = true;
    r->mute = r->restarted; // rule 2 (B15)
    if (r->mute && sk_pbft_is_primary(r)) r->left = true;
    r->life_known = sk_pbft_last_life(r, sk_pbft_log_tip(&r->log)->position);
    r->decided = r->commit;
    if (r->life_known != life_in(r->mark, r->life_known)) r->life_known = 0; // an earlier life fetched it (rule 11)
    r->stalled_since = r->now;
    r->view_record = sk_pbft_save(r);
}

static void advance(sk_pbft_replica *r)
{
    for (uint64_t records = 0; r->running && records != r->records;) { // every rule that enables another writes one
        records = r->records;
        sk_pbft_order_advance(r);
        sk_pbft_commit_advance(r);
        sk_pbft_view_advance(r);
    }
    if (r->running) sk_pbft_status_advance(r);
    enum sk_role role = role_of(r);
    uint64_t view = r->running ? r->view : 0;
    if (role == r->told.role && view == r->told.epoch) return;
    r->told = (sk_status){.role = role, .epoch = view};
    sk_effects_add(r->out, SK_EFFECT_STATUS);
}

static void start(sk_replica *replica, sk_ns now, bool damaged, sk_effects *out)
{
    sk_pbft_replica *r = pbft_of(replica);
    r->now = now;
    r->out = out;
    r->recovering |= damaged;
    begin(r);
    if (!r->running && damaged) sk_pbft_save(r); // the node will not report this damage again
    advance(r);
}

// A quorum does not wait for our disk. If we took its batches faster than we write them, they would fill our memory, and
// the votes of other spaces would wait behind them in the node's log. We fetch them when the disk has caught up.
static bool is_outrun(const sk_pbft_replica *r, const sk_event *event)
{
    enum { RECORDS_OF_BATCH = 3 }; // itself, its lock and its commit
    return event->disk_behind && r->records - r->durable > (uint64_t)RECORDS_OF_BATCH * SK_PBFT_WINDOW;
}

static void on_receive(sk_pbft_replica *r, const sk_event *event)
{
    unsigned from = sk_trust_index(r->trust, event->receive.from);
    sk_pbft_message message;
    sk_pbft_proofs proofs;
    sk_pbft_vote vote;
    if (from == r->trust->count || !sk_pbft_message_read(event->receive.message, &message, &proofs)) return;
    r->members[from].heard = r->now;
    if (message.timeouts) sk_pbft_on_timeouts(r, message.timeouts);
    if (message.commit) sk_pbft_on_certificate(r, from, message.commit);
    if (message.lock) sk_pbft_on_certificate(r, from, message.lock);
    bool has_batches = message.kind == SK_PBFT_PRE_PREPARE || message.kind == SK_PBFT_BATCHES;
    if (has_batches && from != r->self && is_outrun(r, event)) return;
    switch (message.kind) {
    case SK_PBFT_BUNDLE: sk_pbft_on_bundle(r, message.bytes); break;
    case SK_PBFT_PRE_PREPARE:
    case SK_PBFT_NEW_VIEW: sk_pbft_on_proposal(r, &message); break;
    case SK_PBFT_PREPARE:
    case SK_PBFT_COMMIT:
        vote.point = message.point;
        vote.signature = message.signature;
        vote.verified = from == r->self;
        sk_pbft_on_vote(r, from, message.kind == SK_PBFT_COMMIT, &vote);
        break;
    case SK_PBFT_TIMEOUT: sk_pbft_on_timeout(r, from, &message); break;
    case SK_PBFT_STATUS: sk_pbft_on_status(r, from, &message, event->receive.arrived); break;
    case SK_PBFT_ASK: sk_pbft_on_ask(r, from, &message); break;
    case SK_PBFT_BATCHES: sk_pbft_on_batches(r, from, &message); break;
    case SK_PBFT_NEED_STATE: sk_pbft_on_need_state(r, from, &message); break;
    case SK_PBFT_CHECKPOINT: sk_pbft_on_checkpoint(r, from, &message); break;
    case SK_PBFT_SEND_STATE: sk_pbft_on_send_state(r, from, &message); break;
    case SK_PBFT_ABSTAIN: r->members[from].abstains = message.number; break;
    case SK_PBFT_KIND_END: SK_UNREACHABLE();
    }
}

static void on_tick(sk_pbft_replica *r)
{
    sk_pbft_commit_tick(r);
    sk_pbft_bundles_tick(r);
    if (sk_pbft_view_deadline(r) <= r->now) r->left = true;
    if (sk_pbft_propose_at(r) <= r->now) sk_pbft_propose(r);
    sk_pbft_fetch_tick(r);
    sk_pbft_transfer_tick(r);
}

static void on_link(sk_pbft_replica *r, const sk_event *event)
{
    unsigned member = sk_trust_index(r->trust, event->link.peer);
    if (member == r->trust->count || member == r->self) return;
    r->members[member].round_trip = event->link.round_trip;
    sk_pbft_on_link(r, member, event->link.up);
}

// Members, seats and leadership are not the cluster's to decide, so their events are ignored.
static void step(sk_replica *replica, const sk_event *event, sk_effects *out)
{
    sk_pbft_replica *r = pbft_of(replica);
    r->now = event->now;
    r->out = out;
    if (event->kind == SK_EVENT_SUBMIT || event->kind == SK_EVENT_READ) {
        if (event->kind == SK_EVENT_READ) sk_pbft_on_read(r, event->read.request);
        else sk_pbft_on_submit(r, event->submit.request, event->submit.command);
        return;
    }
    r->wall_ms = event->wall_ms;
    if (!r->running) begin(r);
    if (!r->running) return;
    if (!sk_pbft_is_unfinished(r) && r->members[sk_pbft_primary_of(r, r->view)].linked) r->stalled_since = r->now;
    switch (event->kind) {
    case SK_EVENT_TICK: on_tick(r); break;
    case SK_EVENT_LINK: on_link(r, event); break;
    case SK_EVENT_RECEIVE: on_receive(r, event); break;
    case SK_EVENT_DURABLE: sk_pbft_on_durable(r, event->durable.number); break;
    case SK_EVENT_SNAPSHOT_TAKEN: sk_pbft_on_snapshot_taken(r, event); break;
    case SK_EVENT_SNAPSHOT_RECEIVED: sk_pbft_on_snapshot_received(r, event->snapshot.seats); break;
    default: break;
    }
    advance(r);
}

static sk_ns deadline(const sk_replica *replica)
{
    const sk_pbft_replica *r = pbft_of(replica);
    if (!r->running) return SK_NEVER;
    const sk_ns times[] = {sk_pbft_propose_at(r),       r->postponed_until,
                           sk_pbft_bundles_deadline(r), sk_pbft_view_deadline(r),
                           sk_pbft_fetch_deadline(r),   r->transfer.needed ? r->transfer.at : SK_NEVER};
    sk_ns at = r->status_at;
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) at = times[i] < at ? times[i] : at;
    return at;
}

// ---- The rest of the row ----

static uint64_t fingerprint(const sk_replica *replica)
{
    const sk_pbft_replica *r = pbft_of(replica);
    uint64_t hash = sk_hash_mix(r->view, (uint64_t)(r->left | r->mute << 1 | r->recovering << 2));
    hash = sk_hash64(hash, &r->lock.point.history, sizeof(sk_digest));
    hash = sk_hash64(hash, &sk_pbft_log_tip(&r->log)->history, sizeof(sk_digest));
    return sk_hash_mix(hash, sk_pbft_committed(r));
}

static void check(const sk_replica *replica)
{
    const sk_pbft_replica *r = pbft_of(replica);
    SK_ASSERT(r->log.base.position <= r->snapshot && r->snapshot <= sk_pbft_committed(r));
    SK_ASSERT(sk_pbft_log_holds(&r->log, &r->ordered.point));
    SK_ASSERT(r->lock.point.view <= r->view && r->timeouts.view < r->view);
    SK_ASSERT(r->outbox.reads_sealed <= r->outbox.reads.count && !r->scratch.size);
    SK_ASSERT(!r->members[r->self].slot.bytes.size || sk_pbft_is_due(r, r->self));
}

static sk_replica_detail detail(const sk_replica *replica)
{
    const sk_pbft_replica *r = pbft_of(replica);
    return (sk_replica_detail){.durable = r->durable == r->records ? sk_pbft_log_tip(&r->log)->position : r->snapshot};
}

static bool has_blank(sk_slice text)
{
    while (text.size && text.data[text.size - 1] > ' ') text.size--;
    return text.size != 0;
}

// The node checks the signatures, since they cover the space's name and prefix.
static const char *options_refused(sk_space_options all, sk_space_options given, bool created, sk_membership members)
{
    sk_trust trust;
    if (!created) return "the genesis of a pbft space never changes: create another space and copy the keys";
    if (!sk_space_option(all, "members").data || !sk_space_option(all, "signatures").data)
        return "a pbft space needs OPTION members and OPTION signatures: see skein help trust";
    if (has_blank(sk_space_option(all, "members")) || has_blank(sk_space_option(all, "signatures")))
        return "members and signatures hold a blank or a line end: separate them by commas alone";
    const char *problem = sk_trust_read_members(&trust, sk_space_option(all, "members"));
    if (problem) return problem;
    unsigned voters = 0;
    for (const sk_member *member = members.list; member < members.list + members.count; member++)
        voters += member->role == SK_MEMBER_VOTER && sk_trust_index(&trust, member->id) < trust.count;
    return voters == trust.count ? NULL : "each member of a pbft space must be a voter of this cluster, and no witness";
}

static const char *const options[] = {"members", "signatures", NULL};

const sk_protocol sk_pbft = {
    .name = "pbft",
    .number = 5,
    .promise = "linearizable at honest members, while fewer than a third of the members lie",
    .refuses = {.group_durability = SK_MUST_SYNC,
                .no_durability = SK_MUST_KEEP_VOTES,
                .vote = "its members trust no coordinator",
                .chosen_leader = "cannot be chosen: the members of this space take turns",
                .changed_limit = "is part of this space's genesis, which never changes",
                .drop_without_force = "a space with a signed genesis can only be dropped with FORCE"},
    .restore_note = "will be read-only (skein export --stale)",
    .why_leader = "its members take turns",
    .created_only = true,
    .byzantine = true,
    .writable = "signed votes of a quorum: 3 of 4 members, 4 of 5 or 6, 5 of 7",
    .options = options,
    .options_help = "has the options members, signatures and memory-max",
    .options_refused = options_refused,
    .open = open_replica,
    .close = close_replica,
    .recover = recover,
    .start = start,
    .step = step,
    .deadline = deadline,
    .fingerprint = fingerprint,
    .status = status,
    .peer_status = peer_status,
    .other_copies = other_copies,
    .vouched = vouched,
    .check = check,
    .detail = detail,
    .describe = sk_pbft_describe,
};
