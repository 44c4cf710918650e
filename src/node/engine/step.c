#include "node/engine/step.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/prefetch.h"
#include "node/engine/answers.h"
#include "node/engine/byzantine.h"
#include "node/engine/confirm.h"
#include "node/engine/durability.h"
#include "node/engine/mend.h"
#include "node/engine/offer.h"
#include "node/engine/risk.h"
#include "node/history/history.h"
#include "node/members/wall.h"
#include "node/space/timekeeper.h"
#include "redis/notice.h"
#include "protocol/mining.h"

enum { FLASH_READ_WORK = 2000 }; // units; about what an SD card takes

typedef struct held_send {
    uint64_t after;
    sk_node_id to;
    bool urgent;
    uint8_t *message;
    size_t size;
} held_send;

// A read of the log under way.
typedef struct fetch {
    sk_wal_read read;
    sk_list link;
    bool is_replay, waits; // see start_replay
} fetch;

// A submit's request: origin, the low bits of its boot (a peer's earlier life may have submits in flight), number.
enum { SUBMIT_NUMBER_BITS = 40, SUBMIT_BOOT_BITS = SK_BOOT_COUNT_BITS };

uint64_t sk_submit_id(const sk_envelope *envelope)
{
    SK_ASSERT(envelope->number < (uint64_t)1 << SUBMIT_NUMBER_BITS);
    uint64_t boot_bits = envelope->boot & (((uint64_t)1 << SUBMIT_BOOT_BITS) - 1);
    return ((uint64_t)envelope->origin << SUBMIT_BOOT_BITS | boot_bits) << SUBMIT_NUMBER_BITS | envelope->number;
}

void sk_engine_step_init(sk_engine *engine)
{
    sk_ring_init(&engine->held, sizeof(held_send));
    sk_ring_init(&engine->own, sizeof(held_send));
    sk_list_init(&engine->fetches);
    sk_backlog_init(&engine->backlog);
}

static void drop_messages(sk_ring *ring)
{
    for (size_t i = 0; i < ring->count; i++) sk_free(((held_send *)sk_ring_at(ring, i))->message);
    sk_ring_deinit(ring);
}

void sk_engine_step_deinit(sk_engine *engine)
{
    while (!sk_list_empty(&engine->fetches)) {
        fetch *one = SK_CONTAINER(engine->fetches.next, fetch, link);
        sk_list_remove(&one->link);
        sk_free(one);
    }
    drop_messages(&engine->held);
    drop_messages(&engine->own);
    sk_answers_deinit(engine);
    sk_backlog_deinit(&engine->backlog);
}

// ---- Effects ----

static void send_now(sk_engine *engine, sk_node_id to, sk_slice message, bool urgent)
{
    if (to == engine->env->identity.node) {
        held_send *own = sk_ring_push(&engine->own);
        *own = (held_send){.to = to, .message = sk_alloc(message.size), .size = message.size};
        memcpy(own->message, message.data, message.size);
        return;
    }
    sk_peer *peer = sk_members_peer(engine->members, to);
    if (urgent && peer && peer->linked && !engine->byzantine) sk_space_clock_tell(&engine->space.clock, peer, false);
    // Without a leader every node needs a majority's wall clocks, and the peer may have lost our frame.
    if (engine->space.protocol->leaderless && peer && peer->linked)
        sk_space_clock_tell(&engine->all->spaces->list[SK_SPACE_SYSTEM]->clock, peer, false);
    if (!urgent && message.size >= SK_ENGINE_LARGE_MIN) sk_peers_hurry(engine->members);
    if (urgent) sk_peer_queue(engine->members, to, SK_FRAME_PROTOCOL, engine->space.id, message, true);
    else sk_ahead_queue(&engine->pending.proposals.ahead, to, SK_FRAME_PROTOCOL, message);
}

static void on_send(sk_engine *engine, const sk_effect *effect)
{
    bool urgent = effect->send.class == SK_SEND_URGENT;
    if (effect->send.after <= engine->durable_number) {
        send_now(engine, effect->send.to, effect->send.message, urgent);
        return;
    }
    sk_engine_ask_sync(engine);
    held_send *held = sk_ring_push(&engine->held);
    *held = (held_send){.after = effect->send.after,
                        .to = effect->send.to,
                        .urgent = urgent,
                        .message = sk_alloc(effect->send.message.size),
                        .size = effect->send.message.size};
    memcpy(held->message, effect->send.message.data, held->size);
}

