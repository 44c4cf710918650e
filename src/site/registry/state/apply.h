// What the broker's entries and agenda (mqtt/apply.h) do to the registry.
#ifndef SK_SITE_REGISTRY_STATE_APPLY_H
#define SK_SITE_REGISTRY_STATE_APPLY_H

#include "site/registry/state/store.h"

// What a node has noticed about a device, in SK_MQTT_STEP_PRESENCE. A step is void if the presence is no longer what
// the notice is about. The numbers are stored.
enum sk_device_notice {
    SK_DEVICE_CONNECTED = 1,
    SK_DEVICE_LEFT = 2,    // with a clean disconnect, from this node
    SK_DEVICE_BROKEN = 3,  // without
    SK_DEVICE_HEARD = 4,   // one that sleeps
    SK_DEVICE_OVERDUE = 5, // likewise
};

enum { SK_DEVICE_HASH_SIZE = 64 }; // SK_MQTT_STEP_ENROL has two: of the invitation's token, and of the device's secret

void sk_devices_take_step(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step);
void sk_devices_take_messages(sk_mqtt_change *change); // those in change->for_devices
// An attachment has ended. Its devices have a while to turn up elsewhere; then the task runs. False: it is unfinished.
void sk_devices_plan_absence(sk_mqtt_change *change, uint64_t attachment);
bool sk_devices_mark_absent(sk_mqtt_change *change, sk_slice attachment, int64_t *budget);

#endif
