#include "node/space/space.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "node/catalogue/verdict.h"
#include "node/members/seats.h"
#include "node/state.h"

typedef struct mark {
    uint64_t number, sequence, epoch;
    sk_ns at; // when it was appended
} mark;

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
} fetch;

enum { TICKS_A_TURN_MAX = 4, REPLY_BYTES_KEPT = 64 * 1024 };
// Bytes of records that nobody waits for: more than those are written by themselves, so that who is in a hurry is not
// behind many. At 10 MB/s so many take 26 ms.
enum { UNHURRIED_MAX = 256 * 1024 };
enum { LARGE_MIN = 256 * 1024 }; // a message that takes long to copy: what is urgent goes before it

// A submit's request: origin, the low bits of its boot (a peer's earlier life may have submits in flight), number.
enum { SUBMIT_NUMBER_BITS = 40, SUBMIT_BOOT_BITS = SK_BOOT_COUNT_BITS };

static uint64_t request_of(const sk_envelope *envelope)
{
    uint64_t boot_bits = envelope->boot & (((uint64_t)1 << SUBMIT_BOOT_BITS) - 1);
    return ((uint64_t)envelope->origin << SUBMIT_BOOT_BITS | boot_bits) << SUBMIT_NUMBER_BITS | envelope->number;
}

static char *copy_text(const char *text)
{
    size_t size = strlen(text) + 1;
    return memcpy(sk_alloc(size), text, size);
}

void sk_space_rename(sk_space *space, const char *name)
{
    if (space->name && !strcmp(space->name, name)) return;
    sk_free((void *)(uintptr_t)space->name);
    space->name = copy_text(name);
}

sk_space *sk_space_open(sk_node *node, uint32_t id, const char *name, const sk_space_kind *kind, sk_slice options)
{
    sk_space *space = sk_alloc_zeroed(sizeof *space);
    space->node = node;
    space->id = id;
    space->name = copy_text(name);
    space->kind = kind;
    space->protocol = kind->protocol;
    space->machine = kind->open(node->identity.node, options);
    space->snapshot.space = id;
    sk_ring_init(&space->marks, sizeof(mark));
    sk_ring_init(&space->held, sizeof(held_send));
    sk_ring_init(&space->own, sizeof(held_send));
    sk_backlog_init(&space->backlog);
    sk_sessions_init(&space->sessions);
    sk_scripts_init(&space->scripts);
    sk_origin_init(&space->origin);
    sk_reads_init(&space->reads);
    sk_local_reads_init(&space->local_reads);
    sk_list_init(&space->marked);
    space->read_mode = kind->reads;
    sk_transfers_init(&space->transfers);
    sk_list_init(&space->fetches);
    sk_space_clock_init(space);
    return space;
}

void sk_space_open_replica(sk_space *space, bool first_choice)
{
    sk_node *node = space->node;
    sk_member members[SK_FOUNDERS_MAX];
    for (uint32_t i = 0; i < node->identity.founder_count; i++) {
        sk_node_id id = node->identity.founders[i].id;
        members[i] =
            (sk_member){.id = id, .voter = true, .mark = sk_catalogue_first_mark(&node->roster.known, space->id, id)};
    }
    const sk_seat *seat = sk_catalogue_seat(&node->roster.known, node->identity.node);
    sk_setup setup = {.self = node->identity.node,
                      .mark = node->identity.mark,
                      .times = seat && seat->mark == node->identity.mark ? seat->times : 0,
                      .members = members,
                      .member_count = node->identity.founder_count,
                      .boot = node->identity.boot,
                      .seed = sk_prng_next(&node->prng),
                      .limits = node->config.limits,
                      .timing = node->config.timing,
                      .lease = space->id == SK_SPACE_DEFAULT ? node->config.lease : (sk_lease){0},
                      .first_choice = first_choice,
                      .recovery = {.snapshot_position = space->snapshot.position,
                                   .snapshot_epoch = space->snapshot.epoch,
                                   .snapshot_seats = sk_buffer_slice(&space->seats)},
                      .now = node->now,
                      .wall_ms = sk_wall_look(node).now_ms,
                      .machine = space->machine->mergeable ? space->machine : NULL};
    space->replica = space->protocol->open(&setup);
}

static void drop_messages(sk_ring *ring)
{
    for (size_t i = 0; i < ring->count; i++) sk_free(((held_send *)sk_ring_at(ring, i))->message);
    sk_ring_deinit(ring);
}

