#include "node/pending/broadcast.h"

#include "base/alloc.h"

enum {
    HELD_BYTES_MAX = 32 * 1024 * 1024,
    DIRECT_SIZE_MAX = 256 * 1024, // larger messages of an ordered space go through the log, which has flow control
    ACTORS_KEPT = 64,
    ACTORS_MAX = 4096,
};

static const char maybe_published[] = "-UNKNOWN may or may not have been published: the leader did not confirm it\r\n";
// A change of leader may lose any message. That is no error: socket.io's adapter, for one, would end its process.
static const char no_known_receiver[] = ":0\r\n";

typedef struct held {
    uint64_t epoch, counter, position;
    sk_vector writes, messages;
    sk_ns since;
    sk_slice notice; // owned once it is in a ring
} held;

typedef struct publisher {
    sk_client *client;
    uint64_t slot, request, epoch;
    sk_ns deadline;
} publisher;

static size_t source_count(const sk_broadcast *broadcast)
{
    return broadcast->sources ? SK_NODES_MAX : 0;
}

static sk_message_source *source_at(sk_broadcast *broadcast, size_t index)
{
    if (!broadcast->sources) {
        broadcast->sources = sk_alloc_zeroed(SK_NODES_MAX * sizeof *broadcast->sources);
        for (size_t i = 0; i < SK_NODES_MAX; i++) sk_ring_init(&broadcast->sources[i].held, sizeof(held));
    }
    return &broadcast->sources[index];
}

// ---- Held messages ----

static size_t weight_of(const held *message)
{
    return sizeof *message + message->notice.size + (message->writes.count + message->messages.count) * sizeof(sk_dot);
}

static held *first_of(const sk_message_source *source)
{
    return source->held.count ? sk_ring_at(&source->held, 0) : NULL;
}

// Takes over the vectors, if it keeps the message.
static void hold(sk_broadcast *broadcast, sk_message_source *source, held *message)
{
    if (broadcast->held_bytes > HELD_BYTES_MAX) {
        broadcast->missed++;
        return;
    }
    held *kept = sk_ring_push(&source->held);
    *kept = *message;
    kept->since = broadcast->env->now;
    kept->notice.data = memcpy(sk_alloc(message->notice.size), message->notice.data, message->notice.size);
    broadcast->held_bytes += weight_of(kept);
    message->writes = message->messages = (sk_vector){0};
}

static void release_first(sk_broadcast *broadcast, sk_message_source *source, bool deliver)
{
    held *first = first_of(source);
    if (deliver) sk_buffer_append_slice(&broadcast->space->notices, first->notice);
    else broadcast->missed++;
    broadcast->held_bytes -= weight_of(first);
    sk_vector_deinit(&first->writes);
    sk_vector_deinit(&first->messages);
    sk_free((void *)(uintptr_t)first->notice.data);
    sk_ring_pop_front(&source->held, 1);
}

void sk_broadcast_init(sk_broadcast *broadcast, sk_space *space)
{
    *broadcast = (sk_broadcast){.env = space->env, .space = space};
    sk_ring_init(&broadcast->forwarded, sizeof(publisher));
}

void sk_broadcast_deinit(sk_broadcast *broadcast)
{
    for (size_t i = 0; i < source_count(broadcast); i++) {
        while (first_of(&broadcast->sources[i])) release_first(broadcast, &broadcast->sources[i], false);
        sk_ring_deinit(&broadcast->sources[i].held);
    }
    sk_free(broadcast->sources);
    sk_vector_deinit(&broadcast->delivered);
    sk_ring_deinit(&broadcast->forwarded);
}

void sk_broadcast_forget(sk_broadcast *broadcast, const sk_peer *peer)
{
    if (!broadcast->sources) return;
    sk_message_source *source = &broadcast->sources[peer->slot];
    while (first_of(source)) release_first(broadcast, source, false);
    *source = (sk_message_source){.held = source->held};
}

// ---- Delivery ----

static void deliver_ordered(sk_broadcast *broadcast)
{
    const sk_space *space = broadcast->space;
    for (const held *first; (first = first_of(broadcast->sources));) {
        if (space->status.remote) { // there are no entries to keep in step with
            release_first(broadcast, broadcast->sources, true);
            continue;
        }
        if (first->position > space->applied && first->epoch >= space->applied_epoch) return;
        release_first(broadcast, broadcast->sources,
                      first->position == space->applied && first->epoch == space->applied_epoch);
    }
}

