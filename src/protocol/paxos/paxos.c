// The row of paxos. replica.h is the place to start reading.
#include "protocol/paxos/replica.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/phrases.h"

enum { HELD_BYTES_MAX = 16 * 1024 * 1024 };

static sk_paxos_replica *paxos_of(const sk_replica *replica)
{
    return (sk_paxos_replica *)(uintptr_t)replica;
}

// ---- Status ----

// NULL: it can serve clients.
static const char *why_unavailable(const sk_paxos_replica *paxos)
{
    if (paxos->witness) return SK_PHRASE_WITNESS_NO_PART;
    if (!paxos->own) return "it waits for a majority to admit it; if most disks were lost, see skein recover";
    return sk_paxos_is_quorum(&paxos->state.config, sk_paxos_reachable(paxos)) ? NULL : "it reaches no majority";
}

// As in every leaderless space, a replica that takes requests names itself as the leader.
static sk_status status(const sk_replica *replica)
{
    const sk_paxos_replica *paxos = paxos_of(replica);
    const sk_paxos_config *config = &paxos->state.config;
    const char *why = why_unavailable(paxos);
    bool joining = paxos->own & config->voters & ~config->old_voters;
    return (sk_status){.role = paxos->witness ? SK_ROLE_WITNESS
                               : why          ? SK_ROLE_FOLLOWER
                                              : SK_ROLE_LEADER,
                       .leader = why ? 0 : paxos->self,
                       .epoch = config->epoch,
                       .first = paxos->first,
                       .last = paxos->number,
                       .committed = paxos->number,
                       .applied = paxos->number,
                       .recovering = !paxos->witness && (!paxos->own || joining),
                       .seated = paxos->own != 0,
                       .why = joining && !why ? "registers are being copied" : why};
}

static void report(sk_paxos_replica *paxos)
{
    sk_status now = status((const sk_replica *)paxos), *was = &paxos->reported;
    if (now.role != was->role || now.epoch != was->epoch || now.recovering != was->recovering)
        sk_effects_add(paxos->out, SK_EFFECT_STATUS);
    *was = now;
}

static sk_peer_status peer_status(const sk_replica *replica, sk_node_id id)
{
    const sk_paxos_replica *paxos = paxos_of(replica);
    const sk_paxos_config *config = &paxos->state.config;
    const sk_paxos_peer *peer = sk_paxos_peer_find(paxos, id);
    sk_peer_status made = {.votes = sk_paxos_config_node(config, id) & config->voters};
    for (size_t i = 0; i < paxos->wanted_count; i++)
        made.witness |= paxos->wanted[i].id == id && paxos->wanted[i].role == SK_MEMBER_WITNESS;
    if (!peer || id == paxos->self) return made;
    made.linked = peer->linked;
    made.heard = peer->heard;
    made.round_trip = peer->round_trip;
    return made;
}

static void configuration(const sk_replica *replica, sk_configuration *out)
{
    const sk_paxos_replica *paxos = paxos_of(replica);
    const sk_paxos_config *config = &paxos->state.config;
    *out = (sk_configuration){.version = config->version, .joint = config->joint, .count = config->member_count};
    for (size_t i = 0; i < out->count; i++) {
        bool votes = (config->voters | config->old_voters) & sk_paxos_bit(i);
        out->list[i] = (sk_member){.id = config->ids[i], .role = votes ? SK_MEMBER_VOTER : SK_MEMBER_LEARNER};
    }
    out->settled = !config->joint && config->version == paxos->wanted_version;
    for (const sk_member *member = paxos->wanted; member < paxos->wanted + paxos->wanted_count; member++) {
        bool listed = sk_paxos_config_node(config, member->id);
        // A witness has nothing to wait for here.
        if (!listed && member->role == SK_MEMBER_WITNESS && out->count < SK_MEMBERS_MAX)
            out->list[out->count++] = *member;
        if (!listed && member->role == SK_MEMBER_VOTER) out->settled = false;
    }
}

static uint64_t fingerprint(const sk_replica *replica)
{
    const sk_paxos_replica *paxos = paxos_of(replica);
    return sk_hash_mix(paxos->digest, paxos->state.config.epoch);
}

static sk_replica_detail detail(const sk_replica *replica)
{
    const sk_paxos_replica *paxos = paxos_of(replica);
    return (sk_replica_detail){.durable = paxos->durable, .machine = paxos->machine, .recorded = !paxos->jobs.count};
}

