// Hands messages to a receiver, one attempt at a time. Each sets what the receiver has "of the last attempt".
#ifndef SK_CONNECTORS_NOTIFY_SEND_H
#define SK_CONNECTORS_NOTIFY_SEND_H

#include "connectors/notify/receiver.h"

bool sk_notify_hears(const sk_notify_receiver *receiver, const sk_notify_event *event);

// Its key is made of the site's id, the connector's name and `name`.
sk_notify_message sk_notify_message_for(const sk_notify_receiver *receiver, const sk_notify_event *events, size_t count,
                                        const char *name);
void sk_notify_message_name(const sk_notify_receiver *receiver, sk_notify_message *message, const char *name);

// With a NULL message, it is a probe.
enum sk_notify_result sk_notify_attempt(sk_notify_receiver *receiver, const sk_notify_message *message);
// For a message of one event, whose content was refused. The receiver's `words` stay those of the refusal.
enum sk_notify_result sk_notify_attempt_without_texts(sk_notify_receiver *receiver, const sk_notify_message *message);
// An attempt that counts in `failures`. If the receiver keeps refusing the content of a single event, it is offered the
// event without the texts that came from devices, and the result is SK_NOTIFY_PARTLY at best.
enum sk_notify_result sk_notify_send(sk_notify_receiver *receiver, const sk_notify_message *message);
// One attempt with the message of `skein connector test`. Alertmanager gets an alert that has ended, so it pages nobody.
enum sk_notify_result sk_notify_send_trial(sk_notify_receiver *receiver);
// Connects, with TLS and a mail server's login, and sends nothing. It counts in `failures` if it fails.
enum sk_notify_result sk_notify_probe(sk_notify_receiver *receiver);
bool sk_notify_beat(sk_notify_receiver *receiver); // calls the heartbeat's URL

// Before the attempt after a failure. Both heed what the receiver has asked for.
sk_ns sk_notify_pause(const sk_notify_receiver *receiver);
sk_ns sk_notify_pause_after(const sk_notify_receiver *receiver, unsigned failures, bool is_lasting);

// How large a message may be, in any unit, as far as refusals have shown. It is forgotten after an hour. Zeroed: no limit.
typedef struct sk_notify_limit {
    size_t most;
    sk_ns until;
} sk_notify_limit;

size_t sk_notify_limit_of(const sk_notify_limit *limit, size_t most); // the lesser of the two
void sk_notify_limit_halve(sk_notify_limit *limit, size_t refused);

#endif
