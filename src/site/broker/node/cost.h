// What a step of the log lane will cost once it is applied, by this node's estimate.
#ifndef SK_SITE_BROKER_NODE_COST_H
#define SK_SITE_BROKER_NODE_COST_H

#include "site/broker/node/state.h"

// Delivering is counted in steps (budget.h).
enum {
    SK_MQTT_STEPS_OF_UNIT = 32,
    SK_MQTT_STEPS_OF_ITEM = 2,    // that is queued
    SK_MQTT_STEPS_OF_LOOKUP = 16, // in the table
    SK_MQTT_STEPS_OF_WRITE = 256, // to a socket
    SK_MQTT_MATCHED_OF_STEP = 8,  // bytes of a filter and a topic
    SK_MQTT_SMALL_SIZE = 256,     // a message that takes hardly more memory as output than in a queue
};

static inline uint64_t sk_mqtt_steps_of(size_t size)
{
    return 1 + size / 64;
}

// `connection`: whose step it is, or NULL.
sk_mqtt_cost sk_mqtt_cost_of(sk_broker *broker, const sk_mqtt_connection *connection, const sk_mqtt_record *step);

static inline void sk_mqtt_cost_add(sk_mqtt_cost *sum, sk_mqtt_cost more)
{
    *sum = (sk_mqtt_cost){sum->work + more.work, sum->connecting + more.connecting, sum->retained + more.retained,
                          sum->sessions + more.sessions};
}

static inline void sk_mqtt_cost_subtract(sk_mqtt_cost *sum, sk_mqtt_cost less)
{
    *sum = (sk_mqtt_cost){sum->work - less.work, sum->connecting - less.connecting, sum->retained - less.retained,
                          sum->sessions - less.sessions};
}

// Of the rows that a subscription may add.
static inline size_t sk_mqtt_stored_filter_bytes(sk_slice filter)
{
    return 2 * (filter.size + SK_MQTT_ROW_BYTES);
}

#endif
