// The one reader of a series' whole history. It hands out *pieces*: sealed buckets where the raw samples have gone,
// and finer data everywhere else.
//
//     | daily buckets ............. | hourly buckets ........ | raw samples ...... |
//
// A piece is a sample or a bucket's rollup (promql/rollup.h), and lasts from its first sample to its last. Pieces ascend
// in time and never overlap, and no sample is in two of them. A bucket is never empty.
#ifndef SK_SITE_SERIES_STATE_TIMELINE_H
#define SK_SITE_SERIES_STATE_TIMELINE_H

#include "promql/number.h"
#include "promql/source.h"
#include "site/series/state/tier_reader.h"

enum { SK_TIMELINE_BUCKETS_MAX = SK_PAGE_BUCKETS }; // in one block

// Consecutive pieces of one resolution, valid until the timeline's next use.
typedef struct sk_pieces {
    size_t count;
    const sk_promql_sample *samples; // NULL: they are buckets
    const sk_rollup *buckets;
    uint64_t bucket_ms; // 0: they are samples. A bucket begins at a multiple of it
} sk_pieces;

// Must not be moved while it is open. It owns no memory.
typedef struct sk_timeline {
    sk_series series;
    sk_resolutions resolutions;
    // The caller may change these three at any time.
    uint64_t work;    // samples decoded so far, or what took as long
    sk_window wanted; // a piece that lies outside it is not handed out, and a file that has only such is not read
    uint64_t only_ms; // unless it is UINT64_MAX, pieces of other widths are passed over
    // Before the first read, the caller may name fields of buckets that it will not look at. They may then be NaN.
    unsigned unused;

    sk_flash_failures failures;
    sk_pieces block; // that was found last, whatever is wanted
    uint64_t fetched, round;
    bool asks;            // the disk, in this call
    sk_tier_reader tiers; // if it has any, the buckets are theirs
    sk_series_reader reader;
    sk_bucket_page page;
} sk_timeline;

// `series` is the one that the store has under that key. Without a store, its tiers (tiers.h) are left out. It reads no
// samples.
void sk_timeline_open(sk_timeline *timeline, const sk_series_store *store, sk_slice key, const sk_series *series);

// The block with the first piece that ends at or after `time` (`back`: the last that begins at or before it). It may
// have pieces on both sides of that one, and is empty if there is none.
//
// LATER, only with `may_pause`: the disk has been asked; end the slice, and ask the same again in the next.
// FAILED: a file cannot be read, and sk_timeline_error says which.
enum sk_promql_read sk_timeline_read(sk_timeline *timeline, int64_t time, bool back, bool may_pause, sk_pieces *out);
// For who reads without `may_pause`: as sk_series_fetch, for about so many samples from one end of the window.
bool sk_timeline_fetch(sk_timeline *timeline, sk_window window, bool back, uint64_t samples);
// NULL if no read has failed, else the error reply without its "-".
const char *sk_timeline_error(const sk_timeline *timeline, char room[SK_FLASH_ERROR_SIZE]);

// What the series had before this time has expired. 0: nothing has.
uint64_t sk_timeline_kept_from(const sk_timeline *timeline);
// No piece of the series ends after this time. INT64_MIN: it has none. It reads no samples.
int64_t sk_timeline_newest(const sk_series_store *store, sk_slice key, const sk_series *series);

// The index of the first piece that ends at or after `time`; their count if there is none.
size_t sk_pieces_find(const sk_pieces *pieces, uint64_t time);

static inline sk_promql_block sk_pieces_block(const sk_pieces *pieces)
{
    uint64_t bucket_ms = pieces->bucket_ms < SK_PROMQL_DURATION_MAX ? pieces->bucket_ms : SK_PROMQL_DURATION_MAX;
    return (sk_promql_block){pieces->samples, pieces->count, pieces->samples ? NULL : pieces->buckets,
                             (int64_t)bucket_ms};
}

static inline sk_rollup sk_pieces_at(const sk_pieces *pieces, size_t index)
{
    return pieces->samples ? sk_rollup_of(pieces->samples[index]) : pieces->buckets[index];
}

#endif
