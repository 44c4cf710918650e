// What a message writes to spaces other than the default one. Its connection's answers are held behind those writes, and
// if one fails the connection is closed, so that its client sends the message again.
#ifndef SK_NODE_MQTT_WRITES_H
#define SK_NODE_MQTT_WRITES_H

#include "node/mqtt/state.h"

typedef struct sk_mqtt_order {
    sk_mqtt_connection *from; // NULL: nobody waits
    sk_space *space;          // NULL: it is not open, so the write fails
    bool owed;                // its message is to be acknowledged
    bool retains;             // subscribers hear of its message through this write
    bool removes;             // keys of the spool, which tries again if it fails
} sk_mqtt_order;

// Notes in a message when it has come, and which links this node knows. Nothing below level 4, or if that has been done.
void sk_mqtt_note_arrival(sk_broker *broker, sk_mqtt_message *message);
void sk_mqtt_write(sk_broker *broker, sk_mqtt_order order, size_t argc, const sk_slice *argv);
// Follows a link to a stream or to series of another space; nothing for other kinds. `number` is that of its row.
void sk_mqtt_append(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message,
                    sk_mqtt_route_name link, uint64_t number);
void sk_mqtt_append_linked(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message,
                           sk_mqtt_routes routes);
bool sk_mqtt_writes_are_full(const sk_mqtt_connection *connection); // its input resumes when one is done
// Lets the answers go that a finished write has held. Returns its connection, whose reference the caller drops; or NULL
// when there are no more.
sk_mqtt_connection *sk_mqtt_writes_next(sk_broker *broker);
void sk_mqtt_writes_abandon(sk_broker *broker); // the node is closing: all count as finished

#endif
