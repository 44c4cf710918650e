// A renamed series is sent from its beginning. Until the first of that is confirmed, an uplink that was made WITH
// DESCRIPTIONS keeps its *former keys*, so that another Skein can rename its copy, and does not have the past twice.
// They are the first and the last since then. The receiver has the last one if only the confirmation is missing.
//
//     'f', epoch, key -> the former keys, each with its size
//     'd', epoch      -> during an ACK: those that it has passed, and that another series has by now
#ifndef SK_SITE_UPLINKS_STATE_FORMER_KEYS_H
#define SK_SITE_UPLINKS_STATE_FORMER_KEYS_H

#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

// Notes the former key for all uplinks. Call this after sk_side_rows_arrive.
void sk_uplinks_renamed(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series);

sk_slice sk_uplink_former_keys(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key); // borrowed
// The receiver has confirmed a sample of this series.
void sk_uplink_pass_former_keys(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key);
void sk_uplink_take_reused_keys(sk_keyspace *keyspace, const sk_uplink *uplink, sk_buffer *out); // appends the row 'd'

#endif
