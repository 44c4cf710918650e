// Ends the value of an entity that its device no longer has. From level 6 on; it decides outcomes.
//
// A value with the hold `change` would otherwise stand for as long as the device is online. It *lapses* as if the device
// had sent a null, so rules say that they cannot see, and the next sample ends that. There are three causes:
//
//     its announcement is withdrawn, or names another series     a task, which sk_entity_save plans
//     the device has announced all that it has, without it       a notice from its node (node/roll_calls.h)
//     a Shelly's full status lacks it                            that message itself (format/shelly.h)
#ifndef SK_SITE_REGISTRY_STATE_LAPSES_H
#define SK_SITE_REGISTRY_STATE_LAPSES_H

#include "site/broker/state/table.h"

// Whether the series holds a value that has not been written after `since_ms`, by the space's clock.
bool sk_lapse_is_due(const sk_keyspace *keyspace, int64_t wall_offset_ms, sk_slice series, uint64_t since_ms);
bool sk_lapse_take(sk_mqtt_change *change, sk_slice series, uint64_t since_ms); // false: it is due, but locked
bool sk_lapse_run_task(sk_mqtt_change *change, sk_slice name);                  // false: the name is not ID/SERIES

#endif