void sk_space_close(sk_space *space)
{
    if (!space) return;
    sk_transfers_deinit(space);
    if (space->job.writer) sk_snapshot_writer_drop(space->job.writer);
    while (!sk_list_empty(&space->fetches)) {
        fetch *one = SK_CONTAINER(space->fetches.next, fetch, link);
        sk_list_remove(&one->link);
        sk_free(one);
    }
    if (space->job.image) space->machine->ops->image_close(space->job.image);
    if (space->replica) space->protocol->close(space->replica);
    space->machine->ops->close(space->machine);
    sk_ring_deinit(&space->marks);
    drop_messages(&space->held);
    drop_messages(&space->own);
    sk_answers_deinit(space);
    sk_backlog_deinit(&space->backlog);
    sk_sessions_deinit(&space->sessions);
    sk_origin_deinit(&space->origin);
    sk_reads_deinit(&space->reads);
    sk_local_reads_deinit(&space->local_reads);
    sk_list_remove(&space->marked);
    for (size_t i = 0; i < SK_FOUNDERS_MAX; i++) sk_buffer_deinit(&space->origins[i].answers);
    sk_buffer_deinit(&space->reply);
    sk_buffer_deinit(&space->envelope);
    sk_buffer_deinit(&space->seats);
    sk_rules_deinit(&space->rules);
    sk_space_clock_deinit(space);
    sk_scripts_deinit(&space->scripts);
    sk_buffer_deinit(&space->prefix);
    sk_free((void *)(uintptr_t)space->name);
    sk_free(space);
}

bool sk_space_leads(const sk_space *space)
{
    return space->status.role == SK_ROLE_LEADER;
}

// ---- Effects ----

static void send_now(sk_space *space, sk_node_id to, sk_slice message, bool urgent)
{
    if (to == space->node->identity.node) {
        held_send *own = sk_ring_push(&space->own);
        *own = (held_send){.to = to, .message = sk_alloc(message.size), .size = message.size};
        memcpy(own->message, message.data, message.size);
        return;
    }
    sk_peer *peer = sk_node_peer(space->node, to);
    if (urgent && peer && peer->linked) sk_space_clock_tell(space, peer, false);
    if (!urgent && message.size >= LARGE_MIN) sk_peers_hurry(space->node);
    sk_peer_queue(space->node, to, SK_FRAME_PROTOCOL, space->id, message, urgent);
}

static void on_send(sk_space *space, const sk_effect *effect)
{
    bool urgent = effect->send.class == SK_SEND_URGENT;
    if (effect->send.after <= space->durable_number) {
        send_now(space, effect->send.to, effect->send.message, urgent);
        return;
    }
    sk_space_ask_sync(space);
    held_send *held = sk_ring_push(&space->held);
    *held = (held_send){.after = effect->send.after,
                        .to = effect->send.to,
                        .urgent = urgent,
                        .message = sk_alloc(effect->send.message.size),
                        .size = effect->send.message.size};
    memcpy(held->message, effect->send.message.data, held->size);
}

// How long a record may stay in memory. Raft's votes and terms go at once: an election waits for them, and they are
// few.
static sk_ns may_wait(const sk_space *space, enum sk_record_kind kind)
{
    if (sk_space_answers_early(space)) return space->sync_within;
    return sk_record_is_entry(kind) ? space->node->config.commit_delay : 0;
}

static void on_persist(sk_space *space, const sk_effect *effect)
{
    sk_record record = effect->persist.record;
    record.protocol = space->kind->number;
    uint64_t sequence = sk_wal_append(space->node->wal, space->id, &record);
    mark *last = space->marks.count ? sk_ring_at(&space->marks, space->marks.count - 1) : NULL;
    SK_ASSERT(!last || (effect->persist.record.number > last->number && sequence > last->sequence));
    uint64_t epoch = effect->persist.record.epoch;
    *(mark *)sk_ring_push(&space->marks) =
        (mark){.number = effect->persist.record.number, .sequence = sequence, .epoch = epoch, .at = space->node->now};
    space->persisted_epoch = epoch;
    if (!space->protocol->mergeable) sk_space_clock_logged(space, &effect->persist.record);
    sk_ns within = may_wait(space, effect->persist.record.kind);
    // else the window rules
    bool unhurried = space->durability == SK_DURABILITY_ALWAYS && space->node->unsynced < UNHURRIED_MAX;
    if (unhurried && within < effect->persist.within) within = effect->persist.within;
    sk_node_log_grew(space->node, effect->persist.record.payload.size, within);
    if (sk_list_empty(&space->marked)) sk_list_push_back(&space->node->marked, &space->marked);
}

