// The topics that have had messages lately, for MQTT TOPICS. They are noted only for a minute after each such command,
// and within a bound, beyond which a new topic takes the place of any other.
#ifndef SK_SITE_BROKER_NODE_RECENT_H
#define SK_SITE_BROKER_NODE_RECENT_H

#include "site/broker/node/state.h"

void sk_mqtt_recent_watch(void *broker);                                     // see sk_mqtt_local
void sk_mqtt_recent_note(sk_broker *broker, const sk_mqtt_message *message); // unless `recent.until` is SK_NEVER
void sk_mqtt_recent_turn(sk_broker *broker);

#endif
