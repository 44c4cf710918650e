// Compares an output's wanted state with its device's last report, and acts on the difference (outputs.h).
#ifndef SK_SITE_REGISTRY_STATE_OUTPUT_STEERING_H
#define SK_SITE_REGISTRY_STATE_OUTPUT_STEERING_H

#include "site/registry/state/wanted.h"

// Gives what orders are due, and sets the output's troubles and the time of its next look. The caller stores it.
void sk_output_steer(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output);
// False: it cannot take some word of its rules, and `why` says so.
bool sk_output_is_usable(const sk_keyspace *keyspace, sk_slice id, sk_slice key, char why[SK_ORDER_TEXT_SIZE]);
// A safe word is about to end the order of a person who stands in for a blind rule. The alarm outlasts that order.
void sk_output_miss_stand_in(sk_device_output *output);

#endif
