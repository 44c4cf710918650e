// What a change of the users does to the broker's state. The default space's leader brings the copy of their topic rules
// (readers.h) up to date by a step, and a task then goes through the sessions:
//
//   - A deleted user's sessions end, and their wills are withheld. A device's session is the device's, whatever its USER.
//   - Those that are away let go of what they may no longer read. They keep their subscriptions, so a right that is
//     given back takes effect again.
//   - Groups deal out what a member may read now.
//
// The step's bytes: a varint, the id that the next user will get; then for each user that differs from the copy of
// version `base`, its id as a varint and an sk_mqtt_user, sized. An empty one removes it. Links that must stop or go
// on follow in the same form, as SK_MQTT_USER_NAMES plus their number, and an sk_link_maker.
#ifndef SK_SITE_BROKER_STATE_REVOKE_H
#define SK_SITE_BROKER_STATE_REVOKE_H

#include "site/broker/state/session.h"

void sk_mqtt_rights_take(sk_mqtt_change *change, const sk_mqtt_record *step); // void unless the copy is its base

// Tasks. Each takes from `budget`, and returns false if it is unfinished.
bool sk_mqtt_rights_sweep(sk_mqtt_change *change, int64_t *budget);
// Before a queue is trimmed: holders that are away pass the first messages that they may not read.
bool sk_mqtt_pass_unreadable(sk_mqtt_change *change, uint64_t queue, int64_t *budget);

#endif
