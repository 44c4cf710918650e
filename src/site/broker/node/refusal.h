// Every refusal of an MQTT client passes through here, on its way to NODE REFUSALS (users/refused.h) and the node's
// log. Those for want of a right also go to ACL LOG and the audit log.
#ifndef SK_SITE_BROKER_NODE_REFUSAL_H
#define SK_SITE_BROKER_NODE_REFUSAL_H

#include "site/broker/node/state.h"

// What was refused, and what its object is.
enum sk_mqtt_act {
    // For want of a right.
    SK_MQTT_ACT_LOGIN,     // the user name, or none
    SK_MQTT_ACT_DEVICE,    // a device's id; a refused LOGIN follows
    SK_MQTT_ACT_CLIENT_ID, // that id
    SK_MQTT_ACT_WILL,      // a topic
    SK_MQTT_ACT_PUBLISH,   // a topic
    SK_MQTT_ACT_SUBSCRIBE, // a filter
    SK_MQTT_ACT_DELIVERY,  // a topic
    // For want of room, or by a limit.
    SK_MQTT_ACT_MESSAGE,    // a topic, if it is known
    SK_MQTT_ACT_FILTER,     // a filter
    SK_MQTT_ACT_CONNECTION, // the text of the reason code
    // The message itself is delivered.
    SK_MQTT_ACT_READING, // a topic
};

// The connection has its client. `object` is the client's text.
void sk_mqtt_refused(sk_mqtt_connection *connection, enum sk_mqtt_act act, sk_slice object, const char *why);
// Logs the client in. The audit log gets a device's id, and that it has registered itself.
void sk_mqtt_admitted(sk_mqtt_connection *connection, uint32_t user);

#endif
