// Linked writes that wait in the default space (site/broker/state/waiting.h).
//
// The answers to their publishers wait with them. And that space's leader sends those for other spaces, also if it has
// no MQTT port: a run of them to their space, and then a step that removes them. Two leaders may send the same run.
#ifndef SK_SITE_BROKER_NODE_WAITING_H
#define SK_SITE_BROKER_NODE_WAITING_H

#include "site/broker/node/state.h"

// The connection's next answers wait for what this queue has now. At QoS 2 it is closed if that takes too long, since
// a repeat does no harm.
void sk_mqtt_await_queue(sk_mqtt_connection *connection, uint32_t queue, uint8_t qos);

void sk_mqtt_waiting_turn(sk_broker *broker);
sk_ns sk_mqtt_waiting_deadline(const sk_broker *broker);
void sk_mqtt_waiting_deinit(sk_broker *broker);

#endif
