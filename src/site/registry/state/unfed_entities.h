// What the broker needs to end the values that an owner's edit of an entity leaves unfed (site/broker/state/unfed.h).
#ifndef SK_SITE_REGISTRY_STATE_UNFED_ENTITIES_H
#define SK_SITE_REGISTRY_STATE_UNFED_ENTITIES_H

#include "site/registry/state/entities.h"

// Call it before the edit. `items` are the entity's new ones, and empty if it is removed or turned off.
void sk_entity_plan_unfed(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice items);
// See `feeds` and `list_declared` in site/broker/state/extension.h.
bool sk_entities_feed(const sk_keyspace *keyspace, sk_slice id, sk_slice series, bool counts_unnamed, uint64_t *work);
void sk_entities_list_series(const sk_keyspace *keyspace, sk_slice topic, size_t most, sk_buffer *keys, uint64_t *work);

// It has a topic and no problem, and is enabled.
bool sk_entity_is_read(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity);
bool sk_entity_is_for_unnamed(const sk_entity *entity); // it stands for all values that no other entity names

#endif
