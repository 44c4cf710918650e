// What a series' numbers mean, for UPLINK NEXT ... WITH DESCRIPTIONS.
#ifndef SK_SITE_UPLINKS_STATE_MEANING_H
#define SK_SITE_UPLINKS_STATE_MEANING_H

#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

bool sk_uplink_wants_meaning(const sk_command_call *call); // The call's options must be valid.
// A map of the description's fields, words, kind, place, copy and formerly, without those that the series lacks.
// The batch has the series' samples from `from` on. If all that is older is downsampled, `began` tells how far that reaches.
void sk_uplink_reply_meaning(sk_command_call *call, const sk_uplink *uplink, sk_slice key, const sk_series *series,
                             uint64_t from);
void sk_uplink_reply_labels(sk_reply *reply, const sk_series *series); // Leaves out the mark of a copy.

#endif