// How long a causal message waits for an earlier message that has not arrived.
static sk_ns gap_timeout(const sk_broadcast *broadcast)
{
    return broadcast->env->config.request_timeout / 4;
}

// Is a message that this one follows still held, or still expected?
static bool follows_undelivered(const sk_broadcast *broadcast, size_t from, const held *message)
{
    const sk_members *members = broadcast->space->members;
    bool expects = broadcast->env->now < message->since + gap_timeout(broadcast);
    for (size_t i = 0; i < members->peer_count; i++) {
        if (i == from) continue;
        const sk_peer *peer = &members->peers[i];
        const held *other = first_of(&broadcast->sources[peer->slot]);
        if (other && other->counter <= sk_vector_get(&message->messages, sk_actor_make(peer->id, other->epoch)))
            return true;
        sk_actor actor = sk_actor_make(peer->id, peer->boot);
        if (expects && peer->linked &&
            sk_vector_get(&message->messages, actor) > sk_vector_get(&broadcast->delivered, actor))
            return true;
    }
    return false;
}

// Every start of a node adds an actor. Forgets those that have two successors.
static void forget_old_actors(sk_vector *vector)
{
    if (vector->count <= ACTORS_KEPT) return;
    size_t kept = 0;
    for (size_t i = 0; i < vector->count; i++) {
        if (i + 2 >= vector->count || sk_actor_node(vector->list[i].actor) != sk_actor_node(vector->list[i + 2].actor))
            vector->list[kept++] = vector->list[i];
    }
    vector->count = kept;
}

// Delivers or drops the first message of one peer. False: there is none, or it has to wait.
static bool deliver_causal(sk_broadcast *broadcast, size_t from)
{
    const sk_space *space = broadcast->space;
    sk_message_source *source = &broadcast->sources[space->members->peers[from].slot];
    const held *first = first_of(source);
    if (!first) return false;
    sk_dot dot = {.actor = sk_actor_make(space->members->peers[from].id, first->epoch), .counter = first->counter};
    bool overtaken = sk_vector_has(&broadcast->delivered, dot);
    bool ready = !overtaken && !follows_undelivered(broadcast, from, first) &&
                 sk_vector_covers(space->machine->mergeable->seen(space->machine), &first->writes);
    if (!ready && !overtaken && broadcast->env->now < first->since + broadcast->env->config.request_timeout)
        return false;
    if (ready) sk_vector_join(&broadcast->delivered, &first->messages);
    sk_vector_raise(&broadcast->delivered, dot.actor, dot.counter);
    forget_old_actors(&broadcast->delivered);
    release_first(broadcast, source, ready);
    return true;
}

void sk_broadcast_deliver(sk_broadcast *broadcast)
{
    if (!broadcast->held_bytes) return;
    if (!broadcast->space->protocol->mergeable) {
        deliver_ordered(broadcast);
        return;
    }
    for (bool again = true; again;) {
        again = false;
        for (size_t i = 0; i < broadcast->space->members->peer_count; i++) again |= deliver_causal(broadcast, i);
    }
}

// ---- Sending ----

static sk_buffer *begin_message(sk_broadcast *broadcast, uint64_t epoch)
{
    if (broadcast->epoch != epoch) broadcast->counter = 0;
    broadcast->epoch = epoch;
    sk_buffer *frame = &broadcast->env->scratch;
    sk_buffer_clear(frame);
    sk_write_varint(frame, epoch);
    sk_write_varint(frame, ++broadcast->counter);
    return frame;
}

// A peer that is far behind misses the message: its link would be cut otherwise, and replication with it.
static void send_to_all(sk_broadcast *broadcast, const sk_buffer *frame)
{
    sk_members *members = broadcast->space->members;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (sk_members_is_witness(members, peer->id)) continue;
        if (peer->queue.waiting + frame->size <= broadcast->env->config.peer_output_max / 2)
            sk_peer_queue(members, peer->id, SK_FRAME_MESSAGE, broadcast->space->id, sk_buffer_slice(frame), false);
    }
}