enum { REPLAYED_BYTES_MAX = 256 * 1024 }; // in one piece. Small entries take ten times that until they are applied

static fetch *last_fetch(const sk_engine *engine)
{
    return sk_list_empty(&engine->fetches) ? NULL : SK_CONTAINER(engine->fetches.previous, fetch, link);
}

// Only the last can wait, since answers must come in order.
static void start_waiting_fetch(sk_engine *engine)
{
    fetch *one = last_fetch(engine);
    if (!one || !one->waits) return;
    one->waits = false;
    sk_wal_read_start(engine->all->wal, &one->read);
}

// The log is read faster than it is applied, and would pile up in the backlogs: a node could not start in the memory that
// it ran in. So a space reads its next piece when neither it nor a space with a lower id has one. It never waits for a
// higher id: one piece of a program's costly writes may take minutes, and readings and alarms come first.
static void start_replay(const sk_engines *engines)
{
    for (size_t i = 0; i < engines->spaces->count; i++) {
        sk_engine *engine = sk_engine_of(engines->spaces->list[i]);
        const fetch *one = last_fetch(engine);
        if (engine->space.closing || engine->space.rehearsal) continue; // a long entry delays only its own space
        if (engine->backlog.waiting.count && !engine->backlog.halted && sk_space_replays(&engine->space)) return;
        if (!one || !one->is_replay) continue;
        start_waiting_fetch(engine);
        return;
    }
}

bool sk_engine_is_fetching(const sk_engine *engine)
{
    const fetch *one = last_fetch(engine);
    return one && (!one->waits || engine->fetches.next != &one->link);
}

static void on_fetched(sk_wal_read *read)
{
    fetch *one = SK_CONTAINER(read, fetch, read);
    sk_engine *engine = read->owner;
    sk_list_remove(&one->link);
    if (read->error == SK_ECORRUPT || read->error == SK_EIO) engine->all->damage_suspected = true;
    sk_engine_step(
        engine,
        (sk_event){.kind = SK_EVENT_RECORDS,
                   .records = {.from = read->from, .list = read->list, .count = read->count, .error = read->error}});
    if (one->is_replay) start_replay(engine->all);
    sk_free(one);
}

static void on_fetch(sk_engine *engine, const sk_effect *effect)
{
    fetch *one = sk_alloc_zeroed(sizeof *one);
    engine->fetched++;
    start_waiting_fetch(engine);
    sk_list_push_back(&engine->fetches, &one->link);
    one->read.space = engine->space.id;
    one->read.from = effect->fetch.from;
    one->read.to = effect->fetch.to;
    const sk_node_config *config = &engine->env->config;
    size_t of_link = config->peer_output_max / 8, bytes = effect->fetch.bytes < of_link ? effect->fetch.bytes : of_link;
    one->read.bytes_max = bytes > config->limits.message_bytes_max ? bytes : config->limits.message_bytes_max;
    one->read.done = on_fetched;
    one->read.owner = engine;
    one->waits = true;
    one->is_replay = sk_space_replays(&engine->space) &&
                     effect->fetch.from == sk_backlog_handed(&engine->backlog, engine->space.applied) + 1;
    if (one->is_replay && one->read.bytes_max > REPLAYED_BYTES_MAX) one->read.bytes_max = REPLAYED_BYTES_MAX;
    one->read.may_grow = one->is_replay; // a copy of unapplied entries is one batch (relog.h)
    if (one->is_replay) start_replay(engine->all);
    else start_waiting_fetch(engine);
}

static void on_refuse(sk_engine *engine, const sk_effect *effect)
{
    uint64_t request = effect->refuse.request;
    if (request & SK_READ_REQUEST) {
        sk_reads_refused(&engine->pending.reads, request, effect->refuse.why);
        return;
    }
    engine->refused = request;
    sk_node_id origin = (sk_node_id)(request >> (SUBMIT_NUMBER_BITS + SUBMIT_BOOT_BITS));
    uint64_t boot_bits = request >> SUBMIT_NUMBER_BITS & (((uint64_t)1 << SUBMIT_BOOT_BITS) - 1);
    uint64_t number = request & (((uint64_t)1 << SUBMIT_NUMBER_BITS) - 1);
    if (origin == 0) {
        sk_space_clock_refused(&engine->space.clock);
    } else if (origin == engine->env->identity.node) {
        sk_proposals_refused(&engine->pending.proposals, number, effect->refuse.why);
    } else {
        const sk_peer *peer = sk_members_peer(engine->members, origin);
        if (peer && (peer->boot & (((uint64_t)1 << SUBMIT_BOOT_BITS) - 1)) == boot_bits)
            sk_forward_refuse(&engine->pending.forwards, origin, number, effect->refuse.why);
    }
}

