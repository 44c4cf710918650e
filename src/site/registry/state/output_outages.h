// What an outage of the site does to its outputs (outputs.h).
#ifndef SK_SITE_REGISTRY_STATE_OUTPUT_OUTAGES_H
#define SK_SITE_REGISTRY_STATE_OUTPUT_OUTAGES_H

#include "redis/keyspace/outage.h"
#include "site/registry/state/store.h"

void sk_outputs_follow_outage(sk_mqtt_change *change, const sk_outage *outage);

#endif
