// A message on its way to this node's subscribers, and the copies that one connection gets of it.
#ifndef SK_SITE_BROKER_NODE_OUTGOING_H
#define SK_SITE_BROKER_NODE_OUTGOING_H

#include "site/broker/state/record.h"

// Bytes that all who wait for them share.
typedef struct sk_mqtt_copy {
    size_t references, size;
    size_t holders; // queues of connections among the references. While there is one, it counts as clients' memory
    uint8_t bytes[];
} sk_mqtt_copy;

sk_mqtt_copy *sk_mqtt_copy_of(sk_slice bytes); // with one reference
void sk_mqtt_copy_release(sk_mqtt_copy *copy); // NULL is allowed

static inline sk_slice sk_mqtt_copy_bytes(const sk_mqtt_copy *copy)
{
    return copy ? sk_slice_make(copy->bytes, copy->size) : (sk_slice){0};
}

typedef struct sk_mqtt_outgoing {
    sk_mqtt_message message;
    uint64_t sequence; // under which it is queued for those that store it; 0: it is not
    uint64_t number;   // orders it among this node's outgoing messages and subscriptions; 0: it is for a newcomer alone
    bool shared;       // it is queued for its one receiver, whose session may be clean
    bool retained;     // it is sent because of a SUBSCRIBE
    sk_mqtt_copy *copy; // made for the first that must wait; see sk_mqtt_outgoing_end
} sk_mqtt_outgoing;

sk_mqtt_copy *sk_mqtt_outgoing_copy(sk_mqtt_outgoing *outgoing); // a new reference to the encoded message
void sk_mqtt_outgoing_end(sk_mqtt_outgoing *outgoing);

static inline size_t sk_mqtt_message_size(const sk_mqtt_message *message)
{
    return message->topic.size + message->properties.size + message->payload.size;
}

// Turns the options of a connection's matching subscriptions into those of its copies, in place and ascending, and
// returns their count. A subscription with an identifier gets a copy of its own, as from Mosquitto: Node-RED ignores a
// message with two identifiers. The others share one, with their greatest QoS. If the message is the connection's
// `own`, those with No Local stay apart.
size_t sk_mqtt_copies(sk_mqtt_options *options, size_t count, bool own);

#endif
