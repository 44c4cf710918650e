// What a message writes outside the log lane. Its connection's answers are held behind those writes, and
// if one fails the connection is closed, so that its client sends the message again.
#ifndef SK_SITE_BROKER_NODE_WRITES_H
#define SK_SITE_BROKER_NODE_WRITES_H

#include "site/broker/node/state.h"
#include "site/broker/state/link_write.h"

typedef struct sk_mqtt_write_spec {
    sk_mqtt_connection *from; // NULL: nobody waits
    sk_space *space;          // NULL: it is not open, so the write fails
    bool needs_ack;           // its message is to be acknowledged
    bool retains;             // subscribers hear of its message through this write
    bool removes;             // keys of the spool, which tries again if it fails
    bool linked;              // to a link's key, whose wrong type is a failure too
    bool unawaited;           // no answer waits for it
    bool subscribes;          // it carries an addition, and no message (added_subscriptions.h)
    sk_slice will;            // the source of its message, if that is a will (site/broker/state/late_will.h)
} sk_mqtt_write_spec;

// Notes in a message when it has come, and which links this node knows. Nothing below level 4, or if that has been
// done.
void sk_mqtt_note_arrival(sk_broker *broker, sk_mqtt_message *message);
void sk_mqtt_write(sk_broker *broker, sk_mqtt_write_spec spec, size_t argc, const sk_slice *argv);
// For what is not one command: `size` zeroed bytes that begin with the write, whose future the caller resolves, after
// which they are freed. It does not look at spec.space.
void *sk_mqtt_write_begin(sk_broker *broker, sk_mqtt_write_spec spec, size_t size);
// Closes it, and says why. The topic may be empty.
void sk_mqtt_close_for_obstacle(sk_mqtt_connection *connection, sk_slice topic, enum sk_link_outcome obstacle);
bool sk_mqtt_writes_are_full(const sk_mqtt_connection *connection); // its input resumes when one is done
// Lets the answers go that a finished write has held. Returns its connection, whose reference the caller drops; or NULL
// when there are no more.
sk_mqtt_connection *sk_mqtt_writes_next(sk_broker *broker);
void sk_mqtt_writes_abandon(sk_broker *broker); // the node is closing: all count as finished

#endif
