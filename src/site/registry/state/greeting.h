// A client that reports only changes loses those that happen while it is away. A *greeting* asks it for its states.
#ifndef SK_SITE_REGISTRY_STATE_GREETING_H
#define SK_SITE_REGISTRY_STATE_GREETING_H

#include "redis/keyspace/data.h"

// The `greeting` of sk_mqtt_extension, for a Shelly or Zigbee2MQTT.
const char *sk_greeting_for(const sk_keyspace *keyspace, sk_slice id, uint64_t publisher, sk_buffer *topic);

#endif
