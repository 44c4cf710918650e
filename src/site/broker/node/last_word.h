// A connection's *last word* is the last message that it has retained on the topic of its retained will, if a mergeable
// space has that topic (merged.h).
//
// A cut-off node retains the will of an earlier connection without knowing of this one, and times then choose between
// the two (site/broker/state/part.c). They can choose the will: that node's clock was ahead, the site's time has gone
// back, or the node was paused and read the client's last packet late. The client would never know, and say no more.
//
// So a last word is retained again whenever its topic shows a will of the same client id whose node had not heard of the
// connection. That write has seen the will, so it replaces it whatever the clocks say. Should the connection be the
// older one after all, it ends with its own will, as in site/broker/state/late_will.h.
#ifndef SK_SITE_BROKER_NODE_LAST_WORD_H
#define SK_SITE_BROKER_NODE_LAST_WORD_H

#include "site/broker/node/state.h"

// Call for each message that the connection retains in a mergeable space, as it is written there.
void sk_mqtt_last_word_note(sk_mqtt_connection *connection, const sk_mqtt_message *message);
void sk_mqtt_last_word_forget(sk_mqtt_connection *connection);

// Returns false if the connection has no last word, or may no longer publish it. `out` borrows from the connection.
bool sk_mqtt_last_word_get(sk_mqtt_connection *connection, sk_mqtt_message *out);
// Is `value`, from the key of its topic, a will that the last word must replace? `will` borrows from it.
bool sk_mqtt_last_word_replaces(const sk_mqtt_connection *connection, sk_slice value, sk_mqtt_message *will);

#endif
