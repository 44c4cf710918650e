#include "site/broker/node/sender.h"

#include "base/alloc.h"
#include "site/broker/node/budget.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/cursor.h"
#include "site/broker/node/items.h"
#include "site/broker/node/passed.h"
#include "site/broker/node/received.h"
#include "site/broker/node/refusal.h"
#include "site/broker/node/subscriptions.h"
#include "site/broker/state/unknown_age.h"

enum {
    PACE_BYTES = 256 * 1024,     // with more unread output than this, only QoS 0 passes the queue
    PACE_BYTES_TIGHT = 4 * 1024, // the same while memory is tight
    ITEMS_A_TURN = 2048,         // of one connection's queue
    WINDOWS_LISTED = 4,          // with so many windows of items in the queue, stored messages become a backlog
    ITEMS_KEPT = 8 * 1024,       // room that an empty queue may keep
    ALIAS_BYTES = 4,             // the most that an alias adds to a packet's properties and their length
    RELEASE_BYTES = 4,
};

// ---- Memory ----

void sk_mqtt_sender_init(sk_mqtt_sender *sender)
{
    sk_ring_init(&sender->queue, sizeof(sk_mqtt_item));
    sk_ring_init(&sender->inflight, sizeof(sk_mqtt_delivery));
}

void sk_mqtt_sender_deinit(sk_mqtt_sender *sender)
{
    if (sender->aliased) sk_buffer_deinit(sender->aliased);
    sk_free(sender->aliased);
    sk_mqtt_items_deinit(SK_CONTAINER(sender, sk_mqtt_connection, sender));
    sk_mqtt_cursor_close(sender->cursor);
    for (size_t i = 0; i < sender->inflight.count; i++) sk_mqtt_copy_release(sk_mqtt_inflight(sender, i)->topic);
    sk_ring_deinit(&sender->inflight);
    sk_buffer_deinit(&sender->held);
}

void sk_mqtt_sender_shrink(sk_mqtt_sender *sender)
{
    if (sender->queue.count || sender->inflight.count || sender->held.size) return;
    sk_ring_deinit(&sender->queue);
    sk_ring_deinit(&sender->inflight);
    sk_buffer_deinit(&sender->held);
}

size_t sk_mqtt_sender_memory(const sk_mqtt_sender *sender)
{
    size_t items = sender->queue.capacity + (sender->later ? sender->later->capacity : 0);
    return items * sizeof(sk_mqtt_item) + sender->own_bytes + sender->inflight.capacity * sizeof(sk_mqtt_delivery) +
           sk_mqtt_cursor_memory(sender->cursor) + sender->held.capacity +
           (sender->aliased ? sender->aliased->capacity : 0);
}

static size_t queued_bytes(const sk_mqtt_sender *sender)
{
    return sender->queue.count * sizeof(sk_mqtt_item) + sender->shared_bytes + sender->own_bytes;
}

static bool memory_is_tight(const sk_mqtt_connection *connection)
{
    const sk_client *client = connection->client;
    return client->all->memory > client->env->config.clients_memory_max / 2;
}

static size_t pace_of(const sk_mqtt_connection *connection)
{
    return memory_is_tight(connection) ? PACE_BYTES_TIGHT : PACE_BYTES;
}

// ---- Deliveries in flight ----

// Answers mostly come in order, so it looks behind the last one first.
static sk_mqtt_delivery *find_inflight(sk_mqtt_sender *sender, uint16_t id)
{
    size_t count = sender->inflight.count;
    if (count && sk_mqtt_inflight(sender, 0)->id == id) return sk_mqtt_inflight(sender, sender->last_found = 0);
    sender->searched = true;
    for (size_t i = 0, at = sender->last_found; i < count; i++, at++) {
        if (at >= count) at = 0;
        if (sk_mqtt_inflight(sender, at)->id != id) continue;
        sender->last_found = (uint16_t)at;
        return sk_mqtt_inflight(sender, at);
    }
    return NULL;
}

// 0: it is in use.
static uint16_t id_of_sequence(sk_mqtt_connection *connection, uint64_t sequence)
{
    sk_mqtt_sender *sender = &connection->sender;
    uint32_t range = connection->broker->config->id_range;
    uint16_t id = (uint16_t)(1 + sequence % range);
    bool near =
        !sender->inflight.count || (!sender->unsequenced && sequence - sk_mqtt_inflight(sender, 0)->sequence < range);
    return near || !find_inflight(sender, id) ? id : 0;
}

// 0: all are in use. One look at the deliveries finds a whole run of free ids.
static uint16_t free_id(sk_mqtt_connection *connection)
{
    sk_mqtt_sender *sender = &connection->sender;
    uint32_t range = connection->broker->config->id_range;
    uint32_t least = connection->stored || sender->sent ? range + 1 : 1, most = least + range - 1;
    if (most > UINT16_MAX) most = UINT16_MAX;
    for (uint32_t tries = 0; !sender->free_ids || sender->next_id < least; tries++, sender->next_id++) {
        if (tries > range) return 0;
        if (sender->next_id < least || sender->next_id > most) sender->next_id = (uint16_t)least;
        uint32_t end = most + 1;
        for (size_t i = 0; i < sender->inflight.count; i++) {
            uint16_t id = sk_mqtt_inflight(sender, i)->id;
            if (id >= sender->next_id && id < end) end = id;
        }
        sender->free_ids = (uint16_t)(end - sender->next_id);
        if (sender->free_ids) break;
    }
    return sender->next_id;
}

