// The gateway through which a device is heard, so that rules can blame it for the device's silence. It is the VIA that
// the owner has set, or else the via_device that was announced. The latter is kept apart, since it gives no rights.
#ifndef SK_SITE_REGISTRY_STATE_GATEWAY_H
#define SK_SITE_REGISTRY_STATE_GATEWAY_H

#include "site/registry/state/table.h"

// Its id, borrowed from the table. Empty: there is none.
sk_slice sk_gateway_of(const sk_keyspace *keyspace, sk_slice id, const sk_device *device);
bool sk_gateway_has_devices(const sk_keyspace *keyspace, sk_slice id); // some device names it, in either way
bool sk_gateway_is_via(const sk_keyspace *keyspace, sk_slice id);      // some device names it as its VIA
// From level 5 on. An empty `gateway` forgets it.
void sk_gateway_announce(sk_keyspace *keyspace, sk_slice id, sk_slice gateway);
sk_slice sk_gateway_in(const sk_tree *table, sk_slice id, const sk_device *device); // in a snapshot of the table

#endif
