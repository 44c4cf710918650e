// Connections to a node that is not attached. It takes them only if a mergeable space has topics (merged.h), and closes
// them when it attaches. They have no row: their subscriptions and their will end with them.
#ifndef SK_NODE_MQTT_CUT_OFF_H
#define SK_NODE_MQTT_CUT_OFF_H

#include "node/mqtt/state.h"

bool sk_mqtt_serves_cut_off(const sk_broker *broker);
void sk_mqtt_cut_off_begin(sk_mqtt_connection *connection, const sk_mqtt_connect *connect); // before its CONNACK
void sk_mqtt_cut_off_end(sk_mqtt_connection *connection);                                   // when it is reaped

#endif