static void on_fetched(sk_wal_read *read)
{
    fetch *one = SK_CONTAINER(read, fetch, read);
    sk_list_remove(&one->link);
    sk_space_step(
        read->owner,
        (sk_event){.kind = SK_EVENT_RECORDS,
                   .records = {.from = read->from, .list = read->list, .count = read->count, .error = read->error}});
    sk_free(one);
}

static void on_fetch(sk_space *space, const sk_effect *effect)
{
    fetch *one = sk_alloc_zeroed(sizeof *one);
    space->fetched++;
    sk_list_push_back(&space->fetches, &one->link);
    one->read.space = space->id;
    one->read.from = effect->fetch.from;
    one->read.to = effect->fetch.to;
    one->read.bytes_max = space->node->config.limits.message_bytes_max;
    one->read.done = on_fetched;
    one->read.owner = space;
    sk_wal_read_start(space->node->wal, &one->read);
}

// What an entry's session made of it, to whoever asked.
static void answer_origin(sk_space *space, const sk_envelope *envelope, bool ordered_here, bool gap, sk_slice reply)
{
    sk_node *node = space->node;
    if (envelope->origin == node->identity.node) {
        if (envelope->boot != sk_seats_own_life(space)) return;
        if (gap) sk_origin_refused(space, envelope->number, SK_EPROTOCOL);
        else sk_origin_applied(space, envelope->number, reply);
        return;
    }
    if (gap) sk_forward_gap(space, envelope->origin, envelope->boot);
    // A reply that was not kept says less than what its origin will find when it applies the entry itself.
    if (ordered_here && (gap || sk_session_reply_kept(reply)))
        sk_forward_answer(space, envelope->origin, envelope->boot, envelope->number, gap ? SK_EPROTOCOL : 0, reply);
}

uint64_t sk_space_turns_away(const sk_space *space, uint64_t routing, sk_slice command)
{
    if (space->protocol->mergeable) return space->closed_for;
    return sk_rules_guard(&space->rules, routing) ? sk_rules_turn_away(&space->rules, routing, command) : 0;
}

// The machine's result into space->reply, or the verdict that keeps the entry from it.
static void run_command(sk_space *space, const sk_effect *effect, const sk_envelope *envelope)
{
    uint64_t elsewhere = sk_space_turns_away(space, envelope->routing, envelope->command);
    if (elsewhere) {
        space->turned_away++;
        sk_verdict_write(&space->reply, &(sk_verdict){.kind = SK_VERDICT_AGAIN, .version = elsewhere});
        return;
    }
    sk_command_context context;
    sk_space_context(space, envelope->flags & SK_ENVELOPE_RESP3 ? 3 : 2, &context);
    context.clock_ms = space->clock.applied_ms;
    context.seed = sk_hash_mix(effect->apply.position, effect->apply.epoch);
    // Older logs hold reads. Nobody waits for what they say; what the session keeps of it is the same, however large it
    // was.
    context.reply_max = SK_SESSION_REPLY_MAX;
    context.grown_max = envelope->flags & SK_ENVELOPE_GROWN ? SK_GROWN_MAX : 0;
    if (sk_scripts_apply(&space->scripts, envelope->command, &space->reply)) {
        space->machine->ops->advance(space->machine, space->clock.applied_ms);
        return;
    }
    space->machine->ops->apply(space->machine, &context, envelope->command, &space->reply);
    sk_changes_note(&space->node->changes, space->id, envelope->command);
    if (!space->reply.size) sk_buffer_append_slice(&space->reply, sk_session_not_kept());
}

static void obey(sk_space *space, const sk_envelope *envelope)
{
    space->machine->ops->advance(space->machine, space->clock.applied_ms);
    sk_rules_apply(space, envelope->command);
    sk_buffer_append_text(&space->reply, "+OK\r\n");
    sk_spaces_look(space->node);
}

