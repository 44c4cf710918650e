#include "node/mqtt/outbox.h"

#include <stdlib.h>
#include "base/alloc.h"
#include "node/mqtt/connection.h"
#include "node/mqtt/lanes.h"
#include "node/mqtt/subscriptions.h"

enum {
    PACE_BYTES = 256 * 1024, // with more unread output than this, only QoS 0 passes the queue
    STEPS_A_TURN = 2048,     // of one connection's queue
    UNLOGGED_MAX = 256,      // finished deliveries; so much progress is worth an entry
    ALIAS_BYTES = 4,         // the most that an alias adds to a packet's properties and their length
    RELEASE_BYTES = 4,
};

typedef struct retained_walk {
    sk_buffer filter, from;
    uint64_t sequence, arrivals; // when it began
    bool withdrawn;
} retained_walk;

typedef struct queued {
    uint64_t sequence; // of a stored message; else 0, and one of:
    sk_mqtt_copy *copy;
    retained_walk *walk;
    sk_mqtt_options options;
    uint16_t id; // not 0: it is sent again, and has a flight already
    bool retained;
    bool more; // the next item only has the options of another subscription
} queued;

typedef struct flight {
    uint64_t sequence;
    sk_mqtt_copy *topic; // of a retained message in a stored session, by which it is sent again
    sk_mqtt_options options;
    uint16_t id;
    uint8_t await; // enum sk_mqtt_await
    bool unsent;   // on this connection
} flight;

static queued *item_at(const sk_mqtt_outbox *outbox, size_t index)
{
    return sk_ring_at(&outbox->queue, index);
}

static flight *flight_at(const sk_mqtt_outbox *outbox, size_t index)
{
    return sk_ring_at(&outbox->flights, index);
}

// ---- Memory ----

static sk_mqtt_copy *copy_of(sk_slice bytes)
{
    sk_mqtt_copy *copy = sk_alloc(sizeof *copy + bytes.size);
    *copy = (sk_mqtt_copy){.references = 1, .size = bytes.size};
    if (bytes.size) memcpy(copy->bytes, bytes.data, bytes.size);
    return copy;
}

static void release_copy(sk_mqtt_copy *copy)
{
    if (copy && !--copy->references) sk_free(copy);
}

void sk_mqtt_post_end(sk_mqtt_post *post)
{
    release_copy(post->copy);
    post->copy = NULL;
}

static size_t weight_of(const queued *one)
{
    return sizeof *one + (one->copy ? one->copy->size : 0) +
           (one->walk ? sizeof(retained_walk) + one->walk->filter.size : 0);
}

static void push(sk_mqtt_outbox *outbox, queued one)
{
    *(queued *)sk_ring_push(&outbox->queue) = one;
    outbox->queued_bytes += weight_of(&one);
    outbox->walks += one.walk != NULL;
}

static void pop(sk_mqtt_outbox *outbox)
{
    queued *first = item_at(outbox, 0);
    outbox->queued_bytes -= weight_of(first);
    release_copy(first->copy);
    if (first->walk) {
        sk_buffer_deinit(&first->walk->filter);
        sk_buffer_deinit(&first->walk->from);
        sk_free(first->walk);
        outbox->walks--;
    }
    sk_ring_pop_front(&outbox->queue, 1);
}

void sk_mqtt_outbox_init(sk_mqtt_outbox *outbox)
{
    sk_ring_init(&outbox->queue, sizeof(queued));
    sk_ring_init(&outbox->flights, sizeof(flight));
}

void sk_mqtt_outbox_deinit(sk_mqtt_outbox *outbox)
{
    if (outbox->aliased) sk_buffer_deinit(outbox->aliased);
    sk_free(outbox->aliased);
    while (outbox->queue.count) pop(outbox);
    for (size_t i = 0; i < outbox->flights.count; i++) release_copy(flight_at(outbox, i)->topic);
    sk_ring_deinit(&outbox->queue);
    sk_ring_deinit(&outbox->flights);
    sk_buffer_deinit(&outbox->held);
}

void sk_mqtt_outbox_shrink(sk_mqtt_outbox *outbox)
{
    if (outbox->queue.count || outbox->flights.count || outbox->held.size) return;
    sk_ring_deinit(&outbox->queue);
    sk_ring_deinit(&outbox->flights);
    sk_buffer_deinit(&outbox->held);
}

