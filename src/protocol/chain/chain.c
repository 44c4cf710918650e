// The row of chain: opening, starting, and passing events to the rules (replica.h).
#include "base/alloc.h"
#include "base/hash.h"
#include "base/phrases.h"
#include "protocol/chain/replica.h"

static sk_chain_replica *chain_of(const sk_replica *replica)
{
    return (sk_chain_replica *)(uintptr_t)replica;
}

static sk_replica *open_replica(const sk_setup *setup)
{
    sk_chain_replica *r = sk_alloc_zeroed(sizeof *r);
    r->trust = setup->trust;
    r->node = setup->self;
    r->mark = setup->mark;
    r->life = r->miner.nonce = sk_hash_mix(setup->seed, setup->boot);
    r->limits = setup->limits;
    r->wall_ms = setup->wall_ms;
    r->repair_at = r->miner.since = SK_NEVER;
    r->applied = r->snapshot = setup->recovery.snapshot_position;
    r->recovering = r->snapshot || sk_setup_is_replacement(setup); // unless a STATE record says otherwise
    sk_ring_init(&r->log, sizeof(sk_chain_block *));
    sk_ring_init(&r->side, sizeof(sk_chain_block *));
    sk_ring_init(&r->orphans, sizeof(sk_chain_block *));
    sk_ring_init(&r->pending.reads, sizeof(uint64_t));
    for (unsigned i = 0; i < SK_GENESIS_MEMBERS_MAX; i++) sk_ring_init(&r->members[i].pool, sizeof(sk_chain_pooled));
    sk_slice trails = {0};
    if (r->snapshot && !sk_chain_state_read(setup->recovery.snapshot_seats, &r->base, &trails))
        r->halted = "it was restored without its other members: copy its keys with READMODE local";
    sk_buffer_append_slice(&r->trails, trails);
    if (setup->witness) r->halted = SK_PHRASE_WITNESS;
    r->base.point.height = r->snapshot;
    return (sk_replica *)r;
}

static void close_replica(sk_replica *replica)
{
    sk_chain_replica *r = chain_of(replica);
    sk_ring *rings[] = {&r->log, &r->side, &r->orphans};
    for (size_t i = 0; i < sizeof rings / sizeof rings[0]; i++) {
        sk_chain_blocks_clear(rings[i]);
        sk_ring_deinit(rings[i]);
    }
    for (unsigned i = 0; i < SK_GENESIS_MEMBERS_MAX; i++) {
        sk_chain_pool_clear(r, i);
        sk_ring_deinit(&r->members[i].pool);
    }
    sk_ring_deinit(&r->pending.reads);
    sk_buffer_deinit(&r->pending.requests);
    sk_buffer_deinit(&r->miner.body);
    sk_buffer_deinit(&r->proof);
    sk_buffer_deinit(&r->trails);
    sk_buffer_deinit(&r->evidence[0]);
    sk_buffer_deinit(&r->evidence[1]);
    sk_buffer_deinit(&r->snapshot_state);
    sk_free(r);
}

static void recover(sk_replica *replica, const sk_record *record)
{
    sk_chain_replica *r = chain_of(replica);
    if (record->number > r->records) r->records = r->durable = record->number;
    if (record->kind == SK_RECORD_STATE) sk_chain_recover_state(r, record->payload);
    if (record->kind == SK_RECORD_ENTRY) sk_chain_recover_block(r, record->payload);
}

// ---- Status ----

// The genesis is known, and is that of our log.
static bool has_genesis(const sk_chain_replica *r)
{
    return !r->trust->problem && sk_digest_equal(&r->domain, &r->trust->domain);
}

// Ten times what the confirmations take, and a minute at least.
static sk_ns patience(const sk_replica *replica)
{
    const sk_chain_replica *r = chain_of(replica);
    sk_ns time = has_genesis(r) ? 10 * sk_chain_block_time(r) * r->trust->terms.confirmations : 0;
    return time > 60 * SK_S ? time : 60 * SK_S;
}

