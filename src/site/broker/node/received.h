// What stored sessions have received on this node without the log knowing: before it was detached, and while it was
// cut off. If such a session is next resumed here, its queue passes over those messages. The notes are in memory only;
// without them the session gets the messages again, in order.
//
// Passing over a message must not leave a client with an older one as its last. So a note is void once the session has
// been resumed elsewhere, and after one message of a topic has been sent from the queue, all later ones are.
#ifndef SK_SITE_BROKER_NODE_RECEIVED_H
#define SK_SITE_BROKER_NODE_RECEIVED_H

#include "site/broker/node/state.h"

void sk_mqtt_received_note_progress(
    sk_broker *broker); // of all connections, before they are closed with this attachment
void sk_mqtt_received_turn(sk_broker *broker);
sk_ns sk_mqtt_received_deadline(const sk_broker *broker);

// Gives the connection a reader, whose `at` is where the session has got to.
void sk_mqtt_reader_open(sk_mqtt_connection *connection, const sk_mqtt_session *session);
void sk_mqtt_reader_close(sk_mqtt_connection *connection);
void sk_mqtt_reader_sent(sk_mqtt_spool_reader *reader, uint16_t id, const sk_mqtt_message *message);
void sk_mqtt_reader_acknowledged(sk_mqtt_spool_reader *reader, uint16_t id); // after the sender has finished with it
bool sk_mqtt_reader_has(const sk_mqtt_spool_reader *reader, const sk_mqtt_message *message);

// The log is to get this message with another time, which is part of its name here.
void sk_mqtt_received_restamp(sk_broker *broker, const sk_mqtt_message *message, uint64_t arrived_ms);
bool sk_mqtt_received_take(sk_mqtt_connection *connection, uint64_t sequence, const sk_mqtt_message *message);

// Asked once for each queued message, when it would be sent. True: the client has it.
static inline bool sk_mqtt_has_received(sk_mqtt_connection *connection, uint64_t sequence,
                                        const sk_mqtt_message *message)
{
    return sequence && connection->broker->received.sessions.count &&
           sk_mqtt_received_take(connection, sequence, message);
}

#endif
