// A mergeable space delivers its messages whenever they arrive, and a retained message comes again with each
// subscription. Neither takes the log's order, so a command could undo a cut-out that was sent after it. From level 6 on
// the node that delivers such a command sends the stops right behind it, to the same subscribers.
//
// A subscription gets only the stops if the command is known as a start. A device may subscribe every few seconds, and
// may lose its connection between the two. Any other payload may say more than the stops undo, so it is delivered.
// If it would leave the stops no room in the client's window, it goes at QoS 0: only open deliveries outlive a connection.
#ifndef SK_SITE_BROKER_NODE_PASSED_H
#define SK_SITE_BROKER_NODE_PASSED_H

#include "site/broker/node/state.h"

// As sk_mqtt_extension's `find_stops`. `sequence` is that of the message's retained row, or 0 for a mergeable space's.
bool sk_mqtt_find_stops(const sk_broker *broker, const sk_mqtt_message *message, uint64_t sequence, sk_buffer *stops);
sk_mqtt_message sk_mqtt_next_stop(sk_reader *stops, const sk_mqtt_message *passed); // it borrows from both

enum sk_mqtt_passed { SK_MQTT_PASSED_SEND, SK_MQTT_PASSED_SEND_AT_QOS_0, SK_MQTT_PASSED_LEAVE_OUT };

// Queues those of a retained message, which the caller is about to send from the connection's queue. `options` are its
// subscription's. Returns what the caller must do with the message.
enum sk_mqtt_passed sk_mqtt_queue_stops(sk_mqtt_connection *connection, const sk_mqtt_retained *found,
                                        sk_mqtt_options options);

#endif
