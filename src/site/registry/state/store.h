// Changes devices, and keeps the index and their retained topics in step. No id here may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_STORE_H
#define SK_SITE_REGISTRY_STATE_STORE_H

#include "site/registry/state/table.h"
#include "site/broker/state/table.h"

#define SK_ERR_DEVICES_FULL "OOM the device registry takes a quarter of the default space's memory-max"

uint64_t sk_devices_bytes(const sk_keyspace *keyspace);
bool sk_devices_are_full(const sk_keyspace *keyspace);
void sk_device_save(sk_mqtt_change *change, sk_slice id, const sk_device_draft *draft); // adds or replaces it
bool sk_device_remove(sk_mqtt_change *change, sk_slice id);                             // false: there is none
// The same, but the alarms of its series end only if it is still gone when its task comes. Zigbee2MQTT withdraws a
// device for two seconds while it renames it.
void sk_device_withdraw(sk_mqtt_change *change, sk_slice id);
void sk_device_retire_if_gone(sk_mqtt_change *change, sk_slice id);
void sk_device_unwatch(sk_keyspace *keyspace, sk_slice id, sk_slice topic);
// It has EVERY, and its messages tell its presence (silence.h). False below level 6.
bool sk_device_is_told_sleeper(const sk_keyspace *keyspace, sk_slice id, uint64_t level);
void sk_presence_set(sk_mqtt_change *change, sk_slice id, enum sk_presence_state state, uint64_t attachment);
void sk_presence_set_by_will(sk_mqtt_change *change, sk_slice id, bool by_will);
// After its twin, presence or record has changed: has its rollout look at it, if that waits for something of it.
void sk_device_tell_rollout(sk_mqtt_change *change, sk_slice id);
// To $skein/device/ID/LEAF, at QoS 1.
void sk_device_publish(sk_mqtt_change *change, sk_slice id, const char *leaf, sk_slice payload, bool retain);

// An invitation lets devices add themselves. It is known by its token's SHA-256, in hexadecimal.
typedef struct sk_invitation {
    uint64_t left, ends_ms; // by the space's clock
    sk_slice device;        // what they start with
    // From level 6 on: the id of the user who has made it, or 0, and that user's revoked_ms at the time.
    uint64_t maker, generation;
} sk_invitation;

// False: there is none, or it is over.
bool sk_invitation_get(const sk_keyspace *keyspace, sk_slice hash, sk_invitation *out);
void sk_invitation_put(sk_keyspace *keyspace, sk_slice hash, const sk_invitation *invitation); // none left: removes it

void sk_devices_check(const sk_keyspace *keyspace); // aborts if an invariant of table.h does not hold

#endif
