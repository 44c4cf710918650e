// An uplink that was made WITH DESCRIPTIONS keeps the periods that TS.DEL has taken from a series, until a batch that
// has told them is confirmed. Another Skein notes them on its copy (site/series/state/deleted.h).
//
//     't', epoch, key -> the periods, as the field `deleted` spells them
//     'u', epoch      -> those of the series that left its key last, as in former_keys.h
#ifndef SK_SITE_UPLINKS_STATE_DELETIONS_H
#define SK_SITE_UPLINKS_STATE_DELETIONS_H

#include "site/series/format/deleted_periods.h"
#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

// These three are for all uplinks.
void sk_uplinks_keep_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period);
void sk_uplinks_deletions_leave(sk_keyspace *keyspace, sk_slice key);
void sk_uplinks_deletions_arrive(sk_keyspace *keyspace, sk_slice key, const sk_series *series); // after a rename

// Appends the field, without the single samples that the series has again.
void sk_uplink_append_deletions(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key,
                                const sk_series *series, sk_buffer *out);
// The receiver has confirmed a sample of this series, and so knows its former keys. It also knows its deletions, if the
// series `is_unchanged` since that batch was read.
void sk_uplink_pass_news(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, bool is_unchanged);
void sk_uplink_forget_deletions(sk_keyspace *keyspace, const sk_uplink *uplink); // of all series

#endif
