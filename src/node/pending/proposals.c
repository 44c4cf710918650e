#include "node/pending/proposals.h"

#include "base/assert.h"
#include "base/numbers.h"
#include "node/catalogue/internal_reply.h"
#include "node/client/prefetch.h"
#include "node/pending/forward.h"
#include "node/pending/last_room.h"
#include "node/pending/query.h"
#include "redis/commit/step.h"

enum { FORWARD_BYTES_MAX = 1024 * 1024 };

static const sk_ns refused_pause = 5 * SK_MS, loading_pause = 50 * SK_MS;

static const char not_ordered[] = "-CLUSTERDOWN no leader within request-timeout: certainly not applied, try again\r\n";
static const char maybe_ordered[] = "-UNKNOWN may or may not have been applied: no answer within request-timeout\r\n";

static const char halted[] =
    "-CLUSTERDOWN this node's disk has failed: certainly not applied, restart it or go elsewhere\r\n";
static const char loading[] =
    "-LOADING this node is taking over the state of another: certainly not applied, try again\r\n";

static const char passed_by[] =
    "-CLUSTERDOWN this node took over the state of another before it came to this read: try again\r\n";
static const char maybe_outlived[] =
    "-UNKNOWN may or may not have been applied: this node's disk had lost something that others have of it\r\n";
static const char too_slow[] =
    "-CLUSTERDOWN the links between the nodes are too slow for so large a request: certainly "
    "not applied; send less at once, or raise request-timeout\r\n";
static const char too_costly[] = "-TRYAGAIN costly writes keep this space busy: certainly not applied, try again\r\n";
static const char maybe_before_drop[] = "-UNKNOWN may or may not have been applied: its space has been dropped\r\n";

void sk_proposals_init(sk_proposals *proposals, sk_space *space, sk_parking *parking)
{
    *proposals = (sk_proposals){.env = space->env, .space = space, .parking = parking, .resend_at = SK_NEVER};
    proposals->passed_until = SK_NEVER;
    sk_ahead_init(&proposals->ahead, space);
    sk_ring_init(&proposals->waiting, sizeof(sk_proposal));
    sk_ring_init(&proposals->sent, sizeof(sk_proposal));
}

static sk_proposal *item_at(const sk_ring *ring, size_t index)
{
    return sk_ring_at(ring, index);
}

void sk_proposals_deinit(sk_proposals *proposals)
{
    for (size_t i = 0; i < proposals->waiting.count; i++)
        sk_slab_free(&proposals->slab, item_at(&proposals->waiting, i)->task.command.data);
    for (size_t i = 0; i < proposals->sent.count; i++)
        sk_slab_free(&proposals->slab, item_at(&proposals->sent, i)->task.command.data);
    sk_ahead_deinit(&proposals->ahead);
    sk_ring_deinit(&proposals->waiting);
    sk_ring_deinit(&proposals->sent);
}

static void empty_item(sk_proposals *proposals, sk_proposal *item)
{
    SK_ASSERT(proposals->bytes >= item->task.command.size);
    proposals->bytes -= item->task.command.size;
    sk_slab_free(&proposals->slab, item->task.command.data);
    item->task = (sk_task){.deadline = item->task.deadline, .routing = item->task.routing, .resp = item->task.resp};
    item->row = NULL;
}

// The bytes that go into the log.
static sk_slice item_ordered(const sk_proposal *item)
{
    return item->read ? (sk_slice){0} : item->task.command;
}

static bool is_read(const sk_proposal *item)
{
    return item->read || (item->row && !(item->row->flags & SK_COMMAND_WRITE));
}

// Answers the client and frees the command.
static void settle(sk_proposals *proposals, sk_proposal *item, sk_slice reply)
{
    if (item->task.future) {
        sk_future_resolve(item->task.future, reply);
    } else if (item->task.client && sk_is_internal_reply(reply)) {
        sk_park_by_reply(proposals->parking, proposals->space, &item->task, reply);
    } else if (item->task.client && sk_is_locked_reply(reply)) {
        sk_park_locked(proposals->parking, proposals->space, &item->task, !item->read);
    } else if (item->task.client && sk_slice_equal(reply, sk_slice_text(SK_REPLY_GAVE_WAY))) {
        sk_park_given_way(proposals->parking, proposals->space, &item->task);
    } else if (item->task.client) {
        sk_client_answer(item->task.client, item->task.slot, reply);
    }
    empty_item(proposals, item);
}

