// Zigbee2MQTT says a device's "offline" only once, even if it has no connection then. So the node to which it is
// connected gives each of its online devices a *deadline*: the gateway's own timeout, from when the site last had a sign
// of life. That is a new stamp, a message without one, or a word on the device's availability topic. When the deadline
// has passed, the node logs that the gateway has given the device up (site/registry/state/availability.h).
//
// A gateway that has just connected may have heard more than the site, so it first gets time to repeat its states.
#ifndef SK_SITE_REGISTRY_NODE_DEADLINES_H
#define SK_SITE_REGISTRY_NODE_DEADLINES_H

#include "site/registry/node/state.h"

void sk_deadlines_hear(sk_devices *devices, const sk_mqtt_message *message); // for a local client's message
sk_ns sk_deadlines_look(sk_devices *devices, sk_slice id);                   // returns when to look again, or SK_NEVER

#endif
