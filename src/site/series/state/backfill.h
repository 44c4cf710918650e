// Merges samples into sealed buckets (resolutions.h), for an import of times whose raw samples have gone.
//
// A bucket takes samples before its first and after its last. It cannot tell whether it has one in between already, so
// those are refused, and an import that is repeated doubles nothing.
//
// An import's batches may end in the middle of a bucket. So the series remembers, in its part SPLIT, what lay on each
// side of the place where the last batch ended, and the next batch can go on there.
#ifndef SK_SITE_SERIES_STATE_BACKFILL_H
#define SK_SITE_SERIES_STATE_BACKFILL_H

#include "site/series/state/sealing.h"

#define SK_ERR_SEALED                                                                                                 \
    "ERR TSDB: this time is already downsampled, and its bucket cannot tell whether it has the sample; TS.DEL makes " \
    "room"

// `waiting` collects the samples, in any order. `is_kept`: the raw samples have it too, so nobody hears of a refusal.
void sk_backfill_add(sk_buffer *waiting, sk_sample sample, bool is_kept);
// Merges them, and empties `waiting`. Returns how many were refused; then *error is the reason for one of them.
size_t sk_backfill_merge(sk_downsampled *series, sk_buffer *waiting, const char **error);

#endif