bool sk_proposals_full(const sk_proposals *proposals)
{
    const sk_node_config *config = &proposals->env->config;
    return proposals->waiting.count + proposals->sent.count >= config->origin_pending_max ||
           proposals->bytes >= config->origin_bytes_max + proposals->ahead.own.size;
}

bool sk_proposals_overdue(const sk_proposals *proposals)
{
    return proposals->expired_count > 0;
}

// The leader, if it can be given requests now; else 0.
static sk_node_id reachable_leader(const sk_proposals *proposals)
{
    const sk_space *space = proposals->space;
    if (space->protocol->byzantine) return space->status.why ? 0 : proposals->env->identity.node;
    sk_node_id leader = sk_space_is_seated(space) ? space->status.leader : 0;
    if (leader == proposals->env->identity.node) return sk_space_leads(space) ? leader : 0;
    return leader && sk_peer_linked(space->members, leader) ? leader : 0;
}

static uint64_t number_at(const sk_proposals *proposals, size_t index)
{
    return proposals->answered_to + 1 + index;
}

static void pop_answered(sk_proposals *proposals)
{
    while (proposals->sent.count && item_at(&proposals->sent, 0)->answered) {
        sk_ring_pop_front(&proposals->sent, 1);
        proposals->answered_to++;
        if (proposals->sent_count) proposals->sent_count--;
        if (proposals->expired_count) proposals->expired_count--;
    }
    if (!proposals->sent.count) { // nothing is left to resend
        proposals->paused = false;
        proposals->resend_at = proposals->passed_until = SK_NEVER;
    } else if (!proposals->paused) {
        proposals->resend_at = proposals->env->now + proposals->env->config.request_timeout / 4;
    }
}

// The state now has exactly the writes that came before this read.
static void run_read(sk_proposals *proposals, sk_proposal *item)
{
    if (item->task.client) sk_query_run_now(proposals->parking, proposals->space, &item->task);
    empty_item(proposals, item);
}

size_t sk_proposals_add(sk_proposals *proposals, const sk_proposal *proposal, const sk_request *request)
{
    sk_space *space = proposals->space;
    sk_proposal *item = sk_ring_push(&proposals->waiting);
    *item = *proposal;
    size_t size = request ? sk_request_size(request) : proposal->task.command.size;
    uint8_t *bytes = sk_slab_alloc(&proposals->slab, size);
    if (request) sk_request_put(bytes, request);
    else if (size) memcpy(bytes, proposal->task.command.data, size);
    item->task.command = sk_slice_make(bytes, size);
    item->task.deadline = proposals->env->now + proposals->env->config.request_timeout;
    item->task.routing = sk_space_routing(space);
    if (item->task.client) item->task.caller = item->task.client->caller;
    item->sender = item->task.client ? item->task.client->id : 0;
    if (item->task.future) item->task.caller = item->task.future->caller;
    item->large = size >= proposals->env->config.send_chunk && item->task.client && !item->read &&
                  sk_ahead_suits(&proposals->ahead, item->task.command);
    proposals->bytes += item->task.command.size;
    proposals->turn_due |= item->task.future != NULL;
    sk_space_touch(space);
    return size;
}

bool sk_proposals_can_hurry(const sk_proposals *proposals)
{
    const sk_space *space = proposals->space;
    if (space->status.why && !reachable_leader(proposals)) return false;
    return proposals->leader == proposals->env->identity.node && proposals->epoch == space->status.epoch &&
           sk_space_leads(space) && proposals->waiting.count == 1 && proposals->sent_count == proposals->sent.count;
}

static void leave(sk_proposals *proposals, sk_proposal *item)
{
    if (item->task.future) sk_future_resolve(item->task.future, sk_slice_text(SK_REPLY_SPACE_MOVED));
    if (item->task.client) sk_park_again(proposals->parking, proposals->space, &item->task, true, 0);
    empty_item(proposals, item);
}

