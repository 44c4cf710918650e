// The Zigbee2MQTT gateways that are connected to this node, each known by its state topic. A gateway drops what it cannot
// send, also announcements. The broker greets it when it subscribes, which asks for its states. That leaves three gaps:
//
//     it has subscribed before it could be known as a gateway     it is greeted at its "online"
//     a state has come before its announcement                    it is greeted when it announces something
//     the announcement never comes                                the node logs that, and the owner is told
#ifndef SK_SITE_REGISTRY_NODE_GATEWAYS_H
#define SK_SITE_REGISTRY_NODE_GATEWAYS_H

#include "site/registry/node/state.h"

typedef struct sk_connected_gateway {
    uint64_t publisher;
    sk_ns since;
    bool has_unread_state; // an unannounced state has come since this node last greeted the gateway
} sk_connected_gateway;

// `account` is borrowed until the next message.
bool sk_gateways_find(const sk_devices *devices, sk_slice topic, sk_connected_gateway *out, sk_slice *account);
// Call for a local client's message. Returns true if a gateway has connected and this is its state topic.
bool sk_gateways_hear(sk_devices *devices, const sk_mqtt_message *message);
void sk_gateways_client_leaves(sk_devices *devices, uint64_t publisher);

#endif