static void add_inflight(sk_mqtt_sender *sender, sk_mqtt_delivery one)
{
    *(sk_mqtt_delivery *)sk_ring_push(&sender->inflight) = one;
    if (!one.sequence) sender->unsequenced++;
    if (!one.unsent) sender->used++;
    if (one.topic) sender->own_bytes += one.topic->size;
}

static void finish_stored(sk_mqtt_connection *connection)
{
    sk_mqtt_note_progress(connection, ++connection->sender.unlogged == SK_MQTT_UNLOGGED_MAX);
}

// Ends the delivery that was found last.
static void end_inflight(sk_mqtt_connection *connection)
{
    sk_mqtt_sender *sender = &connection->sender;
    sk_mqtt_delivery done = *sk_mqtt_inflight(sender, sender->last_found);
    for (size_t i = sender->last_found; i > 0; i--) *sk_mqtt_inflight(sender, i) = *sk_mqtt_inflight(sender, i - 1);
    sk_ring_pop_front(&sender->inflight, 1);
    if (!done.sequence) sender->unsequenced--;
    if (!done.unsent) sender->used--;
    // A retained message of QoS 1 is only in the progress if that was logged for another reason.
    if (done.sequence || done.further || (done.topic && sender->logged_unsequenced)) finish_stored(connection);
    if (done.topic) sender->own_bytes -= done.topic->size;
    sk_mqtt_copy_release(done.topic);
}

// ---- Sending ----

static sk_buffer *output_of(sk_mqtt_connection *connection, bool commit_first)
{
    sk_mqtt_sender *sender = &connection->sender;
    if (commit_first && !sender->needs_commit) sk_mqtt_note_progress(connection, true);
    sender->needs_commit |= commit_first;
    if (commit_first || sender->held.size) return &sender->held;
    if (sk_list_empty(&connection->client->dirty) || connection->client->flushed_later)
        sk_mqtt_budget_touch(connection);
    return &connection->client->out;
}

static size_t unread(const sk_mqtt_connection *connection)
{
    return connection->client->out.size + connection->sender.held.size;
}

static bool is_wanted(const sk_mqtt_connection *connection, const sk_mqtt_outgoing *outgoing, sk_mqtt_options options)
{
    return !(options & SK_MQTT_OPTION_NO_LOCAL) || outgoing->message.publisher != connection->publisher;
}

// `identifier` is room for the packet's.
static inline sk_mqtt_publish packet_of(const sk_mqtt_outgoing *outgoing, sk_mqtt_options options, uint32_t *identifier)
{
    const sk_mqtt_message *message = &outgoing->message;
    uint8_t qos = options & SK_MQTT_OPTION_QOS;
    *identifier = (uint32_t)(options >> SK_MQTT_OPTION_ID_SHIFT);
    return (sk_mqtt_publish){.topic = message->topic,
                             .payload = message->payload,
                             .properties = message->properties,
                             .qos = message->qos < qos ? message->qos : qos,
                             .retain =
                                 outgoing->retained || (message->retain && (options & SK_MQTT_OPTION_KEEP_RETAIN)),
                             .subscription_ids = identifier,
                             .subscription_id_count = *identifier != 0};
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
    if (!sk_mqtt_may(connection, SK_TOPIC_READ, message->topic)) {
        sk_mqtt_refused(connection, SK_MQTT_ACT_DELIVERY, message->topic, "it may not read this topic");
        return false;
    }
    uint32_t size_max = connection->sender.packet_size_max;
    if (!size_max || sk_mqtt_publish_size(connection->version, packet) <= size_max) return true;
    sk_mqtt_refused(connection, SK_MQTT_ACT_DELIVERY, message->topic, "the message is above its Maximum Packet Size");
    broker->counts.dropped++;
    connection->sender.dropped++;
    return false;
}

// The first topics that a connection is sent get an alias, and keep it.
static void abbreviate(sk_mqtt_sender *sender, sk_mqtt_publish *packet)
{
    if (packet->topic.size <= ALIAS_BYTES || packet->topic.size > UINT8_MAX) return;
    if (!sender->aliased) sender->aliased = sk_alloc_zeroed(sizeof *sender->aliased);
    sk_buffer *known = sender->aliased;
    uint16_t alias = 1;
    for (size_t at = 0; at < known->size; at += 1U + known->data[at], alias++) {
        if (!sk_slice_equal(sk_buffer_part(known, at + 1, known->data[at]), packet->topic)) continue;
        packet->alias = alias;
        packet->topic.size = 0;
        return;
    }
    if (alias > sender->alias_max) return;
    packet->alias = alias;
    if (sender->packet_size_max && sk_mqtt_publish_size(SK_MQTT_5, packet) > sender->packet_size_max) {
        packet->alias = 0;
        return;
    }
    sk_buffer_append_byte(known, (uint8_t)packet->topic.size);
    sk_buffer_append_slice(known, packet->topic);
}