void sk_proposals_leave(sk_proposals *proposals)
{
    for (size_t i = 0; i < proposals->sent.count; i++) {
        sk_proposal *item = item_at(&proposals->sent, i);
        if (is_read(item)) leave(proposals, item);
        else if (item->task.command.data) settle(proposals, item, sk_slice_text(maybe_before_drop));
    }
    for (size_t i = 0; i < proposals->waiting.count; i++) leave(proposals, item_at(&proposals->waiting, i));
    sk_ring_pop_front(&proposals->waiting, proposals->waiting.count);
    sk_ring_pop_front(&proposals->sent, proposals->sent.count);
    proposals->sent_count = proposals->expired_count = 0;
    proposals->resend_at = SK_NEVER;
}

// ---- Delivery ----

// `held`: how many at the front of `waiting` stay there.
static bool must_stay(sk_proposals *proposals, const sk_proposal *item, size_t held)
{
    while (held--) {
        if (item_at(&proposals->waiting, held)->sender == item->sender) return true;
    }
    return item->large && sk_ahead_holds(&proposals->ahead, item->task.command, item->task.deadline);
}

static bool lacks_room(const sk_proposals *proposals, const sk_proposal *item)
{
    if (!proposals->only_frees || item->control || is_read(item) || !item->task.command.size) return false;
    return !sk_last_room_takes_encoded(item->task.command);
}

void sk_proposals_note_backlog(sk_proposals *proposals, uint64_t handed)
{
    sk_brake_note_backlog(&proposals->brake, proposals->space, handed, proposals->answered_to + proposals->sent.count);
}

// A write that goes ahead has a deadline to meet, and only one does so at a time.
static bool awaits_round(sk_proposals *proposals, sk_proposal *item)
{
    if (!sk_brake_is_on(&proposals->brake, proposals->env) || !item->sender || item->read || item->large) return false;
    item->costly = item->costly || sk_brake_is_costly(proposals->space, item->task.command);
    return item->costly && sk_brake_holds(&proposals->brake, proposals->env);
}

// The error for a proposal that has certainly not been applied.
static sk_slice undelivered(const sk_proposals *proposals)
{
    const sk_space *space = proposals->space;
    if (space->protocol->mergeable && space->status.role == SK_ROLE_HALTED) return sk_slice_text(halted);
    if (space->protocol->mergeable && sk_space_is_loading(space)) return sk_slice_text(loading);
    return sk_slice_text(space->protocol->timed_out ? space->protocol->timed_out : not_ordered);
}

static bool is_overdue_and_left(const sk_proposals *proposals, const sk_proposal *item)
{
    const sk_client *client = item->task.client;
    return client && item->braked && item->task.deadline <= proposals->env->now && (!client->handle || client->hung_up);
}

// The host keeps a half-closed connection only for a while. The answer lets it read the client's next command.
static void answer_and_keep(const sk_proposals *proposals, sk_proposal *item)
{
    sk_slice reply = is_read(item) ? undelivered(proposals) : sk_slice_text(maybe_ordered);
    item->task.client->left_write = true;
    sk_client_answer(item->task.client, item->task.slot, reply);
    item->task.client = NULL;
}

// A program that gives up and connects again would otherwise fill the queue, and keep readings out of it.
// Once true, it stays so for the rest of the pass.
static bool is_crowded(const sk_proposals *proposals, size_t held, size_t held_bytes)
{
    const sk_node_config *config = &proposals->env->config;
    sk_ns due = held ? item_at(&proposals->waiting, 0)->task.deadline : proposals->env->now;
    return held >= config->origin_pending_max / 2 || held_bytes >= config->origin_bytes_max / 2 ||
           due + SK_BRAKE_PATIENCE * config->request_timeout < proposals->env->now;
}

// What its client sent after it may rely on it, as a DEL of what it copies does. So that is dropped too, in this pass.
static void abandon(sk_proposals *proposals, size_t index)
{
    sk_proposal *item = item_at(&proposals->waiting, index);
    while (++index < proposals->waiting.count) {
        sk_proposal *next = item_at(&proposals->waiting, index);
        if (next->task.client != item->task.client) continue;
        next->braked = true;
        next->task.deadline = item->task.deadline;
        break;
    }
    if (item->task.client->handle) sk_client_close(item->task.client); // for the input that has not been read
    settle(proposals, item, sk_slice_text(too_costly));
}

