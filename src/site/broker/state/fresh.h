// Which messages a connected subscriber may be about to get, so that full queues keep those (queue.h). From level 6
// on.
//
// The log knows late what a subscriber has got. So the newest messages count as on their way: they are *fresh*. They
// take at most a quarter of the room, or a subscriber that is connected but stuck could push out all others' messages.
#ifndef SK_SITE_BROKER_STATE_FRESH_H
#define SK_SITE_BROKER_STATE_FRESH_H

#include "site/broker/state/table.h"

// These add to the key space's work.
uint64_t sk_mqtt_first_fresh(sk_keyspace *keyspace);                   // a sequence; UINT64_MAX: none is fresh
bool sk_mqtt_queue_is_attended(sk_keyspace *keyspace, uint64_t queue); // a connected session reads it

#endif
