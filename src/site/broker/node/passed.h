// A mergeable space delivers its messages whenever they arrive, and a retained message comes again with each
// subscription. Neither takes the log's order, so a command could undo a cut-out that was sent after it. From level 6 on
// the node that delivers such a command sends the stops right behind it, to the same subscribers.
//
// A subscription gets only the stops, since a device may subscribe every few seconds, and may lose its connection
// between the two. The message is delivered before them only if it is known to stop another switch of the topic.
#ifndef SK_SITE_BROKER_NODE_PASSED_H
#define SK_SITE_BROKER_NODE_PASSED_H

#include "site/broker/node/state.h"

// As sk_mqtt_extension's `find_stops`. `sequence` is that of the message's retained row, or 0 for a mergeable space's.
bool sk_mqtt_find_stops(const sk_broker *broker, const sk_mqtt_message *message, uint64_t sequence, sk_buffer *stops);
sk_mqtt_message sk_mqtt_next_stop(sk_reader *stops, const sk_mqtt_message *passed); // it borrows from both
// Queues those of a retained message, which the caller is about to send from the connection's queue. `options` are its
// subscription's. True: the caller must leave the message out, because of those or of held_back.h.
bool sk_mqtt_queue_stops(sk_mqtt_connection *connection, const sk_mqtt_retained *found, sk_mqtt_options options);

#endif
