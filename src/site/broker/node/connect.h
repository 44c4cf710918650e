// The beginning and the end of a connection: login, its client id in the whole cluster, its session.
//
// A connection with a stored session or a will takes its id by an entry (site/broker/state/session.h). Any other
// *claims* it on the direct lane, where the later claim closes the earlier connection; if the id turns out to have a
// session, it needs the entry after all.
#ifndef SK_SITE_BROKER_NODE_CONNECT_H
#define SK_SITE_BROKER_NODE_CONNECT_H

#include "site/broker/node/state.h"

#define SK_MQTT_IDLE_AFTER (2 * SK_S) // a silent connection gives its buffers back

sk_mqtt_connection *sk_mqtt_connection_open(sk_broker *broker, sk_client *client);
void sk_mqtt_connection_release(sk_mqtt_connection *connection); // the last reference frees it

void sk_mqtt_on_connect(sk_mqtt_connection *connection, const sk_mqtt_connect *connect, sk_slice whole);
void sk_mqtt_on_disconnect(sk_mqtt_connection *connection, const sk_mqtt_packet *packet);

// When the lane has completed what it waited for.
void sk_mqtt_connect_claimed(sk_mqtt_connection *connection);
void sk_mqtt_connect_logged(sk_mqtt_connection *connection);
void sk_mqtt_on_asked(sk_mqtt_connection *connection, sk_slice by_address); // for its session, by another node
void sk_mqtt_connect_end(sk_mqtt_connection *connection);

// `ready`: this node can serve. `refusal`: why it will not soon, or NULL.
void sk_mqtt_connects_turn(sk_broker *broker, bool ready, const char *refusal);
void sk_mqtt_reap(sk_broker *broker);  // closed connections
void sk_mqtt_sweep(sk_broker *broker); // silent ones
void sk_mqtt_close_all(sk_broker *broker, sk_mqtt_reason reason, bool waiting_too);

#endif
