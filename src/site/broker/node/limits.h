// Applies a listener's limits (port_limits.h). A connection keeps those that held when it was opened.
#ifndef SK_SITE_BROKER_NODE_LIMITS_H
#define SK_SITE_BROKER_NODE_LIMITS_H

#include "site/broker/node/state.h"

// For the host, with a client of sk_mqtt_dialect.
void sk_mqtt_limits_set(sk_client *client, const sk_mqtt_limits *limits); // before any input
bool sk_mqtt_has_sent_connect(const sk_client *client);

sk_ns sk_mqtt_connect_timeout(const sk_mqtt_connection *connection);
size_t sk_mqtt_frame_size_max(const sk_mqtt_connection *connection); // of its next packet
uint32_t sk_mqtt_expiry_granted(const sk_mqtt_connection *connection, uint32_t asked_s);
// How many messages it is sent before it acknowledges one.
uint16_t sk_mqtt_window_granted(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect);
// True, with a line in the log: it must not be published.
bool sk_mqtt_payload_is_too_large(const sk_mqtt_connection *connection, sk_slice payload);
// Appends the properties of CONNACK that announce the limits. Its CONNECT must still be the connection's request.
void sk_mqtt_limits_announce(const sk_mqtt_connection *connection, sk_buffer *properties);

#endif