size_t sk_mqtt_outbox_memory(const sk_mqtt_outbox *outbox)
{
    return outbox->queued_bytes + outbox->flights.capacity * sizeof(flight) + outbox->held.capacity +
           (outbox->aliased ? outbox->aliased->capacity : 0);
}

// ---- Flights ----

// Answers mostly come in order, so it looks behind the last one first.
static flight *find_flight(sk_mqtt_outbox *outbox, uint16_t id)
{
    size_t count = outbox->flights.count;
    if (count && flight_at(outbox, 0)->id == id) return flight_at(outbox, outbox->last_found = 0);
    for (size_t i = 0, at = outbox->last_found; i < count; i++, at++) {
        if (at >= count) at = 0;
        if (flight_at(outbox, at)->id != id) continue;
        outbox->last_found = (uint16_t)at;
        return flight_at(outbox, at);
    }
    return NULL;
}

// 0: it is in use.
static uint16_t id_of_sequence(sk_mqtt_connection *connection, uint64_t sequence)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    uint32_t range = connection->broker->config->id_range;
    uint16_t id = (uint16_t)(1 + sequence % range);
    bool near = !outbox->flights.count || (!outbox->loose && sequence - flight_at(outbox, 0)->sequence < range);
    return near || !find_flight(outbox, id) ? id : 0;
}

// 0: all are in use. One look at the flights finds a whole run of free ids.
static uint16_t loose_id(sk_mqtt_connection *connection)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    uint32_t range = connection->broker->config->id_range;
    uint32_t least = connection->stored || outbox->sent ? range + 1 : 1, most = least + range - 1;
    if (most > UINT16_MAX) most = UINT16_MAX;
    for (uint32_t tries = 0; !outbox->free_ids || outbox->next_id < least; tries++, outbox->next_id++) {
        if (tries > range) return 0;
        if (outbox->next_id < least || outbox->next_id > most) outbox->next_id = (uint16_t)least;
        uint32_t end = most + 1;
        for (size_t i = 0; i < outbox->flights.count; i++) {
            uint16_t id = flight_at(outbox, i)->id;
            if (id >= outbox->next_id && id < end) end = id;
        }
        outbox->free_ids = (uint16_t)(end - outbox->next_id);
        if (outbox->free_ids) break;
    }
    return outbox->next_id;
}

static void add_flight(sk_mqtt_outbox *outbox, flight one)
{
    *(flight *)sk_ring_push(&outbox->flights) = one;
    if (!one.sequence) outbox->loose++;
    if (!one.unsent) outbox->used++;
}

static void note_progress(sk_mqtt_connection *connection, bool urgent)
{
    sk_broker *broker = connection->broker;
    if (urgent) {
        sk_list_remove(&connection->progress);
        sk_list_push_back(&broker->urgent, &connection->progress);
    } else if (sk_list_empty(&connection->progress)) {
        if (sk_list_empty(&broker->progressed))
            broker->progress_at = broker->env->now + broker->config->progress_interval;
        sk_list_push_back(&broker->progressed, &connection->progress);
    }
}

static void finish_stored(sk_mqtt_connection *connection)
{
    note_progress(connection, ++connection->outbox.unlogged == UNLOGGED_MAX);
}

// Ends the flight that was found last.
static void land(sk_mqtt_connection *connection)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    flight done = *flight_at(outbox, outbox->last_found);
    for (size_t i = outbox->last_found; i > 0; i--) *flight_at(outbox, i) = *flight_at(outbox, i - 1);
    sk_ring_pop_front(&outbox->flights, 1);
    if (!done.sequence) outbox->loose--;
    if (!done.unsent) outbox->used--;
    // A retained message of QoS 1 is only in the progress if that was logged for another reason.
    if (done.sequence || (done.topic && outbox->logged_loose)) finish_stored(connection);
    release_copy(done.topic);
}

// ---- Sending ----

static sk_buffer *output_of(sk_mqtt_connection *connection, bool commit_first)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    if (commit_first && !outbox->needs_commit) note_progress(connection, true);
    outbox->needs_commit |= commit_first;
    if (commit_first || outbox->held.size) return &outbox->held;
    if (sk_list_empty(&connection->client->dirty)) sk_client_touch(connection->client);
    return &connection->client->out;
}

