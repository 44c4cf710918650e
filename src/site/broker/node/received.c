#include "site/broker/node/received.h"

#include "base/alloc.h"
#include "base/hash.h"

enum { RECEIVED_MAX = 256 * 1024 }; // messages of all sessions, about 8 MB; later ones come again

static const sk_ns kept_time = 3600 * SK_S; // after attaching

// In received.sessions, by the session's number.
typedef struct session_note {
    uint64_t generation; // of its last connection, as far as this node knows
    uint64_t through;    // it has finished with its queue up to this sequence
    uint64_t tag;        // begins its keys in received.messages
    uint64_t count;      // of its messages there
    sk_mqtt_place place; // it has finished with this node's spool up to here
} session_note;

typedef struct open_delivery {
    uint64_t hash, id;
} open_delivery;

#define KEY(tag, hash) sk_slice_make((const uint64_t[]){(tag), (hash)}, 2 * sizeof(uint64_t))

static bool note_get(const sk_broker *broker, uint64_t session, session_note *out)
{
    sk_value value;
    if (!sk_tree_get(&broker->received.sessions, sk_slice_make(&session, sizeof session), &value)) return false;
    memcpy(out, value.bytes.data, sizeof *out);
    return true;
}

static void note_put(sk_broker *broker, uint64_t session, const session_note *one)
{
    sk_tree_put(&broker->received.sessions, sk_slice_make(&session, sizeof session),
                (sk_value){.bytes = sk_slice_make(one, sizeof *one)});
}

// `before`: a generation that this one has followed at once.
static session_note note_for(sk_broker *broker, uint64_t session, uint64_t generation, uint64_t before)
{
    session_note one;
    if (!note_get(broker, session, &one) || (one.generation != generation && one.generation != before))
        one = (session_note){0};
    if (!one.count) one.tag = ++broker->received.tags;
    one.generation = generation;
    return one;
}

// Even numbers name messages, odd ones topics. Below level 4 equal messages cannot be told apart, and the result is 0.
static uint64_t hash_of(const sk_mqtt_message *message)
{
    if (!message->arrived_ms) return 0;
    return sk_hash_mix(sk_hash_mix(sk_mqtt_message_hash(message), message->publisher), message->arrived_ms) << 1;
}

static uint64_t count_of(const sk_broker *broker, uint64_t tag, uint64_t hash)
{
    sk_value value;
    return hash && sk_tree_get(&broker->received.messages, KEY(tag, hash), &value) ? value.meta : 0;
}

static void set_count(sk_broker *broker, uint64_t tag, uint64_t hash, uint64_t count)
{
    if (count) sk_tree_put(&broker->received.messages, KEY(tag, hash), (sk_value){.meta = count});
    else sk_tree_remove(&broker->received.messages, KEY(tag, hash));
}

void sk_mqtt_received_note_progress(sk_broker *broker)
{
    for (sk_list *at = broker->connections.all.next; broker->merged.spaces.size && at != &broker->connections.all;
         at = at->next) {
        const sk_mqtt_connection *connection = SK_CONTAINER(at, sk_mqtt_connection, link);
        sk_mqtt_session session;
        if (connection->phase != SK_MQTT_OPEN || !connection->stored || !connection->loaded ||
            !sk_mqtt_session_get(broker->keyspace, connection->id, &session) ||
            session.generation != connection->generation)
            continue;
        session_note one = note_for(broker, session.number, connection->generation, connection->contended);
        if (!connection->sender.inflight.count && connection->sender.sent > one.through)
            one.through = connection->sender.sent;
        note_put(broker, session.number, &one);
    }
}

sk_ns sk_mqtt_received_deadline(const sk_broker *broker)
{
    return broker->attachment.id && (broker->received.sessions.count || broker->received.messages.count)
               ? broker->attachment.since + kept_time
               : SK_NEVER;
}

void sk_mqtt_received_turn(sk_broker *broker)
{
    if (broker->env->now < sk_mqtt_received_deadline(broker)) return;
    sk_tree_drop(&broker->received.sessions);
    sk_tree_drop(&broker->received.messages);
}

// ---- While it is cut off ----

void sk_mqtt_reader_open(sk_mqtt_connection *connection, const sk_mqtt_session *session)
{
    session_note one = note_for(connection->broker, session->number, session->generation, session->generation);
    note_put(connection->broker, session->number, &one);
    connection->reader = sk_alloc(sizeof *connection->reader);
    *connection->reader = (sk_mqtt_spool_reader){
        .connection = connection, .session = session->number, .generation = session->generation, .at = one.place};
    sk_list_init(&connection->reader->behind);
}

