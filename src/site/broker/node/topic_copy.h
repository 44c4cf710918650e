// Keeps the default space's copy of the topic rules (site/broker/state/readers.h) up to date. Its leader does that, from level 4
// on, and only where there are users and MQTT is in use.
#ifndef SK_SITE_BROKER_NODE_TOPIC_COPY_H
#define SK_SITE_BROKER_NODE_TOPIC_COPY_H

#include "node/access/state.h"

void sk_topic_copy_turn(sk_access *access);
sk_ns sk_topic_copy_deadline(const sk_access *access);
// The version of the users that this node's replica of the space goes by; 0: it has no copy.
uint32_t sk_topic_copy_version(const sk_space *space);
bool sk_topic_copy_lacks(const sk_space *space, uint32_t version); // and it ought to have that

#endif
