// A thermostat's series share the label `entity`, so that `setpoint - temperature` pairs them, and a sensor that only
// repeats one of its values is turned off. That needs DEVICE ADOPT with APPLIANCES, and so level 6.
//
// Invariant: no entity that has been stored, or has had a series, gets another series by this.
// No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_THERMOSTATS_H
#define SK_SITE_REGISTRY_STATE_THERMOSTATS_H

#include "site/registry/state/entities.h"

enum { SK_ADOPTION_JOINS = 0x200 }; // added to the number of an ADOPTION row

bool sk_adoption_joins(const sk_keyspace *keyspace, sk_slice topic, sk_slice rest); // like sk_adoption_reads
// Whether the entity is of a thermostat that the site has known with a label for each value.
bool sk_thermostat_is_apart(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity);
// Whether an entity with this key would have the series of a thermostat's value.
bool sk_thermostat_has_series_of(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity);
// These two amend the items of an entity that is about to be saved.
void sk_thermostat_join(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items);
void sk_thermostat_drop_doubles(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_buffer *items);

#endif