static sk_ns stalls_at(const sk_chain_replica *r)
{
    return sk_chain_is_open(r) ? r->waiting_since + patience((const sk_replica *)r) : SK_NEVER;
}

// Every running member leads, in that it takes its own clients' requests.
static enum sk_role role_of(const sk_chain_replica *r)
{
    if (r->running) return SK_ROLE_LEADER;
    return r->halted || r->trust->count ? SK_ROLE_HALTED : SK_ROLE_FOLLOWER; // it awaits the genesis
}

static const char *why_not(const sk_chain_replica *r)
{
    if (!r->running) return r->halted ? r->halted : r->trust->problem;
    if (r->recovering)
        return "this node's directory is new, damaged or a copy: it mines again once it is level with half of the "
               "power";
    if (!sk_chain_has_power(r, sk_chain_reachable(r))) return "too little of the space's power is reachable";
    if (stalls_at(r) > r->now) return NULL;
    if (r->transfer.needed) return "this node needs a snapshot that members with half of the power have signed";
    return "nothing becomes final: a member does not mine, or its blocks are refused. See SPACE CHAIN";
}

static sk_status status(const sk_replica *replica)
{
    const sk_chain_replica *r = chain_of(replica);
    return (sk_status){.role = role_of(r),
                       .leader = r->running ? r->node : 0,
                       .epoch = SK_CHAIN_EPOCH,
                       .first = r->snapshot + 1,
                       .last = sk_chain_tip(r)->point.height,
                       .committed = r->applied,
                       .present = r->applied,
                       .applied = r->applied,
                       .recovering = r->recovering && role_of(r) != SK_ROLE_HALTED,
                       .seated = true,
                       .why = why_not(r)};
}

static sk_peer_status peer_status(const sk_replica *replica, sk_node_id peer)
{
    const sk_chain_replica *r = chain_of(replica);
    unsigned index = sk_trust_index(r->trust, peer);
    if (!r->running || index == r->trust->count) return (sk_peer_status){0};
    const sk_chain_member *member = &r->members[index];
    uint64_t matched = sk_chain_holds(r, &member->tip) ? member->tip.height : member->final.height;
    return (sk_peer_status){.matched = index == r->self ? sk_chain_tip(r)->point.height : matched,
                            .round_trip = member->round_trip,
                            .heard = member->heard,
                            .linked = member->linked,
                            .recovering = member->recovering,
                            .votes = true};
}

// The fewest others with which we have a majority.
static uint32_t other_copies(const sk_replica *replica)
{
    const sk_chain_replica *r = chain_of(replica);
    uint32_t count = 0;
    if (!r->running) return 0;
    const sk_terms *terms = &r->trust->terms;
    for (unsigned taken = 1u << r->self; 2 * sk_chain_power_of(r, taken) <= terms->power_total; count++) {
        unsigned strongest = r->self;
        for (unsigned i = 0; i < r->trust->count; i++) {
            if (!(taken >> i & 1) && (strongest == r->self || terms->power[i] > terms->power[strongest])) strongest = i;
        }
        taken |= 1u << strongest;
    }
    return count;
}

static const sk_digest *vouched(const sk_replica *replica, sk_node_id from, uint64_t position, uint64_t size)
{
    const sk_chain_replica *r = chain_of(replica);
    const sk_chain_checkpoint *chosen = &r->transfer.chosen;
    bool expected = r->running && r->transfer.needed && r->trust->nodes[r->transfer.source] == from;
    return expected && chosen->point.height == position && chosen->size == size ? &chosen->point.hash : NULL;
}

// ---- Stepping ----

// The genesis comes late if this node has lost its catalogue.
static void begin(sk_chain_replica *r)
{
    static const sk_digest unknown;
    if (r->trust->problem) return;
    r->self = sk_trust_index(r->trust, r->node);
    if (r->halted) return;
    if (!sk_digest_equal(&r->domain, &unknown) && !has_genesis(r)) {
        r->halted = "the catalogue's genesis is not the one that this node's log began with";
        return;
    }
    r->running = true;
    r->domain = r->trust->domain;
    r->waiting_since = r->now;
    sk_chain_save(r);
    r->final_record = r->durable; // the final block is as we found it
}

