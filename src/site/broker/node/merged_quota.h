// Whether a crdt or causal space has room for a retained message. quotas.h answers that for the default space.
#ifndef SK_SITE_BROKER_NODE_MERGED_QUOTA_H
#define SK_SITE_BROKER_NODE_MERGED_QUOTA_H

#include "site/broker/node/quotas.h"

// The room is unknown while this node's writes might use it up.
enum sk_mqtt_room sk_mqtt_room_to_retain_in(const sk_broker *broker, sk_space *space, const sk_mqtt_message *message);

#endif