void sk_engine_refuse(sk_engine *engine, const sk_envelope *envelope, int why)
{
    on_refuse(engine, &(sk_effect){.refuse = {.request = sk_submit_id(envelope), .why = why}});
}

// In reverse, because an origin resumes at the request that was refused last.
void sk_engine_refuse_waiting(sk_engine *engine, int why)
{
    sk_envelope waiting;
    while (sk_scripts_take_last(&engine->space.scripts, &waiting)) {
        sk_engine_refuse(engine, &waiting, why);
        sk_free((void *)(uintptr_t)waiting.command.data);
    }
}

static void note_doubts(sk_engine *engine)
{
    const sk_space *space = &engine->space;
    sk_mining_facts facts;
    space->protocol->mining->facts(space->replica, &facts);
    engine->all->damage_suspected |= facts.compare; // the scrub compares the replicas
    if (facts.disputed_by)
        sk_log(engine->env->sink, SK_LOG_ERROR, "msg=\"a member disputes what is final\" space=%s member=%u",
               space->name, facts.disputed_by);
    if (facts.unchecked)
        sk_log(engine->env->sink, SK_LOG_WARN,
               "msg=\"a snapshot could not be traced back to what was final here\" space=%s height=%llu", space->name,
               (unsigned long long)facts.unchecked);
}

static void on_status(sk_engine *engine)
{
    sk_space *space = &engine->space;
    sk_status status = space->protocol->status(space->replica);
    bool elected =
        status.role == SK_ROLE_LEADER && (space->status.role != SK_ROLE_LEADER || status.epoch != space->status.epoch);
    if (status.leader != space->status.leader || status.epoch != space->status.epoch ||
        status.role != space->status.role) {
        static const char *const roles[] = {"follower", "candidate", "leader", "learner", "halted", "witness"};
        sk_log(engine->env->sink, space->id == SK_SPACE_DEFAULT ? SK_LOG_INFO : SK_LOG_DEBUG,
               "msg=\"status\" space=%s role=%s leader=%u epoch=%llu%s%s", space->name, roles[status.role],
               status.leader, (unsigned long long)status.epoch, status.why ? " why=" : "",
               status.why ? status.why : "");
    }
    if (space->protocol->mining) note_doubts(engine);
    if (space->protocol->mining && status.role == SK_ROLE_HALTED && sk_space_leads(space))
        sk_log(engine->env->sink, SK_LOG_ERROR, "msg=\"space halted\" space=%s why=\"%s\"", space->name, status.why);
    if (status.copies != space->status.copies && status.role == SK_ROLE_LEADER)
        sk_log(engine->env->sink, status.copies < space->status.copies ? SK_LOG_WARN : SK_LOG_INFO,
               "msg=\"copies in sync\" space=%s count=%u", space->name, status.copies);
    if (sk_space_leads(space) && status.role != SK_ROLE_LEADER && !engine->byzantine) {
        sk_peers_forget(engine->members, SK_FRAME_PROTOCOL, space->id);
        sk_peers_forget(engine->members, SK_FRAME_AHEAD, space->id);
    }
    if (status.remote && !space->status.remote && *space->all->listeners) // nothing else would wake them any more
        sk_notice_add(&space->notices, &(sk_notice){.kind = SK_NOTICE_ALL_KEYS});
    if (status.contradicted)
        sk_log(engine->env->sink, SK_LOG_ERROR, "msg=\"this node must start again\" space=%s why=\"%s\"", space->name,
               status.why);
    engine->all->contradicted |= status.contradicted;
    space->status = status;
    engine->all->spaces->status_changed = true;
    bool resigned = space->clock.leading && status.role != SK_ROLE_LEADER;
    if ((elected || resigned) && sk_protocol_trusts_leader(space->protocol)) {
        sk_space_clock_office(&space->clock, elected, status.epoch);
        sk_timekeeper_office(space);
    }
    if (elected || status.role != SK_ROLE_LEADER) sk_engine_refuse_waiting(engine, SK_ENOTLEADER);
    if (elected) sk_forward_forget(&engine->pending.forwards);
}

