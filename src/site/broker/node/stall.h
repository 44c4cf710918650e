// Finds out that this node has a leader but applies nothing, as when its disk is full or hangs. Its subscribers would
// stay connected and hear nothing, so it detaches and refuses clients until it applies again.
//
// A node at rest applies nothing either. So it asks only when something has waited for request-timeout: records for the
// disk, committed entries, a snapshot that it cannot store, or other nodes' batches. It asks by a read, which ends once
// the committed log is applied.
#ifndef SK_SITE_BROKER_NODE_STALL_H
#define SK_SITE_BROKER_NODE_STALL_H

#include "site/broker/node/state.h"

void sk_mqtt_stall_turn(sk_broker *broker, bool has_leader); // sets broker->stall.stalled
sk_ns sk_mqtt_stall_deadline(const sk_broker *broker);

#endif
