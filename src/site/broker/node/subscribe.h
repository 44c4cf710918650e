// SUBSCRIBE and UNSUBSCRIBE. The connection's input waits meanwhile.
//
// A change to a stored session or to a group is an entry, and takes effect here at its place in the log. Any other
// SUBSCRIBE waits for a read, so that it finds every retained message that was acknowledged anywhere.
#ifndef SK_SITE_BROKER_NODE_SUBSCRIBE_H
#define SK_SITE_BROKER_NODE_SUBSCRIBE_H

#include "site/broker/node/state.h"

// False: the packet must be offered again when input resumes. `whole` has its bytes.
bool sk_mqtt_on_subscribe(sk_mqtt_connection *connection, const sk_mqtt_packet *packet, sk_slice whole);
void sk_mqtt_subscribe_log(sk_mqtt_connection *connection);                       // once its session has a row
void sk_mqtt_subscribe_finish(sk_mqtt_connection *connection, uint64_t sequence); // as of this place in the log
// Sends "online" to this client of the node alone, if it has subscribed to just that topic. It looks at every client.
void sk_mqtt_greet(sk_broker *broker, uint64_t publisher, sk_slice topic);

#endif