static void on_answer(sk_engine *engine, const sk_effect *effect)
{
    uint64_t number = effect->answer.request & (((uint64_t)1 << SUBMIT_NUMBER_BITS) - 1);
    if (effect->answer.after > engine->durable_number) sk_engine_ask_sync(engine);
    sk_answers_hold(engine, effect->answer.after, number, effect->answer.reply);
}

// Only queued, because no step may begin inside this one.
static void on_alter(sk_engine *engine, const sk_effect *effect)
{
    sk_proposals *system = &sk_engine_of(engine->all->spaces->list[SK_SPACE_SYSTEM])->pending.proposals;
    if (sk_proposals_full(system) || engine->env->stopping) return;
    sk_buffer request = {0};
    sk_catalogue_write_swap(&request, engine->space.id, effect->alter);
    (void)sk_proposals_add(system, &(sk_proposal){.task = {.command = sk_buffer_slice(&request), .resp = 2}}, NULL);
    system->turn_due = true;
    sk_buffer_deinit(&request);
}

// The replica does not know of a snapshot that is being written. Once that has shortened its log, it judges anew.
static void on_snapshot_wanted(sk_engine *engine)
{
    bool shortens = engine->job.writer && engine->job.position > engine->snapshot.position;
    if (!shortens || !sk_protocol_trusts_leader(engine->space.protocol)) engine->snapshot_wanted = true;
}

// Returns `out`, or NULL if the effect has no readable entry.
static const sk_envelope *envelope_of(const sk_effect *effect, sk_envelope *out)
{
    return effect->kind == SK_EFFECT_APPLY && sk_envelope_read(effect->apply.payload, out) == 0 ? out : NULL;
}

static void apply_or_query(sk_engine *engine, const sk_effect *effect, const sk_envelope *envelope)
{
    if (effect->kind == SK_EFFECT_QUERY) {
        sk_reads_query(&engine->pending.reads, effect->query.request);
        return;
    }
    if (engine->byzantine) {
        sk_byzantine_apply(engine, effect);
        return;
    }
    uint64_t work = engine->space.machine->work;
    sk_applied applied;
    sk_tracer *tracer = envelope ? engine->all->tracer : NULL;
    if (tracer) sk_tracer_commit(tracer, sk_write_id_of(engine, envelope));
    const sk_history *history = engine->history;
    uint64_t failures = history ? history->files.flash.failures.count : 0;
    uint64_t reads = history ? history->cache.waited_reads : 0;
    bool has_result = sk_space_apply(&engine->space, effect, envelope, &applied);
    if (history) engine->all->ordered_work += (history->cache.waited_reads - reads) * FLASH_READ_WORK;
    if (history && history->files.flash.failures.count != failures) sk_mend_entry_failed(engine, envelope);
    else if (history && envelope && (envelope->flags & SK_ENVELOPE_CONTROL)) sk_mend_control_applied(engine, envelope);
    if (engine->space.diverged) return;
    if (tracer) sk_tracer_applied(tracer, sk_write_id_of(engine, envelope));
    if (has_result) sk_pending_applied(&engine->pending, &applied, effect->apply.request != 0);
    sk_broadcast_deliver(&engine->pending.broadcast);
    engine->all->ordered_work += engine->space.machine->work - work;
}

static bool may_apply(const sk_engine *engine)
{
    return sk_engines_have_time(engine->all) && !engine->at_checkpoint && !engine->space.diverged;
}

// False: the next entry is long, and needs more turns.
static bool is_rehearsed(sk_engine *engine)
{
    sk_space *space = &engine->space;
    sk_space_end_rehearsal(space);
    const sk_effect *next = sk_backlog_peek(&engine->backlog, space->applied);
    sk_envelope room;
    if (!next || !may_apply(engine)) return true;
    const sk_envelope *envelope = envelope_of(next, &room);
    if (!space->rehearsal && !sk_space_is_long(space, envelope)) return true;
    if (!space->rehearsal && engine->history && sk_pager_holds_back(&engine->history->pager)) return false;
    return !sk_space_rehearse(space, next, envelope);
}

