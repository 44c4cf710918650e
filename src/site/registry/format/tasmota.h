// Tasmota sends a sensor's values under the name of its chip, as in {"SCD40":{"Temperature":21.5}}. No profile can list
// all those names, since some contain an address. But the last member says what is measured.
#ifndef SK_SITE_REGISTRY_FORMAT_TASMOTA_H
#define SK_SITE_REGISTRY_FORMAT_TASMOTA_H

#include "base/bytes.h"

// Replaces `items` with an entity that gives a value its common name and unit. `path` has the members' names with spaces
// between them, and `value` is a template's expression for it. False: it has no such name. This decides outcomes.
bool sk_tasmota_sensor(sk_slice topic, sk_slice path, sk_slice value, sk_buffer *items);

#endif