static void advance(sk_chain_replica *r)
{
    if (has_genesis(r)) sk_chain_apply(r); // also what was final before a halt
    if (r->running) sk_chain_sync_advance(r);
    if (!sk_chain_should_mine(r)) r->miner.since = SK_NEVER;
    else if (r->miner.since == SK_NEVER) r->miner.since = r->now;
    if (role_of(r) == r->told) return;
    r->told = role_of(r);
    sk_effects_add(r->out, SK_EFFECT_STATUS);
}

static void start(sk_replica *replica, sk_ns now, bool damaged, sk_effects *out)
{
    sk_chain_replica *r = chain_of(replica);
    r->now = now;
    r->out = out;
    r->recovering |= damaged;
    if (!sk_chain_holds(r, &r->final)) { // a snapshot has passed it, or blocks are lost
        r->recovering |= r->final.height >= r->base.point.height;
        r->final = r->base.point;
        sk_buffer_clear(&r->proof);
    }
    begin(r);
    if (!r->running && damaged) sk_chain_save(r); // the node will not report this damage again
    advance(r);
}

static void on_receive(sk_chain_replica *r, const sk_event *event)
{
    unsigned from = sk_trust_index(r->trust, event->receive.from);
    sk_chain_message message;
    if (from == r->trust->count || from == r->self || !sk_chain_message_read(event->receive.message, &message)) return;
    r->members[from].heard = r->now;
    if (!r->running) {
        if (message.kind == SK_CHAIN_STATUS) sk_chain_send_evidence(r, 1u << from);
        return;
    }
    switch (message.kind) {
    case SK_CHAIN_BUNDLE: sk_chain_on_bundle(r, message.bytes); break;
    case SK_CHAIN_BLOCKS: sk_chain_on_blocks(r, from, &message); break;
    case SK_CHAIN_STATUS: sk_chain_on_status(r, from, &message, event->receive.arrived); break;
    case SK_CHAIN_ASK: sk_chain_on_ask(r, from, &message, event->receive.arrived); break;
    case SK_CHAIN_PROOF: sk_chain_on_proof(r, from, &message); break;
    case SK_CHAIN_NEED_STATE: sk_chain_on_need_state(r, from, &message); break;
    case SK_CHAIN_CHECKPOINT: sk_chain_on_checkpoint(r, from, &message); break;
    case SK_CHAIN_SEND_STATE: sk_chain_on_send_state(r, from, &message); break;
    case SK_CHAIN_KIND_END: SK_UNREACHABLE();
    }
}

static sk_ns mine_at(const sk_chain_replica *r)
{
    return r->miner.since == SK_NEVER ? SK_NEVER : r->miner.since + sk_chain_beat(r);
}

static void on_tick(sk_chain_replica *r)
{
    if (sk_chain_seal_at(r) <= r->now) sk_chain_seal(r);
    if (mine_at(r) <= r->now) sk_chain_mine(r);
    sk_chain_transfer_tick(r);
}

static void on_link(sk_chain_replica *r, const sk_event *event)
{
    unsigned member = sk_trust_index(r->trust, event->link.peer);
    if (member == r->trust->count || member == r->self) return;
    r->members[member].round_trip = event->link.round_trip;
    sk_chain_on_link(r, member, event->link.up);
}