static size_t unread(const sk_mqtt_connection *connection)
{
    return connection->client->out.size + connection->outbox.held.size;
}

// All matching subscriptions as one: the greatest QoS, and every identifier. False: only No Local ones match.
static bool merge(sk_mqtt_connection *connection, const sk_mqtt_post *post, const sk_mqtt_options *options,
                  size_t count, sk_mqtt_publish *out)
{
    const sk_mqtt_message *message = &post->message;
    sk_buffer *ids = &connection->broker->ids_sent;
    *out = (sk_mqtt_publish){.topic = message->topic,
                             .payload = message->payload,
                             .properties = message->properties,
                             .retain = post->retained};
    bool wanted = false;
    sk_buffer_clear(ids);
    for (size_t i = 0; i < count; i++) {
        if ((options[i] & SK_MQTT_OPTION_NO_LOCAL) && message->publisher == connection->publisher) continue;
        wanted = true;
        uint8_t qos = options[i] & SK_MQTT_OPTION_QOS;
        uint32_t id = (uint32_t)(options[i] >> SK_MQTT_OPTION_ID_SHIFT);
        if (qos > out->qos) out->qos = qos;
        if (options[i] & SK_MQTT_OPTION_KEEP_RETAIN) out->retain |= message->retain;
        if (id) sk_buffer_append(ids, &id, sizeof id);
    }
    if (message->qos < out->qos) out->qos = message->qos;
    out->subscription_ids = (const uint32_t *)(const void *)ids->data;
    out->subscription_id_count = ids->size / sizeof(uint32_t);
    return wanted;
}

// Sets the expiry that is left. A delivery that has begun is finished even if there is none.
static bool may_send(sk_mqtt_connection *connection, const sk_mqtt_message *message, sk_mqtt_publish *packet,
                     bool begun)
{
    sk_broker *broker = connection->broker;
    if (message->expires_ms) {
        uint64_t now_ms = sk_broker_now_ms(broker);
        if (now_ms > message->expires_ms && !begun) return false;
        uint64_t left_s = now_ms < message->expires_ms ? (message->expires_ms - now_ms + 900) / 1000 : 0;
        packet->expires = true;
        packet->expiry_s = left_s > UINT32_MAX ? UINT32_MAX : (uint32_t)left_s;
    }
    if (!sk_mqtt_may(connection, SK_TOPIC_READ, message->topic)) return false;
    uint32_t size_max = connection->outbox.packet_size_max;
    if (!size_max || sk_mqtt_publish_size(connection->version, packet) <= size_max) return true;
    broker->counts.dropped++;
    connection->outbox.dropped++;
    return false;
}

// The first topics that a connection is sent get an alias, and keep it.
static void abbreviate(sk_mqtt_outbox *outbox, sk_mqtt_publish *packet)
{
    if (packet->topic.size <= ALIAS_BYTES || packet->topic.size > UINT8_MAX) return;
    if (!outbox->aliased) outbox->aliased = sk_alloc_zeroed(sizeof *outbox->aliased);
    sk_buffer *known = outbox->aliased;
    uint16_t alias = 1;
    for (size_t at = 0; at < known->size; at += 1U + known->data[at], alias++) {
        if (!sk_slice_equal(sk_buffer_part(known, at + 1, known->data[at]), packet->topic)) continue;
        packet->alias = alias;
        packet->topic.size = 0;
        return;
    }
    if (alias > outbox->alias_max) return;
    packet->alias = alias;
    if (outbox->packet_size_max && sk_mqtt_publish_size(SK_MQTT_5, packet) > outbox->packet_size_max) {
        packet->alias = 0;
        return;
    }
    sk_buffer_append_byte(known, (uint8_t)packet->topic.size);
    sk_buffer_append_slice(known, packet->topic);
}

static void put(sk_mqtt_connection *connection, const sk_mqtt_publish *packet, bool commit_first)
{
    sk_mqtt_publish shorter;
    if (connection->outbox.alias_max) {
        shorter = *packet;
        abbreviate(&connection->outbox, &shorter);
        packet = &shorter;
    }
    sk_buffer *out = output_of(connection, commit_first);
    size_t before = out->size, capacity = out->capacity;
    sk_mqtt_put_publish(out, connection->version, packet);
    connection->broker->counts.sent++;
    connection->broker->counts.payload_sent += packet->payload.size;
    connection->broker->counts.bytes_sent += out->size - before;
    if (out->capacity != capacity) sk_client_memory_count(connection->client);
}