static void execute(sk_space *space, const sk_effect *effect, const sk_envelope *envelope)
{
    bool has_origin = envelope->flags & SK_ENVELOPE_ORIGIN;
    sk_slice reply = {0};
    if (has_origin) {
        switch (sk_session_judge(&space->sessions, envelope, &reply)) {
        case SK_SESSION_EXECUTE: break;
        case SK_SESSION_REPEAT:
            space->repeats++;
            answer_origin(space, envelope, effect->apply.request != 0, false, reply);
            return;
        case SK_SESSION_GAP:
            space->gaps++;
            answer_origin(space, envelope, effect->apply.request != 0, true, reply);
            return;
        default: return;
        }
    }
    sk_buffer_reset(&space->reply, REPLY_BYTES_KEPT);
    if (envelope->flags & SK_ENVELOPE_CONTROL) {
        obey(space, envelope);
    } else if (envelope->command.size) {
        run_command(space, effect, envelope);
    } else {
        space->machine->ops->advance(space->machine, space->clock.applied_ms);
    }
    if (!has_origin) return;
    reply = sk_buffer_slice(&space->reply);
    sk_session_executed(&space->sessions, envelope, reply);
    answer_origin(space, envelope, effect->apply.request != 0, false, reply);
}

static void on_apply(sk_space *space, const sk_effect *effect)
{
    // A mergeable replica's positions only say how far its log goes: after recovery one stands for all.
    SK_ASSERT(effect->apply.position == space->applied + 1 ||
              (space->protocol->mergeable && effect->apply.position > space->applied));
    space->applied = effect->apply.position;
    space->applied_epoch = effect->apply.epoch;
    space->applies++;
    if (space->id == SK_SPACE_SYSTEM) space->node->driver_look = true;
    if (!effect->apply.payload.size) return;
    sk_envelope envelope;
    if (sk_envelope_read(effect->apply.payload, &envelope) < 0) {
        sk_log(space->node->sink, SK_LOG_ERROR, "msg=\"unreadable entry skipped\" space=%s position=%llu", space->name,
               (unsigned long long)space->applied);
        return;
    }
    sk_space_clock_apply(space, &envelope);
    execute(space, effect, &envelope);
}

static void on_refuse(sk_space *space, const sk_effect *effect)
{
    uint64_t request = effect->refuse.request;
    if (request & SK_READ_REQUEST) {
        sk_reads_refused(space, request, effect->refuse.why);
        return;
    }
    space->refused = request;
    sk_node_id origin = (sk_node_id)(request >> (SUBMIT_NUMBER_BITS + SUBMIT_BOOT_BITS));
    uint64_t boot_bits = request >> SUBMIT_NUMBER_BITS & (((uint64_t)1 << SUBMIT_BOOT_BITS) - 1);
    uint64_t number = request & (((uint64_t)1 << SUBMIT_NUMBER_BITS) - 1);
    if (origin == 0) {
        sk_space_clock_refused(space);
    } else if (origin == space->node->identity.node) {
        sk_origin_refused(space, number, effect->refuse.why);
    } else {
        const sk_peer *peer = sk_node_peer(space->node, origin);
        if (peer && (peer->boot & (((uint64_t)1 << SUBMIT_BOOT_BITS) - 1)) == boot_bits)
            sk_forward_refuse(space, origin, number, effect->refuse.why);
    }
}

static void refuse(sk_space *space, const sk_envelope *envelope, int why)
{
    on_refuse(space, &(sk_effect){.refuse = {.request = request_of(envelope), .why = why}});
}

// All that waits with scripts. The last first, for what is refused last is where its origin goes on.
static void refuse_waiting(sk_space *space, int why)
{
    sk_envelope waiting;
    while (sk_scripts_take_last(&space->scripts, &waiting)) {
        refuse(space, &waiting, why);
        sk_free((void *)(uintptr_t)waiting.command.data);
    }
}