static void put(sk_mqtt_connection *connection, const sk_mqtt_publish *packet, bool commit_first)
{
    sk_mqtt_publish shorter;
    if (connection->sender.alias_max) {
        shorter = *packet;
        abbreviate(&connection->sender, &shorter);
        packet = &shorter;
    }
    sk_buffer *out = output_of(connection, commit_first);
    size_t before = out->size, capacity = out->capacity;
    sk_mqtt_put_publish(out, connection->version, packet);
    connection->broker->counts.sent++;
    connection->broker->counts.payload_sent += packet->payload.size;
    connection->broker->counts.bytes_sent += out->size - before;
    connection->broker->budget.steps += (int64_t)sk_mqtt_steps_of(out->size - before);
    if (out->capacity != capacity) sk_client_memory_count(connection->client);
}

static void pass_over(sk_mqtt_connection *connection, uint64_t sequence)
{
    if (!sequence) return;
    connection->sender.sent = sequence;
    finish_stored(connection);
}

// A first delivery. `sequence` is 0 unless the session stores it. False: it must wait.
static bool send_new(sk_mqtt_connection *connection, const sk_mqtt_outgoing *outgoing, uint64_t sequence,
                     sk_mqtt_publish *packet)
{
    sk_mqtt_sender *sender = &connection->sender;
    if (sequence && connection->changing) return false; // its logged progress must show all that is open
    if (packet->qos) {
        if (sender->used >= sender->window) return false;
        packet->id = sequence ? id_of_sequence(connection, sequence) : free_id(connection);
        if (!packet->id) return false;
    }
    bool sends = !sk_mqtt_may_have_expired(connection->broker->keyspace, &outgoing->message, sequence) &&
                 may_send(connection, &outgoing->message, packet, false) &&
                 !sk_mqtt_has_received(connection, sequence, &outgoing->message);
    if (!sends || !packet->qos) {
        if (sends) put(connection, packet, false);
        pass_over(connection, sequence);
        return true;
    }
    sk_mqtt_delivery one = {.sequence = sequence,
                            .id = packet->id,
                            .await = packet->qos == 1 ? SK_MQTT_AWAIT_PUBACK : SK_MQTT_AWAIT_PUBREC};
    if (sequence) {
        sender->sent = sequence;
        packet->dup = packet->qos == 1 && sequence <= sender->maybe_sent;
    } else {
        sender->next_id++;
        sender->free_ids--;
    }
    if (!sequence && connection->stored) {
        one.topic = sk_mqtt_copy_of(packet->topic);
        one.options = packet->subscription_id_count ? packet->subscription_ids[0] << SK_MQTT_OPTION_ID_SHIFT : 0;
    }
    add_inflight(sender, one);
    if (connection->cut_off && connection->reader && !outgoing->retained)
        sk_mqtt_reader_sent(connection->reader, one.id, &outgoing->message);
    bool is_listed = one.topic && outgoing->retained && !sender->window_filled;
    put(connection, packet, packet->qos == 2 ? sequence || connection->stored : is_listed);
    return true;
}

// The further copies get their deliveries at once, so that any progress that shows the first one shows them all.
static bool send_stored(sk_mqtt_connection *connection, const sk_mqtt_outgoing *outgoing, uint64_t sequence,
                        const sk_mqtt_options *options, size_t count)
{
    sk_mqtt_sender *sender = &connection->sender;
    while (count && !is_wanted(connection, outgoing, *options)) options++, count--;
    if (!count) {
        pass_over(connection, sequence);
        return true;
    }
    if (count > 1 && sender->unsequenced && sender->unsequenced + count > connection->broker->config->id_range)
        return false;
    uint32_t identifier;
    sk_mqtt_publish packet = packet_of(outgoing, options[0], &identifier);
    size_t inflight = sender->inflight.count;
    if (!send_new(connection, outgoing, sequence, &packet)) return false;
    for (size_t i = 1; i < count && sender->inflight.count > inflight && free_id(connection); i++) {
        if (!is_wanted(connection, outgoing, options[i])) continue;
        bool twice = packet_of(outgoing, options[i], &identifier).qos == 2;
        add_inflight(sender, (sk_mqtt_delivery){.further = sequence,
                                                .options = (uint32_t)options[i],
                                                .id = sender->next_id++,
                                                .await = twice ? SK_MQTT_AWAIT_PUBREC : SK_MQTT_AWAIT_PUBACK,
                                                .unsent = true,
                                                .fresh = true});
        sender->free_ids--;
        sk_mqtt_sender_wake(connection);
    }
    return true;
}

