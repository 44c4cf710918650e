// The limits that a listener sets for its connections. A connection keeps those that held when it was opened.
#ifndef SK_NODE_MQTT_LIMITS_H
#define SK_NODE_MQTT_LIMITS_H

#include "base/time.h"
#include "mqtt/packet.h"

typedef struct sk_client sk_client;
struct sk_mqtt_connection;

// 0 in a field: only the node's own limit holds.
typedef struct sk_mqtt_limits {
    uint32_t connect_ms;   // until CONNECT has come
    uint32_t packet_size;  // of what the client sends, without the bytes that state a packet's length
    uint32_t payload_size; // of a message or a will
    uint32_t expiry_s;     // of a session
    uint16_t inflight;
} sk_mqtt_limits;

// For the host, with a client of sk_mqtt_dialect.
void sk_mqtt_limits_set(sk_client *client, const sk_mqtt_limits *limits); // before any input
bool sk_mqtt_has_sent_connect(const sk_client *client);

sk_ns sk_mqtt_connect_timeout(const struct sk_mqtt_connection *connection);
size_t sk_mqtt_frame_size_max(const struct sk_mqtt_connection *connection); // of its next packet
uint32_t sk_mqtt_expiry_granted(const struct sk_mqtt_connection *connection, uint32_t asked_s);
// How many messages it is sent before it acknowledges one.
uint16_t sk_mqtt_window_granted(const struct sk_mqtt_connection *connection, const sk_mqtt_connect *connect);
// True, with a line in the log: it must not be published.
bool sk_mqtt_payload_is_too_large(const struct sk_mqtt_connection *connection, sk_slice payload);
// Appends the properties of CONNACK that announce the limits. Its CONNECT must still be the connection's request.
void sk_mqtt_limits_announce(const struct sk_mqtt_connection *connection, sk_buffer *properties);

#endif