static void on_status(sk_space *space)
{
    sk_status status = space->protocol->status(space->replica);
    bool elected =
        status.role == SK_ROLE_LEADER && (space->status.role != SK_ROLE_LEADER || status.epoch != space->status.epoch);
    if (status.leader != space->status.leader || status.epoch != space->status.epoch ||
        status.role != space->status.role) {
        static const char *const roles[] = {"follower", "candidate", "leader", "learner", "halted"};
        sk_log(space->node->sink, space->id == SK_SPACE_DEFAULT ? SK_LOG_INFO : SK_LOG_DEBUG,
               "msg=\"status\" space=%s role=%s leader=%u epoch=%llu%s%s", space->name, roles[status.role],
               status.leader, (unsigned long long)status.epoch, status.why ? " why=" : "",
               status.why ? status.why : "");
    }
    if (sk_space_leads(space) && status.role != SK_ROLE_LEADER)
        sk_peers_forget(space->node, SK_FRAME_PROTOCOL, space->id);
    space->status = status;
    space->node->driver_look = true;
    bool resigned = space->clock.leading && status.role != SK_ROLE_LEADER;
    if ((elected || resigned) && !space->protocol->mergeable) sk_space_clock_office(space, elected, status.epoch);
    if (elected || status.role != SK_ROLE_LEADER) refuse_waiting(space, SK_ENOTLEADER);
    if (!elected) return;
    for (size_t i = 0; i < SK_FOUNDERS_MAX; i++) space->origins[i].accept = 0;
}

static void on_answer(sk_space *space, const sk_effect *effect)
{
    uint64_t number = effect->answer.request & (((uint64_t)1 << SUBMIT_NUMBER_BITS) - 1);
    if (effect->answer.after > space->durable_number) sk_space_ask_sync(space);
    sk_answers_hold(space, effect->answer.after, number, effect->answer.reply);
}

static void apply_or_query(sk_space *space, const sk_effect *effect)
{
    uint64_t work = space->machine->work;
    if (effect->kind == SK_EFFECT_APPLY) on_apply(space, effect);
    else sk_reads_query(space, effect->query.request);
    if (effect->kind == SK_EFFECT_APPLY) space->node->ordered_work += space->machine->work - work;
}

// What earlier turns had no time for.
static void catch_up(sk_space *space)
{
    sk_effect effect;
    while (sk_backlog_next(space, &effect)) {
        apply_or_query(space, &effect);
        if (effect.kind == SK_EFFECT_APPLY) sk_free((void *)(uintptr_t)effect.apply.payload.data);
    }
}

static void carry_out(sk_space *space, const sk_effect *effect)
{
    switch (effect->kind) {
    case SK_EFFECT_SEND: on_send(space, effect); break;
    case SK_EFFECT_PERSIST: on_persist(space, effect); break;
    case SK_EFFECT_FETCH: on_fetch(space, effect); break;
    case SK_EFFECT_APPLY:
    case SK_EFFECT_QUERY:
        if (!sk_backlog_takes(space, effect)) apply_or_query(space, effect);
        break;
    case SK_EFFECT_REFUSE: on_refuse(space, effect); break;
    case SK_EFFECT_SNAPSHOT_WANTED: space->snapshot_wanted = true; break;
    case SK_EFFECT_SNAPSHOT_OFFERED:
        sk_transfer_offer(space, effect->snapshot_offered.to, effect->snapshot_offered.at_least);
        break;
    case SK_EFFECT_STATUS: on_status(space); break;
    case SK_EFFECT_ANSWER: on_answer(space, effect); break;
    }
}

// What the next effects will apply is asked for together: each alone would wait for memory on its own.
static void prefetch(const sk_space *space, size_t from)
{
    sk_slice commands[SK_MACHINE_TOGETHER];
    size_t count = 0;
    for (size_t i = from; i < space->node->effects.count && i < from + SK_MACHINE_TOGETHER; i++) {
        const sk_effect *effect = &space->node->effects.list[i];
        sk_envelope envelope;
        if (effect->kind == SK_EFFECT_APPLY && sk_envelope_read(effect->apply.payload, &envelope) == 0)
            commands[count++] = envelope.command;
    }
    space->machine->ops->prefetch(space->machine, commands, count);
}

static void step_once(sk_space *space, sk_event *event)
{
    SK_ASSERT(!space->node->stepping); // effects are the node's: no step within a step, of whichever space
    space->node->stepping = true;
    event->now = space->node->now;
    if (space->protocol->mergeable) {
        sk_wall wall = sk_wall_look(space->node);
        event->wall_ms = wall.now_ms;
        event->sure_ms = wall.sure_ms;
        event->disk_behind = sk_wal_is_behind(space->node->wal);
    }
    sk_effects_reset(&space->node->effects);
    space->protocol->step(space->replica, event, &space->node->effects);
    bool together = space->node->effects.count > 2 && space->machine->ops->prefetch && !space->protocol->mergeable;
    for (size_t i = 0; i < space->node->effects.count; i++) {
        if (i % SK_MACHINE_TOGETHER == 0 && together) prefetch(space, i);
        carry_out(space, &space->node->effects.list[i]);
    }
    space->node->stepping = false;
#ifdef SK_VERIFY
    space->protocol->check(space->replica);
#endif
}

