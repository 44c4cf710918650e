#include "site/broker/node/limits.h"

#include "site/broker/node/connection.h"

enum {
    CONNECT_SIZE_MAX = 256 * 1024, // what may be claimed before a login
    CONNACK_SIZE_MAX = 64,         // with every property
};

static const sk_ns connect_timeout = 10 * SK_S;

static size_t lower(size_t size, size_t limit)
{
    return limit && limit < size ? limit : size;
}

void sk_mqtt_limits_set(sk_client *client, const sk_mqtt_limits *limits)
{
    sk_mqtt_connection_of(client)->limits = *limits;
}

bool sk_mqtt_has_sent_connect(const sk_client *client)
{
    return sk_mqtt_connection_of(client) && sk_mqtt_connection_of(client)->phase != SK_MQTT_NEW;
}

sk_ns sk_mqtt_connect_timeout(const sk_mqtt_connection *connection)
{
    return connection->limits.connect_ms ? connection->limits.connect_ms * SK_MS : connect_timeout;
}

// Mosquitto does not count the bytes of the length, and a device may be built to fit its limit exactly.
size_t sk_mqtt_frame_size_max(const sk_mqtt_connection *connection)
{
    size_t limit = connection->limits.packet_size;
    for (size_t remaining = limit ? limit - 1 : 0; remaining; remaining >>= 7) limit++;
    return lower(connection->phase == SK_MQTT_NEW ? CONNECT_SIZE_MAX : connection->broker->config->packet_size_max,
                 limit);
}

uint32_t sk_mqtt_expiry_granted(const sk_mqtt_connection *connection, uint32_t asked_s)
{
    return (uint32_t)lower(asked_s, connection->limits.expiry_s);
}

// The listener's number is for clients that cannot say how many they take, or do not.
uint16_t sk_mqtt_window_granted(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect)
{
    bool stated = connect->receive_max && connect->receive_max != UINT16_MAX;
    return (uint16_t)lower(connection->broker->config->window,
                           stated ? connect->receive_max : connection->limits.inflight);
}

bool sk_mqtt_payload_is_too_large(const sk_mqtt_connection *connection, sk_slice payload)
{
    return connection->limits.payload_size && payload.size > connection->limits.payload_size;
}

void sk_mqtt_limits_announce(const sk_mqtt_connection *connection, sk_buffer *properties)
{
    const sk_mqtt_config *config = connection->broker->config;
    size_t size_max = lower(lower(config->packet_size_max, SK_MQTT_REMAINING_MAX), connection->limits.packet_size);
    sk_mqtt_property_put_number(properties, SK_MQTT_MAXIMUM_PACKET_SIZE, (uint32_t)size_max);
    sk_mqtt_property_put_number(properties, SK_MQTT_RECEIVE_MAXIMUM,
                                (uint32_t)lower(config->window, connection->limits.inflight));
    if (!connection->limits.expiry_s) return;
    sk_mqtt_packet packet;
    sk_mqtt_request(connection, &packet);
    if (packet.connect.session_expiry_s > connection->expiry_s && packet.connect.packet_size_max >= CONNACK_SIZE_MAX)
        sk_mqtt_property_put_number(properties, SK_MQTT_SESSION_EXPIRY, connection->expiry_s);
}
