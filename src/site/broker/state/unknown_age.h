// A message from before an outage may have expired in it, and nobody knows while the site's time is a guess. Its
// publisher prefers loss to lateness, so nobody gets it meanwhile. It stays stored, since a guess usually ends soon.
#ifndef SK_SITE_BROKER_STATE_UNKNOWN_AGE_H
#define SK_SITE_BROKER_STATE_UNKNOWN_AGE_H

#include "redis/keyspace/site_time.h"
#include "site/broker/state/record.h"

// A message does not say when it was published. So this counter has the broker's sequence at the last return.
#define SK_MQTT_RETURN_ROW "mqtt-return"

// `sequence` comes from the message's row or stamp, and is 0 if it has neither.
static inline bool sk_mqtt_may_have_expired(const sk_keyspace *keyspace, const sk_mqtt_message *message,
                                            uint64_t sequence)
{
    return message->expires_ms && sequence && !sk_site_time_is_sure(keyspace) &&
           sequence <= sk_metadata_counter(&keyspace->metadata, SK_MQTT_RETURN_ROW).meta;
}

#endif
