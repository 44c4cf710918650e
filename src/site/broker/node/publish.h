// PUBLISH and PUBREL from a client: chooses the lane, and answers in order when that has done its part.
#ifndef SK_SITE_BROKER_NODE_PUBLISH_H
#define SK_SITE_BROKER_NODE_PUBLISH_H

#include "site/broker/node/state.h"

enum { SK_MQTT_ALIASES = 64 };

// False: the packet must be offered again when input resumes.
bool sk_mqtt_on_publish(sk_mqtt_connection *connection, const sk_mqtt_publish *publish);
bool sk_mqtt_on_release(sk_mqtt_connection *connection, uint16_t id);
void sk_mqtt_unreleased_add(sk_mqtt_connection *connection, uint16_t id);
void sk_mqtt_inbound_shrink(sk_mqtt_connection *connection);
void sk_mqtt_inbound_deinit(sk_mqtt_connection *connection);
size_t sk_mqtt_inbound_memory(const sk_mqtt_connection *connection);

// A PUBLISH or a will as a message without expiry. Its properties may lie in the broker's scratch.
sk_mqtt_message sk_mqtt_message_of(sk_mqtt_connection *connection, const sk_mqtt_publish *publish);
bool sk_mqtt_may_publish(sk_mqtt_connection *connection, sk_slice topic);

#endif