void sk_space_step(sk_space *space, sk_event event)
{
    sk_space_touch(space);
    step_once(space, &event);
    while (space->own.count) {
        held_send own = *(held_send *)sk_ring_at(&space->own, 0);
        sk_ring_pop_front(&space->own, 1);
        sk_event received = {.kind = SK_EVENT_RECEIVE,
                             .receive = {.from = own.to, .message = sk_slice_make(own.message, own.size)}};
        step_once(space, &received);
        sk_free(own.message);
    }
}

void sk_space_start(sk_space *space, bool damaged)
{
    sk_effects_reset(&space->node->effects);
    space->protocol->start(space->replica, space->node->now, damaged, &space->node->effects);
    space->node->stepping = true;
    for (size_t i = 0; i < space->node->effects.count; i++) carry_out(space, &space->node->effects.list[i]);
    space->node->stepping = false;
    space->status = space->protocol->status(space->replica);
}

// ---- The log ----

void sk_space_durable(sk_space *space, uint64_t sequence)
{
    uint64_t number = 0;
    while (space->marks.count) {
        mark *first = sk_ring_at(&space->marks, 0);
        if (first->sequence > sequence) break;
        number = first->number;
        space->durable_epoch = first->epoch;
        sk_ring_pop_front(&space->marks, 1);
    }
    if (!number) return;
    space->durable_number = number;
    while (space->held.count) {
        held_send held = *(held_send *)sk_ring_at(&space->held, 0);
        if (held.after > number) break;
        sk_ring_pop_front(&space->held, 1);
        send_now(space, held.to, sk_slice_make(held.message, held.size), held.urgent);
        sk_free(held.message);
    }
    sk_space_step(space, (sk_event){.kind = SK_EVENT_DURABLE, .durable.number = number});
    sk_answers_release(space);
}

void sk_space_link_down(sk_space *space, sk_node_id peer)
{
    for (size_t left = space->held.count; left; left--) {
        held_send held = *(held_send *)sk_ring_at(&space->held, 0);
        sk_ring_pop_front(&space->held, 1);
        if (held.to == peer) sk_free(held.message);
        else *(held_send *)sk_ring_push(&space->held) = held;
    }
    sk_space_step(space, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = peer, .up = false}});
}

void sk_space_set_durability(sk_space *space, enum sk_durability durability, uint32_t group_ms)
{
    if (space->durability == durability && space->durability_ms == group_ms) return;
    space->durability = durability;
    space->durability_ms = group_ms;
    space->window = sk_durability_window_ms(durability, group_ms) * SK_MS;
    space->sync_within = space->window / 2;
    sk_node_log_grew(space->node, 0, 0); // what waits has waited by another rule
}

void sk_space_ask_sync(sk_space *space)
{
    if (space->marks.count) sk_node_log_grew(space->node, 0, may_wait(space, SK_RECORD_ENTRY));
}

// The oldest record that is not on disk is a window old, or there is too much: more is written than the disk takes.
static bool disk_is_behind(const sk_space *space)
{
    if (sk_wal_is_behind(space->node->wal)) return true;
    return space->marks.count && space->node->now >= ((const mark *)sk_ring_at(&space->marks, 0))->at + space->window;
}

bool sk_space_answers_early(const sk_space *space)
{
    return space->durability != SK_DURABILITY_ALWAYS && space->persisted_epoch &&
           space->durable_epoch == space->persisted_epoch && !disk_is_behind(space);
}

bool sk_space_wants_sync(const sk_space *space)
{
    return space->marks.count && (space->snapshot_wanted || space->job.writer);
}

bool sk_space_is_durable(const sk_space *space, uint64_t number)
{
    return space->marks.count == 0 || ((const mark *)sk_ring_at(&space->marks, 0))->number > number;
}

// ---- Ordering ----