// The frame is queued before any later entry, in the same stream, so followers have it in time.
static void stamp(sk_broadcast *broadcast, sk_node_id origin, uint64_t boot, uint64_t request, const sk_notice *message)
{
    sk_status status = broadcast->space->protocol->status(broadcast->space->replica);
    sk_buffer *frame = begin_message(broadcast, status.epoch);
    sk_write_varint(frame, status.last);
    sk_write_varint(frame, origin);
    sk_write_varint(frame, boot);
    sk_write_varint(frame, request);
    size_t head = frame->size;
    sk_notice_add(frame, message);
    sk_message_source *source = source_at(broadcast, 0);
    source->epoch = status.epoch;
    hold(broadcast, source,
         &(held){.epoch = status.epoch,
                 .position = status.last,
                 .notice = sk_buffer_part(frame, head, frame->size - head)});
    send_to_all(broadcast, frame);
    deliver_ordered(broadcast);
}

void sk_broadcast_tell(sk_broadcast *broadcast, const sk_notice *message)
{
    sk_space *space = broadcast->space;
    const sk_identity *identity = &broadcast->env->identity;
    const sk_vector none = {0};
    sk_buffer *frame = begin_message(broadcast, identity->boot);
    sk_vector_write(space->protocol->causal_order ? space->machine->mergeable->seen(space->machine) : &none, frame);
    sk_vector_write(space->protocol->causal_order ? &broadcast->delivered : &none, frame);
    sk_notice_add(frame, message);
    send_to_all(broadcast, frame);
    sk_vector_raise(&broadcast->delivered, sk_actor_make(identity->node, identity->boot), broadcast->counter);
}

static void forward(sk_broadcast *broadcast, sk_client *client, uint64_t slot, const sk_notice *message)
{
    sk_space *space = broadcast->space;
    sk_env *env = broadcast->env;
    *(publisher *)sk_ring_push(&broadcast->forwarded) = (publisher){.client = client,
                                                                    .slot = slot,
                                                                    .request = ++broadcast->request,
                                                                    .epoch = space->status.epoch,
                                                                    .deadline = env->now + env->config.request_timeout};
    sk_buffer *frame = &env->scratch;
    sk_buffer_clear(frame);
    sk_write_varint(frame, space->status.epoch);
    sk_write_varint(frame, env->identity.boot);
    sk_write_varint(frame, broadcast->request);
    sk_notice_add(frame, message);
    sk_peer_queue(space->members, space->status.leader, SK_FRAME_PUBLISH, space->id, sk_buffer_slice(frame), false);
}

bool sk_broadcast_is_ready(const sk_broadcast *broadcast, const sk_notice *message)
{
    const sk_space *space = broadcast->space;
    const sk_members *members = space->members;
    if (space->protocol->mergeable) return true;
    if (space->protocol->byzantine) return false;
    if (message->name.size + message->text.size > DIRECT_SIZE_MAX || broadcast->held_bytes > HELD_BYTES_MAX / 4)
        return false;
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].queue.waiting > broadcast->env->config.peer_output_max / 8) return false;
    }
    if (sk_space_leads(space)) return sk_members_reach_majority(members);
    return sk_peer_linked(members, space->status.leader);
}

void sk_broadcast_publish(sk_broadcast *broadcast, sk_client *client, uint64_t slot, const sk_notice *message)
{
    sk_space *space = broadcast->space;
    sk_space_touch(space);
    if (space->protocol->mergeable) {
        sk_broadcast_tell(broadcast, message);
        sk_notice_add(&space->notices, message);
    } else if (sk_space_leads(space)) {
        stamp(broadcast, 0, 0, 0, message);
    } else {
        forward(broadcast, client, slot, message);
        return;
    }
    sk_client_answer(client, slot, sk_slice_text(SK_REPLY_PUBLISHED));
}

// ---- Receiving ----

static const publisher *first_publisher(const sk_broadcast *broadcast)
{
    return broadcast->forwarded.count ? sk_ring_at(&broadcast->forwarded, 0) : NULL;
}

static void answer_first(sk_broadcast *broadcast, const char *reply)
{
    publisher first = *first_publisher(broadcast);
    sk_ring_pop_front(&broadcast->forwarded, 1);
    sk_client_answer(first.client, first.slot, sk_slice_text(reply));
}

// The rest of a frame, which must be one message.
static bool read_message(sk_reader *reader, sk_slice *bytes, sk_notice *out)
{
    sk_slice rest = *bytes = sk_read_bytes(reader, sk_reader_left(reader));
    return !reader->bad && sk_notice_take(&rest, out) && !rest.size && out->kind >= SK_NOTICE_MESSAGE &&
           out->kind <= SK_NOTICE_TOPIC;
}

