#include "site/broker/node/forgotten.h"

#include "site/broker/node/lanes.h"

bool sk_mqtt_is_unreleased(const sk_mqtt_connection *connection, uint16_t id)
{
    return connection->unreleased && (connection->unreleased[id / 8] >> id % 8 & 1);
}

void sk_mqtt_release(sk_mqtt_connection *connection, uint16_t id)
{
    if (!sk_mqtt_is_unreleased(connection, id)) return;
    connection->unreleased[id / 8] &= (uint8_t)~(1 << id % 8);
    connection->unreleased_count--;
    if (connection->stored)
        sk_mqtt_log_as(connection->broker, connection, SK_MQTT_RECORD(STEP_RELEASE, .packet_id = id));
}

// A client sends what it has left unfinished before anything new [MQTT-4.4.0-1, MQTT-4.6.0-1].
static bool is_left_behind(const sk_mqtt_connection *connection, const sk_mqtt_publish *publish, const sk_value *row)
{
    return connection->broker->merged.spaces.size && !publish->dup &&
           sk_mqtt_value_number(row) != connection->generation;
}

bool sk_mqtt_release_forgotten(sk_mqtt_connection *connection, const sk_mqtt_publish *publish,
                               const sk_mqtt_message *message)
{
    sk_broker *broker = connection->broker;
    if (!connection->stored || !connection->unreleased_count) return true;
    bool held = sk_mqtt_is_unreleased(connection, publish->id);
    bool crowded = connection->version == SK_MQTT_5 && connection->unreleased_count >= broker->config->window;
    if (!held && !crowded) return true;
    // The rows must show its own messages.
    if (sk_mqtt_lane_of(connection) == &broker->log) return sk_mqtt_hold_input(connection, &broker->log);
    sk_mqtt_session session;
    if (!sk_mqtt_session_get(broker->keyspace, connection->id, &session)) return true;
    sk_value row;
    if (held && sk_mqtt_get(broker->keyspace, SK_MQTT_KEY2(UNRELEASED, session.number, publish->id), &row) &&
        ((row.meta && row.meta != sk_mqtt_message_hash(message)) || is_left_behind(connection, publish, &row)))
        sk_mqtt_release(connection, publish->id);
    if (held) return true;
    // The client does not count them towards the Receive Maximum.
    for (sk_mqtt_scan scan = sk_mqtt_rows(broker->keyspace, SK_MQTT_KEY1(UNRELEASED, session.number), 1);
         sk_mqtt_scan_next(&scan);) {
        if (is_left_behind(connection, publish, &scan.value)) sk_mqtt_release(connection, (uint16_t)scan.number);
    }
    return true;
}
