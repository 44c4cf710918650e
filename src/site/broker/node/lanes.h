// The two ways on which something leaves this node: entries of the log, and direct batches (peers.h). Each takes what a
// turn brings in one batch. Batches complete in order, and then their *waiters* go on.
#ifndef SK_SITE_BROKER_NODE_LANES_H
#define SK_SITE_BROKER_NODE_LANES_H

#include "site/broker/node/state.h"

enum sk_mqtt_then {
    SK_MQTT_THEN_ACKNOWLEDGE,
    SK_MQTT_THEN_RESUME,  // its input
    SK_MQTT_THEN_RELEASE, // `amount` bytes that its sender holds
    SK_MQTT_THEN_CLAIMED,
    SK_MQTT_THEN_CONNECTED, // or not: its row tells
    SK_MQTT_THEN_SUBSCRIBE,
    SK_MQTT_THEN_END,
    SK_MQTT_THEN_LINKED, // at QoS `type`, its next answers wait for the queue `amount` (waiting.h)
};

typedef struct sk_mqtt_waiter {
    sk_mqtt_connection *connection;
    uint64_t batch;
    size_t amount;
    uint16_t id;
    uint8_t then, type, reason;
} sk_mqtt_waiter;

void sk_mqtt_lane_init(sk_mqtt_lane *lane);
// Forgets its batches and begins at number 1. It has no waiters.
void sk_mqtt_lane_reset(sk_broker *broker, sk_mqtt_lane *lane);
void sk_mqtt_batch_free(sk_mqtt_batch *batch);

static inline sk_mqtt_batch *sk_mqtt_batch_of(const sk_list *link)
{
    return SK_CONTAINER(link, sk_mqtt_batch, link);
}

sk_mqtt_batch *sk_mqtt_lane_open(const sk_mqtt_lane *lane); // the batch that still takes records, or NULL
sk_mqtt_batch *sk_mqtt_direct_batch(sk_broker *broker);     // opens one if need be
sk_mqtt_batch *sk_mqtt_direct_add(sk_broker *broker, const sk_mqtt_record *record);
sk_mqtt_batch *sk_mqtt_log_add(sk_broker *broker, const sk_mqtt_record *step);
// A step that is void if the connection's session has been taken from it. NULL: the node's own.
sk_mqtt_batch *sk_mqtt_log_as(sk_broker *broker, const sk_mqtt_connection *connection, const sk_mqtt_record *step);
// The same for a step that may wait for others until `send_at`. Any step that may not takes it along.
sk_mqtt_batch *sk_mqtt_log_by(sk_broker *broker, const sk_mqtt_connection *connection, const sk_mqtt_record *step,
                              sk_ns send_at);
void sk_mqtt_log_submit(sk_broker *broker);          // as much as the space has room for
sk_ns sk_mqtt_log_deadline(const sk_broker *broker); // for that

static inline bool sk_mqtt_lane_is_full(const sk_broker *broker, const sk_mqtt_lane *lane)
{
    return lane->bytes >= broker->env->config.origin_bytes_max;
}

// Waits for all batches that the lane has now. There must be one.
void sk_mqtt_wait(sk_mqtt_lane *lane, sk_mqtt_waiter waiter);
void sk_mqtt_lane_complete_first(sk_mqtt_lane *lane);
// Takes a waiter whose batch is complete. The caller drops its reference.
bool sk_mqtt_lane_next(sk_mqtt_lane *lane, sk_mqtt_waiter *out);

// The lane in which the connection has messages under way, or NULL. It never has them in both.
sk_mqtt_lane *sk_mqtt_lane_of(sk_mqtt_connection *connection);
// Its input waits until the lane has completed what it has now. Returns false, for "not consumed".
bool sk_mqtt_hold_input(sk_mqtt_connection *connection, sk_mqtt_lane *lane);

#endif
