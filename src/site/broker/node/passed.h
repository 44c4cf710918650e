// A mergeable space delivers its messages whenever they arrive, and a retained message comes again with each
// subscription. Neither takes the log's order, so a command could undo a cut-out that was sent after it. From level 6 on
// the node that delivers such a command sends the stop right behind it, to the same subscribers.
#ifndef SK_SITE_BROKER_NODE_PASSED_H
#define SK_SITE_BROKER_NODE_PASSED_H

#include "site/broker/node/state.h"

// False: no cut-out has passed the message. `sequence` is that of its retained row, or 0 for a mergeable space's.
// `stop` borrows from the message and from `room`.
bool sk_mqtt_stop_behind(const sk_broker *broker, const sk_mqtt_message *message, uint64_t sequence, sk_buffer *room,
                         sk_mqtt_message *stop);

#endif
