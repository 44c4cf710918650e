#include "site/broker/node/last_word.h"

#include "base/alloc.h"
#include "site/broker/node/connection.h"

void sk_mqtt_last_word_note(sk_mqtt_connection *connection, const sk_mqtt_message *message)
{
    sk_mqtt_session session;
    sk_mqtt_message will;
    if (!connection->generation || !sk_mqtt_session_get(connection->broker->keyspace, connection->id, &session) ||
        !sk_mqtt_message_read(session.will, &will) || !will.retain || !sk_slice_equal(will.topic, message->topic))
        return;
    if (!connection->last_word) connection->last_word = sk_alloc_zeroed(sizeof *connection->last_word);
    sk_buffer_clear(connection->last_word);
    sk_mqtt_message_write(connection->last_word, message);
}

void sk_mqtt_last_word_forget(sk_mqtt_connection *connection)
{
    if (connection->last_word) sk_buffer_deinit(connection->last_word);
    sk_free(connection->last_word);
    connection->last_word = NULL;
}

bool sk_mqtt_last_word_get(sk_mqtt_connection *connection, sk_mqtt_message *out)
{
    return connection->last_word && connection->phase == SK_MQTT_OPEN &&
           sk_mqtt_message_read(sk_buffer_slice(connection->last_word), out) &&
           sk_mqtt_may(connection, SK_TOPIC_WRITE, out->topic);
}

bool sk_mqtt_last_word_replaces(const sk_mqtt_connection *connection, sk_slice value, sk_mqtt_message *will)
{
    return sk_mqtt_message_is_marked_will(value) && sk_mqtt_message_read(value, will) &&
           will->publisher == connection->publisher && will->heard < connection->generation;
}
