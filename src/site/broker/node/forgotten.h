// Packet ids of QoS 2 that a stored session holds unreleased, although its client has forgotten them. A node that is
// cut off tells a client that it has no session (cut_off.h), and cannot tell the others. So the client may begin a new
// message with such an id on any node, and that must not be taken for a repeat.
//
// A PUBLISH is new if its topic or payload differs from the one that took the id; from level 4 on the row has their
// hash. Where nodes serve while cut off, it is also new if the id is from an earlier connection and DUP is not set.
#ifndef SK_SITE_BROKER_NODE_FORGOTTEN_H
#define SK_SITE_BROKER_NODE_FORGOTTEN_H

#include "site/broker/node/state.h"

bool sk_mqtt_is_unreleased(const sk_mqtt_connection *connection, uint16_t id);
void sk_mqtt_release(sk_mqtt_connection *connection, uint16_t id); // if it is unreleased; a stored session logs that
// Releases the ids that a PUBLISH of QoS 2 shows to be forgotten. False: the packet must be offered again.
bool sk_mqtt_release_forgotten(sk_mqtt_connection *connection, const sk_mqtt_publish *publish,
                               const sk_mqtt_message *message);

#endif