// A mergeable space's request runs on this node's replica; nobody forwards one, nor orders anything there: what the
// catalogue says is enough.
static void run_here(sk_space *space, const sk_envelope *envelope)
{
    SK_ASSERT(envelope->origin == space->node->identity.node && !(envelope->flags & SK_ENVELOPE_CONTROL));
    uint64_t elsewhere = sk_space_turns_away(space, envelope->routing, envelope->command);
    if (elsewhere) {
        space->turned_away++;
        sk_buffer_reset(&space->reply, REPLY_BYTES_KEPT);
        sk_verdict_write(&space->reply, &(sk_verdict){.kind = SK_VERDICT_AGAIN, .version = elsewhere});
        sk_answers_hold(space, 0, envelope->number, sk_buffer_slice(&space->reply));
        return;
    }
    sk_space_step(space, (sk_event){.kind = SK_EVENT_SUBMIT,
                                    .submit = {.request = request_of(envelope),
                                               .command = envelope->command,
                                               .seed = sk_prng_next(&space->node->prng),
                                               .resp = envelope->flags & SK_ENVELOPE_RESP3 ? 3 : 2}});
}

// ---- Scripts ----

static uint64_t cpu_ms(void *of)
{
    const sk_node *node = of;
    sk_cpu_time used = node->host->ops->cpu_time(node->host);
    return (used.user + used.system) / SK_MS;
}

// What it wrote and replies takes its place. Not of one that its session or a fence keeps from being executed: those
// judge it when it is applied.
static void run_script(sk_space *space, sk_script_batch *batch, sk_envelope *envelope)
{
    if (sk_space_turns_away(space, envelope->routing, envelope->command)) return;
    if (!sk_script_batch_takes(batch, &space->sessions, envelope)) return;
    sk_node *node = space->node;
    sk_script_place place = {
        .machine = batch->machine, .rules = &space->rules, .sink = node->sink, .cpu_ms = cpu_ms, .of = node};
    sk_space_context(space, envelope->flags & SK_ENVELOPE_RESP3 ? 3 : 2, &place.context);
    bool ahead = envelope->clock_ms > space->clock.applied_ms;
    place.context.clock_ms = ahead ? envelope->clock_ms : space->clock.applied_ms;
    place.context.wall_offset_ms = sk_space_clock_offset_ms(space, envelope);
    place.context.grown_max = SK_GROWN_MAX;
    uint64_t work = batch->machine->work;
    sk_scripts_run(&space->scripts, &place, envelope->command, &space->reply);
    node->ordered_work += batch->machine->work - work;
    envelope->command = sk_buffer_slice(&space->reply);
}

// False: the replica refused it.
static bool submit(sk_space *space, sk_envelope *envelope, sk_script_batch *batch)
{
    if (envelope->origin) envelope->flags |= SK_ENVELOPE_ORIGIN;
    if (envelope->command.size && !(envelope->flags & SK_ENVELOPE_CONTROL)) envelope->flags |= SK_ENVELOPE_GROWN;
    if (envelope->routing) envelope->flags |= SK_ENVELOPE_ROUTED;
    uint64_t proposed_ms = space->clock.proposed_ms;
    sk_space_clock_stamp(space, envelope);
    if (batch) run_script(space, batch, envelope);
    sk_buffer_reset(&space->envelope, REPLY_BYTES_KEPT);
    sk_envelope_write(&space->envelope, envelope);
    uint64_t request = request_of(envelope);
    space->refused = 0;
    sk_space_step(space, (sk_event){.kind = SK_EVENT_SUBMIT,
                                    .submit = {.request = request, .command = sk_buffer_slice(&space->envelope)}});
    if (space->refused != request) return true;
    space->clock.proposed_ms = proposed_ms; // nothing under way moves the clock so far
    return false;
}

// All that was ordered is applied here, so that a script sees it.
static bool is_settled(const sk_space *space)
{
    sk_status status = space->protocol->status(space->replica);
    return status.role == SK_ROLE_LEADER && status.last == space->applied && !space->backlog.waiting.count;
}

static bool is_script(const sk_envelope *envelope)
{
    return !(envelope->flags & SK_ENVELOPE_CONTROL) && sk_scripts_is_run(envelope->command);
}

