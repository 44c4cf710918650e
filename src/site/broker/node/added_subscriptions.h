// Subscriptions that this node has granted to stored sessions while it was cut off. Afterwards their clients are told
// that the session is present, at any node, and have no reason to subscribe again.
//
// Each *addition* (site/broker/state/addition.h) is in memory, and is a key of a mergeable space before its SUBACK
// leaves. If the space is full the filter is refused; any other failure closes the connection. A
// subscription that the session seems to have already is an addition too, since this node's table may be outdated, but
// it is granted even if it cannot be kept.
//
// When the node attaches it *hands over* all additions to the log, ahead of its spool, and forgets them once they are
// applied. Below level 6 the log has no step for that. An addition then waits for an hour, and is handed over only if
// its session is resumed here.
#ifndef SK_SITE_BROKER_NODE_ADDED_SUBSCRIPTIONS_H
#define SK_SITE_BROKER_NODE_ADDED_SUBSCRIPTIONS_H

#include "site/broker/node/state.h"

// These six are for a connection that is cut off. The writes hold its answers (writes.h).
// `taken` sums what one SUBSCRIBE adds.
bool sk_mqtt_added_takes_room(const sk_mqtt_connection *connection, sk_slice filter, size_t *taken);
void sk_mqtt_added_put(sk_mqtt_connection *connection, sk_slice filter, sk_mqtt_options options);
// Call after the writes. The first tells whether storing the filter failed; the second reverts to what is stored.
bool sk_mqtt_added_is_unkept(const sk_mqtt_connection *connection, sk_slice filter);
void sk_mqtt_added_undo(const sk_mqtt_connection *connection, sk_slice filter);
void sk_mqtt_added_remove(sk_mqtt_connection *connection, sk_slice filter);
void sk_mqtt_added_remove_all(const sk_mqtt_connection *connection);

// Gives the additions to a connection that has its session's other subscriptions. `session` is NULL if it is cut off.
void sk_mqtt_added_resume(sk_mqtt_connection *connection, const sk_mqtt_session *session);

void sk_mqtt_added_note(sk_broker *broker, sk_slice key, sk_slice value); // call for each changed key
bool sk_mqtt_added_wants(const sk_broker *broker, sk_slice topic);        // a filter of QoS 1 or 2 matches
bool sk_mqtt_added_is_due(const sk_broker *broker);                       // the spool must wait
void sk_mqtt_added_turn(sk_broker *broker);
sk_ns sk_mqtt_added_deadline(const sk_broker *broker);

// SK_MQTT_DATED, if the log must know when this connection has begun a session or unsubscribed; else 0.
uint64_t sk_mqtt_added_dating(const sk_mqtt_connection *connection);

#endif
