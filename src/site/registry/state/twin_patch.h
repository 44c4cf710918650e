// What a person, a program or a device does to a twin (twin.h), with the orders that follow from it.
#ifndef SK_SITE_REGISTRY_STATE_TWIN_PATCH_H
#define SK_SITE_REGISTRY_STATE_TWIN_PATCH_H

#include "site/registry/state/precedence.h"
#include "site/registry/state/twin.h"

// Applies a merge patch and publishes what has changed. Returns NULL, or an error reply's text; then nothing has.
const char *sk_twin_patch(sk_mqtt_change *change, sk_slice id, enum sk_twin_side side, sk_slice patch);
// The same for desired state that need not be a person's. It leaves out what outranks its giver, and has no time.
const char *sk_twin_desire(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_giving giving);
// The same for desired state that it had before, which a full registry takes too. It repeats no order, and brings back
// no value that a rule has overruled since.
void sk_twin_restore(sk_mqtt_change *change, sk_slice id, sk_slice patch);

#endif