// Without room a client is refused. The node's own writes wait, as they do without a leader, and may be passed.
void sk_proposals_number(sk_proposals *proposals)
{
    sk_ns patience = sk_space_patience(proposals->space);
    size_t held = 0, held_bytes = 0;
    sk_brake *brake = &proposals->brake;
    if (sk_brake_is_on(brake, proposals->env))
        sk_brake_begin_pass(brake, proposals->env, proposals->answered_to,
                            proposals->answered_to + proposals->sent.count);
    else brake->holds = false;
    for (size_t i = 0; i < proposals->waiting.count; i++) {
        sk_proposal *item = item_at(&proposals->waiting, i);
        bool lacks = lacks_room(proposals, item), passes = proposals->only_frees && !item->sender;
        bool is_left = is_overdue_and_left(proposals, item);
        if (is_left && is_crowded(proposals, held, held_bytes + item->task.command.size)) {
            held_bytes += item->task.command.size; // so that what follows it is dropped too
            abandon(proposals, i);
            continue;
        }
        if (lacks && item->sender) {
            settle(proposals, item, sk_slice_text(SK_REPLY_DISKS_FULL));
            continue;
        }
        if (lacks || (!passes && (awaits_round(proposals, item) || must_stay(proposals, item, held)))) {
            item->passed = true;
            item->braked |= brake->holds && item->sender;
            if (is_left) answer_and_keep(proposals, item);
            held_bytes += item->task.command.size;
            *item_at(&proposals->waiting, held++) = *item;
            continue;
        }
        if (item->costly) sk_brake_admit(brake, number_at(proposals, proposals->sent.count));
        if (item->braked) item->task.deadline = proposals->env->now + proposals->env->config.request_timeout;
        item->task.deadline += patience;
        if (item->passed) proposals->passed_until = sk_earlier(proposals->passed_until, item->task.deadline);
        *(sk_proposal *)sk_ring_push(&proposals->sent) = *item;
    }
    sk_ring_pop_back(&proposals->waiting, proposals->waiting.count - held);
}

sk_proposal *sk_proposals_undelivered(const sk_proposals *proposals, size_t index)
{
    index += proposals->sent_count;
    return index < proposals->sent.count ? item_at(&proposals->sent, index) : NULL;
}

// A mergeable replica has already taken everything in front of this read.
static void run_merging_read(sk_proposals *proposals, size_t index)
{
    if (sk_space_is_loading(proposals->space) || proposals->space->status.unfinished) {
        sk_proposals_refused(proposals, number_at(proposals, index), SK_EBUSY);
        return;
    }
    sk_proposal *item = item_at(&proposals->sent, index);
    run_read(proposals, item);
    item->answered = true;
    pop_answered(proposals);
}

static void trace_delivery(const sk_proposals *proposals, const sk_task *task, size_t index)
{
    sk_write_id write = {proposals->space->id, proposals->env->identity.node, proposals->life,
                         number_at(proposals, index)};
    sk_tracer_deliver(task->client->all->tracer, task->client->id, task->slot, write, proposals->leader);
}

// Returns its index in `sent`.
static size_t give_next(sk_proposals *proposals)
{
    uint64_t number = number_at(proposals, proposals->sent_count);
    if (number > proposals->given_max) proposals->given_max = number;
    return proposals->sent_count++;
}

bool sk_proposals_next(sk_proposals *proposals, sk_envelope *out)
{
    size_t index = give_next(proposals);
    const sk_proposal *item = item_at(&proposals->sent, index);
    if (item->read && proposals->space->protocol->mergeable) {
        run_merging_read(proposals, index);
        return false;
    }
    if (item->task.client && item->task.client->all->tracer) trace_delivery(proposals, &item->task, index);
    *out = (sk_envelope){.origin = proposals->env->identity.node,
                         .boot = proposals->life,
                         .number = number_at(proposals, index),
                         .answered = proposals->answered_to,
                         .routing = item->task.routing,
                         .caller = item->task.caller,
                         .command = item_ordered(item)};
    out->has_room = out->command.size > 0;
    out->row = item->read ? NULL : item->row;
    if (item->task.resp == 3) out->flags |= SK_ENVELOPE_RESP3;
    if (item->control) out->flags |= SK_ENVELOPE_CONTROL;
    return true;
}

