// The rows of devices' entities (site/registry/format/entity.h). From level 5 on.
//
// Invariants (sk_entities_check): an entity's device exists. An entity without a problem has a FEED row for each of its
// topics, and there are no others. While there are any, the link of site/broker/state/entity_link.h exists.
#ifndef SK_SITE_REGISTRY_STATE_ENTITIES_H
#define SK_SITE_REGISTRY_STATE_ENTITIES_H

#include "site/broker/state/table.h"
#include "site/registry/format/entity.h"
#include "site/registry/state/table.h"

// These borrow from the table. Begin the second with an empty key.
bool sk_entity_get(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_entity *out);
bool sk_entity_after(const sk_keyspace *keyspace, sk_slice id, sk_slice *key, sk_entity *out);
// By its owner's choice, or else by its declaration.
bool sk_entity_is_enabled(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity);
bool sk_entity_has_valid_topics(const sk_entity *entity); // by all of MQTT's rules, of which its format knows some
uint64_t sk_entities_count(const sk_keyspace *keyspace);
bool sk_entities_have_topics(const sk_keyspace *keyspace);
sk_slice sk_entity_path(sk_buffer *out, sk_slice id, sk_slice key); // ID/KEY, as rows under a topic name it

// No argument below may be borrowed from a table.

// Empty items remove it. Its series stays, and so does its owner's choice.
void sk_entity_save(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice items);
void sk_entity_choose(sk_mqtt_change *change, sk_slice id, sk_slice key, bool enabled);
// Removes those that this topic has announced, but for the keys in `kept`, which have blanks between them.
void sk_entities_withdraw(sk_mqtt_change *change, sk_slice id, sk_slice topic, const char *kept);
void sk_entities_forget(sk_mqtt_change *change, sk_slice id); // with the choices

// For the trash: the choices, and the entities that no announcement will bring back.
void sk_entities_write(sk_buffer *out, const sk_keyspace *keyspace, sk_slice id);
void sk_entities_restore(sk_mqtt_change *change, sk_slice id, sk_reader *in);

void sk_entities_check(const sk_keyspace *keyspace); // aborts

#endif
