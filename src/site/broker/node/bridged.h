// A bridge that another broker runs does not mark the orders that it brings (mqtt/order_mark.h), so its node does.
//
// Other clients' orders stay as they are: a program may well publish the same retained order each morning.
#ifndef SK_SITE_BROKER_NODE_BRIDGED_H
#define SK_SITE_BROKER_NODE_BRIDGED_H

#include "site/broker/node/state.h"

// The message's properties may then lie in broker->properties.
void sk_mqtt_mark_bridged(const sk_mqtt_connection *connection, sk_mqtt_message *message);

#endif
