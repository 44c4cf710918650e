// A receiver keeps its copy of a removed series, and would mix it with the next series of that key. So an uplink that was
// made WITH DESCRIPTIONS keeps a *tombstone*, by which that series tells the former's period as deleted (deletions.h).
//
//     'z', epoch, the key's hash -> the hash of the series' content, its period, and its deletions that were not confirmed
//
// The trash would not do: it has only series with a name, and only for a day. Tombstones are bounded for all uplinks
// together, and beyond that a new one replaces an arbitrary other.
#ifndef SK_SITE_UPLINKS_STATE_TOMBSTONES_H
#define SK_SITE_UPLINKS_STATE_TOMBSTONES_H

#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

// These are for all uplinks. The series is about to leave its key, and still has its side rows.
void sk_tombstones_put(sk_keyspace *keyspace, sk_slice key, const sk_series *series);
// The series has appeared, and the uplinks have judged whether it is a member.
void sk_tombstones_inherit(sk_keyspace *keyspace, sk_slice key, const sk_series *series);
// The receiver moves its copy too, so nothing is left at the former key.
void sk_tombstones_follow_rename(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series);
// All keys are about to go. Clears the table of uplinks but for the tombstones, which pass to their uplink's next epoch.
void sk_tombstones_flush(sk_keyspace *keyspace);

#endif
