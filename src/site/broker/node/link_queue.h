// The linked writes that this node does itself (links.h), in a queue for each space.
//
// An ordered space has one entry of them under way at a time (site/broker/state/link_entry.h), and the next takes all
// that have come meanwhile. So when a write fails, none of its connection's later ones has left, and they are dropped:
// the stream gets them in order when the client sends them again. A write that finds a lock, or no leader, goes back to
// the front. Other spaces, and all below level 4, get each write as a command of its own.
//
// A write may be *gathered*: it waits for the next multiple of its link's time on the default space's clock, when all
// nodes send theirs. Any other write to that space takes the gathered ones along at once.
#ifndef SK_SITE_BROKER_NODE_LINK_QUEUE_H
#define SK_SITE_BROKER_NODE_LINK_QUEUE_H

#include "site/broker/node/link_space.h"
#include "site/broker/node/writes.h"

typedef struct sk_mqtt_link_spec {
    sk_mqtt_connection *from; // may be NULL
    sk_space *space;          // NULL: it is not open, so the write fails
    uint64_t link;            // sk_link_id
    sk_slice topic, command;
    uint32_t gather_ms; // 0: at once
    bool needs_ack, admitted;
    bool synced;      // it must not be committed from memory
    bool pauses;      // the connection's input until it is done
    bool is_optional; // its outcome is nobody's failure or success
    bool is_unknown;  // but its link's failure, since it may have been meant to end a value
} sk_mqtt_link_spec;

void sk_mqtt_link_queue_add(sk_broker *broker, const sk_mqtt_link_spec *spec);
void sk_mqtt_link_queues_hurry(sk_broker *broker);                    // what is gathered goes now
bool sk_mqtt_link_is_failing(const sk_broker *broker, uint64_t link); // the last write from this node met an obstacle

// About how much memory the writes under way from this node will take there, those in the log lane too.
uint64_t sk_mqtt_link_promised(sk_broker *broker, const sk_space *space);
void sk_mqtt_link_promise(sk_broker *broker, const sk_space *space,
                          uint64_t bytes); // for the message that is sent next

void sk_mqtt_link_queues_take(sk_broker *broker); // the replies
void sk_mqtt_link_queues_send(sk_broker *broker);
sk_ns sk_mqtt_link_queues_deadline(const sk_broker *broker);
void sk_mqtt_link_queues_deinit(sk_broker *broker);

#endif
