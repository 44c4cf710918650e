// What a restore does about the backup's alarms. They may have ended since, and people may have been told so. Each one
// that still holds is therefore told again, and its acknowledgement lapses.
//
// An alarm on a value is marked as *inherited*, and fires again with the first reading that keeps it up. Its rule then
// switches again, also with SWITCHONLY. One that was waiting for FOR fires on time, but starts nothing before that reading.
// Any other alarm gets a shelf that ends at once, since the end of a shelf is told
// like a beginning.
#ifndef SK_SITE_RULES_STATE_INHERITED_H
#define SK_SITE_RULES_STATE_INHERITED_H

#include "site/rules/state/alarm.h"

void sk_alarms_inherit(sk_keyspace *keyspace); // on a key space of level 6 that no node runs
uint64_t sk_alarms_holding(
    const sk_keyspace *keyspace); // below level 6 the alarms stay as they are, and the owner is told
bool sk_alarm_is_inherited(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject);

#endif
