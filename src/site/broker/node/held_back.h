// A node that is not attached cannot know whether a cut-out has passed a retained command (passed.h). So its subscriptions
// get no retained message on the command topic of a switch that a rule could cut out, except a stop, or what a client has
// retained here meanwhile. Attaching closes all connections, so the clients subscribe anew. From level 6 on.
//
// The registry names those topics. At the start it has them from a file (site/registry/node/kept.h), since the last
// snapshot may lack the switch or the rule.
#ifndef SK_SITE_BROKER_NODE_HELD_BACK_H
#define SK_SITE_BROKER_NODE_HELD_BACK_H

#include "site/broker/node/state.h"

// At the start, for each topic. `stops` are its switches' payloads that start nothing, each sized.
void sk_mqtt_hold_back(sk_broker *broker, sk_slice topic, sk_slice stops);
// Replaces all topics by these, with their stops. Until the node has first attached, those of the start stay.
void sk_mqtt_held_back_follow(sk_broker *broker, const sk_tree *topics);
void sk_mqtt_held_back_note_retained(sk_broker *broker, const sk_mqtt_message *message); // by a client of this node
bool sk_mqtt_is_held_back(const sk_broker *broker, const sk_mqtt_message *retained);

#endif
