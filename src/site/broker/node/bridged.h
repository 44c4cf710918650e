// A bridge that another broker runs does not mark the orders that it brings (mqtt/order_mark.h), so its node does.
//
// Other clients' orders stay as they are: a program may well publish the same retained order each morning.
#ifndef SK_SITE_BROKER_NODE_BRIDGED_H
#define SK_SITE_BROKER_NODE_BRIDGED_H

#include "site/broker/node/state.h"

// Bridges keep the flag RETAIN of live messages, so it does not tell a replay. The log sees by itself that a message
// repeats what the default space retains. This finds the replays that only the node can see: a repetition on a topic of a
// mergeable space, and a topic's first message at the beginning of a bridge's connection.
bool sk_mqtt_may_be_replay(const sk_mqtt_connection *connection, const sk_mqtt_message *message, bool is_merged);
// The message's properties may then lie in broker->properties.
void sk_mqtt_mark_bridged(const sk_mqtt_connection *connection, sk_mqtt_message *message);

#endif