// If nothing is queued or in flight, the client has received all that it was offered, so its place in the spool moves
// on.
static void advance(const sk_mqtt_spool_reader *reader, session_note *one)
{
    const sk_mqtt_sender *sender = &reader->connection->sender;
    if (sender->queue.count || sender->inflight.count) return;
    one->place = sk_list_empty(&reader->behind) ? reader->end : reader->at;
}

void sk_mqtt_reader_close(sk_mqtt_connection *connection)
{
    sk_mqtt_spool_reader *reader = connection->reader;
    session_note one;
    if (note_get(connection->broker, reader->session, &one)) {
        advance(reader, &one);
        note_put(connection->broker, reader->session, &one);
    }
    sk_list_remove(&reader->behind);
    sk_buffer_deinit(&reader->open);
    sk_buffer_deinit(&reader->later);
    sk_free(reader);
    connection->reader = NULL;
}

void sk_mqtt_reader_sent(sk_mqtt_spool_reader *reader, uint16_t id, const sk_mqtt_message *message)
{
    sk_buffer_append(&reader->open, &(open_delivery){hash_of(message), id}, sizeof(open_delivery));
}

void sk_mqtt_reader_acknowledged(sk_mqtt_spool_reader *reader, uint16_t id)
{
    sk_broker *broker = reader->connection->broker;
    open_delivery *list = (open_delivery *)(void *)reader->open.data;
    size_t count = reader->open.size / sizeof *list, at = 0;
    while (at < count && list[at].id != id) at++;
    session_note one;
    if (at == count) return;
    uint64_t hash = list[at].hash;
    list[at] = list[count - 1];
    reader->open.size -= sizeof *list;
    if (!note_get(broker, reader->session, &one)) return;
    if (hash && broker->received.messages.count < RECEIVED_MAX) {
        set_count(broker, one.tag, hash, count_of(broker, one.tag, hash) + 1);
        one.count++;
    }
    advance(reader, &one);
    note_put(broker, reader->session, &one);
}

bool sk_mqtt_reader_has(const sk_mqtt_spool_reader *reader, const sk_mqtt_message *message)
{
    const sk_broker *broker = reader->connection->broker;
    session_note one;
    return note_get(broker, reader->session, &one) && count_of(broker, one.tag, hash_of(message));
}

// ---- Afterwards ----

void sk_mqtt_received_restamp(sk_broker *broker, const sk_mqtt_message *message, uint64_t arrived_ms)
{
    sk_mqtt_message restamped = *message;
    restamped.arrived_ms = arrived_ms;
    uint64_t from = hash_of(message), to = hash_of(&restamped);
    sk_value value;
    for (uint64_t i = 0; sk_tree_at(&broker->received.sessions, i, &(sk_slice){0}, &value); i++) {
        session_note one;
        memcpy(&one, value.bytes.data, sizeof one);
        uint64_t count = count_of(broker, one.tag, from);
        if (!count) continue;
        set_count(broker, one.tag, from, count - 1);
        set_count(broker, one.tag, to, count_of(broker, one.tag, to) + 1);
    }
}

bool sk_mqtt_received_take(sk_mqtt_connection *connection, uint64_t sequence, const sk_mqtt_message *message)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_session session;
    session_note one;
    if (!sk_mqtt_session_get(broker->keyspace, connection->id, &session) || !note_get(broker, session.number, &one))
        return false;
    bool valid = one.generation == connection->generation || one.generation == connection->contended;
    bool has = valid && sequence <= one.through;
    if (valid && !has && one.count) {
        uint64_t hash = hash_of(message), count = count_of(broker, one.tag, hash);
        uint64_t topic = sk_hash64(0, message->topic.data, message->topic.size) | 1;
        has = count && !count_of(broker, one.tag, topic);
        if (count) set_count(broker, one.tag, hash, count - 1);
        one.count -= count > 0;
        if (!has) valid = broker->received.messages.count < (uint64_t)2 * RECEIVED_MAX;
        if (!has && valid) set_count(broker, one.tag, topic, 1);
    }
    one.generation = connection->generation;
    if (valid && (one.count || sequence <= one.through)) note_put(broker, session.number, &one);
    else sk_tree_remove(&broker->received.sessions, sk_slice_make(&session.number, sizeof session.number));
    return has;
}
