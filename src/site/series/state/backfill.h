// Merges samples into sealed buckets (resolutions.h), for an import or a backlog of times whose raw samples have gone.
//
// A bucket takes samples before its first and after its last. It cannot tell whether it has one in between already, so
// those are refused, and an import that is repeated doubles nothing.
//
// An import's batches may end in the middle of a bucket. So the series remembers, in its part SPLIT, what lay on each
// side of the place where the last batch ended, and the next batch can go on there.
//
// A *backlog* is what a device sends late, with its own times. Nobody has looked at those times, and a merge cannot be
// taken back. So a backlog only fills gaps: where the series has reported at its usual pace, a further reading is taken
// for one from a wrong clock, and refused.
#ifndef SK_SITE_SERIES_STATE_BACKFILL_H
#define SK_SITE_SERIES_STATE_BACKFILL_H

#include "site/series/state/sealing.h"

#define SK_ERR_SEALED                                                                                                 \
    "ERR TSDB: this time is already downsampled, and its bucket cannot tell whether it has the sample; TS.DEL makes " \
    "room"

enum sk_backfill_kind {
    SK_BACKFILL_KEPT, // the raw samples have it too, so nobody hears of a refusal
    SK_BACKFILL_IMPORT,
    SK_BACKFILL_BACKLOG, // its refusal is always SK_ERR_TOO_OLD, as in a series without buckets
};

// `waiting` collects the samples, in any order.
void sk_backfill_add(sk_buffer *waiting, sk_sample sample, enum sk_backfill_kind kind);
// Merges them, and empties `waiting`. Returns how many were refused; then *error is the reason for one of them.
size_t sk_backfill_merge(sk_downsampled *series, sk_buffer *waiting, const char **error);

#endif