static void pass_over(sk_mqtt_connection *connection, uint64_t sequence)
{
    if (!sequence) return;
    connection->outbox.sent = sequence;
    finish_stored(connection);
}

// A first delivery. `sequence` is 0 unless the session stores it. False: it must wait.
static bool send_new(sk_mqtt_connection *connection, const sk_mqtt_post *post, uint64_t sequence,
                     sk_mqtt_publish *packet)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    if (sequence && connection->changing) return false; // its logged progress must show all that is open
    if (packet->qos) {
        if (outbox->used >= outbox->window) return false;
        packet->id = sequence ? id_of_sequence(connection, sequence) : loose_id(connection);
        if (!packet->id) return false;
    }
    bool sends = may_send(connection, &post->message, packet, false);
    if (!sends || !packet->qos) {
        if (sends) put(connection, packet, false);
        pass_over(connection, sequence);
        return true;
    }
    flight one = {.sequence = sequence,
                  .id = packet->id,
                  .await = packet->qos == 1 ? SK_MQTT_AWAIT_PUBACK : SK_MQTT_AWAIT_PUBREC};
    if (sequence) {
        outbox->sent = sequence;
        packet->dup = packet->qos == 1 && sequence <= outbox->unsure;
    } else {
        outbox->next_id++;
        outbox->free_ids--;
    }
    if (!sequence && connection->stored) {
        one.topic = copy_of(packet->topic);
        one.options =
            packet->subscription_id_count ? (sk_mqtt_options)packet->subscription_ids[0] << SK_MQTT_OPTION_ID_SHIFT : 0;
    }
    add_flight(outbox, one);
    put(connection, packet, packet->qos == 2 && (sequence || connection->stored));
    return true;
}

static void send_release(sk_mqtt_connection *connection, flight *one, bool commit_first)
{
    one->await = SK_MQTT_AWAIT_PUBCOMP;
    if (one->unsent) connection->outbox.used++;
    one->unsent = false;
    sk_mqtt_put_ack(output_of(connection, commit_first), connection->version, SK_MQTT_PUBREL, one->id, SK_MQTT_SUCCESS);
    sk_mqtt_count_answer(connection, RELEASE_BYTES);
}

// `packet` is NULL if the message is gone. The client may hold its id all the same, so at QoS 2 that is released.
static bool send_again(sk_mqtt_connection *connection, const sk_mqtt_post *post, uint16_t id, sk_mqtt_publish *packet)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    if (outbox->used >= outbox->window) return false;
    flight *one = find_flight(outbox, id);
    if (!one || !one->unsent) return true;
    if (packet) {
        packet->qos = one->await == SK_MQTT_AWAIT_PUBACK ? 1 : 2;
        packet->id = id;
        packet->dup = true;
    }
    if (packet && may_send(connection, &post->message, packet, true)) {
        one->unsent = false;
        outbox->used++;
        put(connection, packet, false);
    } else if (one->await == SK_MQTT_AWAIT_PUBACK) {
        land(connection);
    } else {
        send_release(connection, one, true);
    }
    return true;
}

void sk_mqtt_outbox_wake(sk_mqtt_connection *connection)
{
    if (connection->client && connection->outbox.queue.count && sk_list_empty(&connection->sending))
        sk_list_push_back(&connection->broker->sending, &connection->sending);
}

static void enqueue(sk_mqtt_connection *connection, sk_mqtt_post *post, uint64_t sequence,
                    const sk_mqtt_options *options, size_t count)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_outbox *outbox = &connection->outbox;
    if (!sequence && !post->copy) {
        sk_buffer bytes = {0};
        sk_mqtt_message_write(&bytes, &post->message);
        post->copy = copy_of(sk_buffer_slice(&bytes));
        sk_buffer_deinit(&bytes);
    }
    bool first = !outbox->queue.count;
    if (!sequence) post->copy->references++;
    push(outbox, (queued){sequence, sequence ? NULL : post->copy, .options = options[0], .retained = post->retained,
                          .more = count > 1});
    for (size_t i = 1; i < count; i++) push(outbox, (queued){.options = options[i], .more = i + 1 < count});
    if (first) sk_mqtt_outbox_wake(connection);
    sk_client_memory_count(connection->client);
    if (outbox->queued_bytes <= broker->env->config.client_output_max) return;
    broker->counts.dropped += connection->stored ? 0 : outbox->queue.count;
    sk_mqtt_close(connection, SK_MQTT_QUOTA_EXCEEDED, "more waits for it than client-output-max");
}

