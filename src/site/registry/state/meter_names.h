// The names of an announced device's sensors of energy, power, water and gas. A sum over one name must count each kWh
// once, so what is fed in is `energy_export`, and a phase, a tariff or a day's counter beside a total has its key as its
// name. From level 6 on.
//
// A key with any unknown word shares the name. A meter that is left out of a sum is missed by nobody, whereas one too many
// gives a note (promql/addends.h).
//
// Invariant: an entity that has a series keeps it.
#ifndef SK_SITE_REGISTRY_STATE_METER_NAMES_H
#define SK_SITE_REGISTRY_STATE_METER_NAMES_H

#include "site/registry/state/entities.h"

// Amends the items of an entity that is about to be saved.
void sk_meter_name_choose(sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items);
// After an entity was saved. If it is a total, this renames the parts that were announced before it.
void sk_meter_name_parts(sk_mqtt_change *change, sk_slice id, sk_slice key);

#endif