static void send_release(sk_mqtt_connection *connection, sk_mqtt_delivery *one, bool commit_first)
{
    one->await = SK_MQTT_AWAIT_PUBCOMP;
    if (one->unsent) connection->sender.used++;
    one->unsent = false;
    sk_mqtt_put_ack(output_of(connection, commit_first), connection->version, SK_MQTT_PUBREL, one->id, SK_MQTT_SUCCESS);
    sk_mqtt_count_answer(connection, RELEASE_BYTES);
}

// A retained message that has changed since is offered in its turn.
static bool is_newer(const sk_mqtt_retained *found, uint64_t sequence, uint64_t arrivals)
{
    return found->overlaid.size ? sk_get_u64(found->overlaid.data + 24) > arrivals
                                : !found->stamp.tick && found->stamp.sequence > sequence;
}

static bool find_stored(const sk_broker *broker, uint64_t sequence, sk_mqtt_outgoing *out)
{
    sk_value stored;
    *out = (sk_mqtt_outgoing){0};
    return sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(MESSAGE, sequence), &stored) &&
           sk_mqtt_message_read(stored.bytes, &out->message);
}

// A stop that was open (passed.h) is known only by its topic, so it stands for the retained message too.
static bool find_message(sk_mqtt_connection *connection, const sk_mqtt_delivery *one, sk_mqtt_outgoing *out)
{
    const sk_broker *broker = connection->broker;
    if (!one->topic) return !one->gone && find_stored(broker, one->sequence | one->further, out);
    sk_mqtt_retained found;
    if (!sk_mqtt_retained_get(broker->keyspace, &broker->local, sk_mqtt_copy_bytes(one->topic), &found)) return false;
    *out = (sk_mqtt_outgoing){.message = found.message, .retained = true};
    // A client may hold a message of QoS 2 back until its release, so a stop of a lower QoS would overtake it.
    found.message.qos = one->await == SK_MQTT_AWAIT_PUBACK ? 1 : 2;
    return !is_newer(&found, connection->sender.loaded, connection->sender.arrivals) &&
           !sk_mqtt_queue_stops(connection, &found, one->options | found.message.qos);
}

// The first unsent delivery. If its message is gone the client may hold its id all the same, so at QoS 2 that is
// released. False: it must wait.
static bool send_again(sk_mqtt_connection *connection)
{
    sk_mqtt_sender *sender = &connection->sender;
    if (sender->used >= sender->window) return false;
    for (sender->last_found = 0; !sk_mqtt_inflight(sender, sender->last_found)->unsent;) sender->last_found++;
    connection->broker->budget.steps += sender->last_found / SK_MQTT_STEPS_OF_LOOKUP;
    sk_mqtt_delivery *one = sk_mqtt_inflight(sender, sender->last_found);
    sk_mqtt_outgoing outgoing = {0};
    bool found = find_message(connection, one, &outgoing) && is_wanted(connection, &outgoing, one->options);
    uint32_t identifier;
    sk_mqtt_publish packet = packet_of(&outgoing, one->options, &identifier);
    packet.qos = one->await == SK_MQTT_AWAIT_PUBACK ? 1 : 2;
    packet.id = one->id;
    packet.dup = !one->fresh || (packet.qos == 1 && one->further <= sender->maybe_sent);
    if (found && may_send(connection, &outgoing.message, &packet, true) &&
        !sk_mqtt_has_received(connection, one->sequence, &outgoing.message)) {
        one->unsent = false;
        sender->used++;
        put(connection, &packet, one->fresh && packet.qos == 2);
    } else if (one->await == SK_MQTT_AWAIT_PUBACK) {
        end_inflight(connection);
    } else {
        send_release(connection, one, true);
    }
    return true;
}

void sk_mqtt_sender_wake(sk_mqtt_connection *connection)
{
    const sk_mqtt_sender *sender = &connection->sender;
    if (connection->client && (sk_mqtt_sender_is_behind(sender) || sender->later) &&
        sk_list_empty(&connection->sending))
        sk_list_push_back(&connection->broker->sending, &connection->sending);
}

static void close_if_overfull(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    if (queued_bytes(&connection->sender) <= broker->env->config.client_output_max) return;
    broker->counts.dropped += connection->stored ? 0 : connection->sender.queue.count;
    sk_mqtt_close(connection, SK_MQTT_QUOTA_EXCEEDED, "more waits for it than client-output-max");
}

// A full queue waits for an answer of the client, which wakes it.
static void note_queued(sk_mqtt_connection *connection, bool was_behind, size_t capacity)
{
    connection->broker->budget.steps += SK_MQTT_STEPS_OF_ITEM;
    if (!was_behind) sk_mqtt_sender_wake(connection);
    if (connection->sender.queue.capacity != capacity) sk_client_memory_count(connection->client);
}