// What earlier turns had no time for.
void sk_engine_catch_up(sk_engine *engine)
{
    sk_effect effect;
    bool replays = sk_space_replays(&engine->space) || last_fetch(engine);
    while (is_rehearsed(engine) &&
           sk_backlog_next(&engine->backlog, engine->space.applied, may_apply(engine), &effect)) {
        sk_envelope envelope;
        apply_or_query(engine, &effect, envelope_of(&effect, &envelope));
        if (effect.kind == SK_EFFECT_APPLY) sk_free((void *)(uintptr_t)effect.apply.payload.data);
    }
    if (!replays) return;
    if (!engine->backlog.waiting.count) sk_ring_shrink(&engine->backlog.waiting);
    start_replay(engine->all);
}

static void carry_out(sk_engine *engine, const sk_effect *effect, const sk_envelope *envelope)
{
    switch (effect->kind) {
    case SK_EFFECT_SEND: on_send(engine, effect); break;
    case SK_EFFECT_PERSIST: sk_engine_persist(engine, effect); break;
    case SK_EFFECT_FETCH: on_fetch(engine, effect); break;
    case SK_EFFECT_APPLY:
    case SK_EFFECT_QUERY:
        // A leaderless replica has already run what it applies.
        if (engine->space.protocol->leaderless ||
            !sk_backlog_takes(&engine->backlog, effect,
                              may_apply(engine) && !sk_space_is_long(&engine->space, envelope)))
            apply_or_query(engine, effect, envelope);
        break;
    case SK_EFFECT_REFUSE: on_refuse(engine, effect); break;
    case SK_EFFECT_SNAPSHOT_WANTED: on_snapshot_wanted(engine); break;
    case SK_EFFECT_SNAPSHOT_OFFERED:
        sk_transfer_offer(engine, effect->snapshot_offered.to, effect->snapshot_offered.at_least);
        break;
    case SK_EFFECT_ALTER: on_alter(engine, effect); break;
    case SK_EFFECT_STATUS: on_status(engine); break;
    case SK_EFFECT_ANSWER: on_answer(engine, effect); break;
    case SK_EFFECT_CONFIRM: sk_confirm_ask(engine); break;
    }
}

// An entry was logged a round trip ago, and has usually left the cache since.
static void prefetch_entry(const sk_effect *effect)
{
    enum { BYTES_MAX = 6 * SK_CACHE_LINE };
    if (effect->kind != SK_EFFECT_APPLY) return;
    sk_slice entry = effect->apply.payload;
    sk_prefetch(entry.data, entry.size < BYTES_MAX ? entry.size : BYTES_MAX);
}

// A few at a time: their entries are decoded and their keys prefetched first, so that the cache misses overlap.
static void carry_out_all(sk_engine *engine)
{
    const sk_effects *effects = &engine->all->effects;
    sk_machine *machine = engine->space.machine;
    for (size_t from = 0; from < effects->count; from += SK_MACHINE_TOGETHER) {
        sk_envelope room[SK_MACHINE_TOGETHER];
        const sk_envelope *envelopes[SK_MACHINE_TOGETHER];
        sk_slice commands[SK_MACHINE_TOGETHER];
        size_t count = 0, entries = 0;
        for (; count < SK_MACHINE_TOGETHER && from + count < effects->count; count++) {
            envelopes[count] = envelope_of(&effects->list[from + count], &room[count]);
            if (envelopes[count]) commands[entries++] = room[count].command;
        }
        if (entries > 1 && !engine->byzantine && machine->ops->prefetch)
            machine->ops->prefetch(machine, commands, entries);
        for (size_t i = 0; i < count; i++) {
            if (from + count + i < effects->count) prefetch_entry(&effects->list[from + count + i]);
            carry_out(engine, &effects->list[from + i], envelopes[i]);
        }
    }
}

static uint64_t snapshot_ahead(const sk_engine *engine)
{
    const sk_transfers *transfers = &engine->transfers;
    uint64_t position = engine->snapshot.position;
    if (!sk_list_empty(&transfers->incoming) && transfers->arriving > position) position = transfers->arriving;
    return position > sk_backlog_handed(&engine->backlog, engine->space.applied) ? position : 0;
}

static uint64_t crowded_links(const sk_engine *engine)
{
    const sk_members *members = engine->members;
    uint64_t crowded = 0;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (peer->queue.waiting > engine->env->config.peer_output_max / 4) crowded |= (uint64_t)1 << peer->id % 64;
    }
    return crowded;
}

// The system space has few entries, and needs no share.
static uint64_t log_cache_share(const sk_engine *engine)
{
    size_t count = engine->all->spaces->count;
    return engine->env->config.log_cache_max / (count > 1 ? count - 1 : 1);
}