void sk_proposals_forward(sk_proposals *proposals)
{
    sk_buffer *frame = &proposals->env->scratch;
    while (proposals->sent_count < proposals->sent.count) {
        sk_buffer_clear(frame);
        sk_write_varint(frame, proposals->life);
        sk_write_varint(frame, proposals->answered_to);
        while (proposals->sent_count < proposals->sent.count && frame->size < FORWARD_BYTES_MAX) {
            size_t index = give_next(proposals);
            const sk_proposal *item = item_at(&proposals->sent, index);
            if (item->task.client && item->task.client->all->tracer) trace_delivery(proposals, &item->task, index);
            sk_write_varint(frame, number_at(proposals, index));
            uint8_t flags =
                (uint8_t)((item->task.routing ? SK_FORWARD_ROUTED : 0) | (item->control ? SK_FORWARD_CONTROL : 0));
            if (proposals->space->all->users->table.version) flags |= SK_FORWARD_CALLER;
            sk_write_u8(frame, item->task.resp | flags);
            if (item->task.routing) sk_write_varint(frame, item->task.routing);
            if (flags & SK_FORWARD_CALLER) {
                sk_write_varint(frame, item->task.caller.user);
                sk_write_varint(frame, item->task.caller.version);
            }
            sk_write_sized(frame, item_ordered(item));
        }
        sk_ahead_queue(&proposals->ahead, proposals->leader, SK_FRAME_FORWARD, sk_buffer_slice(frame));
    }
    proposals->sent_at = proposals->env->now;
}

void sk_proposals_delivered(sk_proposals *proposals)
{
    if (proposals->sent.count && proposals->resend_at == SK_NEVER)
        proposals->resend_at = proposals->env->now + proposals->env->config.request_timeout / 4;
}

// ---- Results ----

// NULL: already answered, or unknown.
static sk_proposal *find(sk_proposals *proposals, uint64_t number)
{
    if (number <= proposals->answered_to || number - proposals->answered_to > proposals->sent.count) return NULL;
    sk_proposal *item = item_at(&proposals->sent, (size_t)(number - proposals->answered_to - 1));
    return item->answered ? NULL : item;
}

// Results come in order. Each stage fetches what the next one reads.
static void prefetch_next(const sk_ring *sent)
{
    if (sent->count < 4) return;
    sk_prefetch(item_at(sent, 3), sizeof(sk_proposal));
    const sk_task *next = &item_at(sent, 1)->task, *later = &item_at(sent, 2)->task;
    if (later->client && later->client != next->client) sk_client_prefetch(later->client);
    if (next->client) sk_client_prefetch_reply(next->client);
    sk_slab_prefetch(next->command.data);
}

void sk_proposals_applied(sk_proposals *proposals, uint64_t number, sk_slice reply)
{
    prefetch_next(&proposals->sent);
    sk_proposal *item = find(proposals, number);
    if (item && item->read) run_read(proposals, item);
    if (item && item->task.future) settle(proposals, item, reply);
    if (item) sk_proposals_answer(proposals, number, reply);
}

void sk_proposals_answer(sk_proposals *proposals, uint64_t number, sk_slice reply)
{
    sk_proposal *item = find(proposals, number);
    // This node has given up its copy since, and will not apply the entry.
    if (item && proposals->space->status.remote && (item->read || item->task.future))
        settle(proposals, item, item->read ? sk_slice_text(passed_by) : reply);
    // A read ignores the leader's answer: it runs when this node applies its entry.
    if (!item || (item->task.future && !item->task.future->remote) || (item->read && item->task.command.data)) return;
    if (number > proposals->answered_max) proposals->answered_max = number;
    settle(proposals, item, reply);
    item->answered = true;
    pop_answered(proposals);
    // there is room for another
    if (proposals->paused && proposals->crowded) proposals->resend_at = proposals->env->now;
}