static void enqueue_stored(sk_mqtt_connection *connection, uint64_t sequence, const sk_mqtt_options *options,
                           size_t count)
{
    sk_mqtt_sender *sender = &connection->sender;
    size_t length = sender->queue.count, capacity = sender->queue.capacity;
    bool was_behind = sk_mqtt_sender_is_behind(sender);
    bool is_long = length >= (size_t)WINDOWS_LISTED * connection->broker->config->window ||
                   (length && length == capacity && memory_is_tight(connection));
    sk_mqtt_item *last = length ? sk_mqtt_item_at(&sender->queue, length - 1) : NULL;
    if (last && last->kind == SK_MQTT_ITEM_BACKLOG && (length > 1 || !sender->cursor)) {
        last->sequence = sequence;
    } else if (is_long) {
        sk_mqtt_item_push(connection, (sk_mqtt_item){.sequence = sequence, .kind = SK_MQTT_ITEM_BACKLOG});
    } else {
        for (size_t i = 0; i < count; i++)
            sk_mqtt_item_push(connection, (sk_mqtt_item){.sequence = sequence,
                                                         .options = (uint32_t)options[i],
                                                         .kind = SK_MQTT_ITEM_STORED,
                                                         .more = i + 1 < count});
    }
    note_queued(connection, was_behind, capacity);
}

static void enqueue_copy(sk_mqtt_connection *connection, sk_mqtt_outgoing *outgoing, sk_mqtt_options options)
{
    size_t capacity = connection->sender.queue.capacity;
    bool was_behind = sk_mqtt_sender_is_behind(&connection->sender);
    if (!outgoing->copy)
        connection->broker->budget.steps += (int64_t)sk_mqtt_steps_of(sk_mqtt_message_size(&outgoing->message));
    sk_mqtt_item_push(connection, (sk_mqtt_item){.copy = sk_mqtt_outgoing_copy(outgoing),
                                                 .options = (uint32_t)options,
                                                 .kind = SK_MQTT_ITEM_COPY,
                                                 .retained = outgoing->retained});
    note_queued(connection, was_behind, capacity);
    close_if_overfull(connection);
}

// A large message is not copied to more connections than the turn has time and the node has memory for.
static inline bool must_wait(const sk_mqtt_connection *connection, const sk_mqtt_outgoing *outgoing, bool paced)
{
    if (sk_mqtt_sender_is_behind(&connection->sender)) return true;
    if (paced && unread(connection) > PACE_BYTES_TIGHT && unread(connection) > pace_of(connection)) return true;
    return sk_mqtt_message_size(&outgoing->message) > SK_MQTT_SMALL_SIZE && sk_mqtt_budget_is_spent(connection->broker);
}

static void offer_unstored(sk_mqtt_connection *connection, sk_mqtt_outgoing *outgoing, sk_mqtt_options options)
{
    sk_mqtt_sender *sender = &connection->sender;
    if (!is_wanted(connection, outgoing, options)) return;
    uint32_t identifier;
    sk_mqtt_publish packet = packet_of(outgoing, options, &identifier);
    if (!packet.qos &&
        unread(connection) + queued_bytes(sender) > connection->broker->env->config.client_output_max / 8) {
        sender->dropped++;
        connection->broker->counts.dropped++;
        connection->broker->budget.steps++;
    } else if (must_wait(connection, outgoing, packet.qos) || !send_new(connection, outgoing, 0, &packet)) {
        enqueue_copy(connection, outgoing, options);
    }
}

void sk_mqtt_offer(sk_mqtt_connection *connection, sk_mqtt_outgoing *outgoing, const sk_mqtt_options *options,
                   size_t count)
{
    if (connection->phase != SK_MQTT_OPEN) return;
    if (connection->sender.later) sk_mqtt_items_admit(connection, outgoing->number);
    // The session's queue lists the message even if the option No Local keeps it from being sent.
    if (outgoing->sequence && outgoing->message.qos && (options[0] & SK_MQTT_OPTION_QOS) &&
        (connection->stored || outgoing->shared)) {
        if (must_wait(connection, outgoing, true) ||
            !send_stored(connection, outgoing, outgoing->sequence, options, count))
            enqueue_stored(connection, outgoing->sequence, options, count);
        return;
    }
    for (size_t i = 0; i < count && connection->client; i++) offer_unstored(connection, outgoing, options[i]);
}

// Begins a walk through a filter's retained messages. The walk stays out of the queue while earlier messages for the
// connection have yet to get there.
static void push_walk(sk_mqtt_connection *connection, sk_slice filter, sk_slice from, sk_mqtt_options options,
                      uint64_t sequence)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_walk *one = sk_alloc(sizeof *one);
    *one = (sk_mqtt_walk){.sequence = sequence,
                          .arrivals = broker->overlay.arrivals,
                          .number = ++broker->numbered,
                          .removals = connection->sender.removals};
    sk_buffer_append_slice(&one->filter, filter);
    sk_buffer_append_slice(&one->from, from);
    sk_mqtt_item item = {.walk = one, .options = (uint32_t)options, .kind = SK_MQTT_ITEM_WALK};
    if (connection->sender.later || sk_mqtt_has_deferred(connection)) sk_mqtt_item_push_later(connection, item);
    else sk_mqtt_item_push(connection, item);
}

void sk_mqtt_offer_retained(sk_mqtt_connection *connection, sk_slice filter, sk_mqtt_options options, uint64_t sequence)
{
    if (!connection->client) return;
    push_walk(connection, filter, (sk_slice){0}, options, sequence);
    sk_mqtt_sender_wake(connection);
    close_if_overfull(connection);
}