static void on_publish(sk_broadcast *broadcast, const sk_peer *peer, sk_message_source *source, sk_reader *reader)
{
    const sk_space *space = broadcast->space;
    uint64_t epoch = sk_read_varint(reader), boot = sk_read_varint(reader), request = sk_read_varint(reader);
    sk_slice bytes;
    sk_notice message;
    if (!read_message(reader, &bytes, &message) || space->protocol->mergeable) return;
    if (!sk_space_leads(space) || epoch != space->status.epoch || boot != peer->boot) return;
    if (boot == source->boot && request <= source->request) return;
    source->boot = boot;
    source->request = request;
    stamp(broadcast, peer->id, boot, request, &message);
}

// Holds it, unless it is a repeat or was overtaken.
static void take_in(sk_broadcast *broadcast, sk_message_source *source, held *message)
{
    uint64_t last = message->epoch == source->epoch ? source->counter : 0;
    if (message->counter <= last || message->counter > SK_COUNTER_MAX) return;
    broadcast->missed += message->counter - last - 1;
    source->epoch = message->epoch;
    source->counter = message->counter;
    hold(broadcast, source, message);
    sk_broadcast_deliver(broadcast);
}

static void on_ordered(sk_broadcast *broadcast, held *message, sk_reader *reader)
{
    message->position = sk_read_varint(reader);
    uint64_t origin = sk_read_varint(reader), boot = sk_read_varint(reader), request = sk_read_varint(reader);
    if (!read_message(reader, &message->notice, &(sk_notice){0}) || message->epoch < broadcast->sources->epoch) return;
    take_in(broadcast, broadcast->sources, message);
    if (origin != broadcast->env->identity.node || boot != broadcast->env->identity.boot) return;
    for (const publisher *first; (first = first_publisher(broadcast)) && first->request <= request;)
        answer_first(broadcast, first->request == request ? SK_REPLY_PUBLISHED : no_known_receiver);
}

void sk_broadcast_receive(sk_broadcast *broadcast, const sk_peer *peer, const sk_frame *frame)
{
    sk_message_source *source = source_at(broadcast, peer->slot);
    sk_reader reader = sk_reader_make(frame->payload);
    if (frame->kind == SK_FRAME_PUBLISH) {
        on_publish(broadcast, peer, source, &reader);
        return;
    }
    held message = {.epoch = sk_read_varint(&reader)};
    message.counter = sk_read_varint(&reader);
    if (!broadcast->space->protocol->mergeable) {
        on_ordered(broadcast, &message, &reader);
        return;
    }
    sk_vector_read(&message.writes, &reader, ACTORS_MAX);
    sk_vector_read(&message.messages, &reader, ACTORS_MAX);
    if (read_message(&reader, &message.notice, &(sk_notice){0}) && message.epoch && message.epoch == peer->boot)
        take_in(broadcast, source, &message);
    sk_vector_deinit(&message.writes);
    sk_vector_deinit(&message.messages);
}

// ---- Time ----

void sk_broadcast_turn(sk_broadcast *broadcast)
{
    sk_broadcast_deliver(broadcast);
    for (const publisher *first; (first = first_publisher(broadcast));) {
        if (first->deadline > broadcast->env->now && first->epoch == broadcast->space->status.epoch) return;
        answer_first(broadcast, first->deadline > broadcast->env->now ? no_known_receiver : maybe_published);
    }
}

sk_ns sk_broadcast_deadline(const sk_broadcast *broadcast)
{
    if (broadcast->space->notices.size) return 0;
    sk_ns at = broadcast->forwarded.count ? first_publisher(broadcast)->deadline : SK_NEVER;
    for (size_t i = 0; broadcast->space->protocol->mergeable && i < source_count(broadcast); i++) {
        const held *first = first_of(&broadcast->sources[i]);
        if (!first) continue;
        sk_ns gap_at = first->since + gap_timeout(broadcast);
        at = sk_earlier(at,
                        gap_at > broadcast->env->now ? gap_at : first->since + broadcast->env->config.request_timeout);
    }
    return at;
}

void sk_broadcast_leave(sk_broadcast *broadcast)
{
    while (broadcast->forwarded.count) answer_first(broadcast, maybe_published);
}