void sk_mqtt_offer(sk_mqtt_connection *connection, sk_mqtt_post *post, const sk_mqtt_options *options, size_t count)
{
    if (connection->phase != SK_MQTT_OPEN) return;
    sk_mqtt_outbox *outbox = &connection->outbox;
    sk_mqtt_publish packet;
    bool wanted = merge(connection, post, options, count, &packet);
    uint64_t sequence = 0;
    if (post->message.qos && (connection->stored || post->shared)) {
        // Its queue lists the message even where No Local keeps it from being sent.
        for (size_t i = 0; i < count; i++) sequence = options[i] & SK_MQTT_OPTION_QOS ? post->sequence : sequence;
    }
    if (!wanted && !sequence) return;
    size_t waiting = unread(connection);
    if (!packet.qos && !sequence &&
        waiting + outbox->queued_bytes > connection->broker->env->config.client_output_max / 8) {
        outbox->dropped++;
        connection->broker->counts.dropped++;
    } else if (outbox->queue.count || (packet.qos && waiting > PACE_BYTES)) {
        enqueue(connection, post, sequence, options, count);
    } else if (!wanted) {
        pass_over(connection, sequence);
    } else if (!send_new(connection, post, sequence, &packet)) {
        enqueue(connection, post, sequence, options, count);
    }
}

static void push_walk(sk_mqtt_connection *connection, sk_slice filter, sk_slice from, sk_mqtt_options options,
                      uint64_t sequence)
{
    retained_walk *one = sk_alloc(sizeof *one);
    *one = (retained_walk){.sequence = sequence, .arrivals = connection->broker->arrivals};
    sk_buffer_append_slice(&one->filter, filter);
    sk_buffer_append_slice(&one->from, from);
    push(&connection->outbox, (queued){.walk = one, .options = options});
}

void sk_mqtt_offer_retained(sk_mqtt_connection *connection, sk_slice filter, sk_mqtt_options options, uint64_t sequence)
{
    if (!connection->client) return;
    push_walk(connection, filter, (sk_slice){0}, options, sequence);
    sk_mqtt_outbox_wake(connection);
    if (connection->outbox.queued_bytes > connection->broker->env->config.client_output_max)
        sk_mqtt_close(connection, SK_MQTT_QUOTA_EXCEEDED, "more waits for it than client-output-max");
}

void sk_mqtt_withdraw_retained(sk_mqtt_connection *connection, sk_slice filter)
{
    for (size_t i = 0, left = connection->outbox.walks; left; i++) {
        retained_walk *one = item_at(&connection->outbox, i)->walk;
        if (!one) continue;
        one->withdrawn |= sk_slice_equal(sk_buffer_slice(&one->filter), filter);
        left--;
    }
}

// ---- The queue ----

// These return false if the window or a packet id holds the queue up.
static bool step_walk(sk_mqtt_connection *connection, const queued *first)
{
    sk_broker *broker = connection->broker;
    retained_walk *one = first->walk;
    if (one->withdrawn) {
        pop(&connection->outbox);
        return true;
    }
    if ((first->options & SK_MQTT_OPTION_QOS) &&
        (connection->outbox.used >= connection->outbox.window || !loose_id(connection)))
        return false;
    sk_mqtt_retained found;
    enum sk_mqtt_walked walked = sk_mqtt_retained_next(connection->cut_off ? NULL : broker->keyspace, &broker->local,
                                                       sk_buffer_slice(&one->filter), &one->from, &found);
    if (walked == SK_MQTT_WALK_ENDED) pop(&connection->outbox);
    if (!connection->outbox.queue.count) sk_ring_deinit(&connection->outbox.queue); // most never need it again
    if (walked != SK_MQTT_WALK_FOUND) return true;
    bool newer = found.overlaid.size ? sk_get_u64(found.overlaid.data + 24) > one->arrivals
                                     : !found.stamp.tick && found.stamp.sequence > one->sequence;
    sk_mqtt_post post = {.message = found.message, .retained = true};
    sk_mqtt_publish packet;
    if (!newer && merge(connection, &post, &first->options, 1, &packet)) send_new(connection, &post, 0, &packet);
    return true;
}

