// How a series is stored in an ordered space: a branch of two trees.
//
//     CHUNKS   first time, most significant byte first -> a chunk (site/series/format/samples.h), or a stub (chunks.h)
//              and behind them, from level 5 on, the pages of its buckets (buckets.h)
//     PARTS    HEAD -> settings, counts, and the *tail*: the newest samples, fewer than SK_TAIL_MAX, not compressed
//              LABELS, RULES (downsampling), SOURCE (the key whose rule writes here), and from level 5 on
//              DESCRIPTION (site/series/format/description.h), RESOLUTIONS (resolutions.h), SPLIT (backfill.h) and
//              MAKER (share.h); each only if it is not empty
//
// Invariants (sk_series_is_whole): chunks do not overlap, and end before `sealed_end`, where the tail begins; `stored`
// and `newest` agree with them; each page belongs to a resolution.
#ifndef SK_SITE_SERIES_STATE_RECORD_H
#define SK_SITE_SERIES_STATE_RECORD_H

#include "redis/keyspace/elements.h"
#include "site/series/state/aggregate.h"
#include "site/series/state/chunks.h"

enum sk_series_part {
    SK_PART_HEAD,
    SK_PART_LABELS,
    SK_PART_RULES,
    SK_PART_SOURCE,
    SK_PART_DESCRIPTION,
    SK_PART_RESOLUTIONS,
    SK_PART_SPLIT,
    SK_PART_MAKER,
    SK_PARTS,
};
enum { SK_SERIES_DUE = 2 };                             // in sk_branch.form: it has deferred work
enum { SK_DOWNSAMPLINGS_MAX = SK_LINKED_KEYS_MAX - 1 }; // and its source
enum { SK_TAIL_MAX = 32, SK_SERIES_HEAD_SIZE_MAX = 120 + SK_TAIL_MAX * SK_SAMPLE_SIZE };

static inline bool sk_is_series(const sk_value *value)
{
    return (value->tag & SK_TYPE_MASK) == SK_TYPE_SERIES;
}

void sk_series_view(const sk_branch *branch, sk_series *out);
uint64_t sk_series_newest_time(const sk_branch *series);                    // as in its view, with less work
sk_slice sk_series_part(const sk_branch *branch, enum sk_series_part part); // empty: it has none
// An empty part is removed. `bytes` may be borrowed from the branch.
void sk_series_put_part(sk_branch *branch, enum sk_series_part part, sk_slice bytes);
// Stores `series`, which is a view of the branch, with this tail. It is a view of the branch again afterwards.
void sk_series_store_head(sk_branch *branch, sk_series *series, const sk_sample *tail, size_t count);
// Writes the head that `series` describes, with this tail, and returns its size.
size_t sk_series_head_put(uint8_t out[SK_SERIES_HEAD_SIZE_MAX], const sk_series *series, const sk_sample *tail,
                          size_t count);
bool sk_series_head_read(sk_slice head, sk_series *out);
size_t sk_series_tail(const sk_series *series, sk_sample *out);
size_t sk_series_load(const sk_series *series, uint64_t time, bool back, sk_sample *block,
                      uint64_t *work); // its `load`

// Moves `from` over the whole chunks that follow it and end by `to`. Returns the number of their samples.
uint64_t sk_series_skip_chunks(const sk_series *series, uint64_t *from, uint64_t to);

// A rule of TS.CREATERULE. It holds while its destination names this series as its source.
typedef struct sk_downsampling {
    sk_slice destination;
    enum sk_aggregator aggregator;
    uint64_t duration, alignment;
    sk_window stale;   // the buckets that are still to be calculated; empty: none
    uint64_t reached;  // the samples of the first of them before this time are in `part`
    sk_aggregate part; //
} sk_downsampling;

bool sk_downsampling_next(sk_slice *rules, sk_downsampling *out); // takes the first off
void sk_downsampling_write(sk_buffer *rules, const sk_downsampling *rule);
bool sk_downsampling_find(const sk_series *source, sk_slice destination, sk_downsampling *out);

bool sk_series_valid(uint32_t tree, sk_slice key, const sk_value *value); // for sk_collection_type
bool sk_series_is_whole(const sk_branch *branch);                         // of valid entries; a step for each chunk

#endif
