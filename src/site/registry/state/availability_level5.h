// Availability topics below level 6: a device has at most two, and each message there sets its presence. This decides
// the outcome of those levels' entries, and so never changes.
#ifndef SK_SITE_REGISTRY_STATE_AVAILABILITY_LEVEL5_H
#define SK_SITE_REGISTRY_STATE_AVAILABILITY_LEVEL5_H

#include "site/registry/state/availability.h"

bool sk_level5_start_watching(sk_mqtt_change *change, sk_announcement *said, sk_device_draft *draft);
void sk_level5_tell_watcher(sk_mqtt_change *change, sk_slice id, sk_slice how, sk_slice payload);
void sk_level5_tell_watchers(sk_mqtt_change *change, sk_slice topic, sk_slice payload);

#endif
