// What the messages of a Shelly say about its sensors being there. From level 6 on; it decides outcomes.
//
// A Shelly reports only changes, so its values hold while it is online. That says nothing of a sensor that has gone:
//
//     a *fixed* component, as `temperature:100`    is in each *full status* for as long as the device has it
//     a BLU component, as `bthomesensor:202`       has the time at which the Shelly last heard that sensor
//
// Components with ids from 200 on are not fixed, and a full status need not list them.
#ifndef SK_SITE_REGISTRY_FORMAT_SHELLY_H
#define SK_SITE_REGISTRY_FORMAT_SHELLY_H

#include "base/bytes.h"

// If the message is a full status, this appends the topic and the payload that it has as a notification, and returns true.
bool sk_shelly_full_status(sk_slice topic, sk_slice json, sk_buffer *rpc_topic, sk_buffer *notification);
bool sk_shelly_is_rpc_topic(sk_slice topic);

bool sk_shelly_names_only_fixed(sk_slice template); // and at least one
// `path` has the members' names with spaces between them. True: it begins with a fixed component, and the status has no
// such value.
bool sk_shelly_lacks(sk_slice status, sk_slice path);

bool sk_shelly_is_blu(sk_slice component);
uint64_t sk_shelly_stamp(sk_slice component_status); // in ms. 0: it has none, or the Shelly does not know the date

#endif
