// What a step of the log lane will cost once it is applied, by this node's estimate.
#ifndef SK_NODE_MQTT_COST_H
#define SK_NODE_MQTT_COST_H

#include "node/mqtt/state.h"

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
