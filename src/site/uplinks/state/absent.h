// UPLINK NEXT name ABSENCES id: when the uplink's devices could not be heard (site/series/state/absences.h). No sample
// tells of a goodbye, a removal or the site's own power cut, and without them a receiver would hold a value for ever.
#ifndef SK_SITE_UPLINKS_STATE_ABSENT_H
#define SK_SITE_UPLINKS_STATE_ABSENT_H

#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

// Looks at the next few devices behind the id `after`. Replies a list, the id from which to go on or an empty one,
// the series whose sensors now send no number, and the uplink's name. Only the last part has such series, as keys
// and times. An item of the list has the key of a device's presence, its id, and the times at which its absences
// began and ended, in turn.
// A device counts if it was absent since `since_ms`, and the uplink sends a value of it that holds until it changes.
// It also counts if it has left the uplink (departures.h), or if an absence began before it had shown a pace.
void sk_uplink_reply_absences(sk_command_call *call, const sk_uplink *uplink, uint64_t since_ms, sk_slice after);

#endif
