// The broker's figures, for INFO, for metrics and under $SYS/broker/. Those topics are this node's own: they are sent
// to a new subscriber, and then every ten seconds while there is one.
#ifndef SK_SITE_BROKER_NODE_STATUS_H
#define SK_SITE_BROKER_NODE_STATUS_H

#include "site/broker/node/state.h"

bool sk_broker_has_figures(const sk_broker *broker); // MQTT is used, here or elsewhere in the cluster
void sk_broker_append_info(const sk_broker *broker, sk_buffer *out);
void sk_broker_append_metrics(const sk_broker *broker, sk_buffer *out);
void sk_mqtt_status_offer(sk_mqtt_connection *connection, sk_slice filter, sk_mqtt_options options);
void sk_mqtt_loads_sample(sk_broker *broker); // before input is counted, so that it needs no wake-up of its own
void sk_mqtt_status_turn(sk_broker *broker);
bool sk_mqtt_reply_connection(uint64_t connection, sk_reply *reply); // see sk_mqtt_local
uint64_t sk_mqtt_unlogged_subscriptions(uint64_t connection);        // likewise
uint64_t sk_mqtt_dropped_for(uint64_t connection);                   // likewise

#endif