// Members, seats and leadership are not the cluster's to decide, so their events are ignored.
static void step(sk_replica *replica, const sk_event *event, sk_effects *out)
{
    sk_chain_replica *r = chain_of(replica);
    r->now = event->now;
    r->out = out;
    if (event->kind == SK_EVENT_SUBMIT || event->kind == SK_EVENT_READ) {
        if (event->kind == SK_EVENT_READ) sk_chain_on_read(r, event->read.request);
        else sk_chain_on_submit(r, event->submit.request, event->submit.command);
        return;
    }
    r->wall_ms = event->wall_ms;
    if (!r->running) begin(r);
    if (event->kind == SK_EVENT_DURABLE) r->durable = event->durable.number;
    if (r->running && (!sk_chain_is_open(r) || !sk_chain_has_power(r, sk_chain_reachable(r))))
        r->waiting_since = r->now;
    if (has_genesis(r) && event->kind == SK_EVENT_LINK) on_link(r, event);
    if (has_genesis(r) && event->kind == SK_EVENT_RECEIVE) on_receive(r, event);
    if (r->running && event->kind == SK_EVENT_TICK) on_tick(r);
    if (r->running && event->kind == SK_EVENT_SNAPSHOT_TAKEN) sk_chain_on_snapshot_taken(r, event);
    if (r->running && event->kind == SK_EVENT_SNAPSHOT_RECEIVED)
        sk_chain_on_snapshot_received(r, event->snapshot.seats);
    advance(r);
}

static sk_ns deadline(const sk_replica *replica)
{
    const sk_chain_replica *r = chain_of(replica);
    if (!r->running) return SK_NEVER;
    bool may_stall = stalls_at(r) > r->now && sk_chain_has_power(r, sk_chain_reachable(r));
    const sk_ns times[] = {sk_chain_seal_at(r), mine_at(r), r->transfer.needed ? r->transfer.at : SK_NEVER,
                           may_stall ? stalls_at(r) : SK_NEVER};
    sk_ns at = r->repair_at;
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) at = times[i] < at ? times[i] : at;
    return at;
}

// ---- The rest of the row ----

static uint64_t fingerprint(const sk_replica *replica)
{
    const sk_chain_replica *r = chain_of(replica);
    return sk_hash64(sk_hash_mix(r->applied, r->recovering), &sk_chain_tip(r)->point.hash, sizeof(sk_digest));
}

static void check(const sk_replica *replica)
{
    const sk_chain_replica *r = chain_of(replica);
    SK_ASSERT(r->base.point.height <= r->snapshot && r->snapshot <= r->applied && r->applied <= r->final.height);
    SK_ASSERT(sk_chain_holds(r, &r->final) && r->pending.reads_sealed <= r->pending.reads.count);
    for (size_t i = 0; i < r->side.count; i++) {
        const sk_chain_header *header = &sk_chain_block_at(&r->side, i)->header;
        SK_ASSERT(!r->running || !sk_chain_better(&header->point, &sk_chain_tip(r)->point));
        SK_ASSERT(sk_chain_find(r, &header->parent) && !sk_chain_holds(r, &header->point));
    }
}

static sk_replica_detail detail(const sk_replica *replica)
{
    const sk_chain_replica *r = chain_of(replica);
    return (sk_replica_detail){.durable = r->durable == r->records ? sk_chain_tip(r)->point.height : r->applied};
}

static void show_block(const sk_chain_replica *r, const sk_chain_block *block, bool side, sk_mining_facts *out)
{
    const sk_chain_state *parent = sk_chain_find(r, &block->header.parent);
    sk_block_facts *shown = &out->blocks[out->block_count++];
    *shown = (sk_block_facts){.height = block->header.point.height,
                              .hash = block->header.point.hash,
                              .miner = r->trust->nodes[block->header.miner],
                              .side = side};
    for (unsigned i = 0; i < r->trust->count; i++)
        shown->bundles += (uint32_t)(block->state.last[i].number - parent->last[i].number);
}