static void check(const sk_replica *replica)
{
    const sk_paxos_replica *paxos = paxos_of(replica);
    SK_ASSERT(paxos->durable <= paxos->number && paxos->first <= paxos->number + 1);
    SK_ASSERT(paxos->own == sk_paxos_config_find(&paxos->state.config, paxos->self, paxos->state.incarnation));
    SK_ASSERT(paxos->own || !paxos->jobs.count);
    SK_ASSERT(paxos->jobs.requests <= paxos->limits.pending_max);
    for (const sk_list *at = paxos->jobs.all.next; at != &paxos->jobs.all; at = at->next) {
        const sk_paxos_job *job = SK_CONTAINER(at, sk_paxos_job, link);
        SK_ASSERT(job->first || (job->chore && !job->batch));
        SK_ASSERT(job->batch || !job->attempts);
        SK_ASSERT(sk_list_empty(&job->ready) ? job->wake != SK_NEVER : job->phase == SK_PAXOS_WAITING);
        SK_ASSERT(job->wake >= paxos->jobs.wake);
    }
}

// ---- Life cycle ----

static sk_replica *open_replica(const sk_setup *setup)
{
    SK_ASSERT(setup->machine && setup->machine->registers);
    sk_paxos_replica *paxos = sk_alloc_zeroed(sizeof *paxos);
    paxos->self = setup->self;
    paxos->mark = setup->mark;
    paxos->boot = setup->boot;
    paxos->witness = setup->witness;
    paxos->machine = setup->machine;
    paxos->ops = setup->machine->registers;
    paxos->limits = setup->limits;
    paxos->timing = setup->timing;
    paxos->now = setup->now;
    sk_prng_init(&paxos->prng, sk_hash_mix(sk_hash_mix(setup->seed, setup->boot), setup->mark));
    paxos->nonce = sk_prng_next(&paxos->prng) >> 1;
    sk_paxos_jobs_init(&paxos->jobs, (sk_hash_key){sk_prng_next(&paxos->prng), setup->seed});
    sk_paxos_copy_init(paxos);
    sk_paxos_members_init(paxos, setup);
    paxos->number = setup->recovery.snapshot_position;
    paxos->first = paxos->number + 1;
    if (paxos->number) sk_paxos_read_head(paxos, setup->recovery.snapshot_seats);
    return (sk_replica *)paxos;
}

static void close_replica(sk_replica *replica)
{
    sk_paxos_replica *paxos = paxos_of(replica);
    sk_paxos_jobs_deinit(&paxos->jobs);
    sk_paxos_peers_deinit(paxos);
    sk_free(paxos->seats);
    sk_ring_deinit(&paxos->listings);
    sk_buffer_deinit(&paxos->sweep_from);
    sk_buffer_deinit(&paxos->record);
    sk_buffer_deinit(&paxos->scratch);
    sk_buffer_deinit(&paxos->replies);
    sk_buffer_deinit(&paxos->patch);
    sk_buffer_deinit(&paxos->patched);
    sk_free(paxos);
}

static void recover(sk_replica *replica, const sk_record *record)
{
    sk_paxos_recover(paxos_of(replica), record);
}

static void seats(const sk_replica *replica, sk_buffer *out)
{
    sk_paxos_write_head(paxos_of(replica), out);
}

static void start(sk_replica *replica, sk_ns now, bool damaged, sk_effects *out)
{
    sk_paxos_replica *paxos = paxos_of(replica);
    paxos->now = now;
    paxos->out = out;
    uint64_t epoch_seen = sk_paxos_store_start(paxos);
    if (!paxos->witness) sk_paxos_members_start(paxos, damaged, epoch_seen);
}

// ---- Events ----

static void measure(sk_paxos_replica *paxos, sk_paxos_peer *peer, uint64_t sent_us)
{
    if (sent_us > paxos->now / SK_US) return;
    sk_ns sample = sk_paxos_earlier(paxos->now - sent_us * SK_US, paxos->timing.election_max);
    peer->round_trip = peer->round_trip ? (7 * peer->round_trip + sample) / 8 : sample;
}

static void on_items(sk_paxos_replica *paxos, sk_paxos_peer *peer, sk_paxos_set from, const sk_paxos_message *message)
{
    bool replies = message->kind == SK_PAXOS_REPLIES;
    if (replies) measure(paxos, peer, message->stamp);
    else peer->stamp = message->stamp;
    sk_reader reader = sk_reader_make(message->body);
    for (sk_paxos_item item; sk_paxos_item_read(&reader, &item);) {
        if (item.ballot.round > paxos->round) paxos->round = item.ballot.round;
        bool answers = replies && (item.verb == SK_PAXOS_HOLDS || item.verb == SK_PAXOS_ACCEPTED);
        if (answers) sk_paxos_note_answer(paxos, peer, message->stamp);
        if (replies && item.verb == SK_PAXOS_LACKS) sk_paxos_on_lacks(paxos, peer, message->stamp, &item);
        else if (replies) sk_paxos_on_reply(paxos, from, &item);
        else sk_paxos_serve(paxos, peer, &item);
    }
}

