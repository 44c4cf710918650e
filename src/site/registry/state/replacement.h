// DEVICE REPLACE leaves a deletion in the trash. Its one item has the old device's id as its name, and the id that the
// new hardware had as its bytes. Undoing it exchanges the two again.
#ifndef SK_SITE_REGISTRY_STATE_REPLACEMENT_H
#define SK_SITE_REGISTRY_STATE_REPLACEMENT_H

#include "redis/keyspace/trash.h"
#include "site/broker/state/table.h"

const char *sk_replacement_obstacle(const sk_keyspace *keyspace, const sk_trash_item *item); // NULL: it can be undone
void sk_replacement_undo(sk_mqtt_change *change, sk_slice old, sk_slice fresh);

#endif