static void facts(const sk_replica *replica, sk_mining_facts *out)
{
    const sk_chain_replica *r = chain_of(replica);
    *out = (sk_mining_facts){.tip = sk_chain_tip(r)->point.height,
                             .tip_hash = sk_chain_tip(r)->point.hash,
                             .final = r->final.height,
                             .final_hash = r->final.hash,
                             .mining = r->miner.since != SK_NEVER,
                             .power = r->trust->terms.power_total,
                             .power_reachable = r->running ? sk_chain_power_of(r, sk_chain_reachable(r)) : 0,
                             .side_blocks = r->side.count,
                             .orphans = r->orphans.count,
                             .mined = r->counts.mined,
                             .reorganisations = r->counts.reorganisations,
                             .deepest_reorganisation = r->counts.deepest,
                             .refused = r->counts.refused,
                             .refused_why = r->counts.refused_why,
                             .refused_from = r->counts.refused_from,
                             .unchecked = r->unchecked,
                             .compare = r->data == SK_CHAIN_COMPARABLE,
                             .evidence = {sk_buffer_slice(&r->evidence[0]), sk_buffer_slice(&r->evidence[1])}};
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (r->members[i].disputes) out->disputed_by = r->trust->nodes[i];
        out->pool_bundles += r->members[i].pool.count;
        out->pool_bytes += r->members[i].pool_size;
    }
    for (size_t i = r->log.count; i && out->block_count < SK_MINING_BLOCKS_SHOWN / 2; i--)
        show_block(r, sk_chain_block_at(&r->log, i - 1), false, out);
    for (size_t i = r->side.count; i && out->block_count < SK_MINING_BLOCKS_SHOWN; i--)
        show_block(r, sk_chain_block_at(&r->side, i - 1), true, out);
}

static bool batch(const sk_replica *replica, uint64_t position, sk_buffer *out)
{
    const sk_chain_replica *r = chain_of(replica);
    if (!r->running || position <= r->base.point.height || position > sk_chain_tip(r)->point.height) return false;
    sk_chain_write_batch(r, sk_chain_logged(r, position), false, out);
    return true;
}

// The node checks the terms and the signatures, since those also cover the space's name and prefix.
static const char *options_refused(sk_space_options all, sk_space_options given, bool created, sk_membership members)
{
    sk_trust trust;
    if (!created) return "the genesis of a chain space never changes: create another space and copy the keys";
    if (!sk_space_option(all, "members").data || !sk_space_option(all, "signatures").data)
        return "a chain space needs OPTION members and OPTION signatures: see skein help trust";
    const char *problem = sk_trust_read_miners(&trust, sk_space_option(all, "members"));
    if (problem) return problem;
    unsigned voters = 0;
    for (const sk_member *member = members.list; member < members.list + members.count; member++)
        voters += member->role == SK_MEMBER_VOTER && sk_trust_index(&trust, member->id) < trust.count;
    return voters == trust.count ? NULL
                                 : "each member of a chain space must be a voter of this cluster, and no witness";
}

static const char *const options[] = {"members", "signatures", "power", "confirmations", "block-ms", "power-min", NULL};

static const sk_mining_ops mining = {.facts = facts, .batch = batch, .patience = patience};

const sk_protocol sk_chain = {
    .name = "chain",
    .number = 7,
    .level = SK_LEVEL_3,
    .promise = "one order without a leader, final after some blocks; a cheat can halt it",
    .refuses = {.group_durability = SK_MUST_SYNC,
                .no_durability = "without a disk would forget its blocks in a power cut, and could make two histories "
                                 "final. Use DURABILITY always",
                .vote = "its members trust no coordinator",
                .chosen_leader = "cannot be chosen: this space has no leader",
                .changed_limit = "is part of this space's genesis, which never changes",
                .drop_without_force = "a space with a signed genesis can only be dropped with FORCE"},
    .timed_out = "-CLUSTERDOWN nothing becomes final here (SPACE INFO says why): certainly not applied, try again\r\n",
    .restore_note = "will be read-only (skein export --stale)",
    .why_leader = "every member mines",
    .created_only = true,
    .byzantine = true,
    .mining = &mining,
    .writable = "members with power-min percent of the power",
    .options = options,
    .options_help = "has the options members, signatures, power, confirmations, block-ms, power-min and memory-max",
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
    .describe = sk_chain_describe,
};
