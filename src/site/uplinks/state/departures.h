// A device *departs* from an uplink when it gets a kind, name or place with which a series of it is no member any more
// (members.h). The receiver would hold its last values for ever, so it is told that the device is absent (absent.h).
//
// Every uplink that still sends the device's values tells of the same absence as one that has ended a millisecond later.
// That brings the values back if it has the same receiver, whichever is heard first, and even if it was made afterwards.
// So the row belongs to no uplink. It stays even when the device is removed.
//
//     'u', device -> when it last left or joined an uplink, and the epochs of those that it has left
#ifndef SK_SITE_UPLINKS_STATE_DEPARTURES_H
#define SK_SITE_UPLINKS_STATE_DEPARTURES_H

#include "promql/reception.h"
#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

// The series has left the uplink, or else joined it.
void sk_departure_note(sk_keyspace *keyspace, const sk_uplink *uplink, const sk_series *series, bool has_left,
                       uint64_t wall_ms);
// The absence that this uplink tells. It is open if the device has left it, and has no kind if it has never left any.
sk_absence sk_departure_of(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice device, uint64_t now_ms);

#endif
