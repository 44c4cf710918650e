// Topics of a crdt or causal space with OPTION mqtt. Their messages need no leader, so they also pass on a node that is
// cut off. These keys of that space are the broker's; no topic can have such a name:
//
//   #retained/TOPIC           a message. Writing it is what publishes it: each node delivers what its replica shows
//   #spool/NODE/BOOT/COUNT    a step for the default space's log, for stored sessions, groups and links (spool.h)
//   #links                    the links to streams, for a node that has restarted and cannot apply that log
//
// Other messages go by the space's broadcast. Wills of attached connections and MQTT PUBLISH stay in the default space.
// A retained one there hides the key, until a step from a publisher that knew of it removes it.
#ifndef SK_NODE_MQTT_MERGED_H
#define SK_NODE_MQTT_MERGED_H

#include "node/mqtt/state.h"

void sk_mqtt_merged_turn(sk_broker *broker);    // follows the catalogue
void sk_mqtt_merged_deliver(sk_broker *broker); // the notices of those spaces
void sk_mqtt_merged_deinit(sk_broker *broker);

sk_space *sk_mqtt_merged_find(const sk_broker *broker, sk_slice topic);

static inline sk_space *sk_mqtt_merged_space(const sk_broker *broker, sk_slice topic) // NULL: the default space's
{
    return broker->merged.spaces.size ? sk_mqtt_merged_find(broker, topic) : NULL;
}

// It has not heard since its start which of its log's entries are committed, so it knows less than it once did.
static inline bool sk_mqtt_is_outdated(const sk_broker *broker)
{
    return !broker->life && broker->home->applied < broker->home->recovered;
}

// `from` may be NULL. Its answers wait for what this writes.
void sk_mqtt_merged_publish(sk_broker *broker, sk_mqtt_connection *from, sk_space *space, sk_mqtt_message message);

#endif
