#include "site/broker/node/passed.h"

#include "base/level.h"
#include "site/broker/node/held_back.h"
#include "site/broker/node/items.h"
#include "site/broker/node/refusal.h"
#include "site/broker/state/extension.h"

bool sk_mqtt_find_stops(const sk_broker *broker, const sk_mqtt_message *message, uint64_t sequence, sk_buffer *stops)
{
    const sk_mqtt_extension *extension = broker->keyspace ? sk_mqtt_extension_in(broker->keyspace) : NULL;
    // A node that knows no sequence says INT64_MAX.
    uint64_t heard = sequence ? sequence : message->arrived_ms && message->heard < INT64_MAX ? message->heard : 0;
    return extension && broker->env->level >= SK_LEVEL_6 &&
           extension->find_stops(broker->keyspace, message, heard, stops);
}

sk_mqtt_message sk_mqtt_next_stop(sk_reader *stops, const sk_mqtt_message *passed)
{
    return (sk_mqtt_message){.topic = passed->topic, .payload = sk_read_sized(stops), .qos = passed->qos};
}

// Whether it is among the copies from `index` on.
static bool is_queued(const sk_ring *queue, size_t index, const sk_mqtt_item *stop)
{
    for (; index < queue->count && sk_mqtt_item_at(queue, index)->kind == SK_MQTT_ITEM_COPY; index++) {
        const sk_mqtt_item *one = sk_mqtt_item_at(queue, index);
        if (one->options == stop->options &&
            sk_slice_equal(sk_mqtt_copy_bytes(one->copy), sk_mqtt_copy_bytes(stop->copy)))
            return true;
    }
    return false;
}

// They come first and leave at the next steps. So they need no room, and are neither dropped nor close the connection.
// They have the flag RETAIN, like all that a subscription brings (MQTT 3.1.1, 3.3.1-8), but wait for no commit.
bool sk_mqtt_queue_stops(sk_mqtt_connection *connection, const sk_mqtt_retained *found, sk_mqtt_options options)
{
    sk_buffer stops = {0};
    bool leaves_out = sk_mqtt_find_stops(connection->broker, &found->message, found->stamp.sequence, &stops);
    size_t index = connection->sender.cursor != NULL; // a backlog that has begun stays first
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(&stops)); sk_reader_left(&rest);) {
        sk_mqtt_outgoing stop = {.message = sk_mqtt_next_stop(&rest, &found->message)};
        stop.message.retain = true;
        sk_mqtt_item item = {.copy = sk_mqtt_outgoing_copy(&stop),
                             .options = (uint32_t)options | SK_MQTT_OPTION_KEEP_RETAIN,
                             .kind = SK_MQTT_ITEM_COPY};
        // Then another open delivery has just brought the message. Each resumption would double the two.
        if (is_queued(&connection->sender.queue, index, &item)) {
            leaves_out = true;
            sk_mqtt_copy_release(item.copy);
        } else {
            sk_mqtt_item_insert(connection, index++, item);
        }
        sk_mqtt_outgoing_end(&stop);
    }
    sk_buffer_deinit(&stops);
    if (leaves_out || !sk_mqtt_is_held_back(connection->broker, &found->message)) return leaves_out;
    sk_mqtt_refused(connection, SK_MQTT_ACT_DELIVERY, found->message.topic,
                    "a retained command waits until this node has a majority");
    return true;
}
