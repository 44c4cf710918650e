// A first-generation Shelly sends its temperature as a bare number, in the unit to which it is set. It names that unit
// in another message, just before. Its profile keeps the answer in the state `device_fahrenheit`, and while that is on,
// its `temperature` is converted to °C. This decides outcomes, from level 6 on.
#ifndef SK_SITE_REGISTRY_STATE_FAHRENHEIT_H
#define SK_SITE_REGISTRY_STATE_FAHRENHEIT_H

#include "site/registry/state/entities.h"
#include "site/series/state/series.h"

// False: this reading of the device is never converted. Else `out` borrows the entity that names the unit.
bool sk_fahrenheit_entity(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_entity *out);
// Whether the device has last named °F. `entity` is that one.
bool sk_fahrenheit_was_named(const sk_keyspace *keyspace, sk_slice id, const sk_entity *entity);
// Whether the owner has given the series the unit °F, or a scale that makes °C of it. It then takes what is sent.
bool sk_fahrenheit_is_expected(const sk_series *series, uint64_t time_ms);
double sk_fahrenheit_to_celsius(double degrees);

// Whether such a bare number comes on this topic. It must be read in the log's order: a node that gathers readings has
// not stored the unit by then.
bool sk_fahrenheit_needs_log(const sk_keyspace *keyspace, sk_slice topic);

#endif
