// Messages of a mergeable space's topics (merged.h) on their way to the default space's log. Each is a key of that space
// until an entry has it. Its origin moves it, in order, when it is attached; the eldest node does so for an origin that
// is unreachable. A node that stops between the entry and the key's removal moves it again.
#ifndef SK_NODE_MQTT_SPOOL_H
#define SK_NODE_MQTT_SPOOL_H

#include "node/members/wall.h"
#include "node/mqtt/writes.h"

// `message`: encoded, with its expiry in wall time.
void sk_mqtt_spool_add(sk_broker *broker, sk_mqtt_order order, sk_slice message);
void sk_mqtt_spool_note(sk_broker *broker, const sk_space *space, sk_slice key, bool exists); // any key that changed
void sk_mqtt_spool_turn(sk_broker *broker);
sk_ns sk_mqtt_spool_deadline(const sk_broker *broker);

bool sk_mqtt_is_eldest(const sk_broker *broker); // of the attached nodes
// From wall time to the default space's clock. 0 stays 0.
uint64_t sk_mqtt_merged_expiry(const sk_broker *broker, uint64_t wall_ms);

#endif
