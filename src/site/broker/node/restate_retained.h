// Stored sessions and the device registry get a mergeable space's retained messages in the order of the log, but the
// space lets the last writer win. A message that comes late, from a node that was cut off, may have lost there.
//
// So the node that has moved a topic's last retained message into the log answers for that topic. If the topic retains
// something else, and goes on doing so while no newer message of it is logged, that node *restates* it by a step of its
// own (level 4). A node has all its own writes, so what it restates has won against the message that it moved.
//
// That node may die first, or miss the event of its own move. So the others remember each move too. When the mover's
// attachment has ended, they restate a message that the log has had already and that is later than the one logged last.
//
// Messages that go ahead of a paced spool (spool.h) reach the registry in another order than the sessions. For their
// topics all this is done a second time, in `restate_ahead`, by steps that only the registry hears.
#ifndef SK_SITE_BROKER_NODE_RESTATE_RETAINED_H
#define SK_SITE_BROKER_NODE_RESTATE_RETAINED_H

#include "site/broker/node/state.h"

void sk_mqtt_restate_on_moved(sk_broker *broker, const sk_mqtt_record *event);
// The space retains another message. `heard_by_all`: it has QoS 0 and was just delivered, so it is in no queue.
void sk_mqtt_restate_on_retained(sk_broker *broker, sk_slice topic, bool heard_by_all);
void sk_mqtt_restate_turn(sk_broker *broker);
sk_ns sk_mqtt_restate_deadline(const sk_broker *broker);

#endif