// ---- The queue ----

// Each step of QoS 2 logs the topics of all retained messages that are open. So few are, and they fit a page of flash.
static bool progress_is_long(const sk_mqtt_connection *connection)
{
    enum { LISTED_MAX = 32 };
    const sk_mqtt_sender *sender = &connection->sender;
    return connection->stored && sender->unsequenced >= LISTED_MAX &&
           sk_mqtt_inflight(sender, sender->inflight.count - 1)->await != SK_MQTT_AWAIT_PUBACK;
}

// These return false if the window or a packet id holds the queue up.
static bool step_walk(sk_mqtt_connection *connection, const sk_mqtt_item *first)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_walk *one = first->walk;
    broker->budget.steps += (int64_t)((one->filter.size + one->from.size) / SK_MQTT_MATCHED_OF_STEP);
    if (sk_mqtt_walk_is_withdrawn(connection, one)) {
        sk_mqtt_item_pop(connection);
        return true;
    }
    if ((first->options & SK_MQTT_OPTION_QOS) &&
        (connection->sender.used >= connection->sender.window || !free_id(connection))) {
        connection->sender.window_filled = connection->stored;
        return false;
    }
    if ((first->options & SK_MQTT_OPTION_QOS) && progress_is_long(connection)) return false;
    sk_mqtt_retained found;
    enum sk_mqtt_walked walked = sk_mqtt_retained_next(connection->cut_off ? NULL : broker->keyspace, &broker->local,
                                                       sk_buffer_slice(&one->filter), &one->from, &found);
    if (walked == SK_MQTT_WALK_ENDED) sk_mqtt_item_pop(connection);
    if (!connection->sender.queue.count) sk_ring_deinit(&connection->sender.queue); // most never need it again
    if (walked != SK_MQTT_WALK_FOUND || is_newer(&found, one->sequence, one->arrivals)) return true;
    if (sk_mqtt_may_have_expired(broker->keyspace, &found.message, found.stamp.sequence)) return true;
    sk_mqtt_outgoing outgoing = {.message = found.message, .retained = true};
    uint32_t identifier;
    sk_mqtt_publish packet = packet_of(&outgoing, first->options, &identifier);
    // A bridge gets back what it has brought, as from Mosquitto: its own broker may have lost that.
    if (!connection->bridge && !is_wanted(connection, &outgoing, first->options)) return true;
    if (!sk_mqtt_queue_stops(connection, &found, first->options)) send_new(connection, &outgoing, 0, &packet);
    return true;
}

static bool step_copy(sk_mqtt_connection *connection, const sk_mqtt_item *first)
{
    sk_mqtt_outgoing outgoing = {.retained = first->retained};
    bool good = sk_mqtt_message_read(sk_mqtt_copy_bytes(first->copy), &outgoing.message);
    SK_ASSERT(good);
    uint32_t identifier;
    sk_mqtt_publish packet = packet_of(&outgoing, first->options, &identifier);
    if (!send_new(connection, &outgoing, 0, &packet)) return false;
    sk_mqtt_item_pop(connection);
    return true;
}

static sk_mqtt_options *options_in(const sk_buffer *buffer)
{
    return (sk_mqtt_options *)(void *)buffer->data;
}

// `listed` has the options of the subscriptions, and then those of the copies.
static size_t copies_in(const sk_mqtt_connection *connection, const sk_mqtt_outgoing *outgoing, sk_buffer *listed)
{
    size_t count = listed->size / sizeof(sk_mqtt_options);
    if (count > 1)
        count = sk_mqtt_copies(options_in(listed), count, outgoing->message.publisher == connection->publisher);
    listed->size = count * sizeof(sk_mqtt_options);
    return count;
}

static bool send_listed(sk_mqtt_connection *connection, uint64_t sequence, sk_buffer *listed)
{
    sk_mqtt_outgoing outgoing;
    size_t count = find_stored(connection->broker, sequence, &outgoing) ? copies_in(connection, &outgoing, listed) : 0;
    connection->broker->budget.steps += (int64_t)(listed->size / sizeof(sk_mqtt_options) * SK_MQTT_STEPS_OF_LOOKUP);
    return send_stored(connection, &outgoing, sequence, options_in(listed), count);
}

static bool step_stored(sk_mqtt_connection *connection, const sk_mqtt_item *first)
{
    sk_buffer *listed = &connection->broker->options;
    sk_buffer_clear(listed);
    size_t count = 0;
    do
        sk_buffer_append(listed, &(sk_mqtt_options){sk_mqtt_item_at(&connection->sender.queue, count)->options},
                         sizeof(sk_mqtt_options));
    while (sk_mqtt_item_at(&connection->sender.queue, count++)->more);
    if (!send_listed(connection, first->sequence, listed)) return false;
    while (count--) sk_mqtt_item_pop(connection);
    return true;
}

