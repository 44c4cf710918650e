// Subscriptions that a stored session has added on this node while it was cut off. Afterwards its client is told that
// the session is present, and has no reason to subscribe again. So they become the session's when it is next resumed,
// if that is here. They are in memory only, and go with the notes of received.h.
#ifndef SK_SITE_BROKER_NODE_ADDED_H
#define SK_SITE_BROKER_NODE_ADDED_H

#include "site/broker/node/received.h"

void sk_mqtt_added_put(const sk_mqtt_spool_reader *reader, sk_slice filter, sk_mqtt_options options);
void sk_mqtt_added_remove(const sk_mqtt_spool_reader *reader, sk_slice filter);
// Gives them to a connection that has the session's other subscriptions. An attached one logs them.
void sk_mqtt_added_resume(sk_mqtt_connection *connection, const sk_mqtt_session *session);

#endif
