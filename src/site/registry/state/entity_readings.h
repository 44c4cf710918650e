// What a message means for the entities that have its topic. It runs when an entry is applied, so it decides outcomes.
//
//     message --template--> text --WORD--> a word of a state, or a number --SCALE--> a sample of the entity's series
//
// An entity gets no series of its own while one of the owner's links stores the same values. Once it has one, it keeps
// it, so that a new link takes nothing away from a rule.
#ifndef SK_SITE_REGISTRY_STATE_ENTITY_READINGS_H
#define SK_SITE_REGISTRY_STATE_ENTITY_READINGS_H

#include "site/broker/state/readings.h"
#include "site/registry/state/entities.h"

// Like sk_readings_init.
bool sk_entities_read(const sk_keyspace *keyspace, sk_readings *readings, const sk_readings_link *link,
                      const sk_mqtt_message *message, uint64_t now_ms);
// Replaces `series` with the key under which its values are stored, or will be. False: that is a link's series.
bool sk_entity_stored_in(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity,
                         sk_buffer *series);
// A value that holds until it changes may not be sent again for months. So if such an entity has no series yet, it
// begins with what its topic has retained.
void sk_entity_take_retained(sk_mqtt_change *change, sk_slice id, sk_slice key);
// Likewise, but it goes on with a value of another series, which the same hardware has had.
void sk_entity_take_state(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice from, double number);

// Whether a link with the option OWN stores a message. It does not if the topic has entities, or if the message is a
// command: somebody else has sent it to a device that connects itself, or on a topic with a level such as `set`.
bool sk_devices_report(const sk_keyspace *keyspace, sk_slice topic, uint64_t publisher);
bool sk_topic_names_command(sk_slice levels); // it has such a level

#endif