// Scripts, and what came behind them. Those that follow each other run together; behind another request they wait
// again.
static void order_waiting(sk_space *space)
{
    sk_script_batch batch = {0};
    sk_envelope next;
    bool good = true;
    while (good && space->scripts.waiting.count) {
        bool runs = is_script(sk_ring_at(&space->scripts.waiting, 0));
        if (runs && !batch.machine && !is_settled(space)) break;
        if (runs && !sk_backlog_has_time(space->node)) break;
        if (runs && !batch.machine) batch.machine = space->machine->ops->fork(space->machine);
        if (!runs) sk_script_batch_end(&batch);
        sk_scripts_take(&space->scripts, &next);
        sk_slice command = next.command;
        good = submit(space, &next, runs ? &batch : NULL);
        sk_free((void *)(uintptr_t)command.data);
    }
    sk_script_batch_end(&batch);
    if (good) return;
    refuse_waiting(space, SK_EBUSY); // what comes behind one that was refused would be out of turn
    refuse(space, &next, SK_EBUSY);
}

void sk_space_order(sk_space *space, sk_envelope *envelope)
{
    SK_ASSERT(envelope->number < (uint64_t)1 << SUBMIT_NUMBER_BITS);
    if (space->protocol->mergeable) {
        run_here(space, envelope);
    } else if (space->scripts.waiting.count || is_script(envelope)) {
        sk_scripts_wait(&space->scripts, envelope);
        sk_space_touch(space);
    } else {
        submit(space, envelope, NULL);
    }
}

void sk_space_context(const sk_space *space, uint8_t resp, sk_command_context *out)
{
    *out = (sk_command_context){.clock_ms = space->protocol->mergeable ? sk_wall_look(space->node).now_ms
                                                                       : sk_space_clock_now(space),
                                .wall_offset_ms = space->clock.offset.ms,
                                .seed = sk_prng_next(&space->node->prng),
                                .resp = resp};
}

// ---- Turns ----

void sk_space_beat(sk_space *space)
{
    if (space->protocol->deadline(space->replica) <= space->node->now)
        sk_space_step(space, (sk_event){.kind = SK_EVENT_TICK});
    sk_peers_hurry(space->node);
}

// What the replica no longer keeps, the log need not keep either; for a slow peer it does, until it is twice as long as
// it should be.
static void release_log(sk_space *space)
{
    uint64_t first = space->status.first, kept = space->status.kept;
    if (kept && kept < first && !sk_wal_is_far_over(space->node->wal)) first = kept;
    if (first > 1 && first - 1 > space->released) {
        space->released = first - 1;
        sk_wal_release(space->node->wal, space->id, space->released);
    }
}

bool sk_space_keeps_log(const sk_space *space)
{
    return space->status.kept && space->status.kept < space->status.first && space->released + 1 < space->status.first;
}

void sk_space_turn(sk_space *space)
{
    if (space->closing) return;
    catch_up(space);
    sk_space_clock_turn(space); // before the reads of this turn
    sk_origin_turn(space);
    order_waiting(space);
    sk_reads_turn(space);
    sk_local_reads_turn(space);
    for (int i = 0; i < TICKS_A_TURN_MAX && space->protocol->deadline(space->replica) <= space->node->now; i++) {
        sk_space_step(space, (sk_event){.kind = SK_EVENT_TICK});
    }
    sk_answers_release(space);
    space->status = space->protocol->status(space->replica);
    release_log(space);
    sk_forward_flush(space);
}

static sk_ns earlier(sk_ns a, sk_ns b)
{
    return a < b ? a : b;
}

sk_ns sk_space_deadline(sk_space *space)
{
    if (space->closing) return SK_NEVER;
    if (sk_answers_ready(space) || space->backlog.waiting.count) return space->node->now;
    if (space->scripts.waiting.count && is_settled(space)) return space->node->now;
    sk_ns at = space->protocol->deadline(space->replica);
    at = earlier(at, sk_origin_deadline(space));
    at = earlier(at, sk_reads_deadline(space));
    at = earlier(at, sk_local_reads_deadline(space));
    at = earlier(at, sk_space_clock_deadline(space));
    at = earlier(at, sk_snapshot_job_deadline(space));
    return earlier(at, sk_transfer_deadline(space));
}

bool sk_space_watched(const sk_space *space)
{
    return space->job.writer || !sk_transfers_quiet(space);
}

bool sk_space_work(sk_space *space)
{
    if (space->closing) return false;
    bool more = sk_snapshot_job_work(space);
    more |= sk_transfer_work(space);
    more |= space->machine->ops->collect(space->machine, 2000);
    return more;
}

void sk_space_check(const sk_space *space)
{
    space->protocol->check(space->replica);
    sk_origin_check(&space->origin);
    sk_status status = space->protocol->status(space->replica);
    SK_ASSERT(space->applied <= status.committed || status.committed == 0);
}