static bool step_backlog(sk_mqtt_connection *connection, const sk_mqtt_item *first)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_sender *sender = &connection->sender;
    sk_mqtt_session session;
    if (!sender->cursor && sk_mqtt_session_get(broker->keyspace, connection->id, &session) &&
        session.generation == connection->generation) {
        sender->cursor = sk_mqtt_cursor_open(broker->keyspace, session.number, sender->sent, first->sequence);
        broker->budget.steps += (int64_t)sk_mqtt_subscriber_count(connection) * 2 * SK_MQTT_STEPS_OF_LOOKUP;
    }
    sk_mqtt_cursor *cursor = sender->cursor;
    if (cursor && cursor->sequence) {
        if (!send_listed(connection, cursor->sequence, &cursor->options)) return false;
        sk_mqtt_cursor_pass(cursor, broker->keyspace, cursor->sequence);
        if (cursor->sequence) return true;
    }
    sk_mqtt_cursor_close(cursor);
    sender->cursor = NULL;
    sk_mqtt_item_pop(connection);
    return true;
}

static bool step(sk_mqtt_connection *connection)
{
    const sk_mqtt_sender *sender = &connection->sender;
    connection->broker->budget.steps += SK_MQTT_STEPS_OF_LOOKUP;
    if (sender->inflight.count > sender->used) return send_again(connection);
    const sk_mqtt_item *first = sk_mqtt_item_at(&sender->queue, 0);
    switch ((enum sk_mqtt_item_kind)first->kind) {
    case SK_MQTT_ITEM_STORED: return step_stored(connection, first);
    case SK_MQTT_ITEM_BACKLOG: return step_backlog(connection, first);
    case SK_MQTT_ITEM_COPY: return step_copy(connection, first);
    case SK_MQTT_ITEM_WALK: break;
    }
    return step_walk(connection, first);
}

// True: it can go on once the client has read, or in the next turn. It takes at least one step, if it can.
static bool pump(sk_mqtt_connection *connection, int64_t share)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_sender *sender = &connection->sender;
    if (sender->later)
        sk_mqtt_items_admit(connection, broker->deferred.messages.count ? broker->deferred.done : UINT64_MAX);
    size_t pace = pace_of(connection);
    int64_t until = broker->budget.steps + share;
    for (size_t items = 0; sk_mqtt_sender_is_behind(sender); items++) {
        if (sender->held.size > pace) return false;
        if (items == ITEMS_A_TURN || broker->budget.steps > until || connection->client->out.size > pace) return true;
        if (!step(connection)) return false;
    }
    if (sender->window_filled) sk_mqtt_note_progress(connection, true);
    sender->window_filled = false;
    if (sender->queue.capacity > ITEMS_KEPT) sk_ring_deinit(&sender->queue);
    return sender->later != NULL;
}

static bool can_go_on(const sk_mqtt_connection *connection)
{
    const sk_client *client = connection->client;
    return !client->draining || !client->paced;
}

// The connections share a budget of their own. Those that get nothing of it come first in the next turn.
void sk_mqtt_senders_turn(sk_broker *broker)
{
    if (sk_list_empty(&broker->sending)) return;
    int64_t ready = 0, before = broker->budget.steps;
    for (sk_list *at = broker->sending.next; at != &broker->sending; at = at->next)
        ready += can_go_on(SK_CONTAINER(at, sk_mqtt_connection, sending));
    int64_t share = broker->config->steps_max / (ready ? ready : 1);
    broker->budget.steps = 0;
    sk_list *at = broker->sending.next;
    while (at != &broker->sending && !sk_mqtt_budget_is_spent(broker)) {
        sk_mqtt_connection *connection = SK_CONTAINER(at, sk_mqtt_connection, sending);
        at = at->next;
        if (!can_go_on(connection)) continue;
        connection->client->paced = pump(connection, share > SK_MQTT_STEPS_OF_WRITE ? share : SK_MQTT_STEPS_OF_WRITE);
        if (!connection->client->paced) sk_list_remove(&connection->sending);
        sk_client_memory_count(connection->client);
    }
    if (at != &broker->sending) { // the list begins there
        sk_list_remove(&broker->sending);
        sk_list_push_back(at, &broker->sending);
    }
    broker->budget.steps = before;
}

bool sk_mqtt_senders_are_due(const sk_broker *broker)
{
    for (const sk_list *at = broker->sending.next; at != &broker->sending; at = at->next) {
        if (can_go_on(SK_CONTAINER(at, sk_mqtt_connection, sending))) return true;
    }
    return false;
}

// ---- Answers ----