static void on_receive(sk_paxos_replica *paxos, const sk_event *event)
{
    sk_paxos_peer *peer = sk_paxos_peer_find(paxos, event->receive.from);
    sk_paxos_message message;
    if (!peer || !peer->linked || !paxos->state.incarnation) return;
    if (!sk_paxos_message_read(event->receive.message, &message)) return;
    peer->heard = paxos->now;
    if (message.kind == SK_PAXOS_STATE) {
        sk_paxos_on_state(paxos, peer, &message);
        report(paxos);
        return;
    }
    sk_paxos_set from = sk_paxos_config_find(&paxos->state.config, peer->id, message.incarnation);
    if (message.epoch != paxos->state.config.epoch || !from || !paxos->own) return; // I4
    if (paxos->disk_behind && message.kind != SK_PAXOS_REPLIES) {
        if (message.kind == SK_PAXOS_REQUESTS) peer->pull.wanted = ++paxos->generation; // catch up later
        paxos->tick_wanted = true;
    } else if (message.kind == SK_PAXOS_PULL) {
        sk_paxos_on_pull(paxos, peer, &message);
    } else if (message.kind == SK_PAXOS_PAGE) {
        sk_paxos_on_page(paxos, peer, &message);
    } else {
        on_items(paxos, peer, from, &message);
    }
}

static void on_tick(sk_paxos_replica *paxos)
{
    if (!paxos->state.incarnation) return;
    sk_paxos_members_tick(paxos);
    report(paxos);
    sk_paxos_copy_tick(paxos);
    sk_paxos_sweep_tick(paxos);
    sk_paxos_proposer_tick(paxos);
    sk_paxos_flush(paxos);
    paxos->tick_wanted = false;
}

static void step(sk_replica *replica, const sk_event *event, sk_effects *out)
{
    sk_paxos_replica *paxos = paxos_of(replica);
    SK_ASSERT(event->now >= paxos->now);
    paxos->out = out;
    paxos->now = event->now;
    paxos->wall_ms = event->wall_ms;
    paxos->sure_ms = event->sure_ms;
    paxos->agreed_ms = event->agreed_ms;
    paxos->disk_behind = event->disk_behind || paxos->held_bytes > HELD_BYTES_MAX;
    switch (event->kind) {
    case SK_EVENT_TICK: on_tick(paxos); break;
    case SK_EVENT_LINK: sk_paxos_on_link(paxos, event); break;
    case SK_EVENT_RECEIVE: on_receive(paxos, event); break;
    case SK_EVENT_SUBMIT: sk_paxos_submit(paxos, event); break;
    case SK_EVENT_READ: sk_paxos_on_listing(paxos, event->read.request); break;
    case SK_EVENT_MEMBERS: sk_paxos_on_members(paxos, &event->members); break;
    case SK_EVENT_SEAT:
        if (!paxos->witness) sk_paxos_on_seat(paxos, event);
        break;
    case SK_EVENT_DURABLE:
        paxos->durable = event->durable.number;
        paxos->held_bytes = 0;
        break;
    case SK_EVENT_SNAPSHOT_TAKEN:
        if (event->snapshot.position >= paxos->first) paxos->first = event->snapshot.position + 1;
        paxos->log_bytes = 0;
        paxos->snapshot_asked = false;
        break;
    default: break;
    }
}

static sk_ns deadline(const sk_replica *replica)
{
    const sk_paxos_replica *paxos = paxos_of(replica);
    if (!paxos->state.incarnation) return SK_NEVER;
    if (paxos->tick_wanted || sk_paxos_proposer_can_go_on(paxos)) return 0;
    sk_ns at = sk_paxos_earlier(sk_paxos_earlier(paxos->jobs.wake, paxos->members_at), sk_paxos_sweep_deadline(paxos));
    for (size_t i = 1; i < paxos->peer_count; i++) {
        if (paxos->peers[i]->pull.running) at = sk_paxos_earlier(at, paxos->peers[i]->pull.again_at);
    }
    return at;
}

const sk_protocol sk_paxos = {
    .name = "paxos",
    .number = 4,
    .promise = "each key is linearizable; no leader, so no request waits for an election",
    .kind = SK_KIND_REGISTERS,
    .refuses = {.group_durability = SK_MUST_SYNC,
                .no_durability = SK_MUST_SYNC,
                .local_reads = "may hold a value that was never chosen",
                .messages = true,
                .leader = SK_NO_LEADER,
                .members_without_majority = "needs most nodes with data to change its members"},
    .timed_out = "-CLUSTERDOWN no majority within request-timeout: certainly not applied, try again\r\n",
    .leaderless = true,
    .per_key = true,
    .created_only = true,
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
    .describe = sk_paxos_describe,
};
