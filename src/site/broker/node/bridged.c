#include "site/broker/node/bridged.h"

#include "base/level.h"
#include "base/text.h"
#include "mqtt/order_mark.h"
#include "site/broker/state/publish.h"

static const sk_ns queue_time = 10 * SK_S; // a bridge sends its queue as soon as it has connected

// With MQTT 5, Mosquitto does not say so in its CONNECT, but it still reports its state below its client id.
static bool is_bridge(const sk_mqtt_connection *connection)
{
    sk_buffer topic = {0};
    sk_buffer_printf(&topic, "$SYS/broker/connection/%.*s/state", (int)connection->id.size,
                     (const char *)connection->id.data);
    bool reports =
        sk_mqtt_retained_get(connection->broker->keyspace, NULL, sk_buffer_slice(&topic), &(sk_mqtt_retained){0});
    sk_buffer_deinit(&topic);
    return connection->bridge || reports;
}

bool sk_mqtt_may_be_replay(const sk_mqtt_connection *connection, const sk_mqtt_message *message, bool is_merged)
{
    const sk_broker *broker = connection->broker;
    sk_mqtt_retained old;
    if (!message->retain || broker->env->level < SK_LEVEL_6) return false;
    bool is_early = broker->env->now < connection->since + SK_ORDER_REPLAY_S * SK_S;
    if (!is_early && !is_merged) return false;
    if (sk_mqtt_retained_get(broker->keyspace, &broker->local, message->topic, &old))
        return is_merged && sk_slice_equal(old.message.payload, message->payload);
    // Skein's own bridges have such a client id. A script may connect anew for each reading.
    return is_early && (sk_text_begins(connection->id, sk_slice_text("local.")) || is_bridge(connection));
}

void sk_mqtt_mark_bridged(const sk_mqtt_connection *connection, sk_mqtt_message *message)
{
    sk_broker *broker = connection->broker;
    sk_ns until = connection->since + (message->retain ? SK_ORDER_REPLAY_S * SK_S : queue_time);
    if (broker->env->level < SK_LEVEL_6 || !sk_order_is_topic(message->topic) || !is_bridge(connection)) return;
    sk_buffer marked = {0};
    sk_buffer_set(&marked, message->properties);
    sk_order_way_put(&marked, broker->env->now < until ? SK_WAY_LATE : SK_WAY_LIVE);
    sk_buffer_deinit(&broker->properties);
    broker->properties = marked;
    message->properties = sk_buffer_slice(&broker->properties);
}
