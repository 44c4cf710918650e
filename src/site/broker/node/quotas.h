// Whether the replicated state has room for what a client asks. Retained messages and sessions each have a quarter of
// the default space's memory-max. This node decides, by the table and by what it knows to be on the way there: its own
// entries, and the overlay. What other nodes have under way is bounded by their lanes.
#ifndef SK_SITE_BROKER_NODE_QUOTAS_H
#define SK_SITE_BROKER_NODE_QUOTAS_H

#include "site/broker/node/state.h"

enum sk_mqtt_room {
    SK_MQTT_ROOM,
    SK_MQTT_ROOM_UNKNOWN, // until the log lane has completed what it has
    SK_MQTT_NO_ROOM,
};

enum sk_mqtt_room sk_mqtt_room_to_retain(const sk_broker *broker, const sk_mqtt_message *message);
// Each group that wants a message gets a copy. False: they would take more than half of the queues' bound.
bool sk_mqtt_groups_have_room(sk_broker *broker, const sk_mqtt_message *message);
// A retained change at QoS 0 may stay in the overlay only if its topic has a row that will last until it is saved.
bool sk_mqtt_may_overlay(const sk_broker *broker, const sk_mqtt_message *message);

// Sessions that exist go on working when their quota is full. Beyond a quarter more they get only what a device needs.
bool sk_mqtt_sessions_overflow(const sk_broker *broker);
bool sk_mqtt_connect_has_room(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect, bool has_row);
bool sk_mqtt_may_leave_unreleased(const sk_mqtt_connection *connection, bool dup); // one more message of QoS 2
// Takes room for a new subscription of the SUBSCRIBE that is being judged. `taken` sums what it adds to the table.
bool sk_mqtt_subscription_takes_room(sk_mqtt_connection *connection, sk_slice text, bool shared, size_t *taken);

#endif
