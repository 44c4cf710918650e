// Builds a bucket that leaves out the time in which its series had no value: behind a NaN or an invalid reading, and
// during an absence that has ended a declared hold. A bucket thus gives the area that its samples gave.
//
// It decides at apply. All that it goes by exists only from level 6 on, so below that it simply adds and merges.
#ifndef SK_SITE_SERIES_STATE_KNOWN_TIME_H
#define SK_SITE_SERIES_STATE_KNOWN_TIME_H

#include "site/series/format/calibration.h"
#include "site/series/state/absences.h"

// It must not be moved, and borrows the space's tables.
typedef struct sk_known_time {
    sk_calibration calibration;
    bool ends_at_nan;
    int64_t declared_ms, reception_from;
    sk_absence_records records;
    sk_series_absences absences;
    sk_reception reception;
} sk_known_time;

// Deferred work does not know the cluster's level. So an entry of level 6 tells its space, for good.
void sk_known_time_turn_on(sk_keyspace *keyspace);

void sk_known_time_init(sk_known_time *known, const sk_keyspace *keyspace, sk_slice key, const sk_series *series);
// In place of sk_rollup_add and sk_rollup_merge.
void sk_known_time_add(sk_known_time *known, sk_rollup *bucket, const sk_promql_sample *samples, size_t count);
void sk_known_time_merge(sk_known_time *known, sk_rollup *bucket, const sk_rollup *later);

#endif