void sk_proposals_refused(sk_proposals *proposals, uint64_t number, int why)
{
    if (number <= proposals->answered_to || number - proposals->answered_to > proposals->sent.count) return;
    size_t index = (size_t)(number - proposals->answered_to - 1);
    if (why == SK_EUNKNOWN && proposals->space->protocol->per_key) { // the replica has given it up
        bool harmless = is_read(item_at(&proposals->sent, index));
        sk_proposals_applied(proposals, number, harmless ? undelivered(proposals) : sk_slice_text(maybe_ordered));
        return;
    }
    // it has run, and must not run twice
    if (why == SK_EUNKNOWN && proposals->space->protocol->mergeable) return;
    // We are not told which number is missing, so resend from the first unanswered one.
    if (why == SK_EPROTOCOL) index = 0;
    if (index < proposals->sent_count) {
        proposals->sent_count = index;
        proposals->resends++;
    }
    sk_ns at = proposals->env->now + (why == SK_EAGAIN ? loading_pause : refused_pause);
    if (at < proposals->resend_at) proposals->resend_at = at;
    proposals->paused = true;
    proposals->crowded = why == SK_EBUSY && proposals->leader == proposals->env->identity.node;
}

void sk_proposals_installed(sk_proposals *proposals)
{
    for (size_t i = 0; i < proposals->sent.count; i++) {
        sk_proposal *item = item_at(&proposals->sent, i);
        sk_slice reply = {0};
        enum sk_dedup_verdict verdict = sk_dedup_look(&proposals->space->dedup, proposals->env->identity.node,
                                                      proposals->life, number_at(proposals, i), &reply);
        if (verdict == SK_DEDUP_FORGOTTEN && proposals->space->protocol->byzantine) { // space/untrusted.c
            verdict = SK_DEDUP_REPEAT;
            reply = sk_dedup_not_kept();
        }
        if (verdict != SK_DEDUP_REPEAT || item->answered) continue;
        settle(proposals, item, item->read ? sk_slice_text(passed_by) : reply);
        item->answered = true;
    }
    pop_answered(proposals);
}

// The next EVALSHA may take the text from this node's copy to another space (eval/routed_script.h). So the client gets
// its reply when this node has applied the entry, and not already when the leader has.
static bool loads_shared_script(sk_proposals *proposals, uint64_t number)
{
    const sk_space *space = proposals->space;
    if (space->id != SK_SPACE_DEFAULT || !sk_catalogue_created(&space->all->cache.known)) return false;
    const sk_proposal *item = find(proposals, number);
    return item && item->row && !strcmp(item->row->name, "script|load");
}

void sk_proposals_answer_frame(sk_proposals *proposals, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    if (sk_read_varint(&reader) != proposals->life) return;
    while (sk_reader_left(&reader)) {
        uint64_t number = sk_read_varint(&reader);
        uint64_t verdict = sk_read_varint(&reader);
        sk_slice reply = verdict ? sk_slice_make(NULL, 0) : sk_read_sized(&reader);
        if (reader.bad || verdict > 100) return;
        if (verdict) sk_proposals_refused(proposals, number, -(int)verdict);
        else if (!loads_shared_script(proposals, number)) sk_proposals_answer(proposals, number, reply);
    }
}

// ---- Timeouts and resends ----

// When the first proposal without a number times out. There must be one.
static sk_ns waiting_until(const sk_proposals *proposals)
{
    const sk_proposal *first = item_at(&proposals->waiting, 0);
    bool is_patient = first->braked && first->task.deadline < proposals->brake.patient_until;
    return is_patient ? proposals->brake.patient_until : first->task.deadline;
}

