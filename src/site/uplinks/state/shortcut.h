// How uplinks hear the two events of a reading. Mostly its sample only lengthens what waits already, and retention takes
// nothing that waits. Then two counts change at most, and no row needs to be decoded. The series' handle
// leads to its own count. The uplink's depth is written once for all samples of an append.
//
// The table then ends exactly as sk_uplink_series_hear would leave it, at any level. A build that verifies checks that.
#ifndef SK_SITE_UPLINKS_STATE_SHORTCUT_H
#define SK_SITE_UPLINKS_STATE_SHORTCUT_H

#include "site/series/state/events.h"
#include "site/uplinks/state/table.h"

// Tells all uplinks of series, by the shortcut where it can.
void sk_uplinks_series_event(sk_keyspace *keyspace, const sk_series_event *event);
void sk_uplinks_settle(sk_keyspace *keyspace); // writes the depths
// Whether a sample of the series may wait. For a very long key it says whether any sample does.
bool sk_uplink_series_waits(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key);

#endif
