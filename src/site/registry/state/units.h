// The unit in which an announced reading is stored. Power becomes W and energy kWh, so that devices add up. From level 6
// on a series keeps the unit that it has, so that a new announcement does not change what its past numbers mean.
#ifndef SK_SITE_REGISTRY_STATE_UNITS_H
#define SK_SITE_REGISTRY_STATE_UNITS_H

#include "site/registry/state/entities.h"

// Appends the items for a reading that arrives in this unit.
void sk_unit_put(sk_buffer *items, sk_slice unit, bool is_level_6);
// Amends the items of an entity that is about to be saved, if its series has another unit for the same quantity.
void sk_unit_keep(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items);
// The unit that the entity's series has from its writer, borrowed. False: it has no series.
bool sk_unit_of_series(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity, sk_slice *out);

#endif