// No leader knows their numbers, so later proposals can have them. Otherwise all that timed out behind a full replica
// would have to pass through the log, empty, before the next write.
static void drop_expired_not_given(sk_proposals *proposals)
{
    sk_ring *sent = &proposals->sent;
    size_t kept = (size_t)sk_minus(proposals->given_max, proposals->answered_to), end = kept;
    while (end < proposals->expired_count && !item_at(sent, end)->task.command.data && !item_at(sent, end)->answered)
        end++;
    size_t dropped = end - kept;
    if (!dropped) return;
    SK_ASSERT(proposals->sent_count <= kept);
    while (kept--) *item_at(sent, kept + dropped) = *item_at(sent, kept);
    sk_ring_pop_front(sent, dropped);
    proposals->expired_count -= dropped;
    proposals->brake.last -= sk_min(dropped, sk_minus(proposals->brake.last, proposals->given_max));
    if (!sent->count) pop_answered(proposals);
}

static void expire(sk_proposals *proposals)
{
    sk_ns now = proposals->env->now;
    const sk_status *status = &proposals->space->status;
    if (status->unfinished && status->slices != proposals->advanced) {
        proposals->advanced = status->slices;
        proposals->patient_until = now + proposals->env->config.request_timeout;
    }
    if (proposals->leader) sk_brake_renew_patience(&proposals->brake, proposals->env);
    if (now < proposals->patient_until) return;
    bool leaderless = proposals->space->protocol->leaderless; // then only delivered proposals can have run
    while (proposals->waiting.count && waiting_until(proposals) <= now) {
        sk_proposal *first = item_at(&proposals->waiting, 0);
        bool is_slow = first->large && first->passed && proposals->space->status.leader;
        if (first->braked && proposals->leader) settle(proposals, first, sk_slice_text(too_costly));
        else settle(proposals, first, is_slow ? sk_slice_text(too_slow) : undelivered(proposals));
        sk_ring_pop_front(&proposals->waiting, 1);
    }
    // An expired proposal keeps its number, but gives up its client and its command.
    bool anywhere = proposals->passed_until <= now;
    if (anywhere) proposals->passed_until = SK_NEVER;
    for (size_t i = proposals->expired_count; i < proposals->sent.count; i++) {
        sk_proposal *item = item_at(&proposals->sent, i);
        if (item->task.deadline > now) {
            if (!anywhere) break;
            if (item->passed) proposals->passed_until = sk_earlier(proposals->passed_until, item->task.deadline);
            continue;
        }
        if (i == proposals->expired_count) proposals->expired_count++;
        if (item->answered || !item->task.command.data || (item->task.future && !item->task.future->expires)) continue;
        bool harmless = is_read(item) || (leaderless && i >= proposals->sent_count);
        settle(proposals, item, harmless ? undelivered(proposals) : sk_slice_text(maybe_ordered));
    }
}

// The mergeable replica has begun a new life. What it ran in the old one may be lost, and is not run again.
static void doubt_sent(sk_proposals *proposals)
{
    for (size_t i = 0; i < proposals->sent_count; i++) {
        sk_proposal *item = item_at(&proposals->sent, i);
        if (!item->answered && item->task.command.data) settle(proposals, item, sk_slice_text(maybe_outlived));
    }
}

// From the first unanswered on.
static void send_again(sk_proposals *proposals)
{
    if (proposals->sent_count) proposals->resends++;
    proposals->sent_count = 0;
}

// The leader has not answered for a while. Its link may just be slow, and large repeats would then choke it. An empty
// proposal finds a loss as well, because the leader refuses a number that follows a gap.
static void probe_or_send_again(sk_proposals *proposals)
{
    const sk_space *space = proposals->space;
    bool is_large = proposals->bytes > sk_members_peer(space->members, proposals->leader)->queue.window;
    bool has_room = proposals->waiting.count + proposals->sent.count < proposals->env->config.origin_pending_max;
    // Without a copy, only a repeat brings back a lost answer.
    if (!is_large || !has_room || space->status.remote) send_again(proposals);
    else if (proposals->sent_count && !item_at(&proposals->sent, proposals->sent_count - 1)->task.command.size)
        proposals->sent_count--; // the last one is empty, and serves as the probe
    else (void)sk_proposals_add(proposals, &(sk_proposal){.task.resp = 2}, NULL);
}

