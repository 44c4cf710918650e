// Every refusal for want of a right passes through here.
#ifndef SK_NODE_MQTT_REFUSAL_H
#define SK_NODE_MQTT_REFUSAL_H

#include "node/mqtt/state.h"

// What was refused, and what its object is.
enum sk_mqtt_act {
    SK_MQTT_ACT_LOGIN,     // the user name, or none
    SK_MQTT_ACT_DEVICE,    // a device's id; a refused LOGIN follows
    SK_MQTT_ACT_CLIENT_ID, // that id
    SK_MQTT_ACT_WILL,      // a topic
    SK_MQTT_ACT_PUBLISH,   // a topic
    SK_MQTT_ACT_SUBSCRIBE, // a filter
    SK_MQTT_ACT_DELIVERY,  // a topic
};

// The connection has its client. `object` is the client's text, and `why` a constant.
void sk_mqtt_refused(sk_mqtt_connection *connection, enum sk_mqtt_act act, sk_slice object, const char *why);

#endif
