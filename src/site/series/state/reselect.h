// Lets stored selectors (stored_selector.h) follow a device's kind, name and place.
#ifndef SK_SITE_SERIES_STATE_RESELECT_H
#define SK_SITE_SERIES_STATE_RESELECT_H

#include "site/series/state/events.h"

// The registry has changed a device's labels, which were `former`. Policies and uplinks look at its series again.
void sk_reselect_device(sk_keyspace *keyspace, sk_slice id, const sk_slice former[SK_DEVICE_LABEL_COUNT],
                        uint64_t wall_ms);

#endif
