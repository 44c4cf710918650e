// Drops the oldest samples of a space whose history is nearly full, unless it has `history-full refuse`. It is deferred
// work, which goes by replicated state alone, so all replicas drop the same samples.
//
// A *round* begins at 31/32 of the bound and ends at 15/16. It makes *passes* over all series. Each pass cuts those that
// are above a level down to it, a run of chunks at a time (chunks.h), and the next has a lower level. So the largest
// series lose first. Only when no series has a run of one *stage* left does the round go on to the next:
//
//     SENT      raw samples for which no uplink waits
//     UNSENT    any raw samples
//     ALL       also buckets, the finest first, and the samples of series that a rule writes
//     LAST      from level 5 on: the older chunks of a series' last run, which has to be read for that
//
// From level 5 on, SENT spares the uplinks' backlog only up to half of the bound. Beyond that the stage BACKLOG comes
// in between, in which only those series lose. And each stage begins with the accounts that are over their share
// (history_share.h), whose last runs are not spared either unless they are downsampled.
//
// The first pass drops nothing that shows. From level 6 on it frees the expired chunks of a run, once they cover a
// quarter of its period, before it measures their series.
//
// A series keeps its newest chunk, and the samples of buckets that are not calculated yet. Dropping moves its horizon, as
// retention does.
#ifndef SK_SITE_SERIES_STATE_DROP_OLDEST_H
#define SK_SITE_SERIES_STATE_DROP_OLDEST_H

#include "redis/keyspace/data.h"

void sk_drop_oldest_advance(sk_keyspace *keyspace, uint64_t budget); // in samples, as sk_series_advance
uint64_t sk_drop_oldest_deadline(const sk_keyspace *keyspace);       // by the space's clock; UINT64_MAX: none

// For the troubles history_filling, history_dropping and history_losing.
bool sk_drop_oldest_is_near(const sk_keyspace *keyspace);   // it is 85 % full, and has not yet dropped under this bound
bool sk_drop_oldest_has_begun(const sk_keyspace *keyspace); // its first drop under this bound was within a week
bool sk_drop_oldest_is_losing(const sk_keyspace *keyspace); // it has dropped beyond the stage SENT within a day

#endif