static void step_once(sk_engine *engine, sk_event *event)
{
    sk_space *space = &engine->space;
    SK_ASSERT(!engine->all->stepping); // all engines share one list of effects
    engine->all->stepping = true;
    event->now = engine->env->now;
    if (space->protocol->primary_backup) event->snapshot_ahead = snapshot_ahead(engine);
    sk_risk_tell(engine, &event->syncing);
    event->cache_max = log_cache_share(engine);
    event->eager = event->now < engine->all->eager_until;
    if (event->kind == SK_EVENT_TICK || event->kind == SK_EVENT_RECORDS) event->crowded = crowded_links(engine);
    if (space->protocol->leaderless) {
        sk_wall wall = sk_wall_look(engine->members);
        event->wall_ms = wall.now_ms;
        // While the clocks disagree ours may be the fast one, by which EXPIREAT would end a key early.
        if (space->protocol->per_key && !wall.agreed) event->wall_ms = wall.earliest_ms;
        event->sure_ms = wall.sure_ms;
        if (!space->protocol->mergeable) event->wall_ms -= wall.lead_ms; // it stamps no readings
        if (space->protocol->mergeable) {
            event->lead_ms = (uint32_t)wall.lead_ms;
            event->later_ms = wall.later_ms;
            sk_due due = space->machine->mergeable->next_due(space->machine);
            event->sure_ms =
                sk_wall_erases_until(engine->members, wall, due.own_ms < due.others_ms ? due.own_ms : due.others_ms);
        }
        event->agreed_ms = wall.agreed ? wall.most_ms : 0;
        event->disk_behind = sk_wal_is_behind(engine->all->wal);
    } else if (engine->byzantine && event->kind != SK_EVENT_SUBMIT) {
        event->wall_ms = sk_wall_own_ms(engine->members);
        event->disk_behind = event->kind == SK_EVENT_RECEIVE && sk_wal_is_behind(engine->all->wal);
    }
    sk_effects_reset(&engine->all->effects);
    space->protocol->step(space->replica, event, &engine->all->effects);
    carry_out_all(engine);
    if (engine->all->effects.sync) sk_engine_ask_sync(engine);
    engine->all->stepping = false;
#ifdef SK_VERIFY
    space->protocol->check(space->replica);
#endif
}

void sk_engine_step(sk_engine *engine, sk_event event)
{
    sk_space_touch(&engine->space);
    step_once(engine, &event);
    while (engine->own.count) {
        held_send own = *(held_send *)sk_ring_at(&engine->own, 0);
        sk_ring_pop_front(&engine->own, 1);
        sk_event received = {.kind = SK_EVENT_RECEIVE,
                             .receive = {.from = own.to, .message = sk_slice_make(own.message, own.size)}};
        step_once(engine, &received);
        sk_free(own.message);
    }
}

void sk_engine_start(sk_engine *engine, bool damaged)
{
    sk_space *space = &engine->space;
    sk_effects_reset(&engine->all->effects);
    space->protocol->start(space->replica, engine->env->now, damaged, &engine->all->effects);
    engine->all->stepping = true;
    carry_out_all(engine);
    engine->all->stepping = false;
    space->status = space->protocol->status(space->replica);
    space->recovered = space->protocol->mining ? space->status.committed : space->status.last;
    space->recovered_epoch = space->status.epoch;
    engine->goal = UINT64_MAX;
}

// ---- The log ----

void sk_engine_durable(sk_engine *engine, uint64_t sequence)
{
    uint64_t number = sk_engine_synced(engine, sequence);
    if (!number) return;
    while (engine->held.count) {
        held_send held = *(held_send *)sk_ring_at(&engine->held, 0);
        if (held.after > number) break;
        sk_ring_pop_front(&engine->held, 1);
        send_now(engine, held.to, sk_slice_make(held.message, held.size), held.urgent);
        sk_free(held.message);
    }
    sk_engine_step(engine, (sk_event){.kind = SK_EVENT_DURABLE, .durable.number = number});
    sk_answers_release(engine);
}

void sk_engine_drop_held(sk_engine *engine, sk_node_id peer)
{
    for (size_t left = engine->held.count; left; left--) {
        held_send held = *(held_send *)sk_ring_at(&engine->held, 0);
        sk_ring_pop_front(&engine->held, 1);
        if (held.to == peer) sk_free(held.message);
        else *(held_send *)sk_ring_push(&engine->held) = held;
    }
}
