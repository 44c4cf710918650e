// Keeps the buckets of one series (resolutions.h) in step with its samples: it calculates them, lets data expire by whole
// buckets, and deletes. The series' writer (writer.h) owns the state, and stores it when it closes.
#ifndef SK_SITE_SERIES_STATE_SEALING_H
#define SK_SITE_SERIES_STATE_SEALING_H

#include "site/series/state/buckets.h"
#include "site/series/state/series.h"

// A series whose branch is open for writing.
typedef struct sk_downsampled {
    sk_keyspace *keyspace;
    sk_slice key;
    sk_branch *branch;
    const sk_series *series; // all its samples are stored, so it can be read
    sk_resolutions resolutions;
} sk_downsampled;

// The time in the buckets that are still open. Those before them are closed.
uint64_t sk_downsampled_front(const sk_series *series, const sk_resolutions *resolutions);
// The data in this window has changed, so the closed buckets of the resolutions from that index on are stale.
void sk_downsampled_note(sk_downsampled *self, size_t index, sk_window changed);
// Calculates stale buckets, for about so many samples. Returns the work that it did.
uint64_t sk_downsampled_calculate(sk_downsampled *self, uint64_t budget);

// Moves a resolution's horizon as its retention says. `spares` is as in retention.h.
void sk_downsampled_expire(sk_downsampled *self, size_t index, uint64_t wall_ms, bool spares);
// Seals the buckets whose finer data has expired, and frees expired pages. True: there is deferred work.
bool sk_downsampled_settle(sk_downsampled *self, bool was_due);
// The resolution goes with all its buckets, but only once the next coarser one, if there is any, has their data.
void sk_downsampled_prune(sk_downsampled *self, size_t index);

// After the raw samples of the window have gone. A sealed bucket goes only if all its samples are in the window. Returns
// the number of those that were served.
uint64_t sk_downsampled_delete(sk_downsampled *self, sk_window window);

// After that. A clock that was ahead may have sealed times that are still to come, whose samples would then be read only
// as buckets. Where the window has emptied them up to their end, they are no longer sealed.
void sk_downsampled_unseal_future(sk_downsampled *self, sk_window window, uint64_t wall_ms);

// Giving up damaged data: it goes, and coarser buckets are sealed in its place. None may be stale.
static inline bool sk_downsampled_is_calculated(const sk_resolutions *resolutions)
{
    return !resolutions->migration && sk_resolutions_stale_from(resolutions, 0) == SK_TIME_END;
}
void sk_downsampled_give_up_samples(sk_downsampled *self, sk_window window); // before they go
// Buckets whose finer data is still there are calculated again. Returns the number that it removed.
uint64_t sk_downsampled_give_up_buckets(sk_downsampled *self, sk_resolution *resolution, sk_window window);

// For a full history (drop_oldest.h): the horizon that frees the oldest run of the finest resolution that can lose one, and
// that one's index. 0: none can.
uint64_t sk_downsampled_drop_horizon(const sk_series *series, const sk_resolutions *resolutions, size_t *index);

#endif
