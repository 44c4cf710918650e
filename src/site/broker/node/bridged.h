// A bridge that another broker runs does not mark the orders that it brings (mqtt/order_mark.h), so its node does.
//
// Other clients' orders stay as they are: a program may well publish the same retained order each morning.
#ifndef SK_SITE_BROKER_NODE_BRIDGED_H
#define SK_SITE_BROKER_NODE_BRIDGED_H

#include "site/broker/node/state.h"

// Whether the message may be an old one that a bridge brings because it has just subscribed. Bridges keep the flag RETAIN
// of live messages too, so that does not tell. But a replay comes only at the beginning of a connection. Even then,
// one that differs from the topic's retained message is news.
bool sk_mqtt_may_be_replay(const sk_mqtt_connection *connection, const sk_mqtt_message *message);
// The message's properties may then lie in broker->properties.
void sk_mqtt_mark_bridged(const sk_mqtt_connection *connection, sk_mqtt_message *message);

#endif