void sk_mqtt_on_acknowledgement(sk_mqtt_connection *connection, const sk_mqtt_packet *packet)
{
    sk_mqtt_delivery *one = find_inflight(&connection->sender, packet->id);
    if (!one && packet->type == SK_MQTT_PUBREC && !sk_mqtt_failed(packet->reason))
        sk_mqtt_acknowledge(connection, SK_MQTT_PUBREL, packet->id, SK_MQTT_PACKET_ID_NOT_FOUND);
    if (!one || one->unsent) return;
    if ((packet->type == SK_MQTT_PUBACK) != (one->await == SK_MQTT_AWAIT_PUBACK) ||
        (packet->type == SK_MQTT_PUBCOMP && one->await != SK_MQTT_AWAIT_PUBCOMP)) {
        sk_mqtt_close(connection, SK_MQTT_PROTOCOL_ERROR, "its answer does not fit the message's QoS");
    } else if (packet->type == SK_MQTT_PUBREC && !sk_mqtt_failed(packet->reason)) {
        send_release(connection, one, one->await == SK_MQTT_AWAIT_PUBREC && (one->sequence || connection->stored));
    } else {
        end_inflight(connection);
        if (connection->cut_off && connection->reader) sk_mqtt_reader_acknowledged(connection->reader, packet->id);
        sk_mqtt_sender_wake(connection);
    }
}

void sk_mqtt_sender_release(sk_mqtt_connection *connection, size_t size)
{
    sk_mqtt_sender *sender = &connection->sender;
    if (!connection->client) return;
    sender->promised -= size;
    if (!--sender->commits && !sender->needs_commit) size = sender->held.size; // the rest was only behind it
    sk_buffer_append(&connection->client->out, sender->held.data, size);
    sk_buffer_consume(&sender->held, size);
    if (!sender->held.size) sk_buffer_reset(&sender->held, SK_CLIENT_OUTPUT_KEPT);
    sk_client_memory_count(connection->client);
    sk_client_touch(connection->client);
    sk_mqtt_sender_wake(connection);
}

// ---- Taking over ----

// The options of a stored message's first copy. False: no queue of the session lists it.
static bool find_options(const sk_mqtt_connection *connection, uint64_t sequence, uint32_t *out)
{
    sk_mqtt_cursor *cursor = connection->sender.cursor;
    sk_mqtt_outgoing outgoing;
    sk_mqtt_cursor_pass(cursor, connection->broker->keyspace, sequence - 1);
    if (cursor->sequence != sequence || !find_stored(connection->broker, sequence, &outgoing)) return false;
    for (size_t i = 0, count = copies_in(connection, &outgoing, &cursor->options); i < count; i++) {
        *out = (uint32_t)options_in(&cursor->options)[i];
        if (is_wanted(connection, &outgoing, *out)) return true;
    }
    return false;
}

static void reopen(sk_mqtt_connection *connection, const sk_mqtt_open *open)
{
    sk_mqtt_sender *sender = &connection->sender;
    sk_mqtt_delivery one = {
        .sequence = open->sequence,
        .options = (uint32_t)open->options,
        .id = (uint16_t)(open->sequence ? 1 + open->sequence % connection->broker->config->id_range : open->id),
        .await = (uint8_t)open->await,
        .unsent = true};
    if (open->sequence) one.gone = !find_options(connection, open->sequence, &one.options);
    else if (open->topic.size == SK_MQTT_FURTHER_SIZE && !open->topic.data[0])
        one.further = sk_get_u64(open->topic.data + 1);
    else one.topic = sk_mqtt_copy_of(open->topic);
    add_inflight(sender, one);
    sender->logged_unsequenced |= !open->sequence;
    if (open->await == SK_MQTT_AWAIT_PUBCOMP)
        send_release(connection, sk_mqtt_inflight(sender, sender->inflight.count - 1), false);
}

void sk_mqtt_sender_load(sk_mqtt_connection *connection, const sk_mqtt_session *session)
{
    const sk_broker *broker = connection->broker;
    const sk_keyspace *keyspace = broker->keyspace;
    sk_mqtt_sender *sender = &connection->sender;
    sk_value row;
    sk_mqtt_progress progress;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(PROGRESS, session->number), &row) ||
        !sk_mqtt_progress_read(row.bytes, &progress))
        return;
    if (!session->resumed && !connection->stored) return;
    sender->sent = progress.sent;
    sender->maybe_sent = session->maybe_sent;
    sender->loaded = broker->totals.sequence;
    sender->arrivals = broker->overlay.arrivals;
    sender->cursor = sk_mqtt_cursor_open(keyspace, session->number, progress.floor, sender->loaded);
    sk_mqtt_progress walks = progress;
    sk_mqtt_open open;
    while (sk_mqtt_open_next(&progress, &open)) {
        if (open.await != SK_MQTT_AWAIT_WALK) reopen(connection, &open);
    }
    sk_mqtt_cursor_pass(sender->cursor, keyspace, progress.sent);
    if (sender->cursor->sequence) {
        sk_mqtt_item_push(connection, (sk_mqtt_item){.sequence = sender->loaded, .kind = SK_MQTT_ITEM_BACKLOG});
    } else {
        sk_mqtt_cursor_close(sender->cursor);
        sender->cursor = NULL;
    }
    while (sk_mqtt_open_next(&walks, &open)) {
        if (open.await == SK_MQTT_AWAIT_WALK && sk_mqtt_subscriber_find(connection, open.filter))
            push_walk(connection, open.filter, open.topic, open.options, sender->loaded);
    }
    sk_mqtt_sender_wake(connection);
}