static bool step_message(sk_mqtt_connection *connection, const queued *first)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_outbox *outbox = &connection->outbox;
    sk_buffer_clear(&broker->options);
    size_t count = 0;
    do sk_buffer_append(&broker->options, &item_at(outbox, count)->options, sizeof(sk_mqtt_options));
    while (item_at(outbox, count++)->more);
    sk_value stored = {.bytes = first->copy ? sk_slice_make(first->copy->bytes, first->copy->size) : (sk_slice){0}};
    if (first->sequence) sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(MESSAGE, first->sequence), &stored);
    sk_mqtt_post post = {.retained = first->retained};
    sk_mqtt_publish packet;
    bool sends = sk_mqtt_message_read(stored.bytes, &post.message) &&
                 merge(connection, &post, (const sk_mqtt_options *)(const void *)broker->options.data, count, &packet);
    if (first->id) {
        if (!send_again(connection, &post, first->id, sends ? &packet : NULL)) return false;
    } else if (!sends) {
        pass_over(connection, first->sequence);
    } else if (!send_new(connection, &post, first->sequence, &packet)) {
        return false;
    }
    while (count--) pop(outbox);
    return true;
}

// True: it can go on once the client has read, or in the next turn.
static bool pump(sk_mqtt_connection *connection)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    for (size_t steps = 0; outbox->queue.count; steps++) {
        if (outbox->held.size > PACE_BYTES) return false;
        if (steps == STEPS_A_TURN || connection->client->out.size > PACE_BYTES) return true;
        const queued *first = item_at(outbox, 0);
        if (!(first->walk ? step_walk(connection, first) : step_message(connection, first))) return false;
    }
    return false;
}

void sk_mqtt_outboxes_turn(sk_broker *broker)
{
    for (sk_list *at = broker->sending.next; at != &broker->sending;) {
        sk_mqtt_connection *connection = SK_CONTAINER(at, sk_mqtt_connection, sending);
        at = at->next;
        connection->client->paced = pump(connection);
        if (!connection->client->paced) sk_list_remove(&connection->sending);
        sk_client_memory_count(connection->client);
    }
}

bool sk_mqtt_outboxes_are_due(const sk_broker *broker)
{
    for (const sk_list *at = broker->sending.next; at != &broker->sending; at = at->next) {
        const sk_client *client = SK_CONTAINER(at, sk_mqtt_connection, sending)->client;
        if (!client->draining || !client->paced) return true;
    }
    return false;
}

// ---- Answers ----

void sk_mqtt_on_acknowledgement(sk_mqtt_connection *connection, const sk_mqtt_packet *packet)
{
    flight *one = find_flight(&connection->outbox, packet->id);
    if (!one && packet->type == SK_MQTT_PUBREC && !sk_mqtt_failed(packet->reason))
        sk_mqtt_acknowledge(connection, SK_MQTT_PUBREL, packet->id, SK_MQTT_PACKET_ID_NOT_FOUND);
    if (!one || one->unsent) return;
    if ((packet->type == SK_MQTT_PUBACK) != (one->await == SK_MQTT_AWAIT_PUBACK) ||
        (packet->type == SK_MQTT_PUBCOMP && one->await != SK_MQTT_AWAIT_PUBCOMP)) {
        sk_mqtt_close(connection, SK_MQTT_PROTOCOL_ERROR, "its answer does not fit the message's QoS");
    } else if (packet->type == SK_MQTT_PUBREC && !sk_mqtt_failed(packet->reason)) {
        send_release(connection, one, one->await == SK_MQTT_AWAIT_PUBREC && (one->sequence || connection->stored));
    } else {
        land(connection);
        sk_mqtt_outbox_wake(connection);
    }
}

// ---- Progress ----

