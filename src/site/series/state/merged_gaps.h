// The UNREAD absences (absences.h) of a series in a mergeable space, from level 6 on.
//
// No node knows there which reading was the last. So each reading that is no number leaves a *mark*, and times decide:
// a gap lasts from the marks behind a sample to the next sample, whichever nodes have taken them.
//
//     samples   5             7        7
//     marks          x  x                   x
//     gaps           |--------|             |------
//
// Marks are the samples of slices (slices.h) under a name that no client can spell, so they merge, expire and are
// deleted as those do. A mark's value is the time when its writer saw the gap begin. A reading that follows a mark but
// has an earlier time *voids* that gap: it gives the last mark an infinite value, which wins the merge.
#ifndef SK_SITE_SERIES_STATE_MERGED_GAPS_H
#define SK_SITE_SERIES_STATE_MERGED_GAPS_H

#include "promql/reception.h"
#include "site/series/format/batch.h"
#include "site/series/state/series.h"

sk_slice sk_merged_marks_name(sk_buffer *room, sk_slice key);
bool sk_series_may_have_gaps(const sk_series *series); // its hold is `change`; any other value runs out

// These take a series of any space, and find nothing in an ordered one.

typedef struct sk_open_gap {
    uint64_t since_ms;           // 0: the series has none
    uint64_t mark_ms, newest_ms; // the times of its last mark and of its last sample
} sk_open_gap;

sk_open_gap sk_merged_open_gap(const sk_series *series);
// The gap of the last mark up to `time`, if any. `next` gets the time of the next gap's first mark, or INT64_MAX.
sk_absence sk_merged_gap_at(const sk_series *series, int64_t time, int64_t *next);

// These give the mark to write. False: none is needed.

bool sk_merged_gap_begin(const sk_series *series, const sk_batch_head *unreadable, uint64_t wall_ms, sk_sample *mark);
// For a new sample at `time`. `is_arrival`: Skein has chosen that time.
bool sk_merged_gap_void(const sk_open_gap *gap, uint64_t time, bool is_arrival, uint64_t wall_ms, sk_sample *mark);

#endif
