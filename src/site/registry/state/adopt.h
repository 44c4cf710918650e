// Keeps devices in step with their announcements. Those change a description, a presence and entities (discovery.h),
// never a login or a right.
// From level 4 on, a device with a secret or a certificate takes them only from itself and from its gateway.
#ifndef SK_SITE_REGISTRY_STATE_ADOPT_H
#define SK_SITE_REGISTRY_STATE_ADOPT_H

#include "site/registry/state/store.h"

// Starts or, with SK_CONVENTION_NONE, stops adopting below a prefix. What is retained there is taken in later steps.
// Once a prefix `joins` (thermostats.h), it goes on doing so.
void sk_adoption_set(sk_mqtt_change *change, sk_slice prefix, enum sk_convention convention, bool joins);
bool sk_adoption_walk(sk_mqtt_change *change, sk_slice prefix, int64_t *budget); // false: it is unfinished
void sk_adoption_hear(sk_mqtt_change *change, const sk_mqtt_message *message);   // not borrowed from a table
void sk_adoption_hear_retained(sk_mqtt_change *change, sk_slice encoded);        // at an administrator's wish
// Takes an announcement as one of this device, whatever it names. `hardware` gets what it does name, or nothing.
void sk_adoption_hear_as(sk_mqtt_change *change, sk_slice encoded, sk_slice id, sk_buffer *hardware);
void sk_adoption_withdraw(sk_mqtt_change *change, sk_slice id); // forgets all its announcements
// After a device has got a secret or a certificate: if others have announced it, all its announcements are forgotten.
void sk_adoption_review(sk_mqtt_change *change, sk_slice id);

#endif