static void write_progress(sk_mqtt_connection *connection, bool with_walks, sk_buffer *out)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    uint64_t floor = outbox->sent;
    for (size_t i = 0; floor == outbox->sent && i < outbox->flights.count; i++) {
        if (flight_at(outbox, i)->sequence) floor = flight_at(outbox, i)->sequence - 1;
    }
    sk_write_varint(out, floor);
    sk_write_varint(out, outbox->sent);
    outbox->logged_loose = false;
    for (size_t i = 0; i < outbox->flights.count; i++) {
        const flight *one = flight_at(outbox, i);
        if (!one->sequence && !one->topic) continue;
        sk_mqtt_open open = {(enum sk_mqtt_await)one->await, one->sequence, one->id, .options = one->options};
        if (one->topic) open.topic = sk_slice_make(one->topic->bytes, one->topic->size);
        outbox->logged_loose |= !one->sequence;
        sk_mqtt_open_write(out, floor, &open);
    }
    for (size_t i = 0; with_walks && i < outbox->queue.count; i++) {
        const queued *one = item_at(outbox, i);
        if (!one->walk || one->walk->withdrawn) continue;
        sk_mqtt_open_write(out, floor,
                           &(sk_mqtt_open){SK_MQTT_AWAIT_WALK, .options = one->options,
                                           .topic = sk_buffer_slice(&one->walk->from),
                                           .filter = sk_buffer_slice(&one->walk->filter)});
    }
}

void sk_mqtt_log_progress(sk_mqtt_connection *connection, enum sk_mqtt_progress_kind kind)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_outbox *outbox = &connection->outbox;
    sk_buffer_clear(&broker->encoded);
    write_progress(connection, kind == SK_MQTT_PROGRESS_LAST && connection->stored, &broker->encoded);
    bool trim = kind != SK_MQTT_PROGRESS_STEP || outbox->unlogged >= UNLOGGED_MAX;
    sk_mqtt_log_as(broker, connection,
                   &(sk_mqtt_record){SK_MQTT_STEP_PROGRESS, trim, .bytes = sk_buffer_slice(&broker->encoded)});
    sk_list_remove(&connection->progress);
    if (trim) outbox->unlogged = 0;
    if (!connection->client) return;
    if (outbox->unlogged) note_progress(connection, false);
    if (!outbox->needs_commit) return;
    sk_mqtt_wait(&broker->log, (sk_mqtt_waiter){connection, .amount = outbox->held.size - outbox->promised,
                                                .then = SK_MQTT_THEN_RELEASE});
    outbox->promised = outbox->held.size;
    outbox->needs_commit = false;
    outbox->commits++;
}

void sk_mqtt_progress_turn(sk_broker *broker)
{
    while (!sk_list_empty(&broker->urgent))
        sk_mqtt_log_progress(SK_CONTAINER(broker->urgent.next, sk_mqtt_connection, progress), SK_MQTT_PROGRESS_STEP);
    while (broker->env->now >= broker->progress_at && !sk_list_empty(&broker->progressed))
        sk_mqtt_log_progress(SK_CONTAINER(broker->progressed.next, sk_mqtt_connection, progress),
                             SK_MQTT_PROGRESS_TRIM);
}

void sk_mqtt_outbox_release(sk_mqtt_connection *connection, size_t size)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    if (!connection->client) return;
    outbox->promised -= size;
    if (!--outbox->commits && !outbox->needs_commit) size = outbox->held.size; // the rest was only behind it
    sk_buffer_append(&connection->client->out, outbox->held.data, size);
    sk_buffer_consume(&outbox->held, size);
    sk_client_touch(connection->client);
    sk_mqtt_outbox_wake(connection);
}

// ---- Taking over ----

typedef struct listed {
    uint64_t sequence;
    sk_mqtt_options options;
} listed;

static int compare_listed(const void *a, const void *b)
{
    const listed *one = a, *other = b;
    if (one->sequence != other->sequence) return one->sequence < other->sequence ? -1 : 1;
    return (one->options > other->options) - (one->options < other->options);
}

// `options` 0: each row has its own.
static void collect(const sk_keyspace *keyspace, uint64_t queue, uint64_t after, sk_mqtt_options options,
                    sk_buffer *out)
{
    sk_mqtt_scan scan;
    for (sk_mqtt_scan_begin(&scan, keyspace, SK_MQTT_KEY2(LISTED, queue, after + 1), 1); sk_mqtt_scan_next(&scan);)
        sk_buffer_append(out, &(listed){scan.number, options ? options : sk_mqtt_value_number(&scan.value)},
                         sizeof(listed));
}

