// Zigbee2MQTT announces some detectors of leaks, smoke and gas without a class, under names such as `smoke_alarm_1`.
// They get the class and the name of their kind, so that one rule watches all makes. From level 6 on.
//
// Invariant: an entity that is known or has a series keeps its name, since a rule may use that. It gets a *copy*, which
// is a second entity with the name of its kind.
#ifndef SK_SITE_REGISTRY_STATE_DETECTOR_NAMES_H
#define SK_SITE_REGISTRY_STATE_DETECTOR_NAMES_H

#include "site/registry/state/entities.h"

// Amends the items of an entity that is about to be saved.
void sk_detector_name_choose(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items);
// Turns the key of a saved entity, which was announced with these items, into that of its copy. False: it needs none.
bool sk_detector_copy_key(const sk_keyspace *keyspace, sk_slice id, sk_slice items, sk_buffer *key);

#endif
