// Sessions, wills and messages from before an outage lose the time that the space's clock has not counted.
#ifndef SK_SITE_BROKER_STATE_OUTAGE_H
#define SK_SITE_BROKER_STATE_OUTAGE_H

#include "redis/keyspace/data.h"
#include "redis/keyspace/outage.h"

void sk_mqtt_note_return(sk_keyspace *keyspace); // marks the stored messages as older than the site's return
void sk_mqtt_follow_outage(sk_keyspace *keyspace, const sk_outage *outage);

#endif
