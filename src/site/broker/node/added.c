#include "site/broker/node/added.h"

#include "site/broker/node/lanes.h"
#include "site/broker/node/subscriptions.h"

enum { BYTES_MAX = 1024 * 1024 }; // of all sessions' filters

// A key is the session's number and the filter. Its value has the options, and in `meta` the session's generation.
static sk_slice key_of(sk_buffer *key, uint64_t session, sk_slice filter)
{
    sk_write_u64(key, session);
    sk_buffer_append_slice(key, filter);
    return sk_buffer_slice(key);
}

void sk_mqtt_added_put(const sk_mqtt_spool_reader *reader, sk_slice filter, sk_mqtt_options options)
{
    sk_broker *broker = reader->connection->broker;
    if (broker->added.bytes + filter.size > BYTES_MAX ||
        sk_mqtt_get(broker->keyspace, SK_MQTT_NAME1(SUBSCRIPTION, reader->session, filter), &(sk_value){0}))
        return;
    sk_buffer key = {0};
    sk_tree_put(&broker->added, key_of(&key, reader->session, filter),
                (sk_value){.bytes = sk_slice_make(&options, sizeof options), .meta = reader->generation});
    sk_buffer_deinit(&key);
}

void sk_mqtt_added_remove(const sk_mqtt_spool_reader *reader, sk_slice filter)
{
    sk_buffer key = {0};
    sk_tree_remove(&reader->connection->broker->added, key_of(&key, reader->session, filter));
    sk_buffer_deinit(&key);
}

static void subscribe(sk_mqtt_connection *connection, sk_slice filter, sk_mqtt_options options)
{
    sk_broker *broker = connection->broker;
    if (sk_mqtt_subscriber_find(connection, filter) ||
        sk_mqtt_subscriber_count(connection) >= broker->config->subscriptions_max ||
        (!connection->cut_off && sk_mqtt_sessions_are_full(broker->keyspace, &broker->totals)))
        return;
    sk_mqtt_subscriber_put(connection, filter, options);
    if (!connection->cut_off)
        sk_mqtt_log_as(broker, connection, SK_MQTT_RECORD(STEP_SUBSCRIBE, .options = options, .name = filter));
}

void sk_mqtt_added_resume(sk_mqtt_connection *connection, const sk_mqtt_session *session)
{
    sk_tree *added = &connection->broker->added;
    if (!added->count) return;
    // What the client did elsewhere since then counts instead.
    uint64_t generation = connection->cut_off ? session->generation : connection->contended;
    sk_buffer prefix = {0};
    sk_slice from = key_of(&prefix, session->number, (sk_slice){0}), key;
    sk_tree all = sk_tree_snapshot(added);
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &all, from);
    for (sk_value value; sk_tree_next(&cursor, &key, &value) && !memcmp(key.data, from.data, from.size);) {
        sk_mqtt_options options;
        memcpy(&options, value.bytes.data, sizeof options);
        if (value.meta == generation)
            subscribe(connection, sk_slice_make(key.data + from.size, key.size - from.size), options);
        if (!connection->cut_off) sk_tree_remove(added, key);
    }
    sk_tree_drop(&all);
    sk_buffer_deinit(&prefix);
}