// In a new life the numbers start at 1, and the dedup table no longer recognises earlier proposals.
static void begin_numbers(sk_proposals *proposals)
{
    uint64_t life = sk_space_own_life(proposals->space);
    if (proposals->life == life) return;
    for (size_t i = 0; i < proposals->sent.count; i++) {
        sk_proposal *item = item_at(&proposals->sent, i);
        if (item->task.command.data) settle(proposals, item, sk_slice_text(maybe_ordered));
    }
    sk_ring_pop_front(&proposals->sent, proposals->sent.count);
    proposals->answered_to = proposals->answered_max = proposals->given_max = 0;
    proposals->sent_count = proposals->expired_count = 0;
    proposals->life = life;
}

bool sk_proposals_turn(sk_proposals *proposals)
{
    sk_space *space = proposals->space;
    proposals->turn_due = false;
    if (sk_ahead_is_busy(&proposals->ahead)) sk_ahead_turn(&proposals->ahead);
    if (!proposals->waiting.count && !proposals->sent.count) return false;
    sk_ns now = proposals->env->now;
    expire(proposals);
    drop_expired_not_given(proposals);
    begin_numbers(proposals);
    sk_node_id leader = reachable_leader(proposals);
    if (!leader) {
        proposals->leader = 0;
        return false;
    }
    if (leader != proposals->leader || space->status.epoch != proposals->epoch) {
        proposals->leader = leader;
        proposals->epoch = space->status.epoch;
        proposals->paused = false;
        if (space->protocol->mergeable) doubt_sent(proposals);
        else if (sk_protocol_trusts_leader(space->protocol)) send_again(proposals);
    } else if (proposals->resend_at <= now) {
        // Forwarded frames may be lost. Our own log keeps what we submitted for as long as we lead.
        bool elsewhere = leader != proposals->env->identity.node;
        bool busy = elsewhere && sk_peer_arrived(space->members, leader) <= proposals->sent_at;
        if (!proposals->paused && elsewhere && !busy) probe_or_send_again(proposals);
        proposals->paused = false;
        proposals->resend_at = busy ? now + proposals->env->config.request_timeout / 4 : SK_NEVER;
    }
    return !proposals->paused;
}

sk_ns sk_proposals_deadline(const sk_proposals *proposals)
{
    sk_ns at = SK_NEVER;
    if (proposals->waiting.count) at = waiting_until(proposals);
    if (proposals->expired_count < proposals->sent.count) {
        sk_ns expires = item_at(&proposals->sent, proposals->expired_count)->task.deadline;
        if (expires < at) at = expires;
    }
    if (proposals->sent.count) at = sk_earlier(at, proposals->passed_until);
    if (at < proposals->patient_until) at = proposals->patient_until;
    if (sk_ahead_is_busy(&proposals->ahead)) at = sk_earlier(at, sk_ahead_deadline(&proposals->ahead));
    if (proposals->leader && proposals->sent.count && proposals->resend_at < at) at = proposals->resend_at;
    bool left = proposals->leader && !proposals->paused && proposals->sent_count < proposals->sent.count;
    bool round_is_due = proposals->brake.holds && proposals->brake.last <= proposals->answered_to;
    left |= round_is_due && proposals->waiting.count && proposals->leader && !proposals->paused;
    if (left || proposals->turn_due) at = proposals->env->now;
    return at;
}

void sk_proposals_check(const sk_proposals *proposals)
{
    size_t bytes = 0;
    sk_ns before = 0;
    for (size_t i = 0; i < proposals->waiting.count; i++) {
        const sk_proposal *item = item_at(&proposals->waiting, i);
        SK_ASSERT(item->task.command.data && item->task.deadline >= before);
        before = item->task.deadline;
        bytes += item->task.command.size;
    }
    before = 0;
    for (size_t i = 0; i < proposals->sent.count; i++) {
        const sk_proposal *item = item_at(&proposals->sent, i);
        SK_ASSERT(i > 0 || !item->answered);
        if (item->passed) SK_ASSERT(item->task.deadline >= proposals->passed_until || !item->task.client);
        else SK_ASSERT(item->task.deadline >= before);
        if (!item->passed) before = item->task.deadline;
        bytes += item->task.command.size;
    }
    SK_ASSERT(bytes == proposals->bytes);
    SK_ASSERT(proposals->sent_count <= proposals->sent.count);
    SK_ASSERT(proposals->expired_count <= proposals->sent.count);
}
