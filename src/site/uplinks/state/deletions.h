// An uplink that was made WITH DESCRIPTIONS keeps the periods that TS.DEL has taken from a series, until a batch that
// has told them is confirmed. Another Skein notes them on its copy (site/series/state/deleted.h).
//
//     't', epoch, key -> the periods, as the field `deleted` spells them
#ifndef SK_SITE_UPLINKS_STATE_DELETIONS_H
#define SK_SITE_UPLINKS_STATE_DELETIONS_H

#include "site/series/format/deleted_periods.h"
#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

void sk_uplink_keep_deletion(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, sk_deleted_period period);
// Keeps the deletion for all uplinks that select the series.
void sk_uplinks_keep_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period);

// Appends the field, without the single samples that the series has again.
void sk_uplink_append_deletions(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key,
                                const sk_series *series, sk_buffer *out);

#endif
