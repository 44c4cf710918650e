// A reading is *delayed* if it has waited longer than gathering and an election explain, as on a gateway that was cut off.
// More may follow it at once, so it must not work a device on its way. This decides outcomes, from level 6 on.
#ifndef SK_SITE_RULES_STATE_DELAY_H
#define SK_SITE_RULES_STATE_DELAY_H

#include "redis/keyspace/site_time.h"

enum { SK_DELAY_MS = 10 * 1000 };

// A guess does not show how long ago the time before the site's return was.
static inline bool sk_reading_is_delayed(const sk_keyspace *keyspace, uint64_t time, uint64_t now_ms)
{
    if (time + SK_DELAY_MS < now_ms) return true;
    return !sk_site_time_is_sure(keyspace) && time < sk_outage_latest(keyspace).dark.to_ms;
}

#endif
