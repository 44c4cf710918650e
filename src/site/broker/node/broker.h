// The broker's part in a node's start, turns and stop. mqtt.h has the map of this room.
#ifndef SK_SITE_BROKER_NODE_BROKER_H
#define SK_SITE_BROKER_NODE_BROKER_H

#include "site/broker/node/state.h"

void sk_broker_init(sk_broker *broker, sk_engines *engines, sk_access *access, sk_subscribers *channels);
void sk_broker_start(sk_broker *broker);  // once the spaces are open
void sk_broker_deinit(sk_broker *broker); // after the clients
void sk_broker_stop(sk_broker *broker);   // sends its clients away
bool sk_broker_is_idle(const sk_broker *broker);

// Before the engines' turn, so that they take its entries and reads along; and after it, before the notifier's.
void sk_broker_turn(sk_broker *broker);
void sk_broker_end_turn(sk_broker *broker);
sk_ns sk_broker_deadline(const sk_broker *broker);
void sk_broker_check(sk_broker *broker);

extern const sk_users_copier sk_mqtt_copier; // topic_copy.c

#endif
