#include "site/broker/node/progress.h"

#include "site/broker/node/items.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/quotas.h"

// Bytes of topics and filters that a progress may always have, and at most.
enum { PROGRESS_SMALL = 512, PROGRESS_NAMES_MAX = 2 * 1024 * 1024 };

void sk_mqtt_note_progress(sk_mqtt_connection *connection, bool urgent)
{
    sk_broker *broker = connection->broker;
    if (urgent) {
        sk_list_remove(&connection->progress);
        sk_list_push_back(&broker->progress.urgent, &connection->progress);
    } else if (sk_list_empty(&connection->progress)) {
        if (sk_list_empty(&broker->progress.unlogged))
            broker->progress.due_at = broker->env->now + broker->config->progress_interval;
        sk_list_push_back(&broker->progress.unlogged, &connection->progress);
    }
}

// A further copy is listed like a retained message, under a name that no topic has: a zero, and its sequence.
static void write_progress(sk_mqtt_connection *connection, bool with_walks, sk_buffer *out)
{
    sk_mqtt_sender *sender = &connection->sender;
    uint64_t floor = sender->sent;
    for (size_t i = 0; floor == sender->sent && i < sender->inflight.count; i++) {
        uint64_t sequence = sk_mqtt_inflight(sender, i)->sequence | sk_mqtt_inflight(sender, i)->further;
        if (sequence) floor = sequence - 1;
    }
    sk_write_varint(out, floor);
    sk_write_varint(out, sender->sent);
    sender->logged_unsequenced = false;
    // Without room, retained messages are not resumed on the next connection.
    bool sparing = sender->own_bytes > PROGRESS_SMALL && sk_mqtt_sessions_overflow(connection->broker);
    size_t until = out->size + (sparing ? PROGRESS_SMALL : PROGRESS_NAMES_MAX);
    for (size_t i = 0; i < sender->inflight.count; i++) {
        const sk_mqtt_delivery *one = sk_mqtt_inflight(sender, i);
        if (!one->sequence && !one->further && !one->topic) continue;
        uint8_t name[SK_MQTT_FURTHER_SIZE] = {0};
        sk_put_u64(name + 1, one->further);
        sk_mqtt_open open = {(enum sk_mqtt_await)one->await, one->sequence, one->id, .options = one->options,
                             .topic = one->further ? sk_slice_make(name, sizeof name) : sk_mqtt_copy_bytes(one->topic)};
        if (one->topic && out->size > until) open.topic.size = 0;
        sender->logged_unsequenced |= !one->sequence;
        sk_mqtt_open_write(out, floor, &open);
    }
    for (size_t i = 0; with_walks && out->size <= until && i < sender->queue.count; i++) {
        const sk_mqtt_item *one = sk_mqtt_item_at(&sender->queue, i);
        if (one->kind != SK_MQTT_ITEM_WALK) continue;
        sk_mqtt_open_write(out, floor,
                           &(sk_mqtt_open){SK_MQTT_AWAIT_WALK, .options = one->options,
                                           .topic = sk_buffer_slice(&one->walk->from),
                                           .filter = sk_buffer_slice(&one->walk->filter)});
    }
}

void sk_mqtt_log_progress(sk_mqtt_connection *connection, enum sk_mqtt_progress_kind kind)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_sender *sender = &connection->sender;
    sk_buffer_clear(&broker->encoded);
    write_progress(connection, kind == SK_MQTT_PROGRESS_LAST && connection->stored, &broker->encoded);
    // With steady traffic at QoS 2, each step puts off the timer for trimming. So a step also trims when the queues are
    // crowded, or delivered messages would push out undelivered ones.
    bool crowded = broker->totals.queued_bytes > sk_mqtt_bytes_max(broker->keyspace) / 2;
    bool trim =
        kind != SK_MQTT_PROGRESS_STEP || sender->unlogged >= SK_MQTT_UNLOGGED_MAX || (crowded && sender->unlogged);
    sk_mqtt_log_by(broker, connection,
                   SK_MQTT_RECORD(STEP_PROGRESS, .trim = trim, .bytes = sk_buffer_slice(&broker->encoded)),
                   kind == SK_MQTT_PROGRESS_TRIM ? broker->log.send_at : 0);
    sk_list_remove(&connection->progress);
    if (trim) sender->unlogged = 0;
    if (!connection->client) return;
    if (sender->unlogged) sk_mqtt_note_progress(connection, false);
    if (!sender->needs_commit) return;
    sk_mqtt_wait(&broker->log, (sk_mqtt_waiter){connection, .amount = sender->held.size - sender->promised,
                                                .then = SK_MQTT_THEN_RELEASE});
    sender->promised = sender->held.size;
    sender->needs_commit = false;
    sender->commits++;
}

void sk_mqtt_progress_turn(sk_broker *broker)
{
    while (!sk_list_empty(&broker->progress.urgent))
        sk_mqtt_log_progress(SK_CONTAINER(broker->progress.urgent.next, sk_mqtt_connection, progress),
                             SK_MQTT_PROGRESS_STEP);
    // What is nearly due goes with an entry that is written anyway, and so needs no sync of its own.
    sk_ns early = sk_mqtt_lane_open(&broker->log) ? broker->config->progress_interval / 4 : 0;
    while (broker->env->now + early >= broker->progress.due_at && !sk_list_empty(&broker->progress.unlogged))
        sk_mqtt_log_progress(SK_CONTAINER(broker->progress.unlogged.next, sk_mqtt_connection, progress),
                             SK_MQTT_PROGRESS_TRIM);
}
