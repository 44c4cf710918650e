// A connection's open deliveries, and how its session's progress gets into the log (sender.h says why and when).
#ifndef SK_SITE_BROKER_NODE_PROGRESS_H
#define SK_SITE_BROKER_NODE_PROGRESS_H

#include "site/broker/node/outgoing.h"
#include "site/broker/node/state.h"

enum {
    SK_MQTT_UNLOGGED_MAX = 256,   // finished deliveries; so much progress is worth an entry
    SK_MQTT_FURTHER_SIZE = 1 + 8, // of a further copy's name in a progress
};

typedef struct sk_mqtt_delivery {
    uint64_t sequence;
    uint64_t further;    // or the sequence of which it is a further copy
    sk_mqtt_copy *topic; // of a retained message in a stored session, by which it is sent again
    uint32_t options;
    uint16_t id;
    uint8_t await;   // enum sk_mqtt_await
    bool unsent : 1; // on this connection
    bool fresh : 1;  // nor on an earlier one, as far as the progress shows
    bool gone : 1;   // no queue of the session lists it
} sk_mqtt_delivery;

static inline sk_mqtt_delivery *sk_mqtt_inflight(const sk_mqtt_sender *sender, size_t index)
{
    return sk_ring_at(&sender->inflight, index);
}

void sk_mqtt_note_progress(sk_mqtt_connection *connection, bool urgent); // it is to be logged soon, or in this turn
enum sk_mqtt_progress_kind { SK_MQTT_PROGRESS_STEP, SK_MQTT_PROGRESS_TRIM, SK_MQTT_PROGRESS_LAST };
void sk_mqtt_log_progress(sk_mqtt_connection *connection, enum sk_mqtt_progress_kind kind);
void sk_mqtt_progress_turn(sk_broker *broker);

#endif
