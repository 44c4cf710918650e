// Connections to a node that is not attached. It takes them only if a mergeable space has topics (merged.h), and closes
// them when it attaches. They have no row: their will ends with them. One that asks for a stored session is told
// that there is none, but gets its subscriptions, reads the spool (replay.h), and may add to them (added_subscriptions.h).
//
// A spooled message comes twice if its client sends it again. So one whose answers are pending then is *ending*:
// it is read no further and gets no more messages, and is closed when it has those answers.
//
// The client may have moved to another node long before this one notices that it is gone. So its will counts from its
// connection's last packet, and loses against whatever the same client id has retained on the topic since: here if this
// node knows of that, and otherwise when the writes merge (redis/mergespace/news.c). Both need level 4.
// Retained or not, it is dropped wherever the client is known to be back (site/broker/state/late_will.h).
// If it is retained and wins all the same, the client's present connection replaces it (last_word.h).
#ifndef SK_SITE_BROKER_NODE_CUT_OFF_H
#define SK_SITE_BROKER_NODE_CUT_OFF_H

#include "site/broker/node/state.h"

bool sk_mqtt_serves_cut_off(const sk_broker *broker);
void sk_mqtt_cut_off_begin(sk_mqtt_connection *connection, const sk_mqtt_connect *connect); // before its CONNACK
void sk_mqtt_cut_off_end(sk_mqtt_connection *connection);                                   // when it is reaped

void sk_mqtt_cut_off_end_all(sk_broker *broker);                        // when this node has attached
void sk_mqtt_cut_off_close_if_answered(sk_mqtt_connection *connection); // or out of time; only if it is ending

static inline bool sk_mqtt_cut_off_is_ending(const sk_mqtt_connection *connection)
{
    return connection->cut_off && connection->client && connection->broker->attachment.id;
}

#endif