// All that the session's queues list above its floor, in order.
static void collect_all(const sk_keyspace *keyspace, uint64_t session, uint64_t floor, sk_buffer *out)
{
    collect(keyspace, session, floor, 0, out);
    sk_mqtt_scan scan;
    sk_value holder;
    for (sk_mqtt_scan_begin(&scan, keyspace, SK_MQTT_KEY1(SUBSCRIPTION, session), 1); sk_mqtt_scan_next(&scan);) {
        if (sk_mqtt_get(keyspace, SK_MQTT_KEY2(HOLDER, scan.value.meta, session), &holder))
            collect(keyspace, scan.value.meta, holder.meta > floor ? holder.meta : floor,
                    sk_mqtt_value_number(&scan.value), out);
    }
    if (out->size) qsort(out->data, out->size / sizeof(listed), sizeof(listed), compare_listed);
}

// Queues the message at `at`, and returns what follows it.
static const listed *push_listed(sk_mqtt_outbox *outbox, const listed *at, const listed *end, uint16_t id)
{
    for (const listed *first = at;; at++) {
        bool more = at + 1 < end && at[1].sequence == first->sequence;
        push(outbox, (queued){.sequence = first->sequence, .options = at->options, .id = id, .more = more});
        if (!more) return at + 1;
    }
}

static void reopen(sk_mqtt_connection *connection, const sk_mqtt_open *open, const listed *at, const listed *end)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_outbox *outbox = &connection->outbox;
    uint16_t id = (uint16_t)(open->sequence ? 1 + open->sequence % broker->config->id_range : open->id);
    add_flight(outbox, (flight){open->sequence, open->sequence ? NULL : copy_of(open->topic), open->options, id,
                                (uint8_t)open->await, true});
    outbox->logged_loose |= !open->sequence;
    sk_mqtt_retained retained;
    if (open->await == SK_MQTT_AWAIT_PUBCOMP) {
        send_release(connection, flight_at(outbox, outbox->flights.count - 1), false);
    } else if (at < end && at->sequence == open->sequence) {
        push_listed(outbox, at, end, id);
    } else if (!open->sequence && sk_mqtt_retained_get(broker->keyspace, &broker->local, open->topic, &retained)) {
        push(outbox, (queued){.copy = copy_of(retained.bytes), .options = open->options, .id = id, .retained = true});
    } else {
        push(outbox, (queued){.id = id});
    }
}

void sk_mqtt_outbox_load(sk_mqtt_connection *connection, const sk_mqtt_session *session)
{
    const sk_keyspace *keyspace = connection->broker->keyspace;
    sk_mqtt_outbox *outbox = &connection->outbox;
    sk_value row;
    sk_mqtt_progress progress;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(PROGRESS, session->number), &row) ||
        !sk_mqtt_progress_read(row.bytes, &progress))
        return;
    if (!session->resumed && !connection->stored) return;
    outbox->sent = progress.sent;
    outbox->unsure = session->unsure;
    sk_buffer all = {0};
    sk_buffer_reserve(&all, sizeof(listed));
    collect_all(keyspace, session->number, progress.floor, &all);
    const listed *at = (const listed *)(const void *)all.data, *end = at + all.size / sizeof(listed);
    sk_mqtt_progress walks = progress;
    sk_mqtt_open open;
    while (sk_mqtt_open_next(&progress, &open)) {
        while (at < end && at->sequence < open.sequence) at++;
        if (open.await != SK_MQTT_AWAIT_WALK) reopen(connection, &open, at, end);
    }
    while (at < end) at = at->sequence > progress.sent ? push_listed(outbox, at, end, 0) : at + 1;
    while (sk_mqtt_open_next(&walks, &open)) {
        if (open.await == SK_MQTT_AWAIT_WALK && sk_mqtt_subscriber_find(connection, open.filter))
            push_walk(connection, open.filter, open.topic, open.options, connection->broker->totals.sequence);
    }
    sk_buffer_deinit(&all);
    sk_mqtt_outbox_wake(connection);
}
