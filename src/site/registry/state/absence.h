// What a device's presence means for the values of its series (site/series/state/absences.h). A sleeper is not absent.
#ifndef SK_SITE_REGISTRY_STATE_ABSENCE_H
#define SK_SITE_REGISTRY_STATE_ABSENCE_H

#include "redis/keyspace/site_time.h"
#include "site/broker/state/table.h"
#include "site/registry/state/table.h"
#include "site/series/state/absences.h"

sk_slice sk_device_find_absence(const sk_tree *table, sk_slice id, sk_absence *present); // for sk_series_hooks

// These record nothing below level 6.
void sk_absence_presence_ends(sk_mqtt_change *change, sk_slice id, sk_presence presence);
void sk_absence_device_comes(sk_mqtt_change *change, sk_slice id);
void sk_absence_device_goes(sk_mqtt_change *change, sk_slice id); // while it still has its presence
// After a step back, an absence that is dated ahead would seem not to have begun.
void sk_absences_follow_outage(sk_mqtt_change *change, const sk_outage *outage);

#endif
